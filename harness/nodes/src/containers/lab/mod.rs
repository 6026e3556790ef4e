//! Runs the services of a Compose file on the nodes of a lab, each container on its own. Compose only reads the file: no engine needs
//! to run.

mod groups;
mod keys;
mod login;
mod mounts;
mod network;
mod roles;
mod roll_call;
mod runtime;
mod service;
#[cfg(test)]
mod tests;
mod up;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    path::{Path, PathBuf},
};

use config::{
    Config, LabChoice, TargetConfig,
    roles::{Place, place, wanted},
};
use control::Layout;
use exit::Failure;
use image::Image;
use parking_lot::Mutex;
use serde_json::Value;

use self::{
    mounts::{Mount, Source, Supply},
    service::{Carried, Condition, HealthCheck, Service},
};
use super::{
    compose::Compose, compose_files::ComposeFiles, machine::Machine, members,
    own_project::OwnProject,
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
                Source::Text(text, _) => lines.push(text.clone()),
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
        self.names(other, r"[^\w.-]", r":\d")
    }

    /// Returns whether its settings have a name or an address of another container, between two patterns.
    fn names(&self, other: &Self, before: &str, after: &str) -> bool {
        let all = other
            .service
            .host_names()
            .into_iter()
            .chain(other.addresses.iter().map(ToString::to_string));
        let names = Vec::from_iter(
            all.filter(|it| self.settings.contains(it))
                .map(|it| regex::escape(&it)),
        )
        .join("|");
        !names.is_empty()
            && regex::Regex::new(&format!("{before}(?:{names}){after}"))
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
    fn obstacle(&self) -> Option<String> {
        let mode = self
            .service
            .text("network_mode")
            .filter(|it| self.role == Role::Other && (it == "host" || it.contains(':')));
        match mode {
            Some(mode) => Some(format!("network_mode: {mode}")),
            None => self
                .needs
                .contains(&self.service.name)
                .then(|| "depends_on: it waits for itself".to_owned()),
        }
    }

    /// Returns whether a run makes no sense without it.
    fn is_vital(&self) -> bool {
        self.role == Role::Member
            || self.is_wanted
            || self.role == Role::SetUp && self.service.has("depends_on")
    }
}

/// What is known about the members before the file is read.
#[derive(Clone, Default)]
struct Sought {
    /// The name of the target, and its usual port.
    system: String,
    port: u16,
    /// The number that the user expects.
    size: Option<usize>,
    members: Vec<String>,
    companions: Vec<String>,
    strikes_disks: bool,
    /// Whether names resolve while their container is down. Crash states start all containers at once.
    keeps_names: bool,
    /// The nodes that the target asks for. If there are any, they are the members and the companions, in that order.
    layout: Layout,
}

impl Sought {
    /// Returns what the names of the system's services and images usually have.
    fn stem(&self) -> &str {
        self.system.get(..5).unwrap_or(&self.system)
    }
}

/// The containers of a Compose file.
pub struct Project {
    files: ComposeFiles,
    sought: Sought,
    usual: Option<u16>,
    parts: Vec<Part>,
    /// The keys outside the services that are not carried over, and the containers that cannot run, each with the reason.
    left_out: Vec<String>,
    /// Why containers that seemed to be members are none.
    pub dropped: Vec<String>,
    /// Whether schism has chosen the members.
    pub is_guess: bool,
}

/// Returns the file as Compose understands it. A process asks only once, because that takes up to a second.
fn resolved(of: &ComposeFiles) -> Result<Value, Failure> {
    static KNOWN: Mutex<BTreeMap<Vec<PathBuf>, Value>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock();
    if !known.contains_key(&of.all) {
        let file = Compose::find(&Machine::Here)?.resolve(of, None)?;
        known.insert(of.all.clone(), file);
    }
    Ok(known[&of.all].clone())
}

/// Returns the containers of a file, and the keys outside them that a lab leaves out.
fn services(file: &Value, files: &ComposeFiles) -> (Vec<Service>, Vec<String>) {
    let folder = files.all[0]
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
    let mut services = Service::all(file, &name, &[]);
    let mut left_out = keys::left_out(file, keys::OF_FILE);
    if services.is_empty() {
        services = Service::all(file, &name, &["*"]);
        left_out.push("profiles, of which none is active".to_owned());
    }
    (services, left_out)
}

/// Returns the names of each container of a file.
pub(super) fn places(files: &ComposeFiles) -> Result<Vec<Place>, Failure> {
    let names = |it: &Service| {
        vec![
            it.label(),
            it.name.clone(),
            format!("{}-{}", it.name, it.number),
        ]
    };
    Ok(services(&resolved(files)?, files)
        .0
        .iter()
        .map(names)
        .collect())
}

/// Returns the port of a container to which a file leads this port of the machine.
pub(super) fn port_behind(files: &ComposeFiles, published: u16) -> Result<Option<u16>, Failure> {
    let (all, _) = services(&resolved(files)?, files);
    let mut ports = all.iter().flat_map(|it| it.ports("ports"));
    Ok(ports.find(|it| it.1 == Some(published)).map(|it| it.0))
}

/// Returns the host names of all containers of a file.
pub(super) fn host_names(files: &ComposeFiles) -> Result<Vec<String>, Failure> {
    let (all, _) = services(&resolved(files)?, files);
    Ok(all.iter().flat_map(Service::host_names).collect())
}

impl Project {
    /// Reads the Compose file of a configuration. `usual` is the system's usual client port.
    pub fn read(config: &Config, usual: u16) -> Result<Self, Failure> {
        let cluster = &config.cluster;
        let files = ComposeFiles::find(&Machine::Here, &cluster.compose)?;
        let mut sought = Sought {
            layout: wanted(config),
            system: registry::name_of(&config.target.adapter),
            port: usual,
            size: if let Some(LabChoice::Nodes(size)) = cluster.lab {
                Some(size.into())
            } else {
                None
            },
            members: cluster.members.clone(),
            companions: cluster.companions.clone(),
            keeps_names: config.schedule.crashes().is_some(),
            strikes_disks: config::data_directories::need_checking(config),
        };
        let places = places(&files)?;
        let adapter = registry::find(&config.target.adapter)
            .and_then(|it| it.adapter_file(&config.target.options))
            .transpose()?;
        for (node, at) in place(config, &places)? {
            let mut label = places[at][0].clone();
            if sought.layout.serves_clients(&node) {
                label.extend(
                    adapter
                        .as_ref()
                        .map(|it| format!(":{}", it.ports_of(&node).0)),
                );
                sought.members.push(label);
            } else {
                sought.companions.push(label);
            }
        }
        Self::of(&resolved(&files)?, &files, &sought)
            .map_err(|why| Failure::usage(format!("{files}: {why}")))
    }

    fn of(file: &Value, files: &ComposeFiles, sought: &Sought) -> Result<Self, String> {
        let (services, left_out) = services(file, files);
        if services.is_empty() {
            return Err("it has 0 containers".to_owned());
        }
        let mut parts = Vec::from_iter(services.iter().map(|it| Part::new(it, &services, file)));
        roles::assign(&mut parts, sought)?;
        roles::sort(&mut parts, sought);
        network::allot(&mut parts, file);
        let usual = sought
            .members
            .iter()
            .all(|it| !it.contains(':'))
            .then_some(sought.port);
        let mut project = Self {
            files: files.clone(),
            sought: sought.clone(),
            usual,
            parts,
            left_out,
            dropped: Vec::new(),
            is_guess: sought.members.is_empty(),
        };
        project.leave_out(project.parts.iter().map(Part::obstacle).collect())?;
        project.fit(lab::MAX_NODES.into()).map(|()| project)
    }

    /// Leaves out the services for which a lab of this size has no nodes.
    fn fit(&mut self, nodes: usize) -> Result<(), String> {
        let count = self.parts.len();
        let why = || {
            format!(
                "the lab has {nodes} nodes, and the file {count} containers, each of which needs one"
            )
        };
        self.leave_out((0..count).map(|at| (at >= nodes).then(why)).collect())
    }

    /// Leaves out the containers that have an obstacle, and those outside the system that wait for them. Fails if one is vital.
    fn leave_out(&mut self, obstacles: Vec<Option<String>>) -> Result<(), String> {
        let names = self.parts.iter().map(|it| it.service.name.clone());
        for (name, why) in Vec::from_iter(
            names
                .zip(obstacles)
                .filter_map(|(name, why)| Some((name, why?))),
        ) {
            for part in self.parts.extract_if(.., |it| {
                it.service.name == name || it.role == Role::Other && it.needs.contains(&name)
            }) {
                if part.is_vital() {
                    return Err(format!("{name}: {why}"));
                }
                let why = if part.service.name == name {
                    why.clone()
                } else {
                    format!("it waits for {name}")
                };
                self.left_out
                    .push(format!("the service {} ({why})", part.service.label()));
            }
        }
        Ok(())
    }

    /// Unpacks the images, and lays out the volumes. `tell` hears of work that takes time.
    pub fn fetch(&mut self, tell: &dyn Fn(&str)) -> Result<(), Failure> {
        let (mut images, mut obstacles) = (BTreeMap::new(), Vec::new());
        let own = match self.parts.iter().any(|it| it.service.has("build")) {
            true => Some(OwnProject::new(
                Compose::find(&Machine::Here)?,
                &self.files,
                resolved(&self.files)?,
            )),
            false => None,
        };
        for part in &mut self.parts {
            let source = own.as_ref().and_then(|it| built(it, &part.service, tell));
            let source = source
                .unwrap_or_else(|| source_of(&part.service, &self.files.all[0]))
                .map_err(image::Error::Refused);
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
        }
        let files = self.files.to_string();
        let refused = |why| Failure::usage(format!("{files}: {why}"));
        self.leave_out(obstacles).map_err(refused)?;
        // The command of a sentinel may be in its image.
        if self
            .parts
            .iter()
            .any(|it| it.role == Role::Member && it.has_no_data(self.sought.port))
        {
            roles::assign(&mut self.parts, &self.sought).map_err(refused)?;
            roles::sort(&mut self.parts, &self.sought);
        }
        for part in &mut self.parts {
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

        self.settle();
        Ok(())
    }

    /// Decides what depends on the images.
    fn settle(&mut self) {
        let unchecked = self.parts.iter().filter(|it| it.health_check().is_none());
        for name in Vec::from_iter(unchecked.map(|it| it.service.name.clone())) {
            for part in &mut self.parts {
                if part.service.dependencies().get(&name) == Some(&Condition::Healthy) {
                    part.service.drop_condition(&name);
                    part.carried.lost.push(format!(
                        "depends_on.{name}.condition, because {name} has no health check"
                    ));
                }
            }
        }
        mounts::lay_out(&mut self.parts, self.sought.strikes_disks);
    }

    /// Returns the number of members, of members and companions, and of all containers.
    pub fn sizes(&self) -> [u8; 3] {
        [Role::Member, Role::Companion, Role::Other]
            .map(|last| self.parts.iter().filter(|it| it.role <= last).count() as u8)
    }

    /// Adds to a target what its clients can learn from the file.
    pub fn complete(&self, target: &mut TargetConfig) {
        login::complete(
            target,
            &Vec::from_iter(self.parts.iter().filter(|it| it.role == Role::Member)),
        );
    }

    /// Returns a line for each role, with its containers and their nodes.
    pub fn cast(&self) -> Vec<String> {
        let line = |(role, word)| {
            let each = self
                .names()
                .into_iter()
                .zip(&self.parts)
                .filter(|it| it.1.role == role)
                .map(|(node, it)| match role {
                    Role::Member => format!("{node} is {}:{}", it.service.label(), it.port),
                    Role::Companion => format!("{node} is {}", it.service.label()),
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
        self.files
            .remarks()
            .chain(words.into_iter().filter_map(line))
            .collect()
    }

    /// Says what the lab leaves out of the file, if anything.
    pub fn lost(&self) -> Option<String> {
        let mut lost: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for part in &self.parts {
            let own = part.service.networks();
            let is_apart = self
                .parts
                .iter()
                .any(|other| !other.service.networks().iter().any(|it| own.contains(it)));
            // All servers get the signal of the first.
            let has_own_signal = part.service.stop_signal() != self.parts[0].service.stop_signal();
            for what in part
                .carried
                .lost
                .iter()
                .map(String::as_str)
                .chain(is_apart.then_some("the separation of networks"))
                .chain(has_own_signal.then_some("stop_signal"))
            {
                lost.entry(what).or_default().insert(&part.service.name);
            }
        }
        let keys = lost
            .into_iter()
            .map(|(what, of)| format!("{what} ({})", Vec::from_iter(of).join(" ")));
        let all = Vec::from_iter(keys.chain(self.left_out.iter().cloned()));
        (!all.is_empty()).then(|| format!("left out of the Compose file: {}", all.join("; ")))
    }
}

/// Returns the reference or the path of a service's image.
fn source_of(service: &Service, path: &Path) -> Result<String, String> {
    let image = service.text("image").ok_or("it names no image")?;
    Ok(match image::is_path(&image) {
        true => path.with_file_name("").join(image).display().to_string(),
        false => image,
    })
}

/// If the file builds the image of a service, builds it from the sources as they are now, and returns its reference. A process does
/// that once.
fn built(
    project: &OwnProject,
    service: &Service,
    tell: &dyn Fn(&str),
) -> Option<Result<String, String>> {
    static KNOWN: Mutex<BTreeMap<String, Result<String, String>>> = Mutex::new(BTreeMap::new());
    let image = *project.file.images().get(service.name.as_str())?;
    let builder = *project.file.built().get(image)?;
    let build = || {
        tell(&format!("building the image of {builder}"));
        project
            .build(builder)
            .map(|()| image.to_owned())
            .map_err(|it| it.message)
    };
    let mut known = KNOWN.lock();
    Some(known.entry(image.to_owned()).or_insert_with(build).clone())
}
