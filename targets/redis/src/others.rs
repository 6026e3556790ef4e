//! Connects a run to existing Redis servers, which schism did not start. The names of all keys of a run have the same prefix, and
//! these keys are removed at the end of the run.

use std::sync::Arc;

use kit::{Attachment, Node};
use redis::{cmd, pipe};

use crate::connection::{Access, Guide, words};

/// The connection settings for servers that schism did not start.
pub(crate) struct Others {
    pub(crate) access: Arc<Access>,
    /// The prefix of all keys of the run.
    pub(crate) space: String,
}

/// The error message for a server that belongs to a Redis Cluster although `target.topology` is not `cluster`.
const CLUSTERED: &str = "it belongs to a Redis Cluster";

impl Attachment for Others {
    const NAME: &'static str = "redis";

    async fn version(&self, node: &Node) -> Result<String, String> {
        let mut connection = self.access.own(node).await?;
        let mut ask = cmd("INFO");
        ask.arg("server");
        let said: String = ask.query_async(&mut connection).await.map_err(words)?;
        if said.contains("redis_mode:cluster") && self.access.guide() != Guide::Cluster {
            return Err(format!("{CLUSTERED}: add --set target.topology=cluster"));
        }
        let version = said
            .lines()
            .find_map(|line| line.strip_prefix("redis_version:"));
        Ok(version.unwrap_or_default().trim().to_owned())
    }

    fn stays(error: &str) -> bool {
        let told = [
            CLUSTERED,
            "NOAUTH",
            "NOPERM",
            "WRONGPASS",
            "encrypted",
            "uthentication",
        ];
        told.iter().any(|sign| error.contains(sign))
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        for (address, port) in self.access.all(node).await? {
            let mut connection = self.access.open(&address, port).await?;
            let mut at = 0_u64;
            loop {
                let mut scan = cmd("SCAN");
                scan.arg(at).arg("MATCH").arg(format!("{}:*", self.space));
                scan.arg("COUNT").arg(1000);
                let found = scan.query_async(&mut connection).await;
                let (next, names): (u64, Vec<String>) = found.map_err(words)?;
                // In a Redis Cluster, all keys of a command must be in the same hash slot. So each key is removed by its own command.
                let mut remove = pipe();
                for name in &names {
                    remove.del(name).ignore();
                }
                if !names.is_empty() {
                    let removed = remove.query_async::<()>(&mut connection).await;
                    removed.map_err(words)?;
                }
                at = next;
                if at == 0 {
                    break;
                }
            }
        }
        Ok(())
    }

    fn made(&self) -> String {
        format!("the keys that begin with {}:", self.space)
    }
}
