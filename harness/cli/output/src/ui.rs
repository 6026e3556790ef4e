//! Shows the progress and the messages of a run. A terminal gets a status block that is redrawn in place. A file or pipe gets
//! plain lines instead. Other programs can ask for the events as JSON lines.
//!
//! Each event is also a line of `events.jsonl` in the run directory. Messages for people go to standard error, and the JSON lines
//! go to standard output, so that each can be redirected separately.

use std::time::{Duration, Instant};

use args::{Loudness, Progress};
use checkers::online::Alarm;
use exit::{Exit, Failure};
use history::{
    Nanos, Nodes,
    fault::{FaultEvent, FaultStep},
};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use parking_lot::Mutex;
use process::signals::{Hears, Wish};
use reports::escape::{VALUE, inert};
use runner::{
    Counters, Notice, Snapshot,
    store::{EVENTS, LOG, RunDir},
};

use super::events::{Line, RunEvent, RunVerdict};
use crate::terminal::Terminal;

/// How often a progress line is printed when there is no status block. The line shows that the run is alive.
const HEARTBEAT: Duration = Duration::from_secs(10);
/// How often the progress is written to the run directory.
const TELLING: Duration = Duration::from_secs(1);

/// The output of a run, for people and for other programs.
pub struct Ui {
    terminal: Terminal,
    /// True if events go to standard output as JSON lines.
    json: bool,
    loudness: Loudness,
    lines: bool,
    bar: Option<ProgressBar>,
    began: Instant,
    run: Mutex<Option<RunDir>>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    phase: String,
    /// The planned duration of the phase.
    planned: Duration,
    began: Option<Instant>,
    /// For a phase without a planned duration, the steps that are done, and those that are left if that is known.
    steps: Option<(u64, Option<u64>)>,
    /// The active faults, by number.
    faults: Vec<(u32, String)>,
    heartbeat: Option<Instant>,
    /// Log lines from before the run directory existed.
    early: Vec<String>,
    /// The time at which the progress was last written to `state.json`.
    told: Option<Instant>,
    /// The number of keys or objects with a violation so far.
    alarms: u64,
}

/// Returns the calls of all workloads, with the latency of the first.
pub fn sum(counters: &[Counters]) -> Snapshot {
    let add = |sum: &mut runner::Outcomes, one: runner::Outcomes| {
        (sum.ok, sum.fail, sum.info) = (sum.ok + one.ok, sum.fail + one.fail, sum.info + one.info);
    };
    let all = counters.iter().map(Counters::snapshot);
    let sum = all.reduce(|mut sum, one| {
        add(&mut sum.outcomes, one.outcomes);
        (sum.at, sum.open) = (sum.at.max(one.at), sum.open + one.open);
        for (call, outcomes) in one.by {
            add(sum.by.entry(call).or_default(), outcomes);
        }
        for second in one.seconds {
            match sum.seconds.binary_search_by_key(&second.at, |it| it.at) {
                Ok(at) => add(&mut sum.seconds[at].outcomes, second.outcomes),
                Err(at) => sum.seconds.insert(at, second),
            }
        }
        for (class, error) in one.errors {
            let count = error.count;
            let entry = sum.errors.entry(class);
            entry.and_modify(|it| it.count += count).or_insert(error);
        }
        sum
    });
    sum.unwrap_or_default()
}

impl Ui {
    /// Creates the output of a run that begins now.
    pub fn new(terminal: &Terminal, progress: Progress, loudness: Loudness, json: bool) -> Self {
        let quiet = loudness == Loudness::Quiet;
        let live = match progress {
            Progress::Auto => terminal.is_live() && !quiet,
            Progress::Live => true,
            Progress::Lines | Progress::None => false,
        };
        let lines = !live && !quiet && progress != Progress::None;
        let bar = live.then(|| {
            let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr_with_hz(10));
            bar.set_style(ProgressStyle::with_template("{msg}").expect("a constant template"));
            bar
        });
        Self {
            terminal: terminal.clone(),
            json,
            loudness,
            lines,
            bar,
            began: Instant::now(),
            run: Mutex::new(None),
            state: Mutex::new(State::default()),
        }
    }

    /// Returns an output that shows and records nothing.
    pub fn muted(&self) -> Self {
        Self::new(
            &self.terminal.muted(),
            Progress::None,
            Loudness::Quiet,
            false,
        )
    }

    /// Shows how many of all crash states were tried. It is called often, and prints only when a line is due.
    #[cfg(feature = "agent")]
    pub fn states(&self, tried: u64, all: u64, words: &str) {
        let mut state = self.state();
        let times = [
            state.began.map_or(Duration::ZERO, |it| it.elapsed()),
            state.planned,
        ]
        .map(clock);
        let is_due = state.heartbeat.get_or_insert_with(Instant::now).elapsed() >= HEARTBEAT;
        state.heartbeat.take_if(|_| is_due);
        drop(state);
        if let Some(status) = &self.bar {
            let line = format!(
                "▶ {} {words}   {}",
                bar(tried as f64 / all.max(1) as f64),
                times.join("/")
            );
            status.set_message(self.drawable(line));
        }
        if is_due {
            self.emit(RunEvent::States { states: all, tried });
            self.line(words);
        }
    }

    /// Writes events and log lines to this run's directory from now on. First writes the lines that were logged before the
    /// directory existed.
    pub fn record(&self, run: &RunDir) {
        process::bug_report::keep_in(run.path());
        *self.run.lock() = Some(run.clone());
        for line in std::mem::take(&mut self.state().early) {
            // A failure to write is ignored here. If the disk is full, writing the history fails, too, and that error is
            // reported.
            let _ = run.append_line(LOG, &line);
        }
    }

    /// Returns the name of the current phase.
    pub fn current_phase(&self) -> String {
        self.state().phase.clone()
    }

    /// Writes the error that ended the run to `log.txt`. The caller prints the error.
    pub fn failed(&self, message: &str) {
        self.log(&format!("failed: {}", inert(message, 2_000)));
    }

    /// Returns the directory of the run, once it exists.
    pub fn run(&self) -> Option<RunDir> {
        self.run.lock().clone()
    }

    /// Begins a phase that takes about `planned`.
    pub fn phase(&self, name: &str, planned: Duration) {
        let mut state = self.state();
        name.clone_into(&mut state.phase);
        state.planned = planned;
        state.steps = None;
        state.began = Some(Instant::now());
        if let Some(run) = self.run() {
            // A failure to write is ignored here. If the disk is full, writing the history fails, too, and that error is
            // reported.
            let _ = run.set_state(name, chrono::Utc::now());
        }
        drop(state);
        self.emit(RunEvent::Phase { name });
        let line = self.line(name);
        if !self.lines && self.loudness >= Loudness::Verbose {
            self.above(&line);
        }
    }

    /// Notes how many steps of the phase are done, and how many are left if that is known.
    pub(crate) fn steps(&self, done: u64, left: Option<u64>) {
        self.state().steps = Some((done, left));
    }

    /// Returns how much to print.
    pub fn loudness(&self) -> Loudness {
        self.loudness
    }

    /// Prints a line without logging it, because the line is recorded elsewhere. The text must already be free of control
    /// characters.
    pub(crate) fn aloud(&self, text: &str) {
        self.above(text);
    }

    /// Prints and records a warning.
    pub fn warn(&self, text: &str) {
        let text = inert(&files::secrets::quoted(text), 500);
        self.emit(RunEvent::Warning { text: &text });
        self.log(&format!("warning: {text}"));
        let glyph = if self.terminal.err.color {
            "\x1b[33m⚠\x1b[0m"
        } else {
            "⚠"
        };
        self.above(&format!("{glyph} {text}"));
    }

    /// Prints a line, except with `--quiet`, and writes it to `log.txt`.
    pub fn note(&self, text: &str) {
        self.log(text);
        if self.loudness != Loudness::Quiet {
            self.above(text);
        }
    }

    /// Writes a line to `log.txt` only.
    pub fn aside(&self, text: &str) {
        self.log(text);
    }

    /// Reports a violation that was detected during the run. After the run, the checkers describe the violation and prove it.
    pub(crate) fn alarm(&self, alarm: &Alarm) {
        let what = inert(&alarm.what, 500);
        let mut state = self.state();
        state.alarms += 1;
        let first = state.alarms == 1;
        drop(state);
        self.emit(RunEvent::Violation {
            watch: alarm.watch,
            what: &what,
            index: alarm.index,
            time: alarm.time,
            calls: &alarm.calls,
        });
        let text = format!("violation at {}: {what}", alarm.time);
        self.log(&text);
        // Only the first violation is shown on the terminal. The checkers count all of them later.
        if first {
            let (before, after) = if self.terminal.err.color {
                ("\x1b[31m", "\x1b[0m")
            } else {
                ("", "")
            };
            self.above(&format!("{before}✗ {text}{after}"));
        }
    }

    /// Returns whether a violation has been reported.
    pub(crate) fn has_alarms(&self) -> bool {
        self.state().alarms > 0
    }

    /// Returns a text that says whether a violation was found so far. The text never says "pass".
    fn verdict_so_far(&self) -> &'static str {
        match self.state().alarms {
            0 => "no violation so far",
            _ => "✗ VIOLATION (see above)",
        }
    }

    /// Reports an error that ended the run before it had a verdict.
    pub fn fail(&self, failure: &Failure) {
        self.emit(RunEvent::Error {
            text: &failure.message,
        });
        self.emit_verdict(word_of(failure), failure.exit);
    }

    /// Writes the final JSON event, of type `verdict`, for a run that ends early. `word` is "error" or "unknown".
    fn emit_verdict(&self, verdict: &'static str, exit: Exit) {
        let dir = self.run();
        self.emit(RunEvent::Verdict(Box::new(RunVerdict {
            verdict,
            exit: exit.code(),
            run: dir.as_ref().map(|it| it.id()),
            path: dir.map(|it| it.path().display().to_string()),
            ..RunVerdict::default()
        })));
    }

    /// Returns true if a fault is active.
    pub(crate) fn is_disturbed(&self) -> bool {
        !self.state().faults.is_empty()
    }

    /// Reports a notice from the driver (the part of schism that runs the clients).
    pub(crate) fn notice(&self, notice: &Notice, nodes: &Nodes) {
        let text = inert(&notice.describe(nodes), 500);
        match notice {
            Notice::Log(_) => self.note(&text),
            // Kills and partitions cause many failed connections, so these are not shown. The error counts include them.
            Notice::NoConnection { .. } => self.emit(RunEvent::NoConnection { text: &text }),
            _ => self.warn(&text),
        }
    }

    /// Reports a step of a fault.
    /// If faults `are_many`, only the log gets those that go well.
    pub fn fault(&self, event: &FaultEvent, are_many: bool) {
        let name = event.label();
        let mut state = self.state();
        match event.step {
            FaultStep::Inject if event.ok => state.faults.push((event.fault.0, name.clone())),
            FaultStep::Heal => state.faults.retain(|(id, _)| *id != event.fault.0),
            _ => {}
        }
        drop(state);
        self.emit(RunEvent::Fault(event));
        let detail = inert(&event.detail, VALUE);
        let line = |text: &str| {
            drop(if are_many {
                self.log(text)
            } else {
                self.line(text)
            })
        };
        match (event.step, event.ok) {
            (FaultStep::Inject, true) => line(&format!("{name}: injected")),
            (FaultStep::Verify, true) => line(&format!("{name}: verified, {detail}")),
            (FaultStep::HealVerify, true) if event.has_no_undo() => {}
            (FaultStep::HealVerify, true) => line(&format!("{name}: healed")),
            (FaultStep::Plan, false) => self.note(&format!("{} skipped: {detail}", event.kind)),
            (_, false) => self.warn(&format!("{name}: {:?} failed: {detail}", event.step)),
            _ => {}
        }
    }

    /// Shows the current statistics of the calls. It is called often and prints only when a line is due.
    pub fn progress(&self, snapshot: &Snapshot) {
        if let Some(bar) = &self.bar {
            bar.set_message(self.block(snapshot));
            bar.tick();
        }
        self.tell_watchers(snapshot);
        let mut state = self.state();
        let due = state
            .heartbeat
            .is_none_or(|last| last.elapsed() >= HEARTBEAT);
        if !due {
            return;
        }
        let first = state.heartbeat.replace(Instant::now()).is_none();
        let (phase, left) = (state.phase.clone(), state.steps.and_then(|(_, left)| left));
        drop(state);
        let o = snapshot.outcomes;
        self.emit(RunEvent::Progress {
            phase: &phase,
            ops: o.total(),
            ok: o.ok,
            fail: o.fail,
            info: o.info,
            rate: snapshot.rate(5).round(),
            open: snapshot.open,
        });
        if !first {
            let left = left.map(|n| format!(" left={n}")).unwrap_or_default();
            self.line(&format!(
                "{phase}{left} ops={} ok={} fail={} info={} rate={:.0} fault={} live={}",
                o.total(),
                o.ok,
                o.fail,
                o.info,
                snapshot.rate(5),
                self.in_force("none"),
                if self.state().alarms == 0 {
                    "ok-so-far"
                } else {
                    "violation"
                },
            ));
        }
    }

    /// Writes the progress to `state.json` once a second, for `schism list` and `schism serve`.
    fn tell_watchers(&self, snapshot: &Snapshot) {
        let mut state = self.state();
        if state.told.is_some_and(|last| last.elapsed() < TELLING) {
            return;
        }
        state.told = Some(Instant::now());
        let nanos = |d: Duration| Nanos(d.as_nanos() as u64);
        let o = snapshot.outcomes;
        let progress = runner::store::Progress {
            ok: o.ok,
            fail: o.fail,
            info: o.info,
            open: snapshot.open,
            rate: snapshot.rate(3).round(),
            p50: snapshot.p50.map(nanos),
            p99: snapshot.p99.map(nanos),
            since: state.began.map_or(Nanos(0), |b| nanos(b.elapsed())),
            planned: nanos(state.planned),
        };
        if let Some(run) = self.run() {
            // Keep the lock while writing, so that an old phase never overwrites a newer one. A failure to write is ignored: if
            // the disk is full, writing the history reports that.
            let _ = run.set_progress(&state.phase, chrono::Utc::now(), progress);
        }
    }

    /// Keeps showing the progress until the returned value is dropped.
    pub fn follow(self: &std::sync::Arc<Self>, counters: &[Counters]) -> Follower {
        let (ui, counters) = (std::sync::Arc::clone(self), counters.to_vec());
        let (stop, stopped) = std::sync::mpsc::channel::<()>();
        let thread = std::thread::spawn(move || {
            let beat = Duration::from_millis(100);
            while stopped.recv_timeout(beat) == Err(std::sync::mpsc::RecvTimeoutError::Timeout) {
                ui.progress(&sum(&counters));
            }
        });
        Follower {
            stop: Some(stop),
            thread: Some(thread),
        }
    }

    /// Removes the status block; later lines stay on screen.
    pub fn settle(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }

    /// Writes a JSON event to `events.jsonl`, and also to standard output if JSON output was requested.
    pub fn emit(&self, event: RunEvent<'_>) {
        let event = Line::json(round(self.began.elapsed().as_secs_f64()), event);
        if let Some(run) = self.run() {
            // A failure to write is ignored here. If the disk is full, writing the history fails, too, and that error is
            // reported.
            let _ = run.append_json(EVENTS, &event);
        }
        if self.json {
            self.terminal.print(&format!("{event}\n"));
        }
    }

    /// Returns the text of the status block.
    fn block(&self, snapshot: &Snapshot) -> String {
        let state = self.state();
        let elapsed = state.began.map_or(Duration::ZERO, |b| b.elapsed());
        let mut head = format!("▶ {}", state.phase);
        head.push_str(&match state.steps {
            Some((done, Some(left))) => {
                let all = done + left;
                format!(" {done}/{all} {}", bar(done as f64 / all as f64))
            }
            Some((done, None)) => format!(" {done}"),
            None if state.planned.is_zero() => String::new(),
            None => {
                let bar = bar(elapsed.as_secs_f64() / state.planned.as_secs_f64());
                format!(" {}/{} {bar}", clock(elapsed), clock(state.planned))
            }
        });
        drop(state);
        let o = snapshot.outcomes;
        let ms = |d: Option<Duration>| {
            d.map_or("–".to_owned(), |d| {
                format!("{:.1}ms", d.as_secs_f64() * 1e3)
            })
        };
        let block = format!(
            "{head}\nops   {}  ok {}  fail {}  info {} (outcome unknown)   {:.0}/s  p50 {}  p99 {}\nfault {}\nlive  {}",
            o.total(),
            o.ok,
            o.fail,
            o.info,
            snapshot.rate(3),
            ms(snapshot.p50),
            ms(snapshot.p99),
            self.in_force("none active"),
            self.verdict_so_far(),
        );
        self.drawable(block)
    }

    fn drawable(&self, text: String) -> String {
        match self.terminal.err.ascii {
            true => reports::escape::ascii(&text),
            false => text,
        }
    }

    fn in_force(&self, otherwise: &str) -> String {
        let state = self.state();
        if state.faults.is_empty() {
            return otherwise.to_owned();
        }
        let names: Vec<_> = state
            .faults
            .iter()
            .map(|(_, name)| inert(name, VALUE))
            .collect();
        names.join(" + ")
    }

    /// Writes a line to `log.txt`. Also prints the line if progress is shown as plain lines.
    pub fn line(&self, text: &str) -> String {
        let line = self.log(text);
        if self.lines {
            self.terminal.say(&format!("{line}\n"));
        }
        line
    }

    /// Writes a line to `log.txt`. That file gets every line, regardless of what the terminal shows.
    fn log(&self, text: &str) -> String {
        let line = format!("{} {text}", chrono::Local::now().format("%H:%M:%S"));
        match self.run() {
            // A failure to write is ignored here. If the disk is full, writing the history fails, too, and that error is
            // reported.
            Some(run) => drop(run.append_line(LOG, &line)),
            None => self.state().early.push(line.clone()),
        }
        line
    }

    /// Prints a line that stays above the status block.
    fn above(&self, text: &str) {
        match &self.bar {
            Some(bar) => bar.suspend(|| self.terminal.say(&format!("{text}\n"))),
            None => self.terminal.say(&format!("{text}\n")),
        }
    }

    fn state(&self) -> parking_lot::MutexGuard<'_, State> {
        self.state.lock()
    }
}

impl clients::Listener for Ui {
    fn shows_calls(&self) -> bool {
        self.loudness() == Loudness::Everything
    }
    fn aloud(&self, text: &str) {
        self.aloud(text);
    }
    fn warn(&self, text: &str) {
        self.warn(text);
    }
    fn notice(&self, notice: &Notice, nodes: &Nodes) {
        self.notice(notice, nodes);
    }
    fn steps(&self, done: u64, left: Option<u64>) {
        self.steps(done, left);
    }
    fn alarm(&self, alarm: &Alarm) {
        self.alarm(alarm);
    }
    fn has_alarms(&self) -> bool {
        self.has_alarms()
    }
    fn checking(&self) {
        if self.is_disturbed() {
            process::bug_report::fail_point("workload");
        }
    }
}

/// A thread that shows the progress until this value is dropped.
pub struct Follower {
    stop: Option<std::sync::mpsc::Sender<()>>,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl Drop for Follower {
    fn drop(&mut self) {
        self.stop = None;
        if let Some(thread) = self.thread.take() {
            // The thread only draws; if it panicked, nothing is lost.
            let _ = thread.join();
        }
    }
}

/// Prints the final JSON events (an error and a verdict) for a run that never started. The JSON output then ends in the same
/// way as for any other run.
pub fn last_words(failure: &Failure, say: impl Fn(&str)) {
    let lines = [
        Line::json(
            0.0,
            RunEvent::Error {
                text: &failure.message,
            },
        ),
        Line::json(
            0.0,
            RunEvent::Verdict(Box::new(RunVerdict {
                verdict: word_of(failure),
                exit: failure.exit.code(),
                ..RunVerdict::default()
            })),
        ),
    ];
    for line in lines {
        say(&format!("{line}\n"));
    }
}

/// Returns the word to report when a run ends without a verdict: "unknown" if the run was interrupted, else "error".
fn word_of(failure: &Failure) -> &'static str {
    match failure.exit.is_interrupt() {
        true => "unknown",
        false => "error",
    }
}

fn bar(share: f64) -> String {
    let filled = (share.min(1.0) * 24.0) as usize;
    "━".repeat(filled) + &"─".repeat(24 - filled)
}

fn clock(time: Duration) -> String {
    let s = time.as_secs();
    format!("{}:{:02}", s / 60, s % 60)
}

fn round(seconds: f64) -> f64 {
    (seconds * 1000.0).round() / 1000.0
}

impl Hears for Ui {
    fn wish(&self, wish: Wish, exit: Exit) {
        match wish {
            Wish::Stop => self.warn(
                "stopping: healing the cluster, then checking the record; press Ctrl-C again to skip the check",
            ),
            Wish::HealOnly => self.warn("healing the cluster only; press Ctrl-C again to exit at once"),
            Wish::Leave => {
                self.settle();
                let heal = self.run().map_or_else(String::new, |run| format!(" {}", run.id()));
                self.warn(&format!("stopped immediately; faults may remain. To undo them: {}", reports::command::schism(format!("heal{heal}"))));
                self.emit_verdict("unknown", exit);
            }
        }
    }
}
