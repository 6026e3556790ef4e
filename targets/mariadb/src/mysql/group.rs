//! Keeps a replication group together, as an operator would. The group elects its primary by itself, but it neither takes back a
//! member that has left, nor continues after it has lost its majority.
//!
//! A member that has left is told to join. If no member has a majority, and *all* of them answer, they are told to leave, and the
//! one with the most transactions creates the group again. MySQL's documentation describes this in "Restarting a Group".

use std::{
    sync::{Arc, mpsc},
    thread::JoinHandle,
    time::{Duration, Instant},
};

use control::{Node, Password};
use mysql_async::{Conn, prelude::Queryable as _};

use super::members::change_source;
use crate::{connection::Access, errors::words, route::Membership, system::USER};

/// The time within which a member must answer. A statement that takes longer continues in the server.
const ANSWER: Duration = Duration::from_secs(3);
/// The time between two looks at the group.
const PAUSE: Duration = Duration::from_secs(1);
/// The time for which a member may wait for a majority, if one could come back.
const PATIENCE: Duration = Duration::from_secs(30);

/// The state of a member that answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// It reaches a majority of its group.
    Continues,
    /// It is in a group, but reaches no majority.
    Waits,
    /// It has left the group after an error, or was expelled.
    Failed,
    /// It is joining or leaving.
    Busy,
    /// It is in no group, and has received this many transactions.
    Outside(u64),
}

/// What a member is told to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Order {
    Join,
    Leave,
    Create,
}

/// The thread that watches a group. It ends when this value is dropped.
pub(super) struct Operator(Option<(mpsc::Sender<()>, JoinHandle<()>)>);

impl Operator {
    pub(super) fn start(access: Arc<Access>, nodes: Vec<Node>, password: Password) -> Self {
        let (keep, dropped) = mpsc::channel();
        let thread = std::thread::spawn(move || {
            let mut nobody_waited = Instant::now();
            while dropped.recv_timeout(PAUSE) == Err(mpsc::RecvTimeoutError::Timeout) {
                let look = async |node: &Node| state(&mut session(&access, node).await?).await;
                let states = kit::ask_all(&nodes, ANSWER, look).into_iter();
                let states = Vec::from_iter(states.map(|(_, state)| state.ok()));
                if !states.contains(&Some(State::Waits)) {
                    nobody_waited = Instant::now();
                }
                let orders = orders(&states, nobody_waited.elapsed() > PATIENCE);
                // The next look shows whether an order was carried out.
                kit::ask_all(&nodes, ANSWER, async |node| {
                    match orders.iter().find(|(at, _)| nodes[*at] == *node) {
                        Some((_, order)) => {
                            tell(&mut session(&access, node).await?, *order, &password).await
                        }
                        None => Ok(()),
                    }
                });
            }
        });
        Self(Some((keep, thread)))
    }
}

impl Drop for Operator {
    fn drop(&mut self) {
        if let Some((keep, thread)) = self.0.take() {
            drop(keep);
            let _ = thread.join();
        }
    }
}

/// Returns the orders for the members at these positions. `None` marks a silent member.
fn orders(states: &[Option<State>], waited_long: bool) -> Vec<(usize, Order)> {
    let count = |state| states.iter().filter(|one| **one == Some(state)).count();
    let continues = count(State::Continues) > 0;
    // A silent member may belong to a group that continues, or have the newest commit.
    let lost = !continues && !states.contains(&None);
    let hopeless = lost && 2 * (count(State::Waits) + count(State::Busy)) <= states.len();
    let answers = || {
        (0..)
            .zip(states)
            .filter_map(|(at, state)| Some((at, (*state)?)))
    };
    let outside = answers().filter_map(|(at, state)| match state {
        State::Outside(transactions) => Some((transactions, std::cmp::Reverse(at))),
        _ => None,
    });
    if outside.clone().count() == states.len() {
        return Vec::from_iter(outside.max().map(|(_, at)| (at.0, Order::Create)));
    }
    let order = |(at, state)| match state {
        State::Outside(_) if continues => Some((at, Order::Join)),
        State::Failed => Some((at, Order::Leave)),
        State::Waits if hopeless || waited_long && (continues || lost) => Some((at, Order::Leave)),
        _ => None,
    };
    answers().filter_map(order).collect()
}

/// Opens a connection whose statements do not wait for the group.
pub(super) async fn session(access: &Access, node: &Node) -> Result<Conn, String> {
    let mut connection = access.connect(node).await?;
    let set = connection.query_drop("SET SESSION group_replication_consistency = EVENTUAL");
    set.await.map_err(|e| words(&e))?;
    Ok(connection)
}

async fn state(connection: &mut Conn) -> Result<State, String> {
    let busy = "SELECT thread_id FROM performance_schema.threads \
                WHERE processlist_info IN ('START GROUP_REPLICATION', 'STOP GROUP_REPLICATION')";
    let busy: Vec<u64> = connection.query(busy).await.map_err(|e| words(&e))?;
    if !busy.is_empty() {
        return Ok(State::Busy);
    }
    let member = Membership::ask(connection).await?;
    match member.as_ref().map(|m| (m.state.as_str(), m.has_majority)) {
        Some(("ERROR", _)) => Ok(State::Failed),
        Some(("OFFLINE", _)) | None => {
            let all = "SELECT GTID_SUBTRACT(CONCAT_WS(',', @@global.gtid_executed, (SELECT received_transaction_set FROM \
                       performance_schema.replication_connection_status WHERE channel_name = 'group_replication_applier')), '')";
            let all: Option<String> = connection.query_first(all).await.map_err(|e| words(&e))?;
            Ok(State::Outside(size(&all.unwrap_or_default())))
        }
        Some((_, true)) => Ok(State::Continues),
        Some((_, false)) => Ok(State::Waits),
    }
}

/// Returns the number of transactions in a set of GTIDs, such as `UUID:1-5:8,UUID:3`.
fn size(set: &str) -> u64 {
    let intervals = set.split(',').flat_map(|one| one.trim().split(':').skip(1));
    let length = |interval: &str| {
        let (first, last) = interval.split_once('-').unwrap_or((interval, interval));
        (last.parse::<u64>().ok()? + 1).checked_sub(first.parse().ok()?)
    };
    intervals.filter_map(length).sum()
}

/// Closes the connections of the clients, as MySQL Router does. Outside of a group, a server would answer them from its old data.
async fn dismiss_clients(connection: &mut Conn) -> Result<(), String> {
    let others = format!(
        "SELECT id FROM information_schema.processlist WHERE user = '{USER}' AND id != CONNECTION_ID()"
    );
    let others: Vec<u64> = connection.query(others).await.map_err(|e| words(&e))?;
    for id in others {
        // This fails if the connection has ended since.
        let _ = connection.query_drop(format!("KILL {id}")).await;
    }
    Ok(())
}

async fn tell(connection: &mut Conn, order: Order, password: &Password) -> Result<(), String> {
    if order == Order::Leave {
        dismiss_clients(connection).await?;
        let left = connection.query_drop("STOP GROUP_REPLICATION").await;
        return left.map_err(|e| words(&e));
    }
    change_source(
        connection,
        (USER, password),
        " FOR CHANNEL 'group_replication_recovery'",
    )
    .await?;
    let creates = u8::from(order == Order::Create);
    let start = format!("SET GLOBAL group_replication_bootstrap_group = {creates}");
    for statement in [start.as_str(), "START GROUP_REPLICATION"] {
        connection
            .query_drop(statement)
            .await
            .map_err(|e| words(&e))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{Order::*, State::*, *};

    #[test]
    fn a_group_is_created_only_if_all_are_outside_and_by_the_member_with_the_most() {
        let [few, many] = [3, 5].map(|n| Some(Outside(n)));
        assert_eq!(orders(&[few, many, many], false), [(1, Create)]);
        for other in [None, Some(Busy)] {
            assert_eq!(orders(&[few, many, other], true), []);
        }
        assert_eq!(
            orders(&[few, Some(Continues), Some(Failed)], false),
            [(0, Join), (2, Leave)]
        );
    }

    #[test]
    fn a_member_leaves_only_if_its_majority_does_not_come_back() {
        let (waits, outside) = (Some(Waits), Some(Outside(1)));
        assert_eq!(orders(&[waits, waits, outside], false), []);
        assert_eq!(
            orders(&[waits, waits, outside], true),
            [(0, Leave), (1, Leave)]
        );
        assert_eq!(orders(&[waits, outside, outside], false), [(0, Leave)]);
        assert_eq!(orders(&[waits, outside, None], true), []);
    }

    #[test]
    fn a_set_of_gtids_is_counted() {
        assert_eq!([size(""), size("a-1:1-5:8,\nb-2:3")], [0, 7]);
    }
}
