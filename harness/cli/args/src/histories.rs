//! The arguments of the commands that read history files: `check`, `export`, `import`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use history::foreign::{Keys, Nil, Order, Unit};
use workloads::reading::{Initial, Reading};

use super::OnUnknown;

/// The arguments of `schism check`.
#[derive(Debug, Clone, Args)]
#[command(after_help = "\
Examples:
    schism check latest                      a run, checked with its own settings
    schism check history.edn                 detects the kind of history, and explains the choice
    schism check store/latest                a run of Jepsen or Maelstrom, with the settings in its folder
    schism check store/                      all of their runs, compared with results.edn
    schism check a.edn b.edn --workload list-append --expect snapshot-isolation
    schism check etcd.log --model cas-register --initial nil --nil value")]
pub struct CheckArgs {
    /// Runs (id, unique prefix, path, latest, latest-fail, -1, -2 …) or history files: schism's journal, Jepsen's EDN,
    /// log or JSON, Plume's text, or a record for each operation in CSV or JSON. Compressed files are unpacked; - reads standard input.
    /// A folder of Jepsen or Maelstrom stands for all runs in it, and a folder with a file for each client for one history.
    #[arg(
        required_unless_present_any = ["model", "workload"],
        allow_negative_numbers = true
    )]
    pub what: Vec<String>,
    /// Model for checking linearizability: a name, or your own program, such as ./model.py. Use 'auto' to detect the
    /// model from the files, or 'help' to list all names.
    #[arg(
        long,
        value_name = "MODEL",
        conflicts_with = "workload",
        help_heading = "Files"
    )]
    pub model: Option<String>,
    /// Your own checker: a program that gets the path of the history, and prints its violations. It judges a file alone,
    /// unless --workload or --model is given too. For a run, it takes the place of the run's own checker.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["certify", "verify"])]
    pub checker: Option<PathBuf>,
    /// Execute the copies of your model and checker in the run's folder. Without this, their recorded verdicts count.
    #[arg(long)]
    pub trust: bool,
    /// Consistency level that the system promises: linearizable, serializable, snapshot-isolation, exactly-once …
    #[arg(long, value_name = "LEVEL", help_heading = "Files")]
    pub expect: Option<String>,
    #[command(flatten)]
    pub reading: ReadingArgs,
    /// Check each file as a history of its own, even if the files look like the parts of one.
    #[arg(long, help_heading = "Files")]
    pub separate: bool,
    /// Stop checking after this time, such as 30s or 5m. A file that has no verdict by then gets 'unknown'.
    #[arg(long, value_name = "TIME", value_parser = crate::runs::age, conflicts_with_all = ["certify", "verify", "minimal"], help_heading = "Files")]
    pub time_limit: Option<crate::runs::Age>,
    /// Show this finding with every operation of its proof.
    #[arg(
        long,
        value_name = "N",
        conflicts_with = "json",
        help_heading = "Output"
    )]
    pub finding: Option<usize>,
    /// Write only the operations of the finding chosen with --finding to a file, and check that they still show the violation.
    #[arg(
        long,
        value_name = "FILE",
        requires = "finding",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "minimal.jsonl",
        help_heading = "Output"
    )]
    pub minimal: Option<PathBuf>,
    /// Write the report as a page, like the report.html of a run.
    #[arg(
        long,
        value_name = "FILE",
        conflicts_with = "verify",
        help_heading = "Output"
    )]
    pub html: Option<PathBuf>,
    /// If the history is linearizable, write the order of operations that proves it to FILE.cert.json.
    #[arg(long, help_heading = "Output")]
    pub certify: bool,
    /// Instead of checking, replay the order of operations in a certificate.
    #[arg(
        long,
        value_name = "CERT",
        conflicts_with_all = ["certify", "finding", "json"],
        help_heading = "Output"
    )]
    pub verify: Option<PathBuf>,
    /// Exit code if no violation was found but there is too little evidence to pass.
    #[arg(
        long,
        value_enum,
        default_value_t,
        value_name = "fail|warn|pass",
        help_heading = "Output"
    )]
    pub on_unknown: OnUnknown,
    /// Print JSON on standard output: one object for one history; for several, a line for each and a summary line.
    #[arg(long, help_heading = "Output")]
    pub json: bool,
}

/// The flags that say how to read a history file.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Files")]
pub struct ReadingArgs {
    /// Workload that the files record. Default: detected from the files.
    #[arg(long, value_name = "WORKLOAD")]
    pub workload: Option<String>,
    /// Initial value of registers and counters; with 'unknown', each may hold any value. Default: what the first operations find.
    #[arg(long, value_name = "nil|unknown|VALUE", allow_negative_numbers = true)]
    pub initial: Option<Initial>,
    /// Meaning of a read that returned nil.
    #[arg(long, value_enum, value_name = "unknown|value")]
    pub(crate) nil: Option<NilMeans>,
    /// Whether values are pairs of a key and a value. Default: detected from the files.
    #[arg(long, value_enum, value_name = "pairs|none")]
    pub(crate) keys: Option<KeysAre>,
    /// What gives the order of the events. Default: the lines, unless the times give another verdict.
    #[arg(long, value_enum, value_name = "lines|times")]
    pub(crate) order: Option<OrderOf>,
    /// Unit of the times. Default: detected from their size.
    #[arg(long, value_enum, value_name = "ns|us|ms|s")]
    pub(crate) time_unit: Option<TimeUnit>,
    /// Sum of the balances that a bank began with. Default: the one in jepsen.log, or that of the first read.
    #[arg(long, value_name = "SUM", allow_negative_numbers = true)]
    pub total: Option<i64>,
}

impl ReadingArgs {
    /// Returns how to read the file, according to the flags.
    pub fn told(&self) -> Reading {
        Reading {
            initial: self.initial,
            nil: self.nil.map(|nil| match nil {
                NilMeans::Unknown => Nil::Unknown,
                NilMeans::Value => Nil::Absent,
            }),
            keys: self.keys.map(|keys| match keys {
                KeysAre::Pairs => Keys::InValue,
                KeysAre::None => Keys::InField,
            }),
            order: self.order.map(OrderOf::order),
            unit: self.time_unit.map(TimeUnit::unit),
            total: self.total,
        }
    }

    /// Returns the name of a reading flag that the user gave, if any. If there are several, returns the first in the list below.
    pub fn given(&self) -> Option<&'static str> {
        let options = [
            ("--workload", self.workload.is_some()),
            ("--initial", self.initial.is_some()),
            ("--nil", self.nil.is_some()),
            ("--keys", self.keys.is_some()),
            ("--order", self.order.is_some()),
            ("--time-unit", self.time_unit.is_some()),
            ("--total", self.total.is_some()),
        ];
        let given = options.into_iter().find(|(_, given)| *given);
        given.map(|(option, _)| option)
    }
}

/// What gives the order of the events in another tool's history.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum OrderOf {
    /// The lines are in the order of the events.
    Lines,
    /// One clock gave all times, and the ops are sorted by them.
    Times,
}

/// The unit of the times in another tool's history.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum TimeUnit {
    /// Nanoseconds.
    Ns,
    /// Microseconds.
    Us,
    /// Milliseconds.
    Ms,
    /// Seconds.
    S,
}

impl OrderOf {
    /// Returns the order.
    pub(crate) fn order(self) -> Order {
        match self {
            Self::Lines => Order::Lines,
            Self::Times => Order::Times,
        }
    }
}

impl TimeUnit {
    /// Returns the unit.
    pub(crate) fn unit(self) -> Unit {
        match self {
            Self::Ns => Unit::Nanoseconds,
            Self::Us => Unit::Microseconds,
            Self::Ms => Unit::Milliseconds,
            Self::S => Unit::Seconds,
        }
    }
}

/// Whether the values in another tool's history include keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum KeysAre {
    /// Each value is a pair of a key and a value.
    Pairs,
    /// Values have no keys.
    None,
}

/// The meaning of a read that returned nil.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum NilMeans {
    /// The result of the read is unknown.
    Unknown,
    /// The register was empty.
    Value,
}

/// The arguments of `schism export`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
    schism export latest -o history.edn
    schism export etcd.log --to journal -o history.jsonl")]
pub struct ExportArgs {
    /// A run, or a history file in any format.
    #[arg(default_value = "latest", allow_negative_numbers = true)]
    pub what: String,
    /// Format to write: Jepsen's EDN, or schism's journal.
    #[arg(long, value_enum, default_value_t, value_name = "edn|journal")]
    pub to: ExportTo,
    /// File to write. Default: standard output.
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
    #[command(flatten)]
    pub reading: ReadingArgs,
}

/// The formats that `schism export` writes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum ExportTo {
    /// Jepsen's EDN, one operation per line.
    #[default]
    Edn,
    /// Schism's own journal, in JSON Lines.
    Journal,
}

/// The arguments of `schism import`.
#[derive(Debug, Args)]
pub struct ImportArgs {
    /// A history file in any format, or a folder with a file for each client.
    pub file: String,
    /// File to write. Default: standard output.
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
    #[command(flatten)]
    pub reading: ReadingArgs,
}
