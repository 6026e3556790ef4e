//! Runs commands as root through sudo.
//!
//! Schism has to know whether sudo refused to run a command. It cannot rely on sudo's messages, which differ by version and
//! language. Nor can it rely on the exit status, which may come from either sudo or the command. So sudo runs a one-line shell
//! script, which writes a *mark* to standard error and then starts the command. If the mark is missing, sudo refused, and standard
//! error contains only sudo's message.
//!
//! A password is sent over standard input, and never as an argument. sudo does not always ask for the password (`NOPASSWD`, or a
//! cached ticket), and an unread password must not reach the command as input. So schism also sends the mark on standard input,
//! after the password, and the shell script discards everything up to the mark. The command's own input follows the mark. None of
//! this input is lost, because neither sudo nor the script's read(1) reads from a pipe beyond the end of the current line.

use crate::Error;

/// The mark. It follows the password in the input, and precedes the output of the command on standard error.
const MARK: &str = "schism: begin";

/// Returns the command line that runs a command as root, and the text that must precede the input of the command.
pub(crate) fn wrap(words: Vec<String>, password: Option<&str>) -> (Vec<String>, String) {
    let sudo: &[&str] = match password {
        // -k makes sudo ask even if it asked a moment ago. Otherwise, an old ticket would hide a wrong password.
        Some(_) => &["sudo", "-k", "-S", "-p", ""],
        None => &["sudo", "-n"],
    };
    let script =
        r#"while IFS= read -r line && [ "$line" != "$0" ]; do :; done; echo "$0" >&2; exec "$@""#;
    let wrapped = sudo
        .iter()
        .copied()
        .chain(["--", "/bin/sh", "-c", script, MARK])
        .map(str::to_owned)
        .chain(words)
        .collect();
    let password = password.map_or(String::new(), |p| format!("{p}\n"));
    (wrapped, format!("{password}{MARK}\n"))
}

/// Checks that sudo ran the command. Removes the start of `stderr`, up to and including the mark, so that only the command's own
/// output remains. Returns an error if there is no mark.
pub(crate) fn admitted(stderr: &mut Vec<u8>, node: &str, user: &str) -> Result<(), Error> {
    let mark = format!("{MARK}\n");
    let at = stderr
        .windows(mark.len())
        .position(|window| window == mark.as_bytes());
    if let Some(at) = at {
        stderr.drain(..at + mark.len());
        return Ok(());
    }
    let said = String::from_utf8_lossy(stderr);
    let line = said
        .trim()
        .lines()
        .last()
        .unwrap_or("sudo printed no message");
    Err(Error::Sudo {
        node: node.to_owned(),
        reason: format!(
            "{line}; log in as root, allow {user} to use sudo without a password, or give the password \
             (cluster.ssh.sudo_password: ${{env:NAME}})"
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_password_is_sent_on_stdin_and_not_as_an_argument() {
        let (words, input) = wrap(vec!["id".to_owned()], Some("hunter2"));
        assert_eq!(input, "hunter2\nschism: begin\n");
        assert!(!words.concat().contains("hunter2"));
        assert_eq!(wrap(Vec::new(), None).1, "schism: begin\n");
    }

    #[test]
    fn only_the_mark_tells_a_refusal_from_a_command_that_fails() {
        let mut stderr = b"a lecture\nschism: begin\nuser a is not allowed to do that".to_vec();
        assert!(admitted(&mut stderr, "n1", "joe").is_ok());
        assert_eq!(stderr, b"user a is not allowed to do that");
        let mut stderr = "sudo: il est nécessaire de saisir un mot de passe\n".into();
        let error = admitted(&mut stderr, "n1", "joe").unwrap_err();
        assert!(error.to_string().starts_with("n1: no root: sudo: il est"));
    }
}
