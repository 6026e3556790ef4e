//! Tests a MongoDB replica set in a lab, which is a cluster that schism creates on this machine. The lab needs root. The script
//! `targets/mongodb/src/server.sh` downloads the server.

use std::process::Command;

use crate::{support::Shell, targets::root};

/// Downloads the server if it is missing, and returns whether it is available. If `SCHISM_REQUIRE_MONGODB` is set, as in CI,
/// panics instead of returning false.
#[expect(clippy::print_stderr, reason = "a test that did not run must say so")]
fn have_server() -> bool {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/targets/mongodb/src/server.sh");
    let got = Command::new("sh").arg(script).output().expect("sh starts");
    let why = String::from_utf8_lossy(&got.stderr);
    let promised = std::env::var_os("SCHISM_REQUIRE_MONGODB").is_some();
    assert!(got.status.success() || !promised, "{why}");
    if !got.status.success() {
        eprintln!("\n!!! NOT RUN: {why}\n");
    }
    got.status.success()
}

/// A configuration that cuts the primary off from all other nodes, but not from its clients. The partition lasts long enough for
/// another node to become the primary.
const CUT: &str = "
target: { adapter: mongodb, write_concern: 1, read_concern: local }
cluster: { lab: 3 }
workload: set
run: { time: 15s, rate: 200/s }
schedule:
  script:
    - { at: 2s, inject: partition@leader, for: 10s }
";

#[test]
#[ignore = "long"]
fn writes_acknowledged_only_by_an_isolated_primary_are_lost() {
    let Some(_alone) = root::or_skip() else {
        return;
    };
    if !have_server() {
        return;
    }
    let shell = Shell::new();
    shell.write("cut.yaml", CUT);
    shell
        .judged(&["run", "cut.yaml"])
        .code(1)
        .says("lost element")
        .says("write_concern is not majority");
    root::assert_nothing_left(shell.path());
}
