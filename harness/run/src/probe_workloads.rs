//! Finds out which workloads of a built-in client an adapter's server can serve. It may speak only a part of the protocol.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use clients::{Listener, Setup};
use config::{Config, WorkloadName};
use exit::Failure;
use generator::Seed;
use kit::{Lacks, Service};
use output::ui::Ui;
use reports::account::{Account, Sort, State};
use runner::{Counters, Snapshot, StopToken};

use super::{
    context, deaths::start_anew, idle_monitor::IdleMonitor, monitor::NodeMonitor,
    provision::Provisioned, start::HEALTHY,
};

/// The number of calls that each workload makes, and the longest time for them and for its preparation.
const CALLS: u64 = 150;
const LONGEST: Duration = Duration::from_secs(15);
/// The number of calls of one kind that must have failed, without one that succeeded.
const FAILURES: u64 = 5;

/// What the workloads have shown.
#[derive(Default)]
pub struct WorkloadProbes {
    /// Each workload is done if it is served or crashes the server, untried if it is refused, and missed if it gets no answer. What a
    /// served workload goes without is a [feature](Sort::Feature).
    pub workloads: Account,
    /// The crashes in words, each with its workload.
    pub crashes: BTreeMap<&'static str, String>,
}

/// Gets the workload of each crash and its record, while the nodes still have their logs.
type Keep<'a> = dyn FnMut(&'static str, &IdleMonitor) -> Result<(), Failure> + 'a;

/// Starts the servers, tries each workload without faults, and stops them.
pub fn probe_workloads(
    config: &Config,
    nodes: &Provisioned,
    keep: &mut Keep<'_>,
    ui: &Ui,
) -> Result<WorkloadProbes, Failure> {
    let (cluster, system) = (&nodes.cluster, nodes.service.system());
    let space = nodes
        .later
        .space
        .as_ref()
        .expect("an adapter with a client has a space");
    system.install(cluster)?;
    let (mut all, mut needs_start, names) =
        (WorkloadProbes::default(), true, nodes.service.workloads());
    for name in &names {
        all.workloads.ask(Sort::Workload, name, true);
    }
    let tried = names.iter().enumerate().try_for_each(|(number, &name)| {
        if needs_start {
            start_anew(cluster, &**system)?;
            system.await_healthy(cluster, HEALTHY)?;
        }
        let service = space
            .clone()
            .called(&format!("{}_{number}", space.name))
            .service()?;
        let monitor = IdleMonitor::new(config, &nodes.service, cluster, ui)?;
        let tried = try_out(config, name, &service, &monitor.monitor);
        if let Err(e) = service.system().stop(cluster)
            && nodes.space.is_some()
        {
            ui.warn(&e.to_string());
        }
        let (state, why, lacks) = tried?;
        for (name, why) in lacks.explained() {
            all.workloads
                .report(Sort::Feature, name, State::Untried, why);
        }
        let why = reports::escape::inert(why.lines().next().unwrap_or_default(), 300);
        all.workloads.report(Sort::Workload, name, state, why);
        needs_start = monitor.look()?;
        if number + 1 == names.len() {
            monitor.monitor.last_stop();
        }
        if let Some(crash) = monitor.crash()? {
            keep(name, &monitor)?;
            all.crashes.insert(name, crash);
            all.workloads
                .report(Sort::Workload, name, State::Done, "crashed");
        }
        Ok(())
    });
    control::interrupt::forbid();
    let stopped = system.stop(cluster);
    tried.and_then(|()| Ok(stopped.map(|()| all)?))
}

/// Returns the workloads that the server serves, and the account of the others.
pub(super) fn served(
    config: &Config,
    nodes: &Provisioned,
    keep: &mut Keep<'_>,
    ui: &Ui,
) -> Result<(Vec<String>, Account), Failure> {
    let (system, mut served) = (registry::name_of(&config.target.adapter), Vec::new());
    let mut others = Account::default();
    for it in probe_workloads(config, nodes, keep, ui)?
        .workloads
        .entries()
    {
        if it.state == State::Done {
            served.push(it.name.clone());
        } else {
            ui.warn(&match it.sort {
                Sort::Feature => format!("left out: {it}"),
                _ => format!(
                    "the workload {} is left out, because {system} cannot serve it: {}",
                    it.name, it.why
                ),
            });
            others.report(it.sort, &it.name, it.state, &it.why);
        }
    }
    match served.is_empty() {
        true => Err(Failure::usage(format!(
            "{system} serves no workload of its client"
        ))),
        false => Ok((served, others)),
    }
}

fn try_out(
    config: &Config,
    name: &'static str,
    service: &Service,
    monitor: &NodeMonitor,
) -> Result<(State, String, Lacks), Failure> {
    let subject = analysis::named(name)?;
    let (driven, settings) = subject
        .workload
        .map(|it| it.driven)
        .zip(config.workloads.of(WorkloadName(name)))
        .expect("a client serves it");
    let nodes = &monitor.cluster.called();
    let prepared = driven.prepare(service, &settings, nodes, LONGEST);
    let runtime = tokio::runtime::Runtime::new()
        .map_err(|e| Failure::infrastructure(format!("cannot try the workload {name}: {e}")))?;
    let counters = Counters::new();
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
            limits: context::limits(config, service),
            clock: monitor.clock,
            dir: &monitor.dir,
            counters: &counters,
            ui: &(monitor.ui.clone() as Arc<dyn Listener>),
            fail_fast: None,
            long_after: u64::MAX,
            windowed_result: Default::default(),
            past: None,
            has_spare_clients: false,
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
            clients.work(&enough, LONGEST + context::SLACK).await?;
        }
        Ok::<_, Failure>(clients.close().await?)
    })?;
    Ok(match prepared {
        Err(failure) => {
            // The reason alone says more than the failure, which also names the workload.
            let unknown = runtime.block_on(kit::within(LONGEST, service.survey(name, &nodes[0])));
            let why = unknown.ok().and_then(|it| it.refusal());
            (
                State::Untried,
                why.unwrap_or(failure.message),
                Lacks::default(),
            )
        }
        Ok(lacks) => {
            let (state, why) = judge(&counters.snapshot());
            (state, why, lacks)
        }
    })
}

/// A workload is served if each kind of its calls succeeds. A refusal says that it is not. Silence may be a bug, and says nothing.
fn judge(seen: &Snapshot) -> (State, String) {
    let mut calls = BTreeMap::<_, (u64, u64)>::new();
    for ((call, _), outcomes) in &seen.by {
        let sum = calls.entry(call).or_default();
        *sum = (sum.0 + outcomes.ok, sum.1 + outcomes.total());
    }
    let failing = |least: u64, most: u64| {
        let mut all = calls.iter();
        all.find_map(|(call, (ok, all))| (*ok == 0 && (least..=most).contains(all)).then_some(call))
    };
    let timeouts = seen.errors.get(runner::TIMEOUT).map_or(0, |it| it.count);
    // The end of the try cuts the last call of each client short.
    let clients = BTreeSet::from_iter(seen.by.keys().map(|it| it.1)).len() as u64;
    if let Some(call) = failing(1, timeouts + clients).filter(|_| timeouts > 0) {
        return (State::Missed, format!("no {call} was answered in time"));
    }
    // A refusal that belongs to the workload, such as that of a compare-and-set, has no words of the server.
    let errors = seen.errors.values().filter(|it| !it.example.is_empty());
    let least = if seen.outcomes.ok == 0 { 1 } else { FAILURES };
    match failing(least, u64::MAX).zip(errors.max_by_key(|it| it.count)) {
        Some((call, error)) => (
            State::Untried,
            format!("no {call} succeeded; the server said: {}", error.example),
        ),
        None if seen.outcomes.ok == 0 => (State::Missed, "no operation succeeded".to_owned()),
        None => (State::Done, "served".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use runner::{ErrorCount, Outcomes};

    use super::*;

    #[test]
    fn a_kind_of_call_that_never_succeeds_is_refused_or_unanswered() {
        for (ok, fail, (class, example), state) in [
            (0, 3, (runner::TIMEOUT, ""), State::Missed),
            (9, 3, (runner::TIMEOUT, ""), State::Done),
            (0, 9, ("refused", "unknown command"), State::Untried),
            (0, 9, ("mismatch", ""), State::Done),
        ] {
            let mut seen = Snapshot::default();
            seen.outcomes.ok = 50;
            seen.by.insert(("write", None), seen.outcomes);
            seen.by
                .insert(("other", None), Outcomes { ok, fail, info: 0 });
            let (count, example) = (fail, example.to_owned());
            seen.errors
                .insert(class.to_owned(), ErrorCount { count, example });
            assert_eq!(judge(&seen).0, state, "{ok} {class}");
        }
    }
}
