//! The checker `availability`: at least a required share of all calls succeeded. It runs only if the user names that share.
//!
//! A failed comparison, an empty queue and a lock that is held are answers, so they count as successes. The checker is sound and complete, and takes
//! O(n) time. A call that fails while a fault has hit its own link does not count, because no system could have answered it.
//! The checker is modelled on the option `--availability` of Kyle Kingsbury's Maelstrom.

use history::{Nanos, Nodes, Row, Status, Table, fault::FaultSpan};

use crate::{Classified, Finding, TableChecker, Verdict, findings::evidence, words};

/// The time that a client may need to connect again after its link is healed, in nanoseconds.
const RECONNECTING: u64 = 2_000_000_000;

/// A checker that requires a share of the calls to succeed.
#[derive(Debug, Clone, Copy)]
pub struct Available<'a> {
    /// The share, from 0 to 1.
    pub share: f64,
    /// The faults of the run.
    pub faults: &'a [FaultSpan],
}

impl Available<'_> {
    fn required(self) -> String {
        match self.share >= 1.0 {
            true => "every operation".to_owned(),
            false => format!(
                "at least {}% of the operations",
                (self.share * 1e8).round() / 1e6
            ),
        }
    }
}

impl TableChecker for Available<'_> {
    fn name(&self) -> &str {
        "availability"
    }

    fn decides(&self) -> String {
        format!("{} succeeded", self.required())
    }

    fn limits(&self) -> &'static str {
        "an operation whose answer came after its deadline counts as failed; one that failed on a bad link of the clients does not count"
    }

    fn check(&self, calls: &Classified<'_>) -> Verdict {
        let table = calls.table;
        let served = table.rows().filter(|row| Self::is_served(row.outcome));
        let missed = table
            .rows()
            .filter(|row| Self::is_missed(row, table.nodes(), self.faults));
        self.judge(table, served.count() as u64, missed.count() as u64)
    }
}

impl Available<'_> {
    /// Returns whether the system has answered, with a result or with a "no" that follows from its data.
    pub fn is_served(outcome: Status<'_>) -> bool {
        match outcome {
            Status::Ok => true,
            Status::Fail(why) => why.is_mismatch() || matches!(why.class(), "empty" | "held"),
            Status::Info(_) => false,
        }
    }

    /// Returns whether a call was not served, although none of the `faults` had hit its link.
    pub fn is_missed(call: &Row<'_>, nodes: &Nodes, faults: &[FaultSpan]) -> bool {
        let is_asked = |name: &String| {
            let mut asked = nodes
                .iter()
                .filter(|it| [call.node, call.receiver].contains(&Some(it.0)));
            call.node.is_none() || asked.any(|it| it.1 == name)
        };
        let from = Nanos(call.start.0.saturating_sub(RECONNECTING));
        let has_hit = |fault: &FaultSpan| {
            fault.facts.clients.iter().any(is_asked)
                && fault.overlaps(from, call.end.unwrap_or(Nanos(u64::MAX)))
        };
        !Self::is_served(call.outcome) && !faults.iter().any(has_hit)
    }

    /// Judges a run with so many calls that were served, and [missed](Self::is_missed). `history` has the first that was missed.
    pub fn judge(self, history: &dyn Table, served: u64, missed: u64) -> Verdict {
        let all = served + missed;
        let share = served as f64 / all as f64;
        let first = history
            .rows()
            .position(|row| Self::is_missed(&row, history.nodes(), self.faults));
        let Some(first) = first.filter(|_| share < self.share) else {
            let counts = [("calls", all), ("calls served", served)];
            return Verdict::Pass(evidence(counts, Vec::new()));
        };
        let span = history.row(first);
        Verdict::Fail(vec![Finding {
            title: "too few operations succeeded".to_owned(),
            property: "available".to_owned(),
            explanation: format!(
                "{served} of {all} operations succeeded ({}%), but {} had to. This was the first that did not: {}",
                (share * 1e4).floor() / 1e2,
                self.required(),
                words::call(history, first)
            ),
            // One call refutes total availability. For a smaller share, the proof is the whole history.
            witness: Vec::from_iter((self.share >= 1.0).then_some(span.invoked)),
            from: span.start,
            until: span.end.unwrap_or(span.start),
            ..Finding::new("low-availability")
        }])
    }
}

#[cfg(test)]
mod tests {
    use history::{
        Event, History, Index, Key, Moment, NodeId, Outcome, Process, Reason, Register,
        RegisterCall, RegisterOp, RegisterReturn,
    };

    use super::*;
    use crate::Classifier;

    fn judged(share: f64, outcomes: &[Outcome<RegisterReturn>]) -> &'static str {
        judged_during(&[], share, outcomes)
    }

    /// Judges calls to n1, of which each takes ten seconds, and is followed by ten without a call.
    fn judged_during(
        faults: &[FaultSpan],
        share: f64,
        outcomes: &[Outcome<RegisterReturn>],
    ) -> &'static str {
        let mut events = Vec::new();
        for (process, outcome) in (0..).zip(outcomes) {
            let call = RegisterCall {
                key: Key::Int(0),
                op: RegisterOp::Read,
            };
            for moment in [Moment::Invoke(call), Moment::Complete(outcome.clone())] {
                events.push(Event::<Register> {
                    index: Index(events.len() as u32),
                    time: Nanos::from_millis(events.len() as u64 * 10_000),
                    process: Process(process),
                    node: Some(NodeId(0)),
                    moment,
                });
            }
        }
        let history = History::new(Nodes::new(["n1", "n2"]), events).expect("a history");
        Available { share, faults }
            .check(&Classifier::new(|_| true).classify(&history))
            .word()
    }

    #[test]
    fn a_bad_link_of_the_clients_excuses_only_the_calls_on_it_while_it_lasts() {
        let timeout = || Outcome::Info(Reason::new("timeout"));
        let done = || Outcome::Ok(RegisterReturn::Value(None));
        let during = |clients: &[&str], outcomes: &[_]| {
            let mut fault = FaultSpan {
                nodes: vec!["n1".to_owned()],
                injected: Some(Nanos(0)),
                healed: Some(Nanos::from_millis(12_000)),
                ..FaultSpan::default()
            };
            fault.facts.clients = Vec::from_iter(clients.iter().map(ToString::to_string));
            judged_during(&[fault], 1.0, outcomes)
        };
        assert_eq!(during(&["n1"], &[timeout(), done()]), "pass");
        assert_eq!(during(&["n1"], &[done(), timeout()]), "fail");
        assert_eq!(during(&["n2"], &[timeout(), done()]), "fail");
        assert_eq!(during(&[], &[timeout(), done()]), "fail");
    }

    #[test]
    fn the_share_of_served_calls_must_reach_the_required_one() {
        let outcomes = [
            Outcome::Ok(RegisterReturn::Value(None)),
            Outcome::Fail(Reason::new("cas-mismatch")),
            Outcome::Fail(Reason::new("abort")),
            Outcome::Info(Reason::new("timeout")),
        ];
        assert_eq!(judged(0.5, &outcomes), "pass");
        assert_eq!(judged(0.51, &outcomes), "fail");
        assert_eq!(judged(1.0, &outcomes[..2]), "pass");
        assert_eq!(judged(1.0, &outcomes[..3]), "fail");
        assert_eq!(judged(1.0, &[]), "pass");
        let refusals = ["empty", "held"].map(|class| Outcome::Fail(Reason::new(class)));
        assert_eq!(judged(1.0, &refusals), "pass");
    }
}
