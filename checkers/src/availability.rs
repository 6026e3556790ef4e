//! The checker `availability`: at least a required share of all calls succeeded. It runs only if the user names that share.
//!
//! A failed comparison, an empty queue and a lock that is held are answers, so they count as successes. The checker is sound and complete, and takes
//! O(n) time. It is modelled on the option `--availability` of Kyle Kingsbury's Maelstrom.

use history::{Status, Table};

use crate::{Classified, Finding, TableChecker, Verdict, findings::evidence, words};

/// A checker that requires this share of the calls, from 0 to 1, to succeed.
#[derive(Debug, Clone, Copy)]
pub struct Available(pub f64);

impl Available {
    fn required(self) -> String {
        match self.0 >= 1.0 {
            true => "every call".to_owned(),
            false => format!("at least {}% of the calls", (self.0 * 1e8).round() / 1e6),
        }
    }
}

impl TableChecker for Available {
    fn name(&self) -> &str {
        "availability"
    }

    fn decides(&self) -> String {
        format!("{} succeeded", self.required())
    }

    fn limits(&self) -> &'static str {
        "a call whose answer came after its deadline counts as failed"
    }

    fn check(&self, calls: &Classified<'_>) -> Verdict {
        let table = calls.table;
        let served = table.rows().filter(|row| Self::is_served(row.outcome));
        self.judge(table, served.count() as u64, table.calls() as u64)
    }
}

impl Available {
    /// Returns whether the system has answered, with a result or with a "no" that follows from its data.
    pub fn is_served(outcome: Status<'_>) -> bool {
        match outcome {
            Status::Ok => true,
            Status::Fail(why) => why.is_mismatch() || matches!(why.class(), "empty" | "held"),
            Status::Info(_) => false,
        }
    }

    /// Judges a run in which `served` of `all` calls succeeded. `history` has the first call that did not.
    pub fn judge(self, history: &dyn Table, served: u64, all: u64) -> Verdict {
        let share = served as f64 / all as f64;
        let first = history.rows().position(|row| !Self::is_served(row.outcome));
        let Some(first) = first.filter(|_| share < self.0) else {
            let counts = [("calls", all), ("calls served", served)];
            return Verdict::Pass(evidence(counts, Vec::new()));
        };
        let span = history.row(first);
        Verdict::Fail(vec![Finding {
            title: "too few calls succeeded".to_owned(),
            property: "available".to_owned(),
            explanation: format!(
                "{served} of {all} calls succeeded ({}%), but {} had to. This was the first that did not: {}",
                (share * 1e4).floor() / 1e2,
                self.required(),
                words::call(history, first)
            ),
            // One call refutes total availability. For a smaller share, the proof is the whole history.
            witness: Vec::from_iter((self.0 >= 1.0).then_some(span.invoked)),
            from: span.start,
            until: span.end.unwrap_or(span.start),
            ..Finding::new("low-availability")
        }])
    }
}

#[cfg(test)]
mod tests {
    use history::{
        Event, History, Index, Key, Moment, Nanos, Nodes, Outcome, Process, Reason, Register,
        RegisterCall, RegisterOp, RegisterReturn,
    };

    use super::*;
    use crate::Classifier;

    fn judged(required: f64, outcomes: &[Outcome<RegisterReturn>]) -> &'static str {
        let mut events = Vec::new();
        for (process, outcome) in (0..).zip(outcomes) {
            let call = RegisterCall {
                key: Key::Int(0),
                op: RegisterOp::Read,
            };
            for moment in [Moment::Invoke(call), Moment::Complete(outcome.clone())] {
                events.push(Event::<Register> {
                    index: Index(events.len() as u32),
                    time: Nanos(events.len() as u64),
                    process: Process(process),
                    node: None,
                    moment,
                });
            }
        }
        let history = History::new(Nodes::new(["n1"]), events).expect("a history");
        Available(required)
            .check(&Classifier::new(|_| true).classify(&history))
            .word()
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
