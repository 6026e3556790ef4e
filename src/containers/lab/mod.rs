//! Takes the members of a system from a Compose file, to run their images on the nodes of a lab. Compose only reads the file: no engine
//! needs to run.

mod housing;
mod service;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use image::Image;
use serde_json::Value;
use subject::exit::Failure;

use self::service::{Bound, Carried, Service};
use super::{
    engine,
    inspect::Found,
    machine::Machine,
    members::{self, Choice},
    project,
};
use crate::{
    config::{ClusterConfig, LabChoice},
    output::ui::Ui,
};

/// A container that runs in the lab.
struct Member {
    service: Service,
    /// The reference or the path of its image.
    source: String,
    image: Image,
    carried: Carried,
    /// The port at which it serves clients.
    port: u16,
}

/// The containers of a Compose file that run in the lab.
pub(crate) struct Members {
    servers: Vec<Member>,
    /// Those that prepare the servers, and then end.
    set_up: Vec<Member>,
}

impl Members {
    /// Reads the Compose file, unpacks the images, and says what is not carried over. `usual` is the system's usual client port.
    pub(crate) fn read(cluster: &ClusterConfig, usual: u16, ui: &Ui) -> Result<Self, Failure> {
        let (machine, named) = (Machine::Here, cluster.compose.clone().unwrap_or_default());
        let path = machine.resolve(&named)?.map_err(Failure::usage)?;
        let text = project::said(&machine, &engine::compose(&machine, &path)?, &["config"])?;
        let refused = |why: String| Failure::usage(format!("{}: {why}", named.display()));
        let file: Value = serde_yaml::from_str(&text).map_err(|e| refused(e.to_string()))?;
        files::secrets::note_containers(&file["services"]);
        let services = Service::all(&file);
        let found = Vec::from_iter(services.iter().map(Service::found));
        let size = match cluster.lab {
            Some(LabChoice::Nodes(size)) => Some(usize::from(size)),
            _ => None,
        };
        let choice = choose(&found, usual, size).map_err(refused)?;
        let names = Vec::from_iter(choice.members.iter().map(Found::node_name));
        if size.is_some_and(|size| size != names.len()) {
            let (count, names) = (names.len(), names.join(", "));
            return Err(refused(format!(
                "its members are {names}, and each needs one node: use --lab {count}"
            )));
        }
        let mut all = Self {
            servers: Vec::new(),
            set_up: Vec::new(),
        };
        let mut lost: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for (service, one) in services.into_iter().zip(&found) {
            let is_akin = choice.members.iter().any(|it| it.image() == one.image());
            let prepares = members::sets_up(one, &found, usual)
                && (is_akin || members::is_named_set_up(&service.name));
            let (list, port) = match choice.members.iter().any(|it| it.id == one.id) {
                true => (&mut all.servers, choice.port(one, usual)),
                false if prepares && service.has("depends_on") => (&mut all.set_up, Ok(0)),
                false => {
                    lost.entry("the whole service".to_owned())
                        .or_default()
                        .insert(service.name);
                    continue;
                }
            };
            let about = |why: String| refused(format!("{}: {why}", service.name));
            let (port, source) = (
                port.map_err(about)?,
                source(&service, &file, &path).map_err(about)?,
            );
            let image =
                Image::get(&source, &|line| ui.note(line)).map_err(|error| match error {
                    image::Error::Refused(why) => about(why),
                    other => Failure::infrastructure(other.to_string()),
                })?;
            let carried = service.carried(&file);
            carried.bound.iter().for_each(Bound::note_secrets);
            list.push(Member {
                carried,
                service,
                source,
                image,
                port,
            });
        }
        let every = || all.servers.iter().chain(&all.set_up);
        for one in every() {
            let is_shared =
                |name: &&String| every().filter(|it| it.carried.named.contains(name)).count() > 1;
            let shared = one.carried.named.iter().filter(is_shared);
            let shared = shared.map(|name| format!("the sharing of the volume {name}"));
            for what in one.carried.lost.iter().cloned().chain(shared) {
                lost.entry(what)
                    .or_default()
                    .insert(one.service.name.clone());
            }
        }
        let places = (1..)
            .zip(&all.servers)
            .map(|(n, it)| format!("n{n} is {}", it.service.name));
        let steps = all
            .set_up
            .iter()
            .map(|it| format!("{} runs once on n1", it.service.name));
        ui.note(&Vec::from_iter(places.chain(steps)).join(", "));
        if !lost.is_empty() {
            let lost = lost
                .into_iter()
                .map(|(what, of)| format!("{what} ({})", Vec::from_iter(of).join(" ")));
            ui.warn(&format!(
                "not carried over from {}: {}",
                named.display(),
                Vec::from_iter(lost).join("; ")
            ));
        }
        Ok(all)
    }
}

/// Chooses the members. In doubt, they are the containers of the image that has as many as the lab has nodes, or else the most.
fn choose(all: &[Found], usual: u16, size: Option<usize>) -> Result<Choice, String> {
    let chosen = Choice::among(all, usual)
        .ok()
        .filter(|it| !it.members.is_empty());
    let images = BTreeSet::from_iter(all.iter().map(Found::image));
    let groups = images.into_iter().map(|image| {
        Vec::from_iter(
            all.iter()
                .filter(|it| it.image() == image && !members::sets_up(it, all, usual))
                .cloned(),
        )
    });
    let rank = |group: &Vec<Found>| (Some(group.len()) == size, group.len());
    let mut groups = Vec::from_iter(groups.filter(|it| !it.is_empty()));
    groups.sort_by_key(rank);
    match (chosen, groups.pop(), groups.pop()) {
        (Some(choice), ..) => Ok(choice),
        (None, Some(best), next) if next.as_ref().map(rank) < Some(rank(&best)) => {
            Ok(Choice::named(best))
        }
        _ => Err(format!(
            "cannot tell which services are the members of the system; give them `expose: [{usual}]`"
        )),
    }
}

/// Returns the reference or the path of a service's image. One that Compose builds must be in an engine: a registry may have a stranger's
/// image of the same name.
fn source(service: &Service, file: &Value, path: &Path) -> Result<String, String> {
    let (folder, image) = (path.parent().unwrap_or(path), service.text("image"));
    if !service.has("build") {
        let image = image.ok_or("it names no image")?;
        return Ok(match image::is_path(&image) {
            true => folder.join(image).display().to_string(),
            false => image,
        });
    }
    let project = file["name"].as_str().map(str::to_owned);
    let project = project.or_else(|| std::env::var("COMPOSE_PROJECT_NAME").ok());
    let project = project.unwrap_or_else(|| {
        folder
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .to_lowercase()
    });
    let names = image.map_or_else(
        || Vec::from(["-", "_"].map(|it| format!("{project}{it}{}", service.name))),
        |it| vec![it],
    );
    let built = names.into_iter().find(|it| image::is_in_engine(it));
    built.ok_or_else(|| "no engine has its image; run `docker compose build` first".to_owned())
}
