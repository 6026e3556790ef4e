//! Helps tests to plan traffic-shaping faults, such as packet delay and loss, without a real network.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use control::Node;
use history::fault::FaultId;
use schism_nemesis::{Addresses, Capabilities, FaultSpec, Leaders, Method, Plan, Shaper, View};

use super::{
    Toy,
    world::{four, six},
};

/// Returns the capabilities of nodes that shape packets with `means`. Each node has an IPv4 and an IPv6 address.
pub fn shaping(nodes: usize, means: Method) -> Capabilities {
    let addresses = (1..=nodes).map(|i| {
        (
            four(i),
            vec![four(i).parse().unwrap(), six(i).parse().unwrap()],
        )
    });
    let addresses = Addresses::known(addresses.collect());
    let helper = (1..=nodes).map(|i| (format!("n{i}"), "/opt/schism".to_owned()));
    Capabilities {
        shaper: Some(Arc::new(Shaper::new(
            means,
            false,
            addresses,
            BTreeMap::new(),
        ))),
        helper: helper.collect(),
        ..Capabilities::default()
    }
}

/// Returns the plan of a fault, for a cluster that has no leader and no other active faults.
pub fn planned(
    spec: &FaultSpec,
    nodes: &[Node],
    capabilities: &Capabilities,
    fault: u32,
    seed: u64,
) -> Plan {
    let toys = tempfile::tempdir().unwrap();
    let view = View {
        fault: FaultId(fault),
        nodes,
        control_addresses: &[four(100), six(100)],
        client_port: &|_| 1,
        net: None,
        own_links: false,
        processes: None,
        system: &Toy::new(toys.path(), nodes.len()),
        capabilities,
        has_leader: false,
        leaders: &Leaders::NotAsked,
        busy: &BTreeMap::new(),
        apart: &BTreeSet::new(),
        tight: false,
    };
    spec.fault().plan(&view, seed).unwrap()
}
