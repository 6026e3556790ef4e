//! Values with timestamps, for resolving conflicts by the rule "last write wins".

use serde::{Deserialize, Serialize};

use crate::{replica::Merge, value::Value};

/// A value with its stamp. The stamp is the time in microseconds on the clock of the node that received the client's
/// write. Of two values, the one with the later time wins. If the times are equal, the value from the node with the higher index
/// wins.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct Stamped {
    pub(crate) time: i64,
    pub(crate) by: usize,
    pub(crate) value: Value,
}

impl Merge for Stamped {
    fn merge(&mut self, other: &Self) {
        if *other > *self {
            self.clone_from(other);
        }
    }
}
