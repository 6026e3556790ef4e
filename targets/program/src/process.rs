//! Runs the user's program as the process of a node, with threads that read its output and write its input.
//!
//! The program may be a script that starts other programs. So it gets a process group of its own, and signals go to the whole
//! group.
//!
//! The *router* starts the nodes and forwards their messages. A group's *first process* is the user's program itself, and is a child
//! of the router. When the first process has ended, the router kills the rest of the group, and only then calls `wait` for the first
//! process. The kernel cannot reuse the group's ID before that `wait`, so the kill signal cannot hit an unrelated group.

use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader, Read, Write},
    os::unix::process::CommandExt,
    path::Path,
    process::{Child, ChildStdin, ChildStdout, Command, ExitStatus, Stdio},
    sync::mpsc::{self, Sender, SyncSender},
};

use control::assertions;
use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, getppid, kill_process_group,
    set_parent_process_death_signal, waitid,
};

use crate::router::Event;

/// The longest line that a program may write, in bytes.
const LONGEST: u64 = 16 << 20;
/// The environment variable that tells a program its data directory. The files there remain if the program is killed.
pub(crate) const DATA: &str = "NODE_DATA";
/// The file with everything that a program writes to standard error.
pub(crate) const STDERR: &str = "stderr.log";
/// The folder in which a program reports its own assertions.
pub(crate) const ASSERTIONS: &str = "assertions";

/// The line in [`STDERR`] before the output of each restart. Reports take a program's last words from the lines after it.
pub(crate) const STARTS: &str = "=== schism starts the program again";

/// The state of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum State {
    Running,
    Paused,
    Gone,
}

/// A process of a node.
#[derive(Debug)]
pub(crate) struct Process {
    child: Child,
    _guarded: control::Guarded,
    group: Pid,
    input: Sender<Vec<u8>>,
    /// The result of [`control::starved`] when the process started.
    pub(crate) starved: Option<u64>,
}

impl Process {
    /// Starts the program of a node. `life` is a number that changes each time the node is started. Events carry this number, so
    /// that the router can tell the events of this process from those of the node's earlier processes.
    pub(crate) fn start(
        words: &[String],
        home: &Path,
        (node, life): (usize, u32),
        events: &SyncSender<Event>,
    ) -> io::Result<Self> {
        let data = home.join("data");
        fs::create_dir_all(&data)?;
        let mut complaints = File::options()
            .create(true)
            .append(true)
            .open(home.join(STDERR))?;
        if life > 1 {
            writeln!(complaints, "{STARTS}")?;
        }
        let starved = control::starved();
        let mut child = Command::new(std::env::current_exe()?)
            .args(["node", "program", "exec", "--parent"])
            .arg(std::process::id().to_string())
            .arg("--")
            .args(words)
            .env(DATA, &data)
            .env(
                assertions::VARIABLE,
                assertions::new_file(&home.join(ASSERTIONS))?,
            )
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(complaints)
            .process_group(0)
            .spawn()?;
        let stdin = child.stdin.take().expect("standard input is piped");
        let stdout = child.stdout.take().expect("standard output is piped");
        let group = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
        let group = group.ok_or(io::ErrorKind::NotFound)?;
        let (input, lines) = mpsc::channel();
        std::thread::spawn(move || write(stdin, lines));
        let said = events.clone();
        std::thread::spawn(move || {
            read(stdout, |line| said.send(Event::Said { node, life, line }))
        });
        let ended = events.clone();
        std::thread::spawn(move || {
            // Leave the process as a zombie, so that the router can first kill the rest of its group.
            let until = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
            while matches!(
                waitid(WaitId::Pid(group), until),
                Err(rustix::io::Errno::INTR)
            ) {}
            let _ = ended.send(Event::Ended { node, life });
        });
        Ok(Self {
            _guarded: control::Guarded::new(child.id()),
            child,
            group,
            input,
            starved,
        })
    }

    /// Passes a line to the thread that writes to the standard input of the program.
    pub(crate) fn tell(&self, line: Vec<u8>) {
        // Ignore an error: the program has ended, and the router will soon get an event about this.
        let _ = self.input.send(line);
    }

    /// Sends a signal to all processes of the group.
    pub(crate) fn signal(&self, signal: Signal) -> io::Result<()> {
        match kill_process_group(self.group, signal) {
            Err(rustix::io::Errno::SRCH) | Ok(()) => Ok(()),
            Err(e) => Err(e.into()),
        }
    }

    /// Returns the state of the first process of the group.
    pub(crate) fn state(&self) -> State {
        let stat = files::ProcStat::read(self.group.as_raw_pid());
        match stat.ok().map(|stat| stat.state) {
            None | Some('Z' | 'X') => State::Gone,
            Some('T' | 't') => State::Paused,
            Some(_) => State::Running,
        }
    }

    /// Kills the whole group, and waits for its first process.
    pub(crate) fn bury(mut self) -> io::Result<ExitStatus> {
        self.signal(Signal::KILL)?;
        self.child.wait()
    }
}

fn write(mut to: ChildStdin, lines: mpsc::Receiver<Vec<u8>>) {
    for line in lines {
        if to.write_all(&line).and_then(|()| to.flush()).is_err() {
            return;
        }
    }
}

/// Reads lines until the output ends, or until the receiver is gone.
fn read<E>(from: ChildStdout, mut tell: impl FnMut(Vec<u8>) -> Result<(), E>) {
    let mut from = BufReader::new(from);
    loop {
        let mut line = Vec::new();
        match from.by_ref().take(LONGEST).read_until(b'\n', &mut line) {
            Ok(0) | Err(_) => return,
            Ok(_) if line.trim_ascii().is_empty() || assertions::is_greeting(&line) => {}
            Ok(_) if tell(line).is_err() => return,
            Ok(_) => {}
        }
    }
}

/// Replaces this process with the program of a node. The program dies when the router dies. Returns only if the replacement
/// fails.
pub(crate) fn exec(parent: i32, words: &[String]) -> io::Error {
    if let Err(e) = set_parent_process_death_signal(Some(Signal::KILL)) {
        return e.into();
    }
    if getppid().map(Pid::as_raw_pid) != Some(parent) {
        return io::Error::other("the parent is gone");
    }
    match words.split_first() {
        Some((program, rest)) => Command::new(program).args(rest).exec(),
        None => io::ErrorKind::InvalidInput.into(),
    }
}
