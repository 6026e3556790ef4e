//! Tests two different faults that hit the same node of a real etcd cluster at the same time. The second fault begins while the
//! first is in force, and they are healed in either order. To measure whether a fault is in force, the tests use their own scripts,
//! which are independent of the injecting code.

use crate::{
    faults::{
        nodes::{World, apart, soon},
        root,
    },
    support::Shell,
};

/// The faults, all of which hit `n2`. Each entry has the settings of the fault, the node on which to run a script, and that script.
/// The script prints `yes` while the fault is in force.
const FAULTS: [(&str, &str, &str); 9] = [
    (
        "partition: { at: [[n2]] }",
        "n1",
        "ping -c1 -W1 n2 >/dev/null || echo yes",
    ),
    (
        "pause: { at: n2 }",
        "n2",
        "grep -q '^State:.T' /proc/$(cut -d' ' -f1 /run/schism-etcd.pid)/status && echo yes",
    ),
    (
        "kill: { at: n2 }",
        "n2",
        "for p in /proc/[0-9]*; do [ \"$(cat $p/comm 2>/dev/null)\" = etcd ] && exit 0; done; echo yes",
    ),
    (
        "cpu: { at: n2, threads: 1 }",
        "n2",
        "for p in /proc/[0-9]*; do tr '\\0' ' ' <$p/cmdline 2>/dev/null | grep -aq 'node [p]ressure' &&
           a=$(cut -d' ' -f14 $p/stat) && sleep 0.5 && b=$(cut -d' ' -f14 $p/stat) && [ $((b - a)) -ge 5 ] && echo yes && break; done",
    ),
    (
        "read-only: { at: n2 }",
        "n2",
        "touch /var/lib/schism-etcd/data/.try 2>/dev/null || echo yes; rm -f /var/lib/schism-etcd/data/.try 2>/dev/null",
    ),
    (
        // Without spare descriptors, etcd ends when it next looks for old files to remove, and has no limit to measure.
        "descriptors: { at: n2, spare: 50 }",
        "n2",
        "l=$(sed -n 's/^Max open files *\\([0-9]*\\) .*/\\1/p' /proc/$(cut -d' ' -f1 /run/schism-etcd.pid)/limits)
         [ \"$l\" -lt 200 ] && echo yes",
    ),
    (
        "memory: { at: n2, megabytes: 64 }",
        "n2",
        "for p in /proc/[0-9]*; do tr '\\0' ' ' <$p/cmdline 2>/dev/null | grep -aq 'node [p]ressure' &&
           r=$(sed -n 's/^VmRSS:[[:space:]]*\\([0-9]*\\) .*/\\1/p' $p/status) && [ \"${r:-0}\" -gt 60000 ] && echo yes && break; done",
    ),
    (
        "packets: { at: [[n2]], delay: 60ms }",
        "n1",
        // Let `ping` measure the time itself (`-U`). By default, it uses the kernel's timestamp of the incoming packet. That
        // timestamp is taken before the fault delays the packet, so the delay would not be seen.
        "t=$(ping -U -c2 -i0.2 -W1 n2 | sed -n 's/^rtt.*= \\([0-9]*\\)\\..*/\\1/p'); [ \"${t:-0}\" -ge 100 ] && echo yes",
    ),
    (
        "clock: { at: n2, how: [ahead], by: 100s..200s }",
        "n2",
        "[ -n \"$(ls /run/schism/clock 2>/dev/null)\" ] && echo yes",
    ),
];

/// The pairs of faults that are injected together, by their positions in `FAULTS`.
const PAIRS: [(usize, usize); 7] = [(0, 1), (3, 5), (4, 6), (5, 2), (7, 4), (8, 1), (7, 8)];

impl World {
    fn in_force(&self, fault: usize) -> bool {
        let (_, node, question) = FAULTS[fault];
        self.on(node, &format!("{question}\nexit 0")) == "yes"
    }

    /// Returns everything that these faults may leave on the nodes, except the timers with which nodes heal themselves. A copy of
    /// the schism binary also counts as a leftover: the nodes of a lab (a local cluster) already have the binary, and need no copy.
    fn leftovers(&self) -> Vec<String> {
        let mut all = self.all_traces();
        all.extend(self.on_each(
            // List only the rules of iptables, not its chains: on first use, iptables creates some empty chains that stay.
            "nft list tables | grep schism; iptables-save | grep ^-A; ip6tables-save | grep ^-A; find /run/schism -mindepth 1 2>/dev/null | grep -v /run/schism/nodes-n; ls /var/tmp
             cat /proc/$(cut -d' ' -f1 /run/schism-etcd.pid)/cgroup; exit 0",
        ));
        all
    }
}

fn faults_of_different_sorts_on_one_node_heal_alone_in_a_lab() {
    let list = FAULTS.map(|(fault, ..)| fault).join(", ");
    let world = World::new("overlaps", &format!("{{ {list} }}"));
    let none = |what: &str| {
        for (fault, (name, ..)) in FAULTS.iter().enumerate() {
            assert!(!world.in_force(fault), "{what}: {name}");
        }
    };
    none("before");
    let before = world.leftovers();
    for (a, b) in PAIRS {
        for (goes, stays) in [(a, b), (b, a)] {
            let what = format!("{}, {}", FAULTS[goes].0, FAULTS[stays].0);
            world.inject(a);
            soon(&format!("{what}: the first"), || world.in_force(a));
            world.inject(b);
            // Wait, because a fault that fills the memory needs a moment.
            soon(&format!("{what}: the second"), || world.in_force(b));
            world.heal(goes);
            soon(&format!("{what}: one is gone"), || !world.in_force(goes));
            soon(&format!("{what}: the other stays"), || {
                world.in_force(stays)
            });
            world.heal(stays);
            soon(&format!("{what}: both are gone"), || !world.in_force(stays));
            world.healthy();
            let after = world.leftovers();
            assert_eq!(after, before, "{what}");
        }
    }
    none("after");
    world.lab.down().expect("the lab shuts down");
}

/// The only node is killed while its disk is slow. Then the disk becomes slow, and recovers, while the node is down. No read
/// succeeds during the kills, and the run passes all the same.
#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn a_slow_disk_and_a_kill_meet_on_a_single_node() {
    let _alone = root::alone(&["etcd"]);
    let shell = Shell::new();
    let config = "
target: { adapter: etcd }
cluster: { lab: 1 }
faults: { disk: { at: n1, how: slow, delay: 30ms }, kill: { at: n1 } }
run: { time: 16s, rate: 50/s }
schedule:
  script:
    - { at: 2s, inject: disk, for: 6s }
    - { at: 4s, inject: kill, for: 2s }
    - { at: 10s, inject: kill, for: 5s }
    - { at: 11s, inject: disk, for: 2s }
";
    shell.write("schism.yaml", config);
    let run = shell.judged(&["run"]).code(0);
    run.says("4 planned, 4 injected, 4 verified, 4 healed");
    let steps = std::fs::read_to_string(shell.path().join("runs/latest/faults.jsonl"));
    let steps = steps.expect("the record of the faults");
    assert!(
        !steps.contains("had already ended"),
        "healing the disk started the process: {steps}"
    );
    root::assert_nothing_left(shell.path());
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and etcd"]
    fn different_faults_on_one_node_heal_independently_in_either_order() {
        let _alone = root::alone(&["etcd"]);
        apart(faults_of_different_sorts_on_one_node_heal_alone_in_a_lab);
    }
}
