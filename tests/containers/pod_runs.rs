//! Tests whole runs whose nodes are Kubernetes pods, using the fake `kubectl` from `pods.rs`. The members of a real etcd
//! cluster listen at the addresses of the pods.

use std::{
    fs,
    hash::{BuildHasher, RandomState},
    net::TcpStream,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::Duration,
};

use crate::{
    containers::{
        crash,
        pods::{Pods, lock_addresses},
        root,
    },
    support::{
        eventually, needs,
        planted::{files_without, were_redacted},
    },
};

/// Three members of etcd at the addresses of the pods. Dropping this value kills them.
struct Members(Vec<Child>);

impl Members {
    fn start(folder: &Path) -> Self {
        let hosts = [("etcd-0", 3), ("etcd-1", 2), ("etcd-2", 4)];
        let at = |host: u8, port: u16| format!("http://127.88.0.{host}:{port}");
        let all = hosts.map(|(name, host)| format!("{name}={}", at(host, 2380)));
        let start = |(name, host): (&str, u8)| {
            let log = fs::File::create(folder.join(format!("{name}.log")));
            Command::new("etcd")
                .args(["--name", name, "--initial-cluster", &all.join(",")])
                .args(["--listen-client-urls", &at(host, 2379)])
                .args(["--advertise-client-urls", &at(host, 2379)])
                .args(["--listen-peer-urls", &at(host, 2380)])
                .args(["--initial-advertise-peer-urls", &at(host, 2380)])
                .arg("--data-dir")
                .arg(folder.join(name))
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .stderr(log.expect("writable"))
                .spawn()
                .expect("etcd starts")
        };
        let members = Self(hosts.map(start).into());
        let listens =
            |(_, host): (&str, u8)| TcpStream::connect((format!("127.88.0.{host}"), 2379));
        let ready = || hosts.into_iter().all(|member| listens(member).is_ok());
        assert!(eventually(Duration::from_secs(30), ready));
        members
    }
}

impl Drop for Members {
    fn drop(&mut self) {
        for member in &mut self.0 {
            // Ignore an error: the member may have ended by itself.
            let _ = member.kill();
            let _ = member.wait();
        }
    }
}

const FAULTS: &str = "
target: etcd
cluster: { pods: default/app=etcd, debug_image: lab/tools }
run: { time: 21s, rate: 100/s }
schedule:
  script:
    - { at: 1s, inject: partition@etcd-0, for: 4s }
    - { at: 9s, inject: kill@etcd-1, for: 2s }
    - { at: 15s, inject: partition@one-way, for: 3s }
";

#[test]
#[ignore = "needs etcd"]
fn a_container_that_aborts_in_a_pod_fails_the_run() {
    needs(&["etcd"]);
    let _alone = lock_addresses();
    let pods = Pods::new().with("aborted", "etcd-1");
    let _members = Members::start(pods.shell.path());
    let run =
        "run etcd --pods default/app=etcd --faults none --time 3s --rate 100/s --progress none";
    pods.schism(&run.split(' ').collect::<Vec<_>>()).code(1);
    let crash = crash(&pods.read("verdict.json"));
    assert!(crash.contains("etcd-1"), "{crash}");
    assert!(pods.read("nodes/etcd-1/container.log").contains("SIGABRT"));
    let files = files_without(&pods.shell.path().join("runs"), &["pl4nted"]);
    were_redacted(&files, &["container.log"]);
}

const LONG: &str = "
target: etcd
cluster: { pods: default/app=etcd, debug_image: lab/tools, lease: 3s }
run: { time: 100s, rate: 100/s }
schedule: { script: [{ at: 1s, inject: partition@etcd-0, for: 90s }] }
";

#[test]
#[ignore = "needs etcd"]
fn cuts_in_pods_are_healed_when_schism_is_killed() {
    needs(&["etcd"]);
    let _alone = lock_addresses();
    // These pods do not run as root, so the cuts need a container that does.
    let pods = Pods::new().with("user", "1000");
    let _members = Members::start(pods.shell.path());
    pods.shell.write("long.yaml", LONG);
    let mut command = pods.command(&["run", "long.yaml"]);
    command.stdout(Stdio::null()).stderr(Stdio::null());
    let mut run = command.spawn().expect("schism starts");
    let cuts = || {
        let all = ["etcd-0", "etcd-1", "etcd-2"]
            .map(|pod| pods.shell.path().join("state/cuts-".to_owned() + pod));
        let cut = |file: &PathBuf| fs::read(file).is_ok_and(|text| !text.is_empty());
        all.iter().filter(|file| cut(file)).count()
    };
    let made = eventually(Duration::from_secs(60), || cuts() == 3);
    run.kill().expect("schism can be killed");
    run.wait().expect("schism ends");
    assert!(made);
    assert!(eventually(Duration::from_secs(60), || cuts() == 0));
    let healed = pods.schism(&["heal"]).code(0);
    healed.says("partition").says("removed schism_");
}

/// Tests the script with which schism pauses processes from inside a pod. The test runs the script on this machine. A control
/// group with a container ID in its name stands in for the container.
#[test]
#[ignore = "needs root and control groups"]
fn all_processes_of_one_container_are_stopped_and_continue() {
    root::needed();
    let folders = ["/sys/fs/cgroup/pids", "/sys/fs/cgroup"].map(Path::new);
    let folder = folders
        .into_iter()
        .find(|folder| folder.join("cgroup.procs").exists());
    let id = format!("{:064x}", RandomState::new().hash_one(()));
    let group = folder
        .expect("control groups")
        .join(format!("schism-test-{id}"));
    fs::create_dir(&group).expect("root may create groups");
    let mut sleep = Command::new("sleep").arg("60").spawn().expect("sleep runs");
    let pid = sleep.id().to_string();
    let entered = fs::write(group.join("cgroup.procs"), &pid);
    let script = include_str!("../../harness/nodes/src/containers/pods/scripts/processes.sh");
    let says = |what: &str| {
        let said = Command::new("sh")
            .args(["-c", script, "schism", what, &id])
            .output();
        String::from_utf8(said.expect("sh starts").stdout).expect("text")
    };
    let state = |wanted: &str| eventually(Duration::from_secs(5), || says("look").trim() == wanted);
    let mut seen = vec![state("running")];
    says("STOP");
    seen.push(state("paused"));
    says("CONT");
    seen.push(state("running"));
    sleep.kill().expect("sleep can be killed");
    sleep.wait().expect("sleep ends");
    assert!(eventually(Duration::from_secs(5), || fs::remove_dir(
        &group
    )
    .is_ok()));
    entered.expect("root may move processes");
    assert_eq!(seen, [true; 3]);
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs etcd"]
    fn a_partition_is_verified_although_kubectl_is_slow() {
        needs(&["etcd"]);
        let _alone = lock_addresses();
        let pods = Pods::new().with("shared", "").with("slow", "");
        let _members = Members::start(pods.shell.path());
        pods.shell.write("faults.yaml", FAULTS);
        let script = "schedule.script=[{at: 1s, inject: partition@etcd-0, for: 9s}]";
        let run = ["run", "faults.yaml", "--time", "15s", "--set", script];
        pods.schism(&run).code(0);
        let steps = pods.steps("partition");
        let verified = steps.iter().any(|(step, ok, _)| step == "verify" && *ok);
        assert!(verified, "{steps:#?}");
    }

    #[test]
    #[ignore = "needs etcd"]
    fn faults_on_pods_are_seen_to_take_effect_and_to_heal() {
        needs(&["etcd"]);
        let _alone = lock_addresses();
        let pods = Pods::new().with("shared", "");
        let _members = Members::start(pods.shell.path());
        pods.shell.write("faults.yaml", FAULTS);
        let run = ["run", "faults.yaml", "--progress", "none"];
        pods.schism(&run)
            .code(0)
            .says("PASS")
            .says("each pod gets a container with the image lab/tools");
        assert!(
            pods.read("faults.jsonl")
                .contains("kill by deleting the pod etcd-1")
        );
        let ends = fs::read_to_string(pods.shell.path().join("state/ends"));
        assert_eq!(
            ends.expect("a pod was deleted"),
            "STOP etcd-1\ndelete etcd-1\n"
        );
        for (kind, times) in [("partition", 2), ("kill", 1)] {
            let steps = pods.steps(kind);
            let names: Vec<&str> = steps.iter().map(|(step, ..)| &step[..]).collect();
            let all = ["plan", "inject", "verify", "heal", "heal-verify"];
            assert_eq!(names, all.repeat(times), "{steps:#?}");
            assert!(steps.iter().all(|(_, ok, _)| *ok), "{steps:#?}");
        }
        assert!(
            pods.read("nodes/etcd-0/container.log")
                .contains("ready to serve client requests")
        );

        // Simulate a network that accepts the rules of a partition, but still delivers all packets.
        let pods = pods.with("ignores-cuts", "");
        pods.schism(&run).code(3).says("was not verified");
        let steps = pods.steps("partition");
        let verify = steps.iter().find(|(step, ..)| step == "verify");
        let (_, took_effect, detail) = verify.expect("the partition has a verify step");
        assert!(
            !took_effect && detail.contains("probes crossed"),
            "{detail}"
        );
    }
}
