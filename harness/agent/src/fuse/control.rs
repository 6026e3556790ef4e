//! Controls a mount of the FUSE filesystem that injects disk faults. A client sends one line of JSON to the socket of the mount,
//! and gets one line back.

use std::{
    io::{self, BufRead, BufReader, Write},
    os::unix::net::{UnixListener, UnixStream},
    path::Path,
    time::Duration,
};

use serde::{Deserialize, Serialize};

use super::{
    outage::{Lost, Outage},
    rules::Rule,
    state::Stats,
    traps::{Told, Wish},
};

/// The longest wait for an answer. It is long because some requests first write all unsynced changes to the disk.
const PATIENCE: Duration = Duration::from_secs(20);

/// A request to a mount.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Request {
    /// Simulate a power failure.
    Lose(Outage),
    /// Remember the unsynced changes to names from now on.
    Journal,
    /// Write all unsynced contents to the disk.
    WriteBack,
    /// Count moments, or wait for one.
    Moments(Wish),
    /// Add a rule, which makes operations fail or slows them down.
    Fail(Rule),
    /// Remove the rule or trap of one fault, or all of them.
    Clear(Option<String>),
    /// Only return the statistics.
    Stats,
    /// Prepare for unmounting: remove all rules and traps, and write all unsynced changes to the disk. From then on, write each new change
    /// to the disk immediately.
    HoldNothing,
}

/// The answer of a mount.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Answer {
    /// The effect of a power failure.
    Lost(Lost),
    /// The statistics since the filesystem was mounted.
    Stats(Stats),
    /// The answer to a wish about moments.
    Moments(Told),
    /// The request succeeded.
    Done,
    /// The request failed, for this reason.
    Error(String),
}

/// Sends a request to a mount and returns its answer.
pub(super) fn ask(socket: &Path, request: &Request) -> io::Result<Answer> {
    let mut stream = UnixStream::connect(socket)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.set_write_timeout(Some(PATIENCE))?;
    let mut line = serde_json::to_vec(request)?;
    line.push(b'\n');
    stream.write_all(&line)?;
    let mut answer = String::new();
    BufReader::new(stream).read_line(&mut answer)?;
    Ok(serde_json::from_str(&answer)?)
}

/// Answers clients, one after the other, as long as the process lives.
pub(super) fn serve(
    listener: &UnixListener,
    mut answer: impl FnMut(Request) -> io::Result<Answer>,
) {
    for stream in listener.incoming().flatten() {
        // Ignore errors: if the client has gone away, nobody needs the answer.
        let _ = one(stream, &mut answer);
    }
}

fn one(stream: UnixStream, answer: impl FnOnce(Request) -> io::Result<Answer>) -> io::Result<()> {
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.set_write_timeout(Some(PATIENCE))?;
    let mut line = String::new();
    BufReader::new(&stream).read_line(&mut line)?;
    let answer = match serde_json::from_str(&line) {
        Ok(request) => answer(request).unwrap_or_else(|e| Answer::Error(e.to_string())),
        Err(e) => Answer::Error(format!("invalid request: {e}")),
    };
    let mut line = serde_json::to_vec(&answer)?;
    line.push(b'\n');
    (&stream).write_all(&line)
}
