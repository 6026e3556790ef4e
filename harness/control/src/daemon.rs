//! Runs a server in the background on a node, as a daemon, without an init system. A pid file identifies the process.
//!
//! The kernel may give the ID of a dead process to a new process. A pid file with just the ID could then name the wrong process.
//! So our pid files contain two numbers: the process ID, and the start time of the process in clock ticks since boot (field 22 of
//! `/proc/PID/stat`, proc_pid_stat(5)). Together, they identify one process until the machine restarts.
//!
//! All commands are constant POSIX shell scripts. Everything that varies is an argument, so nothing needs quoting.

mod fenced;
mod supervised;

use std::time::Duration;

pub use self::supervised::{Supervised, WHOLE_LOG};
use crate::{Command, Node, Processes};

/// A daemon on a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Daemon {
    /// The program and its arguments.
    pub argv: Vec<String>,
    /// The working directory of the daemon. It is created if it is missing.
    pub directory: String,
    /// The file to which the output of the daemon is appended.
    pub log: String,
    /// The file with the process ID and the start time of the daemon.
    pub pid_file: String,
}

/// The commands of a daemon that a lab's resident carries out without their scripts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deed {
    /// [`Daemon::state`].
    Look,
    /// [`Daemon::kill`].
    Kill,
    /// [`Daemon::start`].
    Start,
    /// [`Daemon::pause`].
    Pause,
    /// [`Daemon::resume`].
    Resume,
}

impl Deed {
    const ALL: [Self; 5] = [
        Self::Look,
        Self::Kill,
        Self::Start,
        Self::Pause,
        Self::Resume,
    ];

    /// Returns the name of its script, which is that script's `$0`.
    fn name(self) -> &'static str {
        match self {
            Self::Look => "schism-daemon-state",
            Self::Kill => "schism-daemon-kill",
            Self::Start => "schism-daemon-start",
            Self::Pause => "schism-daemon-pause",
            Self::Resume => "schism-daemon-resume",
        }
    }
}

/// The position of `$0` among the words of [`Command::script`].
const NAME: usize = 3;

/// The shell functions that the scripts of this module share.
const COMMON: &str = concat!(
    include_str!("daemon/find.sh"),
    include_str!("daemon/family.sh"),
    include_str!("daemon/end.sh"),
    include_str!("daemon/lock.sh")
);

/// The directory of the files that add variables to the environments of daemons. It is not in `/run`, because `/run` is
/// empty after a power failure, and a daemon must start with the same environment as before.
const ENVIRONMENTS: &str = "/var/lib/schism-environment";

impl Daemon {
    /// Returns the path of a file that can add variables to the environment of the daemon. If the file exists when the
    /// daemon starts, each line `NAME=value` sets one variable.
    pub fn environment_file(&self) -> String {
        let (_, name) = self.pid_file.rsplit_once('/').unwrap_or_default();
        let name = name.strip_suffix(".pid").unwrap_or(name);
        format!("{ENVIRONMENTS}/{name}")
    }

    /// Returns a command that starts the daemon, unless it is already running and was never asked to end. The command exits with
    /// zero if the daemon is still alive a moment after its start. Otherwise, the command prints the last lines of the daemon's log to standard error, and
    /// exits with [`ENDED_AT_ONCE`](crate::ENDED_AT_ONCE).
    ///
    /// If two such commands run at the same time, one waits for the other. This can happen if a connection is lost and the
    /// command is sent again.
    pub fn start(&self) -> Command {
        let fixed = [self.directory.clone(), self.environment_file()];
        let (words, variables) = self.private_words();
        let words = fixed.into_iter().chain(words);
        Command {
            variables,
            ..self.deed(Deed::Start, include_str!("daemon/start.sh"), words)
        }
    }

    /// Returns a command that sends SIGKILL to the daemon and to all processes that it started, and waits until they are
    /// gone.
    pub fn kill(&self) -> Command {
        self.deed(
            Deed::Kill,
            "stopping\nfamily STOP\nend\nrm -f \"$pid_file\"\n",
            [],
        )
    }

    /// Returns a command that asks the daemon to end, with SIGTERM, and waits until the daemon and all processes that it
    /// started have ended. At first, only the daemon gets the signal. If the other processes outlive the daemon, or if the daemon
    /// has not ended after ten seconds, all remaining processes get the signal. The command fails if any process still exists ten
    /// seconds after this second signal.
    pub fn terminate(&self) -> Command {
        self.end_by("TERM")
    }

    /// Returns a command that asks the daemon to end with the given signal, such as `INT`. Apart from the signal, this works like
    /// [`terminate`](Self::terminate).
    pub(crate) fn end_by(&self, signal: &str) -> Command {
        self.script(include_str!("daemon/terminate.sh"), [signal.to_owned()])
            .deadline(Duration::from_secs(60))
    }

    /// Returns a command that runs a script on the node of the daemon. While the script runs, the daemon does not run and
    /// cannot be started. If the daemon is already running, the command exits with 1 and does not run the script.
    pub fn while_gone<S: Into<String>>(
        &self,
        script: &str,
        args: impl IntoIterator<Item = S>,
    ) -> Command {
        const FENCE: &str = r#"
lock "$1" || { echo "it is being started" >&2; exit 1; }
find && { echo "it is running" >&2; exit 1; }
shift
"#;
        let args = args.into_iter().map(Into::into);
        let args = std::iter::once(self.directory.clone()).chain(args);
        self.script(&format!("{FENCE}{script}"), args)
    }

    /// Returns a command that sends SIGSTOP to the daemon and to all processes that it started, and waits until they have
    /// stopped.
    pub fn pause(&self) -> Command {
        self.deed(Deed::Pause, include_str!("daemon/pause.sh"), [])
    }

    /// Returns a command that sends SIGCONT to the daemon and to all processes that it started, so that they continue.
    pub fn resume(&self) -> Command {
        self.deed(Deed::Resume, "family CONT\n", [])
    }

    /// Returns a command that prints the state of the daemon: `running`, `paused` or `gone`.
    pub fn state(&self) -> Command {
        const STATE: &str = r#"
find || { echo gone; exit 0; }
[ "$state" = T ] && echo paused || echo running
"#;
        self.deed(Deed::Look, STATE, [])
    }

    /// Returns a command that prints how the daemon last ended. See [`Processes::ending`].
    pub fn ending(&self) -> Command {
        self.script(include_str!("daemon/ending.sh"), [])
    }

    /// Returns a command that prints what [`Sockets::parse`](crate::Sockets::parse) reads.
    pub(crate) fn sockets(&self) -> Command {
        self.script(include_str!("daemon/sockets.sh"), [])
    }

    /// Returns a command that removes the directory of the daemon with everything in it. If a filesystem is mounted on a
    /// subdirectory, that subdirectory is emptied but not removed.
    pub fn remove(&self) -> Command {
        const REMOVE: &str = r#"
rm -rf "$1" 2>/dev/null && exit 0
for d in "$1"/*; do mountpoint -q "$d" && [ -z "$(ls -A "$d")" ] && exit 0; done
rm -rf "$1"
"#;
        Command::script(REMOVE, [self.directory.clone()])
            .root()
            .idempotent()
    }

    /// Returns the deed that a command is named after, and its daemon. Only a start has the daemon's directory and its words.
    #[doc(hidden)]
    pub fn asked(command: &Command) -> Option<(Deed, Self)> {
        let [name, pid_file, log, rest @ ..] = command.argv.get(NAME..)? else {
            return None;
        };
        let deed = Deed::ALL.into_iter().find(|it| it.name() == name)?;
        let daemon = Self {
            argv: rest.get(2..).unwrap_or_default().to_vec(),
            directory: rest.first().cloned().unwrap_or_default(),
            log: log.clone(),
            pid_file: pid_file.clone(),
        };
        Some((deed, daemon))
    }

    fn deed(&self, deed: Deed, script: &str, args: impl IntoIterator<Item = String>) -> Command {
        let mut command = self.script(script, args);
        deed.name().clone_into(&mut command.argv[NAME]);
        command
    }

    /// Returns a command that runs a script with the shared shell functions.
    fn script(&self, script: &str, args: impl IntoIterator<Item = String>) -> Command {
        let fixed = [self.pid_file.clone(), self.log.clone()];
        Command::script(&format!("{COMMON}{script}"), fixed.into_iter().chain(args))
            .root()
            .idempotent()
    }
}

/// A system that consists of one daemon on each node. Such a system implements [`Processes`] automatically.
pub trait Daemons: Send + Sync {
    /// Returns the daemon of a node.
    fn daemon(&self, node: &Node) -> Daemon;
    /// Returns whether the daemon reads the clock without the C library. See [`Processes::bypasses_libc`].
    fn bypasses_libc(&self) -> bool {
        false
    }
    /// Returns whether the first start runs an installer. See [`Processes::installs_data`].
    fn installs_data(&self) -> bool {
        false
    }
    /// Returns the name of the signal that asks the daemon to end. The default is `TERM`.
    fn ends_by(&self) -> &str {
        "TERM"
    }
    /// Returns a command that removes a killed daemon's leftover files outside the daemon's directory. Returns `None` if the
    /// daemon leaves no files there.
    fn remove_strays(&self) -> Option<Command> {
        None
    }
    /// Returns a command that tells whether the daemon has replaced one of its own processes that ended, as a supervisor does. See
    /// [`Processes::restarted`].
    fn replaced(&self, _node: &Node) -> Option<Command> {
        None
    }
}

impl<T: Daemons> Processes for T {
    fn kill(&self, node: &Node) -> Command {
        self.daemon(node).kill()
    }
    fn start(&self, node: &Node) -> Command {
        self.daemon(node).start()
    }
    fn pause(&self, node: &Node) -> Command {
        self.daemon(node).pause()
    }
    fn resume(&self, node: &Node) -> Command {
        self.daemon(node).resume()
    }
    fn state(&self, node: &Node) -> Command {
        self.daemon(node).state()
    }
    fn restarted(&self, node: &Node) -> Option<Command> {
        self.replaced(node)
    }
    fn ending(&self, node: &Node) -> Option<Command> {
        Some(self.daemon(node).ending())
    }
    fn terminate(&self, node: &Node) -> Option<Command> {
        Some(self.daemon(node).end_by(self.ends_by()))
    }
    fn pid_file(&self, node: &Node) -> Option<String> {
        Some(self.daemon(node).pid_file)
    }
    fn environment_file(&self, node: &Node) -> Option<String> {
        Some(self.daemon(node).environment_file())
    }
    fn serves(&self, _: &Node, port: u16) -> Option<Command> {
        let look = Command::script(include_str!("daemon/serves.sh"), [port.to_string()]);
        Some(look.root().idempotent())
    }
    fn as_daemon(&self, node: &Node) -> Option<Daemon> {
        Some(self.daemon(node))
    }
    fn bypasses_libc(&self) -> bool {
        Daemons::bypasses_libc(self)
    }
    fn installs_data(&self) -> bool {
        Daemons::installs_data(self)
    }
}
