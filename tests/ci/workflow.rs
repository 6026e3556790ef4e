//! Tests the workflow that `schism new` writes.

use std::{fs, path::Path};

use super::job::{Job, SOURCE, prepare, release, stand_in, yaml};
use crate::{
    across::pages::{Index, all_are_linked, commands},
    support::{Shell, ended, needs, root},
};

const WORKFLOW: &str = ".github/workflows/schism-kv.yml";

/// Makes the repository `origin` of a database, in which the user runs `schism new` with these arguments. The database has to be
/// built, and its adapter is adjusted as a user would.
fn repository(shell: &Shell, arguments: &str) {
    let said = prepare(
        shell.path(),
        &format!(
            r#"git init --quiet origin && cd origin && mkdir tests
        cp "$SOURCE/tests/adapter/files/registers.py" .
        "$PROGRAM" new tests/kv --http http://127.0.0.1:7000 {arguments}
        sed -i -e '/cas:/d' -e 's/json: {{ value: "{{value}}" }}/json: "{{value}}"/' tests/kv/kv.yaml
        commit"#
        ),
    );
    assert!(!said.says("it gets schism from").out.contains("TO DO"));
}

fn night(shell: &Shell, number: u32) -> Job {
    // These variables shorten the runs, if sudo lets them through.
    Job::on_fresh_machine(shell.path(), number)
        .with("inputs.budget", "30s")
        .with_env("SCHISM_RUN__TIME", "7s")
        .with_env("SCHISM_RUN__RATE", "50/s")
        .with_env("SCHISM_RUN__CONCURRENCY", "3")
        .with_env("SCHISM_RUN__SETTLE", "2s")
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

#[test]
#[ignore = "needs git"]
fn a_workflow_that_lacks_a_setting_says_so_when_it_is_written_and_when_it_runs() {
    let shell = Shell::new();
    prepare(shell.path(), r#"git init --quiet origin && cd origin && GIT_DIR=none "$PROGRAM" new kv --http localhost:7000 && commit"#)
        .says("TO DO: it does not know where to get schism")
        .says("TO DO: it does not know how to get kv going");
    let job =
        Job::here(shell.path(), 1).workflow(&shell.path().join("origin").join(WORKFLOW), "nightly");
    job.ran("get schism")
        .code(1)
        .says("::error::GET_SCHISM_FROM is empty");
    job.passes_except(&["get schism"]);
    assert!(job.step("hunt").is_none());
}

#[test]
#[ignore = "needs git and curl"]
fn without_a_release_the_workflow_builds_what_it_needs_from_the_origin_once_for_each_commit() {
    let shell = Shell::new();
    let home = shell.path();
    // The clone in which this schism was built seems to have the remote of `source`.
    let made = r#"git init --quiet source && cd source && echo first >edition && commit
        git remote add origin git@example.org:owner/schism.git
        git init --quiet ../origin && cd ../origin
        GIT_DIR=$OLDPWD/.git "$PROGRAM" new kv --workload bank && commit"#;
    prepare(home, made).says("it gets schism from https://example.org/owner/schism.git");
    prepare(
        home,
        r#"cd origin && sed -i "s|https://example.org/.*git|file://$OLDPWD/source|" .github/workflows/* && commit"#,
    );
    assert!(!read(&home.join("origin/kv/schism.yaml")).contains("workload:"));
    stand_in(home, "cargo", super::action::CARGO);
    // The job ends at the next step that needs root.
    stand_in(home, "sudo", r#"[ "$1" = install ]"#);
    stand_in(home, "dpkg-query", "");
    for (number, edition, builds) in [
        (1, "first", 1),
        (2, "first", 1),
        (3, "second", 2),
        (4, "second", 2),
    ] {
        prepare(
            home,
            &format!("cd source && echo {edition} >edition && {{ git diff --quiet || commit; }}"),
        );
        let job = Job::here(home, number).workflow(&home.join("origin").join(WORKFLOW), "nightly");
        job.ran("get schism")
            .code(0)
            .says(&format!("{edition}: built from commit"));
        let built = read(&home.join("builds"));
        assert_eq!(
            built
                .matches("--no-default-features --features agent,ssh,vendored-openssl ")
                .count(),
            builds,
            "{built}"
        );
    }
}

#[test]
fn the_workflow_is_written_to_the_root_of_the_repository_with_paths_from_there() {
    let shell = Shell::new();
    for folder in [".git", "my tests", "deploy"] {
        fs::create_dir(shell.path().join(folder)).expect("writable");
    }
    shell.write("deploy/mydb compose.yaml", "");
    shell.write("deploy/schism", "");
    let new = [
        "new",
        "kv",
        "--http",
        "localhost:7000",
        "--setup",
        "make mydb\n  make test",
    ];
    let mut command = shell.command(&new);
    command.args([
        "--compose",
        "../deploy/mydb compose.yaml",
        "--schism-from",
        "../deploy/schism",
    ]);
    let said = command.current_dir(shell.path().join("my tests")).output();
    ended(said.expect("it starts"))
        .code(0)
        .says("it gets schism from deploy/schism");
    let workflow = yaml(&shell.path().join(WORKFLOW));
    assert_eq!(workflow["env"]["FOLDER"], "my tests/kv");
    assert_eq!(workflow["env"]["GET_SCHISM_FROM"], "deploy/schism");
    assert_eq!(workflow["env"]["SCHISM_CLUSTER__ALLOW_FAULTS"], "true");
    let commands = "make mydb\n  make test\ndocker compose --file 'deploy/mydb compose.yaml' up --detach --build\n";
    assert_eq!(workflow["jobs"]["nightly"]["steps"][5]["run"], commands);
    let config = yaml(&shell.path().join("my tests/kv/schism.yaml"));
    assert_eq!(
        config["cluster"]["compose"],
        "../../deploy/mydb compose.yaml"
    );
    // Another folder of the same name must not replace the workflow.
    shell
        .schism(&new)
        .code(2)
        .says("schism-kv.yml already exists");
    assert!(!shell.path().join("kv").exists());
}

#[test]
fn settings_with_which_the_workflow_could_not_run_are_refused() {
    let shell = Shell::new();
    let outside = format!("{SOURCE}/Cargo.toml");
    for (flag, value, why) in [
        ("--schism-from", "owner/schism", "name the URL"),
        (
            "--schism-from",
            "ftp://example.org/schism",
            "must begin with",
        ),
        (
            "--schism-from",
            "https://me:word@example.org/schism",
            "has a login",
        ),
        ("--compose", "none.yaml", "is not a file"),
        ("--compose", &outside, "would not have it"),
        ("--setup", " ", "expected shell commands"),
        ("--launch", "kv {nowhere}", "nowhere"),
        ("--lab", "3", "--launch"),
    ] {
        shell
            .schism(&["new", "kv", "--http", "localhost:7000", flag, value])
            .code(2)
            .says(why);
        assert_eq!(
            fs::read_dir(shell.path()).expect("readable").count(),
            0,
            "{flag} {value}"
        );
    }
}

#[test]
#[ignore = "needs docker-compose"]
fn a_new_adapter_has_the_port_behind_a_published_one() {
    needs(&["docker-compose"]);
    let shell = Shell::new();
    let file = "services: { db: { image: kv, ports: ['127.0.0.1:18080:8080'] } }";
    shell.write("compose.yaml", file);
    for (name, given) in [("outer", 18080), ("inner", 8080)] {
        let line = format!("new {name} --http localhost:{given} --compose compose.yaml");
        shell.schism(&Vec::from_iter(line.split(' '))).code(0);
        let adapter = yaml(&shell.path().join(name).join(format!("{name}.yaml")));
        assert_eq!(adapter["port"], 8080);
    }
}

#[test]
#[ignore = "needs actionlint and shellcheck"]
fn actionlint_accepts_all_workflows() {
    needs(&["actionlint", "shellcheck"]);
    prepare(
        Shell::new().path(),
        r#"git init --quiet && touch compose.yaml
        "$PROGRAM" new a --http localhost:7000
        "$PROGRAM" new b --workload bank --schism-from https://example.org/schism#v1
        "$PROGRAM" new c --http localhost:7000 --compose compose.yaml
        "$PROGRAM" new d --http localhost:7000 --setup 'make && sudo make install' --launch 'd {port}'
        actionlint .github/workflows/schism-{a,b,c,d}.yml "$SOURCE"/.github/workflows/*.yml "$SOURCE/examples/ci/github.yml""#,
    );
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft, sudo and python3"]
    fn a_server_that_the_workflow_starts_passes_and_the_next_night_continues_the_hunt() {
        let _alone = root::alone(&["python3"]);
        let shell = Shell::new();
        let url = release(shell.path(), "download/v9.9.9", "$PROGRAM");
        repository(
            &shell,
            &format!("--schism-from {url}#v9.9.9 --setup 'python3 registers.py 127.0.0.1 7000 &'"),
        );
        for number in [1, 2] {
            let job = night(&shell, number)
                .workflow(&shell.path().join("origin").join(WORKFLOW), "nightly");
            job.passes_except(&[]);
            job.ran("run").says("register × none × kv");
            let hunt = job.ran("hunt").err;
            assert_eq!(hunt.contains("after 1 earlier hunt"), number == 2, "{hunt}");
            assert!(job.path("artifacts/runs/index.html").is_file());
        }
    }

    #[test]
    #[ignore = "needs root, sshd, nft, sudo and python3"]
    fn the_workflow_builds_the_database_injects_faults_and_reports_what_it_finds() {
        builds_injects_and_reports(&Shell::new());
    }

    /// Makes the store append each write to a log, which it reads when it starts.
    const FIX: &str = r#"sed -i -e '/^values, reads/a log = open(sys.argv[3] + "/log", "a+", buffering=1); log.seek(0); values.update(map(json.loads, log))' \
        -e '/values.self.path. = /a \        log.write(json.dumps([self.path, values[self.path]]) + chr(10))' registers.py"#;

    #[test]
    #[ignore = "needs root, sshd, nft, sudo and python3"]
    fn a_bug_is_new_in_the_first_night_known_in_the_second_and_gone_in_the_third() {
        let _alone = root::alone(&["python3"]);
        let shell = Shell::new();
        let home = shell.path();
        let url = release(home, "latest/download", "$PROGRAM");
        // The store keeps its data only in memory, so a kill loses it.
        let launch = "--lab 1 --launch 'python3 /usr/local/bin/kv {address} {port} {data}'";
        repository(
            &shell,
            &format!(
                "--schism-from {url} --setup 'sudo install registers.py /usr/local/bin/kv' {launch}"
            ),
        );
        let night = |number, budget, failing: &[&str]| {
            let job = night(&shell, number)
                .with("inputs.budget", budget)
                .with_env("SCHISM_FAULTS", "kill")
                .workflow(&home.join("origin").join(WORKFLOW), "nightly");
            job.passes_except(failing);
            for step in failing {
                job.ran(step).code(1);
            }
            assert!(!job.ran("run").err.contains("schism adapter test"));
            let runs = job.path("artifacts/runs");
            all_are_linked(&runs);
            assert!(read(&job.path("summary")).starts_with(&read(&runs.join("summary.md"))));
            (job, Index::read(&runs))
        };
        // Runs the only command of the index that begins so, in a checkout with the artifact.
        let paste = |job: &Job, index: &Index, start: &str, more: &str| {
            let [command] = &Vec::from_iter(commands(&index.html, start))[..] else {
                panic!("{start}: {}", index.html);
            };
            let fresh = "cd tests/kv && sudo rm -r runs && cp -r ../../../artifacts/runs .";
            job.shell(&format!("{fresh} && sudo {command} {more}"), &job.env)
        };
        let commit = |job: &Job, change: &str| {
            let copy =
                "cp tests/kv/baseline.yaml ~/origin/tests/kv && cd ~/origin && git add --all";
            let commit =
                "git -c user.name=t -c user.email=t@example.org commit --quiet --all --message t";
            job.shell(&format!("{copy} && {change} && {commit}"), &job.env)
                .code(0);
        };

        let (job, first) = night(1, "40s", &["run", "hunt"]);
        assert_eq!(
            first.state(),
            ("fail", vec!["new"]),
            "{}",
            read(&job.path("summary"))
        );
        paste(&job, &first, "schism accept ", "").code(0);
        assert_eq!(
            Index::read(&job.path("work/tests/kv/runs")).state().1,
            ["known"]
        );
        commit(&job, "true");
        drop(job);

        let (job, second) = night(2, "30s", &[]);
        assert_eq!(
            second.state(),
            ("pass", vec!["known"]),
            "{}",
            read(&job.path("summary"))
        );
        // The run that found the bug is not in this artifact.
        paste(&job, &second, "schism repro ", "--first").code(1);
        commit(&job, FIX);
        drop(job);

        let (job, third) = night(3, "3m", &[]);
        assert_eq!(
            third.state(),
            ("pass", vec!["gone"]),
            "{}",
            read(&job.path("summary"))
        );
        assert!(first.bugs.keys().eq(third.bugs.keys()));
        paste(&job, &third, "schism accept --remove ", "").code(0);
    }

    #[test]
    #[ignore = "needs root, sshd, nft, python3, sudo-rs and uutils"]
    fn so_it_does_with_sudo_rs_and_uutils() {
        let shell = Shell::new();
        shell.write("like-ubuntu-26.04", "");
        builds_injects_and_reports(&shell);
        let job = Job::on_fresh_machine(shell.path(), 2);
        job.shell("sudo --version; sync --help", &job.env)
            .says("sudo-rs");
        job.shell("readlink -f /usr/bin/sync", &job.env)
            .says("coreutils");
        cancels(&job);
    }

    #[test]
    #[ignore = "needs root and sudo"]
    fn a_cancelled_step_stops_what_it_runs_as_root() {
        let shell = Shell::new();
        cancels(&Job::on_fresh_machine(shell.path(), 1));
    }

    fn cancels(job: &Job) {
        fs::copy(
            format!("{SOURCE}/packaging/as-root.bash"),
            job.path("work/as-root.bash"),
        )
        .expect("a copy");
        let step = r#"bash as-root.bash sh -c 'trap "echo stopped $LANG; exit 7" TERM; touch ready; while :; do sleep 0.1; done' &
            until [ -e ready ]; do sleep 0.1; done
            kill $! && wait $!"#;
        job.shell(step, &job.env).code(7).says("stopped C.UTF-8");
    }

    fn builds_injects_and_reports(shell: &Shell) {
        let _alone = root::alone(&["python3"]);
        let url = release(shell.path(), "latest/download", "$PROGRAM");
        // The store keeps its data only in memory, so a kill loses it.
        let launch = "--lab 1 --launch 'python3 /usr/local/bin/kv {address} {port}'";
        repository(
            shell,
            &format!(
                "--schism-from {url} --setup 'sudo install registers.py /usr/local/bin/kv' {launch}"
            ),
        );
        let job = night(shell, 1)
            .with_env("SCHISM_FAULTS", "kill")
            .workflow(&shell.path().join("origin").join(WORKFLOW), "nightly");
        job.passes_except(&["run", "hunt"]);
        job.ran("get schism").says("downloaded");
        job.ran("run")
            .code(1)
            .says("register × kill × kv")
            .says("::error file=tests/kv/schism.yaml");
        job.ran("hunt").code(1).says("hunting in kv");
        let summary = read(&job.path("summary"));
        assert!(summary.contains("FAIL register"), "{summary}");
        let bug = job
            .shell("cat ../artifacts/runs/*/hunt/*/bug.md", &job.env)
            .code(0)
            .out;
        let title = bug.lines().next().expect("a title");
        assert!(summary.contains(title), "{title} is not in {summary}");
        let kept = "ls ../artifacts/runs/{index.html,hunts/*/hunt.html,*/kill/*/report.html} ~/cache/*/hunts/*/hunt.json";
        job.shell(kept, &job.env).code(0);
    }
}
