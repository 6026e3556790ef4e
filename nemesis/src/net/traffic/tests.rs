use std::fmt::Write as _;

use super::*;

const CLIENTS: &str = "10.0.0.9";

/// Returns node `n`, whose server listens at 2379 for clients and at 2380 for peers. Each socket is `HOLDER LOCAL REMOTE`. The holder
/// is `db`, `proxy`, or `-` for a closed socket; the remote end of a listener is `*`. Those after the word `udp` are of UDP.
fn sockets_of(n: usize, sockets: &[&str]) -> NodeSockets {
    let hex = |text: &str| {
        let at: std::net::SocketAddrV4 = text.replace('*', "0.0.0.0:0").parse().unwrap();
        format!("{:08X}:{:04X}", at.ip().to_bits().swap_bytes(), at.port())
    };
    let mut text = "family 10\n/proc/10/comm:db\n/proc/20/comm:proxy\n".to_owned();
    let all = [&["db 0.0.0.0:2379 *", "db 0.0.0.0:2380 *"], sockets].concat();
    for (inode, socket) in all.iter().enumerate() {
        if *socket == "udp" {
            text += "udp\n";
            continue;
        }
        let words = Vec::from_iter(socket.split(' '));
        let state = match words[..] {
            [_, _, "*"] => "0A",
            ["-", ..] => "06",
            _ => "01",
        };
        let (local, remote) = (hex(words[1]), hex(words[2]));
        writeln!(text, "0: {local} {remote} {state} 0:0 0:0 0 0 0 {inode}").unwrap();
        if words[0] != "-" {
            let process = if words[0] == "db" { 10 } else { 20 };
            writeln!(text, "/proc/{process}/fd:\nl 3 -> socket:[{inode}]").unwrap();
        }
    }
    NodeSockets {
        name: format!("n{n}"),
        addresses: vec![[10, 0, 0, n as u8].into()],
        client_port: 2379,
        sockets: Sockets::parse(&text),
    }
}

/// Judges a fault on the link between n1 and n2.
fn judge(traffic: &mut Traffic, nodes: [&[&str]; 3]) -> Result<usize, String> {
    let node_sockets = Vec::from_iter((1..).zip(nodes).map(|(n, it)| sockets_of(n, it)));
    let scene = Endpoints {
        node_sockets: &node_sockets,
        clients: &[CLIENTS.parse().unwrap()],
    };
    traffic.meets(&scene, &[("n2".into(), "n1".into())], &[])
}

fn met(nodes: [&[&str]; 3]) -> Result<usize, String> {
    judge(&mut Traffic::default(), nodes)
}

const CALLS: &str = "db 10.0.0.1:5000 10.0.0.2:2380";
const ACCEPTS: &str = "db 10.0.0.2:2380 10.0.0.1:5000";
const METRICS: &str = "db 10.0.0.1:5001 10.0.0.50:4317";

#[test]
fn direct_connections_are_hit_whatever_else_the_servers_talk_to() {
    assert_eq!(met([&[CALLS], &[ACCEPTS], &[]]), Ok(1));
    assert_eq!(met([&[CALLS], &[], &[]]), Ok(1));
    let scraped = "db 10.0.0.2:2379 10.0.0.50:6000";
    assert_eq!(met([&[CALLS, METRICS], &[ACCEPTS, scraped], &[]]), Ok(1));
    let closed = "- 10.0.0.2:2380 10.0.0.1:5000";
    assert_eq!(met([&[METRICS], &[closed], &[]]), Ok(0));
    assert_eq!(met([&[], &[], &[]]), Ok(0));
}

#[test]
fn a_connection_that_the_fault_has_ended_is_remembered() {
    let mut traffic = Traffic::default();
    assert_eq!(judge(&mut traffic, [&[CALLS], &[ACCEPTS], &[]]), Ok(1));
    assert_eq!(judge(&mut traffic, [&[METRICS], &[], &[]]), Ok(0));
    assert!(met([&[METRICS], &[], &[]]).is_err());
}

#[test]
fn an_unknown_address_is_named() {
    let second_card = [
        &["db 10.1.0.1:5000 10.1.0.2:2380"][..],
        &["db 10.1.0.2:2380 10.1.0.1:5000"],
        &[],
    ];
    let way = |address| Err(format!("n1 reaches n2 by the address {address}"));
    assert_eq!(met(second_card), way("10.1.0.1"));
    let translated = "db 10.0.0.2:2380 10.0.0.77:5000";
    assert_eq!(met([&[CALLS], &[translated], &[]]), way("10.0.0.77"));
    let client = "db 10.0.0.2:2380 10.0.0.9:5000";
    assert_eq!(met([&[CALLS], &[client], &[]]), Ok(1));
}

#[test]
fn a_proxy_outside_the_nodes_is_named_even_beside_a_direct_connection() {
    let (calls, accepts) = (
        "db 10.0.0.1:5002 10.0.0.9:7002",
        "db 10.0.0.2:2380 10.0.0.9:6000",
    );
    let way = Err("n1 reaches n2 through 10.0.0.9:7002".to_owned());
    assert_eq!(met([&[calls], &[accepts], &[]]), way);
    assert_eq!(met([&[calls, CALLS], &[accepts, ACCEPTS], &[]]), way);
    // At the clients' port, the proxy looks like a client.
    let said = met([&[calls], &["db 10.0.0.2:2379 10.0.0.9:6000"], &[]]).unwrap_err();
    assert!(
        said.starts_with("n1 is connected to 10.0.0.9:7002"),
        "{said}"
    );
}

#[test]
fn a_proxy_on_a_node_counts_only_if_it_leads_around() {
    let sidecar = [
        "db 127.0.0.1:5000 127.0.0.1:7002",
        "proxy 127.0.0.1:7002 *",
        "proxy 10.0.0.1:5000 10.0.0.2:2380",
    ];
    assert_eq!(met([&sidecar, &[ACCEPTS], &[]]), Ok(1));
    let third = ["proxy 0.0.0.0:7002 *", "proxy 10.0.0.3:6000 10.0.0.2:2380"];
    assert_eq!(
        met([&["db 10.0.0.1:5000 10.0.0.3:7002"], &[], &third]),
        Err("n1 reaches n2 through proxy on n3".to_owned())
    );
    let neighbour = ["db 10.0.0.3:6000 10.0.0.2:2380"];
    assert_eq!(
        met([&["db 10.0.0.1:5000 10.0.0.3:2380"], &[], &neighbour]),
        Ok(0)
    );
}

/// Returns those of some ports that peers may use, and those that clients may use, after a look at n1 and n2.
fn ports_in_use(n1: &[&str], n2: &[&str]) -> [Vec<u16>; 2] {
    let mut traffic = Traffic::default();
    judge(&mut traffic, [n1, n2, &[]]).unwrap();
    [Traffic::is_peers_port, Traffic::is_clients_port].map(|is_used| {
        let ports = [22, 2379, 2380, 4444, 7946, 9999].into_iter();
        ports.filter(|it| is_used(&traffic, *it)).collect()
    })
}

#[test]
fn a_port_counts_only_on_the_links_that_may_use_it() {
    let others = ["proxy 0.0.0.0:22 *", "db 127.0.0.1:9999 *"];
    assert_eq!(ports_in_use(&[CALLS], &others), [[2380], [2379]]);
    // Servers that have not called each other yet may do so at any of their ports.
    assert_eq!(ports_in_use(&[], &others), [[2379, 2380]; 2]);
    let replicates = "db 10.0.0.1:5001 10.0.0.2:2379";
    assert_eq!(ports_in_use(&[CALLS, replicates], &[])[0], [2379, 2380]);
    let idle = ["db 0.0.0.0:4444 *", "udp", "db 0.0.0.0:7946 *"];
    assert_eq!(
        ports_in_use(&[CALLS], &idle),
        [vec![2380, 4444, 7946], vec![2379, 4444]]
    );
    let proxied = "db 10.0.0.1:5001 10.0.0.2:9999";
    assert_eq!(
        ports_in_use(&[proxied], &["proxy 0.0.0.0:9999 *"])[0],
        [2380, 9999]
    );
}
