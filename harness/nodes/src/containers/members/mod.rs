//! Decides which containers of a Compose file are the members of the system, and at which port each member serves clients.

mod links;
mod sockets;

use std::collections::BTreeSet;

pub(crate) use self::{
    links::{Guess, Peer},
    sockets::Sockets,
};
use super::{inspect::Found, programs::Runs};

/// Words in the name of a service that prepares the system and then ends.
const SET_UP: [&str; 6] = [
    "init",
    "setup",
    "bootstrap",
    "migrate",
    "migration",
    "migrations",
];

/// Words in the name of a proxy's service or image, besides words that begin or end with `proxy`.
const PROXIES: [&str; 11] = [
    "balancer",
    "caddy",
    "envoy",
    "lb",
    "loadbalancer",
    "nginx",
    "pgbouncer",
    "pgcat",
    "pgpool",
    "socat",
    "traefik",
];

/// Words for a server with a copy of the data.
pub(super) const COPIES: &str = "follower leader master primary replica secondary slave standby";

/// A port that is at most this far from the usual client port is taken for a member's variant of it, like 9093 for 9092.
const NEAR: u16 = 20;

/// The containers that are nodes, and those that are not.
#[derive(Debug, Default)]
pub(super) struct Choice {
    /// The containers that are nodes.
    pub(super) members: Vec<Found>,
    /// The names of the other containers, each with the reason why it is no node.
    pub(super) others: Vec<String>,
    /// Whether a member or a proxy publishes the usual client port.
    usual_is_published: bool,
}

/// The containers among which the user has to choose.
#[derive(Debug)]
pub(super) struct Doubt(Vec<Found>);

impl Doubt {
    /// Returns the candidates, one line for each image, with the flag that chooses them.
    pub(super) fn candidates(&self) -> String {
        let images: BTreeSet<&str> = self.0.iter().map(Found::image).collect();
        let lines = images.into_iter().map(|image| {
            let of_image = self.0.iter().filter(|found| found.image() == image);
            let names: Vec<&str> = of_image.map(Found::name).collect();
            format!("\n  --docker {}  (image {image})", names.join(" "))
        });
        lines.collect()
    }
}

impl Choice {
    /// Takes all of these containers as members.
    pub(super) fn named(members: Vec<Found>) -> Self {
        Self {
            members,
            ..Self::default()
        }
    }

    /// Chooses the members among all containers of a Compose file. `usual` is the system's usual client port.
    pub(super) fn among(all: &[Found], usual: u16) -> Result<Self, Doubt> {
        let everything: Vec<&Found> = all.iter().collect();
        let lasting = those(&everything, |found| !sets_up(found, all, usual));
        let lasting = or_else(lasting, &everything);
        // If there are only proxies, they are the system.
        let servers = or_else(those(&lasting, |found| !is_proxy(found)), &lasting);
        let runs = |found: &Found| Runs::of(&found.command(), usual);
        let has_server = servers.iter().any(|found| runs(found) == Runs::Server);
        let servers = those(&servers, |found| !has_server || runs(found) != Runs::Helper);
        let usual_is_published = lasting.iter().any(|found| found.publishes(usual));
        let members = match &those(&servers, |found| found.publishes(usual))[..] {
            [] => unpublished(&servers, usual, usual_is_published),
            [only] => with_peers(only, &servers, usual),
            several => Some(several.to_vec()),
        };
        let owned = |some: &[&Found]| some.iter().map(|found| (*found).clone()).collect();
        let members = members.ok_or_else(|| Doubt(owned(&lasting)))?;
        let others = all.iter().filter(|found| !has(&members, found));
        let others = others.map(|found| {
            let why = match (has(&lasting, found), has(&servers, found)) {
                (false, _) => "a set-up container",
                (true, false) if is_proxy(found) => "a proxy",
                (true, false) => "no server of data",
                (true, true) if !found.runs() => "not running",
                (true, true) => "another service",
            };
            format!("{} ({why})", found.node_name())
        });
        Ok(Self {
            others: others.collect(),
            members: owned(&members),
            usual_is_published,
        })
    }

    /// Returns whether a member may still turn out to be a set-up container: it publishes no port, and its name stands apart
    /// from those of the other members.
    pub(super) fn has_outsider(&self) -> bool {
        let has_namesake =
            |found: &Found| beside(found, &self.members).any(|other| namesakes(found, other));
        let outsider = |found: &Found| !found.binds_ports() && !has_namesake(found);
        self.members.iter().any(has_namesake) && self.members.iter().any(outsider)
    }

    /// Returns the port inside the container at which a member serves clients.
    pub(super) fn port(&self, member: &Found, usual: u16) -> Result<u16, String> {
        if member.publishes(usual) {
            return Ok(usual);
        }
        let own = |found: &Found, ports: fn(&Found) -> BTreeSet<u16>| -> BTreeSet<u16> {
            let theirs = beside(found, &self.members).flat_map(ports).collect();
            &ports(found) - &theirs
        };
        let variant = |ports: BTreeSet<u16>| {
            let like = ports.into_iter().filter(|port| resembles(*port, usual));
            like.min_by_key(|port| port.abs_diff(usual))
        };
        let published = member.published_ports();
        let own_published = own(member, Found::published_ports);
        // If the usual port is in use, a single other port is more likely one for monitoring, unless all members differ in it.
        let one_each = |found: &Found| {
            found.published_ports().len() == 1 && own(found, Found::published_ports).len() == 1
        };
        if let (Some(port), 1) = (published.first(), published.len())
            && (!self.usual_is_published
                || (self.members.len() > 1 && self.members.iter().all(one_each)))
        {
            return Ok(*port);
        }
        if let Some(port) = variant(own_published) {
            return Ok(port);
        }
        // An image may expose the usual port although the members listen on ports of their own.
        let exposed = |found: &Found| variant(own(found, Found::exposed_ports));
        if let Some(port) = exposed(member)
            && beside(member, &self.members).any(|other| exposed(other).is_some())
        {
            return Ok(port);
        }
        if published.is_empty() || self.usual_is_published {
            return Ok(usual);
        }
        let ports: Vec<String> = published.iter().map(u16::to_string).collect();
        Err(format!(
            "it publishes ports {}, but not {usual}, the usual client port",
            ports.join(", ")
        ))
    }
}

/// Finds the members if `only` is the one server that publishes the usual port. Returns `None` in doubt.
fn with_peers<'a>(only: &'a Found, servers: &[&'a Found], usual: u16) -> Option<Vec<&'a Found>> {
    let peers = those(servers, |found| {
        let is_alike = same_image(found, only) || found.program() == only.program();
        // A file does not name the program of most images.
        let is_known = same_image(found, only) || !only.program().0.is_empty();
        is_alike && (namesakes(found, only) || is_known && has_word(found.service(), COPIES))
    });
    if peers.len() > 1 {
        return Some(peers);
    }
    // One more container of the same program is often a helper, such as a controller. Two or more suggest a cluster.
    let alike = those(servers, |found| {
        found.runs() && same_image(found, only) && found.program() == only.program()
    });
    if alike.len() > 2 {
        let near = |found: &&Found| {
            let ports = found.published_ports();
            ports.iter().any(|port| port.abs_diff(usual) <= NEAR)
        };
        return alike.iter().all(near).then_some(alike);
    }
    // If several containers of another image have the port too, `only` may be a proxy whose name does not say so.
    let behind = those(servers, |found| {
        found.runs() && !same_image(found, only) && found.exposed_ports().contains(&usual)
    });
    (behind.len() < 2).then(|| vec![only])
}

/// Finds the members if no server publishes the usual port. `proxied` says whether a proxy does. Returns `None` in doubt.
fn unpublished<'a>(servers: &[&'a Found], usual: u16, proxied: bool) -> Option<Vec<&'a Found>> {
    let akin = |a: &Found, b: &Found| same_image(a, b) || namesakes(a, b);
    let all_with_first = |some: &[&Found], alike: &dyn Fn(&Found, &Found) -> bool| {
        some.iter().all(|found| alike(found, some[0]))
    };
    let exact = those(servers, |found| found.exposed_ports().contains(&usual));
    let similar = those(servers, |found| {
        let ports = found.exposed_ports();
        ports.iter().any(|port| resembles(*port, usual))
    });
    let sure = if exact.is_empty() { &similar } else { &exact };
    if sure.is_empty() {
        let uniform = all_with_first(servers, &akin)
            || all_with_first(servers, &|a, b| a.program() == b.program());
        // A single container behind a proxy may be anything, and the proxy may be the system.
        return (uniform && !(proxied && servers.len() == 1)).then(|| servers.to_vec());
    }
    let members = those(servers, |found| sure.iter().any(|sure| akin(found, sure)));
    (members.len() == servers.len() || all_with_first(sure, &akin)).then_some(members)
}

/// Returns whether a container only prepares the system. A member that was stopped must not pass for such a container.
pub(super) fn sets_up(found: &Found, all: &[Found], usual: u16) -> bool {
    if found.binds_ports() {
        return false;
    }
    let running = || beside(found, all).filter(|other| other.runs() && !is_proxy(other));
    if is_named_set_up(found.service()) {
        return true;
    }
    let like_a_server = running().any(|other| {
        namesakes(found, other) || (same_image(found, other) && found.program() == other.program())
    });
    let the_only_server =
        found.exposed_ports().contains(&usual) && !running().any(|other| same_image(found, other));
    found.state.status == "exited"
        && found.state.exit_code == 0
        && !like_a_server
        && !the_only_server
}

/// Returns whether the name of a service says that it prepares the system.
pub(super) fn is_named_set_up(service: &str) -> bool {
    words(service).any(|word| SET_UP.contains(&word.as_str()))
}

pub(super) fn is_proxy(found: &Found) -> bool {
    let image = found.image().rsplit('/').next().unwrap_or_default();
    // An image that Compose builds has the name of the project in its own.
    let project = found
        .label("com.docker.compose.project")
        .unwrap_or_default();
    let built = image
        .strip_prefix(project)
        .is_some_and(|rest| rest.get(1..) == Some(found.service()));
    let mut words = words(found.service()).chain(words(if built { "" } else { image }));
    words.any(|word| {
        word.starts_with("proxy") || word.ends_with("proxy") || PROXIES.contains(&word.as_str())
    })
}

/// Returns whether `port` looks like a member's variant of `usual`, such as 9093 or 29092 for 9092.
pub(super) fn resembles(port: u16, usual: u16) -> bool {
    port.abs_diff(usual) <= NEAR || port % 10_000 == usual
}

/// Returns whether the names of two services differ at most in a final number or letter, like `db1` and `db2`, or `db-a` and `db-b`.
pub(super) fn namesakes(a: &Found, b: &Found) -> bool {
    stem(a.service()) == stem(b.service())
}

/// Returns the name of a service without a final number or letter.
pub(super) fn stem(service: &str) -> &str {
    let stem = match service.rsplit_once(['-', '_', '.']) {
        Some((stem, last)) if last.len() == 1 => stem,
        _ => service,
    };
    stem.trim_end_matches(|c: char| !c.is_alphabetic())
}

/// Compose gives an image a name for each service that builds it.
pub(super) fn same_image(a: &Found, b: &Found) -> bool {
    a.image() == b.image() || !a.image_id.is_empty() && a.image_id == b.image_id
}

/// Returns whether a text has one of these words, which are separated by spaces.
pub(super) fn has_word(text: &str, wanted: &str) -> bool {
    words(text).any(|word| wanted.split(' ').any(|it| it == word))
}

pub(super) fn words(name: &str) -> impl Iterator<Item = String> {
    name.split(|c: char| !c.is_alphabetic())
        .map(str::to_lowercase)
}

fn beside<'a>(found: &'a Found, all: &'a [Found]) -> impl Iterator<Item = &'a Found> {
    all.iter().filter(|other| other.id != found.id)
}

fn has(some: &[&Found], found: &Found) -> bool {
    some.iter().any(|other| other.id == found.id)
}

fn those<'a>(all: &[&'a Found], wanted: impl Fn(&Found) -> bool) -> Vec<&'a Found> {
    all.iter().copied().filter(|found| wanted(found)).collect()
}

fn or_else<'a>(some: Vec<&'a Found>, all: &[&'a Found]) -> Vec<&'a Found> {
    if some.is_empty() { all.to_vec() } else { some }
}

#[cfg(test)]
mod tests;
