//! One trial: runs a system, breaks it if the trial says so, and checks the verdict.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{BufRead, BufReader},
    path::Path,
    process::{Child, Command},
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    thread,
    time::{Duration, Instant},
};

use libtest_mimic::Failed;
use serde_json::Value;

use crate::{
    place::Place,
    row::{Removal, Row},
    schism,
};

/// The script that aborts a server, unless the row has its own.
const ABORT: &str = r#"for file in /run/schism-*.pid; do read -r pid _ <"$file" && kill -ABRT "$pid" || exit; done"#;
/// The time limit of a run, apart from its workload. Only a run that hangs reaches it.
const PATIENCE: Duration = Duration::from_secs(900);
/// The pause between two looks at a run.
const GLANCE: Duration = Duration::from_millis(50);
/// The number of calls that succeed before data is removed.
const BEFORE_REMOVAL: usize = 100;

/// What a trial does to the system.
#[derive(Debug)]
pub(crate) enum Condition {
    Healthy,
    Broken,
    Removed(Removal),
}

/// Carries out a trial. If `loud`, prints what happened even if the trial passes.
#[expect(clippy::print_stderr, reason = "--nocapture asks for it")]
pub(crate) fn run(row: &Row, condition: &Condition, loud: bool) -> Result<(), Failed> {
    let mut place = Place::new(row)?;
    let mut story = String::new();
    let Err(failed) = judge(row, condition, &place, &mut story) else {
        if loud {
            eprintln!("\n{story}");
        }
        return Ok(());
    };
    place.keep();
    let (why, folder) = (failed.message().unwrap_or_default(), place.path().display());
    Err(format!("{story}\n{why}\nthe run is kept in {folder}").into())
}

#[expect(clippy::print_stderr, reason = "`.ci/apart` lists each retry")]
fn judge(
    row: &Row,
    condition: &Condition,
    place: &Place,
    story: &mut String,
) -> Result<(), Failed> {
    let mut code = execute(row, condition, place, story)?;
    // On a busy machine, a healthy run may complete too few calls for a verdict, and a system may not start in time. Only a run
    // without a verdict is repeated.
    if code == Some(4) || matches!(condition, Condition::Healthy) && code == Some(3) {
        eprintln!("retried: exit {}", code.unwrap_or_default());
        place.is_clean()?;
        code = execute(row, condition, place, story)?;
    }
    let (expected, findings): (_, &[&str]) = match condition {
        Condition::Healthy => (0, &[]),
        Condition::Broken => (1, &["corrupt-value", "crashed"]),
        Condition::Removed(Removal {
            finding: Some(finding),
            ..
        }) => (1, &[finding.as_str()]),
        Condition::Removed(_) if code == Some(3) => (3, &[]),
        Condition::Removed(_) => (1, &[]),
    };
    if code != Some(expected) {
        return Err(format!("the exit code is {code:?}, and should be {expected}").into());
    }
    let verdict: Value =
        serde_json::from_slice(&fs::read(place.path().join("runs/latest/verdict.json"))?)?;
    let found = verdict["findings"]
        .as_array()
        .ok_or("the verdict has no list of findings")?;
    let found: Vec<_> = found
        .iter()
        .filter_map(|finding| finding["code"].as_str())
        .collect();
    if let Some(missing) = findings.iter().find(|code| !found.contains(code)) {
        return Err(format!("the verdict lacks the finding {missing}; it has {found:?}").into());
    }
    classes_are_explained(place)?;
    place.is_clean()
}

/// Fails if the last run recorded a class of errors that `schism explain` does not know.
fn classes_are_explained(place: &Place) -> Result<(), Failed> {
    let mut classes = BTreeSet::new();
    let journal = File::open(place.path().join("runs/latest/history.jsonl"))?;
    for line in BufReader::new(journal).lines() {
        let event: Value = serde_json::from_str(&line?)?;
        classes.extend(event["error"].as_str().map(str::to_owned));
    }
    for class in classes {
        let said = Command::new(schism()).args(["explain", &class]).output()?;
        if !said.status.success() {
            return Err(format!("schism explain does not know {class}").into());
        }
    }
    Ok(())
}

/// Runs schism once, and returns its exit code. Adds its output to `story`.
fn execute(
    row: &Row,
    condition: &Condition,
    place: &Place,
    story: &mut String,
) -> Result<Option<i32>, Failed> {
    let time = row.time.as_deref().unwrap_or("6s");
    let output = place.path().join("output.txt");
    let file = File::create(&output)?;
    let mut command = place.run();
    // The row's arguments come last, because they may end with `--` and a program.
    command
        .args(["--faults", "none", "--time", time, "--progress", "none"])
        .args(&row.run);
    let time = length(time)?;
    let until = Instant::now() + time + PATIENCE;
    let mut run = Run {
        child: command.stdout(file.try_clone()?).stderr(file).spawn()?,
        until,
    };
    let sabotaged = match condition {
        Condition::Healthy => Ok(()),
        Condition::Broken => sabotage(row, time, place, &mut run, story),
        Condition::Removed(removal) => remove(removal, place, &mut run, story),
    };
    while run.goes_on() {}
    let status = run.child.try_wait()?;
    story.push_str(&String::from_utf8_lossy(&fs::read(output)?));
    sabotaged?;
    Ok(status.ok_or("the run did not end")?.code())
}

/// Stores garbage again and again while the workload runs. Aborts a server as soon as a call has seen the garbage, or else late in the
/// workload, because some workloads read only at their end.
fn sabotage(
    row: &Row,
    time: Duration,
    place: &Place,
    run: &mut Run,
    story: &mut String,
) -> Result<(), Failed> {
    let latest = place.path().join("runs/latest");
    let mut events = Growing::default();
    while !events.has(&latest.join("events.jsonl"), r#""name":"workload""#) {
        if !run.goes_on() {
            return Err("the workload never began".into());
        }
    }
    let (began, pid) = (Instant::now(), Some(run.child.id()));
    let (planted, over) = (AtomicBool::new(false), AtomicBool::new(false));
    let plant = || {
        let (mut successes, mut failures, mut first) = (0, 0, None);
        while !over.load(Relaxed) {
            match place.script(1, pid, &row.garbage) {
                Ok(_) => {
                    successes += 1;
                    planted.store(true, Relaxed);
                }
                Err(why) => {
                    failures += 1;
                    first.get_or_insert(why);
                }
            }
            thread::sleep(GLANCE);
        }
        let first = first.map_or(String::new(), |why| {
            format!(", first with {}", why.trim_end())
        });
        format!("`garbage` succeeded {successes} times and failed {failures} times{first}\n")
    };
    thread::scope(|scope| {
        let planter = scope.spawn(plant);
        let mut journal = Growing::default();
        let mut seen = false;
        // If the script is slow, give it nearly all of the workload to succeed once.
        let late = || time.mul_f32(if planted.load(Relaxed) { 0.7 } else { 0.9 });
        while !seen && began.elapsed() < late() && run.goes_on() {
            seen = journal.has(&latest.join("history.jsonl"), history::CORRUPT_VALUE);
        }
        over.store(true, Relaxed);
        let when = began.elapsed().as_secs_f32();
        let aborted = place.script(row.nodes, pid, row.abort.as_deref().unwrap_or(ABORT));
        story.push_str(&planter.join().expect("the thread does not panic"));
        let seen = if seen { "a" } else { "no" };
        story.push_str(&format!(
            "`abort` ran after {when:.1} s, when {seen} operation had seen garbage\n"
        ));
        aborted
            .map(drop)
            .map_err(|why| format!("`abort` failed with {why}").into())
    })
}

/// Removes data as soon as the clients have stored some.
fn remove(
    removal: &Removal,
    place: &Place,
    run: &mut Run,
    story: &mut String,
) -> Result<(), Failed> {
    let latest = place.path().join("runs/latest");
    let mut journal = Growing::default();
    for _ in 0..BEFORE_REMOVAL {
        while !journal.has(&latest.join("history.jsonl"), r#""type":"ok""#) {
            if !run.goes_on() {
                return Err("too few operations succeeded".into());
            }
        }
    }
    let said = place.script(1, Some(run.child.id()), &removal.script);
    story.push_str(&said.map_err(|why| format!("the removal failed with {why}"))?);
    if Growing::default().has(&latest.join("events.jsonl"), r#""name":"final reads""#) {
        story.push_str("the removal ended only after the workload, which may need more `time`\n");
    }
    Ok(())
}

/// Reads a time such as `20s` or `2m`.
fn length(time: &str) -> Result<Duration, Failed> {
    let seconds = match (time.strip_suffix('s'), time.strip_suffix('m')) {
        (Some(seconds), _) => seconds.parse()?,
        (_, Some(minutes)) => minutes.parse::<u64>()? * 60,
        _ => return Err(format!("the time {time} must end with s or m").into()),
    };
    Ok(Duration::from_secs(seconds))
}

/// The process of a run. It is killed when this value is dropped.
struct Run {
    child: Child,
    until: Instant,
}

impl Run {
    /// Waits a moment. Then returns whether the process still runs, and has time left.
    fn goes_on(&mut self) -> bool {
        thread::sleep(GLANCE);
        Instant::now() < self.until && matches!(self.child.try_wait(), Ok(None))
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A file to which a run appends lines. It may not exist yet.
#[derive(Default)]
struct Growing {
    reader: Option<BufReader<File>>,
    line: Vec<u8>,
}

impl Growing {
    /// Returns whether one of the lines that are new since the last call contains `text`.
    fn has(&mut self, path: &Path, text: &str) -> bool {
        self.reader = self
            .reader
            .take()
            .or_else(|| File::open(path).ok().map(BufReader::new));
        let Some(reader) = &mut self.reader else {
            return false;
        };
        while reader.read_until(b'\n', &mut self.line).is_ok() && self.line.ends_with(b"\n") {
            let line = std::mem::take(&mut self.line);
            if String::from_utf8_lossy(&line).contains(text) {
                return true;
            }
        }
        false
    }
}
