//! Runs Docker Compose. The user's files are read as the user, whose variables sudo would drop. Root only gets the result.

use std::{path::PathBuf, time::Duration};

use control::{Command, Output};
use exit::Failure;
use reports::escape::inert_lines;
use serde_json::Value;

use super::{compose_files::ComposeFiles, engine, hooks::Unhooked, machine::Machine};

/// How much of Compose's error output is quoted: its last lines, and the most characters of each.
const LINES: usize = 10;
const LINE: usize = 400;

/// Compose, which may be a plugin of Docker or a program of its own.
#[derive(Clone)]
pub(super) struct Compose {
    machine: Machine,
    words: Vec<String>,
}

impl Compose {
    pub(super) fn find(machine: &Machine) -> Result<Self, Failure> {
        let mut words = engine::environment(machine)?;
        let plugin = machine.program("docker")?.filter(|docker| {
            let ask = Command::new([docker, "compose", "version"]);
            machine.exec(&ask).is_ok_and(|said| said.success())
        });
        match plugin {
            Some(docker) => words.extend([docker, "compose".to_owned()]),
            None => words.push(machine.program("docker-compose")?.ok_or_else(|| {
                Failure::infrastructure(format!(
                    "there is neither `docker compose` nor docker-compose on {machine}"
                ))
            })?),
        }
        Ok(Self {
            machine: machine.clone(),
            words,
        })
    }

    /// Returns the files as Compose understands them: merged, and with the values of variables. It has only the services of active
    /// profiles, if there are any. `project` replaces the name that Compose would give them.
    pub(super) fn resolve(
        &self,
        files: &ComposeFiles,
        project: Option<&str>,
    ) -> Result<Value, Failure> {
        let options = Vec::from_iter(project.into_iter().flat_map(|it| ["-p", it]));
        let mut file = self.config(&options, &files.all)?;
        if file.is_err()
            && matches!(self.machine, Machine::Here)
            && self.is_version_1()?
            && let Some(copies) = Unhooked::of(&files.all)
        {
            let folder = files.all[0].with_file_name("").display().to_string();
            let options = [&options[..], &["--project-directory", &folder]].concat();
            file = self.config(&options, &copies.files)?.and_then(|mut it| {
                let restored = copies.restore(&mut it).map(|()| it);
                restored.ok_or_else(|| "its hooks need version 2.30 of Compose".to_owned())
            });
        }
        let mut file = file.map_err(|why| Failure::usage(format!("{files}: {why}")))?;
        files::secrets::note_containers(&file["services"]);
        // Version 2 of Compose prints the name, and has applied the profiles.
        let profiles = match file["name"].is_string() {
            true => Some("*".to_owned()),
            false => {
                super::compose_files::variable(&self.machine, &files.all[0], "COMPOSE_PROFILES")?
            }
        };
        apply_profiles(&mut file, &profiles.unwrap_or_default());
        Ok(file)
    }

    fn is_version_1(&self) -> Result<bool, Failure> {
        let words = self.words.iter().map(String::as_str);
        let ask = Command::new(words.chain(["version", "--short"]));
        Ok(self.machine.exec(&ask)?.text().starts_with("1."))
    }

    /// Runs `config`. The inner error says why Compose refuses the files.
    fn config(
        &self,
        options: &[&str],
        files: &[PathBuf],
    ) -> Result<Result<Value, String>, Failure> {
        let mut words = self.words.clone();
        words.extend(options.iter().map(|it| (*it).to_owned()));
        for file in files {
            words.extend(["-f".to_owned(), file.display().to_string()]);
        }
        words.push("config".to_owned());
        let said = self.machine.exec(&Command::new(words))?;
        Ok(match said.success() {
            true => serde_yaml::from_str(&said.text()).map_err(|e| e.to_string()),
            false => Err(complaint(&said)),
        })
    }

    /// Runs a command as root, for the project with this name and this [resolved](Self::resolve) file. `folder` is that of the
    /// user's first file.
    pub(super) fn run(
        &self,
        (project, folder, file): (&str, &str, &Value),
        words: &[&str],
        within: Duration,
    ) -> Result<(), Failure> {
        let options = ["-p", project, "--project-directory", folder, "-f", "-"];
        let all = self.words.iter().map(String::as_str).chain(options);
        let command = Command::new(all.chain(words.iter().copied()));
        let said = self
            .machine
            .exec(&command.stdin(file.to_string()).root().deadline(within))?;
        match said.success() {
            true => Ok(()),
            false => Err(Failure::usage(format!(
                "`{}` has failed. {}",
                words.join(" "),
                complaint(&said)
            ))),
        }
    }
}

/// Keeps the services that these profiles start, and makes them independent of profiles. Nothing changes if there are none.
fn apply_profiles(file: &mut Value, active: &str) {
    let Some(services) = file.get_mut("services").and_then(Value::as_object_mut) else {
        return;
    };
    let is_active = |service: &Value| {
        let own = service["profiles"]
            .as_array()
            .map_or(&[][..], Vec::as_slice);
        own.is_empty()
            || active
                .split(',')
                .any(|it| it == "*" || own.contains(&it.trim().into()))
    };
    if services.values().any(is_active) {
        services.retain(|_, it| is_active(it));
        for service in services.values_mut().filter_map(Value::as_object_mut) {
            service.remove("profiles");
        }
    }
}

/// Returns the end of Compose's error output, which has the reason.
fn complaint(said: &Output) -> String {
    let text = said.complaint();
    let lines = Vec::from_iter(text.lines().filter(|it| !it.trim().is_empty()));
    let (earlier, last) = lines.split_at(lines.len().saturating_sub(LINES));
    let last = Vec::from_iter(last.iter().map(|it| inert_lines(it, LINE))).join("\n");
    match earlier.len() {
        0 => format!("Compose says: {last}"),
        count => format!("Compose says, after {count} other lines:\n{last}"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_end_of_a_long_complaint_is_quoted() {
        let frames = format!("  File \"{}\"\n", "x".repeat(5000)).repeat(3000);
        let said = complaint(&Output {
            stderr: format!("{frames}RecursionError: \x1b[2J").into(),
            ..Output::default()
        });
        assert!(said.len() < 5000 && said.contains("2991"), "{said}");
        assert!(said.contains("RecursionError") && !said.contains('\x1b'));
    }

    #[test]
    fn only_the_services_of_active_profiles_remain() {
        for (active, left) in [
            ("", json!({ "a": {} })),
            ("x,y", json!({ "a": {}, "b": {} })),
        ] {
            let mut file = json!({ "services": { "a": {}, "b": { "profiles": ["y"] } } });
            apply_profiles(&mut file, active);
            assert_eq!(file["services"], left);
        }
    }
}
