//! Creates the configuration of the RabbitMQ nodes: `rabbitmq.conf` and `advanced.config`.

use std::collections::BTreeMap;

use control::{Node, Password};

use crate::{Options, system::PORT};

/// The user name with which clients log in.
pub(crate) const USER: &str = "schism";

/// What the names of settings for `advanced.config` begin with: `advanced.APPLICATION.KEY`.
const ADVANCED: &str = "advanced.";
/// The settings on which schism relies to reach a server.
const RESERVED: &[&str] = &[
    "listeners.tcp.default",
    "default_user",
    "default_pass",
    "default_vhost",
];

/// Checks the user's settings.
pub(crate) fn check(settings: &BTreeMap<String, String>) -> Result<(), String> {
    for (name, value) in settings {
        let why = match name.strip_prefix(ADVANCED) {
            _ if RESERVED.contains(&name.as_str()) => {
                "cannot be changed, because schism needs its own value to reach the server"
            }
            _ if value.is_empty() => "needs a value",
            Some(rest) if !rest.contains('.') => {
                "needs an Erlang application and a key, as in advanced.rabbit.KEY"
            }
            _ => continue,
        };
        return Err(format!("settings: {name} {why}"));
    }
    Ok(())
}

/// Returns `advanced.config`, in one line. Its values are Erlang terms.
pub(crate) fn advanced(settings: &BTreeMap<String, String>) -> String {
    let mut applications = BTreeMap::<&str, Vec<String>>::new();
    for (name, value) in settings {
        if let Some((application, key)) = name
            .strip_prefix(ADVANCED)
            .and_then(|rest| rest.split_once('.'))
        {
            applications
                .entry(application)
                .or_default()
                .push(format!("{{'{key}', {value}}}"));
        }
    }
    let all = applications
        .iter()
        .map(|(name, keys)| format!("{{'{name}', [{}]}}", keys.join(", ")));
    format!("[{}].", Vec::from_iter(all).join(", "))
}

/// Returns the name by which Erlang knows a node.
pub(crate) fn name(node: &Node) -> String {
    format!("rabbit@{}", node.address)
}

/// Returns `rabbitmq.conf`, which is the same on all nodes. The user's `settings` replace the lines of the same names.
pub(crate) fn text(
    nodes: &[Node],
    password: &Password,
    options: &Options,
    settings: &BTreeMap<String, String>,
) -> String {
    let mut text = format!(
        "listeners.tcp.default = {PORT}\ndefault_user = {USER}\ndefault_pass = {}\n\
         cluster_partition_handling = {}\n",
        password.reveal(),
        options.partition_handling.theirs()
    );
    if nodes.len() > 1 {
        text.push_str("cluster_formation.peer_discovery_backend = classic_config\n");
        for (at, node) in (1..).zip(nodes) {
            let name = name(node);
            text.push_str(&format!(
                "cluster_formation.classic_config.nodes.{at} = {name}\n"
            ));
        }
    }
    let kept = |line: &&str| {
        line.split_once(" = ")
            .is_none_or(|(name, _)| !settings.contains_key(name))
    };
    let own = text.lines().filter(kept).map(|line| format!("{line}\n"));
    let chosen = settings
        .iter()
        .filter(|(name, _)| !name.starts_with(ADVANCED));
    own.chain(chosen.map(|(name, value)| format!("{name} = {value}\n")))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PartitionHandling;

    #[test]
    fn only_nodes_of_a_cluster_look_for_each_other() {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let options = Options {
            partition_handling: PartitionHandling::Autoheal,
            ..Options::default()
        };
        let text = |nodes| {
            let nodes: Vec<Node> = (1..=nodes).map(node).collect();
            text(&nodes, &Password::new("sesame"), &options, &BTreeMap::new())
        };
        let alone = text(1);
        assert!(alone.contains("default_pass = sesame\ncluster_partition_handling = autoheal\n"));
        assert!(!alone.contains("cluster_formation"));
        assert!(text(3).ends_with("cluster_formation.classic_config.nodes.3 = rabbit@10.77.0.3\n"));
    }

    #[test]
    fn settings_replace_lines_or_go_to_the_advanced_file() {
        let settings = [
            ("cluster_partition_handling", "ignore"),
            ("advanced.ra.a", "1"),
            ("advanced.ra.b", "none"),
        ];
        let settings = settings
            .map(|(name, value)| (name.into(), value.into()))
            .into();
        let text = text(
            &[],
            &Password::new("sesame"),
            &Options::default(),
            &settings,
        );
        assert!(text.ends_with("sesame\ncluster_partition_handling = ignore\n"));
        assert_eq!(advanced(&settings), "[{'ra', [{'a', 1}, {'b', none}]}].");
        assert_eq!(check(&settings), Ok(()));
        for bad in ["default_pass", "advanced.ra"] {
            assert!(check(&[(bad.into(), "1".into())].into()).is_err(), "{bad}");
        }
    }
}
