//! Keeps a plan whose commands contain secrets. The undo log is in the run's directory, which people share, so it has the plan without
//! them. But the undo needs them. So while the fault is in force, the whole plan is in a file that only this user can read.

use std::{
    fs,
    io::{self, Write as _},
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use crate::Plan;

/// The directory of the files. Unlike `/tmp`, it survives a restart of the machine.
const PLACE: &str = "/var/tmp";
/// The beginning of the names of the files.
const PREFIX: &str = "schism-undo-";

/// Writes a plan to a new file, and syncs it. Returns the path of the file.
pub(super) fn keep(plan: &[u8]) -> io::Result<PathBuf> {
    let mut new = tempfile::Builder::new();
    new.prefix(PREFIX);
    let mut file = new.tempfile_in(PLACE).or_else(|_| new.tempfile())?;
    file.write_all(plan)?;
    file.as_file().sync_all()?;
    let (_, path) = file.keep()?;
    fs::File::open(path.parent().unwrap_or(&path))?.sync_all()?;
    Ok(path)
}

/// Returns whether [`keep`] wrote this file for the owner of the undo log, or for root. Anybody can create files in that directory.
fn is_ours(path: &Path, undo_log: &Path) -> bool {
    let named = |name: &std::ffi::OsStr| name.as_encoded_bytes().starts_with(PREFIX.as_bytes());
    let owner = fs::metadata(undo_log).map_or(0, |about| about.uid());
    let is_private = |about: fs::Metadata| about.is_file() && [0, owner].contains(&about.uid());
    path.file_name().is_some_and(named) && fs::symlink_metadata(path).is_ok_and(is_private)
}

/// Reads a plan. Returns `None` if the file is gone, or if this user cannot read it.
pub(super) fn read(path: &Path, undo_log: &Path) -> Option<Plan> {
    let bytes = is_ours(path, undo_log).then(|| fs::read(path))?.ok()?;
    serde_json::from_slice(&bytes).ok()
}

/// Removes a plan whose undos have all run.
pub(super) fn remove(path: &Path, undo_log: &Path) {
    if is_ours(path, undo_log) {
        // If the file stays, it is still private.
        let _ = fs::remove_file(path);
    }
}
