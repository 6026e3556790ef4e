//! Tells which server of a Redis Cluster has a key of a workload.

use control::{Cluster, Error, Node, Owners};
use kit::Key;
use workloads::{Banks, ListAppend, Locks, RwRegister, Sets, UniqueIds, Workload as _};

use crate::{
    Redis,
    client::name,
    lock::Names,
    slots::{Share, slot},
    system::{ANSWER, SPACE},
    transactions,
};

/// Returns the name of a Redis key under which the clients of a workload keep `key`.
fn stored(workload: &str, key: &Key) -> String {
    match workload {
        Banks::NAME => name(SPACE, "bank", &Key::Int(0)),
        UniqueIds::NAME => name(SPACE, "ids", &Key::Int(0)),
        Locks::NAME => Names::new(SPACE, key).owner,
        ListAppend::NAME | RwRegister::NAME => name(SPACE, transactions::tag(workload), key),
        Sets::NAME => name(SPACE, "set", key),
        _ => name(SPACE, workload, key),
    }
}

impl Owners for Redis {
    /// Returns the primary that most servers name.
    fn owners(&self, _: &Cluster, workload: &str, key: &str) -> Result<Vec<String>, Error> {
        let slot = slot(&stored(workload, &Key::Text(key.into())));
        let said = kit::ask_all(&self.nodes, ANSWER, async |node| {
            self.access.shares(node).await
        });
        let shares = said.into_iter().flat_map(|it| it.1.unwrap_or_default());
        let votes = Vec::from_iter(shares.filter(|it| it.slots.contains(&slot)));
        let is = |share: &Share, node: &Node| share.primary.0 == node.address;
        Ok(kit::most_named(&self.nodes, &votes, is)
            .into_iter()
            .map(|it| it.name)
            .collect())
    }
}
