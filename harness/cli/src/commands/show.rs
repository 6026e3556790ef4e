//! `schism show`: prints a run's result, one of its findings, or one of its calls.

use std::path::Path;

use analysis::record::Record;
use args::ShowArgs;
use clients::revisions;
use exit::{Exit, Failure};
use output::terminal::Terminal;
use reports::{VerdictFile, text};
use runner::store::{RunDir, VERDICT};
use store::{publish::rejudge, recorded::together};

/// The part of a run to show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Part<'a> {
    /// The result of the whole run.
    Whole,
    /// The finding with this number.
    Finding(usize),
    /// The call with this number in the recorded history, or in that of the named workload.
    Op(Option<&'a str>, u64),
}

/// Prints the requested part.
pub(crate) fn show(args: &ShowArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let (run, part) = part(&args.what)?;
    let dir = terminal.store()?.resolve(run)?;
    if let (Part::Whole, Some(ended)) = (part, rejudge::broken(&dir)) {
        return tell_broken(&dir, &ended.error, args.json, terminal);
    }
    let (mut focus, mut place, mut named) = (None, dir.path().to_owned(), None);
    if let Part::Op(workload, number) = part {
        (focus, named) = (Some(number), workload);
        let meta = Record::read(dir.path())?.meta;
        if let Some(workload) = workload {
            place = together::place(dir.path(), &meta, workload)?;
        } else if meta.workloads.len() > 1 {
            return Err(Failure::usage(format!(
                "{run} has several workloads, each with its own operations; name one: schism show {run}/op/WORKLOAD/{number}"
            )));
        }
    }
    // Run the checkers on the recorded history again instead of reading the stored result, which may come from another version of
    // schism. Checking is cheap, unless the run is long.
    let is_long = analysis::long::speed(dir.path()).is_some() && dir.path().join(VERDICT).exists();
    let judged = match named {
        Some(workload) => {
            rejudge::of_workload(&dir, workload, focus, &Default::default(), terminal)?
        }
        None if is_long => super::report::of_run(&dir, focus, terminal)?,
        None => rejudge::told(&dir, None, focus, terminal)?,
    };
    let report = &judged.report;
    let style = terminal.report_style();
    match part {
        Part::Op(_, number) => {
            let op = judged.history.op(report, number);
            let mut op = op.map_err(|e| Failure::usage(format!("{run}: {e}")))?;
            op.revision = op.completed.and_then(|at| revisions::find(&place, at));
            terminal.print(&match args.json {
                true => format!(
                    "{}\n",
                    serde_json::to_string(&op).expect("calls convert to JSON")
                ),
                false => op.card(report, style),
            });
        }
        _ if args.json => {
            let exit = Exit::of_verdict(report.conclusion.word());
            let verdict = VerdictFile::new(report, exit.code()).untimed().to_json();
            terminal.print(&format!("{}\n", verdict.trim_end()));
        }
        Part::Whole => {
            let page = dir.path().join("report.html");
            let places = page
                .exists()
                .then(|| ("report", page.display().to_string()));
            terminal.print(&text::summary(report, style, places.as_slice()));
        }
        Part::Finding(number) => match text::card(report, number, style) {
            Some(card) => terminal.print(&card),
            None => return Err(rejudge::no_finding(run, number, report)),
        },
    }
    Ok(Exit::Pass)
}

/// Reports a run that broke before its first call to the target: prints the error, and the paths of the run's log and report.
/// With `json`, prints the run's `verdict.json` instead.
fn tell_broken(
    dir: &RunDir,
    error: &str,
    json: bool,
    terminal: &Terminal,
) -> Result<Exit, Failure> {
    let file = |name: &str| dir.path().join(name);
    if json {
        let verdict = std::fs::read_to_string(file(VERDICT))
            .map_err(|e| Failure::infrastructure(format!("cannot read the verdict: {e}")))?;
        terminal.print(&format!("{}\n", verdict.trim_end()));
        return Ok(Exit::Pass);
    }
    let mut text = format!(
        "{}  {}\n\n  the run broke before it could test the target: {}\n",
        terminal.verdict("error").trim_end(),
        dir.id(),
        reports::escape::inert(error, 2000),
    );
    for (what, name) in [("log", "log.txt"), ("report", "report.html")] {
        if file(name).exists() {
            text.push_str(&format!("  {what:<7} {}\n", file(name).display()));
        }
    }
    terminal.print(&text);
    Ok(Exit::Pass)
}

/// Splits an argument into run and part: `latest/op/27413` is call 27413 of the run `latest`. The proof of a finding shows call
/// numbers in its first column.
fn part(what: &str) -> Result<(&str, Part<'_>), Failure> {
    if !Path::new(what).is_dir()
        && let Some((run, number)) = what.rsplit_once("/op/")
    {
        let named = number.split_once('/');
        let (workload, number) = named.map_or((None, number), |it| (Some(it.0), it.1));
        let digits = number.replace([',', '_'], "");
        return match digits.parse() {
            Ok(number) => Ok((run, Part::Op(workload, number))),
            Err(_) => Err(Failure::usage(format!(
                "{number:?} is not the number of an operation; the numbers are in the first column of a finding's proof: schism show {run}/1"
            ))),
        };
    }
    Ok(match rejudge::split(what) {
        (run, Some(number)) => (run, Part::Finding(number)),
        (run, None) => (run, Part::Whole),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_a_finding_and_a_call_are_told_apart() {
        assert_eq!(part("latest").unwrap(), ("latest", Part::Whole));
        assert_eq!(part("latest/2").unwrap(), ("latest", Part::Finding(2)));
        assert_eq!(part("-2/op/27413").unwrap(), ("-2", Part::Op(None, 27_413)));
        // Proofs print numbers with a thousands separator.
        assert_eq!(
            part("ab/op/27,413").unwrap(),
            ("ab", Part::Op(None, 27_413))
        );
        assert_eq!(
            part("ab/op/watch/7").unwrap(),
            ("ab", Part::Op(Some("watch"), 7))
        );
        let wrong = part("latest/op/x").unwrap_err();
        assert!(
            wrong.message.contains("schism show latest/1"),
            "{}",
            wrong.message
        );
    }
}
