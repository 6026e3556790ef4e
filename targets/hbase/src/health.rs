//! Checks the health of an HBase cluster through its REST servers: all region servers must be live, and all tables must work.

use futures::future::join_all;
use kit::{Node, Unhealthy};
use serde_json::Value;

use crate::{
    rest::{Rest, RestError},
    rows::Row,
};

/// Returns the master's status of the cluster.
pub(crate) async fn status(rest: &Rest) -> Result<Value, String> {
    let status = rest.get("/status/cluster").await;
    let status = status.and_then(|answer| answer.json());
    status.map_err(|e| format!("the master does not answer: {e}"))
}

/// Checks that the master's status lists a live region server on each of these nodes. The check can miss a server that has just
/// died, because the master keeps listing a dead server for a few seconds.
pub(crate) fn of_region_servers(status: &Value, nodes: &[Node]) -> Result<(), Unhealthy> {
    match nodes.iter().find(|node| !is_live(status, node)) {
        Some(node) => Err(Unhealthy::at(node)(
            "its region server is not live".to_owned(),
        )),
        None => Ok(()),
    }
}

/// Checks that a REST server can write to all tables, and read from them.
pub(crate) async fn of_tables(rest: &Rest) -> Result<(), String> {
    let one = async |row: Row| {
        rest.write(&row, "trial", "x".to_owned()).await?;
        rest.row(&row).await.map(drop)
    };
    let rows = Row::in_each_table("trial").into_iter();
    let all = join_all(rows.map(one)).await;
    let all: Result<(), RestError> = all.into_iter().collect();
    all.map_err(|e| e.to_string())
}

fn is_live(status: &Value, node: &Node) -> bool {
    let live = status["LiveNodes"].as_array();
    live.into_iter().flatten().any(|server| {
        let name = server["name"].as_str().unwrap_or_default();
        let address = name.rsplit_once(':').map(|(address, _)| address);
        address == Some(node.address.as_str())
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_region_server_is_live_if_the_master_lists_its_address() {
        let status = json!({ "LiveNodes": [{ "name": "10.77.0.2:16020" }], "DeadNodes": ["10.77.0.3:16020"] });
        let node = |address: &str| Node::new("n", address);
        assert!(is_live(&status, &node("10.77.0.2")));
        assert!(!is_live(&status, &node("10.77.0.3")));
        assert!(!is_live(&json!({}), &node("10.77.0.2")));
    }
}
