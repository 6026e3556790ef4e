//! The time limits of calls and connections. Every limit is finite, so nothing can block a run forever.

use std::time::Duration;

/// The time limits of calls and connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The longest time for a call. After that, the call ends as `info` (outcome unknown).
    pub op_deadline: Duration,
    /// The longest time to open a connection. After that, the call that needs the connection ends as `fail`, since it was not
    /// sent.
    pub connect_deadline: Duration,
    /// The threshold for a stall. The runner reports a stall if this much time passes in which calls are open but none ends.
    pub stall: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            op_deadline: Duration::from_secs(5),
            connect_deadline: Duration::from_secs(2),
            stall: Duration::from_secs(3),
        }
    }
}
