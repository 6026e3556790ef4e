//! Analyses a record: reads its history, runs the checkers, judges the nodes, and builds the report.
//!
//! This file lists the kinds of history that can be checked: the workloads (`--workload`) and the models (`--model`). Their operations
//! have different types, which [`DynWorkload`] and [`DynHistory`] hide from the rest of the program.

pub mod account;
pub mod calls;
pub mod checker;
pub mod crashes;
pub mod declared;
mod end;
pub mod guesses;
pub mod headroom;
pub mod health;
pub mod jepsen;
pub mod judge;
mod limit;
pub mod long;
mod measures;
mod models;
mod own;
pub mod record;
mod taken;
mod typed;

use std::{path::Path, sync::OnceLock};

pub use ::clients::listener::Listener;
use ::clients::{WorkloadRunner, settings::ReadsSettings};
use ::exit::Failure;
use checkers::{Budget, linear::models::NAMES};
use history::foreign::Format;
use parking_lot::Mutex;
use reports::{Report, escape::inert};
use runner::store::HISTORY;
pub use workloads::reading::{Assumed, Fact, Guess, Initial, Overturns, Reading};
use workloads::{Shape, Workload, own::HOW_TO_DECLARE};

use self::{
    declared::kept::{self, Kept},
    models::MODELS,
    typed::{From, InStretches, Opening, as_model, in_stretches, typed},
};
pub use self::{
    own::OwnModel,
    typed::{DynHistory, Notation, save},
};
use crate::judge::{About, RunRecord};

/// A kind of history, with all consistency levels that it can be checked against.
#[derive(Clone, Copy)]
pub struct DynWorkload {
    /// The command-line flag that selects this subject.
    pub option: &'static str,
    /// The name.
    pub name: &'static str,
    /// Other names.
    pub also: &'static [&'static str],
    /// A one-line description.
    pub about: &'static str,
    /// The levels that the subject can be checked against. The first one is the default.
    pub expects: fn() -> Vec<&'static str>,
    /// The parts that are needed to run a workload; `None` for a model.
    pub workload: Option<Asked>,
    /// The program that `--model` names.
    pub model: Option<&'static OwnModel>,
    /// What a run has kept of a workload that its adapter declared.
    kept: Option<&'static Kept>,
    /// The function names that the subject's calls can have, such as `read`.
    functions: &'static [&'static str],
    /// The names that other tools use for the same functions.
    other_functions: &'static [&'static str],
    /// The test of whether a history is of this kind. The test runs only if `functions` lists every function that the history calls.
    fits: fn(&Shape) -> bool,
    /// The default level for a history file. `None` means the first level of `expects`.
    usual: fn(&Path) -> Result<Option<&'static str>, workloads::Error>,
    /// The level that has this name in another tool.
    level: fn(&str) -> Option<&'static str>,
    /// The settings for reading a copy of a history in another format.
    copy: fn(&Assumed, Format) -> Reading,
    open: fn(From<'_>, &Reading) -> Opening,
}

/// The parts of a subject that only workloads have, because only workloads can be run.
#[derive(Clone, Copy)]
pub struct Asked {
    /// The question that the workload answers.
    pub asks: &'static str,
    /// What a violation means for the owner of the data.
    pub harm: &'static str,
    /// The settings that `schism shrink` may lower.
    pub smaller: &'static [&'static str],
    /// The parser of the workload's settings.
    pub settings: &'static dyn ReadsSettings,
    /// The driver that runs the workload.
    pub driven: &'static dyn WorkloadRunner,
    /// The function that checks the compressed journal of a run in stretches.
    long: fn(&Path, &Ask) -> InStretches,
}

/// How to check a history.
#[derive(Clone)]
pub struct Ask {
    /// The expected level.
    pub expect: &'static str,
    /// How to read the history.
    pub reading: Reading,
    /// Everything that is known about the run apart from its calls.
    pub circumstances: RunRecord,
    /// The limits of the checkers.
    pub budget: Budget,
}

/// A history that was checked.
pub struct Judged {
    /// The report.
    pub report: Report,
    /// Notes: the detected kind of history, assumptions, and what was left out.
    pub told: Vec<workloads::reading::Note>,
    /// The kind of history.
    pub subject: &'static DynWorkload,
    /// The history. Of a run that was checked in stretches, it has only some calls, among them those of all proofs.
    pub history: Box<dyn DynHistory>,
}

impl DynWorkload {
    /// Creates the subject for a workload.
    pub const fn of<W: Workload>() -> Self {
        Self {
            option: "--workload",
            name: W::NAME,
            also: W::ALSO,
            about: W::ABOUT,
            expects: W::expects,
            workload: Some(Asked {
                asks: W::ASKS,
                harm: W::HARM,
                smaller: W::SMALLER,
                settings: &clients::settings::Of::<W>::THIS,
                driven: &clients::Of::<W>::THIS,
                long: in_stretches::<W>,
            }),
            model: None,
            kept: None,
            functions: W::FUNCTIONS,
            fits: W::fits,
            other_functions: W::OTHER_FUNCTIONS,
            usual: W::usual_in,
            level: W::level,
            copy: W::reading_of_copy,
            open: typed::<W>,
        }
    }

    /// Returns true if schism itself can make the calls of the workload.
    pub fn is_driven(&self) -> bool {
        self.workload.is_some_and(|asked| asked.driven.is_driven())
    }

    /// Returns true if a history of this shape may be of this kind. A history shows too little to contradict a kind that has its
    /// functions if it has only reads, or if it has no transactions and no read returned a value.
    pub(crate) fn may_be(&self, shape: &Shape) -> bool {
        let shows_little = shape.only_reads() || shape.reads_nothing() && !shape.has("txn");
        match shape.shown() {
            Some(name) => name == self.name,
            None => self.has_functions(shape) && ((self.fits)(shape) || shows_little),
        }
    }

    fn has_functions(&self, shape: &Shape) -> bool {
        shape.is_among(&[self.functions, self.other_functions].concat())
    }

    /// Checks the history in a file, in any format.
    pub fn judge(&'static self, path: &Path, ask: &Ask) -> Result<Judged, Failure> {
        let (history, report) = headroom::guarded(|| {
            let history = self.open(path, &ask.reading)?;
            history.judge(ask).map(|report| (history, report))
        })?;
        Ok(self.judged(history, report))
    }

    fn judged(&'static self, history: Box<dyn DynHistory>, report: Report) -> Judged {
        Judged {
            report,
            told: history.told().to_vec(),
            subject: self,
            history,
        }
    }

    /// Reads the history in a file, in any format.
    pub fn open(&self, path: &Path, how: &Reading) -> Opening {
        if how.total.is_some() && self.name != <workloads::Banks as Workload>::NAME {
            return Err(Failure::usage("--total is for the history of a bank"));
        }
        self.opened(From::File(path), how)
    }

    fn opened(&self, from: From<'_>, how: &Reading) -> Opening {
        match (self.kept, self.model) {
            (Some(kept), model) => typed::declared(from, how, kept, model),
            (None, Some(model)) => model.open(from, how),
            (None, None) => (self.open)(from, how),
        }
    }

    /// Returns the flag and its value with which `schism check` judges a file in the same way. Calls that only a user's checker
    /// understands have none.
    pub fn selector(&self) -> Option<[&str; 2]> {
        match self.kept {
            Some(_) => Some(["--model", self.kept_model()?.to_str()?]),
            None if std::ptr::eq(self, &checker::ANY_CALLS) => None,
            None => Some([self.option, self.name]),
        }
    }

    /// Returns the copy of the model that the run of a declared workload has kept.
    pub fn kept_model(&self) -> Option<&Path> {
        self.kept?.model.as_deref()
    }

    /// Returns the workload with that copy as its judge. This executes a file of the run's folder.
    pub fn with_kept_model(&'static self) -> Result<&'static Self, Failure> {
        let Some(path) = self.kept_model().filter(|_| self.model.is_none()) else {
            return Ok(self);
        };
        let model = Some(&*Box::leak(Box::new(OwnModel::load(path)?)));
        Ok(Box::leak(Box::new(Self { model, ..*self })))
    }

    /// Returns two lists of checkers: those for the expected level, and those that apply to every run.
    pub fn checkers(&self, expect: &'static str) -> Result<(Vec<About>, Vec<About>), Failure> {
        let reading = Reading::default();
        self.opened(From::Nothing, &reading)?.checkers(&Ask {
            expect,
            reading,
            circumstances: RunRecord::default(),
            budget: Budget::default(),
        })
    }

    /// Returns the settings for reading a history after it was copied to the format `to`. With these settings, the copy means the
    /// same as the original.
    pub fn reading(&self, assumed: Assumed, to: Notation) -> Reading {
        let to = match to {
            Notation::Edn => Format::Edn,
            Notation::Journal => Format::Journal,
        };
        (self.copy)(&assumed, to)
    }

    /// Returns the consistency level with this name. Without a name, returns the default level for this file.
    pub fn expectation_of(&self, path: &Path, name: Option<&str>) -> Result<&'static str, Failure> {
        let usual = match name {
            Some(_) => None,
            None => (self.usual)(path)?,
        };
        usual.map_or_else(|| self.expectation(name), Ok)
    }

    /// Returns the consistency level with this name. Without a name, returns the default level.
    pub fn expectation(&self, name: Option<&str>) -> Result<&'static str, Failure> {
        let all = (self.expects)();
        let Some(name) = name else {
            return Ok(all[0]);
        };
        // Jepsen's users write levels as keywords.
        let name = name.strip_prefix(':').unwrap_or(name);
        let found = all.iter().copied().find(|e| *e == name);
        found.or_else(|| (self.level)(name)).ok_or_else(|| {
            Failure::usage(format!(
                "{} has no level {name:?}{}\navailable: {}",
                self.name,
                hint(name, &all),
                all.join(", ")
            ))
        })
    }
}

const COMMAND: DynWorkload = {
    let mut subject = DynWorkload::of::<::clients::command::Commands>();
    if let Some(asked) = &mut subject.workload {
        asked.driven = &::clients::command::Starter;
    }
    subject
};

macro_rules! subjects {
    ($($workload:ident),*) => { vec![$(DynWorkload::of::<workloads::$workload>()),*] };
}

/// Workloads from other crates.
static OTHERS: OnceLock<Vec<DynWorkload>> = OnceLock::new();

/// Adds workloads from other crates. Call it once, before anything else.
pub fn add(others: Vec<DynWorkload>) {
    // A second call has no effect.
    let _ = OTHERS.set(others);
}

/// Returns all workloads, in the order of [`workloads::every_workload!`], and then `command`.
pub fn workloads() -> &'static [DynWorkload] {
    static ALL: OnceLock<Vec<DynWorkload>> = OnceLock::new();
    ALL.get_or_init(|| {
        let mut all = workloads::every_workload!(subjects);
        all.push(COMMAND);
        all.extend(OTHERS.get().into_iter().flatten().copied());
        all
    })
}

/// Returns all levels of a workload. The list is `'static`, because configuration errors keep a
/// reference to it.
pub fn expectations(subject: &DynWorkload) -> &'static [&'static str] {
    static ALL: OnceLock<Vec<(&'static str, Vec<&'static str>)>> = OnceLock::new();
    let all = ALL.get_or_init(|| {
        let each = workloads().iter();
        each.map(|subject| (subject.name, (subject.expects)()))
            .collect()
    });
    let own = all.iter().find(|(name, _)| *name == subject.name);
    own.map_or_else(|| &*(subject.expects)().leak(), |(_, expects)| expects)
}

/// Returns the names of the built-in workloads that can be run.
pub fn driven() -> &'static [&'static str] {
    static NAMES: OnceLock<Vec<&'static str>> = OnceLock::new();
    NAMES.get_or_init(|| {
        let driven = workloads().iter().filter(|s| s.is_driven());
        driven.map(|s| s.name).collect()
    })
}

/// Returns the same names, and those that adapters have declared.
pub fn runnable() -> &'static [&'static str] {
    static NAMES: Mutex<&[&str]> = Mutex::new(&[]);
    let mut declared = Vec::from_iter(declared::all().into_iter().map(|it| it.name));
    declared.sort_unstable();
    declared.dedup();
    let (all, mut names) = ([driven(), &declared].concat(), NAMES.lock());
    if **names != all {
        *names = all.leak();
    }
    *names
}

/// Returns everything that can be checked: the workloads, then the models.
pub fn all() -> impl Iterator<Item = &'static DynWorkload> {
    workloads().iter().chain(&MODELS)
}

/// Finds the workload with this name or alias.
pub fn named(name: &str) -> Result<&'static DynWorkload, Failure> {
    let found = workloads()
        .iter()
        .find(|s| s.name == name || s.also.contains(&name));
    let found = found.or_else(|| declared::all().into_iter().find(|it| it.name == name));
    found.ok_or_else(|| {
        let names = names();
        Failure::usage(format!(
            "no workload {name:?}{}\n{}\n{HOW_TO_DECLARE}",
            hint(name, &names),
            list_of_workloads()
        ))
    })
}

/// Finds the workload whose history is in this folder of a run. The model of a declared one is not started, and judges nothing.
pub fn recorded(folder: &Path, name: &str) -> Result<&'static DynWorkload, Failure> {
    kept::subject(folder, name)?.map_or_else(|| named(name), Ok)
}

/// Lists the values of `--workload`, one per line.
pub fn list_of_workloads() -> String {
    let lines = workloads().iter();
    let lines: String = lines
        .map(|s| format!("\n  {:<13} {}", s.name, s.about))
        .collect();
    format!("workloads:{lines}")
}

/// Lists the values of `--model`, one per line.
pub fn list_of_models() -> String {
    let more = [
        ("auto", "detected from the file"),
        (
            "./FILE",
            "your own program; create one with `schism new NAME --model python`",
        ),
    ];
    let lines = more.iter().chain(&NAMES);
    let lines: String = lines
        .map(|(name, about)| format!("\n  {name:<18} {about}"))
        .collect();
    format!("models:{lines}")
}

fn names() -> Vec<&'static str> {
    workloads().iter().map(|s| s.name).collect()
}

/// Finds the subject that checks a model. Registers are checked by the workload `register`, and all other models by a general
/// search for a valid order of calls.
pub fn of_model(name: &str) -> Result<&'static DynWorkload, Failure> {
    if ["register", "cas-register"].contains(&name) {
        static REGISTER: DynWorkload = DynWorkload {
            option: "--model",
            open: as_model::<workloads::Registers>,
            ..DynWorkload::of::<workloads::Registers>()
        };
        return Ok(&REGISTER);
    }
    if own::is_meant_by(name) {
        return own::subject(name);
    }
    MODELS.iter().find(|m| m.name == name).ok_or_else(|| {
        let names = NAMES.map(|(name, _)| name);
        Failure::usage(format!(
            "no model {name:?}{}\n{}",
            hint(name, &names),
            list_of_models()
        ))
    })
}

/// Checks the history of a run with the run's own settings. The check uses its own thread pool, which ends when this function
/// returns. The threads must end because `repro` starts further runs in this process, and only a single-threaded process can
/// enter the network namespace of a lab (a local test cluster).
///
/// `dir` is the folder of the run, and `own` that of the history. They differ for the further workloads of a run.
pub fn run(dir: &Path, own: &Path, circumstances: RunRecord) -> Result<Judged, Failure> {
    let helpers = rayon::ThreadPoolBuilder::new()
        .thread_name(|n| format!("schism-check-{n}"))
        .build()
        .map_err(|e| Failure::infrastructure(format!("cannot start threads: {e}")))?;
    helpers.install(|| run_here(dir, own, circumstances))
}

fn run_here(dir: &Path, own: &Path, mut circumstances: RunRecord) -> Result<Judged, Failure> {
    circumstances.crashes = crashes::Tally::read(dir);
    circumstances.stored_proofs = record::proofs(dir);
    circumstances.answer = checker::of_run(dir, own, &circumstances)?;
    let subject = kept::for_run(own, &circumstances)?;
    let expect = subject.expectation(Some(&circumstances.meta.expectation))?;
    let ask = Ask {
        expect,
        reading: Reading::default(),
        circumstances,
        budget: Budget::default(),
    };
    let path = record::journal(own);
    if let Some(asked) = subject.workload.filter(|_| !path.ends_with(HISTORY))
        && let Some((history, report)) = headroom::guarded(|| (asked.long)(&path, &ask))?
    {
        return Ok(subject.judged(history, report));
    }
    drop(ask.circumstances.windowed_result.take());
    subject.judge(&path, &ask)
}

/// Detects the kind of a history file from its functions and values. Also returns a note that explains the choice.
pub fn recognize(path: &Path) -> Result<(&'static DynWorkload, String), Failure> {
    let shape = Shape::of(path)?;
    let at = path.display();
    let fits = |s: &&'static DynWorkload| s.has_functions(&shape) && (s.fits)(&shape);
    let mut fitting: Vec<&'static DynWorkload> = match shape.shown() {
        Some(name) => all().filter(|s| s.name == name).collect(),
        None => workloads().iter().filter(fits).collect(),
    };
    if fitting.is_empty() {
        fitting.extend(MODELS.iter().filter(fits));
    }
    if fitting.is_empty() {
        let most = shape.of_most_reads();
        let fits = |s: &&DynWorkload| s.has_functions(&most) && (s.fits)(&most);
        fitting.extend(workloads().iter().filter(fits));
    }
    match fitting[..] {
        [] if shape.asks_nothing() => Err(Failure::usage(format!(
            "{at}: the file contains no client operations"
        ))),
        [one] => Ok((
            one,
            format!("{at}: detected {}: {}", one.name, inert(&shape.why(), 500)),
        )),
        [] => Err(Failure::usage(format!(
            "{at}: no known workload has {}; choose one with --workload: {}",
            inert(&shape.why(), 500),
            names().join(", ")
        ))),
        _ => {
            let names: Vec<&str> = fitting.iter().map(|s| s.name).collect();
            Err(Failure::usage(format!(
                "{at}: {} could be {}; choose one with --workload",
                inert(&shape.why(), 500),
                names.join(" or ")
            )))
        }
    }
}

fn hint(name: &str, names: &[&str]) -> String {
    let near = names
        .iter()
        .map(|known| (strsim::damerau_levenshtein(name, known), known))
        .filter(|(distance, _)| *distance <= 3)
        .min();
    near.map_or_else(String::new, |(_, known)| format!("; did you mean {known}?"))
}
