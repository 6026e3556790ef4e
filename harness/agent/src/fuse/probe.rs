//! Finds out whether a disk fault has an effect, by trying operations on a file in the FUSE filesystem that injects the fault.
//! The probe uses the file as any other process would, and does not ask the filesystem which fault rules are active.

use std::{
    fs::File,
    io::{self, Read, Seek, SeekFrom, Write},
    path::Path,
    time::Instant,
};

use super::rules::Op;

/// The largest number of attempts for an operation that fails only sometimes.
const TRIES: u32 = 2000;
const BYTES: [u8; 512] = [0x5c; 512];

/// Repeats an operation on the file `name` until the operation fails. Makes enough attempts to be almost certain of seeing a
/// failure that has this `probability`, but never more than [`TRIES`]. Because of this limit, the probe may miss a failure whose
/// probability is below 0.7 %. Returns the error, or the word `well` if there was none. If `time` is true, returns the duration
/// of the slowest attempt instead of `well`. Removes the file afterwards.
pub(super) fn probe(dir: &Path, name: &str, op: Op, probability: f64, time: bool) -> String {
    let path = dir.join(name);
    let met = tries(&path, op, probability);
    // The fault may also prevent the removal. That does no harm, because the file is hidden and nobody else uses it.
    let _ = std::fs::remove_file(&path);
    match met {
        Ok(slowest) if time => format!("{slowest} ms"),
        Ok(_) => "well".into(),
        Err(e) => match e.raw_os_error().map(rustix::io::Errno::from_raw_os_error) {
            Some(rustix::io::Errno::IO) => "eio".into(),
            Some(rustix::io::Errno::NOSPC) => "enospc".into(),
            Some(rustix::io::Errno::ROFS) => "erofs".into(),
            _ => format!("{e}"),
        },
    }
}

fn tries(path: &Path, op: Op, probability: f64) -> io::Result<u128> {
    // With `enough` attempts, the probability that all succeed is less than one in a million. A failure rate below 0.7 % would
    // need more than `TRIES` attempts, but that many syncs would take too long. So the probe can miss rare failures: at a rate
    // of 0.1 %, it sees no failure in 14 % of cases.
    let enough = (-14.0 / (1.0 - probability.clamp(0.001, 0.999)).ln()).ceil();
    let mut slowest = 0;
    for _ in 0..(enough as u32).clamp(1, TRIES) {
        let started = Instant::now();
        match op {
            Op::Create => {
                let _ = std::fs::remove_file(path);
                File::create(path)?;
            }
            Op::Write => File::create(path)?.write_all(&BYTES)?,
            Op::Sync => {
                let mut file = File::create(path)?;
                file.write_all(&BYTES)?;
                file.sync_all()?;
            }
            Op::Read => read_uncached(path)?,
        }
        slowest = slowest.max(started.elapsed().as_millis());
    }
    Ok(slowest)
}

/// Reads from the disk without using the page cache.
fn read_uncached(path: &Path) -> io::Result<()> {
    use std::os::unix::fs::OpenOptionsExt;
    let mut file = File::options()
        .create(true)
        .truncate(false)
        .write(true)
        .open(path)?;
    file.seek(SeekFrom::Start(0))?;
    file.write_all(&BYTES)?;
    let direct = rustix::fs::OFlags::DIRECT.bits() as i32;
    let mut file = File::options().read(true).custom_flags(direct).open(path)?;
    file.read_exact(&mut [0; 512])
}

/// Returns whether a path, relative to the top of the mount, is that of a probe's test file.
pub(super) fn is_ours(path: &Path) -> bool {
    path.to_str()
        .is_some_and(|path| path.starts_with(".schism-"))
}
