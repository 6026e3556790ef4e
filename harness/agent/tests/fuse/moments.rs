//! Tests what the FUSE filesystem does at a chosen operation, and which names a power failure takes back.

use serde_json::{Value, json};

use crate::fuse::{
    PROGRAM,
    space::{Space, eventually},
};

/// Sends a request about the data directory to `schism node moments`, and returns the answer.
fn ask(space: &Space, verb: &str, mut body: Value) -> String {
    body["dirs"] = json!([space.dir()]);
    let request = json!({ verb: body }).to_string();
    let ended = space.run(&[PROGRAM, "node", "moments", &request]);
    assert!(ended.ok, "{request}: {}", ended.out);
    ended.out
}

/// Starts a writer that replaces the file `a`, and then creates `b`. Returns when a trap holds the writer before its rename.
fn held_writer(space: &Space) -> std::process::Child {
    let trap = json!({ "name": "t", "op": "rename", "file": "tmp.#", "nth": 1, "starting": null, "hold": true });
    space.write("a", "old", true);
    ask(space, "tell", json!({ "wish": { "arm": trap } }));
    let script = r#"cd "$0" && printf new >tmp.17 && mv tmp.17 a 2>/dev/null && printf x >b"#;
    let writer = space.inside(&["sh", "-c", script, &space.dir()]).spawn();
    let moment = ask(
        space,
        "await-file",
        json!({ "name": "t", "millis": 60_000 }),
    );
    assert_eq!(moment, "rename tmp.#");
    writer.unwrap()
}

fn listed(space: &Space) -> String {
    let script = r#"cd "$0" && for f in $(find . -type f | sort); do printf '%s=%s ' "${f#./}" "$(cat "$f")"; done"#;
    space.run(&["sh", "-c", script, &space.dir()]).out
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_held_operation_goes_on_fails_once_or_dies_with_its_process() {
    let space = Space::mounted(&["pgrep"]);
    let release = |name| space.fuse("clear", &["--name", name]);

    let mut writer = held_writer(&space);
    let pid = space.run(&["pgrep", "-x", "mv"]).out;
    assert!(space.run(&["sh", "-c", "kill -9 $0", &pid]).ok);
    assert!(!writer.wait().unwrap().success());
    release("t");
    assert_eq!(listed(&space), "a=old tmp.17=new");

    let mut writer = held_writer(&space);
    ask(&space, "once", json!({ "name": "f", "stall": false }));
    release("t");
    assert!(!writer.wait().unwrap().success());
    space.write("a", "later", false);
    assert_eq!(listed(&space), "a=later tmp.17=new");
    release("f");

    std::fs::create_dir(space.path("d")).unwrap();
    space.write("d/c", "", false);
    let other = space.path("d/c");
    let mut writer = held_writer(&space);
    ask(&space, "once", json!({ "name": "f", "stall": true }));
    release("t");
    eventually("the stall hits", || {
        ask(&space, "struck", json!({ "name": "f" })) == "struck"
    });
    std::fs::write(other, "free").unwrap();
    assert!(writer.try_wait().unwrap().is_none());
    release("f");
    assert!(writer.wait().unwrap().success());
    assert_eq!(listed(&space), "a=new b=x d/c=free");

    // The timer on a node unmounts the filesystem if schism dies.
    let mut writer = held_writer(&space);
    space.fuse("unmount", &[]);
    assert!(writer.wait().unwrap().success());
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_second_sync_succeeds_without_the_data_of_the_first() {
    let space = Space::mounted(&[]);
    for (keep, left) in [(false, "old"), (true, "new")] {
        space.write("a", "old", true);
        // The trap sees only processes of its own namespace. The shell keeps the file open between the two syncs.
        let script = r#"exec 3<>"$0/a" && printf new >&3 && "$1" node moments "$2" && ! sync -d "$0/a" 2>/dev/null && sync -d "$0/a" && cat "$0/a""#;
        let once =
            json!({ "once": { "dirs": [space.dir()], "name": "f", "stall": false, "keep": keep } });
        let said = space.run(&["sh", "-c", script, &space.dir(), PROGRAM, &once.to_string()]);
        assert_eq!(said.out, "new");
        space.fuse("clear", &[]);
        eventually("the closed file shows the disk", || space.read("a") == left);
        space.lose(&[]);
        assert_eq!(space.read("a"), left);
    }
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_write_with_o_dsync_can_be_torn_before_its_sync() {
    let space = Space::mounted(&["pgrep"]);
    let is_torn = |seed: u64| {
        space.write("a", &"o".repeat(16384), true);
        let trap = json!({ "name": "t", "op": "sync", "file": "a", "nth": 1, "starting": null, "hold": true });
        ask(&space, "tell", json!({ "wish": { "arm": trap } }));
        let to = format!("of={}/a", space.dir());
        let dd = [
            "dd",
            "if=/dev/zero",
            &to,
            "bs=16k",
            "count=1",
            "conv=notrunc",
            "oflag=dsync",
        ];
        let mut writer = space.inside(&dd).spawn().unwrap();
        ask(
            &space,
            "await-file",
            json!({ "name": "t", "millis": 60_000 }),
        );
        assert!(space.run(&["sh", "-c", "kill -9 $(pgrep -x dd)"]).ok);
        writer.wait().unwrap();
        space.fuse("clear", &[]);
        space.lose(&["--survive", "torn", "--seed", &seed.to_string()]);
        let text = space.read("a");
        text.contains('o') && text.contains('\0')
    };
    assert!((0..3).all(is_torn));
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_power_failure_spares_what_was_written_back() {
    let space = Space::mounted(&[]);
    let write = |script: &str| assert!(space.run(&["sh", "-c", script, &space.dir()]).ok);
    write(r#"printf 1 >"$0/a""#);
    space.fuse("write-back", &[]);
    write(r#"printf 2 >>"$0/a" && printf 3 >"$0/b""#);
    space.lose(&[]);
    assert_eq!(listed(&space), "a=1 b=");
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_power_failure_takes_back_only_the_names_that_no_sync_has_committed() {
    let space = Space::mounted(&[]);
    space.fuse("journal", &[]);
    let after = |script: &str, how: &[&str]| {
        let script = format!(r#"cd "$0" && {script}"#);
        assert!(
            space.run(&["sh", "-c", &script, &space.dir()]).ok,
            "{script}"
        );
        space.lose(how);
        listed(&space)
    };
    let names = ["--names"];
    // The sync of a new file keeps its name, and the directory that it is in.
    assert_eq!(
        after("mkdir d && printf 1 >d/a && sync -d d/a && : >b", &names),
        "d/a=1"
    );
    let replace = "printf 2 >d/t && sync -d d/t && mv d/t d/a";
    assert_eq!(after(replace, &names), "d/a=1 d/t=2");
    assert_eq!(after("rm -r d && mkdir e && : >e/f", &names), "d/a=1 d/t=2");
    assert_eq!(after(&format!("{replace} && sync -d d"), &names), "d/a=2");
    assert_eq!(after("mv d/a d/z", &[]), "d/z=2");
    assert_eq!(after("true", &names), "d/z=2");
}
