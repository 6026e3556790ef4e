//! Tells what each container of a Compose file is to the system, and at which port a member serves. Nothing runs yet, so names and
//! settings are all there is to go by. The user's word comes first.

use regex::Regex;
use registry::CONTAINERS;

use super::{Part, Role, Sought, service::Condition};
use crate::containers::{
    inspect::Found,
    members::{self, COPIES, Choice, has_word, same_image},
    programs::Runs,
};

/// Words for a server that belongs to a system, but does not serve its data.
const HELPERS: &str = "arbiter coordinator controller sentinel witness";
/// The same for Consul, which has no target, unless the system under test has its port.
const CONSUL: (u16, &str) = (8500, "consul");
/// Words for a tool that only uses the system.
const TOOLS: &str = "admin app backup box cli client commander connect console consumer dashboard exporter express insight manager \
    producer redisinsight rest schema ui web";

/// What a member should be like. It is dropped if no server is.
type Wish<'a> = &'a dyn Fn(&Part, &Found) -> bool;

impl Part {
    /// Returns its name and that of its image.
    fn title(&self) -> String {
        format!(
            "{} {}",
            self.service.name,
            self.service
                .found(false)
                .image()
                .rsplit('/')
                .next()
                .unwrap_or_default()
        )
    }

    fn is_helper(&self, sought: &Sought) -> bool {
        let roles = self
            .carried
            .container
            .env
            .iter()
            .find(|it| it.0.ends_with("PROCESS_ROLES"));
        // A controller of Kafka may be a broker, too.
        if let Some((_, roles)) = roles {
            return !roles.contains("broker");
        }
        has_word(&self.title(), HELPERS)
            || self.runs(sought.port) == Runs::Helper
            || CONTAINERS
                .iter()
                .filter(|it| !it.as_coordinator.is_empty())
                .map(|it| (it.port, &*it.as_coordinator))
                .chain([CONSUL])
                .any(|it| it.0 != sought.port && has_word(&self.service.name, it.1))
    }

    /// Returns what it runs. The command of its image counts once that is fetched.
    pub(super) fn runs(&self, usual: u16) -> Runs {
        let whole = self
            .image
            .as_ref()
            .map(|it| self.carried.container.argv(&it.1).join(" "));
        Runs::of(&whole.unwrap_or_else(|| self.command()), usual)
    }

    /// Returns whether it serves no data, even if it has the client port.
    pub(super) fn has_no_data(&self, usual: u16) -> bool {
        match self.runs(usual) {
            Runs::Helper | Runs::Nothing => true,

            Runs::Unknown if has_word(&self.service.name, "sentinel") => {
                !has_word(&self.service.name, COPIES)
            }
            _ => has_word(&self.service.name, "arbiter"),
        }
    }

    /// Returns whether it is a server that is told to copy the data of another container.
    fn copies(&self, other: &Self, usual: u16) -> bool {
        const BEFORE: &str = r#"(?i:replicaof|slaveof|(?:master|primary)_host|(?:pg_basebackup|primary_conninfo).*(?:-h|host))[\s="']+"#;
        let runs = self.runs(usual);
        (runs == Runs::Server || runs == Runs::Unknown && self.command().starts_with('-'))
            && (self.names(other, BEFORE, r"(?:[^\w.-]|$)")
                || other.runs(usual) == Runs::Server && self.calls(other) && other.calls(self))
    }

    /// Returns whether only its answer can tell that this container is a member, which it is not taken for.
    pub(super) fn may_serve(&self, sought: &Sought) -> bool {
        let has_volume = self.carried.mounts.iter().any(|it| it.is_writable)
            || self
                .image
                .iter()
                .any(|it| !self.carried.container.all_volumes(&it.1).is_empty());
        matches!(self.role, Role::Companion | Role::Other)
            && !self.is_wanted
            && !self.has_no_data(sought.port)
            && (self.runs(sought.port) == Runs::Server
                || (has_volume || self.title().contains(sought.stem()))
                    && !self.is_helper(sought)
                    && !has_word(&self.title(), TOOLS)
                    && !members::is_proxy(&self.service.found(false)))
    }

    fn named_in<'a>(&self, names: &'a [String]) -> Option<&'a String> {
        names.iter().find(|it| self.is_named(it))
    }

    fn is_named(&self, name: &str) -> bool {
        let name = name.split(':').next().unwrap_or_default();
        self.service.name == name || self.service.label() == name
    }
}

/// Gives each container its role, and each member its port.
pub(super) fn assign(all: &mut [Part], sought: &Sought) -> Result<(), String> {
    if let Some(name) = sought
        .members
        .iter()
        .chain(&sought.companions)
        .find(|name| !all.iter().any(|it| it.is_named(name)))
    {
        let names = Vec::from_iter(all.iter().map(|it| it.service.label()));
        return Err(format!(
            "there is no service {name}; it has {}",
            names.join(", ")
        ));
    }
    all.iter_mut()
        .for_each(|part| part.is_wanted = sought.companions.iter().any(|it| part.is_named(it)));
    let running = Vec::from_iter(all.iter().map(|it| it.service.found(false)));
    let has_namesake = |at: usize| {
        running
            .iter()
            .filter(|it| members::namesakes(it, &running[at]))
            .count()
            > 1
    };
    // One that waits for others and has no port may be there to prepare them.
    let may_end = |at: usize, it: &Part| {
        it.service.has("depends_on")
            && !it.service.has("ports")
            && !has_namesake(at)
            && !it.command().is_empty()
    };
    let found = Vec::from_iter(
        all.iter()
            .enumerate()
            .map(|(at, it)| it.service.found(may_end(at, it))),
    );
    let choice = members(all, &found, sought)?;
    let chosen = Vec::from_iter(all.iter().zip(&found).filter(|it| is_chosen(&choice, it.1)));
    let mut roles = Vec::new();
    for (part, one) in all.iter().zip(&found) {
        let is_used = chosen
            .iter()
            .any(|it| it.0.needs.contains(&part.service.name) || it.0.calls(part));
        let is_akin = chosen.iter().any(|it| same_image(it.1, one))
            && !has_word(&part.service.name, TOOLS)
            && part.runs(sought.port) != Runs::Nothing;
        roles.push(match () {
            () if is_chosen(&choice, one) => (
                Role::Member,
                port(
                    part,
                    part.named_in(&sought.members),
                    choice.port(one, sought.port),
                    sought.port,
                )?,
            ),
            () if part.is_wanted => (Role::Companion, 0),
            () if is_set_up(part, all) => (Role::SetUp, 0),
            () if !sought.layout.is_empty() => (Role::Other, 0),
            () if is_used || (is_akin || part.is_helper(sought)) && !members::is_proxy(one) => {
                (Role::Companion, 0)
            }
            () => (Role::Other, 0),
        });
    }
    all.iter_mut()
        .zip(roles)
        .for_each(|(it, role)| (it.role, it.port) = role);
    Ok(())
}

/// Puts the containers into the order of their nodes.
pub(super) fn sort(all: &mut [Part], sought: &Sought) {
    all.sort_by_key(|part| {
        let mut placed = sought.members.iter().chain(&sought.companions);
        (
            part.role,
            placed.position(|it| !sought.layout.is_empty() && part.is_named(it)),
        )
    });
}

fn is_set_up(part: &Part, all: &[Part]) -> bool {
    all.iter()
        .any(|it| it.service.dependencies().get(&part.service.name) == Some(&Condition::Completed))
        || members::is_named_set_up(&part.service.name) && !part.service.has("ports")
}

fn is_chosen(choice: &Choice, one: &Found) -> bool {
    choice.members.iter().any(|it| it.id == one.id)
}

/// Returns the members: those that the user has named, or else those chosen among the likeliest servers, with their peers.
fn members(all: &[Part], found: &[Found], sought: &Sought) -> Result<Choice, String> {
    let mut pool = Vec::from_iter(all.iter().zip(found));
    let stem = sought.stem();
    let has_port =
        |it: &Found| it.publishes(sought.port) || it.exposed_ports().contains(&sought.port);
    let has_server = pool.iter().any(|(it, found)| {
        !it.has_no_data(sought.port)
            && !is_set_up(it, all)
            && (has_port(found)
                || it.runs(sought.port) == Runs::Server
                || it.title().contains(stem) && !has_word(&it.title(), TOOLS))
    });
    let wishes: [Wish<'_>; 5] = [
        &|it, _| !is_set_up(it, all) && !it.is_wanted,
        &|it, _| !has_server || !it.has_no_data(sought.port),
        &|it, found| found.publishes(sought.port) || !it.is_helper(sought),
        &|it, found| has_port(found) || !has_word(&it.title(), TOOLS),
        &|it, found| {
            has_port(found) || it.title().contains(stem) || it.runs(sought.port) == Runs::Server
        },
    ];
    let is_wished = |pool: &[(&Part, &Found)], wish: Wish<'_>| {
        pool.iter()
            .any(|it| wish(it.0, it.1) && !members::is_proxy(it.1))
    };
    let mut servers = Vec::new();
    for wish in wishes {
        servers.clone_from(&pool);
        if is_wished(&pool, wish) {
            pool.retain(|it| wish(it.0, it.1));
        }
    }
    // A server may lack the hint that its peers have.
    servers.retain(|it| {
        pool.iter()
            .any(|hinted| same_image(hinted.1, it.1) || members::namesakes(hinted.1, it.1))
    });
    let mut choice = match sought.members.is_empty() {
        true => choose(
            &Vec::from_iter(servers.iter().map(|it| it.1.clone())),
            sought.port,
            sought.size,
        )?,
        false => Choice::named(
            all.iter()
                .zip(found)
                .filter(|it| it.0.named_in(&sought.members).is_some())
                .map(|it| it.1.clone())
                .collect(),
        ),
    };
    for (part, one) in servers.into_iter().filter(|_| sought.members.is_empty()) {
        let is_peer = |it: &Found| {
            same_image(it, one)
                && (members::namesakes(it, one) || has_word(&part.service.name, COPIES))
        };
        if !is_chosen(&choice, one) && choice.members.iter().any(is_peer) {
            choice.members.push(one.clone());
        }
    }
    let is_linked = |choice: &Choice, part: &Part| {
        let mut chosen = all.iter().zip(found).filter(|it| is_chosen(choice, it.1));
        sought.members.is_empty()
            && !part.is_wanted
            && !is_set_up(part, all)
            && !part.has_no_data(sought.port)
            && chosen.any(|it| part.copies(it.0, sought.port) || it.0.copies(part, sought.port))
    };
    while let Some((_, one)) = all.iter().zip(found).find(|it| {
        !is_chosen(&choice, it.1) && !members::is_proxy(it.1) && is_linked(&choice, it.0)
    }) {
        choice.members.push(one.clone());
    }
    Ok(choice)
}

/// Chooses the members. In doubt, they are the containers of the image that has as many as the lab has nodes, or else the most.
fn choose(all: &[Found], usual: u16, size: Option<usize>) -> Result<Choice, String> {
    let chosen = Choice::among(all, usual)
        .ok()
        .filter(|it| !it.members.is_empty());
    let mut groups = Vec::<Vec<Found>>::new();
    for one in all.iter().filter(|it| !members::sets_up(it, all, usual)) {
        match groups.iter_mut().find(|it| same_image(&it[0], one)) {
            Some(group) => group.push(one.clone()),
            None => groups.push(vec![one.clone()]),
        }
    }
    let rank = |group: &Vec<Found>| (Some(group.len()) == size, group.len());
    groups.sort_by_key(rank);
    match (chosen, groups.pop(), groups.pop()) {
        (Some(choice), ..) => Ok(choice),
        (None, Some(best), next) if next.as_ref().map(rank) < Some(rank(&best)) => {
            Ok(Choice::named(best))
        }
        _ => Err("cannot tell which services are the members of the system; name them with --members A,B,C".to_owned()),
    }
}

/// Returns the port of a member. The user may have `named` it as `SERVICE:PORT`, and its `ports` have `suggested` one.
fn port(
    part: &Part,
    named: Option<&String>,
    suggested: Result<u16, String>,
    usual: u16,
) -> Result<u16, String> {
    if let Some((name, port)) = named.and_then(|it| it.split_once(':')) {
        return port
            .parse()
            .ok()
            .filter(|it| *it > 0)
            .ok_or_else(|| format!("{name}: {port:?} is no port"));
    }
    let settings = CONTAINERS.iter().flat_map(|it| &it.port_settings);
    let settings = String::from_iter(settings.map(|it| format!("|{it}")));
    let stated = Regex::new(&format!(
        r"(?mi)(?:--port|^port|_CLIENT_PORT{settings})[ =:]+(\d+)"
    ))
    .expect("the pattern is valid")
    .captures(&part.settings)
    .and_then(|it| it[1].parse().ok());
    let is_listed = ["ports", "expose"]
        .iter()
        .flat_map(|it| part.service.ports(it))
        .any(|it| it.0 == usual);
    // A script may name the port of another server, and `port 0` stands beside a port for TLS.
    let stated = stated.filter(|it| {
        *it > 0
            && (!is_listed
                || suggested != Ok(usual)
                || part.service.ports("ports").iter().any(|port| port.0 == *it))
    });
    Ok(stated.or(suggested.ok()).unwrap_or(usual))
}
