//! Compares the tables of a run on the nodes of a cluster, after the same commit.

use std::{
    hash::{DefaultHasher, Hash as _, Hasher as _},
    sync::Arc,
    time::Duration,
};

use control::{Cluster, Digest, Error, Node, Replicas};
use mysql_async::{Conn, Row, prelude::Queryable as _};

use crate::{
    connection::{Access, Variables},
    errors::words,
    product::Flavour,
};

/// The time within which a node must have read all tables.
const ANSWER: Duration = Duration::from_secs(10);

/// The copies of a run's database on several servers.
pub(crate) struct Copies {
    flavour: Flavour,
    access: Arc<Access>,
    nodes: Vec<Node>,
    space: String,
}

impl Copies {
    pub(crate) fn new(flavour: Flavour, access: &Arc<Access>, nodes: &[Node], space: &str) -> Self {
        Self {
            flavour,
            access: Arc::clone(access),
            nodes: nodes.to_vec(),
            space: space.to_owned(),
        }
    }

    /// Returns these copies, unless there is only one.
    pub(crate) fn several(&self) -> Option<&dyn Replicas> {
        (self.nodes.len() > 1).then_some(self)
    }

    /// Returns the digest of a node, or `None` if the node is not at rest in a cluster.
    async fn digest(&self, node: &Node) -> Result<Option<Digest>, String> {
        let failed = |e| words(&e);
        let mut connection = self.access.connect(node).await?;
        let level = "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED";
        connection.query_drop(level).await.map_err(failed)?;
        if self.flavour == Flavour::Mariadb {
            // A node does not show a commit and report its number at the same moment. With `wsrep_sync_wait`, each statement of
            // this session waits until the node has done both.
            let wait = "SET SESSION wsrep_sync_wait = 15";
            connection.query_drop(wait).await.map_err(failed)?;
        }
        let Some(before) = position(self.flavour, &mut connection).await? else {
            return Ok(None);
        };
        let space = &self.space;
        let tables = format!(
            "SELECT table_name FROM information_schema.tables WHERE table_schema = '{space}'"
        );
        let tables: Vec<String> = connection.query(tables).await.map_err(failed)?;
        let (mut rows, mut sum) = (0_u64, 0_u64);
        for table in tables {
            let all = format!("SELECT * FROM {space}.`{table}`");
            for row in connection.query::<Row, _>(all).await.map_err(failed)? {
                let mut hasher = DefaultHasher::new();
                table.hash(&mut hasher);
                for value in (0..row.len()).filter_map(|column| row.as_ref(column)) {
                    value.as_sql(false).hash(&mut hasher);
                }
                rows += 1;
                sum = sum.wrapping_add(hasher.finish());
            }
        }
        let rests = position(self.flavour, &mut connection).await?.as_ref() == Some(&before);
        Ok(rests.then(|| Digest {
            node: node.name.clone(),
            of: format!("the tables of the database {space}"),
            position: before,
            digest: format!("{rows} rows, hash {sum:016x}"),
        }))
    }
}

/// Returns the last commit of a node that is a full member of its cluster.
async fn position(flavour: Flavour, connection: &mut Conn) -> Result<Option<String>, String> {
    if flavour == Flavour::Mysql {
        let all = connection.query_first::<String, _>("SELECT @@global.gtid_executed");
        let all = all
            .await
            .map_err(|e| words(&e))?
            .filter(|all| !all.is_empty());
        return Ok(all.map(|all| format!("GTIDs {}", all.replace('\n', ""))));
    }
    let ask = "SHOW STATUS WHERE variable_name IN ('wsrep_local_state_comment', 'wsrep_local_state_uuid', 'wsrep_last_committed')";
    let status = Variables::ask(connection, ask).await?;
    let synced = status.get("wsrep_local_state_comment") == Some("Synced");
    let commit = status.get("wsrep_last_committed").filter(|_| synced);
    let both = commit.zip(status.get("wsrep_local_state_uuid"));
    Ok(both.map(|(commit, cluster)| format!("seqno {commit} of {cluster}")))
}

impl Replicas for Copies {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        let all = kit::ask_all(&self.nodes, ANSWER, async |node| self.digest(node).await);
        let answered = all.into_iter().filter_map(|(_, digest)| digest.ok()?);
        Ok(answered.collect())
    }
}
