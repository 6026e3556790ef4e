//! One file of the FUSE filesystem that injects disk faults. Changes to the file stay in memory until the file is synced, and are
//! then written to the disk. A simulated power failure can lose unsynced changes.

use std::{
    collections::HashMap,
    fs::File,
    io,
    ops::Range,
    os::unix::fs::FileExt,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant, SystemTime},
};

use rand::{Rng, RngExt};
use rustix::{
    fd::{AsFd, BorrowedFd},
    fs::{self, OFlags, Timespec, Timestamps, UTIME_OMIT},
};

use super::{
    crashes::Tap,
    image::{Change, Image, Pending},
    nodes::by_descriptor,
    survival::{self, Survive, survivors},
};

/// The size of a page of the kernel's cache, and of a block of the disk.
pub(super) const PAGE: u64 = 4096;

/// The content of a file. It is kept while the file is open, and while the file has changes that are not on the disk.
pub(super) struct Content {
    image: Image,
    disk: File,
    writable: bool,
    /// The time of the last change, if the disk does not have this time yet.
    changed: Option<SystemTime>,
    held: Held,
    tap: Option<Tap>,
    /// The number of open handles.
    pub(super) opens: u64,
    /// Whether the writes that were given up leave the cache when the last handle is closed.
    pub(super) evicts: bool,
    /// For each thread that is in a write with O_SYNC or O_DSYNC, the bytes that it has written.
    pub(super) awaited: HashMap<u32, Range<u64>>,
}

/// A file's share of the bytes that all files hold in memory.
struct Held {
    own: u64,
    all: Arc<AtomicU64>,
}

impl Held {
    fn set(&mut self, bytes: u64) {
        self.all.fetch_add(bytes, Ordering::Relaxed);
        self.all.fetch_sub(self.own, Ordering::Relaxed);
        self.own = bytes;
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        self.set(0);
    }
}

/// The effect of a power failure on a file.
pub(super) struct Loss {
    /// The size that processes saw, and the size afterwards.
    pub(super) sizes: (u64, u64),
    /// The changes that are lost, wholly or in part.
    pub(super) lost: Vec<Pending>,
    /// The number of lost bytes.
    pub(super) bytes: u64,
    /// The number of bytes that reached the disk although they were not synced.
    pub(super) kept: u64,
    /// Whether a sync had failed, and writes were given up.
    pub(super) forgotten: bool,
    /// The number of bytes that a truncation had cut off, and that are back.
    pub(super) uncovered: u64,
}

impl Content {
    /// Opens the content of the file that the descriptor `at` refers to. `held` counts the unsynced bytes of all files.
    pub(super) fn open(
        at: BorrowedFd<'_>,
        held: Arc<AtomicU64>,
        tap: Option<Tap>,
    ) -> io::Result<Self> {
        let disk = reopen(at, OFlags::RDONLY)?;
        Ok(Self {
            image: Image::new(disk.metadata()?.len()),
            disk,
            writable: false,
            changed: None,
            held: Held { own: 0, all: held },
            tap,
            opens: 0,
            evicts: false,
            awaited: HashMap::new(),
        })
    }

    /// Reopens the file on the disk for writing, if necessary.
    pub(super) fn writable(&mut self, at: BorrowedFd<'_>) -> io::Result<()> {
        if !self.writable {
            self.disk = reopen(at, OFlags::RDWR)?;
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

    /// Returns the changes that the disk does not have yet, oldest first.
    pub(super) fn unsynced(&self) -> &[Pending] {
        self.image.unsynced()
    }

    /// Reads `len` bytes from the offset `at`. Returns fewer bytes if the file ends earlier.
    pub(super) fn read(&self, at: u64, len: usize) -> io::Result<Vec<u8>> {
        self.image
            .read(at, len, |at, out| read_at(&self.disk, at, out))
    }

    /// Widens a write to its whole pages if writes were given up. The kernel writes whole pages, so it saves those bytes after all.
    pub(super) fn with_its_pages(&self, change: Change) -> io::Result<Change> {
        match change {
            Change::Write { at, data } if self.image.has_forgotten() && !data.is_empty() => {
                let (start, end) = (at / PAGE * PAGE, at + data.len() as u64);
                let mut pages = self.read(start, (end.next_multiple_of(PAGE) - start) as usize)?;
                let own = (at - start) as usize..(end - start) as usize;
                pages.resize(pages.len().max(own.end), 0);
                pages[own].copy_from_slice(&data);
                Ok(Change::Write {
                    at: start,
                    data: pages.into(),
                })
            }
            other => Ok(other),
        }
    }

    /// Changes the file in memory only.
    pub(super) fn change(&mut self, pending: Pending) {
        self.held.set(self.held.own + pending.change.bytes());
        self.tap.iter().for_each(|tap| tap.changed(&pending));
        self.image.change(pending);
        self.changed = Some(SystemTime::now());
    }

    /// Leaves a change to the filesystem below, which is a real one.
    pub(super) fn pass_on(&mut self, work: impl FnOnce(&File) -> io::Result<()>) -> io::Result<()> {
        let done = work(&self.disk);
        self.image = Image::new(self.disk.metadata()?.len());
        done
    }

    /// Writes the wanted changes to the file on the disk. Returns the time of the last of them that is in the filesystem's journal.
    /// This does not flush the disk's own cache. To flush that cache without blocking other users of the file, sync the handle that
    /// [`Content::disk`] returns.
    pub(super) fn settle(
        &mut self,
        wanted: impl Fn(&Pending) -> bool,
    ) -> io::Result<Option<Instant>> {
        if !self.unsynced().iter().any(&wanted) {
            return Ok(None);
        }
        let (taken, rest) = self.image.divide(wanted);
        for one in &taken {
            apply(&self.disk, &one.change)?;
        }
        if let Some(changed) = self.changed.take_if(|_| rest.is_empty()) {
            set_modified(&self.disk, changed)?;
        }
        self.tap.iter().for_each(|tap| tap.settled(&taken, &rest));
        self.image.settled(self.disk.metadata()?.len(), rest);
        self.count();
        Ok(taken.iter().rfind(|one| one.journaled).map(|one| one.at))
    }

    /// Works like [`Content::settle`] for the writes to the pages with these bytes, and for all changes of the size.
    pub(super) fn settle_pages(&mut self, bytes: Range<u64>) -> io::Result<Option<Instant>> {
        let pages = bytes.start / PAGE * PAGE..bytes.end.next_multiple_of(PAGE);
        self.image.split(pages.start);
        self.image.split(pages.end);
        self.settle(|one| (one.change.written()).is_none_or(|it| pages.contains(&it.start)))
    }

    /// Gives up on the unsynced writes, after a failed sync that will not be retried.
    pub(super) fn forget(&mut self) {
        self.image.forget();
        self.count();
    }

    /// Shows what the disk has in place of the writes that were given up.
    pub(super) fn evict(&mut self) -> io::Result<()> {
        self.image.evict(self.disk.metadata()?.len());
        self.evicts = false;
        Ok(())
    }

    /// Simulates a power failure: afterwards, processes see only what the disk has. `how` decides which writes survive. A change of the
    /// size that has not been settled is lost.
    pub(super) fn lose(&mut self, how: Survive, rng: &mut impl Rng) -> io::Result<Loss> {
        let writes = self.unsynced().iter().filter(|one| !one.is_size());
        let writes = Vec::from_iter(writes.map(|one| one.change.clone()));
        let kept = survivors(&writes, how, rng);
        // XFS fills the rest of the last block with zeros before it truncates a file.
        for one in self.unsynced().iter().filter(|_| how == Survive::Any) {
            if let Change::Resize { to } = one.change
                && rng.random()
            {
                zero(&self.disk, to, to.next_multiple_of(PAGE) - to)?;
            }
        }
        for change in &kept {
            apply(&self.disk, change)?;
        }
        let ends = writes.iter().filter_map(|write| Some(write.written()?.end));
        let short = self.disk.metadata()?.len();
        let size = survival::size(short, ends.max().unwrap_or(0), how, rng);
        if size > short {
            self.disk.set_len(size)?;
        }
        let mut whole = kept.iter().peekable();
        let is_lost = |one: &&Pending| whole.next_if_eq(&&one.change).is_none();
        let kept_bytes = kept.iter().map(Change::bytes).sum();
        let loss = Loss {
            sizes: (self.size(), size),
            lost: self.unsynced().iter().filter(is_lost).cloned().collect(),
            bytes: self.held.own - kept_bytes,
            kept: kept_bytes,
            forgotten: self.image.has_forgotten(),
            uncovered: 0,
        };
        self.image = Image::new(loss.sizes.1);
        (self.changed, self.evicts) = (None, false);
        self.awaited.clear();
        self.count();
        Ok(loss)
    }

    /// Returns what the disk has between this offset and the end of its block.
    pub(super) fn tail(&self, at: u64) -> io::Result<Vec<u8>> {
        let mut tail = vec![0; (at.next_multiple_of(PAGE) - at) as usize];
        read_at(&self.disk, at, &mut tail).map(|()| tail)
    }

    /// Puts bytes that were cut off back on the disk, where the file has nothing but zeros now. Returns how many they are.
    pub(super) fn uncover(&mut self, at: u64, old: &[u8]) -> io::Result<u64> {
        let (mut tail, mut count) = (self.tail(at)?, 0);
        tail.truncate(self.size().saturating_sub(at) as usize);
        for (now, old) in tail
            .iter_mut()
            .zip(old)
            .filter(|(now, old)| **now == 0 && **old != 0)
        {
            (*now, count) = (*old, count + 1);
        }
        if count > 0 {
            self.disk.write_all_at(&tail, at)?;
        }
        Ok(count)
    }

    fn count(&mut self) {
        let each = self.unsynced().iter().map(|one| one.change.bytes());
        self.held.set(each.sum());
    }

    /// Returns another handle of the file on the disk, for flushing the disk's own cache.
    pub(super) fn disk(&self) -> io::Result<File> {
        self.disk.try_clone()
    }
}

fn reopen(at: BorrowedFd<'_>, mode: OFlags) -> io::Result<File> {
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

/// Writes with O_DIRECT. If the disk does not allow that for these bytes, writes them as usual.
pub(super) fn write_directly(disk: &File, at: u64, data: &[u8]) -> io::Result<()> {
    let mut room = vec![0; data.len() + PAGE as usize];
    let skip = room.as_ptr().align_offset(PAGE as usize);
    let aligned = &mut room[skip..skip + data.len()];
    aligned.copy_from_slice(data);
    match reopen(disk.as_fd(), OFlags::WRONLY | OFlags::DIRECT)?.write_all_at(aligned, at) {
        Err(e) if e.kind() == io::ErrorKind::InvalidInput => disk.write_all_at(data, at),
        done => done,
    }
}

/// Makes a change to a file on the disk.
pub(super) fn apply(disk: &File, change: &Change) -> io::Result<()> {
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
