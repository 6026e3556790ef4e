//! The arguments of `schism run`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use exit::Exit;

use super::{CampaignArgs, CiChoice, EmbeddedFlags, usual::Help};

/// What the help of `schism run` puts first.
pub(super) const HELP: Help = Help {
    usual: &[
        (
            "what",
            "What to test. Default: ./schism.yaml, else embedded",
        ),
        ("lab", "Create N nodes on this machine (needs root)"),
        ("node", "Use this host over SSH; repeat for each node"),
        ("compose", "Use the containers of this Compose file"),
        ("at", "Call a server that is already running"),
        ("program", "Test your own node, as Maelstrom does"),
        ("workload", "Such as register; see `schism list workloads`"),
        ("faults", "What the nemesis does, such as partition,kill"),
        ("time", "How long clients and faults run"),
        ("rate", "Operations to start per second, such as 1000/s"),
        ("set", "Set any value, such as target.version=3.5"),
        ("seed", "Repeat the decisions of an earlier run"),
        ("repeat", "Run N times, with different seeds"),
        ("dry_run", "Only list the cases"),
        ("json", "Print events as JSON lines"),
    ],
    examples: "\
Examples:
    schism run embedded --set target.mode=quorum --faults partition
    sudo schism run etcd --lab 3 --faults partition,kill,pause --time 60s
    sudo schism run ./mydb.yaml --lab 3 --workload bank",
    more_examples: "
    schism run etcd --node db1 --node db2 --node db3 --ssh-user admin --faults kill
    sudo schism run etcd --compose docker-compose.yml --faults partition,kill
    schism run etcd --pods shop/app=etcd --faults terminate
    schism run --program ./my-node --workload echo --nodes 3
    schism run nightly.yaml -E 'workload(register) & !fault(kill)' --shard 2/4 --budget 5h
    schism run nightly.yaml 'register-*/partition' --until-fail
    schism run --resume latest",
    description: "Clients call the system while the nemesis injects faults. Checkers then compare the history of the operations with what \
        the system promises. To let schism choose the workloads and faults, use `schism hunt`.",
};

/// The arguments of `schism run`.
#[derive(Debug, Clone, Default, Args)]
pub struct RunArgs {
    /// What to test: a configuration file, an adapter's file, or the name of a target, such as embedded, etcd or
    /// postgres. Default: ./schism.yaml if it exists, else embedded. After it, the cases to run: CASE or CASE/FAULTS,
    /// with the wildcards * and ?. Default: all.
    #[arg(value_name = "FILE|TARGET|CASE")]
    pub what: Vec<String>,
    #[command(flatten)]
    pub campaign: CampaignArgs,

    /// Create a local cluster of N nodes for this run (needs root), or use the lab with this name. Without N, it has three
    /// nodes. A Compose file sets the number itself.
    #[arg(
        long, num_args = 0..=1, default_missing_value = "3",
        value_name = "N|NAME",
        help_heading = "Cluster",
        conflicts_with = "node"
    )]
    pub lab: Option<String>,
    /// A node, as [NAME=][USER@]HOST[:PORT]; repeat the flag for each node.
    #[arg(long, value_name = "NODE", help_heading = "Cluster")]
    pub node: Vec<String>,
    /// Names of the Docker containers to use as nodes. The system in them must already be running.
    #[arg(long, value_name = "NAME", num_args = 1.., help_heading = "Cluster", conflicts_with_all = ["lab", "node"])]
    pub docker: Vec<String>,
    /// Names of the Podman containers to use as nodes.
    #[arg(long, value_name = "NAME", num_args = 1.., help_heading = "Cluster", conflicts_with_all = ["lab", "node", "docker"])]
    pub podman: Vec<String>,
    /// Compose file whose containers are the nodes. They are started for the run unless they are already running. With --lab,
    /// their images run in the lab instead, which adds faults of disks and clocks. Repeat the flag to merge files. A lone compose.yaml gets its
    /// override file.
    #[arg(long, value_name = "FILE", help_heading = "Cluster", conflicts_with_all = ["node", "docker", "podman"])]
    pub compose: Vec<PathBuf>,
    /// With --compose and --lab, the services that clients call. Default: schism chooses them; --dry-run shows which.
    #[arg(
        long,
        value_name = "NAME[:PORT]",
        value_delimiter = ',',
        help_heading = "Cluster"
    )]
    pub members: Vec<String>,
    /// Host that runs the containers of --docker, --podman or --compose, as [USER@]HOST[:PORT]. schism logs in over SSH and calls
    /// the container engine there. The Compose file must be on that host.
    #[arg(long, value_name = "HOST", help_heading = "Cluster", conflicts_with_all = ["lab", "node", "pods"])]
    pub engine_host: Option<String>,
    /// Kubernetes pods to use as nodes, as NAMESPACE/SELECTOR, such as shop/app=etcd. They are reached with kubectl.
    #[arg(long, value_name = "NAMESPACE/SELECTOR", help_heading = "Cluster", conflicts_with_all = ["lab", "node", "docker", "podman", "compose"])]
    pub pods: Option<String>,
    /// Image with nft, bash and the usual shell tools. If faults need these programs, schism adds a container with this image to each pod.
    #[arg(long, value_name = "IMAGE", help_heading = "Cluster")]
    pub debug_image: Option<String>,
    /// User to log in as.
    #[arg(long, value_name = "USER", help_heading = "Cluster")]
    pub ssh_user: Option<String>,
    /// Private key for logging in. Default: the keys that ssh would offer.
    #[arg(long, value_name = "FILE", help_heading = "Cluster")]
    pub ssh_key: Option<PathBuf>,
    /// File of trusted host keys. Default: ~/.ssh/known_hosts.
    #[arg(long, value_name = "FILE", help_heading = "Cluster")]
    pub known_hosts: Option<PathBuf>,

    /// Test your own node: a program that speaks Maelstrom's protocol, with its arguments. schism starts a copy for each
    /// node and simulates the network between them.
    #[arg(long, value_name = "PROGRAM", help_heading = "Target")]
    pub program: Option<String>,
    /// Let each etcd member answer reads from its own state. etcd documents that such reads may be stale.
    #[arg(long, help_heading = "Target")]
    pub serializable: bool,
    /// Number of nodes of the embedded store or of your program.
    #[arg(long, value_name = "N", help_heading = "Target")]
    pub nodes: Option<u8>,
    /// Address of a node that is already running, or the system's usual URL; repeat the flag for each node. Default for
    /// adapters: localhost and the adapter's port.
    #[arg(long, value_name = "HOST:PORT", help_heading = "Target")]
    pub at: Vec<String>,
    #[command(flatten)]
    pub embedded: EmbeddedFlags,

    /// Workload to run, such as register or bank, or several at once, as in register+bank; `schism list workloads` shows all.
    #[arg(long, value_name = "WORKLOAD", help_heading = "Workload")]
    pub workload: Option<String>,
    /// Consistency level that the target must provide. Default: what it promises with its settings.
    #[arg(long, value_name = "LEVEL", help_heading = "Workload")]
    pub expect: Option<String>,
    /// Set any value of the configuration, such as target.mode=quorum or workloads.bank.accounts=3; repeat the flag for
    /// more.
    #[arg(long, value_name = "NAME=VALUE", help_heading = "Workload")]
    pub set: Vec<String>,
    /// Number of independent keys.
    #[arg(long, value_name = "N", help_heading = "Workload")]
    pub keys: Option<u32>,
    /// Values to write to a key: all distinct (checked faster, finds more), or drawn from a small set.
    #[arg(long, value_name = "distinct|small", help_heading = "Workload")]
    pub values: Option<String>,
    /// Operations to start per second, such as 1000/s.
    #[arg(long, value_name = "RATE", help_heading = "Workload")]
    pub rate: Option<String>,
    /// Number of clients, or `4n` for four per node.
    #[arg(long, value_name = "N|Nn", help_heading = "Workload")]
    pub concurrency: Option<String>,
    /// How long clients and faults run.
    #[arg(long, value_name = "TIME", help_heading = "Workload")]
    pub time: Option<String>,
    /// How long an operation may take before its outcome counts as unknown.
    #[arg(long, value_name = "TIME", help_heading = "Workload")]
    pub op_timeout: Option<String>,
    /// Stop the clients at the first violation seen while they run, then heal and do the final reads.
    #[arg(long, help_heading = "Workload")]
    pub fail_fast: bool,
    /// Seed of an earlier run, to repeat its decisions.
    #[arg(long, value_name = "SEED", help_heading = "Workload")]
    pub seed: Option<String>,

    /// Faults that the nemesis injects, separated by commas, such as partition,kill@leader; or all; or none. The fault
    /// `maintenance` runs admin operations. `schism list faults` shows them all.
    #[arg(long, value_name = "FAULTS", help_heading = "Faults")]
    pub faults: Option<String>,
    /// Order in which the nemesis injects the faults; a configuration file offers more control.
    #[arg(
        long,
        value_name = "overlapping|one-at-a-time|mix|search|crashes|story",
        help_heading = "Faults"
    )]
    pub schedule: Option<String>,
    /// Let partitions also cut off schism's own clients.
    #[arg(long, help_heading = "Faults")]
    pub cut_clients: bool,

    /// Exit code if no violation was found but there is too little evidence to pass.
    #[arg(
        long,
        value_enum,
        default_value_t,
        value_name = "fail|warn|pass",
        help_heading = "Output"
    )]
    pub on_unknown: OnUnknown,
    /// CI service to report to, with annotations, a step summary and outputs. Other services can read junit.xml and
    /// summary.md in the run's directory.
    #[arg(
        long,
        value_enum,
        default_value_t,
        value_name = "auto|github|none",
        help_heading = "Output"
    )]
    pub ci: CiChoice,
    /// Print events as JSON lines on standard output; the last line is always the verdict.
    #[arg(long, help_heading = "Output")]
    pub json: bool,
    /// How to show progress.
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    pub progress: Progress,
    /// Exit with 6 if an accepted finding of the case has expired or no longer appears.
    #[arg(long, help_heading = "Output")]
    pub strict_baseline: bool,
    /// Print only findings and the last line.
    #[arg(long, short, help_heading = "Output")]
    pub quiet: bool,
    /// Keep each phase on screen and show the standard error of an adapter's program; -vv also shows every operation.
    #[arg(
        long,
        short,
        action = clap::ArgAction::Count,
        conflicts_with = "quiet",
        help_heading = "Output"
    )]
    pub verbose: u8,
}

/// How to show progress.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum Progress {
    /// Live on a terminal, lines elsewhere.
    #[default]
    Auto,
    /// A status block that is redrawn.
    Live,
    /// A line every few seconds.
    Lines,
    /// No progress.
    None,
}

impl Progress {
    /// Returns the value as it is written on the command line.
    pub fn word(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Live => "live",
            Self::Lines => "lines",
            Self::None => "none",
        }
    }
}

/// The exit code of a run that found no violation but has too little evidence to pass.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum OnUnknown {
    /// Exit with 3.
    #[default]
    Fail,
    /// Exit with 0 and print a warning.
    Warn,
    /// Exit with 0.
    Pass,
}

impl From<OnUnknown> for reports::junit::OnUnknown {
    fn from(on_unknown: OnUnknown) -> Self {
        match on_unknown {
            OnUnknown::Fail => Self::Error,
            OnUnknown::Warn | OnUnknown::Pass => Self::Skip,
        }
    }
}

impl OnUnknown {
    /// Returns the exit code that the user wants in place of this one.
    pub fn applied_to(self, exit: Exit) -> Exit {
        match exit {
            Exit::Unknown if self != Self::Fail => Exit::Pass,
            exit => exit,
        }
    }
}

impl OnUnknown {
    /// Returns the value as it is written on the command line.
    pub fn word(self) -> &'static str {
        match self {
            Self::Fail => "fail",
            Self::Warn => "warn",
            Self::Pass => "pass",
        }
    }
}
