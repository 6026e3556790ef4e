//! Tests that each regression test of `docs/guides/bugs.md` and `examples/regression` fails while the bug is there, and passes when it is
//! fixed.

use std::{fs, process::Command};

use crate::{
    guides::{blocks, path, save},
    support::{Shell, ended, needs},
};

/// Runs the guide's test with this command. `manifest` is the name and the text of a file that the language needs.
fn fails_until_the_bug_is_fixed(command: &[&str], manifest: (&str, &str), failure: i32) {
    needs(&command[..1]);
    let shell = Shell::new();
    for (_, text) in blocks("bugs.md", "Keep it fixed") {
        save(&shell, "", &text);
    }
    shell.write(manifest.0, manifest.1);
    fs::create_dir(shell.path().join("tests")).expect("writable");
    let rust = include_str!("../../../examples/regression/regressions.rs");
    shell.write("tests/regressions.rs", rust);
    let go = include_str!("../../../examples/regression/regressions_test.go");
    shell.write("regressions_test.go", go);
    let test = || {
        let mut test = Command::new(command[0]);
        // An inner cargo must not use the settings with which these tests are run.
        let cargo = std::env::vars().filter(|(name, _)| name.starts_with("CARGO_TARGET_"));
        for (name, _) in cargo {
            test.env_remove(name);
        }
        test.args(&command[1..])
            .current_dir(shell.path())
            .env("PATH", path());
        ended(test.output().expect("it starts"))
    };
    test().code(failure).says("[stale-read]");
    let file = shell.path().join("regressions/stale-read.yaml");
    let text = fs::read_to_string(&file).expect("the guide has this file");
    fs::write(&file, text.replace("reads: local", "reads: log")).expect("writable");
    test().code(0);
    // A file that schism refuses is not a pass.
    fs::write(&file, "target: nothing").expect("writable");
    test().code(failure).says("nothing");
}

#[test]
#[ignore = "needs pytest"]
fn in_pytest() {
    fails_until_the_bug_is_fixed(&["pytest"], ("pytest.ini", ""), 1);
}

#[test]
#[ignore = "needs go"]
fn in_go() {
    let manifest = ("go.mod", "module mydb\n\ngo 1.19\n");
    fails_until_the_bug_is_fixed(&["go", "test", "-count=1", "./..."], manifest, 1);
}

#[test]
#[ignore = "long"]
fn in_cargo() {
    let manifest = "[package]\nname = \"mydb\"\nedition = \"2021\"\n";
    fails_until_the_bug_is_fixed(
        &["cargo", "test", "--offline"],
        ("Cargo.toml", manifest),
        101,
    );
}
