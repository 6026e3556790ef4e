//! Connects a run to existing Redis servers, which schism did not start. The names of all keys of a run have the same prefix, and
//! these keys are removed at the end of the run.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use control::{Cluster, Error, Primaries};
use kit::{ConnectError, Digest, ExternalServers, Node, Replicas};
use redis::{aio::ConnectionLike as _, cmd, pipe};

use crate::{
    connection::{Access, Guide, keys, words},
    digest,
    errors::{is_unknown, of_connection},
    info::Info,
};

/// The largest number of keys that are removed in one request.
const MANY: usize = 1000;
/// The time limit for a server to name its role.
const ANSWER: Duration = Duration::from_millis(500);

/// The connection settings for servers that schism did not start.
pub(crate) struct RunningServers {
    pub(crate) access: Arc<Access>,
    pub(crate) nodes: Vec<Node>,
    /// The prefix of all keys of the run.
    pub(crate) space: String,
    /// Whether a server has ever answered `INFO`. A clone need not.
    pub(crate) has_info: AtomicBool,
}

impl RunningServers {
    /// Checks the health of a server without `INFO`.
    async fn answers(&self, node: &Node) -> Result<(), ConnectError> {
        let mut server = self.access.own(node).await?;
        match cmd("PING").exec_async(&mut server).await {
            Err(error) if !is_unknown(&error) => Err(of_connection(error)),
            _ => Ok(()),
        }
    }
}

impl ExternalServers for RunningServers {
    const NAME: &'static str = "redis";

    async fn version(&self, node: &Node) -> Result<String, ConnectError> {
        let mut connection = self.access.own(node).await?;
        self.access.written.begin();
        let said = match cmd("INFO").arg("server").query_async(&mut connection).await {
            Err(error) if is_unknown(&error) && !self.has_info.load(Relaxed) => {
                return self.answers(node).await.map(|()| String::new());
            }
            said => Info(said.map_err(of_connection)?),
        };
        self.has_info.store(true, Relaxed);
        if said.has("redis_mode", "sentinel") || said.has("server_mode", "sentinel") {
            return Err(ConnectError::permanent(
                "it is a sentinel, which has no data",
            ));
        }
        if said.is_clustered() && self.access.guide() != Guide::Cluster {
            return Err(ConnectError::permanent(
                "it belongs to a Redis Cluster: add --set target.topology=cluster",
            ));
        }
        if said.is_clustered()
            && !Info::by(&mut connection, &["CLUSTER", "INFO"])
                .await?
                .has("cluster_state", "ok")
        {
            return Err("its cluster is down".to_owned().into());
        }
        Ok(said.version())
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        for (address, port) in self.access.all(node).await? {
            let mut connection = self.access.open(&address, port).await?;
            let names = match keys(&mut connection, &self.space).await {
                Err(error) if is_unknown(&error) => {
                    connection = self.access.open(&address, port).await?;
                    self.access.written.all().ok_or_else(|| words(error))?
                }
                listed => listed.map_err(words)?,
            };
            let names = Vec::from_iter(names);
            for some in names.chunks(MANY) {
                // In a Redis Cluster, all keys of a command must be in the same hash slot. So each key is removed by its own command.
                let mut remove = pipe();
                for name in some {
                    remove.del(name);
                }
                let answers = connection.req_packed_commands(&remove, 0, some.len()).await;
                for answer in answers.map_err(words)? {
                    match answer.extract_error() {
                        // The survey has said that the keys stay.
                        Err(error) if is_unknown(&error) => return Ok(()),
                        answer => drop(answer.map_err(words)?),
                    }
                }
            }
        }
        Ok(())
    }

    fn primaries(&self) -> Option<&dyn Primaries> {
        (self.nodes.len() > 1 && self.access.guide() != Guide::Cluster).then_some(self)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        (self.nodes.len() > 1).then_some(self)
    }

    fn leftovers(&self) -> String {
        format!("the keys that begin with {}:", self.space)
    }
}

/// Returns whether these groups may have the sentinels to which Redis leaves a failover.
pub(crate) fn may_have_sentinels(layout: &control::Layout) -> bool {
    let mut others = layout.groups().iter().filter(|it| !it.serves_clients);
    others.any(|it| it.nodes.len() > 2 || it.role.contains("sentinel"))
}

impl Primaries for RunningServers {
    fn fails_over(&self, layout: &control::Layout) -> bool {
        may_have_sentinels(layout)
    }

    /// Returns the servers that say that they are the primary. One that was replaced says so until a sentinel tells it.
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        let ask = async |node: &Node| {
            let mut server = self.access.own(node).await?;
            Ok::<_, String>(
                Info::by(&mut server, &["INFO", "replication"])
                    .await?
                    .has("role", "master"),
            )
        };
        let said = kit::ask_all(&self.nodes, ANSWER, ask).into_iter();
        Ok(said.filter(|it| it.1 == Ok(true)).map(|it| it.0).collect())
    }
}

impl Replicas for RunningServers {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        Ok(digest::all(&self.access, &self.nodes, &self.space))
    }
}
