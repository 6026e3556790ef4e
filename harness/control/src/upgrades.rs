//! The capability to move the nodes of a system from one release to another.

use std::time::Duration;

use crate::{Cluster, Command, Node};

/// The capability to choose which of two releases a node runs. Every node begins with the first.
pub trait Upgrades: Send + Sync {
    /// Returns the names of the first and the second release, for people: `3.5.18`, `3.6.0`.
    fn names(&self) -> [String; 2];
    /// Returns whether a node that has run the second release may return to the first.
    fn reversible(&self) -> bool;
    /// Returns the time after which an operator would restart the next node.
    fn gap(&self) -> Duration;
    /// Returns a command that chooses the release for the next start of the node's process.
    fn select(&self, node: &Node, upgraded: bool) -> Command;
    /// Asks the nodes which release they have selected. A node that does not answer keeps its last answer.
    fn survey(&self, cluster: &Cluster);
    /// Returns whether the node had selected the second release at the last [`survey`](Self::survey).
    fn is_upgraded(&self, node: &Node) -> bool;
}
