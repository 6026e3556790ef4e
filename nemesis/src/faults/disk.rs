//! The fault that makes a disk full, read-only or slow, or makes it return errors. A FUSE filesystem (`schism node fuse`) is
//! mounted over the data directories of the system under test. This filesystem delays reads, writes and syncs, or makes them
//! fail. Users can choose the affected files and the probability of failure. Many programs handle a failed fsync incorrectly
//! (Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020).
//!
//! To verify the fault, a probe tries one of the affected operations on a test file next to the data. Undoing the fault also
//! restarts the node's process if errors have made it crash. A slow disk leaves the process alone, so other faults can kill or pause
//! the process meanwhile.

use control::{Command, Node, Processes};
use files::duration::Time;
use history::fault::Trouble;
use rand::{RngExt, SeedableRng, seq::IndexedRandom};
use rand_pcg::Pcg64;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{
    choice,
    on_node::{chain, effect, mark},
    process,
};
use crate::{
    Case, Kind, Probe,
    at::{Aim, Place, one_or_many},
    plan::{About, Action, Expect, Fault, Plan, Skip, View},
};

/// The default delay in milliseconds.
const DELAY: u64 = 100;

/// A fault that makes a disk fail.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Disk {
    /// The possible targets. Each injection chooses one of them. By default, an injection chooses between a random node and the
    /// leader (if the system has one).
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub at: Vec<Aim>,
    /// The possible failures; each injection chooses one. Empty means all except `read-only`, `one-error` and `stall`.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub how: Vec<Trouble>,
    /// The affected files, as patterns for their paths in the data directory: `member/wal/*`, `**.db`. Empty means all files.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub path: Vec<String>,
    /// The probability of failure for each call, above 0 and up to 1. The default is 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub probability: Option<f64>,
    /// The delay of a slow disk. The default is 100 ms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay: Option<Time>,
    /// Whether unsynced writes are kept after a failed fsync, so that the next fsync stores them. If false, the writes are dropped,
    /// and later fsyncs report success without storing them.
    ///
    /// This option matters only if `how` is set. Without `how`, the writes are always kept, because dropping them can break a system
    /// permanently. For example, etcd cannot restart after losing acknowledged data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_unsynced: bool,
}

impl Fault for Disk {
    fn about(&self) -> About {
        About {
            does: "makes a node's data disk full, read-only or slow, or fails its reads, writes or syncs, for all files or some",
            needs: "root, /dev/fuse on the nodes, and a target that says where its data is",
            verified: "an affected operation fails or is slow on a test file next to the data; a failure rate below 0.7 % may be missed",
            healed: "nothing fails any more; the process runs",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.processes(&self.at);
        case.root();
        case.fuse();
        let is_single = |how: &Trouble| matches!(how, Trouble::OneError | Trouble::Stall);
        if self.how.iter().any(is_single) && (!self.path.is_empty() || self.probability.is_some()) {
            case.refuse(
                "`path` and `probability` do not apply to `one-error` and `stall`",
                "choose the operation with a trigger point in a script: `on: { file: \"*.log\", op: sync }`",
            );
        }
        if self.probability.is_some_and(|p| !(p > 0.0 && p <= 1.0)) {
            case.refuse(
                "`probability` must be above 0 and at most 1",
                "leave it out",
            );
        }
        if self
            .delay
            .is_some_and(|d| d.0.as_millis() < 1 || d.0.as_secs() > 10)
        {
            case.refuse("`delay` must be between 1 ms and 10 s", "leave it out");
        }
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let (how, mut rng) = self.drawn(seed);
        let mut probes = Vec::new();
        let act = |node: &Node| {
            let (action, probe) = self.trouble(view, node, how, seed, rng.random())?;
            probes.extend(probe);
            Ok(action)
        };
        let unhindered = choice::unhindered(view);
        let among = if how == Trouble::Slow {
            &unhindered
        } else {
            view
        };
        let plan = process::each(Kind::Disk, how.words(), &self.at, among, seed, act)?;
        Ok(Plan { probes, ..plan })
    }
}

impl Disk {
    /// Returns the failure of the injection with this seed, and the source of the injection's further choices.
    pub(crate) fn drawn(&self, seed: u64) -> (Trouble, Pcg64) {
        let mut rng = Pcg64::seed_from_u64(seed ^ 0xd15c);
        let how: &[Trouble] = match self.how.as_slice() {
            [] => &Trouble::DEFAULTS,
            asked => asked,
        };
        (*how.choose(&mut rng).expect("the list is not empty"), rng)
    }

    /// Returns whether a failed sync drops the unsynced writes. That can break a system permanently. So they are dropped only if the
    /// user has set `how` and has not set `keep_unsynced`.
    pub(crate) fn drops_unsynced(&self) -> bool {
        !self.keep_unsynced && !self.how.is_empty()
    }

    fn trouble(
        &self,
        view: &View<'_>,
        node: &Node,
        how: Trouble,
        seed: u64,
        own_seed: u64,
    ) -> Result<(Action, Vec<Probe>), Skip> {
        let processes = process::controlled(view)?;
        let data = view
            .system
            .data_files()
            .ok_or_else(|| Skip("this target does not say where its data is".into()))?;
        let (mark, helper) = (mark(view, node, seed), view.helper(node)?);
        if matches!(how, Trouble::OneError | Trouble::Stall) {
            return once(
                processes,
                node,
                helper,
                &mark,
                &data.directories(node),
                how == Trouble::Stall,
                !self.drops_unsynced(),
            );
        }
        let file = format!(".schism-{mark}");
        let probability = self.probability.unwrap_or(1.0).to_string();
        let delay = self.delay.map_or(DELAY, |d| d.0.as_millis() as u64);
        let fuse = |verb: &str, dir: &str, more: Vec<String>| {
            let words = [helper, "node", "fuse", verb, dir].map(str::to_owned);
            Command::new(words.into_iter().chain(more))
                .root()
                .idempotent()
        };
        let option = |name: &str, value: &str| format!("--{name}={value}");
        let mut rule = vec![
            option("name", &mark),
            option("probability", &probability),
            option("seed", &own_seed.to_string()),
        ];
        rule.extend(how.on().iter().map(|on| option("on", on)));
        match how.error() {
            Some(error) => rule.push(option("error", error)),
            None => rule.push(option("delay", &delay.to_string())),
        }
        if !self.drops_unsynced() {
            rule.push(option("failed-sync", "keep"));
        }
        if !self.path.is_empty() {
            rule.extend(self.path.iter().map(|p| option("path", p)));
            rule.push(option("path", &file));
        }
        let tries = |timed: bool| {
            let on = option("on", how.on()[0]);
            let mut words = vec![
                option("file", &file),
                on,
                option("probability", &probability),
            ];
            words.extend(timed.then(|| "--time".to_owned()));
            words
        };
        let (during, after) = match how.error() {
            Some(error) => (Expect::Prints(error.into()), Expect::Prints("well".into())),
            None => (
                Expect::Between(delay as i64, i64::MAX),
                Expect::Between(0, delay as i64 - 1),
            ),
        };
        let directories = data.directories(node);
        let applies: Vec<Command> = directories
            .iter()
            .map(|dir| fuse("fail", dir, rule.clone()))
            .collect();
        let mut undos: Vec<Command> = directories
            .iter()
            .map(|dir| fuse("clear", dir, vec![option("name", &mark)]))
            .collect();
        let mut probes: Vec<Probe> = directories
            .iter()
            .map(|dir| {
                let probe = fuse("probe", dir, tries(how.error().is_none()));
                effect(node, probe, during.clone(), after.clone())
            })
            .collect();
        // A fault that may restart the process needs the process for itself, which it claims by probing its state.
        let probe = match how {
            Trouble::Slow if !probes.is_empty() => probes.remove(0),
            _ => {
                undos.push(processes.start(node));
                process::state(processes, node, Expect::Anything)
            }
        };
        let action = Action {
            node: node.name.clone(),
            apply: chain(&applies.iter().collect::<Vec<_>>())?,
            undo: chain(&undos.iter().collect::<Vec<_>>())?,
            probe,
        };
        Ok((action, probes))
    }
}

/// Returns the action that fails or stalls a single operation. A test file cannot show that, so the probe asks the filesystem
/// whether an operation of the system was hit.
fn once(
    processes: &dyn Processes,
    node: &Node,
    helper: &str,
    mark: &str,
    dirs: &[String],
    stall: bool,
    keep: bool,
) -> Result<(Action, Vec<Probe>), Skip> {
    let on_node = |words: &[&str]| {
        Command::new([&[helper, "node"], words].concat())
            .root()
            .idempotent()
    };
    let apply = json!({ "once": { "dirs": dirs, "name": mark, "stall": stall, "keep": keep } });
    let look = json!({ "struck": { "dirs": dirs, "name": mark } });
    let mut undos: Vec<Command> = dirs
        .iter()
        .map(|dir| on_node(&["fuse", "clear", dir, "--name", mark]))
        .collect();
    undos.push(processes.start(node));
    let action = Action {
        node: node.name.clone(),
        apply: on_node(&["moments", &apply.to_string()]),
        undo: chain(&undos.iter().collect::<Vec<_>>())?,
        probe: process::state(processes, node, Expect::Anything),
    };
    let says = |word: &str| Expect::Prints(word.to_owned());
    let probe = effect(
        node,
        on_node(&["moments", &look.to_string()]),
        says("struck"),
        says("none"),
    );
    Ok((action, vec![probe]))
}
