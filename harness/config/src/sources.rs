//! Determines where a configuration comes from, and builds its layers.
//!
//! Later layers override earlier ones. The order is: built-in defaults, the configuration file, the current entry of the file's
//! `cases` list, the profile, environment variables, flags.

use std::path::{Path, PathBuf};

use args::RunArgs;
use exit::Failure;
use serde_yaml::Value;

use super::{Config, DEFAULT_FILE, Layers, Origin, read_adapter, usual_file};

/// The sources of a configuration.
pub struct Sources<'a> {
    args: &'a RunArgs,
    /// The configuration file, if there is one.
    pub(crate) file: Option<PathBuf>,
    target: Option<&'a str>,
    /// The remaining arguments, which are names of cases.
    pub names: &'a [String],
    size: fn(&Config) -> Option<u8>,
    /// Whether an empty file stands for the defaults.
    pub may_be_empty: bool,
    /// Whether the configuration is for a test, and not only to be shown.
    is_test: bool,
    /// Whether `run.fail_fast` is overruled.
    goes_on: bool,
}

/// An entry of `cases`.
#[derive(Clone, Copy)]
pub struct EntryOf<'a> {
    /// The position of the entry, from 1.
    pub number: usize,
    /// The entry as parsed YAML.
    pub said: &'a Value,
}

impl<'a> Sources<'a> {
    /// Interprets the positional arguments. The first one normally names a file or a target. If it names neither and a default
    /// configuration file exists, all arguments are read as case names.
    pub fn of(args: &'a RunArgs) -> Result<Self, Failure> {
        let usual = usual_file();
        let (file, target, names) = match args.what.split_first() {
            None => (usual, None, &args.what[..]),
            Some((first, rest)) if is_adapter(first) => {
                // A mistake in the file also counts for a command that starts nothing.
                read_adapter(Path::new(first))?;
                (None, Some(first.as_str()), rest)
            }
            Some((first, rest)) if is_file(first) => (Some(PathBuf::from(first)), None, rest),
            Some((first, rest)) if registry::find(first).is_some() || usual.is_none() => {
                (None, Some(first.as_str()), rest)
            }
            Some(_) => (usual, None, &args.what[..]),
        };
        if let (Some(target), [name, ..]) = (target, names) {
            return Err(Failure::usage(format!(
                "{name}: case names cannot follow a target, and {target} was read as a target. Put the configuration file \
                 before the case names, or define the cases in ./{DEFAULT_FILE}"
            )));
        }
        Ok(Self {
            args,
            file,
            target,
            names,
            size: |_| None,
            may_be_empty: false,
            is_test: false,
            goes_on: false,
        })
    }

    /// Demands that the configuration names its target. A pass of the embedded store would be taken for one of the user's system.
    pub fn for_test(self) -> Self {
        Self {
            is_test: true,
            ..self
        }
    }

    /// Lets runs go on after a violation, whatever `run.fail_fast` says.
    pub fn going_on(self, goes_on: bool) -> Self {
        Self { goes_on, ..self }
    }

    fn demand_target(&self, layers: &Layers) -> Result<(), Failure> {
        if !self.is_test || layers.names_target() {
            return Ok(());
        }
        Err(Failure::usage(match &self.file {
            Some(file) => format!(
                "{}: no target; name the system to test, such as `target: etcd` or `target: embedded`",
                file.display()
            ),
            None => format!(
                "nothing to test: this folder has no {DEFAULT_FILE}. Name a configuration, an adapter or a target, such as `etcd` \
                 or `embedded`; `schism new` writes a configuration"
            ),
        }))
    }

    /// Lets `size` set the number of a new lab's servers, for targets with which that is not the user's choice.
    pub fn sized(self, size: fn(&Config) -> Option<u8>) -> Self {
        Self { size, ..self }
    }

    /// Returns the configuration for a command that cannot select cases. It takes the name of one for an unknown target.
    pub fn single(&self) -> Result<(Config, Layers), Failure> {
        match self.names {
            [name, ..] => Err(Failure::usage(registry::unknown(name))),
            [] => self.config(),
        }
    }

    /// Returns all layers, including an entry of `cases` if one is given.
    pub fn layers(&self, case: Option<EntryOf<'_>>) -> Result<Layers, Failure> {
        let mut layers = Layers::defaults();
        if let Some(file) = &self.file {
            layers.add_file(file)?;
        }
        let is_empty = !self.may_be_empty && layers.added.iter().all(says_nothing);
        if let Some(case) = case {
            layers.add_case(case)?;
        }
        if let Some(profile) = &self.args.campaign.profile {
            layers.add_profile(profile)?;
        }
        layers.add_environment(variables()?)?;
        layers.add_flags(self.args, self.target)?;
        // The cases of a file may name their own targets.
        let is_whole = case.is_some() || !layers.is_set("cases");
        if let Some(file) = self
            .file
            .as_ref()
            .filter(|_| is_whole && layers.has_empty_target())
        {
            return Err(Failure::usage(format!(
                "{}: target: it is empty; name the system to test, such as `target: etcd` or `target: embedded`",
                file.display()
            )));
        }
        if case.is_some() {
            self.demand_target(&layers)?;
        }
        if let Some(file) = self
            .file
            .as_ref()
            .filter(|_| is_empty && !layers.is_set("target"))
        {
            return Err(Failure::usage(format!(
                "{}: the file is empty; name the system to test, such as `target: etcd` or `target: embedded`",
                file.display()
            )));
        }
        if let Some(count) = layers
            .config()
            .ok()
            .filter(|it| it.nodes.has_own_lab())
            .as_ref()
            .and_then(self.size)
        {
            layers.tree["cluster"]["lab"] = count.into();
        }
        if self.goes_on && layers.tree["run"]["fail_fast"] == true {
            layers.set("run.fail_fast", false.into(), Origin::BASELINE)?;
        }
        layers.suit_target();
        Ok(layers)
    }

    /// Returns the base configuration and its layers. No entry of `cases` is applied.
    pub fn config(&self) -> Result<(Config, Layers), Failure> {
        let layers = self.layers(None)?;
        let config = Config::of(&layers)?;
        if config.cases.is_empty() {
            self.demand_target(&layers)?;
        }
        Ok((config, layers))
    }
}

/// Returns true if a file has no value, as when all is commented out.
fn says_nothing(tree: &Value) -> bool {
    tree.is_null()
        || tree
            .as_mapping()
            .is_some_and(|it| it.values().all(says_nothing))
}

/// Returns the environment variables with the prefix `SCHISM_`. Their values must be UTF-8, but other variables may contain any
/// bytes.
fn variables() -> Result<Vec<(String, String)>, Failure> {
    let all =
        std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value)));
    let ours = all.filter(|(name, _)| name.starts_with("SCHISM_"));
    ours.map(|(name, value)| match value.into_string() {
        Ok(value) => Ok((name, value)),
        Err(_) => Err(Failure::usage(format!(
            "{name}: the value is not valid UTF-8"
        ))),
    })
    .collect()
}

/// Returns true if `what` is an adapter's file. From then on, its options are known.
fn is_adapter(what: &str) -> bool {
    registry::find(what).is_some_and(|target| target.kind == registry::TargetKind::Adapter)
}

fn is_file(what: &str) -> bool {
    let path = Path::new(what);
    // Both paths and case names may contain a slash. Without a default configuration file there are no cases to name, so an
    // argument with a slash must be a path.
    registry::is_yaml(path)
        || (path.is_file() && registry::find(what).is_none())
        || (what.contains('/') && usual_file().is_none())
}
