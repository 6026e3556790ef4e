//! Tells one failure of a node from another by the line of its log that names the cause, and by the top of its stack trace.

use std::path::Path;

use analysis::health::{Ended, Entry, LastWords};
use cause::signature::{FROM, is_same};
use checkers::{
    Detail, Finding,
    caveat::STALENESS,
    health::{CRASHED, NO_RECOVERY, NO_RESTART, SUSPICIOUS_LOG},
};
use reports::escape::inert;

/// The number of words that count.
const WORDS: usize = 24;
/// Words that are part of a date.
const DATES: &str = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec Mon Tue Wed Thu Fri Sat Sun";

/// What stays the same each time that a bug shows.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    pub code: String,
    /// For a failed node, the shape of its last words and the top of its stack trace.
    pub signature: String,
    /// Whether a caveat of the target explains the finding, if that is known.
    pub documented: Option<bool>,
}

impl Mark {
    pub fn new(code: &str, signature: &str, documented: Option<bool>) -> Self {
        Self {
            code: code.to_owned(),
            signature: signature.replace(char::is_control, "").trim().to_owned(),
            documented,
        }
    }

    /// Returns the code that stands for all those which one bug can show in turn.
    pub fn oracle(&self) -> &str {
        match self.code.as_str() {
            // A process that ends for one reason may or may not do so again at its next start.
            NO_RESTART => CRASHED,
            // Which of these an old value shows first depends on the calls around it.
            code if STALENESS.contains(&code) => STALENESS[0],
            code => code,
        }
    }

    /// Returns the value of [`Cause::says`](cause::Cause::says).
    pub fn says(&self) -> String {
        match self.oracle() {
            code @ (CRASHED | NO_RECOVERY | SUSPICIOUS_LOG) => {
                format!("{code}: {}", self.signature).trim_end().to_owned()
            }
            // Only the user knows whether two of these codes are one bug.
            code if checkers::own::is_own(code) => format!("{code}:"),
            _ => self.signature.clone(),
        }
    }

    #[cfg(feature = "agent")]
    pub fn is_documented(&self) -> bool {
        self.documented == Some(true)
    }

    /// Returns true if the other finding shows this one again. Documented behaviour never shows a bug again.
    pub fn is_shown_by(&self, other: &Self) -> bool {
        self.oracle() == other.oracle()
            && is_same(&self.signature, &other.signature)
            && (self.documented, other.documented) != (Some(false), Some(true))
    }
}

/// Returns the entry on which a finding about nodes rests.
pub fn basis<'a>(found: &Finding, entries: &'a [Entry]) -> Option<&'a Entry> {
    let (code, until) = (found.code.as_str(), found.until);
    entries.iter().rev().find(|entry| match (code, entry) {
        (CRASHED, Entry::Exit(it)) => found.nodes.contains(&it.exit.node) && it.exit.seen == until,
        (NO_RESTART, Entry::Exit(it)) => found.nodes.contains(&it.exit.node),
        (NO_RECOVERY, Entry::Recovery(it)) => it
            .unwell
            .as_ref()
            .is_some_and(|it| found.nodes.contains(&it.node)),
        (NO_RECOVERY, Entry::Writes(it)) => it.until == until,
        (NO_RECOVERY, Entry::Standstill(it)) => it.writes.until == until,
        (NO_RECOVERY, Entry::Digests(it)) => it.at == until,
        _ => false,
    })
}

/// Returns the signature of a finding about a node, or of one whose code alone says too little. The words in this function are part of
/// the ids in users' baselines, and must stay as they are.
pub fn of_finding(run: &Path, found: &Finding, entries: &[Entry]) -> Option<String> {
    if found.detail == Some(Detail::ProgressNotice) {
        return Some("progress".to_owned());
    }
    if let Some(Detail::Assertion(it)) = &found.detail {
        // A comma has a meaning in a signature.
        return Some(it.identity().replace(',', ";"));
    }
    Some(shape(&match basis(found, entries)? {
        Entry::Exit(it) => return of_exit(run, it),
        Entry::Recovery(it) => it.unwell.as_ref()?.answer.clone(),
        Entry::Writes(it) => match &it.nodes[..] {
            [one] => format!("{} takes no writes after the faults", one.seen.node),
            _ => "the cluster takes no writes after the faults".to_owned(),
        },
        Entry::Standstill(it) if it.writes.taken => "stays behind".to_owned(),
        Entry::Standstill(it) if it.absent.is_empty() => "the cluster takes no writes".to_owned(),
        Entry::Standstill(_) => "majority takes no writes".to_owned(),
        Entry::Digests(it) => {
            let behind = it
                .digests
                .iter()
                .find(|it| found.nodes.contains(&it.node))?;
            format!("{} does not catch up after the faults", behind.node)
        }
        _ => return None,
    }))
}

/// Returns the signature of an exit in the run with this folder, unless the process has said nothing.
pub fn of_exit(run: &Path, ended: &Ended) -> Option<String> {
    let Ended { exit, said, .. } = ended;
    let mut parts = vec![shape(said.cause()?)];
    parts.extend(frames(&run.join("nodes").join(&exit.node), said));
    let last = parts.join(" in ");
    parts[0] = shape(said.reason()?);
    // The last line of a report that names no assertion may be that of any thread.
    if said.origin().is_some_and(|it| it.line.is_none()) {
        parts.remove(0);
    }
    parts.extend(said.origin().and_then(|it| it.place.clone()));
    Some(match parts.join(" in ") {
        first if first == last => last,
        first => format!("{last}{FROM}{first}"),
    })
}

/// Returns the words that name a death in a headline: its reason, and the function or the file in which it happened.
pub(super) fn in_words(run: &Path, Ended { exit, said, .. }: &Ended) -> Option<String> {
    let is_banner = |line: &str| ["---", "===", "***"].iter().any(|it| line.ends_with(it));
    // A signal gives a process no time for last words. Unless it has reported trouble, its last line is about other things.
    let mut named = said.clone();
    named.name_if_silent("it", &exit.ending);
    let is_signal = exit.ending.parse().is_ok_and(|status: i32| status > 128);
    if is_signal && named.reason() != said.reason() && said.warning() != said.reason().or(Some(""))
    {
        return named.reason().map(str::to_owned);
    }
    let mut line = said.reason()?;
    // A banner only announces the line that follows.
    if is_banner(line) {
        let after = said.tail.rsplit(|it| it == line).next().unwrap_or_default();
        let has_banner = after.len() < said.tail.len();
        line = after
            .first()
            .filter(|_| has_banner)
            .map_or(line, String::as_str);
    }
    let message = match is_banner(line) {
        true => line.trim_matches(['-', '=', '*', ' ']).to_owned(),
        false => reports::bug::message(line),
    };
    let stack = frames(&run.join("nodes").join(&exit.node), said);
    let place = said.origin().and_then(|it| it.place.as_ref());
    let place = place.or(stack.first()).filter(|it| !message.contains(*it));
    let place = place.map_or(String::new(), |it| format!(" in {}", inert(it, 60)));
    Some(format!("“{}”{place}", inert(&message, 80)))
}

/// Returns the words of a line that are the same each time: no numbers, names with numbers, paths or dates.
pub fn shape(line: &str) -> String {
    let words = line.split(|c: char| c.is_whitespace() || "\"',=".contains(c));
    let words = words.filter(|word| !word.contains(|c: char| c.is_ascii_digit() || c == '/'));
    let words = words.map(|word| word.trim_matches(|c: char| !c.is_alphabetic()));
    let steady = |word: &&str| word.len() > 1 && !DATES.split(' ').any(|date| date == *word);
    Vec::from_iter(words.filter(steady).take(WORDS)).join(" ")
}

/// Returns the top functions of the stack trace that follows these last words in one of the logs in this folder.
fn frames(folder: &Path, said: &LastWords) -> Vec<String> {
    let files = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let logs = files.filter_map(|file| std::fs::read(file.path()).ok());
    let mut found = logs.map(|log| said.frames_in(&String::from_utf8_lossy(&log)));
    found.find(|frames| !frames.is_empty()).unwrap_or_default()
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
    fn a_death_is_named_by_its_first_error_and_still_answers_to_its_last() {
        let of = |first: &str, last: &str| {
            let exit = r#"{"node":"n1","alive":0,"seen":1,"ending":"1","when":"starting"}"#;
            let ended = Ended {
                exit: serde_json::from_str(exit).unwrap(),
                said: LastWords::of(&[format!("0 [ERROR] {first}\n0 [ERROR] {last}")]),
                hidden: None,
            };
            Mark::new(CRASHED, &of_exit(Path::new(""), &ended).unwrap(), None)
        };
        let (page, log) = (
            of("bad page 5", "Aborting"),
            of("no checkpoint", "Aborting"),
        );
        assert!(!page.is_shown_by(&log) && page.is_shown_by(&of("bad page 7", "WSREP: closed")));
        let accepted = Mark::new(CRASHED, "ERROR Aborting", None);
        assert!(accepted.is_shown_by(&page) && accepted.is_shown_by(&log));
        assert!(!accepted.is_shown_by(&of("bad page 5", "WSREP: closed")));
        let cause = |mark: &Mark| cause::Cause {
            says: mark.says(),
            tested: true,
            ..Default::default()
        };
        assert!(cause(&accepted).is(&cause(&page)) && !cause(&log).is(&cause(&page)));
    }

    #[test]
    fn a_reworded_title_keeps_its_signature() {
        let entries = [
            r#"{"type":"standstill","absent":["n3"],"writes":{"from":1,"until":5,"taken":false,"is_to_blame":true,"nodes":[]}}"#,
            r#"{"type":"writes","from":6,"until":9,"taken":false,"is_to_blame":true,"nodes":[]}"#,
        ];
        let entries = entries.map(|it| serde_json::from_str(it).unwrap());
        for (released, until) in [
            ("a majority takes no writes", 5),
            ("the cluster takes no writes after the faults", 9),
        ] {
            let found = Finding {
                until: history::Nanos(until),
                ..Finding::new(NO_RECOVERY)
            };
            let signature = of_finding(Path::new(""), &found, &entries);
            assert_eq!(signature, Some(shape(released)));
        }
    }

    #[test]
    fn crashes_with_the_same_words_each_have_their_own_frames() {
        let life = |second, function| {
            format!(
                "=== schism starts db\n0:0{second} ready\npanic: nil\n\ngoroutine 1 [running]:\n{function}(0x0)\n"
            )
        };
        let lives = [life(1, "db.read"), life(2, "db.compact")];
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("db.log"), lives.concat()).unwrap();
        assert_eq!(
            lives.map(|life| frames(folder.path(), &LastWords::of(&[life]))),
            [["db.read"], ["db.compact"]]
        );
    }
}
