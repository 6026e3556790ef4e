//! Identifies a process by its PID and its start time, since the PID alone may be reused. To send a signal, this module opens a
//! pidfd, checks the start time, and then signals through the pidfd. A pidfd stays bound to one process, so the signal never
//! reaches a later process with the same PID.

use std::{
    io,
    os::fd::OwnedFd,
    path::Path,
    time::{Duration, Instant},
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    process::{
        Pid, PidfdFlags, Signal, getppid, pidfd_open, pidfd_send_signal,
        set_parent_process_death_signal,
    },
};
use serde::{Deserialize, Serialize};

use crate::layout;

/// The identity of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Identity {
    pid: i32,
    /// Clock ticks since boot, from `/proc/PID/stat`.
    started: u64,
}

/// The state of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ProcessState {
    Running,
    Paused,
    Gone,
}

impl Identity {
    /// Returns the identity of a process that exists now.
    pub(crate) fn of(pid: u32) -> Option<Self> {
        let pid = i32::try_from(pid).ok()?;
        let (_, started) = stat(pid)?;
        Some(Self { pid, started })
    }
    /// Reads an identity from a file; `None` if there is no such file.
    pub(crate) fn load(path: &Path) -> io::Result<Option<Self>> {
        layout::load(path)
    }
    /// Writes the identity to a file.
    pub(crate) fn save(&self, path: &Path) -> io::Result<()> {
        layout::save(path, self)
    }
    /// Returns the state of the process. A zombie counts as gone.
    pub(crate) fn state(&self) -> ProcessState {
        match stat(self.pid) {
            Some((_, started)) if started != self.started => ProcessState::Gone,
            Some(('Z' | 'X', _)) | None => ProcessState::Gone,
            Some(('T' | 't', _)) => ProcessState::Paused,
            Some(_) => ProcessState::Running,
        }
    }
    /// Kills the process, and waits until it is gone.
    pub(crate) fn kill(&self, within: Duration) -> io::Result<()> {
        let Some(fd) = self.signal(Signal::KILL)? else {
            return Ok(());
        };
        wait(&fd, Some(within))
    }
    /// Asks the process to end, and waits until it is gone.
    pub(crate) fn terminate(&self, within: Duration) -> io::Result<()> {
        let Some(fd) = self.signal(Signal::TERM)? else {
            return Ok(());
        };
        wait(&fd, Some(within))
    }
    /// Pauses the process, and waits until it has stopped. Returns an error if it is gone.
    pub(crate) fn pause(&self, within: Duration) -> io::Result<()> {
        let deadline = Instant::now() + within;
        self.signal(Signal::STOP)?;
        loop {
            match self.state() {
                ProcessState::Paused => return Ok(()),
                ProcessState::Gone => return Err(io::Error::other("there is no such process")),
                ProcessState::Running if Instant::now() > deadline => {
                    return Err(io::ErrorKind::TimedOut.into());
                }
                ProcessState::Running => std::thread::sleep(Duration::from_millis(2)),
            }
        }
    }
    /// Resumes the process if it exists.
    pub(crate) fn resume(&self) -> io::Result<()> {
        self.signal(Signal::CONT).map(drop)
    }
    /// Waits until the process is gone, without a time limit.
    pub(crate) fn wait(&self) -> io::Result<()> {
        self.open().map_or(Ok(()), |fd| wait(&fd, None))
    }

    fn open(&self) -> Option<OwnedFd> {
        let fd = pidfd_open(Pid::from_raw(self.pid)?, PidfdFlags::empty()).ok()?;
        (self.state() != ProcessState::Gone).then_some(fd)
    }
    fn signal(&self, signal: Signal) -> io::Result<Option<OwnedFd>> {
        let Some(fd) = self.open() else {
            return Ok(None);
        };
        match pidfd_send_signal(&fd, signal) {
            Ok(()) => Ok(Some(fd)),
            Err(rustix::io::Errno::SRCH) => Ok(None),
            Err(e) => Err(e.into()),
        }
    }
}

fn wait(fd: &OwnedFd, within: Option<Duration>) -> io::Result<()> {
    let within = within.and_then(|d| Timespec::try_from(d).ok());
    loop {
        match poll(&mut [PollFd::new(fd, PollFlags::IN)], within.as_ref()) {
            Ok(0) => return Err(io::ErrorKind::TimedOut.into()),
            Ok(_) => return Ok(()),
            Err(rustix::io::Errno::INTR) => {}
            Err(e) => return Err(e.into()),
        }
    }
}

/// Returns the state letter and the start time of a process.
fn stat(pid: i32) -> Option<(char, u64)> {
    let stat = files::ProcStat::read(pid).ok()?;
    Some((stat.state, stat.started))
}

/// Makes this process die when the thread that created it dies, even while this process is stopped. Fails if the parent process
/// is already gone. Call this from the main thread, since the kernel drops the setting when the calling thread exits.
pub(crate) fn die_with(parent: i32) -> io::Result<()> {
    set_parent_process_death_signal(Some(Signal::KILL))?;
    match getppid().map(Pid::as_raw_pid) {
        Some(pid) if pid == parent => Ok(()),
        _ => Err(io::Error::other("the parent is gone")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_with_the_same_pid_but_another_start_time_is_not_signalled() {
        let mut child = std::process::Command::new("/bin/sleep")
            .arg("600")
            .spawn()
            .unwrap();
        let real = Identity::of(child.id()).unwrap();
        let impostor = Identity {
            started: real.started + 1,
            ..real
        };
        impostor.kill(Duration::from_secs(5)).unwrap();
        assert_eq!(impostor.state(), ProcessState::Gone);
        assert_ne!(real.state(), ProcessState::Gone);
        real.pause(Duration::from_secs(5)).unwrap();
        assert_eq!(real.state(), ProcessState::Paused);
        real.kill(Duration::from_secs(5)).unwrap();
        assert_eq!(real.state(), ProcessState::Gone);
        real.resume().unwrap();
        child.wait().unwrap();
    }
}
