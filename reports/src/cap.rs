//! The words for the CAP card, and for the availability in the table of faults. All figures are fields of the report.

use checkers::cap::{
    Access, Availability, Card, Choice, Consistency, Count, Form, Latency, Recovery, Role,
    ShapeRow, Side, Spread, Tradeoff,
};

use crate::{
    FaultView, Report,
    escape::{VALUE, inert},
    number::{count, grouped, list, nanos, percent},
};

/// Sanitizes the texts of a report's service and card for display (see [`escape`](crate::escape)).
pub(crate) fn clean(report: &mut Report) {
    let sides = report
        .service
        .faults
        .iter_mut()
        .flat_map(|it| &mut it.sides);
    let mut texts = Vec::from_iter(sides.flat_map(|it| &mut it.nodes));
    texts.extend(report.service.nodes.iter_mut().map(|it| &mut it.name));
    if let Some(card) = &mut report.cap {
        texts.extend(&mut card.properties);
        let sides = card.shapes.iter_mut().flat_map(|it| &mut it.sides);
        for tradeoff in sides.flat_map(|it| [&mut it.reads, &mut it.writes]) {
            if let Consistency::Violated(codes) = &mut tradeoff.consistency {
                texts.extend(codes);
            }
        }
    }
    for text in texts {
        *text = inert(text, VALUE);
    }
}

/// Returns the sides of a fault that received calls.
pub(crate) fn sides<'a>(
    report: &'a Report,
    fault: &FaultView,
) -> impl Iterator<Item = &'a Side> + use<'a> {
    let sides = report.service.of_fault(fault.span.id).into_iter();
    (sides.flat_map(|it| &it.sides)).filter(|it| it.reads.calls.asked + it.writes.calls.asked > 0)
}

pub(crate) fn accesses(side: &Side) -> [(&'static str, &Access); 2] {
    [("reads", &side.reads), ("writes", &side.writes)]
}

pub(crate) fn role(role: &Role) -> &'static str {
    match role {
        Role::Majority => "majority",
        Role::Half => "half",
        Role::Minority => "minority",
        Role::Overlapping => "all sides",
        Role::Targets => "targets",
        Role::Others => "others",
    }
}

/// Returns the answered share of some calls: `12.5% of 40`.
pub(crate) fn share(calls: &Count) -> String {
    match calls.asked {
        0 => "no operations".to_owned(),
        asked => format!("{} of {}", percent(calls.answered, asked), grouped(asked)),
    }
}

/// Returns the longest outage after a comma, with the recovery unless the side served at the end. Empty if there was none.
pub(crate) fn outage(access: &Access) -> String {
    if access.longest_outage.0 == 0 {
        return String::new();
    }
    let recovery = match access.recovery {
        _ if access.availability.serves() == Some(true) => String::new(),
        Recovery::NotHealed | Recovery::NotAsked => String::new(),
        Recovery::Never => ", no recovery".to_owned(),
        Recovery::After { time, disturbed } => {
            let beside = if disturbed { " amid faults" } else { "" };
            format!(", recovery {}{beside}", nanos(time))
        }
    };
    format!(", outage {}{recovery}", nanos(access.longest_outage))
}

/// Says what consistency means here, and what calls cost without faults.
pub(crate) fn introduction(card: &Card) -> String {
    let mut text = match card.properties.len() {
        0 => "Consistency was not checked.".to_owned(),
        _ => format!("Consistency is judged by: {}.", list(&card.properties)),
    };
    let normal = [("reads", card.normal_reads), ("writes", card.normal_writes)];
    let normal = Vec::from_iter(normal.into_iter().filter_map(|(what, latency)| {
        let Latency { median, p99 } = latency?;
        Some(format!(
            "{what} took {} (99% within {})",
            nanos(median),
            nanos(p99)
        ))
    }));
    if !normal.is_empty() {
        text += &format!(" Without faults, {}.", list(&normal));
    }
    if card.unproven > 0 {
        let unproven = count(card.unproven, "partition", "partitions");
        text += &format!(" The card leaves out {unproven} without a confirmed effect.");
    }
    text
}

/// Returns the number of shapes that are not folded: those without other faults, or else the first.
fn shown(card: &Card) -> usize {
    (card.shapes.partition_point(|it| !it.shape.overlapped)).clamp(1, card.shapes.len().max(1))
}

pub(crate) fn leading(card: &Card) -> impl Iterator<Item = &ShapeRow> {
    card.shapes.iter().take(shown(card))
}

pub(crate) fn further(card: &Card) -> impl Iterator<Item = &ShapeRow> {
    card.shapes.iter().skip(shown(card))
}

/// Returns the caption of a shape: `Split 2 | 1, leader cut off: 3 partitions`.
pub(crate) fn shape(row: &ShapeRow) -> String {
    let shape = &row.shape;
    let form = match (shape.form, shape.sizes.len()) {
        (Form::Split, _) => "Split",
        (Form::OneWay, _) => "One-way cut",
        (Form::Partial, 2) => "Bridge",
        (Form::Partial, _) => "Partial cut",
    };
    let sizes = Vec::from_iter(shape.sizes.iter().map(usize::to_string)).join(" | ");
    let leader = if shape.isolates_leader {
        ", leader cut off"
    } else {
        ""
    };
    let others = if shape.overlapped {
        ", beside other faults that may be the cause"
    } else {
        ""
    };
    let partitions = count(row.faults.len() as u64, "partition", "partitions");
    format!("{form} {sizes}{leader}{others}: {partitions}")
}

/// A row of the card: the reads, or the writes, of one kind of side.
pub(crate) struct Line {
    pub(crate) who: String,
    pub(crate) gave_up: &'static str,
    pub(crate) class: &'static str,
    pub(crate) why: String,
    pub(crate) answered: String,
    /// The headings of the other columns, and their texts.
    pub(crate) times: [(&'static str, Option<String>); 3],
}

pub(crate) fn lines(card: &Card, row: &ShapeRow) -> Vec<Line> {
    let both = row.sides.iter().flat_map(|side| {
        let role = role(&side.role);
        [
            line(format!("{role}: reads"), &side.reads, card.normal_reads),
            line(format!("{role}: writes"), &side.writes, card.normal_writes),
        ]
    });
    both.collect()
}

fn line(who: String, it: &Tradeoff, normal: Option<Latency>) -> Line {
    let (gave_up, class) = match it.gave_up {
        Choice::Undecided => ("unknown", ""),
        Choice::Neither => ("neither", " pass"),
        Choice::Availability => ("availability", " unknown"),
        Choice::Consistency => ("consistency", " bad"),
        Choice::Both => ("both", " bad"),
        Choice::PerhapsConsistency => ("perhaps consistency", " unknown"),
    };
    let mut why = Vec::new();
    match (&it.consistency, it.gave_up) {
        (Consistency::Violated(codes), _) => why.push(codes.join(", ")),
        (Consistency::NoViolation, Choice::PerhapsConsistency) => {
            why.push("no violation found, but cut off from others’ writes".to_owned())
        }
        (_, Choice::PerhapsConsistency) => why.push("its answers have no verdict".to_owned()),
        _ => {}
    }
    why.extend(match it.availability {
        Availability::TooFewCalls => Some("too few operations".to_owned()),
        Availability::TooShort => Some("healed too soon to tell".to_owned()),
        Availability::Partial => Some("only some operations were answered".to_owned()),
        _ => None,
    });
    if it.serving > 0 && it.not_serving > 0 {
        why.push(format!(
            "served in {} of {}",
            it.serving,
            it.serving + it.not_serving
        ));
    }
    let spread = |it: Spread| match [it.median, it.longest].map(nanos) {
        [median, longest] if median == longest => median,
        [median, longest] => format!("{median}, at most {longest}"),
    };
    let latency = it.latency.map(|during| match normal {
        Some(normal) => format!("{} (usually {})", nanos(during), nanos(normal.median)),
        None => nanos(during),
    });
    Line {
        who,
        gave_up,
        class,
        why: why.join("; "),
        answered: share(&it.calls),
        times: [
            ("Failover", it.failover.map(spread)),
            ("Recovery", it.recovery.map(spread)),
            ("Median latency", latency),
        ],
    }
}
