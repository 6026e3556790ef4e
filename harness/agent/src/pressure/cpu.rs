//! Starves a node of processor time, with threads that spin in a busy loop.

use std::{hint, io, thread};

/// Starts `threads` spinning threads, or by default one for each processor, and returns how many were started. The threads run
/// until the process exits.
pub(super) fn burn(threads: Option<u32>, nice: i8) -> io::Result<usize> {
    let threads = match threads {
        Some(threads) => threads as usize,
        None => thread::available_parallelism()?.get(),
    };
    // Set the priority of the current thread. The threads that are spawned below inherit it.
    rustix::process::nice(i32::from(nice))?;
    for _ in 0..threads {
        thread::Builder::new().spawn(|| {
            loop {
                hint::spin_loop();
            }
        })?;
    }
    Ok(threads)
}
