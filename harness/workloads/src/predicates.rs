//! The workload of transactions with predicates: inserts, updates, deletes, and reads by a range of keys or of values.
//!
//! A checker can tell why a read did not return a row only if that row crosses the edge of the predicate once. So a group has two kinds
//! of rows. *Newcomers* are inserted one by one, their values only rise, and they are never deleted. *Residents* are all inserted by one
//! transaction, their values only fall, and they are deleted at last. That transaction also inserts row 0, which stays and matches every
//! range, so a read shows whether it has seen the residents. Half of the groups have no residents, and start empty. In every other
//! group, the signs of all amounts are reversed.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering::Relaxed},
    },
};

use checkers::{
    Checker,
    convergence::{Contents, Holds},
    durability::{Durability, Effect},
    txn::{Level, Phantoms, Scans},
};
use generator::{GeneratorExt as _, Rng, from_fn};
use history::{
    History, Key, Span,
    foreign::Imported,
    ops::{Predicates, RowOp, RowStep, TableRow},
};
use rand::RngExt as _;

use crate::{
    Checks, Conditions, Error, Load, Reads, TransactionSettings, Workload, excerpt, last,
    reading::{self, Assumed, Note, Reading, Text},
    transactions,
};

/// Transactions on the rows of a table.
#[derive(Debug)]
#[non_exhaustive]
pub struct Tables;

/// The number of residents, beside row 0. Their ids are the even numbers from 2.
const RESIDENTS: i64 = 3;
/// The largest number of newcomers. Their ids are the odd numbers.
const NEWCOMERS: i64 = 6;
/// The value of row 0, which no other row reaches.
const TOP: i64 = 1_000_000;
/// The largest number of writes to a group. Each read returns all amounts of its rows.
const WRITES: u32 = 24;
/// The number of groups that a final transaction reads.
const READ_TOGETHER: usize = 8;

/// A group that is in use.
struct Group {
    number: i64,
    has_residents: bool,
    /// The ids of the newcomers: first those that were handed out, then the others.
    newcomers: Vec<i64>,
    inserted: usize,
    writes: u32,
    life: u32,
}

struct Steps {
    rng: Rng,
    reads: Reads,
    /// The largest numbers of steps in a transaction, and of writes to a group.
    most: (u32, u32),
    /// The groups in use, and then the next one, whose residents have time to arrive.
    groups: VecDeque<Group>,
    begun: Arc<AtomicI64>,
    /// Transactions that insert residents.
    due: VecDeque<Vec<RowStep>>,
}

impl Group {
    fn sign(&self) -> i64 {
        if self.number % 2 == 0 { 1 } else { -1 }
    }
}

impl Steps {
    fn begin_group(&mut self) {
        let mut newcomers = Vec::from_iter((0..NEWCOMERS).map(|n| 2 * n + 1));
        rand::seq::SliceRandom::shuffle(&mut newcomers[..], &mut self.rng);
        let group = Group {
            number: self.begun.fetch_add(1, Relaxed),
            has_residents: self.rng.random(),
            newcomers,
            inserted: 0,
            writes: 0,
            life: self.rng.random_range(self.most.1.div_ceil(3)..=self.most.1),
        };
        if group.has_residents {
            let value = |n| {
                if n == 0 {
                    TOP
                } else {
                    self.rng.random_range(50..150)
                }
            };
            let values = Vec::from_iter((0..=RESIDENTS).map(value));
            let insert = |(value, n): (i64, i64)| {
                RowStep::new(group.number, RowOp::Insert(2 * n, value * group.sign()))
            };
            self.due
                .push_back(values.into_iter().zip(0..).map(insert).collect());
        }
        self.groups.push_back(group);
    }

    fn transaction(&mut self) -> Vec<RowStep> {
        if let Some(residents) = self.due.pop_front() {
            return residents;
        }
        let mut place = 0;
        let steps = (0..self.rng.random_range(1..=self.most.0)).map(|at| {
            // Most steps stay in the group of the step before. The oldest groups are the busiest.
            if at == 0 || self.rng.random_bool(0.3) {
                let busiest = self.rng.random_range(1..self.groups.len());
                place = self.rng.random_range(0..busiest);
            }
            self.step(place)
        });
        let steps = Vec::from_iter(steps);
        while let Some(worn) = self
            .groups
            .iter()
            .position(|group| group.writes >= group.life)
        {
            self.groups.remove(worn);
            self.begin_group();
        }
        steps
    }

    fn step(&mut self, place: usize) -> RowStep {
        let (rng, group) = (&mut self.rng, &mut self.groups[place]);
        let (sign, resident) = (group.sign(), 2 * rng.random_range(1..=RESIDENTS));
        let of_resident = group.has_residents && rng.random();
        // A step may name the newcomer that is inserted next.
        let newcomer = group.newcomers[rng
            .random_range(0..=group.inserted)
            .min(group.newcomers.len() - 1)];
        let op = if self.reads.draw(rng) {
            let (from, least) = (
                if group.has_residents {
                    0
                } else {
                    rng.random_range(0..NEWCOMERS)
                },
                rng.random_range(0..120),
            );
            match rng.random_range(0..5) {
                0 => RowOp::Get(if of_resident { resident } else { newcomer }),
                1 | 2 => RowOp::Range(from, from + rng.random_range(2..=2 * NEWCOMERS)),
                _ if sign > 0 => RowOp::Where(least, TOP),
                _ => RowOp::Where(-TOP, -least),
            }
        } else {
            group.writes += 1;
            // No two updates of a group have the same amount.
            let amount = sign * (10 + i64::from(group.writes));
            match rng.random_range(0..3) {
                0 if of_resident => RowOp::Delete(resident),
                _ if of_resident => RowOp::Update(resident, -amount),
                kind if group.inserted < group.newcomers.len()
                    && (kind > 0 || group.inserted == 0) =>
                {
                    group.inserted += 1;
                    RowOp::Insert(
                        group.newcomers[group.inserted - 1],
                        sign * rng.random_range(1..100),
                    )
                }
                _ => RowOp::Update(newcomer, amount),
            }
        };
        RowStep::new(group.number, op)
    }
}

fn holds(call: &[RowStep], ret: &[Vec<TableRow>]) -> Option<Contents> {
    let contents = call.iter().zip(ret).map(|(step, rows)| {
        let mut rows = Vec::from_iter(rows);
        rows.sort_unstable();
        let numbers = rows
            .into_iter()
            .flat_map(|(id, amounts)| std::iter::once(id).chain(amounts));
        (Some(Key::Int(step.group)), numbers.copied().collect())
    });
    (!call.iter().any(|step| step.writes())).then(|| contents.collect())
}

impl Workload for Tables {
    type Op = Predicates;
    type Settings = TransactionSettings;

    const NAME: &'static str = "predicates";
    const ALSO: &'static [&'static str] = &["phantoms"];
    const ABOUT: &'static str = "transactions that insert, update and delete rows, and read ranges: isolation with phantoms";
    const ASKS: &'static str =
        "If a transaction looks for all rows that meet a condition, can it miss one?";
    const HARM: &'static str =
        "A limit is exceeded or a slot is booked twice, because the check did not see a new row.";
    const FUNCTIONS: &'static [&'static str] = &["transact"];
    const ANY_CLIENT: bool = true;
    const SMALLER: &'static [&'static str] = &["keys", "steps"];
    const HOLDS: Option<Holds<Predicates>> = Some(|call, ret| holds(call, ret));

    fn expects() -> Vec<&'static str> {
        Phantoms::LEVELS.iter().map(|level| level.name()).collect()
    }

    fn durability(expect: &str) -> Option<Durability<Predicates>> {
        let durability = Durability::<Predicates>::of(|call, answer, tell| {
            for (at, step) in call.iter().enumerate() {
                let place = |id| (Key::Int(step.group), Some(id));
                match (
                    step.op,
                    answer.and_then(|all| all.get(at)).map(Vec::as_slice),
                ) {
                    (RowOp::Insert(id, amount), _) | (RowOp::Update(id, amount), Some([_, ..])) => {
                        tell(place(id), Effect::Adds(amount))
                    }
                    (RowOp::Delete(id), None | Some([_, ..])) => tell(place(id), Effect::Deletes),
                    (RowOp::Range(from, to), Some(rows)) => {
                        for id in from.max(0)..=to.min(2 * NEWCOMERS) {
                            let row = rows.iter().find(|(other, _)| *other == id);
                            tell(
                                place(id),
                                Effect::Shows(row.map_or(&[], |(_, amounts)| amounts)),
                            );
                        }
                    }
                    _ => {}
                }
            }
        });
        Some(durability.fresh(transactions::is_fresh(expect)))
    }

    /// At the levels with snapshots, a row that is missed closes a cycle.
    fn checkers_of_runs(expect: &str) -> Vec<Box<dyn Checker<Predicates>>> {
        match expect.parse() {
            Ok(Level::ReadCommitted | Level::RepeatableRead) => vec![Box::new(Scans)],
            _ => Vec::new(),
        }
    }

    fn is_read(call: &Vec<RowStep>) -> bool {
        call.iter().any(|step| !step.writes())
    }

    fn changes(call: &Vec<RowStep>) -> bool {
        call.iter().any(|step| step.writes())
    }

    fn checkers(_: &History<Predicates>, _: &Assumed, expect: &str) -> Checks<Predicates> {
        let level: Level = expect.parse().map_err(Error::Asked)?;
        Ok(vec![Box::new(Phantoms::expecting(level))])
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Predicates>, Vec<Note>), Error> {
        reading::plain(text, how)
    }

    /// Adds the other writes to the same groups, as calls of unknown outcome. Without them, the rows would come from nowhere.
    fn alone(
        whole: &History<Predicates>,
        part: History<Predicates>,
        _: &Assumed,
    ) -> (History<Predicates>, Option<String>) {
        let groups = BTreeSet::from_iter(
            part.spans()
                .iter()
                .flat_map(|span| &span.call)
                .map(|step| step.group),
        );
        let writes = |span: &Span<Predicates>| {
            let call = Vec::from_iter(
                span.call
                    .iter()
                    .copied()
                    .filter(|step| step.writes() && groups.contains(&step.group)),
            );
            (!call.is_empty()).then_some(call)
        };
        let note = "the other writes to the same groups are included, without their outcomes";
        (
            excerpt::with_unknown(whole, &part, writes),
            Some(note.to_owned()),
        )
    }

    /// The setting `keys` counts a group as three keys, and `writes` limits the writes to a group.
    fn load_with(
        settings: &TransactionSettings,
        conditions: &Conditions,
        reads: Reads,
    ) -> Option<Load<Predicates>> {
        let begun = Arc::<AtomicI64>::default();
        let mut steps = Steps {
            rng: conditions.seed.derive("predicates").rng(),
            reads,
            most: (settings.steps, settings.writes.min(WRITES)),
            groups: VecDeque::new(),
            begun: Arc::clone(&begun),
            due: VecDeque::new(),
        };
        for _ in 0..=settings.keys.div_ceil(3) {
            steps.begin_group();
        }
        let last = last::each_once::<Predicates>(conditions.settle, move || {
            let all = Vec::from_iter(
                (0..begun.load(Relaxed))
                    .map(|group| RowStep::new(group, RowOp::Range(0, 2 * NEWCOMERS))),
            );
            all.chunks(READ_TOGETHER).map(<[_]>::to_vec).collect()
        });
        Some(Load {
            calls: from_fn(move |_| Some(steps.transaction())).boxed(),
            last,
            watch: None,
        })
    }
}
