//! Writes the sentences of the CAP card: the part of a report that says whether a system gave up consistency or availability
//! during partitions.

use std::{collections::BTreeMap, time::Duration};

use history::Nanos;

use super::{
    Access, Availability, Choice, Consistency, Latency, Normal, Partition, Recovery, Role, Side,
    Use,
};
use crate::words::{capital, duration};

fn time(of: Nanos) -> String {
    duration(Duration::from_nanos(of.0))
}

fn what(of: Use, n: u64) -> &'static str {
    match (of, n) {
        (Use::Read, 1) => "read",
        (Use::Read, _) => "reads",
        (Use::Write, 1) => "write",
        (Use::Write, _) => "writes",
    }
}

/// Returns the name of a side: `the minority {n1 n2}`.
fn side(side: &Side) -> String {
    let role = match side.role {
        Role::Minority => "the minority",
        Role::Half => "one half",
        Role::Majority => "the majority",
        Role::Overlapping => "the side",
        Role::Targets => "the affected nodes",
        Role::Others => "the other nodes",
    };
    format!("{role} {{{}}}", side.nodes.join(" "))
}

/// Describes one partition, one side after the other.
pub(super) fn partition(partition: &Partition) -> String {
    let mut said: Vec<String> = Vec::new();
    for one in &partition.sides {
        let both = [Use::Read, Use::Write].map(|of| answered(of, one.access(of)));
        let both = both.join("; ");
        said.push(format!("{}: {both}.", capital(&side(one))));
        let chosen = match (one.reads.gave_up, one.writes.gave_up) {
            (reads, writes) if reads == writes => choice(reads).map(|c| format!("It {c}.")),
            (reads, writes) => {
                let each = [("for reads", reads), ("for writes", writes)];
                let each = each.map(|(of, chosen)| choice(chosen).map(|c| format!("{of} it {c}")));
                let each: Vec<String> = each.into_iter().flatten().collect();
                (!each.is_empty()).then(|| format!("{}.", capital(&each.join(", "))))
            }
        };
        said.extend(chosen);
        said.extend(
            [Use::Read, Use::Write]
                .into_iter()
                .filter_map(|of| back(of, one.access(of))),
        );
    }
    if partition.healed.is_none() {
        said.push("This run did not heal it.".to_owned());
    }
    match partition.overlaps.len() {
        0 => {}
        1 => said.push(
            "Another fault was active at the same time and may have caused some of this."
                .to_owned(),
        ),
        n => said.push(format!(
            "{n} other faults were active at the same time and may have caused some of this."
        )),
    }
    said.join(" ")
}

/// Describes the answers: `12 of 40 writes were answered, but none at the end`.
fn answered(of: Use, access: &Access) -> String {
    let Access {
        tried, accepted, ..
    } = access;
    let calls = what(of, *tried);
    let outage = time(access.longest_outage);
    let mut said = match access.availability {
        Availability::NotTried => return format!("no {} were tried", what(of, 0)),
        Availability::Unavailable if *tried == 1 => format!("the only {calls} was not answered"),
        Availability::Unavailable => format!("none of {tried} {calls} was answered"),
        Availability::Available if (*tried, *accepted) == (1, 1) => {
            format!("the only {calls} was answered")
        }
        Availability::Available if accepted == tried => {
            format!("all {tried} {calls} were answered")
        }
        Availability::Available => {
            format!("{accepted} of {tried} {calls} were answered, with no gap over {outage}")
        }
        Availability::Interrupted => {
            format!("{accepted} of {tried} {calls} were answered, after an outage of {outage}")
        }
        Availability::Stopped => {
            format!("{accepted} of {tried} {calls} were answered, but none at the end")
        }
    };
    if access.late > 0 {
        said.push_str(&format!(", and {} more only after healing", access.late));
    }
    if let Consistency::Violated { findings } = &access.consistency {
        said.push_str(&format!(" ({})", findings.join("; ")));
    }
    said
}

fn choice(of: Choice) -> Option<&'static str> {
    match of {
        Choice::NotTried => None,
        Choice::Neither => Some("gave up neither consistency nor availability, as far as observed"),
        Choice::Availability => Some("gave up availability"),
        Choice::Consistency => Some("gave up consistency"),
        Choice::Both => Some("gave up both consistency and availability"),
        Choice::Unknown => Some("stayed available, but its consistency was not checked"),
    }
}

/// Describes the recovery, if there was an outage to recover from.
fn back(of: Use, access: &Access) -> Option<String> {
    if !matches!(
        access.availability,
        Availability::Stopped | Availability::Unavailable
    ) {
        return None;
    }
    match access.recovery {
        Recovery::NotHealed => None,
        Recovery::NotTried => Some(format!("No {} were tried after healing.", what(of, 0))),
        Recovery::Never { tried: 1 } => Some(format!(
            "The only {} after healing was not answered.",
            what(of, 1)
        )),
        Recovery::Never { tried } => {
            let calls = what(of, tried);
            Some(format!(
                "None of {tried} {calls} after healing was answered."
            ))
        }
        Recovery::After { time: took } => {
            let call = what(of, 1);
            Some(format!(
                "The first {call} was answered {} after healing.",
                time(took)
            ))
        }
    }
}

/// Summarizes all partitions. Sides that have the same role, such as the minorities of all partitions, are described together.
/// `unproven` is the number of partitions that were injected but not confirmed. A majority may be silent for the time `tolerance`
/// while it elects, so its silence during a shorter partition says nothing.
pub(super) fn card(partitions: &[Partition], unproven: u64, tolerance: Duration) -> String {
    let unseen = match unproven {
        0 => String::new(),
        1 => " One partition was injected but not confirmed, so it does not count.".to_owned(),
        n => {
            format!(" {n} partitions were injected but not confirmed, so they do not count.")
        }
    };
    if partitions.is_empty() {
        return format!("No partition took effect, so no side had to choose.{unseen}");
    }
    let mut chosen: BTreeMap<(Role, Use), Choice> = BTreeMap::new();
    for (partition, side) in partitions
        .iter()
        .flat_map(|p| p.sides.iter().map(move |side| (p, side)))
    {
        let both = side.reads.gave_up.and(side.writes.gave_up);
        let is_short = partition
            .healed
            .is_some_and(|healed| healed.since(partition.from) < tolerance);
        if is_short && (side.role, both) == (Role::Majority, Choice::Availability) {
            continue;
        }
        for of in [Use::Read, Use::Write] {
            let so_far = chosen.entry((side.role, of)).or_insert(Choice::NotTried);
            *so_far = so_far.and(side.access(of).gave_up);
        }
    }
    let roles: Vec<Role> = chosen.keys().map(|(role, _)| *role).collect();
    let mut said: Vec<String> = Vec::new();
    let mut before = None;
    for role in roles {
        if before.replace(role) == Some(role) {
            continue;
        }
        let who = match role {
            Role::Minority => "the minority",
            Role::Half => "each half",
            Role::Majority => "the majority",
            Role::Overlapping => "each side",
            Role::Targets => "the affected nodes",
            Role::Others => "the other nodes",
        };
        let tell = |of: Use| choice(chosen[&(role, of)]).unwrap_or("received no calls");
        let (reads, writes) = (tell(Use::Read), tell(Use::Write));
        said.push(match reads == writes {
            true => format!("{who} {reads}"),
            false => format!("{who} {reads} for reads, and {writes} for writes"),
        });
    }
    let under = match partitions.len() {
        1 => "a partition".to_owned(),
        n => format!("{n} partitions"),
    };
    format!("Observed under {under}: {}.{unseen}", said.join("; "))
}

/// Describes the latency of calls and the staleness of reads while no fault was in force.
///
/// `judged` says whether consistency was checked. `untold` says whether there are violations whose times are unknown.
pub(super) fn normal(normal: &Normal, judged: bool, untold: bool) -> String {
    let latency = |of: Use, latency: Option<Latency>| {
        let Latency { median, p99, .. } = latency?;
        let calls = what(of, 2);
        Some(format!(
            "half of the {calls} took no longer than {}, 99 % no longer than {}",
            time(median),
            time(p99)
        ))
    };
    let both = [
        latency(Use::Read, normal.reads),
        latency(Use::Write, normal.writes),
    ];
    let both: Vec<String> = both.into_iter().flatten().collect();
    if both.is_empty() {
        return "No call was answered while no fault was active.".to_owned();
    }
    let behind = match (normal.staleness, normal.findings) {
        (Some(Nanos(0)), 0) => "No read was found to be stale.".to_owned(),
        (Some(most), _) => format!("Reads were stale by up to {}.", time(most)),
        (None, 0) if untold => {
            "Some violations were only counted, not described, and they may have happened during that time."
                .to_owned()
        }
        (None, 0) if judged => "No violation was found during that time.".to_owned(),
        (None, 0) => "Their consistency was not checked.".to_owned(),
        (None, 1) => "One violation was found even then.".to_owned(),
        (None, n) => format!("{n} violations were found even then."),
    };
    format!("While no fault was active, {}. {behind}", both.join("; "))
}
