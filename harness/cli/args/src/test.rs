//! The arguments of `schism test`. Their names and defaults are those of `maelstrom test`.

use std::path::PathBuf;

use clap::{Args, value_parser};

use super::{OnUnknown, Progress};

/// The workloads, by Maelstrom's names.
const WORKLOADS: [&str; 10] = [
    "broadcast",
    "echo",
    "g-counter",
    "g-set",
    "kafka",
    "lin-kv",
    "pn-counter",
    "txn-list-append",
    "txn-rw-register",
    "unique-ids",
];

/// The arguments of `schism test`.
#[derive(Debug, Clone, Args)]
#[command(
    args_override_self = true,
    after_help = "\
Examples:
    schism test -w echo --bin ./node --node-count 1 --time-limit 10
    schism test -w unique-ids --bin ./node --node-count 3 --rate 1000 --availability total --nemesis partition
    schism test -w broadcast --bin ./node --node-count 25 --time-limit 20 --rate 100 --latency 100 --topology tree4"
)]
pub struct TestArgs {
    /// Program that every node runs.
    #[arg(long, value_name = "FILE", alias = "program")]
    pub bin: String,
    /// Arguments for the program. Put -- before them if one begins with a hyphen.
    #[arg(value_name = "ARGUMENT")]
    pub arguments: Vec<String>,

    /// Number of nodes, named from n0 on. Default: 5.
    #[arg(long, value_name = "N", value_parser = value_parser!(u8).range(1..=i64::from(lab::MAX_NODES)), help_heading = "Nodes")]
    pub node_count: Option<u8>,
    /// Names of the nodes, such as n1,n2,n3, unless --node-count is given.
    #[arg(
        long,
        short = 'n',
        visible_alias = "node",
        value_name = "NAMES",
        value_delimiter = ',',
        help_heading = "Nodes"
    )]
    pub nodes: Vec<String>,
    /// File with the name of a node on each line.
    #[arg(long, value_name = "FILE", help_heading = "Nodes")]
    pub nodes_file: Option<PathBuf>,
    /// Average time that a message between servers takes, in milliseconds.
    #[arg(
        long,
        value_name = "MILLIS",
        default_value_t = 0,
        help_heading = "Nodes"
    )]
    pub latency: u32,
    /// How the times of messages are spread around the average.
    #[arg(long, value_name = "KIND", default_value = "constant", value_parser = ["constant", "uniform", "exponential"], help_heading = "Nodes")]
    pub latency_dist: String,
    /// Neighbours that the workload broadcast suggests to each node.
    #[arg(long, value_name = "SHAPE", default_value = "grid", value_parser = ["grid", "line", "total", "tree", "tree2", "tree3", "tree4"], help_heading = "Nodes")]
    pub topology: String,

    /// Workload to run.
    #[arg(long, short, value_name = "NAME", default_value = "lin-kv", value_parser = WORKLOADS, help_heading = "Workload")]
    pub workload: String,
    /// How long clients and faults run, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 60, value_parser = value_parser!(u32).range(1..), help_heading = "Workload")]
    pub time_limit: u32,
    /// Operations to start per second. With 0, the nodes run without operations until the final reads.
    #[arg(
        long,
        value_name = "RATE",
        default_value = "5",
        help_heading = "Workload"
    )]
    pub rate: String,
    /// Number of clients, or `2n` for two per node. Default: 1n, and at least 2 for kafka.
    #[arg(long, value_name = "N|Nn", help_heading = "Workload")]
    pub concurrency: Option<String>,
    /// Number of keys in use at a time (transactions, kafka and lin-kv).
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..), help_heading = "Workload")]
    pub key_count: Option<u32>,
    /// Largest number of steps in a transaction.
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = value_parser!(u32).range(1..), help_heading = "Workload")]
    pub max_txn_length: u32,
    /// Largest number of writes to a key before a new key replaces it (transactions).
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = value_parser!(u32).range(1..), help_heading = "Workload")]
    pub max_writes_per_key: u32,
    /// Isolation levels that transactions must have, separated by commas.
    #[arg(
        long,
        value_name = "LEVELS",
        default_value = "strict-serializable",
        help_heading = "Workload"
    )]
    pub consistency_models: String,
    /// Share of the operations that must succeed: a number from 0 to 1, or total.
    #[arg(long, value_name = "SHARE", help_heading = "Workload")]
    pub availability: Option<String>,
    /// Run the test up to N times, until it fails.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u32).range(1..), help_heading = "Workload")]
    pub test_count: u32,
    /// Seed of an earlier run, to repeat its decisions.
    #[arg(long, value_name = "SEED", help_heading = "Workload")]
    pub seed: Option<String>,
    /// Set any value of the configuration, such as target.loss=5; repeat the flag for more.
    #[arg(long, value_name = "NAME=VALUE", help_heading = "Workload")]
    pub set: Vec<String>,

    /// Faults to inject, separated by commas. Default: none.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',', value_parser = ["partition", "pause", "kill"], help_heading = "Faults")]
    pub nemesis: Vec<String>,
    /// Average time for which a fault lasts, and then stays away, in seconds; at most half of the time limit.
    #[arg(long, value_name = "SECONDS", default_value_t = 10.0, value_parser = seconds, help_heading = "Faults")]
    pub nemesis_interval: f64,

    /// Show what the nodes write to standard error.
    #[arg(long, help_heading = "Output")]
    pub log_stderr: bool,
    /// Show each message when it is sent.
    #[arg(long, help_heading = "Output")]
    pub log_net_send: bool,
    /// Show each message when it arrives.
    #[arg(long, help_heading = "Output")]
    pub log_net_recv: bool,
    /// Print events as JSON lines on standard output; the last line is always the verdict.
    #[arg(long, alias = "logging-json", help_heading = "Output")]
    pub json: bool,
    /// How to show progress.
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    pub progress: Progress,
    /// Exit code if no violation was found but there is too little evidence to pass.
    #[arg(
        long,
        value_enum,
        default_value_t,
        value_name = "fail|warn|pass",
        help_heading = "Output"
    )]
    pub on_unknown: OnUnknown,
    /// Print only findings and the last line.
    #[arg(long, short, help_heading = "Output")]
    pub quiet: bool,

    /// Jepsen's switch that skips the teardown. The nodes end with the run all the same.
    #[arg(long, hide = true)]
    pub leave_db_running: bool,
    /// Jepsen's switches for SSH. Maelstrom accepts and ignores them, too.
    #[arg(long = "no-ssh", alias = "strict-host-key-checking", hide = true)]
    _ssh: bool,
    /// Jepsen's values for SSH. Maelstrom accepts and ignores them, too.
    #[arg(long = "username", aliases = ["password", "ssh-private-key"], hide = true)]
    _login: Option<String>,
}

/// Parses a time that is long enough to inject a fault.
fn seconds(text: &str) -> Result<f64, &'static str> {
    let seconds = text.parse().ok().filter(|seconds| *seconds >= 0.01);
    seconds.ok_or("expected a number of seconds, at least 0.01")
}
