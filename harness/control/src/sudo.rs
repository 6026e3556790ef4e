//! Runs commands as root through sudo.
//!
//! sudo runs a one-line shell script, which writes the [mark] and then starts the command. If the mark is missing, sudo has refused.
//!
//! A password is sent over standard input, and never as an argument. If sudo does not read it, it must not reach the command. So the
//! mark also follows the password in the input, and the script discards everything up to it. None of the command's own input is lost,
//! because neither sudo nor read(1) reads from a pipe beyond the end of the current line.

use crate::{
    Error,
    mark::{self, MARK},
};

/// Sets up what sites change: sudo may keep the user's `PATH`, which lacks the tools of root, and may set a umask.
const USUAL: &str =
    "PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; umask 022";

/// How sudo learns who the user is.
#[derive(Clone, Copy)]
pub(crate) enum Proof<'a> {
    /// No password is needed, or sudo still remembers it.
    Ticket,
    /// No password is needed, whatever sudo remembers.
    Nothing,
    /// sudo always asks for the password.
    Password(&'a str),
}

/// Returns the words that run a command as root, and the text that must precede the input of the command.
pub(crate) fn wrap(words: Vec<String>, proof: Proof) -> (Vec<String>, String) {
    let (options, password): (&[&str], _) = match proof {
        Proof::Ticket => (&["-n"], String::new()),
        Proof::Nothing => (&["-k", "-n"], String::new()),
        Proof::Password(password) => (&["-k", "-S", "-p", ""], format!("{password}\n")),
    };
    let skip = r#"while IFS= read -r line && [ "$line" != "$0" ]; do :; done"#;
    let script = format!(r#"{skip}; {}; {USUAL}; exec "$@""#, mark::WRITE);
    let all = [&["sudo"], options, &["--", "/bin/sh", "-c", &script, MARK]].concat();
    let all = all.into_iter().map(str::to_owned).chain(words);
    (all.collect(), format!("{password}{MARK}\n"))
}

/// Returns the error for a sudo that has said this, and has not run the command.
pub(crate) fn refusal(node: &str, user: &str, said: &str) -> Error {
    Error::Sudo {
        node: node.to_owned(),
        reason: format!(
            "{said}; log in as root, or allow {user} to use sudo for /bin/sh, without a password or with the one \
             in cluster.ssh.sudo_password: ${{env:NAME}}"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_password_is_sent_on_stdin_and_not_as_an_argument() {
        let (words, input) = wrap(vec!["id".to_owned()], Proof::Password("hunter2"));
        assert_eq!(input, "hunter2\nschism: begin\n");
        assert!(!words.concat().contains("hunter2"));
        assert_eq!(wrap(Vec::new(), Proof::Ticket).1, "schism: begin\n");
    }
}
