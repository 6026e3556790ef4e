//! Lists the files that the servers have changed since the workload began. [`Data`] concludes from them whether disk faults reach the data.

use std::{collections::BTreeSet, path::Path};

use analysis::{
    health::{Changed, Data, Entry},
    record::Record,
};
use config::data_directories::OF_DISKS;
use control::{Cluster, Command, Daemon, Error, Node, Remote, RemoteExt as _, System};

use super::monitor::NodeMonitor;

/// The file in a server's home that is as old as the workload.
const MARK: &str = ".schism-workload";
/// The folder of a lab's node that has the upper folders of its overlays.
const LAB: &str = "/usr/lib/schism/";

fn server(system: &dyn System, node: &Node) -> Option<(Daemon, Vec<String>)> {
    Some((
        system.processes()?.as_daemon(node)?,
        system.data_files()?.directories(node),
    ))
}

/// Notes on each node that the workload begins.
pub(super) fn begin(cluster: &Cluster, system: &dyn System) -> Result<(), Error> {
    cluster.on_all(cluster.nodes(), |node, remote| {
        server(system, node).map_or(Ok(()), |(daemon, _)| {
            let touch = Command::new(["touch", &format!("{}/{MARK}", daemon.directory)]);
            remote.run(&touch.root().idempotent()).map(drop)
        })
    })
}

/// Records where the data is, if a disk was struck.
pub(super) fn after_faults(monitor: &NodeMonitor, nodes: config::NodeCapabilities) {
    let is_spared = Record::read(monitor.dir.path()).is_ok_and(|record| {
        let mut verified = record.faults.iter().filter(|it| it.took_effect());
        verified.all(|fault| OF_DISKS.iter().all(|kind| kind.word() != fault.kind))
    });
    if !is_spared {
        record(monitor, data_nodes(&monitor.cluster, nodes));
    }
}

/// Returns the nodes that may have the system's data. A role without clients may, but not the companions of a Compose file.
fn data_nodes(cluster: &Cluster, nodes: config::NodeCapabilities) -> &[Node] {
    match nodes.runs_images {
        true => cluster.members(),
        false => cluster.nodes(),
    }
}

/// Records and returns where the data of these nodes is. The servers should still run.
pub(super) fn record(monitor: &NodeMonitor, nodes: &[Node]) -> Data {
    let each = monitor.cluster.on_each(nodes, |node, remote| {
        Ok((node.name.clone(), changed(&*monitor.system, remote)?))
    });
    let data = match Result::<Vec<_>, _>::from_iter(each) {
        Ok(nodes) => Data::among(&nodes),
        Err(e) => Data::Unseen { why: e.to_string() },
    };
    monitor.record(&Entry::Data(data.clone()));
    data
}

fn changed(system: &dyn System, remote: &dyn Remote) -> Result<Vec<Changed>, Error> {
    let Some((
        Daemon {
            directory: home,
            log,
            ..
        },
        data,
    )) = server(system, remote.node())
    else {
        return Ok(Vec::new());
    };
    let words = [&[format!("{home}/{MARK}"), log][..], &data].concat();
    let list = Command::script(include_str!("changed.sh"), words);
    let text = remote.run(&list.root().idempotent())?.text();
    let all = |word: &'static str| text.lines().filter_map(move |it| it.strip_prefix(word));
    let disks = Vec::from_iter(all("disk|").chain(data.iter().map(String::as_str)));
    let (open, logs) = (
        BTreeSet::from_iter(all("open|")),
        system.log_files(remote.node()),
    );
    let file = |line: &str| {
        let [word, bytes, time, path] = Vec::from_iter(line.splitn(4, '|'))[..] else {
            return None;
        };
        let (path, mut file) = (as_seen(path).unwrap_or(path), Changed::default());
        (file.path, file.bytes, file.time) =
            (path.to_owned(), bytes.parse().ok()?, time.to_owned());
        (file.is_on_disk, file.is_open) = (word == "stored", open.contains(path));
        let is_ours = path.contains("/.schism")
            || !Path::new(path).starts_with(&home) && path.contains("/schism");
        let is_repeated =
            !file.is_on_disk && disks.iter().any(|it| Path::new(path).starts_with(it));
        (!is_ours && !is_repeated && !logs.contains(&file.path)).then_some(file)
    };
    Ok(text.lines().filter_map(file).collect())
}

/// Returns the path at which a server sees a file in the upper folder of an overlay.
fn as_seen(path: &str) -> Option<&str> {
    let within = path.strip_prefix(LAB)?;
    within
        .strip_prefix("changes")
        .or_else(|| Some(within.split_once("/upper")?.1))
        .or(Some(&path[LAB.len() - 1..]))
}
