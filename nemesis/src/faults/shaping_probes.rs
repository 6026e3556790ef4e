//! Plans the measurements that verify shaped links. A measurement sends requests across a link, and the kernel at the far end answers
//! them. The result is compared with the round-trip time before the fault.
//!
//! The requests are pings, unless the fault is limited to some ports, as it always is on the clients' link. Then they are TCP
//! handshakes. Those show no duplicates, undetected damage or rate, so the proof of these is that the shaper has counted packets.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    time::Duration,
};

use control::{
    Command,
    meter::{Requests, What},
};

use super::{
    clients::Target,
    shaping::{MOST_INSIDE, MOST_PROBES, Wanted},
};
use crate::{
    net::{Effect, Method, Rate, Shaper},
    plan::{Ask, CLIENTS, Expect, Probe, Role, Skip, View},
};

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

    /// Returns the measurements to take with pings, or else with handshakes.
    fn measures(&self, by_pings: bool) -> Vec<Measure> {
        let mut all = Vec::new();
        let micros = |d: Duration| d.as_micros() as i64;
        let spare = self.jitter * 4 + Duration::from_millis(300);
        let (wait, most) = match by_pings {
            true => (self.before + self.added * 2 + spare, 1000.0),
            // A lost handshake is repeated after a second, and each needs a socket.
            false => (
                self.before + self.added + spare.min(Duration::from_millis(900)),
                300.0,
            ),
        };
        let mut add =
            |what: What, (count, gap, size, wait), during: (i64, i64), after: (i64, i64)| {
                all.extend((by_pings || what.shows_in_handshakes()).then_some(Measure {
                    what,
                    requests: Requests {
                        count,
                        gap,
                        size,
                        wait,
                    },
                    during: Expect::Between(during.0, during.1),
                    after: Expect::Between(after.0, after.1),
                }));
            };
        // If every packet is lost, no delay can be seen.
        if !self.usual.is_zero() && self.lost < 1.0 {
            // If some packets skip the delay, the median of a few is a matter of chance.
            let count = if self.overtakes > 0.0 { 60 } else { 9 };
            add(
                What::Delay,
                (count, Duration::from_millis(5), 64, wait),
                (micros(self.before + self.usual * 7 / 10), i64::MAX),
                (0, micros(self.before + self.usual * 2 / 5)),
            );
        }
        let shares = [
            (What::Loss, self.lost),
            (What::Duplicate, self.twice),
            (What::Reorder, self.overtakes),
            (What::Damage, self.damaged),
        ];
        for (what, share) in shares {
            if share <= 0.0 {
                continue;
            }
            // Send enough packets that about thirty are affected, and send them all within one second.
            let count = (30.0 / share).clamp(60.0, most) as u16;
            let percent = share * 100.0;
            // Use a lower threshold for reordering, because a packet can overtake only if an earlier packet is still queued.
            let part = if what == What::Reorder { 0.2 } else { 0.4 };
            let mut gap = Duration::from_micros(1_000_000 / u64::from(count).max(100));
            if what == What::Reorder {
                // Several packets must be under way at once.
                gap = gap.min(self.added / 4);
            }
            add(
                what,
                (count, gap, 64, wait),
                (((percent * part) as i64).max(1), 100),
                (0, (percent * part / 2.0) as i64),
            );
        }
        if let Some(rate) = self.rate {
            // Send one burst, of a size that the link needs a quarter of a second to carry. That amount fits into any buffer.
            let count = (rate / 4 / 8 / 1020).clamp(10, 300) as u16;
            let kilobits = (rate / 1000).max(1) as i64;
            let sending = Duration::from_secs_f64(f64::from(count) * 8160.0 / rate as f64);
            let wait = (wait + sending * 2).min(Duration::from_secs(4));
            add(
                What::Rate,
                (count, Duration::ZERO, 1000, wait),
                (0, kilobits * 13 / 10),
                (kilobits * 16 / 10, i64::MAX),
            );
        }
        if all.is_empty() && !by_pings {
            all.push(Measure {
                what: What::Loss,
                requests: Requests {
                    count: 3,
                    gap: Duration::ZERO,
                    size: 0,
                    wait,
                },
                during: Expect::Anything,
                after: Expect::Anything,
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
    what: What,
    requests: Requests,
    during: Expect,
    after: Expect,
}

impl Measure {
    /// Returns whether it only sends packets for the shaper to count.
    fn only_sends(&self) -> bool {
        self.during == Expect::Anything
    }

    /// Returns the measurement for a link or a port that is spared, and so must show no effect even during the fault.
    fn spared(self) -> Option<Self> {
        (!self.only_sends()).then(|| Self {
            during: self.after.clone(),
            ..self
        })
    }
}

/// The port that stands for pings.
const PINGS: u16 = 0;

/// Returns the probes of a fault. `counts` has the command that counts the shaped packets for each node that acts.
pub(super) fn probes(
    view: &View<'_>,
    (shaper, means): (&Shaper, Method),
    wanted: &Wanted<'_>,
    mut counts: BTreeMap<usize, Command>,
    notes: &mut Vec<String>,
) -> Result<Vec<Probe>, Skip> {
    let (effects, nothing) = (&wanted.effects, Effect::default());
    let ways =
        |(a, b): (usize, usize)| [(a, b), (b, a)].map(|it| effects.get(&it).unwrap_or(&nothing));
    let size = view.nodes.len();
    let pairs = (0..size).flat_map(|a| (a + 1..size).map(move |b| (a, b)));
    let (struck, spared): (Vec<_>, Vec<_>) = pairs
        .partition(|(a, b)| effects.contains_key(&(*a, *b)) || effects.contains_key(&(*b, *a)));
    if struck.len() > MOST_PROBES {
        notes.push(format!(
            "{MOST_PROBES} of {} links are measured",
            struck.len()
        ));
    }
    let measures = |(a, b): (usize, usize), ways, port| {
        let before = shaper.round_trip(&view.nodes[a].name, &view.nodes[b].name);
        RoundTrip::new(before, ways).measures(port == PINGS)
    };
    let open = |((a, b), port): ((usize, usize), u16)| match port {
        PINGS => (
            (a, b),
            shaper.port_for_pings(&view.nodes[b]).unwrap_or(PINGS),
        ),
        _ => ((a, b), port),
    };
    let (mut all, mut counting) = (Vec::new(), BTreeSet::new());
    // The ports take turns on the links, so that each of both is measured.
    let ports = if wanted.ports.is_empty() {
        &[PINGS]
    } else {
        wanted.ports
    };
    let turns = struck
        .iter()
        .copied()
        .cycle()
        .zip(ports.iter().copied().cycle())
        .map(open);
    for ((a, b), port) in turns.take(struck.len().max(ports.len()).min(MOST_PROBES)) {
        for measure in measures((a, b), ways((a, b)), port) {
            let shaped = [(a, b), (b, a)]
                .into_iter()
                .filter(|it| effects.contains_key(it));
            counting.extend(
                shaped
                    .filter(|_| measure.only_sends())
                    .map(|it| means.ends(it).0),
            );
            all.push(between_nodes(
                view,
                shaper,
                (a, b),
                port,
                Role::Effect,
                measure,
            )?);
        }
    }
    let on_clients = wanted.on_clients.each_ref();
    let (like, port) = struck
        .first()
        .map_or((on_clients, PINGS), |it| (ways(*it), ports[0]));
    let other = shaper.port_besides(ports).unwrap_or(PINGS);
    let other_port = struck
        .first()
        .filter(|_| port != PINGS)
        .map(|link| open((*link, other)))
        .filter(|(_, other)| !ports.contains(other));
    let other_links = spared
        .into_iter()
        .take(MOST_INSIDE)
        .map(|link| open((link, port)));
    for (link, port) in other_port.into_iter().chain(other_links) {
        for measure in measures(link, like, port)
            .into_iter()
            .filter_map(Measure::spared)
        {
            all.push(between_nodes(
                view,
                shaper,
                link,
                port,
                Role::Inside,
                measure,
            )?);
        }
    }
    for (turn, (at, target)) in wanted.clients.iter().take(MOST_PROBES).enumerate() {
        if let Some((address, port)) = view.capabilities.forwarded.get(&target.node.name).cloned() {
            // A forwarded port answers handshakes itself, and calls the node only after one is complete.
            counting.insert(*at);
            all.push(Probe {
                role: Role::Effect,
                ask: Ask::Connect { address, port },
                during: Expect::Anything,
                after: Expect::Anything,
                link: None,
                needs: Vec::new(),
            });
            continue;
        }
        let measures = || RoundTrip::new(target.link.round_trip, on_clients).measures(false);
        let probe = |port, role, measure| from_clients(shaper, target, port, role, measure);
        for measure in measures() {
            counting.extend(measure.only_sends().then_some(*at));
            all.push(probe(target.ports[0], Role::Effect, measure));
        }
        if let Some(port) = target.spared_port().filter(|_| turn == 0) {
            let spared = measures().into_iter().filter_map(Measure::spared);
            all.extend(spared.map(|it| probe(port, Role::Inside, it)));
        }
    }
    for (at, command) in counts.extract_if(.., |at, _| counting.contains(at)) {
        let node = &view.nodes[at];
        all.push(Probe {
            role: Role::Shaped,
            ask: Ask::On {
                node: node.name.clone(),
                command,
            },
            during: Expect::Positive,
            after: Expect::Anything,
            link: None,
            needs: shaper.needs([node, node]),
        });
    }
    Ok(all)
}

fn between_nodes(
    view: &View<'_>,
    shaper: &Shaper,
    (a, b): (usize, usize),
    port: u16,
    role: Role,
    Measure {
        what,
        requests,
        during,
        after,
    }: Measure,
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
        what.word().into(),
        match port {
            PINGS => address.to_string(),
            _ => SocketAddr::new(address, port).to_string(),
        },
        requests.count.to_string(),
        requests.gap.as_micros().to_string(),
        requests.size.to_string(),
        requests.wait.as_millis().to_string(),
    ];
    let ping = Command::new(words).root().idempotent();
    Ok(Probe {
        role,
        ask: Ask::On {
            node: from.name.clone(),
            command: shaper.within(from, ping.deadline(Duration::from_secs(8))),
        },
        during,
        after,
        link: Some((from.name.clone(), to.name.clone())),
        needs: shaper.needs([from, to]),
    })
}

fn from_clients(
    shaper: &Shaper,
    Target { node, .. }: &Target<'_>,
    port: u16,
    role: Role,
    Measure {
        what,
        requests,
        during,
        after,
    }: Measure,
) -> Probe {
    Probe {
        role,
        ask: Ask::Measure {
            address: node.address.clone(),
            port,
            what,
            requests,
        },
        during,
        after,
        link: Some((CLIENTS.to_owned(), node.name.clone())),
        needs: shaper.needs([node, node]),
    }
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
        let measures = RoundTrip::new(Duration::ZERO, [&there, &back]).measures(true);
        let delay = measures
            .iter()
            .find(|measure| measure.what == What::Delay)?;
        let (Expect::Between(least, _), Expect::Between(_, healed)) = (&delay.during, &delay.after)
        else {
            panic!("a delay has a range");
        };
        assert!(healed < least, "a healthy link must fail");
        Some(least / 1000)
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
