//! Decides when a further job may begin its cluster, if the user has not said how many run at once. Clusters mostly wait, so there may be
//! more of them than processors. A job asks anew for each cluster, so their number falls again when servers wait for a processor.

use std::time::Duration;

/// The largest number of jobs for each processor.
pub(super) const JOBS: u32 = 3;
/// The largest number of nodes for each processor, unless one cluster has more. A cluster that starts looks idle for a while.
const NODES: u32 = 9;
/// The number of threads for each processor that wait on a machine which is overloaded.
const OVERLOAD_THREADS: f64 = 8.0;
/// The time after an overload for which the jobs stay fewer than they were then.
const COOLDOWN: Duration = Duration::from_secs(10);
/// The share of a processor that must be idle for a further cluster.
const IDLE: f64 = 0.5;
/// The time in which a new cluster of up to three nodes shows what it needs. Each further node adds as much.
const RAMP: Duration = Duration::from_millis(1500);
/// The memory that must stay free if the further cluster needs as much as the others do.
const RESERVE: u64 = 2 << 30;

/// How busy the machine is.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct MachineLoad {
    pub(super) processors: u32,
    /// The number of nodes of the last cluster.
    pub(super) nodes: usize,
    /// The number of threads that have waited lately.
    pub(super) waiting: f64,
    /// The time of the last overload, and the fewest jobs that have caused one since the respite before it.
    pub(super) overload: Option<(Duration, u32)>,
    /// The number of jobs at work.
    pub(super) jobs: u32,
    /// Whether one of them tries crash states beside the search. It takes whatever is idle.
    pub(super) yields: bool,
    /// The number of processors that were idle lately.
    pub(super) idle: f64,
    /// The time of the hunt at which the last job was admitted.
    pub(super) admitted: Duration,
    /// The free memory when the hunt began, and now.
    pub(super) memory: Option<(u64, u64)>,
}

impl MachineLoad {
    /// Takes note of the idle processors and the waiting threads.
    pub(super) fn look(&mut self, now: Duration, idle: f64, waiting: f64) {
        (self.idle, self.waiting) = (idle, (3.0 * self.waiting + waiting) / 4.0);
        self.overload.take_if(|it| now > it.0 + COOLDOWN);
        if self.waiting > OVERLOAD_THREADS * f64::from(self.processors) && self.jobs > 1 {
            self.overload = Some((
                now,
                self.overload.map_or(self.jobs, |it| it.1.min(self.jobs)),
            ));
        }
    }

    pub(super) fn admits(&self, now: Duration) -> bool {
        let each = |(first, left): (u64, u64)| first.saturating_sub(left) / u64::from(self.jobs);
        let ramp = RAMP * (self.nodes.max(3) as u32 - 2);
        let is_idle = self.idle >= IDLE && now >= self.admitted + ramp;
        let fits = (self.jobs + 1) * self.nodes as u32 <= NODES * self.processors
            && self.overload.is_none_or(|it| self.jobs + 1 < it.1);
        self.jobs == 0
            || fits
                && (is_idle || self.jobs == 1 && self.yields)
                && self.memory.is_none_or(|it| it.1 > each(it) + RESERVE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_job_always_works_and_others_need_an_idle_processor_time_and_memory() {
        let (now, memory) = (Duration::from_secs(10), Some((16 << 30, 12 << 30)));
        let free = MachineLoad {
            jobs: 2,
            idle: 0.9,
            memory,
            ..MachineLoad::default()
        };
        let busy = MachineLoad { idle: 0.1, ..free };
        let full = Some((16 << 30, 6 << 30));
        let rooms = [
            (free, true),
            (busy, false),
            (
                MachineLoad {
                    jobs: 0,
                    memory: full,
                    ..busy
                },
                true,
            ),
            (
                MachineLoad {
                    jobs: 1,
                    yields: true,
                    ..busy
                },
                true,
            ),
            (
                MachineLoad {
                    admitted: now,
                    ..free
                },
                false,
            ),
            (
                MachineLoad {
                    memory: full,
                    ..free
                },
                false,
            ),
        ];
        for (room, admits) in rooms {
            assert_eq!(room.admits(now), admits, "{room:?}");
        }
    }

    #[test]
    fn large_clusters_are_few_and_an_overload_is_not_repeated_at_once() {
        let s = Duration::from_secs;
        let mut room = MachineLoad {
            processors: 2,
            jobs: 1,
            nodes: 8,
            idle: 1.9,
            ..MachineLoad::default()
        };
        assert!(!room.admits(s(5)) && room.admits(s(10)));
        room.jobs = 2;
        assert!(!room.admits(s(10)));
        (room.nodes, room.jobs) = (3, 3);
        (10..15).for_each(|now| room.look(s(now), 0.0, 40.0));
        room.jobs = 2;
        (15..20).for_each(|now| room.look(s(now), 1.0, 0.0));
        assert!(!room.admits(s(20)));
        room.look(s(100), 1.0, 0.0);
        assert!(room.admits(s(100)));
    }
}
