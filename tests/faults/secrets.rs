//! Tests that the secrets in the command of a server reach no file of a run, and that a killed run can be healed all the same.

use std::{path::Path, time::Duration};

use super::{Lab, killed_once_verified, root};
use crate::support::{
    Shell, eventually,
    planted::{files_without, were_redacted},
};

const PLANTED: [&str; 2] = ["pl4nted", "marmalade"];

/// An adapter for Redis, whose server gets two secrets and logs one of them.
const ADAPTER: &str = r#"
adapter: guarded
port: 6379
stdio: python3 redis.py
launch:
  command: >-
    sh -c 'echo "got $1"; shift; exec redis-server "$@"' --password marmalade
    --bind {address} --protected-mode no --dir {data} --appendonly yes --masterauth "pl4nted'$-1"
"#;

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn a_secret_setting_reaches_no_record() {
    let _alone = root::alone(&["etcd"]);
    let shell = Shell::new();
    let run = "run etcd --lab 1 --faults kill --time 6s --rate 50/s --on-unknown pass \
               --set target.settings.initial-cluster-token=pl4nted-2";
    shell.judged(&Vec::from_iter(run.split(' '))).code(0);
    let files = files_without(&shell.path().join("runs"), &PLANTED);
    were_redacted(&files, &["ledger.jsonl", "meta.json"]);
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft, python3 and redis-server"]
    fn the_ledger_has_no_secret_and_heals_with_the_real_one() {
        let _alone = root::alone(&["redis-server", "redis-cli", "python3"]);
        let shell = Shell::new();
        let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/adapters/redis.py");
        std::fs::copy(program, shell.path().join("redis.py")).expect("the example");
        shell.write("guarded.yaml", ADAPTER);
        let lab = Lab::up(&shell, "secrets", "1");
        let config = |time: &str, script: &str| {
            let cluster = format!("{{ lab: {}, lease: 10m }}", lab.name);
            let rest =
                format!("run: {{ time: {time}, rate: 50/s }}\nschedule: {{ script: [{script}] }}");
            shell.write(
                "schism.yaml",
                &format!("target: guarded.yaml\ncluster: {cluster}\n{rest}\n"),
            );
        };
        let files = || files_without(&shell.path().join("runs"), &PLANTED);

        config(
            "8s",
            "{ at: 2s, inject: { crash-loop: { up: 300ms } }, for: 3s }",
        );
        shell.judged(&["run", "--on-unknown", "pass"]).code(0);
        were_redacted(
            &files(),
            &["ledger.jsonl", "schism-guarded.log", "guarded.yaml"],
        );

        config("2m", "{ at: 1s, inject: kill, for: 100s }");
        killed_once_verified(&shell, &["run"]);
        files();
        let ledger = std::fs::read_to_string(shell.path().join("runs/latest/ledger.jsonl"));
        let ledger = ledger.expect("a ledger");
        let (_, private) = ledger.split_once("\"private\":\"").expect("a private file");
        let private = Path::new(private.split('"').next().expect("its path"));

        // Without its secrets, the server must not be started.
        let aside = private.with_extension("aside");
        std::fs::rename(private, &aside).expect("the private file");
        let refused = shell.schism(&["heal"]);
        std::fs::rename(&aside, private).expect("the private file");
        refused.code(4).says("the undo needs secrets from");

        shell.schism(&["heal"]).code(0).says("healed and verified");
        let has_it = || {
            lab.ssh("n1", &["redis-cli -h n1 config get masterauth"])
                .contains("pl4nted'$-1\n")
        };
        assert!(eventually(Duration::from_secs(30), has_it));
        assert!(!private.exists());
        files();
    }
}
