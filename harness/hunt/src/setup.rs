//! The setups in which a target keeps its promises. Each target declares them itself (`kit::Product::SAFE`).

use std::collections::{BTreeMap, BTreeSet};

use documented::{Documented, DocumentedFields};
use exit::Failure;
use kit::Version;
use nemesis::Kind;
use registry::RegisteredTarget;
use serde::Deserialize;
use serde_yaml::Value;

/// The faults that a setup gets unless it says otherwise. Of the other kinds, `corrupt` and `clock` break what most systems assume.
const USUAL: [Kind; 13] = [
    Kind::Kill,
    Kind::LoseUnsynced,
    Kind::Partition,
    Kind::Pause,
    Kind::Disk,
    Kind::Maintenance,
    Kind::Upgrade,
    Kind::Membership,
    Kind::MoveLeader,
    Kind::Terminate,
    Kind::Packets,
    Kind::CrashLoop,
    Kind::RollingRestart,
];
/// The faults that may disturb a whole machine, and so come only in the hunt's own labs. A system that withstands the others of a pair
/// should withstand the first. `power` also takes what the simulated disk has not synced.
pub(super) const RARE: [(Kind, &[Kind]); 8] = [
    (Kind::Power, &[Kind::Kill, Kind::LoseUnsynced]),
    (Kind::Wan, &[Kind::Packets]),
    (Kind::Descriptors, &[Kind::Disk]),
    (Kind::ReadOnly, &[Kind::Disk]),
    (Kind::Fill, &[Kind::Disk]),
    (Kind::Freeze, &[Kind::Pause]),
    (Kind::Cpu, &[Kind::Pause]),
    (Kind::Memory, &[Kind::Pause]),
];

/// An entry of `safe`: options, workloads and faults that are safe together.
#[derive(Debug, Clone, Default, Deserialize, Documented, DocumentedFields)]
#[serde(default, deny_unknown_fields)]
pub struct Setup {
    /// The numbers of nodes. Default: the number that the user gave.
    pub nodes: Vec<u8>,
    /// A list of values for each option. A hunt draws one of each.
    pub(super) options: BTreeMap<String, Vec<Value>>,
    /// The workloads. Default: all that are served.
    pub(super) workloads: Vec<String>,
    /// How often the setup is drawn, compared with the others. Default: 1.
    pub(super) weight: Option<f64>,
    /// When the system promises to go on: with a connected `majority`, under `partial` cuts, and with `strands`, which are silent
    /// connections. The default is `[strands]` if the adapter has `recovers_within`.
    pub(super) progress: Option<Vec<Progress>>,
    /// `false` if the system does not promise to survive a kill of all nodes. A hunt then ends no cluster with an audit.
    #[serde(default = "yes")]
    audit: bool,
    /// Whether one node at a time may lose power in rounds, although `without` names `lose-unsynced`.
    pub(super) one_power_loss: bool,
    /// `false` if no other node ever takes over from a leader, or if there is none. `hunt --replication` then needs no change of
    /// leader.
    pub(super) failover: Option<bool>,
    /// The only kinds of fault.
    only: Vec<Kind>,
    /// Kinds of fault besides the usual ones.
    with: Vec<Kind>,
    /// Kinds of fault that the setup does not withstand, by design.
    without: Vec<Kind>,
    /// The first version that withstands a kind of fault, or serves a workload, by its name.
    since: BTreeMap<String, String>,
}

fn yes() -> bool {
    true
}

/// A promise of progress. See [`nemesis::story::Walk`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Progress {
    Majority,
    Partial,
    Strands,
}

impl Setup {
    /// Returns the setups of a target. One that declares none has a single setup, which changes nothing.
    pub(super) fn of(target: &RegisteredTarget) -> Result<Vec<Self>, Failure> {
        match target.safe() {
            "" => Ok(vec![Self::default()]),
            text => Self::read(text)
                .map_err(|e| Failure::usage(format!("the safe setups of {}: {e}", target.name))),
        }
    }

    fn read(text: &str) -> Result<Vec<Self>, String> {
        let all: Vec<Self> = files::from_yaml(text).map_err(|e| e.to_string())?;
        let is_fault = |name: &str| Kind::ALL.iter().any(|kind| kind.word() == name);
        let mut names = all.iter().flat_map(|setup| setup.since.keys());
        let is_workload = |name: &str| analysis::named(name).is_ok_and(|it| it.name == name);
        match names.find(|name| !is_fault(name) && !is_workload(name)) {
            Some(name) => Err(format!("since: `{name}` is neither a fault nor a workload")),
            None => Ok(all),
        }
    }

    /// Returns whether the server is new enough for a fault or a workload. `version` is that of the server, if it is known.
    pub(super) fn is_ready_for(&self, name: &str, version: Option<&str>) -> bool {
        let numbers =
            |text: &str| Version::new(text.split("(image ").next().unwrap_or_default()).numbers();
        let since = self.since.get(name);
        since.is_none_or(|first| version.is_some_and(|it| numbers(it) >= numbers(first)))
    }

    /// Returns whether a cluster that withstands these faults may end with an audit, which also moves the leader if it `can_move`.
    pub(super) fn survives_audit(&self, kinds: &[Kind], can_move: bool) -> bool {
        self.audit
            && kinds.contains(&Kind::Kill)
            && (!can_move || kinds.contains(&Kind::MoveLeader))
    }

    /// Returns the kinds of fault, the rare ones only `in_lab`. `version` is that of the server, if it is known.
    pub(super) fn faults(&self, version: Option<&str>, in_lab: bool) -> Vec<Kind> {
        let is_safe = |kind: &Kind| {
            (self.only.is_empty() || self.only.contains(kind))
                && !self.without.contains(kind)
                && self.is_ready_for(kind.word(), version)
        };
        let rare = RARE
            .iter()
            .filter(|it| in_lab && it.1.iter().all(is_safe))
            .map(|it| &it.0);
        let all = USUAL.iter().chain(&self.with).chain(&self.only).chain(rare);
        Vec::from_iter(BTreeSet::from_iter(all.copied().filter(is_safe)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_declared_setup_that_withstands_its_faults_is_audited() {
        let is_audited = |setup: &Setup| setup.survives_audit(&setup.faults(None, true), true);
        let all = "[{ nodes: [3] }, { audit: false }, { without: [kill] }, { only: [kill] }]";
        let all = Vec::from_iter(Setup::read(all).unwrap().iter().map(is_audited));
        assert_eq!(all, [true, false, false, false]);
        assert!(!is_audited(&Setup::default()));
    }

    #[test]
    fn a_rare_fault_comes_only_in_a_lab_and_only_with_its_like() {
        let has = |text, in_lab| {
            files::from_yaml::<Setup>(text)
                .unwrap()
                .faults(None, in_lab)
                .contains(&Kind::Power)
        };
        assert!(has("{}", true) && has("with: [power]", false));
        assert!(
            !has("{}", false)
                && !has("without: [kill]", true)
                && !has("without: [lose-unsynced]", true)
                && !has("since: { lose-unsynced: '2.10' }", true)
                && !has("only: [kill]", true)
                && !has("without: [power]", true)
        );
    }

    #[test]
    fn a_fault_waits_until_the_version_is_known_to_withstand_it() {
        let setup: Setup = files::from_yaml("since: { kill: '2.10' }").unwrap();
        let kills = |version| setup.faults(version, false).contains(&Kind::Kill);
        let versions = [None, Some("2.9.10"), Some("server v2.10.0")];
        assert_eq!(versions.map(kills), [false, false, true]);
        assert!(Setup::read("- since: { queue: '4.2' }").is_ok());
        assert!(Setup::read("- since: { kil: '4.2' }").is_err());
    }
}
