//! Defines the trait for workloads. A workload asks a question about a system, such as "is money ever lost?". It consists of the
//! calls that clients make, and the checkers that judge the answers.

use std::{fmt, path::Path, sync::Arc, time::Duration};

use checkers::{
    AtWork, Checker, convergence::Holds, durability::Durability, linear::Judge,
    online::OnlineChecker, sieve::WindowedChecker,
};
use generator::{Boxed, Seed};
use history::{
    Codec, History, Operation,
    foreign::{Format, Imported},
};
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    Error, Reads, levels,
    reading::{self, Assumed, Note, Reading, Text},
    shape::Shape,
};

/// A call of a workload's operation.
pub type CallOf<W> = <<W as Workload>::Op as Operation>::Call;

/// The checkers for one property of a system, or the reason why there are none.
pub type Checks<O> = Result<Vec<Box<dyn Checker<O>>>, Error>;

/// A function that makes a linearizability checker. Besides finding violations, the checker can prove that a history is
/// linearizable.
pub type MakesJudge<O> = fn(&Assumed) -> Box<dyn Judge<O>>;

/// The name of the property that a [`Workload::JUDGE`] checks.
pub const LINEARIZABLE: &str = "linearizable";

/// A question about a system, with the calls and checkers that answer it. Each workload is a marker type in its own file.
pub trait Workload: Send + Sync + 'static {
    /// The operation whose calls ask the question.
    type Op: Codec;
    /// The settings under `workloads.NAME` in a configuration.
    type Settings: Settings;

    /// The name of the workload, such as `bank`.
    const NAME: &'static str;
    /// Other names of the workload.
    const ALSO: &'static [&'static str] = &[];
    /// The property that is judged, in one line.
    const ABOUT: &'static str;
    /// The question in the words of a user who does not know the theory.
    const ASKS: &'static str;
    /// The consequence of a violation for the owner of the data.
    const HARM: &'static str;
    /// The names of the functions that the calls use, such as `read` and `write`.
    const FUNCTIONS: &'static [&'static str];
    /// The names that other tools use for the same functions.
    const OTHER_FUNCTIONS: &'static [&'static str] = &[];
    /// The checker that decides whether a history is linearizable, if a system can promise this for the workload.
    const JUDGE: Option<MakesJudge<Self::Op>> = None;
    /// The names of the numeric settings that `schism shrink` lowers.
    const SMALLER: &'static [&'static str] = &[];
    /// Whether the final calls, which follow the healing of all faults, must read every key again. If not, any read is enough.
    const READS_BACK: bool = true;
    /// Whether any client can make any call, and holds nothing between calls. Spare clients then keep asking a node whose own all wait.
    const ANY_CLIENT: bool = false;
    /// The properties that can be checked only after the run has finished. Their checkers treat the newest reads as the final
    /// reads. During the run, they would therefore report a violation for a replica that is merely lagging.
    const ONLY_AT_THE_END: &'static [&'static str] = &[];
    /// The properties that can be checked only if the system has no other clients. Beside other workloads, the default takes their place.
    const ONLY_ALONE: &'static [&'static str] = &[];
    /// A function that finds the periods of background work in a history, if the system does such work. A run with faults passes
    /// only if a fault hit one of these periods.
    const AT_WORK: Option<AtWork<Self::Op>> = None;
    /// A function that returns the state that a read has shown. If the workload has one, its final reads are sent to every node, and
    /// the answers of the nodes must agree.
    const HOLDS: Option<Holds<Self::Op>> = None;

    /// Returns the properties that a system may promise. The first one is the default.
    fn expects() -> Vec<&'static str>;

    /// Returns the property that another tool calls `name`. By default, these are Elle's names of isolation levels.
    fn level(name: &str) -> Option<&'static str> {
        levels::synonym(name).filter(|level| Self::expects().contains(level))
    }

    /// Returns whether a call reads the state of the system.
    fn is_read(call: &CallOf<Self>) -> bool;

    /// Returns whether a call can change the state of the system. A run proves nothing unless at least one of these calls
    /// succeeded. By default, every call can change the state.
    fn changes(_call: &CallOf<Self>) -> bool {
        true
    }

    /// Returns whether a successful call reveals some of the system's state, even if it is not a read.
    fn shows(call: &CallOf<Self>) -> bool {
        Self::is_read(call)
    }

    /// Returns the checkers for one of the properties in [`expects`](Self::expects). If the workload has a
    /// [`JUDGE`](Self::JUDGE), [`LINEARIZABLE`] is never passed to this function.
    fn checkers(history: &History<Self::Op>, assumed: &Assumed, expect: &str) -> Checks<Self::Op>;

    /// Returns the check that the final reads of a run show every acknowledged write, or `None` if the checkers for this property
    /// demand that themselves.
    fn durability(_expect: &str) -> Option<Durability<Self::Op>> {
        None
    }

    /// Returns checkers for what the definition of a property allows, but no system means to do. They judge runs, and no histories of
    /// other tools.
    fn checkers_of_runs(_expect: &str) -> Vec<Box<dyn Checker<Self::Op>>> {
        Vec::new()
    }

    /// Returns the sieve with which a long run is checked for this property, in little memory. Without one, all calls of a run must
    /// fit into memory.
    fn sieve(_expect: &str) -> Option<WindowedChecker<Self::Op>> {
        None
    }

    /// Returns the codes of the findings that take the newest reads for the final ones, if this property is expected. They prove
    /// nothing about a run that did not finish its final reads.
    fn needs_final_reads(_expect: &str) -> &'static [&'static str] {
        &[]
    }

    /// Returns whether a history file from another tool belongs to this workload. The caller has already checked that all functions
    /// in the file are among [`FUNCTIONS`](Self::FUNCTIONS).
    fn fits(_shape: &Shape) -> bool {
        true
    }

    /// Returns the property to check by default in a file of this shape. `None` means the first of [`expects`](Self::expects).
    fn usual(_shape: &Shape) -> Option<&'static str> {
        None
    }

    /// Returns the property to check by default in this file. Override it if the shape of the file is not enough to tell.
    fn usual_in(path: &Path) -> Result<Option<&'static str>, Error> {
        Ok(Self::usual(&Shape::of_head(path)?))
    }

    /// Returns how to read a copy of a history in the format `to`, so that the copy means the same as the original.
    fn reading_of_copy(_assumed: &Assumed, _to: Format) -> Reading {
        Reading::default()
    }

    /// Converts the ops that another tool recorded into calls. Also returns notes for the user on how the file was interpreted.
    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Self::Op>, Vec<Note>), Error> {
        reading::others(text, how)
    }

    /// Adjusts an excerpt of a history, if necessary, so that the excerpt shows the violation without the rest of the history. Also
    /// returns a description of the change for the user.
    fn alone(
        _whole: &History<Self::Op>,
        part: History<Self::Op>,
        _assumed: &Assumed,
    ) -> (History<Self::Op>, Option<String>) {
        (part, None)
    }

    /// Returns how long the final calls may wait for work that the system has not finished. This duration is added to the time
    /// limit of the final calls.
    fn waits_at_the_end(_conditions: &Conditions) -> Duration {
        Duration::ZERO
    }

    /// Returns the calls to make against a running system, or `None` if the workload only judges recorded histories.
    fn load(settings: &Self::Settings, conditions: &Conditions) -> Option<Load<Self::Op>> {
        Self::load_with(settings, conditions, Reads::default())
    }

    /// Returns the calls with this share of reads, or `None` if the workload has no such share. A workload that has one implements
    /// this function in place of [`load`](Self::load).
    fn load_with(
        _settings: &Self::Settings,
        _conditions: &Conditions,
        _reads: Reads,
    ) -> Option<Load<Self::Op>> {
        None
    }
}

/// The settings of a workload in a configuration: a struct with `#[serde(default, deny_unknown_fields)]`.
pub trait Settings:
    Default + Clone + fmt::Debug + Serialize + DeserializeOwned + Send + Sync + 'static
{
    /// The name and description of each setting, for the manual.
    const KEYS: &'static [(&'static str, &'static str)];

    /// Returns the name of a setting whose value makes no sense, and the reason.
    fn wrong(&self) -> Option<(&'static str, String)> {
        None
    }
}

/// The largest number of keys. A limit is needed because every client reads all keys at the end.
pub(crate) const KEYS: u32 = 100_000;

/// Checks that none of these settings is zero, and that `keys` is at most `KEYS`. Returns the name of an invalid setting, and the
/// reason.
pub(crate) fn zero(settings: &[(&'static str, u32)]) -> Option<(&'static str, String)> {
    if let Some((name, _)) = settings.iter().find(|(_, value)| *value == 0) {
        return Some((name, "it must be at least 1".to_owned()));
    }
    let (name, _) = settings
        .iter()
        .find(|(name, n)| *name == "keys" && *n > KEYS)?;
    Some((
        name,
        format!("it must be at most {KEYS}, because every key is read at the end"),
    ))
}

/// The settings of a workload that has none.
impl Settings for () {
    const KEYS: &'static [(&'static str, &'static str)] = &[];
}

/// The properties of a run that the calls of a workload depend on.
#[derive(Debug, Clone)]
pub struct Conditions {
    /// The source of all random choices.
    pub seed: Seed,
    /// The number of clients.
    pub clients: usize,
    /// The functions that the target does not have.
    pub lacks: Lacks,
    /// The longest time that the system may take to recover once all faults are healed.
    pub settle: Duration,
}

/// Functions of a workload that a target does not have, such as `cas`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Lacks(Arc<[(String, Option<String>)]>);

impl Lacks {
    /// Creates the set from the names of the missing functions.
    pub fn these<S: Into<String>>(names: impl IntoIterator<Item = S>) -> Self {
        Self(names.into_iter().map(|it| (it.into(), None)).collect())
    }
    /// Adds something that a user may not expect to be missing, with the reason. A run names these. It may also be a feature that
    /// the workload does not use.
    #[must_use]
    pub fn and(&self, name: &str, why: impl Into<String>) -> Self {
        let new = (name.to_owned(), Some(why.into()));
        Self(self.0.iter().cloned().chain([new]).collect())
    }
    /// Returns what [`and`](Self::and) has added.
    pub fn explained(&self) -> impl Iterator<Item = (&str, &str)> {
        (self.0.iter()).filter_map(|(name, why)| Some((name.as_str(), why.as_deref()?)))
    }
    /// Returns whether the target has this function.
    pub fn has(&self, function: &str) -> bool {
        !self.0.iter().any(|missing| missing.0 == function)
    }
}

/// The calls of a run.
pub struct Load<O: Operation> {
    /// An endless stream of calls without pauses. The caller applies the rate and the time limit.
    pub calls: Boxed<O>,
    /// The final calls, which are made after all faults are healed. This generator is finite, and starts only after `calls` has
    /// ended. Its calls read everything that was written, and include at least one read by each client.
    pub last: Boxed<O>,
    /// A checker that judges while the run continues.
    pub watch: Option<Box<dyn OnlineChecker<O>>>,
}
