//! Finds the processes that a clock fault affects. These are the processes that were chosen by process ID or by pid file, and all
//! their descendants. If one of these processes leads a session, all members of the session are affected, too. The rule about
//! sessions also catches orphaned descendants, because a process stays in its session after its parent has died.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::PathBuf,
};

use files::ProcStat;
use serde::{Deserialize, Serialize};

/// The identity of a process: its ID and its start time. Process IDs are reused, but this pair is unique until the machine restarts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct Identity {
    pub(super) pid: i32,
    /// The start time in clock ticks since boot: field 22 of `/proc/PID/stat` (proc_pid_stat(5)).
    pub(super) start: u64,
}

/// The processes that a fault was aimed at. They are the roots of a process tree.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Aim {
    /// Files that contain a process ID, optionally followed by the start time of the process. Without a start time, any process
    /// with this ID counts. Each call of [`members`](Aim::members) reads the files again.
    pub(super) pid_files: Vec<PathBuf>,
    /// Processes that were chosen by ID.
    pub(super) processes: Vec<Identity>,
}

impl Identity {
    /// Returns the process that has this ID now.
    pub(super) fn of(pid: i32) -> Option<Self> {
        let stat = ProcStat::read(pid).ok()?;
        (!stat.has_ended()).then_some(Self {
            pid,
            start: stat.started,
        })
    }

    /// Returns whether the process is still alive.
    pub(super) fn lives(self) -> bool {
        Self::of(self.pid) == Some(self)
    }
}

/// Returns the name of a process. Replaces control characters and spaces with `_`, because a process can choose any name.
pub(super) fn name(pid: i32) -> String {
    let name = fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
    let plain = |c: char| if c.is_control() || c == ' ' { '_' } else { c };
    name.trim_end().chars().map(plain).collect()
}

/// Returns all processes that `/proc` shows.
pub(super) fn all() -> io::Result<BTreeSet<Identity>> {
    Ok(table()?
        .into_iter()
        .map(|(pid, stat)| Identity {
            pid,
            start: stat.started,
        })
        .collect())
}

fn table() -> io::Result<BTreeMap<i32, ProcStat>> {
    let mut table = BTreeMap::new();
    for entry in fs::read_dir("/proc")? {
        let name = entry?.file_name();
        let Some(pid) = name.to_str().and_then(|name| name.parse().ok()) else {
            continue;
        };
        match ProcStat::read(pid).ok() {
            Some(stat) if !stat.has_ended() => drop(table.insert(pid, stat)),
            _ => {}
        }
    }
    Ok(table)
}

impl Aim {
    /// Returns the processes that belong to the tree now, except the calling process.
    pub(super) fn members(&self) -> io::Result<BTreeSet<Identity>> {
        let table = table()?;
        let mut members = BTreeSet::new();
        let mut queue: Vec<i32> = self.roots(&table);
        let mut children: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
        for (pid, stat) in &table {
            children.entry(stat.parent).or_default().push(*pid);
            // The ID of a session is the process ID of its leader. So the members of a session can be added as children of the
            // leader.
            if stat.session != stat.parent && stat.session != *pid {
                children.entry(stat.session).or_default().push(*pid);
            }
        }
        let own = i32::try_from(std::process::id()).unwrap_or(0);
        while let Some(pid) = queue.pop() {
            let Some(stat) = table.get(&pid) else {
                continue;
            };
            let start = stat.started;
            if pid != own && members.insert(Identity { pid, start }) {
                queue.extend(children.get(&pid).into_iter().flatten());
            }
        }
        Ok(members)
    }

    fn roots(&self, table: &BTreeMap<i32, ProcStat>) -> Vec<i32> {
        let named = self.processes.iter().copied();
        let from_files = self.pid_files.iter().filter_map(|file| {
            let text = fs::read_to_string(file).ok()?;
            let mut words = text.split_ascii_whitespace();
            let pid = words.next()?.parse().ok()?;
            let start = match words.next() {
                Some(start) => start.parse().ok()?,
                None => table.get(&pid)?.started,
            };
            Some(Identity { pid, start })
        });
        named
            .chain(from_files)
            .filter(|who| table.get(&who.pid).is_some_and(|s| s.started == who.start))
            .map(|who| who.pid)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use std::process::{Child, Command};

    use super::*;

    struct Ended(Child);
    impl Drop for Ended {
        fn drop(&mut self) {
            let _ = self.0.kill();
            let _ = self.0.wait();
        }
    }

    #[test]
    fn a_tree_contains_only_its_root_and_the_descendants() {
        let shell = "sleep 60 & (sleep 60 & wait) & wait";
        let root = Ended(Command::new("sh").args(["-c", shell]).spawn().unwrap());
        let _stranger = Ended(Command::new("sleep").arg("60").spawn().unwrap());
        let who = Identity::of(root.0.id().cast_signed()).unwrap();
        let aim = Aim {
            processes: vec![who],
            ..Aim::default()
        };
        let until = std::time::Instant::now() + std::time::Duration::from_secs(10);
        while aim.members().unwrap().len() != 4 {
            assert!(std::time::Instant::now() < until, "{:?}", aim.members());
        }
        for member in aim.members().unwrap() {
            assert!(["sh", "sleep"].contains(&&*name(member.pid)));
            let _ = Command::new("sh")
                .args(["-c", &format!("kill {}", member.pid)])
                .status();
        }
    }

    #[test]
    fn a_stale_pid_file_selects_no_process() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("d.pid");
        let aim = Aim {
            pid_files: vec![file.clone(), dir.path().join("missing")],
            ..Aim::default()
        };
        let root = Ended(Command::new("sleep").arg("60").spawn().unwrap());
        let who = Identity::of(root.0.id().cast_signed()).unwrap();
        for (text, there) in [
            (format!("{} {}\n", who.pid, who.start), true),
            (format!("{}\n", who.pid), true),
            (format!("{} {}\n", who.pid, who.start + 1), false),
            ("no number".to_owned(), false),
        ] {
            fs::write(&file, &text).unwrap();
            assert_eq!(aim.members().unwrap().contains(&who), there, "{text}");
        }
    }
}
