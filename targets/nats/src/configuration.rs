//! Creates the configuration file of a NATS server.

use std::collections::BTreeMap;

use control::{Node, Password};
use workloads::{Consumers, Logs, Queues, Registers, Sets, UniqueIds, Workload as _};

use crate::{Options, PORT, streams, system::HOME};

/// The port at which servers talk to each other.
const ROUTES: u16 = 6222;
/// The user name for clients and servers.
pub(crate) const USER: &str = "schism";
/// The user of the system account, who can ask a server about its own state.
pub(crate) const MONITOR: &str = "monitor";

/// The user's settings, by their names with dots: `jetstream.max_file`.
type Settings = BTreeMap<String, String>;

/// Other names that NATS has for settings which schism sets, each with the name that schism uses.
const ALIASES: &[(&str, &str)] = &[
    ("jetstream.max_memory_store", "jetstream.max_mem"),
    ("jetstream.max_mem_store", "jetstream.max_mem"),
    ("jetstream.max_file_store", "jetstream.max_file"),
    ("jetstream.sync", "jetstream.sync_interval"),
];

fn usual_name(name: &str) -> &str {
    let alias = ALIASES.iter().find(|(alias, _)| *alias == name);
    alias.map_or(name, |(_, usual)| usual)
}

/// Checks the names of the settings of streams. The server checks all others.
pub(crate) fn check(settings: &Settings) -> Result<(), String> {
    let workloads = [
        Consumers::NAME,
        Logs::NAME,
        Queues::NAME,
        Registers::NAME,
        Sets::NAME,
        UniqueIds::NAME,
    ];
    let known = |name: &str| {
        name.split_once('.')
            .is_some_and(|(workload, _)| workloads.contains(&workload))
    };
    let mut of_streams = settings
        .keys()
        .filter_map(|name| name.strip_prefix(streams::SETTING));
    match of_streams.find(|name| !known(name)) {
        None => Ok(()),
        Some(name) => Err(format!(
            "settings: write stream.{name} as stream.WORKLOAD.FIELD, where WORKLOAD is one of {}",
            workloads.join(", ")
        )),
    }
}

/// Returns the value of `sync_interval` among the settings.
pub(crate) fn sync_interval(settings: &Settings) -> Option<&str> {
    let found = settings
        .iter()
        .find(|(name, _)| usual_name(name) == "jetstream.sync_interval");
    found.map(|(_, value)| value.trim_matches('"'))
}

/// Returns the configuration of the server on a node.
pub(crate) fn text(
    node: &Node,
    all: &[Node],
    options: &Options,
    settings: &Settings,
    password: &Password,
) -> String {
    let password = password.reveal();
    let login = |user| format!("{{ user: {user}, password: \"{password}\" }}");
    let interval = match &options.sync_interval[..] {
        "" => "always",
        interval => interval,
    };
    let mut own = BTreeMap::from([
        ("server_name", format!("\"{}\"", node.name)),
        ("listen", format!("0.0.0.0:{PORT}")),
        ("system_account", "SYS".to_owned()),
        ("accounts.schism.jetstream", "enabled".to_owned()),
        ("accounts.schism.users", format!("[{}]", login(USER))),
        ("accounts.SYS.users", format!("[{}]", login(MONITOR))),
        ("jetstream.store_dir", format!("{HOME}/data")),
        ("jetstream.max_mem", "256MB".to_owned()),
        ("jetstream.max_file", "8GB".to_owned()),
        ("jetstream.sync_interval", interval.to_owned()),
    ]);
    if all.len() > 1 {
        let others = all.iter().filter(|other| *other != node);
        let route = |other: &Node| {
            format!(
                "\"nats-route://{USER}:{password}@{}:{ROUTES}\"",
                other.address
            )
        };
        own.extend([
            ("cluster.name", "schism".to_owned()),
            ("cluster.listen", format!("0.0.0.0:{ROUTES}")),
            ("cluster.authorization", login(USER)),
            (
                "cluster.routes",
                format!("[{}]", Vec::from_iter(others.map(route)).join(", ")),
            ),
        ]);
    }
    for (name, value) in settings
        .iter()
        .filter(|(name, _)| !name.starts_with(streams::SETTING))
    {
        let within = |inner: &str, outer: &str| inner.starts_with(&format!("{outer}."));
        own.retain(|other, _| !within(name, other) && !within(other, name));
        own.insert(usual_name(name), value.clone());
    }
    block(
        own.iter()
            .map(|(name, value)| (*name, value.as_str()))
            .collect(),
        "",
    )
}

/// Writes settings, one in each line. The part of a name before a dot becomes a block.
fn block(settings: Vec<(&str, &str)>, indent: &str) -> String {
    let mut text = String::new();
    let mut blocks: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for (name, value) in settings {
        match name.split_once('.') {
            Some((outer, inner)) => blocks.entry(outer).or_default().push((inner, value)),
            None => text += &format!("{indent}{name}: {}\n", literal(value)),
        }
    }
    for (name, inner) in blocks {
        text += &format!(
            "{indent}{name} {{\n{}{indent}}}\n",
            block(inner, &format!("{indent}  "))
        );
    }
    text
}

/// Puts a value in quotes, unless it is a number, a size, a Boolean, a list or a block. Without quotes, `2m` is two million.
fn literal(value: &str) -> String {
    let number = value.trim_end_matches(char::is_alphabetic);
    let unit = &value[number.len()..];
    let size = number.parse::<f64>().is_ok()
        && (unit.ends_with('b') || !unit.starts_with(char::is_lowercase));
    match size || value.parse::<bool>().is_ok() || value.starts_with(['"', '[', '{']) {
        true => value.to_owned(),
        false => serde_json::Value::from(value).to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(nodes: u8, interval: &str) -> String {
        with(nodes, interval, &[])
    }

    fn with(nodes: u8, interval: &str, settings: &[(&str, &str)]) -> String {
        let settings = settings
            .iter()
            .map(|&(name, value)| (name.into(), value.into()))
            .collect();
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let all: Vec<Node> = (1..=nodes).map(node).collect();
        let options = Options {
            sync_interval: interval.to_owned(),
            ..Options::default()
        };
        text(&all[0], &all, &options, &settings, &Password::new("sesame"))
    }

    #[test]
    fn settings_join_their_blocks_and_override_ours() {
        let settings = [
            ("jetstream.max_file_store", "1GB"),
            ("jetstream.limits.duplicate_window", "2m"),
            ("stream.queue.max_bytes", "9"),
        ];
        let text = with(1, "", &settings);
        assert!(text.contains("jetstream {\n  max_file: 1GB\n"), "{text}");
        assert!(
            text.contains("  limits {\n    duplicate_window: \"2m\"\n  }\n}"),
            "{text}"
        );
        assert!(
            !text.contains("8GB") && !text.contains("max_bytes"),
            "{text}"
        );
    }

    #[test]
    fn servers_know_all_others_and_a_server_alone_has_no_cluster() {
        let three = said(3, "");
        let others = "routes: [\"nats-route://schism:sesame@10.77.0.2:6222\", \"nats-route://schism:sesame@10.77.0.3:6222\"]";
        assert!(three.contains(others), "{three}");
        assert!(!said(1, "").contains("cluster"));
    }

    #[test]
    fn the_sync_interval_defaults_to_always() {
        assert!(said(1, "").contains("\n  sync_interval: \"always\"\n"));
        assert!(said(1, "2m").contains("\n  sync_interval: \"2m\"\n"));
    }
}
