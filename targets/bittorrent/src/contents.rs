//! Compares the content of downloaded files with what was published. This check does not rely on the hash check of
//! Transmission, the BitTorrent client under test.

use std::{collections::BTreeSet, sync::Arc};

use kit::Node;
use reqwest::header::HeaderValue;

use crate::{
    file::File,
    swarm::{Swarm, lock},
};

/// The files on a node that have been verified to have the right content.
#[derive(Debug, Default)]
pub(crate) struct Right {
    /// The session ID of the Transmission daemon when the files were verified. After the daemon restarts, the files may differ.
    daemon: Option<HeaderValue>,
    names: BTreeSet<String>,
}

impl Right {
    /// Returns the names of the files that were verified since this daemon started.
    fn of(&mut self, daemon: &HeaderValue) -> &mut BTreeSet<String> {
        if self.daemon.as_ref() != Some(daemon) {
            self.daemon = Some(daemon.clone());
            self.names.clear();
        }
        &mut self.names
    }
}

/// Returns those of `files` that have the right content on the node. A file is not read again if it was already verified since the
/// daemon last started.
pub(crate) async fn right(
    swarm: &Swarm,
    node: &Node,
    daemon: &HeaderValue,
    files: Vec<Arc<File>>,
) -> Result<Vec<Arc<File>>, String> {
    let known = &swarm.member(node).right;
    let names = files.iter().map(|file| file.name.clone());
    let mut names: Vec<String> = names.collect();
    names.retain(|name| !lock(known).of(daemon).contains(name));
    if !names.is_empty() {
        let sums = swarm.disks.sums(node, names.clone()).await?;
        let is_right = |file: &&Arc<File>| sums.get(&file.name) == Some(&file.sum);
        let (new, mut known) = (files.iter().filter(is_right), lock(known));
        known.of(daemon).extend(new.map(|file| file.name.clone()));
        for name in names.iter().filter(|name| !known.names.contains(*name)) {
            swarm.remark(format!(
                "{node}: the file {name} is not the one that was published, but Transmission reports it as complete"
            ));
        }
    }
    let mut known = lock(known);
    let known = known.of(daemon);
    let right = files.into_iter().filter(|file| known.contains(&file.name));
    Ok(right.collect())
}
