//! `schism demo two-generals`: shows that a call whose answer is lost may or may not have happened.

use std::collections::BTreeMap;

use args::{EmbeddedFlags, RunArgs};
use history::{History, Outcome, Register, RegisterOp};
use reports::Conclusion;

use super::{
    calls::{Call, by_key, returned, written},
    lesson::{Exhibit, Lesson, Scene},
    stage::Stage,
};

pub(super) const LESSON: Lesson = Lesson {
    title: "Two generals",
    idea: "Two generals will only win if they attack at the same time. They agree on the time through messengers, who may be \
           captured on the way, so whoever sent the last message never knows whether it arrived. A client has the same problem: if \
           the answer to a write is lost, it cannot know whether the write has happened.",
    scenes: &[Scene {
        says: "Five nodes replicate with Raft. While clients read and write, the leader is cut off from the other nodes, and operations \
               time out after one second.",
        run: |stage| RunArgs {
            embedded: EmbeddedFlags::mode("consensus"),
            // With many keys, a write is rarely replaced before a client reads its value.
            keys: Some(50),
            set: vec![Stage::once("partition@leader", stage.whole)],
            ..RunArgs::default()
        },
        ends: Conclusion::Pass,
    }],
    shows: |played| exhibits(&played.history).unwrap_or_default(),
    means: "Both clients saw the same thing: no answer. So \"timeout\" does not mean \"failed\". If a client retries, the write may \
            happen twice; if it gives up, the write may still have happened. Make operations idempotent: give each an id that the server \
            remembers, or write only if the old value is still there. And record such operations as unknown, as schism does: their \
            outcome is `info`.",
    next: &[
        (
            "schism show RUN/op/CALL",
            "the last of these operations, and what happened around it",
        ),
        ("schism explain timeout", "how schism treats a lost answer"),
    ],
};

/// Returns two writes whose answers were lost for the same reason. Each write is paired with a read. The first read shows that
/// the first write happened. The second read shows that the second write had not happened yet.
fn exhibits(history: &History<Register>) -> Option<Vec<Exhibit>> {
    let mut happened: BTreeMap<String, [&Call; 2]> = BTreeMap::new();
    let mut missing: BTreeMap<String, [&Call; 2]> = BTreeMap::new();
    for calls in by_key(history).values() {
        let reads = || calls.iter().filter(|call| returned(call).is_some());
        for write in calls {
            let (RegisterOp::Write(value), Outcome::Info(why), Some(end)) =
                (write.call.op, &write.outcome, write.completed)
            else {
                continue;
            };
            let why = why.to_string();
            let seen = reads().find(|read| returned(read) == Some(Some(value)));
            let mut later = reads().filter(|read| read.invoked > end);
            if let Some(read) = seen {
                happened.entry(why).or_insert([write, read]);
            } else if let Some(read) = later.find(|read| is_older(calls, write, read)) {
                missing.entry(why).or_insert([write, read]);
            }
        }
    }
    let (why, happened) = happened
        .into_iter()
        .find(|(why, _)| missing.contains_key(why))?;
    let exhibit = |says: &str, calls: [&Call; 2]| Exhibit {
        says: says.to_owned(),
        calls: calls.map(|call| call.invoked).to_vec(),
    };
    Some(vec![
        exhibit(
            "The answer to this write was lost, but the write happened: a client read its value.",
            happened,
        ),
        exhibit(
            "The answer to this write was lost, too, but the write had not happened yet when a later operation read the key: the older value was still there.",
            missing[&why],
        ),
    ])
}

/// Returns whether `read` returned a value that the register held before `write` began. If so, the write had not happened yet at
/// the time of the read. This is certain because each value is written only once, so a replaced value never comes back.
fn is_older(calls: &[&Call], write: &Call, read: &Call) -> bool {
    match returned(read) {
        Some(Some(value)) => calls.iter().any(|call| {
            let ended =
                matches!(call.outcome, Outcome::Ok(_)) && call.completed < Some(write.invoked);
            let there = written(call) == Some(value) || returned(call) == Some(Some(value));
            there && ended
        }),
        // Values are never deleted. So if the read found the register empty, no write had happened before the read.
        Some(None) => true,
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(drawing: &str) -> Option<Vec<Vec<u32>>> {
        let history = history::dsl::parse(drawing).expect("a drawing");
        let exhibits = exhibits(&history)?;
        Some(
            exhibits
                .into_iter()
                .map(|e| e.calls.iter().map(|call| call.0).collect())
                .collect(),
        )
    }

    #[test]
    fn a_lost_answer_is_shown_with_and_without_its_write() {
        let both = "
            p0: |-write x 1-| |-write x 2 info-|
            p1:                                  |-read x -> 2-|
            p2:                                                  |-write y 1 info-|
            p3:                                                                     |-read y -> nil-|
        ";
        assert_eq!(shown(both), Some(vec![vec![2, 4], vec![6, 8]]));
    }

    #[test]
    fn a_value_that_may_have_replaced_the_write_does_not_show_that_it_never_happened() {
        let replaced = "
            p0: |-write x 2 info-|
            p1:                    |-read x -> 2-|
            p2:                                    |-write y 1 info-|
            p3:                                                       |-write y 2-| |-read y -> 2-|
        ";
        assert_eq!(shown(replaced), None);
    }
}
