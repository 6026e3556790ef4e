//! Finds the containers of a Docker Compose file. If none of them is running, schism starts them before its test run, and stops
//! them afterwards.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use control::{Command, Engine};
use serde::Deserialize;
use subject::exit::Failure;

use super::{
    compose_files::ComposeFiles, engine, inspect::Found, machine::Machine, members::Choice,
};
use crate::output::ui::Ui;

/// The time within which all containers must start or stop.
const PATIENCE: Duration = Duration::from_secs(180);

/// The time that a container which may be a set-up container gets to end, after schism has started it.
const SETTING_UP: Duration = Duration::from_secs(10);

/// A guard for the Compose containers that schism started for a run. Dropping the guard stops the containers.
pub(crate) struct Started {
    machine: Machine,
    compose: Vec<String>,
    /// The Compose command that ends the containers. It is `stop`, which keeps them, if they existed before the run. Otherwise
    /// it is `down`, which also removes them.
    end: &'static str,
}

impl Drop for Started {
    fn drop(&mut self) {
        // If the containers cannot be stopped now, they keep running, and the user has to stop them.
        let _ = self.machine.exec(&command(&self.compose, &[self.end]));
    }
}

/// Finds the members of the system among the containers of a Compose file, and says which they are. If schism started the
/// containers for the run, also returns the guard that stops them. `usual` is the system's usual client port.
pub(super) fn members(
    machine: &Machine,
    engine: &Engine,
    files: &ComposeFiles,
    usual: u16,
    ui: &Ui,
) -> Result<(Choice, Option<Started>), Failure> {
    let (mut all, started) = find(machine, engine, files, ui)?;
    let until = Instant::now() + SETTING_UP;
    let choice = loop {
        all.sort_by_key(Found::node_name);
        let choice = Choice::among(&all, usual);
        let settled = choice.as_ref().is_ok_and(|choice| !choice.has_outsider());
        if settled || started.is_none() || Instant::now() >= until {
            break choice;
        }
        std::thread::sleep(Duration::from_millis(500));
        let ids: Vec<String> = all.into_iter().map(|found| found.id).collect();
        all = engine::inspect(machine, engine, &ids)?;
    };
    let choice = choice.map_err(|doubt| {
        let first = match started {
            Some(_) => "start the containers yourself, and ",
            None => "",
        };
        Failure::usage(format!(
            "cannot tell which containers of {files} are the members of the system; {first}name the members with --docker \
             instead of --compose. The candidates:{}",
            doubt.candidates()
        ))
    })?;
    if !choice.others.is_empty() {
        let names: Vec<String> = choice.members.iter().map(Found::node_name).collect();
        ui.note(&format!(
            "the nodes are {}; left out: {}; to choose other containers, use --docker",
            names.join(", "),
            choice.others.join(", ")
        ));
    }
    Ok((choice, started))
}

/// The containers of a Compose file. If schism started them for the run, the second field is the guard that stops them.
type Project = (Vec<Found>, Option<Started>);

/// Finds the containers of a Compose file. Starts all of them if none is running.
pub(super) fn find(
    machine: &Machine,
    engine: &Engine,
    files: &ComposeFiles,
    ui: &Ui,
) -> Result<Project, Failure> {
    let file = &files.all[0];
    let there = of(machine, engine, file)?;
    if there.iter().any(Found::runs) {
        for further in &files.all[1..] {
            let each = there.iter().map(|it| is_of(machine, it, further));
            if !each.collect::<Result<Vec<_>, _>>()?.contains(&true) {
                let what = format!(
                    "the running containers were started without {}",
                    further.display()
                );
                if files.unnamed.as_ref() != Some(further) {
                    return Err(Failure::usage(format!(
                        "{what}; stop them, or leave that file out"
                    )));
                }
                ui.warn(&what);
            }
        }
        return Ok((there, None));
    }
    files.remark().iter().for_each(|it| ui.note(it));
    let compose = engine::compose(machine, files)?;
    images(machine, engine, &compose, file)?;
    ui.note(&format!("starting the containers of {files} for this run"));
    let started = Started {
        machine: machine.clone(),
        compose,
        end: if there.is_empty() { "down" } else { "stop" },
    };
    said(machine, &started.compose, &["up", "-d", "--no-build"])?;
    Ok((of(machine, engine, file)?, Some(started)))
}

/// Finds the containers that Compose created from a file, by the labels that Compose gives them.
fn of(machine: &Machine, engine: &Engine, file: &Path) -> Result<Vec<Found>, Failure> {
    let label = "label=com.docker.compose.project";
    let listed = machine.exec(&engine.ask(["ps", "-aq", "--no-trunc", "--filter", label]))?;
    let ids: Vec<String> = listed.text().lines().map(str::to_owned).collect();
    let mut projects: BTreeMap<String, Vec<Found>> = BTreeMap::new();
    for found in engine::inspect(machine, engine, &ids)? {
        if !is_of(machine, &found, file)? {
            continue;
        }
        let project = found
            .label("com.docker.compose.project")
            .unwrap_or_default();
        projects.entry(project.to_owned()).or_default().push(found);
    }
    if let Ok(wanted) = std::env::var("COMPOSE_PROJECT_NAME") {
        return Ok(projects.remove(&wanted).unwrap_or_default());
    }
    if projects.len() > 1 {
        let names: Vec<&str> = projects.keys().map(String::as_str).collect();
        return Err(Failure::usage(format!(
            "{} has containers in several projects: {}; choose one with the variable COMPOSE_PROJECT_NAME",
            file.display(),
            names.join(", ")
        )));
    }
    Ok(projects.into_values().next().unwrap_or_default())
}

/// Returns whether Compose created the container `found` for a service of this file. One-off containers
/// (`docker compose run`) do not count.
fn is_of(machine: &Machine, found: &Found, file: &Path) -> Result<bool, Failure> {
    let label = |name: &str| found.label(&format!("com.docker.compose.{name}"));
    let folder = PathBuf::from(label("project.working_dir").unwrap_or_default());
    let files = label("project.config_files").unwrap_or_default();
    for name in files.split(',') {
        let named = machine.resolve(&folder.join(name))?;
        if named.is_ok_and(|named| named == file) {
            return Ok(label("oneoff") != Some("True"));
        }
    }
    Ok(false)
}

#[derive(Deserialize)]
struct Composed {
    services: BTreeMap<String, Service>,
}

#[derive(Deserialize)]
struct Service {
    image: Option<String>,
}

/// Checks that the images of all services are on the machine, because Compose would download any that are missing.
fn images(
    machine: &Machine,
    engine: &Engine,
    compose: &[String],
    file: &Path,
) -> Result<(), Failure> {
    let text = said(machine, compose, &["config"])?;
    let composed: Composed = serde_yaml::from_str(&text)
        .map_err(|e| Failure::usage(format!("{}: {e}", file.display())))?;
    let images = composed.services.into_values();
    let images: BTreeSet<String> = images.filter_map(|service| service.image).collect();
    for image in images {
        if !machine
            .exec(&engine.ask(["image", "inspect", &image]))?
            .success()
        {
            return Err(Failure::usage(format!(
                "the image {image} is not on {machine}, and schism does not download images; to get it: {} pull",
                compose.join(" ")
            )));
        }
    }
    Ok(())
}

fn command(compose: &[String], words: &[&str]) -> Command {
    let words = words.iter().map(|word| (*word).to_owned());
    let command = Command::new(compose.iter().cloned().chain(words));
    command.root().deadline(PATIENCE)
}

fn said(machine: &Machine, compose: &[String], words: &[&str]) -> Result<String, Failure> {
    let said = machine.exec(&command(compose, words))?;
    match said.success() {
        true => Ok(said.text()),
        false => Err(Failure::usage(format!(
            "{} {}: {}",
            compose.join(" "),
            words.join(" "),
            said.complaint()
        ))),
    }
}
