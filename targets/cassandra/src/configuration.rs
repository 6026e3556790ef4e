//! Creates the configuration file of a Cassandra server, `cassandra.yaml`.

use std::collections::BTreeMap;

use control::Node;

use crate::{CommitlogSync, Options, PORT};

/// The port at which servers talk to each other.
const BETWEEN: u16 = 7000;
/// The number of seed servers. A new server asks a seed server for the list of the other servers.
const SEEDS: usize = 2;

/// The settings that are the same on all nodes. For each call, a server prefers its own replica, and then the others in the order
/// of their tokens. It ignores how fast the others answered recently (no dynamic snitch). A server's timeouts are shorter than
/// the client's. The limits for memory and threads suit small machines.
const SHARED: &str = "\
cluster_name: schism
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
endpoint_snitch: GossipingPropertyFileSnitch
dynamic_snitch: false
auto_bootstrap: false
auto_snapshot: false
commitlog_segment_size: 8MiB
read_request_timeout: 2s
range_request_timeout: 2s
write_request_timeout: 2s
counter_write_request_timeout: 2s
cas_contention_timeout: 1s
concurrent_reads: 8
concurrent_writes: 8
concurrent_counter_writes: 4
memtable_heap_space: 32MiB
memtable_offheap_space: 32MiB
file_cache_enabled: false
networking_cache_size: 16MiB
key_cache_size: 4MiB
counter_cache_size: 0MiB
";

/// Returns the configuration of the server on a node. The server keeps its data in `data`.
pub(crate) fn text(node: &Node, all: &[Node], options: &Options, data: &str) -> String {
    let address = &node.address;
    let seeds: Vec<String> = all.iter().take(SEEDS).map(seed).collect();
    let seeds = seeds.join(",");
    let at = all.iter().position(|other| other == node).unwrap_or(0);
    let sync = match options.commitlog_sync {
        CommitlogSync::Batch => "batch",
        CommitlogSync::Periodic => "periodic\ncommitlog_sync_period: 10s",
    };
    let mut text = format!(
        "{SHARED}listen_address: \"{address}\"\nrpc_address: \"{address}\"\nstorage_port: {BETWEEN}\nnative_transport_port: {PORT}\n\
         seed_provider:\n  - class_name: org.apache.cassandra.locator.SimpleSeedProvider\n    parameters:\n      - seeds: \"{seeds}\"\n\
         num_tokens: 1\ninitial_token: {}\ncommitlog_sync: {sync}\npaxos_variant: {}\ndata_file_directories:\n  - {data}/data\n",
        token(at, all.len()),
        options.paxos_variant.name()
    );
    for directory in ["commitlog", "saved_caches", "hints", "cdc_raw"] {
        text.push_str(&format!("{directory}_directory: {data}/{directory}\n"));
    }
    text
}

/// Returns a configuration in which the user's settings replace those of the same names. Their values are YAML. Cassandra reads a
/// name with dots as a nested setting.
pub(crate) fn overridden(text: &str, settings: &BTreeMap<String, String>) -> String {
    let mut is_kept = true;
    let kept = text.split_inclusive('\n').filter(|line| {
        // An indented line belongs to the setting before it.
        if let Some((name, _)) = line.split_once(':').filter(|_| !line.starts_with(' ')) {
            is_kept = !settings.contains_key(name);
        }
        is_kept
    });
    let mut text = String::from_iter(kept);
    text.extend(
        settings
            .iter()
            .map(|(name, value)| format!("{name}: {value}\n")),
    );
    text
}

fn seed(node: &Node) -> String {
    kit::host_port(&node.address, BETWEEN)
}

/// Returns the token of a node, chosen so that all nodes own equal parts of the token ring. With fixed tokens, no node has
/// to wait until others have chosen theirs.
fn token(at: usize, nodes: usize) -> i64 {
    let part = u64::MAX / nodes as u64;
    i64::MIN.wrapping_add_unsigned(part * at as u64 + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_have_equal_parts_of_the_ring() {
        let tokens = [0, 1, 2].map(|at| token(at, 3));
        let third = u64::MAX / 3;
        assert_eq!(tokens[0], i64::MIN + 1);
        assert_eq!(tokens[1].abs_diff(tokens[0]), third);
        assert_eq!(tokens[2].abs_diff(tokens[1]), third);
    }

    #[test]
    fn a_setting_replaces_all_lines_of_its_namesake() {
        let settings = BTreeMap::from([("b".to_owned(), "[9]".to_owned())]);
        assert_eq!(
            overridden("a: 1\nb:\n  - c: 2\nc: 3\n", &settings),
            "a: 1\nc: 3\nb: [9]\n"
        );
    }

    #[test]
    fn the_configuration_has_the_address_the_seeds_and_the_defaults() {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let all: Vec<Node> = (1..=3).map(node).collect();
        let text = text(&all[2], &all, &Options::default(), "/data");
        for line in [
            "listen_address: \"10.77.0.3\"",
            "      - seeds: \"10.77.0.1:7000,10.77.0.2:7000\"",
            "commitlog_sync: batch",
            "paxos_variant: v2",
            "hints_directory: /data/hints",
        ] {
            assert!(text.lines().any(|said| said == line), "{line}\n{text}");
        }
    }
}
