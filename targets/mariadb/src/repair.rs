//! Decides how to repair a Galera cluster that does not recover by itself. The repairs are those that an operator would make.
//!
//! If partitions and kills overlap, they can leave the cluster without a primary component (the part that may commit). The node
//! with the newest commit must then be told to continue on its own (`pc.bootstrap`), and the other nodes join it.

use std::time::{Duration, Instant};

use kit::Node;
use mysql_async::prelude::Queryable as _;

use crate::{
    connection::{Access, Variables},
    errors::words,
};

/// The time to wait before telling a node to continue, and before restarting individual nodes. Nodes normally find each other
/// within eight seconds.
const PATIENCE: Duration = Duration::from_secs(15);
/// The time to wait before the whole cluster is restarted. A node that has just been started does not answer until it has met
/// another node, and it needs up to ten seconds to read its data.
const LONG: Duration = Duration::from_secs(25);
/// The time within which a node must answer.
const ANSWER: Duration = Duration::from_secs(2);

/// The repair that a cluster needs.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Repair {
    /// This node has the newest commit, and is told to continue.
    Continue(Node),
    /// These nodes have left the cluster for good, and are started again. The other nodes continue.
    Restart(Vec<Node>),
    /// All nodes are stopped. The node with the newest commit bootstraps a new cluster, and the others join it.
    StartAgain,
}

/// The state of a node that answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The node belongs to the primary component, so it may commit.
    Continues,
    /// The node waits for a majority. The value is the sequence number of its last commit.
    Waits(i64),
    /// The node has left the cluster, and does not return by itself.
    Left,
}

/// A timer for how long a cluster has needed a repair.
#[derive(Debug, Default)]
pub(crate) struct Patient {
    ill_since: Option<Instant>,
}

impl Patient {
    /// Asks all nodes for their state. Returns the repair that the cluster needs, but only after the cluster has had enough
    /// time to recover by itself.
    pub(crate) fn look(&mut self, access: &Access, nodes: &[Node]) -> Option<Repair> {
        let ask = async |node: &Node| {
            let mut connection = access.connect(node).await?;
            let status = "SHOW STATUS WHERE variable_name IN ('wsrep_cluster_status', 'wsrep_last_committed')";
            let status = Variables::ask(&mut connection, status).await?;
            state(&status).ok_or_else(|| "it does not know its state".to_owned())
        };
        let Some((repair, after)) = repair(kit::ask_all(nodes, ANSWER, ask)) else {
            self.ill_since = None;
            return None;
        };
        if self.ill_since.get_or_insert_with(Instant::now).elapsed() < after {
            return None;
        }
        self.ill_since = None;
        Some(repair)
    }
}

/// Tells a node to continue without the others.
pub(crate) fn tell_to_continue(access: &Access, node: &Node) {
    let go_on = kit::within(ANSWER, async {
        let mut connection = access.connect(node).await?;
        let go_on = "SET GLOBAL wsrep_provider_options = 'pc.bootstrap=YES'";
        connection.query_drop(go_on).await.map_err(|e| words(&e))
    });
    // Ignore an error. The next call of `Patient::look` shows whether the node continued.
    let _ = kit::block_on(go_on);
}

/// Returns the repair that a cluster needs, and how long to wait before making it. In `answers`, `Err` marks a silent node.
fn repair<E>(answers: Vec<(Node, Result<State, E>)>) -> Option<(Repair, Duration)> {
    let nodes = answers.len();
    let answers = answers.into_iter();
    let answers: Vec<(Node, State)> = answers.filter_map(|(n, a)| Some((n, a.ok()?))).collect();
    let left = || answers.iter().filter(|(_, state)| *state == State::Left);
    if answers.iter().any(|(_, state)| *state == State::Continues) {
        let left: Vec<Node> = left().map(|(node, _)| node.clone()).collect();
        return (!left.is_empty()).then_some((Repair::Restart(left), PATIENCE));
    }
    // In a cluster of three or more nodes, tolerate one silent node, because a starting node does not answer until another node
    // has sent it a copy of the database. Ignoring the silent node loses no commit, for this reason: at least two nodes took part
    // in the last commit, and each node that did so has all commits. Only one node is silent, so at least one such node has answered.
    let enough = answers.len() == nodes || nodes > 2 && answers.len() == nodes - 1;
    let waiting = answers.iter().filter_map(|(node, state)| match state {
        State::Waits(commit) => Some((*commit, node)),
        _ => None,
    });
    let newest = waiting.max_by_key(|(commit, _)| *commit);
    match newest {
        Some((_, node)) if enough && left().count() == 0 => {
            Some((Repair::Continue(node.clone()), PATIENCE))
        }
        _ => Some((Repair::StartAgain, LONG)),
    }
}

/// Returns the state of a node from its status variables.
fn state(status: &Variables) -> Option<State> {
    match status.get("wsrep_cluster_status")? {
        "Primary" => Some(State::Continues),
        "non-Primary" => Some(State::Waits(
            status.get("wsrep_last_committed")?.parse().ok()?,
        )),
        _ => Some(State::Left),
    }
}

#[cfg(test)]
mod tests {
    use super::{State::*, *};

    fn needed(answers: &[Result<State, ()>]) -> Option<Repair> {
        let nodes = (1..).map(node);
        repair(nodes.zip(answers.iter().copied()).collect()).map(|(repair, _)| repair)
    }

    fn node(n: usize) -> Node {
        Node::new(format!("n{n}"), format!("10.77.0.{n}"))
    }

    #[test]
    fn the_newest_node_continues_and_one_of_three_may_be_silent() {
        let newest = |n| Some(Repair::Continue(node(n)));
        assert_eq!(
            needed(&[Ok(Waits(3)), Ok(Waits(5)), Ok(Waits(4))]),
            newest(2)
        );
        assert_eq!(needed(&[Ok(Waits(3)), Err(()), Ok(Waits(4))]), newest(3));
    }

    #[test]
    fn a_cluster_is_started_again_only_if_no_node_continues_and_too_few_answer() {
        let again = Some(Repair::StartAgain);
        assert_eq!(needed(&[Ok(Waits(3)), Err(()), Err(())]), again);
        assert_eq!(needed(&[Ok(Waits(3)), Err(())]), again);
        assert_eq!(needed(&[Ok(Waits(3)), Ok(Left), Ok(Waits(3))]), again);
        assert_eq!(needed(&[Ok(Continues), Err(()), Err(())]), None);
    }

    #[test]
    fn a_node_that_left_is_started_again_while_others_continue() {
        let restart = Some(Repair::Restart(vec![node(2)]));
        assert_eq!(needed(&[Ok(Continues), Ok(Left), Err(())]), restart);
        assert_eq!(needed(&[Ok(Continues), Ok(Waits(3)), Ok(Continues)]), None);
    }

    #[test]
    fn a_node_tells_its_state() {
        let told = |told: &str| {
            let said = [
                ("wsrep_cluster_status", told),
                ("wsrep_last_committed", "7"),
            ];
            state(&Variables(said.map(|(n, v)| (n.into(), v.into())).into()))
        };
        assert_eq!(told("non-Primary"), Some(Waits(7)));
        assert_eq!(told("Primary"), Some(Continues));
        assert_eq!(told("Disconnected"), Some(Left));
        assert_eq!(state(&Variables([].into())), None);
    }
}
