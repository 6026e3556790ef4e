//! Tests the shutdown of the FUSE filesystem that injects disk faults: what happens when the filesystem is unmounted, and when
//! its daemon is killed.

use std::{fs::File, io::Write};

use crate::fuse::{
    PROGRAM,
    space::{Space, eventually},
};

/// Returns the PIDs of the FUSE daemons, one per line. Looks only in `space`, the Linux namespaces that isolate the test.
fn daemons(space: &Space) -> String {
    space.run(&["pgrep", "-f", "node fuse serve"]).out
}

fn assert_nothing_left(space: &Space) {
    let mounts = space
        .run(&["grep", "schism-fuse", "/proc/self/mountinfo"])
        .out;
    assert_eq!(mounts, "");
    let left = space
        .run(&["sh", "-c", "ls -d /run/schism* 2>/dev/null"])
        .out;
    assert_eq!(left, "");
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn unmounting_loses_nothing_and_leaves_nothing_and_may_be_repeated() {
    let space = Space::new(&[]);
    space.fuse("unmount", &[]);
    space.fuse("mount", &["--owner", "r1"]);
    space.fuse("mount", &["--owner", "r1"]);
    space.fuse("mounted", &["--owner", "r1"]);
    let dir = space.dir();
    let other = space.run(&[PROGRAM, "node", "fuse", "mounted", &dir, "--owner", "r2"]);
    assert!(!other.ok, "r1's mount was reported as r2's");
    space.write("f", "not synced", false);
    for _ in 0..2 {
        space.fuse("unmount", &[]);
        assert_nothing_left(&space);
    }
    assert_eq!(space.read("f"), "not synced");
    eventually("the daemon ends", || daemons(&space).is_empty());
    space.fuse("clear", &[]);
    let stats = space.run(&[PROGRAM, "node", "fuse", "stats", &dir]);
    assert!(
        !stats.ok && stats.out.contains("is not mounted"),
        "{}",
        stats.out
    );
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn an_open_file_stays_writable_after_unmounting_and_all_writes_reach_the_disk() {
    let space = Space::mounted(&[]);
    let mut file = File::create(space.path("f")).unwrap();
    file.write_all(b"before").unwrap();
    space.fuse("unmount", &[]);
    assert_nothing_left(&space);
    assert_eq!(space.read("f"), "before");
    file.write_all(b" and after").unwrap();
    assert_eq!(space.read("f"), "before and after");
    assert_ne!(daemons(&space), "");
    drop(file);
    eventually("the daemon ends", || daemons(&space).is_empty());
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn written_data_reaches_the_disk_only_when_it_is_synced() {
    let space = Space::mounted(&[]);
    space.write("kept", "kept", true);
    space.write("lost", "lost", false);
    // The filesystem is mounted only inside the namespaces. Seen from outside, the directory shows what is on the disk. If
    // the init process of the namespaces were killed, only the data on the disk would remain.
    let bare = |name: &str| {
        std::fs::read_to_string(std::path::Path::new(&space.dir()).join(name)).unwrap()
    };
    assert_eq!([bare("kept"), bare("lost")], ["kept", ""]);
    assert_eq!(space.read("lost"), "lost");
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn killing_the_daemon_loses_unsynced_data_and_blocks_no_caller() {
    let space = Space::mounted(&[]);
    space.write("synced", "synced", true);
    space.write("unsynced", "unsynced", false);
    let pid = daemons(&space);
    assert!(space.run(&["kill", "-9", &pid]).ok);
    eventually("the mount is dead", || {
        std::fs::read_dir(space.path("")).is_err()
    });
    space.fuse("unmount", &[]);
    assert_nothing_left(&space);
    assert_eq!(
        [space.read("synced"), space.read("unsynced")],
        ["synced", ""]
    );
    space.fuse("mount", &[]);
    assert_eq!(space.read("synced"), "synced");
}

#[test]
#[ignore = "needs root, loop devices and mkfs.ext4"]
fn the_power_of_the_filesystem_below_an_image_is_never_cut() {
    let space = Space::new(&["mkfs.ext4"]);
    let dir = space.dir();
    assert!(space.run(&["mount", "-t", "tmpfs", "tmpfs", &dir]).ok);
    space.write("before", "text", false);
    space.fuse("mount", &["--real", "ext4", "--bare"]);
    space.write("after", "text", false);
    space.lose(&[]);
    assert_eq!([space.read("before"), space.read("after")], ["text", ""]);

    // A reboot ends the mount, and leaves the image.
    assert!(space.run(&["umount", &dir]).ok);
    let refused = space.run(&[super::PROGRAM, "node", "fuse", "lose", &dir]);
    assert!(refused.out.contains("is not mounted"), "{}", refused.out);
    space.fuse("unmount", &[]);
    assert_eq!(space.run(&["ls", "/var/lib"]).out, "");
    assert_eq!(space.read("before"), "text");
}
