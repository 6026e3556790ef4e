//! The undo log is a journal of undos, which are the commands that heal faults. The file is in the run directory, on the machine where
//! schism runs. An undo is written to the undo log, and synced to disk, before its fault is applied. After the undo has run, the
//! undo log records that too. If schism dies, `schism heal` needs only this file to heal all faults.
//!
//! The format is JSON Lines. Lines are only appended, and each is synced as soon as it is written. For each fault, the undo log
//! also stores the [`NemesisOp`] that told the nemesis to inject the fault, and the whole plan for the injection. So the faults of a
//! run can be repeated from this file. Secrets are replaced in it: see [`private`].

mod private;

use std::{
    borrow::Cow,
    collections::BTreeMap,
    fs::{File, OpenOptions},
    io,
    io::{Read, Seek, SeekFrom, Write},
    path::{Path, PathBuf},
};

use control::Command;
use files::secrets;
use history::fault::FaultId;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::{Kind, NemesisOp, Plan, plan::Action};

/// The journal, open for writing.
#[derive(Debug)]
pub struct UndoLog {
    path: PathBuf,
    file: Mutex<File>,
    account: Mutex<UndoState>,
    /// Whether the entries go to the file, and not only to the account.
    pub(crate) is_kept: bool,
}

/// A pending undo.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PendingUndo {
    /// The number of the fault.
    pub fault: FaultId,
    /// The kind of the fault.
    pub(crate) kind: Kind,
    /// The description of the fault, for people.
    pub what: String,
    /// The node, the undo, and the probe that shows whether the undo is needed.
    pub action: Action,
}

/// An error in reading or writing the undo log.
#[derive(Debug, thiserror::Error)]
pub enum UndoLogError {
    /// The operating system reported an error.
    #[error("{path}: {reason}")]
    Io {
        /// The path of the undo log.
        path: PathBuf,
        /// The error of the operating system.
        reason: io::Error,
    },
    /// A complete line is invalid. An incomplete last line (one without a newline) is ignored, and does not cause this error.
    #[error("{path}, line {line}: not a ledger entry: {reason}")]
    Malformed {
        /// The path of the undo log.
        path: PathBuf,
        /// The number of the line, from one.
        line: usize,
        /// The error in the line.
        reason: serde_json::Error,
    },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "entry", rename_all = "kebab-case")]
enum Entry {
    /// A fault is about to be applied.
    Planned {
        fault: FaultId,
        order: NemesisOp,
        plan: Box<Plan>,
        /// The file that has the plan with its secrets, if it has any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        private: Option<PathBuf>,
    },
    /// The undo has run on this node, or the fault was never applied there.
    Undone { fault: FaultId, node: String },
    /// A timer runs on the node, and undoes the faults there if schism dies. The command `stop` ends the timer.
    Timer { node: String, stop: Command },
    /// The schism binary was copied to a path on a node, and undos may run it.
    Program { node: String, path: String },
}

/// The current state, which results from applying all entries.
#[derive(Debug, Default)]
struct UndoState {
    plans: BTreeMap<FaultId, (Kind, String)>,
    owed: BTreeMap<(FaultId, String), Action>,
    timers: Vec<(String, Command)>,
    programs: BTreeMap<String, String>,
    /// The private files of the faults with pending undos.
    private: BTreeMap<FaultId, PathBuf>,
}

impl UndoState {
    fn apply_entry(&mut self, entry: Entry) {
        match entry {
            Entry::Planned {
                fault,
                plan,
                private,
                ..
            } => {
                self.private.extend(private.map(|file| (fault, file)));
                self.plans.insert(fault, (plan.kind, plan.what));
                for action in plan.actions {
                    self.owed.insert((fault, action.node.clone()), action);
                }
            }
            Entry::Undone { fault, node } => {
                self.owed.remove(&(fault, node));
                if !self.owed.keys().any(|(owing, _)| *owing == fault) {
                    self.private.remove(&fault);
                }
            }
            Entry::Timer { node, stop } => {
                let timer = (node, stop);
                if !self.timers.contains(&timer) {
                    self.timers.push(timer);
                }
            }
            Entry::Program { node, path } => {
                self.programs.insert(node, path);
            }
        }
    }

    /// Puts the secrets back into the pending undos. If they are gone, the undo only says so, because it must not start a server
    /// with a wrong password.
    fn restore_secrets(&mut self, undo_log: &Path) {
        for ((fault, node), action) in &mut self.owed {
            let Some(file) = self.private.get(fault) else {
                continue;
            };
            let whole = private::read(file, undo_log).into_iter();
            let mut whole = whole.flat_map(|plan| plan.actions);
            match whole.find(|whole| whole.node == *node) {
                Some(whole) => *action = whole,
                None if format!("{:?}", action.undo).contains(secrets::BLOT) => {
                    let why = format!(
                        "the undo needs secrets from {}; heal on the machine that made the run, as the same user",
                        file.display()
                    );
                    action.undo = Command::script(r#"echo "$1" >&2; exit 1"#, [why]);
                }
                None => {}
            }
        }
    }

    fn outstanding(&self) -> Vec<PendingUndo> {
        self.owed
            .iter()
            .rev()
            .map(|((fault, _), action)| {
                let (kind, what) = &self.plans[fault];
                PendingUndo {
                    fault: *fault,
                    kind: *kind,
                    what: what.clone(),
                    action: action.clone(),
                }
            })
            .collect()
    }
}

impl UndoLog {
    /// Opens the undo log at this path, or creates it. Drops the last line if a crash has cut it off. This is safe, because a
    /// fault is not applied until its whole line is on disk.
    pub fn open(path: &Path) -> Result<Self, UndoLogError> {
        let io = |reason| UndoLogError::Io {
            path: path.to_owned(),
            reason,
        };
        let mut file = OpenOptions::new()
            .read(true)
            .append(true)
            .create(true)
            .open(path)
            .map_err(io)?;
        let mut text = Vec::new();
        file.read_to_end(&mut text).map_err(io)?;
        let (mut account, whole) = replay(path, &text)?;
        account.restore_secrets(path);
        if whole < text.len() {
            file.set_len(whole as u64).map_err(io)?;
            file.seek(SeekFrom::End(0)).map_err(io)?;
        }
        if text.is_empty() {
            // Also sync the directory, so that the file's name survives a crash.
            let folder = path.parent().filter(|p| !p.as_os_str().is_empty());
            File::open(folder.unwrap_or(Path::new(".")))
                .and_then(|folder| folder.sync_all())
                .map_err(io)?;
        }
        Ok(Self {
            path: path.to_owned(),
            file: Mutex::new(file),
            account: Mutex::new(account),
            is_kept: true,
        })
    }

    /// Returns the path of the undo log.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Records that this plan is about to be carried out. Nothing may be applied before this function has returned.
    pub fn planned(
        &self,
        fault: FaultId,
        order: &NemesisOp,
        plan: &Plan,
    ) -> Result<(), UndoLogError> {
        let whole = serde_json::to_vec(plan).expect("plans are plain data");
        let has_secrets = matches!(secrets::in_json(&whole), Cow::Owned(_));
        let private = (has_secrets && !plan.actions.is_empty()).then(|| private::keep(&whole));
        let private = private.transpose().map_err(|reason| UndoLogError::Io {
            path: std::env::temp_dir(),
            reason,
        })?;
        self.write(Entry::Planned {
            fault,
            order: order.clone(),
            plan: Box::new(plan.clone()),
            private,
        })
    }

    /// Records that a node has no pending undo for this fault.
    pub fn undone(&self, fault: FaultId, node: &str) -> Result<(), UndoLogError> {
        let file = self.account().private.get(&fault).cloned();
        self.write(Entry::Undone {
            fault,
            node: node.to_owned(),
        })?;
        if let Some(file) = file.filter(|_| !self.account().private.contains_key(&fault)) {
            private::remove(&file, &self.path);
        }
        Ok(())
    }

    /// Records the command that ends a timer on a node. Call this before the timer starts.
    pub(crate) fn timer(&self, node: &str, stop: &Command) -> Result<(), UndoLogError> {
        self.write(Entry::Timer {
            node: node.to_owned(),
            stop: stop.clone(),
        })
    }

    /// Records the path of the schism binary on a node.
    pub(crate) fn program(&self, node: &str, path: &str) -> Result<(), UndoLogError> {
        self.write(Entry::Program {
            node: node.to_owned(),
            path: path.to_owned(),
        })
    }

    /// Returns the path of the schism binary on each node.
    pub(crate) fn programs(&self) -> BTreeMap<String, String> {
        self.account().programs.clone()
    }

    /// Returns the pending undos, newest fault first.
    pub fn outstanding(&self) -> Vec<PendingUndo> {
        self.account().outstanding()
    }

    /// Returns the timers that were started, each with the command that ends it.
    pub fn timers(&self) -> Vec<(String, Command)> {
        self.account().timers.clone()
    }

    fn write(&self, entry: Entry) -> Result<(), UndoLogError> {
        if !self.is_kept {
            self.account().apply_entry(entry);
            return Ok(());
        }
        let mut line = serde_json::to_vec(&entry).expect("entries are plain data");
        line.push(b'\n');
        let file = self.file.lock();
        (&*file)
            .write_all(&secrets::in_json(&line))
            .and_then(|()| file.sync_data())
            .map_err(|reason| UndoLogError::Io {
                path: self.path.clone(),
                reason,
            })?;
        self.account().apply_entry(entry);
        Ok(())
    }

    fn account(&self) -> parking_lot::MutexGuard<'_, UndoState> {
        self.account.lock()
    }
}

/// Returns the plans in an undo log, from the first to the last, each with the [`NemesisOp`] that led to it.
pub(crate) fn planned_in(path: &Path) -> Result<Vec<(NemesisOp, Plan)>, UndoLogError> {
    let text = std::fs::read(path).map_err(|reason| UndoLogError::Io {
        path: path.to_owned(),
        reason,
    })?;
    let mut planned = Vec::new();
    read(path, &text, |entry| {
        if let Entry::Planned { order, plan, .. } = entry {
            planned.push((order, *plan));
        }
    })?;
    Ok(planned)
}

/// Applies all complete lines. Returns the resulting state, and the length of these lines in bytes.
fn replay(path: &Path, text: &[u8]) -> Result<(UndoState, usize), UndoLogError> {
    let mut account = UndoState::default();
    let whole = read(path, text, |entry| account.apply_entry(entry))?;
    Ok((account, whole))
}

/// Reads all complete lines, and returns their length in bytes.
fn read(path: &Path, text: &[u8], mut each: impl FnMut(Entry)) -> Result<usize, UndoLogError> {
    let mut whole = 0;
    for (i, line) in text.split_inclusive(|b| *b == b'\n').enumerate() {
        if !line.ends_with(b"\n") {
            break;
        }
        let entry = serde_json::from_slice(line).map_err(|reason| UndoLogError::Malformed {
            path: path.to_owned(),
            line: i + 1,
            reason,
        })?;
        each(entry);
        whole += line.len();
    }
    Ok(whole)
}

impl From<UndoLogError> for exit::Failure {
    fn from(error: UndoLogError) -> Self {
        Self::infrastructure(error.to_string())
    }
}
