//! The arguments of `repro`, `shrink` and `accept`. These commands work on findings: the violations that a run has found.

use std::path::PathBuf;

use clap::Args;

/// The arguments of `schism repro`.
#[derive(Debug, Args)]
#[command(after_help = "\
Each try is a new run on a fresh cluster, with the same configuration and seed. It injects the \
    recorded faults at the same times, for the same durations, on the same nodes; a fault that hit the leader hits \
    the current leader. Exits with 1 if the violation appeared again, and with 3 if not, which proves \
    nothing.

Examples:
    schism repro latest-fail
    schism repro latest-fail/1 --first             only finding 1; stops once it reappears
    schism repro shrunk.yaml --class stale-read    a file that `schism shrink` wrote
    schism repro latest-fail --write again.yaml    writes the configuration, and runs nothing")]
pub struct ReproArgs {
    /// A run, RUN/1 for one of its findings, a configuration file, or the id of a bug.
    #[arg(allow_hyphen_values = true)]
    pub what: String,
    /// Number of tries.
    #[arg(long, default_value_t = 20, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub tries: u32,
    /// Stop at the first try that shows the violation.
    #[arg(long)]
    pub first: bool,
    /// Violation to look for, such as stale-read. Default: any that the run found; for a file, those that it names, or else any.
    #[arg(long, value_name = "CODE")]
    pub class: Option<String>,
    /// Let the power fail on this filesystem: ext4 or xfs in an image, or simulated. Default: that of the run.
    #[arg(long, value_name = "NAME", value_parser = |word: &str| serde_yaml::from_str::<nemesis::Filesystem>(word))]
    pub filesystem: Option<nemesis::Filesystem>,
    /// Change a value of the configuration, such as target.version=3.5.5. Can be repeated.
    #[arg(long, value_name = "NAME=VALUE")]
    pub set: Vec<String>,
    /// Find the release in which the violation came or went: 3.5.0..3.5.9, or a list with commas. The two ends get up to --tries to
    /// show it, and the others as many as its rate calls for.
    #[arg(long, value_name = "FIRST..LAST", conflicts_with_all = ["first", "write"])]
    pub bisect: Option<String>,
    /// Write the configuration, including the recorded faults, to a file, and run nothing.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["first", "json"])]
    pub write: Option<PathBuf>,
    /// Print one JSON object on standard output.
    #[arg(long)]
    pub json: bool,
}

/// The arguments of `schism shrink`.
#[derive(Debug, Args)]
#[command(after_help = "\
Repeats the run with fewer and fewer faults: first without those that were not active at the \
    violation, then with half of them, then with one fewer each time. After that it tries weaker faults, and removes the server's settings, keys and clients. \
    A smaller run is kept if it shows the violation at least half as often as the whole run. At the end \
    it selects the operations that prove the violation.

The result is a configuration for `schism repro` and `schism run`. Ctrl-C stops, and keeps the \
    smallest one found so far. Exits with 1 if there is a result, and with 3 if even the whole run did \
    not show the violation again.

Examples:
    schism shrink latest-fail
    schism shrink latest-fail/2 --budget 1h --tries 5 -o smallest.yaml")]
pub struct ShrinkArgs {
    /// A run, RUN/1 for one of its findings, or a configuration file.
    #[arg(allow_hyphen_values = true)]
    pub what: String,
    /// Time limit for the whole search.
    #[arg(long, default_value = "10m", value_name = "TIME")]
    pub budget: String,
    /// Number of tries for each smaller run.
    #[arg(long, default_value_t = 3, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub tries: u32,
    /// Violation to look for, such as stale-read. Default: any that the run found; for a file, those that it names, or else any.
    #[arg(long, value_name = "CODE")]
    pub class: Option<String>,
    /// File for the smallest configuration. Default: shrunk.yaml in the run's directory, or next to the file.
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
}

/// The arguments of `schism accept`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
    schism accept latest-fail/1 --issue https://example.org/issues/7 --expires 2027-01-31
    schism accept 08aa5b27ff97 --max-rate 0.1
    schism accept --review")]
pub struct AcceptArgs {
    /// RUN/1 for one finding, RUN for all findings of a run, a fingerprint, or the id of a bug that a hunt found.
    #[arg(default_value = "latest-fail", allow_hyphen_values = true)]
    pub what: String,
    /// URL of the issue that tracks the finding.
    #[arg(long, value_name = "URL")]
    pub issue: Option<String>,
    /// Person responsible for the finding.
    #[arg(long, value_name = "NAME")]
    pub owner: Option<String>,
    /// Date from which the finding counts as a violation again, such as 2027-01-31.
    #[arg(long, value_name = "DATE")]
    pub expires: Option<chrono::NaiveDate>,
    /// Highest share of runs that may show the finding, from 0 to 1. If clearly more runs show it, it counts as a
    /// violation again.
    #[arg(long, value_name = "SHARE", value_parser = share)]
    pub max_rate: Option<f64>,
    /// Ask about each open finding that is not yet accepted, and about each outdated entry.
    #[arg(long, conflicts_with_all = ["what", "remove"])]
    pub review: bool,
    /// Remove this fingerprint from the accepted findings.
    #[arg(long, value_name = "FINGERPRINT", conflicts_with = "what")]
    pub remove: Option<String>,
}

/// Parses a number from 0 to 1.
fn share(text: &str) -> Result<f64, String> {
    match text.parse() {
        Ok(share) if (0.0..=1.0).contains(&share) => Ok(share),
        _ => Err("expected a number from 0 to 1, such as 0.1 for one run in ten".to_owned()),
    }
}
