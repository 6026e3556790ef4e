//! Tells one failure of a node from another by the line of its log that names the cause, and by the top of its stack trace.

use std::{path::Path, sync::LazyLock};

use checkers::health::{CRASHED, NO_RECOVERY, NO_RESTART};
use regex::Regex;
use reports::FindingEntry;
use subject::health::{Ended, Entry};

/// The number of words and of frames that count.
const WORDS: usize = 24;
const FRAMES: usize = 2;
/// The number of lines after the cause in which a stack trace is looked for.
const REACH: usize = 80;
/// Words that are part of a date.
const DATES: &str = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec Mon Tue Wed Thu Fri Sat Sun";

/// A frame of Go or of the JVM, with the name of its function.
static FRAME: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"^(?:\s+at )?([\w./*()\[\]$<>-]+\.[\w$<>]+)\(.*\)(?: ~?\[.*\])?$";
    Regex::new(pattern).expect("the pattern is valid")
});
/// A frame with a name, as the C library prints it: `mariadbd(_Z12trans_commitP3THD+0xab)[0x55]`. MySQL demangles the name.
static NATIVE: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"^[^(]*\(([A-Za-z_][\w:]*).*\+0x[0-9a-f]+\) ?\[0x[0-9a-f]+\]$";
    Regex::new(pattern).expect("the pattern is valid")
});
/// Functions of a runtime, a logger or a signal's handler, which top unrelated traces.
static COMMON: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"^(runtime|sync|log|java|jdk|sun|scala)[./]|/zap|capnslog|^\w*(?i:stacktrace|signal|abort|assert|raise|pthread_kill)\w*$";
    Regex::new(pattern).expect("the pattern is valid")
});

/// Returns the signature of a finding about a node, or of one whose code alone says too little.
pub(crate) fn of_finding(run: &Path, found: &FindingEntry, entries: &[Entry]) -> Option<String> {
    // A wrong notice of progress has the same codes as a message that was skipped or repeated.
    if found.code.contains("poll") && found.title.contains("progress") {
        return Some("progress".to_owned());
    }
    let is_about = |node: &str| found.title.split(' ').next() == Some(node);
    let mut entries = entries.iter().rev();
    entries.find_map(|entry| match (found.code.as_str(), entry) {
        (CRASHED, Entry::Exit(it)) if is_about(&it.exit.node) && it.exit.seen == found.until => {
            of_exit(run, it)
        }
        (NO_RESTART, Entry::Exit(it)) if is_about(&it.exit.node) => of_exit(run, it),
        (NO_RECOVERY, Entry::Recovery(it)) => {
            // A system that passed its health check takes no writes, or has a replica that stays behind. The title says which.
            let unwell = it.unwell.as_ref().filter(|it| is_about(&it.node));
            Some(shape(unwell.map_or(&found.title, |it| &it.answer)))
        }
        _ => None,
    })
}

/// Returns the signature of an exit in the run with this folder, unless the process has said nothing.
pub(crate) fn of_exit(run: &Path, ended: &Ended) -> Option<String> {
    let cause = ended.said.cause()?;
    let mut parts = vec![shape(cause)];
    parts.extend(frames(&run.join("nodes").join(&ended.exit.node), cause));
    Some(parts.join(" in "))
}

/// Returns the words of a line that are the same each time: no numbers, names with numbers, paths or dates.
pub(crate) fn shape(line: &str) -> String {
    let words = line.split(|c: char| c.is_whitespace() || "\"',=".contains(c));
    let words = words.filter(|word| !word.contains(|c: char| c.is_ascii_digit() || c == '/'));
    let words = words.map(|word| word.trim_matches(|c: char| !c.is_alphabetic()));
    let steady = |word: &&str| word.len() > 1 && !DATES.split(' ').any(|date| date == *word);
    Vec::from_iter(words.filter(steady).take(WORDS)).join(" ")
}

/// Returns the top functions of the stack trace that follows the line `cause` in one of the logs in this folder.
fn frames(folder: &Path, cause: &str) -> Vec<String> {
    let files = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let logs = files.filter_map(|file| std::fs::read(file.path()).ok());
    let mut found = logs.map(|log| frames_in(&String::from_utf8_lossy(&log), cause));
    found.find(|frames| !frames.is_empty()).unwrap_or_default()
}

fn frames_in(log: &str, cause: &str) -> Vec<String> {
    let after = log.rsplit_once(cause).map_or("", |(_, after)| after);
    let lines = after.lines().skip(1).take(REACH);
    let frames = lines.filter_map(|line| FRAME.captures(line).or_else(|| NATIVE.captures(line)));
    let names = frames.filter_map(|frame| Some(frame.get(1)?.as_str()));
    let own = names.filter(|name| !COMMON.is_match(name)).take(FRAMES);
    // The path of a Go package may contain a version.
    own.filter_map(|name| name.rsplit('/').next().map(Into::into))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeats_of_a_line_have_one_shape_and_other_lines_have_another() {
        let one = shape("71:M 26 Dec 2026 12:00:01.5 # Bad file /data/n1/a.aof at offset 17");
        let again = shape("9:S 02 Jan 2027 01:10:00.0 # Bad file /data/n3/b.aof at offset 4096");
        assert_eq!(one, "Bad file at offset");
        assert_eq!(one, again);
        assert_ne!(one, shape("9:S 02 Jan 2027 01:10:00.0 # Missing file /a"));
    }

    #[test]
    fn the_top_frames_are_those_of_the_system() {
        let go = "panic: nil\n\ngoroutine 1 [running]:\nruntime.gopanic({0x1})\n\t/go/panic.go:1 +0x1\n\
                  example.org/db/v3/store.(*Tx).Commit(0x0)\n\t/a.go:2\nmain.run(...)\nmain.main()\n";
        assert_eq!(
            frames_in(go, "panic: nil"),
            ["store.(*Tx).Commit", "main.run"]
        );
        let java = "java.io.EOFException\n\tat java.base/java.io.Data.readInt(Data.java:3)\n\tat org.db.Log.open(Log.java:9)\n";
        assert_eq!(frames_in(java, "java.io.EOFException"), ["org.db.Log.open"]);
        let native = "got signal 11\ndb(handle_fatal_signal+0x1c7)[0x55]\ndb(+0xde589e)[0x56]\ndb(_Z6commitP3THD+0xab)[0x57]\n\
                      /bin/db(Log::write(THD*, bool)+0x2e) [0x58]\ndb(main+0x1)[0x59]\n";
        assert_eq!(
            frames_in(native, "got signal 11"),
            ["_Z6commitP3THD", "Log::write"]
        );
        assert_eq!(frames_in(go, "another cause"), [""; 0]);
    }
}
