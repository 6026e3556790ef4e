//! Compares the state that the nodes have computed from the same chain. The hash of a block covers all earlier payments, so nodes
//! that have the same block must report the same balances for it. Nodes on different forks are not compared.

use std::time::Duration;

use kit::{Digest, Node};
use serde_json::json;

use crate::{
    access::Access,
    rpc::{Rpc, RpcError},
};

/// The time within which a node must answer all questions.
const TOLD: Duration = Duration::from_secs(10);

/// Returns each node's digest of the paying accounts, at the highest block number that all nodes have reached.
pub(crate) fn digests(access: &Access, nodes: &[Node]) -> Vec<Digest> {
    let head = async |node: &Node| {
        let head = access.rpc(node)?.number("eth_blockNumber", json!([])).await;
        head.map_err(|e| e.to_string())
    };
    let heads = kit::ask_all(nodes, TOLD, head).into_iter();
    let Some(height) = heads.filter_map(|(_, head)| head.ok()).min() else {
        return Vec::new();
    };
    let payers: Vec<String> = nodes.iter().flat_map(|node| access.payer(node)).collect();
    let ask = async |node: &Node| {
        let digest = digest(node, access.rpc(node)?, height, &payers).await;
        digest.map_err(|e| e.to_string())
    };
    let digests = kit::ask_all(nodes, TOLD, ask).into_iter();
    digests.filter_map(|(_, digest)| digest.ok()).collect()
}

async fn digest(
    node: &Node,
    rpc: &Rpc,
    height: u128,
    payers: &[String],
) -> Result<Digest, RpcError> {
    let block = rpc
        .ask(
            "eth_getBlockByNumber",
            json!([format!("{height:#x}"), false]),
        )
        .await?;
    let hash = block["hash"]
        .as_str()
        .ok_or_else(|| RpcError::malformed(200, &block))?;
    let mut accounts = Vec::new();
    for payer in payers {
        let asked = json!([payer, { "blockHash": hash }]);
        let balance = rpc.number("eth_getBalance", asked.clone()).await?;
        let payments = rpc.number("eth_getTransactionCount", asked).await?;
        accounts.push(format!("{balance:#x} after {payments} payments"));
    }
    Ok(Digest {
        node: node.name.clone(),
        of: "the balances of the paying accounts".to_owned(),
        position: format!("block {height} with the hash {hash}"),
        digest: accounts.join(", "),
    })
}
