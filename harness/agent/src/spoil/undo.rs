//! Restores files that a fault has corrupted. Data that the system under test has written since the damage is left unchanged.

use std::{fs::File, os::unix::fs::FileExt, path::Path};

use super::{
    files,
    layout::Chunk,
    record::{self, Piece},
};
use crate::answer::Failure;

/// The present state of a piece, which is a damaged part of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Now {
    /// The piece has its original, undamaged bytes.
    Whole,
    /// The piece still has the damage.
    Damaged,
    /// The piece was written again after the damage, or is no longer there.
    Neither,
}

/// Restores all pieces that still have the damage. `record` is the file that lists the pieces. It is removed afterwards.
pub(super) fn undo(record: &Path) -> Result<String, Failure> {
    let pieces = record::load(record)?;
    let (mut restored, mut written) = (0_usize, 0_usize);
    for piece in &pieces {
        let Some(file) = files::open(&piece.file)? else {
            written += 1;
            continue;
        };
        match now(&file, piece)? {
            Now::Whole => {}
            Now::Neither => written += 1,
            Now::Damaged => {
                put(&file, piece, &piece.before)?;
                restored += 1;
            }
        }
    }
    record::remove(record)?;
    Ok(format!(
        "{restored} chunks restored, {written} left alone because they had since been rewritten or removed"
    ))
}

/// Returns how many of the pieces listed in the file `record` still have the damage.
pub(super) fn status(record: &Path) -> Result<String, Failure> {
    let mut damaged = 0_usize;
    for piece in record::load(record)? {
        if let Some(file) = files::open(&piece.file)? {
            damaged += usize::from(now(&file, &piece)? == Now::Damaged);
        }
    }
    Ok(damaged.to_string())
}

/// Returns the present state of a piece.
pub(super) fn now(file: &File, piece: &Piece) -> Result<Now, Failure> {
    // If the damage was a truncation, also read one byte past the original end of the file. If that byte exists, the system
    // under test has since extended the file.
    let beyond = u64::from(piece.after.is_empty());
    let chunk = Chunk {
        start: piece.at,
        end: piece.at + piece.before.len() as u64 + beyond,
    };
    let there = files::read(file, &piece.file, chunk)?;
    let size = file
        .metadata()
        .map_err(Failure::io("inspecting", &piece.file))?
        .len();
    Ok(if there == piece.before {
        Now::Whole
    } else if there == piece.after && (beyond == 0 || size == piece.at) {
        Now::Damaged
    } else {
        Now::Neither
    })
}

/// Writes `bytes` at the offset of a piece, and syncs the file. If `bytes` is empty, truncates the file at that offset instead.
pub(super) fn put(file: &File, piece: &Piece, bytes: &[u8]) -> Result<(), Failure> {
    let write = || {
        if bytes.is_empty() {
            file.set_len(piece.at)?;
        } else {
            file.write_all_at(bytes, piece.at)?;
        }
        file.sync_all()
    };
    write().map_err(Failure::io("writing", &piece.file))
}
