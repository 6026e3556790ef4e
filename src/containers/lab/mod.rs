//! Runs the services of a Compose file on the nodes of a lab, each container on its own. Compose only reads the file: no engine needs
//! to run.

mod housing;
mod login;
mod mounts;
mod network;
mod roles;
mod service;
#[cfg(test)]
mod tests;
mod up;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
};

use image::Image;
use serde_json::Value;
use subject::exit::Failure;

use self::{
    mounts::{Mount, Source, Supply},
    service::{Carried, Condition, HealthCheck, Service},
};
use super::{engine, machine::Machine, members};
use crate::{
    config::{Config, LabChoice, TargetConfig},
    registry,
};

/// What a container is to the system. The nodes are in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    /// Clients call it.
    Member,
    /// It is part of the system, and faults strike it, unless it ends while the cluster starts.
    Companion,
    /// It prepares the system, and must succeed.
    SetUp,
    /// It only runs beside the system, as a dashboard does.
    Other,
}

/// A container.
struct Part {
    service: Service,
    carried: Carried,
    /// Its command, its variables, its health check and the small files that it mounts, as lines.
    settings: String,
    /// The services that must start before it.
    needs: BTreeSet<String>,
    role: Role,
    /// Whether the user has named it as a companion.
    is_wanted: bool,
    /// The port at which a member serves clients.
    port: u16,
    addresses: Vec<Ipv4Addr>,
    supply: Supply,
    /// The reference or the path of its image, and the image, once they are fetched.
    image: Option<(String, Image)>,
}

impl Part {
    fn new(service: &Service, all: &[Service], file: &Value) -> Self {
        let (mut needs, mut left) = (
            BTreeSet::new(),
            Vec::from_iter(service.dependencies().into_keys()),
        );
        while let Some(name) = left.pop() {
            if let Some(found) = all
                .iter()
                .find(|it| it.name == name && needs.insert(name.clone()))
            {
                left.extend(found.dependencies().into_keys());
            }
        }
        let mut part = Self {
            service: service.clone(),
            carried: service.carried(file),
            settings: String::new(),
            needs,
            role: Role::Other,
            is_wanted: false,
            port: 0,
            addresses: service.addresses(),
            supply: Supply::default(),
            image: None,
        };
        let mut lines = vec![part.command()];
        lines.extend(
            part.carried
                .container
                .env
                .iter()
                .map(|(name, value)| format!("{name}={value}")),
        );
        for Mount { from, to, .. } in &part.carried.mounts {
            match from {
                Source::Path(path) => {
                    let named =
                        Vec::from_iter(lines[0].split(' ').filter_map(|it| {
                            Some(path.join(Path::new(it).strip_prefix(to).ok()?))
                        }));
                    let small = named.iter().chain([path]).filter(|it| {
                        it.metadata()
                            .is_ok_and(|it| it.is_file() && it.len() < 1 << 20)
                    });
                    lines.extend(small.flat_map(std::fs::read_to_string));
                }
                Source::Text(text) => lines.push(text.clone()),
                Source::Volume(_) => {}
            }
        }
        lines.extend(part.health_check().map(|it| it.argv.join(" ")));
        part.settings = Vec::from_iter(
            lines
                .iter()
                .flat_map(|it| it.lines())
                .filter(|it| !it.trim_start().starts_with('#')),
        )
        .join("\n");
        part
    }

    /// Returns the entry point and the command, as far as the file has them.
    fn command(&self) -> String {
        let container = &self.carried.container;
        [&container.entrypoint, &container.command]
            .map(|it| it.clone().unwrap_or_default())
            .concat()
            .join(" ")
    }

    /// Returns whether its settings have the address of another container, as `NAME:PORT`.
    fn calls(&self, other: &Self) -> bool {
        let names = Vec::from_iter(
            other
                .service
                .host_names()
                .iter()
                .map(|it| regex::escape(it)),
        )
        .join("|");
        regex::Regex::new(&format!(r"[^\w.-](?:{names}):\d"))
            .is_ok_and(|it| it.is_match(&self.settings))
    }

    fn health_check(&self) -> Option<HealthCheck> {
        self.service.health_check(
            &self
                .image
                .as_ref()
                .map(|it| it.1.health_check())
                .unwrap_or_default(),
        )
    }

    /// Returns why it cannot run in a lab.
    fn obstacle(&self, is_alone: bool) -> Option<String> {
        let mode = self
            .service
            .text("network_mode")
            .filter(|it| !is_alone && (it == "host" || it.contains(':')));
        match mode {
            Some(mode) => Some(format!(
                "network_mode: {mode}: each container needs a network of its own, so that it can be cut off"
            )),
            None if self.service.has("volumes_from") => {
                Some("volumes_from is not supported; share a named volume instead".to_owned())
            }
            None => self
                .needs
                .contains(&self.service.name)
                .then(|| "depends_on: it waits for itself".to_owned()),
        }
    }
}

/// What is known about the members before the file is read.
#[derive(Default)]
struct Sought {
    /// The name of the target, and its usual port.
    system: String,
    port: u16,
    /// The number that the user expects.
    size: Option<usize>,
    members: Vec<String>,
    companions: Vec<String>,
}

/// The containers of a Compose file.
pub(crate) struct Project {
    path: PathBuf,
    usual: Option<u16>,
    parts: Vec<Part>,
    /// The containers that cannot run, each with the reason.
    left_out: Vec<String>,
}

/// Returns the file as Compose understands it. A process asks only once, because that takes up to a second.
fn resolved(path: &Path) -> Result<Value, Failure> {
    static KNOWN: Mutex<BTreeMap<PathBuf, Value>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if !known.contains_key(path) {
        let words = engine::compose(&Machine::Here, path)?
            .into_iter()
            .chain(["config".to_owned()]);
        let said = Machine::Here.exec(&control::Command::new(words))?;
        let file = match said.success() {
            true => serde_yaml::from_str::<Value>(&said.text()).map_err(|e| e.to_string()),
            false => Err(format!("Compose says: {}", said.complaint())),
        };
        let file = file.map_err(|why| Failure::usage(format!("{}: {why}", path.display())))?;
        files::secrets::note_containers(&file["services"]);
        known.insert(path.to_owned(), file);
    }
    Ok(known[path].clone())
}

impl Project {
    /// Reads the Compose file of a configuration. `usual` is the system's usual client port.
    pub(crate) fn read(config: &Config, usual: u16) -> Result<Self, Failure> {
        let cluster = &config.cluster;
        let path = Machine::Here
            .resolve(&cluster.compose.clone().unwrap_or_default())?
            .map_err(Failure::usage)?;
        let sought = Sought {
            system: registry::name_of(&config.target.adapter),
            port: usual,
            size: if let Some(LabChoice::Nodes(size)) = cluster.lab {
                Some(size.into())
            } else {
                None
            },
            members: cluster.members.clone(),
            companions: cluster.companions.clone(),
        };
        Self::of(&resolved(&path)?, &path, &sought)
            .map_err(|why| Failure::usage(format!("{}: {why}", path.display())))
    }

    fn of(file: &Value, path: &Path, sought: &Sought) -> Result<Self, String> {
        let folder = path
            .parent()
            .and_then(Path::file_name)
            .unwrap_or_default()
            .to_string_lossy()
            .to_lowercase();
        let name = file["name"]
            .as_str()
            .map(str::to_owned)
            .or_else(|| std::env::var("COMPOSE_PROJECT_NAME").ok());
        let name = name.unwrap_or_else(|| {
            folder.replace(
                |c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c),
                "",
            )
        });
        // Version 2 of Compose prints the name, and only the services of active profiles.
        let profiles = if file["name"].is_string() {
            "*".to_owned()
        } else {
            std::env::var("COMPOSE_PROFILES").unwrap_or_default()
        };
        let services = Service::all(file, &name, &Vec::from_iter(profiles.split(',')));
        if !(1..=lab::MAX_NODES.into()).contains(&services.len()) {
            return Err(format!(
                "it has {} containers, and a lab runs 1 to {}",
                services.len(),
                lab::MAX_NODES
            ));
        }
        let mut parts = Vec::from_iter(services.iter().map(|it| Part::new(it, &services, file)));
        roles::assign(&mut parts, sought)?;
        parts.sort_by_key(|it| it.role);
        network::allot(&mut parts, file)?;
        mounts::lay_out(&mut parts);
        let is_alone = parts.iter().filter(|it| it.role != Role::Other).count() == 1;
        let usual = sought
            .members
            .iter()
            .all(|it| !it.contains(':'))
            .then_some(sought.port);
        let mut project = Self {
            path: path.to_owned(),
            usual,
            parts,
            left_out: Vec::new(),
        };
        let obstacles = Vec::from_iter(
            project
                .parts
                .iter()
                .map(|it| it.obstacle(is_alone && it.role == Role::Member)),
        );
        project.leave_out(obstacles).map(|()| project)
    }

    /// Leaves out the containers that have an obstacle, and those that wait for them. Fails if the system needs one.
    fn leave_out(&mut self, obstacles: Vec<Option<String>>) -> Result<(), String> {
        let names = self.parts.iter().map(|it| it.service.name.clone());
        for (name, why) in Vec::from_iter(
            names
                .zip(obstacles)
                .filter_map(|(name, why)| Some((name, why?))),
        ) {
            for part in self
                .parts
                .extract_if(.., |it| it.service.name == name || it.needs.contains(&name))
            {
                if part.role != Role::Other {
                    return Err(format!("{name}: {why}"));
                }
                let why = if part.service.name == name {
                    why.clone()
                } else {
                    format!("it waits for {name}")
                };
                self.left_out
                    .push(format!("{} ({why})", part.service.label()));
            }
        }
        Ok(())
    }

    /// Unpacks the images. `tell` hears of work that takes time.
    pub(crate) fn fetch(&mut self, tell: &dyn Fn(&str)) -> Result<(), Failure> {
        let (mut images, mut obstacles) = (BTreeMap::new(), Vec::new());
        for part in &mut self.parts {
            let source = source(&part.service, &self.path).map_err(image::Error::Refused);
            let got = source.and_then(|it| {
                Ok((
                    it.clone(),
                    images
                        .entry(it)
                        .or_insert_with_key(|it| Image::get(it, tell))
                        .clone()?,
                ))
            });
            match &got {
                Err(image::Error::Failed(why)) => return Err(Failure::infrastructure(why)),
                _ => obstacles.push(got.as_ref().err().map(ToString::to_string)),
            }
            part.image = got.ok();
            part.carried.mounts.iter().for_each(Mount::note_secrets);
            // An image that has the usual port, and the only published one as well, publishes that for monitoring.
            let has = |port: u16| {
                part.image
                    .as_ref()
                    .is_some_and(|it| it.1.ports().contains(&format!("{port}/tcp")))
            };
            part.port = self
                .usual
                .filter(|it| has(*it) && has(part.port) && !members::resembles(part.port, *it))
                .unwrap_or(part.port);
        }
        let path = self.path.clone();
        let refused = |why| Failure::usage(format!("{}: {why}", path.display()));
        self.leave_out(obstacles).map_err(refused)?;
        self.leave_out(self.unchecked()).map_err(refused)
    }

    /// Returns for each container whether it waits for the health of one that has no check.
    fn unchecked(&self) -> Vec<Option<String>> {
        let of = |part: &Part| {
            let is_awaited = |it: &Part| {
                part.service.dependencies().get(&it.service.name) == Some(&Condition::Healthy)
            };
            let other = self
                .parts
                .iter()
                .find(|it| is_awaited(it) && it.health_check().is_none())?;
            Some(format!(
                "depends_on: {} has no health check, so it is never healthy",
                other.service.name
            ))
        };
        self.parts.iter().map(of).collect()
    }

    /// Returns the number of members, of members and companions, and of all containers.
    pub(crate) fn sizes(&self) -> [u8; 3] {
        [Role::Member, Role::Companion, Role::Other]
            .map(|last| self.parts.iter().filter(|it| it.role <= last).count() as u8)
    }

    /// Adds to a target what its clients can learn from the file.
    pub(crate) fn complete(&self, target: &mut TargetConfig) {
        login::complete(
            target,
            &Vec::from_iter(self.parts.iter().filter(|it| it.role == Role::Member)),
        );
    }

    /// Returns a line for each role, with its containers and their nodes.
    pub(crate) fn cast(&self) -> Vec<String> {
        let line = |(role, word)| {
            let each = (1..)
                .zip(&self.parts)
                .filter(|it| it.1.role == role)
                .map(|(number, it)| match role {
                    Role::Member => format!("n{number} is {}:{}", it.service.label(), it.port),
                    Role::Companion => format!("n{number} is {}", it.service.label()),
                    _ => it.service.label(),
                });
            Some(Vec::from_iter(each).join(", "))
                .filter(|it| !it.is_empty())
                .map(|all| format!("{word}: {all}"))
        };
        let words = [
            (Role::Member, "members"),
            (Role::Companion, "companions"),
            (Role::SetUp, "set-up"),
            (Role::Other, "running beside them"),
        ];
        words.into_iter().filter_map(line).collect()
    }

    /// Says what the lab leaves out of the file, if anything.
    pub(crate) fn lost(&self) -> Option<String> {
        let mut lost: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for part in &self.parts {
            let is_apart = !part
                .service
                .networks()
                .iter()
                .any(|it| self.parts[0].service.networks().contains(it));
            for what in part
                .carried
                .lost
                .iter()
                .map(String::as_str)
                .chain(is_apart.then_some("the separation of networks"))
            {
                lost.entry(what).or_default().insert(&part.service.name);
            }
        }
        let keys = lost
            .into_iter()
            .map(|(what, of)| format!("{what} ({})", Vec::from_iter(of).join(" ")));
        let all =
            Vec::from_iter(keys.chain(self.left_out.iter().map(|it| format!("the service {it}"))));
        (!all.is_empty()).then(|| format!("left out of the Compose file: {}", all.join("; ")))
    }
}

/// Returns the reference or the path of a service's image. One that Compose builds must be in an engine: a registry may have a stranger's
/// image of the same name.
fn source(service: &Service, path: &Path) -> Result<String, String> {
    let (folder, image) = (path.parent().unwrap_or(path), service.text("image"));
    if !service.has("build") {
        let image = image.ok_or("it names no image")?;
        return Ok(match image::is_path(&image) {
            true => folder.join(image).display().to_string(),
            false => image,
        });
    }
    let project = &service.project;
    let names = image.map_or_else(
        || Vec::from(["-", "_"].map(|it| format!("{project}{it}{}", service.name))),
        |it| vec![it],
    );
    let built = names.into_iter().find(|it| image::is_in_engine(it));
    built.ok_or_else(|| "no engine has its image; run `docker compose build` first".to_owned())
}
