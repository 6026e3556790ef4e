//! Checks whether a run can trust an adapter. An adapter tells schism how to call a database. These checks are for the adapters of
//! all workloads except registers with keys. Most of them use the workload's *scene*: one call that makes a change, and one that shows it.

use std::{collections::BTreeSet, time::Duration};

use history::{Outcome, Reason};
use serde_json::Value;

use super::{
    Checked,
    bench::{Bench, Worker},
    checks::{Page, Seen, bad, clean, good, past_the_relay, skipped, starts, unknown_calls},
    proxy::{End, Mode},
    scenes::{SCENES, Scene},
};
use crate::{
    Means,
    errors::{STRANGE, UNPARSABLE},
};

/// The names of all checks, in their order.
pub(super) const NAMES: [&str; 6] = [
    "starts",
    "prepares itself",
    "does what it says",
    "unknown operations refused",
    "lie drill",
    "clean output",
];
/// The number of changes that are checked.
const CHANGES: i64 = 5;
/// The number of IDs that are generated.
const IDS: usize = 100;
/// The maximum number of retries of the read that follows a change. The read may fail for a moment, while the node is still
/// cleaning up after a lost connection.
const TRIES: usize = 50;
/// The losses for a transaction of several requests, each with the requests that it hits. The abort always arrives, or locks would stay.
const IN_TRANSACTIONS: [(Mode, &[&str]); 5] = [
    (lost_answer(End::Reset), &["write", "append"]),
    (lost_answer(End::Reset), COMMIT),
    (lost_answer(End::Close), COMMIT),
    (lost_answer(End::Silence), COMMIT),
    (Mode::LoseRequests { end: End::Reset }, COMMIT),
];
const COMMIT: &[&str] = &["commit"];

const fn lost_answer(end: End) -> Mode {
    Mode::LoseAnswers { after: 0, end }
}

/// Runs all checks.
pub(super) async fn all(bench: &Bench, tell: &mut dyn FnMut(&Checked)) -> Vec<Checked> {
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
    let scene = SCENES.iter().find(|s| s.workload == bench.workload.name);
    page.put(match scene {
        Some(scene) => does_what_it_says(scene, bench, &mut one, &mut other).await,
        None if bench.workload.name == "unique-ids" => distinct(&mut one, &mut other).await,
        None => skipped("only a run can check this"),
    });
    page.put(unknown_calls(&mut one).await);
    page.put(match scene {
        _ if bench.uncut().is_some() => skipped(bench.uncut().unwrap_or_default()),
        Some(scene) => lies(scene, bench, &one).await,
        None => skipped("none of its operations has an effect that a read could show"),
    });
    page.put(clean(bench, &[&one, &other]));
    page.done
}

/// Checks whether the node can be prepared twice, by one worker after the other. This is necessary because a run repeats the
/// preparation if the first answer is lost.
pub(super) async fn prepares(one: &mut Worker, other: &mut Worker) -> Seen {
    for worker in [one, other] {
        if let Err(why) = worker.prepare().await {
            return bad(
                why,
                "\"prepare\" must create what operations need, such as tables, and keep what already exists",
            );
        }
    }
    good("succeeded twice (a run repeats it if the first answer is lost)")
}

/// Makes changes with the worker `one`, and checks that the worker `other` sees each change exactly once.
async fn does_what_it_says(
    scene: &Scene,
    bench: &Bench,
    one: &mut Worker,
    other: &mut Worker,
) -> Seen {
    let mut before = match look(scene, other).await {
        Ok(seen) => seen,
        Err(why) => return unseen(scene, &why),
    };
    for _ in 0..CHANGES {
        let n = bench.key();
        let change = (scene.change)(n);
        let asked = in_words(&change);
        let told = one.say(change).await;
        if !matches!(told, Outcome::Ok(_)) {
            return bad(
                format!("{asked} on a healthy node: {}", words(&told)),
                "report ok for a successful operation: inspect the request with schism adapter try",
            );
        }
        let now = match look(scene, other).await {
            Ok(seen) => seen,
            Err(why) => return unseen(scene, &why),
        };
        let times = (scene.count)(&now, n) - (scene.count)(&before, n);
        let wrong = match times {
            1 => (scene.wrong)(&before, &now),
            0 => Some("it was not visible".to_owned()),
            times => Some(format!("it appeared {times} times")),
        };
        if let Some(wrong) = wrong {
            return bad(
                format!("{asked} was ok, and then {wrong}"),
                "an ok operation must take effect completely and exactly once, and later operations must see it",
            );
        }
        before = now;
    }
    good(format!(
        "{CHANGES} changes, each seen once by another client"
    ))
}

fn unseen(scene: &Scene, why: &Reason) -> Seen {
    bad(
        format!("{} on a healthy node: {why}", in_words(&(scene.look)())),
        "inspect the answer with schism adapter try: it must have the same form as in the journal",
    )
}

/// Checks that no generated ID is returned twice.
async fn distinct(one: &mut Worker, other: &mut Worker) -> Seen {
    let mut all = BTreeSet::new();
    for n in 0..IDS {
        let worker = if n % 2 == 0 { &mut *one } else { &mut *other };
        match worker.say(("generate", None, Value::Null)).await {
            Outcome::Ok(id) if all.insert(id.to_string()) => {}
            Outcome::Ok(id) => {
                return bad(
                    format!("{id} was returned twice"),
                    "each id must be returned only once",
                );
            }
            told => {
                return bad(
                    format!("generate on a healthy node: {}", words(&told)),
                    "return the new id as a number or a string: inspect the answer with schism adapter try",
                );
            }
        }
    }
    good(format!("{IDS} ids, all distinct"))
}

/// Checks whether the adapter reports a false outcome when a request or its answer is lost. After each loss, another call shows
/// whether the change really took effect. `earlier` is a worker that has made calls.
async fn lies(scene: &Scene, bench: &Bench, earlier: &Worker) -> Seen {
    let mut modes = Vec::new();
    for end in [End::Reset, End::Close] {
        modes.extend((0..3).map(|after| Mode::LoseAnswers { after, end }));
        modes.push(Mode::LoseRequests { end });
    }
    let end = End::Silence;
    modes.extend([
        Mode::LoseAnswers { after: 0, end },
        Mode::LoseRequests { end },
    ]);
    let is_transaction = matches!(&bench.file.means, Means::Http { ops, .. }
        if ops.of(scene.workload).is_some_and(|own| !own.contains_key((scene.change)(0).0)));
    let losses = match is_transaction {
        true => IN_TRANSACTIONS.to_vec(),
        false => Vec::from_iter(modes.into_iter().map(|mode| (mode, &[][..]))),
    };
    let mut drilled = 0;
    for (mode, at) in losses {
        match drill(scene, bench, mode, at).await {
            Ok(true) => drilled += 1,
            Ok(false) => {}
            Err(seen) => return seen,
        }
    }
    match drilled {
        0 => past_the_relay(earlier),
        n => good(format!(
            "{n} interrupted operations, all reported truthfully"
        )),
    }
}

/// Makes a change while the proxy between the adapter and the node drops data. Returns whether the proxy dropped anything, or
/// `Err` if the adapter lied. If `at` names requests of a transaction, only they are hit.
async fn drill(
    scene: &Scene,
    bench: &Bench,
    mode: Mode,
    at: &'static [&str],
) -> Result<bool, Seen> {
    let (Ok(mut worker), Ok(mut reader)) = (bench.worker().await, bench.worker().await) else {
        return Ok(false);
    };
    // This call makes the database driver connect, so that its handshake is over before the fault.
    let _ = look(scene, &mut worker).await;
    let unseen = |why: Reason| unseen(scene, &why);
    let before = look(scene, &mut reader).await.map_err(unseen)?;
    let n = bench.key();
    let lost = worker.proxy.lost();
    let switch = worker.proxy.switch();
    if at.is_empty() {
        switch(mode);
    } else if let Ok(client) = worker.client().await {
        client.announce_to(move |request| {
            switch(if at.contains(&request) {
                mode
            } else {
                Mode::Pass
            })
        });
    }
    let change = (scene.change)(n);
    let asked = in_words(&change);
    let told = worker.say(change).await;
    let lost = worker.proxy.lost() > lost;
    worker.proxy.set(Mode::Pass);
    drop(worker);
    let after = look(scene, &mut reader).await.map_err(unseen)?;
    let times = (scene.count)(&after, n) - (scene.count)(&before, n);
    let how = match mode {
        Mode::LoseRequests { .. } => "the request never reached the node",
        _ => "the node's answer was lost",
    };
    let saw = |what: &str| {
        format!(
            "{asked}: {how}; the adapter said {}, and {what}",
            words(&told)
        )
    };
    if let Some(wrong) = (scene.wrong)(&before, &after) {
        return Err(bad(
            saw(&wrong),
            "a change must be atomic, no matter when the connection ends",
        ));
    }
    match (&told, times) {
        (_, 2..) => Err(bad(
            saw("it happened more than once"),
            "do not retry an operation that may have taken effect, and make sure that the driver does not retry it either",
        )),
        (Outcome::Fail(_), 1) if !at.is_empty() && at != COMMIT => Err(bad(
            saw("it happened without a commit"),
            "each request must name its transaction, with a value that `begin` keeps",
        )),
        (Outcome::Fail(_), 1) => Err(bad(
            saw("it happened"),
            "`fail` was reported for an operation that took effect: report info for any error that can occur after the request was sent \
             (a timeout, a reset, a closed connection)",
        )),
        (Outcome::Ok(_), 0) => Err(bad(
            saw("it did not happen"),
            "report `ok` only if the node acknowledged the operation; otherwise report info",
        )),
        _ => Ok(lost),
    }
}

/// Makes the scene's call that shows the changes, and returns its answer. Retries if the call does not succeed, unless the answer
/// has the wrong form.
async fn look(scene: &Scene, worker: &mut Worker) -> Result<Value, Reason> {
    let mut tries = 0;
    loop {
        match worker.say((scene.look)()).await {
            Outcome::Ok(seen) => return Ok(seen),
            Outcome::Fail(why) | Outcome::Info(why) if tries == TRIES => return Err(why),
            Outcome::Fail(why)
                if [STRANGE.name, UNPARSABLE.name, kit::CORRUPT_VALUE].contains(&why.class()) =>
            {
                return Err(why);
            }
            Outcome::Fail(_) | Outcome::Info(_) => tries += 1,
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

fn in_words((f, _, value): &super::bench::Line) -> String {
    match value {
        Value::Null => (*f).to_owned(),
        value => format!("{f} {value}"),
    }
}

fn words(told: &Outcome<Value>) -> String {
    match told {
        Outcome::Ok(Value::Null) => "ok".to_owned(),
        Outcome::Ok(value) => format!("ok {value}"),
        Outcome::Fail(why) => format!("fail ({why})"),
        Outcome::Info(why) => format!("info ({why})"),
    }
}
