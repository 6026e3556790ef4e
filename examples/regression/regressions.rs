//! Runs each file in `regressions/` with schism. Copy it to your crate's `tests/`. See `docs/guides/bugs.md`.

use std::{fs, process::Command};

#[test]
fn regressions() {
    let entries = fs::read_dir("regressions").unwrap();
    let mut files: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    files.retain(|file| file.extension().is_some_and(|end| end == "yaml"));
    assert!(!files.is_empty(), "regressions/ is empty");
    for file in files {
        let ended = Command::new("schism")
            .arg("run")
            .arg(&file)
            .args(["--repeat", "3", "--until-fail", "--quiet"])
            .output()
            .expect("schism is installed");
        let said = String::from_utf8_lossy(&ended.stderr);
        assert!(ended.status.success(), "{}: {}\n{said}", file.display(), ended.status);
    }
}
