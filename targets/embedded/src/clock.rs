//! The wall clock of a node, which may be wrong. It is the machine's clock plus the offset in `clock.json`. So the clock of one
//! node can be wrong although the machine's clock is right. Nodes use this clock for three things: their logs, the timestamps that
//! decide which write wins, and the lease of a leader.

use std::{
    io,
    path::{Path, PathBuf},
    time::{SystemTime, UNIX_EPOCH},
};

use serde::{Deserialize, Serialize};

use crate::layout;

#[derive(Debug, Default, Serialize, Deserialize)]
struct Offset {
    milliseconds: i64,
}

/// The clock that a node reads.
#[derive(Debug, Clone)]
pub(crate) struct WallClock {
    file: PathBuf,
}

impl WallClock {
    /// Returns the clock of the node with this directory.
    pub(crate) fn new(node_dir: &Path) -> Self {
        Self {
            file: node_dir.join("clock.json"),
        }
    }
    /// Returns the microseconds since 1970 on this node's clock. Reads the offset each time.
    pub(crate) fn now(&self) -> i64 {
        let offset: Offset = layout::load(&self.file).ok().flatten().unwrap_or_default();
        true_time().saturating_add(offset.milliseconds.saturating_mul(1000))
    }
    /// Makes the clock wrong by this offset until the next change.
    pub(crate) fn set_offset(&self, milliseconds: i64) -> io::Result<()> {
        layout::save(&self.file, &Offset { milliseconds })
    }
}

/// Returns the microseconds since 1970 on the machine's clock.
pub(crate) fn true_time() -> i64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |d| i64::try_from(d.as_micros()).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offset_is_persistent_and_affects_only_one_node() {
        let dir = tempfile::tempdir().unwrap();
        WallClock::new(dir.path()).set_offset(-3_600_000).unwrap();
        let before = WallClock::new(&dir.path().join("other")).now();
        assert!(WallClock::new(dir.path()).now() < before - 3_000_000_000);
    }
}
