//! Finds out which packet filter each node has, by running `nft` or `iptables` there as root. Being installed is not enough to
//! make a filter usable: in a container that lacks `CAP_NET_ADMIN`, for example, even root cannot use the filter.

use std::{collections::BTreeMap, fmt, time::Duration};

use control::{Cluster, Command, Node};
use serde::{Deserialize, Serialize};

use super::{Addresses, PacketFilter};
use crate::faults::hosts;

/// A packet filter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Filter {
    /// `nft`.
    Nftables,
    /// `iptables`, with `ip6tables` where it is needed.
    Iptables,
}

impl fmt::Display for Filter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Nftables => "nftables",
            Self::Iptables => "iptables",
        })
    }
}

/// The reason why links on a node cannot be cut.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NoFilter {
    /// The name of the node.
    pub(crate) node: String,
    /// The reason.
    pub(crate) why: String,
    /// The suggested remedy.
    pub(crate) instead: String,
}

const PROBE_SCRIPT: &str = r#"
if command -v nft >/dev/null 2>&1; then
    # Some kernels support only a part of nftables. So try the commands that cut and restore a link, all in one transaction.
    if said=$(nft "add table inet schism_probe
        add chain inet schism_probe cut { type filter hook input priority -5; policy accept; }
        add chain inet schism_probe on { type filter hook forward priority -5; policy accept; }
        add rule inet schism_probe cut ip saddr 192.0.2.1 counter drop
        delete table inet schism_probe" 2>&1); then echo nftables; exit; fi
fi
if command -v iptables >/dev/null 2>&1; then
    if said=$(iptables -w 5 -S INPUT 2>&1); then echo iptables; exit; fi
fi
printf 'none %s\n' "$said" | head -n 1"#;

/// Finds the packet filter of every node. Later, probes will try to reach the nodes at the TCP port `probe_port`.
pub fn detect(cluster: &Cluster, probe_port: u16) -> Result<PacketFilter, Vec<NoFilter>> {
    let look = Command::script::<&str>(PROBE_SCRIPT, [])
        .root()
        .idempotent()
        .deadline(Duration::from_secs(10));
    let answers = cluster.on_each(cluster.nodes(), |_, remote| match remote.container() {
        Some(container) => remote.exec(&container.within(look.clone())),
        None => remote.exec(&look),
    });
    let mut filters = BTreeMap::new();
    let mut refused = Vec::new();
    for (node, answer) in cluster.nodes().iter().zip(answers) {
        match answer {
            Err(error) => refused.push(NoFilter {
                node: node.name.clone(),
                why: error
                    .to_string()
                    .trim_start_matches(&format!("{node}: "))
                    .to_owned(),
                instead: "log in as root, or give the user passwordless sudo".into(),
            }),
            Ok(output) => match output.text().as_str() {
                "nftables" => {
                    filters.insert(node.name.clone(), Filter::Nftables);
                }
                "iptables" => {
                    filters.insert(node.name.clone(), Filter::Iptables);
                }
                said => refused.push(none(node, said.strip_prefix("none").unwrap_or(said).trim())),
            },
        }
    }
    let addresses = Addresses::resolve(cluster);
    refused.extend(unusable(cluster, &addresses));
    if refused.is_empty() {
        Ok(PacketFilter::new(filters, addresses, probe_port).of(cluster))
    } else {
        Err(refused)
    }
}

fn none(node: &Node, said: &str) -> NoFilter {
    if said.is_empty() {
        NoFilter {
            node: node.name.clone(),
            why: "it has neither nft nor iptables".into(),
            instead: "install nftables or iptables on it".into(),
        }
    } else {
        NoFilter {
            node: node.name.clone(),
            why: format!("its packet filter rejects schism's commands: {said}"),
            instead: "give it CAP_NET_ADMIN and a kernel with nftables or iptables".into(),
        }
    }
}

/// Returns the nodes whose links cannot be cut. The filter drops packets by address, so each host needs an address of its
/// own. A node's address must also differ from this machine's. Otherwise, cutting off that node would also cut schism's SSH
/// connections to the other nodes.
pub(in crate::net) fn unusable(cluster: &Cluster, addresses: &Addresses) -> Vec<NoFilter> {
    let mut refused = Vec::new();
    for (i, node) in cluster.nodes().iter().enumerate() {
        let refuse = |why: String, instead: &str| NoFilter {
            node: node.name.clone(),
            why,
            instead: instead.into(),
        };
        if cluster.remote(&node.name).container().is_some() {
            // The container engine gives each container its own network, so a container's network links can always be cut.
            continue;
        }
        let own = addresses.of(&node.address);
        if own.is_empty() || own.iter().any(std::net::IpAddr::is_loopback) {
            refused.push(refuse(
                format!(
                    "{} is not an address that other nodes can be cut off from",
                    node.address
                ),
                "name its address in the network that it shares with the others, in cluster.addresses",
            ));
            continue;
        }
        let shared = cluster.nodes()[..i].iter().find(|other| {
            addresses
                .of(&other.address)
                .iter()
                .any(|ip| own.contains(ip))
        });
        if let Some(other) = shared.filter(|it| Some(*it) != hosts::first_on_host(cluster, node)) {
            refused.push(refuse(
                format!("it has the same address as {other}, so the two cannot be told apart"),
                "give each node an address of its own",
            ));
        }
        let ours = cluster
            .control_addresses
            .iter()
            .any(|name| addresses.of(name).iter().any(|ip| own.contains(ip)));
        if ours {
            refused.push(refuse(
                "schism runs on this node: cutting it off from the others would cut schism's own SSH connections".into(),
                "run schism on a machine that is not a node",
            ));
        } else if let Some(behind) = cluster
            .nodes()
            .iter()
            .find(|it| addresses.is_behind(it, node))
        {
            refused.push(refuse(
                format!("schism logs in to {behind} through it, so a fault on their link would hit schism's own SSH connections"),
                "use a jump host that is not a node, or only faults that leave the network alone",
            ));
        }
    }
    refused
}
