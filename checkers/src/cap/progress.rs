//! The checker `progress`: during a partition, the nodes that should serve have no outage longer than the user allows. It runs only if
//! the user names such a time.
//!
//! It judges the outages of the measured [`Service`], of reads and of writes. The time in which another fault was in force does not count,
//! because a majority with a dead node may be none. A run passes only if such nodes were seen to serve writes during a partition.

use std::time::Duration;

use history::{Nanos, fault::FaultSpan};
use serde::{Deserialize, Serialize};

use super::{Availability, Form, Impact, Outage, Role, Service, Side, Use, meter::faulty};
use crate::{Cause, Evidence, Finding, Verdict, words::duration};

/// The code of a finding of this checker.
pub const NO_PROGRESS: &str = "no-progress";

/// The longest outages that a system promises.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Progress {
    /// That of a majority, while the other nodes are cut off.
    pub majority: Option<Nanos>,
    /// That of the cluster, under a cut that leaves some links between the sides, or one direction.
    pub partial: Option<Nanos>,
}

/// An outage that is too long.
struct Breach<'a> {
    fault: &'a FaultSpan,
    side: &'a Side,
    of: Use,
    outage: Outage,
    limit: Nanos,
}

fn time(of: Nanos) -> String {
    duration(Duration::from_nanos(of.0))
}

impl Progress {
    /// The name of the checker.
    pub const NAME: &'static str = "progress";

    /// Returns whether nothing is promised.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns each promise: its key, its time, and whether it is about partitions that split the cluster.
    fn promises(self) -> impl Iterator<Item = (&'static str, Nanos, bool)> {
        let both = [
            ("majority", self.majority, true),
            ("partial", self.partial, false),
        ];
        (both.into_iter()).filter_map(|(key, limit, splits)| Some((key, limit?, splits)))
    }

    /// Returns what the checker decides.
    pub fn decides(self) -> String {
        let each = self.promises().map(|(_, limit, splits)| match splits {
            true => format!("the majority serves within {} of a split", time(limit)),
            false => format!("the cluster serves within {} of a partial cut", time(limit)),
        });
        Vec::from_iter(each).join(", and ")
    }

    /// Judges the service during these faults.
    pub fn judge(self, faults: &[FaultSpan], service: &Service) -> Verdict {
        let (mut breaches, mut untested, mut counts) = (Vec::new(), Vec::new(), Vec::new());
        for (key, limit, splits) in self.promises() {
            let mut kept = 0;
            for (fault, impact) in faults
                .iter()
                .filter_map(|it| Some((it, service.of_fault(it.id)?)))
            {
                if Form::of(fault, impact).is_none_or(|form| (form == Form::Split) != splits) {
                    continue;
                }
                let others = faulty(faults.iter().filter(|it| it.id != fault.id));
                for side in promised(fault, impact) {
                    kept += u64::from(has_served_in_time(side, limit));
                    breaches.extend(Use::BOTH.into_iter().filter_map(|of| {
                        let outages = side.access(of).outages.iter().filter(|it| it.is_proven());
                        let mut parts = outages.flat_map(|it| undisturbed(*it, &others));
                        Some(Breach {
                            outage: parts.find(|it| it.length() > limit)?,
                            fault,
                            side,
                            of,
                            limit,
                        })
                    }));
                }
            }
            counts.push((format!("partitions that kept the guarantee {key}"), kept));
            untested.extend((kept == 0).then_some(key));
        }
        breaches.sort_by_key(|it| (it.outage.from.0 + it.limit.0, it.of == Use::Read));
        if let Some(first) = breaches.first() {
            return Verdict::Fail(vec![first.finding(breaches.len() as u64 - 1)]);
        }
        if untested.is_empty() {
            return Verdict::Pass(Evidence {
                counts,
                ..Evidence::default()
            });
        }
        Verdict::Unknown(Cause {
            code: "progress/untested".to_owned(),
            text: format!(
                "no partition has shown whether the system keeps the guarantee {}",
                untested.join(" or ")
            ),
            remedy: "inject such partitions alone, and for longer than the promised time"
                .to_owned(),
        })
    }
}

/// Returns the sides that must serve. One that no client can reach need not.
fn promised<'a>(fault: &FaultSpan, impact: &'a Impact) -> impl Iterator<Item = &'a Side> {
    let has_targets = impact.sides.iter().any(|it| it.role == Role::Targets);
    impact.sides.iter().filter(move |it| match it.role {
        _ if it
            .nodes
            .iter()
            .all(|node| fault.facts.clients.contains(node)) =>
        {
            false
        }
        // Beside named sides, the others are routers or the like.
        Role::Others => has_targets,
        role => !role.is_cut_off(),
    })
}

fn has_served_in_time(side: &Side, limit: Nanos) -> bool {
    let is_known = side.writes.availability.serves().is_some();
    let went_on = is_known && side.writes.availability != Availability::Unavailable;
    went_on && side.writes.longest_outage <= limit
}

/// Returns the parts of an outage outside of these periods, which are in order.
fn undisturbed(mut outage: Outage, periods: &[(Nanos, Nanos)]) -> Vec<Outage> {
    let mut parts = Vec::new();
    for (from, until) in periods.iter().take_while(|it| it.0 < outage.until) {
        parts.push(Outage {
            until: *from,
            ..outage
        });
        outage.from = outage.from.max(*until);
    }
    parts.push(outage);
    parts
}

impl Breach<'_> {
    fn finding(&self, more: u64) -> Finding {
        let Outage { from, until, .. } = self.outage;
        let who = match self.side.role {
            Role::Majority => "the majority",
            _ => "the cluster",
        };
        let call = match self.of {
            Use::Read => "read",
            Use::Write => "write",
        };
        Finding {
            title: format!("{who} answered no {call} within {}", time(self.limit)),
            property: "available".to_owned(),
            explanation: format!(
                "During {}, {who} ({}) answered no {call} for {}, from {from} to {until}, although clients kept asking and no other fault was in force. \
                 The guarantee is {}.",
                self.fault.label(),
                self.side.nodes.join(" "),
                time(self.outage.length()),
                time(self.limit),
            ),
            from,
            until,
            more,
            ..Finding::new(NO_PROGRESS)
        }
    }
}
