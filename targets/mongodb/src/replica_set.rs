//! Creates a replica set, and checks whether all its members are healthy.

use std::time::Duration;

use kit::Node;
use mongodb::bson::{Document, doc};

use crate::{PORT, client::is_command, connection::Access, errors::words, topology::Part};

/// The error code AlreadyInitialized: the set exists already.
const BEGUN: i32 = 23;
/// The maximum number of members that vote.
const VOTERS: usize = 7;
/// The number of seconds by which a healthy member may lag behind the primary.
const BEHIND: u32 = 1;
/// The time within which a server must answer.
const ANSWER: Duration = Duration::from_secs(5);

/// Creates a replica set from the servers of a part, which must be running. `set` has the rest of its configuration.
pub(crate) async fn begin(
    access: &Access,
    Part { name, nodes, .. }: &Part,
    mut set: Document,
) -> Result<(), String> {
    let member = |(at, node): (usize, &Node)| {
        let votes = i32::from(at < VOTERS);
        doc! { "_id": at as i64, "host": address(node), "votes": votes, "priority": votes }
    };
    let members: Vec<Document> = nodes.iter().enumerate().map(member).collect();
    set.extend(doc! { "_id": name, "members": members });
    let first = access.own(&nodes[0])?;
    match first.run_command(doc! { "replSetInitiate": set }).await {
        Err(e) if is_command(&e, BEGUN) => Ok(()),
        begun => begun.map(drop).map_err(|e| words(&e)),
    }
}

/// Returns the address by which the other members know a node.
pub(crate) fn address(node: &Node) -> String {
    format!("{}:{PORT}", node.address)
}

/// Returns the text by which a router finds a set.
pub(crate) fn seeds(set: &Part) -> String {
    format!(
        "{}/{}",
        set.name,
        Vec::from_iter(set.nodes.iter().map(address)).join(",")
    )
}

/// Asks each member for the status of the set. Checks that there is one primary, and that all other members are secondaries that
/// have caught up. An error has the node at fault, and the reason. A node that does not answer is blamed first, because its
/// absence explains what the others report.
pub(crate) fn healthy(access: &Access, nodes: &[Node]) -> Result<(), (Node, String)> {
    let ask = async |node: &Node| {
        let admin = access.own(node)?;
        let status = admin.run_command(doc! { "replSetGetStatus": 1 }).await;
        status.map_err(|e| words(&e))
    };
    let mut answers = Vec::new();
    for (node, status) in kit::ask_all(nodes, ANSWER, ask) {
        answers.push((status.map_err(|why| (node.clone(), why))?, node));
    }
    answers.iter().try_for_each(|(status, witness)| {
        well(status, nodes.len()).map_err(|(member, why)| {
            let node = nodes.iter().find(|node| member == Some(&address(node)));
            (
                node.unwrap_or(witness).clone(),
                format!("{why}, according to {witness}"),
            )
        })
    })
}

/// Checks the status of the replica set that one member reported. An error has the address of the member at fault, if a single
/// member is, and says what is wrong.
fn well(status: &Document, size: usize) -> Result<(), (Option<&str>, String)> {
    let members = status
        .get_array("members")
        .map_err(|e| (None, e.to_string()))?;
    let members: Vec<&Document> = members.iter().filter_map(|m| m.as_document()).collect();
    let state = |member: &Document| member.get_str("stateStr").unwrap_or("?").to_owned();
    let done = |member: &Document| {
        let done = member.get_document("optime").ok()?;
        Some(done.get_timestamp("ts").ok()?.time)
    };
    let (leads, others): (Vec<&Document>, Vec<&Document>) =
        members.iter().partition(|m| state(m) == "PRIMARY");
    if let Some(odd) = others.iter().find(|other| state(other) != "SECONDARY") {
        return Err((odd.get_str("name").ok(), format!("it is {}", state(odd))));
    }
    let [primary] = leads[..] else {
        return Err((
            None,
            format!("the replica set has {} primaries", leads.len()),
        ));
    };
    if members.len() != size {
        return Err((
            None,
            format!(
                "{} of {size} nodes have joined the replica set",
                members.len()
            ),
        ));
    }
    for other in others {
        match (done(primary), done(other)) {
            (Some(all), Some(some)) if all.saturating_sub(some) <= BEHIND => {}
            _ => {
                return Err((
                    other.get_str("name").ok(),
                    "it has not caught up".to_owned(),
                ));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use mongodb::bson::Timestamp;

    use super::*;

    fn set(members: &[(&str, u32)]) -> Document {
        let member = |(state, time): &(&str, u32)| {
            let ts = Timestamp {
                time: *time,
                increment: 1,
            };
            doc! { "name": state.to_lowercase(), "stateStr": *state, "optime": { "ts": ts } }
        };
        doc! { "members": members.iter().map(member).collect::<Vec<_>>() }
    }

    #[test]
    fn a_set_is_healthy_if_it_has_one_primary_and_all_secondaries_have_caught_up() {
        let well = |members: &[(&str, u32)]| {
            well(&set(members), 2)
                .map_err(|(member, why)| format!("{}: {why}", member.unwrap_or("all")))
        };
        assert_eq!(well(&[("PRIMARY", 9), ("SECONDARY", 8)]), Ok(()));
        let why = |members| well(members).expect_err("the set is unhealthy");
        assert!(
            why(&[("PRIMARY", 9), ("SECONDARY", 7)]).contains("secondary: it has not caught up")
        );
        assert!(why(&[("PRIMARY", 9), ("ROLLBACK", 9)]).contains("rollback: it is ROLLBACK"));
        assert!(why(&[("SECONDARY", 9), ("SECONDARY", 9)]).contains("has 0 primaries"));
        assert!(why(&[("PRIMARY", 9)]).contains("1 of 2"));
    }
}
