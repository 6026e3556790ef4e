//! Joins replica sets to a sharded cluster, and asks its routers about it.

use std::time::Duration;

use control::{Cluster, Error, Node, Owners};
use kit::Key;
use mongodb::bson::{Document, doc};
use workloads::{Banks, Counters, ListAppend, Queues, Registers, RwRegister, Sets, Workload as _};

use crate::{
    Mongodb, Options, bank,
    client::{id, is_command},
    counter,
    errors::words,
    queue, registers, replica_set, set,
    system::SPACE,
    tables,
    topology::{Part, Role},
    transactions,
};

/// The user who logs in to the routers, which do not admit the members' own. The password is the members' key.
pub(crate) const USER: &str = "schism";
/// The error code for a user who exists already.
const USER_EXISTS: i32 = 51003;
/// The time within which a router must answer.
const ANSWER: Duration = Duration::from_secs(5);

/// Returns the field by whose hash a collection is spread. Each change of one document must name it.
pub(crate) fn shard_key(collection: &str) -> &'static str {
    match collection {
        queue::MESSAGES => "queue",
        tables::ROWS => "row",
        _ => "_id",
    }
}

/// Returns the collection whose shard key is the key of a workload.
fn collection_of(workload: &str) -> Option<&'static str> {
    Some(match workload {
        Banks::NAME => bank::ACCOUNTS,
        Counters::NAME => counter::COUNTERS,
        ListAppend::NAME => transactions::LISTS,
        Queues::NAME => queue::MESSAGES,
        Registers::NAME => registers::REGISTERS,
        RwRegister::NAME => transactions::CELLS,
        Sets::NAME => set::SETS,
        _ => return None,
    })
}

impl Mongodb {
    /// Gives a part its place in the cluster. The config servers come first, and the routers last. It may be done again.
    pub(crate) async fn enlist(&self, part: &Part) -> Result<(), String> {
        let router = || self.routed.own(&self.nodes[0]);
        let (admin, command) = match part.role {
            Role::Member => return Ok(()),
            Role::Config => (
                self.access
                    .of(&part.nodes)
                    .open(&part.nodes[0], "admin", &Options::default())?,
                doc! { "createUser": USER, "pwd": self.key.reveal(), "roles": ["root"], "writeConcern": { "w": "majority" } },
            ),
            Role::Shard => (router()?, doc! { "addShard": replica_set::seeds(part) }),
            // Chunks then move only by chores, which are recorded.
            Role::Router => (router()?, doc! { "balancerStop": 1 }),
        };
        match admin.run_command(command).await {
            Err(e) if is_command(&e, USER_EXISTS) => Ok(()),
            done => done.map(drop).map_err(|e| words(&e)),
        }
    }

    /// Sends a command to each router.
    fn ask_routers(
        &self,
        database: &str,
        command: &Document,
    ) -> Vec<(Node, Result<Document, String>)> {
        kit::ask_all(&self.routers(), ANSWER, async |node: &Node| {
            let database = self.routed.own(node)?.client().database(database);
            database
                .run_command(command.clone())
                .await
                .map_err(|e| words(&e))
        })
    }

    /// Checks that each router reaches all shards, which it must ask for their databases.
    pub(crate) fn routes(&self) -> Result<(), (Node, String)> {
        let answers = self.ask_routers("admin", &doc! { "listDatabases": 1, "nameOnly": true });
        answers
            .into_iter()
            .try_for_each(|(node, said)| said.map(drop).map_err(|why| (node, why)))
    }
}

impl Owners for Mongodb {
    /// Returns the shard to which a router sends a read of the key. A shard refuses a route that is out of date.
    fn owners(&self, _: &Cluster, workload: &str, key: &str) -> Result<Vec<String>, Error> {
        let failed = |node: &Node, reason| Error::Io {
            node: node.name.clone(),
            what: "finding the shard of a key".to_owned(),
            reason,
        };
        let collection = collection_of(workload).ok_or_else(|| {
            failed(
                &self.nodes[0],
                format!("{workload} is not sharded by its keys"),
            )
        })?;
        let key = key
            .parse()
            .map_or_else(|_| key.into(), |number| id(&Key::Int(number)));
        let field = shard_key(collection);
        let explain = doc! { "explain": { "find": collection, "filter": { field: key } }, "verbosity": "queryPlanner" };
        let each = self
            .ask_routers(SPACE, &explain)
            .into_iter()
            .map(|(node, said)| {
                said.and_then(|it| {
                    shards_of(&it).ok_or_else(|| "its plan names no shard".to_owned())
                })
                .map_err(|why| failed(&node, why))
            });
        each.reduce(Result::or).unwrap_or(Ok(Vec::new()))
    }
}

/// Returns the shards in an answer to `explain`.
fn shards_of(explained: &Document) -> Option<Vec<String>> {
    let plan = explained
        .get_document("queryPlanner")
        .ok()?
        .get_document("winningPlan")
        .ok()?;
    let shards = plan.get_array("shards").ok()?.iter();
    shards
        .map(|it| Some(it.as_document()?.get_str("shardName").ok()?.to_owned()))
        .collect()
}
