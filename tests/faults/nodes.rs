//! Tests faults of single nodes. Each test creates a cluster on this machine (a lab) with a real etcd. Before, during and after a
//! fault, the test measures the state of all nodes, independently of the code that injects the fault.

use std::{path::PathBuf, sync::Arc, time::Duration};

use control::{
    Auth, Cluster, Command, Endpoint, HostKeys, Node, Processes, Remote, RemoteExt, Ssh, System,
};
use etcd::Etcd;
use history::{
    Nanos, Outcome,
    fault::{FaultEvent, FaultId},
};
use lab::{Lab, LabConfig};
use nemesis::{
    DeadMan, Environments, Faults, Injector, Kind, NemesisOp, NemesisResult, Prepared, UndoLog,
    preflight,
};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use crate::{faults::root, support::eventually};

/// A lab with a running system, and an injector for faults.
pub(crate) struct World<S = Etcd> {
    pub(crate) cluster: Cluster,
    pub(crate) system: Arc<S>,
    /// The part of schism that injects faults. `None` after [`World::die`].
    injector: Option<Injector>,
    pub(crate) faults: Faults,
    steps: Arc<parking_lot::Mutex<Vec<FaultEvent>>>,
    // Fields are dropped in declaration order. `lab` comes after the fields above, so that their SSH connections close first.
    pub(crate) lab: Lab,
    _dir: tempfile::TempDir,
}

pub(crate) const NODES: [&str; 3] = ["n1", "n2", "n3"];
const PID_FILE: &str = "/run/schism-etcd.pid";

/// Returns the path of the schism binary.
pub(crate) fn program() -> PathBuf {
    PathBuf::from(env!("CARGO_BIN_EXE_schism"))
}

/// Moves this thread, and all threads that it starts later, into the network of a lab. Connects to the lab's nodes.
pub(crate) fn reach(lab: &Lab) -> Cluster {
    let path = format!("/proc/{}/ns/net", lab.supervisor_pid());
    let network = std::fs::File::open(path).expect("the lab is up");
    let entered = move_into_link_name_space(
        std::os::fd::AsFd::as_fd(&network),
        Some(LinkNameSpaceType::Network),
    );
    entered.expect("root may enter the lab's network");
    let connect = |to: lab::SshAccess| {
        let key = Auth::Key {
            file: to.private_key,
            passphrase: None,
        };
        let endpoint = Endpoint::new(to.node, to.user, HostKeys::Pinned(to.host_key));
        let ssh = Ssh::connect(endpoint.port(to.port).auth(vec![key])).expect("sshd answers");
        Arc::new(ssh) as Arc<dyn Remote>
    };
    let access = lab.ssh().expect("the lab is up");
    let remotes = access.into_iter().map(connect).collect();
    Cluster::new(remotes, vec![lab.control_address().to_string()])
}

impl World {
    /// Starts a lab with etcd. `faults` lists the faults that the test will inject, written as on the command line or in YAML.
    pub(crate) fn new(name: &str, faults: &str) -> Self {
        Self::of(name, 3, faults, Etcd::new)
    }

    /// Returns the pid of a node's etcd, or an empty string if there is none. Finds the process by its name, not by its pid file.
    fn etcd_on(&self, node: &str) -> String {
        self.on(
            node,
            "for p in /proc/[0-9]*; do [ \"$(cat $p/comm 2>/dev/null)\" = etcd ] && echo ${p#/proc/}; done; exit 0",
        )
    }

    fn numbers(&self) -> Vec<String> {
        NODES.iter().map(|node| self.etcd_on(node)).collect()
    }
}

impl<S: System + Processes + 'static> World<S> {
    /// Starts a lab with any system.
    pub(crate) fn of(
        name: &str,
        nodes: u8,
        faults: &str,
        system: impl FnOnce(Vec<Node>) -> S,
    ) -> Self {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let name = format!("{name}-{}", std::process::id());
        let config = LabConfig::new(name, nodes, program()).owned();
        let lab = Lab::up(&config).expect("a lab");
        let cluster = reach(&lab);
        let system = Arc::new(system(cluster.nodes().to_vec()));
        let faults: Faults = serde_yaml::from_str(faults).expect("faults");
        let serve = || {
            System::start(&*system, &cluster).expect("the system starts");
            system
                .await_healthy(&cluster, Duration::from_secs(60))
                .expect("the system becomes healthy");
        };
        let fill = faults
            .0
            .iter()
            .any(|track| track.fault.kind() == Kind::Fill);
        if fill {
            serve();
            own_file_systems(&cluster, &*system);
        }
        let Prepared { capabilities, .. } = preflight(&faults, &cluster, &*system, &program())
            .map_err(|refused| refused.iter().map(ToString::to_string).collect::<Vec<_>>())
            .expect("the faults pass the preflight checks");
        let ledger = UndoLog::open(&dir.path().join("ledger.jsonl")).expect("a ledger");
        let deadman = DeadMan::new(cluster.clone(), "nodes", Duration::from_secs(15));
        if !fill {
            let to = nemesis::RunUndo {
                run: "nodes",
                undo_log: &ledger,
                deadman: &deadman,
            };
            let environments = Environments::lay(&faults, &cluster, &*system, &capabilities, to);
            let environments = environments.expect("the environment files are created");
            serve();
            environments
                .take_effect()
                .expect("the system uses the environment files");
        }
        let steps = Arc::new(parking_lot::Mutex::new(Vec::new()));
        let keep = Arc::clone(&steps);
        let injector = Injector::new(
            cluster.clone(),
            Arc::clone(&system) as Arc<dyn System>,
            capabilities,
            ledger,
            deadman,
            Arc::new(|| Nanos(0)),
            Arc::new(move |event: &FaultEvent| keep.lock().push(event.clone())),
        );
        Self {
            cluster,
            system,
            injector: Some(injector),
            faults,
            steps,
            lab,
            _dir: dir,
        }
    }

    /// Ends the injector without healing anything, as if schism had died.
    pub(crate) fn die(&mut self) {
        self.injector = None;
    }

    fn injector(&self) -> &Injector {
        self.injector.as_ref().expect("`die` was not called")
    }

    fn said(&self) -> String {
        let steps = self.steps.lock();
        let lines = steps
            .iter()
            .map(|s| format!("{:?} {}: {}\n", s.step, s.ok, s.detail));
        lines.collect()
    }

    /// Injects the fault at position `number` (from 0) of the test's list of faults. Checks that schism has verified its effect.
    #[track_caller]
    pub(crate) fn inject(&self, number: usize) {
        let outcome = self.injector().carry_out(&NemesisOp::Inject {
            fault: FaultId(number as u32),
            spec: self.faults.0[number].fault.clone(),
            seed: 7 + number as u64,
        });
        assert!(
            matches!(
                outcome,
                Outcome::Ok(NemesisResult::Injected { verified: true, .. })
            ),
            "{outcome:?}\n{}",
            self.said()
        );
    }

    /// Heals the fault at position `number` (from 0) of the list, and checks that schism has verified that the fault is gone.
    #[track_caller]
    pub(crate) fn heal(&self, number: usize) {
        let outcome = self.injector().carry_out(&NemesisOp::Heal {
            fault: FaultId(number as u32),
        });
        assert_eq!(
            outcome,
            Outcome::Ok(NemesisResult::Healed { verified: true }),
            "{}",
            self.said()
        );
    }

    /// Runs a script on a node, and returns its output.
    pub(crate) fn on(&self, node: &str, script: &str) -> String {
        let script = Command::script::<&str>(script, []).root().idempotent();
        let output = self
            .cluster
            .remote(node)
            .exec(&script)
            .expect("the node answers");
        assert!(
            output.success(),
            "{node}: {script:?}: {}",
            output.complaint()
        );
        output.text()
    }

    pub(crate) fn on_each(&self, script: &str) -> Vec<String> {
        NODES.iter().map(|node| self.on(node, script)).collect()
    }

    /// Returns everything that schism may have left on a node: processes, files, mounts and limits.
    fn traces(&self, node: &str) -> String {
        self.on(
            node,
            r#"
            for p in /proc/[0-9]*; do tr '\0' ' ' <$p/cmdline 2>/dev/null | grep -a -e 'schism-crash-[l]oop' -e 'node [p]ressure'; done
            ls -d /run/schism/loops /run/schism/pressure /run/schism/restarts /run/schism/maintenance /run/schism/read-only /var/lib/schism-spoil /var/lib/schism-power /var/lib/schism-membership 2>/dev/null
            grep schism-etcd /proc/mounts
            grep 'open files' /proc/$(cut -d' ' -f1 /run/schism-etcd.pid)/limits
            exit 0"#,
        )
    }

    pub(crate) fn all_traces(&self) -> Vec<String> {
        NODES.iter().map(|node| self.traces(node)).collect()
    }

    pub(crate) fn healthy(&self) {
        self.system
            .await_healthy(&self.cluster, Duration::from_secs(30))
            .expect("the system becomes healthy again");
    }
}

/// Moves the data of each node to a small file system of its own.
fn own_file_systems(cluster: &Cluster, etcd: &(impl System + Processes)) {
    let script = "cd /var/lib/schism-etcd && cp -a data old && mount -t tmpfs -o size=256m none data && cp -a old/. data && rm -r old";
    for node in cluster.nodes() {
        let remote = cluster.remote(&node.name);
        for command in [
            etcd.kill(node),
            Command::script::<&str>(script, []),
            Processes::start(etcd, node),
        ] {
            remote.run(&command).expect("the data is moved");
        }
    }
    etcd.await_healthy(cluster, Duration::from_secs(30))
        .expect("etcd serves");
}

/// Runs a test on its own thread, because the thread enters a lab's network and never leaves it.
pub(crate) fn apart(test: impl FnOnce() + Send) {
    std::thread::scope(|scope| {
        let ended = scope.spawn(test).join();
        ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    });
}

#[track_caller]
pub(crate) fn soon(what: &str, holds: impl FnMut() -> bool) {
    assert!(
        eventually(Duration::from_secs(120), holds),
        "not within 120 s: {what}"
    );
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn terminate_crash_loop_and_restart_affect_only_their_targets() {
    let _alone = root::alone(&["etcd"]);
    apart(process_faults_hit_only_the_chosen_nodes_in_a_lab);
}

fn process_faults_hit_only_the_chosen_nodes_in_a_lab() {
    let world = World::new(
        "processes",
        "{ terminate: { at: n1 }, crash-loop: { at: n2, up: 300ms, down: 100ms }, rolling-restart: { gap: 1s } }",
    );
    let (before, traces) = (world.numbers(), world.all_traces());
    assert!(before.iter().all(|number| !number.is_empty()));

    world.inject(0);
    assert_eq!(world.etcd_on("n1"), "");
    let log = world.on("n1", "tail -n 100 /var/log/schism-etcd.log");
    assert!(
        log.contains("closed etcd server"),
        "etcd should have shut down gracefully: {log}"
    );
    assert_eq!(world.numbers()[1..], before[1..]);
    world.heal(0);
    world.healthy();
    assert_eq!(world.numbers()[1..], before[1..]);

    // This fault kills and starts etcd on n2 in a loop, so its pid changes several times.
    world.inject(1);
    let mut seen = std::collections::BTreeSet::new();
    soon("the pid of etcd on n2 changes three times", || {
        seen.insert(world.etcd_on("n2"));
        seen.iter().filter(|number| !number.is_empty()).count() >= 4
    });
    assert_eq!(world.etcd_on("n3"), before[2]);
    world.heal(1);
    world.healthy();
    let after = world.etcd_on("n2");
    std::thread::sleep(Duration::from_secs(1));
    assert_eq!(world.etcd_on("n2"), after, "the crash loop must have ended");

    let before = world.numbers();
    world.inject(2);
    let after = world.numbers();
    for (before, after) in before.iter().zip(&after) {
        assert!(!after.is_empty() && before != after);
    }
    let started = |node: &str| -> u64 {
        let ticks = world.on(
            node,
            &format!("sed 's/.*) //' /proc/$(cut -d' ' -f1 {PID_FILE})/stat | cut -d' ' -f20"),
        );
        ticks.parse().expect("a number")
    };
    let [one, two, three] = NODES.map(started);
    assert!(
        one + 50 < two && two + 50 < three,
        "the nodes should restart one after the other; start times: {one} {two} {three}"
    );
    world.heal(2);
    assert_eq!(world.numbers(), after, "healing must not restart etcd");
    world.healthy();
    assert_eq!(world.all_traces(), traces);
    world.lab.down().expect("the lab shuts down");
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn cpu_memory_and_descriptor_faults_take_effect_and_heal() {
    let _alone = root::alone(&["etcd"]);
    apart(cpu_memory_and_descriptor_faults_take_effect_and_heal_in_a_lab);
}

fn cpu_memory_and_descriptor_faults_take_effect_and_heal_in_a_lab() {
    let world = World::new(
        "short",
        "{ cpu: { at: n1, threads: 1, nice: 19 }, memory: { at: n2, megabytes: 200 }, descriptors: { at: n3 } }",
    );
    let (before, traces) = (world.numbers(), world.all_traces());
    let holder = "for p in /proc/[0-9]*; do tr '\\0' ' ' <$p/cmdline 2>/dev/null | grep -q 'pressure [h]old' && echo ${p#/proc/}; done; exit 0";
    assert_eq!(world.on_each(holder), ["", "", ""]);

    world.inject(0);
    let pid = world.on("n1", holder);
    let ticks = |pid: &str| -> u64 {
        let ticks = world.on(
            "n1",
            &format!("sed 's/.*) //' /proc/{pid}/stat | cut -d' ' -f12"),
        );
        ticks.parse().expect("a number")
    };
    let first = ticks(&pid);
    soon("the fault uses 0.5 s of CPU time on n1", || {
        ticks(&pid) > first + 50
    });
    assert_eq!(world.on_each(holder)[1..], ["", ""]);

    // Inject the second and the third fault while the first one is in force.
    world.inject(1);
    let pid = world.on("n2", holder);
    let resident = world.on("n2", &format!("grep VmRSS /proc/{pid}/status | tr -dc 0-9"));
    assert!(
        resident.parse::<u64>().expect("a number") >= 200 << 10,
        "{resident}"
    );

    let connects = |from: &str, to: &str| {
        // Send a request and wait for the answer, because the kernel accepts connections even if the server does not. Open
        // several connections at the same time. A single connection might succeed even if the server is at its descriptor limit,
        // because the server can accept a new connection whenever it closes an old one.
        let script = format!(
            r#"one() {{
                exec 3<>/dev/tcp/{to}/2379 && printf "GET /version HTTP/1.1\r\nHost: etcd\r\n\r\n" >&3 || exit 0
                timeout 3 head -n1 <&3
                sleep 3
            }}
            for i in $(seq 12); do one 2>/dev/null & done
            wait"#
        );
        let answers = world.on(from, &format!("exec timeout 20 bash -c '{script}'"));
        match answers.matches("200 OK").count() {
            12 => "yes",
            _ => "no",
        }
    };
    soon("n3 serves", || connects("n1", "10.77.0.3") == "yes");
    world.inject(2);
    // Try several times. The server may still be closing the connections of the previous check. That frees file descriptors, so
    // the server can accept new connections until the fault notices this and lowers the server's descriptor limit further.
    soon("n3 stops accepting connections", || {
        connects("n1", "10.77.0.3") == "no"
    });
    soon("n1 serves n3", || connects("n3", "10.77.0.1") == "yes");
    assert_eq!(connects("n1", "10.77.0.3"), "no", "n3 must stay blocked");

    for number in [1, 0, 2] {
        world.heal(number);
    }
    // Every 30 s, etcd opens its directories. If the limit on file descriptors prevents this, etcd exits. A real run restarts
    // etcd before the final reads, so this test restarts etcd on n3, too.
    let start = Processes::start(&*world.system, &world.cluster.nodes()[2]);
    world.cluster.remote("n3").run(&start).expect("etcd runs");
    soon("n3 serves again", || connects("n1", "10.77.0.3") == "yes");
    assert_eq!(world.on_each(holder), ["", "", ""]);
    assert_eq!(world.numbers()[..2], before[..2], "no restart on n1 or n2");
    assert_eq!(world.all_traces(), traces);
    world.lab.down().expect("the lab shuts down");
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn data_is_damaged_on_one_node_and_restored() {
    let _alone = root::alone(&["etcd"]);
    apart(data_is_damaged_on_one_node_and_restored_in_a_lab);
}

fn data_is_damaged_on_one_node_and_restored_in_a_lab() {
    let world = World::new(
        "damage",
        "{ corrupt: { at: n2, ending: .db }, read-only: { at: n3 } }",
    );
    let traces = world.all_traces();
    // Create files for the fault to damage. Nothing else changes them, not even etcd.
    let sums = "cd /var/lib/schism-etcd/data && for n in 1 2 3 4 5 6 7 8; do head -c 20000 /dev/urandom >$n.db; done; exit 0";
    world.on_each(sums);
    let sums = "cd /var/lib/schism-etcd/data && sha256sum [1-8].db";
    let before = world.on_each(sums);
    world.inject(0);
    let during = world.on_each(sums);
    assert_ne!(before[1], during[1]);
    assert_eq!((&before[0], &before[2]), (&during[0], &during[2]));
    world.heal(0);
    assert_eq!(world.on_each(sums), before);

    let write = "touch /var/lib/schism-etcd/data/new 2>&1 && rm /var/lib/schism-etcd/data/new && echo written; exit 0";
    let mounts = world.on("n3", "cat /proc/self/mounts");
    assert_eq!(world.on_each(write), ["written"; 3]);
    world.inject(1);
    let said = world.on_each(write);
    assert_eq!(said[..2], ["written"; 2]);
    assert!(said[2].contains("Read-only file system"), "{said:?}");
    world.heal(1);
    assert_eq!(world.on_each(write), ["written"; 3]);
    assert_eq!(world.on("n3", "cat /proc/self/mounts"), mounts);
    assert_eq!(world.on_each(sums), before);
    assert_eq!(world.all_traces(), traces);
    world.healthy();
    world.lab.down().expect("the lab shuts down");
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn a_node_that_loses_its_power_comes_back_with_its_disk_and_nothing_else() {
    let _alone = root::alone(&["etcd"]);
    apart(a_node_that_loses_its_power_comes_back_with_its_disk_and_nothing_else_in_a_lab);
}

fn a_node_that_loses_its_power_comes_back_with_its_disk_and_nothing_else_in_a_lab() {
    let world = World::new("power", "{ power: { at: n2 } }");
    let (before, traces) = (world.numbers(), world.all_traces());
    // On each node, create a file on the disk and a file in memory, and start a process.
    // Only the file on the disk survives a power loss.
    world.on_each("echo kept >/var/lib/kept; echo lost >/run/lost");
    world.on_each("setsid sleep 300 </dev/null >/dev/null 2>&1 & exit 0");
    let born = "sed 's/.*) //' /proc/1/stat | cut -d' ' -f20";
    let left = "cat /var/lib/kept; cat /run/lost 2>/dev/null; for p in /proc/[0-9]*; do cat $p/comm; done 2>/dev/null | grep -c sleep; exit 0";
    let first = world.on_each(born);
    assert_eq!(world.on_each(left), ["kept\nlost\n1"; 3]);
    world.inject(0);
    assert_eq!(
        world.on_each(left),
        ["kept\nlost\n1", "kept\n0", "kept\nlost\n1"]
    );
    let second = world.on_each(born);
    assert_eq!((&first[0], &first[2]), (&second[0], &second[2]));
    assert_ne!(first[1], second[1], "n2 must have a new init process");
    assert_eq!(world.etcd_on("n2"), "");
    world.heal(0);
    world.healthy();
    assert_ne!(world.etcd_on("n2"), "");
    assert_eq!(
        (&world.etcd_on("n1"), &world.etcd_on("n3")),
        (&before[0], &before[2])
    );
    assert_eq!(world.all_traces(), traces);
    world.lab.down().expect("the lab shuts down");
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn leader_transfer_compaction_and_member_replacement_take_effect() {
    let _alone = root::alone(&["etcd"]);
    apart(leader_moves_maintenance_and_member_replacement_work_in_a_lab);
}

fn leader_moves_maintenance_and_member_replacement_work_in_a_lab() {
    let world = World::new(
        "operators",
        "{ move-leader: , maintenance: { at: n1, chore: compact }, membership: { at: n3 } }",
    );
    let (before, traces) = (world.numbers(), world.all_traces());
    let ctl = |words: &str| {
        let ends = "http://10.77.0.1:2379,http://10.77.0.2:2379,http://10.77.0.3:2379";
        world.on(
            "n1",
            &format!("ETCDCTL_API=3 etcdctl --endpoints={ends} {words} 2>&1; exit 0"),
        )
    };
    // The fifth column of the output says whether a member is the leader.
    let leader = || -> Vec<usize> {
        let status = ctl("endpoint status");
        let lines = status.lines().enumerate();
        lines
            .filter(|(_, line)| line.split(", ").nth(4) == Some("true"))
            .map(|(number, _)| number)
            .collect()
    };
    let first = leader();
    assert_eq!(first.len(), 1);
    world.inject(0);
    let second = leader();
    assert_eq!(second.len(), 1);
    assert_ne!(first, second);
    world.heal(0);

    for value in 0..5 {
        assert_eq!(ctl(&format!("put k {value}")), "OK");
    }
    assert_eq!(ctl("get k --rev=3 --print-value-only"), "1");
    world.inject(1);
    assert!(ctl("get k --rev=3").contains("compacted"));
    assert_eq!(ctl("get k --print-value-only"), "4");
    world.heal(1);
    assert_eq!(world.numbers(), before);

    let ids = || ctl("member list | cut -d, -f1,3 | sort");
    let members = ids();
    world.inject(2);
    assert!(!ids().contains("n3"), "{}", ids());
    assert_eq!(ids().lines().count(), 2);
    assert_eq!(ctl("--endpoints=http://10.77.0.2:2379 put k alone"), "OK");
    world.heal(2);
    world.healthy();
    let again = ids();
    let unchanged = |ids: &str| {
        ids.lines()
            .filter(|line| !line.ends_with("n3"))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    assert_eq!(unchanged(&members), unchanged(&again));
    assert_eq!(again.lines().count(), 3);
    assert_ne!(members, again, "n3 must have a new member id");
    assert_eq!(
        ctl("--endpoints=http://10.77.0.3:2379 get k --print-value-only"),
        "alone"
    );
    assert_eq!(world.numbers()[..2], before[..2]);
    assert_eq!(world.all_traces(), traces);
    world.lab.down().expect("the lab shuts down");
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn only_a_small_dedicated_file_system_is_filled() {
    let _alone = root::alone(&["etcd"]);
    apart(a_small_separate_disk_is_filled_in_a_lab);
}

fn a_small_separate_disk_is_filled_in_a_lab() {
    let world = World::new("full", "{ fill: { at: n1 } }");
    let write = "head -c 200000 /dev/zero 2>/dev/null >/var/lib/schism-etcd/data/probe && echo written; rm -f /var/lib/schism-etcd/data/probe";
    let files = "cd /var/lib/schism-etcd/data && find . | sort";
    let before = world.on_each(files);
    assert_eq!(world.on_each(write), ["written"; 3]);
    world.inject(0);
    assert_eq!(world.on_each(write), ["", "written", "written"]);
    world.heal(0);
    assert_eq!(world.on_each(write), ["written"; 3]);
    assert_eq!(world.on_each(files), before);
    world.healthy();

    // Schism refuses faults that would affect the whole machine, and faults that a lab does not support.
    let refused = |faults: &str| {
        let faults: Faults = serde_yaml::from_str(faults).expect("faults");
        let program = PathBuf::from(env!("CARGO_BIN_EXE_schism"));
        let refused = preflight(&faults, &world.cluster, &*world.system, &program);
        refused.err().expect("the fault is refused")[0].to_string()
    };
    assert!(refused("freeze").contains("control groups"));
    assert!(refused("{ power: { command: reboot } }").contains("this machine's kernel"));
    for node in world.cluster.nodes() {
        world
            .cluster
            .remote(&node.name)
            .run(&world.system.kill(node))
            .expect("etcd is killed");
    }
    world.on_each("umount /var/lib/schism-etcd/data");
    assert!(refused("fill").contains("root file system"));
    world.lab.down().expect("the lab shuts down");
}
