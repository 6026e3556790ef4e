//! One file of the FUSE filesystem that injects disk faults. Changes to the file stay in memory until the file is synced, and are
//! then written to the disk. A simulated power failure can lose unsynced changes.

use std::{
    fs::File,
    io,
    os::unix::fs::FileExt,
    time::{Duration, SystemTime},
};

use rand::Rng;
use rustix::{
    fd::BorrowedFd,
    fs::{self, OFlags, Timespec, Timestamps, UTIME_OMIT},
};

use super::{
    image::{Change, Image},
    nodes::by_descriptor,
    survival::{Survive, survivors},
};

/// The content of a file. It is kept while the file is open, and while the file has changes that are not on the disk.
pub(super) struct Content {
    image: Image,
    disk: File,
    writable: bool,
    /// The time of the last change, if the disk does not have this time yet.
    changed: Option<SystemTime>,
    /// The number of open handles.
    pub(super) opens: u64,
}

/// The effect of a power failure on a file.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct Loss {
    /// The number of lost changes.
    pub(super) changes: u64,
    /// The number of lost bytes.
    pub(super) bytes: u64,
    /// The number of bytes that reached the disk although they were not synced.
    pub(super) kept: u64,
}

impl Content {
    /// Opens the content of the file that the descriptor `at` refers to.
    pub(super) fn open(at: BorrowedFd<'_>, writable: bool) -> io::Result<Self> {
        let disk = reopen(at, writable)?;
        Ok(Self {
            image: Image::new(disk.metadata()?.len()),
            disk,
            writable,
            changed: None,
            opens: 0,
        })
    }

    /// Reopens the file on the disk for writing, if necessary.
    pub(super) fn writable(&mut self, at: BorrowedFd<'_>) -> io::Result<()> {
        if !self.writable {
            self.disk = reopen(at, true)?;
            self.writable = true;
        }
        Ok(())
    }

    /// Returns the size that processes see.
    pub(super) fn size(&self) -> u64 {
        self.image.size()
    }
    /// Returns the time of the last change, if the disk does not have this time yet.
    pub(super) fn changed(&self) -> Option<SystemTime> {
        self.changed
    }
    /// Forgets the time of the last change, because a process has set the file's time itself.
    pub(super) fn time_was_set(&mut self) {
        self.changed = None;
    }
    /// Returns whether the disk has everything that processes see.
    pub(super) fn is_clean(&self) -> bool {
        self.image.is_clean()
    }

    /// Returns the number of bytes in memory that must still be written to the disk.
    pub(super) fn held(&self) -> u64 {
        self.image.unsynced().iter().map(Change::bytes).sum()
    }

    /// Reads `len` bytes from the offset `at`. Returns fewer bytes if the file ends earlier.
    pub(super) fn read(&self, at: u64, len: usize) -> io::Result<Vec<u8>> {
        self.image
            .read(at, len, |at, out| read_at(&self.disk, at, out))
    }

    /// Changes the file in memory only. Returns the number of additional bytes in memory.
    pub(super) fn change(&mut self, change: Change) -> u64 {
        let bytes = change.bytes();
        self.image.change(change);
        self.changed = Some(SystemTime::now());
        bytes
    }

    /// Writes the unsynced changes to the file on the disk. Returns the number of bytes that are no longer held in memory. This
    /// does not flush the disk's own cache. To flush that cache without blocking other users of the file, sync the handle that
    /// [`Content::disk`] returns.
    pub(super) fn sync(&mut self) -> io::Result<u64> {
        let bytes = self.held();
        for change in self.image.unsynced() {
            apply(&self.disk, change)?;
        }
        if let Some(changed) = self.changed.take() {
            set_modified(&self.disk, changed)?;
        }
        self.image.synced();
        Ok(bytes)
    }

    /// Gives up on writing the unsynced changes, after a failed sync that will not be retried. Returns the number of bytes in
    /// these changes.
    pub(super) fn forget(&mut self) -> u64 {
        let bytes = self.held();
        self.image.forget();
        bytes
    }

    /// Simulates a power failure: afterwards, processes see only what the disk has. Returns the number of bytes that are no
    /// longer held in memory, and a summary of what was lost.
    pub(super) fn lose(&mut self, how: Survive, rng: &mut impl Rng) -> io::Result<(u64, Loss)> {
        let (log, bytes) = (self.image.unsynced(), self.held());
        let kept = survivors(log, how, rng);
        let kept_bytes = kept.iter().map(Change::bytes).sum();
        let loss = Loss {
            changes: (log.len() as u64).saturating_sub(kept.len() as u64),
            bytes: bytes - kept_bytes,
            kept: kept_bytes,
        };
        for change in &kept {
            apply(&self.disk, change)?;
        }
        self.image = Image::new(self.disk.metadata()?.len());
        self.changed = None;
        Ok((bytes, loss))
    }

    /// Returns another handle of the file on the disk, for flushing the disk's own cache.
    pub(super) fn disk(&self) -> io::Result<File> {
        self.disk.try_clone()
    }
}

fn reopen(at: BorrowedFd<'_>, writable: bool) -> io::Result<File> {
    let mode = if writable {
        OFlags::RDWR
    } else {
        OFlags::RDONLY
    };
    let path = by_descriptor(at);
    Ok(File::from(fs::open(
        path,
        mode | OFlags::CLOEXEC,
        fs::Mode::empty(),
    )?))
}

/// Fills the buffer from the disk. If the file on the disk ends early, fills the rest of the buffer with zeros.
fn read_at(disk: &File, at: u64, out: &mut [u8]) -> io::Result<()> {
    let mut done = 0;
    while done < out.len() {
        match disk.read_at(&mut out[done..], at + done as u64) {
            Ok(0) => break,
            Ok(n) => done += n,
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            Err(e) => return Err(e),
        }
    }
    out[done..].fill(0);
    Ok(())
}

fn apply(disk: &File, change: &Change) -> io::Result<()> {
    match change {
        Change::Write { at, data } => disk.write_all_at(data, *at),
        Change::Resize { to } => disk.set_len(*to),
        Change::Zero { at, len } => zero(disk, *at, *len),
    }
}

/// Writes zeros inside the file. Makes a hole instead if the disk's filesystem supports holes.
fn zero(disk: &File, at: u64, len: u64) -> io::Result<()> {
    use rustix::{fs::FallocateFlags, io::Errno};
    if len == 0 {
        return Ok(());
    }
    match fs::fallocate(
        disk,
        FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE,
        at,
        len,
    ) {
        Err(Errno::OPNOTSUPP | Errno::NOSYS) => {
            let end = (at + len).min(disk.metadata()?.len());
            let zeros = vec![0; 64 * 1024];
            let mut here = at;
            while here < end {
                let n = (end - here).min(zeros.len() as u64);
                disk.write_all_at(&zeros[..n as usize], here)?;
                here += n;
            }
            Ok(())
        }
        other => Ok(other?),
    }
}

fn set_modified(disk: &File, when: SystemTime) -> io::Result<()> {
    let since = when
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or(Duration::ZERO);
    let omit = Timespec {
        tv_sec: 0,
        tv_nsec: UTIME_OMIT,
    };
    let modified = Timespec {
        tv_sec: since.as_secs() as i64,
        tv_nsec: i64::from(since.subsec_nanos()),
    };
    let times = Timestamps {
        last_access: omit,
        last_modification: modified,
    };
    Ok(fs::futimens(disk, &times)?)
}
