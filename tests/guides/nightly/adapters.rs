//! Tests that the adapter which `docs/guides/adapters.md` writes finds the flaw of its server, and passes once that is fixed.

use crate::{
    guides::blocks,
    support::{Shell, root},
};

const SERVER: &str = include_str!("../../../examples/adapters/two-roles/kv.py");
const ADAPTER: &str = include_str!("../../../examples/adapters/two-roles/kv.yaml");

#[test]
fn the_listings_are_the_adapter_of_the_example() {
    let first = |heading| blocks("adapters.md", heading).remove(0).1;
    let listed = first("1. Say how to call it") + &first("2. Say how a node starts");
    assert_eq!(listed, format!("# kv.yaml\n{ADAPTER}"));
}

#[test]
#[ignore = "needs root, sshd, nft, curl and python3"]
fn the_server_fails_until_its_flaw_is_deleted() {
    let _alone = root::alone(&["curl", "python3"]);
    let shell = Shell::new();
    shell.write("kv.py", SERVER);
    shell.write("kv.yaml", ADAPTER);
    shell
        .schism(&["adapter", "test", "kv.yaml", "--lab", "3"])
        .code(0);
    let run = |more: &[&str]| {
        let run = ["run", "kv.yaml", "--lab", "3", "--rate", "100/s"];
        let cut = "schedule.script=[{at: 2s, inject: partition@router-1, for: 4s}]";
        shell.judged(&[&run[..], &["--time", "8s", "--set", cut], more].concat())
    };
    run(&["--repeat", "3", "--until-fail"]).code(1);
    let mut lines = Vec::from_iter(SERVER.lines());
    lines.retain(|line| !line.contains("# the flaw"));
    shell.write("kv.py", &lines.join("\n"));
    run(&[]).code(0);
    root::assert_nothing_left(shell.path());
}
