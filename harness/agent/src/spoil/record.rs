//! The undo record that is used to restore files after a fault has damaged them. The record is written to disk before any damage
//! is done. For each damaged piece of a file, the record has the position, the old bytes and the new bytes. On disk, a
//! record is a directory with two files.

use std::{
    fs::{self, DirBuilder, File},
    io::{ErrorKind, Read, Write},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

use crate::answer::Failure;

/// The file with the list of pieces, as JSON. If it is missing, the record was never finished, and nothing was damaged.
const PIECES: &str = "pieces.json";
/// The file with the bytes of all pieces: the old bytes of the first piece, then its new bytes, and so on for each further piece.
const BYTES: &str = "bytes";

/// A damaged part of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Piece {
    pub(super) file: PathBuf,
    pub(super) at: u64,
    pub(super) before: Vec<u8>,
    /// The new bytes, as many as in `before`. Empty if the file was truncated at this position.
    pub(super) after: Vec<u8>,
}

#[derive(Serialize, Deserialize)]
struct Line {
    file: PathBuf,
    at: u64,
    before: u64,
    after: u64,
}

/// Creates the directory `record`, and writes the pieces into it. Fails if the directory already exists.
pub(super) fn save(record: &Path, pieces: &[Piece]) -> Result<(), Failure> {
    if let Some(parent) = record.parent() {
        fs::create_dir_all(parent).map_err(Failure::io("creating", parent))?;
    }
    DirBuilder::new()
        .mode(0o700)
        .create(record)
        .map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists => Failure(format!(
                "{} exists: first undo the damage that it records",
                record.display()
            )),
            _ => Failure::io("creating", record)(error),
        })?;
    let saved = write(record, pieces);
    if saved.is_err() {
        remove(record)?;
    }
    saved
}

fn write(record: &Path, pieces: &[Piece]) -> Result<(), Failure> {
    let lines: Vec<Line> = pieces
        .iter()
        .map(|piece| Line {
            file: piece.file.clone(),
            at: piece.at,
            before: piece.before.len() as u64,
            after: piece.after.len() as u64,
        })
        .collect();
    let bytes: Vec<&[u8]> = pieces
        .iter()
        .flat_map(|piece| [&piece.before[..], &piece.after[..]])
        .collect();
    durably(&record.join(BYTES), &bytes)?;
    let text = serde_json::to_vec(&lines)
        .map_err(|error| Failure(format!("a file's name cannot be recorded: {error}")))?;
    let (new, list) = (record.join("new"), record.join(PIECES));
    durably(&new, &[&text])?;
    fs::rename(&new, &list).map_err(Failure::io("creating", &list))?;
    // Also sync the record's directory and its parent, so that the new directory entries are on disk.
    for directory in [Some(record), record.parent()].into_iter().flatten() {
        File::open(directory)
            .and_then(|directory| directory.sync_all())
            .map_err(Failure::io("syncing", directory))?;
    }
    Ok(())
}

fn durably(path: &Path, parts: &[&[u8]]) -> Result<(), Failure> {
    let write = || {
        let mut file = std::io::BufWriter::new(File::create(path)?);
        for part in parts {
            file.write_all(part)?;
        }
        file.into_inner()?.sync_all()
    };
    write().map_err(Failure::io("writing", path))
}

/// Reads the record. Returns an empty list if the record is missing or unfinished.
pub(super) fn load(record: &Path) -> Result<Vec<Piece>, Failure> {
    let list = record.join(PIECES);
    let text = match fs::read(&list) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        text => text.map_err(Failure::io("reading", &list))?,
    };
    let lines: Vec<Line> = serde_json::from_slice(&text)
        .map_err(|error| Failure(format!("reading {}: {error}", list.display())))?;
    let path = record.join(BYTES);
    let mut bytes = File::open(&path).map_err(Failure::io("opening", &path))?;
    let mut take = |length: u64| {
        let mut part = Vec::new();
        match (&mut bytes).take(length).read_to_end(&mut part) {
            Ok(read) if read as u64 == length => Ok(part),
            Ok(_) => Err(Failure(format!("{} is too short", path.display()))),
            Err(error) => Err(Failure::io("reading", &path)(error)),
        }
    };
    let piece = |line: Line| {
        Ok(Piece {
            file: line.file,
            at: line.at,
            before: take(line.before)?,
            after: take(line.after)?,
        })
    };
    lines.into_iter().map(piece).collect()
}

/// Removes the record. Also removes the parent directory if that is now empty.
pub(super) fn remove(record: &Path) -> Result<(), Failure> {
    // Remove the list first: a record without a list counts as never finished.
    let list = record.join(PIECES);
    match fs::remove_file(&list) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            return Err(Failure::io("removing", &list)(error));
        }
        _ => {}
    }
    match fs::remove_dir_all(record) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            return Err(Failure::io("removing", record)(error));
        }
        _ => {}
    }
    if let Some(parent) = record.parent() {
        // This fails if the directory still has other records.
        let _ = fs::remove_dir(parent);
    }
    Ok(())
}
