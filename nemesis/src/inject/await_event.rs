//! Watches for an event, such as a change of the leader, that triggers a fault. A single watch polls for only half a second, so
//! the fault schedule starts one watch after another until the event has happened.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use history::{Outcome, Reason, fault::FaultId};

use super::Injector;
use crate::{Awaited, NemesisResult};

/// A function that returns the number of finished client calls, and how many of them succeeded.
pub type CallsSoFar = Arc<dyn Fn() -> (u64, u64) + Send + Sync>;

/// The duration of one watch. It limits how long a watch can delay the end of a run.
const POLL_DURATION: Duration = Duration::from_millis(500);
/// The pause between two checks during a watch.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

impl Injector {
    /// Watches for the event. Returns what was seen, or `Fail` if the event has not happened yet.
    pub(super) fn watch(&self, fault: FaultId, event: &Awaited) -> Outcome<NemesisResult> {
        let until = Instant::now() + POLL_DURATION;
        loop {
            if let Some(seen) = self.seen(fault, event) {
                return Outcome::Ok(seen);
            }
            if Instant::now() + POLL_INTERVAL >= until || self.registry.closed() {
                return Outcome::Fail(Reason::new("not-yet"));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    fn seen(&self, fault: FaultId, event: &Awaited) -> Option<NemesisResult> {
        match event {
            Awaited::Moment(triggered) => self.await_moment(fault, triggered, POLL_DURATION),
            Awaited::Ops { at_least, ok } => {
                let (any, succeeded) = (self.calls)();
                let calls = if *ok { succeeded } else { any };
                (calls >= *at_least).then_some(NemesisResult::Ops(calls))
            }
            Awaited::Leader { besides } => {
                // If the system cannot answer now, the next check may succeed.
                let leaders = self.system.primaries()?.primaries(&self.cluster).ok()?;
                let names: Vec<String> = leaders.into_iter().map(|node| node.name).collect();
                let new = names.iter().any(|name| !besides.contains(name));
                new.then_some(NemesisResult::Leads(names))
            }
        }
    }
}
