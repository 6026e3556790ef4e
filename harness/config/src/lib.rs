//! The configuration of a run, with all values resolved.
//!
//! The values come from four sources: the built-in defaults, the configuration file, `SCHISM_…` environment variables, and the
//! flags. Later sources override earlier ones, value by value. Each source becomes a YAML tree: for example,
//! `SCHISM_RUN__TIME=5m` becomes `run: { time: 5m }`. Each tree is checked on its own, so that an error names its source. For a
//! file, the error also has a line and a column. The source of each value is kept as its [`Origin`].

mod at;
mod attach;
mod cases;
mod changed;
mod checker_key;
mod clients;
mod complaint;
mod consent;
pub mod data_directories;
mod fault_options;
mod keyed;
mod layers;
mod listed;
mod located;
mod names;
mod node_source;
pub mod nodes;
mod oracles;
mod overlays;
mod paths;
pub mod roles;
mod schedule;
mod secrets;
pub mod size;
mod sources;
mod suited;
mod supervised;
mod target;
mod target_keys;
mod together;
mod url;
mod values;

use std::{collections::BTreeMap, net::IpAddr, path::PathBuf, time::Duration};

use args::RunArgs;
use documented::{Documented, DocumentedFields};
use exit::Failure;
use files::duration::Time;
use nemesis::Faults;
use serde::{Deserialize, Serialize};
use serde_yaml::Mapping;

pub use self::{
    at::At,
    cases::Seeds,
    clients::CONCURRENCY,
    keyed::WorkloadName,
    layers::{DEFAULTS, Layers, Origin},
    node_source::{NodeCapabilities, NodeSource},
    overlays::RecordedLayers,
    paths::read_adapter,
    schedule::{CRASHES, Crashes, STORY, SWEEP, Schedule, Sweep, can_be_read},
    sources::{EntryOf, Sources},
    suited::{FOR_CRASHES, FOR_EPISODES},
    supervised::SupervisedConfig,
    values::{Rate, Secret, SeedChoice},
};
pub(crate) use self::{
    cases::CaseConfig,
    clients::Clients,
    complaint::explain,
    keyed::{Expect, Workloads},
};
use crate::nodes::{NodeSpec, PodsSpec};

/// The configuration of a run.
#[derive(Debug, Clone, Default, Deserialize, Documented, DocumentedFields)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// The version of this format.
    pub(crate) version: u32,
    /// The system under test. A name alone is enough, as in `target: etcd`.
    pub target: TargetConfig,
    /// The nodes on which the target runs.
    pub cluster: ClusterConfig,
    /// What runs can do with the nodes.
    #[serde(skip)]
    pub nodes: NodeCapabilities,
    /// A variable that a value refers to, but that is not set. The configuration can then be shown, but not run.
    #[serde(skip)]
    pub unset: Option<String>,
    /// The source of each value that is not a default.
    #[serde(skip)]
    pub origins: BTreeMap<String, Origin>,
    /// The file that has the cases and the profiles.
    #[serde(skip)]
    pub(crate) file: Option<PathBuf>,
    /// The workload, or the first of several.
    pub workload: WorkloadName,
    /// The workloads that run beside it.
    #[serde(skip)]
    pub beside: Vec<&'static str>,
    /// The settings of each workload.
    pub workloads: Workloads,
    /// The faults to inject.
    pub faults: Faults,
    /// True if the user has not named them.
    #[serde(skip)]
    pub(crate) are_faults_unasked: bool,
    /// The schedule that decides when each fault is injected.
    pub schedule: Schedule,
    /// The duration, the speed and the seed.
    pub run: RunConfig,
    /// The expected consistency levels.
    pub expect: Expect,
    /// The cases, which are variants of this configuration. If any are listed, they run instead of the configuration itself.
    pub cases: Vec<CaseConfig>,
    /// Named sets of faults, for use in cases: `{ rough: [partition, kill] }`.
    pub(crate) fault_sets: BTreeMap<String, Faults>,
    /// Named sets of overrides for these keys, for `--profile`: `{ quick: { run: { time: 15s } } }`.
    pub(crate) profiles: BTreeMap<String, Config>,
    /// How many times to run each case, each time with a different seed.
    #[serde(default = "once")]
    pub repeat: u32,
    /// Time limit for all cases together, such as 5h; cases that would not fit are skipped and listed.
    pub budget: Option<Time>,
    /// How many times to retry a case after an error that the target did not cause.
    pub retry_errors: u32,
    /// The number of cases to run at the same time.
    #[serde(default = "once")]
    pub jobs: u32,
}

/// The greatest number of runs in a campaign, and of those that run at the same time.
const MOST_RUNS: u32 = 100_000;
const MOST_JOBS: u32 = 1_000;

/// Returns 1, the default of `repeat` and `jobs`.
fn once() -> u32 {
    1
}

/// The system under test. Setting an option that the target lacks is an error. The error says where the option was set.
#[derive(Debug, Clone, Default)]
pub struct TargetConfig {
    /// The name of the target, or the file of an adapter.
    pub adapter: String,
    /// The number of nodes of a target that runs on this machine.
    pub nodes: u8,
    /// The addresses of nodes that are already running.
    pub at: Vec<At>,
    /// The addresses as the user wrote them, until the target is known.
    urls: url::Urls,
    /// How clients log in to nodes that are already running.
    pub login: LoginConfig,
    /// The other options of the target, with its defaults.
    pub options: Mapping,
}

impl Config {
    /// Returns the reason why no faults may be injected, if there is one.
    pub fn forbids_faults(&self) -> Option<&'static str> {
        match self.allows_faults() {
            Some(allows) => (!allows).then_some("no faults are allowed on these servers, because allow_faults is false"),
            None => self.nodes.takes_only_calls.then_some(
                "schism cannot inject faults into nodes that it did not start, unless cluster.nodes and cluster.supervised describe \
                 their hosts. Create five nodes on this machine with --lab 5 (as root), specify your own with --node HOST (an \
                 adapter then needs a `launch` section), or use --faults none",
            ),
        }
    }
}

/// How clients log in to servers that are already running.
#[derive(Debug, Clone, Default, Serialize, Deserialize, Documented, DocumentedFields)]
#[serde(default, deny_unknown_fields)]
pub struct LoginConfig {
    /// User to log in as, for servers that are already running.
    pub user: Option<String>,
    /// The user's password, as `${env:NAME}` or `${file:PATH}`, never in plain text.
    pub password: Option<Secret>,
    /// The password that a Compose file gives its servers.
    #[serde(skip)]
    pub found: Option<control::Password>,
    /// `on`, `off`, or `unverified` (encrypted without checking the certificate); default: off for servers on this machine, else on.
    pub tls: Option<TlsChoice>,
    /// File of trusted certificate authorities, instead of the system's.
    pub ca: Option<PathBuf>,
    /// PEM file of the certificate that clients show.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cert: Option<PathBuf>,
    /// PEM file of that certificate's private key; default: the file of the certificate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<PathBuf>,
}

impl LoginConfig {
    /// Returns true if a certificate is named, which turns TLS on by default.
    pub fn has_certificates(&self) -> bool {
        self.ca.is_some() || self.cert.is_some()
    }
}

/// Whether connections are encrypted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TlsChoice {
    /// Connections are not encrypted.
    Off,
    /// Connections are encrypted, and the server's certificate is checked.
    On,
    /// Connections are encrypted, but the server's certificate is not checked.
    Unverified,
}

/// The nodes on which the target runs.
#[derive(Debug, Clone, Default, Deserialize, Documented, DocumentedFields)]
#[serde(default, deny_unknown_fields)]
pub struct ClusterConfig {
    /// Number of nodes of a local cluster for this run, or the name of an existing lab.
    pub lab: Option<LabChoice>,
    /// List of hosts, each as `[NAME=][USER@]HOST[:PORT]`, or as a map that may also have its own `key`, `passphrase`, `password` and `sudo_password`.
    #[serde(deserialize_with = "listed::listed")]
    pub nodes: Vec<NodeSpec>,
    /// List of the names of the Docker containers to use as nodes.
    #[serde(deserialize_with = "listed::listed")]
    pub docker: Vec<String>,
    /// The same for Podman.
    #[serde(deserialize_with = "listed::listed")]
    pub podman: Vec<String>,
    /// Compose file, or list of files to merge, whose containers are the nodes; they are started for the run unless they are already
    /// running. Beside `cluster.lab`, their images run in the lab instead.
    #[serde(deserialize_with = "listed::paths")]
    pub compose: Vec<PathBuf>,
    /// In a lab, the services of that file that clients call, each as NAME or NAME:PORT; by default, schism chooses them.
    #[serde(deserialize_with = "listed::listed")]
    pub members: Vec<String>,
    /// Further services of it that faults hit, besides those that schism finds.
    #[serde(deserialize_with = "listed::listed")]
    pub companions: Vec<String>,
    /// Map from a role, a group or a node to its places: hosts of `cluster.nodes`, containers, or services of the Compose file.
    pub roles: BTreeMap<String, listed::Listed<String>>,
    /// Host of the containers and of their Compose file, as `[USER@]HOST[:PORT]`; schism logs in over SSH.
    pub engine_host: Option<NodeSpec>,
    /// Kubernetes pods to use as nodes, as NAMESPACE/SELECTOR.
    pub pods: Option<PodsSpec>,
    /// Image of the helper container that schism adds to each pod if a fault needs it; must contain nft, bash and the usual shell
    /// tools.
    pub debug_image: Option<String>,
    /// The supervisor that runs the system on the hosts, if schism does not start it.
    pub supervised: Option<SupervisedConfig>,
    /// `true` to let schism choose the faults for containers, pods and hosts that already run; otherwise, name them. `false` forbids
    /// all faults there.
    pub(crate) allow_faults: Option<bool>,
    /// How to log in to the hosts.
    pub ssh: SshConfig,
    /// How long a node waits for a heartbeat from schism before it undoes its faults by itself.
    pub lease: Time,
    /// How long a host may take to boot after the fault power; default: 2m.
    pub boot: Option<Time>,
    /// Further addresses of nodes, which faults of the network then cover too: `{ n1: [10.1.0.1] }`. A host behind a forwarded port is called there.
    pub addresses: BTreeMap<String, Vec<IpAddr>>,
    /// True if this is a further lab of a run, which only one thread uses.
    #[serde(skip)]
    pub is_further: bool,
}

impl ClusterConfig {
    /// Returns true if the nodes are containers.
    pub fn has_containers(&self) -> bool {
        let named = !self.docker.is_empty() || !self.podman.is_empty();
        named || !self.compose.is_empty() && self.lab.is_none() || self.pods.is_some()
    }

    /// Returns which of the keys that select the nodes (`lab`, `nodes`, `docker` …) are set.
    fn said(&self) -> Vec<&'static str> {
        let said = [
            ("lab", self.lab.is_some()),
            ("nodes", !self.nodes.is_empty()),
            ("docker", !self.docker.is_empty()),
            ("podman", !self.podman.is_empty()),
            ("compose", !self.compose.is_empty() && self.lab.is_none()),
            ("pods", self.pods.is_some()),
        ];
        let said = said.into_iter().filter(|(_, said)| *said);
        said.map(|(key, _)| key).collect()
    }
}

/// A lab, new or existing.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(
    untagged,
    expecting = "expected the number of nodes of a new lab, or the name of an existing one"
)]
pub enum LabChoice {
    /// A lab with this many nodes, created for the run and removed after it.
    Nodes(u8),
    /// A lab created by `schism lab up`.
    Name(String),
}

/// How to log in over SSH.
#[derive(Debug, Clone, Default, Serialize, Deserialize, Documented, DocumentedFields)]
#[serde(default, deny_unknown_fields)]
pub struct SshConfig {
    /// User to log in as.
    pub user: Option<String>,
    /// Private key for logging in.
    pub key: Option<PathBuf>,
    /// The key's passphrase, as `${env:NAME}` or `${file:PATH}`, never in plain text.
    pub passphrase: Option<Secret>,
    /// Password for logging in, as `${env:NAME}` or `${file:PATH}`.
    pub password: Option<Secret>,
    /// Password for sudo, as `${env:NAME}` or `${file:PATH}`; default: that for logging in.
    pub sudo_password: Option<Secret>,
    /// File of trusted host keys.
    pub known_hosts: Option<PathBuf>,
    /// Time that every limit on the hosts gets in addition; default: it follows the measured round trip.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slack: Option<Time>,
}

/// The duration, the speed and the seed of a run.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RunConfig {
    /// How long clients and faults run.
    pub time: Time,
    /// The number of clients.
    pub concurrency: Clients,
    /// The number of calls to start per second.
    pub rate: Rate,
    /// The share of reads.
    pub reads: workloads::Reads,
    /// How long an operation may take before its outcome counts as unknown.
    pub op_timeout: Time,
    /// The shorter time after which every other client gives up a call, or zero.
    pub impatient: Time,
    /// How long the cluster may take to recover after everything is healed.
    pub settle: Time,
    /// The seed of all random decisions.
    pub seed: SeedChoice,
    /// True if the first violation seen during the run ends the workload.
    pub fail_fast: bool,
    /// The findings about nodes that are only warnings.
    #[serde(deserialize_with = "oracles::warn_only")]
    pub warn_only: Vec<String>,
    /// True if a lead in a log fails the run.
    pub fail_on_leads: bool,
    /// Further regular expressions for leads in the logs.
    #[serde(deserialize_with = "oracles::log_patterns")]
    pub log_patterns: Vec<String>,
    /// The share of the calls that must succeed, from 0 to 1.
    #[serde(deserialize_with = "oracles::availability")]
    pub availability: f64,
    /// The longest outages during partitions.
    pub progress: ProgressConfig,
    /// The megabytes of journal after which it is compressed, and the run is checked in stretches.
    pub long_after: u64,
    /// What decides the losses of a power failure.
    pub filesystem: nemesis::Filesystem,
    /// The age at which the simulated disk keeps a write that was not synced.
    pub write_back: Time,
    /// True if a power failure cannot lose what the system wrote before the workload began.
    pub synced_start: bool,
    /// Whether a node of a lab sends nothing while it has no power.
    pub silent_power: bool,
    /// Whether commands reach the nodes of the run's own lab through residents, and not over SSH.
    pub residents: bool,
    /// Whether written steps that do not happen are only listed.
    pub optional_steps: bool,
    /// Whether the run ends with an audit.
    pub audit: bool,
}

/// The longest outages that the system promises. The keys are those of a story.
#[derive(Debug, Clone, Copy, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ProgressConfig {
    /// That of a majority while the other nodes are cut off.
    pub majority: Option<Time>,
    /// That of the cluster under a partial or one-way cut.
    pub partial: Option<Time>,
}

/// The configuration file that is used if none is named.
pub const DEFAULT_FILE: &str = "schism.yaml";

/// Returns the default configuration file, `schism.yaml` or `schism.yml`, if the current directory has one.
pub fn usual_file() -> Option<PathBuf> {
    let names = [DEFAULT_FILE, "schism.yml"].map(PathBuf::from);
    names.into_iter().find(|file| file.exists())
}

impl Config {
    /// Resolves the configuration for a command line.
    pub fn resolve(args: &RunArgs) -> Result<(Self, Layers), Failure> {
        Sources::of(args)?.single()
    }

    /// Resolves and checks the configuration from its layers.
    pub fn of(layers: &Layers) -> Result<Self, Failure> {
        let mut config = layers.config()?;
        config.validate(layers)?;
        let forbidden = config.forbids_faults();
        if forbidden.is_some() && layers.origin("faults") == Origin::Defaults {
            config.faults = Faults::default();
        }
        config.schedule.settle(&mut config.faults);
        config.are_faults_unasked = config.has_own_faults(layers);
        match forbidden.filter(|_| !config.faults.0.is_empty()) {
            Some(why) => {
                let key = match layers.origin("faults") {
                    Origin::Defaults => "schedule",
                    _ => "faults",
                };
                Err(Failure::usage(format!(
                    "{}: {key}: {why}",
                    layers.origin(key)
                )))
            }
            None => Ok(config),
        }
    }

    /// Checks values that depend on each other.
    fn validate(&self, layers: &Layers) -> Result<(), Failure> {
        let bad = |path: &str, why: String| {
            Err(Failure::usage(format!(
                "{}: {path}: {why}",
                layers.origin(path)
            )))
        };
        if self.version != 1 {
            return bad(
                "version",
                format!(
                    "unknown version {}; this schism reads version 1",
                    self.version
                ),
            );
        }
        if self.run.time.0.is_zero() {
            return bad("run.time", "must be longer than 0, such as 60s".to_owned());
        }
        if self.run.op_timeout.0.is_zero() {
            return bad(
                "run.op_timeout",
                "must be longer than 0, such as 5s".to_owned(),
            );
        }
        if self.cluster.lease.0 < Duration::from_secs(2) {
            return bad(
                "cluster.lease",
                "must be at least 2s, because nodes count whole seconds and a heartbeat may be late".to_owned(),
            );
        }
        let supervised = self.cluster.supervised.as_ref();
        if let Some(why) = supervised.and_then(|it| it.mistake(self)) {
            return bad("cluster.supervised", why);
        }
        let is_forwarded = self.nodes.hosts > 0 && registry::is_adapter(&self.target.adapter);
        let takes_at = self.nodes.takes_only_calls || supervised.is_some() || is_forwarded;
        if !self.target.at.is_empty() && !takes_at {
            return bad(
                "target.at",
                "applies only to nodes that are already running, so it cannot be combined with the nodes in `cluster`, \
                 unless cluster.supervised is set, or the target is an adapter on hosts"
                    .to_owned(),
            );
        }
        let login = &self.target.login;
        if login.key.is_some() && login.cert.is_none() {
            return bad(
                "target.key",
                "also set target.cert, the certificate of this key".to_owned(),
            );
        }
        if login.cert.is_some() && login.tls == Some(TlsChoice::Off) {
            return bad(
                "target.cert",
                "a client certificate needs TLS, which is turned off".to_owned(),
            );
        }
        if let [one, other, ..] = self.cluster.said()[..] {
            return bad(
                "cluster",
                format!("use either `{one}` or `{other}`, not both"),
            );
        }
        for (key, names) in [
            ("cluster.members", &self.cluster.members),
            ("cluster.companions", &self.cluster.companions),
        ] {
            if !names.is_empty() && NodeSource::of(self) != NodeSource::Composed {
                return bad(key, "applies only to a Compose file in a lab; name running containers with --docker".to_owned());
            }
        }
        let has_engine = self.cluster.has_containers() && self.cluster.pods.is_none();
        if self.cluster.engine_host.is_some() && !has_engine {
            return bad(
                "cluster.engine_host",
                "also specify the containers on that host with `docker`, `podman` or `compose`"
                    .to_owned(),
            );
        }
        let nodes = match self.cluster.lab {
            Some(LabChoice::Nodes(nodes)) => ("cluster.lab", nodes),
            _ => ("target.nodes", self.target.nodes),
        };
        if !(1..=lab::MAX_NODES).contains(&nodes.1) {
            return bad(nodes.0, format!("must be between 1 and {}", lab::MAX_NODES));
        }
        for (path, n, most) in [
            ("repeat", self.repeat, MOST_RUNS),
            ("jobs", self.jobs, MOST_JOBS),
        ] {
            if n == 0 {
                return bad(path, "must be at least 1".to_owned());
            }
            if n > most {
                return bad(path, format!("must be at most {most}"));
            }
        }
        let runs = self.cases.iter().map(CaseConfig::runs).sum::<u64>() * u64::from(self.repeat);
        if runs > u64::from(MOST_RUNS) {
            return bad(
                "cases",
                format!(
                    "with their seeds and repeats, they are {runs} runs; the limit is {MOST_RUNS}"
                ),
            );
        }
        let misfit = self.cannot_share().or_else(|| self.misfit());
        misfit.map_or(Ok(()), |(path, why)| bad(path, why))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_defaults_are_a_whole_configuration() {
        let config = Layers::defaults().config().unwrap();
        config.validate(&Layers::defaults()).unwrap();
        assert_eq!(config.target.adapter, "embedded");
        assert_eq!(config.faults.name(), "partition+kill+pause");
    }

    #[test]
    fn flags_win_over_variables_win_over_the_file_value_by_value() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("x.yaml");
        std::fs::write(
            &file,
            "run: { time: 10s, settle: 2s }\nfaults: { kill: { every: 9s, for: 1s } }\n",
        )
        .unwrap();
        let mut layers = Layers::defaults();
        layers.add_file(&file).unwrap();
        layers
            .add_environment([("SCHISM_RUN__TIME".to_owned(), "20s".to_owned())])
            .unwrap();
        let args = RunArgs {
            rate: Some("7/s".to_owned()),
            ..RunArgs::default()
        };
        layers.add_flags(&args, Some("etcd")).unwrap();
        let config = layers.config().unwrap();
        assert_eq!(config.run.time.to_string(), "20s");
        assert_eq!(config.run.settle.to_string(), "2s");
        assert_eq!(config.run.op_timeout.to_string(), "5s");
        assert_eq!(config.faults.name(), "kill");
        assert_eq!(config.target.adapter, "etcd");
        assert_eq!(layers.origin("run.time").to_string(), "SCHISM_RUN__TIME");
        assert_eq!(
            layers.origin("run.settle").to_string(),
            file.display().to_string()
        );
        assert_eq!(layers.origin("run.rate").to_string(), "--rate");
        assert_eq!(
            layers.origin("run.op_timeout").to_string(),
            "built-in defaults"
        );
    }

    fn complaint(yaml: &str) -> String {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("x.yaml");
        std::fs::write(&file, yaml).unwrap();
        let mut layers = Layers::defaults();
        let said = layers.add_file(&file).unwrap_err().to_string();
        said.replace(dir.path().to_str().unwrap(), "DIR")
    }

    #[test]
    fn an_unknown_key_is_an_error_with_line_column_and_a_suggestion() {
        assert_eq!(
            complaint("version: 1\nrun:\n  tyme: 5s\n"),
            "DIR/x.yaml:3:3: run: unknown key `tyme`; did you mean `time`?\n\n  3 |   tyme: 5s\n    |   ^\n\n\
             keys here: time, concurrency, rate, reads, op_timeout, impatient, settle, seed, fail_fast, warn_only, fail_on_leads, log_patterns, availability, progress, long_after, filesystem, write_back, synced_start, silent_power, residents, optional_steps, audit"
        );
    }

    #[test]
    fn a_bad_duration_says_what_to_write() {
        let said = complaint("run:\n  time: 90\n");
        assert!(
            said.starts_with("DIR/x.yaml:2:9: run.time: 90 has no unit: write 90s"),
            "{said}"
        );
    }

    #[test]
    fn a_duplicate_key_and_broken_yaml_are_errors_with_a_place() {
        let said = complaint("run: { time: 5s }\nrun: { time: 6s }\n");
        assert!(said.starts_with("DIR/x.yaml:2:1: "), "{said}");
        assert!(said.contains("duplicate"), "{said}");
        // The same key in another map is not a duplicate.
        let said = complaint("cluster:\n  nodes:\n    - host: a\n    - host: b\n      host: c\n");
        assert!(said.starts_with("DIR/x.yaml:5:7: "), "{said}");
        assert!(complaint("run: [\n").starts_with("DIR/x.yaml:1:6: run: "));
    }

    #[test]
    fn a_script_selects_its_faults_and_a_line_after_the_end_of_the_run_is_an_error() {
        let mut layers = Layers::defaults();
        let script = "schedule: { script: [{ at: 1s, inject: kill, for: 1s }, { at: 2s, inject: kill@n2, for: 1s }] }\n\
                      faults: { kill: { at: n1 } }\n";
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("x.yaml");
        std::fs::write(&file, script).unwrap();
        layers.add_file(&file).unwrap();
        let config = Config::of(&layers).unwrap();
        let each: Vec<_> = config
            .faults
            .0
            .iter()
            .map(|t| t.fault.to_string())
            .collect();
        assert_eq!(each, ["kill@n1", "kill@n2"]);
        assert_eq!(config.faults.name(), "kill");
        // Reading back the configuration that a run recorded gives the same values.
        let mut again = Layers::defaults();
        again.add_recorded(&layers.to_yaml("0x5"), &file).unwrap();
        let again = Config::of(&again).unwrap();
        assert_eq!(again.schedule, config.schedule);
        assert_eq!(again.faults, config.faults);

        std::fs::write(&file, "schedule: { script: [{ at: 90s, inject: kill }] }\n").unwrap();
        layers.add_file(&file).unwrap();
        let said = Config::of(&layers).unwrap_err().to_string();
        assert!(
            said.ends_with("x.yaml: schedule: line 1 of the script: 1m30s is not within the run, which lasts 1m"),
            "{said}"
        );
    }

    #[test]
    fn a_literal_secret_in_the_file_is_refused_and_not_quoted() {
        let said = complaint("cluster: { ssh: { password: hunter2 } }\n");
        assert!(said.contains("${env:NAME}"), "{said}");
        assert!(!said.contains("hunter2"), "{said}");
    }

    #[test]
    fn an_unknown_variable_is_an_error_and_unrelated_variables_are_ignored() {
        let mut layers = Layers::defaults();
        let set = |n: &str| [(n.to_owned(), "1".to_owned())];
        let said = layers
            .add_environment(set("SCHISM_RUN__TYME"))
            .unwrap_err()
            .to_string();
        assert!(
            said.contains("SCHISM_RUN__TYME") && said.contains("`time`"),
            "{said}"
        );
        layers.add_environment(set("SCHISM_RUNS")).unwrap();
        layers.add_environment(set("PATH")).unwrap();
    }
}
