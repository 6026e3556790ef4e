//! Writes the log of a server process. Each message is a line of JSON. Its timestamp comes from the node's clock, which a fault
//! may have skewed. The messages go to standard error, which is redirected to the node's `server.log`.

use std::io::{self, Write};

use serde_json::json;

use crate::clock::WallClock;

/// The severity of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Level {
    Info,
    Warn,
    Error,
}

impl Level {
    fn word(self) -> &'static str {
        match self {
            Self::Info => "info",
            Self::Warn => "warn",
            Self::Error => "error",
        }
    }
}

/// The log of one node.
#[derive(Debug, Clone)]
pub(crate) struct Chronicle(WallClock);

impl Chronicle {
    /// Returns a log that takes its timestamps from this clock.
    pub(crate) fn new(clock: WallClock) -> Self {
        Self(clock)
    }

    /// Writes a line.
    pub(crate) fn tell(&self, level: Level, words: &str) {
        let line = line(self.0.now(), level, words);
        // If this write fails, there is no other place to report the error.
        let _: io::Result<()> = writeln!(io::stderr(), "{line}");
    }
}

/// Returns the whole line as one string, so that lines of several threads do not mix. The time is in seconds, as in Go's logging
/// library zap and in other loggers.
fn line(microseconds: i64, level: Level, words: &str) -> String {
    let seconds = microseconds as f64 / 1e6;
    json!({ "ts": seconds, "level": level.word(), "msg": words }).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_has_time_level_and_escaped_message() {
        assert_eq!(
            line(1_795_262_401_500_123, Level::Warn, "a \"b\"\nc"),
            r#"{"level":"warn","msg":"a \"b\"\nc","ts":1795262401.500123}"#
        );
    }
}
