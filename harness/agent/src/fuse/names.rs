//! Remembers the changes to names that no sync has made durable, so that a power failure can take them back.
//!
//! The model is a filesystem with one journal, which it commits only as far as a sync requires. Changes to names become durable
//! in the order in which they were made. A sync of a directory commits the journal up to the last change in that directory. A sync
//! of a file commits it up to the last change of that file's own name, so a new file that was synced is never lost, as on ext4,
//! XFS and btrfs. POSIX promises less. Changes that are older than [`COMMIT`] are durable, too.

use std::{
    collections::VecDeque,
    ffi::{OsStr, OsString},
    fs::File,
    io,
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use fuser::{INodeNo, Notifier};
use rustix::{
    fd::{AsFd, BorrowedFd, OwnedFd},
    fs::{self, AtFlags, FileType, Mode, OFlags, RenameFlags},
};

use super::{
    nodes::{Node, Nodes, by_descriptor},
    probe::is_ours,
};

/// The time after which the journal is committed without a sync. It is the default of XFS and btrfs.
const COMMIT: Duration = Duration::from_secs(30);

/// A name in a directory.
pub(super) type Name<'a> = (&'a Node, &'a OsStr);

/// A change to names.
#[derive(Clone, Copy)]
pub(super) enum Naming<'a> {
    Make(Name<'a>),
    Remove(Name<'a>),
    Rename(Name<'a>, Name<'a>, RenameFlags),
}

/// The journal. It is `None` until [`Names::keep`] is called: all changes are then durable at once.
#[derive(Default)]
pub(super) struct Names(Mutex<Option<VecDeque<Entry>>>);

struct Entry {
    at: Instant,
    /// The files and directories on the disk whose sync commits this entry.
    inodes: Vec<u64>,
    /// The names that the kernel must forget if the change is taken back.
    cached: Vec<(u64, OsString)>,
    undo: Undo,
}

/// The way to take a change back. The paths are right once all later changes have been taken back. A descriptor keeps a removed
/// file alive.
enum Undo {
    Remove(PathBuf),
    Restore(PathBuf, OwnedFd),
    Rename {
        from: PathBuf,
        to: PathBuf,
        replaced: Option<OwnedFd>,
    },
    Exchange(PathBuf, PathBuf),
}

impl Names {
    fn lock(&self) -> MutexGuard<'_, Option<VecDeque<Entry>>> {
        let mut journal = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(journal) = journal.as_mut() {
            journal.drain(..journal.partition_point(|entry| entry.at.elapsed() >= COMMIT));
        }
        journal
    }

    /// Starts the journal.
    pub(super) fn keep(&self) {
        self.lock().get_or_insert_default();
    }

    /// Makes a change to names with `work`, and enters it in the journal.
    pub(super) fn change(
        &self,
        nodes: &Nodes,
        naming: Naming<'_>,
        work: impl FnOnce() -> rustix::io::Result<()>,
    ) -> io::Result<()> {
        let names = match naming {
            Naming::Make(name) | Naming::Remove(name) => vec![name],
            Naming::Rename(from, to, _) => vec![from, to],
        };
        let path = |(dir, name): Name<'_>| nodes.relative(dir).join(name);
        // The lock is held during the change, so that the journal has the true order.
        let mut guard = self.lock();
        let Some(journal) = guard.as_mut().filter(|_| !is_ours(&path(names[0]))) else {
            drop(guard);
            return Ok(work()?);
        };
        let open = |(dir, name): Name<'_>| {
            fs::openat(
                dir.at(),
                name,
                OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC,
                Mode::empty(),
            )
        };
        let undo = match naming {
            Naming::Make(name) => Undo::Remove(path(name)),
            Naming::Remove(name) => Undo::Restore(path(name), open(name)?),
            Naming::Rename(from, to, flags) if flags.contains(RenameFlags::EXCHANGE) => {
                Undo::Exchange(path(from), path(to))
            }
            Naming::Rename(from, to, _) => Undo::Rename {
                from: path(from),
                to: path(to),
                replaced: open(to).ok(),
            },
        };
        work()?;
        let stats = names.iter().flat_map(|(dir, name)| {
            [
                fs::fstat(dir.at()),
                fs::statat(dir.at(), *name, AtFlags::SYMLINK_NOFOLLOW),
            ]
        });
        journal.push_back(Entry {
            at: Instant::now(),
            inodes: stats.flatten().map(|stat| stat.st_ino).collect(),
            cached: names
                .iter()
                .map(|(dir, name)| (dir.id, (*name).to_owned()))
                .collect(),
            undo,
        });
        Ok(())
    }

    /// Commits the journal as far as a sync of this file or directory requires.
    pub(super) fn synced(&self, node: &Node) {
        if let Some(journal) = self.lock().as_mut()
            && let Some(last) = journal
                .iter()
                .rposition(|entry| entry.inodes.contains(&node.inode()))
        {
            journal.drain(..=last);
        }
    }

    /// Simulates a power failure. The changes in the journal are taken back if `lose` is true, and are durable otherwise. Returns
    /// the number of lost changes.
    pub(super) fn power_fails(&self, lose: bool, top: &Node, kernel: &Notifier) -> io::Result<u64> {
        let journal = self.lock().as_mut().map(std::mem::take);
        let journal = match (lose, journal) {
            (false, _) => return Ok(0),
            (true, Some(journal)) => journal,
            (true, None) => return Err(io::Error::other("this mount keeps no journal of names")),
        };
        for entry in journal.iter().rev() {
            entry.undo.run(top.at())?;
        }
        for (dir, name) in journal.iter().flat_map(|entry| &entry.cached) {
            // This fails if the kernel does not know the name, and then there is nothing to forget.
            let _ = kernel.inval_entry(INodeNo(*dir), name);
        }
        Ok(journal.len() as u64)
    }
}

impl Undo {
    fn run(&self, top: BorrowedFd<'_>) -> io::Result<()> {
        match self {
            Self::Remove(path) => match fs::unlinkat(top, path, AtFlags::empty()) {
                Err(rustix::io::Errno::ISDIR) => Ok(fs::unlinkat(top, path, AtFlags::REMOVEDIR)?),
                done => Ok(done?),
            },
            Self::Restore(path, file) => restore(top, path, file.as_fd()),
            Self::Rename { from, to, replaced } => {
                fs::renameat(top, to, top, from)?;
                replaced
                    .as_ref()
                    .map_or(Ok(()), |file| restore(top, to, file.as_fd()))
            }
            Self::Exchange(one, other) => Ok(fs::renameat_with(
                top,
                one,
                top,
                other,
                RenameFlags::EXCHANGE,
            )?),
        }
    }
}

/// Gives a removed file its name back. Linux cannot link a file that has no name left, so such a file is copied.
fn restore(top: BorrowedFd<'_>, path: &Path, file: BorrowedFd<'_>) -> io::Result<()> {
    let stat = fs::fstat(file)?;
    let mode = Mode::from_raw_mode(stat.st_mode & 0o7777);
    match FileType::from_raw_mode(stat.st_mode) {
        FileType::Directory => fs::mkdirat(top, path, mode)?,
        FileType::Symlink => {
            fs::symlinkat(fs::readlinkat(file, "", Vec::new())?.as_c_str(), top, path)?
        }
        _ if stat.st_nlink > 0 => fs::linkat(
            fs::CWD,
            by_descriptor(file),
            top,
            path,
            AtFlags::SYMLINK_FOLLOW,
        )?,
        FileType::RegularFile => {
            let how = OFlags::CREATE | OFlags::EXCL | OFlags::WRONLY | OFlags::CLOEXEC;
            let mut copy = File::from(fs::openat(top, path, how, mode)?);
            io::copy(&mut File::open(by_descriptor(file))?, &mut copy)?;
        }
        other => fs::mknodat(top, path, other, mode, stat.st_rdev)?,
    }
    let (user, group) = (
        fs::Uid::from_raw(stat.st_uid),
        fs::Gid::from_raw(stat.st_gid),
    );
    Ok(fs::chownat(
        top,
        path,
        Some(user),
        Some(group),
        AtFlags::SYMLINK_NOFOLLOW,
    )?)
}
