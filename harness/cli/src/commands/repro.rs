//! `schism repro`: repeats a run several times, and reports how often the same violation appears.

use args::ReproArgs;
use exit::{Exit, Failure};
use hunt::repeat::replay::{Replay, Tried};
use nemesis::Filesystem;
use output::terminal::Terminal;
use process::signals::Signals;
use serde_json::json;
use store::publish::{baseline, bug, hunts, index, pages, rate::Rate, rejudge};

/// Repeats the run.
pub(crate) fn repro(args: &ReproArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let what = &resolved(&args.what, terminal)?;
    let mut replay = Replay::of(what, args.class.as_deref(), terminal)?;
    replay.add_sets(&args.set)?;
    if let Some(filesystem) = args.filesystem {
        if !replay.loses_power() {
            return Err(Failure::usage(
                "--filesystem matters only for a run with the fault lose-unsynced",
            ));
        }
        replay = replay.on(filesystem)?;
    }
    let config = replay.config()?;
    if let Some(file) = &args.write {
        replay.write(file, Rate::default())?;
        terminal.say(&format!("wrote {}\n", file.display()));
        return Ok(Exit::Pass);
    }
    if let Some(range) = &args.bisect {
        return super::bisect::bisect(args, range, &replay, terminal);
    }
    let signals = Signals::watch()?;
    terminal.say(&format!(
        "{}: {} tries of {} × {}, {}, looking for {}\n",
        replay.name,
        args.tries,
        config.target.adapter,
        config.faults.name(),
        match config.schedule.crashes().and_then(|it| it.state.as_ref()) {
            Some(_) => "on the directories of its crash".to_owned(),
            None if replay.is_of_crashes() => "each with a new recording".to_owned(),
            None if replay.story().is_some() => format!("{} each", replay.length()?),
            None => format!("{} each", config.run.time),
        },
        replay.wanted.text(),
    ));
    let mut rate = Rate::default();
    let (mut broken, mut unclear) = (0, 0);
    for number in 1..=args.tries {
        match replay.attempt(&signals, terminal)? {
            Tried::Judged {
                hits,
                what,
                dir,
                took,
                is_clear,
            } => {
                let hit = !hits.is_empty();
                match is_clear {
                    true => rate.add(hit),
                    false => unclear += 1,
                }
                let glyph = match (hit, is_clear) {
                    (true, _) => "✗",
                    (_, true) => "·",
                    _ => "?",
                };
                terminal.say(&format!(
                    "try {number}: {glyph} {what}   {:.1} s   {}\n",
                    took.as_secs_f64(),
                    dir.id()
                ));
                if hit && args.first {
                    break;
                }
            }
            Tried::Broken(why) => {
                broken += 1;
                let why = reports::escape::inert(&why, 500);
                terminal.say(&format!("try {number}: ! the run broke: {why}\n"));
            }
            Tried::Interrupted => break,
        }
    }
    let interrupted = signals.exit().is_some();
    let exit = match (signals.exit(), rate.hits) {
        (Some(exit), _) => exit,
        (None, 1..) => Exit::Fail,
        (None, 0) if rate.tries + unclear == 0 => Exit::Infrastructure,
        (None, 0) => Exit::Unknown,
    };
    let mut learned = bug::Learned::default();
    match args.filesystem {
        None => learned.rate = Some(rate),
        Some(Filesystem::Simulated) => {}
        Some(real) => learned.trials.push(bug::trial(real, rate)),
    }
    // Tries that end at the first hit, or that look for something else, give no rate for the run's bug report.
    if rate.tries > 0
        && args.set.is_empty()
        && !args.first
        && !std::path::Path::new(what).is_file()
        && args.class.is_none()
        && let Ok(dir) = terminal.store()?.resolve(&replay.name)
    {
        bug::update(&dir, rejudge::split(what).1, learned, terminal);
    }
    if args.json {
        let (low, high) = rate.interval();
        let result = json!({
            "of": replay.name, "classes": replay.wanted.classes, "signatures": replay.wanted.signatures(),
            "hits": rate.hits, "tries": rate.tries, "broken": broken, "unclear": unclear,
            "low": low, "high": high, "interrupted": interrupted, "exit": exit.code(),
        });
        terminal.print(&format!("{result}\n"));
        return Ok(exit);
    }
    let word = if rate.hits > 0 {
        "reproduced"
    } else {
        "not reproduced"
    };
    terminal.print(&format!(
        "{word}: {} in {rate}\n",
        replay.wanted.codes_text()
    ));
    if unclear > 0 {
        terminal.say(&format!("{unclear} more could not have shown it, for lack of a verdict or because of another failure\n"));
    }
    if rate.hits == 0 && rate.tries + unclear > 0 {
        terminal.say("this does not prove that the violation is gone\n");
    }
    Ok(exit)
}

/// Replaces the id of a bug by the path of its file, or else by its shortest proof.
fn resolved(what: &str, terminal: &Terminal) -> Result<String, Failure> {
    let Some(id) = what
        .parse()
        .ok()
        .filter(|_| !std::path::Path::new(what).exists())
    else {
        return Ok(what.to_owned());
    };
    let store = terminal.store()?;
    let all = index::folder(&store, &baseline::read(terminal.baseline())?)?.overview;
    let id = all.bug(&id).map_or(&id, |it| &it.id);
    let proof = all
        .board
        .find(id)
        .map(|it| &it.shortest)
        .filter(|it| !it.gone);
    match (all.bug(id).and_then(|it| it.recipe.as_ref()), proof) {
        (Some(recipe), _) => Ok(pages::from_here(&hunts::file(&store, id, recipe)?)),
        (None, Some(proof)) => Ok(format!("{}/{}", proof.run, proof.number)),
        (None, None) => Err(Failure::usage(format!(
            "{} has neither a file nor a run of the bug {id}",
            terminal.runs().display()
        ))),
    }
}
