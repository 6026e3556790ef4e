//! Finds out which methods a server lacks that speaks only a part of etcd's protocol. No key is changed for this.

use kit::{Need, Node, Unknown};
use serde_json::json;
use workloads::{Elections, Locks, Registers, Revisions, Sets, Watches, Workload as _};

use crate::{
    access::Access,
    errors::GatewayError,
    requests::{holds, put, txn},
};

/// Asks the member of a node for the methods of a workload.
pub(crate) async fn ask(access: Access, workload: &str, node: Node) -> Result<Unknown, String> {
    let gateway = access.gateway(&node).map_err(|e| e.to_string())?;
    let (key, mut unknown) = (format!("{}-survey", access.space), Unknown::default());
    let mut note = |method, need, error: Option<GatewayError>| {
        match error {
            Some(error) if error.is_unimplemented() => unknown.add(method, need),
            Some(error @ (GatewayError::Connect(_) | GatewayError::Lost(_))) => {
                return Err(format!("{method}: {error}"));
            }
            _ => {}
        }
        Ok(())
    };
    let instead = Need::Other("the report has no version");
    note("/version", instead, gateway.version().await.err())?;
    if ![Sets::NAME, Watches::NAME].contains(&workload) {
        let need = match workload {
            Registers::NAME => Need::Function("cas"),
            _ => Need::Vital,
        };
        // The key does not exist, so the comparison fails.
        let swap = txn(&[holds(&key, "0")], &[put(&key, "1")], &[]);
        note("kv/txn", need, gateway.post("kv/txn", &swap).await.err())?;
    }
    if [Locks::NAME, Elections::NAME].contains(&workload) {
        let granted = gateway.post("lease/grant", &json!({ "TTL": "1" })).await;
        note("lease/grant", Need::Vital, granted.err())?;
    }
    if [Watches::NAME, Revisions::NAME].contains(&workload) {
        let watch = json!({ "create_request": crate::requests::with_prefix(&key) });
        let watched = async { gateway.open("watch", &[watch]).await?.next().await };
        note("watch", Need::Vital, watched.await.err())?;
    }
    Ok(unknown)
}
