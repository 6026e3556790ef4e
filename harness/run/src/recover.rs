//! The end of every schedule with a live cluster: heals all faults, demands that the system serves and takes a write, audits it
//! if that is asked for, and makes the final reads.

use std::{sync::Arc, time::Duration};

use clients::{ClientPool, windowed::WindowedResult};
use exit::{Exit, Failure};
use history::Nanos;
use process::bug_report::caught_async;
use reports::{Phases, Window};
use runner::blocking;

use super::{
    audit, changed_files,
    context::{RunContext, SLACK, WorkloadEnd, window},
    full_disk,
    heal::{Recovered, Recovering, heal},
    monitor::NodeMonitor,
    refusal,
};

/// The age at which a write of the workload no longer shows that the system takes writes.
const RECENT_WRITE: Duration = Duration::from_secs(2);

/// The results of the phases.
pub(super) struct WorkloadOutcome {
    pub(super) phases: Phases,
    /// The nodes on which the system's process exited on its own, and not through a fault.
    pub(super) ended: Vec<String>,
    pub(super) broken: Vec<String>,
    /// True if a fault could not be undone.
    pub(super) unhealed: bool,
    pub(super) failure: Option<Failure>,
    pub(super) windowed_result: WindowedResult,
    pub(super) monitor: NodeMonitor,
}

/// Takes all steps that the end of the workload allows, and closes the journal.
pub(super) async fn recover(
    context: &RunContext,
    played: WorkloadEnd,
    mut clients: Box<dyn ClientPool>,
) -> WorkloadOutcome {
    let RunContext { monitor, stop, .. } = context;
    let workload = played.worked.as_ref().ok().copied();
    let mut failure = played.worked.err();
    monitor.ui.phase("heal", Duration::ZERO);
    let from = monitor.clock.now();
    let mut still_active = heal(&context.injector).await;
    let unhealed = !still_active.is_empty();
    let mut recovering = Recovering {
        monitor: monitor.clone(),
        injector: Arc::clone(&context.injector),
        settle: context.settle,
        // Servers that other people run may be out of reach for reasons that schism cannot see.
        blame: !unhealed && !context.config.nodes.takes_only_calls,
        stop: stop.clone(),
    };
    let mut recovered = recovering.serves().await;
    if failure.is_none() && !unhealed && !stop.is_stopped() {
        let lately = Nanos(from.0.saturating_sub(RECENT_WRITE.as_nanos() as u64));
        let calm = monitor.so_far(|excuses| excuses.calm()).flatten();
        let calm = calm.map_or(lately, |calm| calm.max(lately));
        let wrote = recovering.takes_writes(&mut *clients, calm, &mut recovered);
        failure = caught_async(wrote).await.and_then(|it| Ok(it?)).err();
    }
    // The author of an adapter may not know yet that the server waits for an operator.
    let is_stuck = !recovered.is_down && monitor.so_far(|it| it.is_stuck()) == Some(true);
    if failure.is_none()
        && is_stuck
        && recovering.blame
        && !stop.is_stopped()
        && registry::is_adapter(&context.config.target.adapter)
    {
        failure = recovering
            .try_restart(&mut *clients)
            .await
            .err()
            .map(Into::into);
    }
    // Only a cluster that has passed its health check and taken a write can still hide a node that refuses.
    let seems_well =
        |it: &Recovered| it.is_whole() && monitor.so_far(|it| it.is_stuck()) == Some(false);
    if context.config.run.audit {
        let hindrance = match () {
            () if unhealed => Some("a fault was in force"),
            () if failure.is_some() || played.is_silent => {
                Some("the workload had ended with an error")
            }
            () => (!seems_well(&recovered)).then_some("the cluster did not recover"),
        };
        let audited = audit::last(
            context,
            &mut recovering,
            &mut recovered,
            &mut *clients,
            hindrance,
        );
        failure = failure.or(audited.await.err());
        if hindrance.is_none() {
            still_active = heal(&recovering.injector).await;
            recovering.blame &= still_active.is_empty();
        }
    }
    let (until, unhealed) = (monitor.clock.now(), !still_active.is_empty());
    let mut phases = Phases {
        workload,
        heal: Some(Window { from, until }),
        final_reads: None,
    };
    let seems_well = seems_well(&recovered);
    failure = failure.or(recovered.failure);
    if !stop.is_stopped() && !played.is_silent && !recovered.lost && failure.is_none() {
        let injector = Arc::clone(&recovering.injector);
        let reading = read(context, recovering, seems_well, &mut *clients);
        match monitor.during(&injector, reading).await {
            Ok(read) => phases.final_reads = Some(read),
            Err(e) => failure = Some(e),
        }
    }
    if let Err(e) = caught_async(clients.close()).await.and_then(|it| Ok(it?)) {
        // An earlier error may only be a consequence of a bug in schism.
        failure = failure.filter(|_| e.exit != Exit::Bug).or(Some(e));
    }
    if config::data_directories::need_checking(&context.config) && !unhealed {
        let (monitor, nodes) = (monitor.clone(), context.config.nodes);
        blocking(move || changed_files::after_faults(&monitor, nodes)).await;
    }
    let last = monitor.clone();
    blocking(move || {
        last.count_all_dead();
        let has_failed = last.so_far(|it| it.has_crashed() || it.is_lost()) == Some(true);
        if has_failed && !unhealed {
            full_disk::look(&last);
        }
    })
    .await;
    let failure = failure.or(monitor.unrecorded.get().map(Failure::infrastructure));
    // After an error, the journal may lack calls that the windowed checker has seen.
    let windowed_result = failure.is_none().then(|| context.windowed_result.clone());
    let injection_error = context.injection_error.get().cloned();
    WorkloadOutcome {
        phases,
        ended: recovered.ended,
        broken: injection_error.into_iter().chain(still_active).collect(),
        unhealed,
        windowed_result: windowed_result.unwrap_or_default(),
        failure,
        monitor: monitor.clone(),
    }
}

/// Makes the final reads, and compares the digests of the nodes.
async fn read(
    context: &RunContext,
    by: Recovering,
    seems_well: bool,
    clients: &mut dyn ClientPool,
) -> Result<Window, Failure> {
    context.monitor.ui.phase("final reads", Duration::ZERO);
    let timeout = context.config.run.op_timeout.0 * 4 + SLACK;
    let read = caught_async(clients.look(&context.stop, timeout)).await;
    if let (Ok(Ok(read)), true) = (&read, seems_well && by.blame) {
        caught_async(refusal::await_reads(&by, clients, window(read).from)).await?;
    }
    blocking(move || by.monitor.compare(by.settle, by.blame, &by.stop)).await;
    Ok(window(&read??))
}
