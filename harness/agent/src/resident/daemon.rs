//! Starts and signals a daemon by the rules of the scripts in `control/src/daemon`, with the same pid file and the same log.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Write as _},
    os::{fd::OwnedFd, unix::fs::MetadataExt as _},
    path::Path,
    process::{Command, Stdio},
    sync::mpsc,
    time::{Duration, Instant},
};

use control::STOPPED;
use files::ProcStat;
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal},
};
use serde::{Deserialize, Serialize};

/// The time that a killed process may take to end.
const DYING: Timespec = Timespec {
    tv_sec: 30,
    tv_nsec: 0,
};

/// The time that a process may take to stop.
const STOPPING: Duration = Duration::from_secs(2);

/// The longest time for which a start waits for the threads of a killed process.
const LINGERING: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) enum Deed {
    Look,
    Kill,
    Start,
    Pause,
    Resume,
}

/// The fields of a [`control::Daemon`], and the file with its environment.
#[derive(Serialize, Deserialize)]
pub(super) struct Place {
    pub(super) argv: Vec<String>,
    pub(super) directory: String,
    pub(super) log: String,
    pub(super) pid_file: String,
    pub(super) environment: String,
}

/// Processes by their IDs.
type Family = BTreeMap<i32, OwnedFd>;

/// Sends a signal to each process that `belongs` with those found so far, until there is no further one.
pub(crate) fn gather(signal: Signal, belongs: impl Fn(i32, &Family) -> bool) -> io::Result<Family> {
    let mut family = Family::new();
    loop {
        let known = family.len();
        let entries = fs::read_dir("/proc")?.flatten();
        for id in entries.filter_map(|it| it.file_name().to_str()?.parse().ok()) {
            // A process may end at any time.
            if !family.contains_key(&id)
                && belongs(id, &family)
                && let Some(Ok(process)) =
                    Pid::from_raw(id).map(|it| pidfd_open(it, PidfdFlags::empty()))
            {
                let _ = pidfd_send_signal(&process, signal);
                family.insert(id, process);
            }
        }
        if family.len() == known {
            return Ok(family);
        }
    }
}

/// Kills processes, waits until they are gone, and removes their pid file.
pub(crate) fn end(family: &Family, pid_file: &str) -> io::Result<()> {
    family
        .values()
        .for_each(|it| _ = pidfd_send_signal(it, Signal::KILL));
    for process in family.values() {
        if rustix::io::retry_on_intr(|| {
            poll(&mut [PollFd::new(process, PollFlags::IN)], Some(&DYING))
        })? == 0
        {
            return Err(io::Error::other("a process still runs after SIGKILL"));
        }
    }
    match fs::remove_file(pid_file) {
        Err(e) if e.kind() != io::ErrorKind::NotFound => Err(e),
        _ => Ok(()),
    }
}

/// Returns whether a process has ended, but still has its port and its locks, because one of its threads waits for a disk.
fn is_any_dying() -> bool {
    let mut all = fs::read_dir("/proc").into_iter().flatten().flatten();
    all.any(|it| {
        ProcStat::read(it.file_name().display()).is_ok_and(|it| it.has_ended())
            && fs::read_dir(it.path().join("task")).is_ok_and(|threads| threads.count() > 1)
    })
}

/// Starts the daemon `program` with a command. Its exit status is appended to the pid file, and sent to the returned channel.
pub(crate) fn spawn(
    command: &mut Command,
    program: &str,
    log: &str,
    pid_file: &str,
) -> io::Result<mpsc::Receiver<String>> {
    let append = |path| File::options().append(true).create(true).open(path);
    let (mut log, starved) = (append(log)?, control::starved());
    writeln!(log, "=== schism starts {program}")?;
    let mut child = command
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log)
        .spawn()?;
    control::exits::note_start(child.id(), pid_file);
    fs::write(
        pid_file,
        format!("{} {}\n", child.id(), ProcStat::read(child.id())?.started),
    )?;
    let (mut notes, (tell, told)) = (append(pid_file)?, mpsc::channel());
    std::thread::spawn(move || {
        let status = child.wait().map(|it| control::ending(it, starved));
        let status = status.unwrap_or_default();
        // After a kill, nobody asks.
        let _ = (writeln!(notes, "{status}"), tell.send(status));
    });
    Ok(told)
}

impl Place {
    /// Returns what the script would print.
    pub(super) fn carry_out(&self, deed: Deed) -> io::Result<&'static str> {
        match (deed, self.find()) {
            (Deed::Look, None) => return Ok("gone"),
            (Deed::Look, Some((_, 'T'))) => return Ok("paused"),
            (Deed::Look, Some(_)) => return Ok("running"),
            (Deed::Kill, found) => {
                if found.is_some() {
                    writeln!(
                        File::options().append(true).open(&self.pid_file)?,
                        "{STOPPED}"
                    )?;
                }
                end(&self.family(Signal::STOP)?, &self.pid_file)?;
            }
            (Deed::Start, _) => self.start()?,
            (Deed::Pause, None) => return Err(io::Error::other("there is no process to pause")),
            (Deed::Pause, Some(_)) => self.pause()?,
            (Deed::Resume, _) => drop(self.family(Signal::CONT)?),
        }
        Ok("")
    }

    /// Returns the ID and the state of the daemon, if it lives.
    fn find(&self) -> Option<(i32, char)> {
        let notes = fs::read_to_string(&self.pid_file).ok()?;
        let (id, started) = notes.lines().next()?.split_once(' ')?;
        let stat = ProcStat::read(id)
            .ok()
            .filter(|it| !it.has_ended() && started.parse() == Ok(it.started))?;
        Some((id.parse().ok()?, stat.state))
    }

    /// Signals the daemon, its session, whatever writes to its log, and their descendants.
    fn family(&self, signal: Signal) -> io::Result<Family> {
        let file = |path: &str| fs::metadata(path).ok().map(|it| (it.dev(), it.ino()));
        let (leader, log) = (
            self.find().map(|it| it.0),
            ["", ".pipe"].map(|it| file(&format!("{}{it}", self.log))),
        );
        gather(signal, |id, family| {
            let logs = |fd: &u8| {
                file(&format!("/proc/{id}/fd/{fd}")).is_some_and(|it| log.contains(&Some(it)))
            };
            let is_kin = |it: &ProcStat| {
                family.contains_key(&it.parent) || [Some(id), Some(it.session)].contains(&leader)
            };
            id.cast_unsigned() != std::process::id()
                && ProcStat::read(id)
                    .is_ok_and(|it| !it.has_ended() && (is_kin(&it) || [1, 2, 8].iter().any(logs)))
        })
    }

    fn pause(&self) -> io::Result<()> {
        let began = Instant::now();
        for id in self.family(Signal::STOP)?.keys() {
            while ProcStat::read(id).is_ok_and(|it| it.state != 'T' && !it.has_ended()) {
                if began.elapsed() > STOPPING {
                    return Err(io::Error::other(format!("the process {id} did not stop")));
                }
                std::thread::sleep(Duration::from_micros(100));
            }
        }
        Ok(())
    }

    fn start(&self) -> io::Result<()> {
        let folders = [&self.pid_file, &self.log].map(|it| Path::new(it).parent());
        folders
            .into_iter()
            .flatten()
            .chain([self.directory.as_ref()])
            .try_for_each(fs::create_dir_all)?;
        let lock = File::open(&self.directory)?;
        lock.try_lock()?;
        let read = |path| fs::read_to_string(path).unwrap_or_default();
        if self.find().is_some() && !read(&self.pid_file).contains(STOPPED) {
            return Ok(());
        }
        end(&self.family(Signal::STOP)?, &self.pid_file)?;
        let began = Instant::now();
        while is_any_dying() && began.elapsed() < LINGERING {
            std::thread::sleep(Duration::from_millis(2));
        }
        let mut command = Command::new("setsid");
        command
            .arg("nohup")
            .args(&self.argv)
            .current_dir(&self.directory);
        command.envs(
            read(&self.environment)
                .lines()
                .filter_map(|it| it.split_once('=')),
        );
        let program = self.argv.first().map_or("", String::as_str);
        spawn(&mut command, program, &self.log, &self.pid_file).map(drop)
    }
}
