//! `schism accept`: accepts findings as known. This is the only command that writes `baseline.yaml`, the list of accepted
//! findings.

use std::io::BufRead;

use reports::{
    across::{Accepted, Board, Fingerprint, Row},
    escape::{PROSE, VALUE, inert},
};
use subject::exit::{Exit, Failure};

use crate::{
    args::AcceptArgs,
    hunt,
    output::terminal::Terminal,
    publish::{baseline, index, rejudge},
    recorded::{causes, remains::CRASH},
};

/// Accepts the given findings, or removes one entry from the baseline. With `--review`, asks the user what to accept and remove.
pub(crate) fn accept(args: &AcceptArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let path = terminal.baseline();
    let mut known = baseline::with_causes(path)?;
    let board = Board::new(&index::read(&terminal.store()?)?);
    if args.review {
        review(args, &mut known, &board, terminal)?;
        return Ok(Exit::Pass);
    }
    if let Some(print) = &args.remove {
        let print: Fingerprint = print.parse().map_err(Failure::usage)?;
        if !known.entries.remove(&print) {
            return Err(Failure::usage(format!(
                "{} has no entry {print}",
                path.display()
            )));
        }
        baseline::write(path, &known)?;
        terminal.print(&format!("removed: {print}\n"));
        return Ok(Exit::Pass);
    }
    let store = terminal.store()?;
    if let Some((record, bug)) = hunt::find(&args.what, &store, terminal) {
        let (hunt, cause) = (&record.hunt, record.causes.get(&bug.id));
        for print in [&bug.id]
            .into_iter()
            .chain(bug.also.iter().filter(|_| cause.is_none()))
        {
            known
                .entries
                .accept(entry(args, print, &hunt.system, hunt.sentence(&bug)));
        }
        known
            .causes
            .extend(cause.map(|it| (bug.id.clone(), it.clone())));
        baseline::write(path, &known)?;
        terminal.print(&format!(
            "accepted: {}  {}\n",
            bug.id,
            inert(hunt.sentence(&bug), PROSE)
        ));
        match cause {
  None => terminal.say(&format!("{}\n", hunt::too_wide(&bug.id))),
  Some(it) if !it.is_narrow() => terminal.say("this cause is wide: it covers any flaw that does the same harm after such faults\n"),
  Some(_) => {}
 }
        for other in hunt.below(&bug) {
            terminal.say(&format!(
                "not accepted: {}, which is only perhaps the same\n",
                other.id
            ));
        }
        return Ok(Exit::Pass);
    }
    // Each run with crash states finds its causes, so it can be held against one.
    if let Ok(dir) = store.resolve(&args.what)
        && let Some(found) = causes::diagnosis(dir.path())
            .filter(|it| it.cause.tested && dir.path().join(CRASH).exists())
    {
        let report = rejudge::run(&dir, terminal)?.report;
        let (id, sentence) = (
            found.cause.id(&report.meta.target),
            report.sentence().unwrap_or_default(),
        );
        known
            .entries
            .accept(entry(args, &id, &report.meta.target, sentence));
        known.causes.insert(id.clone(), found.cause);
        baseline::write(path, &known)?;
        terminal.print(&format!("accepted: {id}  {sentence}\n"));
        return Ok(Exit::Pass);
    }
    for row in chosen(args, &board, terminal)? {
        known.entries.accept(accepted(args, row));
        terminal.print(&told(row));
    }
    baseline::write(path, &known)?;
    Ok(Exit::Pass)
}

/// Returns the findings that the argument names: the finding with a given fingerprint, all findings of a run, or one finding
/// of a run.
fn chosen<'a>(
    args: &AcceptArgs,
    board: &'a Board,
    terminal: &Terminal,
) -> Result<Vec<&'a Row>, Failure> {
    let what = args.what.as_str();
    if let Ok(print) = what.parse::<Fingerprint>() {
        let row = board.find(&print).ok_or_else(|| {
            Failure::usage(format!(
                "no run has a finding {print}; `schism index` lists all findings"
            ))
        })?;
        return Ok(vec![row]);
    }
    let (run, number) = rejudge::split(what);
    let store = terminal.store()?;
    let dir = store.resolve(run)?;
    let entries = index::read(&store)?.entries;
    let entry = entries.iter().find(|e| e.id == dir.id()).ok_or_else(|| {
        Failure::usage(format!(
            "{run} is not in the index; rebuild it with `schism index --rebuild`"
        ))
    })?;
    let found = entry.findings.iter();
    let found = found.filter(|f| number.is_none_or(|n| n == f.number));
    let rows: Vec<&Row> = found.filter_map(|f| board.find(&f.fingerprint)).collect();
    if rows.is_empty() {
        return Err(Failure::usage(format!(
            "{what} matches no finding; the number of findings in {} is {}",
            entry.id,
            entry.findings.len()
        )));
    }
    Ok(rows)
}

fn accepted(args: &AcceptArgs, row: &Row) -> Accepted {
    entry(args, &row.fingerprint, &row.case, &row.last_seen.title)
}

fn entry(args: &AcceptArgs, fingerprint: &Fingerprint, case: &str, title: &str) -> Accepted {
    Accepted {
        fingerprint: fingerprint.clone(),
        case: case.to_owned(),
        title: title.to_owned(),
        issue: args.issue.as_deref().map(|text| inert(text, VALUE)),
        owner: args.owner.as_deref().map(|text| inert(text, VALUE)),
        since: baseline::today(),
        expires: args.expires,
        max_rate: args.max_rate,
    }
}

fn told(row: &Row) -> String {
    format!(
        "accepted: {}  {} ({}), seen in {}\n",
        row.fingerprint,
        row.last_seen.title,
        row.case,
        row.rate.text()
    )
}

/// Asks whether to accept each open finding that is not yet accepted, then whether to remove each outdated entry of the baseline.
/// A finding is open if it appeared in the newest run that could have shown it.
///
/// Each answer is saved at once. The end of the input counts as `q` (quit).
fn review(
    args: &AcceptArgs,
    known: &mut baseline::Known,
    board: &Board,
    terminal: &Terminal,
) -> Result<(), Failure> {
    let today = baseline::today();
    let mut answers = std::io::stdin().lock().lines();
    let mut ask = |question: String| -> char {
        terminal.say(&format!("{question} [y/n/q] "));
        let answer = answers.next().and_then(Result::ok).unwrap_or_default();
        answer.trim().chars().next().unwrap_or('q')
    };
    let new: Vec<&Row> = board
        .rows
        .iter()
        .filter(|row| row.open)
        .filter(|row| {
            let standing = known.standing(&row.fingerprint, today, Some(row.rate));
            !standing.is_known()
        })
        .collect();
    for row in new {
        match ask(format!(
            "accept {}?",
            told(row).trim_start_matches("accepted: ").trim_end()
        )) {
            'y' => known.entries.accept(accepted(args, row)),
            'n' => continue,
            _ => return Ok(()),
        }
        baseline::write(terminal.baseline(), known)?;
    }
    let stale: Vec<(Fingerprint, String)> = known
        .stale(today, board)
        .into_iter()
        .map(|(a, why)| (a.fingerprint.clone(), format!("{}: {why}", a.title)))
        .collect();
    for (print, why) in stale {
        match ask(format!("remove {print}  {why}?")) {
            'y' => known.entries.remove(&print),
            'n' => continue,
            _ => return Ok(()),
        };
        baseline::write(terminal.baseline(), known)?;
    }
    Ok(())
}
