//! Adjusts the default settings of a run to suit the chosen target or workload.

use serde_yaml::{Mapping, Value};

use super::{CRASHES, Layers, STORY, SWEEP, target::target_of};

/// The default faults for Kubernetes pods. Most pods cannot be paused.
const FOR_PODS: &str = "partition,kill";
/// The defaults for crash states. Each call adds states, so there are few calls.
pub(crate) const FOR_CRASHES: [(&str, &str); 3] = [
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
        let all = [
            (CRASHES, &FOR_CRASHES),
            (STORY, &FOR_STORIES),
            (SWEEP, &FOR_SWEEPS),
        ];
        let own = all
            .into_iter()
            .find(|(word, _)| schedule == word || schedule.get(word).is_some());
        for &(path, value) in of_target.iter().chain(own.into_iter().flat_map(|it| it.1)) {
            self.replace_default(path, value);
        }
    }
}

/// Turns on subtractions in the counter workload if the user chose the workload by the name `pn-counter`. That is Maelstrom's name
/// for a counter with subtractions.
pub(super) fn with_subtractions(tree: &mut Value) {
    let Value::Mapping(whole) = tree else { return };
    if whole.get("workload").and_then(Value::as_str) != Some("pn-counter") {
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
    use crate::config::Origin;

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
