//! The checker `linearizable` for registers. It judges all keys in parallel. For a key to which no value is written twice, it uses
//! the algorithm `zones`. For other keys, it searches for a legal order.
//!
//! The checker is sound and complete as long as the budget of the search lasts (`zones` needs no budget). `pass` means that the
//! calls on each key have a legal order. `fail` means that some calls, the *witness*, have no legal order on their own. The
//! checker trusts the recorded history: each call took effect between its invocation and its completion, and failed calls did
//! not happen. If the calls that happened have a legal order, [`refusals`] judges the reasons for which the others were refused.

use std::{cell::Cell, cmp::Reverse};

use history::{History, Register};
use rayon::prelude::*;

use super::{
    Certificate, Judge, NEVER, Refusal, brute,
    certificate::{self, Order, Placed},
    explain::{self, Told},
    linearizable_as::shared,
    model::CasRegister,
    object::Object,
    prepare::{Kind, Op, Register1, prepare, problem, split},
    problem::Answer,
    refusals,
    search::{self, search},
    shrink::{self, latest, part, shrink},
    zones,
};
use crate::{Budget, Cause, Checker, Evidence, Finding, Verdict};

/// The largest number of conflicts (calls that cannot all have happened) that are explained for each key. Further conflicts are
/// only counted.
const EXPLAINED: usize = 64;
/// The limit on the total number of calls in the explained conflicts of a key. Once it is exceeded, further conflicts are only
/// counted. A single conflict can be large, because a chain of compare-and-sets may be as long as the history.
const EFFORT: usize = 100_000;
/// The checker *reduces* a witness by removing the calls that it does not need. To find these calls, the checker judges parts of
/// the history. The budget for each part is the whole budget divided by this number.
const SHRINKING: u64 = 20;
/// When the search gets stuck, the checker first guesses that the last few calls before that point are a witness. The budget for
/// each test of this guess is the whole budget divided by this number.
const GUESSING: u64 = 400;
/// The largest witness, in calls, that is double-checked by the *oracle*: a brute-force search that tries every order.
const ORACLE: usize = 12;
/// The number of registers that must have lost their data before the whole system counts as having lost its data.
const WIPED_KEYS: usize = 3;

/// A checker of registers with read, write and compare-and-set.
#[derive(Debug, Clone, Copy, Default)]
pub struct Linearizable {
    initial: Option<i64>,
}

impl Linearizable {
    /// Returns a checker for registers with this initial value. The default is an absent register.
    pub fn starting_with(initial: Option<i64>) -> Self {
        Self { initial }
    }
}

/// The conclusion about one key.
struct Judged {
    reads: u64,
    writes: u64,
    cas: u64,
    info: u64,
    zones: bool,
    findings: Vec<Told>,
    /// The first event after which the calls have no legal order, with the proof.
    earliest: Option<(u32, Told)>,
    more: u64,
    /// The reason why there is no verdict on the key.
    gave_up: Option<Cause>,
}

impl Judged {
    /// Turns a witness into a finding. If the witness is small enough, the oracle checks it first. If the oracle finds a legal
    /// order, there is no finding, and no verdict on the key.
    fn accuse(
        &mut self,
        history: &History<Register>,
        register: &Register1,
        witness: &[Op],
        minimal: bool,
    ) -> Option<Told> {
        let alone = part(register, witness);
        if witness.len() <= ORACLE && brute::linearizable(&problem(&alone, &alone.ops)) {
            self.gave_up = Some(Cause {
                text: format!(
                    "two algorithms disagree about {} operations on key {}, which is a bug in schism",
                    witness.len(),
                    register.key
                ),
                ..Cause::of("checker/disagreement")
            });
            return None;
        }
        let witness = shrink::alone(register, witness);
        Some(explain::tell(history, register, &witness, minimal))
    }
}

impl Checker<Register> for Linearizable {
    fn name(&self) -> &str {
        "linearizable"
    }

    fn decides(&self) -> String {
        "every operation on a key appears to take effect at a single moment between its start and its answer".to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound and complete while its budget lasts, and unknown after that; a key needs no budget if no value is written to it twice; \
         a refusal is judged only if it names the key's state, and no change was in progress"
    }

    fn check(&self, history: &History<Register>, budget: Budget) -> Verdict {
        let keys = split(history);
        let budget = shared(budget, keys.len());
        let judged: Vec<Judged> = keys
            .par_iter()
            .map(|(key, spans)| judge(history, &prepare(history, key, spans, self.initial), budget))
            .collect();
        match conclude(judged) {
            // After a violation, the calls no longer show what a register held.
            failed @ Verdict::Fail(_) => failed,
            verdict => refusals::judge(history, &keys, self.initial).or_else(|| verdict),
        }
    }
}

impl Judge<Register> for Linearizable {
    fn certify(&self, history: &History<Register>, budget: Budget) -> Option<Certificate> {
        let keys = split(history);
        let budget = shared(budget, keys.len());
        let orders = keys.par_iter().map(|(key, spans)| {
            let register = prepare(history, key, spans, self.initial);
            let order = match register.distinct {
                true => zones::order(&register, &register.ops)?,
                false => search::ordered(&problem(&register, &register.ops), budget)?,
            };
            let placed = order.into_iter().map(|at| {
                let span = register.ops[at as usize].span;
                Placed::Call(history.spans()[span as usize].invoked)
            });
            Some(Order {
                keys: vec![register.key.clone()],
                calls: placed.collect(),
            })
        });
        let orders = orders.collect::<Option<Vec<_>>>()?;
        let found = Certificate::new(CasRegister::NAME, self.initial, orders);
        self.verify(history, &found).ok().map(|()| found)
    }

    fn verify(&self, history: &History<Register>, found: &Certificate) -> Result<(), Refusal> {
        certificate::verify::<CasRegister>(history, self.initial, found)
    }
}

/// Judges one key.
fn judge(history: &History<Register>, register: &Register1, budget: Budget) -> Judged {
    let count = |f: fn(&Op) -> bool| register.ops.iter().filter(|op| f(op)).count() as u64;
    let mut judged = Judged {
        reads: count(|op| op.kind == Kind::Read),
        writes: count(|op| op.kind == Kind::Write && !op.is_info()),
        cas: count(|op| matches!(op.kind, Kind::Cas(_)) && !op.is_info()),
        info: count(Op::is_info),
        zones: register.distinct,
        findings: Vec::new(),
        earliest: None,
        more: 0,
        gave_up: None,
    };
    if register.distinct {
        judge_by_zones(history, register, &mut judged);
    } else {
        judge_by_search(history, register, budget, &mut judged);
    }
    judged
}

fn judge_by_zones(history: &History<Register>, register: &Register1, judged: &mut Judged) {
    let mut conflicts = zones::conflicts(register, &register.ops);
    conflicts.sort_by_key(|conflict| Reverse(conflict.margin));
    let makers = makers(register);
    let mut effort = 0;
    for (explained, conflict) in conflicts.iter().enumerate() {
        if explained >= EXPLAINED || effort > EFFORT {
            judged.more = (conflicts.len() - explained) as u64;
            break;
        }
        let ops = with_makers(register, &makers, &conflict.ops);
        effort += ops.len();
        let told = judged.accuse(history, register, &reduced(register, &ops), true);
        judged.findings.extend(told);
    }
    if !conflicts.is_empty()
        && let Some((event, calls)) = first_conflict(register)
    {
        let witness = reduced(register, &with_makers(register, &makers, &calls));
        let told = judged.accuse(history, register, &witness, true);
        judged.earliest = told.map(|told| (event, told));
    }
}

/// Returns the witness among the ops of a conflict.
fn reduced(register: &Register1, ops: &[Op]) -> Vec<Op> {
    // Build a small register with only the values of these ops, since the whole register may have very many values.
    let few = part(register, ops);
    let fails = |ops: &[Op]| judge_part(&part(&few, ops), Budget::default()) == Some(false);
    restored(ops, &shrink(&few, &few.ops, NEVER, fails))
}

/// Returns the first event after which the calls so far have no legal order, and the positions of the ops in a conflict among them.
/// A call that is still open counts as one of unknown outcome.
fn first_conflict(register: &Register1) -> Option<(u32, Vec<u32>)> {
    let conflict_until = |event: u32| {
        let begun = (0..)
            .zip(&register.ops)
            .take_while(|(_, op)| op.start < event);
        let known = begun.filter_map(|(at, op): (u32, &Op)| match op.end <= event {
            true => Some((at, *op)),
            false => op.mutates().then_some((at, Op { end: NEVER, ..*op })),
        });
        let (places, ops): (Vec<u32>, Vec<Op>) = known.unzip();
        let conflicts = zones::conflicts(register, &ops).into_iter();
        let least = conflicts.min_by_key(|conflict| conflict.ops.len())?;
        Some(Vec::from_iter(
            least.ops.iter().map(|at| places[*at as usize]),
        ))
    };
    let mut ends = Vec::from_iter(
        register
            .ops
            .iter()
            .map(|op| op.end)
            .filter(|end| *end != NEVER),
    );
    ends.sort_unstable();
    let event = *ends.get(ends.partition_point(|end| conflict_until(*end).is_none()))?;
    Some((event, conflict_until(event)?))
}

/// Returns the original form of each op in the witness, taken from `ops`. The witness itself has modified ops: the reduction
/// renumbered their values, and turned some compare-and-sets into writes.
fn restored(ops: &[Op], witness: &[Op]) -> Vec<Op> {
    let kept = |op: &&Op| witness.binary_search_by_key(&op.start, |w| w.start).is_ok();
    ops.iter().filter(kept).copied().collect()
}

fn judge_by_search(
    history: &History<Register>,
    register: &Register1,
    budget: Budget,
    judged: &mut Judged,
) {
    let ops = &register.ops;
    // Whether some part was too hard to judge while the witness was reduced. If so, the witness may not be minimal.
    let gave_up = Cell::new(false);
    let within = |part_of_budget: u64| {
        let steps = budget.steps / part_of_budget;
        move |ops: &[Op]| judge_part(&part(register, ops), Budget { steps, ..budget })
    };
    let guess = within(GUESSING);
    let guess = |ops: &[Op]| guess(ops) == Some(false);
    let sure = within(SHRINKING);
    let fails = |ops: &[Op]| {
        let legal = sure(ops);
        gave_up.set(gave_up.get() || legal.is_none());
        legal == Some(false)
    };
    let whole = problem(register, ops);
    let nearby = |at: u32| {
        LOOSE.iter().find_map(|looser| {
            let loose: Vec<Op> = ops.iter().map(looser).collect();
            let few = latest(register, &loose, at, guess)?;
            gave_up.set(false);
            Some(shrink(register, &few, at, fails))
        })
    };
    let mut answer = None;
    let mut witness = None;
    let mut furthest = 0;
    for width in search::WIDTHS {
        match search::narrow(&whole, budget, width) {
            // If the search gets stuck at a call, the contradiction is often close to it.
            Answer::Exhausted { at } if at > furthest => {
                furthest = at;
                witness = nearby(at);
            }
            Answer::Exhausted { .. } => {}
            sure => answer = Some(sure),
        }
        if witness.is_some() || answer.is_some() {
            break;
        }
    }
    if witness.is_none() {
        match answer.unwrap_or_else(|| search::wide(&whole, budget)) {
            Answer::Linearizable => {}
            Answer::Violation { at } => {
                witness = nearby(at).or_else(|| Some(shrink(register, ops, at, fails)));
            }
            Answer::Exhausted { at } => {
                let ended = |op: &&Op| op.end < at;
                judged.gave_up = Some(Cause {
                    code: "budget/search".to_owned(),
                    text: format!(
                        "the search stopped on key {} after finding a valid order for {} of its {} operations",
                        register.key,
                        ops.iter().filter(ended).count(),
                        ops.len(),
                    ),
                    remedy: "use distinct values for each key, more keys or fewer clients"
                        .to_owned(),
                });
            }
        }
    }
    if let Some(witness) = witness {
        let told = judged.accuse(history, register, &witness, !gave_up.get());
        let ends = witness.iter().filter(|op| !op.is_info()).map(|op| op.end);
        judged.earliest = ends.max().zip(told.clone());
        judged.findings.extend(told);
    }
}

/// Three ways to change a history, which are tried in this order. The first turns every compare-and-set into a write. The second
/// does this only to those of unknown outcome. The third changes nothing.
///
/// A write is possible wherever a compare-and-set is. So if the changed history is impossible, the original one is impossible,
/// too. The change gives smaller witnesses: a write expects no value, so the witness can omit the call that wrote the expected
/// value.
const LOOSE: [fn(&Op) -> Op; 3] = [
    |op| match op.kind {
        Kind::Cas(_) => Op {
            kind: Kind::Write,
            ..*op
        },
        _ => *op,
    },
    |op| match op.kind {
        Kind::Cas(_) if op.is_info() => Op {
            kind: Kind::Write,
            ..*op
        },
        _ => *op,
    },
    |op| *op,
];

/// Returns whether a part of a history has a legal order. Returns `None` if the part is too hard to judge.
fn judge_part(part: &Register1, budget: Budget) -> Option<bool> {
    if part.distinct {
        return Some(zones::conflicts(part, &part.ops).is_empty());
    }
    match search(&problem(part, &part.ops), budget) {
        Answer::Linearizable => Some(true),
        Answer::Violation { .. } => Some(false),
        Answer::Exhausted { .. } => None,
    }
}

/// Returns for each value the op that wrote it.
fn makers(register: &Register1) -> Vec<Option<u32>> {
    let mut makers = vec![None; register.values.len()];
    for (i, op) in register.ops.iter().enumerate() {
        if let Some(v) = op.produces() {
            makers[v as usize] = Some(i as u32);
        }
    }
    makers
}

/// Returns the ops at the positions `some`. If an op observed a value, also returns the op that wrote the value, because
/// without that write the observation would always seem impossible.
fn with_makers(register: &Register1, makers: &[Option<u32>], some: &[u32]) -> Vec<Op> {
    let mut wanted = some.to_vec();
    let mut chosen = std::collections::BTreeSet::new();
    while let Some(i) = wanted.pop() {
        if chosen.insert(i) {
            let seen = register.ops[i as usize].observes();
            wanted.extend(seen.and_then(|v| makers[v as usize]));
        }
    }
    chosen
        .into_iter()
        .map(|i| register.ops[i as usize])
        .collect()
}

/// Returns whether the system lost its data: several registers were found empty after writes, and none of their old values was
/// ever read again.
fn is_wiped(judged: &[Judged]) -> bool {
    let of_key = |judged: &Judged| {
        let mut all = judged
            .findings
            .iter()
            .filter_map(|told| told.wiped)
            .peekable();
        all.peek()?;
        Some(all.all(|wiped| wiped))
    };
    let keys: Vec<bool> = judged.iter().filter_map(of_key).collect();
    keys.len() >= WIPED_KEYS && keys.iter().all(|wiped| *wiped)
}

/// Combines the conclusions about all keys into one verdict, with the clearest finding of each kind, and the earliest of all.
fn conclude(mut judged: Vec<Judged>) -> Verdict {
    let wiped = is_wiped(&judged);
    if wiped {
        let findings = judged.iter_mut().flat_map(|j| {
            let earliest = j.earliest.as_mut().map(|it| &mut it.1);
            j.findings.iter_mut().chain(earliest)
        });
        for told in findings.filter(|told| told.wiped == Some(true)) {
            told.call_it_lost();
        }
    }
    let mut clearest: Vec<(Told, u64)> = Vec::new();
    for told in judged.iter().flat_map(|j| &j.findings) {
        // Prefer findings with few calls. Among these, prefer a long time between the two calls that contradict each other.
        let clarity = |t: &Told| (t.finding.witness.len(), Reverse(t.lapse), t.finding.until);
        match clearest
            .iter_mut()
            .find(|(c, _)| c.finding.code == told.finding.code)
        {
            None => clearest.push((told.clone(), 0)),
            Some((clear, more)) => {
                *more += 1;
                if clarity(told) < clarity(clear) {
                    *clear = told.clone();
                }
            }
        }
    }
    let counted = |(told, more): (Told, u64)| Finding {
        more,
        ..told.finding
    };
    let mut findings: Vec<Finding> = clearest.into_iter().map(counted).collect();
    findings.sort_by(|a, b| (b.more, &a.code).cmp(&(a.more, &b.code)));
    findings.sort_by_key(|finding| wiped && finding.code != "lost-write");
    let earliest = judged.iter_mut().filter_map(|j| j.earliest.take());
    if let Some((_, Told { finding: first, .. })) = earliest.min_by_key(|it| it.0) {
        let alike = findings.iter().position(|it| it.code == first.code);
        if let Some(finding) = findings.get_mut(alike.unwrap_or(0)) {
            *finding = finding.clone().preceded_by(first);
        }
    }
    let unexplained: u64 = judged.iter().map(|j| j.more).sum();
    if let Some(most) = findings.first_mut() {
        most.more += unexplained;
        return Verdict::Fail(findings);
    }
    let mut gave_up = judged.iter().filter_map(|j| j.gave_up.as_ref());
    if let Some(first) = gave_up.next() {
        let others = match gave_up.count() {
            0 => String::new(),
            n => format!(" (and {n} more keys without a verdict)"),
        };
        return Verdict::Unknown(Cause {
            text: format!("{}{others}", first.text),
            ..first.clone()
        });
    }
    let sum = |f: fn(&Judged) -> u64| judged.iter().map(f).sum::<u64>();
    let counts = [
        ("ok ops", sum(|j| j.reads + j.writes + j.cas)),
        ("reads", sum(|j| j.reads)),
        ("writes", sum(|j| j.writes)),
        ("cas", sum(|j| j.cas)),
        ("info", sum(|j| j.info)),
        ("keys", judged.len() as u64),
        ("keys checked by zones", sum(|j| u64::from(j.zones))),
        ("keys checked by search", sum(|j| u64::from(!j.zones))),
    ];
    Verdict::Pass(Evidence {
        counts: counts.map(|(what, n)| (what.to_owned(), n)).to_vec(),
        ..Evidence::default()
    })
}
