//! Separates the output of a command from what is printed before it starts: the greeting of a login shell, or the lecture of sudo.
//!
//! A shell writes a *mark* to both streams, and then becomes the command. If the mark is missing, the command has not started, and
//! the output says why. The exit status cannot tell, because it may come from either side.

use crate::Output;

/// The text of the mark.
pub(crate) const MARK: &str = "schism: begin";

/// Shell code that writes the mark, which it expects in `$0`.
pub(crate) const WRITE: &str = r#"echo "$0"; echo "$0" >&2"#;

/// Returns the output after the first mark. If there is none, returns the last lines of the output, as one line.
pub(crate) fn after(mut output: Output) -> Result<Output, String> {
    let mark = format!("{MARK}\n");
    let end = |bytes: &[u8]| {
        let mut windows = bytes.windows(mark.len());
        Some(windows.position(|it| it == mark.as_bytes())? + mark.len())
    };
    if let Some(out) = end(&output.stdout) {
        // A startup file may have sent standard error elsewhere.
        let err = end(&output.stderr).unwrap_or_default();
        output.stdout.drain(..out);
        output.stderr.drain(..err);
        return Ok(output);
    }
    let said = format!("{}\n{}", output.text(), output.complaint());
    let lines = Vec::from_iter(said.lines().map(str::trim).filter(|it| !it.is_empty()));
    Err(match lines.is_empty() {
        true => format!("exit status {}, without a message", output.status),
        false => lines[lines.len().saturating_sub(3)..].join(" "),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output(stdout: &str, stderr: &str) -> Output {
        Output {
            status: 1,
            stdout: stdout.into(),
            stderr: stderr.into(),
        }
    }

    #[test]
    fn only_the_mark_tells_a_refusal_from_a_command_that_fails() {
        let greeted = output(
            "Welcome> schism: begin\nschism: begin\n",
            "a lecture\nschism: begin\nnot allowed",
        );
        assert_eq!(after(greeted), Ok(output("schism: begin\n", "not allowed")));
        let refused = output("Welcome\n\n", "sudo: mot de passe\n");
        assert_eq!(after(refused).unwrap_err(), "Welcome sudo: mot de passe");
    }
}
