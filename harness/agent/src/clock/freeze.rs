//! Stops all threads of a process for a moment, so that its memory can be changed safely. The caller can forbid some addresses,
//! such as those of the code that it will overwrite. If a thread has stopped at a forbidden address, this module resumes the
//! process and tries again a moment later.
//!
//! This module uses `PTRACE_SEIZE` and `PTRACE_INTERRUPT` instead of `SIGSTOP`, for three reasons:
//!
//! - The parent of the process does not notice the stop.
//! - A process that was already paused stays paused.
//! - If schism dies, the kernel lets the process continue.
//!
//! A single thread of schism, the tracer, attaches to all threads of the process. When the tracer ends, for whatever reason, the
//! kernel releases all these threads.

#![allow(unsafe_code)]

use std::{
    collections::BTreeMap,
    fs, io, mem,
    num::NonZeroU64,
    thread,
    time::{Duration, Instant},
};

/// The time limit for all attempts together.
const PATIENCE: Duration = Duration::from_secs(5);
/// The longest wait for the slowest thread in one attempt. A thread in an uninterruptible sleep does not stop.
const STOP: Duration = Duration::from_secs(1);
/// The number of checks that the tracer makes without pausing, while it waits for a thread to stop.
const SPIN: u32 = 20;
/// The pause between later checks.
const GLANCE: Duration = Duration::from_micros(20);
/// The pause between two attempts.
const AGAIN: Duration = Duration::from_micros(300);

/// A stopped process.
pub(super) struct Ice {
    /// The stopped threads, each with the signal that was about to be delivered to it.
    held: BTreeMap<i32, i32>,
}

/// Runs `act` while all threads of `pid` are stopped, and none of them is at a `forbidden` address. Returns how long the process
/// was stopped: from the stop of the first thread to the release of the last one.
pub(super) fn frozen(
    pid: i32,
    forbidden: &(dyn Fn(u64) -> bool + Sync),
    act: &(dyn Fn(&Ice) -> io::Result<()> + Sync),
) -> io::Result<Duration> {
    thread::scope(|scope| {
        let tracer = scope.spawn(|| {
            // This makes short sleeps exact. A failure is harmless: the sleeps just take longer.
            let _ = rustix::thread::set_current_timer_slack(NonZeroU64::new(1));
            let until = Instant::now() + PATIENCE;
            loop {
                let began = Instant::now();
                let ice = Ice::of(pid)?;
                let done = match ice.stands_at(forbidden)? {
                    false => Some(act(&ice)),
                    true => None,
                };
                ice.thaw();
                if let Some(done) = done {
                    return done.map(|()| began.elapsed());
                }
                if Instant::now() >= until {
                    return Err(io::Error::new(
                        io::ErrorKind::TimedOut,
                        "on every attempt, a thread was inside the functions that must be replaced",
                    ));
                }
                thread::sleep(AGAIN);
            }
        });
        tracer
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

impl Ice {
    fn of(pid: i32) -> io::Result<Self> {
        let mut ice = Self {
            held: BTreeMap::new(),
        };
        let until = Instant::now() + STOP;
        loop {
            let new: Vec<i32> = threads(pid)?
                .into_iter()
                .filter(|tid| !ice.held.contains_key(tid))
                .collect();
            let mut caught = Vec::new();
            for tid in new {
                match seize(tid) {
                    Ok(()) => caught.push(tid),
                    // The thread has ended, or is dead and not reaped yet.
                    Err(_) if dead(pid, tid) => {}
                    Err(error) => {
                        ice.await_all(&caught, until)?;
                        ice.thaw();
                        return Err(error);
                    }
                }
            }
            if caught.is_empty() {
                break;
            }
            ice.await_all(&caught, until)?;
        }
        if ice.held.is_empty() {
            return Err(io::Error::from_raw_os_error(libc::ESRCH));
        }
        Ok(ice)
    }

    /// Waits until these threads have stopped. After a timeout, returns an error and releases nothing: the kernel releases all
    /// threads of the process when the calling thread ends.
    fn await_all(&mut self, threads: &[i32], until: Instant) -> io::Result<()> {
        for tid in threads {
            let mut looks = 0;
            loop {
                match wait(*tid)? {
                    Stop::At(signal) => {
                        self.held.insert(*tid, signal);
                        break;
                    }
                    Stop::Ended => break,
                    Stop::NotYet if Instant::now() >= until => {
                        return Err(io::Error::new(
                            io::ErrorKind::TimedOut,
                            format!(
                                "thread {tid} does not stop: it is in an uninterruptible sleep"
                            ),
                        ));
                    }
                    Stop::NotYet if looks < SPIN => looks += 1,
                    // Sleep instead of yielding. On a busy machine, a thread gets the CPU back sooner after a sleep than after
                    // a yield.
                    Stop::NotYet => thread::sleep(GLANCE),
                }
            }
        }
        Ok(())
    }

    fn stands_at(&self, forbidden: &dyn Fn(u64) -> bool) -> io::Result<bool> {
        for tid in self.held.keys() {
            match program_counter(*tid) {
                Ok(counter) if forbidden(counter) => return Ok(true),
                Ok(_) => {}
                // The thread was killed while it was stopped: SIGKILL works even then.
                Err(error) if error.raw_os_error() == Some(libc::ESRCH) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }

    /// Writes to the process's memory through ptrace. This works even for read-only pages, which some kernels do not allow
    /// `/proc/PID/mem` to change.
    pub(super) fn poke(&self, address: u64, bytes: &[u8]) -> io::Result<()> {
        let tid = *self.held.keys().next().expect("some thread was stopped");
        let word = mem::size_of::<libc::c_long>() as u64;
        let mut at = address - address % word;
        while at < address + bytes.len() as u64 {
            let mut eight = peek(tid, at)?.to_ne_bytes();
            for (i, byte) in (at..).zip(&mut eight) {
                if let Some(new) = i.checked_sub(address).and_then(|i| bytes.get(i as usize)) {
                    *byte = *new;
                }
            }
            request(
                libc::PTRACE_POKEDATA,
                tid,
                at as usize,
                libc::c_long::from_ne_bytes(eight) as usize,
            )?;
            at += word;
        }
        Ok(())
    }

    fn thaw(self) {
        for (tid, signal) in self.held {
            // Detaching cannot fail unless the thread was killed in the meantime.
            let _ = request(libc::PTRACE_DETACH, tid, 0, signal as usize);
        }
    }
}

fn threads(pid: i32) -> io::Result<Vec<i32>> {
    fs::read_dir(format!("/proc/{pid}/task"))?
        .map(|entry| {
            let name = entry?.file_name();
            let tid = name.to_str().and_then(|name| name.parse().ok());
            tid.ok_or_else(|| io::Error::other("a thread has no valid ID"))
        })
        .collect()
}

fn dead(pid: i32, tid: i32) -> bool {
    files::ProcStat::read(format!("{pid}/task/{tid}")).map_or(true, |stat| stat.has_ended())
}

fn seize(tid: i32) -> io::Result<()> {
    request(libc::PTRACE_SEIZE, tid, 0, 0)?;
    request(libc::PTRACE_INTERRUPT, tid, 0, 0)
}

/// Makes a ptrace request. Its arguments are plain numbers, not pointers into our memory.
fn request(what: libc::c_uint, tid: i32, address: usize, data: usize) -> io::Result<()> {
    // SAFETY: the requests made here write nothing to our memory.
    let result = unsafe { libc::ptrace(what, tid, address, data) };
    if result == -1 {
        return Err(io::Error::last_os_error());
    }
    Ok(())
}

fn peek(tid: i32, address: u64) -> io::Result<libc::c_long> {
    // SAFETY: errno belongs to this thread. -1 can be a value as well as an error, so errno must be cleared first (ptrace(2)).
    let word = unsafe {
        *libc::__errno_location() = 0;
        libc::ptrace(libc::PTRACE_PEEKDATA, tid, address as usize, 0_usize)
    };
    let error = io::Error::last_os_error();
    match error.raw_os_error() {
        Some(0) => Ok(word),
        _ => Err(error),
    }
}

fn program_counter(tid: i32) -> io::Result<u64> {
    // SAFETY: this struct has only integers, so all zeros are a valid value.
    let mut registers: libc::user_regs_struct = unsafe { mem::zeroed() };
    let mut place = libc::iovec {
        iov_base: (&raw mut registers).cast(),
        iov_len: mem::size_of_val(&registers),
    };
    // SAFETY: the kernel writes no more than `iov_len` bytes to `registers`, which outlives the call.
    let result = unsafe {
        libc::ptrace(
            libc::PTRACE_GETREGSET,
            tid,
            libc::NT_PRSTATUS as usize,
            &raw mut place,
        )
    };
    if result == -1 {
        return Err(io::Error::last_os_error());
    }
    #[cfg(target_arch = "x86_64")]
    let counter = registers.rip;
    #[cfg(target_arch = "aarch64")]
    let counter = registers.pc;
    Ok(counter)
}

enum Stop {
    NotYet,
    /// The thread has stopped. The number is the signal that was about to be delivered to it, or zero.
    At(i32),
    Ended,
}

fn wait(tid: i32) -> io::Result<Stop> {
    let mut status = 0;
    // SAFETY: `status` outlives the call.
    let who = unsafe { libc::waitpid(tid, &raw mut status, libc::__WALL | libc::WNOHANG) };
    match who {
        0 => Ok(Stop::NotYet),
        -1 => match io::Error::last_os_error() {
            error if error.raw_os_error() == Some(libc::ECHILD) => Ok(Stop::Ended),
            error => Err(error),
        },
        // The upper bits of the status are the ptrace event. If there is an event, the tracer caused the stop. Otherwise, a
        // signal caused the stop, and the thread must still receive this signal.
        _ if libc::WIFSTOPPED(status) && status >> 16 == 0 => Ok(Stop::At(libc::WSTOPSIG(status))),
        _ if libc::WIFSTOPPED(status) => Ok(Stop::At(0)),
        _ => Ok(Stop::Ended),
    }
}
