//! The check `data`: a disk fault counts only if the server's data is on that disk. A user's file says where the data should be. The files
//! that have changed since the workload began say where it is.

use std::{path::Path, sync::LazyLock};

use checkers::{Cause, Evidence, Verdict};
use regex::Regex;
use serde::{Deserialize, Serialize};

use super::Judged;

/// The code of the doubt that the data is not on the disk that was struck.
pub const ELSEWHERE: &str = "disk/data-elsewhere";

/// The start of the paths in the volumes that the containers of a lab share.
const SHARED: &str = "/shared/volume-";

/// Files that hold no data, wherever they are.
static TRIFLE: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"(?i)[/.](pid|lock|lck|so|jar|class|pyc)$|/hsperfdata_|^/var/log/|^/var/lib/schism-assertions\.d/";
    Regex::new(pattern).expect("the pattern is valid")
});
/// Files that a server usually writes beside its data: logs, and what is in memory.
static ASIDE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"^/(var/run|run|dev/shm)/|/logs?/|\.(log|out|err)\b|/log(\.txt)?$")
        .expect("the pattern is valid")
});
/// Files that are named like logs, but are journals.
static JOURNAL: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"/(\d+|wal|journal|data|commit|redo|raft)[-_\d]*\.log$")
        .expect("the pattern is valid")
});

/// A file that has changed since the workload began, and is neither schism's nor a known log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Changed {
    /// Its path, as the server sees it.
    pub path: String,
    /// Its size.
    pub bytes: u64,
    /// The time of its last change, as a text that sorts.
    pub time: String,
    /// Whether it is in a data directory.
    pub is_on_disk: bool,
    /// Whether the server has it open for writing.
    pub is_open: bool,
}

/// Where the servers keep their data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "is", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Data {
    /// In the data directories.
    OnDisk,
    /// At least in part outside them.
    Elsewhere {
        /// The name of a node.
        node: String,
        /// The largest such file there.
        file: String,
    },
    /// In no file that schism has found.
    Nowhere,
    /// The files could not be listed.
    Unseen {
        /// The error.
        why: String,
    },
}

impl Data {
    /// Finds the data among the changed files of each node. A node may have none, as an arbiter does.
    pub fn among(nodes: &[(String, Vec<Changed>)]) -> Self {
        let is_stored = |it: &&Changed| it.is_on_disk && !TRIFLE.is_match(&it.path);
        let is_used = nodes.iter().flat_map(|it| &it.1).any(|it| is_stored(&it));
        for (node, files) in nodes {
            let stored = files.iter().filter(is_stored);
            let last = stored.clone().map(|it| &it.time).max();
            let others = files.iter().filter(|it| {
                let is_aside = ASIDE.is_match(&it.path) && !JOURNAL.is_match(&it.path);
                !(it.is_on_disk
                    || it.bytes == 0
                    || TRIFLE.is_match(&it.path)
                    || is_aside && is_used)
            });
            // What a start or a backup has written is closed, and older than the last write of a client.
            let later = Vec::from_iter(others.clone().filter(|it| Some(&it.time) > last));
            let outweigh =
                later.iter().map(|it| it.bytes).sum::<u64>() > stored.map(|it| it.bytes).sum();
            let data = others
                .filter(|it| it.is_open)
                .chain(later.into_iter().filter(|_| outweigh));
            if let Some(found) = data.max_by_key(|it| (!ASIDE.is_match(&it.path), it.bytes)) {
                let (node, file) = (node.clone(), found.path.clone());
                return Self::Elsewhere { node, file };
            }
        }
        if is_used { Self::OnDisk } else { Self::Nowhere }
    }

    /// Says why faults of the disk show nothing, unless they do.
    pub fn doubt(&self) -> Option<String> {
        Some(match self {
            Self::OnDisk => return None,
            Self::Elsewhere { node, file } => {
                let folder = Path::new(file).parent().unwrap_or(Path::new("/")).display();
                format!("{node} keeps data in the folder {folder}, which no disk fault reaches: it wrote {file} during the workload")
            }
            Self::Nowhere => "no server wrote to its data directory during the workload, so no disk fault reaches the data".to_owned(),
            Self::Unseen { why } => format!("it is not known whether the data is on the disk that was hit: {why}"),
        })
    }

    pub(super) fn judge(&self, judged: &mut Judged) {
        let remedy = match self {
            Self::Elsewhere { file, .. } if file.starts_with(SHARED) => {
                "several containers share that volume; give each member one of its own for the data"
            }
            _ => {
                "keep the data in {data} or in a volume; if the file is a log, end its name in .log or list it in launch.logs"
            }
        };
        let verdict = self
            .doubt()
            .map_or(Verdict::Pass(Evidence::default()), |text| {
                let (code, remedy) = (ELSEWHERE.to_owned(), remedy.to_owned());
                Verdict::Unknown(Cause { code, text, remedy })
            });
        judged.add(
            "data",
            "the servers keep their data on the disks that were hit",
            verdict,
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each file is `PATH BYTES TIME [open]`, and `/data` is the disk. The second node writes nothing.
    fn data(files: &[&str]) -> Data {
        let file = |line: &&str| {
            let words = Vec::from_iter(line.split(' '));
            Changed {
                path: words[0].to_owned(),
                bytes: words[1].parse().unwrap(),
                time: words[2].to_owned(),
                is_on_disk: line.starts_with("/data/"),
                is_open: words.len() > 3,
            }
        };
        Data::among(&[
            ("n1".to_owned(), files.iter().map(file).collect()),
            ("n2".to_owned(), Vec::new()),
        ])
    }

    #[test]
    fn logs_backups_and_what_a_start_writes_are_no_data() {
        for other in [
            "/opt/server.log 9000 9 open",
            "/tmp/backup 9000 4",
            "/tmp/status 20 9",
            "/dev/shm/pool 9000 9 open",
            "/tmp/libdb.so 9000 9",
        ] {
            assert_eq!(data(&["/data/db 500 5", other]), Data::OnDisk, "{other}");
        }
    }

    #[test]
    fn some_use_of_the_disk_does_not_hide_data_beside_it() {
        for [stored, other] in [
            ["/data/id 30 2", "/tmp/db 500 5"],
            ["/data/db 9000 9", "/tmp/journal 500 5 open"],
            ["/data/db 9000 9", "/tmp/logs/0003.log 500 5 open"],
            ["/data/db.pid 5 9", "/tmp/store.log 500 5"],
        ] {
            let found = data(&[stored, other]);
            assert!(
                matches!(&found, Data::Elsewhere { file, .. } if other.starts_with(file)),
                "{other}: {found:?}"
            );
        }
        assert_eq!(
            data(&["/data/LOCK 0 2", "/var/log/wtmp 384 3"]),
            Data::Nowhere
        );
    }
}
