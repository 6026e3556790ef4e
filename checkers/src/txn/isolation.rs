//! The checker `isolation`: decides whether a history of transactions satisfies the expected isolation level. Also reports the
//! anomalies in the history, and all levels that the history violates.

use history::{History, Txn, foreign::Start};
use rayon::prelude::*;

use super::{
    Anomaly, Level,
    append::Lists,
    cycles::{self, Cycles},
    explain::Explainer,
    fractured::{self, Versions},
    graph::{Graph, Label},
    incident::{HUB, Incidents, Part},
    order,
    orders::{self, Disorders},
    register::{Assumed, Registers},
    shrink::{Witness, shrink},
    table::{Fate, Kind, Table, What},
    views::{self, Breach},
};
use crate::{Budget, Cause, Checker, Evidence, Finding, Verdict};

/// The divisor of the budget. The checker runs many searches, and each may use 1/`SHARE` of the whole budget. A typical search
/// looks for one class of cycles in one component of the dependency graph.
pub(super) const SHARE: u64 = 50;
/// The size of the largest history that is always judged at every level, counted in steps (reads and writes of transactions).
/// Some levels need a search for an order of transactions. For a larger history, this search runs only if the expected level
/// needs it.
const FEW: usize = 100_000;
/// The number of keys that one task judges.
const KEYS: usize = 256;

/// A checker that decides whether a history of transactions satisfies an isolation level.
#[derive(Debug, Clone, Copy)]
pub struct Isolation {
    expected: Level,
    assumed: Assumed,
}

/// An anomaly with its proof.
#[derive(Debug, Clone, PartialEq)]
pub struct Found {
    /// The anomaly.
    pub anomaly: Anomaly,
    /// The clearest instance of the anomaly. The finding's `property` is the weakest level that excludes the anomaly.
    pub finding: Finding,
}

/// The complete result for a history of transactions.
#[derive(Debug, Clone, PartialEq)]
pub struct Judgement {
    /// The anomalies that were found, the worst first.
    pub found: Vec<Found>,
    /// The anomalies that cannot be ruled out: they were not searched for, or the budget ran out.
    pub undecided: Vec<Anomaly>,
    /// The weakest levels that are violated.
    pub violated: Vec<Level>,
    /// The strongest levels without a violation.
    pub unviolated: Vec<Level>,
    /// The evidence that was examined.
    pub evidence: Evidence,
    /// The number of reads in committed transactions.
    pub reads: u64,
    /// The number of keys that were used both as lists and as registers, and are therefore not judged.
    pub mixed: u64,
    /// The number of values that were written to a key more than once. For these, it is unknown which write a read saw.
    pub repeated: u64,
}

/// The result of the search for violations, before it is described in words.
pub(super) struct Survey {
    pub(super) incidents: Incidents,
    pub(super) versions: Versions,
    pub(super) cycles: Cycles,
    pub(super) breaches: Vec<Breach>,
    pub(super) disorders: Disorders,
    /// Whether each transaction certainly committed.
    committed: Vec<bool>,
    ambiguous: u64,
    edges: usize,
}

impl Isolation {
    /// Returns a checker that expects this level.
    pub fn expecting(expected: Level) -> Self {
        Self {
            expected,
            assumed: Assumed::default(),
        }
    }

    /// Ignores the recorded order between sessions, and uses only the order within each session. Levels that depend on real time
    /// are not judged. Use this for history formats that do not record real time, such as Plume's.
    pub fn without_real_time(mut self) -> Self {
        self.assumed.no_real_time = true;
        self
    }

    /// Sets the initial value of the registers. The default is no value.
    pub fn starting(mut self, start: Start) -> Self {
        self.assumed.start = start;
        self
    }

    /// Judges a history against all levels.
    pub fn judge(&self, history: &History<Txn>, budget: Budget) -> Judgement {
        let table = Table::new(history);
        let survey = self.survey(&table, budget.steps / SHARE);
        let mut judgement = self.conclude(&table, &survey);
        judgement.count(&table, &survey, self.assumed);
        judgement
    }

    /// Finds all violations, but does not describe them yet. `steps` limits the work of each search for cycles.
    pub(super) fn survey(&self, table: &Table<'_>, steps: u64) -> Survey {
        let mut parts = self.keys(table);
        let (mut incidents, mut versions) = (Incidents::default(), Versions::new(table.size()));
        let mut committed: Vec<bool> = table.fates.iter().map(|f| *f == Fate::Ok).collect();
        let mut ambiguous = 0;
        let mut nodes = table.len() as u32;
        for part in &mut parts {
            versions.add(&std::mem::take(&mut part.versions));
            incidents.merge(std::mem::take(&mut part.incidents));
            for txn in std::mem::take(&mut part.seen) {
                committed[txn as usize] = true;
            }
            ambiguous += part.ambiguous;
            for edge in &mut part.edges {
                for end in [&mut edge.from, &mut edge.to] {
                    if *end & HUB != 0 {
                        *end = nodes + (*end & !HUB);
                    }
                }
            }
            nodes += part.hubs;
        }
        let (sessions, (real_time, hubs)) = rayon::join(
            || order::processes(&table.processes, &committed),
            || match self.assumed.no_real_time {
                true => (Vec::new(), 0),
                false => order::realtime(
                    &table.invoked,
                    |txn| table.committed_by(txn),
                    &committed,
                    nodes,
                ),
            },
        );
        nodes += hubs;
        let graph = {
            // A transaction with an unknown outcome might not have committed. So its edges are left out, unless a read saw one of
            // its writes.
            let there = |node: u32| committed.get(node as usize).is_none_or(|there| *there);
            let edges = parts.iter().map(|part| &part.edges);
            let edges = edges.chain([&sessions, &real_time]).flatten();
            Graph::new(table.len() as u32, nodes, edges, |edge| {
                there(edge.from) && there(edge.to)
            })
        };
        drop((parts, sessions, real_time));
        let seen = views::Seen {
            table,
            versions: &versions,
            committed: &committed,
            graph: &graph,
        };
        let asked = table.size() <= FEW || self.needs_order();
        // Most histories of registers are correct, so first look for a serial order that respects real time. If one exists, the
        // history satisfies every level.
        let promising = asked && !self.assumed.no_real_time && incidents.0.is_empty();
        let ((fractured, cycles), (ought, strict)) = rayon::join(
            || {
                rayon::join(
                    || fractured::find(table, &versions),
                    || cycles::search(&graph, steps, |txn| table.fate(txn) == Fate::Ok),
                )
            },
            || match promising.then(|| orders::strict(&seen, steps)).flatten() {
                Some(strict) => (None, Some(strict)),
                None => (Some(views::Ought::of_registers(&seen)), None),
            },
        );
        incidents.merge(fractured);
        if strict.as_ref().is_some_and(orders::Strict::is_there)
            && incidents.0.is_empty()
            && cycles.found.is_empty()
        {
            return Survey {
                incidents,
                versions,
                cycles,
                breaches: Vec::new(),
                disorders: Disorders::default(),
                edges: graph.edges(),
                committed,
                ambiguous,
            };
        }
        let ought = ought.unwrap_or_else(|| views::Ought::of_registers(&seen));
        let mut shown = incidents
            .0
            .iter()
            .map(|(i, _)| i.anomaly)
            .collect::<Vec<_>>();
        shown.extend(cycles.found.iter().map(|cycle| cycle.anomaly));
        let known = |level: Level| shown.iter().any(|anomaly| anomaly.excluded_by(level));
        let cyclic = cycles.components > 0;
        let breaches = views::find(&seen, ought, cyclic, steps, &known);
        let missed = |level: Level| {
            let views = breaches.iter().map(|breach| Anomaly::View(breach.view));
            let told = !self.assumed.no_real_time || !level.needs_real_time();
            !told || known(level) || views.into_iter().any(|view| view.excluded_by(level))
        };
        let disorders = orders::find(&seen, steps, asked, strict, &missed);
        Survey {
            incidents,
            versions,
            cycles,
            breaches,
            disorders,
            committed,
            ambiguous,
            edges: graph.edges(),
        }
    }

    /// Returns whether the expected level needs a search for an order of transactions.
    fn needs_order(&self) -> bool {
        [Level::SnapshotIsolation, Level::RepeatableRead]
            .into_iter()
            .any(|level| self.expected.implies(level))
    }

    /// Judges each key separately, and returns the results.
    fn keys(&self, table: &Table<'_>) -> Vec<Part> {
        let keys: Vec<u32> = (0..table.keys.len() as u32).collect();
        let judge = |keys: &[u32]| {
            let (mut part, mut lists, mut registers) =
                (Part::default(), Lists::default(), Registers::default());
            for key in keys {
                match table.kinds[*key as usize] {
                    Kind::List => lists.judge(table, *key, &mut part),
                    Kind::Register => registers.judge(table, *key, self.assumed, &mut part),
                    Kind::Unknown | Kind::Mixed => {}
                }
            }
            part
        };
        match keys.len() <= KEYS {
            true => vec![judge(&keys)],
            false => keys.par_chunks(KEYS).map(judge).collect(),
        }
    }

    /// Describes all findings in words. Each finding has a witness, which is a set of transactions that proves the anomaly. The
    /// witness is made as small as possible.
    fn conclude(&self, table: &Table<'_>, survey: &Survey) -> Judgement {
        let (versions, cycles) = (&survey.versions, &survey.cycles);
        let teller = Explainer { table, versions };
        let smallest = |anomaly, core: &[u32]| shrink(self, table, versions, anomaly, core);
        let incidents = survey.incidents.0.iter().map(|(incident, more)| {
            let witness = smallest(incident.anomaly, &incident.txns);
            let minimal = witness.is_some();
            let witness = witness.unwrap_or_else(|| Witness::incident(incident));
            (incident.anomaly, teller.tell(&witness, minimal, *more))
        });
        let cycled = cycles.found.iter().map(|cycle| {
            let tell = |edges: &[(u32, u32, Label)], more| {
                let core: Vec<u32> = edges.iter().map(|edge| edge.0).collect();
                let witness = smallest(cycle.anomaly, &core);
                let minimal = witness.is_some();
                teller.tell(
                    &witness.unwrap_or_else(|| Witness::cycle(edges)),
                    minimal,
                    more,
                )
            };
            let mut finding = tell(&cycle.edges, cycle.more);
            finding.earliest = (cycle.earliest.as_ref()).map(|edges| Box::new(tell(edges, 0)));
            (cycle.anomaly, finding)
        });
        let viewed = survey.breaches.iter().map(|breach| {
            let anomaly = Anomaly::View(breach.view);
            let witness = smallest(anomaly, &breach.txns());
            let minimal = witness.is_some();
            let witness = witness.unwrap_or_else(|| Witness::breach(breach));
            (anomaly, teller.tell(&witness, minimal, breach.more))
        });
        let disordered = survey.disorders.found.iter().map(|disorder| {
            let witness = smallest(disorder.anomaly(), &disorder.txns);
            let minimal = witness.is_some();
            let witness = witness.unwrap_or_else(|| Witness::disorder(disorder));
            (disorder.anomaly(), teller.tell(&witness, minimal, 0))
        });
        let found = incidents.chain(cycled).chain(viewed).chain(disordered);
        let found = found.map(|(anomaly, finding)| Found { anomaly, finding });
        let mut found: Vec<Found> = found.collect();
        found.sort_by_key(|found| found.anomaly);
        let (bad, good): (Vec<Level>, Vec<Level>) = Level::ALL
            .into_iter()
            .partition(|level| found.iter().any(|f| f.anomaly.excluded_by(*level)));
        let undecided = cycles.undecided.iter().chain(&survey.disorders.undecided);
        let undecided: Vec<Anomaly> = undecided.copied().collect();
        let decided = |level: &Level| !undecided.iter().any(|a| a.excluded_by(*level));
        let told = |level: &Level| !self.assumed.no_real_time || !level.needs_real_time();
        let good = good
            .into_iter()
            .filter(|level| decided(level) && told(level));
        let good: Vec<Level> = good.collect();
        Judgement {
            violated: Level::weakest(&bad),
            unviolated: Level::strongest(&good),
            found,
            undecided,
            evidence: Evidence::default(),
            reads: 0,
            mixed: 0,
            repeated: 0,
        }
    }
}

impl Judgement {
    fn count(&mut self, table: &Table<'_>, survey: &Survey, assumed: Assumed) {
        let ambiguous = survey.ambiguous;
        self.repeated = ambiguous;
        let fates = |fate| table.fates.iter().filter(|f| **f == fate).count() as u64;
        let seen = table.fates.iter().zip(&survey.committed);
        let seen = seen.filter(|(fate, there)| **fate == Fate::Info && **there);
        let steps = (0..table.size() as u32).map(|at| table.step(at).what);
        self.reads = steps.filter(|w| matches!(w, What::Read(_))).count() as u64;
        self.mixed = table.kinds.iter().filter(|k| **k == Kind::Mixed).count() as u64;
        let counts = [
            ("ok transactions", fates(Fate::Ok)),
            ("reads", self.reads),
            ("fail", fates(Fate::Fail)),
            ("info", fates(Fate::Info)),
            ("info whose writes were seen", seen.count() as u64),
            ("keys", table.keys.len() as u64),
            ("edges", survey.edges as u64),
        ];
        self.evidence.counts = counts.map(|(what, n)| (what.to_owned(), n)).to_vec();
        let mut notes = Vec::new();
        if ambiguous > 0 {
            notes.push(format!(
                "{ambiguous} values were written to a key more than once; reads of them prove nothing"
            ));
        }
        if assumed.start == Start::Unknown && table.kinds.contains(&Kind::Register) {
            notes.push(format!("assumed: {}", assumed.start));
        }
        for (given, name) in [
            (assumed.sequential_keys, "sequential"),
            (assumed.linearizable_keys, "linearizable"),
        ] {
            if given {
                notes.push(format!(
                    "assumed as requested: each register on its own is {name}"
                ));
            }
        }
        for found in &self.found {
            let entry = found.anomaly.entry();
            self.evidence.anomalies.push(format!(
                "found {} ({}), which {} excludes",
                entry.code,
                entry.name,
                list(entry.excluded_by, "or")
            ));
        }
        if !self.violated.is_empty() {
            notes.push(format!(
                "the weakest violated: {}",
                list(&self.violated, "and")
            ));
        }
        if !self.unviolated.is_empty() {
            notes.push(format!(
                "strongest level with no violation found: {}",
                list(&self.unviolated, "and")
            ));
        }
        self.evidence.notes = notes;
    }

    /// Returns whether a level is violated.
    pub(crate) fn violates(&self, level: Level) -> bool {
        self.violated.iter().any(|weakest| level.implies(*weakest))
    }

    /// Returns the strongest level of `Level::WEAK` without a violation.
    pub fn strongest_weak(&self) -> Option<Level> {
        let good = |level: &Level| !self.violates(*level);
        Level::WEAK.into_iter().rfind(good)
    }

    /// Returns the verdict about a level.
    pub fn verdict(&self, expected: Level) -> Verdict {
        let excluded = |found: &&Found| found.anomaly.excluded_by(expected);
        let mut findings: Vec<Finding> = self
            .found
            .iter()
            .filter(excluded)
            .map(|found| {
                let mut finding = found.finding.clone();
                finding.property = expected.name().to_owned();
                finding
            })
            .collect();
        if let Some(first) = findings.first_mut() {
            first.amend(|it| it.explanation += &format!(" {}", self.levels()));
            return Verdict::Fail(findings);
        }
        let unknown = |code: &str, text: String, remedy: &str| {
            Verdict::Unknown(Cause {
                code: code.to_owned(),
                text,
                remedy: remedy.to_owned(),
            })
        };
        if let Some(anomaly) = self.undecided.iter().find(|a| a.excluded_by(expected)) {
            return unknown(
                "budget/search",
                format!("the search for {} used up its budget", anomaly.entry().code),
                "check only the beginning of the history",
            );
        }
        if self.mixed > 0 {
            return unknown(
                "isolation/mixed-keys",
                format!(
                    "{} keys were used both as lists and as registers",
                    self.mixed
                ),
                "use each key with append and r, or with w and r",
            );
        }
        if self.repeated > 0 {
            return unknown(
                "isolation/repeated-values",
                format!(
                    "{} values were written to a key more than once, so it is unknown which write was read",
                    self.repeated
                ),
                "write each value to a key only once",
            );
        }
        if self.reads == 0 {
            return unknown(
                "isolation/nothing-read",
                "no transaction with a read succeeded".to_owned(),
                "check the errors of the transactions, or add reads to the workload",
            );
        }
        Verdict::Pass(self.evidence.clone())
    }

    /// Describes in one sentence which levels are violated, and which levels showed no violation.
    fn levels(&self) -> String {
        let violated = list(&self.violated, "and");
        match self.unviolated.is_empty() {
            true => format!("Overall, this history violates {violated} and every stronger level."),
            false => format!(
                "Overall, this history violates {violated} and every stronger level; no violation of {} was found.",
                list(&self.unviolated, "or")
            ),
        }
    }
}

/// Returns a list such as `a, b and c`.
fn list(levels: &[Level], last: &str) -> String {
    let names: Vec<String> = levels.iter().map(Level::to_string).collect();
    match names.split_last() {
        None => "no level".to_owned(),
        Some((only, [])) => only.clone(),
        Some((end, front)) => format!("{} {last} {end}", front.join(", ")),
    }
}

impl Checker<Txn> for Isolation {
    fn name(&self) -> &str {
        "isolation"
    }

    fn decides(&self) -> String {
        format!(
            "the transactions show no anomaly that {} excludes",
            self.expected
        )
    }

    fn limits(&self) -> &'static str {
        "sound; complete within its budget, except that it misses some violations of parallel-snapshot-isolation and \
         prefix-consistency with registers"
    }

    fn check(&self, history: &History<Txn>, budget: Budget) -> Verdict {
        self.judge(history, budget).verdict(self.expected)
    }
}
