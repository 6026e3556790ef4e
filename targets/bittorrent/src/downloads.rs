//! Makes a BitTorrent node download all published files. This module acts like a user of Transmission: it adds new torrents,
//! starts stopped ones, and re-adds a torrent that finds no peers.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::{Duration, Instant},
};

use kit::Node;

use crate::{
    connection::{Link, Torrent},
    errors::RpcError,
    file::File,
    swarm::Swarm,
};

/// The pause between adding one torrent to a node and adding the next. Transmission 3 looks for new peers twice a second, and
/// connects to them for all torrents at once. But a peer accepts only one new connection from the same address at a time, and
/// refuses the others (peer-mgr.c, bandwidthPulse and tr_peerMgrAddIncoming). With this pause, new torrents connect one by one.
const PAUSE: Duration = Duration::from_millis(600);
/// The minimum time between adding a torrent and adding it again, which is necessary if the torrent lacks peers. After a failed
/// connection, Transmission 3 waits at least 15 minutes before it tries the same peer again (peer-mgr.c,
/// getReconnectIntervalSecs). Only re-adding the torrent ends this wait.
const PATIENCE: Duration = Duration::from_secs(8);

/// The state of the downloads of a node.
#[derive(Debug, Default)]
struct Downloads {
    /// The time at which each torrent was last added, by its hash.
    added: BTreeMap<String, Instant>,
}

/// Where a node can get a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    /// From other nodes.
    Others,
    /// From nowhere: the node published the file itself, and no other node has all of it. The node's Transmission daemon may
    /// have forgotten that it has the file. It would find the file on its disk if the torrent were re-added. But a real user would
    /// not know this trick, so schism does not re-add the torrent.
    Nobody,
}

/// What to do for a node.
#[derive(Debug, Default, PartialEq, Eq)]
struct Steps {
    /// The hashes of the torrents that must be started. A daemon that was killed may come back with stopped torrents.
    start: Vec<String>,
    /// A torrent that the node lacks.
    add: Option<Arc<File>>,
    /// A torrent that must be removed and added again.
    renew: Option<Arc<File>>,
}

/// Makes a node download all published files, until the run has ended.
pub(crate) async fn tend(swarm: Weak<Swarm>, node: Node) {
    let (mut downloads, mut link) = (Downloads::default(), None);
    while let Some(swarm) = swarm.upgrade() {
        // A daemon that does not answer is asked again later.
        match &mut link {
            Some(link) => drop(downloads.go_on(&swarm, &node, link).await),
            none => *none = swarm.access.open(&node).await.ok(),
        }
        drop(swarm);
        tokio::time::sleep(PAUSE).await;
    }
}

impl Downloads {
    /// Checks the torrents of a node once, and starts, adds or re-adds torrents as needed.
    async fn go_on(&mut self, swarm: &Swarm, node: &Node, link: &mut Link) -> Result<(), RpcError> {
        let torrents = link.torrents().await?;
        let whole = torrents.iter().filter(|(_, torrent)| torrent.is_whole());
        swarm.note(node, whole.map(|(hash, _)| hash.clone()).collect());
        let files = swarm.files().into_iter();
        let files: Vec<_> = files
            .map(|file| (swarm.source(&file, node), file))
            .collect();
        let steps = self.next(&files, &torrents, Instant::now());
        if !steps.start.is_empty() {
            link.start(&steps.start).await?;
        }
        if let Some(file) = &steps.renew {
            link.remove(file).await?;
        }
        if let Some(file) = steps.add.or(steps.renew) {
            link.add(&file).await?;
        }
        Ok(())
    }

    /// Decides the next steps for a node that has `torrents`, and records when a torrent is added. `files` pairs each published
    /// file with its source for this node.
    fn next(
        &mut self,
        files: &[(Source, Arc<File>)],
        torrents: &BTreeMap<String, Torrent>,
        now: Instant,
    ) -> Steps {
        let stopped = torrents.iter().filter(|(_, torrent)| torrent.is_stopped());
        let mut steps = Steps {
            start: stopped.map(|(hash, _)| hash.clone()).collect(),
            ..Steps::default()
        };
        let added = |file: &File| self.added.get(&file.hash).copied();
        let is_due = |file: &File| added(file).is_none_or(|added| now >= added + PATIENCE);
        let due = || files.iter().filter(|(_, file)| is_due(file));
        let lacking = due().find(|(_, file)| !torrents.contains_key(&file.hash));
        steps.add = lacking.map(|(_, file)| Arc::clone(file));
        if steps.add.is_none() {
            let is_starved =
                |file: &File| torrents.get(&file.hash).is_some_and(Torrent::is_starved);
            let starved =
                due().filter(|(source, file)| *source == Source::Others && is_starved(file));
            let longest = starved.min_by_key(|(_, file)| added(file));
            steps.renew = longest.map(|(_, file)| Arc::clone(file));
        }
        if let Some(file) = steps.add.as_ref().or(steps.renew.as_ref()) {
            self.added.insert(file.hash.clone(), now);
        }
        steps
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    type Known = (Source, Arc<File>);

    fn file(number: i64) -> Known {
        let (file, _) = File::new("n1", vec![number], "http://127.0.0.1/peers");
        (Source::Others, Arc::new(file))
    }

    fn torrents(all: &[(&Known, i64, u64, u64)]) -> BTreeMap<String, Torrent> {
        let torrent = |((_, file), status, left, available): &(&Known, i64, u64, u64)| {
            let fields = json!({
                "hashString": file.hash, "status": status, "leftUntilDone": left, "desiredAvailable": available,
            });
            (file.hash.clone(), serde_json::from_value(fields).unwrap())
        };
        all.iter().map(torrent).collect()
    }

    #[test]
    fn lacking_torrents_are_added_one_after_another() {
        let files = [file(1), file(2)];
        let (mut downloads, now) = (Downloads::default(), Instant::now());
        let mut next = |has: &[_]| downloads.next(&files, &torrents(has), now);
        assert_eq!(next(&[]).add, Some(files[0].1.clone()));
        assert_eq!(next(&[]).add, Some(files[1].1.clone()));
        assert_eq!(next(&[]), Steps::default());
        let whole = [(&files[0], 6, 0, 0), (&files[1], 6, 0, 0)];
        assert_eq!(next(&whole), Steps::default());
        let lost = downloads.next(&files, &torrents(&whole[1..]), now + PATIENCE);
        assert_eq!(lost.add, Some(files[0].1.clone()));
    }

    #[test]
    fn a_torrent_without_peers_is_re_added_if_other_nodes_can_supply_the_file() {
        let files = [file(1), file(2)];
        let starved = torrents(&[(&files[0], 4, 100, 0), (&files[1], 4, 100, 100)]);
        let now = Instant::now();
        let mut downloads = Downloads::default();
        for (after, renewed) in [(0, true), (1, false), (8, true)] {
            let now = now + Duration::from_secs(after);
            let next = downloads.next(&files, &starved, now);
            assert_eq!(next.renew, renewed.then(|| files[0].1.clone()));
        }
        let forgotten = files.map(|(_, file)| (Source::Nobody, file));
        let next = Downloads::default().next(&forgotten, &starved, now);
        assert_eq!(next, Steps::default());
    }

    #[test]
    fn stopped_torrents_are_started() {
        let files = [file(1)];
        let next =
            Downloads::default().next(&files, &torrents(&[(&files[0], 0, 0, 0)]), Instant::now());
        assert_eq!(next.start, [files[0].1.hash.clone()]);
        assert_eq!((next.add, next.renew), (None, None));
    }
}
