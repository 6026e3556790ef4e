//! Tests how faults affect containers, and which containers schism refuses. The tests do not trust schism's own report of a
//! fault: they measure the effects themselves, by polling the health of the etcd members in the containers.

use std::{
    io::{Read as _, Write as _},
    net::{TcpListener, TcpStream},
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use serde_json::Value;

use crate::{
    containers::Members,
    support::{Shell, ended},
};

/// A configuration with three faults, which all hit only n1. The long gaps between the faults give a busy container engine time to
/// restart the container. The partition is the last fault, because an etcd member that was cut off may need several seconds to
/// find the other members again.
const ONE_AFTER_THE_OTHER: &str = "
target: etcd
cluster: { compose: docker-compose.yml }
run: { time: 32s, rate: 100/s }
schedule:
  script:
    - { at: 1s, inject: kill@n1, for: 4s }
    - { at: 14s, inject: pause@n1, for: 4s }
    - { at: 24s, inject: partition@n1, for: 6s }
";

/// Asks the etcd member at this port whether it is healthy.
fn is_healthy(port: u16) -> bool {
    let ask = || -> std::io::Result<String> {
        let (at, wait) = (([127, 0, 0, 1], port).into(), Duration::from_millis(400));
        let mut stream = TcpStream::connect_timeout(&at, wait)?;
        stream.set_read_timeout(Some(wait))?;
        stream.write_all(b"GET /health HTTP/1.0\r\n\r\n")?;
        let mut said = String::new();
        stream.read_to_string(&mut said)?;
        Ok(said)
    };
    ask().is_ok_and(|said| said.contains("\"true\""))
}

fn now() -> f64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.expect("after 1970").as_secs_f64()
}

/// The health of a member over time. Each pair has the time of a request, and whether the member was healthy.
type Seen = Vec<(f64, bool)>;

/// A guard that stops the health checks when it is dropped, so that they also stop after a panic.
struct Watching<'a>(&'a AtomicBool);

impl Drop for Watching<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Polls the health of n1 and n2 while `during` runs.
fn watched(during: impl FnOnce()) -> [Seen; 2] {
    let over = AtomicBool::new(false);
    let watch = |port| {
        let mut seen = Seen::new();
        while !over.load(Ordering::Relaxed) {
            seen.push((now(), is_healthy(port)));
            thread::sleep(Duration::from_millis(50));
        }
        seen
    };
    thread::scope(|scope| {
        let watching = [12379, 22379].map(|port| scope.spawn(move || watch(port)));
        let until = Watching(&over);
        during();
        drop(until);
        watching.map(|watching| watching.join().expect("no panic"))
    })
}

pub(crate) fn every_fault_hits_its_container_alone_and_heals(members: &Members) {
    members.shell.write("one.yaml", ONE_AFTER_THE_OTHER);
    let [struck, other] = watched(|| {
        let run = members.schism(&["run", "one.yaml", "--progress", "none"]);
        run.code(0).says("PASS").says("n1 is the container");
    });
    assert_eq!(
        members.does("docker", &["ps", "-aq"]),
        "",
        "the run must remove the containers that it started"
    );
    let log = members.read("nodes/n1/container.log");
    assert!(log.contains("etcd"), "{log}");

    let meta: Value = serde_json::from_str(&members.read("meta.json")).expect("JSON");
    let zero = meta["zero"].as_str().expect("a time");
    let zero = members.does("date", &["-d", zero, "+%s.%N"]);
    let zero: f64 = zero.trim().parse().expect("seconds");
    let faults = members.faults();
    for kind in ["kill", "pause", "partition"] {
        let time = |step: &str, field: &str| {
            let event = faults
                .iter()
                .find(|e| e["kind"] == kind && e["step"] == step);
            let event = event.unwrap_or_else(|| panic!("no {step} of {kind}: {faults:#?}"));
            assert_eq!(event["ok"], true, "{event:#}");
            zero + event[field].as_f64().expect("nanoseconds") / 1e9
        };
        time("verify", "time");
        time("heal-verify", "time");
        // After a partition begins, the member needs a moment to notice that it is alone.
        let alone = if kind == "partition" { 2.0 } else { 0.5 };
        let (from, until) = (time("inject", "until") + alone, time("heal", "time") - 0.5);
        let healthy = |seen: &Seen, from: f64, until: f64| {
            let asked = seen.iter().filter(|(when, _)| (from..until).contains(when));
            let (yes, no): (Seen, Seen) = asked.partition(|(_, healthy)| *healthy);
            (yes.len(), no.len())
        };
        let during = healthy(&struck, from, until);
        assert!(
            during.0 == 0 && during.1 > 0,
            "{kind} did not hit n1: {during:?}"
        );
        let spared = healthy(&other, from, until);
        assert!(spared.0 > 0, "{kind} hit n2, too: {spared:?}");
        let after = healthy(&struck, time("heal", "until"), f64::INFINITY);
        assert!(after.0 > 0, "{kind} was not healed: {after:?}");
    }
}

pub(crate) fn packets_are_delayed_and_a_hunt_names_its_limits(members: &Members) {
    // n1 is restarted while its packets are delayed.
    let script = "[{ at: 1s, inject: { packets: { at: n1, delay: 80ms } }, for: 10s }, { at: 5s, inject: kill@n1, for: 1s }]";
    members.shell.write(
        "packets.yaml",
        &format!("target: etcd\nrun: {{ time: 14s }}\nschedule: {{ script: {script} }}"),
    );
    let compose = ["--compose", "docker-compose.yml"];
    members
        .schism(&[&["run", "packets.yaml"], &compose[..]].concat())
        .code(0)
        .says("2 verified, 2 healed");
    members.are_healed();
    members
        .schism(&[&["list", "faults", "etcd"], &compose[..]].concat())
        .code(0)
        .says("packets");
    // This adapter loses every write.
    let adapter = "{ adapter: kv, port: 2379, ops: { write: { get: '/version?{key}={value}' }, read: { get: '/{key}', value: $.x, absent: 404 } } }";
    members.shell.write("kv.yaml", adapter);
    let hunt = [
        "hunt",
        "kv.yaml",
        "--budget",
        "60s",
        "--set",
        "cluster.allow_faults=true",
    ];
    let said = members.schism(&[&hunt[..], &compose].concat()).code(1);
    let said = said
        .says("every run uses the same containers and volumes")
        .says("docker-compose.yml --lab 3")
        .says("on the same servers and data");
    let page = members.does(
        "sh",
        &["-c", "cat runs/hunts/*/hunt.html runs/*/hunt/*/bug.md"],
    );
    for text in [&said.out, &said.err, &page] {
        assert!(
            !text.contains("fresh") && !text.contains("at trigger points"),
            "{text}"
        );
    }
}

pub(crate) fn an_image_of_the_engine_runs_in_a_lab(members: &Members) {
    let id = members.does(
        "docker",
        &["image", "inspect", "--format", "{{.Id}}", "lab/etcd"],
    );
    let run = [
        "run",
        "etcd",
        "--compose",
        "docker-compose.yml",
        "--lab",
        "3",
        "--faults",
        "kill",
        "--time",
        "6s",
    ];
    members.schism(&run).code(0);
    assert!(
        members
            .read("meta.json")
            .contains(&format!("(image lab/etcd {})", id.trim()))
    );
}

pub(crate) fn what_cannot_be_a_node_is_refused(members: &Members) {
    let refused = |args: &[&str], why: &str| {
        let args = [
            &[
                "run",
                "etcd",
                "--time",
                "1s",
                "--set",
                "cluster.allow_faults=true",
            ],
            args,
        ]
        .concat();
        members.schism(&args).code(2).says(why);
    };
    refused(&["--docker", "nobody"], "No such container: nobody");
    members.does(
        "docker",
        &[
            "run",
            "-d",
            "--name",
            "bare",
            "--network",
            "host",
            "lab/etcd",
            "etcd",
            "--data-dir",
            "/tmp/e",
            "--listen-client-urls",
            "http://127.0.0.1:9379",
            "--advertise-client-urls",
            "http://127.0.0.1:9379",
            "--listen-peer-urls",
            "http://127.0.0.1:9380",
        ],
    );
    refused(&["--docker", "bare"], "it has no network of its own");
    members.does("docker", &["kill", "bare"]);
    refused(
        &["--docker", "bare"],
        "it is not running (exited); start it first",
    );
    let compose = ["--compose", "docker-compose.yml"];
    refused(
        &[&compose[..], &["--faults", "cpu"]].concat(),
        "it would affect the whole machine",
    );
    members.does("docker-compose", &["-p", "second", "create", "n1"]);
    refused(&compose, "has containers in several projects");
    members.does("docker-compose", &["-p", "second", "down"]);

    let missing = Shell::new();
    missing.write(
        "docker-compose.yml",
        "services: { n1: { image: nobody/has-this } }\nversion: '3.8'\n",
    );
    let run = ["run", "etcd", "--compose", "docker-compose.yml"];
    missing
        .schism(&run)
        .code(2)
        .says("the image nobody/has-this is not on this machine");

    let with_engine = |at: String| {
        let mut command = missing.command(&run);
        ended(command.env("DOCKER_HOST", at).output().expect("an output"))
    };
    // Schism must not even connect to an engine that may be on another machine.
    let engine = TcpListener::bind("127.0.0.1:0").expect("a port");
    engine.set_nonblocking(true).expect("a socket");
    let address = engine.local_addr().expect("bound");
    let elsewhere = with_engine(format!("tcp://{address}"));
    elsewhere.code(2).says("run schism on that machine");
    assert!(engine.accept().is_err(), "schism connected to the engine");
    let nobody = missing.path().join("nobody.sock");
    let silent = with_engine(format!("unix://{}", nobody.display()));
    silent.code(4).says("docker does not answer");
}
