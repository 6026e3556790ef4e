//! Notices files that are the parts of one history, such as a file for each client. Checked alone, a part would show values that
//! nobody wrote, and hide the violations between clients.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use analysis::{Reading, jepsen, jepsen::Folder};
use exit::Failure;
use history::foreign::{self, Caller, ForeignError, Kind, Order};
use reports::escape::inert;
use runner::store::META;
use workloads::reading::folder;

/// The number of ops of a file that are looked at.
const ENOUGH: usize = 2000;

/// What the first ops of a file show.
struct Head {
    callers: BTreeSet<Caller>,
    /// Whether no two calls overlap.
    is_sequential: bool,
    has_indices: bool,
    /// The earliest and the latest time.
    times: Option<(i64, i64)>,
}

impl Head {
    /// Returns `None` if the file has no calls in real time.
    fn of(path: &Path) -> Option<Self> {
        let (sniffed, ops) = foreign::open_part(files::open(path).ok()??).ok()?;
        // Small times may differ only in their fractions. Dates stay as they are, because in a unit they would count from the first op.
        let clock = ops.clock().clone();
        let ops = match clock.earliest {
            Some(..1_000_000_000) => ops.arranged(None, clock.unit),
            _ => ops,
        };
        let mut head = Self {
            callers: BTreeSet::new(),
            is_sequential: true,
            has_indices: false,
            times: None,
        };
        let mut is_open = false;
        for op in ops
            .take(ENOUGH)
            .map_while(Result::ok)
            .filter(|op| op.caller.is_client())
        {
            head.is_sequential &= !(is_open && op.kind == Kind::Invoke);
            is_open = op.kind == Kind::Invoke;
            head.has_indices |= op.index.is_some();
            if let Some(time) = op.time {
                let (from, until) = head.times.unwrap_or((time, time));
                head.times = Some((from.min(time), until.max(time)));
            }
            // A call that overlaps another one of its client has a further process.
            if !matches!(op.caller, Caller::Process(3_000_000..)) {
                head.callers.insert(op.caller);
            }
        }
        (sniffed.format.has_real_time() && !head.callers.is_empty()).then_some(head)
    }

    /// Returns whether two files may record different clients of one run. Jepsen's files for the keys of one run have different
    /// processes too, but they have indices and overlapping calls.
    fn goes_with(&self, other: &Self) -> bool {
        let both = [self, other];
        if self.callers.is_disjoint(&other.callers) {
            return both
                .iter()
                .all(|head| head.is_sequential || !head.has_indices);
        }
        // Each client may call itself process 0, or name no process.
        let differ = self.times.zip(other.times).is_some_and(|(a, b)| a.0 != b.0);
        let overlap = self
            .times
            .zip(other.times)
            .is_some_and(|(a, b)| a.0 < b.1 && b.0 < a.1);
        differ && overlap && both.iter().all(|head| head.callers.len() == 1)
    }
}

/// Returns whether a path is that of a folder with history files, and not that of a run.
pub(in crate::commands) fn is_folder(path: &Path) -> bool {
    let is_run = || Folder::at(path).is_some() || jepsen::is_ours(path) || path.join(META).exists();
    let holds_runs = || jepsen::runs_below(path).is_ok_and(|runs| !runs.is_empty());
    // A folder of runs has an index in JSON.
    let has_history = || folder::files(path).iter().any(|it| !is_other(it));
    path.is_dir() && !is_run() && !holds_runs() && has_history()
}

/// Returns whether a file is empty, or is in no format of histories.
fn is_other(path: &Path) -> bool {
    let file = files::open(path).ok().flatten();
    file.is_none_or(|it| matches!(foreign::open_part(it), Err(ForeignError::Unrecognized(_))))
}

/// Refuses a folder whose files may be histories of their own, or may have different clocks. `--order times` says that neither is so.
pub(in crate::commands) fn refuse_unrelated(path: &Path, how: &Reading) -> Result<(), Failure> {
    if how.order == Some(Order::Times) {
        return Ok(());
    }
    let paths = folder::files(path);
    let heads = heads(&paths);
    for (at, (one, head)) in heads.iter().enumerate() {
        for (other, earlier) in &heads[..at] {
            let both = [head, earlier];
            let is_at_zero = |it: &&Head| it.times.is_some_and(|(from, _)| from == 0);
            let why = if both.iter().all(is_at_zero) {
                "both begin at the time 0, so each may have its own clock"
            } else if head.goes_with(earlier) || both.iter().all(|it| it.callers.len() == 1) {
                continue;
            } else {
                "have the same clients, so each may be a whole history"
            };
            return Err(Failure::usage(format!(
                "{} and {} {why}\n\
                 to join the files, if they are of one run and one clock gave all times, give --order times\n\
                 to check each alone, name the files and give --separate",
                named(other),
                named(one)
            )));
        }
    }
    Ok(())
}

/// Returns the folder of several files that look like the parts of one history. Refuses them if it holds other histories too.
pub(in crate::commands) fn folder_of(arguments: &[String]) -> Result<Option<String>, Failure> {
    if arguments.len() < 2 {
        return Ok(None);
    }
    let paths: Vec<PathBuf> = arguments.iter().map(PathBuf::from).collect();
    let mut found: Vec<(&PathBuf, Head)> = Vec::new();
    for path in paths.iter().filter(|path| files::is_there(path)) {
        let Some(head) = Head::of(path) else {
            continue;
        };
        if (found.first()).is_some_and(|(_, first)| !head.goes_with(first)) {
            return Ok(None);
        }
        found.push((path, head));
    }
    let [(first, _), (second, _), ..] = found[..] else {
        return Ok(None);
    };
    let parent = first.parent().filter(|it| !it.as_os_str().is_empty());
    let parent = parent.unwrap_or(Path::new("."));
    let real = |all: &[PathBuf]| {
        let all = all.iter().filter(|it| !it.is_file() || !is_other(it));
        BTreeSet::from_iter(all.map(|it| it.canonicalize().ok()))
    };
    if is_folder(parent) && real(&paths) == real(&folder::files(parent)) {
        return Ok(Some(parent.display().to_string()));
    }
    Err(Failure::usage(format!(
        "{} and {} look like parts of one history, and a part cannot be judged alone\n\
         to join the files, put them into a folder of their own, and name that folder\n\
         if each file is a whole history, give --separate",
        named(first),
        named(second)
    )))
}

fn heads(paths: &[PathBuf]) -> Vec<(&PathBuf, Head)> {
    let each = paths.iter().map(|path| Some((path, Head::of(path)?)));
    each.flatten().collect()
}

fn named(path: &Path) -> String {
    inert(&path.display().to_string(), 200)
}
