//! The settings of runs against Spark, MapReduce and Storm.

use serde::{Deserialize, Serialize};

/// The way in which a job publishes its result.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Output {
    /// The job commits its files at its end, and readers wait for the file `_SUCCESS`.
    #[default]
    Committed,
    /// Each task writes its records by itself, as if to a database.
    Direct,
}

impl Output {
    /// Returns the name of the value, as configurations and the launcher know it.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Committed => "committed",
            Self::Direct => "direct",
        }
    }
}

/// The description of the option `binaries`.
pub(crate) const BINARIES: (&str, &str) = (
    "binaries",
    "the directory with another version's jars; without it Maven fetches them",
);

/// The settings of a run against Spark or MapReduce.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BatchOptions {
    /// The way in which a job publishes its result.
    pub output: Output,
    /// The directory on the nodes with the jars of another version. If it is empty, Maven downloads the jars.
    pub binaries: String,
}

impl BatchOptions {
    /// The name and description of each option.
    pub(crate) const DESCRIBED: &[(&str, &str)] = &[
        (
            "output",
            "how a job publishes its result: committed (at its end), or direct (each task writes its own records)",
        ),
        BINARIES,
    ];

    /// Returns the word for these options in the names of runs.
    pub(crate) fn variant(&self) -> Option<String> {
        (self.output != Output::default()).then(|| self.output.word().to_owned())
    }
}

/// The settings of a run against Storm.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct StormOptions {
    /// Whether Storm follows each record until it was counted (`topology.acker.executors`).
    pub ackers: bool,
    /// The directory on the nodes with the jars of another version. If it is empty, Maven downloads the jars.
    pub binaries: String,
}

impl Default for StormOptions {
    fn default() -> Self {
        Self {
            ackers: true,
            binaries: String::new(),
        }
    }
}
