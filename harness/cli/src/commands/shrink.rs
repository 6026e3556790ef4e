//! `schism shrink`: finds the fewest faults, settings, keys, clients and calls that still show a run's violation.

use std::{path::Path, time::Instant};

use args::ShrinkArgs;
use exit::{Exit, Failure};
use files::duration::Time;
use hunt::repeat::{
    replay::{Replay, lines_text},
    shrink::{Best, Search, Stop, size, sizes},
};
use output::terminal::Terminal;
use process::signals::Signals;
use store::publish::{baseline, bug, index, pages::PAGE, rate::Rate, rejudge};

use super::minimal;

/// Runs the search.
pub(crate) fn shrink(args: &ShrinkArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let budget: Time = args
        .budget
        .parse()
        .map_err(|e| Failure::usage(format!("--budget: {e}")))?;
    let mut whole = Replay::of(&args.what, args.class.as_deref(), terminal)?;
    // If the user asks for one kind of violation, a try must not end at the first violation, which may be of another kind.
    whole.fast = args.class.is_none();
    let over = format!(" over {}", whole.config()?.run.time);
    terminal.say(&format!(
        "{}: {}{}, looking for {}, time limit {budget}\n",
        whole.name,
        whole.length()?,
        whole.story().map_or(over, |_| String::new()),
        whole.wanted.text(),
    ));
    let signals = Signals::watch()?;
    let attempt = |replay: &Replay| replay.attempt(&signals, terminal);
    let mut search = Search::new(terminal, &attempt, args.tries, Instant::now() + budget.0);
    let stopped = search.shrink(&whole).err();
    match stopped {
        Some(Stop::Failed(failure)) if search.best.is_none() => return Err(failure),
        Some(Stop::Failed(failure)) => terminal.say(&format!(
            "stopped: {}\n",
            reports::escape::inert(&failure.message, 500)
        )),
        Some(Stop::Budget) => terminal.say(&format!(
            "the time limit of {budget} was reached; raise it with --budget\n"
        )),
        Some(Stop::Interrupted) => terminal.say("stopped\n"),
        None => {}
    }
    // The search has deleted the directories of most tries. Write the overview page again, so that it no longer lists them.
    let store = terminal.store()?;
    index::render(&store, &baseline::read(terminal.baseline())?)?;
    let interrupted = signals.exit();
    if let Some((dir, numbers)) = search
        .best
        .as_ref()
        .map(|it| (it.shown.dir.clone(), it.shown.findings.clone()))
    {
        let (found, seen) = search.conclude(&whole, (&dir, &numbers), None)?;
        let best = search.best.as_ref();
        let learned = bug::Learned {
            rate: best.map(|it| it.rate),
            recipe: best.and_then(|it| {
                Some(it.rate.repeat_line() + &it.replay.recipe(&bug::recipe_file(&dir)).ok()?)
            }),
            ..Default::default()
        };
        bug::update(&dir, Some(found.number), learned, terminal);
        let lines = seen
            .diagnosis
            .lines()
            .into_iter()
            .map(|line| format!("  {line}"));
        let all = [seen.sentence()]
            .into_iter()
            .chain(lines)
            .chain([format!("  report  {}", dir.path().join(PAGE).display())]);
        terminal.say(&String::from_iter(
            all.map(|line| reports::escape::inert(&line, 600) + "\n"),
        ));
    }
    let Some(best) = search.best else {
        terminal.print(&format!(
            "not reproduced: {} in {} with all the faults of the run, so there is nothing to shrink\n",
            whole.wanted.codes_text(),
            Rate {
                hits: 0,
                tries: search.made
            }
        ));
        return Ok(interrupted.unwrap_or(Exit::Unknown));
    };
    publish(&best, args.output.as_deref(), terminal)?;
    Ok(interrupted.unwrap_or(Exit::Fail))
}

/// Writes the smallest configuration and describes it.
fn publish(best: &Best, to: Option<&Path>, terminal: &Terminal) -> Result<(), Failure> {
    let to = to.map_or_else(|| best.replay.home.clone(), Path::to_path_buf);
    best.replay.write(&to, best.rate)?;
    let config = best.replay.config()?;
    let (time, lines) = match best.replay.story() {
        Some(steps) => (
            "a scenario".to_owned(),
            steps.iter().map(|step| format!("  {step}\n")).collect(),
        ),
        None => (
            config.run.time.to_string(),
            lines_text(&best.replay.script()?),
        ),
    };
    terminal.print(&format!(
        "smallest: {}, {}{} in {}\n{}",
        best.replay.length()?,
        sizes(&config)
            .into_iter()
            .map(|(name, n)| size(name, n) + ", ")
            .collect::<String>(),
        time,
        best.rate,
        lines,
    ));
    write_calls(best, &to.with_extension("jsonl"), terminal)?;
    let class = match &best.replay.wanted.classes[..] {
        [one] if !best.replay.is_of_crashes() => format!(" --class {one}"),
        _ => String::new(),
    };
    let file = shlex::try_quote(&to.display().to_string())
        .map_or_else(|_| to.display().to_string(), Into::into);
    terminal.print(&format!(
        "to reproduce it: {}\n",
        reports::command::schism(format!("repro {file}{class}"))
    ));
    Ok(())
}

/// Writes the calls that prove the violation, taken from a try that showed it.
fn write_calls(best: &Best, to: &Path, terminal: &Terminal) -> Result<(), Failure> {
    let judged = rejudge::run(&best.shown.dir, terminal)?;
    // A finding about a node has no calls.
    let mut found = judged
        .report
        .findings
        .iter()
        .filter(|view| !view.rows.is_empty());
    let found = found.find(|view| best.shown.findings.contains(&view.number));
    match found.map(|view| view.number) {
        Some(number) => {
            minimal::minimal(&best.shown.dir.id(), &judged, number, (to, None), terminal)
        }
        None => Ok(()),
    }
}
