//! Decides which checker of the user `schism check` starts.

use analysis::{
    DynWorkload,
    checker::{self, Source},
};
use args::CheckArgs;
use exit::Failure;
use output::terminal::Terminal;
use reports::escape::inert;
use runner::store::RunDir;
use store::recorded::together;

/// Refuses a checker that cannot be started. Returns the kind of the histories, given the one that the flags name.
pub(super) fn subject(
    args: &CheckArgs,
    told: Option<&'static DynWorkload>,
) -> Result<Option<&'static DynWorkload>, Failure> {
    let Some(program) = &args.checker else {
        return Ok(told);
    };
    match checker::refusal(program) {
        Some(why) => Err(Failure::usage(format!("--checker {why}"))),
        None => Ok(told.or(args.model.is_none().then_some(&checker::ANY_CALLS))),
    }
}

/// Returns the words that name the checker in a command line.
pub(super) fn flag(args: &CheckArgs) -> Vec<String> {
    let each = args.checker.iter().map(|it| it.display().to_string());
    each.flat_map(|it| ["--checker".to_owned(), it]).collect()
}

/// Returns the checker of a history file.
pub(super) fn of_file(args: &CheckArgs) -> Source {
    let named = |program| Source::Named {
        program,
        workload: None,
        trusts: true,
    };
    args.checker.clone().map(named).unwrap_or_default()
}

/// Returns the checkers of a run, and says whether the programs in its folder are started.
pub(super) fn of_run(
    dir: &RunDir,
    args: &CheckArgs,
    terminal: &Terminal,
) -> Result<Source, Failure> {
    // Checking a run that has no description gives the better error.
    let Ok(meta) = analysis::record::meta(dir.path()) else {
        return Ok(Source::Recorded);
    };
    let mut names = Vec::from_iter(meta.workloads.iter().map(|it| it.name.as_str()));
    if names.is_empty() {
        names.push(&meta.workload);
    }
    let workload = match (args.reading.workload.as_deref(), &names[..]) {
        _ if args.checker.is_none() => None,
        (None, [only]) => Some(*only),
        (Some(name), all) if all.contains(&name) => Some(name),
        (_, all) => {
            return Err(Failure::usage(format!(
                "--checker gets the history of one workload of the run; name it with --workload: {}",
                inert(&all.join(", "), 500)
            )));
        }
    };
    let models = names
        .iter()
        .filter_map(|it| together::model(dir.path(), &meta, it));
    let others = meta
        .workloads
        .iter()
        .filter(|it| Some(&*it.name) != workload);
    let checkers = others.filter_map(|it| {
        Some(checker::copy(
            dir.path(),
            &it.name,
            it.checker.as_ref()?.as_ref(),
        ))
    });
    for program in models.chain(checkers) {
        let program = inert(&program.display().to_string(), 500);
        terminal.say(&match args.trust {
            true => format!("starting {program}\n"),
            false if args.checker.is_some() => format!("only --trust starts {program}\n"),
            false => format!("using the recorded verdict; --trust judges again with {program}\n"),
        });
    }
    Ok(match args.checker.clone() {
        Some(program) => Source::Named {
            program,
            workload: workload.map(str::to_owned),
            trusts: args.trust,
        },
        None if args.trust => Source::Copy,
        None => Source::Recorded,
    })
}
