//! Tests clock faults that use libfaketime (`schism node clock library`). The test starts a Java virtual machine with this library
//! and shifts the clock. The virtual machine must report each shifted time, and finally the correct time again.

use std::{fs, path::PathBuf, process::Command};

use crate::clock::{
    agent::{Reader, clock, needs_root},
    java::clock_class,
};

/// A file with the environment variables that make a process use this test's private fake clock. The file is removed on drop.
struct Environment(PathBuf);

impl Environment {
    fn new() -> Self {
        let name = format!("test-{}", std::process::id());
        let environment = Self(std::env::temp_dir().join(&name).join(&name));
        environment.library(&["lay"], &["test"]);
        environment
    }
    /// Runs `schism node clock library` with the arguments `before`, the path of this file, and the arguments `after`.
    #[track_caller]
    fn library(&self, before: &[&str], after: &[&str]) -> String {
        let file = self.0.display().to_string();
        clock(&[&["library"], before, &[&file], after].concat()).unwrap()
    }
    fn variables(&self) -> Vec<(String, String)> {
        let text = fs::read_to_string(&self.0).unwrap();
        let lines = text.lines().filter_map(|line| line.split_once('='));
        lines.map(|(n, v)| (n.to_owned(), v.to_owned())).collect()
    }
}

impl Drop for Environment {
    fn drop(&mut self) {
        let _ = clock(&["library", "remove", &self.0.display().to_string()]);
    }
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs root, libfaketime and java"]
    fn a_jvm_started_with_libfaketime_follows_the_fake_clock() {
        needs_root();
        clock(&["library", "check"]).expect("this test needs libfaketime");
        let environment = Environment::new();
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("Clock.class"), clock_class()).unwrap();
        let mut java = Command::new("setpriv");
        java.args(["--pdeathsig", "KILL", "java", "-cp"])
            .arg(dir.path())
            .arg("Clock")
            .envs(environment.variables());
        let mut machine = Reader::of(&mut java);
        let pid_file = dir.path().join("java.pid");
        fs::write(&pid_file, machine.pid()).unwrap();
        let pid_file = pid_file.display().to_string();
        assert_eq!(environment.library(&["follow"], &[&pid_file]), "1 process");
        for offset in [3_600_000, -86_400_250, 20, 0] {
            environment.library(&["set"], &[&offset.to_string()]);
            for _ in 0..300 {
                let wrong =
                    crate::clock::agent::Wrong::by(|| machine.says() * 1_000_000, 1_000_000);
                assert!(wrong.is(offset), "expected {offset} ms, got {wrong:?}");
            }
        }
        // A process without the library ignores the fake clock, and the probe must report that the library is missing.
        let mut plain = Command::new("setpriv");
        plain.args(["--pdeathsig", "KILL", "sleep", "60"]);
        let mut plain = plain.spawn().unwrap();
        fs::write(&pid_file, plain.id().to_string()).unwrap();
        environment.library(&["set"], &["5000"]);
        let said = environment.library(&["probe"], &[&pid_file]);
        plain.kill().unwrap();
        plain.wait().unwrap();
        assert!(said.contains("runs without libfaketime"), "{said}");
    }
}
