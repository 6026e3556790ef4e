//! The election workload on etcd. Each candidate creates a key with a lease. The candidate with the oldest key leads, and the
//! term is the revision that created this key. etcd's own `concurrency.Election` works in the same way.

use history::ops::ElectionReturn;
use kit::{Election, Key};

use crate::{
    client::EtcdClient,
    errors::EtcdError,
    lease::check_holder,
    requests::{get_oldest, is_absent, put_leased},
};

/// The lease and the name with which a client stands for election.
#[derive(Debug, Clone)]
pub(crate) struct Candidate {
    lease: String,
    name: String,
}

impl Election for EtcdClient {
    /// Returns the current leader, and keeps this client's lease alive. A client that does not call this method for longer than
    /// [`LEASE`](crate::LEASE) is no longer a candidate.
    async fn leader(&mut self) -> Result<ElectionReturn, EtcdError> {
        let Candidate { lease, name } = self.stand().await?;
        let path = self.path(&lease);
        let leader = get_oldest(&self.path(""));
        let stand = [put_leased(&path, &name, &lease), leader.clone()];
        let decided = self.decide(&[is_absent(&path)], &stand, &[leader]).await?;
        let oldest = decided.reads.into_iter().flatten().next();
        oldest.iter().try_for_each(check_holder)?;
        Ok(match oldest {
            Some(oldest) => ElectionReturn {
                term: oldest.created,
                leader: Some(Key::Text(oldest.value.into())),
            },
            // Nobody leads. Return the current revision as the term, because the term of the next leader will be larger.
            None => ElectionReturn {
                term: self.revision.unwrap_or_default(),
                leader: None,
            },
        })
    }
}

impl EtcdClient {
    /// Returns the lease and the name with which this client stands for election. If the previous lease has expired, the
    /// client gets a new lease and a new name.
    async fn stand(&mut self) -> Result<Candidate, EtcdError> {
        if let Some(candidate) = self.candidate.clone()
            && self.keep(&candidate.lease).await?
        {
            return Ok(candidate);
        }
        let lease = self.grant().await?;
        let name = self.holder(&lease);
        Ok(self.candidate.insert(Candidate { lease, name }).clone())
    }
}
