//! Tests that the files and commands for containers in `docs/guides/places.md` do what the page says, with a private Docker engine.

use std::process::Command;

use crate::{
    guides::{blocks, path, save},
    support::{Shell, ended, root},
};

/// Debian has Compose only as a program of its own. The tests are root already.
const FUNCTIONS: &str = r#"docker() { [ "$1" = compose ] && shift && docker-compose "$@"; }
sudo() { "$@"; }
"#;

#[test]
#[ignore = "needs root, sshd, nft, Docker, docker-compose and etcd"]
fn the_listings_of_the_page_do_what_it_says() {
    let _alone = root::alone(&["dockerd", "docker-compose", "etcd"]);
    let shell = Shell::new();
    let mut script = format!("{FUNCTIONS}top=$PWD\n");
    for (language, text) in blocks("places.md", "Containers as they are") {
        if let Some(name) = save(&shell, "listings", &text) {
            script += &format!("cp \"$top/listings/{name}\" \"$top/{name}\"\n");
        }
        let commands = text.lines().filter_map(|line| line.strip_prefix("$ "));
        for line in commands.filter(|_| language == "console") {
            let (command, comment) = line.split_once("# ").unwrap_or((line, ""));
            let code = i32::from(comment.starts_with("FAIL"));
            script += &format!(
                "code=0; {command} || code=$?; [ $code = {code} ] || exit $((code ? code : 99))\n"
            );
        }
    }
    let said = Command::new("sh")
        .arg(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/tests/containers/engine.sh"
        ))
        .arg(shell.path())
        .args(["timeout", "600", "sh", "-ec", &script])
        .current_dir(shell.path())
        .env("PATH", path())
        .env("ETCD_IMAGE", "lab/etcd")
        .env("SCHISM_RUN__RATE", "100/s")
        .output();
    ended(said.expect("sh starts"))
        .code(0)
        .says("PASS")
        .says("[stale-read]");
    root::assert_nothing_left(shell.path());
}
