//! `schism check`: checks recorded runs and history files.

use std::{mem, path::Path, sync::LazyLock, time::Instant};

use analysis::{
    Ask, DynWorkload, Judged, Reading,
    guesses::Origin,
    jepsen::{Folder, results::Results},
    judge::RunRecord,
};
use args::{CheckArgs, Loudness, OnUnknown, Progress};
use checkers::Budget;
use exit::{Exit, Failure};
use output::{terminal::Terminal, ui::Ui};
use reports::{Gist, Report, RunMeta, VerdictFile, html, text};
use runner::store::{META, RunDir, RunState};
use serde::Serialize;
use serde_json::Value;
use store::publish::{baseline, rejudge, rejudge::no_finding};

use crate::commands::{
    certificate, folder, folder::Checked, minimal, own_checker, several, several::parts,
};

/// Checks the given runs and files.
pub(crate) fn check(args: &CheckArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    for (said, list) in [
        (&args.model, analysis::list_of_models as fn() -> String),
        (&args.reading.workload, analysis::list_of_workloads),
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
        None => args
            .reading
            .workload
            .as_deref()
            .map(analysis::named)
            .transpose()?,
        Some("auto") => None,
        Some(model) => Some(analysis::of_model(model)?),
    };
    let told = own_checker::subject(args, told)?;
    let joined = match args.separate {
        true => None,
        false => parts::folder_of(&args.what)?,
    };
    let what = joined.map_or_else(|| args.what.clone(), |folder| vec![folder]);
    if let Some(all) = several::listed(&what)? {
        let alone = [
            ("--finding", args.finding.is_some()),
            ("--html", args.html.is_some()),
            ("--certify", args.certify),
            ("--verify", args.verify.is_some()),
        ];
        if let Some((option, _)) = alone.iter().find(|(_, given)| *given) {
            return Err(Failure::usage(format!(
                "{option} works with one history only"
            )));
        }
        return several::check(&all, args, told, terminal);
    }
    let one = &what[0];
    let path = Path::new(one);
    if let Some(found) = &args.verify {
        let subject = match told {
            Some(subject) => subject,
            None => analysis::recognize(path)?.0,
        };
        return certificate::verify(path, subject, &args.reading.told(), found, terminal);
    }
    let (checked, results) = match Folder::at(path) {
        Some(run) => (folder::judge(&run, args, told)?, Results::of(&run)),
        None => (Some(judge(one, args, told, terminal)?), None),
    };
    let nothing = || Failure::usage(format!("{one}: {}", folder::NO_CALLS));
    let judged = checked.ok_or_else(nothing)?.judged;
    let certified = match args.certify {
        true => certificate::certify(path, &judged, &args.reading.told())?,
        false => String::new(),
    };
    for line in &judged.told {
        terminal.say(&format!("{line}\n"));
    }
    if let Some(to) = &args.html {
        page(&judged, to)?;
    }
    let report = &judged.report;
    let (exit, known) = exit_of(report, args, terminal)?;
    let style = terminal.report_style();
    if args.json {
        let noted = serde_json::to_string_pretty(&Noted::of(&judged, exit, results.as_ref()));
        terminal.print(&format!("{}\n", noted.expect("plain data serializes")));
    } else if let Some(number) = args.finding {
        let card = text::card(report, number, style);
        let card = card.ok_or_else(|| no_finding(one, number, report))?;
        match &args.minimal {
            Some(to) => minimal::minimal(one, &judged, number, (to, Some(args)), terminal)?,
            None => terminal.print(&card),
        }
    } else {
        let compared = results.map(|results| ("compared", folder::compared(&results, report)));
        let page = args
            .html
            .as_ref()
            .map(|it| ("report", it.display().to_string()));
        let places = Vec::from_iter(compared.into_iter().chain(page));
        terminal.print(&text::summary(report, style, &places));
    }
    terminal.say(&known);
    terminal.say(&certified);
    // The program exits next. Skip the destructors, because freeing a million calls one by one would take time.
    mem::forget(judged);
    Ok(exit)
}

/// Writes the page of a history file.
fn page(judged: &Judged, to: &Path) -> Result<(), Failure> {
    let meta = &judged.report.meta;
    if !meta.imported {
        let again = reports::command::schism(format!("report {}", meta.run));
        return Err(Failure::usage(format!(
            "--html is for history files; a run has its report.html, which this writes again: {again}"
        )));
    }
    let report = judged.history.for_page(judged.report.clone());
    let page = html::page(&report, Gist::of_file(&report).as_ref());
    files::write(to, |out| out.write_all(page.as_bytes()))
        .map_err(|e| Failure::usage(format!("cannot write {}: {e}", to.display())))
}

/// A verdict with notes on how its history was read.
#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct Noted<'a> {
    #[serde(flatten)]
    verdict: VerdictFile,
    /// What was assumed of a history, and what of it was left out. Not in `verdict.json`.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    #[schemars(with = "Vec<String>")]
    notes: &'a [workloads::reading::Note],
    /// For a run of Jepsen or Maelstrom: its own verdict (`valid`), its `invalid_checkers`, and whether schism `agrees`. Not in `verdict.json`.
    #[serde(skip_serializing_if = "Option::is_none")]
    results_edn: Option<Value>,
}

impl<'a> Noted<'a> {
    pub(super) fn of(judged: &'a Judged, exit: Exit, results: Option<&Results>) -> Self {
        Self {
            verdict: VerdictFile::new(&judged.report, exit.code()).untimed(),
            notes: &judged.told,
            results_edn: results.map(|results| results.to_json(judged.report.conclusion)),
        }
    }
}

/// Returns the exit code and extra lines to print. The lines say which findings the baseline accepts as known, or warn that the
/// verdict is unknown.
pub(super) fn exit_of(
    report: &Report,
    args: &CheckArgs,
    terminal: &Terminal,
) -> Result<(Exit, String), Failure> {
    match Exit::of_verdict(report.conclusion.word()) {
        Exit::Unknown => {
            let warning =
                (args.on_unknown == OnUnknown::Warn).then_some("⚠ not enough evidence to pass\n");
            Ok((
                args.on_unknown.applied_to(Exit::Unknown),
                warning.unwrap_or_default().to_owned(),
            ))
        }
        Exit::Fail if !report.meta.imported => {
            let known = baseline::look_up(&terminal.store()?, terminal.baseline(), report)?;
            Ok(known.map_or((Exit::Fail, String::new()), |known| {
                let lines = known.lines.iter().map(|line| format!("{line}\n")).collect();
                (args.on_unknown.applied_to(known.apply(Exit::Fail)), lines)
            }))
        }
        exit => Ok((exit, String::new())),
    }
}

/// Checks a history file, or a run of schism.
pub(super) fn judge(
    what: &str,
    args: &CheckArgs,
    told: Option<&'static DynWorkload>,
    terminal: &Terminal,
) -> Result<Checked, Failure> {
    let path = Path::new(what);
    let is_folder = parts::is_folder(path);
    if is_folder && args.separate {
        let why = "--separate needs the names of the files, and not their folder";
        return Err(Failure::usage(why));
    }
    if is_folder {
        parts::refuse_unrelated(path, &args.reading.told())?;
    }
    if is_folder || files::is_there(path) {
        return file(path, args, told, false, Origin::default()).map(Checked::from);
    }
    let dir = terminal.store()?.resolve(what)?;
    let own = [
        ("--model", args.model.is_some()),
        ("--expect", args.expect.is_some()),
        ("--time-limit", args.time_limit.is_some()),
    ];
    let own = own
        .iter()
        .find(|(_, given)| *given)
        .map(|(option, _)| *option);
    let mut reading = args.reading.clone();
    // It says whose history the checker gets.
    reading.workload.take_if(|_| args.checker.is_some());
    if let Some(option) = reading.given().or(own) {
        let history = analysis::record::journal(dir.path());
        return Err(Failure::usage(format!(
            "{option} works only with history files, because a run is checked with its own settings; this run's history file is {}",
            history.display()
        )));
    }
    sealed(&dir, args, terminal).map(Checked::from)
}

/// Checks a run. If the run's process was killed, its directory has no verdict yet, so this function also writes the verdict.
fn sealed(dir: &RunDir, args: &CheckArgs, terminal: &Terminal) -> Result<Judged, Failure> {
    let runs = terminal.store()?.list()?;
    let entry = runs.into_iter().find(|run| run.path == dir.path());
    // Write a verdict only if the run was killed and is in the current folder of runs. A run in progress writes its own verdict.
    if entry.is_none_or(|run| run.state != RunState::Interrupted) || args.checker.is_some() {
        return rejudge::with_checker(dir, &own_checker::of_run(dir, args, terminal)?, terminal);
    }
    if !dir.path().join(META).exists() {
        return Err(Failure::usage(format!(
            "{} was killed before it recorded its settings, so there is nothing to check",
            dir.id()
        )));
    }
    let exit = |report: &Report| Ok(exit_of(report, args, terminal)?.0);
    let ui = Ui::new(terminal, Progress::None, Loudness::Quiet, false);
    let checker = own_checker::of_run(dir, args, terminal)?;
    rejudge::judge_and_seal(dir, &exit, &checker, args.on_unknown, terminal, &ui)
}

/// Checks a history file in any format. Only its calls are checked, because nothing else is known about the run, except
/// whether it was `interrupted` before its final reads.
pub(super) fn file(
    path: &Path,
    args: &CheckArgs,
    told: Option<&'static DynWorkload>,
    interrupted: bool,
    mut origin: Origin,
) -> Result<Judged, Failure> {
    let mut said = Vec::new();
    let subject = match told {
        Some(subject) => subject,
        None => {
            let (subject, why) = analysis::recognize(path)?;
            said.push(why);
            subject
        }
    };
    let expect = subject.expectation_of(path, args.expect.as_deref())?;
    if args.expect.is_none() {
        origin.guesses.extend(subject.level_guess(expect));
    }
    let reading = args.reading.told();
    let meta = RunMeta {
        run: path.display().to_string(),
        workload: subject.name.to_owned(),
        expectation: expect.to_owned(),
        imported: true,
        interrupted,
        argv: [
            again(path, subject, args.expect.as_deref(), &reading),
            own_checker::flag(args),
        ]
        .concat(),
        ..RunMeta::default()
    };
    let ask = Ask {
        expect,
        reading,
        circumstances: RunRecord {
            meta,
            checker: own_checker::of_file(args),
            ..RunRecord::default()
        },
        budget: Budget::default(),
    };
    // The time limit is for all files together.
    static BEGAN: LazyLock<Instant> = LazyLock::new(Instant::now);
    let mut judged = match args.time_limit.and_then(|limit| BEGAN.checked_add(limit.0)) {
        Some(deadline) => subject.judge_file_by(deadline, path, &ask, &origin)?,
        None => subject.judge_file(path, &ask, &origin)?,
    };
    judged.told.splice(0..0, said.into_iter().map(Into::into));
    Ok(judged)
}

/// Returns the command line that checks a file again in the same way. The command line spells out everything that was detected
/// automatically, such as the workload.
pub(super) fn again(
    path: &Path,
    subject: &DynWorkload,
    expect: Option<&str>,
    reading: &Reading,
) -> Vec<String> {
    let path = path.display().to_string();
    let mut told = vec!["schism", "check", &path];
    told.extend(subject.selector().into_iter().flatten());
    let expect = expect.into_iter().flat_map(|level| ["--expect", level]);
    let told = told.into_iter().chain(expect).map(str::to_owned);
    told.chain(reading.options()).collect()
}

/// Formats a result as a line: `✗ fail  a.edn  list-append, serializable  120 calls  lost update on key 3`.
pub(super) fn line(what: &str, report: &Report, width: usize, terminal: &Terminal) -> String {
    let verdict = terminal.verdict(report.conclusion.word());
    format!("{}  {}", verdict.trim_end(), described(what, report, width))
}

/// Formats the part of a line that follows the verdict.
pub(super) fn described(what: &str, report: &Report, width: usize) -> String {
    let about = match (report.findings.as_slice(), report.causes.first()) {
        ([], Some(cause)) => format!("{}: {}", cause.code, cause.text),
        ([], None) => "no violation found".to_owned(),
        ([first], _) => first.finding.title.clone(),
        ([first, rest @ ..], _) => format!("{} (+{} more)", first.finding.title, rest.len()),
    };
    format!(
        "{:<width$}  {}, {}  {} operations  {about}\n",
        reports::escape::inert(what, 200),
        report.meta.workload,
        report.meta.expectation,
        report.stats.counts.total(),
    )
}
