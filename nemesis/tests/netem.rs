//! Tests the `tc netem` commands of the fault `packets` on a device in a network namespace. Checks which packets the commands
//! affect, and that the device keeps its own settings.
//!
//! The tests need root, `unshare`, `nsenter`, `ip`, `tc` and `ping`.

use control::Command;
use schism_nemesis::{Ask, FaultSpec, Faults, Method, Role, TrackSpec};
use support::{
    eventually,
    shaping::{planned, shaping},
    world::{World, four, six},
};

use crate::support;

mod nightly {

    use super::*;

    /// Returns a function that replaces netem with a token bucket filter in the `tc` commands, so that the test also works on kernels without netem. The
    /// bucket is smaller than any packet, so the filter drops every packet that it gets. These losses show which packets netem would
    /// get. Everything else uses the kernel's real traffic control.
    fn shim() -> impl Fn(&Command) -> Command {
        let bin = tempfile::tempdir().unwrap();
        let tc = bin.path().join("tc");
        let shim = r#"#!/bin/sh
n=$#
while [ $n -gt 0 ]; do
    word=$1; shift; n=$((n - 1))
    if [ "$word" = netem ]; then shift $n; n=0; set -- "$@" tbf rate 8bit burst 1 limit 1; else set -- "$@" "$word"; fi
done
exec /usr/sbin/tc "$@"
"#;
        std::fs::write(&tc, shim).unwrap();
        let mode = std::os::unix::fs::PermissionsExt::from_mode(0o755);
        std::fs::set_permissions(&tc, mode).unwrap();
        move |command: &Command| {
            let mut command = command.clone();
            let path = format!(
                "PATH={}:/usr/sbin:/usr/bin:/sbin:/bin",
                bin.path().display()
            );
            command.argv.splice(0..0, ["env".to_owned(), path]);
            command
        }
    }

    #[test]
    #[ignore = "needs root, nft, iptables, tc and bash"]
    fn netem_affects_only_the_chosen_ports_and_both_directions_of_the_clients() {
        let (world, with_shim) = (World::new(2, four), shim());
        let (capabilities, nodes) = (shaping(2, Method::Netem), [world.node(1), world.node(2)]);
        // Returns whether n1 answers the clients and n2, each at port 1 and 2380, by IPv4 and IPv6 alike.
        let answers = || {
            let calls = [&world.outer, &world.spaces[1]].map(|from| [(from, 1), (from, 2380)]);
            Vec::from_iter(calls.as_flattened().iter().map(|(from, port)| {
                let [by_four, by_six] = [four(1), six(1)].map(|to| {
                    let words = from.enter();
                    let mut call = std::process::Command::new(&words[0]);
                    call.args(&words[1..])
                        .args(["timeout", "0.7", "bash", "-c"]);
                    let call = call.arg(format!(": </dev/tcp/{to}/{port}"));
                    call.output().unwrap().status.code() == Some(1)
                });
                (by_four == by_six).then_some(by_four)
            }))
        };
        let filters = || world.run(1, &Command::new(["tc", "qdisc", "show"]));
        eventually("the bridge forwards", || answers() == [Some(true); 4]);
        let before = filters();
        for (options, way, expected) in [
            ("ports: [2380]", "egress", [true, true, true, false]),
            ("clients: only", "ingress", [false, true, true, true]),
            ("clients: only", "egress", [false, true, true, true]),
            (
                "clients: only, ports: [2380]",
                "ingress",
                [true, false, true, true],
            ),
        ] {
            let faults = format!("packets: {{ at: n1, duplicate: 5, {options} }}");
            let faults: Faults = serde_yaml::from_str(&faults).unwrap();
            let plan = planned(&faults.0[0].fault, &nodes, &capabilities, 3, 1);
            let mut action = plan.actions[0].clone();
            // Either direction alone must stop a handshake.
            let other = if way == "egress" {
                "ingress "
            } else {
                "egress "
            };
            action.apply.argv.retain(|it| !it.starts_with(other));
            world.run(1, &with_shim(&action.apply));
            assert_eq!(answers(), expected.map(Some), "{options}, {way}");
            let count = plan.probes.iter().find(|it| it.role == Role::Shaped);
            for probe in [&action.probe, count.unwrap()] {
                let Ask::On { command, .. } = &probe.ask else {
                    panic!("the probe must be a command on a node");
                };
                let said = world.run(1, command);
                assert!(said == "in force" || said.parse::<u64>().is_ok(), "{said}");
            }
            world.run(1, &action.undo);
            assert_eq!(
                (answers(), filters()),
                (vec![Some(true); 4], before.clone())
            );
        }
    }

    #[test]
    #[ignore = "needs root, nft, iptables, tc and ping"]
    fn netem_affects_only_packets_to_the_chosen_peers_and_keeps_the_qdiscs() {
        let (world, with_shim) = (World::new(4, four), shim());
        let capabilities = shaping(4, Method::Netem);
        let nodes: Vec<_> = (1..=4).map(|i| world.node(i)).collect();
        let spec: FaultSpec = "packets@n1".parse::<TrackSpec>().unwrap().fault;
        let plan = |fault: u32| planned(&spec, &nodes, &capabilities, fault, 1);
        let action = plan(3)
            .actions
            .into_iter()
            .find(|a| a.node == "n2")
            .unwrap();
        let lost = |to: String| {
            let ping = Command::new(["ping", "-n", "-c2", "-i0.02", "-W1", &to]);
            !world.exec(2, &ping).success()
        };
        let qdiscs = || world.run(2, &Command::new(["tc", "qdisc", "show", "dev", "eth0"]));
        let Ask::On { command: state, .. } = &action.probe.ask else {
            panic!("the probe must be a command on a node");
        };
        for own in [
            None,
            Some("root handle 7: tbf rate 1gbit burst 1mb limit 1mb"),
            Some("clsact"),
        ] {
            if let Some(own) = own {
                world.spaces[1].run(&format!("tc qdisc add dev eth0 {own}"));
            }
            eventually("the bridge forwards", || !lost(four(1)) && !lost(six(1)));
            let before = qdiscs();
            for _ in 0..2 {
                world.run(2, &with_shim(&action.apply));
                assert!(lost(four(1)) && lost(six(1)), "{}", qdiscs());
                assert!(!lost(four(3)) && !lost(six(3)), "{}", qdiscs());
                assert_eq!(world.run(2, state), "in force");
            }
            let second = plan(4)
                .actions
                .into_iter()
                .find(|a| a.node == "n2")
                .unwrap();
            let refused = world.exec(2, &with_shim(&second.apply));
            assert!(
                refused.complaint().contains("under another packet fault"),
                "{refused:?}"
            );
            world.run(2, &second.undo);
            assert!(lost(four(1)), "undoing fault 4 must not remove fault 3");
            for _ in 0..2 {
                world.run(2, &action.undo);
                assert_eq!(qdiscs(), before, "{own:?}");
                assert_eq!(world.run(2, state), "gone");
            }
            assert!(!lost(four(1)) && !lost(six(1)));
            let devices = world.run(2, &Command::new(["ip", "link"]));
            assert!(!devices.contains("schism"), "{devices}");
        }
    }
}
