//! A worker: a task that sends one call after another to one node of the system under test.
//!
//! # Outcome and failure
//!
//! A worker reports the outcome of every call. The outcome `fail` needs proof that the call did not happen: either the client
//! says so, or no client could be opened to send the call. Every other problem after the call was sent (no answer before the
//! deadline, a client that panics) is `info`: the call may have taken effect, or may still do so. After `info`, the worker drops
//! the client, because a late answer must not be mistaken for the answer to a later call. The worker then continues under a new
//! process number. (Here a *process* is a logical caller, which makes one call after another. The worker acts for one process at
//! a time.)
//!
//! # Connections
//!
//! Each process has a client of its own. The worker opens the client before it records the start of the first call, because
//! connecting is not part of the call. If the client cannot be opened, the call ends as `fail` after this one attempt. The worker
//! then backs off: it pauses longer after each failure, up to a second. So it does not retry in a tight loop while a node is
//! down. A client that answers `fail(no-connection)` is treated like one that could not be opened, because many clients connect
//! only when they get their first call.

use std::{
    any::Any,
    borrow::Cow,
    future::{Future, poll_fn},
    panic::{AssertUnwindSafe, catch_unwind},
    pin::pin,
    sync::Arc,
    time::Duration,
};

use control::Node;
use history::{NodeId, Operation, Outcome, Process, Reason};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep_until, timeout},
};

use crate::{
    Client, Limits, StopToken, Target, cut_off::Patience, log::Log, receiver, sink::Notice,
};

/// The error class of a call that was not sent because there was no connection.
pub const NO_CONNECTION: &str = "no-connection";
/// The error class of a call whose deadline passed.
pub const TIMEOUT: &str = "timeout";
/// The error class of a call whose client panicked.
pub const CLIENT_PANIC: &str = "client-panic";
/// The error class of a call whose client blocks its thread, so that even the deadline could not end the call.
pub const CLIENT_STUCK: &str = "client-stuck";

const SHORTEST_BACKOFF: Duration = Duration::from_millis(20);
/// The longest pause before an attempt to connect.
pub(crate) const LONGEST_BACKOFF: Duration = Duration::from_secs(1);

/// A call to make.
pub(crate) struct Job<O: Operation> {
    pub(crate) process: Process,
    pub(crate) call: O::Call,
    /// The time after which the call is given up.
    pub(crate) deadline: Duration,
    /// The most time that the call gets after the stop signal, if that is less than its deadline.
    pub(crate) grace: Option<Duration>,
    /// The stop signal. If it fires while the worker is still connecting, the call is not sent.
    pub(crate) stop: StopToken,
}

/// An operation that ended.
pub(crate) struct Done<O: Operation> {
    pub(crate) worker: usize,
    pub(crate) process: Process,
    pub(crate) outcome: Outcome<O::Return>,
}

/// One worker.
pub(crate) struct Worker<O: Operation, T: Target<O>> {
    pub(crate) number: usize,
    /// The number of the worker's seat in the log. A seat is the log's record of the worker's open call.
    pub(crate) seat: usize,
    pub(crate) node: Node,
    pub(crate) node_id: NodeId,
    pub(crate) target: Arc<T>,
    pub(crate) limits: Limits,
    pub(crate) log: Arc<Log<O>>,
    pub(crate) done: mpsc::UnboundedSender<Done<O>>,
    pub(crate) client: Option<(Process, T::Client)>,
    pub(crate) backoff: Backoff,
    pub(crate) patience: Patience,
}

/// The pause before the next attempt to connect.
#[derive(Debug, Default)]
pub(crate) struct Backoff {
    failures: u32,
    until: Option<Instant>,
}

impl Backoff {
    /// Records a failed attempt. Returns whether this failure is the first since the last success.
    fn failed(&mut self) -> bool {
        let wait = SHORTEST_BACKOFF.saturating_mul(1 << self.failures.min(16));
        self.until = Some(Instant::now() + wait.min(LONGEST_BACKOFF));
        self.failures += 1;
        self.failures == 1
    }

    fn succeeded(&mut self) {
        *self = Self::default();
    }
}

impl<O: Operation, T: Target<O>> Worker<O, T> {
    /// Makes calls until there are no more, or until the worker is abandoned. The driver, which hands out the calls, abandons a
    /// worker whose client blocks its thread past the deadline.
    pub(crate) async fn work(mut self, mut jobs: mpsc::Receiver<Job<O>>) {
        while let Some(job) = jobs.recv().await {
            let process = job.process;
            let Some(outcome) = self.perform(job).await else {
                return;
            };
            let done = Done {
                worker: self.number,
                process,
                outcome,
            };
            if self.done.send(done).is_err() {
                return;
            }
        }
    }

    /// Makes one call. Returns `None` if the driver abandoned the worker before the call returned.
    async fn perform(&mut self, job: Job<O>) -> Option<Outcome<O::Return>> {
        let Job {
            process,
            mut call,
            mut deadline,
            grace,
            stop,
        } = job;
        let mut connected = self.connect(process, &stop).await;
        if connected.is_ok() {
            connected = self.choose(&mut call, &mut deadline).await;
        }
        // What a client sends while it connects is no part of the call.
        receiver::take();
        if !self
            .log
            .invoke(self.seat, process, self.node_id, call.clone())
        {
            return None;
        }
        let outcome = match connected {
            Err(detail) => Outcome::Fail(Reason::with_detail(NO_CONNECTION, &detail)),
            Ok(()) => tokio::select! {
                biased;
                outcome = self.invoke(process, &call, deadline) => outcome,
                () = after(&stop, grace) => Outcome::Info(Reason::new(TIMEOUT)),
            },
        };
        let outcome = match outcome {
            Outcome::Fail(reason) => Outcome::Fail(without_secrets(reason)),
            Outcome::Info(reason) => Outcome::Info(without_secrets(reason)),
            ok @ Outcome::Ok(_) => ok,
        };
        let node = receiver::take().unwrap_or(self.node_id);
        // Record the end of the call before anything else, so that the recorded time is close to when the answer arrived.
        let recorded = self.log.complete(self.seat, process, node, outcome.clone());
        if let (Some(at), Outcome::Ok(_), Some((_, client))) = (recorded, &outcome, &self.client)
            && let Some(revision) = client.revision()
        {
            self.log.revision(at, revision);
        }
        match &outcome {
            Outcome::Fail(reason) if reason.class() == NO_CONNECTION => {
                self.drop_client();
                if self.backoff.failed() {
                    self.log.notice(Notice::NoConnection {
                        node: self.node_id,
                        reason: reason.detail().to_owned(),
                    });
                }
            }
            Outcome::Info(_) => self.drop_client(),
            Outcome::Ok(_) | Outcome::Fail(_) => self.backoff.succeeded(),
        }
        recorded.map(|_| outcome)
    }

    /// Opens a client for this process unless there is one already. Returns the reason if opening fails.
    async fn connect(&mut self, process: Process, stop: &StopToken) -> Result<(), String> {
        if self.client.as_ref().is_some_and(|(of, _)| *of == process) {
            return Ok(());
        }
        self.drop_client();
        if let Some(until) = self.backoff.until {
            tokio::select! {
                biased;
                () = stop.stopped() => return Err("stopped before it was sent".to_owned()),
                () = sleep_until(until) => {}
            }
        }
        let attempt = timeout(
            self.limits.connect_deadline,
            caught(async { self.target.connect(&self.node).await }),
        );
        let client = tokio::select! {
            biased;
            () = stop.stopped() => return Err("stopped before it was sent".to_owned()),
            opened = attempt => match opened {
                Err(_) => Err(format!("no answer within {:?}", self.limits.connect_deadline)),
                Ok(Err(panic)) => Err(format!("connecting panicked: {panic}")),
                Ok(Ok(opened)) => opened,
            },
        }?;
        self.client = Some((process, client));
        Ok(())
    }

    /// Lets the client replace the call, and takes the time for that off the deadline. Returns the reason if it tries and fails.
    async fn choose(&mut self, call: &mut O::Call, deadline: &mut Duration) -> Result<(), String> {
        let (_, client) = self.client.as_mut().expect("`connect` opened a client");
        let Some(choice) = client.choose(call) else {
            return Ok(());
        };
        let (limit, began) = (*deadline, Instant::now());
        let chosen = timeout(limit, caught(choice)).await;
        *call =
            chosen.map_err(|_| format!("the client chose no operation within {limit:?}"))???;
        *deadline = limit.saturating_sub(began.elapsed());
        Ok(())
    }

    async fn invoke(
        &mut self,
        process: Process,
        call: &O::Call,
        deadline: Duration,
    ) -> Outcome<O::Return> {
        let (_, client) = self.client.as_mut().expect("`connect` opened a client");
        let answer = caught(async { client.invoke(call).await });
        let answer = tokio::select! {
            biased;
            answer = answer => answer,
            () = self.patience.end(deadline) => return Outcome::Info(Reason::new(TIMEOUT)),
        };
        match answer {
            Ok(outcome) => outcome,
            Err(message) => {
                self.log.notice(Notice::ClientPanic {
                    node: self.node_id,
                    process,
                    message: message.clone(),
                });
                Outcome::Info(Reason::with_detail(CLIENT_PANIC, &message))
            }
        }
    }

    fn drop_client(&mut self) {
        let client = self.client.take();
        // A client that panicked in a call may panic again when it is dropped. The second panic adds no information.
        let _ = catch_unwind(AssertUnwindSafe(move || drop(client)));
    }
}

/// Waits for the signal, and then for this time. Without a time, it waits for ever.
async fn after(stop: &StopToken, time: Option<Duration>) {
    let Some(time) = time else {
        return std::future::pending().await;
    };
    stop.stopped().await;
    tokio::time::sleep(time).await;
}

/// Replaces secrets in the detail of a reason. Its class stays, because verdicts depend on it.
fn without_secrets(reason: Reason) -> Reason {
    match files::secrets::quoted(reason.detail()) {
        Cow::Owned(detail) => Reason::with_detail(reason.class(), &detail),
        Cow::Borrowed(_) => reason,
    }
}

/// Returns the future's output, or the message of its panic.
async fn caught<F: Future>(future: F) -> Result<F::Output, String> {
    let mut future = pin!(future);
    poll_fn(|cx| {
        // `AssertUnwindSafe` holds: a future that panicked is dropped and never polled again, so its state does not matter.
        match catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(cx))) {
            Ok(poll) => poll.map(Ok),
            Err(panic) => std::task::Poll::Ready(Err(words(&*panic))),
        }
    })
    .await
}

fn words(panic: &(dyn Any + Send)) -> String {
    if let Some(text) = panic.downcast_ref::<&str>() {
        (*text).to_owned()
    } else if let Some(text) = panic.downcast_ref::<String>() {
        text.clone()
    } else {
        "no panic message".to_owned()
    }
}
