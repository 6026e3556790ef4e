//! The list of all targets, which are the systems that schism can test. Each target defines its own Rust type for its
//! options. This module hides these types from the rest of the program.

mod adapters;
mod containers;

use std::{
    path::{Path, PathBuf},
    sync::OnceLock,
};

use adapter::AdapterFile;
use control::Node;
use exit::Failure;
use kit::{
    Attaching, ClientCertificate, Deployment, ErrorClass, FailurePolicy, Product, Release, Servers,
    Service, Software, Timers,
};
use serde::de::DeserializeOwned;
use serde_yaml::{Mapping, Value};

pub use self::{
    adapters::is_declared,
    containers::{CONTAINERS, ContainerFacts},
};

/// Returns nodes on which a target can describe itself. Their addresses are numbers, because a target may look up a name at once.
pub fn placeholders(count: usize) -> Vec<Node> {
    let address = |n| std::net::Ipv4Addr::from(0x7f00_0000 + n as u32).to_string();
    Vec::from_iter((1..=count).map(|n| Node::new(format!("n{n}"), address(n))))
}

/// Defines `OPTIONAL` and `LACKING` from a list of cargo features, each with the targets that it builds.
macro_rules! optional_targets {
    ($($feature:literal => $($product:ty),+;)*) => {
        /// The targets that are built only with their cargo feature.
        const OPTIONAL: &[fn() -> RegisteredTarget] = &[
            $($(#[cfg(feature = $feature)] RegisteredTarget::of::<$product>,)+)*
        ];
        /// The names of the targets that this build lacks. They are also the names of their cargo features.
        pub const LACKING: &[&str] = &[$(#[cfg(not(feature = $feature))] $feature,)*];
        #[cfg(test)]
        const FEATURES: &[&str] = &[$($feature),*];
    };
}

optional_targets! {
    "etcd" => etcd::Product;
    "postgres" => postgres::Product, postgres::patroni::Product;
    "artemis" => artemis::Product;
    "bittorrent" => bittorrent::Product;
    "cassandra" => cassandra::Product;
    "ethereum" => ethereum::Product;
    "hbase" => hbase::Product;
    "hdfs" => hdfs::Product;
    "kafka" => kafka::Product;
    "mariadb" => mariadb::Product;
    "mongodb" => mongodb::Product;
    "mysql" => mariadb::mysql::Product;
    "rabbitmq" => rabbitmq::Product;
    "nats" => nats::Product;
    "redis" => redis::Product;
    "mapreduce" => jobs::MapReduce;
    "spark" => jobs::Spark;
    "storm" => jobs::Storm;
    "sqs" => sqs::Product;
    "zookeeper" => zookeeper::Product;
}

/// The options for servers that are already running.
pub const ATTACHED: [&str; 7] = ["at", "user", "password", "tls", "ca", "cert", "key"];

/// The option that sets the number of nodes of a target that runs on this machine.
pub const NODES: &str = "nodes";
/// The default of [`NODES`].
pub const DEFAULT_NODES: u8 = 5;

/// The ways in which a target is run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum TargetKind {
    /// The target runs as processes of this program, on loopback.
    Embedded,
    /// Copies of a user's program run on this machine, with a simulated network between them.
    Program,
    /// The target runs on the nodes of a cluster.
    Product,
    /// The target is described by the file of an adapter.
    Adapter,
}

/// The items of a [`Product`], with the type of its options erased.
struct ErasedProduct {
    service: fn(&Mapping, Vec<Node>) -> Result<Service, String>,
    attached: fn(&Mapping, Servers, Option<ClientCertificate>) -> Result<Service, String>,
    failings: fn(&Mapping, usize) -> Result<FailurePolicy, String>,
    attaching: Option<Attaching>,
    variant: fn(&Mapping) -> Option<String>,
    check: fn(&Mapping) -> Result<(), String>,
    default_options: Mapping,
    descriptions: &'static [(&'static str, &'static str)],
    run_defaults: &'static [(&'static str, &'static str)],
    safe: &'static str,
    client_options: &'static [&'static str],
    software: Option<&'static Software>,
    timers: Option<Timers>,
    image: Option<kit::ImageSettings>,
    error_classes: &'static [ErrorClass],
}

/// A target, and its description for users.
pub struct RegisteredTarget {
    /// The way in which the target is run.
    pub kind: TargetKind,
    /// The name of the target.
    pub name: &'static str,
    /// The description of the target, in one line.
    pub about: &'static str,
    /// The keys that the target accepts in the `target:` section of a configuration. The first one is `adapter`.
    pub keys: Vec<&'static str>,
    /// `None` for adapters.
    product: Option<ErasedProduct>,
    /// The file of an adapter, with the defaults of its options.
    file: Option<&'static AdapterFile>,
}

impl RegisteredTarget {
    /// Describes a system that runs on the nodes of a cluster.
    pub fn of<P: Product>() -> Self {
        let mut listed = Vec::from_iter(defaults::<P::Options>());
        if P::SOFTWARE.is_some() {
            for shared in defaults::<Deployment>() {
                let mut before = P::OPTIONS.iter().take(listed.len());
                let place = before.position(|it| shared.0 == it.0);
                listed.insert(place.unwrap_or(listed.len()), shared);
            }
        }
        let mut default_options = Mapping::from_iter(listed);
        default_options.extend(usual_pace(P::TIMERS.filter(Timers::have_pace)));
        let mut keys = vec!["adapter"];
        for name in default_options.keys().filter_map(Value::as_str) {
            // Serde's errors about unknown keys need names that are `'static`.
            keys.push(name.to_owned().leak());
        }
        if P::ATTACHES {
            keys.extend(ATTACHED);
        }
        Self {
            kind: TargetKind::Product,
            name: P::NAME,
            about: P::ABOUT,
            keys,
            product: Some(ErasedProduct {
                service: |options, nodes| match P::SOFTWARE {
                    Some(software) => P::deployed(
                        read_own::<P>(options)?,
                        release_of(software, P::TIMERS.filter(Timers::have_pace), options)?,
                        nodes,
                    ),
                    None => P::service(read_own::<P>(options)?, nodes),
                },
                failings: |options, nodes| Ok(P::failings(&read_own::<P>(options)?, nodes)),
                attaching: P::ATTACHES.then_some(P::ATTACHING),
                attached: |options, servers, certificate| {
                    let mut chosen = defaults::<Deployment>()
                        .into_iter()
                        .filter(|_| P::SOFTWARE.is_some());
                    match chosen
                        .find(|(name, default)| options.get(name).is_some_and(|set| set != default))
                    {
                        Some((name, _)) => Err(format!(
                            "{}: cannot be set for a server that is already running",
                            name.as_str().unwrap_or_default()
                        )),
                        None if certificate.is_some() && !P::ATTACHING.certificate => Err(format!(
                            "cert: the clients of {} cannot show a certificate",
                            P::NAME
                        )),
                        None => P::attached(read_own::<P>(options)?, servers, certificate),
                    }
                },
                variant: |options| P::variant(&read_own::<P>(options).ok()?),
                check: |options| {
                    if P::SOFTWARE.is_some() {
                        read::<Deployment>(options)?;
                    }
                    read_own::<P>(options).map(drop)
                },
                default_options,
                descriptions: P::OPTIONS,
                run_defaults: P::DEFAULTS,
                safe: P::SAFE,
                client_options: P::CLIENT_OPTIONS,
                software: P::SOFTWARE,
                timers: P::TIMERS,
                image: P::IMAGE,
                error_classes: P::ERROR_CLASSES,
            }),
            file: None,
        }
    }

    /// Describes a system that runs on this machine. Besides its own options, it has [`NODES`].
    fn local<P: Product>(kind: TargetKind) -> Self {
        let mut target = Self::of::<P>();
        target.kind = kind;
        target.keys.insert(1, NODES);
        target
    }

    /// Returns true if the target runs on the nodes of a cluster, false if it runs on this machine.
    pub fn needs_cluster(&self) -> bool {
        matches!(self.kind, TargetKind::Product | TargetKind::Adapter)
    }

    /// Returns the built-in client that an adapter uses.
    pub fn client(&self) -> Option<&'static adapter::DriverRef> {
        self.file?.client()
    }

    /// Returns true if this is an adapter that says itself how calls are made.
    pub fn has_own_calls(&self) -> bool {
        self.kind == TargetKind::Adapter && self.client().is_none()
    }

    /// Returns the names of the target's options.
    pub fn option_names(&self) -> &[&'static str] {
        &self.keys[1..]
    }

    /// Returns the options that have a default, with their defaults.
    pub fn default_options(&self) -> Mapping {
        let nodes = (!self.needs_cluster()).then(|| (Value::from(NODES), DEFAULT_NODES.into()));
        nodes.into_iter().chain(self.own_defaults()).collect()
    }

    /// Returns the default options without [`NODES`].
    fn own_defaults(&self) -> Mapping {
        let Some(file) = self.file else {
            return self
                .product
                .iter()
                .flat_map(|p| p.default_options.clone())
                .collect();
        };
        let own = file.options().iter();
        let own = own.map(|(name, option)| (name.as_str().into(), option.default.clone()));
        let shared = file.software().map(|_| defaults::<Deployment>());
        own.chain(shared.into_iter().flatten())
            .chain(usual_pace(file.timers()))
            .collect()
    }

    /// Returns the name, the default and the description of each option that has a default.
    pub fn described(&self) -> Vec<(String, Value, &'static str)> {
        let nodes = [(NODES, "the number of nodes"), Timers::OPTION];
        let own = self.product.as_ref().map_or(&[][..], |p| p.descriptions);
        let shared = self.software().map_or(&[][..], |_| Deployment::OPTIONS);
        let describe = |(name, default): (Value, Value)| {
            let name = name.as_str()?;
            let about = shared
                .iter()
                .chain(own)
                .chain(&nodes)
                .find(|(known, _)| *known == name);
            let declared = self.file.and_then(|file| file.options().get(name));
            let about = declared
                .map(|it| it.about.as_str())
                .or(about.map(|it| it.1));
            Some((name.to_owned(), default, about.unwrap_or_default()))
        };
        let options = self.default_options().into_iter();
        options.filter_map(describe).collect()
    }

    /// Checks that the option `name` can have this value. Accepts anything for the options of other targets.
    pub fn check_option(&self, name: &str, value: &Value) -> Result<(), String> {
        if name == NODES && !self.needs_cluster() {
            let nodes = serde_yaml::from_value::<u8>(value.clone());
            return nodes.map(drop).map_err(|e| e.to_string());
        }
        if let Some(declared) = self.file.and_then(|file| file.options().get(name)) {
            return declared.check(value);
        }
        let Some(product) = &self.product else {
            let one = Mapping::from_iter([(name.into(), value.clone())]);
            return read::<Deployment>(&self.own(&one)).map(drop);
        };
        let mut options = product.default_options.clone();
        options.insert(name.into(), value.clone());
        (product.check)(&self.own(&options))
    }

    /// Creates the system with these options on these nodes. Returns `None` for adapters. The service of a target that runs on
    /// this machine only describes it.
    pub fn service(&self, options: &Mapping, nodes: Vec<Node>) -> Option<Result<Service, Failure>> {
        let product = self.product.as_ref()?;
        let count = nodes.len();
        Some(self.made(product, options, count, |own| (product.service)(own, nodes)))
    }

    /// Makes a service of this many nodes, and tells it how they may fail.
    fn made(
        &self,
        product: &ErasedProduct,
        options: &Mapping,
        nodes: usize,
        make: impl FnOnce(&Mapping) -> Result<Service, String>,
    ) -> Result<Service, Failure> {
        let own = self.own(options);
        let told = |service: Service| Ok(service.failing((product.failings)(&own, nodes)?));
        make(&own).and_then(told).map_err(|why| self.refusal(&why))
    }

    /// Returns the target's server, if users can choose its release and its settings.
    pub fn software(&self) -> Option<&'static Software> {
        match self.file {
            Some(file) => file.software(),
            None => self.product.as_ref()?.software,
        }
    }

    /// Returns the timers of the server, if the target has the option `pace`.
    pub fn timers(&self) -> Option<Timers> {
        self.file.map_or_else(
            || self.product.as_ref()?.timers.filter(Timers::have_pace),
            AdapterFile::timers,
        )
    }

    /// Returns the timers of a built-in target, if it shortens any even at normal pace.
    pub fn makers_timers(&self) -> Option<Timers> {
        (self.product.as_ref()?.timers).filter(|it| !it.makers.is_empty())
    }

    /// Returns how to read the login of a built-in target from a Compose file.
    pub fn image(&self) -> Option<kit::ImageSettings> {
        self.product.as_ref()?.image
    }

    /// Returns the pace that these options choose, unless it is the normal one.
    pub fn pace(&self, options: &Mapping) -> Option<u64> {
        self.timers()
            .and(options.get(Timers::OPTION.0)?.as_u64())
            .filter(|it| *it != 1)
    }

    /// Returns the adapter's file with these options. Returns `None` for other targets, and for a file with a mistake.
    pub fn adapter_file(&self, options: &Mapping) -> Option<Result<AdapterFile, Failure>> {
        let file = self.file?.with(&self.own(options));
        Some(file.map_err(|why| self.refusal(&why)))
    }

    /// Returns the release and the settings that these options choose, if the target has such options.
    pub fn release(&self, options: &Mapping) -> Option<Result<Release, Failure>> {
        if let Some(file) = self.adapter_file(options) {
            return file.map(|file| file.release().cloned()).transpose();
        }
        let software = self.software()?;
        let release = release_of(software, self.timers(), &self.own(options));
        Some(release.map_err(|why| self.refusal(&why)))
    }

    /// Returns what `--at` accepts, or `None` if the target does not take that flag.
    pub fn attaching(&self) -> Option<Attaching> {
        if let Some(rules) = self.client().and_then(|it| find(&it.name)?.attaching()) {
            return Some(Attaching {
                path: None,
                ..rules
            });
        }
        let of_adapter = Attaching {
            tls: true,
            certificate: true,
            ..Attaching::PLAIN
        };
        (self.product.as_ref()).map_or(Some(of_adapter), |p| p.attaching)
    }

    /// Creates the system with these options for servers that are already running.
    pub fn attached(
        &self,
        options: &Mapping,
        servers: Servers,
        certificate: Option<ClientCertificate>,
    ) -> Result<Service, Failure> {
        if let Some(file) = self
            .adapter_file(options)
            .filter(|_| self.client().is_some())
        {
            return adapters::attached(file?, servers, certificate);
        }
        let Some(product) = &self.product else {
            let why = format!("{} does not support --at", self.name);
            return Err(Failure::usage(why));
        };
        // Behind routers, such options also tell the clients what to expect.
        if let Some(Ok(own)) = self.service(options, Vec::new())
            && own
                .system()
                .layout()
                .groups()
                .iter()
                .any(|it| it.serves_clients && it.keeps_data)
        {
            return Err(self.refusal("options that give nodes their roles cannot be set for servers that are already running"));
        }
        let (count, login) = (servers.at.len(), servers.login.clone());
        let make = |own: &Mapping| (product.attached)(own, servers, certificate);
        Ok(self
            .made(product, options, count, make)?
            .exporting_login(&login))
    }

    /// Returns a word for the guarantee that the options select, such as `serializable`. Returns `None` if the options do not change
    /// what the target promises. The word becomes part of the name of a run.
    pub fn variant(&self, options: &Mapping) -> Option<String> {
        match self.file {
            Some(file) => file.variant(options),
            None => (self.product.as_ref()?.variant)(&self.own(options)),
        }
    }

    /// Returns the general defaults that this target overrides, as pairs of a configuration key and a value, such as
    /// `("run.time", "2m")`.
    pub fn run_defaults(&self) -> Vec<(&'static str, &'static str)> {
        let original = self.client().and_then(|it| find(&it.name)).unwrap_or(self);
        let own = original
            .product
            .as_ref()
            .map_or(&[][..], |p| p.run_defaults);
        let workload = self.file.and_then(AdapterFile::workload);
        own.iter()
            .copied()
            .chain(workload.map(|it| ("workload", it)))
            // A library has no election to wait for.
            .chain(
                self.file
                    .filter(|it| it.is_library())
                    .map(|_| ("run.settle", "3s")),
            )
            .collect()
    }

    /// Returns the workloads for which an adapter names a checker, each with its path.
    pub fn checkers(&self) -> &'static [(&'static str, PathBuf)] {
        self.file.map_or(&[], AdapterFile::checkers)
    }

    /// Returns whether each client is a process.
    pub fn has_programs(&self) -> bool {
        self.file.is_some_and(AdapterFile::has_programs)
    }

    /// Returns the setups in which the target keeps its promises, as YAML.
    pub fn safe(&self) -> &'static str {
        let own = self.product.as_ref().map_or("", |p| p.safe);
        self.file.map_or(own, AdapterFile::safe)
    }

    /// Returns the options that change only what the clients do.
    pub fn client_options(&self) -> &'static [&'static str] {
        self.product.as_ref().map_or(&[], |p| p.client_options)
    }

    /// Returns the classes of errors that the target's clients record, apart from those that all targets share.
    pub fn error_classes(&self) -> &'static [ErrorClass] {
        let product = self.product.as_ref();
        product.map_or(adapter::ERROR_CLASSES, |p| p.error_classes)
    }

    /// Deserializes `options` into the type of this target's options.
    pub fn options<T: DeserializeOwned>(&self, options: &Mapping) -> Result<T, Failure> {
        read(&self.own(options)).map_err(|why| self.refusal(&why))
    }

    /// Returns the entries of `options` that the product's own type has. That leaves out [`NODES`], and the options of other
    /// targets, which the records of old runs contain.
    fn own(&self, options: &Mapping) -> Mapping {
        let (known, mut own) = (self.own_defaults(), options.clone());
        own.retain(|name, _| known.contains_key(name));
        own
    }

    fn refusal(&self, why: &str) -> Failure {
        Failure::usage(format!("target: {}: {why}", self.name))
    }
}

fn usual_pace(timers: Option<Timers>) -> Option<(Value, Value)> {
    timers.map(|_| (Timers::OPTION.0.into(), 1.into()))
}

fn release_of(
    software: &'static Software,
    timers: Option<Timers>,
    options: &Mapping,
) -> Result<Release, String> {
    let pace = options.get(Timers::OPTION.0).map_or(Some(1), Value::as_u64);
    Release::new(software, read(options)?)?.paced(
        &timers.unwrap_or_default(),
        timers.map_or(Some(1), |_| pace),
    )
}

fn defaults<T: Default + serde::Serialize>() -> Mapping {
    match serde_yaml::to_value(T::default()) {
        Ok(Value::Mapping(options)) => options,
        _ => Mapping::new(),
    }
}

fn read<T: DeserializeOwned>(options: &Mapping) -> Result<T, String> {
    serde_yaml::from_value(Value::Mapping(options.clone())).map_err(|e| e.to_string())
}

/// Reads the options that a product declares itself. Those of [`Deployment`] are left out, because the product may refuse them.
fn read_own<P: Product>(options: &Mapping) -> Result<P::Options, String> {
    let (known, mut own) = (defaults::<P::Options>(), options.clone());
    own.retain(|name, _| known.contains_key(name));
    read(&own)
}

/// Returns the command that installs this program with the cargo feature of a target.
pub fn adding(name: &str) -> String {
    format!("cargo install --path . --features {name}")
}

/// The targets that other crates add.
static OTHERS: OnceLock<Vec<fn() -> RegisteredTarget>> = OnceLock::new();

/// Adds targets to the built-in ones. Call it once, before any other function of this module.
pub fn add(others: Vec<fn() -> RegisteredTarget>) {
    // A second call has no effect.
    let _ = OTHERS.set(others);
}

/// Returns the targets that users select by name. These are all targets except those described by an adapter file.
pub fn targets() -> &'static [RegisteredTarget] {
    static ALL: OnceLock<Vec<RegisteredTarget>> = OnceLock::new();
    ALL.get_or_init(|| {
        let mut all = vec![
            RegisteredTarget::local::<embedded::Product>(TargetKind::Embedded),
            RegisteredTarget::local::<program::Product>(TargetKind::Program),
        ];
        all.extend(OPTIONAL.iter().map(|target| target()));
        all.extend(OTHERS.get().into_iter().flatten().map(|target| target()));
        all
    })
}

/// Returns the entry that stands for adapters in general, and for one whose file has a mistake.
fn adapter() -> &'static RegisteredTarget {
    static ADAPTER: OnceLock<RegisteredTarget> = OnceLock::new();
    ADAPTER.get_or_init(|| RegisteredTarget {
        kind: TargetKind::Adapter,
        name: "adapter",
        about: "your own database, described by an adapter file",
        keys: vec!["adapter", "at"],
        product: None,
        file: None,
    })
}

/// Returns all targets, including the entry for adapters.
pub fn all() -> impl Iterator<Item = &'static RegisteredTarget> {
    targets().iter().chain([adapter()])
}

/// Returns the targets that have an option with this name.
pub fn owners(option: &str) -> Vec<&'static RegisteredTarget> {
    let has = |target: &&RegisteredTarget| target.option_names().contains(&option);
    all().filter(has).collect()
}

/// Returns the keys that `target:` may have, for all targets together.
pub fn keys() -> &'static [&'static str] {
    static KEYS: OnceLock<Vec<&'static str>> = OnceLock::new();
    KEYS.get_or_init(|| {
        let mut keys = Vec::new();
        for key in all().flat_map(|target| &target.keys) {
            if !keys.contains(key) {
                keys.push(*key);
            }
        }
        keys
    })
}

/// Returns the target called `name`. If `name` is the path of an adapter file, returns the entry of that adapter.
pub fn find(name: &str) -> Option<&'static RegisteredTarget> {
    let named = targets().iter().find(|t| t.name == name);
    let path = Path::new(name);
    let own = || is_yaml(path).then(|| adapters::entry(path)).flatten();
    named
        .or_else(own)
        .or_else(|| is_adapter(name).then(adapter))
}

/// Returns true if a file name ends with `.yaml` or `.yml`.
pub fn is_yaml(path: &Path) -> bool {
    let end = path.extension().unwrap_or_default();
    ["yaml", "yml"]
        .iter()
        .any(|yaml| end.eq_ignore_ascii_case(yaml))
}

/// Returns true if `name` is the path of an adapter file.
pub fn is_adapter(name: &str) -> bool {
    let path = Path::new(name);
    is_yaml(path) && AdapterFile::is_meant_by(path)
}

/// Returns the name of a target. An adapter's name is in its file.
pub fn name_of(target: &str) -> String {
    let file = find(target).and_then(|entry| entry.file);
    file.map_or(target, |file| &file.name).to_owned()
}

/// Returns the cargo feature that this build lacks for the target called `name`, if any.
pub fn lacking_feature(name: &str) -> Option<&str> {
    // The feature `postgres` also builds the target `patroni`.
    let feature = if name == "patroni" { "postgres" } else { name };
    LACKING.contains(&feature).then_some(feature)
}

/// Returns the message that there is no such target, with a list of all targets.
pub fn unknown(name: &str) -> String {
    if let Some(feature) = lacking_feature(name) {
        return format!(
            "this build does not include {name}; to add it, run this in the schism checkout: {}",
            adding(feature)
        );
    }
    if is_yaml(Path::new(name)) && Path::new(name).is_file() {
        return format!("{name} is no adapter: it is empty, or lacks the key `adapter`");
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
    use std::collections::BTreeSet;

    use super::*;

    /// Returns the features that a feature of the manifest turns on.
    fn included_in(feature: &str) -> BTreeSet<&'static str> {
        let manifest = include_str!("../../../Cargo.toml");
        let (_, rest) = manifest.split_once(&format!("\n{feature} = [")).unwrap();
        let (list, _) = rest.split_once(']').unwrap();
        list.split('"').skip(1).step_by(2).collect()
    }

    #[test]
    fn the_feature_all_names_every_target_that_the_default_build_lacks() {
        let default = included_in("usual");
        let mut others = BTreeSet::from_iter(FEATURES.iter().copied());
        others.retain(|feature| !default.contains(feature));
        let mut all = included_in("all");
        all.retain(|feature| !feature.contains('/'));
        assert_eq!(all, others);
    }

    #[test]
    fn nodes_may_fail_in_the_same_ways_whoever_starts_them() {
        // A port that is bound, but refuses connections.
        let closed = tokio::net::TcpSocket::new_v4().unwrap();
        closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let port = closed.local_addr().unwrap().port();
        let nodes = Vec::from_iter((1..=3).map(|n| Node::new(format!("n{n}"), "127.0.0.1")));
        let compare = |target: &RegisteredTarget| {
            let options = Mapping::new();
            // Not every system runs on three nodes.
            let mut sizes = [3, 2, 1].into_iter().map(|size| &nodes[..size]);
            let start = |nodes: &[Node]| target.service(&options, nodes.to_vec());
            let nodes = sizes
                .find(|nodes| matches!(start(nodes), Some(Ok(_))))
                .unwrap();
            let started = start(nodes).unwrap();
            let mut started = started.unwrap().failings();
            started.excuses.retain(|it| !it.why.starts_with("schism "));
            let server = |node: &Node| kit::Server {
                node: node.clone(),
                port,
            };
            let servers = Servers {
                at: nodes.iter().map(server).collect(),
                login: kit::Login::default(),
                space: "space".to_owned(),
            };
            let running = target.attached(&options, servers, None).unwrap();
            assert_eq!(running.failings(), started, "{}", target.name);
            assert!(!started.recovers_within.is_zero(), "{}", target.name);
        };
        let attaches = |it: &&RegisteredTarget| it.attaching().is_some();
        std::thread::scope(|scope| {
            for target in targets().iter().filter(attaches) {
                scope.spawn(|| compare(target));
            }
        });
    }

    #[test]
    fn a_feature_has_the_name_of_its_target() {
        for feature in FEATURES {
            assert_ne!(
                find(feature).is_some(),
                LACKING.contains(feature),
                "{feature}"
            );
        }
    }

    #[test]
    fn every_option_is_described_and_accepts_its_default() {
        for target in targets() {
            for (name, default, about) in target.described() {
                assert!(!about.is_empty(), "{}: {name}", target.name);
                assert_eq!(target.check_option(&name, &default), Ok(()));
            }
        }
    }
}
