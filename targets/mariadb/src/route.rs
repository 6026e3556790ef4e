//! Chooses the server for a client, if not every server accepts writes.

use std::sync::Arc;

use kit::Node;
use mysql_async::{Conn, prelude::Queryable as _};

use crate::{connection::Access, errors::words};

/// The server to which a client connects.
#[derive(Debug, Clone)]
pub(crate) enum Route {
    /// The client's own node.
    Own,
    /// The client's own node, while that belongs to its group, if it has one.
    Member,
    /// Whichever of these nodes accepts writes.
    Primary(Arc<[Node]>),
}

impl Route {
    /// Opens a connection for a client of `node`.
    pub(crate) async fn connect(&self, access: &Access, node: &Node) -> Result<Conn, String> {
        let (nodes, writes) = match self {
            Self::Own => return Ok(access.connect(node).await?),
            Self::Member => (std::slice::from_ref(node), false),
            Self::Primary(nodes) => (&nodes[..], true),
        };
        let mut attempts = Vec::new();
        for node in nodes {
            attempts.push(Box::pin(async move {
                let mut connection = access.connect(node).await?;
                serves(&mut connection, writes).await?;
                Ok::<_, String>(connection)
            }));
        }
        let first = futures::future::select_ok(attempts).await;
        first.map(|(connection, _)| connection)
    }
}

/// Checks that a server is fit for clients, and with `writes` that it is a primary.
pub(crate) async fn serves(connection: &mut Conn, writes: bool) -> Result<(), String> {
    let read_only = connection.query_first("SELECT @@global.read_only").await;
    let read_only = read_only.map_err(|e| words(&e))? == Some(true);
    if writes && read_only {
        return Err("the server is read-only".to_owned());
    }
    // The user may lack the right to see the members, and a server may have the plug-in without using it.
    match Membership::ask(connection).await {
        Ok(Some(member)) if read_only || member.state != "OFFLINE" => member.serves(),
        _ => Ok(()),
    }
}

/// What a MySQL server knows about its place in a replication group.
#[derive(Debug)]
pub(crate) struct Membership {
    /// `ONLINE`, `RECOVERING`, `OFFLINE` or `ERROR`.
    pub(crate) state: String,
    pub(crate) has_majority: bool,
}

impl Membership {
    /// Asks a server. Returns `None` if it lacks the plug-in.
    pub(crate) async fn ask(connection: &mut Conn) -> Result<Option<Self>, String> {
        let members = "SELECT member_id IN (@@server_uuid, ''), member_state FROM performance_schema.replication_group_members";
        let members: Vec<(bool, String)> =
            connection.query(members).await.map_err(|e| words(&e))?;
        let silent = members.iter().filter(|(_, state)| state == "UNREACHABLE");
        let has_majority = 2 * silent.count() < members.len();
        let own = members.into_iter().find(|(own, _)| *own);
        Ok(own.map(|(_, state)| Self {
            state,
            has_majority,
        }))
    }

    /// Checks that the server is a full member of a group that can commit.
    pub(crate) fn serves(&self) -> Result<(), String> {
        match self.state.as_str() {
            "ONLINE" if self.has_majority => Ok(()),
            "ONLINE" => Err("the server reaches no majority of its group".to_owned()),
            state => Err(format!("the server's state in its group is {state}")),
        }
    }
}
