//! Lowers the open-file limit of running processes, so that they can open only a few more files, or none. Files that are already
//! open stay open. At the limit, the next `open`, `socket` or `accept` fails with EMFILE. When a process closes files, its limit
//! is lowered further, so that the process cannot reuse the freed descriptors. The shortage therefore lasts, as it would with a
//! descriptor leak. Only the soft limit changes, so restoring it needs no more privileges than lowering it.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use rustix::process::{Resource, Rlimit, prlimit};
use serde::{Deserialize, Serialize};

use super::process::Identity;
use crate::answer::Failure;

/// The time between two scans of the processes. A restarted process is noticed in the next scan.
const LOOK: Duration = Duration::from_millis(200);

/// How long to wait before the limit of a restarted process is lowered. The wait starts over whenever the process opens another
/// file. Without this wait, a process that restarts after a kill could not open the files that it needs for its startup.
const SETTLE: Duration = Duration::from_secs(3);

/// The old limit of a process, and the lowered one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Lowered {
    process: Identity,
    /// The old limit; `None` means unlimited.
    before: Option<u64>,
    /// The first lowered limit. The limit may have been lowered further since then, but was never raised.
    now: u64,
}

impl Lowered {
    /// Returns whether this fault may have set the limit `current`. A limit above `now` must have been set by another program.
    fn is_it(&self, current: Option<u64>) -> bool {
        current.is_some_and(|current| current <= self.now)
    }
}

/// The process that the pid file names.
#[derive(Debug, Clone, Copy)]
struct Head {
    process: Identity,
    /// Whether this process was already running when the fault began.
    first: bool,
    /// The lowest free descriptor number. It changes when the process opens files.
    open: Option<u64>,
    /// The time at which `open` last changed.
    since: Instant,
}

/// Keeps the limits of a process and its descendants low.
pub(super) struct Keeper {
    pid_file: PathBuf,
    spare: u64,
    /// The file that records the old limits before they are changed.
    file: PathBuf,
    lowered: BTreeMap<Identity, Lowered>,
    /// The last limit that was set for each running process.
    set: BTreeMap<Identity, u64>,
    /// The process that the pid file names.
    head: Option<Head>,
}

impl Keeper {
    /// Lowers the limits of the process that `pid_file` names, and of its descendants. Each of them can then open only `spare`
    /// more files. Records the old limits in `file`.
    pub(super) fn begin(pid_file: &Path, spare: u64, file: PathBuf) -> Result<Self, Failure> {
        let mut keeper = Self {
            pid_file: pid_file.to_owned(),
            spare,
            file,
            lowered: BTreeMap::new(),
            set: BTreeMap::new(),
            head: None,
        };
        keeper.look()?;
        if keeper.lowered.is_empty() {
            return Err(Failure(format!(
                "there is no limit to lower: {} does not name a running process",
                pid_file.display()
            )));
        }
        Ok(keeper)
    }

    /// Keeps the limits low, including those of new descendants and of restarted processes. Never returns.
    pub(super) fn keep(mut self) -> ! {
        loop {
            thread::sleep(LOOK);
            // Ignore the error. It may disappear by the next scan, since processes can end at any moment.
            let _ = self.look();
        }
    }

    fn look(&mut self) -> Result<(), Failure> {
        let Some(head) = Identity::in_file(&self.pid_file) else {
            return Ok(());
        };
        let open = enough_for(head, 0);
        let known = match self.head {
            Some(known) if known.process == head && known.open == open => known,
            before => Head {
                process: head,
                first: before.is_none_or(|before| before.first && before.process == head),
                open,
                since: Instant::now(),
            },
        };
        self.head = Some(known);
        if !known.first && known.since.elapsed() < SETTLE {
            return Ok(());
        }
        for process in head.family() {
            self.lower(process)?;
        }
        Ok(())
    }

    fn lower(&mut self, process: Identity) -> Result<(), Failure> {
        let (Some(limit), Some(now)) = (current(process), enough_for(process, self.spare)) else {
            return Ok(());
        };
        let now = limit.maximum.map_or(now, |maximum| now.min(maximum));
        match self.set.get(&process) {
            // Change nothing if another program has set the limit, or if the process has closed no file.
            Some(&set) if limit.current != Some(set) || now >= set => return Ok(()),
            Some(_) => {}
            None => {
                // A child may have inherited a lowered limit. The limit to restore is then the old limit of its parent.
                let parent = |other: &&Lowered| {
                    let set = self.set.get(&other.process);
                    other.is_it(limit.current) && limit.current >= set.copied()
                };
                let inherited = self.lowered.values().find(parent).map(|p| p.before);
                let lowered = Lowered {
                    process,
                    before: inherited.unwrap_or(limit.current),
                    now,
                };
                self.lowered.insert(process, lowered);
                self.write_down()?;
            }
        }
        self.set.insert(process, now);
        set(process, Some(now), limit.maximum).map_err(Failure::io(
            "lowering the limit of the process named in",
            &self.pid_file,
        ))
    }

    fn write_down(&self) -> Result<(), Failure> {
        let all: Vec<&Lowered> = self.lowered.values().collect();
        let text = serde_json::to_vec(&all).expect("numbers always serialize to JSON");
        let new = self.file.with_extension("limits-new");
        fs::write(&new, text)
            .and_then(|()| fs::rename(&new, &self.file))
            .map_err(Failure::io("writing", &self.file))
    }
}

/// Restores the recorded limits, except those that another program has changed since. Then removes the record.
pub(super) fn restore(file: &Path) -> Result<(), Failure> {
    for lowered in written(file)? {
        let Some(limit) = current(lowered.process) else {
            continue;
        };
        if lowered.is_it(limit.current) {
            match set(lowered.process, lowered.before, limit.maximum) {
                Err(error) if lowered.process.is_alive() => {
                    return Err(Failure::io("restoring the limits recorded in", file)(error));
                }
                _ => {}
            }
        }
    }
    for path in [&file.with_extension("limits-new"), file] {
        match fs::remove_file(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(Failure::io("removing", path)(error));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Returns the number of processes that still have a lowered limit.
pub(super) fn in_force(file: &Path) -> Result<usize, Failure> {
    let lowered = written(file)?.into_iter();
    let holds = |l: &Lowered| current(l.process).is_some_and(|limit| l.is_it(limit.current));
    Ok(lowered.filter(holds).count())
}

fn written(file: &Path) -> Result<Vec<Lowered>, Failure> {
    match fs::read(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(Failure::io("reading", file)(error)),
        Ok(text) => serde_json::from_slice(&text)
            .map_err(|error| Failure(format!("reading {}: {error}", file.display()))),
    }
}

/// Returns the limit of a process; `None` if it has ended.
fn current(process: Identity) -> Option<Rlimit> {
    let text = fs::read_to_string(format!("/proc/{}/limits", process.pid)).ok()?;
    let limit = parse(&text)?;
    process.is_alive().then_some(limit)
}

fn parse(limits: &str) -> Option<Rlimit> {
    let line = limits
        .lines()
        .find_map(|line| line.strip_prefix("Max open files"))?;
    let mut words = line.split_whitespace();
    let mut number = || match words.next()? {
        "unlimited" => Some(None),
        word => word.parse().ok().map(Some),
    };
    Some(Rlimit {
        current: number()?,
        maximum: number()?,
    })
}

fn set(process: Identity, current: Option<u64>, maximum: Option<u64>) -> io::Result<()> {
    let limit = Rlimit { current, maximum };
    prlimit(process.pid(), Resource::Nofile, limit)?;
    Ok(())
}

/// Returns the limit that lets a process open `spare` more files. The limit applies to descriptor numbers, and each new
/// descriptor gets the lowest free number.
fn enough_for(process: Identity, spare: u64) -> Option<u64> {
    let open = fs::read_dir(format!("/proc/{}/fd", process.pid)).ok()?;
    let numbers = open
        .flatten()
        .filter_map(|fd| fd.file_name().to_str()?.parse().ok());
    Some(free_number(&numbers.collect(), spare))
}

/// Returns the descriptor number that will be the lowest free one after `spare` more files have been opened.
fn free_number(taken: &BTreeSet<u64>, spare: u64) -> u64 {
    let mut number = spare;
    // Start as if all numbers were free, and then skip one number for each descriptor in use at or below `number`.
    for taken in taken {
        if *taken <= number {
            number += 1;
        }
    }
    number
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_free_numbers_are_given_out_first() {
        let taken = BTreeSet::from([0, 1, 2, 5, 255]);
        let numbers: Vec<u64> = (0..4).map(|spare| free_number(&taken, spare)).collect();
        assert_eq!(numbers, [3, 4, 6, 7]);
        assert_eq!(free_number(&BTreeSet::new(), 2), 2);
    }

    #[test]
    fn limits_are_read_as_the_kernel_writes_them() {
        let text = "Limit                     Soft Limit           Hard Limit           Units     \n\
                    Max open files            1024                 unlimited            files     \n";
        let limit = parse(text).unwrap();
        assert_eq!((limit.current, limit.maximum), (Some(1024), None));
        assert!(parse("Max cpu time 1 2\n").is_none());
    }
}
