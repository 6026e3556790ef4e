//! Turns the faults of a run into what a search works with: the *ways* in which it can strike at a moment, and the *causes* with
//! which it can make a node do rare work.

use std::time::Duration;

use files::duration::TimeRange;

use crate::{
    Aim, Cue, Disk, FaultSpec, Faults, Kind, LoseUnsynced, Maintenance, Place as _, Survive,
    TrackSpec, Trouble, moment::FileOp,
};

/// The cause that is no fault: the clients' calls and the passing of time.
pub(super) const IDLE: &str = "idle";
/// The cause in which a follower is cut off until it has to catch up from a snapshot.
pub(crate) const LAG: &str = "lag";
/// The power losses that a search tries if the user names none.
const LOSSES: [Survive; 3] = [Survive::None, Survive::NoNames, Survive::Torn];

/// A fault with a name and a duration.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct NamedFault {
    pub(super) name: String,
    pub(super) fault: FaultSpec,
    pub(super) lasting: TimeRange,
}

impl NamedFault {
    fn new(name: &str, fault: FaultSpec, track: &TrackSpec) -> Self {
        let (min, max) = match &fault {
            FaultSpec::Maintenance(_)
            | FaultSpec::MoveLeader(_)
            | FaultSpec::RollingRestart(_)
            | FaultSpec::Upgrade(_) => (1, 1),
            FaultSpec::Kill(_) | FaultSpec::LoseUnsynced(_) | FaultSpec::Terminate(_) => (50, 500),
            FaultSpec::Disk(disk) if disk.how == [Trouble::OneError] => (100, 400),
            FaultSpec::Disk(disk) if disk.how == [Trouble::Stall] => (2000, 6000),
            _ => (1000, 3500),
        };
        let short = TimeRange {
            min: Duration::from_millis(min),
            max: Duration::from_millis(max),
        };
        Self {
            name: name.to_owned(),
            fault,
            lasting: track.lasting.unwrap_or(short),
        }
    }

    /// Returns whether the fault starts a process again.
    pub(super) fn restarts(&self) -> bool {
        self.fault.restarts()
    }

    /// Returns whether the fault ends processes at once, without warning them.
    pub(super) fn crashes(&self) -> bool {
        matches!(self.fault.kind(), Kind::Kill | Kind::LoseUnsynced)
    }

    /// Returns whether the fault may crash all nodes at once.
    pub(super) fn may_crash_all(&self) -> bool {
        let aims = self.fault.aims();
        self.crashes() && (aims.is_empty() || aims.iter().any(|it| Aim::read(it) == Aim::All))
    }

    pub(super) fn is_one_error(&self) -> bool {
        matches!(&self.fault, FaultSpec::Disk(disk) if disk.how == [Trouble::OneError])
    }

    pub(super) fn loses_names(&self) -> bool {
        matches!(&self.fault, FaultSpec::LoseUnsynced(loss) if loss.survive == [Survive::NoNames])
    }

    /// Returns how late this way is tried at a moment, or `None` if it would show nothing that another way does not.
    pub(super) fn rank(&self, cue: &Cue) -> Option<f64> {
        match (&self.fault, cue.op) {
            (FaultSpec::Kill(_), _) => Some(0.0),
            (FaultSpec::LoseUnsynced(loss), op) => match (&loss.survive[..], op) {
                ([Survive::None], _) => Some(0.5),
                ([Survive::NoNames], _) => Some(1.0),
                // There is most to tear just before a sync.
                (_, Some(FileOp::Sync)) => Some(1.0),
                _ => None,
            },
            (FaultSpec::Disk(disk), Some(_)) => Some(if disk.how == [Trouble::Stall] {
                2.5
            } else {
                1.5
            }),
            (FaultSpec::Disk(_), None) => None,
            (_, Some(_)) => Some(3.0),
            (_, None) => Some(0.5),
        }
    }
}

/// Returns the ways of striking at a moment.
pub(super) fn ways(faults: &Faults) -> Vec<NamedFault> {
    let mut ways = Vec::new();
    for track in &faults.0 {
        let mut add = |name: &str, fault| ways.push(NamedFault::new(name, fault, track));
        match &track.fault {
            FaultSpec::LoseUnsynced(loss) => {
                for survive in losses(loss) {
                    let name = match survive {
                        Survive::None => "power-loss",
                        Survive::NoNames => "lost-names",
                        Survive::Torn => "torn-write",
                        Survive::Prefix => "lost-suffix",
                        Survive::Any => "lost-subset",
                    };
                    add(
                        name,
                        FaultSpec::LoseUnsynced(LoseUnsynced {
                            survive: vec![survive],
                            ..loss.clone()
                        }),
                    );
                }
            }
            FaultSpec::Disk(disk) => {
                let slow = |how: &Trouble| matches!(how, Trouble::Slow | Trouble::Stall);
                let only = |how| {
                    FaultSpec::Disk(Disk {
                        at: disk.at.clone(),
                        how: vec![how],
                        ..Disk::default()
                    })
                };
                if disk.how.is_empty() || !disk.how.iter().all(slow) {
                    add("one-error", only(Trouble::OneError));
                }
                if disk.how.is_empty() || disk.how.iter().any(slow) {
                    add("stall", only(Trouble::Stall));
                }
            }
            fault @ (FaultSpec::Kill(_)
            | FaultSpec::Partition(_)
            | FaultSpec::Pause(_)
            | FaultSpec::Freeze(_)
            | FaultSpec::Terminate(_)
            | FaultSpec::Power(_)) => {
                add(fault.kind().word(), fault.clone());
            }
            _ => {}
        }
    }
    ways
}

/// Returns the faults that can be causes. Each of the system's `chores` is a cause of its own.
pub(super) fn causes(faults: &Faults, chores: &[String]) -> Vec<NamedFault> {
    let mut causes = Vec::new();
    for track in &faults.0 {
        let mut add = |name: &str, fault| causes.push(NamedFault::new(name, fault, track));
        let kind = track.fault.kind().word();
        match &track.fault {
            FaultSpec::Maintenance(all) => {
                for chore in chores
                    .iter()
                    .filter(|chore| all.chore.is_empty() || all.chore.contains(chore))
                {
                    let one = Maintenance {
                        chore: vec![chore.clone()],
                        ..all.clone()
                    };
                    add(&of_chore(chore), FaultSpec::Maintenance(one));
                }
            }
            FaultSpec::LoseUnsynced(loss) => add(
                kind,
                FaultSpec::LoseUnsynced(LoseUnsynced {
                    survive: losses(loss),
                    ..loss.clone()
                }),
            ),
            fault => add(kind, fault.clone()),
        }
    }
    causes
}

/// Returns the name of a chore as a cause.
pub(crate) fn of_chore(name: &str) -> String {
    format!("{} {name}", Kind::Maintenance)
}

fn losses(loss: &LoseUnsynced) -> Vec<Survive> {
    match loss.survive.is_empty() {
        true => LOSSES.to_vec(),
        false => loss.survive.clone(),
    }
}
