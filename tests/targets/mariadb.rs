//! Tests MariaDB in a lab, both as a single server and as a Galera cluster. A lab is a set of nodes that schism creates on this
//! machine, and creating one requires root. One more test uses a server that schism did not start. The tests need Debian's
//! mariadb-server and galera-4.

use std::{
    net::TcpListener,
    process::{Child, Command, Stdio},
    time::Duration,
};

use crate::{
    support::{Ended, Shell, eventually, needs},
    targets::root,
};

fn run(shell: &Shell, args: &[&str]) -> Ended {
    shell.judged(&[&["run", "mariadb"], args].concat())
}

const PROGRAMS: [&str; 3] = ["mariadbd", "mariadb-install-db", "mariadb"];

/// The arguments of a run in which many clients use the same few lists at the same time. Each list is soon replaced by a new
/// one.
const CONTENDED: [&str; 12] = [
    "--lab",
    "1",
    "--faults",
    "none",
    "--concurrency",
    "20",
    "--workload",
    "list-append",
    "--set",
    "workloads.list-append.keys=6",
    "--set",
    "workloads.list-append.writes=8",
];

#[test]
#[ignore = "needs root, sshd, nft and MariaDB"]
fn repeatable_read_loses_updates_and_stricter_settings_do_not() {
    let _alone = root::alone(&PROGRAMS);
    let shell = Shell::new();
    let contended = |more: &[&str]| run(&shell, &[&CONTENDED[..], more].concat());
    let repeatable = ["--set", "target.isolation=repeatable-read"];
    contended(&[&repeatable[..], &["--time", "60s", "--fail-fast"]].concat())
        .code(1)
        .says("not repeatable-read");
    let refuses = ["--set", "target.snapshot_isolation=true", "--time", "8s"];
    contended(&[&repeatable[..], &refuses].concat())
        .code(0)
        .says("PASS");
    contended(&["--time", "8s"]).code(0).says("PASS");
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft, MariaDB and Galera"]
fn a_galera_cluster_serves_stale_reads_unless_sync_wait_is_set() {
    let _alone = root::alone(&PROGRAMS);
    let shell = Shell::new();
    let registers = ["--lab", "3", "--workload", "register", "--faults", "none"];
    let asked = ["--expect", "linearizable", "--time", "60s", "--fail-fast"];
    run(&shell, &[&registers[..], &asked].concat())
        .code(1)
        .says("not linearizable");
    // Without `--expect`, the run checks only what the cluster promises, which is less than linearizability. So stale reads are
    // allowed, and `--fail-fast` does not stop the run.
    let promised = ["--time", "5s", "--fail-fast"];
    run(&shell, &[&registers[..], &promised].concat())
        .code(0)
        .says("PASS");
    let waits = ["--set", "target.sync_wait=true", "--time", "8s"];
    let linearizable = ["--expect", "linearizable"];
    run(&shell, &[&registers[..], &waits, &linearizable].concat())
        .code(0)
        .says("PASS");
    root::assert_nothing_left(shell.path());
}

/// Once the clients have written, adds a table and spoils its definition.
const SPOIL: &str = r#"
sql() { mariadb --no-defaults --socket=/var/lib/schism-mariadb/socket -Ne "$1"; }
sql 'SELECT 1 FROM schism.lists LIMIT 1' | grep -q 1 && sql 'CREATE TABLE schism.spare (id INT)' &&
  echo spoilt >/var/lib/schism-mariadb/data/schism/spare.frm && sql 'FLUSH TABLES'
"#;

#[test]
#[ignore = "needs root, sshd, nft and MariaDB"]
fn a_server_that_cannot_open_a_table_has_not_recovered() {
    let _alone = root::alone(&PROGRAMS);
    let shell = Shell::new();
    let run = ["mariadb", "--workload", "list-append", "--rate", "50/s"];
    root::run_beside(&shell, "1", &[&run[..], &["--time", "10s"]].concat(), SPOIL)
        .code(1)
        .says("no-recovery")
        .says("a table is damaged");
    root::assert_nothing_left(shell.path());
}

/// A MariaDB server that requires a password. The server is terminated when the thread that started it exits.
struct Server {
    home: tempfile::TempDir,
    port: u16,
    process: Child,
}

const PASSWORD: &str = "open sesame";

impl Server {
    fn start() -> Self {
        Self::start_with(&[])
    }

    fn start_with(flags: &[String]) -> Self {
        let home = tempfile::tempdir().expect("a directory");
        let path = |name: &str| home.path().join(name).display().to_string();
        let data = format!("--datadir={}", path("data"));
        // MariaDB refuses to run as root.
        let user: &[&str] = match rustix::process::getuid().is_root() {
            true => &["--user=mysql"],
            false => &[],
        };
        if !user.is_empty() {
            let owned = Command::new("chown").arg("mysql").arg(home.path()).status();
            assert!(owned.expect("chown is installed").success());
        }
        let made = Command::new("mariadb-install-db")
            .args(["--no-defaults", &data, "--skip-test-db"])
            .args(user)
            .args(["--auth-root-authentication-method=normal"])
            .output()
            .expect("mariadb-install-db is installed");
        assert!(made.status.success(), "{made:?}");
        let first =
            format!("CREATE USER app@'%' IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON *.* TO app@'%';");
        std::fs::write(path("first.sql"), first.replace("; ", ";\n")).expect("written");
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let port = listener.local_addr().expect("the listener is bound").port();
        drop(listener);
        let process = Command::new("setpriv")
            .args(["--pdeathsig", "TERM", "mariadbd", "--no-defaults", &data])
            .args(user)
            .args([&format!("--port={port}"), "--bind-address=127.0.0.1"])
            .args([
                &format!("--socket={}", path("socket")),
                "--skip-name-resolve",
            ])
            .arg(format!("--init-file={}", path("first.sql")))
            .args(flags)
            .stderr(Stdio::null())
            .spawn()
            .expect("setpriv is installed");
        let server = Self {
            home,
            port,
            process,
        };
        let serves = || server.ask("SELECT 1") == "1";
        let within = Duration::from_secs(60);
        assert!(eventually(within, serves), "the server never answered");
        server
    }

    /// Runs a statement as the user `app`, who has all privileges, and returns its output.
    fn ask(&self, statement: &str) -> String {
        let socket = format!("--socket={}", self.home.path().join("socket").display());
        let out = Command::new("mariadb")
            .args(["--no-defaults", &socket, "-u", "app", "-Nse", statement])
            .env("MYSQL_PWD", PASSWORD)
            .output()
            .expect("the mariadb client is installed with the server");
        String::from_utf8_lossy(&out.stdout).trim().to_owned()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let pid = self.process.id().to_string();
        let _ = Command::new("kill").args(["-KILL", &pid]).status();
        let _ = self.process.wait();
    }
}

#[test]
#[ignore = "needs MariaDB"]
fn an_external_server_is_tested_with_a_password_and_left_unchanged() {
    needs(&PROGRAMS);
    let server = Server::start();
    let shell = Shell::new();
    let at = format!("127.0.0.1:{}", server.port);
    let asked = |more: &[&str]| {
        let fixed = ["run", "mariadb", "--at", &at, "--time", "3s"];
        let login = ["--set", "target.user=app", "--workload", "bank"];
        shell.command(&[&fixed[..], &login, more].concat())
    };
    let mut right = asked(&["--set", "target.password=${env:DB_PASSWORD}"]);
    let right = right.env("DB_PASSWORD", PASSWORD).output();
    crate::support::ended(right.expect("schism starts"))
        .code(0)
        .says("PASS");
    let left = server.ask("SHOW DATABASES LIKE 'schism%'");
    assert_eq!(left, "", "schism must drop the database that it created");
    let unknown = asked(&[]).output().expect("schism starts");
    crate::support::ended(unknown)
        .code(4)
        .says("Access denied")
        .says("target.password");
}

#[test]
#[ignore = "needs MariaDB"]
fn an_external_server_keeps_its_own_settings_unless_the_user_sets_them() {
    needs(&PROGRAMS);
    let server = Server::start();
    let safer =
        "SET GLOBAL innodb_snapshot_isolation = ON; SELECT @@global.innodb_snapshot_isolation";
    assert_eq!(server.ask(safer), "1");
    let shell = Shell::new();
    let at = format!("127.0.0.1:{}", server.port);
    let asked = |more: &[&str]| {
        let fixed = ["run", "mariadb", "--at", &at, "--set", "target.user=app"];
        let level = ["--set", "target.isolation=repeatable-read"];
        // The first four arguments are for a lab.
        let mut command = shell.command(&[&fixed[..], &level, &CONTENDED[4..], more].concat());
        let output = command.env("MYSQL_PWD", PASSWORD).output();
        crate::support::ended(output.expect("schism starts"))
    };
    asked(&["--time", "5s"]).code(0).says("PASS");
    let off = ["--set", "target.snapshot_isolation=false"];
    asked(&[&off[..], &["--time", "60s", "--fail-fast"]].concat())
        .code(1)
        .says("not repeatable-read");
}

#[test]
#[ignore = "needs MariaDB and openssl"]
fn an_external_server_is_reached_with_a_private_authority_and_a_client_certificate() {
    needs(&PROGRAMS);
    const MAKE: &str = "
        new() { name=$1; shift; openssl req -x509 -newkey rsa:2048 -nodes -keyout $name.key -out $name.pem -subj /CN=$name \"$@\"; }
        new ca && new other && new client -CA ca.pem -CAkey ca.key &&
          new localhost -CA ca.pem -CAkey ca.key -addext subjectAltName=DNS:localhost && chmod -R a+rX .";
    let keys = tempfile::tempdir().expect("a directory");
    let made = Command::new("sh")
        .args(["-c", MAKE])
        .current_dir(&keys)
        .output();
    assert!(made.expect("there is a shell").status.success());
    let file = |name: &str| keys.path().join(name).display().to_string();
    let flags = [
        ("ca", "ca.pem"),
        ("cert", "localhost.pem"),
        ("key", "localhost.key"),
    ];
    let server = Server::start_with(&flags.map(|(flag, of)| format!("--ssl-{flag}={}", file(of))));
    server.ask("ALTER USER app@'%' REQUIRE X509");
    let shell = Shell::new();
    let asked = |authority: &str, more: &str| {
        let (port, ca) = (server.port, file(authority));
        let url = format!("mariadb://app:open%20sesame@localhost:{port}/shop?ssl-ca={ca}{more}");
        let mut command = shell.command(&["run", "mariadb", "--at", &url, "--time", "3s"]);
        crate::support::ended(command.output().expect("schism starts"))
    };
    let (cert, key) = (file("client.pem"), file("client.key"));
    let own = format!("&ssl-cert={cert}&ssl-key={key}");
    asked("ca.pem", &own).code(0).says("PASS");
    asked("ca.pem", "").code(4).says("Access denied");
    asked("other.pem", &own).code(4).says("certificate");
}

#[cfg(feature = "mysql")]
mod releases {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft, micromamba and a network"]
    fn mysql_loses_updates_at_repeatable_read_and_its_group_changes_its_primary_safely() {
        let _alone = root::alone(&["micromamba"]);
        let shell = Shell::new();
        let run = |args: &[&str]| shell.judged(&[&["run", "mysql"], args].concat());
        let repeatable = ["--set", "target.isolation=repeatable-read"];
        let soon = ["--time", "60s", "--fail-fast"];
        run(&[&CONTENDED[..], &repeatable, &soon].concat())
            .code(1)
            .says("not repeatable-read");
        let group = ["--lab", "3", "--workload", "set", "--time", "40s"];
        let faults = ["--faults", "move-leader,maintenance", "--rate", "100/s"];
        run(&[&group[..], &faults].concat()).code(0).says("PASS");
        root::assert_nothing_left(shell.path());
    }

    /// Runs these steps on a cluster whose primary is n1. The words are further arguments.
    fn told(shell: &Shell, steps: &str, words: &str) -> Ended {
        shell.write(
            "schism.yaml",
            &format!(
                "target: mysql\ncluster: {{ lab: 3 }}\nrun: {{ rate: 200/s }}\n\
                 schedule: {{ story: [episode plain n1, {steps}, heal, wait 15s, settle] }}\n"
            ),
        );
        shell.judged(&Vec::from_iter(["run"].into_iter().chain(words.split(' '))))
    }

    #[test]
    #[ignore = "needs root, sshd, nft, micromamba and a network"]
    fn a_member_outside_of_its_group_loses_its_readers_but_one_that_is_only_cut_off_can_be_stale() {
        let _alone = root::alone(&["micromamba"]);
        let shell = Shell::new();
        // The clients' connections to n1 are idle while it is replaced.
        let steps =
            "send 60 n1, wait 3s, quiet, cut n1, wait 15s, calls 5 n2, read n1, steady, wait 5s";
        let with = |setting: &str| {
            let registers = "--workload register --expect linearizable --keys 1 --concurrency 30";
            let setting = format!("--set target.settings.group_replication_{setting}");
            told(&shell, steps, &format!("{registers} {setting}"))
        };
        with("unreachable_majority_timeout=2").code(0);
        with("consistency=EVENTUAL").code(1).says("stale-read");
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft, micromamba and a network"]
    fn abandoned_commits_lock_the_replicas_out_only_if_no_connection_is_kept_for_them() {
        let _alone = root::alone(&["micromamba"]);
        let shell = Shell::new();
        let steps = "steady, wait 2s, cut n1, wait 25s";
        let impatient = "--set target.replication=semi-synchronous --workload set --concurrency 40 --op-timeout 500ms";
        told(&shell, steps, impatient).code(0);
        let shared = "--set target.settings.max_connections=200";
        told(&shell, steps, &format!("{impatient} {shared}"))
            .code(1)
            .says("Too many connections");
        root::assert_nothing_left(shell.path());
    }
}

#[test]
#[ignore = "needs root, sshd, nft and MariaDB"]
fn transactions_pass_in_every_style() {
    let _alone = root::alone(&PROGRAMS);
    let shell = Shell::new();
    for line in super::applications::styles("mariadb") {
        super::applications::run(&shell, &line).code(0).says("PASS");
    }
    root::assert_nothing_left(shell.path());
}
