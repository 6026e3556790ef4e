//! Tests that a run leaves the user's containers, networks, volumes and images as they are, unless it is told otherwise.

use std::{
    process::{Child, Stdio},
    time::Duration,
};

use crate::{
    containers::{Members, in_project},
    support::{Ended, eventually, planted::files_without},
};

/// A single server. Its service, its volume and its network have the names of the user's.
const BESIDE: &str = "
services:
  n1:
    build: .
    image: lab/mine
    command: etcd --data-dir /data --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://n1:2379
    stop_grace_period: 1s
    volumes: ['data:/data']
volumes: { data: { name: kept } }
";

impl Members {
    #[track_caller]
    fn runs(&self, flags: &str) -> Ended {
        let line = format!("run etcd --time 2s --rate 100/s --progress none {flags}");
        self.schism(&Vec::from_iter(line.split(' ')))
    }

    /// Starts a long run, and returns when its clients work.
    fn begins(&self, flags: &str) -> Child {
        let before = self.latest("meta.json");
        let line = format!("run etcd --time 5m --rate 20/s {flags}");
        let mut command = self.shell.command(&Vec::from_iter(line.split(' ')));
        command.stdout(Stdio::null()).stderr(Stdio::null());
        let run = in_project(&mut command).spawn().expect("schism starts");
        assert!(eventually(Duration::from_secs(120), || {
            self.latest("meta.json") != before
                && self
                    .latest("history.jsonl")
                    .is_some_and(|it| !it.is_empty())
        }));
        run
    }

    #[track_caller]
    fn shell(&self, script: &str) -> String {
        self.does("sh", &["-ec", script])
    }

    /// Lists the containers with the times of their starts, the networks, the volumes, and the user's image.
    fn belongings(&self) -> String {
        self.shell(
            "docker inspect -f '{{.Id}} {{.State.StartedAt}}' $(docker ps -aq); docker network ls -q; docker volume ls -q; \
             docker images -q lab/mine",
        )
    }
}

/// The user's stack must be running.
pub(crate) fn nothing_of_the_users_is_struck_unasked_or_lost(members: &Members) {
    members.shell("docker run -d --rm --name once --network \"$(docker network ls -q -f name=default)\" lab/etcd");
    let before = members.belongings();
    for dry in ["", " --dry-run"] {
        for (flags, why) in [
            ("--compose docker-compose.yml", "allow_faults"),
            ("--docker once", "allow_faults"),
            ("--docker once --faults terminate", "--rm"),
            ("--docker once --set cluster.allow_faults=true", "--rm"),
        ] {
            members.runs(&format!("{flags}{dry}")).code(2).says(why);
        }
    }
    assert_eq!(members.belongings(), before);
    members.does("docker", &["kill", "once"]);
}

/// The user's stack must be running.
pub(crate) fn another_file_gets_a_project_of_its_own_and_todays_build(members: &Members) {
    members.shell.write("test.yml", BESIDE);
    members.shell("docker volume create kept; docker tag lab/etcd lab/mine");
    let before = members.belongings();
    for name in ["monday", "tuesday"] {
        members.shell.write(
            "Dockerfile",
            &format!("FROM lab/etcd\nENV ETCD_NAME={name}"),
        );
        members.shell.write(".dockerignore", "*");
        members.runs("--compose test.yml --faults none").code(0);
        assert!(members.read("nodes/n1/container.log").contains(name));
        assert_eq!(members.belongings(), before);
    }
    let mut killed = members.begins("--compose test.yml --faults pause --set cluster.lease=5s");
    killed.kill().expect("schism can be killed");
    killed.wait().expect("schism exits");
    assert_ne!(members.belongings(), before);
    members.schism(&["heal", "latest"]).code(0);
    assert_eq!(members.belongings(), before);
    members.shell("test ! -e runs/latest/project.json");
    let on_files = BESIDE.replace("data:/data", "./files:/data");
    members.shell.write("test.yml", &on_files);
    members
        .runs("--compose test.yml")
        .code(2)
        .says("your files");
    members.shell("docker volume rm kept");
}

/// The user's stack must be running.
pub(crate) fn a_live_run_keeps_its_containers_and_has_no_earlier_log(members: &Members) {
    const FLAGS: &str = "--compose docker-compose.yml --faults none --set cluster.lease=5s";
    let mut first = members.begins(FLAGS);
    let second = members.runs(FLAGS);
    first.kill().expect("schism can be killed");
    first.wait().expect("schism exits");
    second.code(4).says("another run");
    members.runs(FLAGS).code(0);
    let first_words = "Version";
    assert!(
        members
            .shell("docker-compose logs n1")
            .contains(first_words)
    );
    files_without(
        &members.shell.path().join("runs/latest/nodes"),
        &[first_words],
    );
}
