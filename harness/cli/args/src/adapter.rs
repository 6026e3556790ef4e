//! The arguments of `schism adapter`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

/// The arguments of `schism adapter`.
#[derive(Debug, Subcommand)]
pub enum AdapterCommand {
    /// Test whether results from this adapter can be trusted: twelve checks for a register, fewer for other workloads. Some
    /// checks deliberately lose the answer to an operation.
    #[command(after_help = "\
Examples:
    schism adapter test ./mydb.http.yaml                    starts a node with the file's `launch`,
                                                            or uses localhost
    schism adapter test ./mydb.yaml --at db1.example:7000   uses a running node; writes keys above 2^30
    sudo schism adapter test ./mydb.yaml --lab 3            starts a cluster, and waits until it is healthy
    schism adapter test ./mydb.yaml --workload bank         tests only this workload

Exits with 0 if the adapter's results can be trusted, with 1 if not, and with 4 if no node is available.")]
    Test(AdapterTestArgs),
    /// Send one operation, and show the request, the answer, the outcome, and the rule that decided the outcome.
    #[command(after_help = "\
Examples:
    schism adapter try ./mydb.http.yaml read key=1
    schism adapter try ./mydb.http.yaml write key=1 value=93
    schism adapter try ./mydb.http.yaml cas key=1 from=93 to=94 --at localhost:7000
    schism adapter try ./mydb.yaml prepare accounts=8 --workload bank
    schism adapter try ./mydb.yaml transfer from=0 to=1 amount=5
    schism adapter try ./mydb.yaml txn 'value=[[\"append\",1,7],[\"r\",1,null]]'
Operations share one key space: each operation sees what earlier ones wrote.")]
    Try(AdapterTryArgs),
}

/// The arguments of `schism adapter test`.
#[derive(Debug, Args)]
pub struct AdapterTestArgs {
    /// The adapter's file.
    pub file: PathBuf,
    /// Address or URL of a running node. Default: a node started with the file's `launch`, or localhost and the file's port.
    #[arg(long, value_name = "HOST:PORT")]
    pub at: Option<String>,
    /// Start the database on a lab of this many nodes, or on the lab with this name, and test against its first node. Needs root.
    #[arg(long, num_args = 0..=1, default_missing_value = "3", value_name = "N|NAME", conflicts_with = "at")]
    pub lab: Option<String>,
    /// Test against the first member of this Compose file. Only with --lab is it also killed and paused. Repeat the flag to merge files.
    #[arg(long, value_name = "FILE", conflicts_with = "at")]
    pub compose: Vec<PathBuf>,
    /// With --compose and --lab, the services that clients call. Default: schism chooses them.
    #[arg(
        long,
        value_name = "NAME[:PORT]",
        value_delimiter = ',',
        requires = "compose"
    )]
    pub members: Vec<String>,
    /// Set an option of the adapter, as in target.reads=stale, or one for TLS, as in target.ca=ca.pem.
    #[arg(long, value_name = "NAME=VALUE")]
    pub set: Vec<String>,
    /// Workload to test. Default: all that the adapter serves, one after the other.
    #[arg(long, value_name = "NAME")]
    pub workload: Option<String>,
    /// How long an operation may take before its outcome counts as unknown.
    #[arg(long, value_name = "TIME", default_value = "5s")]
    pub op_timeout: String,
    /// Print the checks as JSON on standard output.
    #[arg(long)]
    pub json: bool,
}

/// The arguments of `schism adapter try`.
#[derive(Debug, Args)]
pub struct AdapterTryArgs {
    /// The adapter's file.
    pub file: PathBuf,
    /// Function to call, such as read, write, transfer or txn. The special operation `prepare` takes the workload's settings as arguments.
    #[arg(value_name = "CALL")]
    pub call: String,
    /// Arguments: key=1, value=93 (in JSON), or the members of a value, such as from=0 to=1 amount=5.
    #[arg(value_name = "NAME=VALUE")]
    pub with: Vec<String>,
    /// Workload of the function. Default: the first workload that has this function.
    #[arg(long, value_name = "NAME")]
    pub workload: Option<String>,
    /// Set an option of the adapter, as in target.reads=stale, or one for TLS, as in target.ca=ca.pem.
    #[arg(long, value_name = "NAME=VALUE")]
    pub set: Vec<String>,
    /// Address or URL of a running node. Default: localhost and the file's port.
    #[arg(long, value_name = "HOST:PORT")]
    pub at: Option<String>,
}
