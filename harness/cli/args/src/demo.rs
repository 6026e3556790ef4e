//! The arguments of `schism demo`.

use clap::{Args, ValueEnum};

/// The arguments of `schism demo`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
    schism demo                   three runs: Raft, a store without a leader, and a bank on it
    schism demo split-brain       one topic, in ten seconds
    schism demo help              lists the topics
    schism demo quorum --sweep    which quorums give stale reads, in a minute
    schism demo --all             what each design guarantees during a partition, in a minute")]
pub struct DemoArgs {
    /// Topic to show, in about ten seconds. Without a topic, the demo shows three introductory runs.
    #[arg(value_enum)]
    pub topic: Option<Topic>,
    /// Compare all designs of the built-in store during a network partition. Prints a table and writes a web page.
    #[arg(long, conflicts_with = "topic")]
    pub all: bool,
    /// With the topic quorum: try every read quorum R and write quorum W from 1 to N, and list the pairs that give stale reads.
    #[arg(long, requires = "topic")]
    pub sweep: bool,
    /// Number of nodes for --sweep, 3 to 5.
    #[arg(
        long,
        value_name = "N",
        requires = "sweep",
        default_value_t = 3,
        value_parser = clap::value_parser!(u8).range(3..=5)
    )]
    pub nodes: u8,
    /// Duration of a run. Some runs take only half as long.
    #[arg(long, default_value = "6s", value_name = "TIME")]
    pub time: String,
    /// Seed of an earlier demo, to repeat its decisions.
    #[arg(long, value_name = "SEED")]
    pub seed: Option<String>,
}

/// An idea that `schism demo` shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Topic {
    /// An operation whose answer is lost may or may not have happened, and its client cannot know.
    TwoGenerals,
    /// During a network partition, both sides accept writes, but only one side's writes survive.
    SplitBrain,
    /// When the last write wins by wall clock, a wrong clock makes later writes vanish.
    ClockSkew,
    /// How many replicas a read and a write must reach so that no read is stale.
    Quorum,
    /// List these topics.
    Help,
}
