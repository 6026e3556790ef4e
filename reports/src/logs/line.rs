//! Extracts the time, the kind and the text from a line of another program's log. For JSON lines (zap, logrus, bunyan,
//! tracing), the parser uses the fields. In other lines, it looks for a timestamp near the beginning, and for a log level.

use serde::Serialize;
use serde_json::Value;

use super::stamp::{find_stamp, find_without_date, since_1970};

/// The kind of a log line. The kind says how important the line is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum LogKind {
    /// The process crashed.
    Panic,
    /// The line says that something went wrong.
    Error,
    /// The line says which node leads, or wants to lead.
    Leader,
    /// A process started.
    Start,
    /// The line says that something may be wrong.
    Warning,
    /// The line says anything else.
    Plain,
}

impl LogKind {
    /// All kinds, the most important first.
    pub const ALL: [Self; 6] = [
        Self::Panic,
        Self::Error,
        Self::Leader,
        Self::Start,
        Self::Warning,
        Self::Plain,
    ];

    /// Returns `panic`, `error`, `leader`, `start`, `warning` or `line`.
    pub fn word(self) -> &'static str {
        match self {
            Self::Panic => "panic",
            Self::Error => "error",
            Self::Leader => "leader",
            Self::Start => "start",
            Self::Warning => "warning",
            Self::Plain => "line",
        }
    }
}

/// The parts of a log line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Line {
    /// The time of the line in nanoseconds since 1970, on the clock of the program that wrote it.
    pub(super) stamp: Option<i64>,
    pub(super) kind: LogKind,
    /// The text to show. For a JSON line, this is the message followed by the other fields. For other lines, it is everything
    /// after the timestamp.
    pub(super) text: String,
}

/// A log level counts only if it is within this many words after the timestamp.
const WORDS: usize = 8;

const TIMES: [&str; 5] = ["ts", "time", "timestamp", "@timestamp", "t"];
const LEVELS: [&str; 3] = ["level", "severity", "lvl"];
const MESSAGES: [&str; 2] = ["msg", "message"];

const PANIC: [&str; 6] = [
    "panic:",
    "panicked at",
    "fatal error:",
    "segmentation fault",
    "assertion failed",
    "out of memory",
];
const LEADER: [&str; 9] = [
    "became leader",
    "becomes leader",
    "elected leader",
    "lost leader",
    "became candidate",
    "leader changed",
    "changed leader",
    "new leader",
    "stepped down",
];
/// The line with which schism marks each start of a server in its log.
pub(super) const MARK: &str = "=== schism starts";
const START: [&str; 2] = [MARK, "server starts"];

impl Line {
    /// Reads a line. This never fails, whatever the line contains.
    pub(super) fn read(raw: &str) -> Self {
        Self::read_near(raw, None)
    }

    /// Works like [`Line::read`]. A timestamp without a date counts only if a time `near` it is known.
    pub(super) fn read_near(raw: &str, near: Option<i64>) -> Self {
        let (stamp, level, text) = match serde_json::from_str::<Value>(raw) {
            Ok(Value::Object(fields)) => of_fields(&fields, raw),
            _ => of_words(raw, near),
        };
        let kind = kind(&level, &text);
        Self { stamp, kind, text }
    }
}

fn of_fields(fields: &serde_json::Map<String, Value>, raw: &str) -> (Option<i64>, String, String) {
    let first = |names: &[&str]| names.iter().find_map(|name| fields.get(*name));
    let stamp = first(&TIMES).and_then(|time| match time {
        Value::String(text) => find_stamp(text).map(|(stamp, _)| stamp),
        // This is MongoDB's form.
        Value::Object(time) => find_stamp(time.get("$date")?.as_str()?).map(|(stamp, _)| stamp),
        Value::Number(number) => since_1970(number.as_f64()?),
        _ => None,
    });
    let of_mongodb = match fields.get("s").and_then(Value::as_str) {
        Some("F") => "fatal",
        Some("E") => "error",
        Some("W") => "warning",
        _ => "",
    };
    let level = first(&LEVELS).and_then(Value::as_str).unwrap_or(of_mongodb);
    let Some(message) = first(&MESSAGES).and_then(Value::as_str) else {
        return (stamp, level.to_owned(), raw.to_owned());
    };
    let mut text = message.to_owned();
    let told: Vec<&&str> = TIMES.iter().chain(&LEVELS).chain(&MESSAGES).collect();
    for (name, value) in fields {
        if name == "caller" || told.iter().any(|told| **told == name) {
            continue;
        }
        match value {
            Value::String(value) => text.push_str(&format!(" {name}={value}")),
            value => text.push_str(&format!(" {name}={value}")),
        }
    }
    (stamp, level.to_owned(), text)
}

fn of_words(raw: &str, near: Option<i64>) -> (Option<i64>, String, String) {
    let (stamp, rest) = match (find_stamp(raw), near) {
        (Some((stamp, rest)), _) => (Some(stamp), rest),
        // Geth's level comes before the time, so the line stays whole.
        (None, near) => (near.and_then(|near| find_without_date(raw, near)), raw),
    };
    let rest = match rest.len() < raw.len() {
        // Remove the `]` or `:` that follows the time in `[time] words` and `time: words`.
        true => rest.trim_start_matches([']', ':']).trim(),
        false => rest.trim(),
    };
    let mut words = rest.split_whitespace().take(WORDS);
    let level = words.find(|word| severity(word).is_some());
    // Redis marks its warnings with a sign.
    let of_redis = (stamp.is_some() && rest.starts_with("# ")).then_some("warning");
    (
        stamp,
        of_redis.or(level).unwrap_or_default().to_owned(),
        rest.to_owned(),
    )
}

/// Returns the message of a line, without its time, its level and what comes before that.
pub(crate) fn message(raw: &str) -> String {
    let text = Line::read(raw).text;
    let level = text
        .split_whitespace()
        .take(WORDS / 2)
        .find(|word| severity(word).is_some());
    let after = level.and_then(|level| Some(text.split_once(level)?.1));
    let message = after.unwrap_or(&text).trim_start_matches(['#', '*', ' ']);
    if message.is_empty() { &text } else { message }.to_owned()
}

/// Returns the kind of line that a log level such as `[error]`, `WARN` or `level=warning` stands for. Returns `None` if the word
/// is not a log level.
fn severity(word: &str) -> Option<LogKind> {
    let bare = word.trim_matches(|c: char| !c.is_alphanumeric() && c != '=');
    let (named, bare) = match bare.split_once('=') {
        Some((name, value)) => (LEVELS.contains(&name), value),
        None => (word.starts_with('['), bare),
    };
    // A word with lowercase letters is a log level only if it is marked as one, as in `[error]` or `level=error`. This keeps the
    // word `error` in a sentence from counting as a level.
    if !named && bare.chars().any(char::is_lowercase) {
        return None;
    }
    match bare.to_ascii_lowercase().as_str() {
        "panic" | "fatal" | "dpanic" | "crit" | "critical" | "emerg" | "ftl" => {
            Some(LogKind::Panic)
        }
        "error" | "err" | "eror" => Some(LogKind::Error),
        "warn" | "warning" | "wrn" => Some(LogKind::Warning),
        "info" | "debug" | "trace" | "notice" => Some(LogKind::Plain),
        _ => None,
    }
}

fn kind(level: &str, text: &str) -> LogKind {
    let lower: String = text.chars().take(500).collect::<String>().to_lowercase();
    let says = |signs: &[&str]| signs.iter().any(|sign| lower.contains(sign));
    // `severity` ignores a bare word in lower case, but the level field of a JSON line is often just `error`. The added `[` makes
    // `severity` accept that word, as it accepts `[error]`.
    let named = severity(&format!("[{level}")).unwrap_or(LogKind::Plain);
    match named {
        LogKind::Panic => LogKind::Panic,
        _ if says(&PANIC) => LogKind::Panic,
        LogKind::Error => LogKind::Error,
        _ if says(&LEADER) => LogKind::Leader,
        _ if says(&START) => LogKind::Start,
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOON: i64 = 1_795_262_400_000_000_000;

    fn stamp(raw: &str) -> Option<i64> {
        Line::read_near(raw, Some(NOON))
            .stamp
            .map(|stamp| stamp - NOON)
    }

    #[test]
    fn times_are_read_as_programs_write_them() {
        for (raw, after_noon) in [
            (
                r#"{"level":"info","ts":"2026-11-21T12:00:01.500Z","msg":"x"}"#,
                1_500_000_000,
            ),
            (r#"{"ts":1795262401.5,"msg":"x"}"#, 1_500_000_000),
            (r#"{"time":1795262401500,"msg":"x"}"#, 1_500_000_000),
            ("2026-11-21 12:00:01.5 INFO x", 1_500_000_000),
            ("2026-11-21 13:00:01,500 +0100 x", 1_500_000_000),
            ("[2026/11/21 12:00:01] x", 1_000_000_000),
            ("I 2026-11-21T07:00:01-05:00 x", 1_000_000_000),
            ("71:M 21 Nov 2026 12:00:01.500 * x", 1_500_000_000),
            ("2026-11-21  9:00:00 0 [Note] x", -3 * 3_600_000_000_000),
            ("261121  9:00:00 [ERROR] x", -3 * 3_600_000_000_000),
            (
                r#"{"t":{"$date":"2026-11-21T12:00:01.500+00:00"},"s":"I","msg":"x"}"#,
                1_500_000_000,
            ),
            ("INFO [11-21|12:00:01.500] x", 1_500_000_000),
            ("11:59:59.000 [main] INFO x", -1_000_000_000),
            ("71:21 Nov 12:00:09.000 x", 9_000_000_000),
            ("Nov 21 12:00:09 n1 db[7]: x", 9_000_000_000),
            ("I1121 12:00:01.500000 7 db.cc:9] x", 1_500_000_000),
        ] {
            assert_eq!(stamp(raw), Some(after_noon), "{raw}");
        }
        for raw in [
            "",
            "x",
            "2026-13-41 99:00:00 x",
            r#"{"ts":"soon","msg":"x"}"#,
            "9999-99-99T99:99:99",
            "+999999-01-01",
            "2026-11-2112:00:01",
            "compaction took 00:00:09",
        ] {
            assert_eq!(stamp(raw), None, "{raw}");
        }
    }

    #[test]
    fn lines_are_classified_by_level_and_keywords() {
        for (raw, kind) in [
            (r#"{"level":"fatal","msg":"x"}"#, LogKind::Panic),
            ("thread 'main' panicked at src/main.rs:1:1", LogKind::Panic),
            (r#"{"level":"error","msg":"x"}"#, LogKind::Error),
            ("2026-11-21 12:00:01 [error] x", LogKind::Error),
            ("level=warning msg=x", LogKind::Warning),
            ("7:M 21 Nov 2026 12:00:01.5 # x", LogKind::Warning),
            ("# Server", LogKind::Plain),
            (r#"{"s":"E","msg":"x"}"#, LogKind::Error),
            ("no error at all", LogKind::Plain),
            (
                r#"{"level":"info","msg":"raft.node: 8e9e elected leader 7f at term 3"}"#,
                LogKind::Leader,
            ),
            ("=== schism starts etcd", LogKind::Start),
        ] {
            assert_eq!(Line::read(raw).kind, kind, "{raw}");
        }
    }

    #[test]
    fn json_fields_are_shown_after_the_message() {
        let line = Line::read(
            r#"{"level":"warn","ts":"2026-11-21T12:00:00Z","caller":"a.go:1","msg":"slow","took":"2s"}"#,
        );
        assert_eq!(line.text, "slow took=2s");
        let line = Line::read("2026-11-21T12:00:00Z WARN slow");
        assert_eq!(line.text, "WARN slow");
    }

    #[test]
    fn malformed_lines_do_not_panic() {
        for raw in [
            "ä2026-11-21 12:00:00ä",
            "2026-11-21 12:00:00.",
            "2026-11-21 12:00:00 +1",
            "2026-11-21 12:00:00+ä",
            "\u{202e}{",
            "{\"msg\":7}",
        ] {
            let _ = Line::read(raw);
        }
    }
}
