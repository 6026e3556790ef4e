//! The target `embedded`: its options, and the classes of its errors.

use kit::{ErrorClass, Node, Service};
use serde::{Deserialize, Serialize};

use crate::{Commits, Conflicts, Delivery, Embedded, Mode, Quorums, Reads, Reshard, Sharding};

/// The options of the target.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    mode: ModeName,
    read_quorum: u8,
    write_quorum: u8,
    conflicts: Conflicts,
    quorums: Quorums,
    delivery: Delivery,
    reads: Reads,
    commits: Commits,
    sharding: Sharding,
    reshard: Reshard,
}

/// A [`Mode`] without its options.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum ModeName {
    Consensus,
    Quorum,
    Single,
    Primary,
    MultiPrimary,
    Sharded,
    Gossip,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            mode: ModeName::Consensus,
            read_quorum: 1,
            write_quorum: 1,
            conflicts: Conflicts::default(),
            quorums: Quorums::default(),
            delivery: Delivery::default(),
            reads: Reads::default(),
            commits: Commits::default(),
            sharding: Sharding::default(),
            reshard: Reshard::default(),
        }
    }
}

impl Options {
    /// Returns the replication mode with its options.
    pub fn mode(&self) -> Mode {
        match self.mode {
            ModeName::Consensus => Mode::Consensus {
                reads: self.reads,
                delivery: self.delivery,
            },
            ModeName::Quorum => Mode::Quorum {
                r: self.read_quorum.into(),
                w: self.write_quorum.into(),
                conflicts: self.conflicts,
                quorums: self.quorums,
            },
            ModeName::Single => Mode::Single,
            ModeName::Primary => Mode::Primary {
                commits: self.commits,
            },
            ModeName::MultiPrimary => Mode::MultiPrimary,
            ModeName::Sharded => Mode::Sharded {
                commits: self.commits,
                sharding: self.sharding,
                reshard: self.reshard,
            },
            ModeName::Gossip => Mode::Gossip,
        }
    }

    /// Finds an option whose value needs a different replication mode, and returns its name and an explanation. A default value is
    /// accepted in every mode, because the recorded configuration of a run lists all options and must remain valid.
    pub fn misplaced(&self) -> Option<(&'static str, String)> {
        let needs = [
            ("conflicts", changed(self.conflicts), ModeName::Quorum),
            ("quorums", changed(self.quorums), ModeName::Quorum),
            ("delivery", changed(self.delivery), ModeName::Consensus),
            ("sharding", changed(self.sharding), ModeName::Sharded),
            ("reshard", changed(self.reshard), ModeName::Sharded),
        ];
        let mut elsewhere = needs.into_iter().filter(|(.., mode)| *mode != self.mode);
        elsewhere.find_map(|(option, value, mode)| {
            let (value, mode) = (value?, word(mode));
            let why = format!("{value} needs the replication mode {mode}: add --mode {mode}");
            Some((option, why))
        })
    }

    /// Describes how a store with this many nodes differs from the default one, such as `mode=quorum, R=2, W=2, N=5`.
    pub fn summary(&self, nodes: usize) -> String {
        let mode = match self.mode() {
            Mode::Consensus { .. } => None,
            Mode::Quorum { r, w, quorums, .. } => {
                Some(format!("quorum, R={r}, W={w}, N={}", quorums.homes(nodes)))
            }
            _ => Some(word(self.mode)),
        };
        let all = [
            ("mode", mode),
            ("conflicts", changed(self.conflicts)),
            ("quorums", changed(self.quorums)),
            ("delivery", changed(self.delivery)),
            ("reads", changed(self.reads)),
            ("commits", changed(self.commits)),
            ("sharding", changed(self.sharding)),
            ("reshard", changed(self.reshard)),
        ];
        let set = all
            .into_iter()
            .filter_map(|(option, value)| Some(format!("{option}={}", value?)));
        Vec::from_iter(set).join(", ")
    }
}

/// Returns a value as users write it, or `None` if it is the default.
fn changed<T: Default + PartialEq + ToString>(value: T) -> Option<String> {
    (value != T::default()).then(|| value.to_string())
}

/// Returns the name of a mode as users write it.
fn word(mode: ModeName) -> String {
    serde_json::json!(mode)
        .as_str()
        .unwrap_or_default()
        .to_owned()
}

/// The target `embedded`.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    type Options = Options;
    const NAME: &'static str = "embedded";
    const ABOUT: &'static str =
        "a small replicated store that runs as real processes on this machine; no prerequisites";

    const OPTIONS: &'static [(&'static str, &'static str)] = &[
        (
            "mode",
            "the replication mode: consensus, quorum, single, primary, multi-primary, sharded or gossip",
        ),
        (
            "read_quorum",
            "the number of answers that a read waits for (quorum mode)",
        ),
        (
            "write_quorum",
            "the number of acknowledgements that a write waits for (quorum mode)",
        ),
        (
            "conflicts",
            "how concurrent writes are resolved: last-write-wins (by wall clock), or keep (both stay until a client merges \
             them, which works only for sets) (quorum mode)",
        ),
        (
            "quorums",
            "which nodes count for a quorum: strict (all), or sloppy (each key has three replicas, and other nodes stand in \
             for those that do not answer) (quorum mode)",
        ),
        (
            "delivery",
            "the delivery guarantee of queues: exactly-once, at-least-once or at-most-once (consensus mode)",
        ),
        (
            "reads",
            "how a read is known to be current: log (by asking a majority), lease (by the leader's clock), or local (not at \
             all) (consensus mode)",
        ),
        (
            "commits",
            "when a write is committed: asynchronous (immediately), or synchronous (in primary mode once a majority has it, in \
             sharded mode once all participants have prepared)",
        ),
        (
            "sharding",
            "how keys are divided among the nodes: hash, or range (adjacent keys stay together) (sharded mode)",
        ),
        (
            "reshard",
            "whether keys move from the busiest node to another: never, careful, or careless (writes during the move are lost) \
             (sharded mode)",
        ),
    ];

    const ERROR_CLASSES: &'static [ErrorClass] = &[
        ErrorClass::new(
            "cas-mismatch",
            "a compare-and-set found a different value, so it changed nothing",
        ),
        ErrorClass::new(
            "unsupported",
            "the store does not support this operation in its replication mode",
        ),
        ErrorClass::new(
            "unavailable",
            "the node said that it is unavailable, so the operation did not take effect",
        ),
        ErrorClass::new(
            "rejected",
            "the node refused the operation, so it did not take effect",
        ),
        ErrorClass::new(
            "lost",
            "the answer was lost or made no sense, so the operation may have taken effect",
        ),
        ErrorClass::new(
            "not-sent",
            "there was no connection, so the operation was not sent and did not take effect",
        ),
    ];

    /// Returns a service that describes the target but cannot start anything. [`Embedded::launch`] creates a real cluster.
    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        Ok(Embedded::described(options.mode(), nodes).service())
    }

    fn variant(options: &Options) -> Option<String> {
        Some(options.mode().name())
    }
}

#[cfg(test)]
mod tests {
    use kit::{Product as _, Session as _};
    use serde_json::{Value, json};

    use super::*;
    use crate::{Client, ClientError, clients::Consumer};

    fn options(said: Value) -> Options {
        serde_json::from_value(said).unwrap()
    }

    #[test]
    fn promises_and_caveats_follow_the_options() {
        let service = |said| Product::service(options(said), vec![Node::new("n1", "h")]).unwrap();
        let local = service(json!({ "reads": "local" }));
        assert_eq!(local.promise("register"), Some("monotonic-reads"));
        assert!(local.caveats().is_empty());
        assert!(!service(json!({ "mode": "primary" })).caveats().is_empty());
    }

    #[test]
    fn a_summary_has_only_what_differs_from_the_defaults() {
        let summary = |said| options(said).summary(5);
        assert_eq!(summary(json!({})), "");
        assert_eq!(
            summary(json!({ "mode": "multi-primary" })),
            "mode=multi-primary"
        );
        assert_eq!(
            summary(json!({ "mode": "quorum", "quorums": "sloppy", "read_quorum": 2 })),
            "mode=quorum, R=2, W=1, N=3, quorums=sloppy"
        );
    }

    #[test]
    fn every_class_that_a_client_records_has_a_meaning() {
        let texts = [
            ClientError::Unavailable,
            ClientError::Rejected,
            ClientError::NotSent,
            ClientError::Lost,
            ClientError::Corrupt,
        ];
        let errors = texts.map(|error| error(String::new())).into_iter();
        for error in errors.chain([ClientError::Mismatch, ClientError::Unsupported]) {
            for (_, class) in [Client::classify(&error), Consumer::classify(&error)] {
                let listed = Product::ERROR_CLASSES.iter().any(|c| c.name == class);
                assert!(listed || kit::COMMON_CLASSES.contains(&class), "{class}");
            }
        }
    }
}
