//! A child in a process group of its own, which Ctrl-C does not reach: a run still needs its connections to undo its faults.

use std::{
    io,
    os::unix::process::CommandExt as _,
    process::{Child, Command},
};

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process_group, waitid};

use crate::Guarded;

/// The group is killed when this value is dropped, and when schism ends.
pub(super) struct Process {
    pub(super) child: Child,
    _guarded: Guarded,
}

impl Process {
    pub(super) fn start(command: &mut Command) -> io::Result<Self> {
        let child = command.process_group(0).spawn()?;
        let _guarded = Guarded::new(child.id());
        Ok(Self { child, _guarded })
    }

    /// Returns the exit status, if the child has ended. It keeps its ID until this value is dropped, so that no other group gets it.
    pub(super) fn status(&self) -> io::Result<Option<i32>> {
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        let ended = waitid(WaitId::Pid(Pid::from_child(&self.child)), options)?;
        Ok(ended.map(|it| it.exit_status().unwrap_or(super::FAILED)))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The group may have ended by itself.
        let _ = kill_process_group(Pid::from_child(&self.child), Signal::KILL);
        let _ = self.child.wait();
    }
}
