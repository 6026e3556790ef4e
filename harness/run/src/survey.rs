//! Finds out what runs can do on a cluster. Only the server of a borrowed client is started. This needs a process of its own, like a run, because it
//! may enter the network of a lab.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

use control::{Command, Node, Remote};
use exit::Failure;
use kit::Service;
use nemesis::{Clients, Faults, Kind, preflight};
use output::{terminal::Terminal, ui::Ui};
use process::{current_exe::ourselves, signals::Signals};
use reports::account::{Account, Sort, State};
use serde::{Deserialize, Serialize};

use super::{
    RunRequest,
    idle_monitor::IdleMonitor,
    provision::{Provisioned, provision},
    releases,
};

/// The time to start a program from which a host counts as slow. An idle machine needs 1 or 2 ms, and an emulated one 20 to 40.
const SLOW_START: Duration = Duration::from_millis(10);

/// What is possible on a cluster.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Survey {
    /// The exact versions for the options `version` and `upgrade_to`, if releases were fetched.
    pub releases: BTreeMap<String, String>,
    /// The names of the nodes: those of all roles, but not the companions of a Compose file.
    pub nodes: Vec<String>,
    /// The number of groups of several nodes with a leader each, if the nodes have roles.
    pub led_groups: usize,
    /// The kinds of fault that can be injected.
    pub faults: Vec<Kind>,
    /// Whether faults of the network can take single ports and the clients' link.
    #[serde(default)]
    pub has_ports: bool,
    /// Whether a host's processor is slow or busy.
    pub has_slow_host: bool,
    /// The reason for each of the other kinds.
    pub refused: BTreeMap<Kind, String>,
    /// What the system can do.
    pub abilities: Abilities,
    /// The workloads of a borrowed client that the server does not serve, and those that must not run on these servers.
    pub unserved: Account,
    /// The runs that record a crash while a workload was tried out.
    pub crashed: Vec<String>,
}

/// What a system can do with certain options on certain nodes.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Abilities {
    /// The workloads that it serves.
    pub workloads: Vec<String>,
    /// The pairs of them that cannot run at once.
    pub rivals: BTreeSet<(String, String)>,
    /// Whether it names its leader.
    pub leader: bool,
    /// The names of its chores.
    pub chores: BTreeSet<String>,
    /// The faults that are an operator's work, each with whether the system offers it.
    pub operations: BTreeMap<Kind, bool>,
    /// Whether its crash states can be tried: each server is a daemon with a data directory.
    pub has_states: bool,
    /// The time in which it says that it recovers, or zero.
    pub recovers_within: Duration,
}

impl Abilities {
    /// Asks a service on these nodes. No node is contacted.
    pub fn of(service: &Service, nodes: &[Node]) -> Self {
        let system = service.system();
        let administration = system.administration();
        let chores = nodes.iter().filter_map(|n| Some(administration?.chores(n)));
        let chores: BTreeSet<String> = chores.flatten().map(|chore| chore.name).collect();
        let moves = match (administration, nodes) {
            (Some(it), [from, to, ..]) => it.move_leader(from, to).is_some(),
            _ => false,
        };
        let is_daemon = |node| {
            let has_data = system
                .data_files()
                .is_some_and(|it| !it.directories(node).is_empty());
            has_data
                && system
                    .processes()
                    .is_some_and(|it| it.as_daemon(node).is_some())
        };
        let workloads = service.workloads();
        let pairs = workloads
            .iter()
            .flat_map(|one| workloads.iter().map(move |other| (*one, *other)));
        let rivals = pairs.filter(|(one, other)| !service.keeps_apart(one, other));
        Self {
            rivals: rivals
                .map(|(one, other)| (one.to_owned(), other.to_owned()))
                .collect(),
            workloads: workloads.iter().map(ToString::to_string).collect(),
            leader: system.primaries().is_some(),
            operations: BTreeMap::from([
                (Kind::Maintenance, !chores.is_empty()),
                (Kind::Membership, system.membership().is_some()),
                (Kind::MoveLeader, moves),
            ]),
            has_states: cfg!(feature = "agent") && nodes.iter().all(is_daemon),
            chores,
            recovers_within: service.failings().recovers_within,
        }
    }
}

/// Fetches the releases that the order names, and looks at its nodes.
pub fn survey(order: RunRequest, terminal: &Terminal) -> Result<Survey, Failure> {
    Signals::preparing()?;
    look(order, terminal).map_err(Signals::explain)
}

/// Returns the time that a host needs to start a program. Its distance does not count, because an empty command is subtracted.
fn time_to_start(host: &dyn Remote) -> Result<Duration, control::Error> {
    const PROGRAMS: u32 = 20;
    let script = r#"i=0; while [ $i -lt "$1" ]; do env >/dev/null; i=$((i + 1)); done"#;
    let time = |programs: u32| {
        let began = Instant::now();
        host.exec(&Command::script(script, [programs.to_string()]).idempotent())
            .map(|_| began.elapsed())
    };
    let quickest = |programs| time(programs).and_then(|first| Ok(first.min(time(programs)?)));
    Ok(quickest(PROGRAMS)?.saturating_sub(quickest(0)?) / PROGRAMS)
}

fn look(mut order: RunRequest, terminal: &Terminal) -> Result<Survey, Failure> {
    let ui = Ui::new(terminal, order.progress, order.loudness, false);
    releases::fetch(&mut order, &ui)?;
    let config = &order.config;
    let entry = registry::find(&config.target.adapter)
        .ok_or_else(|| Failure::usage(registry::unknown(&config.target.adapter)))?;
    let nodes = provision(entry, config, &ui)?;
    let mut crashed = Vec::new();
    let mut keep = |workload, monitor: &IdleMonitor| {
        monitor
            .keep(&order, workload, &nodes, terminal)
            .map(|run| crashed.push(run))
    };
    let served = entry
        .client()
        .map(|_| super::probe_workloads::served(config, &nodes, &mut keep, &ui))
        .transpose()?;
    let Provisioned {
        held,
        cluster,
        service,
        ..
    } = nodes;
    let (mut faults, mut refused) = (Vec::new(), BTreeMap::new());
    if let Some(why) = config.forbids_faults() {
        refused.extend(Kind::ALL.iter().map(|kind| (*kind, why.to_owned())));
    } else {
        let mut all = Faults::all();
        if cluster.nodes().len() == 1 {
            all.0
                .iter_mut()
                .for_each(|it| it.fault.set_clients(Clients::Only));
        }
        let prepared = preflight(&all, &cluster, &**service.system(), &ourselves()?);
        faults.extend(prepared.iter().flat_map(|it| it.faults.kinds()));
        for refusal in prepared.map_or_else(|all| all, |it| it.left_out) {
            refused.entry(refusal.fault).or_insert(refusal.why);
        }
    }
    let mut has_slow_host = false;
    if config.nodes.hosts > 0 {
        for time in cluster.on_each(cluster.nodes(), |_, host| time_to_start(host)) {
            let time = time.map_err(|it| Failure::infrastructure(it.to_string()))?;
            has_slow_host |= time >= SLOW_START;
        }
    }
    let release = |option: &str| {
        let version = config.target.options.get(option)?.as_str()?;
        (!version.is_empty()).then(|| (option.to_owned(), version.to_owned()))
    };
    let releases = ["version", "upgrade_to"].into_iter().filter_map(release);
    let nodes = match config::roles::wanted(config).is_empty() {
        true => cluster.members(),
        false => cluster.nodes(),
    };
    let mut survey = Survey {
        releases: releases.collect(),
        nodes: Vec::from_iter(nodes.iter().map(|node| node.name.clone())),
        led_groups: (cluster.layout().groups().iter())
            .filter(|it| it.has_leader && it.nodes.len() > 1)
            .count(),
        faults,
        has_ports: service.system().net().is_none() && !cluster.control_addresses.is_empty(),
        has_slow_host,
        refused,
        crashed,
        unserved: Account::default(),
        abilities: Abilities::of(&service, cluster.nodes()),
    };
    if let Some(tried) = served {
        (survey.abilities.workloads, survey.unserved) = tried;
    }
    for (workload, why) in service.withheld() {
        if survey.abilities.workloads.is_empty() {
            return Err(Failure::usage(why));
        }
        ui.warn(&format!("the workload {workload} is left out: {why}"));
        (survey.unserved).report(Sort::Workload, workload, State::Untried, why);
    }
    // The system must end before its nodes are removed.
    drop(service);
    drop(held);
    Ok(survey)
}
