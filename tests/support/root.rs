//! Support for tests that need root. Without root, such a test prints a clear message and is skipped. If
//! `SCHISM_REQUIRE_ROOT` is set, as in CI, the test fails instead.
#![allow(dead_code, unreachable_pub, reason = "shared by several test binaries")]
#![expect(clippy::print_stderr, reason = "a test that did not run must say so")]

use std::{
    path::Path,
    process::Command,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use super::eventually;

static ALONE: Mutex<()> = Mutex::new(());

/// Takes the mutex that the tests that need root share. These tests must run one at a time, because each one checks that nothing
/// is left on the machine. Returns `None` if such tests cannot run here, or if `SCHISM_PROPERTY_ROOT=elsewhere` says that another
/// step of CI runs them.
pub fn or_skip() -> Option<MutexGuard<'static, ()>> {
    if std::env::var("SCHISM_PROPERTY_ROOT").is_ok_and(|how| how == "elsewhere") {
        eprintln!("\n!!! NOT RUN: SCHISM_PROPERTY_ROOT says that another step runs it.\n");
        return None;
    }
    let root = rustix::process::geteuid().is_root();
    let sshd = Path::new("/usr/sbin/sshd").exists();
    if root && sshd {
        // Ignore a poisoned lock: the test that panicked while holding it has already reported its own failure.
        return Some(ALONE.lock().unwrap_or_else(PoisonError::into_inner));
    }
    let why = format!("root: {root}, /usr/sbin/sshd: {sshd}");
    assert!(
        std::env::var_os("SCHISM_REQUIRE_ROOT").is_none(),
        "SCHISM_REQUIRE_ROOT is set, but this test cannot run here: {why}"
    );
    eprintln!(
        "\n!!! NOT RUN: {why}. Run it as root with openssh-server, nftables, iproute2 and etcd-server.\n"
    );
    None
}

/// Checks that a lab has left nothing behind: no process, no mount, no network link, and no firewall rule. A lab is a cluster
/// that schism creates on this machine.
#[track_caller]
pub fn assert_nothing_left(home: &Path) {
    let home = home.to_str().expect("UTF-8");
    let left = || {
        let mut left = Vec::new();
        for process in std::fs::read_dir("/proc").expect("/proc").flatten() {
            let Ok(line) = std::fs::read(process.path().join("cmdline")) else {
                continue;
            };
            let line = String::from_utf8_lossy(&line).replace('\0', " ");
            // Count a lab's processes only if a run created the lab. Labs from `schism lab up` may remain.
            if line.contains("/labs/run-") || (line.contains(" node ") && line.contains(home)) {
                left.push(line);
            }
        }
        let mounts = std::fs::read_to_string("/proc/mounts").expect("/proc/mounts");
        left.extend(
            mounts
                .lines()
                .filter(|l| l.contains("schism"))
                .map(str::to_owned),
        );
        for (program, args) in [("ip", &["-o", "link"][..]), ("nft", &["list", "tables"])] {
            let out = Command::new(program)
                .args(args)
                .output()
                .expect("ip and nft are installed");
            let text = String::from_utf8_lossy(&out.stdout).into_owned();
            let ours = |l: &&str| l.contains("br0") || l.contains("veth") || l.contains("schism");
            left.extend(text.lines().filter(ours).map(str::to_owned));
        }
        left
    };
    assert!(
        eventually(Duration::from_secs(120), || left().is_empty()),
        "left behind: {:#?}",
        left()
    );
}
