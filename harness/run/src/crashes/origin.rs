//! A recording with the calls and the faults that belong to it.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use agent::crashes::{Recording, State, Ways};
use history::{Nanos, fault::FaultEvent};
use nemesis::Kind;
use serde::Deserialize;

use super::{
    crash::{self, Crash, DOWN, Fault, Stage},
    queue::Class,
};

/// Where states come from: the first recording, or that of a recovery.
pub(super) struct Origin {
    pub(super) recording: Recording,
    /// The node of each directory, and what goes before the names of its files.
    pub(super) places: Vec<(String, String)>,
    /// The instant from which the times of the calls and faults count.
    pub(super) zero: Instant,
    pub(super) journal: Vec<u8>,
    pub(super) faults: Vec<FaultEvent>,
    /// The crash whose recovery this is.
    pub(super) after: Option<Crash>,
    /// The state that it has left.
    pub(super) parent: Option<Task>,
    /// The time from which the cluster was ready for the workload.
    pub(super) ready: Nanos,
    /// The stage before that time. `None` if no crash may fall there.
    pub(super) early: Option<Stage>,
}

/// A state to try.
#[derive(Clone)]
pub(super) struct Task {
    pub(super) origin: Arc<Origin>,
    pub(super) state: State,
    /// Whether it was put off before.
    pub(super) is_due: bool,
}

impl Origin {
    pub(super) fn time(&self, instant: Instant) -> Nanos {
        Nanos(instant.saturating_duration_since(self.zero).as_nanos() as u64)
    }

    pub(super) fn stage(&self, state: &State) -> Option<Stage> {
        match self.time(state.at) < self.ready {
            true => self.early,
            false => Some(Stage::Working),
        }
    }

    /// Returns the times of the events of these types, in their order.
    fn events(&self, types: &[&str]) -> Vec<Nanos> {
        #[derive(Deserialize)]
        struct Line {
            time: Nanos,
            r#type: String,
        }
        let lines = serde_json::Deserializer::from_slice(&self.journal).into_iter::<Line>();
        lines
            .map_while(Result::ok)
            .filter(|it| types.contains(&it.r#type.as_str()))
            .map(|it| it.time)
            .collect()
    }

    /// Returns the states, each with its class, and whether `time` was enough for only a sample.
    pub(super) fn tasks(
        self: &Arc<Self>,
        mut ways: Ways,
        time: Duration,
    ) -> (Vec<(Class, Task)>, bool) {
        ways.again = self.after.is_none();
        // An installer makes thousands of operations, whose states would take minutes to count.
        ways.since = (self.early.is_none()).then(|| self.zero + Duration::from_nanos(self.ready.0));
        let [answers, begun, ended] =
            [&["ok"][..], &["invoke"], &["ok", "fail", "info"]].map(|it| self.events(it));
        let task = |mut state: State| {
            let stage = self.stage(&state)?;
            let answered = |until| answers.partition_point(|at| *at <= self.time(until));
            let is_promised = state
                .oldest_lost
                .is_some_and(|lost| answered(lost) < answered(state.at));
            // The first recording has that state.
            if self.after.is_some() && state.is_initial && !is_promised {
                return None;
            }
            // A recovery may build on what it has found in the cache. It was put there in the millisecond before the start.
            let crashed = self.after.as_ref().map(|crash| crash.at.0 + DOWN);
            let is_inherited = state
                .oldest_lost
                .is_some_and(|lost| Some(self.time(lost).0) <= crashed);
            state.twin.take_if(|twin| self.stage(twin) != Some(stage));
            // A server that writes while no call is open may have answered too soon. One that swaps files has its data in two places.
            let [begun, ended] =
                [&begun, &ended].map(|all| all.partition_point(|at| *at <= self.time(state.at)));
            let kill = state.twin.as_deref().unwrap_or(&state);
            let delicate = kill
                .moment
                .as_deref()
                .filter(|moment| match moment.split(' ').next() {
                    _ if kill.loses_power || stage != Stage::Working || self.after.is_some() => {
                        false
                    }
                    Some("write") => begun == ended && state.twin.is_none(),
                    op => matches!(op, Some("rename" | "remove" | "truncate")),
                });
            let class = Class {
                name: format!(
                    "{} {stage:?} {is_promised} {is_inherited} {delicate:?}",
                    state.class
                ),
                is_second: self.after.is_some(),
                is_early: stage != Stage::Working,
                is_sought: false,
                rank: match (is_promised, state.loses_power, self.after.is_some()) {
                    _ if stage != Stage::Working => 5,
                    _ if delicate.is_some() => 0,
                    (true, ..) if is_inherited => 0,
                    (true, _, false) => 1,
                    (_, true, false) if state.is_torn() => 1,
                    (_, false, false) | (true, ..) => 2,
                    (false, _, false) => 3,
                    (false, _, true) => 4,
                },
            };
            let (origin, is_due) = (Arc::clone(self), false);
            Some((
                class,
                Task {
                    origin,
                    state,
                    is_due,
                },
            ))
        };
        let (states, is_sample) = self.recording.states_within(ways, time);
        (states.into_iter().filter_map(task).collect(), is_sample)
    }

    /// Returns the crash that leaves a state.
    pub(super) fn crash(&self, state: &State, stage: Stage, nodes: &[String]) -> Crash {
        let at = self.time(state.at);
        let (before, taken) = self.recording.describe(state);
        let when = match before {
            Some((dir, operation)) if nodes.len() > 1 => {
                format!("before {operation} on {}", self.places[dir].0)
            }
            Some((_, operation)) => format!("before {operation}"),
            None => "after the last file operation".to_owned(),
        };
        let (kind, words) = match state.loses_power {
            true => (Kind::LoseUnsynced, "power loss of"),
            false => (Kind::Kill, "kill -9"),
        };
        let lines = self.places.iter().zip(taken);
        let node_reports = lines.flat_map(|((node, dir), lines)| {
            lines
                .into_iter()
                .map(move |line| (node.clone(), format!("{dir}{line}")))
        });
        let mut faults = crash::until(&self.faults, at);
        let (mut facts, taken) = (
            history::fault::Facts::default(),
            self.recording.taken(state),
        );
        facts.moment = state
            .moment
            .as_deref()
            .filter(|_| taken.moments.is_empty())
            .map(Into::into);
        (facts.torn, facts.takes) = (taken.is_torn, taken.moments);
        let fault = Fault {
            kind,
            facts,
            what: format!("{words} {} {when}", nodes.join(" ")),
            nodes: nodes.to_vec(),
            node_reports: node_reports.collect(),
            verified: (
                true,
                "the data directories were built from the recording".to_owned(),
            ),
            times: [at, at, Nanos(at.0 + DOWN)],
        };
        fault.add_to(&mut faults);
        let number = self.after.as_ref().map_or(1, |earlier| earlier.number + 1);
        Crash {
            at,
            stage,
            number,
            faults,
        }
    }
}
