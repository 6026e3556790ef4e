//! Finds the running containers of a Docker Compose file. If there are none, schism starts [a project of its own](OwnProject) for the
//! run, and removes that afterwards.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use config::Config;
use control::{Command, Engine};
use exit::Failure;
use output::ui::Ui;

use super::{
    compose::Compose,
    compose_files::ComposeFiles,
    engine,
    inspect::Found,
    machine::Machine,
    members::Choice,
    own_project::{self, OwnProject},
    started::StartedProject,
};

/// The time that a container which may be a set-up container gets to end, after schism has started it.
const SETTING_UP: Duration = Duration::from_secs(10);

/// The label in which Compose names the project of a container, a network or a volume.
pub(super) const PROJECT: &str = "com.docker.compose.project";

/// Chooses the members of the system among `all` containers of a Compose file, and says which they are. Containers that schism has
/// just started get some time to end, and `all` is kept up to date. `usual` is the system's usual client port.
pub(super) fn members(
    (machine, engine): (&Machine, &Engine),
    files: &ComposeFiles,
    (all, are_new): (&mut Vec<Found>, bool),
    usual: u16,
    ui: &Ui,
) -> Result<Choice, Failure> {
    let until = Instant::now() + SETTING_UP;
    let choice = loop {
        all.sort_by_key(Found::node_name);
        let choice = Choice::among(all, usual);
        let settled = choice.as_ref().is_ok_and(|choice| !choice.has_outsider());
        if settled || !are_new || Instant::now() >= until {
            break choice;
        }
        std::thread::sleep(Duration::from_millis(500));
        let ids: Vec<String> = all.iter().map(|found| found.id.clone()).collect();
        *all = engine::inspect(machine, engine, &ids)?;
    };
    let choice = choice.map_err(|doubt| {
        let first = match are_new {
            true => "start the containers yourself, and ",
            false => "",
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
    Ok(choice)
}

/// Returns the containers of a Compose file, if the user has started any of them. Refuses faults that they must not get.
pub(super) fn running(
    (machine, engine): (&Machine, &Engine),
    files: &ComposeFiles,
    config: &Config,
    warn: &dyn Fn(&str),
) -> Result<Option<Vec<Found>>, Failure> {
    let there = of(machine, engine, files)?;
    if !there.iter().any(Found::runs) {
        return Ok(None);
    }
    config.may_strike(&format!("schism has not started the containers of {files}"))?;
    for further in &files.all[1..] {
        let each = there.iter().map(|it| is_of(machine, it, further));
        if !each.collect::<Result<Vec<_>, _>>()?.contains(&true) {
            let what = format!(
                "the running containers were started without {}",
                further.display()
            );
            if !files.unnamed.contains(further) {
                return Err(Failure::usage(format!(
                    "{what}; stop them, or leave that file out"
                )));
            }
            warn(&what);
        }
    }
    Ok(Some(there))
}

/// Refuses a container whose image was built or pulled anew after the container was created.
pub(super) fn has_latest_image(
    machine: &Machine,
    engine: &Engine,
    found: &Found,
) -> Result<(), Failure> {
    let image = found.reference();
    let said = machine.exec(&engine.ask(["image", "inspect", "-f", "{{.Id}}", "--", image]))?;
    match said.success() && said.text() != found.image_id {
        true => Err(Failure::usage(format!(
            "the container {} runs an earlier build of {image}; renew it with `docker compose up -d`, or test it as it is with --docker",
            found.name()
        ))),
        false => Ok(()),
    }
}

/// Reads the files as a project of schism's own, and refuses it if it would disturb the user's containers or data.
pub(super) fn plan(
    (machine, engine): (&Machine, &Engine),
    files: &ComposeFiles,
    config: &Config,
) -> Result<OwnProject, Failure> {
    let compose = Compose::find(machine)?;
    let file = compose.resolve(files, Some(&own_project::name(files)))?;
    let project = OwnProject::new(compose, files, file);
    let built = project.file.built();
    for image in project
        .file
        .images()
        .into_values()
        .filter(|it| !built.contains_key(it))
    {
        if !machine
            .exec(&engine.ask(["image", "inspect", "--", image]))?
            .success()
        {
            return Err(Failure::usage(format!(
                "the image {image} is not on {machine}, and schism does not download images; to get it: docker compose pull"
            )));
        }
    }
    let mut others = listed(machine, engine, &[])?;
    others.retain(|it| it.label(PROJECT) != Some(&project.name));
    let is_taken = |name: &&str| others.iter().any(|it| it.name() == *name);
    if let Some(name) = project.file.container_names().find(is_taken) {
        return Err(Failure::usage(format!(
            "{files}: there is a container named {name} already; nothing was changed. Remove `container_name`, or run the images with --lab"
        )));
    }
    for source in project.file.written_outside() {
        // A mounted file or socket is no server's data.
        let is_data = Command::script(
            r#"case $1 in /*) [ -d "$1" ] || [ ! -e "$1" ] ;; esac"#,
            [&source],
        );
        if !machine.exec(&is_data.root().idempotent())?.success() {
            continue;
        }
        let writes = |found: &&Found| {
            let mut mounts = found.mounts.iter().flatten();
            found.runs()
                && mounts.any(|it| it.is_writable && (it.source == source || it.name == source))
        };
        if let Some(other) = others.iter().find(writes) {
            return Err(Failure::usage(format!(
                "{files}: the running container {} writes to {source} too, and two servers may damage the data there; nothing was changed. \
                 Stop it, or run the images on a copy with --lab",
                other.name()
            )));
        }
        config.may_strike(&format!(
            "the containers of {files} write to your files in {source}"
        ))?;
    }
    Ok(project)
}

/// Builds and starts the services of a Compose file, and returns their containers.
pub(super) fn start(
    (machine, engine): (&Machine, &Engine),
    files: &ComposeFiles,
    config: &Config,
    ui: &Ui,
) -> Result<(Vec<Found>, StartedProject), Failure> {
    files.remarks().for_each(|it| ui.note(&it));
    let project = plan((machine, engine), files, config)?;
    let what = format!("the containers of {files}");
    let (started, was_left) = StartedProject::claim((machine, engine), (project, &what), config)?;
    let project = &started.project;
    if was_left {
        ui.note("removed the containers and volumes that a killed run has left");
    }
    for service in project.file.built().into_values() {
        ui.note(&format!("building the image of {service}"));
        project.build(service)?;
    }
    ui.note(&format!(
        "starting {what} for this run, as the project {}",
        project.name
    ));
    project.up()?;
    let label = format!("label={PROJECT}={}", project.name);
    Ok((listed(machine, engine, &["--filter", &label])?, started))
}

/// Returns all containers that pass these options of `ps`, whether or not they run.
fn listed(machine: &Machine, engine: &Engine, options: &[&str]) -> Result<Vec<Found>, Failure> {
    let list = || {
        engine::lines(
            machine,
            engine,
            &[&["ps", "-aq", "--no-trunc"], options].concat(),
        )
    };
    // Somebody may remove a container between the two questions.
    let once = || engine::inspect(machine, engine, &list()?);
    once().or_else(|_| once())
}

/// Finds the containers that the user's Compose created from the first file, by the labels that Compose gives them.
fn of(machine: &Machine, engine: &Engine, files: &ComposeFiles) -> Result<Vec<Found>, Failure> {
    let file = &files.all[0];
    let mut projects: BTreeMap<String, Vec<Found>> = BTreeMap::new();
    for found in listed(machine, engine, &["--filter", &format!("label={PROJECT}")])? {
        if is_of(machine, &found, file)? {
            let project = found.label(PROJECT).unwrap_or_default();
            projects.entry(project.to_owned()).or_default().push(found);
        }
    }
    if let Ok(wanted) = std::env::var("COMPOSE_PROJECT_NAME") {
        return Ok(projects.remove(&wanted).unwrap_or_default());
    }
    if projects.len() > 1 && projects.values().flatten().any(Found::runs) {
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
