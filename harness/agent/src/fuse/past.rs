//! What has happened to a file since the mount: which blocks it has, and when it was last synced, renamed and truncated. The blocks
//! decide what fails on a full disk, and which writes need the filesystem's journal. The times explain a loss.

use std::{ops::Range, time::Instant};

use rangemap::RangeSet;

use super::{file::PAGE, image::Change};

/// The past of a file.
#[derive(Debug, Clone, Default)]
pub(super) struct Past {
    /// The blocks that have space on the disk.
    reserved: RangeSet<u64>,
    /// Those of them that have data.
    written: RangeSet<u64>,
    /// Whether the file's whole past is known.
    pub(super) created: bool,
    pub(super) synced: Option<Instant>,
    pub(super) renamed: Option<Instant>,
    pub(super) truncated: Option<Instant>,
    /// The bytes that a truncation has cut off within a block, with their offsets, until that block is synced. XFS overwrites them only
    /// in its cache, so they can come back if the file grows again.
    pub(super) cut_off: Vec<(u64, Vec<u8>)>,
}

/// Returns the blocks that these bytes touch.
fn touched(bytes: &Range<u64>) -> Range<u64> {
    bytes.start / PAGE..bytes.end.div_ceil(PAGE)
}

fn lacks(has: &RangeSet<u64>, bytes: &Range<u64>) -> bool {
    !bytes.is_empty() && has.gaps(&touched(bytes)).next().is_some()
}

impl Past {
    /// Returns the past of a file of which only the size is known. It counts as written to its end.
    pub(super) fn of_size(size: u64) -> Self {
        let blocks = RangeSet::from_iter((size > 0).then(|| touched(&(0..size))));
        Self {
            reserved: blocks.clone(),
            written: blocks,
            ..Self::default()
        }
    }

    /// Returns whether a write of these bytes needs space.
    pub(super) fn needs_space(&self, bytes: &Range<u64>) -> bool {
        lacks(&self.reserved, bytes)
    }

    /// Returns whether a write of these bytes is the first to some block.
    pub(super) fn is_first(&self, bytes: &Range<u64>) -> bool {
        lacks(&self.written, bytes)
    }

    /// Notes that the blocks with these bytes are on the disk as processes see them.
    pub(super) fn flushed(&mut self, bytes: &Range<u64>) {
        (self.cut_off).retain(|(at, _)| !touched(bytes).contains(&(at / PAGE)));
    }

    /// Notes that these bytes have space.
    pub(super) fn reserve(&mut self, bytes: &Range<u64>) {
        if !bytes.is_empty() {
            self.reserved.insert(touched(bytes));
        }
    }

    /// Notes that a truncation has cut off these bytes. Of a file that is truncated often, only the last few count.
    pub(super) fn cut(&mut self, at: u64, bytes: Vec<u8>) {
        self.cut_off.drain(..self.cut_off.len().saturating_sub(8));
        self.cut_off.push((at, bytes));
    }

    /// Notes a change to a file of this size.
    pub(super) fn note(&mut self, change: &Change, size: u64) {
        let freed = match *change {
            Change::Write { .. } => {
                for bytes in change.written().iter().filter(|it| !it.is_empty()) {
                    self.reserve(bytes);
                    self.written.insert(touched(bytes));
                }
                return;
            }
            Change::Resize { to } if to >= size => return,
            Change::Resize { to } => {
                self.truncated = Some(Instant::now());
                to.div_ceil(PAGE)..u64::MAX
            }
            Change::Zero { at, len } => at.div_ceil(PAGE)..(at + len) / PAGE,
        };
        if !freed.is_empty() {
            self.reserved.remove(freed.clone());
            self.written.remove(freed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_blocks_that_a_file_lacks_need_space() {
        let mut past = Past::of_size(100);
        assert!(!past.needs_space(&(0..PAGE)) && past.needs_space(&(0..PAGE + 1)));
        let far = 5 * PAGE..6 * PAGE;
        past.note(&Change::Resize { to: 9 * PAGE }, 100);
        assert!(past.needs_space(&far), "a longer file has a hole");
        past.reserve(&far);
        assert!(!past.needs_space(&far) && past.is_first(&far));
        let (at, data) = (far.start, [1].into());
        past.note(&Change::Write { at, data }, 9 * PAGE);
        assert!(!past.is_first(&far));
        past.note(&Change::Resize { to: 1 }, 9 * PAGE);
        assert!(past.needs_space(&far) && !past.needs_space(&(0..9)));
    }
}
