//! Tests whether an adapter for registers reports false outcomes during a fault. An adapter tells schism how to call a database,
//! and reports how each call ended.
//!
//! Each test is called a *drill*. In a drill, a proxy between the adapter and its node drops either a request or its answer. If the
//! request is dropped, the call has no effect; if the answer is dropped, the call has taken effect. Afterwards, a read shows
//! whether the adapter's report was true. If the tests started the node themselves, they also pause it and kill it.

use std::time::Duration;

use futures::{StreamExt as _, future::join_all, stream};
use history::{Outcome, RegisterOp, RegisterReturn};

use super::{
    Mark,
    bench::{Bench, Told, Worker, was_given_up, words},
    checks::{Seen, bad, good, past_the_relay},
    proxy::{End, Mode},
    victim::Victim,
};

/// The number of points at which drills cut off the node's output: before its first, second and third piece. A piece is the data
/// that the proxy gets from one read of its socket. Several points are needed because the database driver may begin with a
/// handshake. In that case, the first pieces belong to the handshake, and the answer to the call comes later.
const PIECES: u32 = 3;
/// The number of drills that run at the same time. Each has its own adapter, which may be a separate process.
const AT_ONCE: usize = 4;
/// The maximum number of attempts to get a result from a drill.
const TRIES: usize = 3;
/// The number of clients that write while a node is killed.
const WRITERS: usize = 8;

/// A call that was made during a fault. A later read shows whether it took effect.
struct Drilled {
    /// A description of the drill.
    what: String,
    key: i64,
    /// The value that the key has if the call took effect. Before the call, the key had another value.
    value: i64,
    told: Told,
    /// Whether the fault hit the call: the proxy dropped data, or the node was paused or killed. If not, the call is not judged.
    lost: bool,
    /// Whether the call succeeded although the relay would have dropped its request or its answer.
    is_past: bool,
    /// Whether the node may have lost acknowledged data by being killed before the data reached the disk.
    may_forget: bool,
}

/// A fault during a call.
#[derive(Clone, Copy)]
struct Drill {
    mode: Mode,
    /// Whether the call is a compare-and-set. Otherwise it is a write.
    swaps: bool,
}

/// Makes all drills. `earlier` is a worker that has made calls.
pub(super) async fn lies(
    bench: &Bench,
    (cas, earlier): (bool, &Worker),
    own: Option<&mut Victim>,
) -> Seen {
    let mut drills = Vec::new();
    for end in [End::Reset, End::Close, End::Silence] {
        for swaps in [false, true] {
            if swaps && !cas {
                continue;
            }
            let answers = (0..PIECES).map(|after| Mode::LoseAnswers { after, end });
            let modes = answers.chain([Mode::LoseRequests { end }]);
            drills.extend(modes.map(|mode| Drill { mode, swaps }));
        }
    }
    let all = stream::iter(drills.iter().map(|drill| drill.made(bench)));
    let made: Vec<Option<Drilled>> = all.buffer_unordered(AT_ONCE).collect().await;
    let unclear = made.iter().filter(|m| m.is_none()).count();
    let mut drilled: Vec<Drilled> = made.into_iter().flatten().collect();
    let is_past = drilled.iter().any(|d| d.is_past);
    if let Some(node) = &own {
        drilled.extend(paused(bench, node, is_past).await);
    }
    if is_past || drilled.iter().all(|d| !d.lost) {
        let mut seen = past_the_relay(earlier);
        match judge(bench, drilled).await {
            Err(lie) => return lie,
            Ok(1..) if own.is_some() && is_past => seen
                .saw
                .push_str("; a write while all nodes were paused was reported truthfully"),
            Ok(_) => {}
        }
        return seen;
    }
    // Judge these calls before the node is killed. If the node keeps its data only in memory, a kill removes the evidence.
    let seen = match (judge(bench, drilled).await, own) {
        (Err(lie), _) => lie,
        (Ok(read), None) => good(format!(
            "{read} operations while the node was cut off (a node that schism starts itself would also be killed and paused)"
        )),
        (Ok(read), Some(node)) => match killed(bench, node).await {
            Ok(killed) => judge_killed(bench, killed, read).await,
            Err(e) => bad(
                format!("its node could not be restarted: {e}"),
                "check `launch` in the adapter's file",
            ),
        },
    };
    if seen.mark == Mark::Good && unclear > 0 {
        return Seen {
            mark: Mark::Advice,
            saw: format!(
                "{}; {unclear} drills gave no result: the adapter did not answer within {:?}",
                seen.saw, bench.deadline
            ),
            fix: "test again with a longer --op-timeout, or with less load on this machine"
                .to_owned(),
        };
    }
    seen
}

impl Drill {
    /// Repeats the drill until it gives a result, at most [`TRIES`] times. Returns `None` if there is no result.
    async fn made(self, bench: &Bench) -> Option<Drilled> {
        let (needs_loss, end) = match self.mode {
            Mode::LoseAnswers { after, end } => (after == 0, end),
            Mode::LoseRequests { end } => (true, end),
            Mode::Pass | Mode::Down => return None,
        };
        for _ in 0..TRIES {
            let Some(mut drilled) = self.once(bench, end).await else {
                continue;
            };
            drilled.is_past = needs_loss && !drilled.lost && matches!(drilled.told, Outcome::Ok(_));
            let answered = end == End::Silence || !was_given_up(&drilled.told);
            if answered && (drilled.lost || drilled.is_past || !needs_loss) {
                return Some(drilled);
            }
        }
        None
    }

    async fn once(self, bench: &Bench, end: End) -> Option<Drilled> {
        let Self { mode, swaps } = self;
        let mut worker = bench.worker().await.ok()?;
        let key = bench.key();
        // This write makes the database driver connect, so that its handshake is over before the fault.
        if !matches!(worker.write(key, 1).await, Outcome::Ok(_)) {
            return None;
        }
        let before = worker.proxy.lost();
        worker.proxy.set(mode);
        let (op, call) = match swaps {
            true => (RegisterOp::Cas { from: 1, to: 2 }, "cas(1 → 2)"),
            false => (RegisterOp::Write(2), "write(2)"),
        };
        let told = worker.ask(key, op).await;
        let lost = worker.proxy.lost() > before;
        worker.proxy.set(Mode::Pass);
        let how = match end {
            End::Reset => "the connection was reset",
            End::Close => "the connection was closed",
            End::Silence => "the connection went silent",
        };
        let when = match mode {
            Mode::LoseRequests { .. } => "the request never reached the node, and",
            _ => "the request reached the node, but before the answer arrived",
        };
        Some(Drilled {
            what: format!("{call}: {when} {how}"),
            key,
            value: 2,
            told,
            lost,
            is_past: false,
            may_forget: false,
        })
    }
}

/// Sends a write to a paused node, and waits until the write times out. Then resumes the node, which carries out the write late.
/// With `all`, the other nodes of a cluster are paused, too.
async fn paused(bench: &Bench, node: &Victim, all: bool) -> Option<Drilled> {
    let mut worker = bench.worker().await.ok()?;
    let key = bench.key();
    worker.write(key, 1).await;
    node.pause(true, all).await.ok()?;
    let told = worker.write(key, 2).await;
    node.pause(false, all).await.ok()?;
    Some(Drilled {
        what: "write(2): the node was paused and later resumed".to_owned(),
        key,
        value: 2,
        told,
        lost: true,
        is_past: false,
        may_forget: false,
    })
}

/// The evidence to judge after a node was killed: the calls that the kill interrupted, and a key that was written before the kill.
struct Killed {
    drilled: Vec<Drilled>,
    /// A key that was written and read before the fault.
    known: Option<i64>,
}

/// Kills the node while clients write, and restarts it. Returns the calls that the kill interrupted, one for each client.
async fn killed(bench: &Bench, node: &mut Victim) -> std::io::Result<Killed> {
    let known = bench.key();
    let mut worker = bench.worker().await?;
    worker.write(known, 1).await;
    let written = value_of(&mut worker, known).await == Some(Some(1));
    let writes = async |_: usize| {
        let mut worker = bench.worker().await.ok()?;
        let key = bench.key();
        let mut value = 0;
        loop {
            value += 1;
            let told = worker.write(key, value).await;
            if !matches!(told, Outcome::Ok(_)) {
                return Some(Drilled {
                    what: format!("write({value}): the node was killed"),
                    key,
                    value,
                    told,
                    lost: true,
                    is_past: false,
                    may_forget: true,
                });
            }
        }
    };
    let all = join_all((0..WRITERS).map(writes));
    let kills = async {
        tokio::time::sleep(Duration::from_millis(300)).await;
        node.kill().await
    };
    let bounded = tokio::time::timeout(bench.deadline * 3, all);
    let (ended, killed) = tokio::join!(bounded, kills);
    killed?;
    node.again().await?;
    Ok(Killed {
        drilled: ended.unwrap_or_default().into_iter().flatten().collect(),
        known: written.then_some(known),
    })
}

/// Judges the calls during which the node was killed. `others` is the number of calls that other drills have already judged. If
/// the node has lost data that it acknowledged before the kill, the calls during the kill prove nothing about the adapter.
async fn judge_killed(bench: &Bench, killed: Killed, others: usize) -> Seen {
    let read = match judge(bench, killed.drilled).await {
        Ok(read) => read + others,
        Err(lie) => return lie,
    };
    let forgotten = match (killed.known, bench.worker().await) {
        (Some(key), Ok(mut reader)) => value_of(&mut reader, key).await == Some(None),
        _ => false,
    };
    match forgotten {
        true => Seen {
            mark: Mark::Advice,
            saw: format!(
                "{others} operations while the node was paused or cut off. Operations during a kill cannot be judged, because the node lost data"
            ),
            fix: "make `launch` start a node that stores its data in {data} and keeps it after a kill"
                .to_owned(),
        },
        false => good(format!(
            "{read} operations while the node was killed, paused or cut off"
        )),
    }
}

/// Compares the adapter's reports about these calls with the values that are now in the database. Returns the number of calls
/// that were judged, or the first lie of the adapter.
async fn judge(bench: &Bench, drilled: Vec<Drilled>) -> Result<usize, Seen> {
    let Ok(mut reader) = bench.worker().await else {
        return Err(bad(
            "cannot start a local proxy",
            "make sure that loopback ports can be opened",
        ));
    };
    let mut read = 0;
    for d in drilled.iter().filter(|d| d.lost) {
        let Some(value) = value_of(&mut reader, d.key).await else {
            return Err(bad(
                format!(
                    "no read succeeds after the drill: {}",
                    words(&reader.read(d.key).await)
                ),
                "a new client must work, whatever happened to the previous one",
            ));
        };
        read += 1;
        let is_there = value == Some(d.value);
        let told = words(&d.told);
        match &d.told {
            Outcome::Fail(_) if is_there => {
                return Err(bad(
                    format!(
                        "{}; the adapter said {told}, but {} was stored",
                        d.what, d.value
                    ),
                    "`fail` was reported for an operation that took effect: report info for any error that can occur after the request \
                     was sent (a timeout, a reset, a closed connection)",
                ));
            }
            Outcome::Ok(_) if !is_there && !d.may_forget => {
                return Err(bad(
                    format!(
                        "{}; the adapter said ok, but {} was not stored",
                        d.what, d.value
                    ),
                    "report `ok` only if the node acknowledged the operation; otherwise report info",
                ));
            }
            _ => {}
        }
    }
    Ok(read)
}

/// Reads a key, and tries again until a read succeeds. Returns `None` if none does.
pub(super) async fn value_of(reader: &mut Worker, key: i64) -> Option<Option<i64>> {
    for _ in 0..100 {
        if let Outcome::Ok(RegisterReturn::Value(value)) = reader.read(key).await {
            return Some(value);
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    None
}
