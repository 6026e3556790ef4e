//! `schism check`: checks recorded runs and history files.

use std::{fs, mem, path::Path};

use checkers::Budget;
use rayon::prelude::*;
use reports::{Report, RunMeta, VerdictFile, text};
use runner::store::{META, RunDir, RunState};
use serde::Serialize;
use serde_json::json;

use crate::{
    args::{CheckArgs, Loudness, OnUnknown, Progress},
    commands::{certificate, minimal},
    exit::{Exit, Failure},
    output::{terminal::Terminal, ui::Ui},
    results::{
        baseline,
        rejudge::{self, no_finding},
    },
    subject::{self, Ask, Judged, Reading, Subject, judge::Circumstances},
};

/// Checks the given runs and files.
pub(crate) fn check(args: &CheckArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    for (said, list) in [
        (&args.model, subject::list_of_models as fn() -> String),
        (&args.reading.workload, subject::list_of_workloads),
    ] {
        if said.as_deref() == Some("help") {
            terminal.print(&format!("{}\n", list()));
            return Ok(Exit::Pass);
        }
    }
    if args.what.is_empty() {
        return Err(Failure::usage("specify a run or a history file"));
    }
    // Report an unknown model or workload name before reading any history.
    let told = match args.model.as_deref() {
        None => args.reading.subject()?,
        Some("auto") => None,
        Some(model) => Some(subject::of_model(model)?),
    };
    if args.what.len() > 1 {
        let alone = [
            ("--finding", args.finding.is_some()),
            ("--certify", args.certify),
            ("--verify", args.verify.is_some()),
        ];
        if let Some((option, _)) = alone.iter().find(|(_, given)| *given) {
            return Err(Failure::usage(format!(
                "{option} works with one history only"
            )));
        }
    }
    match &args.what[..] {
        [one] if args.verify.is_some() => {
            let path = Path::new(one);
            let subject = match told {
                Some(subject) => subject,
                None => subject::recognize(path)?.0,
            };
            let found = args.verify.as_deref().unwrap_or(path);
            certificate::verify(path, subject, &args.reading.told(), found, terminal)
        }
        [one] => {
            let judged = judge(one, args, told, terminal)?;
            let certified = match args.certify {
                true => certificate::certify(Path::new(one), &judged)?,
                false => String::new(),
            };
            for line in &judged.told {
                terminal.say(&format!("{line}\n"));
            }
            let report = &judged.report;
            let (exit, known) = exit_of(report, args, terminal)?;
            let style = terminal.report_style();
            if args.json {
                let noted = serde_json::to_string_pretty(&Noted::of(&judged, exit));
                terminal.print(&format!("{}\n", noted.expect("plain data serializes")));
            } else if let Some(number) = args.finding {
                let card = text::card(report, number, style);
                let card = card.ok_or_else(|| no_finding(one, number, report))?;
                match &args.minimal {
                    Some(to) => minimal::minimal(one, &judged, number, to, terminal)?,
                    None => terminal.print(&card),
                }
            } else {
                terminal.print(&text::summary(report, style, &[]));
            }
            terminal.say(&known);
            terminal.say(&certified);
            // The program exits next. Skip the destructors, because freeing a million calls one by one would take time.
            mem::forget(judged);
            Ok(exit)
        }
        several => {
            let mut worst = Exit::Pass;
            let width = several.iter().map(|w| w.chars().count()).max().unwrap_or(0);
            for (what, judged) in together(several, |what| judge(what, args, told, terminal)) {
                let exit =
                    judged.and_then(|judged| told_in_a_line(what, &judged, width, args, terminal));
                let exit = match exit {
                    Ok(exit) => exit,
                    Err(failure) => {
                        broken(what, &failure, args.json, terminal);
                        failure.exit
                    }
                };
                worst = worst.worst(exit);
            }
            if args.json {
                let last = json!({ "type": "verdict", "exit": worst.code(), "of": several.len() });
                terminal.print(&format!("{last}\n"));
            }
            Ok(worst)
        }
    }
}

/// Checks several histories, and returns the results in the same order. Small files are checked in parallel. A large file or a
/// recorded run is checked alone, on all processors.
fn together<'a, T: Send>(
    several: &'a [String],
    judge: impl Fn(&'a str) -> T + Sync,
) -> impl Iterator<Item = (&'a str, T)> {
    const SMALL: u64 = 1 << 20;
    const MOST: usize = 64;
    let is_small = |what: &String| {
        fs::metadata(what).is_ok_and(|there| there.is_file() && there.len() < SMALL)
    };
    let groups = several.chunk_by(move |a, b| is_small(a) && is_small(b));
    groups
        .flat_map(|group| group.chunks(MOST))
        .flat_map(move |group| {
            let judged: Vec<(&str, T)> = match group {
                [one] => vec![(one, judge(one))],
                _ => group
                    .par_iter()
                    .map(|what| (&**what, judge(what)))
                    .collect(),
            };
            judged
        })
}

/// A verdict with notes on how its history was read.
#[derive(Serialize)]
struct Noted<'a> {
    #[serde(flatten)]
    verdict: VerdictFile,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    notes: &'a [String],
}

impl<'a> Noted<'a> {
    fn of(judged: &'a Judged, exit: Exit) -> Self {
        Self {
            verdict: VerdictFile::new(&judged.report, exit.code()).untimed(),
            notes: &judged.told,
        }
    }
}

/// Returns the exit code and extra lines to print. The lines say which findings the baseline accepts as known, or warn that the
/// verdict is unknown.
fn exit_of(
    report: &Report,
    args: &CheckArgs,
    terminal: &Terminal,
) -> Result<(Exit, String), Failure> {
    match Exit::of_verdict(report.conclusion.word()) {
        Exit::Unknown => Ok(match args.on_unknown {
            OnUnknown::Fail => (Exit::Unknown, String::new()),
            OnUnknown::Warn => (Exit::Pass, "⚠ not enough evidence to pass\n".to_owned()),
            OnUnknown::Pass => (Exit::Pass, String::new()),
        }),
        Exit::Fail if !report.meta.imported => {
            let known = baseline::look_up(&terminal.store()?, terminal.baseline(), report)?;
            Ok(known.map_or((Exit::Fail, String::new()), |known| {
                let lines = known.lines.iter().map(|line| format!("{line}\n")).collect();
                (known.apply(Exit::Fail, false), lines)
            }))
        }
        exit => Ok((exit, String::new())),
    }
}

fn judge(
    what: &str,
    args: &CheckArgs,
    told: Option<&'static Subject>,
    terminal: &Terminal,
) -> Result<Judged, Failure> {
    let path = Path::new(what);
    if files::is_there(path) {
        return file(path, args, told);
    }
    let dir = terminal.store()?.resolve(what)?;
    let own = [
        ("--model", args.model.is_some()),
        ("--expect", args.expect.is_some()),
    ];
    let own = own
        .iter()
        .find(|(_, given)| *given)
        .map(|(option, _)| *option);
    if let Some(option) = args.reading.given().or(own) {
        let history = dir.path().join(runner::store::HISTORY);
        return Err(Failure::usage(format!(
            "{option} works only with history files, because a run is checked with its own settings; this run's history file is {}",
            history.display()
        )));
    }
    sealed(&dir, args, terminal)
}

/// Checks a run. If the run's process was killed, its directory has no verdict yet, so this function also writes the verdict.
fn sealed(dir: &RunDir, args: &CheckArgs, terminal: &Terminal) -> Result<Judged, Failure> {
    let runs = terminal.store()?.list()?;
    let entry = runs.into_iter().find(|run| run.path == dir.path());
    // Write a verdict only if the run was killed and is in the current folder of runs. A run in progress writes its own verdict.
    if entry.is_none_or(|run| run.state != RunState::Interrupted) {
        return rejudge::run(dir, terminal);
    }
    if !dir.path().join(META).exists() {
        return Err(Failure::usage(format!(
            "{} was killed before it recorded its settings, so there is nothing to check",
            dir.id()
        )));
    }
    let exit = |report: &Report| Ok(exit_of(report, args, terminal)?.0);
    let ui = Ui::new(terminal, Progress::None, Loudness::Quiet, false);
    rejudge::judge_and_seal(dir, &exit, args.on_unknown, terminal, &ui)
}

/// Checks a history file in any format. Only its calls are checked, because nothing else is known about the run.
fn file(path: &Path, args: &CheckArgs, told: Option<&'static Subject>) -> Result<Judged, Failure> {
    let mut said = Vec::new();
    let subject = match told {
        Some(subject) => subject,
        None => {
            let (subject, why) = subject::recognize(path)?;
            said.push(why);
            subject
        }
    };
    let expect = subject.expectation_of(path, args.expect.as_deref())?;
    let reading = args.reading.told();
    let meta = RunMeta {
        run: path.display().to_string(),
        workload: subject.name.to_owned(),
        expectation: expect.to_owned(),
        imported: true,
        argv: again(path, subject, args.expect.as_deref(), &reading),
        ..RunMeta::default()
    };
    let ask = Ask {
        expect,
        reading,
        circumstances: Circumstances {
            meta,
            ..Circumstances::default()
        },
        budget: Budget::default(),
    };
    let mut judged = subject.judge(path, &ask)?;
    said.append(&mut judged.told);
    judged.told = said;
    Ok(judged)
}

/// Returns the command line that checks a file again in the same way. The command line spells out everything that was detected
/// automatically, such as the workload.
pub(super) fn again(
    path: &Path,
    subject: &Subject,
    expect: Option<&str>,
    reading: &Reading,
) -> Vec<String> {
    let path = path.display().to_string();
    let told = ["schism", "check", &path, subject.option, subject.name];
    let expect = expect.into_iter().flat_map(|level| ["--expect", level]);
    let told = told.into_iter().chain(expect).map(str::to_owned);
    told.chain(reading.options()).collect()
}

/// Prints the result of one history out of several.
fn told_in_a_line(
    what: &str,
    judged: &Judged,
    width: usize,
    args: &CheckArgs,
    terminal: &Terminal,
) -> Result<Exit, Failure> {
    let report = &judged.report;
    let (exit, known) = exit_of(report, args, terminal)?;
    if args.json {
        let noted = serde_json::to_string(&Noted::of(judged, exit));
        terminal.print(&format!("{}\n", noted.expect("plain data serializes")));
        return Ok(exit);
    }
    terminal.print(&line(what, report, width, terminal));
    // For several histories, print only the notes about calls that were left out of the check. To see the other notes, the user
    // must check a single history.
    for note in judged.told.iter().filter(|note| note.contains("left out")) {
        terminal.say(&format!("{}: {note}\n", reports::escape::inert(what, 200)));
    }
    terminal.say(&known);
    Ok(exit)
}

/// Formats a result as a line: `✗ fail  a.edn  list-append, serializable  120 calls  lost update on key 3`.
pub(super) fn line(what: &str, report: &Report, width: usize, terminal: &Terminal) -> String {
    let about = match (report.findings.as_slice(), report.causes.first()) {
        ([], Some(cause)) => format!("{}: {}", cause.code, cause.text),
        ([], None) => "no violation found".to_owned(),
        ([first], _) => first.finding.title.clone(),
        ([first, rest @ ..], _) => format!("{} (+{} more)", first.finding.title, rest.len()),
    };
    format!(
        "{}  {:<width$}  {}, {}  {} calls  {about}\n",
        terminal.verdict(report.conclusion.word()).trim_end(),
        reports::escape::inert(what, 200),
        report.meta.workload,
        report.meta.expectation,
        report.stats.counts.total(),
    )
}

fn broken(what: &str, failure: &Failure, json: bool, terminal: &Terminal) {
    let text = reports::escape::inert(&failure.message, 2000);
    if json {
        let line = json!({ "run": what, "verdict": "error", "exit_code": failure.exit.code(), "error": text });
        terminal.print(&format!("{line}\n"));
    } else {
        terminal.print(&format!(
            "{}  {}  {text}\n",
            terminal.verdict("error").trim_end(),
            reports::escape::inert(what, 200)
        ));
    }
}
