//! Checks whether all servers of an HDFS cluster are up and ready for clients, by asking the NameNode and the DataNodes.

use serde_json::{Map, Value};

use crate::web::{Web, WebError};

/// The number of files that are written to test a new cluster.
const FILES: u32 = 12;

/// Checks that the NameNode answers and is not in safe mode. The error quotes the NameNode's reason for its safe mode.
pub(crate) async fn of_safe_mode(web: &Web) -> Result<(), String> {
    let info = web.namenode_says("NameNodeInfo").await;
    match info.map_err(|e| e.to_string())?["Safemode"].as_str() {
        Some("") => Ok(()),
        Some(why) => Err(format!("the NameNode is in safe mode: {why}")),
        None => Err("the NameNode is starting".to_owned()),
    }
}

/// Checks that the NameNode accepts changes, and that `datanodes` DataNodes are live and not stale. A dead DataNode
/// still counts as live for a few seconds, until the NameNode notices that it is gone.
pub(crate) async fn of_namenode(web: &Web, datanodes: usize) -> Result<(), String> {
    let state = web.namenode_says("FSNamesystemState").await;
    whole(&state.map_err(|e| e.to_string())?, datanodes)
}

/// Checks that the DataNode at this address has registered with the NameNode since the DataNode started. Returns whether the
/// DataNode stores any blocks.
pub(crate) async fn of_datanode(web: &Web, at: &str) -> Result<bool, String> {
    let info = web.datanode_says(at, "DataNodeInfo").await;
    let info = info.map_err(|e| e.to_string())?;
    match is_registered(&info) {
        true => Ok(with_blocks(&info["VolumeInfo"]) > 0),
        false => Err("it is not registered with the NameNode".to_owned()),
    }
}

/// Checks that at least `storing` DataNodes have reported blocks to the NameNode.
///
/// After a restart of the NameNode, a DataNode registers about a second before it reports its blocks. In between, the NameNode
/// counts the DataNode as live and not as stale, but cannot send readers to it.
pub(crate) async fn of_block_reports(web: &Web, storing: usize) -> Result<(), String> {
    let info = web.namenode_says("NameNodeInfo").await;
    match with_blocks(&info.map_err(|e| e.to_string())?["LiveNodes"]) {
        reported if reported >= storing => Ok(()),
        reported => Err(format!(
            "{reported} of {storing} DataNodes have reported their blocks"
        )),
    }
}

/// Counts the DataNodes or volumes that have blocks. HDFS lists them as a JSON object inside a string.
fn with_blocks(listed: &Value) -> usize {
    let text = listed.as_str().unwrap_or_default();
    let all: Map<String, Value> = serde_json::from_str(text).unwrap_or_default();
    all.values()
        .filter(|one| one["numBlocks"].as_u64() > Some(0))
        .count()
}

/// Returns whether the NameNode says that it is the active NameNode.
pub(crate) async fn leads(web: &Web) -> Result<bool, String> {
    let status = web.namenode_says("NameNodeStatus").await;
    Ok(status.map_err(|e| e.to_string())?["State"] == "active")
}

/// Writes some files and reads them, so that all DataNodes are ready for clients. A DataNode needs seconds for its first file,
/// because Java loads the code only then. The NameNode spreads the files over all DataNodes. The names of the files begin with
/// `mark`.
pub(crate) async fn try_out(web: &Web, mark: u32) -> Result<(), String> {
    let one = async |number: u32| {
        let path = format!("/schism-trial/{mark}-{number}");
        web.create(&path, "x".to_owned()).await?;
        web.read(&path).await.map(drop)
    };
    let all = futures::future::join_all((0..FILES).map(one)).await;
    let all: Result<(), WebError> = all.into_iter().collect();
    all.map_err(|e| e.to_string())
}

fn whole(state: &Value, datanodes: usize) -> Result<(), String> {
    let number = |name: &str| state[name].as_u64();
    if state["FSState"] != "Operational" {
        return Err("the NameNode is in safe mode".to_owned());
    }
    let live = number("NumLiveDataNodes").unwrap_or(0);
    if live < datanodes as u64 {
        return Err(format!("{live} of {datanodes} DataNodes are live"));
    }
    match (number("NumStaleDataNodes"), number("NumStaleStorages")) {
        (Some(0), Some(0)) => Ok(()),
        _ => Err("not all DataNodes have reported their blocks".to_owned()),
    }
}

/// Returns whether a DataNode is registered. In the DataNode's answer `info`, the connections to NameNodes are JSON inside a string.
fn is_registered(info: &Value) -> bool {
    let text = info["BPServiceActorInfo"].as_str().unwrap_or_default();
    let links: Vec<Value> = serde_json::from_str(text).unwrap_or_default();
    links.iter().any(|link| link["ActorState"] == "RUNNING")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_cluster_is_whole_once_changes_are_accepted_and_all_datanodes_have_reported() {
        let state = |mode: &str, live: u64, stale: u64| json!({ "FSState": mode, "NumLiveDataNodes": live, "NumStaleDataNodes": 0, "NumStaleStorages": stale });
        assert_eq!(whole(&state("Operational", 3, 0), 3), Ok(()));
        for ill in [
            state("safeMode", 3, 0),
            state("Operational", 2, 0),
            state("Operational", 3, 1),
            json!({}),
        ] {
            assert!(whole(&ill, 3).is_err(), "{ill}");
        }
    }

    #[test]
    fn a_datanode_that_has_only_registered_has_reported_no_blocks() {
        let live = json!({ "n2:9866": { "numBlocks": 14 }, "n3:9866": { "numBlocks": 0 } });
        assert_eq!(with_blocks(&json!(live.to_string())), 1);
        assert_eq!(with_blocks(&Value::Null), 0);
    }

    #[test]
    fn a_datanode_that_looks_for_the_namenode_is_not_registered() {
        let info = |state: &str| {
            let links = format!(r#"[{{"ActorState":"{state}"}}]"#);
            json!({ "BPServiceActorInfo": links })
        };
        assert!(is_registered(&info("RUNNING")));
        assert!(!is_registered(&info("CONNECTING")));
        assert!(!is_registered(&json!({})));
    }
}
