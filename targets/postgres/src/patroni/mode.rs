//! Asks a Patroni that schism did not set up how its cluster replicates.

use std::time::Duration;

use kit::{Node, http};
use serde_json::Value;

use super::configuration::REST;

/// Returns whether Patroni promotes only standbys that have every acknowledged commit (its "Replication modes"). One node's answer
/// is enough, because all share this setting.
pub(crate) fn is_synchronous(nodes: &[Node], within: Duration) -> Result<bool, String> {
    let ask = async |node: &Node| {
        let client = http::client(within).build().map_err(|e| e.to_string())?;
        let url = format!("http://{}/config", kit::host_port(&node.address, REST));
        let answer = http::send::<String>(client.get(url)).await;
        let config = answer.and_then(|it| match it.status.is_success() {
            true => it.json::<Value, _>(),
            false => Err(it.malformed()),
        });
        Ok(is_on(
            &config.map_err(|e| e.to_string())?["synchronous_mode"],
        ))
    };
    let answers = kit::ask_all(nodes, within, ask);
    let why = kit::first_failure(&answers).unwrap_or_default();
    let told = answers.into_iter().find_map(|(_, it)| it.ok());
    told.ok_or(format!(
        "Patroni did not tell its synchronous_mode on port {REST}: {why}"
    ))
}

fn is_on(mode: &Value) -> bool {
    let word = mode.to_string().to_lowercase();
    ["true", "on", "yes", "1", "quorum"].contains(&word.trim_matches('"'))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn the_mode_is_read_in_each_of_patronis_spellings() {
        assert!(
            [json!(true), json!("On"), json!("quorum"), json!(1)]
                .iter()
                .all(super::is_on)
        );
        assert!(
            ![json!(false), json!("off"), json!(null)]
                .iter()
                .any(super::is_on)
        );
    }
}
