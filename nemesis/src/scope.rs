//! Targets that name roles and groups: `config`, `shard2.leader`, `shard.leaders`, `owner`, and `router~shard` for the links between two.
//! An [`Aim`](crate::Aim) takes them for names of nodes; this module says which nodes they mean.

use control::{Cluster, Group, Layout, System};
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand_pcg::Pcg64;

/// Parts the two ends of links, or the source of a chore from its destination.
pub(crate) const BETWEEN: char = '~';
/// The node that owns a key which the clients have just used. Before a dot, it means that node's group.
pub(crate) const OWNER: &str = "owner";
pub(crate) const LEADER: &str = "leader";
const LEADERS: &str = "leaders";
const FOLLOWER: &str = "follower";
pub(crate) const ALL: &str = "all";
/// The words that choose nodes of a group.
const CHOICES: [&str; 7] = [
    "one", "minority", "majority", ALL, LEADER, LEADERS, FOLLOWER,
];

/// The groups of a cluster, and what the system has said about them.
#[derive(Debug, Clone)]
pub(crate) struct Scopes {
    /// Equal nodes are one group without a name.
    pub(crate) layout: Layout,
    pub(crate) leaders: Vec<String>,
    /// Nodes or groups. `None` if the system cannot tell.
    pub(crate) owners: Option<Vec<String>>,
}

/// One of the parts of a target that `+` joins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Term<'a> {
    Node(&'a str),
    /// A role, a group or the owner, and a word that chooses within it. Either may be missing.
    Within(Option<&'a str>, Option<&'a str>),
}

impl Scopes {
    pub(crate) fn of(cluster: &Cluster, system: &dyn System) -> Self {
        let mut groups = cluster.layout().groups().to_vec();
        if groups.is_empty() {
            groups.push(Group::new(
                "",
                "",
                cluster.nodes().iter().map(|it| it.name.clone()).collect(),
            ));
        }
        groups
            .iter_mut()
            .for_each(|it| it.has_leader &= system.primaries().is_some());
        Self {
            layout: groups.into_iter().collect(),
            leaders: Vec::new(),
            owners: system.owners().map(|_| Vec::new()),
        }
    }

    /// Returns whether majorities count among all nodes.
    pub(crate) fn is_one_group(&self) -> bool {
        let groups = self.layout.groups();
        groups.len() < 2 || groups.iter().all(|it| it.shares_majority)
    }

    pub(crate) fn term<'a>(&self, text: &'a str) -> Term<'a> {
        match text.rsplit_once('.') {
            _ if self.layout.group_of(text).is_some() => Term::Node(text),
            Some((scope, word)) => Term::Within(Some(scope), Some(word)),
            None if CHOICES.contains(&text) => Term::Within(None, Some(text)),
            None => Term::Within(Some(text), None),
        }
    }

    fn terms<'a>(&self, text: &'a str) -> impl Iterator<Item = Term<'a>> {
        text.split(['+', BETWEEN]).map(|it| self.term(it.trim()))
    }

    /// Returns whether a target only lists nodes.
    pub(crate) fn is_plain(&self, text: &str) -> bool {
        text.split('+')
            .all(|it| matches!(self.term(it), Term::Node(_)))
    }

    pub(crate) fn needs_owner(&self, text: &str) -> bool {
        self.terms(text)
            .any(|it| matches!(it, Term::Within(Some(OWNER), _)))
    }

    pub(crate) fn needs_leaders(&self, text: &str) -> bool {
        self.needs_owner(text)
            || self
                .terms(text)
                .any(|it| matches!(it, Term::Within(_, Some(LEADER | LEADERS | FOLLOWER))))
    }

    /// Returns whether all nodes of a target lead.
    pub(crate) fn names_leaders(&self, text: &str) -> bool {
        self.terms(text)
            .all(|it| matches!(it, Term::Within(_, Some(LEADER | LEADERS))))
    }

    /// Returns the groups of a role, a group or the owner. Without a scope, they are all.
    pub(crate) fn groups(&self, scope: Option<&str>) -> Vec<&Group> {
        let all = self.layout.groups().iter();
        match scope {
            None => all.collect(),
            Some(OWNER) => all
                .filter(|group| {
                    self.owners
                        .iter()
                        .flatten()
                        .any(|it| group.name == *it || group.has(it))
                })
                .collect(),
            Some(name) => self
                .layout
                .named(name)
                .into_iter()
                .filter(|_| !name.is_empty())
                .collect(),
        }
    }

    /// Returns the names of the roles, the groups and the nodes.
    pub(crate) fn names(&self) -> Vec<&str> {
        let (groups, mut names) = (self.layout.groups().iter(), Vec::new());
        for name in groups
            .clone()
            .flat_map(|it| [&it.role, &it.name])
            .chain(groups.flat_map(|it| &it.nodes))
        {
            if !name.is_empty() && !names.contains(&name.as_str()) {
                names.push(name.as_str());
            }
        }
        names
    }

    /// Says why a target can never mean any node. A fault has its own `words`, which may follow a dot if the target has one term.
    pub(crate) fn check(&self, text: &str, words: &[&str]) -> Result<(), String> {
        let is_single = self.terms(text).count() == 1;
        for term in self.terms(text) {
            let Term::Within(scope, word) = term else {
                continue;
            };
            let groups = self.groups(scope.filter(|it| *it != OWNER));
            let (name, most) = (
                scope.unwrap_or("the cluster"),
                groups.iter().map(|it| it.nodes.len()).max(),
            );
            let Some(most) = most else {
                let known = words.iter().copied().chain(self.names());
                let near = known
                    .map(|it| (strsim::damerau_levenshtein(name, it), it))
                    .min_by_key(|it| it.0)
                    .filter(|it| it.0 <= 2);
                let what = if self.is_one_group() {
                    "node"
                } else {
                    "role, group or node"
                };
                return Err(format!(
                    "there is no {what} {name:?}{}",
                    String::from_iter(near.map(|it| format!(" (did you mean {}?)", it.1)))
                ));
            };
            if scope == Some(OWNER) && self.owners.is_none() {
                return Err("the system does not tell who owns a key".to_owned());
            }
            let Some(word) = word else { continue };
            if !(CHOICES.contains(&word) || is_single && words.contains(&word)) {
                return Err(format!(
                    "{word:?} cannot choose nodes of {name}; these can: {}",
                    CHOICES.join(", ")
                ));
            }
            if matches!(word, LEADER | LEADERS | FOLLOWER) && groups.iter().all(|it| !it.has_leader)
            {
                return Err(format!("{name} has no leader"));
            }
            if most < least(word) {
                return Err(format!(
                    "{word} needs a group of {} nodes, and {name} has none",
                    least(word)
                ));
            }
        }
        Ok(())
    }

    /// Returns the nodes of a target without [`BETWEEN`].
    pub(crate) fn nodes(&self, text: &str, rng: &mut Pcg64) -> Result<Vec<String>, String> {
        let mut found = Vec::new();
        for term in self.terms(text) {
            match term {
                Term::Node(name) => found.push(name.to_owned()),
                Term::Within(Some(OWNER), None) => found.extend(self.owning()?),
                Term::Within(scope, word) => {
                    found.extend(self.choose(self.groups(scope), word.unwrap_or(ALL), rng)?)
                }
            }
        }
        let mut nodes = self.layout.nodes();
        nodes.retain(|it| found.contains(it));
        if nodes.is_empty() {
            Err(format!("{text} means no node now"))
        } else {
            Ok(nodes)
        }
    }

    /// Returns the nodes that own the key. For a group with a leader, that is the leader.
    fn owning(&self) -> Result<Vec<String>, String> {
        let mut nodes = Vec::new();
        for owner in self.owners.iter().flatten() {
            match self.layout.groups().iter().find(|it| it.name == *owner) {
                Some(group) if group.has_leader => nodes.extend(self.leading(group)?),
                Some(group) => nodes.extend(group.nodes.clone()),
                None => nodes.push(owner.clone()),
            }
        }
        Ok(nodes)
    }

    fn leading(&self, group: &Group) -> Result<Vec<String>, String> {
        let leaders = Vec::from_iter(self.leaders.iter().filter(|it| group.has(it)).cloned());
        match leaders.is_empty() {
            true => Err(format!("no node claims to lead {}", group.name)
                .trim_end()
                .to_owned()),
            false => Ok(leaders),
        }
    }

    fn choose(
        &self,
        mut groups: Vec<&Group>,
        word: &str,
        rng: &mut Pcg64,
    ) -> Result<Vec<String>, String> {
        match word {
            ALL => return Ok(groups.iter().flat_map(|it| it.nodes.clone()).collect()),
            LEADERS => {
                let each = groups
                    .iter()
                    .filter(|it| it.has_leader)
                    .map(|it| self.leading(it));
                return each.collect::<Result<Vec<_>, _>>().map(|it| it.concat());
            }
            LEADER | FOLLOWER => groups.retain(|it| self.leading(it).is_ok()),
            _ => {}
        }
        groups.retain(|it| it.nodes.len() >= least(word));
        let mut nodes = groups
            .choose(rng)
            .ok_or(format!("no such group has a {word} now"))?
            .nodes
            .clone();
        nodes.shuffle(rng);
        nodes.retain(|it| {
            word != if self.leaders.contains(it) {
                FOLLOWER
            } else {
                LEADER
            }
        });
        nodes.truncate(match word {
            "minority" => (nodes.len() - 1) / 2,
            "majority" => nodes.len() / 2 + 1,
            _ => 1,
        });
        Ok(nodes)
    }
}

/// Returns the size of the smallest group in which a word has a meaning.
pub(crate) fn least(word: &str) -> usize {
    match word {
        "ring" => 4,
        "minority" | "bridge" => 3,
        FOLLOWER | "halves" | "one-way" => 2,
        _ => 1,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::SeedableRng as _;

    use super::*;

    fn sharded(leaders: &[&str]) -> Scopes {
        let routers = Group::of_role("router", 1, 2).map(Group::without_data);
        Scopes {
            layout: routers.chain(Group::of_role("shard", 2, 3)).collect(),
            leaders: leaders.iter().map(ToString::to_string).collect(),
            owners: Some(vec!["shard2".to_owned()]),
        }
    }

    #[test]
    fn each_target_means_nodes_of_its_own_groups() {
        let scopes = sharded(&["shard1-2", "shard2-3"]);
        for (text, all) in [
            ("router", "router-1+router-2"),
            ("shard.leaders", "shard1-2+shard2-3"),
            ("leaders+router-1", "router-1+shard1-2+shard2-3"),
            ("shard.leader", "shard1-2 shard2-3"),
            ("shard1.follower", "shard1-1 shard1-3"),
            (
                "shard1.majority",
                "shard1-1+shard1-2 shard1-1+shard1-3 shard1-2+shard1-3",
            ),
            ("owner", "shard2-3"),
            ("owner.follower", "shard2-1 shard2-2"),
        ] {
            scopes.check(text, &[]).unwrap();
            let drawn = (0..50).map(|seed| {
                scopes
                    .nodes(text, &mut Pcg64::seed_from_u64(seed))
                    .unwrap()
                    .join("+")
            });
            assert_eq!(
                Vec::from_iter(BTreeSet::from_iter(drawn)).join(" "),
                all,
                "{text}"
            );
        }
    }

    #[test]
    fn some_of_the_leaders_do_not_stand_for_all() {
        let (scopes, rng) = (sharded(&["shard1-2"]), &mut Pcg64::seed_from_u64(0));
        assert!(scopes.nodes("shard.leaders", rng).is_err() && scopes.nodes("owner", rng).is_err());
        assert_eq!(scopes.nodes("shard.leader", rng).unwrap(), ["shard1-2"]);
    }

    #[test]
    fn targets_that_can_mean_no_node_are_refused() {
        for text in [
            "shrad",
            "shard3.leader",
            "router.leader",
            "router.minority",
            "shard.ring",
            "shard.bridge+router",
            "shard.",
            ".leader",
            "router~",
            "",
        ] {
            assert!(
                sharded(&[]).check(text, &["ring", "bridge"]).is_err(),
                "{text}"
            );
        }
        sharded(&[])
            .check("shard.bridge", &["ring", "bridge"])
            .unwrap();
    }
}
