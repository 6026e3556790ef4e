//! The election workload on ZooKeeper. Each candidate creates an ephemeral sequential znode: the server numbers the znode, and
//! deletes it when the candidate's session ends. The candidate with the lowest number leads. The election term is the ID (`zxid`)
//! of the change that created the leader's znode.

use history::ops::ElectionReturn;
use kit::{CallError, Election, Key};
use zookeeper_client::CreateMode;

use crate::{
    ZookeeperClient,
    errors::{corrupt, of_change},
};

impl Election for ZookeeperClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_space().await
    }

    /// Returns the leader according to the server that this client is connected to. That server may lag behind and return an
    /// earlier leader, but it always knows the znode of this client.
    async fn leader(&mut self) -> Result<ElectionReturn, CallError> {
        loop {
            self.stand().await?;
            let space = self.space.clone();
            let first = self.children(&space).await?.into_iter().next();
            let Some(first) = first else {
                self.candidate = None;
                continue;
            };
            // The znode may have disappeared since it was listed. In that case, try again.
            let path = format!("{space}/{first}");
            if let Some((name, stat)) = self.get(&path).await? {
                if !names_session(&name, stat.ephemeral_owner) {
                    return Err(corrupt(&path, &name));
                }
                return Ok(ElectionReturn {
                    term: stat.czxid,
                    leader: Some(Key::Text(name.into())),
                });
            }
        }
    }
}

/// Returns whether this is the name of the client with this session. A candidate writes its own name to its znode.
fn names_session(name: &str, session: i64) -> bool {
    name.ends_with(&format!("/{session:#x}"))
}

impl ZookeeperClient {
    /// Makes the client a candidate, unless it already is one.
    async fn stand(&mut self) -> Result<(), CallError> {
        self.session()?;
        if self.candidate.is_none() {
            let (path, name) = (format!("{}/c-", self.space), self.name.clone());
            let made = self.make(&path, &name, CreateMode::EphemeralSequential);
            let (_, number) = made.await.map_err(of_change)?;
            self.candidate = Some(format!("{path}{number}"));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use zookeeper_client::SessionId;

    use super::*;

    #[test]
    fn a_candidate_is_named_after_the_session_that_owns_its_znode() {
        for session in [0x0100_0000_002a, -7] {
            assert!(names_session(
                &format!("n1/{}", SessionId(session)),
                session
            ));
            assert!(!names_session("4x2", session));
        }
    }
}
