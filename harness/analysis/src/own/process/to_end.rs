//! Runs a program that gets no questions to its end.

use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
    process::{Command, ExitStatus},
    time::{Duration, Instant},
};

use super::{CHUNK, LONGEST, Process, SHOWN, is_passing};

/// The time between two looks at whether the program has ended. A child of it may keep its output open.
const LOOK: Duration = Duration::from_millis(20);

/// The reason why a program has no exit status.
#[derive(Debug)]
pub(crate) enum Unfinished {
    Late,
    TooLong,
    Broken(io::Error),
}

/// Returns the command that runs the program in this file.
pub(crate) fn command(path: &Path) -> Result<Command, String> {
    Process::command(path)
}

/// Runs a program, and passes on each line of its output. `errors` gets the end of its standard error.
pub(crate) fn to_end(
    command: Command,
    limit: Duration,
    line: &mut dyn FnMut(&[u8]),
    errors: &mut Vec<u8>,
) -> Result<ExitStatus, Unfinished> {
    let deadline = Instant::now() + limit;
    let mut process = Process::guarded(command).map_err(Unfinished::Broken)?;
    process.is_quiet = true;
    // This closes its input.
    process.input = File::open("/dev/null").map_err(Unfinished::Broken)?;
    let (mut unread, mut chunk) = (Vec::new(), vec![0; CHUNK]);
    // Returns how many bytes have come, or `None` if no more will.
    let mut read = |from: &mut File, to: &mut Vec<u8>| match from.read(&mut chunk) {
        Ok(read @ 1..) => {
            to.extend(&chunk[..read]);
            Some(read)
        }
        Err(e) if is_passing(&e) => Some(0),
        _ => None,
    };
    loop {
        let status = process.child.try_wait().map_err(Unfinished::Broken)?;
        let complained = process.errors.as_mut().and_then(|it| read(it, errors));
        errors.drain(..errors.len().saturating_sub(SHOWN));
        let (old, said) = (unread.len(), read(&mut process.output, &mut unread));
        if let Some(end) = unread[old..].iter().rposition(|it| *it == b'\n') {
            (unread[..old + end].split(|it| *it == b'\n')).for_each(&mut *line);
            unread.drain(..=old + end);
        }
        let is_silent = said.unwrap_or(0) + complained.unwrap_or(0) == 0;
        match status {
            _ if unread.len() > LONGEST => return Err(Unfinished::TooLong),
            Some(status) if is_silent => {
                line(&unread);
                return Ok(status);
            }
            _ if Instant::now() >= deadline => return Err(Unfinished::Late),
            // A closed pipe is always ready.
            None if is_silent && said.and(complained).is_none() => std::thread::sleep(LOOK / 10),
            None if is_silent => _ = process.wait(LOOK, false),
            _ => {}
        }
    }
}
