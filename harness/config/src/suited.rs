//! Adjusts the default settings of a run to suit the chosen target or workload.

use nemesis::Kind;
use serde_yaml::{Mapping, Value};

use super::{CONCURRENCY, CRASHES, Config, LabChoice, Layers, STORY, SWEEP, target::target_of};

/// The default faults for Kubernetes pods. Most pods can be neither paused nor killed.
const FOR_PODS: &str = "partition,terminate";
/// The defaults for crash states. Each call adds states, so there are few calls.
pub const FOR_CRASHES: [(&str, &str); 3] = [
    ("faults", "kill,lose-unsynced"),
    ("run.rate", "50/s"),
    ("run.concurrency", "2n"),
];
/// The defaults for a story. It makes its own reads, and one call at a time.
const FOR_STORIES: [(&str, &str); 3] = [
    ("faults", "terminate,kill"),
    ("run.concurrency", "1n"),
    ("run.op_timeout", "2s"),
];
/// The defaults for a story in episodes. Many of its calls hang, and must leave clients for the next ones.
pub const FOR_EPISODES: [(&str, &str); 3] = [
    ("faults", "partition,kill,pause"),
    ("run.concurrency", "24n"),
    ("run.op_timeout", "2s"),
];

/// The defaults for a sweep, whose time is that of one turn.
const FOR_SWEEPS: [(&str, &str); 3] = [
    ("faults", "none"),
    ("run.time", "4s"),
    ("run.rate", "unlimited"),
];

impl Layers {
    /// Replaces defaults that do not suit the target or its nodes. Keeps all values that were set explicitly.
    pub(super) fn suit_target(&mut self) {
        let cluster = self.tree.get("cluster");
        let pods = cluster.is_some_and(|cluster| cluster.get("pods").is_some());
        if pods {
            self.replace_default("faults", FOR_PODS);
        }
        let of_target = target_of(&self.tree)
            .map(|target| target.run_defaults())
            .unwrap_or_default();
        let schedule = &self.tree["schedule"];
        let has_episodes = serde_yaml::from_value(schedule.clone())
            .is_ok_and(|it: super::Schedule| it.has_episodes());
        let all = [
            (CRASHES, &FOR_CRASHES),
            (
                STORY,
                if has_episodes {
                    &FOR_EPISODES
                } else {
                    &FOR_STORIES
                },
            ),
            (SWEEP, &FOR_SWEEPS),
        ];
        let own = all
            .into_iter()
            .find(|(word, _)| schedule == word || schedule.get(word).is_some());
        for &(path, value) in of_target.iter().chain(own.into_iter().flat_map(|it| it.1)) {
            self.replace_default(path, value);
        }
        if let Some(limited) = self.limited_clients(&self.tree["run"]["concurrency"]) {
            self.replace_default(CONCURRENCY, &limited);
        }
        if let Ok(config) = self.config()
            && has_one_node(&config)
            && config.forbids_faults().is_none()
        {
            let kinds = config.faults.0.iter().map(|it| it.fault.kind());
            let others =
                Vec::from_iter(kinds.filter(|it| *it != Kind::Partition).map(Kind::word)).join(",");
            self.replace_default("faults", if others.is_empty() { "none" } else { &others });
        }
    }
}

/// Returns whether a configuration names a single node, which has no links to other nodes.
fn has_one_node(config: &Config) -> bool {
    let cluster = &config.cluster;
    let named = cluster.nodes.len() + cluster.docker.len() + cluster.podman.len();
    named == 1 || cluster.lab == Some(LabChoice::Nodes(1)) || config.target.nodes == 1
}

/// Turns on subtractions in the counter workload if the user chose the workload by the name `pn-counter`. That is Maelstrom's name
/// for a counter with subtractions.
pub(super) fn with_subtractions(tree: &mut Value) {
    let Value::Mapping(whole) = tree else { return };
    let named = whole.get("workload").and_then(Value::as_str);
    if super::keyed::words_in(named.unwrap_or_default()).all(|it| it != "pn-counter") {
        return;
    }
    let mut within = whole;
    for name in ["workloads", "counter"] {
        let next = within
            .entry(name.into())
            .or_insert_with(|| Value::Mapping(Mapping::new()));
        let Value::Mapping(next) = next else { return };
        within = next;
    }
    within.entry("subtract".into()).or_insert(Value::Bool(true));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Origin;

    #[test]
    fn a_single_node_gets_no_partition_unless_the_user_asks() {
        for (file, faults) in [
            ("cluster: { lab: 1 }", "kill+pause"),
            ("cluster: { nodes: [db1] }", "kill+pause"),
            ("target: { nodes: 1 }", "kill+pause"),
            ("target: { adapter: program, nodes: 1 }", "none"),
            ("cluster: { lab: 2 }", "partition+kill+pause"),
            (
                "{ cluster: { lab: 1 }, schedule: crashes }",
                "kill+lose-unsynced",
            ),
            (
                "{ cluster: { lab: 1 }, faults: [partition, kill, pause] }",
                "partition+kill+pause",
            ),
        ] {
            let mut layers = Layers::defaults();
            layers.add(
                serde_yaml::from_str(file).unwrap(),
                &Origin::File("schism.yaml".into()),
            );
            layers.suit_target();
            assert_eq!(layers.config().unwrap().faults.name(), faults, "{file}");
        }
    }

    #[test]
    fn a_value_of_the_user_stays_even_if_it_equals_the_general_default() {
        let mut layers = Layers::defaults();
        let file = serde_yaml::from_str("{ target: program, run: { time: 60s } }").unwrap();
        layers.add(file, &Origin::File("schism.yaml".into()));
        layers.suit_target();
        assert_eq!(layers.tree["run"]["time"], "60s");
        assert_eq!(layers.tree["run"]["rate"], "100/s");
    }
}
