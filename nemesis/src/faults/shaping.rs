//! Plans delays, losses and other effects on packets, for the faults `packets` and `wan`. The input is the effect on each
//! directed link. The plan has the commands that cause these effects, and the measurements that verify them. A measurement sends
//! echo requests across a link, and the kernel at the far end answers them. The result is compared with the round-trip
//! time before the fault.

use std::{collections::BTreeMap, time::Duration};

use control::{Command, Node};

use super::own_links;
use crate::{
    ExclusiveResource,
    net::{Effect, Layer, Method, Rate, Shaper},
    plan::{Action, Ask, Expect, Plan, Probe, Role, Skip, View},
};

/// The effect on each affected link. A link is a pair `(from, to)` of indexes into the cluster's list of nodes.
pub(super) type Effects = BTreeMap<(usize, usize), Effect>;

/// The largest number of affected links to measure.
pub(super) const MOST_PROBES: usize = 10;
/// The largest number of unaffected links to measure.
pub(super) const MOST_INSIDE: usize = 5;

/// Adds two things to a plan: the actions that cause these effects on the links, and the probes that measure the effects.
pub(super) fn shape(
    mut plan: Plan,
    layer: Layer,
    view: &View<'_>,
    seed: u64,
    effects: &Effects,
) -> Result<Plan, Skip> {
    if view.own_links {
        return own_links::shape(plan, view, seed, effects);
    }
    let shaper = view
        .capabilities
        .shaper
        .as_deref()
        .ok_or_else(|| Skip("there is no way to shape traffic here".into()))?;
    // Use the same mechanism for all links, so that the fault behaves uniformly. The default is netem. If any effect needs schism's
    // own delayer (`schism node packets`, which runs on the receiving node), all links use the delayer.
    let mut means = Method::Netem;
    for effect in effects.values() {
        let by = shaper.means(effect).ok_or_else(|| {
            let (why, _) = shaper.beyond_netem(effect).unwrap_or_default();
            Skip(format!("{why}, and there is no NFQUEUE here"))
        })?;
        if by == Method::Delayer {
            means = by;
        }
    }
    let fault = view.fault_name();
    for (at, node) in view.nodes.iter().enumerate() {
        let peers: Vec<(&Node, &Effect)> = effects
            .iter()
            .filter_map(|((from, to), effect)| match means {
                Method::Netem if *from == at => Some((&view.nodes[*to], effect)),
                Method::Delayer if *to == at => Some((&view.nodes[*from], effect)),
                _ => None,
            })
            .collect();
        if peers.is_empty() {
            continue;
        }
        let helper = view.helper(node)?;
        let own_seed = seed.wrapping_add(at as u64);
        let commands =
            shaper.shaping_commands((means, layer), &fault, (node, helper), own_seed, &peers);
        plan.actions.push(Action {
            node: node.name.clone(),
            apply: commands.apply,
            undo: commands.undo,
            probe: Probe {
                role: Role::Rules,
                ask: Ask::On {
                    node: node.name.clone(),
                    command: commands.state,
                },
                during: Expect::Prints("in force".into()),
                after: Expect::Prints("gone".into()),
                link: None,
                needs: Vec::new(),
            },
        });
    }
    if means == Method::Netem {
        plan = plan.alone_with(&[ExclusiveResource::TrafficControl]);
    }
    let name = |i: &usize| view.nodes[*i].name.clone();
    plan.shaped = effects.keys().map(|(a, b)| (name(a), name(b))).collect();
    plan.notes.push(format!("by {means}"));
    plan.probes = probes(view, shaper, effects, &mut plan.notes)?;
    Ok(plan)
}

/// The combined effect of both directions of a link on an echo request and its answer.
struct RoundTrip {
    before: Duration,
    added: Duration,
    /// The part of `added` that the median round trip shows: see [`usual_delay`].
    usual: Duration,
    jitter: Duration,
    /// The share of lost packets, from 0 to 1.
    lost: f64,
    twice: f64,
    overtakes: f64,
    damaged: f64,
    rate: Option<u64>,
}

impl RoundTrip {
    fn new(before: Duration, ways: [&Effect; 2]) -> Self {
        let either = |share: fn(&Effect) -> f64| {
            1.0 - ways.iter().map(|e| 1.0 - share(e) / 100.0).product::<f64>()
        };
        Self {
            before,
            added: ways.iter().map(|e| e.delay).sum(),
            usual: usual_delay(ways),
            jitter: ways.iter().map(|e| e.jitter).sum(),
            lost: either(|e| {
                let noticed = if e.undetected { 0.0 } else { e.corrupt };
                100.0 - (100.0 - e.loss) * (100.0 - noticed) / 100.0
            }),
            twice: either(|e| e.duplicate),
            overtakes: either(|e| e.reorder),
            damaged: either(|e| if e.undetected { e.corrupt } else { 0.0 }),
            rate: ways.iter().filter_map(|e| e.rate).map(|Rate(r)| r).min(),
        }
    }

    /// Returns how long to wait for answers after the last request.
    fn wait(&self) -> Duration {
        self.before + self.added * 2 + self.jitter * 4 + Duration::from_millis(300)
    }

    /// Returns the measurements to take. Each has one range of expected values during the fault, and another after healing.
    fn measures(&self) -> Vec<Measure> {
        let mut all = Vec::new();
        let micros = |d: Duration| d.as_micros() as i64;
        let wait = self.wait();
        if !self.usual.is_zero() {
            all.push(Measure {
                what: "delay",
                // If some packets skip the delay, the median of a few is a matter of chance.
                count: if self.overtakes > 0.0 { 60 } else { 9 },
                gap: Duration::from_millis(5),
                size: 64,
                wait,
                during: (micros(self.before + self.usual * 7 / 10), i64::MAX),
                after: (0, micros(self.before + self.usual * 2 / 5)),
            });
        }
        let shares = [
            ("loss", self.lost),
            ("duplicate", self.twice),
            ("reorder", self.overtakes),
            ("damage", self.damaged),
        ];
        for (what, share) in shares {
            if share <= 0.0 {
                continue;
            }
            // Send enough packets that about thirty are affected, and send them all within one second.
            let count = (30.0 / share).clamp(60.0, 1000.0) as u16;
            let percent = share * 100.0;
            // Use a lower threshold for reordering, because a packet can overtake only if an earlier packet is still queued.
            let part = if what == "reorder" { 0.2 } else { 0.4 };
            let mut gap = Duration::from_micros(1_000_000 / u64::from(count).max(100));
            if what == "reorder" {
                // Several packets must be under way at once.
                gap = gap.min(self.added / 4);
            }
            all.push(Measure {
                what,
                count,
                gap,
                size: 64,
                wait,
                during: (((percent * part) as i64).max(1), 100),
                after: (0, (percent * part / 2.0) as i64),
            });
        }
        if let Some(rate) = self.rate {
            // Send one burst, of a size that the link needs a quarter of a second to carry. That amount fits into any buffer.
            let count = (rate / 4 / 8 / 1020).clamp(10, 300) as u16;
            let kilobits = (rate / 1000).max(1) as i64;
            let sending = Duration::from_secs_f64(f64::from(count) * 8160.0 / rate as f64);
            all.push(Measure {
                what: "rate",
                count,
                gap: Duration::ZERO,
                size: 1000,
                wait: (wait + sending * 2).min(Duration::from_secs(4)),
                during: (0, kilobits * 13 / 10),
                after: (kilobits * 16 / 10, i64::MAX),
            });
        }
        all
    }
}

/// Returns the longest delay that three of four round trips have at least. A packet that is chosen for `reorder` skips the delay
/// of its direction, so a round trip may have both delays, one of them or none.
fn usual_delay(ways: [&Effect; 2]) -> Duration {
    let [there, back] = ways.map(|e| {
        let skips = e.reorder / 100.0;
        [(e.delay, 1.0 - skips), (Duration::ZERO, skips)]
    });
    let trips: Vec<(Duration, f64)> = there
        .iter()
        .flat_map(|(a, p)| back.iter().map(move |(b, q)| (*a + *b, p * q)))
        .collect();
    let share = |least: Duration| -> f64 {
        let slower = trips.iter().filter(|(delay, _)| *delay >= least);
        slower.map(|(_, share)| share).sum()
    };
    let delays = trips.iter().map(|(delay, _)| *delay);
    delays
        .filter(|delay| share(*delay) >= 0.75)
        .max()
        .unwrap_or_default()
}

/// One measurement on one link.
struct Measure {
    what: &'static str,
    count: u16,
    gap: Duration,
    size: usize,
    wait: Duration,
    during: (i64, i64),
    after: (i64, i64),
}

fn probes(
    view: &View<'_>,
    shaper: &Shaper,
    effects: &Effects,
    notes: &mut Vec<String>,
) -> Result<Vec<Probe>, Skip> {
    let nothing = Effect::default();
    let of = |a, b| effects.get(&(a, b)).unwrap_or(&nothing);
    let size = view.nodes.len();
    let pairs: Vec<(usize, usize)> = (0..size)
        .flat_map(|a| (a + 1..size).map(move |b| (a, b)))
        .collect();
    let (struck, spared): (Vec<_>, Vec<_>) = pairs
        .into_iter()
        .partition(|(a, b)| effects.contains_key(&(*a, *b)) || effects.contains_key(&(*b, *a)));
    if struck.len() > MOST_PROBES {
        notes.push(format!(
            "{MOST_PROBES} of {} links are measured",
            struck.len()
        ));
    }
    let trip = |a: usize, b: usize, ways| {
        RoundTrip::new(
            shaper.round_trip(&view.nodes[a].name, &view.nodes[b].name),
            ways,
        )
    };
    let mut all = Vec::new();
    for (a, b) in struck.iter().copied().take(MOST_PROBES) {
        for measure in trip(a, b, [of(a, b), of(b, a)]).measures() {
            all.push(probe(view, shaper, (a, b), Role::Effect, &measure)?);
        }
    }
    // Unaffected links are measured in the same way, and must show no effect even during the fault.
    if let Some((a, b)) = struck.first().copied() {
        for (c, d) in spared.into_iter().take(MOST_INSIDE) {
            for mut measure in trip(c, d, [of(a, b), of(b, a)]).measures() {
                measure.during = measure.after;
                all.push(probe(view, shaper, (c, d), Role::Inside, &measure)?);
            }
        }
    }
    Ok(all)
}

fn probe(
    view: &View<'_>,
    shaper: &Shaper,
    (a, b): (usize, usize),
    role: Role,
    measure: &Measure,
) -> Result<Probe, Skip> {
    let (from, to) = (&view.nodes[a], &view.nodes[b]);
    let address = shaper
        .address(to)
        .ok_or_else(|| Skip(format!("{to} has no address")))?;
    let words = [
        view.helper(from)?.to_owned(),
        "node".into(),
        "packets".into(),
        "measure".into(),
        measure.what.into(),
        address.to_string(),
        measure.count.to_string(),
        measure.gap.as_micros().to_string(),
        measure.size.to_string(),
        measure.wait.as_millis().to_string(),
    ];
    let ping = Command::new(words).root().idempotent();
    Ok(Probe {
        role,
        ask: Ask::On {
            node: from.name.clone(),
            command: shaper.within(from, ping.deadline(Duration::from_secs(8))),
        },
        during: Expect::Between(measure.during.0, measure.during.1),
        after: Expect::Between(measure.after.0, measure.after.1),
        link: Some((from.name.clone(), to.name.clone())),
        needs: shaper.needs([from, to]),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the least round-trip time, in milliseconds, that verifies these delays (in milliseconds) and shares of `reorder`.
    fn least_verified(ways: [(u64, f64); 2]) -> Option<i64> {
        let [there, back] = ways.map(|(delay, reorder)| Effect {
            delay: Duration::from_millis(delay),
            reorder,
            ..Effect::default()
        });
        let measures = RoundTrip::new(Duration::ZERO, [&there, &back]).measures();
        let delay = measures.iter().find(|measure| measure.what == "delay")?;
        assert!(delay.after.1 < delay.during.0, "a healthy link must fail");
        Some(delay.during.0 / 1000)
    }

    #[test]
    fn the_expected_delay_allows_for_packets_that_skip_it() {
        assert_eq!(least_verified([(20, 0.0), (20, 0.0)]), Some(28));
        assert_eq!(least_verified([(20, 10.0), (20, 10.0)]), Some(28));
        // Only 36 % of the round trips have both delays, but 84 % have one.
        assert_eq!(least_verified([(20, 40.0), (20, 40.0)]), Some(14));
        assert_eq!(least_verified([(100, 40.0), (20, 0.0)]), Some(14));
        assert_eq!(least_verified([(100, 0.0), (20, 40.0)]), Some(70));
        // The median shows no delay for certain. The share of answers out of order verifies the fault.
        assert_eq!(least_verified([(20, 50.0), (0, 0.0)]), None);
    }
}
