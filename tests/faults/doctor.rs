//! Tests that `schism doctor` and `schism run` agree on what a lab needs. A lab is a cluster that schism creates on this machine.

use std::process::Command;

use crate::{
    faults::{PROGRAM, root},
    support::{Shell, ended},
};

#[test]
#[ignore = "needs root"]
fn a_fresh_machine_gets_one_list_of_all_that_is_missing() {
    root::needed();
    let shell = Shell::new();
    // Hide sshd and the packet filters from this command only.
    let fresh = r#"mount -t tmpfs none /usr/sbin && exec "$@" etcd --lab 5"#;
    for command in ["doctor", "run"] {
        let mut unshare = Command::new("unshare");
        unshare.args(["--mount", "sh", "-c", fresh, "fresh", PROGRAM, command]);
        let said = ended(
            unshare
                .current_dir(shell.path())
                .output()
                .expect("unshare starts"),
        );
        said.code(4)
            .says("apt-get install")
            .says("openssh-server")
            .says("nftables");
    }
}

#[test]
#[ignore = "needs root, sshd, nft and etcd"]
fn the_doctor_tries_the_faults_in_a_lab_and_removes_it() {
    let _alone = root::alone(&["etcd"]);
    let shell = Shell::new();
    let doctor = |faults| shell.schism(&["doctor", "etcd", "--lab", "2", "--faults", faults]);
    doctor("partition").code(0).says("partition: possible");
    doctor("fill").code(4).says("root file system");
    root::assert_nothing_left(shell.path());
}
