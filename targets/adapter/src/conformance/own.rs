//! Checks an adapter for a workload that its file declares. Only the workload's model knows what the calls mean. So the checks make one
//! call after another, with and without losses on the connection, and ask the model whether the reported outcomes are possible.

use std::time::{Duration, Instant};

use generator::{Boxed, Context, Next, Seed, Workers};
use history::{
    Codec as _, Event, History, Index, Moment, Nanos, Nodes, Outcome, Process, Reason,
    ops::{Anything, AnythingCall, AnythingReturn},
};
use workloads::{Conditions, Lacks, Load, Workload as _, own::Own};

use super::{
    Checked, Understanding,
    bench::{Bench, Worker},
    checks::{Page, Seen, bad, clean, good, past_the_relay, skipped, starts, unknown_calls},
    others::{NAMES, prepares},
    proxy::{End, Mode},
};

/// The number of calls on a healthy node.
const CALLS: usize = 100;
/// The number of calls whose answers are lost, in each way. Many change nothing, as when a seat is already booked.
const LOSSES: usize = 12;
/// The number of reads that follow such a call on its key.
const FOLLOWING: usize = 2;

/// Runs all checks.
pub(super) async fn all(
    bench: &Bench,
    known: &Understanding,
    tell: &mut dyn FnMut(&Checked),
) -> Vec<Checked> {
    let mut page = Page::new(&NAMES, tell);
    let (Ok(mut one), Ok(mut other)) = (bench.worker().await, bench.worker().await) else {
        return page.rest("cannot start a local proxy");
    };
    if !page.put(starts(&mut one).await) {
        return page.rest("it does not start");
    }
    if !page.put(prepares(&mut one, &mut other).await) {
        return page.rest("preparation failed");
    }
    let lacks = one.prepare().await.unwrap_or_default();
    let mut calls = Calls::new(known, lacks, [one, other]);
    let works = page.put(does_what_it_says(&mut calls).await);
    page.put(unknown_calls(&mut calls.workers[0]).await);
    page.put(match bench.uncut() {
        Some(why) => skipped(why),
        None if !works => skipped("the operations must work first"),
        None if known.judge.is_none() => skipped(format!(
            "{}: only a model could say whether an operation took effect",
            super::NOT_TESTED
        )),
        None => lies(&mut calls).await,
    });
    page.put(clean(bench, &[&calls.workers[0], &calls.workers[1]]));
    page.done
}

async fn does_what_it_says(calls: &mut Calls<'_>) -> Seen {
    for number in 0..CALLS {
        let Some(call) = calls.draw(number % 2) else {
            return bad("no function is left", "do not list all under \"lacks\"");
        };
        calls.make(number % 2, call, Mode::Pass).await;
    }
    let history = calls.history();
    let has_worked = |f| {
        let mut all = history.spans().iter();
        all.any(|it| it.call.f == f && matches!(it.outcome, Outcome::Ok(_)))
    };
    for span in history.spans() {
        if let Outcome::Fail(why) | Outcome::Info(why) = &span.outcome
            && !has_worked(span.call.f)
        {
            return bad(
                format!(
                    "{} on a healthy node: {why}",
                    Anything::describe_call(&span.call)
                ),
                "inspect the request with schism adapter try; an answer that says no needs `mismatch` or `absent`, or \"ok\" from a program",
            );
        }
    }
    match calls.known.judge.as_ref().map(|judge| judge(&history)) {
        None => good(format!(
            "{CALLS} operations, and each function has succeeded"
        )),
        Some(Ok(())) => good(format!(
            "{CALLS} operations of two clients, as the model allows"
        )),
        Some(Err(why)) => bad(
            why,
            "these operations came one after another, without any fault: see whether the adapter's results have the form that the model expects",
        ),
    }
}

/// Loses the answers and the requests of calls, and lets the other worker look what they have done.
async fn lies(calls: &mut Calls<'_>) -> Seen {
    let mut modes = Vec::new();
    for end in [End::Reset, End::Close] {
        modes.extend([Mode::LoseAnswers { after: 0, end }; LOSSES]);
        modes.push(Mode::LoseRequests { end });
    }
    let end = End::Silence;
    modes.push(Mode::LoseAnswers { after: 0, end });
    let mut drilled = 0;
    for mode in modes {
        // This call makes the database driver connect, so that its handshake is over before the loss.
        if let Some(call) = calls.draw(0) {
            calls.make(0, call, Mode::Pass).await;
        }
        let Some(change) = (0..CALLS).find_map(|_| calls.draw(0).filter(Own::changes)) else {
            return skipped("none of its operations changes anything");
        };
        let (lost, key) = (calls.workers[0].proxy.lost(), change.key.clone());
        calls.make(0, change, mode).await;
        drilled += usize::from(calls.workers[0].proxy.lost() > lost);
        let mut following = Vec::new();
        for _ in 0..FOLLOWING {
            let read = (0..CALLS).find_map(|_| calls.draw(1).filter(Own::is_read));
            following.extend(read.map(|it| AnythingCall {
                key: key.clone(),
                ..it
            }));
        }
        for call in following {
            calls.make(1, call, Mode::Pass).await;
        }
    }
    match calls.known.judge.as_ref().map(|it| it(&calls.history())) {
        Some(Err(why)) => bad(
            format!("after lost answers: {why}"),
            "report info for any error that can occur after the request was sent, and do not send such a request again",
        ),
        _ if drilled == 0 => past_the_relay(&calls.workers[0]),
        _ => good(format!(
            "{drilled} interrupted operations, all with outcomes that the model allows"
        )),
    }
}

/// The calls of two workers, and their record.
struct Calls<'a> {
    known: &'a Understanding,
    source: Boxed<Anything>,
    workers: [Worker; 2],
    processes: [Process; 2],
    events: Vec<Event<Anything>>,
    began: Instant,
}

impl<'a> Calls<'a> {
    fn new(known: &'a Understanding, lacks: Lacks, workers: [Worker; 2]) -> Self {
        let conditions = Conditions {
            seed: Seed(1),
            clients: workers.len(),
            lacks,
            settle: Duration::ZERO,
        };
        let mut settings = known.settings.clone();
        settings.keys = settings.keys.min(2);
        let Load { calls, .. } = Own::load(&settings, &conditions).expect("it can be run");
        Self {
            known,
            source: calls,
            workers,
            processes: [0, 1].map(Process),
            events: Vec::new(),
            began: Instant::now(),
        }
    }

    fn context(&self, worker: usize) -> Context {
        Context {
            now: Nanos(self.began.elapsed().as_nanos() as u64),
            workers: Workers::all(2),
            free: Workers::one(worker),
            concurrency: 2,
        }
    }

    fn draw(&mut self, worker: usize) -> Option<AnythingCall> {
        match self.source.next(&self.context(worker)) {
            Next::Call(call, _) => Some(call),
            _ => None,
        }
    }

    /// Makes a call while the worker's proxy is in this mode.
    async fn make(&mut self, worker: usize, call: AnythingCall, mode: Mode) {
        let chosen = self.workers[worker].choose(&call).await;
        let call = chosen.clone().unwrap_or(call);
        self.record(worker, Moment::Invoke(call.clone()));
        self.workers[worker].proxy.set(mode);
        let outcome: Outcome<AnythingReturn> = match chosen {
            Ok(_) => self.workers[worker].make(&call).await,
            Err(why) => Outcome::Fail(Reason::with_detail(kit::NO_CONNECTION, &why)),
        };
        self.workers[worker].proxy.set(Mode::Pass);
        let is_unknown = matches!(outcome, Outcome::Info(_));
        self.record(worker, Moment::Complete(outcome));
        self.processes[worker].0 += 2 * u32::from(is_unknown);
    }

    fn record(&mut self, worker: usize, moment: Moment<Anything>) {
        let cx = self.context(worker);
        let event = Event {
            index: Index(self.events.len() as u32),
            time: cx.now,
            process: self.processes[worker],
            node: None,
            moment,
        };
        self.source.update(&cx, &event);
        self.events.push(event);
    }

    fn history(&self) -> History<Anything> {
        let history = History::new(Nodes::default(), self.events.iter().cloned());
        history.expect("each call ends before the next one begins")
    }
}
