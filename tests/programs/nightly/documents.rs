//! Tests that the programs and commands for a node in `docs/guides/theory.md` do what the page says.

use crate::{
    guides::blocks,
    support::{Ended, Shell},
};

/// Runs a command of the page, and asserts that it exits with `code`. Shortens each `schism run`. A run that must find a violation
/// (`code` 1) gets more time than the others, because the violation may take more than one partition to appear.
fn run(shell: &Shell, line: &str, code: i32) -> Ended {
    let line = line.split(" #").next().unwrap_or_default();
    let mut words: Vec<&str> = line.split_whitespace().skip(1).collect();
    if words[0] == "run" {
        let time = if code == 1 { "10s" } else { "3s" };
        words.extend(["--time", time, "--progress", "none"]);
    }
    shell.schism(&words).code(code)
}

#[test]
#[ignore = "needs python3"]
fn the_listings_of_the_page_do_what_it_says() {
    crate::support::needs(&["python3"]);
    let shell = Shell::new();
    let mut seen = Vec::new();
    for (language, text) in blocks("theory.md", "Write your own node") {
        match language.as_str() {
            // The second line of each program on the page contains the name of its file.
            "python" => {
                let name = text.lines().nth(1).and_then(|line| line.strip_prefix("# "));
                let name = name.expect("a name");
                shell.write(name, &text);
                let runs = std::os::unix::fs::PermissionsExt::from_mode(0o755);
                std::fs::set_permissions(shell.path().join(name), runs).expect("chmod works");
            }
            "console" => {
                for line in text
                    .lines()
                    .filter_map(|line| line.strip_prefix("$ schism "))
                {
                    // On the page, a comment after a command can say that the command fails, or that this test does not run it.
                    let code = match line.split_once("# ").map(|(_, end)| end) {
                        Some(end) if end.starts_with("FAIL") => 1,
                        Some(end) if end.starts_with("not run") => continue,
                        _ => 0,
                    };
                    seen.push(run(&shell, &format!("schism {line}"), code));
                }
            }
            _ => {}
        }
    }
    assert!(seen.len() >= 4, "only {} commands", seen.len());
    let failed = seen.into_iter().find(|ended| ended.code == Some(1));
    let failed = failed.expect("the page has a program that fails on purpose");
    failed
        .says("never got the message")
        .says("nobody sent it again");
}
