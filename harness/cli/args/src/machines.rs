//! The arguments of the commands about nodes: `lab`, `heal`, `doctor`, and the hidden `node`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

/// The arguments of `schism lab`.
#[derive(Debug, Args)]
pub struct LabArgs {
    /// The subcommand.
    #[command(subcommand)]
    pub command: LabCommand,
}

/// The subcommands of `schism lab`.
#[derive(Debug, Subcommand)]
pub enum LabCommand {
    /// Create a lab that stays until `schism lab down`.
    Up {
        /// Number of nodes; they are named n1 to nN.
        #[arg(short, long, default_value_t = 5, value_name = "N")]
        nodes: u8,
        /// Name of the lab.
        #[arg(long, default_value = "default", value_name = "NAME")]
        name: String,
        /// Keep the nodes' files in memory: faster, but fsync then costs nothing.
        #[arg(long)]
        tmpfs: bool,
    },
    /// Remove a lab completely.
    Down {
        /// Name of the lab.
        #[arg(long, default_value = "default", value_name = "NAME")]
        name: String,
    },
    /// Show the state of each node.
    Status {
        /// Name of the lab.
        #[arg(long, default_value = "default", value_name = "NAME")]
        name: String,
    },
    /// Log in to a node, or run a command there.
    Ssh {
        /// Name of the lab.
        #[arg(long, default_value = "default", value_name = "NAME")]
        name: String,
        /// The node, such as n1.
        node: String,
        /// Command to run: a single argument is a shell command line; several are a program and its arguments. Default: a shell.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        command: Vec<String>,
    },
    /// Open a local shell in the lab's network, where the nodes can be reached by name.
    Enter {
        /// The lab's name.
        #[arg(long, default_value = "default", value_name = "NAME")]
        name: String,
    },
    /// Run a local command in the lab's network.
    Run {
        /// The lab's name.
        #[arg(long, default_value = "default", value_name = "NAME")]
        name: String,
        /// The command: a single argument is a shell command line; several are a program and its arguments.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true, required = true)]
        command: Vec<String>,
    },
}

/// The arguments of `schism heal`.
#[derive(Debug, Args)]
pub struct HealArgs {
    /// The run to heal. Default: every run that left faults behind.
    #[arg(allow_hyphen_values = true)]
    pub run: Option<String>,
}

/// The arguments of `schism doctor`.
#[derive(Debug, Args)]
pub struct DoctorArgs {
    /// A configuration file or a target, as for `schism run`. Default: check this machine.
    pub what: Option<String>,
    /// Create a lab of N nodes for the check, or check the lab with this name.
    #[arg(long, value_name = "N|NAME", conflicts_with = "node")]
    pub lab: Option<String>,
    /// Faults to check, as for `schism run`.
    #[arg(long, value_name = "FAULTS")]
    pub faults: Option<String>,
    /// A node, as [NAME=][USER@]HOST[:PORT]; repeat the flag for each node.
    #[arg(long, value_name = "NODE")]
    pub node: Vec<String>,
    /// User to log in as.
    #[arg(long, value_name = "USER")]
    pub ssh_user: Option<String>,
    /// Private key for logging in.
    #[arg(long, value_name = "FILE")]
    pub ssh_key: Option<PathBuf>,
    /// File of trusted host keys.
    #[arg(long, value_name = "FILE")]
    pub known_hosts: Option<PathBuf>,
    /// Set any value of the configuration, such as 'cluster.ssh.password=${env:NAME}'; repeat the flag for more.
    #[arg(long, value_name = "NAME=VALUE")]
    pub set: Vec<String>,
}

/// The arguments of `schism node`.
#[derive(Debug, Args)]
#[command(disable_help_flag = true)]
pub struct NodeArgs {
    /// The helper and its arguments.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    pub args: Vec<String>,
}
