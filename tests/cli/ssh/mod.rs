//! If `ssh HOST` works, schism works, and if it does not, schism says why. Each row of `setups.yaml` sets up a real sshd in
//! namespaces of its own (`rig.sh`), and tries both programs.

use std::{
    process::{Command, Stdio},
    sync::Mutex,
    thread,
};

use serde::Deserialize;

use crate::support::{ended, needs};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Setup {
    name: String,
    /// Shell code that root runs before sshd starts.
    #[serde(default)]
    setup: String,
    /// Shell code that the user runs before `ssh` and schism.
    #[serde(default)]
    before: String,
    /// Further arguments of `schism doctor`.
    #[serde(default)]
    flags: String,
    /// Shell code that root runs at the end. It must succeed.
    #[serde(default)]
    after: String,
    /// What schism says if it must refuse.
    #[serde(default)]
    refusal: Vec<String>,
    /// Whether `ssh` runs a command. By default it does unless schism must refuse.
    ssh: Option<bool>,
}

impl Setup {
    /// Returns what is wrong, if anything.
    fn problem(&self) -> Option<String> {
        let mut rig = Command::new("timeout");
        rig.args(["-s", "KILL", "120", "unshare", "--net", "--mount", "--uts"])
            .args(["--pid", "--fork", "--kill-child", "--mount-proc", "sh"])
            .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cli/ssh/rig.sh"))
            .arg(env!("CARGO_BIN_EXE_schism"))
            .args([&self.setup, &self.before, &self.flags, &self.after])
            .stdin(Stdio::null());
        let said = ended(rig.output().expect("the rig starts"));
        let works = self.refusal.is_empty();
        let control = format!("ssh works: {}\n", self.ssh.unwrap_or(works));
        let result = format!("schism works: {works}\n");
        let mut expected = self.refusal.iter().chain([&control, &result]);
        let why = match expected.find(|it| !said.out.contains(*it)) {
            Some(missing) => format!("{missing:?} is missing"),
            None if said.code == Some(0) => return None,
            None => "a check at the end has failed".to_owned(),
        };
        Some(format!("{}: {why}\n{}{}", self.name, said.out, said.err))
    }
}

#[test]
#[ignore = "needs root, sshd, sudo, etcd, nft, nc, tcsh, fish and zsh"]
fn schism_logs_in_where_ssh_does_and_else_names_the_cause() {
    needs(&["/usr/sbin/sshd", "ssh", "sudo", "etcd", "nft", "nc"]);
    needs(&["tcsh", "fish", "zsh"]);
    let table = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cli/ssh/setups.yaml");
    let table = std::fs::read_to_string(table).expect("the table");
    let setups: Vec<Setup> = serde_yaml::from_str(&table).expect("a list of setups");
    let setups = Mutex::new(setups.iter());
    let next = || setups.lock().expect("nobody panics with the lock").next();
    let work = || Vec::from_iter(std::iter::from_fn(next).filter_map(Setup::problem));
    let problems = thread::scope(|scope| {
        let workers = [(); 3].map(|()| scope.spawn(work));
        workers.map(|it| it.join().expect("no panic")).concat()
    });
    assert!(problems.is_empty(), "{}", problems.join("\n\n"));
}
