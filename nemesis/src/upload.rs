//! Copies the schism executable to the nodes, because some faults run it there. A node that already has exactly the same file
//! gets no copy. There are two such cases: a node on this machine sees the executable at its original path, and a node of a lab
//! (a cluster of namespaces on this machine) sees it at the path [`LAB`]. All other nodes get a copy in `/var/tmp`, for this run
//! only. schism never runs any other file that it finds on a node, even one at the same path as this executable, because that
//! file may be another program or version.
//!
//! The program travels once for each version: a node keeps the latest in [`CACHE`], where only root can write, under the hash of its
//! contents. The copy of a run is a link to that file, so another version can replace it at any time.
//!
//! The copy is removed when the run ends, for whatever reason. If schism dies, a *timer* on the node removes the copy. A timer
//! is a dead man's switch that runs cleanup commands. At first the copy has a separate timer, which is armed before the copy is made.
//! Later, the run's own timer on the node takes over. That timer removes the copy only after it has undone all faults, because
//! the undo commands (*undos*) may need the copy. The command that removes the copy is also recorded in the undo log (the run's
//! journal of undos), so that `schism heal` can run it.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    os::unix::fs::MetadataExt,
    path::Path,
    sync::{
        OnceLock,
        atomic::{AtomicU32, Ordering},
    },
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use control::{Cluster, Command, Local, Node, Parcel, Remote, RemoteExt};
use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};

use crate::{DeadMan, UndoLog, UndoLogError, inject::at_once, unfit::Unfit};

/// The path of this program on the nodes of a lab. `harness/lab/src/root.rs` must use the same value.
const LAB: &str = "/usr/lib/schism/schism";
/// The time limit for a command that runs, checks or removes the copy. The upload itself has a separate limit.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout of a copy's separate timer: how long the node keeps the copy if schism dies before the run's own timer takes over.
const LEASE: Duration = Duration::from_secs(30);
/// The folder in which a node keeps the program between runs.
const CACHE: &str = "/var/cache/schism";
/// Makes room for the file `$1`: removes other versions, and parts whose upload has died. Exits with 0 if the file is there with
/// the size `$2`, and with 1 if it can be sent.
const CHECK_SPACE_SCRIPT: &str = r#"
mkdir -p -m 755 "${1%/*}" && [ -w "${1%/*}" ] || exit 2
for old in "${1%/*}"/helper-*; do
    case $old in "$1") ;; *.schism-*) [ -d "/proc/${old##*-}" ] || rm -f "$old" ;; *) rm -f "$old" ;; esac
done
[ -f "$1" ] && [ "$(stat -c %s "$1")" = "$2" ]"#;
/// Makes `$2` a copy of `$1` that survives a power failure.
const LINK: &str = r#"
ln -f "$1" "$2" 2>/dev/null || cp "$1" "$2" || { rm -f "$2"; exit 1; }
sync "$2" "${2%/*}" 2>/dev/null || sync"#;
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

/// The files that were copied to nodes. They are removed when this value is dropped.
#[derive(Default)]
pub struct Uploads {
    files: Mutex<Vec<Copy>>,
    /// The nodes that cannot run the program. The upload to these nodes is not retried for later faults.
    unfit: Mutex<BTreeMap<String, Unfit>>,
}

/// This program, which is read when the first node needs it.
pub(crate) struct Program<'a> {
    exe: &'a Path,
    /// The contents, and their path in the cache of a node.
    read: OnceLock<Result<(Parcel, String), String>>,
}

impl<'a> Program<'a> {
    pub(crate) fn at(exe: &'a Path) -> Self {
        Self {
            exe,
            read: OnceLock::new(),
        }
    }

    /// Puts the program at `path` on a node. Calls `guard` just before that file is made.
    fn copy(
        &self,
        remote: &dyn Remote,
        path: &str,
        guard: impl FnOnce() -> Result<(), String>,
    ) -> Result<(), String> {
        let read = || {
            let bytes = fs::read(self.exe).map_err(|e| format!("{}: {e}", self.exe.display()))?;
            let hash = Sha256::digest(&bytes);
            let hash = String::from_iter(hash[..16].iter().map(|byte| format!("{byte:02x}")));
            Ok((Parcel::new(bytes), format!("{CACHE}/helper-{hash}")))
        };
        let (parcel, cached) = self
            .read
            .get_or_init(read)
            .as_ref()
            .map_err(String::clone)?;
        let said = |error: control::Error| error.to_string();
        let room = Command::script(
            CHECK_SPACE_SCRIPT,
            [cached.clone(), parcel.contents().len().to_string()],
        );
        match remote.exec(&room.root().idempotent()).map_err(said)?.status {
            0 => {}
            1 => remote.deliver(parcel, cached, 0o755).map_err(said)?,
            _ => return guard().and_then(|()| remote.deliver(parcel, path, 0o755).map_err(said)),
        }
        guard()?;
        let link = Command::script(LINK, [cached, path]).root().idempotent();
        remote.run(&link).map(drop).map_err(said)
    }
}

/// A copy on a node.
struct Copy {
    cluster: Cluster,
    node: String,
    path: String,
    /// The timer that removes the copy if schism dies before the run has its own timers.
    timer: DeadMan,
}

impl Uploads {
    /// Makes the run's timers responsible for removing the copies, and stops the separate timers. Call this before the run's
    /// timers get any undo that needs the program.
    pub fn guard(&self, deadman: &DeadMan) -> Result<(), String> {
        if deadman.is_none() {
            return Ok(());
        }
        let files = self.files.lock();
        let each = at_once(&files, |copy| {
            // The removal runs as root, and so do the undos that need the copy. All root commands on a node share one timer,
            // which can therefore run the undos first and the removal last.
            deadman.arm_last(&copy.node, &remove(&copy.path))?;
            copy.timer.stop(&BTreeSet::new());
            Ok(())
        });
        each.into_iter().collect()
    }

    /// Records the removals in the undo log, for `heal`. Call this after recording all other entries that last for the whole run,
    /// because `heal` follows the order of these entries and must remove the copies last.
    pub(crate) fn note(&self, undo_log: &UndoLog, deadman: &DeadMan) -> Result<(), UndoLogError> {
        let files = self.files.lock();
        files.iter().try_for_each(|copy| {
            undo_log.program(&copy.node, &copy.path)?;
            let remove = remove(&copy.path);
            let stop = deadman.stop_command(&copy.node, &remove);
            (stop.iter().chain([&remove])).try_for_each(|it| undo_log.timer(&copy.node, it))
        })
    }

    /// Prevents this value from removing the copies from the nodes in `owing`. These nodes have pending undos, which need the
    /// copies. The node's timer or `schism heal` will later run the undos and then remove the copies.
    pub(crate) fn leave(&self, owing: &BTreeSet<String>) {
        let mut files = self.files.lock();
        files.retain(|copy| !owing.contains(&copy.node));
    }
}

impl Drop for Uploads {
    fn drop(&mut self) {
        let files = self.files.get_mut();
        at_once(files, |copy| {
            // If this fails, only a file in /var/tmp remains, and the undo log has its path.
            let _ = copy.cluster.remote(&copy.node).exec(&remove(&copy.path));
            copy.timer.stop(&BTreeSet::new());
        });
    }
}

/// Returns a path at which a node can run this program, or the reason why it cannot.
pub(crate) fn place(
    cluster: &Cluster,
    node: &Node,
    program: &Program<'_>,
    uploads: &Uploads,
) -> Result<String, Unfit> {
    let unfit = || uploads.unfit.lock();
    if let Some(why) = unfit().get(&node.name) {
        return Err(why.clone());
    }
    find_or_copy(cluster, node, program, uploads).inspect_err(|why| {
        unfit().insert(node.name.clone(), why.clone());
    })
}

fn find_or_copy(
    cluster: &Cluster,
    node: &Node,
    program: &Program<'_>,
    uploads: &Uploads,
) -> Result<String, Unfit> {
    let remote = &**cluster.remote(&node.name);
    let here = program.exe.to_string_lossy();
    if let Some(identity) = identity(program.exe) {
        for path in [&*here, LAB] {
            if is(remote, path, &identity) && runs(remote, path).is_ok() {
                return Ok(path.to_owned());
            }
        }
    }
    same_architecture(remote)?;
    let path = format!("/var/tmp/schism-helper-{}", unique());
    let guard = || {
        let name = path.rsplit('/').next().unwrap_or_default();
        let timer = DeadMan::new(cluster.clone(), name, LEASE);
        timer.arm_last(&node.name, &remove(&path))?;
        let mut files = uploads.files.lock();
        files.push(Copy {
            cluster: cluster.clone(),
            node: node.name.clone(),
            path: path.clone(),
            timer,
        });
        Ok(())
    };
    program.copy(remote, &path, guard).map_err(Unfit::Other)?;
    runs(remote, &path).map(|()| path)
}

/// Refuses a node that reports a different CPU architecture than this machine.
fn same_architecture(remote: &dyn Remote) -> Result<(), Unfit> {
    let ask = Command::new(["uname", "-m"])
        .idempotent()
        .deadline(COMMAND_TIMEOUT);
    let name = |remote: &dyn Remote| remote.run(&ask).ok().map(|said| said.text());
    match (name(&Local::new(remote.node().clone())), name(remote)) {
        (Some(ours), Some(theirs)) if ours != theirs && !theirs.is_empty() => {
            Err(Unfit::Architecture { ours, theirs })
        }
        _ => Ok(()),
    }
}

/// Copies this program to the path that the undos expect. Only `schism heal` needs this function. The node's own timer may
/// already have run the undos and removed the copy. `schism heal` still runs the undo log's undos, so it must put the copy back.
pub(crate) fn restore(remote: &dyn Remote, path: &str) -> Result<(), String> {
    if runs(remote, path).is_ok() {
        return Ok(());
    }
    Program::at(Path::new("/proc/self/exe")).copy(remote, path, || Ok(()))
}

/// Returns a name that no other run has, on any machine. The name must be unique because runs may share nodes.
fn unique() -> String {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    format!(
        "{}-{}-{:x}",
        std::process::id(),
        COUNT.fetch_add(1, Ordering::Relaxed),
        since.map_or(0, |since| since.as_nanos())
    )
}

/// Returns a string that identifies a file on this kernel, and changes whenever the file changes. On a node with exactly the same
/// file, [`is`] computes the same string.
fn identity(exe: &Path) -> Option<String> {
    let file = fs::metadata(exe).ok()?;
    let boot = fs::read_to_string(BOOT_ID).ok()?;
    Some(format!(
        "{}\n{} {} {} {}.{:09} {}.{:09}",
        boot.trim(),
        file.dev(),
        file.ino(),
        file.size(),
        file.mtime(),
        file.mtime_nsec(),
        file.ctime(),
        file.ctime_nsec()
    ))
}

/// Returns whether the file at `path` on a node has the given `identity`.
fn is(remote: &dyn Remote, path: &str, identity: &str) -> bool {
    let look = Command::script(
        r#"cat "$2" && stat -L -c '%d %i %s %.9Y %.9Z' "$1""#,
        [path, BOOT_ID],
    );
    let said = remote.exec(&look.idempotent().deadline(COMMAND_TIMEOUT));
    said.is_ok_and(|output| output.success() && output.text() == identity)
}

fn runs(remote: &dyn Remote, path: &str) -> Result<(), Unfit> {
    let ping = Command::new([path, "node", "ping"])
        .idempotent()
        .deadline(COMMAND_TIMEOUT);
    let output = remote
        .exec(&ping)
        .map_err(|e| Unfit::Other(e.to_string()))?;
    match output.success() && output.text() == "pong" {
        true => Ok(()),
        false => Err(match output.complaint().as_str() {
            "" => Unfit::Other(format!("{path} ended with status {}", output.status)),
            said => Unfit::of_start(&said.replace(path, "schism")),
        }),
    }
}

/// Returns the command that removes a copy. The command runs as root, because root owns the copy and `/var/tmp` is sticky.
fn remove(path: &str) -> Command {
    Command::new(["rm", "-f", path])
        .root()
        .idempotent()
        .deadline(COMMAND_TIMEOUT)
}
