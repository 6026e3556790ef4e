//! A fault that simulates a wide-area network. Each node is assigned to a region of the world, and packets between regions take
//! as long as they do in reality.
//!
//! The nodes are assigned to the regions round-robin. The distance between two regions is given as a round-trip time, which comes
//! from a preset unless the user sets it in `round-trips`. Each direction of a link is delayed by half the round-trip time, with
//! a few percent of jitter.

use std::{collections::BTreeMap, time::Duration};

use files::duration::Time;
use serde::{Deserialize, Serialize};

use super::{
    regions::{self, Preset},
    shaping::{self, Effects, Wanted},
};
use crate::{
    Case, Kind,
    net::{Distribution, Effect, Layer},
    plan::{About, Fault, Plan, Skip, View},
};

/// A fault that delays packets as if nodes were far apart.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename_all = "kebab-case")]
pub struct Wan {
    /// The built-in set of round-trip times to use. The default is `cloud`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) preset: Option<Preset>,
    /// The regions. An empty list means three regions: the two coasts of North America, and Europe.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) regions: Vec<String>,
    /// The round-trip times that the user sets, such as `{ here: { there: 80ms } }`. They take precedence over the preset, and may
    /// name regions that the preset does not know.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) round_trips: BTreeMap<String, BTreeMap<String, Time>>,
    /// The jitter, in percent of the delay. The default is five.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) jitter: Option<f64>,
}

const REGIONS: [&str; 3] = ["us-east", "us-west", "eu-west"];
const JITTER: f64 = 5.0;
const LONGEST: Duration = Duration::from_secs(2);

impl Wan {
    fn regions(&self) -> Vec<&str> {
        if self.regions.is_empty() {
            REGIONS.to_vec()
        } else {
            self.regions.iter().map(String::as_str).collect()
        }
    }

    fn round_trip(&self, a: &str, b: &str) -> Option<Duration> {
        let told = |a: &str, b: &str| Some(self.round_trips.get(a)?.get(b)?.0);
        told(a, b)
            .or_else(|| told(b, a))
            .or_else(|| (a == b).then_some(Duration::ZERO))
            .or_else(|| regions::round_trip(self.preset.unwrap_or_default(), a, b))
    }

    fn effect(&self, round_trip: Duration) -> Effect {
        let delay = round_trip / 2;
        Effect {
            delay,
            jitter: delay.mul_f64(self.jitter.unwrap_or(JITTER) / 100.0),
            distribution: Distribution::Normal,
            ..Effect::default()
        }
    }
}

impl Fault for Wan {
    fn about(&self) -> About {
        About {
            does: "puts the nodes in regions of the world, with realistic delays between them",
            needs: "tc netem, or iptables with NFQUEUE, and root on the nodes; or a system that delays messages itself",
            verified: "pings between regions are slower by the expected time, and pings within a region are not",
            healed: "the NFQUEUE queue and rules, or the netem device and its filters, are removed, and pings are as fast as before",
        }
    }

    fn check(&self, case: &mut Case<'_>) {
        let regions = self.regions();
        for (i, a) in regions.iter().enumerate() {
            for b in &regions[..i] {
                match self.round_trip(a, b) {
                    None => case.refuse(
                        format!("the round-trip time between {a} and {b} is unknown"),
                        format!(
                            "set it in `round-trips`, or choose regions from {}",
                            regions::names().join(", ")
                        ),
                    ),
                    Some(far) if far > LONGEST => case.refuse(
                        format!("the round trip between {b} and {a} takes more than two seconds"),
                        "use a round-trip time of at most 2s",
                    ),
                    Some(_) => {}
                }
            }
        }
        if regions.len() < 2 {
            case.refuse(
                "with only one region, there is no traffic to delay",
                "name at least two regions",
            );
        }
        if self.jitter.is_some_and(|j| !(0.0..=100.0).contains(&j)) {
            case.refuse("jitter must be a percentage", "write `jitter: 5`");
        }
        match case.cluster.nodes().len() {
            ..2 => case.refuse("a single node has no links", "use at least two nodes"),
            _ => case.shaper(),
        }
    }

    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let regions = self.regions();
        let region = |i: usize| regions[i % regions.len()];
        let mut effects = Effects::new();
        for from in 0..view.nodes.len() {
            for to in (0..view.nodes.len()).filter(|to| *to != from) {
                let far = self.round_trip(region(from), region(to)).ok_or_else(|| {
                    Skip(format!(
                        "the round-trip time between {} and {} is unknown",
                        region(from),
                        region(to)
                    ))
                })?;
                if !far.is_zero() {
                    effects.insert((from, to), self.effect(far));
                }
            }
        }
        if effects.is_empty() {
            return Err(Skip("all nodes are in one region".into()));
        }
        let places: Vec<String> = view
            .nodes
            .iter()
            .enumerate()
            .map(|(i, node)| format!("{node} in {}", region(i)))
            .collect();
        let mut plan = Plan::new(Kind::Wan, places.join(", "));
        plan.nodes = view.names();
        shaping::shape(
            plan,
            Layer::Distance,
            view,
            seed,
            &Wanted {
                effects,
                ..Wanted::default()
            },
        )
    }
}
