//! Simulates what a power failure does to disks: the process is killed, and only the data that it had synced remains. A FUSE
//! filesystem (`schism node fuse`) is mounted over the data directories, and keeps unsynced data from reaching the disk. LazyFS
//! (Ramos et al., VLDB 2024) showed which bugs this kind of fault finds.
//!
//! To verify the fault, that program writes two test files just before the loss, and syncs only one of them.

use std::time::Duration;

use control::{Command, Node, TELLS};
use rand::{RngExt, SeedableRng, seq::IndexedRandom};
use rand_pcg::Pcg64;
use serde::{Deserialize, Serialize};

use super::{
    choice,
    on_node::{effect, line, mark, same_login, some},
    process,
};
use crate::{
    Case, Kind, Probe,
    at::{Aim, Place, one_or_many},
    plan::{About, Action, Expect, Fault, Plan, Skip, View},
};

/// Runs the command `$1` to kill the process, and then the command `$2` for each of the directories that follow. The kill comes first,
/// because a process that is held at a moment may have locked its directory. If there are several, each is named before its files.
const APPLY: &str = r#"
kill=$1 lose=$2 tells=$3
shift 3
/bin/sh -c "$kill" || exit 1
for dir in "$@"; do
  [ $# = 1 ] && named= || named=$dir/
  /bin/sh -c "$lose \"\$1\" \"\$2\"" sh "$tells$named" "$dir" || exit 1
done
"#;

/// Removes the test files, in case the fault was cut short, and runs the command `$2` to start the process.
const UNDO: &str = r#"
mark=$1 start=$2
shift 2
for dir in "$@"; do rm -f "$dir/.schism-$mark.synced" "$dir/.schism-$mark.unsynced"; done
exec /bin/sh -c "$start"
"#;

/// A fault that loses unsynced data.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LoseUnsynced {
    /// The possible targets. Each injection chooses one of them. By default, these are a random node and the leader (if the
    /// system has one).
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub at: Vec<Aim>,
    /// The possible survival rules for unsynced changes. Each injection chooses one rule. If the list is empty, all unsynced
    /// changes are lost.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub survive: Vec<Survive>,
}

/// The rule that decides which of a file's unsynced writes survive the power failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Survive {
    /// No writes. Names and sizes stay as they were changed.
    None,
    /// In each file, all changes up to some moment.
    Prefix,
    /// In each file, all changes up to some moment, and some sectors of the next write.
    Torn,
    /// Any of the changes, regardless of their order.
    Any,
    /// No writes, and no change to a name or a size either that no sync has committed.
    NoNames,
}

impl Survive {
    fn word(self) -> &'static str {
        match self {
            Self::None | Self::NoNames => "none",
            Self::Prefix => "prefix",
            Self::Torn => "torn",
            Self::Any => "any",
        }
    }
}

impl Fault for LoseUnsynced {
    fn about(&self) -> About {
        About {
            does: "kills the processes of a node and loses what they had written but not synced, as a power failure does",
            needs: "root, /dev/fuse on the nodes, and a target that says where its data is",
            verified: "of two files written just before, the synced one is intact and the other one is empty; a real filesystem gets only the second",
            healed: "the process is restarted with the remaining data, and is running",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.processes(&self.at);
        case.root();
        case.fuse();
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let (survive, mut rng) = self.drawn(seed);
        let words = match survive {
            Survive::None => "power loss of",
            Survive::NoNames => {
                "power loss (unsynced creations, renames and removals are undone) of"
            }
            Survive::Prefix => "power loss (the earliest unsynced changes survive) of",
            Survive::Torn => "power loss (with a torn write) of",
            Survive::Any => "power loss (a random subset of the unsynced changes survives) of",
        };
        let mut probes = Vec::new();
        let act = |node: &Node| {
            let (action, probe) = strike(view, node, survive, seed, rng.random())?;
            probes.push(probe);
            Ok(action)
        };
        let plan = process::each(Kind::LoseUnsynced, words, &self.at, view, seed, act)?;
        Ok(Plan { probes, ..plan })
    }
}

impl LoseUnsynced {
    /// Returns what survives the injection with this seed, and the source of its further choices.
    pub(crate) fn drawn(&self, seed: u64) -> (Survive, Pcg64) {
        let mut rng = Pcg64::seed_from_u64(seed ^ 0x1057);
        let survive = self.survive.choose(&mut rng).copied();
        (survive.unwrap_or(Survive::None), rng)
    }
}

fn strike(
    view: &View<'_>,
    node: &Node,
    survive: Survive,
    seed: u64,
    own_seed: u64,
) -> Result<(Action, Probe), Skip> {
    let processes = process::controlled(view)?;
    let data = view
        .system
        .data_files()
        .ok_or_else(|| Skip("this target does not say where its data is".into()))?;
    let directories = data.directories(node);
    let mark = mark(view, node, seed);
    let own_seed = own_seed.to_string();
    let (helper, word) = (view.helper(node)?, survive.word());
    let lose = [
        helper,
        "node",
        "fuse",
        "lose",
        "--survive",
        word,
        "--seed",
        &own_seed,
    ];
    let names = (survive == Survive::NoNames).then_some("--names");
    let lose = Command::new(lose.into_iter().chain(names).chain(["--mark", &mark])).root();
    let (kill, start) = (processes.kill(node), processes.start(node));
    let root = same_login(&[&lose, &kill, &start])?;
    let script = |text: &str, words: &[&str]| {
        let words = words.iter().map(|w| (*w).to_owned());
        Command {
            root,
            ..Command::script(text, words.chain(directories.clone()))
        }
    };
    let apply = script(APPLY, &[&line(&kill)?, &line(&lose)?, TELLS]);
    let undo = script(UNDO, &[&mark, &line(&start)?]);
    let seen = [helper, "node", "fuse", "lost", &mark].map(str::to_owned);
    let seen = Command::new(seen.into_iter().chain(directories))
        .root()
        .idempotent();
    let action = Action {
        node: node.name.clone(),
        apply: apply.deadline(kill.deadline + Duration::from_secs(30)),
        undo: undo
            .idempotent()
            .deadline(start.deadline + Duration::from_secs(5)),
        probe: process::state(processes, node, Expect::Prints("gone".into())),
    };
    Ok((action, effect(node, seen, some(), Expect::Anything)))
}
