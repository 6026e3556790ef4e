//! Finds out which workloads of a built-in client an adapter's server can serve. It may speak only a part of the protocol.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use generator::Seed;
use kit::Service;
use runner::{Counters, StopToken};
use subject::{Listener, clients::Setup, exit::Failure};

use super::{
    deaths::start_anew, lookout::Lookout, provision::Provisioned, stage, start::HEALTHY,
    watch::Watch,
};
use crate::{
    config::{Config, WorkloadName},
    output::ui::Ui,
    registry,
};

/// The number of calls that each workload makes, and the longest time for them and for its preparation.
const CALLS: u64 = 150;
const LONGEST: Duration = Duration::from_secs(15);
/// The number of calls of one kind that must have failed, without one that succeeded.
const FAILURES: u64 = 5;

/// What the workloads have shown.
#[derive(Default)]
pub(crate) struct Audition {
    /// For each workload, the reason why it is not served. A crash is no such reason.
    pub(crate) unserved: BTreeMap<&'static str, Option<String>>,
    /// The crashes in words, each with its workload.
    pub(crate) crashes: BTreeMap<&'static str, String>,
}

/// Gets the workload of each crash and its record, while the nodes still have their logs.
type Keep<'a> = dyn FnMut(&'static str, &Lookout) -> Result<(), Failure> + 'a;

/// Starts the servers, tries each workload without faults, and stops them.
pub(crate) fn audition(
    config: &Config,
    nodes: &Provisioned,
    keep: &mut Keep<'_>,
    ui: &Ui,
) -> Result<Audition, Failure> {
    let (cluster, system) = (&nodes.cluster, nodes.service.system());
    let space = nodes
        .later
        .space
        .as_ref()
        .expect("an adapter with a client has a space");
    system.install(cluster)?;
    let (mut all, mut needs_start, names) = (Audition::default(), true, nodes.service.workloads());
    let tried = names.iter().enumerate().try_for_each(|(number, &name)| {
        if needs_start {
            start_anew(cluster, &**system)?;
            system.await_healthy(cluster, HEALTHY)?;
        }
        let service = space
            .clone()
            .called(&format!("{}_{number}", space.name))
            .service()?;
        let lookout = Lookout::new(config, &nodes.service, cluster, ui)?;
        let why = unserved(config, name, &service, &lookout.watch);
        if let Err(e) = service.system().stop(cluster)
            && nodes.space.is_some()
        {
            ui.warn(&e.to_string());
        }
        let mut why =
            why?.map(|it| reports::escape::inert(it.lines().next().unwrap_or_default(), 300));
        needs_start = lookout.look()?;
        if number + 1 == names.len() {
            lookout.watch.last_stop();
        }
        if let Some(crash) = lookout.crash()? {
            keep(name, &lookout)?;
            all.crashes.insert(name, crash);
            why = None;
        }
        all.unserved.insert(name, why);
        Ok(())
    });
    let stopped = system.stop(cluster);
    tried.and_then(|()| Ok(stopped.map(|()| all)?))
}

/// Leaves out the workloads that the server cannot serve, and names them.
pub(super) fn served(
    config: &Config,
    nodes: &Provisioned,
    keep: &mut Keep<'_>,
    ui: &Ui,
) -> Result<Vec<String>, Failure> {
    let (system, mut served) = (registry::name_of(&config.target.adapter), Vec::new());
    for (name, why) in audition(config, nodes, keep, ui)?.unserved {
        match why {
            Some(why) => ui.warn(&format!(
                "the workload {name} is left out, because {system} cannot serve it: {why}"
            )),
            None => served.push(name.to_owned()),
        }
    }
    match served.is_empty() {
        true => Err(Failure::usage(format!(
            "{system} serves no workload of its client"
        ))),
        false => Ok(served),
    }
}

fn unserved(
    config: &Config,
    name: &'static str,
    service: &Service,
    watch: &Watch,
) -> Result<Option<String>, Failure> {
    let subject = subject::named(name)?;
    let (driven, settings) = subject
        .workload
        .map(|it| it.driven)
        .zip(config.workloads.of(WorkloadName(name)))
        .expect("a client serves it");
    let prepared = driven.prepare_within(service, &settings, watch.cluster.members(), LONGEST);
    let runtime = tokio::runtime::Runtime::new()
        .map_err(|e| Failure::infrastructure(format!("cannot try the workload {name}: {e}")))?;
    let (counters, nodes) = (Counters::new(), watch.cluster.members());
    runtime.block_on(async {
        let mut clients = driven.open(Setup {
            service,
            settings: &settings,
            lacks: prepared.as_ref().cloned().unwrap_or_default(),
            seed: Seed(1),
            expect: service.promise(name).unwrap_or((subject.expects)()[0]),
            clients: nodes.len(),
            rate: "100/s".parse().expect("a rate"),
            reads: config.run.reads,
            time: LONGEST,
            settle: LONGEST,
            nodes: nodes.to_vec(),
            limits: stage::limits(config, service),
            clock: watch.clock,
            dir: &watch.dir,
            counters: &counters,
            ui: &(watch.ui.clone() as Arc<dyn Listener>),
            fail_fast: None,
            long_after: u64::MAX,
            sifted: Default::default(),
            past: None,
        })?;
        let enough = StopToken::new();
        let (counted, stop) = (counters.clone(), enough.clone());
        tokio::spawn(async move {
            while counted.snapshot().outcomes.total() < CALLS {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            stop.stop();
        });
        // The record of a crash needs a history, even an empty one.
        if prepared.is_ok() {
            clients.work(&enough, LONGEST + stage::SLACK).await?;
        }
        Ok::<_, Failure>(clients.close().await?)
    })?;
    if let Err(failure) = prepared {
        return Ok(Some(failure.message));
    }
    let (seen, mut calls) = (counters.snapshot(), BTreeMap::<_, (u64, u64)>::new());
    for ((call, _), outcomes) in &seen.by {
        let sum = calls.entry(call).or_default();
        *sum = (sum.0 + outcomes.ok, sum.1 + outcomes.total());
    }
    // A refusal that belongs to the workload, such as that of a compare-and-set, has no words of the server.
    let error = seen
        .errors
        .values()
        .filter(|it| !it.example.is_empty())
        .max_by_key(|it| it.count);
    let failing = calls
        .into_iter()
        .find(|(_, (ok, all))| *ok == 0 && (*all >= FAILURES || seen.outcomes.ok == 0));
    Ok(match failing.zip(error) {
        Some(((call, _), error)) => Some(format!(
            "no {call} succeeded; the server said: {}",
            error.example
        )),
        None => (seen.outcomes.ok == 0).then(|| "no call succeeded".to_owned()),
    })
}
