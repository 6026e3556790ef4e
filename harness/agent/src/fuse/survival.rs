//! Chooses the unsynced changes that a disk keeps when the power fails. POSIX promises nothing about these changes. Real disks
//! may keep none of them, the first few, a part of one, or any of them in any order (Pillai et al., "All File Systems Are Not
//! Created Equal", OSDI 2014, §2). The functions are pure: their only source of randomness is the generator passed in.

use rand::{Rng, RngExt};
use serde::{Deserialize, Serialize};

use super::{file::PAGE, image::Change};

/// The number of bytes that a disk writes completely or not at all.
pub(super) const SECTOR: u64 = 512;

/// The rule that decides which of a file's unsynced changes survive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Survive {
    /// No changes.
    #[default]
    None,
    /// All changes up to some moment.
    Prefix,
    /// All changes up to some moment, and some sectors of the next write.
    Torn,
    /// Any changes: a later one may survive without an earlier one.
    Any,
}

/// Returns the changes that reached the disk, in their original order.
pub(super) fn survivors(log: &[Change], how: Survive, rng: &mut impl Rng) -> Vec<Change> {
    match how {
        Survive::None => Vec::new(),
        Survive::Prefix => log[..rng.random_range(0..=log.len())].to_vec(),
        Survive::Torn => {
            let whole = rng.random_range(0..log.len().max(1));
            let mut kept = log[..whole.min(log.len())].to_vec();
            kept.extend(log.get(whole).into_iter().flat_map(|c| torn(c, rng)));
            kept
        }
        Survive::Any => {
            let mut kept = log.to_vec();
            kept.retain(|_| rng.random_bool(0.5));
            kept
        }
    }
}

/// Returns the size of a file that has `kept` bytes after its surviving writes, and had `seen` at most. ext4 can record a size before
/// the data is there, so that the file ends with zeros.
pub(super) fn size(kept: u64, seen: u64, how: Survive, rng: &mut impl Rng) -> u64 {
    if matches!(how, Survive::None | Survive::Prefix) || seen <= kept {
        return kept;
    }
    match rng.random_range(0..8) {
        0 => seen,
        1 => kept.next_multiple_of(PAGE).min(seen),
        2 => rng.random_range(kept..seen),
        _ => kept,
    }
}

/// Returns a random subset of the sectors of a write. Returns nothing for other kinds of changes, because they are atomic and
/// cannot be torn.
fn torn(change: &Change, rng: &mut impl Rng) -> Vec<Change> {
    let Change::Write { at, data } = change else {
        return Vec::new();
    };
    let (mut kept, mut from) = (Vec::new(), 0);
    while from < data.len() {
        let here = at + from as u64;
        let to = (from + (SECTOR - here % SECTOR) as usize).min(data.len());
        if rng.random_bool(0.5) {
            kept.push(Change::Write {
                at: here,
                data: data[from..to].into(),
            });
        }
        from = to;
    }
    kept
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use rand_pcg::Pcg64;

    use super::*;

    fn write(at: u64, len: usize, byte: u8) -> Change {
        Change::Write {
            at,
            data: vec![byte; len].into(),
        }
    }

    fn drawn(log: &[Change], how: Survive) -> Vec<Vec<Change>> {
        (0..200)
            .map(|seed| survivors(log, how, &mut Pcg64::seed_from_u64(seed)))
            .collect()
    }

    #[test]
    fn nothing_survives_in_mode_none_or_from_an_empty_log() {
        let log = [write(0, 10, 1), Change::Resize { to: 3 }];
        assert!(drawn(&log, Survive::None).iter().all(Vec::is_empty));
        for how in [Survive::Prefix, Survive::Torn, Survive::Any] {
            assert!(drawn(&[], how).iter().all(Vec::is_empty));
        }
    }

    #[test]
    fn mode_prefix_keeps_only_prefixes_and_every_length_occurs() {
        let log = [write(0, 10, 1), Change::Resize { to: 3 }, write(3, 1, 2)];
        let mut lengths = std::collections::BTreeSet::new();
        for kept in drawn(&log, Survive::Prefix) {
            assert_eq!(kept, log[..kept.len()]);
            lengths.insert(kept.len());
        }
        assert_eq!(lengths.into_iter().collect::<Vec<_>>(), [0, 1, 2, 3]);
    }

    #[test]
    fn mode_any_can_keep_a_change_without_earlier_changes() {
        let log = [write(0, 10, 1), write(10, 10, 2)];
        let all = drawn(&log, Survive::Any);
        for kept in [&log[..0], &log[..1], &log[1..], &log[..]] {
            assert!(all.iter().any(|k| k == kept), "{kept:?}");
        }
    }

    #[test]
    fn only_a_torn_or_arbitrary_loss_can_leave_a_size_without_its_data() {
        let sizes = |how| {
            let each = (0..200).map(|seed| size(100, 9000, how, &mut Pcg64::seed_from_u64(seed)));
            each.collect::<std::collections::BTreeSet<_>>()
        };
        assert_eq!(
            [Survive::None, Survive::Prefix].map(sizes),
            [[100].into(), [100].into()]
        );
        let torn = sizes(Survive::Torn);
        assert_eq!((torn.first(), torn.last()), (Some(&100), Some(&9000)));
        assert!(torn.contains(&PAGE) && torn.len() > 3);
    }

    #[test]
    fn a_torn_write_breaks_where_sectors_do() {
        let log = [write(0, 4, 9), write(500, 2000, 1)];
        let (mut holes, mut parts) = (false, false);
        for kept in drawn(&log, Survive::Torn) {
            let pieces: Vec<(u64, u64)> = kept
                .iter()
                .filter_map(|c| match c {
                    Change::Write { at, data } if data[0] == 1 => Some((*at, data.len() as u64)),
                    _ => None,
                })
                .collect();
            for (at, len) in &pieces {
                assert!(*at == 500 || at % SECTOR == 0, "{at}");
                assert!((at + len) % SECTOR == 0 || at + len == 2500, "{at}+{len}");
            }
            parts |= (1..5).contains(&pieces.len());
            holes |= pieces.windows(2).any(|w| w[0].0 + w[0].1 < w[1].0);
        }
        assert!(parts && holes);
    }
}
