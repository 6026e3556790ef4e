//! Starts and runs one node of a lab. A lab is a cluster on this machine, in which Linux namespaces isolate the nodes.
//!
//! A launcher creates the node's namespaces and network interface, and starts the node's first process (PID 1). The first process
//! creates the node's files, and drops the capabilities that could affect the host. After that, it keeps an sshd running and, like
//! any init process, reaps orphans.

use std::{
    ffi::OsString,
    io::{self, Write},
    os::unix::process::CommandExt,
    path::Path,
    process::{Command, ExitCode, Stdio},
    thread,
    time::{Duration, Instant},
};

use control::silence;
use rustix::{
    fs::Mode,
    io::Errno,
    process::{Pid, WaitOptions, setsid, umask, wait},
    system::sethostname,
    thread::UnshareFlags,
};
use serde::{Deserialize, Serialize};

use crate::{
    LabError, accounting,
    config::{MAX_NODES, node_name},
    launch::{self, SELF, Step, ourselves},
    network::{self, ip},
    privileges, protocol, root,
    rundir::RunDir,
    sshd::{self, Kit},
};

/// The name of a hidden subcommand of `schism node`. Users never call it.
pub(crate) const MODE: &str = "lab-init";
/// The shortest normal lifetime of an sshd. If an sshd exits sooner, the next one starts only once this much time has passed
/// since the previous start.
const SHORT_LIFE: Duration = Duration::from_millis(100);

/// The messages that a node's launcher and its first process send to the supervisor, the process that manages the lab. The two
/// messages may arrive in either order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Said {
    /// The message of the launcher: the PID that the node's first process has in the supervisor's PID namespace.
    First(u32),
    /// The message of the first process: the files exist and an sshd was started.
    Ready,
}

/// Runs the hidden subcommand `node lab-init`. `args` are the arguments that follow `lab-init` on the command line. Only the
/// supervisor of a lab starts this subcommand.
pub fn node_init_main(args: &[OsString]) -> ExitCode {
    let done = match launch::parse(args) {
        Some((step, dir, [number])) => number_of(number).and_then(|number| match step {
            Step::Launch => start(&dir, number),
            Step::Run => run(&RunDir::new(dir), number),
        }),
        _ => Err(no_use()),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // The standard error output is the node's log.
            let _ = writeln!(io::stderr(), "{error}");
            ExitCode::FAILURE
        }
    }
}

fn no_use() -> LabError {
    LabError::Config {
        reason: "this command is started by the supervisor of a lab; do not run it directly".into(),
    }
}

fn number_of(word: &OsString) -> Result<u8, LabError> {
    let number = word.to_str().and_then(|word| word.parse().ok());
    number
        .filter(|number| (1..=MAX_NODES).contains(number))
        .ok_or_else(no_use)
}

/// Runs the launcher, which starts the first process of the node.
fn start(dir: &Path, number: u8) -> Result<(), LabError> {
    let name = node_name(number);
    let _ = setsid();
    let namespaces =
        UnshareFlags::NEWNS | UnshareFlags::NEWNET | UnshareFlags::NEWUTS | UnshareFlags::NEWIPC;
    launch::leave(namespaces).map_err(LabError::io("creating namespaces for", &name))?;
    sethostname(name.as_bytes()).map_err(LabError::io("naming", &name))?;
    // Run `ip` before the PID namespace is created. Otherwise, `ip` would become the first process of that namespace.
    ip(&network::interface(number))?;
    let run = RunDir::new(dir.to_owned());
    let disk = run.node(&run.charter()?.config, &name);
    if disk.join("upper").join(silence::NOTE).exists() {
        ip(&silence::rules())?;
    }
    let mut first = ourselves(Path::new(SELF), MODE, Step::Run, dir);
    first.arg(number.to_string());
    let first = launch::leave(UnshareFlags::NEWPID)
        .and_then(|()| first.spawn())
        .map_err(LabError::io("starting", &name))?;
    say(Said::First(first.id()))
}

fn say(said: Said) -> Result<(), LabError> {
    let mut out = io::stdout();
    out.write_all(&protocol::line(&said))
        .and_then(|()| out.flush())
        .map_err(LabError::io("reporting to", "the supervisor"))
}

/// Runs the first process of the node.
fn run(dir: &RunDir, number: u8) -> Result<(), LabError> {
    umask(Mode::from_raw_mode(0o022));
    let config = dir.charter()?.config;
    let kit = Kit::read(dir)?;
    root::assemble(dir, &config, &node_name(number), &kit)?;
    accounting::begin();
    privileges::raise_limits().map_err(LabError::io("raising", "limits"))?;
    privileges::give_up().map_err(LabError::io("dropping", "capabilities"))?;

    let mut sshd = Sshd::start(&kit.program)?;
    say(Said::Ready)?;
    loop {
        match wait(WaitOptions::empty()) {
            Ok(Some((pid, _))) if pid == sshd.pid => {
                thread::sleep(SHORT_LIFE.saturating_sub(sshd.since.elapsed()));
                sshd = Sshd::start(&kit.program)?;
            }
            Ok(_) | Err(Errno::INTR) => {}
            Err(errno) => return Err(LabError::io("waiting for", "sshd")(errno)),
        }
    }
}

struct Sshd {
    pid: Pid,
    since: Instant,
}

impl Sshd {
    fn start(program: &Path) -> Result<Self, LabError> {
        let mut command = Command::new(program);
        command
            .args(["-D", "-e", "-f"])
            .arg(Path::new(sshd::DIR).join("sshd_config"))
            .env_clear()
            .env(
                "PATH",
                "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
            )
            .current_dir("/")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .process_group(0);
        // Keep only the PID of the child: the loop in `run` reaps all children by PID.
        let child = command.spawn().map_err(LabError::io("starting", program))?;
        Ok(Self {
            pid: Pid::from_child(&child),
            since: Instant::now(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_arguments_and_invalid_node_numbers_are_rejected() {
        assert_eq!(node_init_main(&[]), ExitCode::FAILURE);
        assert_eq!(
            node_init_main(&["run".into(), "/nowhere".into(), "0".into()]),
            ExitCode::FAILURE
        );
        assert_eq!(
            node_init_main(&["run".into(), "/nowhere".into(), "51".into()]),
            ExitCode::FAILURE
        );
    }
}
