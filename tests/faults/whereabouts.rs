//! Tests servers that write outside their data directory.

use super::{
    health::{read, wrap, write_adapter},
    root,
};
use crate::support::Shell;

#[test]
#[ignore = "needs root, sshd, nft, /dev/fuse and python3"]
fn data_beside_the_disk_gives_no_verdict_and_its_folder_is_named() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    let shell = Shell::new();
    write_adapter(&shell, "none");
    // The store never syncs, and each start writes a little to the disk.
    wrap(
        &shell,
        "echo n1 >$6/id; set -- $1 $2 \"$3\" $4 $5 /var/lib/beside $7",
    );
    for schedule in [
        "{ script: [{ at: 1s, inject: lose-unsynced, for: 100ms }] }",
        "{ crashes: { record: 500ms } }",
    ] {
        let config = format!(
            "{{ target: flawed.yaml, cluster: {{ lab: 1 }}, run: {{ time: 3s, rate: 50/s }}, schedule: {schedule} }}"
        );
        shell.write("schism.yaml", &config);
        shell.schism(&["run"]).code(3);
        assert!(
            read(&shell, "verdict.json").contains("n1 keeps data in the folder /var/lib/beside,")
        );
        shell
            .schism(&["check", "latest"])
            .code(3)
            .says("disk/data-elsewhere");
    }
}

#[test]
#[ignore = "needs root, sshd, nft, /dev/fuse and python3"]
fn a_trial_inherits_no_file_from_the_one_before() {
    let _alone = root::alone(&["/usr/bin/python3"]);
    let shell = Shell::new();
    write_adapter(&shell, "syncs-and-repairs");
    // The recording has two starts, and each trial two more. The last of them changes and removes files of the node's lower layer.
    let script = "for f in n /var/lib/n /run/n /dev/shm/n; do echo >>$f; [ $(wc -l <$f) -le 4 ] || kill -SEGV $$; done; \
                  [ -e /etc/shells -a -s /etc/issue -a ! -e /opt/new ] || kill -SEGV $$; \
                  if [ $(wc -l <n) = 4 ]; then rm /etc/shells; true >/etc/issue; mkdir -p /opt/new/folder; fi";
    wrap(&shell, script);
    let config = "
target: flawed.yaml
cluster: { lab: 1 }
faults: kill
run: { time: 10m, rate: 30/s, reads: 0.2 }
schedule: { crashes: { record: 500ms, rounds: 1, labs: 1 } }
";
    shell.write("schism.yaml", config);
    shell.judged(&["run"]).code(0);
}
