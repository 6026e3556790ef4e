//! Finds out whether a node that has failed had no space left. A disk that the run has filled without a fault is no reason to accuse the server.

use std::{path::Path, time::Duration};

use analysis::health::Entry;
use control::Command;

use super::monitor::NodeMonitor;

/// The number of free bytes below which a disk counts as full.
const FULL: u64 = 1 << 20;

/// Records each node on which the disk of the data or of a log is full.
pub(super) fn look(monitor: &NodeMonitor) {
    monitor
        .cluster
        .on_each(monitor.cluster.nodes(), |node, remote| {
            let logs = monitor.growing_logs(node);
            let folders = logs
                .iter()
                .filter_map(|it| Some(Path::new(it).parent()?.to_str()?.to_owned()));
            let data = monitor.system.data_files().map(|it| it.directories(node));
            let words = ["stat", "-f", "-c", "%a %S", "--"].map(str::to_owned);
            let ask = Command::new(
                words
                    .into_iter()
                    .chain(folders)
                    .chain(data.unwrap_or_default()),
            );
            let ask = Command {
                root: !monitor.is_local,
                ..ask.idempotent().deadline(Duration::from_secs(5))
            };
            if remote.exec(&ask)?.text().lines().any(is_full) {
                monitor.record(&Entry::DiskFull {
                    node: node.name.clone(),
                });
            }
            Ok(())
        });
}

/// Reads the number of free blocks and their size.
fn is_full(line: &str) -> bool {
    let numbers = line.split(' ').map(|it| it.parse::<u64>().ok());
    numbers
        .product::<Option<u64>>()
        .is_some_and(|free| free < FULL)
}
