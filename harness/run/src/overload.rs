//! Measures whether the servers are kept from running. The kernel counts how long each thread was ready to run but had no processor.
//! A server that is stuck does not wait for one, however busy its machine is.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use super::monitor::NodeMonitor;

/// The share of the time that a thread must have waited. A system gets three times its recovery time, so with a third of that on a
/// processor, it has had enough.
const STARVED: f64 = 2.0 / 3.0;
/// The shortest time over which the share is measured.
const SHORTEST: Duration = Duration::from_secs(1);

/// The nanoseconds that each thread has waited, by its node and its name.
type Threads = BTreeMap<(String, String), u64>;

/// The beginning of a measurement.
pub(super) struct Waits {
    began: Instant,
    threads: Threads,
}

impl Waits {
    pub(super) fn begin(monitor: &NodeMonitor) -> Self {
        let began = Instant::now();
        let cluster = &monitor.cluster;
        let each = cluster.on_each(cluster.nodes(), |node, remote| {
            let look = monitor.system.processes().and_then(|it| it.waits(node));
            let said = look.map(|look| remote.exec(&look)).transpose()?;
            Ok(threads(&node.name, &said.unwrap_or_default().text()))
        });
        let threads = each.into_iter().flatten().flatten().collect();
        Self { began, threads }
    }

    /// Says which server has mostly waited since the beginning, if one has.
    pub(super) fn overload(&self, monitor: &NodeMonitor) -> Option<String> {
        std::thread::sleep(SHORTEST.saturating_sub(self.began.elapsed()));
        let now = Self::begin(monitor);
        starved(&self.threads, &now.threads, now.began - self.began)
    }
}

/// Reads the output of [`control::Processes::waits`].
fn threads(node: &str, said: &str) -> Threads {
    let thread = |line: &str| {
        let (name, numbers) = line.split_once(':')?;
        let waited = numbers.split(' ').nth(1)?.parse().ok()?;
        Some(((node.to_owned(), name.to_owned()), waited))
    };
    said.lines().filter_map(thread).collect()
}

fn starved(before: &Threads, after: &Threads, time: Duration) -> Option<String> {
    let waited = |(thread, total): (&(String, String), &u64)| {
        let earlier = before.get(thread).copied().unwrap_or_default();
        (total.saturating_sub(earlier), thread.0.clone())
    };
    let (waited, node) = after.iter().map(waited).max()?;
    let share = (waited as f64 / time.as_nanos() as f64).min(1.0);
    let percent = share * 100.0;
    (share >= STARVED)
        .then(|| format!("the server on {node} waited for a processor {percent:.0} % of the time"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_thread_that_mostly_waited_during_the_measurement_is_starved() {
        let at = |waited: u64| {
            let line = format!(
                "/proc/7/task/7/schedstat:5 0 1\n/proc/7/task/9/schedstat:80 {waited}000000000 3"
            );
            threads("n2", &line)
        };
        let after = |waited| starved(&at(100), &at(waited), Duration::from_secs(10));
        assert_eq!([after(100), after(106)], [None, None]);
        let said = "the server on n2 waited for a processor 90 % of the time";
        assert_eq!(after(109).as_deref(), Some(said));
        assert_eq!(threads("n1", "cat: no such file"), Threads::new());
    }
}
