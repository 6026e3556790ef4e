//! Waits for a node that has passed its health check after the faults, but has refused all final reads.

use analysis::health::{Entry, Recovery, Unwell};
use clients::ClientPool;
use history::Nanos;
use runner::blocking;

use super::{
    heal::{Recovering, seen},
    overload::Waits,
    recovery_wait::RETRY_PAUSE,
};

/// The smallest number of further reads that the node must refuse.
const TRIES: u32 = 2;

/// Asks such a node for as long as one that fails its health check, counted `from` the first final read. Records it if it goes on
/// refusing.
pub(super) async fn await_reads(by: &Recovering, clients: &mut dyn ClientPool, from: Nanos) {
    let (mut waits, mut tries) = (None, 0);
    let (node, answer) = loop {
        let refusal = tokio::select! {
            refusal = clients.refusal(by.settle) => refusal,
            () = by.stop.stopped() => None,
        };
        let Some(refusal) = refusal else { return };
        tries += 1;
        if tries >= TRIES
            && by.monitor.clock.now().since(from) >= by.settle * by.monitor.recovery_factor
        {
            break refusal;
        }
        if waits.is_none() {
            let monitor = by.monitor.clone();
            waits = Some(blocking(move || Waits::begin(&monitor)).await);
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    };
    let Recovering {
        monitor, injector, ..
    } = by.clone();
    let record = move || {
        // The end of a process is judged as such.
        let mut nodes = monitor.cluster.nodes().iter();
        if nodes.any(|it| injector.look_at(it) == nemesis::ProcessState::Gone) {
            return;
        }
        let unwell = Unwell {
            overload: waits.and_then(|it| it.overload(&monitor)),
            ..seen(&monitor, &node, &answer)
        };
        monitor.record(&Entry::Refusing);
        monitor.record(&Entry::Recovery(Recovery {
            from,
            until: monitor.clock.now(),
            down: Vec::new(),
            unwell: Some(unwell),
        }));
    };
    blocking(record).await;
}
