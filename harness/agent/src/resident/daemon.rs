//! Starts and signals a daemon by the rules of the scripts in `control/src/daemon`, with the same pid file and the same log.
//! `tests/faults/residents.rs` compares the two.

use std::{
    collections::BTreeMap,
    fs::{self, DirBuilder, File},
    io::{self, Read as _, Seek as _, Write as _},
    os::{
        fd::OwnedFd,
        unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _},
    },
    path::Path,
    process::{Command, Stdio},
    sync::mpsc,
    time::{Duration, Instant},
};

use control::{Daemon, Deed, ENDED_AT_ONCE, Output, STOPPED};
use files::ProcStat;
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal},
};

/// The time that a killed process may take to end.
const DYING: Duration = Duration::from_secs(30);
/// The time between two looks at it.
const LOOK: Timespec = Timespec {
    tv_sec: 0,
    tv_nsec: 20_000_000,
};
/// The time that a process may take to stop.
const STOPPING: Duration = Duration::from_secs(5);
/// The longest time for which a start waits for the threads of a killed process.
const LINGERING: Duration = Duration::from_secs(5);
/// The longest time for which a start waits for another.
const TURN: Duration = Duration::from_secs(20);
/// The time for which a daemon must stay, so that its start has succeeded.
const GLANCE: Duration = Duration::from_millis(100);
/// The number of bytes at the end of a log in which its last lines are sought.
const TAIL: u64 = 1 << 16;

/// Becomes the daemon with the log `$0`, once its input is closed. A shell's background job ignores these signals.
const BECOME: &str = r#"read -r _; umask 022; trap '' INT QUIT; exec setsid nohup "$@" </dev/null >>"$0" 2>&1 8>>"$0""#;

/// Processes by their IDs.
type Family = BTreeMap<i32, OwnedFd>;

/// Sends a signal to each process that `belongs` with those found so far, until there is no further one.
pub(crate) fn gather(signal: Signal, belongs: impl Fn(i32, &Family) -> bool) -> io::Result<Family> {
    let mut family = Family::new();
    // A family that is not stopped may fork for ever.
    for _ in 0..50 {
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
            break;
        }
    }
    Ok(family)
}

/// Kills processes, and waits until they are gone. Unless that must be `wholly`, a thread may stay that waits for a disk.
pub(crate) fn end(family: &Family, wholly: bool) -> io::Result<()> {
    let began = Instant::now();
    family
        .values()
        .for_each(|it| _ = pidfd_send_signal(it, Signal::KILL));
    for (id, process) in family {
        let is_there = || poll(&mut [PollFd::new(process, PollFlags::IN)], Some(&LOOK)) != Ok(1);
        while is_there() && (wholly || ProcStat::read(id).is_ok_and(|it| !it.has_ended())) {
            if began.elapsed() > DYING {
                return Err(io::Error::other(format!(
                    "still running after SIGKILL: {id}"
                )));
            }
        }
    }
    Ok(())
}

/// Removes a pid file, if it is there.
pub(crate) fn forget(pid_file: &str) -> io::Result<()> {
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

fn append(path: &str) -> io::Result<File> {
    File::options()
        .append(true)
        .create(true)
        .mode(0o644)
        .open(path)
}

/// Returns what the script of a deed would.
pub(super) fn carry_out(daemon: &Daemon, deed: Deed, is_hasty: bool) -> Output {
    let said = |text: &str| Output {
        stdout: text.into(),
        ..Output::default()
    };
    let done = match deed {
        Deed::Look => Ok(said(match find(daemon) {
            None => "gone\n",
            Some((_, 'T')) => "paused\n",
            Some(_) => "running\n",
        })),
        Deed::Kill => kill(daemon).map(|()| said("")),
        Deed::Start => start(daemon).and_then(|started| match started {
            Some(ending) if !is_hasty => stays(daemon, &ending),
            _ => Ok(said("")),
        }),
        Deed::Pause => pause(daemon).map(|()| said("")),
        Deed::Resume => family(daemon, Signal::CONT).map(|_| said("")),
    };
    done.unwrap_or_else(|error| failed(1, format!("{error}\n").into()))
}

fn failed(status: i32, stderr: Vec<u8>) -> Output {
    Output {
        status,
        stderr,
        ..Output::default()
    }
}

/// Returns the ID and the state of the daemon, if it lives.
fn find(daemon: &Daemon) -> Option<(i32, char)> {
    let notes = fs::read_to_string(&daemon.pid_file).ok()?;
    let (id, started) = notes.lines().next()?.split_once(' ')?;
    let stat = ProcStat::read(id)
        .ok()
        .filter(|it| !it.has_ended() && started.parse() == Ok(it.started))?;
    Some((id.parse().ok()?, stat.state))
}

/// Signals the daemon, its session, whatever writes to its log, and their descendants.
fn family(daemon: &Daemon, signal: Signal) -> io::Result<Family> {
    let file = |path: &str| fs::metadata(path).ok().map(|it| (it.dev(), it.ino()));
    let leader = find(daemon).map(|it| it.0);
    let log = ["", ".pipe"].map(|it| file(&format!("{}{it}", daemon.log)));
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

fn kill(daemon: &Daemon) -> io::Result<()> {
    if find(daemon).is_some() {
        append(&daemon.pid_file)?.write_all(format!("{STOPPED}\n").as_bytes())?;
    }
    end(&family(daemon, Signal::STOP)?, false)?;
    forget(&daemon.pid_file)
}

fn pause(daemon: &Daemon) -> io::Result<()> {
    let lives = || find(daemon).ok_or_else(|| io::Error::other("there is no process to pause"));
    let began = Instant::now();
    lives()?;
    for (id, process) in &family(daemon, Signal::STOP)? {
        while ProcStat::read(id).is_ok_and(|it| it.state != 'T' && !it.has_ended()) {
            if began.elapsed() > STOPPING {
                return Err(io::Error::other(format!(
                    "these processes did not stop: {id}"
                )));
            }
            std::thread::sleep((began.elapsed() / 8).max(Duration::from_micros(100)));
            let _ = pidfd_send_signal(process, Signal::STOP);
        }
    }
    lives().map(drop)
}

/// Starts the daemon, unless it runs. Its exit status is appended to the pid file, and sent to the returned channel.
pub(crate) fn start(daemon: &Daemon) -> io::Result<Option<mpsc::Receiver<String>>> {
    let folders = [&daemon.pid_file, &daemon.log].map(|it| Path::new(it).parent());
    let mut folders = folders
        .into_iter()
        .flatten()
        .chain([daemon.directory.as_ref()]);
    folders.try_for_each(|it| DirBuilder::new().recursive(true).mode(0o755).create(it))?;
    let (lock, began) = (File::open(&daemon.directory)?, Instant::now());
    while lock.try_lock().is_err() {
        if began.elapsed() > TURN {
            return Err(io::Error::other(
                "another attempt to start it is still in progress",
            ));
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    let read = |path: &str| fs::read_to_string(path).unwrap_or_default();
    if find(daemon).is_some() && !read(&daemon.pid_file).contains(STOPPED) {
        return Ok(None);
    }
    end(&family(daemon, Signal::STOP)?, false)?;
    let began = Instant::now();
    while is_any_dying() && began.elapsed() < LINGERING {
        std::thread::sleep(Duration::from_millis(2));
    }
    let program = daemon.argv.first().map_or("", String::as_str);
    append(&daemon.log)?.write_all(format!("=== schism starts {program}\n").as_bytes())?;
    forget(&daemon.pid_file)?;
    let (environment, starved) = (read(&daemon.environment_file()), control::starved());
    let variables = environment.lines().rev().filter(|it| it.contains('='));
    // A server that has filled its disk must still be started.
    let assertions = control::assertions::of_daemon(&daemon.pid_file).unwrap_or_default();
    let mut command = Command::new("/bin/sh");
    command
        .envs(assertions.map(|it| (control::assertions::VARIABLE, it)))
        .args(["-c", BECOME, &daemon.log])
        .args((!environment.is_empty()).then_some("env"))
        .args(variables)
        .args(&daemon.argv)
        .current_dir(&daemon.directory)
        .stdin(Stdio::piped());
    let mut child = crate::fuse::syncs::spawn(&mut command)?;
    control::exits::note_start(child.id(), &daemon.pid_file);
    let noted = ProcStat::read(child.id()).and_then(|stat| {
        let mut notes = append(&daemon.pid_file)?;
        notes.write_all(format!("{} {}\n", child.id(), stat.started).as_bytes())?;
        Ok(notes)
    });
    let mut notes = noted.inspect_err(|_| _ = (child.kill(), child.wait()))?;
    let (tell, told) = mpsc::channel();
    drop(child.stdin.take());
    std::thread::spawn(move || {
        let status = child.wait().map(|it| control::ending(it, starved));
        let status = status.unwrap_or_default();
        // After a kill, nobody asks.
        let _ = notes.write_all(format!("{status}\n").as_bytes());
        let _ = tell.send(status);
    });
    Ok(Some(told))
}

/// Looks whether a daemon that was just started stays, and says why if it does not.
fn stays(daemon: &Daemon, ending: &mpsc::Receiver<String>) -> io::Result<Output> {
    std::thread::sleep(GLANCE);
    if find(daemon).is_some() {
        return Ok(Output::default());
    }
    let left = family(daemon, Signal::STOP)?;
    end(&left, false)?;
    let plain = "; its log ends with:\n";
    let (status, why) = match ending.recv_timeout(STOPPING).as_deref() {
        _ if !left.is_empty() => (
            1,
            " and left other processes behind. The start command must keep the server in the foreground. Its log ends with:\n",
        ),
        // The program could not be run.
        Ok("126" | "127") => (1, plain),
        _ => (ENDED_AT_ONCE, plain),
    };
    let (mut log, mut tail) = (File::open(&daemon.log)?, Vec::new());
    let from = log.metadata()?.len().saturating_sub(TAIL);
    log.seek(io::SeekFrom::Start(from))?;
    log.read_to_end(&mut tail)?;
    let lines = Vec::from_iter(tail.split_inclusive(|it| *it == b'\n'));
    let mut said = format!("the server exited right after it started{why}").into_bytes();
    said.extend(lines[lines.len().saturating_sub(5)..].concat());
    Ok(failed(status, said))
}
