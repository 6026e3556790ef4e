//! The arguments of `schism new`.

use clap::{Args, ValueEnum};

/// The arguments of `schism new`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
    schism new mydb --http http://localhost:7000
    schism new mydb --stdio 'python3 /home/me/adapter.py' --at localhost:7000
    schism new mydb --workload bank                         creates a Python adapter for you to fill in
    schism new mydb --workload bank --http http://localhost:7000
    schism new stack --model python       creates stack.py, for schism check --model ./stack.py
    schism new --node python              creates node.py, for schism run --program ./node.py")]
#[command(group(clap::ArgGroup::new("how").required(true).multiple(true).args(["http", "stdio", "workload", "model", "node"])))]
pub(crate) struct NewArgs {
    /// Name of the database and of the new folder: lowercase letters, digits and hyphens.
    #[arg(required_unless_present = "node")]
    pub(crate) name: Option<String>,
    /// HTTP address of the database.
    #[arg(long, value_name = "URL", conflicts_with = "at")]
    pub(crate) http: Option<String>,
    /// Program that calls the database and speaks JSON Lines.
    #[arg(long, value_name = "COMMAND", conflicts_with = "http")]
    pub(crate) stdio: Option<String>,
    /// Workload to serve, such as bank. Without --http or --stdio, schism creates a program that you fill in.
    #[arg(long, value_name = "NAME")]
    pub(crate) workload: Option<String>,
    /// Address of the database. Default: localhost:7000.
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) at: Option<String>,
    /// Instead of an adapter, create a model in this language. A model is a program that decides which answers are correct.
    #[arg(long, value_enum, value_name = "python", conflicts_with_all = ["http", "stdio", "workload", "at"])]
    pub(crate) model: Option<ModelIn>,
    /// Instead of an adapter, create a starter node for your own distributed system, in this language.
    #[arg(long, value_enum, value_name = "python|go|rust", conflicts_with_all = ["http", "stdio", "workload", "at", "model"])]
    pub(crate) node: Option<NodeIn>,
}

/// The language of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum NodeIn {
    /// Python 3, without libraries.
    Python,
    /// Go, without libraries.
    Go,
    /// Rust, with serde_json: a folder with a manifest.
    Rust,
}

/// The language of a model.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ModelIn {
    /// Python 3, without libraries.
    Python,
}
