//! Executes the steps of a GitHub job as a runner does. A `run:` step goes to bash unchanged. The few actions that our files use are
//! imitated, and anything else is refused.

use std::{
    collections::BTreeMap,
    fs,
    io::{BufRead as _, BufReader},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use serde_yaml::Value;

use crate::support::{Ended, ended, needs, root};

pub(super) const SOURCE: &str = env!("CARGO_MANIFEST_DIR");

/// A job. It has a folder with `origin` (the repository to check out), `bin` (stand-ins for programs) and `cache`. These outlast the
/// job, while `job` in that folder is emptied for the next one.
pub(super) struct Job {
    home: PathBuf,
    /// The process that holds the job's own machine, if it has one.
    machine: Option<Child>,
    /// The values of expressions such as `github.run_id`.
    pub(super) context: BTreeMap<String, String>,
    pub(super) env: BTreeMap<String, String>,
    /// The name and the result of each step that has run.
    steps: Vec<(String, Ended)>,
}

impl Job {
    /// Prepares a job that runs on this machine, as this user.
    pub(super) fn here(home: &Path, number: u32) -> Self {
        let job = home.join("job");
        if job.exists() {
            fs::remove_dir_all(&job).expect("the last job's files");
        }
        for folder in ["job/work", "job/temp", "job/artifacts", "cache"] {
            fs::create_dir_all(home.join(folder)).expect("writable");
        }
        let at = |name: &str| job.join(name).display().to_string();
        let path = format!(
            "{}/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
            home.display()
        );
        let env = [
            ("PATH", path),
            ("HOME", home.display().to_string()),
            ("LANG", "C.UTF-8".to_owned()),
            ("GITHUB_ACTIONS", "true".to_owned()),
            ("GITHUB_WORKSPACE", at("work")),
            ("GITHUB_OUTPUT", at("outputs")),
            ("GITHUB_PATH", at("path")),
            ("GITHUB_STEP_SUMMARY", at("summary")),
            ("RUNNER_TEMP", at("temp")),
        ];
        let context = [
            ("github.run_id", number.to_string()),
            ("github.run_attempt", "1".to_owned()),
            ("runner.temp", at("temp")),
        ];
        Self {
            home: home.to_owned(),
            machine: None,
            context: context.map(|(name, value)| (name.to_owned(), value)).into(),
            env: env.map(|(name, value)| (name.to_owned(), value)).into(),
            steps: Vec::new(),
        }
    }

    /// Prepares a job on a fresh machine, as a user with sudo.
    pub(super) fn on_fresh_machine(home: &Path, number: u32) -> Self {
        root::needed();
        needs(&["sudo", "git", "curl", "nsenter", "setpriv"]);
        let mut job = Self::here(home, number);
        let mut machine = Command::new("unshare")
            .args(["--fork", "--kill-child", "--pid", "--mount", "--net", "sh"])
            .arg(format!("{SOURCE}/tests/ci/machine.sh"))
            .arg(home)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("unshare starts");
        let said = BufReader::new(machine.stdout.take().expect("a pipe"));
        job.machine = Some(machine);
        let first = said.lines().next().and_then(Result::ok);
        assert_eq!(first.as_deref(), Some("ready"));
        job
    }

    /// Sets the value of an expression.
    pub(super) fn with(mut self, name: &str, value: &str) -> Self {
        self.context.insert(name.to_owned(), value.to_owned());
        self
    }

    /// Sets a variable for all steps.
    pub(super) fn with_env(mut self, name: &str, value: &str) -> Self {
        self.env.insert(name.to_owned(), value.to_owned());
        self
    }

    /// Executes the steps of a workflow's job.
    pub(super) fn workflow(mut self, file: &Path, job: &str) -> Self {
        let workflow = yaml(file);
        for (name, value) in self.table(&workflow["env"]) {
            self = self
                .with(&format!("env.{name}"), &value)
                .with_env(&name, &value);
        }
        self.execute(&workflow["jobs"][job]["steps"]);
        self
    }

    /// Executes the steps of the action in this folder.
    pub(super) fn action(self, folder: &Path) -> Self {
        let mut job = self.with_env("GITHUB_ACTION_PATH", &folder.to_string_lossy());
        job.execute(&yaml(&folder.join("action.yml"))["runs"]["steps"]);
        job
    }

    /// Returns the result of the step with this name, or else id or action. `None` if the step was skipped.
    pub(super) fn step(&self, name: &str) -> Option<Ended> {
        let (_, it) = self.steps.iter().find(|(step, _)| step == name)?;
        Some(Ended {
            code: it.code,
            out: it.out.clone(),
            err: it.err.clone(),
        })
    }

    /// Returns the result of a step that must have run.
    #[track_caller]
    pub(super) fn ran(&self, name: &str) -> Ended {
        let step = self.step(name);
        step.unwrap_or_else(|| panic!("{name} has not run: {:#?}", self.steps))
    }

    /// Checks that no step has failed, except these.
    #[track_caller]
    pub(super) fn passes_except(&self, names: &[&str]) {
        let others = self
            .steps
            .iter()
            .filter(|(name, _)| !names.contains(&name.as_str()));
        for (name, _) in others {
            self.ran(name).code(0);
        }
    }

    /// Returns the path of a file of this job.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.home.join("job").join(name)
    }

    /// Runs commands in the job's workspace.
    pub(super) fn shell(&self, script: &str, env: &BTreeMap<String, String>) -> Ended {
        let mut command = Command::new("env");
        if let Some(machine) = &self.machine {
            let of = |kind: &str, file: &str| format!("--{kind}=/proc/{}/ns/{file}", machine.id());
            command
                .args([
                    "nsenter",
                    &of("mount", "mnt"),
                    &of("net", "net"),
                    &of("pid", "pid_for_children"),
                ])
                .args([
                    "setpriv",
                    "--reuid=runner",
                    "--regid=runner",
                    "--init-groups",
                    "env",
                ]);
        }
        // The output goes to files, because a server that a step starts may keep a pipe open.
        let logs = [(); 2].map(|()| tempfile::NamedTempFile::new().expect("a temporary file"));
        let log = |n: usize| logs[n].reopen().expect("the file");
        let status = command
            .args(["--ignore-environment", "--chdir"])
            .arg(self.path("work"))
            .args(
                self.env
                    .iter()
                    .chain(env)
                    .map(|(name, value)| format!("{name}={value}")),
            )
            .args([
                "timeout",
                "--foreground",
                "--kill-after=10",
                "600",
                "bash",
                "-e",
                "-c",
                script,
            ])
            .stdin(Stdio::null())
            .stdout(log(0))
            .stderr(log(1))
            .status()
            .expect("env starts");
        let [stdout, stderr] = logs.map(|log| fs::read(log).expect("the log"));
        ended(std::process::Output {
            status,
            stdout,
            stderr,
        })
    }

    fn execute(&mut self, steps: &Value) {
        for step in steps.as_sequence().expect("a list of steps") {
            let condition = step["if"].as_str().unwrap_or("'true'");
            let condition = condition.trim_start_matches("${{").trim_end_matches("}}");
            let failed = self.steps.iter().any(|(_, it)| it.code != Some(0));
            // A condition without a function of the status includes `success()`.
            let runs = (condition.contains("()") || !failed) && !self.value(condition).is_empty();
            let id = step["id"].as_str().unwrap_or_default();
            let mut outcome = "skipped";
            if runs {
                let result = self.perform(step, id);
                outcome = if result.code == Some(0) {
                    "success"
                } else {
                    "failure"
                };
                let name = ["name", "id", "uses"]
                    .iter()
                    .find_map(|key| step[key].as_str());
                self.steps.push((name.expect("a name").to_owned(), result));
            }
            self.context
                .insert(format!("steps.{id}.outcome"), outcome.to_owned());
        }
    }

    fn perform(&mut self, step: &Value, id: &str) -> Ended {
        let script = match step["uses"].as_str() {
            Some(action) => self.imitate(action, &self.table(&step["with"])),
            None => self.filled(step["run"].as_str().expect("commands")),
        };
        let folder = self.filled(step["working-directory"].as_str().unwrap_or("."));
        let pipes = if step["shell"] == "bash" {
            "set -o pipefail"
        } else {
            ""
        };
        let files = r#": >"$GITHUB_OUTPUT"; : >"$GITHUB_PATH"; : >>"$GITHUB_STEP_SUMMARY""#;
        let result = self.shell(
            &format!("{files}\n{pipes}\ncd '{folder}'\n{script}"),
            &self.table(&step["env"]),
        );
        for line in fs::read_to_string(self.path("outputs"))
            .expect("outputs")
            .lines()
        {
            let (name, value) = line.split_once('=').expect("an output");
            self.context
                .insert(format!("steps.{id}.outputs.{name}"), value.to_owned());
        }
        for folder in fs::read_to_string(self.path("path"))
            .expect("paths")
            .lines()
        {
            let path = format!("{folder}:{}", self.env["PATH"]);
            self.env.insert("PATH".to_owned(), path);
        }
        result
    }

    /// Returns commands that do what an action does.
    fn imitate(&self, action: &str, with: &BTreeMap<String, String>) -> String {
        let get = |name: &str| with.get(name).map_or("", String::as_str);
        let (key, path) = (get("key"), get("path"));
        match action {
            "actions/checkout@v5" => "git clone --quiet ~/origin .".to_owned(),
            "actions/cache/save@v5" => {
                let each = path
                    .lines()
                    .map(|it| format!("[ ! -e '{it}' ] || cp -a '{it}' ~/cache/{key}\n"));
                format!("mkdir ~/cache/{key}\n{}", String::from_iter(each))
            }
            "actions/cache/restore@v5" => {
                let entries = fs::read_dir(self.home.join("cache"))
                    .expect("the cache")
                    .flatten();
                let keys = entries.map(|it| it.file_name().to_string_lossy().into_owned());
                let prefix = with.get("restore-keys");
                let fits =
                    |it: &String| it == key || prefix.is_some_and(|prefix| it.starts_with(prefix));
                keys.filter(fits).max().map_or_else(String::new, |found| {
                    let hit = found == key;
                    let each = path.lines().map(|it| {
                        let (folder, name) = it.rsplit_once('/').expect("a folder");
                        let kept = format!("~/cache/{found}/{name}");
                        format!("[ ! -e {kept} ] || {{ mkdir -p '{folder}'; cp -a {kept} '{folder}'; }}\n")
                    });
                    format!("{}echo cache-hit={hit} >>\"$GITHUB_OUTPUT\"", String::from_iter(each))
                })
            }
            "actions/upload-artifact@v6" => {
                let lines = path.lines().map(|line| match line.strip_prefix('!') {
                    Some(out) => format!(
                        "rm -f ../artifacts/*/{}\n",
                        out.rsplit('/').next().unwrap_or(out)
                    ),
                    None => format!("cp -r {line} ../artifacts\n"),
                });
                // The action would follow links and so upload runs twice, and it refuses these characters.
                let odd = r#"! find ../artifacts -type l -o -name '*[":<>|*?]*' | grep ."#;
                String::from_iter(lines) + odd
            }
            other => panic!("{other} is not imitated"),
        }
    }

    fn table(&self, map: &Value) -> BTreeMap<String, String> {
        let entries = map.as_mapping().into_iter().flatten();
        let texts = entries.filter_map(|(name, value)| Some((name.as_str()?, value.as_str()?)));
        texts
            .map(|(name, value)| (name.to_owned(), self.filled(value)))
            .collect()
    }

    /// Replaces the expressions in a text.
    fn filled(&self, text: &str) -> String {
        let Some((before, rest)) = text.split_once("${{") else {
            return text.to_owned();
        };
        let (expression, after) = rest.split_once("}}").expect("the expression is closed");
        format!("{before}{}{}", self.value(expression), self.filled(after))
    }

    /// Evaluates an expression without parentheses. False is the empty text.
    fn value(&self, expression: &str) -> String {
        let truth = |it: bool| if it { "true" } else { "" }.to_owned();
        let sides = |operator| {
            let (left, right) = expression.split_once(operator)?;
            Some((self.value(left), self.value(right)))
        };
        if let Some((left, right)) = sides("||") {
            return if left.is_empty() { right } else { left };
        }
        if let Some((left, right)) = sides("&&") {
            return if left.is_empty() { left } else { right };
        }
        for (operator, equal) in [("==", true), ("!=", false)] {
            if let Some((left, right)) = sides(operator) {
                return truth((left == right) == equal);
            }
        }
        match expression.trim() {
            "always()" | "!cancelled()" => truth(true),
            "cancelled()" => truth(false),
            text if text.starts_with('\'') => text.trim_matches('\'').to_owned(),
            name => {
                assert!(!name.contains(['(', '!', ' ']), "{name} is not imitated");
                self.context.get(name).cloned().unwrap_or_default()
            }
        }
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        // Waiting closes the machine's standard input, which ends it with all its processes.
        if let Some(machine) = &mut self.machine {
            machine.wait().expect("the machine ends");
        }
    }
}

pub(super) fn yaml(file: &Path) -> Value {
    serde_yaml::from_str(&fs::read_to_string(file).expect("the file")).expect("YAML")
}

/// Runs commands that prepare a test, in this folder. `$SOURCE` is this repository, and `$PROGRAM` is the schism under test.
#[track_caller]
pub(super) fn prepare(folder: &Path, script: &str) -> Ended {
    let commit = "commit() { git add --all; git -c user.name=t -c user.email=t@example.org commit --quiet --message t; }";
    let output = Command::new("bash")
        .args(["-euo", "pipefail", "-c", &format!("{commit}\n{script}")])
        .current_dir(folder)
        .env("SOURCE", SOURCE)
        .env("PROGRAM", env!("CARGO_BIN_EXE_schism"))
        .output();
    ended(output.expect("bash starts")).code(0)
}

/// Writes a shell script as the program `bin/NAME`, which the steps find first.
pub(super) fn stand_in(home: &Path, name: &str, script: &str) {
    let path = home.join("bin").join(name);
    fs::create_dir_all(home.join("bin")).expect("writable");
    fs::write(&path, format!("#!/bin/sh\nset -eu\n{script}\n")).expect("writable");
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("chmod works");
}

/// Publishes `program` as a release of the repository `hub/owner/schism` in this folder. `place` is `latest/download` or
/// `download/TAG`. Returns the repository's URL.
pub(super) fn release(home: &Path, place: &str, program: &str) -> String {
    prepare(
        home,
        &format!(
            r#"mkdir -p packed/bin hub/owner/schism/releases/{place}
        cp {program} packed/bin/schism
        cd hub/owner/schism/releases/{place}
        tar -C "$OLDPWD/packed" -c bin | gzip -1 >"schism-9.9.9-$(uname -m).tar.gz"
        sha256sum schism-* >SHA256SUMS
        rm -r "$OLDPWD/packed""#
        ),
    );
    format!("file://{}/hub/owner/schism", home.display())
}
