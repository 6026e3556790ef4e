//! A crash, as a trial needs to know it and as the folder of a run keeps it.

use history::{
    Nanos,
    fault::{Facts, FaultEvent, FaultId, FaultStep, NodeOutput},
};
use nemesis::Kind;
use serde::{Deserialize, Serialize};

/// The time from a crash to the start of the servers, in the record of a trial.
pub(super) const DOWN: u64 = 1_000_000;

/// The contents of `crash.json`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Crash {
    pub(super) at: Nanos,
    pub(super) stage: Stage,
    /// The number of crashes so far, with this one.
    pub(super) number: usize,
    /// The steps of all faults so far. The last ones are of this crash.
    pub(super) faults: Vec<FaultEvent>,
}

/// How far the cluster had come.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Stage {
    /// It was at its first start, and needs steps of an operator before it serves. Its processes only have to start.
    Unformed,
    /// It was at its first start, or was being prepared for the workload.
    Unprepared,
    /// The workload had begun.
    Working,
}

impl Crash {
    pub(super) fn loses_power(&self) -> bool {
        self.faults
            .last()
            .is_some_and(|it| it.kind == Kind::LoseUnsynced.word())
    }
}

/// A fault that is not injected by the nemesis.
pub(super) struct Fault {
    pub(super) kind: Kind,
    pub(super) what: String,
    pub(super) facts: Facts,
    pub(super) nodes: Vec<String>,
    /// What the nodes tell of it, each line with the name of its node.
    pub(super) node_reports: Vec<(String, String)>,
    /// Whether it had an effect, and the evidence.
    pub(super) verified: (bool, String),
    /// The times at which it began, was in force, and ended.
    pub(super) times: [Nanos; 3],
}

impl Fault {
    /// Adds its steps to those of the earlier faults.
    pub(super) fn add_to(self, events: &mut Vec<FaultEvent>) {
        let fault = FaultId(
            events
                .iter()
                .map(|it| it.fault.0 + 1)
                .max()
                .unwrap_or_default(),
        );
        let [began, injected, ended] = self.times;
        let step = |step, time, until| FaultEvent {
            time,
            until,
            fault,
            step,
            ok: true,
            kind: self.kind.word().to_owned(),
            what: self.what.clone(),
            nodes: self.nodes.clone(),
            ..FaultEvent::default()
        };
        let output = self
            .node_reports
            .iter()
            .cloned()
            .map(|(node, line)| NodeOutput { node, line });
        let (ok, detail) = self.verified.clone();
        events.extend([
            FaultEvent {
                facts: self.facts.clone(),
                output: output.collect(),
                ..step(FaultStep::Inject, began, injected)
            },
            FaultEvent {
                ok,
                detail,
                ..step(FaultStep::Verify, injected, injected)
            },
            step(FaultStep::Heal, ended, ended),
        ]);
    }
}

/// Returns the steps of the faults that began before a crash. The crash ends those that were in force.
pub(super) fn until(events: &[FaultEvent], at: Nanos) -> Vec<FaultEvent> {
    let has_begun = |id: FaultId| events.iter().any(|it| it.fault == id && it.time <= at);
    let begun = events.iter().filter(|it| has_begun(it.fault)).cloned();
    let ended = |event: FaultEvent| FaultEvent {
        time: event.time.min(at),
        until: event.until.min(at),
        ..event
    };
    begun.map(ended).collect()
}
