//! Compares a lab's resident with the scripts that go over SSH, on servers that are awkward to control.

use std::{sync::Arc, time::Duration};

use agent::Resident;
use control::{
    Auth, Command, Daemon, Endpoint, Error, HostKeys, Remote, RemoteExt as _, Ssh, exits::Reader,
};
use lab::{Lab, LabConfig};

use super::PROGRAM;
use crate::support::{eventually, root};

/// Each server, the exit status of its start, and the states of its processes named `sleep` once it has settled.
const SERVERS: [(&str, i32, &str); 9] = [
    ("exec sleep 600", 0, "S"),
    // It forks, and the second child leaves its parent, its session and its output.
    (
        "sleep 600 & setsid -f sleep 600 >/dev/null 2>&1; exec sleep 600",
        0,
        "SSS",
    ),
    (
        "sleep 600 & sleep 600 & until grep -qx sleep /proc/$!/comm; do :; done; kill -STOP $!; exec sleep 600",
        0,
        "SST",
    ),
    ("kill -STOP $$", 0, ""),
    (
        "echo $WORD $PWD; umask; grep SigIgn /proc/$$/status; ls /proc/$$/fd; exec sleep 600",
        0,
        "S",
    ),
    ("echo no; exit 3", control::ENDED_AT_ONCE, ""),
    ("kill -SEGV $$", control::ENDED_AT_ONCE, ""),
    ("exec /no/such/program", 1, ""),
    ("sleep 600 &", 1, ""),
];

/// Returns the states of the processes named `sleep`.
fn sleepers(remote: &dyn Remote) -> String {
    let look =
        r"grep -hs '^[0-9]* (sleep) [^Z]' /proc/[0-9]*/stat | cut -d' ' -f3 | sort | tr -d '\n'";
    remote
        .run(&Command::script(look, [""; 0]))
        .expect("it runs")
        .text()
}

/// Takes a server through its life, and returns all that was said and left.
fn records(remote: &dyn Remote, (script, status, settled): (&str, i32, &str)) -> Vec<String> {
    let daemon = Daemon {
        argv: Command::script(script, [""; 0]).argv,
        directory: "/srv/it".to_owned(),
        log: "/srv/log".to_owned(),
        pid_file: "/run/it.pid".to_owned(),
    };
    let run = |script, word: &str| {
        remote
            .run(&Command::script(script, [word]))
            .expect("it runs")
            .text()
    };
    run(
        r#"rm -rf /srv/*; mkdir -p "${1%/*}"; echo WORD=said >"$1""#,
        &daemon.environment_file(),
    );
    remote.run(&control::exits::forget()).expect("it runs");
    let (mut all, mut reader) = (Vec::new(), Reader::default());
    let (start, pause, kill) = (daemon.start(), daemon.pause(), daemon.kill());
    for (at, command) in [
        &start,
        &start,
        &pause,
        &daemon.resume(),
        &pause,
        &kill,
        &kill,
    ]
    .into_iter()
    .enumerate()
    {
        let said = remote.exec(command).expect("it runs");
        if at == 0 {
            assert_eq!(said.status, status, "{script}: {}", said.complaint());
            assert!(
                eventually(Duration::from_secs(30), || sleepers(remote) == settled),
                "{script}"
            );
        }
        // A process that was just woken is about to sleep again.
        let left = sleepers(remote).replace(['R', 'D'], "S");
        let [state, ending] =
            [daemon.state(), daemon.ending()].map(|it| remote.run(&it).expect("it runs").text());
        let deaths = reader.news(remote, &daemon.pid_file).expect("it runs");
        all.push(format!(
            "{} {:?}: {state}, {ending}, {left}, {deaths:?}",
            said.status,
            said.complaint()
        ));
    }
    assert_eq!(sleepers(remote), "", "{script}");
    all.push(run(r#"stat -c %a /srv/*; cat "$1""#, &daemon.log));
    all
}

fn compare(ssh: &dyn Remote, resident: &dyn Remote) {
    for server in SERVERS {
        assert_eq!(
            records(resident, server),
            records(ssh, server),
            "{}",
            server.0
        );
    }
    let streams = Command::script("cat; pwd; umask; echo oops >&2; exit 3", [""; 0]).stdin("in");
    assert_eq!(
        resident.exec(&streams).ok(),
        Some(ssh.exec(&streams).expect("it runs"))
    );
    for remote in [ssh, resident] {
        assert_eq!(
            remote
                .exec(&Command::new(["/no/such/program"]))
                .expect("it runs")
                .status,
            127
        );
        let slow = Command::new(["tail", "-f", "/dev/null"]).deadline(Duration::from_millis(50));
        assert!(matches!(remote.exec(&slow), Err(Error::Deadline { .. })));
    }
}

#[test]
#[ignore = "needs root and sshd"]
fn awkward_servers_leave_the_same_records_both_ways_and_a_resident_returns_after_a_boot() {
    let _alone = root::alone(&[]);
    let name = format!("both-{:.8}", control::token());
    let lab = Lab::up(&LabConfig::new(name, 1, PROGRAM).owned()).expect("a lab");
    let in_lab = || {
        lab.enter_network_in_thread().expect("its network");
        let to = lab.ssh().expect("a login").remove(0);
        let key = Auth::Key {
            file: to.private_key,
            passphrase: None,
        };
        let to = Endpoint::new(to.node, to.user, HostKeys::Pinned(to.host_key)).auth(vec![key]);
        let ssh = Arc::new(Ssh::connect(to).expect("a session"));
        let resident = Resident::start(ssh.clone(), &lab.control_address().to_string(), false)
            .expect("a resident");
        compare(&*ssh, &resident);
        let parent = Command::script("cat /proc/$PPID/cmdline", [""; 0]).idempotent();
        let is_resident = |it: &dyn Remote| {
            it.run(&parent)
                .is_ok_and(|it| it.text().contains("node\0resident"))
        };
        assert!(is_resident(&resident) && !is_resident(&*ssh));
        lab.crash("n1")
            .and_then(|()| lab.boot("n1"))
            .expect("a boot");
        assert!(eventually(Duration::from_secs(60), || is_resident(
            &resident
        )));
    };
    std::thread::scope(|scope| _ = scope.spawn(in_lab));
}

mod nightly {
    use crate::{
        faults::health::{wrap, write_adapter},
        support::{Shell, root},
    };

    #[test]
    #[ignore = "needs root, sshd, nft and python3"]
    fn runs_record_the_same_faults_and_findings_both_ways() {
        let _alone = root::alone(&["/usr/bin/python3"]);
        let script =
            "[{ at: 1s, inject: pause, for: 500ms }, { at: 3s, inject: kill, for: 500ms }]";
        for (flaw, before, code) in [
            ("none", "setsid -f sleep 600 >/dev/null 2>&1", 0),
            (
                "none",
                "[ ! -e /run/was ] || kill -SEGV $$; true >/run/was",
                1,
            ),
        ] {
            let [ssh, resident] = [false, true].map(|residents| {
                let shell = Shell::new();
                write_adapter(&shell, flaw);
                wrap(&shell, before);
                let run = format!("{{ time: 6s, rate: 50/s, settle: 3s, residents: {residents} }}");
                shell.write("schism.yaml", &format!("{{ target: flawed.yaml, cluster: {{ lab: 1 }}, run: {run}, schedule: {{ script: {script} }} }}"));
                shell.judged(&["run"]).code(code);
                let mut steps = shell.records("faults.jsonl");
                steps.sort_by_key(|it| it["fault"].as_u64());
                let steps = steps.iter().map(|it| ["what", "step", "ok", "detail"].map(|key| it[key].clone()));
                let planned = shell.records(analysis::record::UNDO_LOG).len();
                (Vec::from_iter(steps), shell.findings(), planned)
            });
            assert_eq!(resident, ssh, "{before}");
        }
    }
}
