//! Lists several designs of a replicated store, which `schism demo --all` compares. Each entry says how the design should behave
//! during a network partition, and why.

use args::{EmbeddedFlags, RunArgs};

/// The number of promises. A promise is a property that a design may keep or break during a partition, such as losing no writes.
pub(super) const PROMISES: usize = 5;

/// The names of the promises, in the order of [`Design::expects`]. The last two are named after what must not happen: a design
/// keeps the promise "lost writes" if it loses no writes.
pub(super) const NAMES: [&str; PROMISES] = [
    "consistent",
    "small side answers",
    "large side answers",
    "lost writes",
    "stale reads",
];

/// A design of a replicated store. The built-in store has a mode for each design.
pub(super) struct Design {
    pub(super) name: &'static str,
    /// A description of how the design works.
    pub(super) how: &'static str,
    /// A function that returns the arguments that start the store with this design.
    pub(super) run: fn() -> RunArgs,
    /// The fault that partitions the network. The part after the `@` says which nodes are on the small side.
    pub(super) cut: &'static str,
    /// For each promise: whether the design should keep it, and why.
    pub(super) expects: [(bool, &'static str); PROMISES],
}

fn mode(name: &str) -> RunArgs {
    RunArgs {
        embedded: EmbeddedFlags::mode(name),
        ..RunArgs::default()
    }
}

fn quorum(of: u8) -> RunArgs {
    RunArgs {
        embedded: EmbeddedFlags::quorum(of, of),
        ..RunArgs::default()
    }
}

/// All designs, beginning with the one that promises most.
pub(super) const DESIGNS: &[Design] = &[
    Design {
        name: "consensus",
        how: "Nodes elect a leader with Raft, and a write is committed once a majority has it.",
        run: || mode("consensus"),
        cut: "partition@leader",
        expects: [
            (
                true,
                "One leader puts all operations in order, and a majority must agree.",
            ),
            (
                false,
                "The old leader cannot reach a majority, so it refuses instead of guessing.",
            ),
            (
                true,
                "Four of the five nodes are a majority and elect another leader.",
            ),
            (
                true,
                "A write is acknowledged when a majority has it, and the next leader is one of those nodes.",
            ),
            (
                true,
                "Reads go through the leader, which first makes sure that it is still the leader.",
            ),
        ],
    },
    Design {
        name: "quorum 3+3",
        how: "No leader: reads and writes reach three of the five nodes, and the last write wins by timestamp.",
        run: || quorum(3),
        cut: "partition@minority",
        expects: [
            (
                true,
                "R + W > N, so every read overlaps the last write. This relies on correct clocks: schism demo clock-skew.",
            ),
            (false, "Two nodes are fewer than R and W require."),
            (true, "Three nodes are enough, and no election is needed."),
            (
                true,
                "Every acknowledged write is on three nodes, and the clocks are correct.",
            ),
            (true, "Of any three nodes, at least one has the last write."),
        ],
    },
    Design {
        name: "single",
        how: "One node has the data, and the others forward their operations to it.",
        run: || mode("single"),
        cut: "partition@leader",
        expects: [
            (
                true,
                "One node performs all operations, one after the other.",
            ),
            (
                true,
                "The small side is the node with the data, and its own clients still reach it.",
            ),
            (
                false,
                "The other nodes forward all operations to the node with the data, but cannot reach it.",
            ),
            (
                true,
                "That node has every write. There is no copy if its disk breaks.",
            ),
            (true, "The node with the data answers all reads."),
        ],
    },
    Design {
        name: "primary",
        how: "A primary acknowledges writes immediately. The others copy them, and one takes over if the primary does not answer.",
        run: || mode("primary"),
        cut: "partition@leader",
        expects: [
            (false, "During the partition there are two primaries."),
            (true, "The old primary continues alone."),
            (true, "Another node takes over, and accepts writes, too."),
            (
                false,
                "When the partition heals, the log of one primary is discarded, including acknowledged writes.",
            ),
            (false, "Reads are answered from replicas, which lag behind."),
        ],
    },
    Design {
        name: "multi-primary",
        how: "Every node accepts writes and tells the others later. The last write wins by timestamp.",
        run: || mode("multi-primary"),
        cut: "partition@minority",
        expects: [
            (false, "Each node answers from its own copy."),
            (
                true,
                "Every node answers alone, even if it can reach no other node.",
            ),
            (true, "Every node answers alone."),
            (
                true,
                "After the partition, the last write wins on all nodes. Earlier writes on the other side are overwritten.",
            ),
            (
                false,
                "One side does not see what the other one writes until the partition heals.",
            ),
        ],
    },
    Design {
        name: "quorum 1+1",
        how: "No leader: one node is enough for a read or a write, and the others hear of it later.",
        run: || quorum(1),
        cut: "partition@minority",
        expects: [
            (
                false,
                "A read may ask a node that has not heard of the last write.",
            ),
            (
                true,
                "Every node answers alone, even if it can reach no other node.",
            ),
            (true, "Every node answers alone."),
            (
                true,
                "After the partition, the nodes exchange their data, and the last write wins. An earlier write on the other side is \
                    overwritten: schism demo split-brain.",
            ),
            (
                false,
                "One side does not see what the other one writes until the partition heals.",
            ),
        ],
    },
];
