//! `schism check --finding N --minimal`: writes the calls of one finding to a file and checks them again. These calls must prove
//! the violation without the rest of the history.

use std::path::Path;

use analysis::{Ask, Judged, Notation, judge::RunRecord};
use checkers::Budget;
use exit::{Exit, Failure};
use output::terminal::Terminal;
use reports::RunMeta;
use store::publish::{rejudge, rejudge::no_finding};

use crate::commands::{check, export, own_checker};

/// Writes the calls of finding `number` to the file `to`, reads them back, and checks them as if they were a whole history.
/// `what` is the name of the run or file in which the finding was made. `args` are those of `schism check`, if that has judged it.
pub(super) fn minimal(
    what: &str,
    judged: &Judged,
    number: usize,
    (to, args): (&Path, Option<&args::CheckArgs>),
    terminal: &Terminal,
) -> Result<(), Failure> {
    if let Some(workload) = judged.report.workload_of(number) {
        let dir = terminal.store()?.resolve(what)?;
        let checker = args.map(|it| own_checker::of_run(&dir, it, &terminal.muted()));
        let checker = checker.transpose()?.unwrap_or_default();
        let own = rejudge::of_workload(&dir, workload, None, &checker, terminal)?;
        return minimal(what, &own, number, (to, args), terminal);
    }
    let Judged {
        report,
        subject,
        history,
        ..
    } = judged;
    let found = report.findings.iter().find(|view| view.number == number);
    let found = found.ok_or_else(|| no_finding(what, number, report))?;
    let is_own = checkers::own::is_own(&found.finding.code);
    if found.finding.witness.is_empty() {
        let why = match is_own {
            true => "your checker names none",
            false => "its evidence comes from the nodes",
        };
        return Err(Failure::usage(format!(
            "finding {number} ({}) has no operations to write, because {why}",
            found.finding.code
        )));
    }
    if export::is_same(to, Path::new(what)) {
        return Err(Failure::usage(format!(
            "{} is the input file; choose another name with --minimal=FILE",
            to.display()
        )));
    }
    let part = history.part(&found.finding.witness);
    analysis::save(&*part, Notation::Journal, to)?;
    if is_own {
        let to = to.display();
        terminal.say(&format!("{to} has the operations that your checker names; whether they alone show the violation is up to it\n"));
        return Ok(());
    }
    if subject.kept_model().is_some() && args.is_some_and(|it| !it.trust) {
        let to = to.display();
        terminal.say(&format!(
            "{to} has the operations of the finding; with --trust, the run's model checks them again\n"
        ));
        return Ok(());
    }
    // What was written to a device or a pipe cannot be read back. So a temporary copy is checked instead.
    let copy = match to.is_file() {
        true => None,
        false => {
            let copy = tempfile::NamedTempFile::new();
            let copy =
                copy.map_err(|e| Failure::infrastructure(format!("cannot write a copy: {e}")))?;
            analysis::save(&*part, Notation::Journal, copy.path())?;
            Some(copy)
        }
    };
    let from = copy.as_ref().map_or(to, |copy| copy.path());
    let reading = subject.reading(history.assumed(), Notation::Journal);
    let expect = subject.expectation(Some(&report.meta.expectation))?;
    let usual = subject.expectation(None)?;
    let argv = check::again(to, subject, (expect != usual).then_some(expect), &reading);
    let meta = RunMeta {
        run: to.display().to_string(),
        workload: subject.name.to_owned(),
        expectation: expect.to_owned(),
        imported: true,
        argv,
        ..RunMeta::default()
    };
    let command = meta.judging().unwrap_or_default();
    let ask = Ask {
        expect,
        reading,
        circumstances: RunRecord {
            meta,
            ..RunRecord::default()
        },
        budget: Budget::default(),
    };
    let again = subject.with_kept_model()?.judge(from, &ask)?.report;
    let name = to.display().to_string();
    let width = what.chars().count().max(name.chars().count());
    for (what, report) in [(what, report), (&name, &again)] {
        terminal.print(&check::line(what, report, width, terminal));
    }
    for told in part.told() {
        terminal.say(&format!("{name}: {told}\n"));
    }
    terminal.say(&format!("to check it again: {command}\n"));
    let found = &found.finding;
    let shown = || again.findings.iter().map(|view| &view.finding);
    if shown().any(|finding| finding.code == found.code) {
        let is_new = |code: &&str| report.findings.iter().all(|it| it.finding.code != *code);
        if let Some(code) = shown().map(|it| it.code.as_str()).find(is_new) {
            terminal.say(&format!("these operations show {}; the whole history has no {code}, so that may come from leaving out the other operations\n", found.code));
        }
        return Ok(());
    }
    if shown().any(|finding| finding.property == found.property) {
        terminal.say(&format!(
            "these operations alone still show a violation, but other operations are needed to identify it as {}\n",
            found.code
        ));
        return Ok(());
    }
    let (exit, why) = match found.minimal {
        true => (Exit::Bug, "please report this as a bug in schism"),
        false => (
            Exit::Unknown,
            "the proof needs more operations than the finding lists",
        ),
    };
    let code = &found.code;
    Err(Failure {
        exit,
        message: format!("finding {number} is {code}, but {name} alone does not show it; {why}"),
    })
}
