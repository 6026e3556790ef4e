//! The request to starve a node of a resource: which resource to use up (the *load*), and for how long. A daemon on the node
//! carries out the request.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::answer::Failure;

/// The longest lifetime of a daemon, in seconds.
const LONGEST: u64 = 3600;

/// A request for a load.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Request {
    /// The directory for the daemon's files.
    pub(super) directory: PathBuf,
    /// The name of the fault. It identifies the daemon within `directory`.
    pub(super) name: String,
    /// The time after which the daemon ends by itself, in seconds.
    pub(super) seconds: u64,
    /// The load.
    pub(super) load: Load,
}

/// The resource to use up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(super) enum Load {
    /// Processor time.
    Cpu {
        /// The number of threads that use processor time. The default is the number of processors.
        #[serde(default)]
        threads: Option<u32>,
        /// The priority, from −20 to 19. At −20 the threads displace all other processes. At 19 they take only idle time.
        #[serde(default)]
        nice: i8,
    },
    /// Memory.
    Memory {
        /// The amount to allocate, in MiB. The daemon allocates less if that much memory is not available.
        megabytes: u64,
    },
    /// Entries in the kernel's table of open files, which all processes share.
    Descriptors {
        /// The number of entries. A tenth of the table always remains for other processes.
        count: u64,
    },
    /// File descriptors of one process and its descendants. The daemon lowers the open-file limit of these processes, so that
    /// they can open only `spare` more files.
    Limit {
        /// The file whose first word is the process ID. The file is read repeatedly, since the ID changes after a restart.
        pid_file: PathBuf,
        /// The number of further files that the process may open.
        #[serde(default)]
        spare: u64,
    },
}

impl Request {
    /// Rejects requests with invalid values.
    pub(super) fn check(&self) -> Result<(), Failure> {
        let refuse = |reason: &str| Err(Failure(format!("the request is invalid: {reason}")));
        check_name(&self.name)?;
        if !self.directory.is_absolute() {
            return refuse("`directory` is not an absolute path");
        }
        if !(1..=LONGEST).contains(&self.seconds) {
            return refuse("`seconds` must be from 1 to 3600");
        }
        match self.load {
            Load::Cpu {
                threads: Some(threads),
                ..
            } if !(1..=1024).contains(&threads) => refuse("`threads` must be from 1 to 1024"),
            Load::Cpu { nice, .. } if !(-20..=19).contains(&nice) => {
                refuse("`nice` must be from -20 to 19")
            }
            Load::Memory { megabytes: 0 } | Load::Descriptors { count: 0 } => {
                refuse("`megabytes` or `count` must be at least 1")
            }
            _ => Ok(()),
        }
    }
}

/// Checks that a fault name is safe to use as part of a path.
pub(super) fn check_name(name: &str) -> Result<(), Failure> {
    let plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if name.is_empty() || !name.chars().all(plain) {
        return Err(Failure(format!(
            "{name:?} is not a valid fault name: use letters, digits, - and _"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(load: Load, name: &str, seconds: u64) -> bool {
        let request = Request {
            directory: "/run/x".into(),
            name: name.into(),
            seconds,
            load,
        };
        request.check().is_err()
    }

    #[test]
    fn invalid_requests_are_refused() {
        let cpu = |threads, nice| Load::Cpu {
            threads: Some(threads),
            nice,
        };
        assert!(!refused(cpu(1, 19), "f1", 60));
        assert!(refused(cpu(0, 0), "f1", 60));
        assert!(refused(cpu(1, 20), "f1", 60));
        assert!(refused(cpu(1, 0), "../f1", 60));
        assert!(refused(cpu(1, 0), "", 60));
        assert!(refused(cpu(1, 0), "f1", 0));
        assert!(refused(cpu(1, 0), "f1", 100_000));
        assert!(refused(Load::Memory { megabytes: 0 }, "f1", 60));
        assert!(refused(Load::Descriptors { count: 0 }, "f1", 60));
    }
}
