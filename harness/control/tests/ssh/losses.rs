//! Tests SSH connections that break before or during a command, and connections that cannot be made.

use std::{io::Write as _, net::TcpListener, sync::mpsc, thread, time::Duration};

use schism_control::{Auth, Command, Endpoint, Error, Remote as _, Ssh};

use crate::ssh::sshd::{FIND_SSHD, Sshd, exists, serving, sh, signal, soon};

/// Returns a command that appends a line to the file `runs`. On its first run, the command also kills its own SSH connection.
fn deadly(sshd: &Sshd) -> Command {
    let script = format!(
        "echo run >>\"$1\"\n[ \"$(wc -l <\"$1\")\" -eq 1 ] || exit 0\n{FIND_SSHD}\nkill -9 $p; sleep 600"
    );
    sh(&script, [sshd.path("runs").display().to_string()])
}

#[test]
#[ignore = "needs sshd"]
fn an_idempotent_command_is_run_again_on_a_new_connection() {
    for sshd in Sshd::for_each_client(Sshd::start) {
        let out = sshd.connect().exec(&deadly(&sshd).idempotent()).unwrap();
        assert_eq!((out.status, sshd.text("runs").as_str()), (0, "run\nrun\n"));
    }
}

#[test]
#[ignore = "needs sshd"]
fn a_non_idempotent_command_is_not_retried_and_may_have_run() {
    for sshd in Sshd::for_each_client(Sshd::start) {
        let ssh = sshd.connect();
        let error = ssh.exec(&deadly(&sshd)).unwrap_err();
        assert!(
            error.to_string().contains("may have taken effect"),
            "{error}"
        );
        assert_eq!(sshd.text("runs"), "run\n");
        assert!(ssh.exec(&Command::new(["true"])).unwrap().success());
        assert_eq!(sshd.text("runs"), "run\n");
    }
}

#[test]
#[ignore = "needs sshd"]
fn a_command_that_was_not_sent_is_sent_on_a_new_connection() {
    for sshd in Sshd::for_each_client(Sshd::start) {
        let ssh = sshd.connect();
        let (other, pid) = (sshd.connect(), serving(&ssh));
        signal(&other, pid, "KILL");
        soon("the sshd process is gone", || !exists(&other, pid));
        let once = sh(
            "echo run >>\"$1\"",
            [sshd.path("runs").display().to_string()],
        );
        assert!(ssh.exec(&once).unwrap().success());
        assert_eq!(sshd.text("runs"), "run\n");
    }
}

#[test]
#[ignore = "needs sshd"]
fn an_unresponsive_sshd_process_is_replaced_by_a_new_connection() {
    for sshd in Sshd::for_each_client(Sshd::start) {
        let ssh = Ssh::connect(sshd.endpoint().patience(Duration::from_secs(3))).unwrap();
        let pid = serving(&ssh);
        signal(&sshd.connect(), pid, "STOP");
        assert!(ssh.exec(&Command::new(["true"])).unwrap().success());
        assert_ne!(pid, serving(&ssh));
    }
}

#[test]
#[ignore = "needs sshd"]
fn a_command_times_out_and_is_not_retried_if_sshd_stops_during_it() {
    for sshd in Sshd::for_each_client(Sshd::start) {
        let ssh = sshd.connect();
        let script =
            format!("echo run >>\"$1\"\n{FIND_SSHD}\necho $p >\"$2\"; kill -STOP $p; exit 0");
        let name = |n: &str| sshd.path(n).display().to_string();
        let stop = sh(&script, [name("runs"), name("pid")])
            .idempotent()
            .deadline(Duration::from_millis(200));
        let result = ssh.exec(&stop);
        assert!(matches!(result, Err(Error::Deadline { .. })), "{result:?}");
        assert_eq!(sshd.text("runs"), "run\n");
        assert!(ssh.exec(&Command::new(["true"])).unwrap().success());
    }
}

fn refused(endpoint: Endpoint) -> String {
    let error = Ssh::connect(endpoint).unwrap_err();
    assert!(matches!(error, Error::Unreachable { .. }), "{error}");
    error.to_string()
}

#[test]
#[ignore = "needs sshd"]
fn a_port_where_nobody_listens_is_unreachable() {
    let sshd = Sshd::start();
    let nobody = TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap()
        .port();
    let error = refused(sshd.endpoint().port(nobody));
    assert!(error.contains("Connection refused"), "{error}");
}

#[test]
#[ignore = "needs sshd"]
fn a_non_ssh_server_is_reported_with_its_banner_escaped() {
    let sshd = Sshd::start();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let server = thread::spawn(move || {
        let (mut client, _) = listener.accept().unwrap();
        client.write_all(b"220 mail\x1b[2J ready\r\n").unwrap();
    });
    let error = refused(sshd.endpoint().port(port));
    server.join().unwrap();
    assert!(
        error.contains(r"the server there does not speak SSH"),
        "{error}"
    );
    assert!(error.contains(r"220 mail\u{1b}[2J"), "{error}");
}

/// Starts a server that accepts a connection, sends `words`, and then sends nothing until the returned sender is dropped.
/// Returns the server's port and that sender.
fn silent(words: &'static [u8]) -> (u16, mpsc::Sender<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let (end, ended) = mpsc::channel();
    thread::spawn(move || {
        let (mut client, _) = listener.accept().unwrap();
        client.write_all(words).unwrap();
        // Wait until the sender is dropped.
        let _ = ended.recv();
    });
    (port, end)
}

#[test]
#[ignore = "needs sshd"]
fn connecting_to_a_silent_server_times_out() {
    let sshd = Sshd::start();
    for (words, complaint) in [
        (&b""[..], "sent no SSH banner in time"),
        (b"SS", "sent no SSH banner in time"),
        (b"SSH-2.0-x\r\n", "the SSH handshake failed"),
    ] {
        let (port, _end) = silent(words);
        let error = refused(sshd.endpoint().port(port).patience(Duration::from_secs(2)));
        assert!(error.contains(complaint), "{error}");
    }
}

#[test]
#[ignore = "needs sshd"]
fn commands_share_the_open_sessions_if_no_login_succeeds() {
    let sshd = Sshd::start();
    let key = sshd.path("copy");
    let Auth::Key { file, passphrase } = sshd.key("user") else {
        unreachable!("it is a key");
    };
    std::fs::copy(file, &key).unwrap();
    let auth = vec![Auth::Key {
        file: key.clone(),
        passphrase,
    }];
    let ssh = Ssh::connect(sshd.endpoint().auth(auth)).unwrap();
    ssh.open_sessions(2);
    std::fs::remove_file(key).unwrap();
    assert!(ssh.apart().is_none());
    let sessions = thread::scope(|scope| {
        let all = [(); 6].map(|()| scope.spawn(|| serving(&ssh)));
        all.map(|one| one.join().unwrap())
    });
    assert!(std::collections::BTreeSet::from(sessions).len() <= 2);
}

#[test]
#[ignore = "needs sshd"]
fn slack_extends_the_deadline_of_a_command() {
    let sshd = Sshd::start();
    let slow = Command::new(["sleep", "4"]).deadline(Duration::from_millis(100));
    let with = |seconds| {
        let slack = Some(Duration::from_secs(seconds));
        Ssh::connect(sshd.endpoint().slack(slack))
            .unwrap()
            .exec(&slow)
    };
    assert!(matches!(with(0), Err(Error::Deadline { .. })));
    assert!(with(30).unwrap().success());
}
