//! Judges the refusals that say something about a register: that it did not hold the expected value, or that it did not exist. Only
//! a few error classes say so ([`Claim`]). Any other failure proves nothing.
//!
//! A *sight* is a successful call that shows a value in the register: it read or wrote the value. A refusal is false if a sight that
//! contradicts it ended before it began, and the register cannot have changed from then until the refusal ended. That is so if
//! - every change that began before the refusal ended had taken effect before the sight began; or
//! - the value was written only once, and another call saw it after the refusal.
//!
//! **Sound** if the other calls are linearizable. Even a write of the same value counts as a change, so a system that compares
//! versions in place of values is not blamed. **Incomplete**: a refusal that overlaps a change is not judged. The check takes
//! O(n log n) time.

use history::{
    CAS_NO_KEY, History, Index, KEY_DOES_NOT_EXIST, Key, Outcome, PRECONDITION_FAILED, Register,
    RegisterOp, RegisterReturn, Span,
};

use super::prepare::FastMap;
use crate::{
    findings::{Findings, Told},
    words::{Words, answered, capital, on_key},
};

/// The end of a change that may take effect at any time.
const NEVER: Index = Index(u32::MAX);

/// What a refusal says about its register.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Claim {
    /// The register did not hold this value.
    Not(i64),
    /// The register did not exist.
    Absent,
}

impl Claim {
    /// Returns the claim of a call, if it was refused with one.
    pub(crate) fn of(span: &Span<Register>) -> Option<Self> {
        let Outcome::Fail(why) = &span.outcome else {
            return None;
        };
        match (why.class(), span.call.op) {
            (PRECONDITION_FAILED, RegisterOp::Cas { from, .. }) => Some(Self::Not(from)),
            (KEY_DOES_NOT_EXIST | CAS_NO_KEY, _) => Some(Self::Absent),
            _ => None,
        }
    }
}

/// Returns the false refusals. `keys` has the positions of the calls on each key.
pub(super) fn judge<'a>(
    history: &'a History<Register>,
    keys: &[(&Key, Vec<u32>)],
    initial: Option<i64>,
) -> Findings<'a> {
    let mut findings = Findings::new(history, "linearizable");
    let spans = history.spans();
    if !spans.iter().any(|span| Claim::of(span).is_some()) {
        return findings;
    }
    for (_, calls) in keys {
        let calls = Vec::from_iter(calls.iter().map(|at| *at as usize));
        let known = Known::of(history, &calls, initial);
        for at in calls {
            if let Some(claim) = Claim::of(&spans[at])
                && let Some(proof) = known.refute(at, claim)
            {
                let calls = Vec::from_iter(proof.calls().chain([at]));
                findings.add("false-refusal", &calls, || proof.tell(history, at, claim));
            }
        }
    }
    findings
}

/// Returns the value that a call wrote, or may have written.
fn written(span: &Span<Register>) -> Option<i64> {
    match (span.call.op, &span.outcome) {
        (RegisterOp::Read, _) | (_, Outcome::Fail(_)) => None,
        (RegisterOp::Write(value) | RegisterOp::Cas { to: value, .. }, _) => Some(value),
    }
}

/// Returns the value that a successful call found in the register.
fn found(span: &Span<Register>) -> Option<i64> {
    match (span.call.op, &span.outcome) {
        (RegisterOp::Read, Outcome::Ok(RegisterReturn::Value(value))) => *value,
        (RegisterOp::Cas { from, .. }, Outcome::Ok(_)) => Some(from),
        _ => None,
    }
}

/// Calls with two times each. Among the calls whose first time is before a given one, finds those with the latest second time.
#[derive(Default)]
struct Latest {
    /// The first time, the second time and the position of each call.
    calls: Vec<(Index, Index, usize)>,
    /// For each prefix of the sorted calls, the two with the latest second times.
    best: Vec<[Option<(Index, usize)>; 2]>,
}

impl Latest {
    fn sort(&mut self) {
        self.calls.sort_unstable();
        let mut best = [None; 2];
        for (_, second, at) in &self.calls {
            let this = Some((*second, *at));
            best = [best[0].max(this), best[1].max(best[0].min(this))];
            self.best.push(best);
        }
    }

    /// Returns the second time and the position of the latest call, other than `except`, whose first time is before `time`.
    fn before(&self, time: Index, except: Option<usize>) -> Option<(Index, usize)> {
        let calls = self.calls.partition_point(|(first, ..)| *first < time);
        let mut best = self.best[calls.checked_sub(1)?].into_iter().flatten();
        best.find(|(_, at)| Some(*at) != except)
    }
}

/// The calls that concern one value.
#[derive(Default)]
struct Value {
    /// The calls that may have written it, in order.
    makers: Vec<usize>,
    /// The earliest end of a call that found it.
    first_found: Option<Index>,
    /// The call that began last among those that found it.
    last_found: Option<usize>,
}

/// What the calls on one register show.
struct Known<'a> {
    history: &'a History<Register>,
    initial: Option<i64>,
    values: FastMap<i64, Value>,
    /// The sights that contradict each claim, with their ends and starts.
    sights: FastMap<Claim, Latest>,
    /// The changes that can make a claim true, with their starts and the times by which they took effect. Those under `None` can
    /// replace any value.
    changes: FastMap<Option<Claim>, Latest>,
}

impl<'a> Known<'a> {
    fn of(history: &'a History<Register>, calls: &[usize], initial: Option<i64>) -> Self {
        let mut known = Self {
            history,
            initial,
            values: FastMap::default(),
            sights: FastMap::default(),
            changes: FastMap::default(),
        };
        let all = || calls.iter().map(|at| (*at, &history.spans()[*at]));
        let is_nil = |value: i64| history.stand_ins().is_nil(value);
        for (at, span) in all() {
            if let Some(value) = written(span) {
                known.values.entry(value).or_default().makers.push(at);
            }
            let Some(end) = answered(span) else { continue };
            if let Some(value) = found(span) {
                let value = known.values.entry(value).or_default();
                value.first_found = Some(end.min(value.first_found.unwrap_or(NEVER)));
                value.last_found = Some(at);
            }
            if let Some(value) = written(span).or(found(span)) {
                let exists = (!is_nil(value)).then_some(Claim::Absent);
                for claim in exists.into_iter().chain([Claim::Not(value)]) {
                    let sights = known.sights.entry(claim).or_default();
                    sights.calls.push((end, span.invoked, at));
                }
            }
        }
        for (at, span) in all() {
            let Some(value) = written(span) else { continue };
            let seen = known
                .only_maker(value)
                .and(known.values[&value].first_found);
            let by = answered(span)
                .into_iter()
                .chain(seen)
                .min()
                .unwrap_or(NEVER);
            let replaces = match span.call.op {
                RegisterOp::Cas { from, .. } => Some(Claim::Not(from)),
                RegisterOp::Read | RegisterOp::Write(_) => None,
            };
            let deletes = is_nil(value).then_some(Some(Claim::Absent));
            for claim in deletes.into_iter().chain([replaces]) {
                let changes = known.changes.entry(claim).or_default();
                changes.calls.push((span.invoked, by, at));
            }
        }
        let lists = known.sights.values_mut().chain(known.changes.values_mut());
        lists.for_each(Latest::sort);
        known
    }

    /// Returns the call that wrote a value, if the register can have got the value in no other way.
    fn only_maker(&self, value: i64) -> Option<usize> {
        match self.values.get(&value)?.makers[..] {
            [only] if self.initial != Some(value) => Some(only),
            _ => None,
        }
    }

    /// Returns the proof that the claim of the call `at` is false, if there is one.
    fn refute(&self, at: usize, claim: Claim) -> Option<Proof> {
        let spans = self.history.spans();
        let (start, end) = (spans[at].invoked, spans[at].completed?);
        let (since, sight) = self.sights.get(&claim)?.before(start, None)?;
        let value = written(&spans[sight]).or(found(&spans[sight]))?;
        let (only, about) = (self.only_maker(value), &self.values[&value]);
        let own = written(&spans[sight]).map(|_| sight).or(only);
        let may_change = |claim: Option<Claim>| {
            let last = self
                .changes
                .get(&claim)
                .and_then(|changes| changes.before(end, own));
            last.is_some_and(|(by, _)| by > since)
        };
        let again = match may_change(Some(claim)) || claim != Claim::Absent && may_change(None) {
            true => Some(
                only.and(about.last_found)
                    .filter(|at| spans[*at].invoked > end)?,
            ),
            false => None,
        };
        let earlier = about
            .makers
            .partition_point(|at| Some(spans[*at].invoked) < spans[sight].completed);
        let maker = own.or(about.makers[..earlier].last().copied());
        Some(Proof {
            value,
            maker: maker.filter(|maker| *maker != sight),
            sight,
            again,
        })
    }
}

/// The calls that show that a register held a value during a refusal.
struct Proof {
    value: i64,
    /// The call that wrote the value, unless that is the sight.
    maker: Option<usize>,
    sight: usize,
    /// The call that found the value after the refusal, if the proof needs it.
    again: Option<usize>,
}

impl Proof {
    fn calls(&self) -> impl Iterator<Item = usize> {
        [self.maker, Some(self.sight), self.again]
            .into_iter()
            .flatten()
    }

    fn tell(&self, history: &History<Register>, at: usize, claim: Claim) -> Told {
        let (words, value) = (Words(history), self.value);
        let key = &words.span(at).call.key;
        let sight = match written(words.span(self.sight)) {
            Some(_) => words.call(self.sight),
            None => format!("{} read {value}.", capital(&words.place(self.sight))),
        };
        let (title, said, change) = match claim {
            Claim::Not(_) => (
                "cas refused although the value matched",
                format!("did not hold {value}"),
                "changed",
            ),
            Claim::Absent => (
                "existing key reported as missing",
                "did not exist".to_owned(),
                "deleted",
            ),
        };
        let why = match self.again {
            Some(again) => format!(
                "{value} was written only once, and {} still found it",
                words.place(again)
            ),
            None => format!("no operation can have {change} it in between"),
        };
        Told {
            title: format!("{title}{}", on_key(Some(key))),
            explanation: format!(
                "{sight} {} That says that key {key} {said}, but {why}. Maelstrom and Knossos ignore operations that failed, so they pass this.",
                words.call(at)
            ),
            key: Some(key.clone()),
            confidence: "certain if the error means what it says",
            minimal: self.maker.is_none(),
        }
    }
}

#[cfg(test)]
mod tests {
    use history::{Event, Moment, Nanos, Nodes, Process, Reason, RegisterCall, dsl};
    use rand::{RngExt as _, SeedableRng as _};
    use rand_pcg::Pcg64Mcg;

    use super::*;
    use crate::{Budget, Checker as _, Linearizable, Verdict, oracle::cases};

    /// Returns whether a history has a false refusal. `no` and `gone` are the two kinds of refusal.
    #[track_caller]
    fn is_refuted(drawing: &str) -> bool {
        let short = dsl::parse::<Register>(drawing).expect("a drawing");
        let events = short.events().map(|mut event| {
            if let Moment::Complete(Outcome::Fail(why)) = &mut event.moment {
                *why = match why.class() {
                    "no" => Reason::new(PRECONDITION_FAILED),
                    "gone" => Reason::new(KEY_DOES_NOT_EXIST),
                    _ => why.clone(),
                };
            }
            event
        });
        has_finding(&History::new(Nodes::default(), events).expect("a history"))
    }

    #[track_caller]
    fn has_finding(history: &History<Register>) -> bool {
        match Linearizable::default().check(history, Budget::default()) {
            Verdict::Pass(_) => false,
            Verdict::Fail(found) if found[0].code == "false-refusal" => true,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_mismatch_is_false_if_the_key_held_the_value_all_the_time() {
        assert!(is_refuted("p0: |-write x 3-| |-cas x [3,4] fail:no-|"));
        assert!(!is_refuted("p0: |-write x 3-| |-cas x [2,4] fail:no-|"));
        assert!(!is_refuted("p0: |-write y 3-| |-cas x [3,4] fail:no-|"));
        assert!(!is_refuted(
            "p0: |-write x 3-| |-write x 2-| |-cas x [3,4] fail:no-|"
        ));
        assert!(!is_refuted(
            "p0: |-write x 3-| |-cas x [3,4] fail:cas-mismatch-|"
        ));
    }

    #[test]
    fn a_change_that_may_have_come_first_explains_a_mismatch() {
        let beside = |other: &str| {
            is_refuted(&format!(
                "p0: |-write x 3-| |-cas x [3,4] fail:no-|\np1: {other}"
            ))
        };
        assert!(!beside("|-write x 2-|"));
        assert!(!beside("|-cas x [3,2] info-|"));
        assert!(!beside("                     |-write x 3-|"));
        assert!(beside("|-cas x [1,2] info-|"));
        assert!(beside("|-write x 2 fail-|"));
        assert!(beside(
            "                                         |-write x 2-|"
        ));
    }

    #[test]
    fn reads_show_when_a_write_of_unknown_outcome_took_effect() {
        let after = |calls: &str| {
            is_refuted(&format!(
                "p1: |-write x 2 info-|\np0:                    {calls}"
            ))
        };
        assert!(after("|-read x -> 2-| |-cas x [2,4] fail:no-|"));
        assert!(after(
            "|-read x -> 2-| |-write x 3-| |-cas x [3,4] fail:no-|"
        ));
        assert!(after(
            "|-write x 3-| |-cas x [3,4] fail:no-| |-read x -> 3-|"
        ));
        assert!(!after("|-write x 3-| |-cas x [3,4] fail:no-|"));
        assert!(!after(
            "|-write x 3-| |-cas x [3,4] fail:no-| |-write x 3-| |-read x -> 3-|"
        ));
    }

    #[test]
    fn a_key_exists_once_a_call_has_shown_it() {
        assert!(is_refuted("p0: |-write x 3-| |-read x fail:gone-|"));
        assert!(is_refuted(
            "p0: |-write x 3-| |-cas x [1,2] fail:gone-|\np1: |-write x 2 info-|"
        ));
        assert!(!is_refuted("p0: |-read x fail:gone-| |-write x 3-|"));
        assert!(!is_refuted(
            "p0: |-write x 3-|\np1:      |-read x fail:gone-|"
        ));
        assert!(!is_refuted(
            "p0: |-write x 3 info-|\np1:                    |-read x fail:gone-|"
        ));
    }

    /// Returns the history of three clients of one register. If it `lies`, it refuses half of the compare-and-sets that match.
    fn random(seed: u64, lies: bool) -> History<Register> {
        let mut rng = Pcg64Mcg::seed_from_u64(seed);
        let values = if seed.is_multiple_of(2) { 3 } else { 30 };
        let (mut held, mut events) = (None, Vec::new());
        let mut processes = [0, 1, 2];
        let mut open: [Option<(RegisterOp, Option<Outcome<RegisterReturn>>)>; 3] =
            Default::default();
        for _ in 0..150 {
            let (at, value) = (rng.random_range(0..3usize), rng.random_range(0..values));
            let process = Process(processes[at]);
            let moment = match open[at].take() {
                None => {
                    let from = held.unwrap_or(0);
                    let ops = [
                        RegisterOp::Read,
                        RegisterOp::Write(value),
                        RegisterOp::Cas { from, to: value },
                    ];
                    let op = ops[rng.random_range(0..3usize)];
                    open[at] = Some((op, None));
                    Moment::Invoke(RegisterCall {
                        key: Key::Int(0),
                        op,
                    })
                }
                Some(_) if rng.random_bool(0.03) => {
                    processes[at] += 3;
                    Moment::Complete(Outcome::Info(Reason::new("timeout")))
                }
                Some((op, None)) => {
                    let refused = |class| Outcome::Fail(Reason::new(class));
                    let outcome = match op {
                        RegisterOp::Read | RegisterOp::Cas { .. } if held.is_none() => {
                            refused(KEY_DOES_NOT_EXIST)
                        }
                        RegisterOp::Read => Outcome::Ok(RegisterReturn::Value(held)),
                        RegisterOp::Cas { from, .. }
                            if held != Some(from) || lies && rng.random() =>
                        {
                            refused(PRECONDITION_FAILED)
                        }
                        RegisterOp::Write(to) | RegisterOp::Cas { to, .. } => {
                            held = Some(to);
                            Outcome::Ok(RegisterReturn::Done)
                        }
                    };
                    open[at] = Some((op, Some(outcome)));
                    continue;
                }
                Some((_, Some(outcome))) => Moment::Complete(outcome),
            };
            events.push(Event {
                index: Index(events.len() as u32),
                time: Nanos(0),
                process,
                node: None,
                moment,
            });
        }
        History::new(Nodes::default(), events).expect("a history")
    }

    #[test]
    fn an_honest_register_is_never_blamed_and_one_that_lies_is_caught() {
        for seed in 0..cases(2000) {
            assert!(!has_finding(&random(seed, false)), "seed {seed}");
        }
        let caught = (0..100)
            .filter(|seed| has_finding(&random(*seed, true)))
            .count();
        assert!(caught > 30, "{caught}");
    }
}
