//! Starves a node of processor time, memory or file descriptors. This simulates a backup, another program on the same
//! machine, or a leak.
//!
//! ```text
//! schism node pressure start REQUEST          takes the resource, and returns when it is taken
//! schism node pressure stop  DIRECTORY NAME   releases the resource
//! schism node pressure state DIRECTORY NAME   measures and prints how much is taken now; 0 if nothing is
//! ```
//!
//! REQUEST is JSON. It gives the resource, a time limit, a DIRECTORY for the files described below, and the NAME of the fault.
//!
//! A daemon takes the resource and keeps it. The daemon is this program, started again as `schism node pressure hold`. The file
//! `DIRECTORY/NAME.pid` has its process ID and start time. If the daemon has changed the limits of processes,
//! `DIRECTORY/NAME.limits` has the old limits.
//!
//! The daemon exits by itself when its time limit expires, even if no other schism process is left. `stop` does not rely on the
//! daemon: it kills the daemon, and restores the recorded limits itself. `start` and `stop` lock the directory. So a `stop` that
//! arrives during a `start` waits for the `start` to finish, and then kills the new daemon.

mod cpu;
mod descriptors;
mod holder;
mod limit;
mod memory;
mod process;
mod request;
mod state;

use std::{ffi::OsString, path::Path, process::ExitCode};

use request::Request;

use crate::answer::{Failure, answer, request};

/// Runs `schism node pressure`.
pub(crate) fn main(args: &[OsString]) -> ExitCode {
    let words: Vec<&str> = args.iter().filter_map(|word| word.to_str()).collect();
    answer(match words[..] {
        ["start", _] if args.len() == 2 => {
            request(&args[1]).and_then(|request: Request| holder::start(&request))
        }
        ["hold", _] if args.len() == 2 => {
            request(&args[1]).and_then(|request: Request| holder::hold(&request))
        }
        ["stop", directory, name] => holder::stop(Path::new(directory), name),
        ["state", directory, name] => state::state(Path::new(directory), name),
        _ => Err(Failure(
            "usage: schism node pressure start REQUEST | stop DIRECTORY NAME | state DIRECTORY NAME"
                .into(),
        )),
    })
}
