//! Creates or finds the nodes, and determines which system runs on them. Nothing is deployed yet.

pub(super) mod admit;
mod hosts;
mod pending_facts;
pub mod roles;
mod running;

use std::{
    collections::BTreeSet,
    hash::{BuildHasher, RandomState},
    net::IpAddr,
    path::Path,
    sync::Arc,
};

use adapter::{AdapterFile, AdapterTarget, Attached, Complaints, Launched, Means};
use config::{At, Config, LabChoice, NodeSource, SeedChoice, read_adapter};
use control::{Cluster, Command, Node, Remote, RemoteExt, System};
use embedded::{Embedded, EmbeddedConfig, LaunchError};
use exit::Failure;
use files::passwords;
use kit::{Deployment, Service, Tls};
use lab::{Lab, LabConfig, LabError};
use nodes::{
    cluster::{access::Access, lease::Lease, namespaces::Space, needs, ownership},
    containers,
};
use output::ui::Ui;
use process::current_exe::ourselves;
use registry::{RegisteredTarget, TargetKind};

pub use self::hosts::{check_clients, hosts, locate};
pub(crate) use self::pending_facts::PendingFacts;
use self::running::{composed, contained, supervised};
use super::residents;

/// The name prefix of the temporary directories for nodes on this machine. The process id of the run follows the prefix.
pub const PLACE: &str = "schism-";

/// The name of the data on servers that end with the run. The labs that try crash states must agree on it.
const OURS: &str = "schism";

/// How else a program on this machine can get a secret.
const INHERITED: &str = "let the program read it from a variable, which it inherits from schism";

/// The nodes of a run, and the system on them.
pub struct Provisioned {
    /// The connections to the nodes.
    pub cluster: Cluster,
    /// The description of how to reach the nodes, as it is saved in the run's directory.
    pub(crate) access: Access,
    /// The system, with its clients.
    pub service: Service,
    /// The adapter's file, if the system has one.
    pub adapter: Option<Arc<AdapterFile>>,
    /// The directory for the error output of the adapter's programs. It is set later, once the run has a directory.
    pub(crate) complaints: Complaints,
    /// The record of the data that the run stores on existing servers. It is set only for a built-in target that is already
    /// running or that runs in containers.
    pub(crate) space: Option<Space>,
    /// What can be learnt only from the running servers.
    pub(crate) later: PendingFacts,
    /// The resources that must exist until the end of the run.
    pub(crate) held: Resources,
}

/// The lab, containers or temporary directory that the nodes depend on. Dropping this value removes those that the run created.
#[derive(Default)]
pub(crate) struct Resources {
    _lab: Option<NodeResources>,
    containers: Option<containers::Started>,
    _place: Option<tempfile::TempDir>,
}

impl Resources {
    /// Returns the lease of the nodes, if they exist without the run.
    pub(crate) fn lease(&self) -> Option<&Lease> {
        self._lab.as_ref()?.lease.as_ref()
    }

    /// Returns what keeps the containers, if an engine runs the nodes.
    pub(crate) fn containers(&self) -> Option<&containers::Started> {
        self.containers.as_ref()
    }
}

/// What keeps hosts, or the nodes of a lab, for a run.
pub struct NodeResources {
    lease: Option<Lease>,
    _lab: Option<Lab>,
}

impl Provisioned {
    /// Returns nodes with a system that needs nothing else.
    fn new(cluster: Cluster, access: Access, service: Service) -> Self {
        Self {
            cluster,
            access,
            service,
            adapter: None,
            complaints: Complaints::default(),
            space: None,
            later: PendingFacts::default(),
            held: Resources::default(),
        }
    }

    /// Returns nodes that are processes on this machine, with their files in `place`.
    fn local(
        nodes: Vec<Node>,
        place: tempfile::TempDir,
        service: Service,
    ) -> Result<Self, Failure> {
        let access = Access::Embedded {
            nodes,
            place: place.path().to_owned(),
        };
        let mut local = Self::new(access.connect()?, access, service);
        local.held._place = Some(place);
        Ok(local)
    }
}

/// Connects to the nodes that a configuration names, or creates them.
pub fn provision(
    entry: &RegisteredTarget,
    config: &Config,
    ui: &Ui,
) -> Result<Provisioned, Failure> {
    admit::admit(entry, config)?;
    let mut found = by_source(entry, config, ui)?;
    found.cluster = described(grouped(found.cluster, &**found.service.system()), config)?;
    check_clients(&mut found.cluster, config, &**found.service.system())?;
    if ownership::is_in_question(config) {
        ownership::vacant(&found.cluster, &**found.service.system())?;
    }
    Ok(found)
}

/// Gives the nodes the roles and groups of their system, if it has any.
pub fn grouped(cluster: Cluster, system: &dyn System) -> Cluster {
    match system.layout() {
        layout if layout.is_empty() => cluster,
        layout => cluster.with_layout(&layout),
    }
}

/// Adds what the configuration says about the nodes.
pub fn described(cluster: Cluster, config: &Config) -> Result<Cluster, Failure> {
    roles::check_sharing(&cluster, config)?;
    let names = Vec::from_iter(cluster.nodes().iter().map(|node| node.name.as_str()));
    let mut named = config.cluster.addresses.iter();
    if let Some((name, _)) = named.clone().find(|(it, _)| !names.contains(&it.as_str())) {
        return Err(Failure::usage(format!(
            "cluster.addresses: there is no node {name:?}; the nodes are {}",
            names.join(", ")
        )));
    }
    let is_vital = |ip: &&IpAddr| {
        ip.is_loopback()
            || ip.is_unspecified()
            || cluster.control_addresses.contains(&ip.to_string())
    };
    if let Some(ip) = named.find_map(|(_, all)| all.iter().find(is_vital)) {
        return Err(Failure::usage(format!(
            "cluster.addresses: cutting {ip} would cut a node off from itself or from schism; give the proxy an address of its own"
        )));
    }
    let cluster = cluster.with_addresses(config.cluster.addresses.clone());
    Ok(match config.cluster.boot {
        Some(time) => cluster.booting_within(time.0),
        None => cluster,
    })
}

fn by_source(entry: &RegisteredTarget, config: &Config, ui: &Ui) -> Result<Provisioned, Failure> {
    if let Some(described) = config
        .cluster
        .supervised
        .as_ref()
        .filter(|_| entry.needs_cluster())
    {
        return supervised(entry, config, described, ui);
    }
    match (entry.kind, NodeSource::of(config)) {
        (TargetKind::Embedded, _) => embedded(entry, config),
        (TargetKind::Program, _) => simulated(entry, config),
        (_, NodeSource::Containers) => contained(entry, config, ui),
        (_, NodeSource::Composed) => composed(entry, config, ui),
        (TargetKind::Product, NodeSource::Attached) => served(config, ui),
        (TargetKind::Product, _) => product(entry, config, ui),
        (TargetKind::Adapter, NodeSource::Attached) if !entry.has_own_calls() => served(config, ui),
        (TargetKind::Adapter, NodeSource::Attached) => attached(config, ui),
        (TargetKind::Adapter, _) => launched(config, ui),
    }
}

/// Starts the processes of the embedded store in a directory of their own.
pub(super) fn embedded(entry: &RegisteredTarget, config: &Config) -> Result<Provisioned, Failure> {
    let options: embedded::Options = entry.options(&config.target.options)?;
    let place = place()?;
    let launch = EmbeddedConfig {
        dir: place.path().join("store"),
        exe: ourselves()?,
        nodes: config.target.nodes.into(),
        mode: options.mode(),
    };
    let store = Embedded::launch(launch).map_err(|e| match e {
        LaunchError::Config(why) => Failure::usage(why),
        other => Failure::infrastructure(other.to_string()),
    })?;
    Provisioned::local(store.nodes().to_vec(), place, store.service())
}

/// Refuses a configuration that names a cluster, if the target can run only on this machine.
pub fn only_here(config: &Config, what: &str) -> Result<(), Failure> {
    let elsewhere = match NodeSource::of(config) {
        NodeSource::Machines | NodeSource::Supervised => " and does not support --lab or --node",
        NodeSource::Containers | NodeSource::Composed => ", not in containers",
        NodeSource::Unnamed | NodeSource::Attached => return Ok(()),
    };
    Err(Failure::usage(format!(
        "{what} runs on this machine{elsewhere}; set the number of its nodes with --nodes",
    )))
}

/// Creates a directory for the files of nodes on this machine.
fn place() -> Result<tempfile::TempDir, Failure> {
    let made = tempfile::Builder::new()
        .prefix(&format!("{PLACE}{}-", std::process::id()))
        .tempdir();
    made.map_err(|e| {
        Failure::infrastructure(format!(
            "cannot create a temporary directory for the nodes: {e}"
        ))
    })
}

/// Starts the network between the copies of a user's program. The seed decides what happens to their messages.
pub(super) fn simulated(entry: &RegisteredTarget, config: &Config) -> Result<Provisioned, Failure> {
    let options: program::Options = entry.options(&config.target.options)?;
    let seed = match config.run.seed {
        SeedChoice::Fixed(seed) => seed.derive("network").0,
        SeedChoice::Random => 0,
    };
    let place = place()?;
    let launch = options
        .launch(
            place.path().join("nodes"),
            ourselves()?,
            config.target.nodes.into(),
            seed,
        )
        .map_err(Failure::usage)?;
    files::secrets::refuse_arguments(&launch.program)
        .map_err(|why| Failure::usage(format!("target.program: {why}; {INHERITED}")))?;
    let nodes = program::Program::launch(&launch)
        .map_err(|e| Failure::infrastructure(format!("cannot start the network of nodes: {e}")))?;
    Provisioned::local(nodes.nodes().to_vec(), place, nodes.service())
}

/// Prepares a system that schism can start itself, on the nodes of a cluster.
fn product(entry: &RegisteredTarget, config: &Config, ui: &Ui) -> Result<Provisioned, Failure> {
    let service = |nodes| {
        let made = entry.service(&config.target.options, nodes);
        made.expect("every product has a service")
    };
    // Create the service without nodes first, so that invalid options are reported before any node is set up.
    let anywhere = service(Vec::new())?;
    let (access, lab) = nodes(config, ui, || {
        // The nodes of a lab cannot reach a package server, but they see what is installed on this machine. So install the
        // system on this machine.
        if let Some(server) = anywhere
            .system()
            .server()
            .filter(|server| !needs::is_here(server))
        {
            ui.note(&format!("this machine lacks {server}, so schism is installing its package; this may take a few minutes"));
        }
        let here = Arc::new(needs::here()) as Arc<dyn Remote>;
        let cluster = Cluster::new(vec![here], Vec::new());
        Ok(anywhere.system().install(&cluster)?)
    })?;
    let cluster = residents::connect(&access, config)?;
    become_root(&cluster)?;
    have_tools(&cluster)?;
    let service = service(cluster.nodes().to_vec())?;
    let processes = service.system().processes();
    let nodes = cluster.nodes().iter();
    for daemon in nodes.filter_map(|node| processes?.as_daemon(node)) {
        daemon.refuse_secrets().map_err(|why| {
            Failure::usage(format!(
                "target.settings: {why}, because {} gets this setting as an argument; use an adapter, whose `launch.files` can have it",
                entry.name
            ))
        })?;
    }
    let mut provisioned = Provisioned::new(cluster, access, service);
    provisioned.held._lab = lab;
    Ok(provisioned)
}

/// Prepares a built-in target on servers that are already running. Schism only sends calls to the servers, and injects no faults.
fn served(config: &Config, ui: &Ui) -> Result<Provisioned, Failure> {
    let mut target = config.target.clone();
    let adapter = registry::is_adapter(&target.adapter)
        .then(|| adapter_file(config))
        .transpose()?;
    if target.at.is_empty() {
        target
            .at
            .extend(adapter.iter().map(|it| At::from(it.here())));
    }
    let space = Space::new(&target);
    let service = space.service()?;
    ui.note(&format!(
        "{} is already running, so no faults are injected; this run writes only to {}, which is removed at the end",
        config.target.adapter, space.name
    ));
    let nodes = target.at.iter().enumerate();
    let access = Access::Attached {
        nodes: nodes
            .map(|(i, at)| Node::new(format!("n{}", i + 1), &at.address.host))
            .collect(),
    };
    Ok(Provisioned {
        adapter,
        later: PendingFacts {
            space: Some(space.clone()),
            runtime: None,
        },
        space: Some(space),
        ..Provisioned::new(access.connect()?, access, service)
    })
}

/// Returns the number of servers, if the target or its Compose file sets it. The run reports any error.
pub fn fixed_size(config: &Config) -> Option<u8> {
    let entry = registry::find(&config.target.adapter).filter(|it| it.needs_cluster())?;
    match NodeSource::of(config) {
        NodeSource::Composed => Some(
            containers::lab::Project::read(config, usual_port(entry, config).ok()?)
                .ok()?
                .sizes()[0],
        ),
        _ => entry
            .adapter_file(&config.target.options)?
            .ok()?
            .is_library()
            .then_some(1),
    }
}

/// Returns the port at which a target usually serves clients.
pub fn usual_port(entry: &RegisteredTarget, config: &Config) -> Result<u16, Failure> {
    let anywhere = Node::new("n1", "127.0.0.1");
    match entry.service(&config.target.options, Vec::new()) {
        Some(service) => Ok(service?.system().client_port(&anywhere)),
        None => Ok(adapter_file(config)?.here().port),
    }
}

/// Prepares the user's own database on the nodes of a cluster.
fn launched(config: &Config, ui: &Ui) -> Result<Provisioned, Failure> {
    let file = adapter_file(config)?;
    launchable(&file, &[])?;

    let (access, lab) = nodes(config, ui, || Ok(()))?;
    let cluster = residents::connect(&access, config)?;
    become_root(&cluster)?;
    have_tools(&cluster)?;
    let system = launchable(&file, cluster.nodes())?
        .called_at(config.target.at.iter().map(|it| it.address.clone()));
    let cluster = grouped(cluster, &system);
    let mut provisioned = match file.client() {
        Some(_) => {
            let at = Vec::from_iter(
                cluster
                    .members()
                    .iter()
                    .map(|it| system.addresses()[&it.name].clone()),
            );
            let space = Space::on(&config.target, cluster.members(), at).called(OURS);
            let service = space
                .service()?
                .on(Arc::new(system.in_space(OURS).asking(space.each()?)));
            Provisioned {
                later: PendingFacts {
                    space: Some(space),
                    runtime: None,
                },
                ..Provisioned::new(cluster, access, service)
            }
        }
        None => {
            let target = AdapterTarget::new(
                Arc::clone(&file),
                system.addresses(),
                config.run.op_timeout.0,
            )
            .beside(&config.beside);
            let (complaints, system) = (target.complaints(), system.in_space(target.space()));
            Provisioned {
                complaints,
                ..Provisioned::new(cluster, access, target.service(Arc::new(system)))
            }
        }
    };
    (provisioned.adapter, provisioned.held._lab) = (Some(file), lab);
    Ok(provisioned)
}

/// Prepares the user's own database on servers that are already running. Schism only sends calls to it, and injects no faults.
fn attached(config: &Config, ui: &Ui) -> Result<Provisioned, Failure> {
    let file = adapter_file(config)?;
    let mut at = Vec::from_iter(config.target.at.iter().map(|it| it.address.clone()));
    if at.is_empty() {
        at.push(file.here());
    }
    let system = Attached::new(Arc::clone(&file), &at);
    let first = fresh_keys();
    let target = AdapterTarget::new(
        Arc::clone(&file),
        system.addresses().clone(),
        config.run.op_timeout.0,
    )
    .beside(&config.beside);
    let why = match config.target.at.is_empty() {
        true => format!("{} does not say how to start a node", file.name),
        false => format!("{} is already running", file.name),
    };
    ui.note(&format!(
        "{why}, so no faults are injected; this run writes only to new keys, from {first} on, or to the new space {}",
        target.space()
    ));
    let access = Access::Attached {
        nodes: system.nodes().to_vec(),
    };
    Ok(Provisioned {
        cluster: access.connect()?,
        access,
        complaints: target.complaints(),
        service: target.keys_from(first).service(Arc::new(system)),
        adapter: Some(file),
        space: None,
        later: PendingFacts::default(),
        held: Resources::default(),
    })
}

/// Returns the first key of a range that no other run uses. The keys must be new, because runs leave their data behind. They are
/// below 2^53, because many JSON parsers round larger integers.
fn fresh_keys() -> i64 {
    let mut random = [0; 8];
    // Errors are ignored, because `getrandom` is not known to fail on any machine. If it did fail, several runs would use the same
    // keys.
    let _ = rustix::rand::getrandom(&mut random, rustix::rand::GetRandomFlags::empty());
    let draw = i64::try_from(u64::from_ne_bytes(random) >> 20).expect("44 bits");
    (1 << 52) + (draw << 7)
}

/// Reads the adapter that the configuration names, with its options.
pub fn adapter_file(config: &Config) -> Result<Arc<AdapterFile>, Failure> {
    let file = encrypted(Arc::unwrap_or_clone(filled_adapter(config)?), config)?;
    if let Means::Stdio(words) = &file.means {
        files::secrets::refuse_arguments(&words.0)
            .map_err(|why| Failure::usage(format!("{}: stdio: {why}; {INHERITED}", file.name)))?;
    }
    Ok(Arc::new(file))
}

/// Gives an adapter the encryption that the configuration asks for, with a key or with `https://`.
fn encrypted(file: AdapterFile, config: &Config) -> Result<AdapterFile, Failure> {
    let (target, name) = (&config.target, file.name.clone());
    let is_plain = target.at.iter().all(|it| it.encrypted != Some(true));
    let encryption = target.login.encryption(is_plain);
    // Clients reach a container by an address, which its certificate can hardly know.
    let aliases = match encryption.tls {
        Tls::Verified { .. } => containers::host_names(&config.cluster)?,
        Tls::Off | Tls::Unverified => Vec::new(),
    };
    file.encrypting(&encryption, aliases)
        .map_err(|why| Failure::usage(format!("target: {name}: {why}")))
}

fn filled_adapter(config: &Config) -> Result<Arc<AdapterFile>, Failure> {
    let target = &config.target;
    passwords::note_adapter(Path::new(&target.adapter));
    let entry = registry::find(&target.adapter);
    let Some((entry, file)) = entry.and_then(|it| Some((it, it.adapter_file(&target.options)?)))
    else {
        return read_adapter(Path::new(&target.adapter));
    };
    let chosen: Deployment = entry.options(&target.options)?;
    if NodeSource::of(config) != NodeSource::Machines && chosen != Deployment::default() {
        return Err(Failure::usage(format!(
            "target: {}: a release and settings can be chosen only for nodes that schism starts; add --lab 3 or --node HOST",
            entry.name
        )));
    }
    match file? {
        file if !file.is_library() || config.nodes.takes_only_calls => Ok(Arc::new(file)),
        file if NodeSource::of(config) == NodeSource::Machines
            && config.cluster.nodes.is_empty() =>
        {
            Ok(Arc::new(file.on_nodes()))
        }
        file => Err(Failure::usage(format!(
            "{} is a library, which gets faults only in a lab: use --lab 1",
            file.name
        ))),
    }
}

/// Returns the executables that a node needs for an adapter's database, or that all need: the first words of the launch commands.
/// There are none if a run may bring them.
pub fn programs(config: &Config, nodes: &[Node], node: &str) -> Result<BTreeSet<String>, Failure> {
    let one = roles::stand_ins(config, 1);
    let nodes = if nodes.is_empty() { &one } else { nodes };
    let launched = launchable(&adapter_file(config)?, nodes)?;
    let meant = nodes
        .iter()
        .find(|it| it.name == node)
        .map_or(nodes, std::slice::from_ref);
    Ok(meant
        .iter()
        .filter(|_| launched.needs_program())
        .map(|it| launched.program_of(it))
        .collect())
}

/// Returns the system that a run would start on these nodes.
pub fn system(
    entry: &RegisteredTarget,
    config: &Config,
    nodes: &[Node],
) -> Result<Arc<dyn System>, Failure> {
    match entry.service(&config.target.options, nodes.to_vec()) {
        Some(service) => Ok(Arc::clone(service?.system())),
        None => Ok(Arc::new(launchable(&adapter_file(config)?, nodes)?)),
    }
}

fn launchable(file: &Arc<AdapterFile>, nodes: &[Node]) -> Result<Launched, Failure> {
    if file.is_library() && nodes.len() > 1 {
        return Err(Failure::usage(format!(
            "{} is a library, which has one node: use --lab 1",
            file.name
        )));
    }
    Launched::on(Arc::clone(file), nodes.to_vec()).map_err(Failure::usage)
}

/// Returns the hosts that the configuration names. If it names none, creates or finds a lab. `install` installs the system on this
/// machine, where the nodes of a lab can see it. It is called only if a new lab is needed, before that lab is created.
/// Nodes that exist without the run are refused while another run has their lease.
pub fn nodes(
    config: &Config,
    ui: &Ui,
    install: impl FnOnce() -> Result<(), Failure>,
) -> Result<(Access, Option<NodeResources>), Failure> {
    let (mut access, lab) = found_or_created(config, ui, install)?;
    let mut lease = None;
    if !matches!(access, Access::Lab { owned: true, .. }) {
        let cluster = access.connect()?;
        become_root(&cluster)?;
        have_tools(&cluster)?;
        let taken = lease.insert(Lease::take(cluster.clone(), config.cluster.lease.0)?);
        taken.expire_timers()?;
        // Only now are the faults of a dead run gone.
        locate(&mut access, &cluster, config)?
            .iter()
            .for_each(|it| ui.note(it));
    }
    Ok((access, Some(NodeResources { lease, _lab: lab })))
}

fn found_or_created(
    config: &Config,
    ui: &Ui,
    install: impl FnOnce() -> Result<(), Failure>,
) -> Result<(Access, Option<Lab>), Failure> {
    let cluster = &config.cluster;
    if !cluster.nodes.is_empty() {
        return Ok((hosts(config)?, None));
    }
    let (lab, owned) = match &cluster.lab {
        None => return Err(admit::no_nodes(config)),
        Some(LabChoice::Nodes(nodes)) => {
            roles::names(config, (*nodes).into())?;
            let missing = needs::of_lab(needs::partitions(config));
            if !missing.is_empty() {
                return Err(LabError::Missing(missing).into());
            }
            install()?;
            // The process ID alone is not unique: runs in different PID namespaces may share the folder for the data of labs.
            let random = RandomState::new().hash_one(()) & 0xff_ffff;
            let name = format!("run-{}-{random:06x}", std::process::id());
            let lab = Lab::up(&LabConfig::new(name, *nodes, ourselves()?).owned())?;
            (lab, true)
        }
        Some(LabChoice::Name(name)) => (Lab::find(name)?, false),
    };
    for note in lab.notes() {
        ui.note(note);
    }
    match cluster.is_further {
        true => lab.enter_network_in_thread()?,
        false => lab.enter_network()?,
    }
    Ok((
        Access::Lab {
            name: lab.config().name.clone(),
            owned,
            names: roles::names(config, lab.nodes().len())?,
        },
        Some(lab),
    ))
}

/// Checks that commands can run as root on every node, before anything is deployed.
fn become_root(cluster: &Cluster) -> Result<(), Failure> {
    let nothing = Command::new(["true"]).root().idempotent();
    for result in cluster.on_each(cluster.nodes(), |_, remote| remote.run(&nothing)) {
        result?;
    }
    Ok(())
}

/// Checks that every node has the tools for schism's scripts, before anything is deployed.
fn have_tools(cluster: &Cluster) -> Result<(), Failure> {
    let each = cluster.on_each(cluster.nodes(), |node, remote| {
        Ok(needs::tools(remote)?.map(|tools| format!("{} lacks {tools}", node.name)))
    });
    let lacking = each.into_iter().filter_map(Result::transpose);
    let lacking = lacking.collect::<Result<Vec<_>, _>>()?;
    match lacking.is_empty() {
        true => Ok(()),
        false => Err(Failure::infrastructure(format!(
            "{}: {}",
            lacking.join("; "),
            needs::GET_TOOLS
        ))),
    }
}
