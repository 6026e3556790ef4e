//! Reads an adapter file: a YAML file in which users describe how schism calls and starts their database.
//!
//! ```yaml
//! adapter: mydb
//! port: 7000
//! ops:
//!   read:  { get: "/kv/{key}", value: "$.value", absent: 404 }
//!   write: { put: "/kv/{key}", json: { value: "{value}" } }
//!   cas:   { post: "/kv/{key}/cas", json: { from: "{from}", to: "{to}" }, mismatch: 409 }
//! ```
//!
//! `ops` maps each kind of call, such as `read`, to an HTTP request. It may cover the calls of any workload; see [`Ops`]. Instead of
//! `ops`, a file may specify a program that makes the calls: `stdio: python3 adapter.py`. The optional section `launch` says how
//! schism can start a node. The keys `recovers_within`, `leads`, `excuses`, `digest` and `catalogue` help to judge the nodes themselves.
//! `docs/reference/adapter.md` lists all keys.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use documented::{Documented, DocumentedFields};
use kit::{Release, Software, Timers};
use serde::{Deserialize, Deserializer, de};
use serde_json::{Value, json};
use serde_yaml::Mapping;
use workloads::own::{Declaration, HOW_TO_DECLARE};

use crate::{
    Address, Declared, DriverRef, Launch, Ops, Outcomes,
    declared::OwnWorkloads,
    driver_ref::Rules,
    health::{Checked, DigestCommand, Health, Pattern},
    jinja::{self, Script},
    json_workload::{self, JsonWorkload},
    library,
    operations::{ChoreSection, MembershipSection, Operations},
    options::Options,
    place,
    plan::Plan,
    primary::{Asking, Primary},
    release::{self, ReleaseSection, TinySection},
    roles::{Mistake, Roles},
    rules::OutcomesSection,
    transport::Transport,
};

/// An adapter, as its file describes it, with one choice of its options.
#[derive(Debug, Clone)]
pub struct AdapterFile {
    /// The name of the adapter: lower-case letters, digits and hyphens.
    pub name: String,
    /// The port on which nodes serve clients. It is 0 if there is no server, for example if the database is a file. If the user
    /// includes a port in the address of a node, that port is used instead.
    pub(crate) port: u16,
    /// The way in which clients call the database. With a [`client`](Self::client), it is a program without words.
    pub means: Means,
    /// The way in which schism can start a node.
    pub launch: Option<Launch>,
    /// The way to find out which node leads.
    pub(crate) primary: Option<Primary>,
    /// The directory that contains the adapter file. The programs that the file names run in this directory.
    pub dir: PathBuf,
    pub(crate) client: Option<DriverRef>,
    /// The `outcomes` of that client.
    pub(crate) rules: Rules,
    /// Whether clients reach the program of a library through its node.
    pub(crate) is_on_node: bool,
    pub(crate) transport: Transport,
    pub(crate) health: Health,
    pub(crate) operations: Operations,
    pub(crate) roles: Roles,
    /// The script that prints who owns a key.
    pub(crate) owner: Option<Script>,
    /// The property that the database promises, by workload.
    pub(crate) promises: BTreeMap<&'static str, &'static str>,
    /// The variables `options` and `settings` of templates.
    pub(crate) shared: serde_json::Map<String, Value>,
    release: Option<Release>,
    written: Arc<Written>,
}

/// The parts of a file that do not depend on the options, or that are not yet filled in.
#[derive(Debug)]
struct Written {
    path: PathBuf,
    timers: Option<Timers>,
    options: Options,
    calls: Calls,
    is_library: bool,
    is_exclusive: bool,
    promises: BTreeMap<String, String>,
    settings: BTreeMap<String, String>,
    software: Option<&'static Software>,
    safe: String,
    workload: Option<&'static JsonWorkload>,
    own: OwnWorkloads,
    sources: Vec<PathBuf>,
}

/// The way in which clients call the database.
#[derive(Debug, Clone)]
pub enum Means {
    /// Clients make HTTP requests.
    Http {
        /// The HTTP request for each kind of call.
        ops: Arc<Ops>,
        /// The rules that turn answers into outcomes.
        outcomes: Arc<Outcomes>,
        /// The time limit for an answer. If it is `None`, the deadline of the call applies.
        timeout: Option<Duration>,
    },
    /// Clients talk to a program in JSON Lines, and the program calls the database.
    Stdio(Words),
}

/// An error in an adapter's file.
#[derive(Debug, thiserror::Error)]
pub enum BadAdapter {
    /// The file cannot be read.
    #[error("cannot read {0}: {1}")]
    Read(PathBuf, io::Error),
    /// The file has a mistake at a certain place.
    #[error("{path}: {error}")]
    Yaml {
        /// The path of the file.
        path: PathBuf,
        /// The text of the file.
        text: String,
        /// The mistake and its place.
        error: serde_yaml::Error,
    },
    /// The file can be parsed, but its settings are incomplete or contradict each other.
    #[error("{0}: {1}")]
    Nonsense(PathBuf, String),
}

/// A file needs `adapter`, and either `ops` or `stdio`. Paths are relative to the file.
#[derive(Deserialize, Documented, DocumentedFields)]
#[serde(deny_unknown_fields, expecting = "a map with keys such as `adapter`")]
pub(crate) struct Section {
    /// The name: up to 40 lowercase letters, digits and hyphens.
    adapter: Name,
    /// The port on which nodes serve clients. Needed with `ops` or `launch`.
    port: Option<u16>,
    /// The workload of a run that names none. Default: the first of `workloads` by name, or else `register`. A hunt tries all that the
    /// adapter serves.
    workload: Option<String>,
    /// Workloads of your own, by name.
    #[serde(default)]
    workloads: BTreeMap<String, Declaration>,
    /// The HTTP request for each function, such as `read`, directly or under the name of its workload.
    ops: Option<Ops>,
    /// Which answers to these requests mean `ok`, `fail` and `info`; or what the errors of a `client` mean.
    outcomes: Option<de::IgnoredAny>, // `Meanings` reads it.
    /// The time limit of a request, such as `2s`. Default: the run's `op_timeout`.
    timeout: Option<Seconds>,
    /// The program that sends the operations, with its arguments. It runs in the folder of the file. To an operation that it does not know, it
    /// answers `"fail": "unsupported"`.
    stdio: Option<Words>,
    /// For a library, whose `stdio` has `{data}`: whether all clients share one instance of the program.
    #[serde(default)]
    exclusive: bool,
    /// A built-in client in place of `ops`: `postgres`, `mysql`, `redis`, `kafka`, `mongodb`, `etcd`, `nats` or `zookeeper`. Or a map
    /// with `name`, `user`, `password`, `inherit: [caveats, excuses]` and options of that target.
    client: Option<DriverRef>,
    /// Further files and folders that the program needs. A run keeps a copy of them.
    #[serde(default)]
    sources: Vec<PathBuf>,
    /// The options that users set with `--set target.NAME=VALUE`, by name.
    #[serde(default)]
    options: Options,
    /// The property that each workload expects, as for `--expect`. It may be a template over `options`. Default: the workload's own.
    #[serde(default)]
    promises: BTreeMap<String, String>,
    /// How schism starts a node.
    launch: Option<Launch>,
    /// Where the releases of the server come from.
    release: Option<ReleaseSection>,
    /// Settings of the server, by name. Tiny values and `target.settings` override them. Templates get the result as `settings`.
    #[serde(default)]
    settings: Mapping,
    /// Settings that time elections, with their usual values, such as `1000ms`. `target.pace` divides them, and hunts draw a timeout scale up to
    /// 4.
    #[serde(default)]
    timers: Mapping,
    /// Settings that make rare work common, by name. `target.tiny=true` and hunts use them.
    #[serde(default)]
    tiny: BTreeMap<String, TinySection>,
    /// The kinds of node by name, if they differ.
    #[serde(default)]
    roles: Roles,
    /// A script that prints the group, the node or the address that owns a key. It runs on a node with clients, and gets `$key`,
    /// `$space` and `$workload`.
    owner: Option<Script>,
    /// How to ask a node whether it leads.
    primary: Option<Primary>,
    /// A script that runs on the leader, and makes the node `to` the leader. It needs `primary.command`.
    move_leader: Option<Script>,
    /// The tasks of the fault `maintenance`, by name.
    #[serde(default)]
    chores: BTreeMap<String, ChoreSection>,
    /// How members leave and join, for the fault `membership`.
    membership: Option<MembershipSection>,
    /// The time that a node may need to serve again after all faults have ended.
    recovers_within: Option<Seconds>,
    /// Regular expressions for log lines that suggest a bug.
    #[serde(default)]
    leads: Vec<Pattern>,
    /// Failures of nodes that are part of the design.
    #[serde(default)]
    excuses: Vec<Checked>,
    /// A command that prints `POSITION DIGEST`, or a line `NAME POSITION DIGEST` for each part of the data. Nodes at the same position
    /// must agree.
    digest: Option<DigestCommand>,
    /// A command that prints a line `NAME DIGEST` or `NAME POSITION DIGEST` for each list that a node keeps, such as that of its
    /// tables. schism compares them in an audit, and after each round with a restart.
    catalogue: Option<DigestCommand>,
    /// The setups in which the database keeps its promises. `schism hunt` draws from them.
    #[serde(default)]
    safe: Vec<Mapping>,
}

/// The keys that are read again for each choice of options.
#[derive(Debug, Deserialize)]
struct Calls {
    #[serde(default)]
    client: serde_yaml::Value,
    #[serde(default)]
    ops: serde_yaml::Value,
    #[serde(default)]
    stdio: serde_yaml::Value,
}

/// The key `outcomes`, whose form depends on whether the file has a `client`.
#[derive(Default)]
struct Meanings {
    of_ops: OutcomesSection,
    of_client: Rules,
}

impl Meanings {
    fn read(text: &str, calls: &Calls) -> Result<Self, serde_yaml::Error> {
        #[derive(Deserialize)]
        struct Only<T> {
            outcomes: Option<T>,
        }
        let mut read = Self::default();
        match calls.client.is_null() {
            true => {
                read.of_ops = files::from_yaml::<Only<_>>(text)?
                    .outcomes
                    .unwrap_or_default()
            }
            false => {
                read.of_client = files::from_yaml::<Only<_>>(text)?
                    .outcomes
                    .unwrap_or_default()
            }
        }
        Ok(read)
    }
}

impl Section {
    /// Adds the `launch` of a library, if the file describes one. Returns whether it does.
    fn house(&mut self, calls: &Calls, dir: &Path) -> Result<bool, String> {
        let has_server = self.port.is_some()
            || self
                .launch
                .as_ref()
                .is_some_and(|it| it.command.is_some() || it.image.is_some());
        let words = self
            .stdio
            .as_ref()
            .filter(|it| !has_server && it.0.iter().any(|it| it.contains(library::DATA)));
        match words {
            Some(words) => {
                self.launch = Some(library::launch(
                    self.launch.take(),
                    (&calls.stdio, words),
                    self.exclusive,
                    (dir, &self.sources),
                )?)
            }
            None if self.exclusive => {
                return Err(
                    "`exclusive` applies only to a library: a `stdio` with {data}, and no `port`"
                        .to_owned(),
                );
            }
            None => {}
        }
        Ok(words.is_some())
    }

    /// Completes the roles, and refuses keys beside them that belong into one.
    fn settle_roles(&mut self, dir: &Path) -> Result<(), Mistake> {
        let of_role = [
            ("primary", self.primary.is_some()),
            ("digest", self.digest.is_some()),
            ("catalogue", self.catalogue.is_some()),
            ("chores", !self.chores.is_empty()),
            ("membership", self.membership.is_some()),
            ("move_leader", self.move_leader.is_some()),
        ];
        if let Some((key, _)) = of_role.iter().find(|it| it.1 && !self.roles.is_empty()) {
            return Err((
                vec![(*key).to_owned()],
                "move this key into each role that it applies to".to_owned(),
            ));
        }
        self.port = self.port.or(self.roles.port());
        self.roles.settle(&mut self.launch, dir)
    }

    /// Takes the declared workloads, and gives them their requests.
    fn declare(&mut self, dir: &Path) -> Result<OwnWorkloads, Mistake> {
        let section = std::mem::take(&mut self.workloads);
        let own = OwnWorkloads::of(section, dir, self.stdio.is_some())?;
        if self.client.is_some() && !own.all.is_empty() {
            let why =
                "a built-in `client` cannot send operations of your own; use `ops` or `stdio`";
            return Err((vec!["workloads".to_owned()], why.to_owned()));
        }
        if let Some(ops) = &mut self.ops {
            ops.declare(&own.all)?;
        }
        Ok(own)
    }

    /// Refuses keys that would have no effect.
    fn check(&self) -> Result<(), String> {
        let by_command = matches!(self.primary, Some(Primary(Asking::Command(_))));
        let of_nodes = [
            ("release", self.release.is_some()),
            ("settings", !self.settings.is_empty()),
            ("tiny", !self.tiny.is_empty()),
            ("timers", !self.timers.is_empty()),
            ("chores", !self.chores.is_empty()),
            ("membership", self.membership.is_some()),
            ("primary.command", by_command),
            ("owner", self.owner.is_some()),
        ];
        match of_nodes.iter().find(|(_, said)| *said) {
            Some((key, _)) if self.launch.is_none() => Err(format!(
                "`{key}` needs `launch`, because it applies only to nodes that schism starts"
            )),
            _ if self.move_leader.is_some() && !by_command => Err(
                "`move_leader` needs `primary: { command: … }`, with which the new leader is verified".to_owned(),
            ),
            _ => Ok(()),
        }
    }
}

impl AdapterFile {
    /// Reads the file of an adapter. Its options have their defaults.
    pub fn read(path: &Path) -> Result<Self, BadAdapter> {
        let text = files::read_yaml(path).map_err(|e| BadAdapter::Read(path.to_owned(), e))?;
        let calls = files::from_yaml::<Calls>(&text);
        let client = calls.as_ref().ok().map(|it| it.client.clone());
        if let Some(Err((key, why))) = client.filter(|it| !it.is_null()).map(DriverRef::of) {
            let (path, error) = (
                path.to_owned(),
                place::mistake(&text, &["client", key], &why),
            );
            return Err(BadAdapter::Yaml { path, text, error });
        }
        let section = files::from_yaml::<Section>(&text);
        let read = match calls {
            Ok(calls) => Meanings::read(&text, &calls).and_then(|it| Ok((section?, calls, it))),
            Err(error) => Err(section.err().unwrap_or(error)),
        };
        let (mut section, calls, meanings) = match read {
            Ok(all) => all,
            Err(error) => {
                let path = path.to_owned();
                return Err(BadAdapter::Yaml { path, text, error });
            }
        };
        let dir = match path.parent() {
            Some(dir) if dir != Path::new("") => dir,
            _ => Path::new("."),
        };
        let dir = dir
            .canonicalize()
            .map_err(|e| BadAdapter::Read(path.to_owned(), e))?;
        let placed = |(keys, why): Mistake| {
            let error = place::mistake(
                &text,
                &Vec::from_iter(keys.iter().map(String::as_str)),
                &why,
            );
            BadAdapter::Yaml {
                path: path.to_owned(),
                text: text.clone(),
                error,
            }
        };
        section.settle_roles(&dir).map_err(placed)?;
        let own = section.declare(&dir).map_err(placed)?;
        let file = Self::of((section, calls, meanings), own, path, dir)
            .map_err(|why| BadAdapter::Nonsense(path.to_owned(), why))?;
        Plan::try_roles(&file).map_err(placed)?;
        Ok(file)
    }

    /// Returns the error for a key of `client` that its target refuses, with its place in the file.
    pub fn mistake_in_client(&self, key: &str, why: &str) -> String {
        let path = &self.written.path;
        let error = place::mistake(
            &files::read_yaml(path).unwrap_or_default(),
            &["client", key],
            why,
        );
        let place = error
            .location()
            .map(|it| format!(":{}:{}", it.line(), it.column()));
        format!(
            "{}{}: client.{key}: {why}",
            path.display(),
            place.unwrap_or_default()
        )
    }

    /// Returns whether a file is meant to describe an adapter: it has the key `adapter` at its top level.
    pub fn is_meant_by(path: &Path) -> bool {
        #[derive(Deserialize)]
        struct Top {
            #[expect(dead_code, reason = "it is only looked for")]
            adapter: String,
        }
        // A file that is not YAML is known by its line, so that the reader of adapters reports the mistake.
        files::read_yaml(path).is_ok_and(|text| {
            text.lines().any(|line| line.starts_with("adapter:"))
                || files::from_yaml::<Top>(&text).is_ok()
        })
    }

    fn of(
        (mut said, calls, meanings): (Section, Calls, Meanings),
        own: OwnWorkloads,
        path: &Path,
        dir: PathBuf,
    ) -> Result<Self, String> {
        let is_library = said.house(&calls, &dir)?;
        said.port = said.port.or(said.client.as_ref().map(|it| it.port));
        said.check()?;
        if said.port.is_none() && (said.ops.is_some() || said.launch.is_some() && !is_library) {
            return Err("`port` is missing: add the port on which nodes serve clients".to_owned());
        }
        let means = match (said.ops, said.stdio) {
            (None, None) if said.client.is_some() && said.timeout.is_none() => {
                Means::Stdio(Words(Vec::new()))
            }
            _ if said.client.is_some() => {
                return Err("`client` takes the place of `ops`, `stdio` and `timeout`".to_owned());
            }
            (Some(ops), None) => Means::Http {
                ops: Arc::new(ops),
                outcomes: Arc::new(Outcomes::of(meanings.of_ops)?),
                timeout: said.timeout.map(|t| t.0),
            },
            (None, Some(words)) if said.outcomes.is_some() || said.timeout.is_some() => {
                return Err(format!(
                    "`outcomes` and `timeout` apply only to `ops`; {} handles outcomes and timeouts itself",
                    words.0.join(" ")
                ));
            }
            (None, Some(words)) => Means::Stdio(words),
            (Some(_), Some(_)) => return Err("use either `ops` or `stdio`, not both".to_owned()),
            (None, None) => {
                return Err(
                    "the file does not say how to send operations: add `ops` for HTTP, `client: postgres` for a known protocol, or `stdio: python3 adapter.py`"
                        .to_owned(),
                );
            }
        };
        let (mut launch, mut software) = (said.launch, None);
        if let Some(launch) = &mut launch {
            if said.roles.is_empty() {
                launch.settle(&dir)?;
            }
            let (name, section) = (&said.adapter.0, said.release.unwrap_or_default());
            software = Some(release::software(name, launch, section, said.tiny)?);
        }
        let named = |name: String| {
            own.named(&name).ok_or(format!(
                "workload: there is no {name:?}; `schism list workloads` shows all; {HOW_TO_DECLARE}"
            ))
        };
        if !said.timers.is_empty() && said.options.0.contains_key(Timers::OPTION.0) {
            return Err(
                "an adapter with `timers` has the option `pace`; choose another name".to_owned(),
            );
        }
        let written = Written {
            path: path.to_owned(),
            timers: release::timers(said.timers).map_err(|why| format!("timers: {why}"))?,
            workload: said
                .workload
                .map(named)
                .transpose()?
                .or(own.all.first().copied()),
            own,
            options: said.options,
            calls,
            is_library,
            is_exclusive: said.exclusive,
            promises: said.promises,
            settings: release::settings(said.settings).map_err(|why| format!("settings: {why}"))?,
            software,
            safe: match said.safe.is_empty() {
                true => String::new(),
                false => serde_yaml::to_string(&said.safe).map_err(|e| e.to_string())?,
            },
            sources: said.sources,
        };
        let file = Self {
            name: said.adapter.0,
            port: said.port.unwrap_or(0),
            means,
            launch,
            primary: said.primary,
            client: said.client,
            rules: meanings.of_client,
            is_on_node: false,
            transport: Transport::default(),
            dir,
            health: Health {
                recovers_within: said.recovers_within.map(|time| time.0).unwrap_or_default(),
                leads: said.leads.into_iter().map(|pattern| pattern.0).collect(),
                excuses: said.excuses.into_iter().map(|excuse| excuse.0).collect(),
                digest: said.digest,
                catalogue: said.catalogue,
            },
            operations: Operations {
                chores: said.chores,
                membership: said.membership,
                move_leader: said.move_leader,
            },
            roles: said.roles,
            owner: said.owner,
            promises: BTreeMap::new(),
            shared: serde_json::Map::new(),
            release: None,
            written: Arc::new(written),
        };
        file.with(&Mapping::new())
    }

    /// Returns whether the database is a library, whose program opens the data itself.
    pub fn is_library(&self) -> bool {
        self.written.is_library
    }

    /// Returns whether only one instance of a library's program may open the data.
    pub(crate) fn is_exclusive(&self) -> bool {
        self.written.is_exclusive
    }

    /// Returns the adapter for nodes that schism starts. The program of a library then runs there.
    #[must_use]
    pub fn on_nodes(mut self) -> Self {
        if self.is_library() {
            (self.is_on_node, self.port) = (true, library::PORT);
        }
        self
    }

    /// Returns the timers of the server, if the file names any.
    pub fn timers(&self) -> Option<Timers> {
        self.written.timers
    }

    /// Returns the adapter with these options: its own, and those of [`kit::Deployment`]. The others have their defaults.
    pub fn with(&self, chosen: &Mapping) -> Result<Self, String> {
        let (mut file, written) = (self.clone(), &self.written);
        let mut settings = written.settings.clone();
        if let (Some(software), Some(launch)) = (written.software, &self.launch) {
            let mut release = release::chosen(software, launch, chosen)?;
            if let Some(timers) = &written.timers {
                settings.extend(
                    timers
                        .settings
                        .iter()
                        .map(|it| (it.0.to_owned(), it.1.to_owned())),
                );
                release = release.paced(
                    timers,
                    chosen
                        .get(Timers::OPTION.0)
                        .map_or(Some(1), serde_yaml::Value::as_u64),
                )?;
            }
            settings.extend(release.settings().clone());
            if !(settings.is_empty() && software.tiny.is_empty()
                || self
                    .roles
                    .launches()
                    .chain([launch])
                    .any(|it| it.has("settings")))
            {
                return Err("settings would have no effect, because nothing in `launch` uses them; add a loop such as \
                            {% for name, value in settings | items %} --{{ name }}={{ value }} {% endfor %}".to_owned());
            }
            file.release = Some(release);
        }
        let variables = json!({ "options": written.options.values(chosen)?, "settings": settings });
        match &mut file.means {
            Means::Http { ops, .. } => {
                if let Some(mut filled) = filled::<Ops>("ops", &written.calls.ops, &variables)? {
                    let declared = filled.declare(&written.own.all);
                    declared.map_err(|(keys, why)| format!("{}: {why}", keys.join(".")))?;
                    *ops = Arc::new(filled);
                }
            }
            Means::Stdio(words) => {
                if let Some(filled) = filled("stdio", &written.calls.stdio, &variables)? {
                    *words = filled;
                }
            }
        }
        file.client = filled("client", &written.calls.client, &variables)?.or(file.client);
        file.promises.clear();
        for (workload, text) in &written.promises {
            let promise = promise(workload, text, &variables);
            file.promises
                .extend(promise.map_err(|why| format!("promises: {workload}: {why}"))?);
        }
        file.shared = variables.as_object().cloned().unwrap_or_default();
        if let Some(launch) = &mut file.launch {
            launch.shared.clone_from(&file.shared);
        }
        Ok(file)
    }

    /// Returns the options that the file declares.
    pub fn options(&self) -> &BTreeMap<String, Declared> {
        &self.written.options.0
    }

    /// Returns a suffix for the name of a run with these options, if any differs from its default.
    pub fn variant(&self, chosen: &Mapping) -> Option<String> {
        self.written.options.variant(chosen)
    }

    /// Returns the server, if the file says how to start it.
    pub fn software(&self) -> Option<&'static Software> {
        self.written.software
    }

    /// Returns the release and the settings that the options choose, if the file says how to start the server.
    pub fn release(&self) -> Option<&Release> {
        self.release.as_ref()
    }

    /// Returns the workload of a run that names none, if the file names one.
    pub fn workload(&self) -> Option<&'static str> {
        self.written.workload.map(|it| it.name)
    }

    /// Returns the workloads that the file declares.
    pub fn declared(&self) -> &[&'static JsonWorkload] {
        &self.written.own.all
    }

    /// Returns the workloads for which the file names a checker, each with its path.
    pub fn checkers(&self) -> &[(&'static str, PathBuf)] {
        &self.written.own.checkers
    }

    /// Returns the built-in workloads, and then those that the file declares.
    pub fn known_workloads(&self) -> impl Iterator<Item = &'static JsonWorkload> {
        let built_in = json_workload::all().iter();
        built_in.chain(self.declared().iter().copied())
    }

    /// Returns the one of them that has this name.
    pub fn workload_named(&self, name: &str) -> Option<&'static JsonWorkload> {
        self.written.own.named(name)
    }

    /// Returns the setups in which the database keeps its promises, like [`kit::Product::SAFE`].
    pub fn safe(&self) -> &str {
        &self.written.safe
    }

    /// Returns the files and folders that `sources`, `workloads` and `launch.files` name, as they are written.
    pub fn sources(&self) -> impl Iterator<Item = &PathBuf> {
        let sent = self
            .launch
            .iter()
            .chain(self.roles.launches().skip(1))
            .flat_map(|launch| launch.files.sources());
        let written = &self.written;
        written.sources.iter().chain(&written.own.files).chain(sent)
    }

    /// Returns the default address of a node.
    pub fn here(&self) -> Address {
        Address {
            host: "localhost".to_owned(),
            port: self
                .layout()
                .nodes()
                .first()
                .map_or(self.port, |it| self.ports_of(it).0),
        }
    }
}

/// Fills the options into the value of `key`, and reads it. Returns `None` if it has nothing to fill in.
fn filled<T: de::DeserializeOwned>(
    key: &str,
    said: &serde_yaml::Value,
    variables: &Value,
) -> Result<Option<T>, String> {
    let mut tree = said.clone();
    jinja::render_all(&mut tree, variables, false).map_err(|why| format!("{key}: {why}"))?;
    if tree == *said {
        return Ok(None);
    }
    // Only the reader of text takes a number where a text is expected, as in `X-Version: 2`.
    let text = serde_yaml::to_string(&tree).unwrap_or_default();
    let read = serde_yaml::from_str(&text).or_else(|_| serde_yaml::from_value(tree));
    read.map(Some).map_err(|why| format!("{key}: {why}"))
}

/// Reads an entry of `promises`. A template that leaves no text keeps the workload's usual promise.
fn promise(
    workload: &str,
    text: &str,
    variables: &Value,
) -> Result<Option<(&'static str, &'static str)>, String> {
    let workload = JsonWorkload::named(workload)
        .ok_or("there is no such workload; `schism list workloads` shows all")?;
    let (text, known) = (jinja::render(text, variables)?, (workload.expects)());
    match known.iter().find(|it| **it == text.trim()) {
        Some(promise) => Ok(Some((workload.name, *promise))),
        None if text.trim().is_empty() => Ok(None),
        None => Err(format!(
            "{:?} is not one of {}",
            text.trim(),
            known.join(", ")
        )),
    }
}

/// A name that can be part of a path.
struct Name(String);

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let name = String::deserialize(from)?;
        let good = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-';
        match (1..=40).contains(&name.len()) && name.bytes().all(good) && !name.starts_with('-') {
            true => Ok(Self(name)),
            false => Err(de::Error::custom(format!(
                "{name:?} is not a valid name: use up to 40 lowercase letters, digits and hyphens, as in my-db"
            ))),
        }
    }
}

/// A duration, written as `2s` or `500ms`.
#[derive(Debug)]
pub(crate) struct Seconds(pub(crate) Duration);

impl<'de> Deserialize<'de> for Seconds {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let text = String::deserialize(from)?;
        let bad = || de::Error::custom(format!("{text:?} is not a duration; write 2s or 500ms"));
        let read = |digits: &str| digits.parse::<u64>().ok().filter(|n| *n > 0);
        let time = match text.strip_suffix("ms") {
            Some(ms) => read(ms).map(Duration::from_millis),
            None => text
                .strip_suffix('s')
                .and_then(read)
                .map(Duration::from_secs),
        };
        time.map(Self).ok_or_else(bad)
    }
}

/// A program and its arguments. The file gives them as a list or as one string. A string is split into words as a shell would
/// split it, but nothing is expanded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Words(pub Vec<String>);

impl<'de> Deserialize<'de> for Words {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(
            untagged,
            expecting = "write a program and its arguments, as a string or a list of strings"
        )]
        enum Written {
            Text(String),
            List(Vec<String>),
        }
        let words = match Written::deserialize(from)? {
            Written::List(words) => Self::of(words),
            Written::Text(text) => Self::split(&text),
        };
        words.map_err(de::Error::custom)
    }
}

impl Words {
    pub(crate) fn split(text: &str) -> Result<Self, String> {
        Self::of(shlex::split(text).ok_or("the command has an unclosed quote")?)
    }

    fn of(words: Vec<String>) -> Result<Self, String> {
        match words.is_empty() {
            true => Err("the command is empty".to_owned()),
            false => Ok(Self(words)),
        }
    }
}

/// Returns an address that can be followed by a colon and a port. An IPv6 address gets brackets.
pub(crate) fn bracketed(address: &str) -> String {
    match address.contains(':') {
        true => format!("[{address}]"),
        false => address.to_owned(),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use control::{Node, System};

    use super::*;
    use crate::Launched;

    pub(crate) fn read(yaml: &str) -> Result<AdapterFile, String> {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("x.yaml");
        std::fs::write(&path, yaml).unwrap();
        let said = AdapterFile::read(&path).map_err(|e| e.to_string());
        said.map_err(|e| e.replace(dir.path().to_str().unwrap(), "DIR"))
    }

    const GOOD: &str = "
adapter: mydb
port: 7000
ops:
  read:  { get: '/kv/{key}', value: '$.value', absent: 404 }
  write: { put: '/kv/{key}', json: { value: '{value}' } }
  cas:   { post: '/kv/{key}/cas', json: { from: '{from}', to: '{to}' }, mismatch: [409, 412] }
launch:
  command: mydb --id {node} --listen {address}:{port} --data {data} --peers '{others}' --all={all}
  each: '{node}@{address}:{peer}'
";

    #[test]
    fn a_header_may_be_a_number_without_quotes() {
        for path in ["/kv/{key}", "/kv/{key}?mode={{ options.mode }}"] {
            let request = format!("get: '{path}', headers: {{ X-Version: 2 }}");
            let yaml = GOOD.replace("get: '/kv/{key}'", &request)
                + "options: { mode: { default: a, about: b } }\n";
            read(&yaml).unwrap().with(&Mapping::new()).unwrap();
        }
    }

    #[test]
    fn the_file_of_the_guide_is_read() {
        let file = read(GOOD).unwrap();
        let Means::Http { ops, .. } = &file.means else {
            panic!("{:?}", file.means)
        };
        assert_eq!(
            (file.name.as_str(), file.port, ops.workloads()),
            ("mydb", 7000, vec!["register"])
        );
        let nodes = [Node::new("n1", "10.0.0.1"), Node::new("n2", "fe80::1")];
        let argv = file
            .launch
            .unwrap()
            .argv(&nodes[1], &nodes, (7000, 7001), "/data dir");
        let expected = [
            "mydb",
            "--id",
            "n2",
            "--listen",
            "[fe80::1]:7000",
            "--data",
            "/data dir",
            "--peers",
            "n1@10.0.0.1:7001",
            "--all=n1@10.0.0.1:7001,n2@[fe80::1]:7001",
        ];
        assert_eq!(argv, expected);
    }

    #[test]
    fn the_keys_about_health_are_read_and_checked() {
        let keys = "
recovers_within: 30s
leads: ['bad checksum \\d+']
excuses: [{ covers: exit, after: [pause], says: lost the lease, why: it ends without a lease }]
digest: mydb digest {address}:{port} {data}
";
        let file = read(&format!("{GOOD}{keys}")).unwrap();
        let health = file.health;
        assert_eq!(health.recovers_within, Duration::from_secs(30));
        assert_eq!(health.leads, [r"bad checksum \d+"]);
        let excuse = control::Excuse::new(control::Excused::Exit, "it ends without a lease");
        assert_eq!(
            health.excuses,
            [excuse.after(&["pause"]).saying("lost the lease")]
        );
        let node = Node::new("n1", "::1");
        let scope = file.launch.unwrap().scope(crate::launch::Site {
            roles: None,
            node: &node,
            nodes: std::slice::from_ref(&node),
            ports: (7000, 7001),
            home: "/",
            data: "/d",
        });
        let words = health.digest.unwrap().words("digest", &scope, "/").unwrap();
        assert_eq!(words, ["/", "mydb", "digest", "[::1]:7000", "/d"]);
        for (from, to, told) in [
            (
                "bad checksum",
                "bad (checksum",
                "not a valid regular expression: unclosed group",
            ),
            ("bad checksum", "|bad checksum", "matches an empty line"),
            (
                "says: lost",
                "says: lost)",
                "`says`: \"lost) the lease\" is not a valid",
            ),
            ("covers: exit", "covers: crash", "unknown variant `crash`"),
            ("{data}", "{dir}", "unknown placeholder {dir}"),
        ] {
            let said = read(&format!("{GOOD}{}", keys.replace(from, to))).unwrap_err();
            assert!(said.contains(told), "{said}");
        }
    }

    #[test]
    fn a_node_leads_only_if_its_answer_has_exactly_the_expected_value() {
        let with = |when: &str| {
            let text = format!("{GOOD}primary: {{ get: /status, when: \"{when}\" }}\n");
            read(&text).map(|file| match file.primary.unwrap().0 {
                Asking::Http { when, .. } => when,
                other => panic!("{other:?}"),
            })
        };
        let word = with("$.role == 'leader'").unwrap();
        assert!(word.holds_in(r#"{"role": "leader"}"#));
        for other in [
            r#"{"role": "follower"}"#,
            "{}",
            "",
            r#"{"role": ["leader"]}"#,
        ] {
            assert!(!word.holds_in(other), "{other}");
        }
        assert!(
            with("$.leads == true")
                .unwrap()
                .holds_in(r#"{"leads": true}"#)
        );
        for bad in ["$.role", "$.role == leader", "role == 'leader'"] {
            let said = with(bad).unwrap_err();
            assert!(said.contains("such as $.role == 'leader'"), "{said}");
        }
    }

    const OPTIONS: &str = r#"
adapter: mydb
port: 7000
stdio: python3 a.py --reads {{ options.reads }}
options:
  reads: { default: fresh, values: [fresh, stale] }
  sync: { default: true }
promises: { set-full: "{% if options.reads == 'fresh' %}linearizable{% endif %}" }
settings: { a: 1, b: 1, c: 1 }
tiny: { b: { value: 2 }, c: { value: 2 } }
launch:
  command: mydb {count} {index} {% for name, value in settings | items %} {{ name }}={{ value }} {% endfor %}
  env: { SYNC: "{{ options.sync }}" }
"#;

    fn chosen(yaml: &str) -> Result<AdapterFile, String> {
        read(OPTIONS)?.with(&serde_yaml::from_str(yaml).unwrap())
    }

    #[test]
    fn options_reach_the_program_the_promises_and_the_command() {
        assert_eq!(chosen("{}").unwrap().promises["set-full"], "linearizable");
        let options = "{ reads: stale, sync: false, tiny: true, settings: { c: 3 } }";
        let file = chosen(options).unwrap();
        assert!(file.promises.is_empty());
        assert!(matches!(&file.means, Means::Stdio(words) if words.0[2..] == ["--reads", "stale"]));
        let variant = file.variant(&serde_yaml::from_str(options).unwrap());
        assert_eq!(variant.as_deref(), Some("stale-sync-false"));
        let nodes = [Node::new("n1", "a"), Node::new("n2", "b")];
        let argv = file.launch.unwrap().argv(&nodes[1], &nodes, (1, 2), "/d");
        assert_eq!(argv.join(" "), "env SYNC=false mydb 2 1 a=1 b=2 c=3");
    }

    #[test]
    fn what_would_have_no_effect_is_refused() {
        for (options, told) in [
            ("{ reads: old }", "`fresh`, `stale`"),
            ("{ sync: 1 }", "true or false"),
            ("{ version: '1.2' }", "no `release: { from"),
        ] {
            let said = chosen(options).unwrap_err();
            assert!(said.contains(told), "{said}");
        }
        for (from, to, told) in [
            (
                "linearizable",
                "strong",
                "\"strong\" is not one of eventual",
            ),
            ("set-full", "sets", "no such workload"),
            ("sync: {", "version: {", "choose another name"),
            ("default: fresh", "default: new", "the default of `reads`"),
            ("in settings", "in options", "nothing in `launch` uses them"),
            (
                "{{ options.reads }}",
                "{{ options.read }}",
                "stdio: undefined value",
            ),
            (
                "  env:",
                "  files: { ../a: { text: a } }\n  env:",
                "relative path within",
            ),
            (
                "  env:",
                "  files: { a: {} }\n  env:",
                "exactly one of copy",
            ),
            ("tiny:", "move_leader: mydb move\ntiny:", "needs `primary"),
        ] {
            let said = read(&OPTIONS.replace(from, to)).unwrap_err();
            assert!(said.contains(told), "{said}");
        }
        let (fixed, other) = (
            GOOD.replace("command: mydb", "command: /opt/mydb"),
            "\nrelease: { program: bin/mydb }\n",
        );
        let with_build = |text: &str| {
            read(text)
                .unwrap()
                .with(&serde_yaml::from_str("binaries: /new").unwrap())
        };
        for text in [fixed.clone(), fixed + other] {
            assert!(with_build(&text).unwrap_err().contains("without a folder"));
        }
        assert!(with_build(&format!("{GOOD}{other}")).is_ok());
    }

    #[test]
    fn a_template_that_fails_for_one_node_is_refused_before_the_start() {
        let text = GOOD.replace("--all={all}", "{{ others[1].address }}");
        let file = Arc::new(read(&text).unwrap());
        let on = |count| {
            let nodes = (1..=count).map(|n| Node::new(format!("n{n}"), "a"));
            Launched::on(Arc::clone(&file), nodes.collect())
        };
        assert!(on(3).unwrap().data_files().is_some());
        assert!(
            on(2)
                .unwrap_err()
                .contains("for n1: launch.command: undefined value")
        );
    }

    #[test]
    fn an_error_names_the_line_and_says_how_to_fix_it() {
        for (from, to, told) in [
            (
                "'/kv/{key}', value",
                "'/kv/{kye}', value",
                "unknown placeholder {kye}",
            ),
            ("value: '$.value'", "value: 'value'", "not a valid JSONPath"),
            ("put:", "puut:", "unknown field `puut`"),
            ("put: '/kv/{key}'", "put: 'kv/{key}'", "begin with a slash"),
            (", mismatch: [409, 412]", "", "`mismatch` is missing"),
            ("absent: 404", "mismatch: 404", "applies only to `cas`"),
            ("absent: 404", "absent: 4o4", "a status such as 409"),
            ("adapter: mydb", "adapter: ../mydb", "not a valid name"),
        ] {
            let said = read(&GOOD.replace(from, to)).unwrap_err();
            assert!(said.contains(told) && said.contains(" at line "), "{said}");
        }
        let neither = read("adapter: x\nport: 1\n").unwrap_err();
        assert!(
            neither.contains("DIR/x.yaml: the file does not say how to send operations"),
            "{neither}"
        );
        let both = read(&format!("{GOOD}stdio: python3 a.py\n")).unwrap_err();
        assert!(both.contains("not both"), "{both}");
        let quoted = read("adapter: x\nport: 1\nstdio: 'python3 \"a.py'\n").unwrap_err();
        assert!(quoted.contains("unclosed quote"), "{quoted}");
    }
}
