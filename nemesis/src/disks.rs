//! Mounts schism's own filesystem (`schism node fuse`) over the data directories of the system under test. Faults can then inject
//! read and write errors in these directories. The mounts are made before the system starts, and only if a fault needs them.
//!
//! All mounts are removed when the run ends, however it ends. Before anything is mounted, the command that removes a node's mounts
//! is written to the undo log, which is the run's journal of undo commands. A timer on the node also gets the command, and runs it
//! if schism dies.

use std::{collections::BTreeMap, time::Duration};

use control::{Cluster, Command, DataFiles, Node, Processes, RemoteExt, System};
use serde::{Deserialize, Serialize};

use crate::{
    Capabilities, Faults, Kind, RunUndo, WatchedMoments,
    faults::on_node::{chain, line, same_login},
    inject::at_once,
};

/// Executes the shell script `$3`, but only if a run still has a filesystem mounted on one of the directories `$4`, `$5` and so on.
/// `$2` is the name of that run. `$1` is the path of schism on the node.
const IF_OWNED_SCRIPT: &str = r#"
helper=$1 run=$2 script=$3
shift 3
for dir in "$@"; do
  "$helper" node fuse mounted "$dir" --owner "$run" 2>/dev/null && exec /bin/sh -c "$script"
done
exit 0
"#;

/// The filesystem that decides what a power failure takes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Filesystem {
    /// schism's model of a disk.
    #[default]
    Simulated,
    /// ext4 in an image.
    Ext4,
    /// XFS in an image.
    Xfs,
}

impl Filesystem {
    /// The filesystems of the kernel.
    pub const REAL: &[Self] = &[Self::Ext4, Self::Xfs];

    /// Returns the word for a configuration.
    pub fn word(self) -> &'static str {
        match self {
            Self::Simulated => "simulated",
            Self::Ext4 => "ext4",
            Self::Xfs => "xfs",
        }
    }

    /// Returns the name for people.
    pub fn name(self) -> &'static str {
        match self {
            Self::Simulated => "the simulated disk",
            Self::Ext4 => "ext4",
            Self::Xfs => "XFS",
        }
    }
}

/// What is mounted over the data directories.
#[derive(Debug, Clone, Copy, Default)]
pub struct MountOptions {
    /// The filesystem.
    pub filesystem: Filesystem,
    /// The age at which the simulated disk keeps a write without a sync. The default is that of Linux.
    pub write_back: Option<Duration>,
    /// The largest number of bytes of a directory that are copied after each power failure, for [`Disks::remains`].
    pub keeps: u64,
}

impl MountOptions {
    /// Returns the options for `schism node fuse mount`. `is_watched` says whether moments or errors need the FUSE filesystem.
    fn options(&self, is_watched: bool) -> Vec<String> {
        let mut options = vec![format!("--keep={}", self.keeps)];
        options.extend(
            self.write_back
                .map(|age| format!("--age={}", age.as_millis())),
        );
        if self.filesystem != Filesystem::Simulated {
            options.push(format!("--real={}", self.filesystem.word()));
            options.extend((!is_watched).then(|| "--bare".to_owned()));
        }
        options
    }
}

/// The mounts of a run. [`Disks::unmount`] removes them.
pub struct Disks {
    cluster: Cluster,
    /// The node, its copy of schism, and the directory of each mount.
    mounts: Vec<[String; 3]>,
    /// The options with which they were mounted.
    options: Vec<String>,
}

impl Disks {
    /// Mounts the filesystems on every node if a fault of this run needs them, or if the run watches file operations. Call this
    /// before the system starts.
    pub fn mount_on(
        medium: &MountOptions,
        watched: &WatchedMoments,
        faults: &Faults,
        cluster: &Cluster,
        system: &dyn System,
        capabilities: &Capabilities,
        RunUndo {
            run,
            undo_log,
            deadman,
        }: RunUndo<'_>,
    ) -> Result<Self, String> {
        let mut disks = Self {
            cluster: cluster.clone(),
            mounts: Vec::new(),
            options: Vec::new(),
        };
        let has = |kind| faults.0.iter().any(|track| track.fault.kind() == kind);
        let is_watched = watched.files || has(Kind::Disk);
        if !is_watched && !faults.lose_unsynced_data() {
            return Ok(disks);
        }
        let (Some(data), Some(processes)) = (system.data_files(), system.processes()) else {
            return Err(format!(
                "disk faults need to know where {} keeps its data, and how to stop and start it",
                system.name()
            ));
        };
        for node in cluster.nodes() {
            let helper = capabilities.helper.get(&node.name);
            let helper = helper.ok_or_else(|| format!("schism has not been uploaded to {node}"))?;
            let release = release(helper, run, node, data, processes)?;
            deadman.arm_for_run(&node.name, "disks", &release, undo_log)?;
            for dir in data.directories(node) {
                disks.mounts.push([node.name.clone(), helper.clone(), dir]);
            }
        }
        disks.options = [medium.options(is_watched), vec![format!("--owner={run}")]].concat();
        match disks.each("mount", &disks.options) {
            Ok(()) => Ok(disks),
            Err(why) => {
                // If unmounting fails, the undo log still has the command that removes the mounts.
                let _ = disks.unmount();
                Err(why)
            }
        }
    }

    /// Returns the commands that mount the filesystems of each node again after a reboot, for [`Injector::mounting`](crate::Injector::mounting).
    pub fn after_boot(&self) -> BTreeMap<String, Vec<Command>> {
        let options = [&self.options[..], &["--again".to_owned()]].concat();
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for mount in &self.mounts {
            let own = all.entry(mount[0].clone()).or_default();
            own.push(request(mount, "mount", &options));
        }
        all
    }

    /// Makes all that the system has written so far durable, whether or not it has synced it.
    pub fn write_back(&self) -> Result<(), String> {
        self.each("write-back", &[])
    }

    /// Unmounts the filesystems. The system can keep using its open files until it exits, and the simulated disk loses none of its data.
    pub fn unmount(&self) -> Result<(), String> {
        self.each("unmount", &[])
    }

    /// Returns the path on a node of a tar archive for each of its directories, with at most `most` bytes of files. It has what the last
    /// power failure left if [`MountOptions::keeps`] is not zero, and else what is there now. Unmounting removes it.
    pub fn remains(&self, node: &str, most: u64) -> Result<Vec<String>, String> {
        let own = self.mounts.iter().filter(|mount| mount[0] == node);
        own.map(|mount| self.ask(mount, "remains", &[format!("--most={most}")]))
            .collect()
    }

    fn each(&self, verb: &str, options: &[String]) -> Result<(), String> {
        let each = at_once(self.cluster.nodes(), |node| {
            let mut own = self.mounts.iter().filter(|mount| mount[0] == node.name);
            own.try_for_each(|mount| self.ask(mount, verb, options).map(drop))
        });
        each.into_iter().collect()
    }

    fn ask(&self, mount: &[String; 3], verb: &str, options: &[String]) -> Result<String, String> {
        let done = (self.cluster.remote(&mount[0])).run(&request(mount, verb, options));
        done.map(|output| output.text()).map_err(|e| e.to_string())
    }
}

fn request([_, helper, dir]: &[String; 3], verb: &str, options: &[String]) -> Command {
    let mut command = Command::new([helper, "node", "fuse", verb, dir]);
    command.argv.extend_from_slice(options);
    command.root().idempotent()
}

/// Returns the command that a node runs by itself if schism has died. The command kills the system, unmounts the filesystems and
/// starts the system again, with all its data. It does nothing if the filesystems are already unmounted.
fn release(
    helper: &str,
    run: &str,
    node: &Node,
    data: &dyn DataFiles,
    processes: &dyn Processes,
) -> Result<Command, String> {
    let directories = data.directories(node);
    let unmounts: Vec<Command> = directories
        .iter()
        .map(|dir| {
            Command::new([helper, "node", "fuse", "unmount", dir])
                .root()
                .idempotent()
        })
        .collect();
    let (kill, start) = (processes.kill(node), processes.start(node));
    let mut steps = vec![&kill];
    steps.extend(&unmounts);
    steps.push(&start);
    let whole = chain(&steps).map_err(|skip| skip.0)?;
    let script = line(&whole).map_err(|skip| skip.0)?;
    let words = [helper.to_owned(), run.to_owned(), script];
    let command = Command::script(IF_OWNED_SCRIPT, words.into_iter().chain(directories));
    Ok(Command {
        root: same_login(&steps).map_err(|skip| skip.0)?,
        ..command.idempotent().deadline(whole.deadline)
    })
}
