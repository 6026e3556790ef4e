//! Measures how far the consumers of a log lag behind. A poll lags if it stops short of a message that was already known to
//! exist. The lag is how long the oldest such message had been known when the poll began. For example, if offset 8 was
//! acknowledged at 10 s, and a poll that begins at 13 s only reaches offset 7, the lag is 3 s.

use std::collections::BTreeMap;

use history::{
    History, Index, Nanos, Outcome, Process,
    ops::{Log, LogCall, LogReturn, LogSeen},
};

use super::orders::Logs;

/// The poll with the largest lag.
pub(super) struct Lag {
    pub(super) behind: Nanos,
    pub(super) key: u32,
    pub(super) poll: Index,
}

/// Returns the largest lag of a poll. Returns `None` if no poll returned a message with a known offset.
///
/// Let `h` be the highest offset that a consumer has received from a log. The consumer counts as up to date until the end of
/// the first call, by any client, that showed a higher offset. If the consumer chose its logs with `assign`, an empty poll shows
/// that it is still at `h`. If it used `subscribe`, its empty polls do not count, because the system may have given its logs to
/// another consumer in the meantime.
pub(super) fn worst(logs: &Logs<'_>, history: &History<Log>) -> Option<Lag> {
    let expired = expired(logs, history);
    let mut positions: BTreeMap<Process, (bool, BTreeMap<u32, i64>)> = BTreeMap::new();
    let mut worst: Option<Lag> = None;
    for span in history.spans() {
        let (assigned, position) = positions.entry(span.process).or_default();
        let LogCall::Do(_) = &span.call else {
            *assigned = matches!(span.call, LogCall::Assign { .. });
            position.clear();
            continue;
        };
        if !*assigned {
            position.clear();
        }
        let Outcome::Ok(LogReturn::Did { steps, .. }) = &span.outcome else {
            continue;
        };
        let mut polled = false;
        for step in steps {
            let LogSeen::Polled(came) = step else {
                continue;
            };
            polled = true;
            for (log, records) in came {
                let most = records.iter().filter_map(|record| record.offset).max();
                if let (Some(key), Some(most)) = (logs.find(log), most) {
                    position.insert(key, most);
                }
            }
        }
        if !polled {
            continue;
        }
        for (&key, &highest) in position.iter() {
            let list = &expired[key as usize];
            let newer = list.partition_point(|(offset, _)| *offset <= highest);
            let since = list.get(newer).map(|(_, time)| *time);
            let behind = since.map_or(0, |since| span.start.0.saturating_sub(since.0));
            if worst.as_ref().is_none_or(|worst| worst.behind.0 < behind) {
                worst = Some(Lag {
                    behind: Nanos(behind),
                    key,
                    poll: span.invoked,
                });
            }
        }
    }
    worst
}

/// Returns the offsets of each log. Each offset comes with the time at which this offset or a higher one was first known to
/// exist.
fn expired(logs: &Logs<'_>, history: &History<Log>) -> Vec<Vec<(i64, Nanos)>> {
    let mut known: Vec<Vec<(i64, Nanos)>> = vec![Vec::new(); logs.keys.len()];
    for sight in &logs.sights {
        let list = &mut known[sight.key as usize];
        let Some(end) = history.spans()[sight.at].end else {
            continue;
        };
        match list.last_mut() {
            Some((offset, first)) if *offset == sight.offset => *first = end.min(*first),
            _ => list.push((sight.offset, end)),
        }
    }
    for list in &mut known {
        let mut earliest = Nanos(u64::MAX);
        for (_, time) in list.iter_mut().rev() {
            earliest = earliest.min(*time);
            *time = earliest;
        }
    }
    known
}
