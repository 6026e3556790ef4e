//! The list of all targets, which are the systems that schism can test. Each target defines its own Rust type for its
//! options. This module hides these types from the rest of the program.

use std::{path::Path, sync::OnceLock};

use adapter::AdapterFile;
use control::Node;
use kit::{Product, Servers, Service};
use serde_yaml::{Mapping, Value};

use crate::exit::Failure;

/// The ways in which a target gets its nodes.
#[derive(Clone, Copy)]
pub(crate) enum Target {
    /// The target runs as processes of this program, on loopback.
    Embedded,
    /// The target is started on the nodes of a cluster.
    Product(Made),
    /// Copies of a user's program run on this machine, with a simulated network between them.
    Program(Made),
    /// The target is described by the file of an adapter.
    Adapter,
}

/// The functions of a [`Product`], with the type of its options erased. A product is a system that schism knows how to run.
#[derive(Clone, Copy)]
pub(crate) struct Made {
    service: fn(&Mapping, Vec<Node>) -> Result<Service, String>,
    attached: fn(&Mapping, Servers) -> Result<Service, String>,
    variant: fn(&Mapping) -> Option<String>,
    usual: fn() -> Mapping,
    about: &'static [(&'static str, &'static str)],
    defaults: &'static [(&'static str, &'static str)],
    error_classes: &'static [kit::ErrorClass],
}

/// A target, and its description for users.
pub(crate) struct Entry {
    /// The way in which the target gets its nodes.
    pub(crate) target: Target,
    /// The name of the target.
    pub(crate) name: &'static str,
    /// The description of the target, in one line.
    pub(crate) about: &'static str,
    /// The keys that the target accepts in the `target:` section of a configuration, apart from `adapter`.
    pub(crate) options: Vec<&'static str>,
    /// True if the target runs on the nodes of a cluster, false if it runs on this machine.
    pub(crate) needs_cluster: bool,
}

impl Entry {
    /// Creates the entry of a system that is started on the nodes of a cluster.
    pub(crate) fn of<P: Product>() -> Self {
        let made = Made {
            service: |options, nodes| P::service(read::<P>(options)?, nodes),
            attached: |options, servers| P::attached(read::<P>(options)?, servers),
            variant: |options| P::variant(&read::<P>(options).ok()?),
            usual: usual::<P>,
            about: P::OPTIONS,
            defaults: P::DEFAULTS,
            error_classes: P::ERROR_CLASSES,
        };
        // The option names are leaked to make them `'static`, like the option names that are literals in this file.
        let options = (made.usual)().into_iter().filter_map(|(name, _)| {
            let name: &'static str = name.as_str()?.to_owned().leak();
            Some(name)
        });
        let attaches: &[&str] = match P::ATTACHES {
            true => &ATTACHED,
            false => &[],
        };
        Self {
            target: Target::Product(made),
            name: P::NAME,
            about: P::ABOUT,
            options: options.chain(attaches.iter().copied()).collect(),
            needs_cluster: true,
        }
    }

    /// Creates the entry of the user's own program.
    fn program() -> Self {
        let mut entry = Self::of::<program::Product>();
        if let Target::Product(made) = entry.target {
            entry.target = Target::Program(made);
        }
        entry.options.push("nodes");
        entry.needs_cluster = false;
        entry
    }

    /// Creates the system with these options on these nodes. Returns `None` for the embedded target and for adapters.
    pub(crate) fn service(
        &self,
        options: &Mapping,
        nodes: Vec<Node>,
    ) -> Option<Result<Service, Failure>> {
        let (Target::Product(made) | Target::Program(made)) = self.target else {
            return None;
        };
        let service = (made.service)(&self.own(options), nodes);
        Some(service.map_err(|why| Failure::usage(format!("target: {}: {why}", self.name))))
    }

    /// Creates the system with these options for servers that are already running.
    pub(crate) fn attached(&self, options: &Mapping, servers: Servers) -> Result<Service, Failure> {
        let Target::Product(made) = self.target else {
            let why = format!("{} does not support --at", self.name);
            return Err(Failure::usage(why));
        };
        let service = (made.attached)(&self.own(options), servers);
        service.map_err(|why| Failure::usage(format!("target: {}: {why}", self.name)))
    }

    /// Returns a word for the guarantee that the options select, such as `serializable`. Returns `None` if the options do not change
    /// what the target promises. The word becomes part of the name of a run.
    pub(crate) fn variant(&self, options: &Mapping) -> Option<String> {
        match self.target {
            Target::Product(made) | Target::Program(made) => (made.variant)(&self.own(options)),
            Target::Embedded | Target::Adapter => None,
        }
    }

    /// Returns the general defaults that this target overrides, as pairs of a configuration key and a value, such as
    /// `("run.time", "2m")`.
    pub(crate) fn defaults(&self) -> &'static [(&'static str, &'static str)] {
        match self.target {
            Target::Product(made) | Target::Program(made) => made.defaults,
            Target::Embedded | Target::Adapter => &[],
        }
    }

    /// Returns the classes of errors that the target's clients record, apart from those that all targets share.
    #[allow(dead_code)]
    pub(crate) fn error_classes(&self) -> &'static [kit::ErrorClass] {
        match self.target {
            Target::Product(made) | Target::Program(made) => made.error_classes,
            Target::Embedded | Target::Adapter => &[],
        }
    }

    /// Deserializes the entries of `options` that belong to this target.
    pub(crate) fn options<T: serde::de::DeserializeOwned>(
        &self,
        options: &Mapping,
    ) -> Result<T, Failure> {
        let own = Value::Mapping(self.own(options));
        let read = serde_yaml::from_value(own);
        read.map_err(|why| Failure::usage(format!("target: {}: {why}", self.name)))
    }

    /// Returns the entries of `options` that belong to this target. `options` also contains the defaults of all other targets.
    fn own(&self, options: &Mapping) -> Mapping {
        let own = options.iter().filter(|(name, _)| {
            let name = name.as_str().unwrap_or_default();
            self.options.contains(&name)
        });
        own.map(|(name, value)| (name.clone(), value.clone()))
            .collect()
    }
}

/// The options for servers that are already running.
pub(crate) const ATTACHED: [&str; 5] = ["at", "user", "password", "tls", "ca"];

fn read<P: Product>(options: &Mapping) -> Result<P::Options, String> {
    serde_yaml::from_value(Value::Mapping(options.clone())).map_err(|e| e.to_string())
}

fn usual<P: Product>() -> Mapping {
    match serde_yaml::to_value(P::Options::default()) {
        Ok(Value::Mapping(options)) => options,
        _ => Mapping::new(),
    }
}

/// The targets that are built only with their cargo feature.
const OPTIONAL: &[fn() -> Entry] = &[
    #[cfg(feature = "etcd")]
    Entry::of::<etcd::Product>,
    #[cfg(feature = "postgres")]
    Entry::of::<postgres::Product>,
    #[cfg(feature = "postgres")]
    Entry::of::<postgres::patroni::Product>,
    #[cfg(feature = "artemis")]
    Entry::of::<artemis::Product>,
    #[cfg(feature = "bittorrent")]
    Entry::of::<bittorrent::Product>,
    #[cfg(feature = "cassandra")]
    Entry::of::<cassandra::Product>,
    #[cfg(feature = "ethereum")]
    Entry::of::<ethereum::Product>,
    #[cfg(feature = "hbase")]
    Entry::of::<hbase::Product>,
    #[cfg(feature = "hdfs")]
    Entry::of::<hdfs::Product>,
    #[cfg(feature = "kafka")]
    Entry::of::<kafka::Product>,
    #[cfg(feature = "mariadb")]
    Entry::of::<mariadb::Product>,
    #[cfg(feature = "mongodb")]
    Entry::of::<mongodb::Product>,
    #[cfg(feature = "rabbitmq")]
    Entry::of::<rabbitmq::Product>,
    #[cfg(feature = "nats")]
    Entry::of::<nats::Product>,
    #[cfg(feature = "redis")]
    Entry::of::<redis::Product>,
    #[cfg(feature = "mapreduce")]
    Entry::of::<jobs::MapReduce>,
    #[cfg(feature = "spark")]
    Entry::of::<jobs::Spark>,
    #[cfg(feature = "storm")]
    Entry::of::<jobs::Storm>,
    #[cfg(feature = "sqs")]
    Entry::of::<sqs::Product>,
    #[cfg(feature = "zookeeper")]
    Entry::of::<zookeeper::Product>,
];

/// The names of the targets that this build lacks. They are also the names of their cargo features.
pub(crate) const LACKING: &[&str] = &[
    #[cfg(not(feature = "etcd"))]
    "etcd",
    #[cfg(not(feature = "postgres"))]
    "postgres",
    #[cfg(not(feature = "artemis"))]
    "artemis",
    #[cfg(not(feature = "bittorrent"))]
    "bittorrent",
    #[cfg(not(feature = "cassandra"))]
    "cassandra",
    #[cfg(not(feature = "ethereum"))]
    "ethereum",
    #[cfg(not(feature = "hbase"))]
    "hbase",
    #[cfg(not(feature = "hdfs"))]
    "hdfs",
    #[cfg(not(feature = "kafka"))]
    "kafka",
    #[cfg(not(feature = "mariadb"))]
    "mariadb",
    #[cfg(not(feature = "mongodb"))]
    "mongodb",
    #[cfg(not(feature = "rabbitmq"))]
    "rabbitmq",
    #[cfg(not(feature = "nats"))]
    "nats",
    #[cfg(not(feature = "redis"))]
    "redis",
    #[cfg(not(feature = "mapreduce"))]
    "mapreduce",
    #[cfg(not(feature = "spark"))]
    "spark",
    #[cfg(not(feature = "storm"))]
    "storm",
    #[cfg(not(feature = "sqs"))]
    "sqs",
    #[cfg(not(feature = "zookeeper"))]
    "zookeeper",
];

/// Returns the command that installs this program with the cargo feature of a target.
pub(crate) fn adding(name: &str) -> String {
    format!("cargo install --path . --features {name}")
}

/// The targets that other crates add.
static OTHERS: OnceLock<Vec<fn() -> Entry>> = OnceLock::new();

/// Adds targets to the built-in ones. Call it once, before any other function of this module.
pub(crate) fn add(others: Vec<fn() -> Entry>) {
    // A second call has no effect.
    let _ = OTHERS.set(others);
}

/// Returns the targets that users select by name. These are all targets except those described by an adapter file.
pub(crate) fn targets() -> &'static [Entry] {
    static ALL: OnceLock<Vec<Entry>> = OnceLock::new();
    ALL.get_or_init(|| {
        let mut all = vec![
            Entry {
                target: Target::Embedded,
                name: "embedded",
                about: "a small replicated store that runs as real processes on this machine; no prerequisites",
                options: vec![
                    "nodes",
                    "mode",
                    "read_quorum",
                    "write_quorum",
                    "conflicts",
                    "quorums",
                    "delivery",
                    "reads",
                    "commits",
                    "sharding",
                    "reshard",
                ],
                needs_cluster: false,
            },
            Entry::program(),
        ];
        all.extend(OPTIONAL.iter().map(|entry| entry()));
        all.extend(OTHERS.get().into_iter().flatten().map(|entry| entry()));
        all
    })
}

/// Returns the one entry that stands for all targets described by an adapter's file. The name of such a target is in its file.
fn adapter() -> &'static Entry {
    static ADAPTER: OnceLock<Entry> = OnceLock::new();
    ADAPTER.get_or_init(|| Entry {
        target: Target::Adapter,
        name: "adapter",
        about: "your own database, described by an adapter file",
        options: vec!["at"],
        needs_cluster: true,
    })
}

/// Returns all targets, including the entry for adapters.
pub(crate) fn all() -> impl Iterator<Item = &'static Entry> {
    targets().iter().chain([adapter()])
}

/// Returns the keys that `target:` may have, for all targets together.
pub(crate) fn keys() -> &'static [&'static str] {
    static KEYS: OnceLock<Vec<&'static str>> = OnceLock::new();
    KEYS.get_or_init(|| {
        let options = all().flat_map(|entry| entry.options.iter().copied());
        let mut keys: Vec<&str> = vec!["adapter"];
        for option in options {
            if !keys.contains(&option) {
                keys.push(option);
            }
        }
        keys
    })
}

/// Returns the options of all products. Each item is (name of the target, name of the option, default, description).
pub(crate) fn described() -> impl Iterator<Item = (&'static str, String, Value, &'static str)> {
    targets().iter().flat_map(|entry| {
        let made = match entry.target {
            Target::Product(made) | Target::Program(made) => Some(made),
            Target::Embedded | Target::Adapter => None,
        };
        let options = made.into_iter().flat_map(|made| {
            let about = |name: &str| made.about.iter().find(|(known, _)| *known == name);
            let usual = (made.usual)().into_iter();
            usual.filter_map(move |(name, usual)| {
                let name = name.as_str()?.to_owned();
                let about = about(&name).map_or("", |(_, about)| about);
                Some((name, usual, about))
            })
        });
        options.map(|(name, usual, about)| (entry.name, name, usual, about))
    })
}

/// Returns the defaults of the options of all products.
pub(crate) fn usual_options() -> Mapping {
    let made = targets().iter().filter_map(|entry| match entry.target {
        Target::Product(made) | Target::Program(made) => Some((made.usual)()),
        Target::Embedded | Target::Adapter => None,
    });
    made.flatten().collect()
}

/// Returns the target called `name`. If `name` is the path of an adapter file, returns the entry for adapters.
pub(crate) fn find(name: &str) -> Option<&'static Entry> {
    let named = targets().iter().find(|t| t.name == name);
    named.or_else(|| is_adapter(name).then(adapter))
}

/// Returns true if a file name ends with `.yaml` or `.yml`.
pub(crate) fn is_yaml(path: &Path) -> bool {
    let end = path.extension().unwrap_or_default();
    ["yaml", "yml"]
        .iter()
        .any(|yaml| end.eq_ignore_ascii_case(yaml))
}

/// Returns true if `name` is the path of an adapter file.
pub(crate) fn is_adapter(name: &str) -> bool {
    let path = Path::new(name);
    is_yaml(path) && AdapterFile::is_meant_by(path)
}

/// Returns the name of a target. An adapter's name is in its file.
pub(crate) fn name_of(target: &str) -> String {
    match is_adapter(target) {
        true => AdapterFile::read(Path::new(target))
            .map_or_else(|_| target.to_owned(), |file| file.name),
        false => target.to_owned(),
    }
}

/// Returns the message that there is no such target, with a list of all targets.
pub(crate) fn unknown(name: &str) -> String {
    // The feature `postgres` also builds the target `patroni`.
    let feature = if name == "patroni" { "postgres" } else { name };
    if LACKING.contains(&feature) {
        return format!(
            "this build does not include {name}; to add it, run this in the schism checkout: {}",
            adding(feature)
        );
    }
    let nearest = targets()
        .iter()
        .map(|t| (strsim::damerau_levenshtein(name, t.name), t.name))
        .filter(|(distance, _)| *distance <= 2)
        .min();
    let hint = nearest.map_or_else(String::new, |(_, name)| format!("; did you mean {name}?"));
    let list: String = targets()
        .iter()
        .map(|t| format!("\n  {:<10} {}", t.name, t.about))
        .collect();
    format!(
        "there is no target {name:?}, and no file of that name{hint}\ntargets:{list}\n  {:<10} {}",
        "FILE.yaml",
        adapter().about
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Tests that an option has the same default in all targets that have it. The section `target:` has one set of defaults for
    /// all targets, because the target may be chosen after the defaults have been filled in.
    #[test]
    fn options_with_the_same_name_have_the_same_default() {
        let all: Vec<_> = described().collect();
        for (target, name, usual, _) in &all {
            let other = all.iter().find(|(_, other, ..)| other == name);
            let (first, _, known, _) = other.expect("the search finds at least this option");
            assert_eq!(usual, known, "{name} of {target} and of {first}");
        }
    }
}
