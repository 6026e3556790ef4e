//! The messages between the processes of a lab, which is a cluster of namespaces on this machine. Each message is one line of
//! JSON. While the lab starts, its supervisor process writes progress reports to standard output. The supervisor also answers
//! requests on a Unix socket. The socket is in the lab's *run directory*, which holds the lab's state, keys and logs.

use std::{
    io::{self, Read},
    os::fd::AsFd,
    time::{Duration, Instant},
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::Errno,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// A progress report during startup. The supervisor sends it to the process that creates the lab.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Report {
    /// The supervisor runs, and has written its process identity to the run directory.
    Started,
    /// Every node's sshd answers.
    Up,
    /// The supervisor gives up.
    Failed(String),
}

/// The message with which the creator of a lab tells the supervisor to keep running after the creator has exited.
pub(crate) const KEEP: &[u8] = b"keep\n";

/// A request to the supervisor. It may be sent at any time.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Request {
    /// Kill all processes of a node.
    Crash(u8),
    /// Start a node that is down.
    Boot(u8),
    /// Return the state of all nodes.
    Status,
}

/// An answer of the supervisor.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Answer {
    /// The request succeeded.
    Done,
    /// The request failed.
    Failed(String),
    /// The state of each node, in order.
    Status(Vec<NodeState>),
}

/// The state of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NodeState {
    /// The node's sshd answers.
    Ready,
    /// The node runs, but its sshd does not answer.
    Mute,
    /// The node does not run.
    Down,
}

/// Encodes one message.
pub(crate) fn line(message: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(message).expect("messages are plain data");
    line.push(b'\n');
    line
}

/// Decodes one message.
pub(crate) fn parse<T: DeserializeOwned>(line: &[u8]) -> io::Result<T> {
    serde_json::from_slice(line).map_err(io::Error::other)
}

/// A line reader that never waits past a deadline.
pub(crate) struct Lines<R> {
    source: R,
    buffer: Vec<u8>,
}

/// The greatest length of a message. A peer that sends more is not a process of the lab.
const MAX_LINE: usize = 1 << 20;

impl<R: Read + AsFd> Lines<R> {
    pub(crate) fn new(source: R) -> Self {
        Self {
            source,
            buffer: Vec::new(),
        }
    }

    /// Returns the next line without its newline; `None` at the end of the stream. Fails with [`io::ErrorKind::TimedOut`] if the
    /// deadline passes first.
    pub(crate) fn next(&mut self, deadline: Instant) -> io::Result<Option<Vec<u8>>> {
        loop {
            if let Some(end) = self.buffer.iter().position(|&b| b == b'\n') {
                let mut line: Vec<u8> = self.buffer.drain(..=end).collect();
                line.pop();
                return Ok(Some(line));
            }
            if self.buffer.len() > MAX_LINE {
                return Err(io::Error::other("a line is too long"));
            }
            wait_readable(&self.source, deadline)?;
            let mut chunk = [0; 4096];
            match self.source.read(&mut chunk) {
                Ok(0) => return Ok(None),
                Ok(n) => self.buffer.extend_from_slice(&chunk[..n]),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
    }
}

/// Waits until there is something to read, or until the other side closes. Fails with [`io::ErrorKind::TimedOut`] if the deadline
/// passes first.
pub(crate) fn wait_readable(fd: &impl AsFd, deadline: Instant) -> io::Result<()> {
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        let mut fds = [PollFd::new(fd, PollFlags::IN)];
        match poll(&mut fds, Some(&timespec(left))) {
            Ok(0) if left.is_zero() => return Err(io::ErrorKind::TimedOut.into()),
            Ok(0) | Err(Errno::INTR) => {}
            Ok(_) => return Ok(()),
            Err(errno) => return Err(errno.into()),
        }
    }
}

fn timespec(duration: Duration) -> Timespec {
    Timespec {
        tv_sec: i64::try_from(duration.as_secs()).unwrap_or(i64::MAX),
        tv_nsec: duration.subsec_nanos().into(),
    }
}

#[cfg(test)]
mod tests {
    use std::{io::Write, os::unix::net::UnixStream};

    use super::*;

    fn soon() -> Instant {
        Instant::now() + Duration::from_secs(10)
    }

    #[test]
    fn messages_survive_the_wire() {
        let (mut ours, theirs) = UnixStream::pair().unwrap();
        ours.write_all(&line(&Request::Crash(3))).unwrap();
        ours.write_all(&line(&Request::Status)).unwrap();
        drop(ours);
        let mut lines = Lines::new(theirs);
        let mut next = || lines.next(soon()).unwrap();
        assert_eq!(
            parse::<Request>(&next().unwrap()).unwrap(),
            Request::Crash(3)
        );
        assert_eq!(parse::<Request>(&next().unwrap()).unwrap(), Request::Status);
        assert_eq!(next(), None);
    }

    #[test]
    fn a_silent_peer_is_given_up_at_the_deadline() {
        let (_ours, theirs) = UnixStream::pair().unwrap();
        let error = Lines::new(theirs).next(Instant::now()).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
    }

    #[test]
    fn an_endless_line_is_refused() {
        let (mut ours, theirs) = UnixStream::pair().unwrap();
        let writer = std::thread::spawn(move || while ours.write_all(&[b'x'; 4096]).is_ok() {});
        assert!(Lines::new(theirs).next(soon()).is_err());
        writer.join().unwrap();
    }
}
