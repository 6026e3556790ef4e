//! Tests the nftables and iptables commands that cause network partitions. The commands cut links in one or both directions, and
//! heal the links in any order. Each test creates its own real network namespaces. The tests never touch the host's namespace: even
//! the bridge that connects the nodes is in a separate one.
//!
//! The tests need root, `unshare`, `nsenter`, `ip`, `nft` and `iptables`.

use std::{path::Path, sync::Arc, time::Duration};

use control::{Command, Manner, Net, Node, Peer, Remote, System};
use history::{Outcome, fault::FaultId};
use schism_nemesis::{
    Capabilities, DeadMan, Faults, Filter, Injector, NemesisOp, NemesisResult, TrackSpec, UndoLog,
    detect, preflight,
};
use support::{
    Local, Steps, Toy, eventually,
    world::{Space, World, four, six},
};

use crate::support;

const FILTERS: [Filter; 2] = [Filter::Nftables, Filter::Iptables];

#[test]
#[ignore = "needs root, nft and iptables"]
fn cuts_take_effect_and_heal_in_any_order() {
    for filter in FILTERS {
        for address in [four as fn(usize) -> String, six] {
            let world = World::new(3, address);
            let net = world.net(filter, 22);
            let peer = |i| Peer::Node(world.node(i));
            let n1 = world.node(1);
            eventually("the bridge forwards", || {
                world.reaches(&net, 1, 2) && world.reaches(&net, 1, 3)
            });
            // Two faults both cut off n1 from n2, and one of them also cuts off n1 from n3.
            world.run(1, &net.cut("f0", &n1, &[peer(2)]));
            world.run(1, &net.cut("f1", &n1, &[peer(2), peer(3)]));
            world.run(1, &net.cut("f1", &n1, &[peer(2), peer(3)]));
            assert_eq!(world.run(1, &net.remaining(&n1)), "f0\nf1");
            assert!(!world.reaches(&net, 1, 2) && !world.reaches(&net, 3, 1));
            assert!(
                world.reaches(&net, 2, 3),
                "{filter}: the cuts must not affect the link from n2 to n3"
            );

            world.run(1, &net.heal("f1", &n1));
            assert!(world.reaches(&net, 3, 1));
            assert!(!world.reaches(&net, 2, 1), "{filter}: f0 must still apply");
            world.run(1, &net.heal("f0", &n1));
            assert!(world.reaches(&net, 2, 1));
            assert_eq!(world.run(1, &net.remaining(&n1)), "");
            // It is not an error if there is nothing to heal.
            world.run(1, &net.heal("f0", &n1));
        }
    }
}

#[test]
#[ignore = "needs root, nft, iptables and python3"]
fn a_rejecting_cut_refuses_connections_and_a_port_cut_blocks_only_that_port() {
    let tries = |world: &World, from: usize, port: u16| {
        let text = "import socket, sys
try: socket.create_connection((sys.argv[1], int(sys.argv[2])), 1)
except ConnectionRefusedError: print('refused')
except OSError: print('silence')";
        let words = [
            "python3",
            "-c",
            text,
            &(world.address)(1),
            &port.to_string(),
        ];
        world.run(from, &Command::new(words))
    };
    for filter in FILTERS {
        for address in [four as fn(usize) -> String, six] {
            let world = World::new(2, address);
            let net = world.net(filter, 22);
            let (n1, from) = (world.node(1), [Peer::Node(world.node(2))]);
            eventually("the bridge forwards", || world.reaches(&net, 1, 2));
            let manner = |reject: bool, ports: &[u16]| Manner {
                reject,
                ports: ports.to_vec(),
                ..Manner::default()
            };
            let cut = |manner| net.cut_as("f0", &n1, &from, &manner).unwrap();
            world.run(1, &cut(manner(false, &[7000])));
            assert_eq!(tries(&world, 2, 7000), "silence", "{filter}");
            assert_eq!(tries(&world, 2, 7001), "refused", "{filter}");
            world.run(1, &cut(manner(true, &[])));
            assert_eq!(tries(&world, 2, 7000), "refused", "{filter}");
            let told = world.run(1, &net.dropped("f0", &n1));
            assert!(
                told.parse::<u64>().unwrap() > 0,
                "{filter}: the refusal must come from the packet filter"
            );
            world.run(1, &net.heal("f0", &n1));
            assert_eq!(world.run(1, &net.remaining(&n1)), "");
        }
    }
}

#[test]
#[ignore = "needs root, nft, iptables, nc, python3 and ping"]
fn probes_work_with_whatever_a_node_has() {
    let world = World::new(2, four);
    let net = world.net(Filter::Nftables, 22);
    let (n1, n2) = (world.node(1), world.node(2));
    eventually("the bridge forwards", || world.reaches(&net, 1, 2));
    let cut = net.cut("f0", &n2, &[Peer::Node(n1.clone())]);
    for tools in [
        &["bash", "timeout"][..],
        &["nc"],
        &["python3"],
        &["perl"],
        &["ping"],
    ] {
        // Look for the programs in the system's own directories. The first match in `PATH` may be a wrapper script, which
        // would fail under the restricted `PATH` below.
        let found: Vec<String> = tools
            .iter()
            .filter_map(|tool| {
                ["/usr/bin", "/bin", "/usr/local/bin"]
                    .iter()
                    .map(|dir| format!("{dir}/{tool}"))
                    .find(|path| std::path::Path::new(path).exists())
            })
            .collect();
        assert_eq!(found.len(), tools.len(), "this test needs {tools:?}");
        let path = tempfile::tempdir().unwrap();
        for (tool, file) in tools.iter().zip(&found) {
            std::os::unix::fs::symlink(file, path.path().join(tool)).unwrap();
        }
        let mut prefix = world.spaces[0].enter();
        prefix.extend(["env".to_owned(), format!("PATH={}", path.path().display())]);
        let poor = Local {
            node: n1.clone(),
            prefix,
        };
        let reaches = || poor.exec(&net.reaches(&n1, &n2)).unwrap();
        let answer = reaches();
        assert!(answer.success(), "{tools:?}: {answer:?}");
        world.run(2, &cut);
        assert_eq!(reaches().status, 1, "{tools:?}");
        world.run(2, &net.heal("f0", &n2));
    }
}

#[test]
#[ignore = "needs root, nft and iptables"]
fn a_one_way_cut_lets_the_other_way_through() {
    // The kernel counts datagrams that arrive at a UDP port without a listener, so the test can detect arrivals without replies.
    let arrived = |world: &World, i: usize| -> u64 {
        let count = Command::script::<&str>(
            "while read -r name a b more; do [ $name = Udp: ] && echo $b; done </proc/self/net/snmp; exit 0",
            [],
        );
        let said = world.run(i, &count);
        said.lines().last().unwrap().parse().unwrap()
    };
    let send = |to: usize| {
        Command::new(["bash", "-c", "echo x >/dev/udp/$0/9"].map(String::from)).with_word(&four(to))
    };
    for filter in FILTERS {
        let world = World::new(2, four);
        let net = world.net(filter, 22);
        let n1 = world.node(1);
        eventually("the bridge forwards", || world.reaches(&net, 1, 2));
        world.run(1, &net.cut("f0", &n1, &[Peer::Node(world.node(2))]));
        assert_eq!(world.run(1, &net.dropped("f0", &n1)), "0");
        let (at_1, at_2) = (arrived(&world, 1), arrived(&world, 2));
        world.run(1, &send(2));
        world.run(2, &send(1));
        eventually("what n1 sends arrives", || arrived(&world, 2) == at_2 + 1);
        eventually("what n2 sends is dropped and counted", || {
            world
                .run(1, &net.dropped("f0", &n1))
                .parse::<u64>()
                .unwrap()
                > 0
        });
        assert_eq!(arrived(&world, 1), at_1, "{filter}");
        world.run(1, &net.heal("f0", &n1));
        assert!(!world.exec(1, &net.dropped("f0", &n1)).success());
        eventually("what n2 sends arrives again", || {
            world.run(2, &send(1));
            arrived(&world, 1) > at_1
        });
    }
}

trait WithWord {
    fn with_word(self, word: &str) -> Self;
}

impl WithWord for Command {
    fn with_word(mut self, word: &str) -> Self {
        self.argv.push(word.to_owned());
        self
    }
}

#[test]
#[ignore = "needs root, nft and iptables"]
fn cutting_off_clients_blocks_the_client_port_but_not_ssh() {
    for filter in FILTERS {
        let world = World::new(1, four);
        let (ssh, store) = (world.net(filter, 22), world.net(filter, 7000));
        let n1 = world.node(1);
        eventually("the bridge forwards", || world.clients_reach(&store, 1));
        let clients = Peer::Clients {
            addresses: vec![four(100)],
            port: 7000,
        };
        world.run(1, &store.cut("f0", &n1, &[clients]));
        assert!(!world.clients_reach(&store, 1), "{filter}");
        assert!(
            world.clients_reach(&ssh, 1),
            "{filter}: SSH is never touched"
        );
        world.run(1, &store.heal("f0", &n1));
        assert!(world.clients_reach(&store, 1), "{filter}");
    }
}

/// Tests that a cut also blocks the published ports of a container. The container has its own network. So a packet for a published
/// port is not delivered to the node itself: the node forwards it to the container.
#[test]
#[ignore = "needs root, nft, iptables and ping"]
fn published_ports_of_containers_are_cut_too() {
    const PUBLISH: &str = r#"
ip link add inner type veth peer name eth0 netns "$1" && ip addr add 10.88.0.1/24 dev inner && ip link set inner up
echo 1 >/proc/sys/net/ipv4/ip_forward
nft 'table ip published { chain in { type nat hook prerouting priority dstnat; tcp dport 7000 dnat to 10.88.0.2:80; }; }'"#;
    for filter in FILTERS {
        let world = World::new(2, four);
        let container = Space::new(Some(&world.spaces[0]));
        let pid = container.0.id().to_string();
        world.run(1, &Command::script(PUBLISH, [pid]));
        container.run("ip addr add 10.88.0.2/24 dev eth0");
        container.run("ip link set eth0 up");
        container.run("ip route add default via 10.88.0.1");
        let (n1, n2) = (world.node(1), world.node(2));
        let (ssh, store) = (world.net(filter, 22), world.net(filter, 7000));
        // No server listens in the container, so the container refuses each connection. The probes count a refusal as success:
        // only the container can send the refusal, so the packet must have reached the container.
        let reaches = || world.reaches(&store, 2, 1) && world.clients_reach(&store, 1);
        eventually("the container answers", reaches);

        let from = [Peer::Node(n2.clone())];
        world.run(1, &ssh.cut("f0", &n1, &from));
        assert!(!world.reaches(&store, 2, 1), "{filter}");
        let both = ssh.crosses(&n2, &n1, 7000).unwrap();
        assert!(!world.exec(2, &both).success(), "{filter}");
        assert!(world.clients_reach(&store, 1), "{filter}");

        let ports = Manner {
            ports: vec![7000],
            ..Manner::default()
        };
        // A cut adds its rules for published ports only if conntrack has at least one entry. On a real node, the connection that
        // carries schism's command provides that entry. This test has no such connection, so it creates an entry with a ping.
        let track = || world.run(1, &Command::new(["ping", "-c1", "-W1", &four(100)]));
        track();
        world.run(1, &ssh.cut_as("f0", &n1, &from, &ports).unwrap());
        assert!(!world.reaches(&store, 2, 1), "{filter}");
        assert!(world.reaches(&ssh, 2, 1), "{filter}: only 7000 is cut");
        let said = world.run(2, &both);
        assert_eq!(said, format!("{} answers at port 22", four(1)), "{filter}");

        let clients = Peer::Clients {
            addresses: vec![four(100)],
            port: 7000,
        };
        track();
        world.run(1, &ssh.cut("f0", &n1, &[clients]));
        assert!(!world.clients_reach(&store, 1), "{filter}");
        assert!(world.clients_reach(&ssh, 1), "{filter}: SSH is not cut");
        world.run(1, &ssh.heal("f0", &n1));
        assert!(reaches(), "{filter}");
    }
}

#[test]
#[ignore = "needs root, nft and iptables"]
fn rules_of_others_stay_as_they_were() {
    let world = World::new(1, four);
    let n1 = world.node(1);
    let list = |command: &str| world.run(1, &Command::new(command.split_whitespace()));
    world.spaces[0].run("nft add table inet firewall");
    world.spaces[0].run("iptables -w -N mine");
    // iptables creates the chains `INPUT` and `FORWARD` at their first use, and keeps them even when they are empty. So use
    // both chains before recording the initial rules.
    for chain in ["INPUT", "FORWARD"] {
        world.spaces[0].run(&format!("iptables -w -A {chain} -s 192.0.2.1 -j mine"));
    }
    let before = (list("nft list ruleset"), list("iptables -w -S"));
    for filter in FILTERS {
        let net = world.net(filter, 22);
        world.run(
            1,
            &net.cut("f0", &n1, &[Peer::Node(Node::new("x", four(100)))]),
        );
        assert_ne!((list("nft list ruleset"), list("iptables -w -S")), before);
        world.run(1, &net.heal("f0", &n1));
        let after = (list("nft list ruleset"), list("iptables -w -S"));
        assert_eq!(after, before, "{filter}");
    }
}

#[test]
#[ignore = "needs root, nft and iptables"]
fn the_packet_filter_and_unreachable_nodes_are_detected() {
    let world = World::new(3, four);
    let dir = tempfile::tempdir().unwrap();
    let mut toy = Toy::new(dir.path(), 3);
    toy.with_net = false;
    assert_eq!(detect(&world.cluster(), 22).unwrap().means(), "nftables");
    let left = Command::new(["nft", "list", "ruleset"]);
    assert_eq!(world.run(1, &left), "", "detection must leave no rules");
    let faults: Faults = "partition".parse().unwrap();
    eventually("every node reaches the next", || {
        preflight(
            &faults,
            &world.cluster(),
            &toy,
            Path::new("/nowhere/schism"),
        )
        .is_ok()
    });
    world.spaces[1].run("ip link set eth0 down");
    let refused = preflight(
        &faults,
        &world.cluster(),
        &toy,
        Path::new("/nowhere/schism"),
    )
    .err()
    .unwrap();
    let said: Vec<String> = refused.iter().map(|r| r.why.clone()).collect();
    assert!(
        said[0].starts_with("n1 does not reach n2 on port 22"),
        "{said:?}"
    );
}

#[test]
#[ignore = "needs root, nft and iptables"]
fn partitions_between_real_nodes_are_verified() {
    for filter in FILTERS {
        let world = World::new(5, four);
        let dir = tempfile::tempdir().unwrap();
        let mut toy = Toy::new(dir.path(), 5);
        toy.with_net = false;
        let steps = Steps::default();
        let net = world.net(filter, 22);
        eventually("the bridge forwards", || {
            (2..=5).all(|to| world.reaches(&net, 1, to))
        });
        let injector = Injector::new(
            world.cluster(),
            Arc::new(toy) as Arc<dyn System>,
            Capabilities {
                net: Some(Arc::new(net)),
                ..Capabilities::default()
            },
            UndoLog::open(&dir.path().join("ledger.jsonl")).unwrap(),
            DeadMan::none(),
            steps.clock(),
            steps.keep(),
        );
        // Only the first three faults overlap in time, because they list their nodes explicitly. A fault such as `ring` would be
        // skipped while another fault is in force, because the two faults together might leave the cluster without a majority.
        let specs = [
            "partition@n1+n2",
            "partition@n3",
            "partition@n2+n4",
            "partition@ring",
            "partition@bridge",
            "partition@one-way",
            "partition@minority",
        ];
        let overlaps = |i: usize| (1..=2).contains(&i);
        let heal = |i: usize| {
            let order = NemesisOp::Heal {
                fault: FaultId(i as u32),
            };
            assert_eq!(
                injector.carry_out(&order),
                Outcome::Ok(NemesisResult::Healed { verified: true }),
                "{filter}, {}: {:#?}",
                specs[i],
                steps.all()
            );
        };
        for (i, spec) in specs.iter().enumerate() {
            if i > 0 && !overlaps(i) {
                heal(i - 1);
            }
            let track: TrackSpec = spec.parse().unwrap();
            let outcome = injector.carry_out(&NemesisOp::Inject {
                fault: FaultId(i as u32),
                spec: track.fault,
                seed: 11 + i as u64,
            });
            assert!(
                matches!(
                    outcome,
                    Outcome::Ok(NemesisResult::Injected { verified: true, .. })
                ),
                "{filter}, {spec}: {:#?}",
                steps.all()
            );
            if overlaps(i) {
                heal(i - 1);
            }
        }
        assert!(injector.heal_all(Duration::from_secs(10)).is_empty());
        let first = &steps.all()[2];
        assert_eq!(
            first.detail,
            "0/12 probes crossed; 8/8 inside passed; no connection of the servers is open on these links"
        );
    }
}
