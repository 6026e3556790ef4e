//! Reads the store folders of Jepsen and Maelstrom. A store has a folder for each run, usually `store/NAME/TIME/`, and the links
//! `latest` and `current` to some of them. Nothing here writes to a store.

pub mod hints;
mod levels;
mod log;
mod outline;
pub mod results;

use std::{
    collections::{BTreeSet, VecDeque},
    fs,
    path::{Path, PathBuf},
};

use exit::Failure;
use history::foreign;
use runner::store::{STATE, VERDICT};
use workloads::Shape;

/// The files that hold nothing but the history. `history.edn` comes first, because `history.txt` has only some fields of each op.
const HISTORIES: [&str; 2] = ["history.edn", "history.txt"];
const LOG: &str = "jepsen.log";
const RESULTS: &str = "results.edn";
/// The files in which Jepsen saves a whole test, in its binary format.
const BINARIES: [&str; 2] = ["test.jepsen", "test.fressian"];

/// The folder of one run of Jepsen or Maelstrom.
#[derive(Debug)]
pub struct Folder {
    path: PathBuf,
}

/// The file that holds the history of a run.
#[derive(Debug)]
pub struct Recorded {
    /// The path of the file.
    pub path: PathBuf,
    /// True if the run was stopped before its last call, so that its final reads may be missing.
    pub interrupted: bool,
}

impl Folder {
    /// Returns the run at this path; `None` if there is no such run, or if the run is one of schism's own.
    pub fn at(path: &Path) -> Option<Self> {
        let folder = Self {
            path: path.to_owned(),
        };
        let has = |name: &&str| folder.file(name).is_some();
        let is_jepsens = [LOG, RESULTS].iter().chain(&BINARIES).any(has);
        // A run of schism may hold an exported `history.edn`.
        (is_jepsens || HISTORIES.iter().any(has) && !is_ours(path)).then_some(folder)
    }

    /// Returns the path of the folder.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the path of the file with this name, or of its compressed form.
    fn file(&self, name: &str) -> Option<PathBuf> {
        let forms = ["", ".gz", ".zst"].map(|end| self.path.join(format!("{name}{end}")));
        forms.into_iter().find(|form| form.is_file())
    }

    /// Finds the history. Returns `None` if the run made no calls, as happens when the setup of the nodes fails.
    pub fn history(&self) -> Result<Option<Recorded>, Failure> {
        let histories: Vec<PathBuf> = HISTORIES.iter().filter_map(|n| self.file(n)).collect();
        let whole = |path: &PathBuf| Recorded {
            path: path.clone(),
            interrupted: false,
        };
        if let Some(path) = histories.iter().find(|path| has_known_format(path)) {
            let is_empty = Shape::of(path).is_ok_and(|shape| shape.asks_nothing());
            return Ok((!is_empty).then(|| whole(path)));
        }
        let is_judged = self.file(RESULTS).is_some();
        let log = self.file(LOG);
        if let Some(path) = &log {
            let course = log::Course::of(path)
                .map_err(|e| Failure::usage(format!("cannot read {}: {e}", path.display())))?;
            if course.has_calls {
                return Ok(Some(Recorded {
                    path: path.clone(),
                    interrupted: !course.is_complete && !is_judged && histories.is_empty(),
                }));
            }
        }
        // The reader says what is wrong with a file that is neither empty nor a history.
        let is_empty = |path: &&PathBuf| matches!(files::open(path), Ok(None));
        if let Some(path) = histories.iter().find(|path| !is_empty(path)) {
            return Ok(Some(whole(path)));
        }
        if !histories.is_empty() || log.is_some() && !is_judged {
            return Ok(None);
        }
        let at = self.path.display();
        let binary = BINARIES.iter().find(|name| self.file(name).is_some());
        Err(Failure::usage(match binary {
            Some(name) => format!(
                "{at}: the history is only in {name}, and schism does not read Jepsen's binary format; \
                 it needs history.edn, history.txt, or a {LOG} that lists the operations"
            ),
            None => format!(
                "{at}: the history is missing; schism needs history.edn, history.txt, or a {LOG} that lists the operations"
            ),
        }))
    }
}

/// Returns whether a folder is that of a run of schism.
pub fn is_ours(folder: &Path) -> bool {
    [STATE, VERDICT].iter().any(|f| folder.join(f).is_file())
}

fn has_known_format(path: &Path) -> bool {
    let text = files::open(path).ok().flatten();
    text.is_some_and(|text| foreign::open(text).is_ok())
}

/// Returns the folders of all runs below `root`, sorted by path. A run that several links lead to is returned once, under its real
/// path if that is below `root`. The folders inside a run, such as `independent/0`, are parts of that run.
pub fn runs_below(root: &Path) -> Result<Vec<PathBuf>, Failure> {
    let Ok(top) = root.canonicalize() else {
        return Ok(Vec::new());
    };
    // A link to a folder above the root would lead to the runs of other stores.
    let mut seen: BTreeSet<PathBuf> = top.ancestors().skip(1).map(Path::to_owned).collect();
    let mut waiting = VecDeque::from([root.to_owned()]);
    let mut runs = Vec::new();
    while let Some(folder) = waiting.pop_front() {
        let unreadable = |e| Failure::usage(format!("cannot read {}: {e}", folder.display()));
        if !seen.insert(folder.canonicalize().map_err(unreadable)?) {
            continue;
        }
        if Folder::at(&folder).is_some() {
            runs.push(folder);
            continue;
        }
        if is_ours(&folder) {
            continue;
        }
        let mut inside = Vec::new();
        for entry in fs::read_dir(&folder).map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            if entry.path().is_dir() && !entry.file_name().as_encoded_bytes().starts_with(b".") {
                inside.push(entry.path());
            }
        }
        inside.sort();
        // Links wait until all real folders are known.
        for path in inside {
            match path.is_symlink() {
                true => waiting.push_back(path),
                false => waiting.push_front(path),
            }
        }
    }
    runs.sort();
    Ok(runs)
}
