//! Keeps the data directories that a power failure has damaged, beside the bug report of their run.

use std::path::Path;

use control::Cluster;
use nemesis::{Disks, Kind};
use reports::Report;
use runner::store::RunDir;

use crate::config::Config;

/// The largest number of bytes of files in one archive, before compression.
pub(crate) const MOST: u64 = 256 << 20;
/// The largest number of nodes whose data is kept.
const NODES: usize = 3;
/// The file that describes the crash, if the data directories of a run are those of a crash state.
pub(crate) const CRASH: &str = "crash.json";
const PREFIX: &str = "data-";
const SUFFIX: &str = ".tar.zst";

/// Returns how much is copied right after each power failure. That takes time, so only a script does it, such as that of a repeated
/// run. Other runs keep the directories as they are in the end.
pub(crate) fn kept_each_time(config: &Config) -> u64 {
    config.schedule.script().map_or(0, |_| MOST)
}

/// Fetches the data of the nodes that lost power before the first finding, if there is one. The finding's own node comes first.
pub(crate) fn collect(
    disks: &Disks,
    cluster: &Cluster,
    report: &Report,
    dir: &RunDir,
) -> Result<(), String> {
    let Some(finding) = report.findings.first().map(|view| &view.finding) else {
        return Ok(());
    };
    let faults = report.faults.iter().rev().map(|fault| &fault.span);
    let failures = faults.filter(|it| {
        it.kind == Kind::LoseUnsynced.word() && it.injected.is_some() && it.began <= finding.until
    });
    let mut nodes = Vec::new();
    for node in failures.flat_map(|it| &it.nodes) {
        nodes.extend(Some(node).filter(|node| !nodes.contains(node)));
    }
    nodes.sort_by_key(|node| !checkers::health::names(&finding.title, node));
    for node in nodes.into_iter().take(NODES) {
        for (archive, number) in disks.remains(node, MOST)?.iter().zip(1..) {
            let to = dir.file(&name(node, number));
            let to = to.map_err(|e| e.to_string())?;
            let copy = tempfile::NamedTempFile::new_in(dir.path()).map_err(|e| e.to_string())?;
            let fetched = cluster
                .remote(node)
                .download(archive, copy.path(), u64::MAX);
            fetched.map_err(|e| e.to_string())?;
            std::fs::read(copy.path())
                .and_then(|tar| compress(tar, &to))
                .map_err(|e| format!("{}: {e}", to.display()))?;
        }
    }
    Ok(())
}

/// Returns the name of the archive of a node's data directory. They are numbered from 1.
pub(crate) fn name(node: &str, number: u32) -> String {
    match number {
        1 => format!("{PREFIX}{node}{SUFFIX}"),
        _ => format!("{PREFIX}{node}-{number}{SUFFIX}"),
    }
}

/// Writes an archive, compressed and without secrets.
pub(crate) fn compress(mut tar: Vec<u8>, to: &Path) -> std::io::Result<()> {
    files::secrets::overwrite(&mut tar);
    files::write(to, |out| zstd::stream::copy_encode(&tar[..], out, 1))
}

/// Returns the names of the archives in a run's folder.
pub(crate) fn names(dir: &Path) -> Vec<String> {
    let mut names = super::logs::entries(dir);
    names.retain(|name| name.starts_with(PREFIX) && name.ends_with(SUFFIX));
    names
}
