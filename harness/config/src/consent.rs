//! Decides whether faults may strike what this run has not created. The user must have named them, or allowed the default ones.

use exit::Failure;
use nemesis::Arrangement;

use super::{Config, Layers, NodeSource, Schedule};

impl Config {
    /// Returns the user's word on faults in containers, in pods and on hosts whose servers already run.
    pub(super) fn allows_faults(&self) -> Option<bool> {
        let supervised = self.cluster.supervised.as_ref();
        let said = [
            supervised.and_then(|it| it.allow_faults),
            self.cluster.allow_faults,
        ];
        let applies = matches!(
            NodeSource::of(self),
            NodeSource::Containers | NodeSource::Supervised
        );
        said.into_iter().flatten().min().filter(|_| applies)
    }

    /// Returns whether schism has chosen the faults: they are the defaults, or the draw of a hunt. The schedule must be settled.
    pub(super) fn has_own_faults(&self, layers: &Layers) -> bool {
        let is_written = match &self.schedule {
            Schedule::Live(it) => matches!(
                it.arrangement,
                Arrangement::Script(_) | Arrangement::Sequence { .. }
            ),
            Schedule::Story(it) => it.steps().is_some(),
            Schedule::Crashes(_) | Schedule::Sweep(_) => false,
        };
        let are_named = layers.names_faults || is_written && layers.is_chosen("schedule");
        !are_named && !self.faults.0.is_empty()
    }

    /// Refuses faults that the user has neither named nor allowed. `theirs` says what they would strike that is not the run's own.
    pub fn may_strike(&self, theirs: &str) -> Result<(), Failure> {
        if !self.are_faults_unasked || self.allows_faults() == Some(true) {
            return Ok(());
        }
        Err(Failure::usage(format!(
            "{theirs}, and faults disturb everybody who uses them; nothing was changed. Name the faults, as in --faults partition or \
             --faults none, or let schism choose them with --set cluster.allow_faults=true"
        )))
    }

    /// Returns the configuration for a command that looks at the nodes, and strikes none.
    pub fn only_looking(&self) -> Self {
        Self {
            are_faults_unasked: false,
            ..self.clone()
        }
    }

    /// Applies [`may_strike`](Self::may_strike) if the configuration alone shows that the servers already run.
    pub fn may_strike_its_nodes(&self) -> Result<(), Failure> {
        let servers = match NodeSource::of(self) {
            NodeSource::Supervised => "the servers on these hosts",
            NodeSource::Containers if self.cluster.pods.is_some() => "these pods",
            NodeSource::Containers if self.cluster.compose.is_empty() => "these containers",
            _ => return Ok(()),
        };
        self.may_strike(&format!("schism has not started {servers}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Origin;

    /// Returns the faults that may strike. A run in a process of its own must come to the same.
    fn faults(file: &str, change: impl Fn(&mut Layers)) -> Option<String> {
        let mut layers = Layers::defaults();
        for text in ["target: etcd", file] {
            let tree = serde_yaml::from_str(text).unwrap();
            layers.add(tree, &Origin::File("schism.yaml".into()));
        }
        change(&mut layers);
        let [own, child] = [&layers, &Layers::recorded(&layers.record())].map(|it| {
            let config = Config::of(it).ok()?;
            config.may_strike_its_nodes().ok()?;
            Some(config.faults.name())
        });
        assert_eq!(own, child, "{file}");
        own
    }

    #[test]
    fn running_servers_get_only_faults_that_are_named_or_allowed() {
        const USUAL: &str = "partition+kill+pause";
        let script = "schedule: { script: [{ at: 1s, inject: kill, for: 1s }] }";
        for nodes in [
            "docker: [a, b]",
            "podman: [a, b]",
            "pods: shop/app=db",
            "nodes: [a, b], supervised: { unit: db }",
        ] {
            for (allowance, more, struck) in [
                ("", "", None),
                ("", "schedule: one-at-a-time", None),
                ("", "schedule: story", None),
                ("", "faults: none", Some("none")),
                ("", "faults: [partition, kill, pause]", Some(USUAL)),
                ("", script, Some("kill")),
                ("allow_faults: true", "", Some(USUAL)),
                ("allow_faults: false", "", Some("none")),
                ("allow_faults: false", "faults: kill", None),
                ("allow_faults: false", script, None),
            ] {
                let file = format!("cluster: {{ {nodes}, {allowance} }}\n{more}");
                assert_eq!(faults(&file, |_| ()).as_deref(), struck, "{file}");
            }
        }
        let supervised = "cluster: { nodes: [a, b], supervised: { unit: db, allow_faults: true } }";
        for file in [
            supervised,
            "cluster: { lab: 3 }",
            "cluster: { nodes: [a, b] }",
        ] {
            assert_eq!(faults(file, |_| ()).as_deref(), Some(USUAL));
        }
    }

    #[test]
    fn a_draw_an_option_and_the_allowance_of_other_nodes_are_no_consent() {
        let file = "cluster: { docker: [a, b] }";
        let drawn = |it: &mut Layers| it.set("faults", "kill".into(), Origin::HUNT).unwrap();
        assert_eq!(faults(file, drawn), None);
        assert_eq!(faults(file, |it| it.cut_clients().unwrap()), None);
        let named = format!("{file}\nfaults: partition");
        assert!(faults(&named, |it| it.cut_clients().unwrap()).is_some());
        let pods = |it: &mut Layers| {
            let flag = Origin::Flag("--pods");
            it.set("cluster.pods", "shop/app=db".into(), flag).unwrap();
        };
        assert_eq!(
            faults("cluster: { docker: [a], allow_faults: true }", pods),
            None
        );
    }
}
