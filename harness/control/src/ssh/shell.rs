//! Runs a command whatever the login shell is. An SSH server gives one line to that shell, and csh, fish and sh quote differently.
//! Dropbear also refuses lines of over 9000 bytes. So the line is always the same short one, which starts `/bin/sh`, and the command
//! travels on standard input.

use super::{Endpoint, broken::Broken, session::Session};
use crate::{
    Command, Error, Output,
    mark::{self, MARK},
};

/// Reads `$1` lines of its input and runs them. If the input ends early, it runs nothing. read(1) never consumes input beyond the end of
/// a line, so the command gets the rest. Within single quotes, some shells treat line breaks, `!` and `\` specially, so this has none.
/// The line break comes from the default `$IFS`. The umask of a site could shut a server's own user out of its files.
const READ: &str = r#"n=$1 all= end=${IFS#??}; while [ $((n -= 1)) -ge 0 ]; do IFS= read -r line || exit 125; all=$all$line$end; done; umask 022; eval "exec $all""#;

/// A line for a shell, and its standard input.
pub(super) struct Line {
    pub(super) text: String,
    pub(super) input: Vec<u8>,
}

impl Line {
    /// Returns a line that any shell can run, with the same effect, except that its output begins with the [mark].
    pub(super) fn for_any_shell(&self) -> Self {
        let (lines, write) = (self.text.split('\n').count(), mark::WRITE);
        Self {
            text: format!("exec /bin/sh -c '{write}; {READ}' '{MARK}' {lines}"),
            input: [self.text.as_bytes(), b"\n", &self.input].concat(),
        }
    }
}

/// Runs a line of [`Line::for_any_shell`], and returns its output without the greetings of the login shell.
pub(super) fn run(
    session: &Session,
    to: &Endpoint,
    line: &Line,
    command: &Command,
) -> Result<Output, Broken> {
    let output = session.exec((&line.text, &line.input), command, to.patience)?;
    mark::after(output).map_err(|said| {
        let why = format!("the host lets this user in, but runs no command: {said}");
        Broken::Command(to.refused(why))
    })
}

/// Refuses an account that runs no commands, such as one with the shell `nologin`, an expired password or a forced command.
pub(super) fn check(session: &Session, to: &Endpoint) -> Result<(), Error> {
    let nothing = Line {
        text: "true".to_owned(),
        input: Vec::new(),
    };
    let command = Command::new(["true"]);
    match run(session, to, &nothing.for_any_shell(), &command) {
        Err(Broken::Command(refusal @ Error::Auth { .. })) => Err(refusal),
        // The next command notices a broken session by itself.
        _ => Ok(()),
    }
}
