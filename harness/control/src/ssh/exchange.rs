//! The time limits of one command on a session, and what it means if the exchange with it ends early.

use std::time::{Duration, Instant};

use rustix::event::{PollFd, Timespec, poll};

use super::broken::Broken;
use crate::{
    Command, Error, Output, interrupt,
    remote::{OUTPUT_LIMIT, brief},
};

/// The extra time that schism waits after a command's deadline. Within this time, a timer on the node should kill the command.
const GRACE: Duration = Duration::from_secs(5);

/// The reason why the exchange with a command ended early.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failed {
    #[error("no answer in time")]
    Late,
    #[error("interrupted")]
    Interrupted,
    #[error("{}", .0.message())]
    Libssh2(#[from] ssh2::Error),
    #[error("{0}")]
    OpenSsh(String),
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error("it exceeds {} MiB", OUTPUT_LIMIT >> 20)]
    TooMuch,
}

/// Sleeps until a file is ready, but at most for a second. Returns an error if the time is up, or if a signal ends the work that
/// `began` then.
pub(super) fn sleep(files: &mut [PollFd], began: Instant, until: Instant) -> Result<(), Failed> {
    let left = until.saturating_duration_since(Instant::now());
    if left.is_zero() {
        return Err(Failed::Late);
    }
    if interrupt::ends(began) {
        return Err(Failed::Interrupted);
    }
    let nap = Timespec::try_from(left.min(Duration::from_secs(1))).unwrap_or_default();
    match poll(files, Some(&nap)) {
        Ok(_) | Err(rustix::io::Errno::INTR) => Ok(()),
        Err(e) => Err(Failed::Io(e.into())),
    }
}

/// A command on a node.
pub(super) struct Exchange<'a> {
    pub(super) node: &'a str,
    pub(super) command: &'a Command,
}

impl Exchange<'_> {
    /// Returns the error for a command that has certainly not started.
    pub(super) fn unsent(&self, why: Failed) -> Broken {
        match why {
            Failed::Interrupted => self.interrupted(),
            why => Broken::Lost {
                unsent: true,
                error: self.io(
                    "the SSH connection was lost before the command was sent",
                    &why,
                ),
            },
        }
    }

    /// Calls `talk`, which sends the command and collects its output until the time that it is given.
    pub(super) fn run(
        &self,
        talk: impl FnOnce(Instant) -> Result<Output, Failed>,
    ) -> Result<Output, Broken> {
        let (began, deadline) = (Instant::now(), self.command.deadline);
        let timed_out = || Error::Deadline {
            node: self.node.to_owned(),
            command: brief(&self.command.argv),
            after: deadline,
        };
        match talk(began + deadline + GRACE) {
            Ok(output) if output.status == 137 && began.elapsed() >= deadline => {
                Err(Broken::Command(timed_out()))
            }
            Ok(output) => Ok(output),
            Err(Failed::Late) => Err(Broken::GivenUp(timed_out())),
            Err(Failed::Interrupted) => Err(self.interrupted()),
            Err(why @ Failed::TooMuch) => {
                let what = format!("reading the output of {}", self.command.argv.join(" "));
                Err(Broken::GivenUp(self.io(&what, &why)))
            }
            Err(why) if why.is_denied() => Err(self.unsent(why)),
            Err(why) => Err(Broken::Lost {
                unsent: false,
                error: self.io(
                    "the SSH connection broke during a command, which may have taken effect",
                    &why,
                ),
            }),
        }
    }

    fn interrupted(&self) -> Broken {
        Broken::GivenUp(Error::Interrupted {
            node: self.node.to_owned(),
            command: brief(&self.command.argv),
        })
    }

    fn io(&self, what: &str, why: &Failed) -> Error {
        Error::Io {
            node: self.node.to_owned(),
            what: what.to_owned(),
            reason: why.to_string(),
        }
    }
}

impl Failed {
    /// Returns whether the server has denied the request to run a command.
    fn is_denied(&self) -> bool {
        const REQUEST_DENIED: ssh2::ErrorCode = ssh2::ErrorCode::Session(-22);
        matches!(self, Self::Libssh2(e) if e.code() == REQUEST_DENIED)
    }
}
