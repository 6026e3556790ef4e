//! Sends long commands over standard input. The SSH server Dropbear closes the connection if a command has more than 9000 bytes.

/// The length in bytes of the longest command that is sent directly.
const LONGEST: usize = 8000;

/// A script that reads a command from standard input and runs it. `$0` is the number of lines in the command. If the input ends
/// early, the script runs nothing. read(1) never consumes input beyond the end of a line, so the command gets all of the remaining
/// input.
const READ: &str = r#"n=$0 all=
while [ $((n -= 1)) -ge 0 ]; do IFS= read -r line || exit 125; all="$all$line
"; done
eval "exec $all""#;

/// Returns a command line that is short enough for every server, and the standard input for that command line. Running this pair
/// has the same effect as running `line` with `input` as its standard input.
pub(super) fn shortened(line: String, input: String) -> (String, String) {
    if line.len() <= LONGEST {
        return (line, input);
    }
    let lines = line.split('\n').count();
    (
        format!("/bin/sh -c '{READ}' {lines}"),
        format!("{line}\n{input}"),
    )
}
