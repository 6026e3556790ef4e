//! `schism repro --bisect`: names the release that brought a bug, or fixed it.

use kit::Version;
use reports::escape::inert;
use serde_json::json;
use subject::exit::{Exit, Failure};

use crate::{
    args::ReproArgs,
    output::terminal::Terminal,
    process::signals::Signals,
    publish::rate::Rate,
    registry,
    repeat::{
        bisect::{self, Edge},
        replay::{Replay, Tried},
    },
};

/// Bisects the releases that `range` names.
pub(super) fn bisect(
    args: &ReproArgs,
    range: &str,
    replay: &Replay,
    terminal: &Terminal,
) -> Result<Exit, Failure> {
    let signals = Signals::watch()?;
    let all = releases(range, replay, &signals)?;
    terminal.say(&format!(
        "{}: looking for {} in {}; fetching a release may take minutes\n",
        replay.name,
        replay.wanted.text(),
        all.join(", ")
    ));
    let mut shows = |at: usize| {
        let mut replay = replay.clone();
        replay.set("target.version", all[at].as_str())?;
        let (shown, what) = match replay.attempt(&signals, terminal) {
            Ok(Tried::Judged {
                hits,
                what,
                is_clear,
                ..
            }) => (is_clear.then_some(!hits.is_empty()), what),
            Ok(Tried::Interrupted) => {
                return Err(signals
                    .failure("stopped")
                    .unwrap_or_else(|| Failure::infrastructure("a try was stopped")));
            }
            Ok(Tried::Broken(why)) => (None, why),
            Err(refused) if refused.exit == Exit::Usage && 0 < at && at + 1 < all.len() => {
                (None, refused.message)
            }
            Err(failure) => return Err(failure),
        };
        let glyph = shown.map_or("!", |hit| if hit { "✗" } else { "·" });
        terminal.say(&format!("{}: {glyph} {}\n", all[at], inert(&what, 500)));
        Ok(shown)
    };
    let mut rates = vec![Rate::default(); all.len()];
    let edge = bisect::bisect(&mut rates, args.tries, &mut shows)?;
    let named = |at: usize| format!("{} ({} of {})", all[at], rates[at].hits, rates[at].tries);
    let (first, last) = (named(0), named(all.len() - 1));
    let (mut words, ends) = match edge {
        Edge::None { is_seen: true } => (format!("seen in both {first} and {last}"), None),
        Edge::None { is_seen: false } => (format!("seen in neither {first} nor {last}"), None),
        Edge::Between { seen, unseen } if seen < unseen => (
            format!(
                "no longer seen in {}; last seen in {}",
                named(unseen),
                named(seen)
            ),
            Some((seen, unseen)),
        ),
        Edge::Between { seen, unseen } => (
            format!(
                "first seen in {}; not seen in {}",
                named(seen),
                named(unseen)
            ),
            Some((seen, unseen)),
        ),
    };
    if ends.is_some_and(|(seen, unseen)| seen.abs_diff(unseen) > 1) {
        words += "; the releases between them gave no verdict";
    }
    let exit = if rates.iter().any(|it| it.hits > 0) {
        Exit::Fail
    } else {
        Exit::Unknown
    };
    if args.json {
        let each = all
            .iter()
            .zip(&rates)
            .map(|(version, it)| json!({ "version": version, "hits": it.hits, "tries": it.tries }));
        words = json!({
            "of": replay.name, "seen": ends.map(|it| &all[it.0]), "unseen": ends.map(|it| &all[it.1]), "releases": Vec::from_iter(each),
            "exit": exit.code(),
        }).to_string();
    }
    terminal.print(&format!("{words}\n"));
    Ok(exit)
}

/// Returns the releases of `FIRST..LAST` or of a list, the oldest first.
fn releases(range: &str, replay: &Replay, signals: &Signals) -> Result<Vec<String>, Failure> {
    let mut all = Vec::from_iter(
        range
            .split("..")
            .flat_map(|it| it.split(','))
            .map(|it| Version::new(it.trim())),
    );
    all.sort();
    all.dedup();
    let is_version = |it: &Version| {
        !it.numbers().is_empty() && it.to_string().starts_with(char::is_alphanumeric)
    };
    if all.len() < 2 || !all.iter().all(is_version) || range.contains("..") && all.len() > 2 {
        return Err(Failure::usage(
            "--bisect: expected two versions, such as 3.5.0..3.5.9, or a list, such as 3.5.0,3.5.4,3.5.9",
        ));
    }
    let target = replay.config()?.target;
    let entry = registry::find(&target.adapter)
        .filter(|it| it.software().is_some_and(|it| !it.sources.is_empty()));
    let release = entry.and_then(|it| it.release(&target.options)).ok_or_else(|| {
        Failure::usage(format!("--bisect: schism cannot fetch releases of {}; use `git bisect run` (docs/guides/bugs.md)", target.adapter))
    })??;
    if range.contains("..") {
        let between = release.between(&all[0], &all[1], &|_| signals.exit().is_none());
        all.splice(
            1..1,
            between.map_err(|e| Failure::infrastructure(e.to_string()))?,
        );
    }
    Ok(all.iter().map(Version::to_string).collect())
}
