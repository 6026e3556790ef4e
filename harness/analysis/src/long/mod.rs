//! Checks a run whose journal is too large for the memory.
//!
//! A [sieve](checkers::sieve) has usually seen all calls while the run went on; if not, it reads the journal first. Then one pass over
//! the journal counts all calls for the report, and keeps those that the checkers and the report need.

mod survey;

use std::{io::BufRead, path::Path};

use checkers::{
    Cause, Check, Checker, Classifier, Verdict, cap::Service, durability::Durability,
    sieve::WindowedCheck,
};
use clients::windowed::{checkers, sifting};
use exit::Failure;
use history::{Codec, History, Key, Listener, Nodes, journal};
use reports::{Overview, Summary, across::Brief};
use workloads::{
    Workload,
    reading::{self, Read},
};

use self::survey::Survey;
use super::{Ask, judge::bound::run_each};

/// The file beside the journal that says that a run was checked in stretches. It holds the speed of the run, so that the list of runs
/// need not read the journal again.
const SPEED: &str = "speed.json";

/// Returns the speed of a run if the run was checked in stretches. The speed is `None` if no call succeeded.
pub fn speed(dir: &Path) -> Option<Option<Brief>> {
    serde_json::from_slice(&std::fs::read(dir.join(SPEED)).ok()?).ok()
}

fn save_speed(dir: &Path, speed: Option<&Brief>) {
    // Without the file, later commands only take longer.
    let _ = files::write(&dir.join(SPEED), |out| {
        Ok(serde_json::to_writer(out, &speed)?)
    });
}

/// What is known about all calls of a long run, of which its history has only some.
pub struct Long {
    /// The verdicts of the workload's checkers.
    pub(super) checks: Vec<Check>,
    pub(super) summary: Summary,
    pub(super) service: Service,
    /// The number of keys, and those that got no final read.
    pub(super) keys: (usize, Vec<Key>),
    /// The number of calls that count as served.
    pub(super) served: u64,
    /// The number of calls that the system should have served, and has not.
    pub(super) missed: u64,

    /// What a reader must know about the limits of the check.
    pub(super) warning: Cause,
}

/// The results of the pass over a long run, besides the calls that were kept.
pub(crate) struct Surveyed<O: Codec> {
    pub(super) long: Long,
    /// What is owed to the final reads.
    pub(super) durability: Option<Durability<O>>,
}

/// The calls that were kept of a long run, and the facts about all calls. `None` if the run must be checked as a whole.
type Kept<O> = Option<(Read<O>, Surveyed<O>)>;

/// Reads the journal of a long run.
pub(super) fn read<W: Workload>(
    path: &Path,
    ask: &Ask,
    classifier: Classifier<W::Op>,
) -> Result<Kept<W::Op>, Failure> {
    match sifting::<W>(ask.expect, Nodes::new(&ask.circumstances.meta.nodes)) {
        Some(fresh) => survey(
            path,
            ask,
            classifier,
            fresh,
            checkers::<W>,
            W::durability(ask.expect),
        ),
        None => Ok(None),
    }
}

type Checkers<O> = fn(&History<O>, &str) -> Vec<Box<dyn Checker<O>>>;

fn survey<O: Codec>(
    path: &Path,
    ask: &Ask,
    classifier: Classifier<O>,
    mut sifting: WindowedCheck<O>,
    checkers: Checkers<O>,
    durability: Option<Durability<O>>,
) -> Result<Kept<O>, Failure> {
    let circumstances = &ask.circumstances;
    let dir = path.parent().unwrap_or(path);
    let nodes = Nodes::new(&circumstances.meta.nodes);
    let is_judged = circumstances.judged.is_some();
    if !is_judged {
        match circumstances
            .windowed_result
            .take()
            .and_then(|any| any.downcast().ok())
        {
            Some(of_the_run) => sifting = *of_the_run,
            None => _ = flow(path, &nodes, &mut sifting)?,
        }
        sifting.close();
    }
    if sifting.gave_up().is_some() || is_judged && speed(dir).is_none() {
        return Ok(None);
    }
    let mut survey = Survey::new(
        circumstances,
        &nodes,
        classifier,
        (!is_judged).then_some(&mut sifting),
        durability,
    );
    let (nodes, told) = flow(path, &nodes, &mut survey)?;
    let found = survey.finish(&nodes);
    let checkers = if is_judged {
        Vec::new()
    } else {
        checkers(&found.picked, ask.expect)
    };
    let mut checks = Vec::new();
    for check in run_each(&checkers, &found.picked, ask.budget) {
        let verdict = sifting.conclude(check.verdict);
        checks.push(Check { verdict, ..check });
    }
    if !is_judged {
        save_speed(dir, found.speed.as_ref());
    }
    let long = Long {
        checks,
        warning: warning(sifting.blind_spot()),
        summary: found.summary,
        service: found.service,
        keys: found.keys,
        served: found.served,
        missed: found.missed,
    };
    Ok(Some((
        Read {
            history: found.kept,
            told,
            ..Read::nothing()
        },
        Surveyed {
            long,
            durability: found.durability,
        },
    )))
}

/// Passes all calls of a journal to a listener. Returns the names of the nodes, and notes on how the journal was read.
fn flow<O: Codec>(
    path: &Path,
    nodes: &Nodes,
    listener: &mut dyn Listener<O>,
) -> Result<(Nodes, Vec<reading::Note>), Failure> {
    let text: Box<dyn BufRead> = match reading::open(path)? {
        Some(text) => Box::new(text),
        None => Box::new(std::io::empty()),
    };
    let journal =
        journal::flow(text, nodes, listener).map_err(|error| reading::fault(path, error))?;
    Ok((
        journal.history.nodes().clone(),
        journal.torn.map(reading::torn).into_iter().collect(),
    ))
}

fn warning(blind_spot: Option<String>) -> Cause {
    let mut text = match blind_spot {
        Some(blind) => {
            format!("This run is long, so it was checked in windows. That misses {blind}.")
        }
        None => "This run is long, so it was checked in windows, which gives the same verdict."
            .to_owned(),
    };
    text.push_str(" There may be more violations than the findings count. Medians and percentiles come from a sample, and so does the comparison of the nodes' final reads if they are many.");
    Cause {
        code: Overview::WARNING.to_owned(),
        text,
        remedy: "nothing to do; to check a run as a whole, raise run.long_after, which takes more memory".to_owned(),
    }
}

/// Corrects the evidence of `coverage` and `stats`, which have seen only some calls.
pub(super) fn recount(coverage: &mut Verdict, stats: &mut Verdict, summary: &Summary) {
    if let Verdict::Pass(evidence) = coverage {
        evidence.counts.clear();
    }
    let never = summary
        .stats()
        .calls
        .iter()
        .filter(|calls| calls.counts.ok == 0);
    let never: Vec<String> = never
        .map(|calls| {
            format!(
                "{} ({} fail, {} info)",
                calls.f, calls.counts.fail, calls.counts.info
            )
        })
        .collect();
    if let (Verdict::Unknown(cause), false) = (&mut *stats, never.is_empty()) {
        cause.text = format!("no successful operations of: {}", never.join(", "));
    }
    if let Verdict::Pass(evidence) = stats {
        let counts = summary.stats().calls.iter().flat_map(|calls| {
            reports::OutcomeKind::ALL.map(|outcome| {
                (
                    format!("{} {}", calls.f, outcome.word()),
                    calls.counts.of(outcome),
                )
            })
        });
        evidence.counts = counts.collect();
    }
}
