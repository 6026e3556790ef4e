//! The replication modes of the embedded store, and the options that apply to only one mode. The embedded store is the database
//! that is built into schism.

use embedded::{Conflicts, Delivery, Quorums, Reshard, Sharding};
use serde::Deserialize;

use super::TargetConfig;

/// The replication mode of the embedded store.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Mode {
    /// Replication by Raft, with a leader.
    #[default]
    Consensus,
    /// Leaderless replication.
    Quorum,
    /// A single node that holds all the data.
    Single,
    /// A primary with replicas. If the primary does not answer, a replica takes over.
    Primary,
    /// Several primaries. If their writes conflict, the last write wins.
    MultiPrimary,
    /// Several nodes, each of which stores a part of the keys.
    Sharded,
    /// Nodes that use gossip to discover each other and to spread messages.
    Gossip,
}

impl TargetConfig {
    /// Returns the replication mode of the embedded store with its options.
    pub(crate) fn embedded_mode(&self) -> embedded::Mode {
        match self.mode {
            Mode::Consensus => embedded::Mode::Consensus {
                reads: self.reads,
                delivery: self.delivery,
            },
            Mode::Quorum => embedded::Mode::Quorum {
                r: self.read_quorum.into(),
                w: self.write_quorum.into(),
                conflicts: self.conflicts,
                quorums: self.quorums,
            },
            Mode::Single => embedded::Mode::Single,
            Mode::Primary => embedded::Mode::Primary {
                commits: self.commits,
            },
            Mode::MultiPrimary => embedded::Mode::MultiPrimary,
            Mode::Sharded => embedded::Mode::Sharded {
                commits: self.commits,
                sharding: self.sharding,
                reshard: self.reshard,
            },
            Mode::Gossip => embedded::Mode::Gossip,
        }
    }

    /// Finds an option whose value needs a different replication mode, and returns its name and an explanation. A default value is
    /// accepted in every mode, because the recorded configuration of a run lists all options and must remain valid.
    pub(super) fn misplaced(&self) -> Option<(&'static str, String)> {
        let needs = |option, value: String, mode: &str| {
            let why = format!("{value} needs the replication mode {mode}: add --mode {mode}");
            Some((option, why))
        };
        if self.mode != Mode::Quorum {
            if self.conflicts != Conflicts::default() {
                return needs("target.conflicts", self.conflicts.to_string(), "quorum");
            }
            if self.quorums != Quorums::default() {
                return needs("target.quorums", self.quorums.to_string(), "quorum");
            }
        }
        if self.mode != Mode::Consensus && self.delivery != Delivery::default() {
            return needs("target.delivery", self.delivery.to_string(), "consensus");
        }
        if self.mode != Mode::Sharded {
            if self.sharding != Sharding::default() {
                return needs("target.sharding", self.sharding.to_string(), "sharded");
            }
            if self.reshard != Reshard::default() {
                return needs("target.reshard", self.reshard.to_string(), "sharded");
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use crate::config::{Config, Layers, Origin};

    fn said(options: [(&str, &str); 2]) -> Result<String, String> {
        let mut layers = Layers::defaults();
        for (option, value) in options {
            let path = format!("target.{option}");
            let flag = Origin::Flag("--set");
            layers.set(&path, value.into(), flag).unwrap();
        }
        let config = Config::of(&layers).map_err(|e| e.to_string())?;
        Ok(config.target.embedded_mode().name())
    }

    #[test]
    fn an_option_needs_the_mode_that_has_it() {
        let good = |options| said(options).unwrap();
        assert_eq!(
            good([("mode", "quorum"), ("conflicts", "keep")]),
            "quorum-keep"
        );
        assert_eq!(
            good([("reads", "local"), ("delivery", "at-most-once")]),
            "consensus-local-at-most-once"
        );
        assert_eq!(good([("mode", "single"), ("quorums", "strict")]), "single");
        assert_eq!(
            good([("mode", "sharded"), ("sharding", "range")]),
            "sharded-range"
        );
        for (options, why) in [
            (
                [("mode", "primary"), ("conflicts", "keep")],
                "--set: target.conflicts: keep needs the replication mode quorum: add --mode quorum",
            ),
            (
                [("reads", "log"), ("quorums", "sloppy")],
                "--set: target.quorums: sloppy needs the replication mode quorum: add --mode quorum",
            ),
            (
                [("mode", "quorum"), ("delivery", "at-least-once")],
                "--set: target.delivery: at-least-once needs the replication mode consensus: add --mode consensus",
            ),
            (
                [("mode", "gossip"), ("reshard", "careful")],
                "--set: target.reshard: careful needs the replication mode sharded: add --mode sharded",
            ),
        ] {
            assert_eq!(said(options), Err(why.to_owned()));
        }
    }
}
