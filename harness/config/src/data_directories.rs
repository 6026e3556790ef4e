//! Says whether a run relies on where the user says that the data is.

use nemesis::Kind;
use registry::TargetKind;

use crate::{Config, NodeSource};

/// The kinds of fault that strike only the data directories. A power loss of a real machine strikes its whole disk.
pub const OF_DISKS: [Kind; 6] = [
    Kind::LoseUnsynced,
    Kind::Power,
    Kind::Disk,
    Kind::Fill,
    Kind::ReadOnly,
    Kind::Corrupt,
];

/// Returns whether a run depends on a user's word about the data. A built-in target itself tells its server where to keep it.
pub fn need_checking(config: &Config) -> bool {
    let is_adapter =
        registry::find(&config.target.adapter).is_some_and(|it| it.kind == TargetKind::Adapter);
    let strikes = config.faults.lose_unsynced_data()
        || config
            .faults
            .kinds()
            .iter()
            .any(|it| *it != Kind::Power && OF_DISKS.contains(it));
    (is_adapter || NodeSource::of(config) == NodeSource::Composed)
        && (strikes || config.schedule.crashes().is_some())
}
