//! Tests the FUSE filesystem that injects disk faults: what files contain after syncs, power failures and disk errors. Without
//! faults, files must behave as on any other filesystem.

use std::{
    collections::BTreeSet,
    fs::{File, OpenOptions},
    io::{ErrorKind, Write},
    os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt},
    path::Path,
};

use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64;
use rustix::fs::OFlags;

use crate::fuse::{
    PROGRAM,
    space::{Space, eventually},
};

fn append(path: &Path, text: &str) -> File {
    let mut file = OpenOptions::new().append(true).open(path).unwrap();
    file.write_all(text.as_bytes()).unwrap();
    file
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn what_was_synced_survives_and_what_was_not_is_lost() {
    let space = Space::new(&[]);
    std::fs::write(space.path("before"), "before").unwrap();
    space.fuse("mount", &[]);
    space.write("synced", "synced", true);
    space.write("never", "never", false);
    append(&space.path("synced"), " and more");
    append(&space.path("before"), " and after");
    space.write("cut", "a long text", true);
    File::options()
        .write(true)
        .open(space.path("cut"))
        .unwrap()
        .set_len(1)
        .unwrap();
    // The name and the size of a file are durable immediately, but its contents are durable only after a sync.
    std::fs::rename(space.path("never"), space.path("renamed")).unwrap();
    let dsync = rustix::fs::OFlags::DSYNC.bits() as i32;
    let how = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .custom_flags(dsync)
        .open(space.path("dsync"));
    how.unwrap().write_all(b"waited for").unwrap();

    assert_eq!(space.read("synced"), "synced and more");
    assert_eq!(space.read("cut"), "a");
    assert_eq!(space.stats()["unsynced_bytes"], 24);
    assert_eq!(space.lose(&[]), 24);
    let left = ["before", "synced", "cut", "renamed", "dsync"].map(|n| space.read(n));
    assert_eq!(left, ["before", "synced", "a", "", "waited for"]);
    assert_eq!(std::fs::metadata(space.path("synced")).unwrap().len(), 6);
    assert!(space.path("renamed").exists() && !space.path("never").exists());

    append(&space.path("synced"), " again").sync_data().unwrap();
    assert_eq!(space.lose(&[]), 0);
    assert_eq!(space.read("synced"), "synced again");
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_power_failure_keeps_a_prefix_a_subset_or_torn_parts_of_unsynced_writes() {
    let space = Space::mounted(&[]);
    let page = |byte: u8| vec![byte; 4096];
    let left = |survive: &str, seed: u64| {
        let file = File::create(space.path("f")).unwrap();
        file.set_len(3 * 4096).unwrap();
        file.sync_all().unwrap();
        for n in 0..3_u8 {
            file.write_all_at(&page(n + 1), u64::from(n) * 4096)
                .unwrap();
        }
        space.lose(&["--survive", survive, "--seed", &seed.to_string()]);
        let bytes = std::fs::read(space.path("f")).unwrap();
        bytes.chunks(512).map(|s| s[0]).collect::<Vec<u8>>()
    };
    let whole = |sectors: &[u8]| sectors.chunks(8).all(|p| p.iter().all(|b| *b == p[0]));
    let kept = |sectors: &[u8]| sectors.chunks(8).map(|p| p[0] > 0).collect::<Vec<_>>();
    let all = |survive| {
        (0..24)
            .map(|seed| left(survive, seed))
            .collect::<BTreeSet<_>>()
    };
    let (prefix, any, torn) = (all("prefix"), all("any"), all("torn"));
    assert!(
        prefix.len() > 2
            && prefix
                .iter()
                .all(|s| whole(s) && kept(s).is_sorted_by(|a, b| a >= b))
    );
    assert!(
        any.iter().all(|s| whole(s)) && any.iter().any(|s| !kept(s).is_sorted_by(|a, b| a >= b))
    );
    assert!(torn.iter().any(|s| !whole(s)));
    assert_eq!(left("any", 5), left("any", 5), "same seed, same result");
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn after_a_failed_sync_data_stays_visible_but_reaches_the_disk_only_with_keep() {
    let space = Space::mounted(&[]);
    for (failed_sync, left) in [("forget", ""), ("keep", "data")] {
        let mut file = File::create(space.path("f")).unwrap();
        space.fuse(
            "fail",
            &[
                "--name",
                "f1",
                "--on",
                "sync",
                "--error",
                "eio",
                "--failed-sync",
                failed_sync,
            ],
        );
        file.write_all(b"data").unwrap();
        let error = file.sync_all().unwrap_err();
        assert_eq!(
            error.raw_os_error(),
            Some(rustix::io::Errno::IO.raw_os_error())
        );
        space.fuse("clear", &["--name", "f1"]);
        assert_eq!(space.read("f"), "data");
        file.sync_all().unwrap();
        space.lose(&[]);
        assert_eq!(space.read("f"), left, "{failed_sync}");
    }
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_later_write_saves_what_a_failed_sync_gave_up_in_its_page_and_no_more() {
    let space = Space::mounted(&[]);
    space.write("f", &"o".repeat(8192), true);
    let file = OpenOptions::new()
        .write(true)
        .open(space.path("f"))
        .unwrap();
    let rule = "--name f1 --on sync --error eio --failed-sync forget";
    space.fuse("fail", &Vec::from_iter(rule.split(' ')));
    file.write_all_at(b"ab", 4095).unwrap();
    file.sync_all().unwrap_err();
    space.fuse("clear", &["--name", "f1"]);
    file.write_all_at(b"c", 4097).unwrap();
    file.sync_all().unwrap();
    space.lose(&[]);
    assert_eq!(&space.read("f")[4094..4099], "oobco");
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn the_data_of_a_failed_write_does_not_stay_visible() {
    let space = Space::mounted(&[]);
    let old = "o".repeat(8192);
    space.write("f", &old, true);
    assert_eq!(space.read("f"), old);
    let file = OpenOptions::new()
        .write(true)
        .open(space.path("f"))
        .unwrap();
    space.fuse("fail", &["--name", "f1", "--on", "write", "--error", "eio"]);
    file.write_all_at(b"new", 4095).unwrap_err();
    eventually("the file shows its old data", || space.read("f") == old);
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn faults_select_by_call_path_and_probability_and_are_cleared_separately() {
    let space = Space::mounted(&[]);
    space.write("data.db", "12345", true);
    space.write("data.log", "12345", true);
    let probe = |on: &str| space.fuse("probe", &["--file", ".probe", "--on", on]);
    space.fuse(
        "fail",
        &[
            "--name", "f1", "--on", "read", "--error", "eio", "--path", "*.db",
        ],
    );
    assert!(
        std::fs::read(space.path("data.db")).is_err(),
        "the read must fail even if the page cache has the data"
    );
    assert_eq!(space.read("data.log"), "12345");
    assert_eq!(probe("read"), "well");
    space.fuse(
        "fail",
        &[
            "--name", "f2", "--on", "write", "--on", "create", "--error", "enospc",
        ],
    );
    let full = std::fs::write(space.path("new"), "x").unwrap_err();
    assert_eq!(full.kind(), ErrorKind::StorageFull);
    assert_eq!(probe("write"), "enospc");
    space.fuse("clear", &["--name", "f2"]);
    assert_eq!(probe("write"), "well");
    assert!(
        std::fs::read(space.path("data.db")).is_err(),
        "f1 is still in force"
    );
    space.fuse("clear", &[]);
    assert_eq!(space.read("data.db"), "12345");

    space.fuse(
        "fail",
        &[
            "--name",
            "f3",
            "--on",
            "write",
            "--error",
            "erofs",
            "--probability",
            "0.2",
        ],
    );
    let tried = |_| std::fs::write(space.path("w"), "x").is_ok();
    let (ok, failed): (Vec<bool>, Vec<bool>) = (0..100).map(tried).partition(|ok| *ok);
    assert!(
        ok.len() > 50 && failed.len() > 3,
        "{} writes succeeded, {} failed",
        ok.len(),
        failed.len()
    );
    space.fuse("fail", &["--name", "f3", "--on", "sync", "--delay", "80"]);
    let late = space.fuse("probe", &["--file", ".probe", "--on", "sync", "--time"]);
    let late: u64 = late.trim_end_matches(" ms").parse().unwrap();
    assert!(late >= 80, "{late}");
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_write_reaches_the_disk_by_itself_when_it_is_old_enough() {
    let space = Space::new(&[]);
    space.fuse("mount", &["--age", "1"]);
    space.write("old", "old", false);
    // Nobody has to cut the power for that.
    eventually("the write is written back", || {
        space.stats()["unsynced_bytes"] == 0
    });
    space.lose(&[]);
    assert_eq!(space.read("old"), "old");
}

#[test]
#[ignore = "needs root, /dev/fuse and python3"]
fn a_full_disk_refuses_only_what_needs_space_and_leaves_mapped_memory_alone() {
    let space = Space::mounted(&["python3"]);
    let script = r#"
import errno, mmap, os, subprocess, sys
program, top = sys.argv[1:]
os.chdir(top)
def new(name, data):
    fd = os.open(name, os.O_RDWR | os.O_CREAT)
    os.write(fd, data)
    os.fsync(fd)
    return fd
a, b, reserved, sparse, mapped = (new(name, b"o" * 8192) for name in "abrsm")
os.posix_fallocate(reserved, 0, 1 << 20)
os.ftruncate(sparse, 1 << 20)
memory = mmap.mmap(mapped, 4096)
memory[:3] = b"new"
os.waitpid(os.posix_spawn(program, [program, "node", "fuse", "fail", top, "--name=f", "--on=write", "--on=create", "--error=enospc"], {}), 0)
for work in (
    lambda: os.pwrite(a, b"n", 0), lambda: os.pwrite(reserved, b"n", 500_000), lambda: os.ftruncate(b, 4096), lambda: os.open("b", os.O_WRONLY | os.O_TRUNC),
    memory.flush, lambda: os.pwrite(a, b"n", 8192), lambda: os.pwrite(b, b"n", 0), lambda: os.pwrite(sparse, b"n", 500_000),
    lambda: os.posix_fallocate(a, 0, 1 << 20), lambda: os.open("c", os.O_CREAT),
):
    try:
        work()
        print("ok", end=" ")
    except OSError as error:
        print(errno.errorcode[error.errno], end=" ")
print(memory[:3].decode())
"#;
    let said = space.run(&["python3", "-c", script, PROGRAM, &space.dir()]);
    assert_eq!(
        said.out,
        "ok ok ok ok ok ENOSPC ENOSPC ENOSPC ENOSPC ENOSPC new"
    );
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_sync_makes_durable_what_it_does_on_ext4_and_xfs_and_no_more() {
    let space = Space::mounted(&[]);
    space.fuse("journal", &[]);
    let page = |letter: &str| letter.repeat(4096);
    let open = |name: &str, flags: OFlags| {
        let mut how = OpenOptions::new();
        let how = how.write(true).custom_flags(flags.bits() as i32);
        how.open(space.path(name)).unwrap()
    };
    let first = |name: &str| space.read(name).chars().next();
    for name in ["log", "direct", "cut", "old"] {
        space.write(name, &page("o").repeat(2), true);
    }

    // An overwrite commits no journal, but its sync flushes the direct writes of other files.
    std::fs::rename(space.path("old"), space.path("new")).unwrap();
    open("cut", OFlags::TRUNC);
    (open("direct", OFlags::DIRECT).write_all(page("n").as_bytes())).unwrap();
    open("log", OFlags::empty()).write_all_at(b"x", 0).unwrap();
    open("log", OFlags::DSYNC).write_all_at(b"y", 4096).unwrap();
    space.lose(&["--names"]);
    assert_eq!(
        ["old", "cut", "direct", "log"].map(first),
        ['o', 'o', 'n', 'o'].map(Some)
    );
    assert_eq!(&space.read("log")[4096..4097], "y");

    std::fs::rename(space.path("old"), space.path("new")).unwrap();
    open("cut", OFlags::TRUNC).write_all(b"n").unwrap();
    append(&space.path("log"), "more").sync_data().unwrap();
    (open("direct", OFlags::DIRECT).write_all(page("x").as_bytes())).unwrap();
    space.lose(&["--names"]);
    assert_eq!(
        ["new", "cut", "direct"].map(first),
        [Some('o'), None, Some('n')]
    );
}

/// Does the same operation on two files, and compares the results.
fn step(rng: &mut Pcg64, files: [&Path; 2]) {
    let (at, len) = (rng.random_range(0..20_000), rng.random_range(0..9000));
    let deed = rng.random_range(0..8);
    let byte: u8 = rng.random();
    let results = files.map(|path| {
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(path)
            .unwrap();
        match deed {
            0..=2 => file.write_all_at(&vec![byte; len], at).unwrap(),
            3 => append(path, &"x".repeat(len)).sync_data().unwrap(),
            4 => file.set_len(at).unwrap(),
            5 => {
                use rustix::fs::{FallocateFlags, fallocate};
                let hole = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
                fallocate(&file, hole, at, len as u64 + 1).unwrap();
            }
            6 => {
                let other = path.with_extension("other");
                std::fs::hard_link(path, &other).unwrap();
                append(&other, "through another name");
                std::fs::rename(&other, path).unwrap();
                let _ = std::fs::remove_file(&other);
            }
            _ => {
                let other = path.with_extension("copy");
                std::fs::copy(path, &other).unwrap();
                std::fs::rename(&other, path).unwrap();
            }
        }
        let meta = std::fs::metadata(path).unwrap();
        (meta.len(), meta.nlink(), meta.mode())
    });
    assert_eq!(
        results[0], results[1],
        "the metadata differs after operation {deed} (offset {at}, length {len})"
    );
    let [here, there] = files.map(|p| std::fs::read(p).unwrap());
    assert!(
        here == there,
        "the contents differ after operation {deed} (offset {at}, length {len})"
    );
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn without_faults_files_behave_as_on_a_plain_filesystem() {
    let space = Space::mounted(&[]);
    let plain = tempfile::tempdir_in("/var/tmp").unwrap();
    let mut rng = Pcg64::seed_from_u64(1);
    for _ in 0..400 {
        let name = ["a", "b"][rng.random_range(0..2)];
        step(&mut rng, [&space.path(name), &plain.path().join(name)]);
    }
    space.fuse("unmount", &[]);
    for name in ["a", "b"] {
        let [here, there] =
            [space.path(name), plain.path().join(name)].map(|p| std::fs::read(p).unwrap());
        assert!(here == there, "{name} differs after the unmount");
    }
}
