//! Runs the sieve beside the run, on a thread of its own, so that the journal is written on time while a stretch is judged.

use std::{
    any::Any,
    fmt, io,
    sync::{
        Arc,
        mpsc::{Receiver, SyncSender, TrySendError, sync_channel},
    },
    thread,
    thread::JoinHandle,
};

use checkers::{
    Checker,
    sieve::{Pace, WindowedCheck},
};
use history::{Codec, Event, Flow, History, Nanos, Nodes};
use parking_lot::Mutex;
use runner::{Sink, SinkError, StopToken};
use workloads::{LINEARIZABLE, Workload, reading::Read};

use crate::Listener;

/// The number of events at which the recorder waits for the sieve. The clients then slow down, and the memory stays bounded.
const BATCH: usize = 16_384;
/// The number of batches that may wait.
const WAITING: usize = 8;
/// The number of events at which it begins to matter that a sieve has given up.
const MANY: usize = 2_000_000;

type Batch<O> = Vec<Event<O>>;

/// A sink that passes the events of a run through a sieve, and reports the first violation.
pub(crate) struct WindowedSink<O: Codec> {
    batch: Batch<O>,
    /// `None` after the sink was closed.
    thread: Option<(SyncSender<Batch<O>>, JoinHandle<()>)>,
}

impl<O: Codec> WindowedSink<O> {
    /// Starts the thread. It leaves the sieve in `windowed_result` when the sink is closed. With `fail_fast`, a violation stops the clients.
    pub(crate) fn start(
        sifting: WindowedCheck<O>,
        windowed_result: WindowedResult,
        ui: &Arc<dyn Listener>,
        fail_fast: Option<StopToken>,
    ) -> io::Result<Self> {
        let (send, batches) = sync_channel(WAITING);
        let ui = Arc::clone(ui);
        let work = move || {
            sift(
                sifting,
                &batches,
                &windowed_result,
                &*ui,
                fail_fast.as_ref(),
            )
        };
        let thread = spawn(Box::new(work))?;
        Ok(Self {
            batch: Vec::new(),
            thread: Some((send, thread)),
        })
    }

    fn hand_over(&mut self) {
        // If the thread has panicked, `close` reports it.
        if let Some((send, _)) = &self.thread {
            let _ = send.send(std::mem::take(&mut self.batch));
        }
    }
}

/// Starts the thread of a sieve, with a pool of helpers of its own.
fn spawn(work: Box<dyn FnOnce() + Send>) -> io::Result<JoinHandle<()>> {
    // The threads of the global pool would never end, and only a process with one thread can enter the next lab.
    let helpers = rayon::ThreadPoolBuilder::new()
        .build()
        .map_err(io::Error::other)?;
    thread::Builder::new()
        .name("schism-sieve".to_owned())
        .spawn(move || helpers.install(work))
}

fn sift<O: Codec>(
    mut sifting: WindowedCheck<O>,
    batches: &Receiver<Batch<O>>,
    windowed_result: &WindowedResult,
    ui: &dyn Listener,
    fail_fast: Option<&StopToken>,
) {
    let (mut flow, mut events) = (Flow::default(), 0);
    for batch in batches {
        if let Some(why) = sifting
            .gave_up()
            .filter(|_| events < MANY && events + batch.len() >= MANY)
        {
            ui.warn(&format!("this run cannot be checked in windows, because {why}; all its operations must fit into memory"));
        }
        events += batch.len();
        // The check reads the journal itself if it gets no sieve, and then reports what is wrong with the record.
        if batch
            .into_iter()
            .any(|event| flow.push(event, &mut sifting).is_err())
        {
            return;
        }
        if let Some(alarm) = sifting.alarms().first().filter(|_| !ui.has_alarms()) {
            ui.alarm(alarm);
            fail_fast.inspect(|stop| stop.stop());
        }
    }
    flow.finish(&mut sifting);
    windowed_result.put(sifting);
}

impl<O: Codec> Sink<O> for WindowedSink<O> {
    fn event(&mut self, event: &Event<O>) {
        self.batch.push(event.clone());
        if self.batch.len() >= BATCH {
            self.hand_over();
        }
    }

    fn tick(&mut self, _: Nanos) -> Result<(), SinkError> {
        if let Some((send, _)) = self.thread.as_ref().filter(|_| !self.batch.is_empty())
            && let Err(TrySendError::Full(batch)) = send.try_send(std::mem::take(&mut self.batch))
        {
            self.batch = batch;
        }
        Ok(())
    }

    fn close(&mut self, _: Nanos) -> Result<(), SinkError> {
        self.hand_over();
        if let Some((send, thread)) = self.thread.take() {
            drop(send);
            thread
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        }
        Ok(())
    }
}

/// The place where a run leaves its sieve for the check. The type of the calls is hidden.
#[derive(Clone, Default)]
pub struct WindowedResult(Arc<Mutex<Option<Box<dyn Any + Send>>>>);

impl WindowedResult {
    fn put<O: Codec>(&self, sifting: WindowedCheck<O>) {
        *self.0.lock() = Some(Box::new(sifting));
    }

    /// Takes what the run has left, if anything.
    pub fn take(&self) -> Option<Box<dyn Any + Send>> {
        self.0.lock().take()
    }
}

impl fmt::Debug for WindowedResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Sifted")
    }
}

/// Returns the checkers for the history of a run.
pub fn checkers<W: Workload>(
    history: &History<W::Op>,
    expect: &str,
) -> Vec<Box<dyn Checker<W::Op>>> {
    let assumed = Read::<W::Op>::nothing().assumed;
    match W::JUDGE {
        Some(judge) if expect == LINEARIZABLE => vec![judge(&assumed)],
        _ => W::checkers(history, &assumed, expect).unwrap_or_default(),
    }
}

/// Starts the sieve of a workload, if it has one for this property.
pub fn sifting<W: Workload>(expect: &str, nodes: Nodes) -> Option<WindowedCheck<W::Op>> {
    let (sieve, expect) = (W::sieve(expect)?, expect.to_owned());
    Some(WindowedCheck::new(
        sieve,
        nodes,
        Pace::default(),
        move |history| checkers::<W>(history, &expect),
    ))
}
