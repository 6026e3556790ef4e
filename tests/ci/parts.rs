//! Tests how `.ci/nightly` keeps and resumes its parts. Scripts take the place of the jobs.

use super::job::prepare;
use crate::support::Shell;

/// Each job notes its arguments. It fails, or stops `.ci/nightly`, if the file `fails` or `stops` has them.
const REPOSITORY: &str = r#"git init --quiet && mkdir -p .ci harness/registry docs/findings/rare target/packages && cp "$SOURCE/.ci/nightly" .ci
echo /target >.gitignore && touch Cargo.toml harness/registry/Cargo.toml docs/findings/rare/schism.yaml target/{fails,stops}
cat >.ci/run <<'END'
#!/bin/sh
echo "$*" >>target/ran
if grep -qx "$*" target/stops; then timeout 60 sh -c 'echo $$ >target/pid; kill "$0"; exec sleep 60' "$PPID"; fi
! grep -qx "$*" target/fails
END
printf '#!/bin/sh\ncat target/figures; exit 3\n' >target/packages/schism
cp .ci/run .ci/packages && chmod +x .ci/* target/packages/schism && commit"#;

/// Returns the exit code and the jobs that ran.
fn nightly(shell: &Shell, parts: &str) -> String {
    let script = format!(
        ": >target/ran; code=0; .ci/nightly {parts} >&2 || code=$?; echo $code $(cat target/ran)"
    );
    prepare(shell.path(), &script).out.trim().to_owned()
}

#[test]
#[ignore = "needs git and python3"]
fn parts_share_a_build_and_only_those_without_a_pass_on_this_source_run_again() {
    let (shell, parts) = (Shell::new(), "jobs properties fuzzing");
    prepare(shell.path(), REPOSITORY);
    shell.write("target/fails", "jobs");
    shell.write("target/stops", "fuzzing");
    assert_eq!(nightly(&shell, parts), "143 build jobs properties fuzzing");
    let left = prepare(shell.path(), "ls -d /proc/$(cat target/pid) || echo gone");
    assert_eq!(left.out, "gone\n", "the stopped job has left a process");
    assert_eq!(nightly(&shell, "--table fuzzing"), "1");
    shell.write("target/stops", "");
    assert_eq!(nightly(&shell, parts), "1 jobs fuzzing");
    shell.write("target/fails", "");
    assert_eq!(nightly(&shell, parts), "0 jobs");
    shell.write("Cargo.toml", "# changed");
    assert_eq!(nightly(&shell, "jobs"), "0 build jobs");
    shell.write("Cargo.toml", "");
    assert_eq!(nightly(&shell, parts), "0");
    shell.write("target/fails", "build");
    assert_eq!(nightly(&shell, "'tests-*'"), "1 build");
    assert_eq!(nightly(&shell, "jbos"), "2");
}

#[test]
#[ignore = "needs git and python3"]
fn committed_results_count_on_another_machine_until_the_source_changes() {
    let shell = Shell::new();
    prepare(shell.path(), REPOSITORY);
    assert_eq!(nightly(&shell, "jobs"), "0 build jobs");
    prepare(shell.path(), "commit && rm -r target/nightly");
    assert_eq!(nightly(&shell, "jobs fuzzing"), "0 build fuzzing");
    prepare(shell.path(), "commit && rm -r target/nightly");
    assert_eq!(nightly(&shell, "--table jobs fuzzing"), "0");
    shell.write("Cargo.toml", "# changed");
    assert_eq!(nightly(&shell, "--table jobs"), "1");
}

#[test]
#[ignore = "needs git and python3"]
fn a_rate_of_zero_is_a_measurement_and_broken_tries_are_none() {
    let shell = Shell::new();
    prepare(shell.path(), REPOSITORY);
    shell.write("target/figures", r#"{"hits": 0, "tries": 0, "broken": 20}"#);
    assert_eq!(nightly(&shell, "measurement"), "1 build servers");
    shell.write("target/figures", r#"{"hits": 0, "tries": 20, "broken": 0}"#);
    assert_eq!(nightly(&shell, "measurement"), "0 servers");
    prepare(shell.path(), ".ci/nightly --table finding-rare").says("0 of 20");
}
