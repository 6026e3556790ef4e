//! Says which nodes are brokers, and which are controllers.

use std::num::NonZeroU8;

use control::{Group, Layout, Node};
use kit::MoreOptions;
use serde::{Deserialize, Serialize};

const CONTROLLER: &str = "controller";

/// The number of nodes of each role.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Roles {
    brokers: Option<NonZeroU8>,
    controllers: u8,
}

impl Roles {
    pub(crate) const OPTIONS: MoreOptions = MoreOptions::of::<Self>(&[
        (
            "controllers",
            "the number of nodes that are only controllers; with 0, each broker is a controller too",
        ),
        (
            "brokers",
            "the number of brokers; by default 3 with `controllers`, and otherwise one on each node",
        ),
    ]);

    /// Returns the nodes that these options ask for.
    pub(crate) fn wanted(&self) -> Layout {
        let usual = if self.controllers > 0 { 3 } else { 0 };
        layout(
            self.brokers.map_or(usual, |it| it.get().into()),
            self.controllers.into(),
        )
    }
}

/// Returns the groups of so many brokers and controllers.
pub(crate) fn layout(brokers: usize, controllers: usize) -> Layout {
    let controllers = Group::of_role(CONTROLLER, 1, controllers).map(Group::without_clients);
    Group::of_role("broker", 1, brokers)
        .chain(controllers)
        .collect()
}

/// Returns the brokers, and the nodes that are only controllers. There are such only if the names are those that [`Roles`] asks for.
pub(crate) fn split(nodes: &[Node]) -> (&[Node], &[Node]) {
    let brokers = nodes
        .iter()
        .filter(|it| !it.name.starts_with(CONTROLLER))
        .count();
    let names = layout(brokers, nodes.len() - brokers).nodes();
    match brokers > 0 && nodes.iter().map(|it| &it.name).eq(&names) {
        true => nodes.split_at(brokers),
        false => (nodes, &[]),
    }
}
