//! Runs a command on a host: under a timer, and through sudo if it needs root.
//!
//! The first command that needs root finds out what the host's sudo wants. So a password is sent only if it is needed, and a wrong one
//! only once: a few failures lock the account where PAM counts them.

use std::time::Instant;

use parking_lot::Mutex;

use super::{
    Password, Ssh,
    session::Session,
    shell::{self, Line},
};
use crate::{
    Command, Error, Output, Remote as _, mark,
    sudo::{self, Proof},
};

/// What the sudo of a host wants.
#[derive(Clone, Copy, Default)]
pub(super) struct Wants {
    password: bool,
    /// The site has set `requiretty`.
    terminal: bool,
}

/// What the sudo of a host wants, or the words with which it has refused. It is `None` until a command needs root.
pub(super) type KnownSudo = Mutex<Option<Result<Wants, String>>>;

/// How sudo refuses a user without a terminal, in the locale C. It has not asked for a password by then.
const NO_TERMINAL: &str = "must have a tty";

impl Ssh {
    /// Runs a command whose input goes on with these bytes.
    pub(super) fn feed(&self, command: &Command, bytes: &[u8]) -> Result<Output, Error> {
        let command = &command.clone().deadline(command.deadline + self.slack());
        let (to, sent) = (&self.pool.endpoint, command.concealed());
        let input = [sent.stdin.as_deref().unwrap_or_default().as_bytes(), bytes].concat();
        if !command.root || to.user == "root" {
            return self.run_line(&self.line(&sent.under_timer(), input)?, command);
        }
        let refusal = |said: String| sudo::refusal(&to.node.name, &to.user, &said);
        let wants = self.sudo_wants()?.map_err(refusal)?;
        let (words, prefix) = sudo::wrap(sent.under_timer(), self.proof(wants));
        let line = self.line(&words, [prefix.as_bytes(), &input].concat())?;
        self.run_sudo(line, wants, command)?.map_err(refusal)
    }

    fn sudo_wants(&self) -> Result<Result<Wants, String>, Error> {
        let mut known = self.sudo.lock();
        if let Some(known) = &*known {
            return Ok(known.clone());
        }
        let has_password = self.pool.endpoint.sudo_password.is_some();
        let mut wants = Wants::default();
        let found = loop {
            match self.try_sudo(wants)? {
                Ok(()) => break Ok(wants),
                Err(said) if !wants.terminal && said.contains(NO_TERMINAL) => wants.terminal = true,
                Err(_) if !wants.password && has_password => wants.password = true,
                Err(said) => break Err(said),
            }
        };
        Ok(known.insert(found).clone())
    }

    /// Runs an empty command through sudo. Its input ends after the password, so that sudo takes no other line for a second attempt.
    fn try_sudo(&self, wants: Wants) -> Result<Result<(), String>, Error> {
        let nothing = Command::new(["true"]).idempotent();
        let nothing = nothing.clone().deadline(nothing.deadline + self.slack());
        let proof = self.proof(wants);
        let (words, _) = sudo::wrap(nothing.under_timer(), proof);
        let words = [vec!["env".to_owned(), "LC_ALL=C".to_owned()], words].concat();
        let input = match proof {
            Proof::Password(password) => format!("{password}\n"),
            Proof::Ticket | Proof::Nothing => String::new(),
        };
        let line = self.line(&words, input.into())?;
        Ok(match self.run_sudo(line, wants, &nothing)? {
            // With `noexec`, sudo starts the shell, and the shell can start nothing.
            Ok(output) if output.status == 126 => Err(output.complaint()),
            tried => tried.map(drop),
        })
    }

    fn proof(&self, wants: Wants) -> Proof<'_> {
        let password = self.pool.endpoint.sudo_password.as_ref();
        match password.map(Password::reveal) {
            Some(password) if wants.password => Proof::Password(password),
            Some(_) => Proof::Nothing,
            None => Proof::Ticket,
        }
    }

    /// Runs a line that calls sudo. The inner error has the words of a sudo that refuses.
    fn run_sudo(
        &self,
        line: Line,
        wants: Wants,
        command: &Command,
    ) -> Result<Result<Output, String>, Error> {
        if !wants.terminal {
            return self.run_line(&line, command).map(mark::after);
        }
        let output = self.run_line(&self.with_terminal(&line)?, command)?;
        Ok(mark::after(output).and_then(mark::after))
    }

    /// Gives a line a controlling terminal, as `ssh -t` does, by script(1). Its three streams go past the terminal, which would change
    /// their bytes and join two of them. Its output gets a further mark.
    fn with_terminal(&self, line: &Line) -> Result<Line, Error> {
        let Line { text, input } = line.for_any_shell();
        let inner = format!("{text} <&3 >&4 2>&5 3<&- 4>&- 5>&-");
        let words = [
            "env",
            "SHELL=/bin/sh",
            "script",
            "-qec",
            &inner,
            "/dev/null",
        ];
        let mut outer = self.line(&words, input)?;
        // An input that never ends. At the end of its input, script(1) would wait two seconds for the command to read it.
        outer.text += " 3<&0 4>&1 5>&2 </dev/ptmx >/dev/null";
        Ok(outer)
    }

    fn line(&self, words: &[impl AsRef<str>], input: Vec<u8>) -> Result<Line, Error> {
        let text = crate::quote(words).map_err(|e| self.io("sending a command", e))?;
        Ok(Line { text, input })
    }

    fn run_line(&self, line: &Line, command: &Command) -> Result<Output, Error> {
        let line = line.for_any_shell();
        let exec = |session: &Session| {
            let began = Instant::now();
            let output = shell::run(session, &self.pool.endpoint, &line, command);
            output.inspect(|_| self.slack.note(began.elapsed()))
        };
        self.with(exec, command.idempotent)
    }
}
