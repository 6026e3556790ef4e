//! Tests power failures of a small server on the simulated disk and on real filesystems, and what its bug report says of them.

use std::io::Read as _;

use super::{
    health::{read, run, write_adapter},
    root,
};
use crate::support::Shell;

const NEEDS: [&str; 3] = [
    "/usr/bin/python3",
    "/usr/sbin/mkfs.ext4",
    "/usr/sbin/mkfs.xfs",
];
const POWER: &str = "{ at: 2s, inject: lose-unsynced, for: 100ms }";
/// A short run, whose server has been there for a while.
const SHORT: [&str; 4] = ["--time", "3s", "--set", "run.synced_start=true"];

#[test]
#[ignore = "needs root, sshd, nft, python3, /dev/fuse, loop devices and xfsprogs"]
fn a_bug_report_says_what_the_power_failure_took_and_real_filesystems_confirm_it() {
    let _alone = root::alone(&NEEDS);
    let shell = Shell::new();
    let script =
        format!("{{ at: 1s, inject: maintenance }}, {{ at: 1500ms, heal: maintenance }}, {POWER}");
    run(&shell, "none", &script, &SHORT)
        .code(1)
        .says("2 verified");
    assert!(read(&shell, "verdict.json").contains("took from n1: “journal: "));
    let folder = shell
        .path()
        .join("runs/latest")
        .canonicalize()
        .expect("a run");
    let archive = std::fs::File::open(folder.join("data-n1.tar.zst")).expect("the damaged data");
    let mut archive = tar::Archive::new(zstd::Decoder::new(archive).expect("zstd"));
    let mut files = archive.entries().expect("tar").flatten();
    let mut journal = files.next().expect("a file");
    assert_eq!(journal.path().expect("a name").to_str(), Some("journal"));
    // The server has written to it again since.
    assert_eq!(journal.read_to_end(&mut Vec::new()).expect("readable"), 0);

    let id = folder.display().to_string();
    for filesystem in ["ext4", "xfs"] {
        let again = ["repro", &id, "--tries", "1", "--filesystem", filesystem];
        shell.judged(&again).code(1);
        assert!(read(&shell, "bug.md").contains("is on the kernel's"));
    }
    let report = std::fs::read_to_string(folder.join("bug.md")).expect("a report");
    for part in [
        " bytes → 0; lost ",
        "never synced",
        "ext4: 1 of 1, XFS: 1 of 1",
        "data-n1.tar.zst",
        "syncfs(2)",
        "```text\n    true\n",
        "/usr/bin/python3 -c",
        "adapter: flawed.yaml",
    ] {
        assert!(report.contains(part), "{part:?} is not in\n{report}");
    }
    let recipe = report.split("```yaml").nth(1).expect("a recipe");
    assert!(!recipe.contains("full"), "no disk was full: {recipe}");
    root::assert_nothing_left(shell.path());
}

#[test]
#[ignore = "needs root, sshd, nft, python3 and /dev/fuse"]
fn the_fault_power_loses_what_was_not_synced_and_keeps_what_syncfs_has() {
    let _alone = root::alone(&NEEDS[..1]);
    let shell = Shell::new();
    let script = "{ at: 2s, inject: power, for: 100ms }";
    run(&shell, "syncs-all", script, &[]).code(0);
    run(&shell, "none", script, &[]).code(1);
    root::assert_nothing_left(shell.path());
}

mod nightly {
    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft, /dev/fuse and python3"]
    fn a_loss_at_a_power_failure_is_known_only_if_the_accepted_kill_suffices() {
        let _alone = root::alone(&NEEDS[..1]);
        let baseline = "
version: 1
findings: [{ fingerprint: aaaaaaaaaaaa, case: flawed, title: lost, since: 2026-01-01 }]
causes: { aaaaaaaaaaaa: { needs: [{ fault: kill }], shows: lost, tested: true } }
";
        for (at_start, standing) in [("rm -f {data}/journal", "known"), ("true", "new")] {
            let shell = Shell::new();
            write_adapter(&shell, "none");
            crate::faults::health::wrap(&shell, at_start);
            shell.write("baseline.yaml", baseline);
            let hunt = "hunt flawed.yaml --lab 1 --faults lose-unsynced --rate 100/s --time 4s --blind --until-fail --tries 0 --jobs 1 --budget 25s --json";
            let said = shell.schism(&Vec::from_iter(hunt.split(' '))).out;
            let verdict: serde_json::Value =
                serde_json::from_str(said.lines().last().expect("a verdict")).expect("JSON");
            assert_eq!(verdict["bugs"][0]["standing"], standing, "{verdict}");
        }
    }

    #[test]
    #[ignore = "needs root, sshd, nft, python3, /dev/fuse, loop devices and xfsprogs"]
    fn a_server_that_syncs_passes_on_each_filesystem_also_at_moments() {
        let _alone = root::alone(&NEEDS);
        let shell = Shell::new();
        let at_moments = "{ at: 1s, on: { file: journal, op: sync }, inject: lose-unsynced, for: 100ms }, \
                          { at: 3s, on: { file: journal, op: write }, inject: lose-unsynced, for: 100ms }";
        for filesystem in ["simulated", "ext4", "xfs"] {
            for script in [POWER, at_moments] {
                let set = format!("run.filesystem={filesystem}");
                run(&shell, "syncs", script, &["--set", &set]).code(0);
            }
        }
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft, python3 and /dev/fuse"]
    fn a_server_may_stop_after_a_failed_sync_but_must_not_try_it_again() {
        let _alone = root::alone(&NEEDS[..1]);
        let shell = Shell::new();
        let script = "{ at: 3s, on: { file: journal, op: sync }, inject: { disk: { how: one-error } }, for: 300ms }, \
                      { at: 4s, inject: lose-unsynced, for: 100ms }";
        // Few writes follow, so the lost write is the last of its key.
        let keys = ["--keys", "2000", "--time", "4500ms"];
        run(&shell, "syncs", script, &keys).code(0);
        run(&shell, "syncs-again", script, &keys).code(1);
        root::assert_nothing_left(shell.path());
    }

    #[test]
    #[ignore = "needs root, sshd, nft, python3, /dev/fuse, loop devices and xfsprogs"]
    fn a_hunt_says_which_bugs_real_filesystems_show() {
        let _alone = root::alone(&NEEDS);
        for (flaw, words) in [
            ("counts", "ext4: 2 of 2, XFS: 2 of 2"),
            ("syncs-unless-fuse", "only on the simulated disk"),
        ] {
            let shell = Shell::new();
            write_adapter(&shell, flaw);
            let hunt = "hunt flawed.yaml --lab 1 --faults lose-unsynced --rate 50/s --time 6s --blind --until-fail --tries 1 --budget 10m";
            let hunt = shell.schism(&Vec::from_iter(hunt.split(' ')));
            hunt.code(1).says(&format!("disks   {words}"));
            root::assert_nothing_left(shell.path());
        }
    }
}
