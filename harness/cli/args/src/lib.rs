//! The command line. This module only parses it. The configuration and the commands decide what the values mean.
#![allow(
    rustdoc::broken_intra_doc_links,
    reason = "the comments are the texts of --help"
)]
#![expect(missing_docs, reason = "only the program uses this crate")]

mod adapter;
mod campaign;
mod choices;
mod demo;
mod embedded_flags;
mod findings;
mod help;
mod histories;
mod hunt;
mod loudness;
mod machines;
mod manual;
mod new;
mod run;
mod runs;
mod test;
mod usual;

use std::path::PathBuf;

use clap::{Parser, Subcommand, ValueEnum};
use files::passwords;

pub(crate) use self::machines::{LabArgs, NodeArgs};
use self::usual::UsualFirst as _;
pub use self::{
    adapter::{AdapterCommand, AdapterTestArgs, AdapterTryArgs},
    campaign::{CampaignArgs, CaseArgs},
    choices::{CiChoice, Shell},
    demo::{DemoArgs, Topic},
    embedded_flags::EmbeddedFlags,
    findings::{AcceptArgs, ReproArgs, ShrinkArgs},
    histories::{
        CheckArgs, ExportArgs, ExportTo, ImportArgs, KeysAre, NilMeans, OrderOf, ReadingArgs,
        TimeUnit,
    },
    hunt::HuntArgs,
    loudness::Loudness,
    machines::{DoctorArgs, HealArgs, LabCommand},
    manual::{ConfigCommand, ExplainArgs, ManArgs, SchemaArgs},
    new::{ModelIn, NewArgs, NodeIn},
    run::{OnUnknown, Progress, RunArgs},
    runs::{
        Age, CompareArgs, GcArgs, IndexArgs, ListArgs, Listed, MergeArgs, ReportArgs, ServeArgs,
        ShowArgs,
    },
    test::TestArgs,
};

/// Returns the words of the command line, without secrets. Bytes that are not UTF-8 become a replacement character.
pub fn words() -> impl Iterator<Item = String> {
    let words = std::env::args_os();
    words.map(|word| files::secrets::text(&passwords::hidden(&word.to_string_lossy())).into_owned())
}

/// Returns whether a recorded command line is that of a command which repeats a run.
pub fn makes_tries(words: &[String]) -> bool {
    let repeats = |word: &str| ["repro", "shrink"].contains(&word);
    words.iter().any(|it| repeats(it)) && {
        let lenient = <Cli as clap::CommandFactory>::command().ignore_errors(true);
        let found = lenient.try_get_matches_from(words);
        found.is_ok_and(|it| it.subcommand_name().is_some_and(repeats))
    }
}

/// The whole command line.
#[derive(Debug, Parser)]
#[command(name = "schism", version, about = env!("CARGO_PKG_DESCRIPTION"), help_template = help::overview(), after_help = exit::TABLE, propagate_version = true, usual_first())]
pub struct Cli {
    /// Folder of runs.
    #[arg(
        long,
        global = true,
        value_name = "DIR",
        default_value = RUNS,
        env = "SCHISM_RUNS",
        help_heading = "Global options"
    )]
    pub runs: PathBuf,
    /// File of accepted findings.
    #[arg(
        long,
        global = true,
        value_name = "FILE",
        default_value = BASELINE,
        help_heading = "Global options"
    )]
    pub baseline: PathBuf,
    /// When to use colour.
    #[arg(long, global = true, value_enum, default_value_t = When::Auto, long_help = "When to use colour", hide_short_help = true, help_heading = "Global options")]
    pub color: When,
    /// Use ASCII characters only.
    #[arg(
        long,
        global = true,
        long_help = "Use ASCII characters only",
        hide_short_help = true,
        help_heading = "Global options"
    )]
    pub ascii: bool,
    /// The command to run.
    #[command(subcommand)]
    pub command: Command,
}

/// When to use colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum When {
    /// If the terminal supports it.
    Auto,
    /// Always.
    Always,
    /// Never.
    Never,
}

const RUNS: &str = "runs";
const BASELINE: &str = "baseline.yaml";

impl Cli {
    /// Returns the flags that a later command in the same shell needs to find the same runs and the same baseline.
    pub fn places(&self) -> Vec<String> {
        let runs = std::env::var_os("SCHISM_RUNS").unwrap_or(RUNS.into());
        let served = match &self.command {
            Command::Serve(args) => args.dir.as_ref(),
            _ => None,
        };
        let all = [
            ("--runs", served.unwrap_or(&self.runs), PathBuf::from(runs)),
            ("--baseline", &self.baseline, BASELINE.into()),
        ];
        let changed = all.into_iter().filter(|(_, given, usual)| *given != usual);
        changed
            .flat_map(|(flag, given, _)| [flag.to_owned(), given.display().to_string()])
            .collect()
    }
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Show what schism does on a built-in five-node store (20 seconds, no root, no database).
    Demo(DemoArgs),
    /// Run a workload on a cluster under faults, and check the recorded history.
    Run(Box<RunArgs>),
    /// Search a system for bugs, and report each once, with a file that repeats it.
    Hunt(Box<HuntArgs>),
    /// Test your own node with Maelstrom's command line: the flags and defaults of `maelstrom test`.
    Test(Box<TestArgs>),
    /// Check a recorded history again: a run or a history file.
    Check(CheckArgs),
    /// Explain a code that schism printed, such as stale-read, G1a, coverage/no-faults or timeout.
    Explain(ExplainArgs),
    /// Convert a history to Jepsen's EDN or to schism's own journal.
    Export(ExportArgs),
    /// Convert another tool's history to schism's own journal.
    Import(ImportArgs),
    /// Manage a local cluster of network namespaces with sshd (needs root).
    Lab(LabArgs),
    /// Create a folder for testing your own database: adapter, schism.yaml and nightly workflow.
    New(NewArgs),
    /// Try the adapter of your own database: send one operation, or test whether it reports outcomes correctly.
    Adapter {
        /// The subcommand.
        #[command(subcommand)]
        command: AdapterCommand,
    },
    /// Undo every fault that a killed run left on its cluster.
    Heal(HealArgs),
    /// Report what is missing on this machine or on a target's nodes, and how to get it.
    Doctor(DoctorArgs),
    /// List runs, faults, cases, workloads, checkers, adapters or targets.
    List(ListArgs),
    /// Show the result of a run, one of its findings, or one of its operations.
    Show(ShowArgs),
    /// Repeat a run with the same faults, and report how often the violation appears again.
    Repro(ReproArgs),
    /// Find the fewest faults, keys, clients and operations that still show a run's violation.
    Shrink(ShrinkArgs),
    /// Regenerate the reports of runs (report.html, summary.md, junit.xml) without checking the history.
    Report(ReportArgs),
    /// Regenerate the overview page of all runs: cases, findings and how often each was seen.
    Index(IndexArgs),
    /// Serve the folder of runs to a browser: all runs, live progress, large histories, downloads.
    Serve(ServeArgs),
    /// Compare findings, latency and throughput of two runs, and ignore differences within noise.
    Compare(CompareArgs),
    /// Delete old runs; the index keeps their findings.
    Gc(GcArgs),
    /// Accept a finding as known: a run that finds nothing else exits with 0.
    Accept(AcceptArgs),
    /// Merge the runs of several machines into one folder.
    Merge(MergeArgs),
    /// Show the configuration of a run with all values resolved.
    Config {
        /// The subcommand.
        #[command(subcommand)]
        command: ConfigCommand,
    },
    /// Print a completion script for a shell. To load it: source <(schism completions bash).
    Completions {
        /// The shell.
        shell: Shell,
    },
    /// Print a manual page, or write all of them to a folder.
    Man(ManArgs),
    /// Print the JSON Schema of schism's machine-readable output: events, verdict, finding, index, suite, hunt.
    Schema(SchemaArgs),
    /// Runs a helper on a node. Only schism calls it.
    #[command(hide = true)]
    Node(NodeArgs),
    /// Runs one case of a campaign. Only schism calls it.
    #[command(hide = true)]
    Case(CaseArgs),
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }
}
