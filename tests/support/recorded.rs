//! Run folders that schism once wrote, for tests of the commands that read runs. Such tests need no cluster, and always see the same
//! findings. The folders are in `tests/recorded`, without their pages. `argv` in each `meta.json` is the command that made the run.

use std::{fs, os::unix::fs::symlink, path::Path};

use super::Shell;

/// A recorded run: its name in `tests/recorded`, and its place among the runs.
pub struct Recorded {
    name: &'static str,
    place: &'static str,
}

/// Stale reads and a lost write, with quorums of one node, under partitions, wrong clocks and kills.
pub const STALE_READS: Recorded = Recorded {
    name: "stale",
    place: "register-embedded-quorum/partition+clock+kill/20261228T073730Z-5c8kb",
};
/// A pass of the store with consensus, under kills and partitions.
pub const CONSENSUS: Recorded = Recorded {
    name: "consensus",
    place: "register-embedded-consensus/kill+partition/20261228T073745Z-kecmn",
};
/// A run that ended before its first fault, and so has no verdict.
pub const NO_FAULT: Recorded = Recorded {
    name: "nothing",
    place: "register-embedded-consensus/kill/20261228T073823Z-gieyj",
};

impl Recorded {
    pub fn id(&self) -> &'static str {
        self.place.rsplit('/').next().expect("a name")
    }
}

impl Shell {
    /// Adds a recorded run as the latest one, and has schism write its pages and the index.
    pub fn add(&self, run: &Recorded) {
        let runs = self.path().join("runs");
        let recorded = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recorded");
        copy(&recorded.join(run.name), &runs.join(run.place));
        // The first run finds no link to replace.
        let _ = fs::remove_file(runs.join("latest"));
        symlink(run.place, runs.join("latest")).expect("writable");
        self.schism(&["report", "latest"]).code(0);
        self.schism(&["index", "--rebuild"]).code(0);
    }
}

/// Copies a folder with all that is in it.
pub fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("writable");
    for entry in fs::read_dir(from).expect("a folder of this test") {
        let entry = entry.expect("an entry");
        let to = to.join(entry.file_name());
        match entry.file_type().expect("a type").is_dir() {
            true => copy(&entry.path(), &to),
            false => drop(fs::copy(entry.path(), to).expect("writable")),
        }
    }
}
