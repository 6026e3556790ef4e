//! Draws which links and ports the faults of the network take in a cluster.

use nemesis::Kind;
use serde_json::{Map, Value, json};

use super::Swarm;
use crate::sampler::Sampler;

impl Swarm {
    /// Returns the options `ports`, `clients` and `how` for a kind of fault on so many nodes. Most bugs need whole links between nodes, so
    /// these come most often, and always if the cluster `is_plain`.
    pub(super) fn links(
        &self,
        sampler: &mut Sampler,
        kind: Kind,
        nodes: usize,
        is_plain: bool,
    ) -> Map<String, Value> {
        let is_cut = kind == Kind::Partition;
        if !is_cut && kind != Kind::Packets || !self.survey.has_ports || is_plain && nodes > 1 {
            return Map::new();
        }
        let mut choices = vec![(json!({ "clients": "only" }), 1.0)];
        // Without the switch of a lab, episodes need the fault for their shapes.
        choices.retain(|_| nodes == 1 || !is_cut || self.config.nodes.has_own_lab());
        if nodes > 1 {
            choices.extend([
                (json!({}), if is_cut { 6.0 } else { 2.0 }),
                (json!({ "ports": "one" }), 1.0),
                (json!({ "clients": true }), 1.0),
            ]);
        }
        let Some(Value::Object(mut options)) =
            sampler.weighted(&format!("links of {kind}"), &choices)
        else {
            return Map::new();
        };
        if is_cut && !options.is_empty() {
            options.extend(
                sampler
                    .one("cut", &["drop", "reject"])
                    .map(|how| ("how".to_owned(), how.into())),
            );
        }
        options
    }
}
