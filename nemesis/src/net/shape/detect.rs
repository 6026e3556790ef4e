//! Finds out how each node can shape packets, and measures the round-trip times between the nodes. A node shapes packets either
//! with the kernel's netem (`tc`) or with the *delayer*. The delayer is schism's own tool, and is based on NFQUEUE.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use control::{Cluster, Command, Node, System};

use super::{Method, Shaper};
use crate::{
    DISCARD,
    faults::hosts,
    net::{Addresses, Containers, NoFilter, detect::unusable, open_ports, reach},
};

/// Finds out which tools for shaping packets the nodes support, and measures the round-trip times. `helper` maps the name of
/// each node to the path of the schism binary on that node.
pub(crate) fn detect(
    cluster: &Cluster,
    system: &dyn System,
    helper: &BTreeMap<String, String>,
) -> Result<Shaper, Vec<NoFilter>> {
    let addresses = Addresses::resolve(cluster);
    // Check the addresses before trying any tool. A node at a loopback address shares this machine's network, and schism must not
    // change that network.
    let refused = unusable(cluster, &addresses);
    if !refused.is_empty() {
        return Err(refused);
    }
    let containers = Containers::of(cluster);
    let all = (cluster.nodes().iter()).flat_map(|node| containers.all(node, &addresses));
    let found = means(cluster, all)?;
    let mut shaper = Shaper::new(found.means, found.delayer, addresses, BTreeMap::new());
    shaper.containers = containers;
    shaper.round_trips = match round_trips(cluster, helper, &shaper) {
        Err(refused) if cluster.has_firewalls => {
            shaper.in_place_of_pings = open_ports(cluster, system, &shaper).ok_or(refused)?;
            round_trips(cluster, helper, &shaper)?
        }
        by_pings => by_pings?,
    };
    shaper.answers_at_other_port = answers_at_other_port(cluster, helper, &shaper);
    Ok(match found.doubles {
        true => shaper,
        false => shaper.without_doubling(),
    })
}

/// The tools for shaping packets that all nodes support.
struct ShapingTools {
    /// The preferred tool: netem if all nodes support it, and otherwise the delayer.
    means: Method,
    /// Whether all nodes support the delayer.
    delayer: bool,
    /// Whether netem can duplicate packets on several links at the same time.
    doubles: bool,
}

fn means(
    cluster: &Cluster,
    addresses: impl Iterator<Item = IpAddr>,
) -> Result<ShapingTools, Vec<NoFilter>> {
    let script = format!(
        "{}{}\nlook_netem \"$@\"\nlook_delayer",
        Method::LOOK_NETEM,
        Method::LOOK_DELAYER
    );
    let look = Command::script(&script, addresses.map(|it| it.to_string()))
        .root()
        .idempotent()
        .deadline(Duration::from_secs(20));
    // Two trials on one host would disturb each other.
    let mut nodes = cluster.nodes().to_vec();
    nodes.retain(|it| hosts::first_on_host(cluster, it).is_none());
    let answers = cluster.on_each(&nodes, |_, remote| match remote.container() {
        Some(container) => remote.exec(&container.within(look.clone())),
        None => remote.exec(&look),
    });
    let (mut netem, mut delayer, mut doubles) = (true, true, true);
    let mut refused = Vec::new();
    for (node, answer) in nodes.iter().zip(answers) {
        let (no_netem, no_delayer) = match answer {
            Err(error) => (error.to_string(), error.to_string()),
            Ok(output) => {
                let text = output.text();
                let mut lines = text.lines().map(|l| l.trim().to_owned());
                let mut line = || lines.next().unwrap_or_else(|| output.complaint());
                (line(), line())
            }
        };
        let has_netem = ["yes", "single"].contains(&no_netem.as_str());
        netem &= has_netem;
        doubles &= no_netem == "yes";
        delayer &= no_delayer == "yes";
        if !has_netem && no_delayer != "yes" {
            refused.push(NoFilter {
                node: node.name.clone(),
                why: format!("it can use neither netem ({no_netem}) nor NFQUEUE ({no_delayer})"),
                instead: "install iptables, on a kernel with NETFILTER_XT_TARGET_NFQUEUE; or use a kernel with NET_SCH_NETEM and IFB"
                    .into(),
            });
        }
    }
    let found = |means| ShapingTools {
        means,
        delayer,
        doubles,
    };
    match (netem, delayer) {
        (true, _) => Ok(found(Method::Netem)),
        (false, true) => Ok(found(Method::Delayer)),
        (false, false) if refused.is_empty() => Err(vec![NoFilter {
            node: "these nodes".into(),
            why: "some have only netem and others only NFQUEUE".into(),
            instead: "use nodes with the same kernel".into(),
        }]),
        (false, false) => Err(refused),
    }
}

/// Returns whether each node gets an answer from the next at [`DISCARD`]. A firewall may keep it back.
fn answers_at_other_port(
    cluster: &Cluster,
    helper: &BTreeMap<String, String>,
    shaper: &Shaper,
) -> bool {
    let nodes = cluster.nodes();
    let answers = cluster.on_each(nodes, |node, remote| {
        let next = nodes.iter().cycle().skip_while(|it| *it != node).nth(1);
        let to = next.and_then(|it| shaper.address(it));
        let Some((helper, to)) = helper.get(&node.name).zip(to) else {
            return Ok(false);
        };
        let to = SocketAddr::new(to, DISCARD).to_string();
        let ask = Command::new([
            helper, "node", "packets", "measure", "delay", &to, "1", "0", "0", "500",
        ]);
        Ok(remote
            .exec(&shaper.within(node, ask.root().idempotent()))?
            .success())
    });
    answers.into_iter().all(|it| it.unwrap_or(false))
}

/// Returns a port of each node at which the others get an answer, if all have one.
fn open_ports(
    cluster: &Cluster,
    system: &dyn System,
    shaper: &Shaper,
) -> Option<BTreeMap<String, u16>> {
    let found = cluster.on_each(cluster.nodes(), |to, _| {
        let (address, wait) = (shaper.address(to), reach::wait(cluster.slack()));
        let probe = |ports: &[u16]| reach::tcp(address.as_slice(), ports, wait);
        let ports = open_ports::through_firewall(cluster, system, to, &probe)?;
        Ok(ports.first().map(|port| (to.name.clone(), *port)))
    });
    found.into_iter().map(|it| it.ok()?).collect()
}

const ROUND_TRIPS: &str = r#"
helper=$1; shift
for to; do printf '%s %s\n' "$to" "$("$helper" node packets measure delay "$to" 5 2000 64 1000 2>&1)"; done"#;

/// Measures the round-trip times between all nodes. Fails if one gets no answer, because schism later needs answers to measure
/// the effect of each fault.
fn round_trips(
    cluster: &Cluster,
    helper: &BTreeMap<String, String>,
    shaper: &Shaper,
) -> Result<BTreeMap<(String, String), Duration>, Vec<NoFilter>> {
    let nodes = cluster.nodes();
    let first = |node: &Node| {
        let address = shaper.address(node)?;
        Some(match shaper.port_for_pings(node) {
            Some(port) => SocketAddr::new(address, port).to_string(),
            None => address.to_string(),
        })
    };
    let answers = cluster.on_each(nodes, |node, remote| {
        let others = nodes.iter().filter(|other| other.name != node.name);
        let to = others.filter_map(first);
        let helper = helper.get(&node.name).cloned().unwrap_or_default();
        let ask = Command::script(ROUND_TRIPS, std::iter::once(helper).chain(to))
            .root()
            .idempotent();
        remote.exec(&shaper.within(node, ask))
    });
    let (mut found, mut refused) = (BTreeMap::new(), Vec::new());
    for (node, answer) in nodes.iter().zip(answers) {
        let text = match &answer {
            Ok(output) => output.text(),
            Err(error) => error.to_string(),
        };
        for other in nodes.iter().filter(|other| other.name != node.name) {
            let to = first(other).unwrap_or_default();
            let said = text
                .lines()
                .find_map(|line| line.strip_prefix(&to)?.strip_prefix(' '));
            let micros = said.and_then(|said| said.split(' ').next()?.parse().ok());
            match micros {
                Some(micros) => {
                    let link = (node.name.clone(), other.name.clone());
                    found.insert(link, Duration::from_micros(micros));
                }
                None => refused.push(NoFilter {
                    node: node.name.clone(),
                    why: format!(
                        "its ping to {other} gets no answer, and pings are needed to measure the effects ({})",
                        said.unwrap_or_else(|| text.lines().next().unwrap_or("no output"))
                    ),
                    instead: "let ICMP echo requests through between the nodes".into(),
                }),
            }
        }
    }
    if refused.is_empty() {
        Ok(found)
    } else {
        Err(refused)
    }
}
