//! Gives each node of a system with roles its host or container: as `cluster.roles` says, or else by its name, or else in order.

use std::collections::BTreeMap;

use control::Layout;
use exit::Failure;
use registry::RegisteredTarget;

use super::{Config, NodeSource, nodes::NodeSpec};

/// The names of a host or a container, with its most exact one first.
pub type Place = Vec<String>;

/// Returns the nodes that the target asks for with its options. If it takes any nodes, the layout is empty. The run reports any error.
pub fn wanted(config: &Config) -> Layout {
    let options = &config.target.options;
    // A built-in client also takes whichever containers serve it.
    let is_placed =
        NodeSource::of(config) == NodeSource::Machines || !config.cluster.roles.is_empty();
    let of = |entry: &RegisteredTarget| match entry.adapter_file(options) {
        Some(file) => Some(file.ok()?.layout()),
        None if is_placed => Some(entry.service(options, Vec::new())?.ok()?.system().layout()),
        None => None,
    };
    let entry = registry::find(&config.target.adapter)
        .filter(|it| it.needs_cluster() && !config.nodes.takes_only_calls);
    entry.and_then(of).unwrap_or_default()
}

/// Returns the host of each node. If the target has roles, the hosts have the names of their nodes.
pub fn hosts(config: &Config) -> Result<Vec<NodeSpec>, Failure> {
    let hosts = &config.cluster.nodes;
    let names = |it: &NodeSpec| it.name.iter().chain([&it.host]).cloned().collect();
    let placed = place(config, &Vec::from_iter(hosts.iter().map(names)))?;
    if placed.is_empty() {
        return Ok(hosts.clone());
    }
    Ok(placed
        .into_iter()
        .map(|(name, at)| NodeSpec {
            name: Some(name),
            ..hosts[at].clone()
        })
        .collect())
}

/// Returns each node that the target asks for, with the position of its place.
pub fn place(config: &Config, places: &[Place]) -> Result<Vec<(String, usize)>, Failure> {
    let layout = wanted(config);
    let way = match config.cluster.said()[..] {
        _ if layout.is_empty() => return Ok(Vec::new()),
        [way] if config.cluster.compose.is_empty() => way,
        _ => "compose",
    };
    let mut placing = Placing {
        config,
        layout: &layout,
        places,
        way,
        taken: BTreeMap::new(),
    };
    for (scope, names) in &config.cluster.roles {
        placing.by_key(scope, &names.0)?;
    }
    placing.by_names();
    placing.in_order()?;
    Ok(layout
        .nodes()
        .iter()
        .filter_map(|it| placing.taken.remove_entry(it))
        .collect())
}

struct Placing<'a> {
    config: &'a Config,
    layout: &'a Layout,
    places: &'a [Place],
    /// The key of `cluster` that lists the places.
    way: &'a str,
    taken: BTreeMap<String, usize>,
}

impl Placing<'_> {
    /// Returns the nodes of a role or a group, or the node of this name.
    fn nodes(&self, scope: &str) -> Vec<String> {
        match self.layout.group_of(scope) {
            Some(_) => vec![scope.to_owned()],
            None => self
                .layout
                .named(scope)
                .iter()
                .flat_map(|it| it.nodes.clone())
                .collect(),
        }
    }

    /// Returns the positions of the places without a node.
    fn free(&self) -> Vec<usize> {
        (0..self.places.len())
            .filter(|at| !self.taken.values().any(|it| it == at))
            .collect()
    }

    /// Follows an entry of `cluster.roles`.
    fn by_key(&mut self, scope: &str, names: &[String]) -> Result<(), Failure> {
        let (config, nodes, are_hosts) = (self.config, self.nodes(scope), self.way == "nodes");
        let wrong = |word: &str, why: String| {
            Err(config.mistake(&format!("cluster.roles.{scope}"), &[word], &why))
        };
        let Some(group) = nodes.first().and_then(|it| self.layout.group_of(it)) else {
            return wrong(
                "",
                format!(
                    "there is no role, group or node {scope:?}; the nodes are {}",
                    self.layout.nodes().join(" ")
                ),
            );
        };
        let mut found = Vec::new();
        for name in names {
            let meant =
                Vec::from_iter((0..self.places.len()).filter(|at| self.places[*at].contains(name)));
            if meant.is_empty() {
                let all = Vec::from_iter(self.places.iter().map(|it| it[0].as_str())).join(" ");
                return wrong(
                    name,
                    format!("{name:?} is not in cluster.{}, which has {all}", self.way),
                );
            }
            found.extend(meant);
        }
        let repeats = are_hosts && [1, group.nodes.len().min(nodes.len())].contains(&found.len());
        if found.len() != nodes.len() && !repeats {
            return wrong(
                "",
                format!(
                    "it needs a place for each of {}, and names {}",
                    nodes.join(" "),
                    found.len()
                ),
            );
        }
        for (node, at) in nodes.into_iter().zip(found.into_iter().cycle()) {
            let name = &self.places[at][0];
            if !are_hosts && !self.free().contains(&at) {
                return wrong(name, format!("the container {name} can be only one node"));
            }
            if self.taken.insert(node.clone(), at).is_some() {
                return wrong("", format!("{node} is placed twice"));
            }
        }
        Ok(())
    }

    /// Takes the places that are called like a node, and those that share the name of a group or a role, as replicas of a service do.
    fn by_names(&mut self) {
        let (groups, bare) = (self.layout.groups().iter(), |name: &str| {
            name.replace(['-', '_'], "")
        });
        let nodes = groups.clone().flat_map(|it| &it.nodes);
        for scope in nodes.chain(groups.flat_map(|it| [&it.name, &it.role])) {
            let (mut nodes, mut free) = (self.nodes(scope), self.free());
            nodes.retain(|it| !self.taken.contains_key(it));
            free.retain(|at| {
                // The name that the user gave to a host hides its own.
                let mut names =
                    self.places[*at]
                        .iter()
                        .take(if self.way == "nodes" { 1 } else { usize::MAX });
                names.any(|it| bare(it) == bare(scope))
            });
            if nodes.len() == free.len() {
                self.taken.extend(nodes.into_iter().zip(free));
            }
        }
    }

    /// Gives the other nodes the other places. The services of a Compose file have no order, and need not all be nodes.
    fn in_order(&mut self) -> Result<(), Failure> {
        let (mut nodes, free, hosts) =
            (self.layout.nodes(), self.free(), &self.config.cluster.nodes);
        nodes.retain(|it| !self.taken.contains_key(it));
        let (left, mut path) = (nodes.join(" "), format!("cluster.{}", self.way));
        let unused = Vec::from_iter(free.iter().map(|at| self.places[*at][0].as_str())).join(" ");
        let why = match free
            .iter()
            .find_map(|at| Some((at, hosts.get(*at)?.name.as_ref()?)))
        {
            Some((at, name)) => {
                path = format!("{path}.{at}");
                format!(
                    "the host {name:?} gets no node: use it in cluster.roles, or give it a free name of {}",
                    self.layout.nodes().join(" ")
                )
            }
            None if self.way == "compose" && nodes.is_empty() => return Ok(()),
            None if self.way == "compose" => {
                format!("no service is called like {left}; name theirs in cluster.roles")
            }
            None if nodes.len() == free.len() => {
                self.taken.extend(nodes.into_iter().zip(free));
                return Ok(());
            }
            None if nodes.is_empty() => format!("no node is left for {unused}"),
            None => format!(
                "it needs a place for each of {left}, and has {} for them; add or remove places, or use cluster.roles",
                free.len()
            ),
        };
        Err(self.config.mistake(&path, &[], &why))
    }
}
