//! Runs the program of a model, and exchanges lines with it. Its answers, its standard error and its time are bounded, and neither
//! it nor its children outlive this process.

mod to_end;

use std::{
    fmt,
    fs::File,
    io::{self, ErrorKind, Read as _, Write as _},
    os::{
        fd::OwnedFd,
        unix::{fs::PermissionsExt as _, process::CommandExt as _},
    },
    path::Path,
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use reports::escape::inert;
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    process::{Pid, Signal, kill_process_group},
};

pub(crate) use self::to_end::{Unfinished, command, to_end};

/// The time limit for an answer.
const PATIENCE: Duration = Duration::from_secs(60);
/// The greatest length of an answer in bytes.
const LONGEST: usize = 16 << 20;
/// The number of bytes of standard error that are shown.
const SHOWN: usize = 64 << 10;
/// The number of characters of a line of standard error that are shown.
const LINE: usize = 2000;
/// The number of bytes that are read at once. A pipe holds no more.
const CHUNK: usize = 64 << 10;

/// The reason why a question got no answer.
#[derive(Debug)]
pub(super) enum Silence {
    Late,
    Exited,
    TooLong,
}

impl fmt::Display for Silence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Late => write!(f, "no answer in {PATIENCE:?} to"),
            Self::Exited => f.write_str("the program exited instead of answering"),
            Self::TooLong => write!(f, "a line of more than {} MiB in answer to", LONGEST >> 20),
        }
    }
}

/// A running program.
pub(super) struct Process {
    /// The leader of the program's process group. It kills the group when its input closes, which happens however this process ends.
    guard: Child,
    child: Child,
    input: File,
    output: File,
    errors: Option<File>,
    /// The output that follows the last answer.
    unread: Vec<u8>,
    /// The standard error that follows the last line that was shown.
    unshown: Vec<u8>,
    /// The number of bytes of standard error that may still be shown.
    room: usize,
    chunk: Vec<u8>,
    /// Whether standard error is dropped.
    pub(super) is_quiet: bool,
}

impl Process {
    pub(super) fn start(path: &Path) -> Result<Self, String> {
        Self::guarded(Self::command(path)?).map_err(|e| format!("cannot start the program: {e}"))
    }

    /// Returns the command that runs the program in this file.
    pub(super) fn command(path: &Path) -> Result<Command, String> {
        let file = path.metadata().map_err(|e| e.to_string())?;
        // Use the full path. A name without a slash would be looked up in PATH.
        let place = path.canonicalize().map_err(|e| e.to_string())?;
        let command = match path.extension().and_then(|e| e.to_str()) {
            _ if file.is_dir() => return Err("it is a directory".to_owned()),
            _ if file.permissions().mode() & 0o111 != 0 => Command::new(place),
            Some("py") => {
                let mut python = Command::new("python3");
                python.arg(place);
                python
            }
            _ => return Err("the file is not executable; run chmod +x".to_owned()),
        };
        Ok(command)
    }

    fn guarded(mut command: Command) -> io::Result<Self> {
        fn pipe(end: Option<impl Into<OwnedFd>>) -> io::Result<File> {
            let end: OwnedFd = end.ok_or(ErrorKind::BrokenPipe)?.into();
            rustix::io::ioctl_fionbio(&end, true)?;
            Ok(end.into())
        }
        let guard = Command::new("/bin/sh")
            .args(["-c", "trap '' HUP INT TERM; read -r line; kill -s KILL 0"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()?;
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(Pid::from_child(&guard).as_raw_nonzero().get())
            .spawn()?;
        Ok(Self {
            input: pipe(child.stdin.take())?,
            output: pipe(child.stdout.take())?,
            errors: Some(pipe(child.stderr.take())?),
            guard,
            child,
            unread: Vec::new(),
            unshown: Vec::new(),
            room: SHOWN,
            chunk: vec![0; CHUNK],
            is_quiet: false,
        })
    }

    /// Sends some whole lines, or none, and returns the next line of the output.
    pub(super) fn ask(&mut self, lines: &str) -> Result<Vec<u8>, Silence> {
        let deadline = Instant::now() + PATIENCE;
        let (mut unsent, mut searched) = (lines.as_bytes(), 0);
        loop {
            if !unsent.is_empty() {
                match self.input.write(unsent) {
                    Ok(sent) => unsent = &unsent[sent..],
                    Err(e) if is_passing(&e) => {}
                    // The program has closed its input, but it may have answered.
                    Err(_) => unsent = &[],
                }
            }
            if unsent.is_empty() {
                if let Some(at) = self.unread[searched..].iter().position(|b| *b == b'\n') {
                    return Ok(self.unread.drain(..=searched + at).collect());
                }
                searched = self.unread.len();
            }
            if self.unread.len() > LONGEST {
                return Err(Silence::TooLong);
            }
            let left = deadline.checked_duration_since(Instant::now());
            if self.wait(left.ok_or(Silence::Late)?, !unsent.is_empty()) {
                self.relay();
            }
            match self.output.read(&mut self.chunk) {
                Ok(0) if !self.unread.is_empty() => return Ok(std::mem::take(&mut self.unread)),
                Ok(read @ 1..) => self.unread.extend(&self.chunk[..read]),
                Err(e) if is_passing(&e) => {}
                Ok(_) | Err(_) => return Err(Silence::Exited),
            }
        }
    }

    /// Waits until the program has written something, or can take more of a question. Returns whether standard error is ready.
    fn wait(&self, most: Duration, sends: bool) -> bool {
        let errors = self.errors.iter().map(|it| PollFd::new(it, PollFlags::IN));
        let mut pipes: Vec<PollFd<'_>> = errors.collect();
        pipes.push(PollFd::new(&self.output, PollFlags::IN));
        pipes.extend(sends.then(|| PollFd::new(&self.input, PollFlags::OUT)));
        let polled = poll(&mut pipes, Timespec::try_from(most).ok().as_ref());
        polled.is_ok() && self.errors.is_some() && !pipes[0].revents().is_empty()
    }

    /// Shows the whole lines that the program has written to standard error.
    fn relay(&mut self) {
        let read = match self.errors.as_mut().map(|it| it.read(&mut self.chunk)) {
            Some(Ok(read @ 1..)) => read,
            Some(Err(e)) if is_passing(&e) => return,
            _ => {
                self.errors = None;
                return;
            }
        };
        if self.is_quiet || self.room == 0 {
            return;
        }
        let kept = read.min(self.room);
        self.room -= kept;
        self.unshown.extend(&self.chunk[..kept]);
        if self.room == 0 {
            let cut = format!(
                "\n(the model's standard error is cut after {} KiB)\n",
                SHOWN >> 10
            );
            self.unshown.extend(cut.bytes());
        }
        let end = self.unshown.iter().rposition(|b| *b == b'\n');
        self.show(end.map_or(0, |at| at + 1));
    }

    fn show(&mut self, bytes: usize) {
        for line in String::from_utf8_lossy(&self.unshown[..bytes]).lines() {
            let _ = writeln!(io::stderr(), "{}", inert(line, LINE));
        }
        self.unshown.drain(..bytes);
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = kill_process_group(Pid::from_child(&self.guard), Signal::KILL);
        // The program may have left the group.
        let _ = self.child.kill();
        let _ = (self.child.wait(), self.guard.wait());
        self.relay();
        self.show(self.unshown.len());
    }
}

fn is_passing(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted)
}
