//! Holds the *image* of a file: its content as processes see it, while the disk still has an older version. An image stores the
//! changes since the last sync in two forms: as pieces that overlay the disk's content, and as a chronological list. The code
//! does no I/O itself: it reads the disk through a function that the caller passes.
//!
//! The list also keeps data that later writes have replaced, because a disk may keep any of the writes when the power fails. Only
//! written data takes up memory: extending a file or punching a hole allocates no zeros.

use std::{collections::BTreeMap, io, ops::Range, sync::Arc, time::Instant};

use serde::{Deserialize, Serialize};

/// A change to the content of a file.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Change {
    /// Writes these bytes.
    Write {
        /// The position of the first byte.
        at: u64,
        /// The bytes.
        #[serde(with = "super::crashes::bytes")]
        data: Arc<[u8]>,
    },
    /// Truncates the file, or extends it with zeros.
    Resize {
        /// The new size.
        to: u64,
    },
    /// Writes zeros without changing the size.
    Zero {
        /// The position of the first zero.
        at: u64,
        /// The number of zeros.
        len: u64,
    },
}

impl Change {
    /// Returns the number of data bytes in this change.
    pub(super) fn bytes(&self) -> u64 {
        match self {
            Self::Write { data, .. } => data.len() as u64,
            Self::Resize { .. } | Self::Zero { .. } => 0,
        }
    }

    /// Returns the bytes of the file that a write covers.
    pub(super) fn written(&self) -> Option<Range<u64>> {
        match self {
            Self::Write { at, data } => Some(*at..at + data.len() as u64),
            Self::Resize { .. } | Self::Zero { .. } => None,
        }
    }

    /// Returns the part of a write that is within this range.
    pub(super) fn part(&self, range: Range<u64>) -> Option<Self> {
        let (Self::Write { at, data }, Some(own)) = (self, self.written()) else {
            return None;
        };
        let part = own.start.max(range.start)..own.end.min(range.end);
        match part == own {
            true => Some(self.clone()),
            false => (!part.is_empty()).then(|| Self::Write {
                at: part.start,
                data: data[(part.start - at) as usize..(part.end - at) as usize].into(),
            }),
        }
    }

    /// Returns what is left to do of a write if a later change reaches the disk before it.
    fn under(&self, later: &Self) -> [Option<Self>; 2] {
        match (self, later) {
            (_, Self::Write { at, data }) => [
                self.part(0..*at),
                self.part(at + data.len() as u64..u64::MAX),
            ],
            (_, Self::Resize { to }) => [self.part(0..*to), None],
            // The write keeps its length, because it may be what gives the file its size.
            (Self::Write { at, data }, Self::Zero { at: hole, len }) => {
                let place = |offset: u64| (offset.saturating_sub(*at) as usize).min(data.len());
                let mut data = data.to_vec();
                data[place(*hole)..place(hole + len)].fill(0);
                let data = data.into();
                [Some(Self::Write { at: *at, data }), None]
            }
            _ => [Some(self.clone()), None],
        }
    }
}

/// A change that the disk does not have yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Pending {
    pub(super) change: Change,
    pub(super) at: Instant,
    /// Whether it is a write with O_DIRECT. Such a write waits in the disk's own cache, and not in the kernel's.
    pub(super) direct: bool,
    /// Whether the filesystem must enter it in its journal. Only an overwrite needs no entry.
    pub(super) journaled: bool,
}

impl Pending {
    /// Returns whether the change consists of nothing but its entry in the journal.
    pub(super) fn is_size(&self) -> bool {
        self.change.written().is_none()
    }

    /// Returns whether the change is durable once the journal is committed up to it.
    pub(super) fn awaits_commit(&self) -> bool {
        self.is_size() || self.direct && self.journaled
    }

    fn with(&self, change: Change) -> Self {
        Self {
            change,
            ..self.clone()
        }
    }
}

/// The content of a file.
#[derive(Debug, Clone)]
pub(super) struct Image {
    size: u64,
    /// The offset up to which the file shows the disk's content. It is at most `size`, and the bytes from `shown` to `size` are
    /// zeros. Newer data in `pieces` overlays both the disk's content and these zeros.
    shown: u64,
    /// The changed parts that overlay the disk's content, by the offset of their first byte. They do not overlap.
    pieces: BTreeMap<u64, Piece>,
    unsynced: Vec<Pending>,
    /// Whether there are changes that will never be written to the disk.
    forgotten: bool,
}

#[derive(Debug, Clone)]
struct Piece {
    len: u64,
    /// The data, and the position in it at which this piece begins; `None` for zeros.
    data: Option<(Arc<[u8]>, usize)>,
}

impl Piece {
    /// Returns the piece without its first `n` bytes.
    fn after(&self, n: u64) -> Self {
        Self {
            len: self.len - n,
            data: self.data.as_ref().map(|(d, s)| (d.clone(), s + n as usize)),
        }
    }
    fn copy_to(&self, skip: u64, out: &mut [u8]) {
        match &self.data {
            None => out.fill(0),
            Some((data, start)) => {
                let from = start + skip as usize;
                out.copy_from_slice(&data[from..from + out.len()]);
            }
        }
    }
}

impl Image {
    /// Returns an image of this size without changes.
    pub(super) fn new(size: u64) -> Self {
        Self {
            size,
            shown: size,
            pieces: BTreeMap::new(),
            unsynced: Vec::new(),
            forgotten: false,
        }
    }

    /// Returns the size of the file.
    pub(super) fn size(&self) -> u64 {
        self.size
    }

    /// Returns the changes that the disk does not have yet, oldest first.
    pub(super) fn unsynced(&self) -> &[Pending] {
        &self.unsynced
    }

    /// Returns whether the disk has everything that processes see.
    pub(super) fn is_clean(&self) -> bool {
        self.unsynced.is_empty() && !self.forgotten
    }

    /// Returns whether writes were given up.
    pub(super) fn has_forgotten(&self) -> bool {
        self.forgotten
    }

    /// Applies a change.
    pub(super) fn change(&mut self, pending: Pending) {
        match &pending.change {
            Change::Write { at, data } => {
                let len = data.len() as u64;
                self.lay(*at, len, Some((data.clone(), 0)));
                self.size = self.size.max(at + len);
            }
            Change::Resize { to } => {
                let to = *to;
                if to < self.size {
                    self.clear(to, self.size - to);
                    self.shown = self.shown.min(to);
                }
                self.size = to;
            }
            Change::Zero { at, len } => {
                let len = (*len).min(self.size.saturating_sub(*at));
                self.lay(*at, len, None);
            }
        }
        self.unsynced.push(pending);
    }

    /// Reads `len` bytes, or fewer if the file ends first. `disk` fills a buffer with the disk's content at a given offset.
    pub(super) fn read(
        &self,
        at: u64,
        len: usize,
        mut disk: impl FnMut(u64, &mut [u8]) -> io::Result<()>,
    ) -> io::Result<Vec<u8>> {
        let len = (len as u64).min(self.size.saturating_sub(at)) as usize;
        let mut out = vec![0; len];
        let end = at + len as u64;
        let mut here = at;
        let first = self.pieces.range(..at).next_back().map_or(at, |(s, _)| *s);
        for (&start, piece) in self.pieces.range(first..end) {
            let (from, to) = (start.max(here), (start + piece.len).min(end));
            if from >= to {
                continue;
            }
            self.read_disk(
                here,
                &mut out[(here - at) as usize..(from - at) as usize],
                &mut disk,
            )?;
            piece.copy_to(
                from - start,
                &mut out[(from - at) as usize..(to - at) as usize],
            );
            here = to;
        }
        self.read_disk(here, &mut out[(here - at) as usize..], &mut disk)?;
        Ok(out)
    }

    /// Divides the unsynced changes into the wanted ones, to be applied to the disk in their order, and what then remains to be done.
    /// A change never overtakes an earlier change of the size.
    pub(super) fn divide(&self, wanted: impl Fn(&Pending) -> bool) -> (Vec<Pending>, Vec<Pending>) {
        let last = self.unsynced.iter().rposition(&wanted);
        let (mut taken, mut rest) = (Vec::new(), Vec::<Pending>::new());
        for (place, one) in self.unsynced.iter().enumerate() {
            if !(wanted(one) || one.is_size() && Some(place) < last) {
                rest.push(one.clone());
                continue;
            }
            let left = |earlier: Pending| {
                let parts = earlier.change.under(&one.change).into_iter().flatten();
                parts.map(move |part| earlier.with(part))
            };
            rest = rest.into_iter().flat_map(left).collect();
            taken.push(one.clone());
        }
        (taken, rest)
    }

    /// Divides each write that crosses this offset.
    pub(super) fn split(&mut self, offset: u64) {
        let parts = |one: Pending| {
            let parts = match one.is_size() {
                true => [Some(one.change.clone()), None],
                false => [0..offset, offset..u64::MAX].map(|side| one.change.part(side)),
            };
            parts.into_iter().flatten().map(move |part| one.with(part))
        };
        self.unsynced = self.unsynced.drain(..).flat_map(parts).collect();
    }

    /// Records that the file on the disk now has this size, and lacks only these changes and those that were given up.
    pub(super) fn settled(&mut self, size: u64, rest: Vec<Pending>) {
        if self.forgotten {
            self.unsynced = rest;
            return;
        }
        *self = Self::new(size);
        rest.into_iter().for_each(|one| self.change(one));
    }

    /// Gives up the unsynced writes, because the disk refused them and they will not be retried. Processes still see them
    /// until the power fails. Linux's page cache behaves in the same way: it marks pages as clean although they were not written.
    pub(super) fn forget(&mut self) {
        let before = self.unsynced.len();
        self.unsynced.retain(Pending::is_size);
        self.forgotten |= self.unsynced.len() < before;
    }

    /// Stops showing the writes that were given up. `size` is that of the file on the disk.
    pub(super) fn evict(&mut self, size: u64) {
        let rest = std::mem::take(&mut self.unsynced);
        self.forgotten = false;
        self.settled(size, rest);
    }

    fn read_disk(
        &self,
        at: u64,
        out: &mut [u8],
        disk: &mut impl FnMut(u64, &mut [u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        let there = self.shown.saturating_sub(at).min(out.len() as u64) as usize;
        if there > 0 {
            disk(at, &mut out[..there])?;
        }
        Ok(())
    }

    fn lay(&mut self, at: u64, len: u64, data: Option<(Arc<[u8]>, usize)>) {
        if len > 0 {
            self.clear(at, len);
            self.pieces.insert(at, Piece { len, data });
        }
    }

    /// Removes this range of bytes from `pieces`. A piece that extends beyond the range keeps its bytes outside the range.
    fn clear(&mut self, at: u64, len: u64) {
        let end = at + len;
        if let Some((&start, piece)) = self.pieces.range_mut(..at).next_back() {
            let stop = start + piece.len;
            if stop > at {
                let rest = (stop > end).then(|| piece.after(end - start));
                piece.len = at - start;
                if let Some(rest) = rest {
                    self.pieces.insert(end, rest);
                }
            }
        }
        let inside: Vec<u64> = self.pieces.range(at..end).map(|(s, _)| *s).collect();
        for start in inside {
            let piece = self.pieces.remove(&start).expect("a key of the map");
            if start + piece.len > end {
                self.pieces.insert(end, piece.after(end - start));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Applies a change to plain bytes.
    fn apply(change: &Change, bytes: &mut Vec<u8>) {
        match change {
            Change::Write { at, data } => {
                let end = *at as usize + data.len();
                if bytes.len() < end {
                    bytes.resize(end, 0);
                }
                bytes[*at as usize..end].copy_from_slice(data);
            }
            Change::Resize { to } => bytes.resize(*to as usize, 0),
            Change::Zero { at, len } => {
                let from = (*at as usize).min(bytes.len());
                let to = (from + *len as usize).min(bytes.len());
                bytes[from..to].fill(0);
            }
        }
    }

    fn read_all(image: &Image, disk: &[u8]) -> Vec<u8> {
        let whole = |at: u64, out: &mut [u8]| {
            out.copy_from_slice(&disk[at as usize..at as usize + out.len()]);
            Ok(())
        };
        image.read(0, 1000, whole).unwrap()
    }

    fn pending(change: Change, direct: bool) -> Pending {
        Pending {
            change,
            at: Instant::now(),
            direct,
            journaled: true,
        }
    }

    /// Writes the wanted changes to the disk.
    fn settle(image: &mut Image, disk: &mut Vec<u8>, wanted: impl Fn(&Pending) -> bool) {
        let (taken, rest) = image.divide(wanted);
        taken.iter().for_each(|one| apply(&one.change, disk));
        image.settled(disk.len() as u64, rest);
    }

    fn change() -> impl Strategy<Value = Change> {
        prop_oneof![
            (0..60_u64, proptest::collection::vec(1..=255_u8, 1..20)).prop_map(|(at, data)| {
                Change::Write {
                    at,
                    data: data.into(),
                }
            }),
            (0..70_u64).prop_map(|to| Change::Resize { to }),
            (0..60_u64, 0..30_u64).prop_map(|(at, len)| Change::Zero { at, len }),
        ]
    }

    proptest! {
        #[test]
        fn an_image_reads_the_same_as_a_plain_byte_vector_whatever_reaches_the_disk_first(
            start in proptest::collection::vec(1..=255_u8, 0..60),
            steps in proptest::collection::vec((change(), 0..10_u8, 0..70_u64, 0..40_usize), 0..40),
        ) {
            let (mut disk, mut seen) = (start.clone(), start);
            let mut image = Image::new(disk.len() as u64);
            for (change, event, at, len) in steps {
                apply(&change, &mut seen);
                image.change(pending(change, len % 3 == 0));
                match event {
                    0 => {
                        settle(&mut image, &mut disk, |_| true);
                        prop_assert_eq!(&disk, &seen);
                    }
                    1 => settle(&mut image, &mut disk, Pending::is_size),
                    2 => settle(&mut image, &mut disk, |one| one.direct),
                    3 => {
                        image.split(at);
                        settle(&mut image, &mut disk, |one| one.change.written().is_some_and(|it| it.start >= at));
                    }
                    _ => {}
                }
                prop_assert_eq!(image.size(), seen.len() as u64);
                prop_assert_eq!(&read_all(&image, &disk), &seen);
                let part = image.read(at, len, |at, out| {
                    out.copy_from_slice(&disk[at as usize..at as usize + out.len()]);
                    Ok(())
                });
                let from = (at as usize).min(seen.len());
                prop_assert_eq!(part.unwrap(), &seen[from..(from + len).min(seen.len())]);
            }
        }

        #[test]
        fn forgotten_changes_stay_visible_and_later_changes_reach_the_disk(
            lost in proptest::collection::vec(change(), 1..8),
            later in proptest::collection::vec(change(), 1..8),
        ) {
            let mut disk = vec![7; 50];
            let mut seen = disk.clone();
            let mut image = Image::new(50);
            let write = Change::Write { at: 3, data: [1].into() };
            for change in lost.into_iter().chain([write]) {
                apply(&change, &mut seen);
                image.change(pending(change, false));
            }
            image.forget();
            for change in &later {
                apply(change, &mut seen);
                image.change(pending(change.clone(), false));
            }
            let writes = image.unsynced().iter().filter(|one| !one.is_size());
            prop_assert!(writes.map(|one| &one.change).eq(later.iter().filter(|it| it.written().is_some())));
            settle(&mut image, &mut disk, |_| true);
            prop_assert!(!image.is_clean());
            prop_assert_eq!(image.size(), seen.len() as u64);
            // The file on the disk may be shorter than the image. Return zeros beyond the file's end, as the filesystem does.
            let read = image.read(0, 1000, |at, out| {
                for (i, byte) in out.iter_mut().enumerate() {
                    *byte = disk.get(at as usize + i).copied().unwrap_or(0);
                }
                Ok(())
            });
            prop_assert_eq!(read.unwrap(), seen);
        }
    }
}
