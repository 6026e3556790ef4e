//! Tests the logins of libssh2 by itself. The table of setups, with OpenSSH, is in the program's `tests/cli/ssh`.

use schism_control::{Auth, Error, Password, Ssh};

use crate::ssh::sshd::{Sshd, password};

fn refused(sshd: &Sshd, auth: Vec<Auth>) -> String {
    match Ssh::connect(sshd.endpoint().auth(auth)) {
        Err(error @ Error::Auth { .. }) => error.to_string(),
        other => panic!("{other:?}"),
    }
}

#[test]
#[ignore = "needs sshd"]
fn the_error_for_a_refused_key_names_the_key_file() {
    let sshd = Sshd::start();
    let why = refused(&sshd, vec![sshd.key("stranger")]);
    assert!(
        why.contains("n1: login as ") && why.contains("/stranger: "),
        "{why}"
    );
    let why = refused(&sshd, vec![sshd.key("no such key")]);
    assert!(why.contains("/no such key: "), "{why}");
    let why = refused(&sshd, Vec::new());
    assert!(
        why.contains("there was no key, agent or password to try"),
        "{why}"
    );
}

#[test]
#[ignore = "needs sshd"]
fn login_methods_are_tried_in_order_until_one_is_accepted() {
    let sshd = Sshd::start();
    let ways = vec![
        sshd.key("stranger"),
        sshd.key("no such key"),
        sshd.key("user"),
    ];
    Ssh::connect(sshd.endpoint().auth(ways)).unwrap();
}

#[test]
#[ignore = "needs sshd"]
fn secrets_are_hidden_in_errors_and_debug_output() {
    let sshd = Sshd::start();
    let auth = vec![
        Auth::Password(Password::new("hunter2")),
        Auth::Key {
            file: sshd.path("stranger"),
            passphrase: password("hunter2"),
        },
    ];
    let why = refused(&sshd, auth.clone());
    assert!(
        why.contains("password: ") && !why.contains("hunter2"),
        "{why}"
    );
    let endpoint = sshd
        .endpoint()
        .auth(auth)
        .sudo_password(password("hunter2"));
    let printed = format!("{endpoint:?}");
    assert!(
        printed.contains("(secret)") && !printed.contains("hunter2"),
        "{printed}"
    );
    let printed = format!(
        "{:?}",
        Ssh::connect(endpoint.auth(vec![sshd.key("user")])).unwrap()
    );
    assert!(
        printed.contains("(secret)") && !printed.contains("hunter2"),
        "{printed}"
    );
}
