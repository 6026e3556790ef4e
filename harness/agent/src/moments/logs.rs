//! Reads the new lines of a node's logs.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{Read, Seek, SeekFrom},
    path::{Path, PathBuf},
};

/// The largest number of bytes that are read from a log at once. If there are more, the oldest are skipped.
const MOST: u64 = 1 << 20;

/// The logs of a node, each with the number of bytes that have been read. A log without a number is read from its end.
pub(super) type Positions = BTreeMap<PathBuf, Option<u64>>;

/// Returns the complete lines that were added to the logs, and moves the positions behind them.
pub(super) fn news(logs: &mut Positions) -> Vec<String> {
    let mut lines = Vec::new();
    for (path, position) in logs {
        // A log that does not exist yet is empty.
        let (bytes, from) = added(path, *position).unwrap_or_default();
        let whole = bytes.iter().rposition(|b| *b == b'\n').map_or(0, |i| i + 1);
        lines.extend(
            String::from_utf8_lossy(&bytes[..whole])
                .lines()
                .map(str::to_owned),
        );
        *position = Some(from + whole as u64);
    }
    lines
}

/// Returns the bytes after a position, and where they begin.
fn added(path: &Path, position: Option<u64>) -> std::io::Result<(Vec<u8>, u64)> {
    let mut file = File::open(path)?;
    let size = file.metadata()?.len();
    let from = match position {
        None => size,
        // The log was rotated.
        Some(position) if position > size => 0,
        Some(position) => position,
    };
    let from = from.max(size.saturating_sub(MOST));
    let mut bytes = Vec::new();
    file.seek(SeekFrom::Start(from))?;
    file.take(size - from).read_to_end(&mut bytes)?;
    Ok((bytes, from))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_complete_new_line_is_read_once_even_after_a_rotation() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("db.log");
        let mut logs = Positions::from([(path.clone(), None)]);
        let mut after = |text: &str| {
            std::fs::write(&path, text).unwrap();
            news(&mut logs).join("|")
        };
        assert_eq!(after("old\n"), "");
        assert_eq!(after("old\none\ntw"), "one");
        assert_eq!(after("old\none\ntwo\n"), "two");
        assert_eq!(after("new\n"), "new");
    }
}
