//! `--dry-run`: refuses what a run would refuse whatever its nodes answer. No node is created, and nothing is sent to a server.

use std::{path::Path, sync::Arc};

use adapter::{AdapterTarget, Address};
use config::{
    Config, LabChoice, NodeSource, Schedule,
    roles::{hosts, place},
};
use control::{Cluster, Command, Error, Node, Output, Remote, System};
use exit::Failure;
use kit::Service;
use nemesis::{Faults, Refusal, preflight, story::Story};
use nodes::{
    cluster::{
        access::name_of,
        logins::Logins,
        namespaces::Space,
        runtime::{RunningSystem, Runtime},
    },
    containers,
    containers::lab::Project,
};
use registry::{RegisteredTarget, TargetKind};

use super::{
    provision::{self, admit, roles},
    refuse, releases,
};

/// Returns the lines that describe the roles, and the containers of a Compose file. A hunt may not have its workload yet.
pub fn foresee(config: &Config, has_workload: bool) -> Result<Vec<String>, Failure> {
    let entry = registry::find(&config.target.adapter)
        .ok_or_else(|| Failure::usage(registry::unknown(&config.target.adapter)))?;
    releases::asked(config)?;
    admit::admit(entry, config)?;
    if !entry.needs_cluster() {
        return local(entry, config, has_workload).map(|()| Vec::new());
    }
    let (usual, mut lines) = (provision::usual_port(entry, config)?, Vec::new());
    let hosts = if config.cluster.nodes.is_empty() {
        Vec::new()
    } else {
        hosts(config)?
    };
    let logins = Logins::of(&hosts, &config.cluster.ssh)?;
    Logins::of(config.cluster.engine_host.as_slice(), &config.cluster.ssh)?;
    let names = hosts.iter().enumerate().map(|(at, it)| name_of(at, it));
    let mut places = Vec::from_iter(names.clone().zip(hosts.iter().map(|it| it.host.clone())));
    let wanted = roles::wanted(config).nodes();
    containers::foresee(config, usual)?;

    let served = |service: &Service| {
        if has_workload {
            refuse::unserved(config, service)
        } else {
            Ok(())
        }
    };
    let (cluster, service) = match (NodeSource::of(config), &config.cluster.lab) {
        (NodeSource::Composed, _) => {
            let mut project = Project::read(config, usual)?;
            let service = clients(entry, config, unasked(project.sizes()[0]).nodes())?;
            served(&service)?;
            let is_root = rustix::process::geteuid().is_root();
            if is_root {
                project.fetch(&|_| ())?;
            }
            lines.extend(project.cast().into_iter().chain(project.lost()));
            if !is_root {
                lines.extend(roles::lines(&project.layout(), &[]));
                lines.push(
                    "the images and the faults were not checked, because unpacking needs root"
                        .to_owned(),
                );
                return Ok(lines);
            }
            let doubtful = project.doubtful();
            if !entry.has_own_calls() && !doubtful.is_empty() {
                lines.push(format!(
                    "in doubt, until a run asks them for data: {}",
                    doubtful.join(", ")
                ));
            }
            let others = (wanted.len() + 1..=lab::MAX_NODES.into()).map(|n: usize| format!("n{n}"));
            let runtime = project.on(&called(wanted.into_iter().chain(others)))?;
            in_runtime(
                config,
                runtime.cluster(),
                service,
                Arc::new(runtime),
                &mut lines,
            )?
        }
        (NodeSource::Containers, _) if !wanted.is_empty() => {
            if let Some(all) = containers::places(&config.cluster)? {
                places.extend(
                    place(config, &all)?
                        .into_iter()
                        .map(|(node, at)| (node, all[at][0].clone())),
                );
            }
            let cluster = called(wanted.into_iter()).with_layout(&roles::wanted(config));
            let (service, engine) = (
                clients(entry, config, cluster.members())?,
                containers::stand_in(cluster.nodes()),
            );
            in_runtime(config, cluster, service, engine, &mut lines)?
        }
        (NodeSource::Unnamed, _) => return Err(admit::no_nodes(config)),
        (NodeSource::Machines, lab) => {
            let of_lab = |count: u8| {
                let names = roles::names(config, count.into())?;
                Ok::<_, Failure>(if names.is_empty() {
                    unasked(count)
                } else {
                    called(names.into_iter())
                })
            };
            let cluster = match lab {
                Some(LabChoice::Nodes(count)) => of_lab(*count)?,
                Some(LabChoice::Name(name)) => of_lab(lab::Lab::find(name)?.config().nodes)?,
                None if wanted.is_empty() => called(names),
                None => numbered(names.zip((0..).map(|at| logins.first_beside(at) + 1))),
            };
            let service = match entry.service(&config.target.options, cluster.nodes().to_vec()) {
                Some(service) => service?,
                None => clients(entry, config, cluster.nodes())?.on(provision::system(
                    entry,
                    config,
                    cluster.nodes(),
                )?),
            };
            (cluster, service)
        }
        // Only the servers can tell which faults they take.
        _ => {
            let count = hosts.len().max(config.target.at.len()).max(1);
            let service = clients(entry, config, &registry::placeholders(count))?;
            served(&service)?;
            return refuse::misspelt(&service).map(|()| lines);
        }
    };
    served(&service)?;
    refuse::misspelt(&service)?;
    let cluster = provision::grouped(cluster, &**service.system());
    lines.extend(roles::lines(cluster.layout(), &places));
    faults(config, cluster, &**service.system()).map(|()| lines)
}

/// Returns containers with their roles, and the service on them.
fn in_runtime(
    config: &Config,
    cluster: Cluster,
    service: Service,
    runtime: Arc<dyn Runtime>,
    lines: &mut Vec<String>,
) -> Result<(Cluster, Service), Failure> {
    let (cluster, roles) = roles::in_containers(cluster, config, &|_, _| Some(nowhere()))?;
    lines.extend(roles::unused(roles.as_ref()));
    let in_runtime = RunningSystem::new(service.system(), &cluster, runtime, roles);
    Ok((cluster, service.on(Arc::new(in_runtime))))
}

/// Returns port 0 of this machine, at which nothing can listen.
fn nowhere() -> Address {
    Address {
        host: "127.0.0.1".to_owned(),
        port: 0,
    }
}

/// Checks a target that runs on this machine. It gets its temporary folder, but no node is started.
fn local(entry: &RegisteredTarget, config: &Config, has_workload: bool) -> Result<(), Failure> {
    let found = match entry.kind {
        TargetKind::Embedded => provision::embedded(entry, config)?,
        _ => provision::simulated(entry, config)?,
    };
    if has_workload {
        refuse::unserved(config, &found.service)?;
    }
    let system = &**found.service.system();
    let cluster = called(found.cluster.nodes().iter().map(|it| it.name.clone()));
    faults(config, provision::grouped(cluster, system), system)
}

/// Returns the clients for servers that the target does not start.
fn clients(entry: &RegisteredTarget, config: &Config, nodes: &[Node]) -> Result<Service, Failure> {
    let nowhere = vec![nowhere(); nodes.len()];
    if !entry.has_own_calls() {
        let mut target = config.target.clone();
        for (at, nowhere) in target.at.iter_mut().zip(&nowhere) {
            at.address.clone_from(nowhere);
        }
        return Space::on(&target, nodes, nowhere).service();
    }
    let file = provision::adapter_file(config)?;
    let system = adapter::Attached::new(Arc::clone(&file), &nowhere);
    // Only a run finds out whether the containers of a Compose file exist already.
    let is_running = config.cluster.compose.is_empty();
    Ok(
        AdapterTarget::new(file, system.addresses().clone(), config.run.op_timeout.0)
            .keys_from(i64::from(is_running))
            .service(Arc::new(system)),
    )
}

fn faults(config: &Config, cluster: Cluster, system: &dyn System) -> Result<(), Failure> {
    let cluster = &provision::described(cluster, config)?;
    if let Schedule::Story(story) = &config.schedule
        && let Some((at, why)) = story.mistake(cluster, system)
    {
        let key = String::from_iter(story.key().map(|it| format!("{it}.")));
        return Err(config.mistake(&format!("schedule.story.{key}{at}"), &[], &why));
    }
    refuse::leaderless(config, system)?;
    super::chores::refuse_for(config, cluster, system)?;
    let refused = |faults: &Faults| -> Vec<Refusal> {
        // The real program would be read and packed for the nodes.
        let all = preflight(faults, cluster, system, Path::new("/dev/null")).err();
        all.into_iter()
            .flatten()
            .filter(|it| !it.why.contains(UNASKED))
            .collect()
    };
    let mut faults = config.faults.clone();
    faults.0.retain(|track| !track.optional);
    let Some(first) = faults
        .0
        .iter()
        .find(|it| !refused(&Faults(vec![(*it).clone()])).is_empty())
    else {
        return Ok(());
    };
    let (kind, aims) = (first.fault.kind().word(), first.fault.aims());
    let is_wrong = |aim: &&str| {
        format!("{kind}@{aim}")
            .parse()
            .is_ok_and(|it| !refused(&it).is_empty())
    };
    let words = Vec::from_iter(
        aims.iter()
            .map(String::as_str)
            .filter(is_wrong)
            .chain([kind]),
    );
    let is_written = config.schedule.script().is_some()
        || config.schedule.story().and_then(Story::steps).is_some();
    let why = refuse::unsupported(system, &refused(&faults)).message;
    Err(config.mistake(if is_written { "schedule" } else { "faults" }, &words, &why))
}

/// Returns a cluster that does not exist. Links to loopback cannot be cut, so it has addresses for documentation (RFC 5737).
fn unasked(count: u8) -> Cluster {
    called((1..=count).map(|n| format!("n{n}")))
}

fn called(names: impl Iterator<Item = String>) -> Cluster {
    numbered(names.zip(1..))
}

/// Returns nodes with these names, on the hosts with these numbers.
fn numbered(nodes: impl Iterator<Item = (String, usize)>) -> Cluster {
    let remote = |(name, n): (String, usize)| {
        Arc::new(PlaceholderNode(Node::new(name, format!("192.0.2.{n}")))) as Arc<dyn Remote>
    };
    Cluster::new(nodes.map(remote).collect(), vec!["192.0.2.254".to_owned()])
}

/// A node that does not exist yet. Each of its answers is an error with the reason [`UNASKED`].
struct PlaceholderNode(Node);

const UNASKED: &str = "a dry run asks no node";

impl Remote for PlaceholderNode {
    fn node(&self) -> &Node {
        &self.0
    }

    fn exec(&self, _: &Command) -> Result<Output, Error> {
        let (node, address, reason) = (self.0.name.clone(), String::new(), UNASKED.to_owned());
        Err(Error::Unreachable {
            node,
            address,
            reason,
        })
    }

    fn upload(&self, _: &[u8], to: &str, _: u32) -> Result<(), Error> {
        self.exec(&Command::new([to])).map(drop)
    }

    fn download(&self, from: &str, _: &Path, _: u64) -> Result<u64, Error> {
        self.exec(&Command::new([from])).map(|_| 0)
    }
}
