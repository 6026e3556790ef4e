//! Gives each test of the FUSE filesystem its own mount, PID and network namespaces. The namespaces are destroyed when the test
//! ends, even if it crashes.

use std::{
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use serde_json::Value;

use super::PROGRAM;

/// The script that the first process in the namespaces runs. The test enters the namespaces through this process.
const INIT: &str = "mount --make-rprivate / && mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/lib && ip link set lo up && : >/run/up && exec sleep 1800";

pub(crate) struct Space {
    outer: Child,
    root: PathBuf,
    dir: tempfile::TempDir,
}

/// The result of a command, and its output.
pub(crate) struct Ended {
    pub(crate) ok: bool,
    pub(crate) out: String,
}

impl Space {
    /// Works like `new`, and also mounts the FUSE filesystem over the data directory.
    pub(crate) fn mounted(programs: &[&str]) -> Self {
        let space = Self::new(programs);
        space.fuse("mount", &[]);
        space
    }

    /// Creates namespaces and an empty data directory. `programs` lists the additional programs that the test needs. Panics without
    /// root, `/dev/fuse`, or one of the programs.
    pub(crate) fn new(programs: &[&str]) -> Self {
        let has = |p: &&str| {
            let which = ["/usr/sbin", "/usr/bin", "/sbin", "/bin"];
            which.iter().any(|d| Path::new(d).join(p).exists())
        };
        let root = rustix::process::geteuid().is_root();
        let all = programs
            .iter()
            .chain(&["unshare", "nsenter", "setpriv", "ip"]);
        let missing: Vec<_> = all.filter(|p| !has(p)).collect();
        assert!(root, "this test needs root");
        assert!(Path::new("/dev/fuse").exists(), "this test needs /dev/fuse");
        assert!(missing.is_empty(), "this test needs {missing:?}");
        // Use a real disk, like databases do.
        let dir = tempfile::tempdir_in("/var/tmp").unwrap();
        std::fs::create_dir(dir.path().join("data")).unwrap();
        let words =
            "--pdeathsig KILL unshare --mount --net --pid --fork --kill-child --mount-proc sh -c";
        let outer = Command::new("setpriv")
            .args(words.split(' '))
            .arg(INIT)
            .stdin(Stdio::null())
            .spawn()
            .unwrap();
        let children = format!("/proc/{0}/task/{0}/children", outer.id());
        let mut root = PathBuf::new();
        eventually("the namespaces exist", || {
            let inner = std::fs::read_to_string(&children).unwrap_or_default();
            root = PathBuf::from(format!("/proc/{}/root", inner.trim()));
            !inner.trim().is_empty() && root.join("run/up").exists()
        });
        Self { outer, root, dir }
    }

    /// Returns the path of the test's data directory, as seen from inside the namespaces.
    pub(crate) fn dir(&self) -> String {
        self.dir.path().join("data").to_str().unwrap().to_owned()
    }
    /// Returns the path of a file in the data directory, as seen from outside the namespaces.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        let inside = self.dir.path().strip_prefix("/").unwrap();
        self.root.join(inside).join("data").join(name)
    }
    /// Returns the contents of a file; empty if it does not exist.
    pub(crate) fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_default()
    }
    /// Writes a file, and syncs it if `synced`.
    pub(crate) fn write(&self, name: &str, text: &str, synced: bool) {
        use std::io::Write;
        let mut file = std::fs::File::create(self.path(name)).unwrap();
        file.write_all(text.as_bytes()).unwrap();
        if synced {
            file.sync_all().unwrap();
        }
    }

    /// Returns a command that runs a program inside the namespaces.
    pub(crate) fn inside(&self, words: &[&str]) -> Command {
        let inner = self.root.parent().unwrap().file_name().unwrap();
        let mut command = Command::new("nsenter");
        command.arg("-t").arg(inner).args(["-m", "-p", "-n", "--"]);
        command.args(words).stdin(Stdio::null());
        command
    }
    /// Runs a program inside the namespaces and waits for it to exit.
    pub(crate) fn run(&self, words: &[&str]) -> Ended {
        let output = self.inside(words).output().unwrap();
        let text = |b: &[u8]| String::from_utf8_lossy(b).into_owned();
        Ended {
            ok: output.status.success(),
            out: format!("{}{}", text(&output.stdout), text(&output.stderr))
                .trim()
                .to_owned(),
        }
    }
    /// Runs a subcommand of `schism node fuse`, which must succeed. Returns its output.
    #[track_caller]
    pub(crate) fn fuse(&self, verb: &str, more: &[&str]) -> String {
        let dir = self.dir();
        let words = [&[PROGRAM, "node", "fuse", verb, &dir], more].concat();
        let ended = self.run(&words);
        assert!(ended.ok, "{verb} {more:?}: {}", ended.out);
        ended.out
    }
    /// Simulates a power failure. Returns the number of lost bytes.
    pub(crate) fn lose(&self, more: &[&str]) -> u64 {
        let lost: Value = serde_json::from_str(&self.fuse("lose", more)).unwrap();
        lost["bytes"].as_u64().unwrap()
    }
    pub(crate) fn stats(&self) -> Value {
        serde_json::from_str(&self.fuse("stats", &[])).unwrap()
    }
}

impl Drop for Space {
    fn drop(&mut self) {
        // `outer` started as `setpriv`, which then executed `unshare`. Killing `unshare` kills all processes in the namespaces.
        let _ = self.outer.kill();
        let _ = self.outer.wait();
    }
}

#[track_caller]
pub(crate) fn eventually(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !condition() {
        assert!(Instant::now() < deadline, "never happened: {what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}
