//! Merges the values of a configuration from all sources, such as files and flags, and keeps the source of each value.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::{Path, PathBuf},
};

use args::RunArgs;
use exit::Failure;
use files::passwords;
use serde::Deserialize as _;
use serde_yaml::{Mapping, Value};

use super::{
    Config, NodeSource, WorkloadName,
    complaint::{explain, said},
    paths, secrets, suited,
    target::target_of,
    url,
};

/// The built-in defaults.
pub const DEFAULTS: &str = include_str!("defaults.yaml");
/// Environment variables that begin with `SCHISM_` but do not set a value of the configuration.
const NOT_VALUES: [&str; 3] = ["SCHISM_RUNS", "SCHISM_CORPORA", "SCHISM_ARTEFACTS"];

/// The source of a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Origin {
    /// The built-in defaults.
    Defaults,
    /// A configuration file.
    File(PathBuf),
    /// An environment variable.
    Variable(String),
    /// A flag.
    Flag(&'static str),
    /// An entry of `cases`, counted from 1.
    Case(usize),
    /// A profile.
    Profile(String),
    /// The description of a source, as an earlier run recorded it.
    Recorded(String),
}

impl Origin {
    /// The origin of every value that a hunt sets.
    pub const HUNT: Self = Self::Flag("schism hunt");
    /// The origin of every value that `schism shrink` sets.
    pub const SHRINK: Self = Self::Flag("schism shrink");
    /// The origin of a value that is set because the baseline accepts findings.
    pub const BASELINE: Self = Self::Flag("--baseline");
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Defaults => f.write_str("built-in defaults"),
            Self::File(path) => write!(f, "{}", path.display()),
            Self::Variable(name) => f.write_str(name),
            Self::Flag(name) => f.write_str(name),
            Self::Case(number) => write!(f, "cases, entry {number}"),
            Self::Profile(name) => write!(f, "profile {name}"),
            Self::Recorded(origin) => f.write_str(origin),
        }
    }
}

/// The merged values of all sources (*layers*) added so far, with the origin of every value that is not a default.
#[derive(Debug, Clone)]
pub struct Layers {
    pub(super) tree: Value,
    pub(super) origins: BTreeMap<String, Origin>,
    /// The layers above the defaults. Unlike `origins`, the layers include values that were explicitly set to their default.
    pub(super) added: Vec<Value>,
    /// Whether the user has said which faults to inject.
    pub(super) names_faults: bool,
    /// The configuration file, which has the cases and the profiles.
    pub(super) file: Option<PathBuf>,
}

impl Layers {
    /// Returns the built-in defaults.
    pub fn defaults() -> Self {
        let mut tree: Value =
            serde_yaml::from_str(DEFAULTS).expect("the built-in defaults are YAML");
        let mut workloads = Mapping::new();
        for subject in analysis::workloads().iter().filter(|s| s.is_driven()) {
            if let Some(asked) = subject.workload {
                let usual = asked.settings.to_yaml(&asked.settings.usual());
                workloads.insert(subject.name.into(), usual);
            }
        }
        tree["workloads"] = Value::Mapping(workloads);
        Self {
            tree,
            origins: BTreeMap::new(),
            added: Vec::new(),
            names_faults: false,
            file: None,
        }
    }

    /// Adds a configuration file. Its values override the earlier ones.
    pub fn add_file(&mut self, path: &Path) -> Result<(), Failure> {
        let text = files::read_yaml(path)
            .map_err(|e| Failure::usage(format!("cannot read {}: {e}", path.display())))?;
        let complain = |e: serde_yaml::Error| Failure::usage(explain(path, &text, &e));
        let mut tree = files::from_yaml::<Value>(&text);
        let dir = path.parent().unwrap_or(Path::new(""));
        tree.iter_mut().for_each(paths::place_commands);
        let adapters = Vec::from_iter(tree.iter_mut().flat_map(|it| paths::resolve(dir, it)));
        // Look the adapters up first, because the file may set their options.
        let found = adapters.iter().filter(|it| registry::find(it).is_some());
        let found = Vec::from_iter(found);
        let mut tree = match files::from_yaml::<Config>(&text) {
            Ok(_) => tree.map_err(complain)?,
            // A section in which everything is commented out has no value, which is an error. Try again without such sections.
            Err(e) => {
                let mut without = tree.as_ref().cloned().unwrap_or_default();
                leave_out_silent(&mut without);
                match (tree, Config::deserialize(&without)) {
                    (Ok(tree), Ok(_)) => tree,
                    _ => {
                        // The options of an adapter with a mistake are unknown, so that mistake may be the cause.
                        for adapter in found {
                            paths::read_adapter(Path::new(adapter))?;
                        }
                        return Err(complain(e));
                    }
                }
            }
        };
        let keys = super::target::target_of(&tree).map(|it| it.keys.as_slice());
        migrate::config::trim_file(&mut tree, keys);
        self.file = Some(path.to_owned());
        self.add(tree, &Origin::File(path.to_owned()));
        Ok(())
    }

    /// Adds the configuration that a run recorded.
    pub fn add_recorded(&mut self, text: &str, path: &Path) -> Result<(), Failure> {
        let complain = |e: serde_yaml::Error| Failure::usage(explain(path, text, &e));
        let mut tree = serde_yaml::from_str(text).map_err(complain)?;
        let keys = super::target::target_of(&tree).map(|it| it.keys.as_slice());
        migrate::config::trim_record(&mut tree, keys);
        self.add(tree, &Origin::File(path.to_owned()));
        Ok(())
    }

    /// Adds environment variables: `SCHISM_A__B=c` means `a: { b: c }`.
    pub(crate) fn add_environment(
        &mut self,
        variables: impl IntoIterator<Item = (String, String)>,
    ) -> Result<(), Failure> {
        for (name, text) in variables {
            let Some(path) = name.strip_prefix("SCHISM_") else {
                continue;
            };
            if NOT_VALUES.contains(&name.as_str())
                || name.starts_with(passwords::VARIABLE)
                || path.starts_with("REQUIRE_")
                || path.starts_with("PROPERTY_")
            {
                continue;
            }
            let path = path.to_ascii_lowercase().replace("__", ".");
            self.set(&path, typed(&path, &text), Origin::Variable(name))?;
        }
        Ok(())
    }

    /// Adds the flags of the command line.
    pub fn add_flags(&mut self, args: &RunArgs, target: Option<&str>) -> Result<(), Failure> {
        let mut set = |flag, path: &str, value: Option<Value>| match value {
            Some(value) => self.set(path, value, Origin::Flag(flag)),
            None => Ok(()),
        };
        let text = |s: &Option<String>| s.clone().map(Value::String);
        let path = |p: &Option<PathBuf>| p.as_ref().map(|p| Value::String(p.display().to_string()));
        let switch = |on: bool| on.then_some(Value::Bool(true));
        set(
            "the target named on the command line",
            "target.adapter",
            target.map(Value::from),
        )?;
        if args.program.is_some() {
            let adapter = Some(Value::from("program"));
            set("--program", "target.adapter", adapter)?;
            set("--program", "target.program", text(&args.program))?;
        }
        for (flag, option, value) in args.embedded.options() {
            let value = value
                .parse::<u64>()
                .map_or_else(|_| value.into(), Value::from);
            set(flag, &format!("target.{option}"), Some(value))?;
        }
        set("--nodes", "target.nodes", args.nodes.map(Value::from))?;
        set(
            "--serializable",
            "target.serializable",
            switch(args.serializable),
        )?;
        let at = (!args.at.is_empty()).then(|| Value::from(args.at.clone()));
        set("--at", "target.at", at)?;
        set("--fail-fast", "run.fail_fast", switch(args.fail_fast))?;
        let lab = args.lab.as_ref().map(|lab| match lab.parse::<u8>() {
            Ok(nodes) => Value::from(nodes),
            Err(_) => Value::from(lab.as_str()),
        });
        set("--lab", "cluster.lab", lab.clone())?;
        let nodes = (!args.node.is_empty()).then(|| Value::from(args.node.clone()));
        set("--node", "cluster.nodes", nodes)?;
        let names = |all: &[String]| (!all.is_empty()).then(|| Value::from(all.to_vec()));
        set("--docker", "cluster.docker", names(&args.docker))?;
        set("--podman", "cluster.podman", names(&args.podman))?;
        let compose =
            match &Vec::from_iter(args.compose.iter().map(|it| it.display().to_string()))[..] {
                [one] => Some(one.as_str().into()),
                all => names(all),
            };
        set("--compose", "cluster.compose", compose.clone())?;
        let both = lab.zip(compose).map(|(lab, compose)| {
            Mapping::from_iter([("lab".into(), lab), ("compose".into(), compose)]).into()
        });
        set("--lab", "cluster", both)?;
        set("--members", "cluster.members", names(&args.members))?;
        set(
            "--engine-host",
            "cluster.engine_host",
            text(&args.engine_host),
        )?;
        set("--pods", "cluster.pods", text(&args.pods))?;
        set(
            "--debug-image",
            "cluster.debug_image",
            text(&args.debug_image),
        )?;
        set("--ssh-user", "cluster.ssh.user", text(&args.ssh_user))?;
        set("--ssh-key", "cluster.ssh.key", path(&args.ssh_key))?;
        set(
            "--known-hosts",
            "cluster.ssh.known_hosts",
            path(&args.known_hosts),
        )?;
        set("--workload", "workload", text(&args.workload))?;
        set("--rate", "run.rate", text(&args.rate))?;
        set("--concurrency", "run.concurrency", text(&args.concurrency))?;
        set("--time", "run.time", text(&args.time))?;
        set("--op-timeout", "run.op_timeout", text(&args.op_timeout))?;
        set("--seed", "run.seed", text(&args.seed))?;
        set("--faults", "faults", text(&args.faults))?;
        set("--schedule", "schedule", text(&args.schedule))?;
        let campaign = &args.campaign;
        set("--repeat", "repeat", campaign.repeat.map(Value::from))?;
        set("--budget", "budget", text(&campaign.budget))?;
        set(
            "--retry-errors",
            "retry_errors",
            campaign.retry_errors.map(Value::from),
        )?;
        set("--jobs", "jobs", campaign.jobs.map(Value::from))?;
        if args.cut_clients {
            self.cut_clients()?;
        }
        self.add_sets(&args.set)?;
        // These flags are settings of the first workload. They come last, because `--set` or the target may choose another workload.
        let mut suited = self.clone();
        suited.suit_target();
        let WorkloadName(workload) = suited.config()?.workload;
        for (flag, path, value) in [
            ("--keys", "workloads", args.keys.map(Value::from)),
            ("--values", "workloads", text(&args.values)),
            ("--expect", "expect", text(&args.expect)),
        ] {
            let Some(value) = value else { continue };
            let path = match path {
                "expect" => format!("expect.{workload}"),
                _ => format!("workloads.{workload}.{}", flag.trim_start_matches('-')),
            };
            self.set(&path, value, Origin::Flag(flag))?;
        }
        Ok(())
    }

    /// Applies the values of `--set`.
    pub fn add_sets(&mut self, all: &[String]) -> Result<(), Failure> {
        all.iter().try_for_each(|said| {
            let (path, value) = said.split_once('=').ok_or_else(|| {
                Failure::usage(format!(
                    "--set {said}: expected NAME=VALUE, such as target.mode=quorum"
                ))
            })?;
            self.set_by_flag(path.trim(), typed(path.trim(), value))
        })
    }

    /// Sets a single value.
    pub fn set(&mut self, path: &str, value: Value, origin: Origin) -> Result<(), Failure> {
        // The name of a server's setting may have dots of its own.
        let depth = if path.starts_with(SETTING) {
            3
        } else {
            usize::MAX
        };
        let keys = Vec::from_iter(path.splitn(depth, '.'));
        let tree = keys.into_iter().rfold(value, |value, key| {
            Value::Mapping(Mapping::from_iter([(Value::from(key), value)]))
        });
        let mut checked = tree.clone();
        // Flags come last, so the target is known, and an error can list only its options.
        if let (Origin::Flag(_), Some(Value::Mapping(set))) = (&origin, checked.get_mut("target")) {
            let adapter = ("adapter".into(), self.tree["target"]["adapter"].clone());
            *set = std::iter::once(adapter).chain(set.clone()).collect();
        }
        Config::deserialize(&checked).map_err(|e| {
            let said = said(&e.to_string());
            // The message begins with the path of the value. Strip the path, because the user has just typed it.
            let why = said
                .strip_prefix(path)
                .map_or(said.as_str(), |s| s.trim_start_matches(": "));
            Failure::usage(format!("{origin}: {why}"))
        })?;
        self.add(tree, &origin);
        Ok(())
    }

    pub(super) fn add(&mut self, mut tree: Value, origin: &Origin) {
        relocate(&mut tree);
        url::take_passwords(&mut tree);
        secrets::take(&mut tree);
        suited::with_subtractions(&mut tree);
        self.names_faults |= tree.get("faults").is_some() && *origin != Origin::HUNT;
        self.added.push(tree.clone());
        merge(&mut self.tree, tree, "", origin, &mut self.origins);
    }

    /// Replaces the default at this path, unless the user has set the value.
    pub(super) fn replace_default(&mut self, path: &str, value: &str) {
        let sets = |layer: &Value| path.split('.').try_fold(layer, Value::get).is_some();
        if self.origin(path) == Origin::Defaults && !self.added.iter().any(sets) {
            *path
                .split('.')
                .fold(&mut self.tree, |tree, key| &mut tree[key]) = value.into();
        }
    }

    /// Validates and returns the merged configuration.
    pub fn config(&self) -> Result<Config, Failure> {
        let mut layers = self.with_target_defaults();
        let unset = secrets::resolve(&mut layers.tree);
        let config = Config::deserialize(&layers.tree);
        let mut config = config.map_err(|e| {
            Failure::usage(
                layers
                    .without_value()
                    .unwrap_or_else(|| said(&e.to_string())),
            )
        })?;
        layers.check_options(&mut config.target)?;
        let target = target_of(&layers.tree);
        if let Some(target) = target {
            config.workloads.add_checkers_of(target);
        }
        let read = config.target.read_urls(target);
        read.map_err(|why| {
            Failure::usage(format!("{}: target.at: {why}", layers.origin("target.at")))
        })?;
        config.unset = unset;
        let named = layers.tree["workload"]
            .as_str()
            .unwrap_or(config.workload.0);
        let all = super::keyed::workloads_in::<serde_yaml::Error>(named);
        config.beside = all.map_err(|e| Failure::usage(e.to_string()))?.split_off(1);
        (config.origins, config.file) = (layers.origins, layers.file);
        config.nodes = NodeSource::of(&config).capabilities(&config);
        Ok(config)
    }

    /// Names a key that needs a value and has none. The check of a file's text takes that for an empty string.
    fn without_value(&self) -> Option<String> {
        self.origins.iter().find_map(|(path, origin)| {
            let value = path.split('.').try_fold(&self.tree, Value::get)?;
            let alone = path
                .rsplit('.')
                .fold(value.as_null().map(|()| Value::Null)?, |value, key| {
                    Value::Mapping(Mapping::from_iter([(key.into(), value)]))
                });
            let why = Config::deserialize(&alone).err();
            why.map(|_| format!("{origin}: {path}: this key has no value"))
        })
    }

    /// Returns the source of the value at this path.
    pub fn origin(&self, path: &str) -> Origin {
        origin_in(&self.origins, path)
    }

    /// Returns true if this value, or a value within it, was set explicitly.
    fn speaks_of(&self, path: &str) -> bool {
        let within = format!("{path}.");
        let mut said = self.origins.keys();
        said.any(|set| set == path || set.starts_with(&within))
    }

    /// Formats the whole configuration as YAML, with the seed that was drawn, and with the source of each value that is
    /// not a default. The result is a valid configuration file, with which the run can be repeated.
    pub fn to_yaml(&self, seed: &str) -> String {
        self.render(seed, false)
    }

    /// Formats the whole configuration as YAML, with the source of every value.
    pub fn to_yaml_with_origins(&self, seed: &str) -> String {
        self.render(seed, true)
    }

    fn render(&self, seed: &str, all: bool) -> String {
        let mut layers = self.with_target_defaults();
        layers.tree["run"]["seed"] = Value::from(seed);
        let mut text = String::new();
        layers.write(&layers.tree, 0, "", all, &mut text);
        text
    }

    fn write(&self, tree: &Value, depth: usize, path: &str, all: bool, text: &mut String) {
        let Value::Mapping(map) = tree else { return };
        let asked = self.tree.get("workload").and_then(Value::as_str);
        for (key, value) in map {
            let key = key.as_str().unwrap_or_default();
            let at = join(path, key);
            // Settings of unused workloads are left out, unless somebody set them.
            if path == "workloads" && Some(key) != asked && !self.speaks_of(&at) {
                continue;
            }
            text.push_str(&"  ".repeat(depth));
            match value {
                Value::Mapping(inner) if !inner.is_empty() => {
                    text.push_str(&format!("{key}:\n"));
                    self.write(value, depth + 1, &at, all, text);
                }
                // JSON is valid YAML and fits on one line.
                _ => {
                    let flow = serde_json::to_string(value).unwrap_or_default();
                    text.push_str(&format!("{key}: {flow}"));
                    if all || self.origins.contains_key(&at) {
                        let origin = self.origin(&at).to_string();
                        text.push_str(&format!("  # {}", origin.replace(char::is_control, " ")));
                    }
                    text.push('\n');
                }
            }
        }
    }
}

/// Returns the source of the value at this path.
pub(super) fn origin_in(origins: &BTreeMap<String, Origin>, path: &str) -> Origin {
    // If a value was set as part of a larger value, both have the same source.
    let mut said = Some(path);
    while let Some(path) = said {
        if let Some(origin) = origins.get(path) {
            return origin.clone();
        }
        said = path.rsplit_once('.').map(|(around, _)| around);
    }
    Origin::Defaults
}

/// The beginning of the path of a server's setting.
const SETTING: &str = "target.settings.";

/// Reads a value that the user has typed. It is YAML, except for versions and the settings of a server: `15.20` is not `15.2`.
fn typed(path: &str, text: &str) -> Value {
    let verbatim =
        matches!(path, "target.version" | "target.upgrade_to") || path.starts_with(SETTING);
    match serde_yaml::from_str(text) {
        Ok(quoted @ Value::String(_)) if text.starts_with(['"', '\'']) => quoted,
        Ok(value) if !verbatim => value,
        _ => text.into(),
    }
}

/// Moves `rate` and `concurrency` from `workloads.register` to `run`. Old files have them under `workloads.register`.
pub(super) fn relocate(tree: &mut Value) {
    for name in ["rate", "concurrency"] {
        let registers = tree
            .get_mut("workloads")
            .and_then(|workloads| workloads.get_mut("register"))
            .and_then(Value::as_mapping_mut);
        let Some(value) = registers.and_then(|registers| registers.remove(name)) else {
            continue;
        };
        let Value::Mapping(whole) = tree else { return };
        let run = whole
            .entry("run".into())
            .or_insert_with(|| Value::Mapping(Mapping::new()));
        if let Value::Mapping(run) = run {
            run.entry(name.into()).or_insert(value);
        }
    }
}

/// Removes keys without a value, such as sections in which everything is commented out.
fn leave_out_silent(tree: &mut Value) {
    if let Value::Mapping(map) = tree {
        map.retain(|_, value| !value.is_null());
        map.values_mut().for_each(leave_out_silent);
    }
}

fn join(path: &str, key: &str) -> String {
    if path.is_empty() {
        key.to_owned()
    } else {
        format!("{path}.{key}")
    }
}

/// The keys of the section `cluster` that each select the nodes in a different way.
const WAYS: [&str; 6] = ["lab", "nodes", "docker", "podman", "compose", "pods"];

/// The keys in [`WAYS`] that use a container engine. Setting any other key of `WAYS` removes `engine_host`.
const WITH_ENGINE: [&str; 3] = ["docker", "podman", "compose"];

/// The keys in [`WAYS`] that go together. A lab joins a Compose file of this machine, and after that either can be changed alone.
const COMPOSED: [&str; 2] = ["lab", "compose"];

/// Maps that are replaced as a whole.
pub(super) const WHOLE: [&str; 2] = ["faults", "schedule"];

/// Merges `over` into `tree`. Lists are replaced as a whole, and so are `faults` and `schedule`, because nobody wants half of
/// one list and half of another. The keys in [`WAYS`] exclude each other, so setting one of them removes the others. A value
/// keeps its source if it is set again to the same value.
pub(super) fn merge(
    tree: &mut Value,
    over: Value,
    path: &str,
    origin: &Origin,
    origins: &mut BTreeMap<String, Origin>,
) {
    let over = match over {
        Value::String(name) if path == "target" => Value::Mapping(Mapping::from_iter([(
            Value::from("adapter"),
            Value::String(name),
        )])),
        over => over,
    };
    match (tree, over) {
        (Value::Mapping(tree), Value::Mapping(over)) if !WHOLE.contains(&path) => {
            let said: BTreeSet<String> = over
                .keys()
                .filter_map(Value::as_str)
                .map(str::to_owned)
                .collect();
            for (key, value) in over {
                let name = key.as_str().unwrap_or_default().to_owned();
                match (path, name.as_str()) {
                    ("cluster", key) if WAYS.contains(&key) => {
                        let is_set = |key: &str| match tree.get(key) {
                            Some(Value::Sequence(all)) => !all.is_empty(),
                            other => other.is_some_and(|it| !it.is_null()),
                        };
                        let is_pair = COMPOSED.contains(&key)
                            && is_set("compose")
                            && (is_set("lab") || key == "lab" && !is_set("engine_host"));
                        let others = WAYS.iter().filter(|other| **other != key && !is_pair);
                        for other in others.filter(|other| !said.contains(**other)) {
                            let had = tree.remove(*other).is_some_and(|it| !it.is_null());
                            // An allowance is for the nodes beside which it stands.
                            if had && !said.contains("allow_faults") {
                                tree.remove("allow_faults");
                            }
                            // A lab has a node for each of those that were placed.
                            if had && key == "lab" && *other != "compose" && !said.contains("roles")
                            {
                                tree.remove("roles");
                            }
                        }
                        if !WITH_ENGINE.contains(&key) && !said.contains("engine_host") {
                            tree.remove("engine_host");
                        }
                    }
                    _ => {}
                }
                let place = tree.entry(key).or_insert(Value::Null);
                merge(place, value, &join(path, &name), origin, origins);
            }
        }
        (tree, over) if *tree == over => {}
        // A section without keys changes nothing.
        (Value::Mapping(_) | Value::Sequence(_), Value::Null)
            if !WHOLE.contains(&path) && path != "cluster.compose" => {}
        (tree, over) => {
            if let Value::Mapping(map) = &over
                && !WHOLE.contains(&path)
            {
                for key in map.keys().filter_map(Value::as_str) {
                    origins.insert(join(path, key), origin.clone());
                }
            }
            origins.insert(path.to_owned(), origin.clone());
            *tree = over;
        }
    }
}
