//! Uses Kubernetes pods as the nodes of a run. Schism reaches them through the user's own `kubectl`, and configures nothing in them.
//! Clients connect to a relay on this machine, which forwards each connection directly to the pod's address.
//!
//! Kubernetes recreates a deleted pod, with another address and sometimes with another name. So the address and the name are not
//! fixed for the run. They are looked up whenever a command is sent to a pod.

mod known;
mod kubectl;
mod listing;
mod refusals;
mod relay;
mod remote;
mod runtime;

use std::{
    net::{SocketAddr, TcpStream},
    sync::Arc,
    time::{Duration, Instant},
};

use config::{Config, nodes::PodsSpec};
use control::{Container, Engine, Node};
use exit::Failure;
use nemesis::Kind;
use output::ui::Ui;
use tempfile::TempDir;

pub(crate) use self::runtime::Pods;
use self::{
    known::Known,
    kubectl::Kubectl,
    listing::{Part, Pod},
    refusals::{Tools, Wish},
    relay::Relays,
};
use super::{Claim, Nodes, Started};

/// The timeout of the first connection to a pod.
const CONNECT: Duration = Duration::from_secs(3);

/// The pods that a configuration names, once they have passed all checks.
struct Checked {
    kubectl: Kubectl,
    pods: Vec<Pod>,
    /// The container of the system under test.
    part: Part,
    /// The container with the tools for faults. `None` if the faults need no tools.
    tools: Option<Tools>,
}

/// Checks that the configured pods can serve as nodes, and that the configured faults are possible on them. `usual` is the port at
/// which the system usually serves clients.
fn check(config: &Config, spec: &PodsSpec, usual: u16) -> Result<Checked, Failure> {
    let kubectl = Kubectl::find(spec)?;
    let pods = listing::list(&kubectl, &spec.selector)?;
    let Some(part) = pods.first().and_then(|pod| pod.serving(usual)).cloned() else {
        return Err(Failure::usage(format!(
            "no pod in {} has the labels {}",
            kubectl.place, spec.selector
        )));
    };
    for pod in &pods {
        usable(pod, &part, usual)
            .map_err(|why| Failure::usage(format!("the pod {}: {why}", pod.name())))?;
    }
    let wish = Wish {
        kubectl: &kubectl,
        pods: &pods,
        part: &part,
        image: config.cluster.debug_image.as_deref(),
        faults: &config.faults,
    };
    let tools = wish.check()?;
    Ok(Checked {
        kubectl,
        pods,
        part,
        tools,
    })
}

/// Checks the pods and the faults of a configuration, as a run does before it changes anything. Returns the name of the program
/// that reaches the pods: `kubectl`.
pub(super) fn answers(
    config: &Config,
    spec: &PodsSpec,
    usual: u16,
) -> Result<&'static str, Failure> {
    check(config, spec, usual).map(|_| "kubectl")
}

/// Finds the pods that a configuration names. `usual` is the port at which the system usually serves clients. `place` is an empty
/// directory, in which the current names of the pods are stored for scripts to read.
pub fn find(
    config: &Config,
    spec: &PodsSpec,
    usual: u16,
    place: TempDir,
    ui: &Ui,
) -> Result<Nodes, Failure> {
    let Checked {
        kubectl,
        pods,
        part,
        tools,
    } = check(config, spec, usual)?;
    let port = part.port(usual);
    for pod in &pods {
        answers_at(pod, port)?;
    }
    let claim = Claim::on_pods(pods.iter().map(|pod| (pod.identity(), pod.name())))?;
    let names: Vec<&str> = pods.iter().map(Pod::name).collect();
    ui.note(&format!(
        "the nodes are the pods {} in {}, which listen on port {port}",
        names.join(", "),
        kubectl.place
    ));
    if let Some(Tools::Added { image, .. }) = &tools {
        ui.note(&format!(
            "faults need tools in the pods, so each pod gets a container with the image {image}, which stays until the pod is \
             deleted"
        ));
    }
    let has = |kind| config.faults.0.iter().any(|t| t.fault.kind() == kind);
    let known = Known::new(
        kubectl.clone(),
        &spec.selector,
        place.path().to_owned(),
        &pods,
    );
    let known = Arc::new(known);
    let relays = Relays::open(&known, pods.len(), port)
        .map_err(|e| Failure::infrastructure(format!("cannot forward connections to pods: {e}")))?;
    let ports = relays.at.iter().map(SocketAddr::port).collect();
    let containers: Vec<Container> = pods
        .iter()
        .zip(&relays.at)
        .map(|(pod, at)| {
            let node = Node::new(pod.name(), at.ip().to_string());
            // Code that treats all containers alike needs a container engine. For a pod, `kubectl` plays that role.
            let engine = Engine::new(kubectl.words.iter().cloned());
            Container::new(node, engine, pod.name(), at.port(), port)
                .objecting(refusals::objections(pod, &part))
        })
        .collect();
    let first = pods.iter().map(|pod| {
        let id = pod.container_id(&part.name);
        (pod.name().to_owned(), id.to_owned())
    });
    let pods = Pods {
        nodes: containers.clone(),
        port,
        first: first.collect(),
        watched: part.is_watched(),
        visible: has(Kind::Pause) && pods.iter().all(Pod::shares_processes),
        began: Instant::now(),
        shared: runtime::shared(&kubectl, &spec.selector, &part.name, tools.as_ref(), &place),
        equipped: tools.is_some(),
        part: part.name,
        kubectl,
        known,
        _relays: relays,
        _names: place,
    };
    Ok(Nodes {
        containers,
        ports,
        clients: Vec::new(),
        held: Started {
            project: None,
            _claim: claim,
        },
        guess: None,
        doors: Default::default(),
        pods: Some(Arc::new(pods)),
    })
}

/// Checks whether a pod can be a node. `part` is the container of the system under test.
fn usable(pod: &Pod, part: &Part, usual: u16) -> Result<(), String> {
    let same = pod.serving(usual).is_some_and(|own| own.name == part.name);
    if !same {
        return Err(format!(
            "it has no container {}, unlike the other pods; choose pods of one kind",
            part.name
        ));
    }
    if pod.is_ending() || !pod.runs(&part.name) || pod.address().is_none() {
        return Err(format!("its container {} is not running", part.name));
    }
    if pod.shares_network() {
        return Err(
            "it has no network of its own, so it cannot be isolated; remove `hostNetwork` to give it one"
                .to_owned(),
        );
    }
    Ok(())
}

/// Checks that clients on this machine reach a pod.
fn answers_at(pod: &Pod, port: u16) -> Result<(), Failure> {
    let Some(address) = pod.address() else {
        return Ok(());
    };
    let at = SocketAddr::new(address, port);
    let connected = TcpStream::connect_timeout(&at, CONNECT);
    connected.map(drop).map_err(|e| {
        Failure::infrastructure(format!(
            "the pod {} cannot be reached from here, at {at}: {e}; run schism where pods can be reached, such as on a machine in \
             the cluster or in a pod of its own",
            pod.name()
        ))
    })
}
