//! Tests the release workflow with the program under test. Stand-ins take the place of the static build.

use std::path::Path;

use crate::{
    ci::job::{Job, SOURCE, prepare, stand_in},
    support::Shell,
};

#[test]
#[ignore = "needs root, sudo and dpkg"]
fn a_tag_gives_packages_that_install_and_run() {
    let shell = Shell::new();
    let home = shell.path();
    prepare(
        home,
        r#"strip -o built "$PROGRAM" && git init --quiet origin && cd origin
        cp -r "$SOURCE"/{.ci,packaging,LICENSE,Cargo.toml} . && commit"#,
    );
    stand_in(home, "rustup", "echo \"$*\"");
    stand_in(home, "rustc", "echo 'host: this'");
    stand_in(home, "readelf", "");
    stand_in(
        home,
        "cargo",
        r#"echo "$* $RUSTFLAGS for $RELEASED_AT"; install -D ~/built target/this/release/schism"#,
    );
    let workflow = Path::new(SOURCE).join(".github/workflows/release.yml");
    let pushed = |tag: &str| {
        Job::on_fresh_machine(home, 1)
            .with("github.event_name", "push")
            .with("github.server_url", "https://example.org")
            .with("github.repository", "owner/schism")
            .with_env("GITHUB_REF_NAME", tag)
            .workflow(&workflow, "packages")
    };
    pushed("v0.0.0")
        .ran("compare the tag with the version")
        .code(1);
    let job = pushed(concat!("v", env!("CARGO_PKG_VERSION")));
    job.passes_except(&[]);
    job.ran("install Rust").says(env!("CARGO_PKG_RUST_VERSION"));
    job.ran("build the packages")
        .says("--features all")
        .says("+crt-static for https://example.org/owner/schism");
    job.ran("install the packages and try them")
        .says(".deb: OK")
        .says("as expected");
    // The uploaded files are all that the installer needs of a release.
    let install = "mkdir -p ~/hub/releases/latest && cp -r ../artifacts ~/hub/releases/latest/download
        packaging/install.sh --no-build file://$HOME/hub ~/installed && cmp ~/built ~/installed/bin/schism";
    job.shell(install, &job.env).code(0).says("downloaded");
}
