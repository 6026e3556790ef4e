//! What a run cost: the messages that each call needed, and the time until a value was on every node.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::number::{count, grouped};

/// The measurements of a run. They do not change its verdict.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Measures {
    /// The messages, if the run simulated the network.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub messages: Option<Traffic>,
    /// How long values took to reach every node, if the workload spreads values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stable_latency: Option<StableLatency>,
}

/// The messages that were sent, whether or not they arrived.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Traffic {
    /// The number of all messages, including the requests of clients and the answers to them.
    pub all: u64,
    /// The number of messages among nodes and services.
    pub between_servers: u64,
    /// `all`, divided by the number of calls.
    pub all_per_call: f64,
    /// `between_servers`, divided by the number of calls.
    pub between_servers_per_call: f64,
}

/// The time from the moment at which a value was first acknowledged or read to the start of the last read that lacked it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StableLatency {
    /// The number of values that were measured. Values that were still missing in the last read do not count.
    pub values: u64,
    /// The median, in milliseconds.
    pub median_ms: u64,
    /// The 95th percentile, in milliseconds.
    pub p95_ms: u64,
    /// The 99th percentile, in milliseconds.
    pub p99_ms: u64,
    /// The maximum, in milliseconds.
    pub max_ms: u64,
}

impl Measures {
    /// Returns whether nothing was measured.
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns each measurement as a short name, a heading and a text.
    pub(crate) fn rows(&self) -> Vec<(&'static str, &'static str, String)> {
        let messages = self.messages.map(|sent| {
            let text = format!(
                "{:.2} per operation in all · {:.2} per operation between servers",
                sent.all_per_call, sent.between_servers_per_call
            );
            ("messages", "Messages", text)
        });
        let latency = self.stable_latency.map(|took| {
            let text = format!(
                "median {} ms · maximum {} ms until a value is on every node ({})",
                grouped(took.median_ms),
                grouped(took.max_ms),
                count(took.values, "value", "values")
            );
            ("latency", "Stable latency", text)
        });
        messages.into_iter().chain(latency).collect()
    }
}
