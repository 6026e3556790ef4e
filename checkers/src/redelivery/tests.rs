//! Judges short stories, and the histories of a correct queue that loses many answers.

use history::{Event, Index, Moment, Nodes, Reason};
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::{DeliveryCall::*, *};
use crate::oracle::{cases, codes};

const QUEUE: Key = Key::Int(0);
const FETCH: DeliveryCall = Fetch(QUEUE, 1);

/// A history in which each event takes half a second.
#[derive(Default)]
struct Story(Vec<Event<Deliveries>>);

impl Story {
    fn event(&mut self, process: u32, moment: Moment<Deliveries>) -> &mut Self {
        let index = self.0.len() as u32;
        let time = Nanos::from_millis(500 * u64::from(index));
        self.0.push(Event {
            index: Index(index),
            time,
            process: Process(process),
            node: None,
            moment,
        });
        self
    }

    fn call(&mut self, process: u32, call: DeliveryCall, outcome: Outcome<Vec<i64>>) -> &mut Self {
        self.event(process, Moment::Invoke(call))
            .event(process, Moment::Complete(outcome))
    }

    fn ok(&mut self, process: u32, call: DeliveryCall, given: &[i64]) -> &mut Self {
        self.call(process, call, Outcome::Ok(given.to_vec()))
    }

    fn publish(&mut self) -> &mut Self {
        self.ok(0, Publish(QUEUE, 7), &[])
    }

    fn quiet(&mut self, seconds: u32) -> &mut Self {
        (0..seconds).fold(self, |story, _| story.ok(9, FETCH, &[]))
    }

    fn codes(&self) -> Vec<String> {
        self.codes_of(Redelivery::default())
    }

    fn codes_of(&self, checker: Redelivery) -> Vec<String> {
        let history = History::new(Nodes::default(), self.0.clone()).expect("a history");
        codes(checker.check(&history, Budget::default()))
    }
}

#[test]
fn the_wait_begins_anew_after_a_fetch_whose_answer_may_be_lost() {
    for outcome in [
        Outcome::Info(Reason::new("timeout")),
        Outcome::Fail(Reason::new("timeout")),
    ] {
        let mut story = Story::default();
        story.publish().quiet(25).call(1, FETCH, outcome);
        assert_eq!(story.quiet(25).codes(), ["unknown"]);
        assert_eq!(story.quiet(20).codes(), ["lost-message"]);
    }
}

#[test]
fn a_fetch_excuses_no_loss_if_it_was_not_sent_or_came_after_the_wait() {
    for (seconds, class) in [(25, "no-connection"), (45, "timeout")] {
        let mut story = Story::default();
        story
            .publish()
            .quiet(seconds)
            .call(1, FETCH, Outcome::Fail(Reason::new(class)));
        assert_eq!(story.quiet(25).codes(), ["lost-message"], "{class}");
    }
}

#[test]
fn only_a_confirmed_acknowledgement_excludes_later_deliveries() {
    // Returns at which levels it is a finding that process 2 is given the message after these calls.
    let fails = |calls: fn(&mut Story) -> &mut Story| {
        let mut story = Story::default();
        calls(story.publish().ok(2, FETCH, &[]).ok(1, FETCH, &[7]))
            .event(2, Moment::Complete(Outcome::Ok(vec![7])));
        [
            Redelivery::default(),
            Redelivery::final_acks_with_prefetch(),
            Redelivery::final_acks(),
        ]
        .map(|level| story.codes_of(level) == ["duplicate-delivery"])
    };
    const ACK: DeliveryCall = Ack(QUEUE, 7);
    const ASK: Moment<Deliveries> = Moment::Invoke(FETCH);
    assert_eq!(
        fails(|it| it.ok(1, ACK, &[]).event(2, ASK)),
        [false, false, true]
    );
    assert_eq!(
        fails(|it| it.ok(2, Reconnect, &[]).ok(1, ACK, &[]).event(2, ASK)),
        [false, true, true]
    );
    assert_eq!(fails(|it| it.event(2, ASK).ok(1, ACK, &[])), [false; 3]);
    assert_eq!(
        fails(|it| it
            .call(1, ACK, Outcome::Info(Reason::new("timeout")))
            .event(2, ASK)),
        [false; 3]
    );
    assert_eq!(
        fails(|it| it.publish().ok(1, ACK, &[]).event(2, ASK)),
        [false; 3]
    );
}

#[test]
fn a_message_that_was_given_back_must_come_again() {
    let mut story = Story::default();
    story.publish().ok(1, FETCH, &[7]);
    assert_eq!(story.quiet(45).codes(), ["unknown"]);
    story
        .call(1, Nack(QUEUE, 7), Outcome::Fail(Reason::new("refused")))
        .ok(2, Nack(QUEUE, 7), &[]);
    assert_eq!(story.quiet(45).codes(), ["unknown"]);
    story.ok(1, Nack(QUEUE, 7), &[]);
    assert_eq!(story.quiet(35).codes(), ["unknown"]);
    assert_eq!(story.quiet(10).codes(), ["not-redelivered"]);
}

#[test]
fn a_slow_fetch_may_hold_what_a_later_one_gave_back() {
    let mut story = Story::default();
    story.publish().event(1, Moment::Invoke(FETCH));
    story.ok(2, FETCH, &[7]).ok(2, Nack(QUEUE, 7), &[]);
    story.event(1, Moment::Complete(Outcome::Ok(vec![7])));
    assert_eq!(story.quiet(45).codes(), ["unknown"]);
    assert_eq!(
        story.ok(1, Reconnect, &[]).quiet(45).codes(),
        ["not-redelivered"]
    );
}

#[test]
fn a_message_comes_only_after_a_publish_has_begun() {
    let take = |story: &mut Story| {
        story
            .ok(1, FETCH, &[7])
            .ok(1, Ack(QUEUE, 7), &[])
            .publish()
            .codes()
    };
    assert_eq!(take(&mut Story::default()), ["future-read"]);
    let unknown = Outcome::Info(Reason::new("timeout"));
    assert_eq!(
        take(Story::default().call(2, Publish(QUEUE, 7), unknown)),
        ["pass"]
    );
}

/// The queue delivers again 30 s after a consumer has let go of a message, or after an answer was lost.
#[test]
fn a_correct_queue_that_loses_answers_never_fails() {
    for seed in 0..cases(100) {
        let (mut rng, mut story) = (Pcg64Mcg::seed_from_u64(seed), Story::default());
        let (mut process, mut is_held, mut due) = (1, false, 0);
        story.publish();
        for second in 0..rng.random_range(50..200) {
            let (call, takes) = match (is_held, rng.random_range(0..20)) {
                (true, 0) => (Nack(QUEUE, 7), false),
                (true, 1) => (Reconnect, false),
                _ => (FETCH, !is_held && due <= second),
            };
            let is_lost = rng.random_bool(if takes { 0.6 } else { 0.01 });
            let has_parted = is_lost && rng.random();
            if takes || is_held && (call != FETCH || has_parted) {
                (is_held, due) = (takes && !is_lost, second + 30);
            }
            let outcome = match (is_lost, has_parted) {
                (false, _) => Outcome::Ok(Vec::from_iter(takes.then_some(7))),
                (true, false) => Outcome::Fail(Reason::new("timeout")),
                (true, true) => Outcome::Info(Reason::new("timeout")),
            };
            story.call(process, call, outcome);
            process += u32::from(has_parted);
        }
        assert_eq!(story.codes(), ["unknown"], "seed {seed}");
    }
}
