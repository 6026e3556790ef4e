//! Step 9 of a run: writes the verdict and the pages, and prints the summary.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use args::OnUnknown;
use exit::{Exit, Failure};
use output::{terminal::Terminal, ui::Ui, unwritten};
use process::{bug_report, signals::Signals};
use reports::{Conclusion, Report, command::schism, text};
use runner::store::RunDir;
use store::publish::{baseline, index, pages, pages::PAGE};

use crate::{
    FinishedRun,
    drive::AnalyzedRun,
    request::{RunRequest, Strict},
};

/// Publishes a run that has been analysed. Fails if an error has ended it early, and it shows no violation.
pub(super) fn publish(
    concluded: AnalyzedRun,
    request: &RunRequest,
    began: Instant,
    terminal: &Terminal,
    ui: &Arc<Ui>,
) -> Result<FinishedRun, Failure> {
    let RunRequest {
        baseline,
        on_unknown,
        ref ci,
        ..
    } = *request;
    let AnalyzedRun {
        report,
        mut broken,
        unhealed,
        failure,
        dir,
        others,
    } = concluded;
    match failure {
        // A violation is never masked by a later error.
        Some(failure) if report.conclusion == Conclusion::Fail => broken.push(failure.message),
        Some(failure) => {
            for what in &broken {
                ui.warn(what);
            }
            return Err(failure);
        }
        None => {}
    }
    ui.phase("report", Duration::ZERO);
    let store = terminal.store()?;
    // The verdict exists now; later errors must not hide it.
    let (strict, interrupted) = (baseline == Some(Strict(true)), Signals::watch()?.exit());
    let mut publish = |dir: &RunDir, report: &Report| {
        let looked_up = match baseline {
            Some(_) => baseline::look_up(&store, terminal.baseline(), report),
            None => Ok(None),
        };
        let known = looked_up.unwrap_or_else(|failure| {
            broken.push(failure.message);
            None
        });
        let found = Exit::of_verdict(report.conclusion.word());
        let found = known.as_ref().map_or(found, |it| it.apply(found));
        let drift = known
            .as_ref()
            .filter(|_| strict)
            .map_or(Exit::Pass, baseline::Verdict::drift);
        let exit = conclude(
            on_unknown.applied_to(found).worst(drift),
            unhealed,
            interrupted,
        );
        let published = pages::publish(&store, dir, report, exit, on_unknown, ui);
        let exit = published.unwrap_or_else(|failure| {
            broken.push(unwritten::note(format!(
                "the verdict could not be written: {}",
                failure.message
            )));
            exit
        });
        (exit, known)
    };
    // This run comes last, so that it is the latest that has failed.
    let of_others = Vec::from_iter(others.iter().map(|(dir, report)| publish(dir, report).0));
    let (exit, known) = publish(&dir, &report);
    let mut exit = of_others.into_iter().fold(exit, Exit::worst);
    ui.settle();
    ci.unfold(terminal);
    for what in &broken {
        ui.warn(what);
    }
    let places = places(&dir, &report, &others);
    terminal.say(&text::summary(&report, terminal.news_style(), &places));
    for line in known.iter().flat_map(|known| &known.lines) {
        ui.note(line);
    }
    if report.conclusion == Conclusion::Unknown && on_unknown == OnUnknown::Warn {
        ui.warn("not enough evidence to pass");
    }
    let page = bug_report::caught(|| {
        let folder = index::folder(&store, &baseline::read(terminal.baseline())?)?;
        // A hunt writes the pages of the earlier ones once, when it ends.
        match dir
            .path()
            .parent()
            .is_some_and(|it| it.ends_with(reports::hunt::RUNS))
        {
            true => folder.write_index(),
            false => folder.write(),
        }
    });
    match page {
        Ok(Ok(_)) => {}
        Ok(Err(e)) => ui.warn(&unwritten::note(e)),
        Err(bug) => {
            exit = exit.worst(bug.exit);
            ui.warn(
                "the overview page of all runs could not be written; the verdict is not affected",
            );
        }
    }
    Ok(FinishedRun {
        exit,
        report,
        dir,
        took: began.elapsed(),
    })
}

/// Returns the files and commands that the summary points to, each with its label.
fn places(
    dir: &RunDir,
    report: &Report,
    others: &[(RunDir, Report)],
) -> Vec<(&'static str, String)> {
    let page = dir.path().join(PAGE);
    let mut places = Vec::new();
    if let Ok(file) = std::fs::metadata(&page) {
        let megabytes = file.len() as f64 / 1e6;
        places.push(("report", format!("{} ({megabytes:.1} MB)", page.display())));
    }
    let scratch = dir.path().join(store::recorded::own_files::SCRATCH);
    places.extend(
        scratch
            .exists()
            .then(|| ("scratch", scratch.display().to_string())),
    );
    if !report.findings.is_empty() {
        let bug = dir.path().join(store::publish::bug::BUG);
        places.extend(bug.exists().then(|| ("bug", bug.display().to_string())));
        let id = dir.id();
        let again = ["repro", "shrink"]
            .map(|it| schism(format!("{it} {id}")))
            .join("   ·   ");
        places.push(("reproduce", again));
    }
    for (other, report) in others {
        let title = report
            .findings
            .first()
            .map_or("", |view| &view.finding.title);
        places.push((
            "also",
            format!("{title}: {}", schism(format!("show {}", other.id()))),
        ));
    }
    places
}

/// Chooses the exit code by the first rule that applies:
/// 1. If a fault could not be undone, the run exits with the code for infrastructure errors. If the run also found a violation,
///    it exits with the code for violations instead, because a violation is more serious.
/// 2. An interrupted run exits with the code for interrupts, whatever it found. Its verdict still contains the findings.
/// 3. Every other run exits with the code of its `verdict`.
fn conclude(verdict: Exit, unhealed: bool, interrupted: Option<Exit>) -> Exit {
    match interrupted {
        _ if unhealed => verdict.worst(Exit::Infrastructure),
        Some(exit) => exit,
        None => verdict,
    }
}
