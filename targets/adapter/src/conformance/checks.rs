//! Checks whether an adapter for the register workload can be trusted in a run. An adapter tells schism how to call a database.
//! The adapter must report outcomes truthfully, meet deadlines, and reconnect to its node.

use std::time::{Duration, Instant};

use history::{Outcome, RegisterOp, RegisterReturn};

use super::{
    Checked, Mark, NOT_TESTED,
    bench::{Bench, Worker, was_given_up, words},
    drills,
    proxy::{End, Mode},
    victim::Victim,
};
use crate::{AdapterClient, Means};

/// The names of all checks, in their order.
pub(super) const NAMES: [&str; 12] = [
    "starts",
    "says what it does",
    "reads what it wrote",
    "absent is absent",
    "a mismatch is fail",
    "unknown operations refused",
    "keeps the deadline",
    "reconnects",
    "workers are independent",
    "lie drill",
    "clean output",
    "throughput",
];

/// The number of times to try the check "workers are independent". The check fails only if one worker seems to block another in
/// every attempt.
const TRIES: usize = 3;
/// The time within which an adapter must reach its node again after a failure of the connection.
const RECONNECTS: Duration = Duration::from_secs(10);
/// The number of calls per second that an adapter should reach. A slower adapter finds few violations.
const FLOOR: u64 = 20;

/// The result of one check.
pub(super) struct Seen {
    pub(super) mark: Mark,
    pub(super) saw: String,
    pub(super) fix: String,
}

pub(super) fn good(saw: impl Into<String>) -> Seen {
    Seen {
        mark: Mark::Good,
        saw: saw.into(),
        fix: String::new(),
    }
}

pub(super) fn bad(saw: impl Into<String>, fix: impl Into<String>) -> Seen {
    Seen {
        mark: Mark::Bad,
        saw: saw.into(),
        fix: fix.into(),
    }
}

pub(super) fn skipped(why: impl Into<String>) -> Seen {
    Seen {
        mark: Mark::Skipped,
        saw: why.into(),
        fix: String::new(),
    }
}

/// Returns the result of a check whose calls did not pass through the relay of this worker.
pub(super) fn past_the_relay(worker: &Worker) -> Seen {
    match worker.proxy.is_used() {
        true => skipped(format!(
            "{NOT_TESTED}: its operations go past schism's relay, as those to a leader or a shard do"
        )),
        false => bad(
            "the adapter never connected to the address that it was given",
            "begin at that address; from there, the client may follow the leader or discover other nodes",
        ),
    }
}

/// Runs all checks. If the adapter does not start, or cannot read and write, the other checks are skipped.
pub(super) async fn all(
    bench: &Bench,
    mut own: Option<Victim>,
    tell: &mut dyn FnMut(&Checked),
) -> Vec<Checked> {
    let mut page = Page::new(&NAMES, tell);
    let mut worker = match bench.worker().await {
        Ok(worker) => worker,
        Err(e) => {
            page.put(bad(
                format!("cannot start a local proxy: {e}"),
                "make sure that loopback ports can be opened",
            ));
            return page.rest("it does not start");
        }
    };
    if !page.put(starts(&mut worker).await) {
        return page.rest("it does not start");
    }
    if !page.put(offers(&mut worker).await) {
        return page.rest("it cannot read and write");
    }
    let cas = worker.prepare().await.is_ok_and(|lacks| lacks.has("cas"));
    page.put(reads_what_it_wrote(bench, &mut worker).await);
    page.put(absent(bench, &mut worker).await);
    page.put(match cas {
        true => mismatch(bench, &mut worker).await,
        false => skipped("it does not support cas"),
    });
    page.put(unknown_calls(&mut worker).await);
    if let Some(why) = bench.uncut() {
        for _ in 0..4 {
            page.put(skipped(&why));
        }
    } else {
        page.put(deadline(bench).await);
        page.put(reconnects(bench, own.as_mut()).await);
        page.put(independent(bench).await);
        page.put(drills::lies(bench, (cas, &worker), own.as_mut()).await);
    }
    page.put(clean(bench, &[&worker]));
    page.put(throughput(bench, &mut worker).await);
    page.done
}

/// A list that collects the results of the checks, in the order of `names`. Each new result is also passed to `tell`.
pub(super) struct Page<'a> {
    names: &'static [&'static str],
    pub(super) done: Vec<Checked>,
    tell: &'a mut dyn FnMut(&Checked),
}

impl<'a> Page<'a> {
    /// Creates a page for checks with these names. It has no results yet.
    pub(super) fn new(names: &'static [&'static str], tell: &'a mut dyn FnMut(&Checked)) -> Self {
        Self {
            names,
            done: Vec::new(),
            tell,
        }
    }

    /// Adds the result of the next check, and returns whether it is good.
    pub(super) fn put(&mut self, seen: Seen) -> bool {
        let Seen { mark, saw, fix } = seen;
        let checked = Checked {
            name: self.names[self.done.len()],
            mark,
            saw,
            fix,
        };
        (self.tell)(&checked);
        self.done.push(checked);
        mark == Mark::Good
    }

    /// Skips all remaining checks.
    pub(super) fn rest(mut self, why: &str) -> Vec<Checked> {
        while self.done.len() < self.names.len() {
            self.put(skipped(why));
        }
        self.done
    }
}

pub(super) async fn starts(worker: &mut Worker) -> Seen {
    let began = Instant::now();
    match worker.client().await {
        Ok(_) => good(format!("in {} ms", began.elapsed().as_millis())),
        Err(why) => bad(
            why,
            "run the adapter's command by hand, in the folder of its file",
        ),
    }
}

async fn offers(worker: &mut Worker) -> Seen {
    let lacks = match worker.prepare().await {
        Ok(lacks) => lacks,
        Err(why) => {
            return bad(
                why,
                "\"prepare\" must succeed, even if what it creates already exists",
            );
        }
    };
    let functions = ["read", "write", "cas"].into_iter();
    let ops: Vec<&str> = match worker.client().await {
        Ok(client) => functions
            .filter(|f| client.offers(f) && lacks.has(f))
            .collect(),
        Err(why) => {
            return bad(
                why,
                "the adapter must be able to restart whenever its client is replaced",
            );
        }
    };
    let list = ops.join(", ");
    let missing: Vec<_> = ["read", "write"]
        .into_iter()
        .filter(|op| !ops.contains(op))
        .collect();
    match missing.is_empty() {
        true => good(list),
        false => bad(
            format!(
                "it lists {}",
                if list.is_empty() { "no ops" } else { &list }
            ),
            format!(
                "{} must be among the ops in its \"ready\"",
                missing.join(" and ")
            ),
        ),
    }
}

async fn reads_what_it_wrote(bench: &Bench, worker: &mut Worker) -> Seen {
    // Also try the value 0, because careless code treats it as a missing value.
    for value in [42, 0] {
        let key = bench.key();
        let wrote = worker.write(key, value).await;
        if !matches!(wrote, Outcome::Ok(_)) {
            return bad(
                format!("write({key}, {value}) on a healthy node: {}", words(&wrote)),
                "report ok for a successful write: inspect the request with schism adapter try",
            );
        }
        let read = worker.read(key).await;
        if read != Outcome::Ok(RegisterReturn::Value(Some(value))) {
            return bad(
                format!(
                    "write({key}, {value}) was ok, and then read({key}): {}",
                    words(&read)
                ),
                "the value must be returned as an integer: inspect the answer with schism adapter try",
            );
        }
    }
    good("42 and 0")
}

async fn absent(bench: &Bench, worker: &mut Worker) -> Seen {
    let key = bench.key();
    let read = worker.read(key).await;
    match &read {
        Outcome::Ok(RegisterReturn::Value(None)) => {
            good("a key that was never written reads as absent")
        }
        Outcome::Ok(_) => bad(
            format!(
                "read({key}) of a key that was never written: {}",
                words(&read)
            ),
            "return null for a missing key: reading a value that was never written is a violation",
        ),
        _ => bad(
            format!(
                "read({key}) of a key that was never written: {}",
                words(&read)
            ),
            match bench.file.means {
                Means::Http { .. } => {
                    "a missing key is a valid result: add `absent: 404` to the read, or the status that your database sends"
                }
                Means::Stdio(_) => "a missing key is a valid result: reply \"ok\": null",
            },
        ),
    }
}

async fn mismatch(bench: &Bench, worker: &mut Worker) -> Seen {
    let key = bench.key();
    let wrote = worker.write(key, 1).await;
    let refused = worker.cas(key, 5, 6).await;
    if !matches!(&refused, Outcome::Fail(_)) {
        return bad(
            format!(
                "{key} held 1 (written: {}), and cas({key}, 5 → 6): {}",
                words(&wrote),
                words(&refused)
            ),
            "report fail if the comparison does not hold: the operation certainly changed nothing",
        );
    }
    let swapped = worker.cas(key, 1, 2).await;
    let read = worker.read(key).await;
    let is_two = read == Outcome::Ok(RegisterReturn::Value(Some(2)));
    match (&swapped, is_two) {
        (Outcome::Ok(_), true) => good(words(&refused)),
        _ => bad(
            format!(
                "{key} held 1, cas({key}, 1 → 2): {}; then read: {}",
                words(&swapped),
                words(&read)
            ),
            "report ok if the comparison holds; a read must then return the new value",
        ),
    }
}

pub(super) async fn unknown_calls(worker: &mut Worker) -> Seen {
    let program = match worker.client().await.map(AdapterClient::program) {
        Ok(Some(program)) => program,
        Ok(None) => return skipped("an HTTP adapter sends only the operations in its file"),
        Err(why) => {
            return bad(
                why,
                "the adapter must be able to restart whenever its client is replaced",
            );
        }
    };
    let asked = tokio::time::timeout(Duration::from_secs(2), program.refuses("no-such-call")).await;
    let fix = "reply \"fail\": \"unsupported\" to unknown operations: newer versions of schism may add operations";
    match asked {
        Ok(Ok(true)) => good("fail"),
        Ok(Ok(false)) => bad("an unknown operation was not refused", fix),
        Ok(Err(why)) => bad(format!("an unknown operation: {why}"), fix),
        Err(_) => bad("no reply to an unknown operation within 2s", fix),
    }
}

/// Checks what the adapter does when its node receives a call but never answers. The adapter should report a timeout before
/// schism's own deadline for the call expires.
async fn deadline(bench: &Bench) -> Seen {
    let Ok(mut worker) = bench.worker().await else {
        return skipped("cannot start a local proxy");
    };
    let key = bench.key();
    worker.write(key, 1).await;
    worker.proxy.set(Mode::LoseAnswers {
        after: 0,
        end: End::Silence,
    });
    let told = worker.write(key, 2).await;
    worker.proxy.set(Mode::Pass);
    if matches!(told, Outcome::Ok(_)) && worker.proxy.lost() == 0 {
        return past_the_relay(&worker);
    }
    let given_up = was_given_up(&told);
    let again = worker.read(key).await;
    if !matches!(again, Outcome::Ok(_)) {
        return bad(
            format!(
                "after the node did not answer one operation, a read by a new client: {}",
                words(&again)
            ),
            "a new client must work, whatever happened to the previous one",
        );
    }
    match (&bench.file.means, given_up) {
        (Means::Http { .. }, _) => good(words(&told)),
        (Means::Stdio(_), false) => good(words(&told)),
        (Means::Stdio(_), true) => Seen {
            mark: Mark::Advice,
            saw: format!("no reply within {:?} while the node was silent; the program was killed", bench.deadline),
            fix: "set the driver's timeout below deadline_ms and reply info when it expires: a killed program has to be \
                restarted".to_owned(),
        },
    }
}

async fn reconnects(bench: &Bench, own: Option<&mut Victim>) -> Seen {
    let Ok(mut worker) = bench.worker().await else {
        return skipped("cannot start a local proxy");
    };
    let key = bench.key();
    worker.write(key, 1).await;
    worker.proxy.set(Mode::Down);
    tokio::time::sleep(Duration::from_millis(100)).await;
    for value in 2..5 {
        if !matches!(worker.write(key, value).await, Outcome::Ok(_)) {
            continue;
        }
        // The relay is still down, so a write that is stored has taken another way.
        let stored = match bench.worker().await {
            Ok(mut reader) => drills::value_of(&mut reader, key).await,
            Err(_) => None,
        };
        return match stored == Some(Some(value)) {
            true => past_the_relay(&worker),
            false => bad(
                format!("write({key}, {value}) while its node could not be reached: ok"),
                "report ok only if the node acknowledged the operation",
            ),
        };
    }
    worker.proxy.set(Mode::Pass);
    let back = finds_it_again(&mut worker, key).await;
    let Some(node) = own else { return back };
    if back.mark != Mark::Good {
        return back;
    }
    if let Err(e) = node.kill().await.and(node.again().await) {
        return bad(
            format!("its node could not be restarted: {e}"),
            "check `launch` in the adapter's file",
        );
    }
    let mut seen = finds_it_again(&mut worker, key).await;
    if seen.mark == Mark::Good {
        seen.saw = format!(
            "{} after its connections were cut, {} after its node was killed and restarted",
            back.saw, seen.saw
        );
    }
    seen
}

async fn finds_it_again(worker: &mut Worker, key: i64) -> Seen {
    let began = Instant::now();
    loop {
        let told = worker.read(key).await;
        if matches!(told, Outcome::Ok(_)) {
            return good(format!("{} ms", began.elapsed().as_millis()));
        }
        if began.elapsed() > RECONNECTS {
            return bad(
                format!(
                    "reads still do not succeed {RECONNECTS:?} after the node became reachable again: {}",
                    words(&told)
                ),
                "reconnect when the connection is lost, or exit, so that schism restarts the program",
            );
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Checks whether the worker `free` can continue while the worker `stuck` waits for an answer. The call of `free` must end
/// well before `stuck` gives up. On a busy machine, the call may be late for another reason, but this is unlikely to happen
/// [`TRIES`] times in a row.
async fn independent(bench: &Bench) -> Seen {
    let mut seen = String::new();
    for _ in 0..TRIES {
        let (Ok(mut stuck), Ok(mut free)) = (bench.worker().await, bench.worker().await) else {
            return skipped("cannot start a local proxy");
        };
        let (one, other) = (bench.key(), bench.key());
        stuck.write(one, 1).await;
        free.write(other, 1).await;
        stuck.proxy.set(Mode::LoseAnswers {
            after: 0,
            end: End::Silence,
        });
        let is_stuck = stuck.proxy.loses(stuck.proxy.lost());
        let waits = async {
            let told = stuck.write(one, 2).await;
            (matches!(told, Outcome::Ok(_)), Instant::now())
        };
        let goes_on = async {
            let waited = tokio::time::timeout(bench.deadline, is_stuck).await;
            let began = Instant::now();
            (free.write(other, 2).await, began, began.elapsed(), waited)
        };
        let ((is_ok, over), (told, began, took, waited)) = tokio::join!(waits, goes_on);
        if is_ok {
            return past_the_relay(&stuck);
        }
        // If `stuck` blocks `free`, both calls end at almost the same time, and may be seen to end in either order. So compare
        // durations instead: the call of `free` counts as late if it took more than half of the time that `stuck` still had to wait.
        let late = waited.is_err() || took * 2 > over.saturating_duration_since(began);
        if matches!(told, Outcome::Ok(_)) && !late {
            return good("one worker continues while another waits");
        }
        let when = if late { "only afterwards" } else { "at once" };
        seen = format!("{when}: {}", words(&told));
    }
    bad(
        format!("while one worker's node was silent, another worker's write ended {seen}"),
        "give each worker its own connection, and do not share locks between workers",
    )
}

pub(super) fn clean(bench: &Bench, workers: &[&Worker]) -> Seen {
    let stray = workers.iter().find_map(|worker| worker.strays.first());
    match (&bench.file.means, stray) {
        (Means::Http { .. }, _) => skipped("it prints nothing"),
        (Means::Stdio(_), None) => good("nothing on standard output but replies"),
        (Means::Stdio(_), Some(stray)) => bad(
            format!(
                "on its standard output: {}",
                stray.chars().take(100).collect::<String>()
            ),
            "standard output is for replies: print everything else to standard error",
        ),
    }
}

async fn throughput(bench: &Bench, worker: &mut Worker) -> Seen {
    let key = bench.key();
    let began = Instant::now();
    let mut calls = 0;
    while began.elapsed() < Duration::from_secs(1) {
        let op = match calls % 2 {
            0 => RegisterOp::Write(calls as i64),
            _ => RegisterOp::Read,
        };
        worker.ask(key, op).await;
        calls += 1;
    }
    let rate = calls as f64 / began.elapsed().as_secs_f64();
    let saw = format!("{rate:.0} operations per second, one client");
    match rate as u64 {
        FLOOR.. => good(saw),
        _ => Seen {
            mark: Mark::Advice,
            saw,
            fix:
                "keep the connection open between operations: a slow adapter finds fewer violations"
                    .to_owned(),
        },
    }
}
