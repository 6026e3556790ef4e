//! The arguments of the commands about stored runs: `list`, `show`, `compare`, `merge`, `gc`, `report`, `index`, `serve`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

/// The arguments of `schism list`.
#[derive(Debug, Args)]
#[command(after_help = "Examples:
    schism list
    schism list --verdict fail --case 'register-*/partition*' --since 7d
    schism list faults
    schism list faults embedded
    sudo schism list faults etcd --lab 3
    schism list cases                       the cases of ./schism.yaml
    schism list cases nightly.yaml
    schism list checkers")]
pub struct ListArgs {
    /// What to list.
    #[arg(value_enum, default_value_t)]
    pub what: Listed,
    /// For targets: one target, to see its admin operations and tiny values too. For faults: a target or a configuration file, to see
    /// which faults it supports. For cases: the configuration file. Default: ./schism.yaml.
    pub target: Option<String>,
    /// For faults: create a lab of N nodes for the test, or use the lab with this name.
    #[arg(long, value_name = "N|NAME", conflicts_with = "node")]
    pub lab: Option<String>,
    /// For faults: a node, as [NAME=][USER@]HOST[:PORT]; repeat the flag for each node.
    #[arg(long, value_name = "NODE")]
    pub node: Vec<String>,
    /// For faults: use the containers of this Compose file, or with --lab their images.
    #[arg(long, value_name = "FILE", conflicts_with = "node")]
    pub compose: Vec<PathBuf>,
    /// User to log in as.
    #[arg(long, value_name = "USER")]
    pub ssh_user: Option<String>,
    /// Private key for logging in.
    #[arg(long, value_name = "FILE")]
    pub ssh_key: Option<PathBuf>,
    /// File of trusted host keys.
    #[arg(long, value_name = "FILE")]
    pub known_hosts: Option<PathBuf>,
    /// Only runs with this result: pass, fail, unknown, error, interrupted or running.
    #[arg(long, value_name = "WORD")]
    pub verdict: Option<String>,
    /// Only runs of these cases: CASE or CASE/FAULTS, with the wildcards * and ?.
    #[arg(long, value_name = "NAME")]
    pub case: Option<String>,
    /// Only runs started within this time, such as 7d or 12h.
    #[arg(long, value_name = "TIME", value_parser = age)]
    pub since: Option<Age>,
    /// Print JSON on standard output.
    #[arg(long)]
    pub json: bool,
}

/// The things that `schism list` can list.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum Listed {
    /// Runs, newest first.
    #[default]
    Runs,
    /// Faults: what each one does and needs, and how it is verified and healed.
    Faults,
    /// The cases of a configuration, which `schism run` chooses from.
    Cases,
    /// Workloads: which ones schism can check, and which of these it can also run.
    Workloads,
    /// Checkers: what each one decides, and the limits of its verdicts.
    Checkers,
    /// Targets that work without an adapter file, and the format of an adapter file.
    Adapters,
    /// Targets: their workloads, promises and settings, and the targets that this build lacks.
    Targets,
}

/// The arguments of `schism show`.
#[derive(Debug, Args)]
#[command(after_help = "Examples:
    schism show                         the newest run
    schism show latest-fail/1           its first finding, with every operation of the proof
    schism show latest-fail/op/27413    one operation of a proof: its time, its node, the active faults")]
pub struct ShowArgs {
    /// A run; RUN/1 for its first finding; or RUN/op/N for the operation with this number in a proof. Of several workloads, name
    /// one: RUN/op/watch/N.
    #[arg(default_value = "latest", allow_hyphen_values = true)]
    pub what: String,
    /// Print one JSON object on standard output.
    #[arg(long)]
    pub json: bool,
}

/// The arguments of `schism merge`.
#[derive(Debug, Args)]
pub struct MergeArgs {
    /// Folders of runs to copy from; they are not changed.
    #[arg(required = true, value_name = "DIR")]
    pub from: Vec<PathBuf>,
}

/// The arguments of `schism compare`.
#[derive(Debug, Args)]
pub struct CompareArgs {
    /// The run to compare with.
    #[arg(default_value = "-2", allow_hyphen_values = true)]
    pub first: String,
    /// The run to compare.
    #[arg(default_value = "-1", allow_hyphen_values = true)]
    pub second: String,
    /// Limit such as 'p99 < +25%': exit with 1 if the second run is worse by more than this, and by more than noise.
    /// Repeat the flag for more limits.
    #[arg(long, value_name = "LIMIT")]
    pub gate: Vec<String>,
    /// Print one JSON object on standard output.
    #[arg(long)]
    pub json: bool,
}

/// The arguments of `schism gc`.
#[derive(Debug, Args)]
pub struct GcArgs {
    /// Number of newest runs to keep.
    #[arg(long, value_name = "N", default_value_t = 100)]
    pub keep: usize,
    /// Keep runs with a violation for this long, such as 30d or 12h.
    #[arg(long, value_name = "TIME", default_value = "365d", value_parser = age)]
    pub keep_failing: Age,
    /// Only show what would be deleted. This is the default if standard input is not a terminal; use --yes to delete.
    #[arg(long, conflicts_with = "yes")]
    pub dry_run: bool,
    /// Delete even if standard input is not a terminal. Without --yes, gc in a script only lists the runs.
    #[arg(long)]
    pub yes: bool,
}

/// A length of time, as given to `--since`, `--keep-failing` or `--time-limit`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Age(pub std::time::Duration);

/// Parses an age: `30d`, `12h`, `90m`, `60s`.
pub(crate) fn age(text: &str) -> Result<Age, String> {
    let units = [("d", 86_400), ("h", 3600), ("m", 60), ("s", 1)];
    let parsed = units.into_iter().find_map(|(unit, seconds)| {
        let n: u64 = text.strip_suffix(unit)?.parse().ok()?;
        n.checked_mul(seconds)
    });
    parsed
        .map(|seconds| Age(std::time::Duration::from_secs(seconds)))
        .ok_or_else(|| "expected a number with d, h, m or s, such as 30d".to_owned())
}

/// The arguments of `schism report`.
#[derive(Debug, Args)]
pub struct ReportArgs {
    /// Runs: an id or a prefix of one, latest, latest-fail, -1, or a path.
    #[arg(required = true, allow_negative_numbers = true, value_name = "RUN")]
    pub what: Vec<String>,
}

/// The arguments of `schism index`.
#[derive(Debug, Args)]
#[command(after_help = "Example:
    schism index --track-record docs/reference/track-record.md examples/nightly/*.yaml")]
pub struct IndexArgs {
    /// First rebuild runs/index.jsonl from the run directories.
    #[arg(long)]
    pub rebuild: bool,

    /// Write a Markdown page of what all hunts, and the cases of these configurations, have found.
    #[arg(long, value_name = "FILE", requires = "configs")]
    pub track_record: Option<PathBuf>,

    /// The configurations for --track-record.
    #[arg(value_name = "CONFIG", requires = "track_record")]
    pub configs: Vec<PathBuf>,
}

/// The arguments of `schism serve`.
#[derive(Debug, Args)]
#[command(after_help = "\
The server is read-only: it writes nothing, and answers only GET and HEAD. On 127.0.0.1, everybody \
    on this machine can read it. From other machines, only those who know the token can, and the traffic \
    is not encrypted. For encrypted remote access, listen on 127.0.0.1 and use a tunnel: ssh -L 8080:127.0.0.1:8080 HOST

Examples:
    schism serve
    schism serve nightly/runs --port 9000
    schism serve --host 0.0.0.0 --token auto            creates a token and prints the address
    schism serve --host 10.0.0.5 --token file:/etc/schism/token")]
pub struct ServeArgs {
    /// Folder of runs. Default: the folder of --runs.
    pub dir: Option<PathBuf>,
    /// Address to listen on. Any address other than loopback needs --token.
    #[arg(long, default_value = "127.0.0.1", value_name = "ADDRESS")]
    pub host: String,
    /// Port to listen on; 0 picks a free one.
    #[arg(long, default_value_t = 8080, value_name = "PORT")]
    pub port: u16,
    /// Token that visitors need: auto creates and prints one; otherwise it comes from a file or a variable.
    #[arg(long, value_name = "auto|file:PATH|env:NAME")]
    pub token: Option<String>,
}
