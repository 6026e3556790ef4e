//! Judges transactions that delete registers. A delete is a write of [`StandIns::NIL`].
//!
//! A checker of isolation must know which write each read saw. But a read that finds nothing may have seen the initial state, or any
//! delete of its key: these are its possible *sources*. So each delete gets a value of its own, and the checker judges versions of
//! the history in which such a read returns the value of one source, or is left out.
//!
//! - The history fails if it does without these reads. Leaving out a read keeps a legal history legal.
//! - It passes if it does with some choice of sources. The search begins with the sources that the times suggest.
//! - It fails if it does with every choice.
//!
//! This is as sound and complete as the checker, while the budget lasts. The number of choices is exponential in the worst case.

use std::{cmp::Reverse, collections::BTreeSet};

use history::{
    History, Index, Key, Outcome, Seen, Span, StandIns, Txn, TxnCall, TxnOp, TxnReturn, TxnStep,
};

use crate::{Budget, Cause, Checker, Finding, Verdict, words::answered};

type Map<K, V> = hashbrown::HashMap<K, V, foldhash::fast::FixedState>;

/// The value of the first delete. The values of the others count down from it. All have the same length and the same first digits.
const FIRST: i64 = -9_200_000_000_000_000_000;
const PREFIX: &str = "-9200000000";
const LENGTH: usize = 20;
/// The number of steps of the budget that it costs to judge one transaction once.
const COST: u64 = 500;
/// Judging a history costs at least as much as this many transactions.
const OVERHEAD: u64 = 500;
/// The largest number of reads whose sources are tried in combination.
const DEEP: usize = 500;

/// A checker of isolation that also understands deletes.
pub struct WithDeletes(Box<dyn Checker<Txn>>);

impl WithDeletes {
    /// Extends a checker that needs the values of each key to be distinct.
    pub fn new(checker: Box<dyn Checker<Txn>>) -> Self {
        Self(checker)
    }
}

impl Checker<Txn> for WithDeletes {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn decides(&self) -> String {
        self.0.decides()
    }

    fn limits(&self) -> &'static str {
        self.0.limits()
    }

    fn check(&self, history: &History<Txn>, budget: Budget) -> Verdict {
        let mut steps = history.spans().iter().flat_map(|span| &span.call.0);
        if !steps.any(is_delete) {
            return self.0.check(history, budget);
        }
        let mut verdict = Search::new(&*self.0, history, budget).verdict();
        if let Verdict::Fail(findings) = &mut verdict {
            for finding in findings {
                finding.amend(|it| {
                    let reasons = it.order.iter_mut().map(|edge| &mut edge.because);
                    reasons.chain([&mut it.explanation]).for_each(show_nil);
                });
            }
        }
        verdict
    }
}

fn is_delete(step: &TxnStep) -> bool {
    step.op == TxnOp::Write(StandIns::NIL)
}

/// Replaces the values of deletes in a text.
fn show_nil(text: &mut String) {
    while let Some(at) = text.find(PREFIX) {
        let digits = text[at + 1..]
            .bytes()
            .take(LENGTH - 1)
            .take_while(u8::is_ascii_digit);
        text.replace_range(at..=at + digits.count(), "nil");
    }
}

/// A step: the position of its transaction in the history, and its position in the transaction.
type Place = (usize, usize);

/// What a read saw: a delete, or `None` for the initial state.
type Source = Option<Place>;

/// The reads whose sources are chosen, each with its source.
type Chosen = Map<Place, Source>;

/// Why a search ended before all choices had failed.
enum Stop {
    /// A choice shows no violation. This is the checker's verdict on it.
    Legal(Verdict),
    OutOfBudget,
}

struct Search<'a> {
    checker: &'a dyn Checker<Txn>,
    history: &'a History<Txn>,
    budget: Budget,
    /// The steps of the budget that are left for judging versions of the history.
    left: u64,
    /// The value of each delete.
    values: Map<Place, i64>,
    /// For each key, its deletes.
    deletes: Map<&'a Key, Vec<Place>>,
    /// For each key, the transactions that changed it and committed.
    changed: Map<&'a Key, Vec<&'a Span<Txn>>>,
    /// The reads that saw a delete of their own transaction.
    own: Chosen,
    /// The reads that have several possible sources, in order, each with the likeliest.
    open: Vec<(Place, Source)>,
    /// The calls in the proofs that choices have failed with.
    witness: BTreeSet<Index>,
}

impl<'a> Search<'a> {
    fn new(checker: &'a dyn Checker<Txn>, history: &'a History<Txn>, budget: Budget) -> Self {
        let mut search = Self {
            checker,
            history,
            budget,
            left: budget.steps,
            values: Map::default(),
            deletes: Map::default(),
            changed: Map::default(),
            own: Map::default(),
            open: Vec::new(),
            witness: BTreeSet::new(),
        };
        let mut empty: Vec<Place> = Vec::new();
        for (txn, span) in history.spans().iter().enumerate() {
            let mut wrote: Map<&Key, usize> = Map::default();
            for (at, (step, seen)) in steps(span).enumerate() {
                if is_delete(step) {
                    let value = FIRST - search.values.len() as i64;
                    search.values.insert((txn, at), value);
                    search.deletes.entry(&step.key).or_default().push((txn, at));
                }
                if step.op != TxnOp::Read {
                    wrote.insert(&step.key, at);
                    if answered(span).is_some() {
                        search.changed.entry(&step.key).or_default().push(span);
                    }
                }
                match (seen, wrote.get(&step.key)) {
                    (Some(Seen::Nothing), None) => empty.push((txn, at)),
                    (Some(Seen::Nothing), Some(&own)) if is_delete(&span.call.0[own]) => {
                        search.own.insert((txn, at), Some((txn, own)));
                    }
                    _ => {}
                }
            }
        }
        let likeliest = |read: Place| match search.sources(read)[..] {
            [first, _, ..] => Some((read, first)),
            _ => None,
        };
        search.open = empty.into_iter().filter_map(likeliest).collect();
        search
    }

    fn key(&self, (txn, at): Place) -> &'a Key {
        &self.history.spans()[txn].call.0[at].key
    }

    /// Returns everything that a read can have seen, the likeliest first. Weak levels even allow a delete that failed.
    fn sources(&self, read: Place) -> Vec<Source> {
        let (spans, key) = (self.history.spans(), self.key(read));
        let Some(deletes) = self.deletes.get(key) else {
            return vec![None];
        };
        let reader = &spans[read.0];
        // What ended before this moment had been replaced when the read began.
        let changes = self.changed.get(key).into_iter().flatten();
        let earlier = changes.filter(|change| change.completed < Some(reader.invoked));
        let since = earlier.map(|change| change.invoked).max();
        let rank = |source: &Source| {
            let Some((txn, at)) = *source else {
                return (if since.is_some() { 3 } else { 0 }, Reverse(None));
            };
            let deleter = &spans[txn];
            let mut later = deleter.call.0[at + 1..].iter();
            let is_undone = later.any(|step| step.key == *key && step.op != TxnOp::Read);
            let rank = match deleter.outcome {
                Outcome::Fail(_) => 5,
                _ if is_undone => 5,
                _ if Some(deleter.invoked) > reader.completed => 4,
                Outcome::Info(_) => 2,
                Outcome::Ok(_) if deleter.completed < since => 3,
                Outcome::Ok(_) if deleter.completed < reader.completed => 0,
                Outcome::Ok(_) => 1,
            };
            (rank, Reverse(deleter.completed))
        };
        let others = deletes.iter().filter(|delete| delete.0 != read.0);
        let mut all: Vec<Source> = others.copied().map(Some).chain([None]).collect();
        all.sort_by_cached_key(rank);
        all
    }

    /// Judges the history with these sources. The other open reads are left out, or else get their likeliest sources.
    fn judge(&mut self, chosen: &Chosen, guesses: bool) -> Verdict {
        let spans = self.history.spans();
        self.left = self
            .left
            .saturating_sub((spans.len() as u64 + OVERHEAD) * COST);
        let version = |(txn, span): (usize, &Span<Txn>)| {
            let (mut call, mut reads) = (Vec::new(), Vec::new());
            for (at, (step, seen)) in steps(span).enumerate() {
                let place = (txn, at);
                let open = self.open.binary_search_by_key(&place, |(read, _)| *read);
                let source = match (chosen.get(&place).or(self.own.get(&place)), open) {
                    (Some(source), _) => *source,
                    (None, Ok(open)) if guesses => self.open[open].1,
                    (None, Ok(_)) => continue,
                    (None, Err(_)) => None,
                };
                reads.extend(
                    source
                        .map(|delete| Seen::Value(self.values[&delete]))
                        .or(seen),
                );
                let op = self
                    .values
                    .get(&place)
                    .map_or(step.op, |value| TxnOp::Write(*value));
                call.push(TxnStep {
                    key: step.key.clone(),
                    op,
                });
            }
            Span {
                call: TxnCall(call.into()),
                outcome: match &span.outcome {
                    Outcome::Ok(_) => Outcome::Ok(TxnReturn::new(reads)),
                    other => other.clone(),
                },
                ..*span
            }
        };
        let spans = spans.iter().enumerate().map(version).collect();
        let history = History::of_spans(self.history.nodes().clone(), spans);
        self.checker.check(&history, self.budget)
    }

    /// Returns a finding if the history fails with these sources.
    fn violation(
        &mut self,
        chosen: &Chosen,
        guesses: bool,
    ) -> Result<Result<Finding, Verdict>, Stop> {
        if self.left == 0 || chosen.len() > DEEP {
            return Err(Stop::OutOfBudget);
        }
        Ok(match self.judge(chosen, guesses) {
            Verdict::Fail(mut findings) if !findings.is_empty() => Ok(findings.swap_remove(0)),
            other => Err(other),
        })
    }

    /// Returns whether the chosen sources alone lead to a violation, and notes its proof.
    fn fails(&mut self, chosen: &Chosen) -> Result<bool, Stop> {
        let found = self.violation(chosen, false)?.ok();
        self.witness
            .extend(found.iter().flat_map(|finding| &finding.witness));
        Ok(found.is_some())
    }

    /// Returns whether every source of a read fails, whatever the other reads saw.
    fn is_hopeless(&mut self, read: Place) -> Result<bool, Stop> {
        for source in self.sources(read) {
            if !self.fails(&Chosen::from_iter([(read, source)]))? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Tries all choices that extend `chosen`. If each of them fails, returns the finding for the likeliest, and whether all other
    /// choices are known to fail, too.
    fn refute(&mut self, chosen: &mut Chosen) -> Result<(Finding, bool), Stop> {
        let finding = self.violation(chosen, true)?.map_err(Stop::Legal)?;
        let spans = self.history.spans();
        let open = self.open.iter().map(|(read, _)| *read);
        let mut open = open.filter(|read| !chosen.contains_key(read));
        let is_involved = |read: &Place| finding.witness.contains(&spans[read.0].invoked);
        let Some(read) = open.clone().find(is_involved).or_else(|| open.next()) else {
            return Ok((finding, false));
        };
        let mut is_possible = false;
        for source in self.sources(read) {
            chosen.insert(read, source);
            if !self.fails(chosen)? {
                is_possible = true;
                if self.refute(chosen)?.1 {
                    return Ok((finding, true));
                }
            }
        }
        chosen.remove(&read);
        // If the earlier choices are not to blame, changing them cannot help.
        Ok((finding, !is_possible && self.is_hopeless(read)?))
    }

    fn verdict(mut self) -> Verdict {
        let certain = self.judge(&Chosen::default(), false);
        if self.open.is_empty() || matches!(certain, Verdict::Fail(_)) {
            return certain;
        }
        match (self.refute(&mut Chosen::default()), certain) {
            (Ok((finding, _)), _) => Verdict::Fail(vec![self.for_every_choice(finding)]),
            (Err(Stop::Legal(Verdict::Pass(mut evidence))), certain) => {
                // What the notes say about stronger levels must not depend on a guess.
                (evidence.notes, evidence.anomalies) = match certain {
                    Verdict::Pass(certain) => (certain.notes, certain.anomalies),
                    Verdict::Fail(_) | Verdict::Unknown(_) => Default::default(),
                };
                let note = "reads of nil that may have seen a delete were checked only for the expected level";
                evidence.notes.push(note.to_owned());
                Verdict::Pass(evidence)
            }
            (Err(Stop::Legal(unknown)), _) => unknown,
            (Err(Stop::OutOfBudget), _) => Verdict::Unknown(Cause {
                code: "budget/search".to_owned(),
                text: format!(
                    "the search for the deletes that {} reads of nil saw used up its budget",
                    self.open.len()
                ),
                remedy: "check only the beginning of the history, or delete each key less often"
                    .to_owned(),
            }),
        }
    }

    /// Turns the finding for one choice into a finding for all.
    fn for_every_choice(mut self, finding: Finding) -> Finding {
        self.witness.extend(&finding.witness);
        Finding {
            explanation: format!(
                "A read of nil may have seen the initial state or any delete of its key. Every choice violates the level; this is \
                 the proof for the likeliest. {}",
                finding.explanation
            ),
            witness: self.witness.into_iter().collect(),
            minimal: false,
            confidence: "certain; the kind of anomaly depends on which deletes were read"
                .to_owned(),
            more: 0,
            earliest: None,
            output: Vec::new(),
            ..finding
        }
    }
}

/// Returns the steps of a transaction, each with its result if it is a read that has one.
fn steps(span: &Span<Txn>) -> impl Iterator<Item = (&TxnStep, Option<Seen<'_>>)> {
    let mut reads = match &span.outcome {
        Outcome::Ok(ret) => Some(ret.reads()),
        Outcome::Fail(_) | Outcome::Info(_) => None,
    };
    span.call.0.iter().map(move |step| {
        let reads = reads.as_mut().filter(|_| step.op == TxnOp::Read);
        (step, reads.and_then(Iterator::next))
    })
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng as _;
    use rand_pcg::Pcg64Mcg;

    use super::*;
    use crate::txn::{
        Isolation, Level,
        differential::{cases, oracle},
        executions::random,
    };

    /// Turns two of three values into nil.
    fn deleting(history: &History<Txn>) -> History<Txn> {
        let is_nil = |value: i64| value % 3 != 0;
        let mut spans = history.spans().to_vec();
        for span in &mut spans {
            for step in &mut span.call.0 {
                if matches!(step.op, TxnOp::Write(value) if is_nil(value)) {
                    step.op = TxnOp::Write(StandIns::NIL);
                }
            }
            if let Outcome::Ok(ret) = &span.outcome {
                span.outcome = Outcome::Ok(TxnReturn::new(ret.reads().map(|seen| match seen {
                    Seen::Value(value) if is_nil(value) => Seen::Nothing,
                    seen => seen,
                })));
            }
        }
        History::of_spans(history.nodes().clone(), spans)
    }

    fn verdict(history: &History<Txn>, level: Level, budget: Budget) -> Verdict {
        WithDeletes::new(Box::new(Isolation::expecting(level))).check(history, budget)
    }

    #[test]
    fn the_verdicts_are_those_of_a_search_through_all_serial_orders() {
        let mut counts = [0; 3];
        for seed in 0..cases(400) {
            let history = deleting(&random(&mut Pcg64Mcg::seed_from_u64(seed), false));
            for (level, is_legal) in oracle(&history) {
                match verdict(&history, level, Budget::default()) {
                    Verdict::Unknown(cause) => assert_eq!(cause.code, "isolation/nothing-read"),
                    Verdict::Pass(_) => {
                        assert!(is_legal, "seed {seed}, {level}");
                        counts[0] += 1;
                    }
                    Verdict::Fail(found) => {
                        assert!(
                            !is_legal && !found[0].explanation.contains(PREFIX),
                            "seed {seed}, {level}: {found:?}"
                        );
                        counts[1 + usize::from(found[0].explanation.contains("Every choice"))] += 1;
                    }
                }
            }
        }
        assert!(counts.iter().all(|count| *count > 10), "{counts:?}");
    }

    #[test]
    fn a_legal_history_stays_legal_at_every_level_if_some_of_its_writes_are_deletes() {
        for seed in 0..cases(100) {
            let history = random(&mut Pcg64Mcg::seed_from_u64(seed), false);
            let judgement =
                Isolation::expecting(Level::StrictSerializable).judge(&history, Budget::default());
            for level in Level::ALL
                .into_iter()
                .filter(|level| !judgement.violates(*level))
            {
                let verdict = verdict(&deleting(&history), level, Budget::default());
                assert_ne!(verdict.word(), "fail", "seed {seed}, {level}: {verdict:?}");
            }
        }
    }

    #[test]
    fn a_search_without_budget_passes_nothing() {
        let nil = StandIns::NIL;
        let drawing = format!(r#"p0: |-txn [["w",1,{nil}]]-| |-txn [["r",1]] -> [["r",1,null]]-|"#);
        let history = history::dsl::parse::<Txn>(&drawing).expect("a drawing");
        let little = Budget {
            steps: OVERHEAD * COST,
            ..Budget::default()
        };
        assert_eq!(
            verdict(&history, Level::Serializable, Budget::default()).word(),
            "pass"
        );
        assert_eq!(
            verdict(&history, Level::Serializable, little).word(),
            "unknown"
        );
    }
}
