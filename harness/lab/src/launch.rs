//! Starts a process in new Linux namespaces, as their first process (PID 1).
//!
//! A process that creates a PID namespace stays outside it: only its children start there. So the new PID 1 must be started by
//! another process, the launcher. Both processes run this program in the same hidden mode, which is a subcommand that users
//! never call. The launcher creates the new namespaces, starts the program again inside them, and exits. It does not just fork,
//! because a fork without exec is not safe in Rust.
#![expect(
    unsafe_code,
    reason = "unshare(2) is unsafe in rustix, and inherited descriptors have no owner; see the two blocks below"
)]

use std::{
    ffi::OsString,
    fs, io,
    os::{
        fd::{BorrowedFd, RawFd},
        unix::process::CommandExt,
    },
    path::{Path, PathBuf},
    process::Command,
};

use rustix::{
    io::{FdFlags, fcntl_setfd},
    thread::UnshareFlags,
};

/// The path of the running program. It leads to the same program even if the executable has been replaced on disk.
pub(crate) const SELF: &str = "/proc/self/exe";

/// One of the two processes of a hidden mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    /// The launcher.
    Launch,
    /// The first process in the new namespaces.
    Run,
}

impl Step {
    fn word(self) -> &'static str {
        match self {
            Self::Launch => "launch",
            Self::Run => "run",
        }
    }
}

/// Returns the command that starts this program in a hidden mode. `dir` is the lab's run directory, which holds the lab's
/// state, keys and logs.
pub(crate) fn ourselves(exe: &Path, mode: &str, step: Step, dir: &Path) -> Command {
    let mut command = Command::new(exe);
    command
        .arg0("schism")
        .args(["node", mode, step.word()])
        .arg(dir);
    command
}

/// Parses the arguments of a hidden mode: the step, the run directory, and the remaining arguments.
pub(crate) fn parse(args: &[OsString]) -> Option<(Step, PathBuf, &[OsString])> {
    let [step, dir, rest @ ..] = args else {
        return None;
    };
    let step = [Step::Launch, Step::Run]
        .into_iter()
        .find(|s| step == s.word())?;
    Some((step, PathBuf::from(dir), rest))
}

/// Creates new namespaces and moves the calling process into them. A new PID namespace is the exception: the caller stays outside,
/// and its next child enters the namespace.
pub(crate) fn leave(flags: UnshareFlags) -> io::Result<()> {
    assert!(
        !flags.contains(UnshareFlags::FILES),
        "the table of open files must stay shared"
    );
    // SAFETY: only `FILES` makes unshare unsafe, since a descriptor could then mean different files in different threads. The
    // assertion above excludes it.
    unsafe { rustix::thread::unshare_unsafe(flags) }.map_err(io::Error::from)
}

/// Makes sure that the caller's children do not inherit its open files, such as a lock or a pipe. The children outlive the
/// caller, and would keep the files open. Only launchers call this function, and a launcher has a single thread.
pub(crate) fn close_inherited_on_exec() -> io::Result<()> {
    for entry in fs::read_dir("/proc/self/fd")?.flatten() {
        let number = entry
            .file_name()
            .to_str()
            .and_then(|name| name.parse::<RawFd>().ok());
        if let Some(number) = number.filter(|&number| number > 2) {
            // SAFETY: the descriptor is open. It was just listed, and there is no other thread that could have closed it. The
            // descriptor of the directory listing itself stays open until the loop ends.
            let fd = unsafe { BorrowedFd::borrow_raw(number) };
            fcntl_setfd(fd, FdFlags::CLOEXEC)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_arguments_of_a_hidden_mode_survive_a_round_trip() {
        let command = ourselves(Path::new("/x"), "lab-init", Step::Run, Path::new("/run/a"));
        let args: Vec<OsString> = command
            .get_args()
            .map(Into::into)
            .chain(["3".into()])
            .collect();
        assert_eq!(args[..2], ["node", "lab-init"]);
        let (step, dir, rest) = parse(&args[2..]).unwrap();
        assert_eq!(
            (step, dir.to_str(), rest),
            (Step::Run, Some("/run/a"), &["3".into()][..])
        );
    }

    #[test]
    fn missing_arguments_and_unknown_steps_are_refused() {
        assert_eq!(parse(&["run".into()]), None);
        assert_eq!(parse(&["walk".into(), "/run/a".into()]), None);
    }
}
