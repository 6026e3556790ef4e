//! Keeps the files of a user's own test in the run's folder: its checkers, and what its commands have left in `RUN_SCRATCH`. The copies
//! have no secrets.

use std::{fs, path::Path};

use reports::WorkloadMeta;
use runner::store::RunDir;

use super::adapter_copy::copy_file;

/// The folder with the copy of `RUN_SCRATCH`.
pub const SCRATCH: &str = "scratch";
/// The number of bytes that are kept of it.
const ROOM: u64 = 256 << 20;

/// Copies the checkers of these workloads. Returns a message for each that was not copied.
pub fn checkers(dir: &RunDir, workloads: &[WorkloadMeta]) -> Vec<String> {
    let copy = |workload: &WorkloadMeta| {
        let program = Path::new(workload.checker.as_deref()?);
        let to = analysis::checker::copy(dir.path(), &workload.name, program);
        Some(left_out(program, &copy_file(program, &to).err()?))
    };
    workloads.iter().filter_map(copy).collect()
}

/// Copies the folder of a run's commands. Returns a message for each file that was not copied.
pub fn scratch(dir: &RunDir, from: &Path) -> Vec<String> {
    let (mut folders, mut room, mut missing) = (vec![from.to_owned()], ROOM, Vec::new());
    while let Some(folder) = folders.pop() {
        let entries = fs::read_dir(&folder);
        missing.extend(entries.as_ref().err().map(|e| left_out(&folder, e)));
        for path in entries.into_iter().flatten().flatten().map(|it| it.path()) {
            let name = path.strip_prefix(from).unwrap_or(&path);
            let mut keep = || -> Result<(), Box<dyn std::error::Error>> {
                let about = path.symlink_metadata()?;
                if about.is_dir() {
                    folders.push(path.clone());
                    return Ok(());
                }
                if !about.is_file() {
                    return Err("it is no plain file".into());
                }
                let full = || format!("a run keeps at most {} MB of RUN_SCRATCH", ROOM >> 20);
                room = room.checked_sub(about.len()).ok_or_else(full)?;
                copy_file(&path, &dir.path().join(SCRATCH).join(name))
            };
            let shown = Path::new("$RUN_SCRATCH").join(name);
            missing.extend(keep().err().map(|why| left_out(&shown, &why)));
        }
    }
    missing
}

fn left_out(path: &Path, why: &dyn std::fmt::Display) -> String {
    let path = reports::escape::inert(&path.display().to_string(), 300);
    format!("did not keep a copy of {path}: {why}")
}
