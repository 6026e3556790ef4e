//! Finds, opens and reads the files that a fault is going to damage. The files are sorted by path, so their order does not depend
//! on the filesystem.

use std::{
    fs::{self, File, OpenOptions},
    io::ErrorKind,
    os::unix::fs::{FileExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use rustix::fs::OFlags;

use super::{layout::Chunk, request::Request};
use crate::answer::Failure;

/// Returns all regular files that the request names. A directory stands for the files below it whose names end with
/// `request.ending`. Skips entries that disappear while a directory is being searched.
pub(super) fn named(request: &Request) -> Result<Vec<PathBuf>, Failure> {
    let mut found = Vec::new();
    for path in &request.paths {
        let kind = fs::symlink_metadata(path).map_err(Failure::io("inspecting", path))?;
        if kind.is_dir() {
            below(path, &request.ending, &mut found)?;
        } else if kind.is_file() {
            found.push(path.clone());
        } else {
            let path = path.display();
            return Err(Failure(format!("{path} is neither a file nor a directory")));
        }
    }
    found.sort();
    found.dedup();
    Ok(found)
}

fn below(directory: &Path, ending: &str, found: &mut Vec<PathBuf>) -> Result<(), Failure> {
    let failed = || Failure::io("reading", directory);
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        entries => entries.map_err(failed())?,
    };
    for entry in entries {
        let entry = entry.map_err(failed())?;
        let Ok(kind) = entry.file_type() else {
            continue;
        };
        if kind.is_dir() {
            below(&entry.path(), ending, found)?;
        } else if kind.is_file() && entry.file_name().to_string_lossy().ends_with(ending) {
            found.push(entry.path());
        }
    }
    Ok(())
}

/// Opens a file for reading and writing. Returns `None` if it no longer exists or is no longer a regular file.
pub(super) fn open(path: &Path) -> Result<Option<File>, Failure> {
    // If the path is now a pipe, opening it must not wait for the other end.
    let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK;
    let opened = OpenOptions::new()
        .read(true)
        .write(true)
        .custom_flags(flags.bits().cast_signed())
        .open(path);
    let file = match opened {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) if error.raw_os_error() == Some(rustix::io::Errno::LOOP.raw_os_error()) => {
            return Ok(None);
        }
        opened => opened.map_err(Failure::io("opening", path))?,
    };
    let kind = file.metadata().map_err(Failure::io("inspecting", path))?;
    Ok(kind.is_file().then_some(file))
}

/// Reads a chunk, or as much of it as exists.
pub(super) fn read(file: &File, path: &Path, chunk: Chunk) -> Result<Vec<u8>, Failure> {
    let size = usize::try_from(chunk.end - chunk.start).expect("a chunk fits into memory");
    let mut bytes = vec![0; size];
    let mut filled = 0;
    while filled < size {
        let at = chunk.start + filled as u64;
        match file.read_at(&mut bytes[filled..], at) {
            Ok(0) => break,
            Ok(more) => filled += more,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(Failure::io("reading", path)(error)),
        }
    }
    bytes.truncate(filled);
    Ok(bytes)
}
