//! The *CAP card*: for each shape of partition and each side, what reads and writes gave up. It is an observation, and no proof: in
//! another run, the system may give up more.

use std::collections::BTreeMap;

use history::{
    Index, Nanos,
    fault::{FaultId, FaultSpan},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    Availability, Count, Impact, Latency, Recovery, Role, Service, Side, Use, blame::Blame,
};
use crate::{Cause, Check, Classified, Verdict, findings::evidence};

/// What a system gave up in one run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Card {
    /// The checks of consistency, such as `linearizable`.
    pub properties: Vec<String>,
    /// The partitions that were seen to take effect, by their shapes.
    pub shapes: Vec<ShapeRow>,
    /// The number of partitions that were injected but not seen to take effect. The card says nothing about them.
    pub unproven: u64,
    /// The latency of reads while no fault was in force.
    pub normal_reads: Option<Latency>,
    /// The same for writes.
    pub normal_writes: Option<Latency>,
}

/// What partitions must have in common to be counted together.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Shape {
    /// Whether another fault was in force too, which may have caused some of the observations.
    pub overlapped: bool,
    /// How the links were cut.
    pub form: Form,
    /// The numbers of nodes on the sides, the largest first.
    pub sizes: Vec<usize>,
    /// Whether the partition was aimed at the leader.
    pub isolates_leader: bool,
}

/// How a partition has cut the links.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Form {
    /// No message passes between the sides.
    Split,
    /// Some nodes are on several sides, as in a bridge or a ring.
    Partial,
    /// Messages pass in one direction.
    OneWay,
}

/// Returns whether a fault cuts links between nodes.
fn parts_nodes(fault: &FaultSpan) -> bool {
    fault.kind == "partition" && !fault.facts.only_clients
}

impl Form {
    /// Returns the form of a fault, if it is a partition of the nodes that was seen to take effect.
    pub(super) fn of(fault: &FaultSpan, impact: &Impact) -> Option<Self> {
        (parts_nodes(fault) && fault.took_effect()).then(|| match fault.facts.cut.one_way {
            true => Self::OneWay,
            false if impact.sides.iter().any(|it| it.role == Role::Overlapping) => Self::Partial,
            false => Self::Split,
        })
    }
}

/// The partitions of one shape.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShapeRow {
    /// The shape.
    #[serde(flatten)]
    pub shape: Shape,
    /// The numbers of the partitions in `faults.jsonl`.
    pub faults: Vec<FaultId>,
    /// Their sides, by role.
    pub sides: Vec<SideRow>,
}

/// The sides of one role in the partitions of one shape.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SideRow {
    /// The role.
    pub role: Role,
    /// What reads gave up.
    pub reads: Tradeoff,
    /// What writes gave up.
    pub writes: Tradeoff,
}

/// What the reads, or the writes, of such sides gave up.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Tradeoff {
    /// The conclusion from the fields below.
    pub gave_up: Choice,
    /// The calls of all these sides.
    #[serde(flatten)]
    pub calls: Count,
    /// The worst availability of a side.
    pub availability: Availability,
    /// The number of sides that served their clients at the end.
    pub serving: u64,
    /// The number of sides that did not. The others had too few calls, or too little time.
    pub not_serving: u64,
    /// The verdict on their answers.
    pub consistency: Consistency,
    /// The longest outages of the sides that served again after one, unless they lack a majority.
    pub failover: Option<Spread>,
    /// The recoveries of the sides that did not serve at the end, unless another fault came first.
    pub recovery: Option<Spread>,
    /// The median of the median latencies of the sides that served.
    pub latency: Option<Nanos>,
}

/// Some times.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Spread {
    /// Their median.
    pub median: Nanos,
    /// The longest.
    pub longest: Nanos,
}

impl Spread {
    fn of(times: impl Iterator<Item = Nanos>) -> Option<Self> {
        let mut times = Vec::from_iter(times);
        times.sort_unstable();
        Some(Self {
            longest: *times.last()?,
            median: times[(times.len() - 1) / 2],
        })
    }
}

/// The verdict on the answers of a side.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Consistency {
    /// No checker has reached a conclusion, or the run has violations that were only counted, which may be this side's.
    Unknown,
    /// No violation is this side's.
    NoViolation,
    /// The answers are part of violations with these codes.
    Violated(Vec<String>),
}

/// What a system was seen to give up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Choice {
    /// There were too few calls, or too little time, to say.
    Undecided,
    /// The side served, and no violation was found.
    Neither,
    /// The side did not serve.
    Availability,
    /// Its answers are part of a violation.
    Consistency,
    /// Both.
    Both,
    /// The side served, but nothing shows that it was consistent: its answers were not judged, or it could not know the writes that
    /// another side took meanwhile.
    PerhapsConsistency,
}

/// A function that checks the calls with these invocations.
type CheckPart<'a> = &'a dyn Fn(&[Index]) -> Vec<Check>;

/// The checker `cap`.
pub struct Cap<'a> {
    /// The faults of the run.
    pub faults: &'a [FaultSpan],
    /// Their measured impact.
    pub service: &'a Service,
    /// The verdicts of the checkers of consistency.
    pub judged: Vec<&'a Check>,
    /// Runs them on a part of the history; `None` if the history is itself only a part of its run.
    pub check_part: Option<CheckPart<'a>>,
    /// The beginning of the final reads.
    pub final_reads: Option<Nanos>,
}

/// A side, with its partition.
pub(super) type Placed<'a> = (&'a Impact, &'a Side);

impl Cap<'_> {
    /// The name of the checker.
    pub const NAME: &'static str = "cap";
    /// What it decides.
    pub const DECIDES: &'static str =
        "what each side of a partition gave up: consistency or availability";
    /// The limits of its verdicts.
    pub const LIMITS: &'static str = "never fails, because giving up either is not a violation; unknown if no operation was sent during a partition";

    /// Returns the card, or `None` if no partition took effect.
    pub fn card(&self, calls: &Classified<'_>) -> Option<Card> {
        let mut shapes: BTreeMap<Shape, Vec<&Impact>> = BTreeMap::new();
        let mut unproven = 0;
        for fault in self.faults.iter().filter(|it| parts_nodes(it)) {
            let Some(impact) = self.service.of_fault(fault.id) else {
                continue;
            };
            match self.shape(fault, impact) {
                Some(shape) => shapes.entry(shape).or_default().push(impact),
                None => unproven += 1,
            }
        }
        let mut blame = Blame::new(self, calls);
        let rows = shapes.into_iter().map(|(shape, impacts)| {
            let mut roles: BTreeMap<Role, Vec<Placed<'_>>> = BTreeMap::new();
            for impact in &impacts {
                for side in &impact.sides {
                    roles.entry(side.role).or_default().push((impact, side));
                }
            }
            // Checking the reads of one side may also show a violation of another side's writes, so all reads come first.
            let reads = Vec::from_iter(roles.values().map(|sides| blame.judge(sides, Use::Read)));
            let sides = roles
                .iter()
                .zip(reads)
                .map(|((role, sides), reads)| SideRow {
                    role: *role,
                    reads: tradeoff(sides, Use::Read, reads),
                    writes: tradeoff(sides, Use::Write, blame.judge(sides, Use::Write)),
                });
            ShapeRow {
                sides: sides.collect(),
                faults: impacts.iter().map(|it| it.fault).collect(),
                shape,
            }
        });
        let [normal_reads, normal_writes] = self.service.normal;
        let card = Card {
            properties: self.judged.iter().map(|it| it.name.clone()).collect(),
            shapes: rows.collect(),
            unproven,
            normal_reads,
            normal_writes,
        };
        (!card.shapes.is_empty()).then_some(card)
    }

    fn shape(&self, fault: &FaultSpan, impact: &Impact) -> Option<Shape> {
        let mut sizes = Vec::from_iter(fault.sides.iter().map(Vec::len));
        sizes.sort_unstable_by(|a, b| b.cmp(a));
        let mut others = self.faults.iter().filter(|it| it.id != fault.id);
        Some(Shape {
            form: Form::of(fault, impact)?,
            overlapped: others.any(|it| it.overlaps(impact.from, impact.until)),
            sizes,
            isolates_leader: fault.facts.cut.isolates_leader,
        })
    }
}

fn tradeoff(sides: &[Placed<'_>], of: Use, consistency: Consistency) -> Tradeoff {
    let all = || sides.iter().map(|it| it.1.access(of));
    let serving = |serves| all().filter(move |it| it.availability.serves() == Some(serves));
    let availability = all().map(|it| it.availability).max();
    let availability = availability.unwrap_or(Availability::TooFewCalls);
    let misses_writes = |(impact, side): &Placed<'_>| {
        let mut others = impact.sides.iter().filter(|it| it.nodes != side.nodes);
        // Unless it has refused them, another side may have taken writes.
        side.role.is_cut_off()
            && others.any(|it| it.writes.availability != Availability::Unavailable)
    };
    let gave_up = match (availability.serves(), &consistency) {
        (Some(false), Consistency::Violated(_)) => Choice::Both,
        (Some(false), _) => Choice::Availability,
        (_, Consistency::Violated(_)) => Choice::Consistency,
        (None, _) => Choice::Undecided,
        (_, Consistency::NoViolation) if !sides.iter().any(misses_writes) => Choice::Neither,
        _ => Choice::PerhapsConsistency,
    };
    let can_fail_over = sides.iter().all(|it| !it.1.role.is_cut_off());
    let outages = serving(true).map(|it| it.longest_outage);
    let down = all().filter(|it| it.availability.serves() != Some(true) && it.longest_outage.0 > 0);
    Tradeoff {
        gave_up,
        calls: Count::sum(all().map(|it| it.calls)),
        availability,
        serving: serving(true).count() as u64,
        not_serving: serving(false).count() as u64,
        consistency,
        failover: Spread::of(outages.filter(|it| can_fail_over && it.0 > 0)),
        recovery: Spread::of(down.filter_map(|it| match it.recovery {
            Recovery::After { time, disturbed } if !disturbed => Some(time),
            _ => None,
        })),
        latency: Spread::of(serving(true).filter_map(|it| it.latency)).map(|it| it.median),
    }
}

impl Card {
    /// Returns the verdict of the checker.
    pub fn verdict(&self) -> Verdict {
        let sides = || self.shapes.iter().flat_map(|it| &it.sides);
        let reads: u64 = sides().map(|it| it.reads.calls.asked).sum();
        let writes: u64 = sides().map(|it| it.writes.calls.asked).sum();
        if reads + writes == 0 {
            return Verdict::Unknown(Cause {
                code: "cap/no-calls".to_owned(),
                text: "no operation was sent to a known node during a partition".to_owned(),
                remedy: "raise the rate, make partitions last longer, and bind clients to nodes"
                    .to_owned(),
            });
        }
        let partitions = self.shapes.iter().map(|it| it.faults.len() as u64).sum();
        let counts = [
            ("partitions", partitions),
            ("reads under partition", reads),
            ("writes under partition", writes),
        ];
        Verdict::Pass(evidence(counts, Vec::new()))
    }
}
