//! Damages data on disk while the system runs (`schism node spoil`). Bits are flipped, the end of a file is cut off, or chunks
//! of files are overwritten with an old version or with data from another place. Each node is assigned a different share of the
//! chunks, and only that share is damaged on the node. So no chunk is ever damaged on all nodes, and a system that notices the
//! damage can repair itself.
//!
//! Undoing the fault restores the original bytes, unless the system has overwritten the damage. If the damage crashed the node's
//! process, the undo also restarts that process. Everything that the system wrote after the damage stays, including any copies of
//! the damaged data.

use std::time::Duration;

use control::{Command, Node};
use files::duration::Time;
use rand::{RngExt, SeedableRng, seq::IndexedRandom};
use rand_pcg::Pcg64;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{
    choice,
    on_node::{chain, effect, line, mark, none, same_login, some},
    process,
};
use crate::{
    Case, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Action, Expect, Fault, Plan, Skip, View},
};

/// The directory where the damage is recorded for the undo. The directory is on disk, because the record must survive a restart of
/// the node, just as the damage does.
const RECORDS: &str = "/var/lib/schism-spoil";
/// The default size of a chunk in bytes. It is small, so that even files of moderate size have chunks for every node.
const CHUNK: u64 = 16 << 10;
/// The default probability of damage for a chunk.
const PROBABILITY: f64 = 0.1;

/// A fault that damages data.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Corrupt {
    /// The possible targets. Each injection chooses one of them. By default, these are a random node and the leader (if the
    /// system has one).
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub(crate) at: Vec<Aim>,
    /// The possible kinds of damage; each injection chooses one. Empty means flipped bits.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub(crate) how: Vec<Damage>,
    /// A suffix of file names. Only files with this suffix are damaged. By default, all files can be damaged.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) ending: String,
    /// The size of a chunk in bytes, a multiple of 4096. The default is 16384.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) chunk: Option<u64>,
    /// The probability of damage for each chunk, from 0 to 1. The default is 0.1. At least one chunk is always damaged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) probability: Option<f64>,
    /// The age of the old version that overwrites a chunk ([`Damage::Stale`]). The default is three seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) age: Option<Time>,
    /// Whether the process is killed before the damage and restarted afterwards. The process reads some data only at
    /// startup, so damage to that data has no effect without a restart.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) restart: bool,
}

/// A kind of damage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Damage {
    /// Bits are flipped.
    Flip,
    /// The end of a file is cut off.
    Truncate,
    /// Recent writes are lost.
    Stale,
    /// A chunk has data from another place.
    Misplace,
}

impl Fault for Corrupt {
    fn about(&self) -> About {
        About {
            does: "damages the data of a node on its disk: flips bits, truncates a file, or overwrites data with an old version \
                   or with data from another place; the same chunk is never damaged on all nodes",
            needs: "root, and a target that says where its data is",
            verified: "the damaged bytes are read back",
            healed: "damaged bytes are restored unless they have been rewritten since; the process runs",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.processes(&self.at);
        case.data_files();
        case.root();
        case.helper();
        if self
            .chunk
            .is_some_and(|chunk| chunk == 0 || chunk % 4096 != 0)
        {
            case.refuse(
                "`chunk` must be a positive multiple of 4096",
                "leave it out",
            );
        }
        if self.probability.is_some_and(|p| !(0.0..=1.0).contains(&p)) {
            case.refuse("`probability` must be between 0 and 1", "leave it out");
        }
        if self.age.is_some_and(|age| age.0 > Duration::from_secs(60)) {
            case.refuse("`age` must be at most one minute", "choose a shorter one");
        }
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let mut rng = Pcg64::seed_from_u64(seed ^ 0x5901);
        let how = self.how.choose(&mut rng).copied().unwrap_or(Damage::Flip);
        let words = match how {
            Damage::Flip => "flip bits of",
            Damage::Truncate => "truncate files of",
            Damage::Stale => "bring back old data of",
            Damage::Misplace => "misplace data of",
        };
        let mut probes = Vec::new();
        let act = |node: &Node| {
            let (action, probe) = self.damage_file(view, node, how, seed, rng.random())?;
            probes.push(probe);
            Ok(action)
        };
        let plan = process::each(Kind::Corrupt, words, &self.at, view, seed, act)?;
        if how == Damage::Truncate && plan.nodes.len() == view.nodes.len() {
            return Err(Skip(
                "truncating files on all nodes would lose their data for good".into(),
            ));
        }
        Ok(Plan { probes, ..plan })
    }
}

impl Corrupt {
    fn damage_file(
        &self,
        view: &View<'_>,
        node: &Node,
        how: Damage,
        seed: u64,
        own_seed: u64,
    ) -> Result<(Action, crate::Probe), Skip> {
        let processes = process::controlled(view)?;
        let data = view
            .system
            .data_files()
            .ok_or_else(|| Skip("this target does not say where its data is".into()))?;
        let record = format!("{RECORDS}/{}", mark(view, node, seed));
        let index = view
            .nodes
            .iter()
            .position(|n| n == node)
            .unwrap_or_default();
        // Truncation ignores the nodes' shares of the chunks. Instead, `plan` refuses to truncate files on all nodes at once.
        let (index, of) = match how {
            Damage::Truncate => (0, 1),
            _ => (index, view.nodes.len()),
        };
        let request = json!({
            "record": record, "paths": data.directories(node), "ending": self.ending,
            "chunk": self.chunk.unwrap_or(CHUNK), "index": index, "of": of, "seed": own_seed,
            "probability": self.probability.unwrap_or(PROBABILITY), "damage": self.damage(how),
        });
        let helper = view.helper(node)?;
        let damage_file =
            |verb: &str, word: &str| Command::new([helper, "node", "spoil", verb, word]).root();
        let apply = damage_file("apply", &request.to_string()).deadline(Duration::from_secs(90));
        let undo = damage_file("undo", &record).idempotent();
        let (kill, start) = (processes.kill(node), processes.start(node));
        let apply = if self.restart {
            // Ignore a failed start: a system may refuse to start with damaged data, and this fault tests such reactions.
            let whole = Command::script(
                "sh -c \"$1\" && sh -c \"$2\" || exit 1\nsh -c \"$3\" || :",
                [line(&kill)?, line(&apply)?, line(&start)?],
            );
            Command {
                root: same_login(&[&kill, &apply, &start])?,
                ..whole.deadline(kill.deadline + apply.deadline + start.deadline)
            }
        } else {
            apply
        };
        let probe = effect(
            node,
            damage_file("status", &record).idempotent(),
            some(),
            none(),
        );
        let action = Action {
            node: node.name.clone(),
            apply,
            undo: chain(&[&undo, &start])?,
            probe: process::state(processes, node, Expect::Anything),
        };
        Ok((action, probe))
    }

    fn damage(&self, how: Damage) -> Value {
        match how {
            Damage::Flip => json!({ "flip": { "bits": 1 } }),
            Damage::Truncate => json!({ "truncate": { "bytes": 512 } }),
            Damage::Stale => {
                let age = self.age.map_or(Duration::from_secs(3), |age| age.0);
                json!({ "stale": { "after_ms": age.as_millis() } })
            }
            Damage::Misplace => json!({ "misplace": {} }),
        }
    }
}
