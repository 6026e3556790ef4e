//! Gives each process that a run starts a file for its own assertions. Antithesis's SDKs write them to the file that [`VARIABLE`] names.
//! Most releases of the SDKs empty that file first, so every start gets a new one.

use std::{
    fs, io,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    sync::atomic::{AtomicU64, Ordering},
};

use parking_lot::Mutex;
use tempfile::TempDir;

use crate::Command;

/// The variable that names the file.
pub const VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";
/// The folder of the files on a node. It outlasts a reboot, no fault touches it, and the programs of images see it. Daemons get the
/// variable only while it exists. `daemon/start.sh` has the same path.
pub const FOLDER: &str = "/var/lib/schism-assertions.d";

/// The folder of [`Clients`], while there is one.
static OF_CLIENTS: Mutex<Option<PathBuf>> = Mutex::new(None);

/// Returns the command that gives a node an empty [`FOLDER`]. A server may run as any user, so everybody can write to its file, but
/// nobody can list the names. Nodes that share a host run the command at the same time.
pub fn create() -> Command {
    let script = r#"mkdir -p -m 711 "$1" && rm -rf "$1"/*"#;
    Command::script(script, [FOLDER]).root().idempotent()
}

/// Returns the command that removes that folder.
pub fn remove() -> Command {
    Command::new(["rm", "-rf", FOLDER]).root().idempotent()
}

/// Creates the file for a start of the daemon with this pid file, as `daemon/start.sh` does. Returns `None` if there is no [`FOLDER`].
pub fn of_daemon(pid_file: &str) -> io::Result<Option<PathBuf>> {
    let Ok(entries) = fs::read_dir(FOLDER) else {
        return Ok(None);
    };
    let name = format!("{}.", pid_file.rsplit('/').next().unwrap_or_default());
    for old in entries.flatten() {
        if old.file_name().to_string_lossy().starts_with(&name) && old.metadata()?.len() == 0 {
            fs::remove_file(old.path())?;
        }
    }
    let mut builder = tempfile::Builder::new();
    let (file, path) = builder.prefix(&name).tempfile_in(FOLDER)?.keep()?;
    file.set_permissions(fs::Permissions::from_mode(0o666))?;
    Ok(Some(path))
}

/// Returns a new path in a folder, for a program of the same user. Only a program that has assertions creates the file.
pub fn new_file(folder: &Path) -> io::Result<PathBuf> {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    fs::create_dir_all(folder)?;
    let count = COUNT.fetch_add(1, Ordering::Relaxed);
    let since = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
    Ok(folder.join(format!("{}-{count}.jsonl", since.as_nanos())))
}

/// Returns whether a line of a program's standard output is the one in which an SDK names its file.
pub fn is_greeting(line: &[u8]) -> bool {
    line.starts_with(b"Assertion output will be sent to: ")
}

/// The folder for the assertions of the clients' programs on this machine. A process makes one run at a time, so it has one such folder.
#[derive(Debug)]
pub struct Clients {
    _folder: TempDir,
}

impl Clients {
    /// Creates the folder. It is removed when the result is dropped.
    pub fn open() -> io::Result<Self> {
        let folder = tempfile::tempdir()?;
        *OF_CLIENTS.lock() = Some(std::path::absolute(folder.path())?);
        Ok(Self { _folder: folder })
    }

    /// Returns the folder of the programs that call a node, or of those that call no particular one.
    pub fn folder(node: Option<&str>) -> Option<PathBuf> {
        let name = node.map_or("any".to_owned(), |node| format!("of-{node}"));
        OF_CLIENTS.lock().as_ref().map(|it| it.join(name))
    }

    /// Returns the variable for one start of such a program. There is none outside a run.
    pub fn variable(node: Option<&str>) -> io::Result<Option<(&'static str, PathBuf)>> {
        let file = Self::folder(node).map(|it| new_file(&it)).transpose()?;
        Ok(file.map(|file| (VARIABLE, file)))
    }
}

impl Drop for Clients {
    fn drop(&mut self) {
        *OF_CLIENTS.lock() = None;
    }
}
