//! The supervisor of a lab. A lab is a cluster of namespaces on this machine. The supervisor is the first process in the lab's
//! PID namespace, and the parent of the nodes. The lab lives as long as the supervisor.
//!
//! The supervisor creates the bridge between the nodes, starts all nodes at the same time, and reports when all of them answer. It
//! then serves requests on a socket in the run directory, and watches for the exit of the process that created the lab.

use std::{
    ffi::OsString,
    fs,
    io::{self, Read, Write},
    os::unix::net::{UnixListener, UnixStream},
    path::Path,
    process::ExitCode,
    thread,
    time::{Duration, Instant},
};

use rustix::{
    fs::Mode,
    io::Errno,
    mount::{MountFlags, MountPropagationFlags, UnmountFlags, mount, mount_change, unmount},
    process::{Pid, Signal, WaitOptions, kill_process, setsid, umask, wait},
    thread::UnshareFlags,
};

use crate::{
    LabConfig, LabError, Storage,
    config::node_name,
    launch::{self, SELF, Step, ourselves},
    machine::{CRASH, Machine},
    network::{self, ip},
    process::Identity,
    protocol::{Answer, KEEP, Lines, Report, Request, line, parse},
    rundir::RunDir,
};

/// The name of the hidden mode, which is a subcommand of `schism node` that users never call.
pub(crate) const MODE: &str = "lab-supervisor";
/// The time that a client of the socket has to send its request.
const REQUEST: Duration = Duration::from_secs(5);
/// The interval at which the supervisor checks whether a node has restarted itself.
const ATTENTION: Duration = Duration::from_millis(100);

/// Runs the hidden mode `node lab-supervisor`; `args` are the arguments after these words. Only schism itself starts this mode.
pub fn supervisor_main(args: &[OsString]) -> ExitCode {
    let done = match launch::parse(args) {
        Some((Step::Launch, dir, [])) => start(&dir),
        Some((Step::Run, dir, [])) => supervise(RunDir::new(dir)),
        _ => Err(LabError::Config {
            reason: "this command is started by `schism lab up`; do not run it directly".into(),
        }),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            report(&Report::Failed(error.to_string()));
            ExitCode::FAILURE
        }
    }
}

/// Runs the launcher, which starts the supervisor in new namespaces. The launcher also leaves the caller's terminal, so that
/// Ctrl-C there does not end the lab.
fn start(dir: &Path) -> Result<(), LabError> {
    // `setsid` fails only if this process already leads a process group. That group is separate from the caller's, so even then
    // Ctrl-C does not reach this process.
    let _ = setsid();
    let namespaces =
        UnshareFlags::NEWPID | UnshareFlags::NEWNS | UnshareFlags::NEWNET | UnshareFlags::NEWIPC;
    launch::close_inherited_on_exec()
        .and_then(|()| launch::leave(namespaces))
        .and_then(|()| ourselves(Path::new(SELF), MODE, Step::Run, dir).spawn())
        .map(drop)
        .map_err(LabError::io("leaving the host's namespaces for", dir))
}

fn supervise(dir: RunDir) -> Result<(), LabError> {
    let charter = dir.charter()?;
    // This must happen before mounting our own `/proc`: only the host's `/proc` shows the PID that we have on the host.
    let identity = Identity::of_this_process().map_err(LabError::io("reading", "/proc/self"))?;
    dir.sign(&identity)?;
    report(&Report::Started);

    umask(Mode::from_raw_mode(0o022));
    let supervisor = Supervisor {
        machines: (1..=charter.config.nodes)
            .map(|number| Machine::new(&dir, number))
            .collect(),
        config: charter.config,
        dir,
    };
    thread::scope(|scope| {
        scope.spawn(|| {
            if owner_is_gone(io::stdin().lock()) {
                supervisor.end();
            }
        });
        let socket = match supervisor
            .prepare()
            .and_then(|socket| supervisor.boot_all().map(|()| socket))
        {
            Ok(socket) => socket,
            Err(error) => {
                report(&Report::Failed(error.to_string()));
                supervisor.end();
            }
        };
        report(&Report::Up);
        for machine in &supervisor.machines {
            scope.spawn(move || {
                loop {
                    thread::sleep(ATTENTION);
                    machine.attend();
                }
            });
        }
        for client in socket.incoming().flatten() {
            let supervisor = &supervisor;
            scope.spawn(move || supervisor.serve(&client));
        }
        supervisor.end()
    })
}

/// Sends a message to the process that created the lab. Ignores errors: if that process has ended, nobody needs the message.
fn report(report: &Report) {
    let _ = io::stdout()
        .write_all(&line(report))
        .and_then(|()| io::stdout().flush());
}

/// Waits until the process that created the lab closes our standard input. Returns whether the lab must end now. The lab continues
/// only if that process has sent [`KEEP`].
fn owner_is_gone(mut input: impl Read) -> bool {
    let mut said = Vec::new();
    let ended = input.read_to_end(&mut said);
    ended.is_err() || said != KEEP
}

struct Supervisor {
    dir: RunDir,
    config: LabConfig,
    machines: Vec<Machine>,
}

impl Supervisor {
    /// Prepares what nodes need: mounts that do not spread to the host, a tmpfs if the lab keeps its data in memory, and the
    /// bridge. Returns the socket for requests.
    fn prepare(&self) -> Result<UnixListener, LabError> {
        mount_change(
            "/",
            MountPropagationFlags::REC | MountPropagationFlags::PRIVATE,
        )
        .map_err(LabError::io("separating mounts below", "/"))?;
        let flags = MountFlags::NOSUID | MountFlags::NODEV | MountFlags::NOEXEC;
        mount("proc", "/proc", "proc", flags, None).map_err(LabError::io("mounting", "/proc"))?;
        if self.config.storage == Storage::Tmpfs {
            let path = self.dir.memory();
            mount(
                "schism-lab",
                &path,
                "tmpfs",
                MountFlags::empty(),
                c"mode=755",
            )
            .map_err(LabError::io("mounting", path))?;
        }
        ip(&network::bridge())?;
        let path = self.dir.socket();
        UnixListener::bind(&path).map_err(LabError::io("listening on", path))
    }

    /// Boots all nodes at the same time. Returns the first failure.
    fn boot_all(&self) -> Result<(), LabError> {
        let ends = self.of_each(Machine::boot);
        ends.into_iter().fold(Ok(()), Result::and)
    }

    fn serve(&self, client: &UnixStream) {
        let asked = Lines::new(client).next(Instant::now() + REQUEST);
        let answer = match asked.and_then(|line| parse(&line.unwrap_or_default())) {
            Ok(Request::Status) => Answer::Status(self.of_each(Machine::state)),
            Ok(Request::Crash(number)) => done(self.machine(number).and_then(Machine::crash)),
            Ok(Request::Boot(number)) => done(self.machine(number).and_then(Machine::boot)),
            Err(error) => Answer::Failed(format!("not a request: {error}")),
        };
        let mut client = client;
        // A failed write means that the client has stopped waiting for the answer.
        let _ = client.write_all(&line(&answer));
    }

    /// Calls `act` for all nodes at the same time, and returns the results in the order of the nodes.
    fn of_each<T: Send>(&self, act: impl Fn(&Machine) -> T + Sync) -> Vec<T> {
        thread::scope(|scope| {
            let act = &act;
            let start = |machine| scope.spawn(move || act(machine));
            let acts: Vec<_> = self.machines.iter().map(start).collect();
            let ends = acts.into_iter().map(|act| act.join());
            ends.map(|end| end.expect("an action on a node must not panic"))
                .collect()
        })
    }

    fn machine(&self, number: u8) -> Result<&Machine, LabError> {
        let index = usize::from(number).checked_sub(1);
        index
            .and_then(|index| self.machines.get(index))
            .ok_or_else(|| LabError::NoSuchNode {
                lab: self.config.name.clone(),
                node: node_name(number),
                nodes: self.config.nodes,
            })
    }

    /// Ends the lab, removes its data on disk, and exits this process. The kernel then removes the lab's namespaces.
    fn end(&self) -> ! {
        kill_everyone();
        if self.config.storage == Storage::Tmpfs {
            let _ = unmount(self.dir.memory(), UnmountFlags::DETACH);
        }
        // If this fails, the next `up`, `down` or `list` removes the leftover files.
        if let Ok(Some(_lock)) = self.dir.lock() {
            let _ = self.dir.remove();
        }
        std::process::exit(0)
    }
}

fn done(result: Result<(), LabError>) -> Answer {
    result.map_or_else(|error| Answer::Failed(error.to_string()), |()| Answer::Done)
}

/// Kills every process of the lab except this one, and waits for them to exit. A process whose parent has ended becomes our
/// child. So when we have no child left, no other process is left in the lab. The killing is repeated, because our other threads
/// may be starting processes at this moment. The wait has a timeout, which is safe because the kernel kills all remaining
/// processes anyway when we exit.
fn kill_everyone() {
    let deadline = Instant::now() + CRASH;
    while Instant::now() < deadline {
        for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
            let name = entry.file_name();
            let number = name.to_str().and_then(|name| name.parse().ok());
            if let Some(pid) = number
                .filter(|&number: &i32| number > 1)
                .and_then(Pid::from_raw)
            {
                let _ = kill_process(pid, Signal::KILL);
            }
        }
        match wait(WaitOptions::NOHANG) {
            Ok(Some(_)) => {}
            Err(Errno::CHILD) => return,
            Ok(None) | Err(_) => thread::sleep(Duration::from_millis(1)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lab_ends_with_its_owner_unless_the_owner_sent_keep() {
        assert!(owner_is_gone(io::empty()));
        assert!(owner_is_gone(&b"kee"[..]));
        assert!(!owner_is_gone(KEEP));
    }

    #[test]
    fn the_supervisor_fails_without_a_run_directory() {
        assert_eq!(supervisor_main(&["run".into()]), ExitCode::FAILURE);
    }
}
