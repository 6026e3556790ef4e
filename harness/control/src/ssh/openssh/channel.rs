//! One command over a master's connection.
//!
//! `ssh` exits with 255 whether the command did so, a signal ended it, or the connection broke, before or after the command began.
//! The rules for retries must tell these apart. So a shell on the node says that it is ready, waits for a line, runs the command as
//! its child, and says that it has ended.

use std::{
    io::{self, ErrorKind, Read, Write as _},
    os::fd::AsFd,
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use rustix::{
    event::{PollFd, PollFlags},
    io::ioctl_fionbio,
};

use super::{FAILED, log::Log, process::Process};
use crate::{
    MemoryFile, Output,
    remote::OUTPUT_LIMIT,
    ssh::exchange::{Failed, sleep},
};

/// The start of the line for the login shell. Every kind of shell reads it alike. The report "Killed" goes to `/dev/null`.
const AROUND: &str = r#"exec /bin/sh -c 'echo "$0: ready"; read -r go || exit; exec 3>&2 2>/dev/null; (exec "$@" 2>&3 3>&-); s=$?; echo "$0: ended"; exit $s' schism"#;
const READY: &[u8] = b"schism: ready\n";
const ENDED: &[u8] = b"schism: ended\n";

/// A command that waits for the word to begin. If this value is dropped first, it never begins.
pub(super) struct Channel {
    process: Process,
    log: MemoryFile,
    output: Output,
    began: Instant,
}

/// The result of asking for a channel.
pub(super) enum Opened {
    Ready(Channel),
    /// The login shell has ended without running the line.
    Ended(Output),
    /// The connection has as many channels as the server allows.
    NoRoom,
}

impl Channel {
    pub(super) fn open(socket: &str, line: &str, until: Instant) -> Result<Opened, Failed> {
        let (log, words) = (MemoryFile::new(b"")?, line.trim_start_matches("exec "));
        let mut ssh = Command::new("ssh");
        ssh.args(["-F", "none", "-T", "-E", log.path()])
            .args(["-S", &socket.replace('%', "%%")])
            // Without a master, `ssh` would connect by itself.
            .args(["-o", "ProxyCommand=false", "--", "master"])
            .arg(format!("{AROUND} {words}"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut channel = Self {
            process: Process::start(&mut ssh)?,
            log,
            output: Output::default(),
            began: Instant::now(),
        };
        while !remove_last(&mut channel.output.stdout, READY) {
            if !channel.is_open() {
                return match channel.status(until)? {
                    FAILED if Log::new(channel.log.text()).had_no_room() => Ok(Opened::NoRoom),
                    FAILED => Err(channel.lost()),
                    status => Ok(Opened::Ended(channel.finish(status))),
                };
            }
            channel.step(&mut &[][..], until)?;
        }
        Ok(Opened::Ready(channel))
    }

    /// Lets the command begin, gives it its input, and returns its output.
    pub(super) fn talk(mut self, input: &[u8], until: Instant) -> Result<Output, Failed> {
        let input = [b"\n", input].concat();
        let mut input = &input[..];
        while self.is_open() {
            self.step(&mut input, until)?;
            if input.is_empty() {
                self.process.child.stdin = None;
            }
        }
        self.process.child.stdin = None;
        let status = self.status(until)?;
        match remove_last(&mut self.output.stdout, ENDED) {
            true => Ok(self.finish(status)),
            false => Err(self.lost()),
        }
    }

    fn is_open(&self) -> bool {
        self.process.child.stdout.is_some() || self.process.child.stderr.is_some()
    }

    /// Waits until a stream is ready, and then moves what can be moved.
    fn step(&mut self, input: &mut &[u8], until: Instant) -> Result<(), Failed> {
        let child = &mut self.process.child;
        let stdin = child.stdin.as_mut().filter(|_| !input.is_empty());
        let streams = [
            (stdin.as_deref().map(AsFd::as_fd), PollFlags::OUT),
            (child.stdout.as_ref().map(AsFd::as_fd), PollFlags::IN),
            (child.stderr.as_ref().map(AsFd::as_fd), PollFlags::IN),
        ];
        let open = streams
            .into_iter()
            .filter_map(|(stream, flags)| Some(PollFd::from_borrowed_fd(stream?, flags)));
        sleep(&mut Vec::from_iter(open), self.began, until)?;
        if let Some(stdin) = stdin {
            ioctl_fionbio(&*stdin, true).map_err(io::Error::from)?;
            match stdin.write(input) {
                Ok(n) => *input = &input[n..],
                Err(e) if e.kind() == ErrorKind::WouldBlock => {}
                // The command has ended without reading its input. That is not an error.
                Err(_) => *input = &[],
            }
        }
        gulp(&mut child.stdout, &mut self.output.stdout)?;
        gulp(&mut child.stderr, &mut self.output.stderr)
    }

    /// Waits for `ssh` to end. Its streams are closed, so that takes only a moment.
    fn status(&self, until: Instant) -> Result<i32, Failed> {
        loop {
            match self.process.status()? {
                Some(status) => return Ok(status),
                None if Instant::now() >= until => return Err(Failed::Late),
                None => thread::sleep(Duration::from_micros(200)),
            }
        }
    }

    fn finish(self, status: i32) -> Output {
        Output {
            status,
            ..self.output
        }
    }

    fn lost(&self) -> Failed {
        let log = Log::new(self.log.text());
        let first = log.complaints().next();
        Failed::OpenSsh(first.unwrap_or("the connection has ended").to_owned())
    }
}

/// Reads what a stream has at the moment, and closes it at its end.
fn gulp(stream: &mut Option<impl Read + AsFd>, into: &mut Vec<u8>) -> Result<(), Failed> {
    let Some(from) = stream else { return Ok(()) };
    ioctl_fionbio(&*from, true).map_err(io::Error::from)?;
    let room = (OUTPUT_LIMIT + 1).saturating_sub(into.len() as u64);
    match from.take(room).read_to_end(into) {
        _ if into.len() as u64 > OUTPUT_LIMIT => return Err(Failed::TooMuch),
        Ok(_) => *stream = None,
        Err(e) if e.kind() == ErrorKind::WouldBlock => {}
        Err(e) => return Err(e.into()),
    }
    Ok(())
}

/// Removes the last occurrence of a mark. Returns whether there was one.
fn remove_last(output: &mut Vec<u8>, mark: &[u8]) -> bool {
    let at = output.windows(mark.len()).rposition(|it| it == mark);
    at.inspect(|&at| drop(output.drain(at..at + mark.len())))
        .is_some()
}
