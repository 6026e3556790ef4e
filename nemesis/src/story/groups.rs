//! What the steps of a story mean in a cluster with groups.

use std::collections::BTreeMap;

use control::{Cluster, System};
use rand_pcg::Pcg64;

use super::{Step, Story, Verb};
use crate::{
    Injector,
    scope::{BETWEEN, Scopes},
};

/// The groups of a story's nodes, which it knows by their positions.
pub(super) struct Groups {
    pub(super) scopes: Scopes,
    names: Vec<String>,
    /// The nodes that each target has last meant in a fault.
    struck: BTreeMap<String, Vec<String>>,
}

impl Story {
    /// Returns the position of a written step that names what this cluster does not have, and says what.
    pub fn mistake(&self, cluster: &Cluster, system: &dyn System) -> Option<(usize, String)> {
        let (steps, scopes) = (self.steps()?, Scopes::of(cluster, system));
        steps.iter().enumerate().find_map(|(at, step)| {
            // The fault itself checks its target, for which it may have words of its own.
            let is_own = matches!(step.verb, Verb::Inject(_)) && step.role.is_none();
            let why = step
                .node
                .iter()
                .filter(|_| !is_own)
                .chain(&step.others)
                .chain(step.moment.iter().flat_map(|it| &it.node))
                .find_map(|it| match it.contains(BETWEEN) {
                    true => Some(format!("write `and` or `to` in place of {BETWEEN}")),
                    false => scopes.check(it, &[]).err(),
                })?;
            Some((
                at,
                format!("the step `{step}` names no node of this cluster: {why}"),
            ))
        })
    }
}

impl Groups {
    pub(super) fn new(injector: &Injector, story: &Story) -> Result<Self, String> {
        let (cluster, system) = injector.cluster_and_system();
        story
            .mistake(cluster, &**system)
            .map_or(Ok(()), |it| Err(it.1))?;
        let names = cluster.nodes().iter().map(|it| it.name.clone()).collect();
        Ok(Self {
            scopes: Scopes::of(cluster, &**system),
            names,
            struck: BTreeMap::new(),
        })
    }

    /// Returns the nodes that a target means now. A step that ends a fault means those that the same words have struck.
    pub(super) fn resolve(
        &mut self,
        injector: &Injector,
        verb: &Verb,
        text: &str,
        rng: &mut Pcg64,
    ) -> Result<Vec<usize>, String> {
        let ends = matches!(
            verb,
            Verb::Start
                | Verb::Heal
                | Verb::Resume
                | Verb::Restore
                | Verb::Grow
                | Verb::Release(_)
                | Verb::Drip
        );
        let names = match self.struck.get(text).filter(|_| ends) {
            Some(names) => names.clone(),
            None => injector.scopes(text)?.nodes(text, rng)?,
        };
        let nodes = (0..self.names.len())
            .filter(|at| names.contains(&self.names[*at]))
            .collect();
        if verb.kind().is_some() {
            self.struck.insert(text.to_owned(), names);
        }
        Ok(nodes)
    }

    /// Returns whether the nodes of a step would be others in another run, because they lead or own something.
    pub(super) fn depends_on_leaders(&self, step: &Step) -> bool {
        step.node
            .iter()
            .chain(&step.others)
            .any(|it| self.scopes.needs_leaders(it))
    }

    /// Returns the name of a node's group, if the leaders of several groups must be told apart.
    pub(super) fn name(&self, at: usize) -> Option<String> {
        let group = self
            .scopes
            .layout
            .group_of(&self.names[at])
            .filter(|_| !self.scopes.is_one_group());
        group.map(|it| it.name.clone())
    }

    /// Returns all nodes of the groups of these nodes.
    pub(super) fn around(&self, nodes: &[usize]) -> Vec<usize> {
        (0..self.names.len())
            .filter(|at| nodes.iter().any(|it| self.name(*it) == self.name(*at)))
            .collect()
    }

    /// Returns these nodes with all nodes of the other groups, such as the sentinels without which they cannot elect.
    pub(super) fn with_outsiders(&self, nodes: &[usize]) -> Vec<usize> {
        let own = self.around(nodes);
        (0..self.names.len())
            .filter(|at| nodes.contains(at) || !own.contains(at))
            .collect()
    }

    /// Returns the sets of nodes in which episodes play: the groups whose leader can change, or else those with copies, or else all nodes.
    pub(super) fn arenas(&self) -> Vec<Vec<String>> {
        let mut groups = self.scopes.groups(None);
        let is_direct = groups.iter().any(|it| it.serves_clients && it.keeps_data);
        groups.retain(|it| {
            it.keeps_data
                && it.nodes.len() > 1
                && (it.has_leader || it.serves_clients || !is_direct)
        });
        if groups.iter().any(|it| it.has_leader) {
            groups.retain(|it| it.has_leader);
        }
        match groups.is_empty() || self.scopes.is_one_group() {
            true => vec![self.names.clone()],
            false => groups.iter().map(|it| it.nodes.clone()).collect(),
        }
    }
}
