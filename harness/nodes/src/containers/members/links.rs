//! Checks that the members which schism has guessed belong to one system. Two servers that have nothing to do with each other have
//! different data, which would look like a bug.

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

use control::{Command, Remote};
use exit::Failure;
use process::signals::Signals;
use regex::Regex;

use super::sockets::Sockets;

/// The time that healthy members get to connect to each other.
const JOINING: Duration = Duration::from_secs(15);

/// What the settings of a container show.
#[derive(Debug, Clone, Default)]
pub(crate) struct Peer {
    pub(crate) label: String,
    pub(crate) is_member: bool,
    /// Its command, its variables and the like.
    pub(crate) settings: String,
    /// Its host names and addresses.
    pub(crate) names: Vec<String>,
    /// Its ports, each with the one at which its machine publishes it.
    pub(crate) ports: Vec<(u16, Option<u16>)>,
}

impl Peer {
    /// Returns whether its settings have another container as a host, or a port that only the other publishes.
    fn names(&self, other: &Self) -> bool {
        let hosts = other
            .names
            .iter()
            .filter(|it| !it.is_empty() && self.settings.contains(*it));
        let hosts = hosts.map(|it| {
            format!(
                r#"(?:[\s=,;@"'\[]|//){}(?:[\s,;:/"'\]]|$)"#,
                regex::escape(it)
            )
        });
        let is_own = |port: &u16| {
            self.ports
                .iter()
                .any(|it| it.0 == *port || it.1 == Some(*port))
        };
        let ports = other
            .ports
            .iter()
            .filter_map(|it| it.1)
            .filter(|it| !is_own(it));
        let patterns = Vec::from_iter(hosts.chain(ports.map(|it| format!(r"\w:{it}\b"))));
        !patterns.is_empty()
            && Regex::new(&patterns.join("|")).is_ok_and(|it| it.is_match(&self.settings))
    }
}

/// Sorts the members into groups. Two are in one group if one `uses` the other, or both the same container, even through others.
/// A container that uses both, as an application does, does not join them.
fn groups(all: &[Peer], uses: impl Fn(usize, usize) -> bool) -> Vec<Vec<&str>> {
    let mut groups: Vec<BTreeSet<usize>> = Vec::new();
    for member in (0..all.len()).filter(|it| all[*it].is_member) {
        let (mut reached, mut left) = (BTreeSet::from([member]), vec![member]);
        while let Some(from) = left.pop() {
            left.extend((0..all.len()).filter(|to| !reached.contains(to) && uses(from, *to)));
            reached.extend(&left);
        }
        let joined = Vec::from_iter(groups.extract_if(.., |it| !it.is_disjoint(&reached)));
        reached.extend(joined.into_iter().flatten());
        groups.push(reached);
    }
    let members = |group: BTreeSet<usize>| {
        let members = group
            .into_iter()
            .map(|it| &all[it])
            .filter(|it| it.is_member);
        members.map(|it| it.label.as_str()).collect()
    };
    groups.into_iter().map(members).collect()
}

/// All containers of a Compose file whose members the user has not named.
#[derive(Clone)]
pub(crate) struct Guess {
    pub(crate) peers: Vec<Peer>,
    /// For each, the way to run [`Sockets::list`] in its network.
    pub(crate) looks: Vec<(Arc<dyn Remote>, Command)>,
    /// How the user names the members.
    pub(crate) advice: &'static str,
}

impl Guess {
    /// Refuses members that neither their settings nor their connections join. They must be running.
    pub(crate) fn confirm(&self) -> Result<(), Failure> {
        let (all, until) = (&self.peers, Instant::now() + JOINING);
        let mut used = BTreeSet::new();
        let pairs = || (0..all.len()).flat_map(|from| (0..all.len()).map(move |to| (from, to)));
        used.extend(pairs().filter(|(from, to)| all[*from].names(&all[*to])));
        let mut is_first = true;
        loop {
            let groups = groups(all, |from, to| used.contains(&(from, to)));
            if groups.len() < 2 {
                return Ok(());
            }
            if let Some(stopped) =
                Signals::watch()?.failure("stopped before the first operation to the target")
            {
                return Err(stopped);
            }
            if Instant::now() >= until {
                let groups = Vec::from_iter(groups.iter().map(|it| it.join(",")));
                return Err(Failure::usage(format!(
                    "cannot tell which services are the members of the system: neither settings nor connections join {}. {}",
                    groups.join(" and "),
                    self.advice
                )));
            }
            if !std::mem::take(&mut is_first) {
                std::thread::sleep(Duration::from_millis(500));
            }
            let look = |(remote, list): &(Arc<dyn Remote>, Command)| {
                Ok(Sockets::read(&remote.exec(list)?.text()))
            };
            let sockets = self
                .looks
                .iter()
                .map(look)
                .collect::<Result<Vec<_>, Failure>>()?;
            used.extend(pairs().filter(|(from, to)| sockets[*from].follows(&sockets[*to])));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_joined_by_what_they_use_and_not_by_who_uses_them() {
        for (settings, count) in [
            (["db --dir /data/jobs", "db --name cache-1", "", ""], 2),
            (["db", "db", "", "A=cache:6379\nB=jobs:6379"], 2),
            (
                ["db --bind 0.0.0.0:6379", "db --bind 0.0.0.0:6379", "", ""],
                2,
            ),
            (["db", "db --replicaof cache 6379", "", ""], 1),
            (["db --peers a=http://jobs:2380", "db", "", ""], 1),
            (["db --join host.docker.internal:6380", "db", "", ""], 1),
            (["ZK=zk:2181", "ZK=zk:2181", "", ""], 1),
            (["ZK=zk", "db", "PEERS=jobs", ""], 1),
        ] {
            let names = ["cache", "jobs", "zk", "app"].into_iter().zip(settings);
            let all = Vec::from_iter(names.zip(0..).map(|((name, settings), at)| Peer {
                label: name.to_owned(),
                is_member: at < 2,
                settings: settings.to_owned(),
                names: vec![name.to_owned()],
                ports: vec![(6379, Some(6379 + at))],
            }));
            assert_eq!(
                groups(&all, |from, to| all[from].names(&all[to])).len(),
                count,
                "{settings:?}"
            );
        }
    }
}
