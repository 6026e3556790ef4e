//! `schism check` with several histories, or with a whole store of Jepsen: prints a line for each history.

pub(super) mod parts;

use std::{collections::BTreeSet, fs, path::Path};

use analysis::{
    DynWorkload, jepsen,
    jepsen::{Folder, results::Results},
};
use args::CheckArgs;
use exit::{Exit, Failure};
use output::terminal::Terminal;
use rayon::prelude::*;
use reports::escape::inert;
use serde_json::{Value, json};

use crate::commands::{check, check::Noted, folder, folder::Checked};

/// The word for a run of Jepsen that made no calls. Such a run does not count for the exit code.
const EMPTY: &str = "empty";
/// The words in the first column.
const WORDS: [&str; 5] = ["pass", "fail", "unknown", "error", EMPTY];

/// Replaces each store among the arguments by its runs, and removes the runs of Jepsen that are named twice. Returns `None` if the
/// arguments are a single run or file.
pub(super) fn listed(arguments: &[String]) -> Result<Option<Vec<String>>, Failure> {
    let (mut all, mut seen, mut has_store) = (Vec::new(), BTreeSet::new(), false);
    for what in arguments {
        let path = Path::new(what);
        let runs = match path.is_dir() {
            true => jepsen::runs_below(path)?,
            false => Vec::new(),
        };
        if runs.is_empty() {
            all.push(what.clone());
        }
        for run in runs {
            has_store |= run != path;
            if seen.insert(run.canonicalize().unwrap_or_else(|_| run.clone())) {
                all.push(run.display().to_string());
            }
        }
    }
    Ok((has_store || arguments.len() > 1).then_some(all))
}

/// Checks all histories, and returns the most serious exit code.
pub(super) fn check(
    several: &[String],
    args: &CheckArgs,
    told: Option<&'static DynWorkload>,
    terminal: &Terminal,
) -> Result<Exit, Failure> {
    let folder_of = |what: &str| Folder::at(Path::new(what));
    let mut table = Table {
        args,
        terminal,
        width: several.iter().map(|w| w.chars().count()).max().unwrap_or(0),
        compares: several.iter().any(|what| folder_of(what).is_some()),
        words: Vec::new(),
        agreeing: 0,
        disagreements: Vec::new(),
        warnings: Vec::new(),
    };
    let judge = |what: &str| match folder_of(what) {
        Some(run) => (folder::judge(&run, args, told), Results::of(&run)),
        None => (check::judge(what, args, told, terminal).map(Some), None),
    };
    if table.compares && !args.json {
        terminal.print(&format!("{:<13} {:<18} run\n", "schism", "results.edn"));
    }
    let mut worst = Exit::Pass;
    for (what, (checked, results)) in together(several, told, judge) {
        let results = results.as_ref();
        let exit = checked.and_then(|checked| match checked {
            Some(checked) => table.judged(what, &checked, results),
            None => Ok(table.unjudged(what, EMPTY, Exit::Pass, folder::NO_CALLS, results)),
        });
        let exit = exit.unwrap_or_else(|failure| {
            table.unjudged(what, "error", failure.exit, &failure.message, results)
        });
        worst = worst.worst(exit);
    }
    if table.count(EMPTY) == several.len() {
        worst = Exit::Usage;
    }
    table.end(worst);
    Ok(worst)
}

/// Checks several histories, and returns the results in the same order. Small files are checked in parallel. A large file or a
/// recorded run is checked alone, on all processors, and so is every file if a program serves as the model.
fn together<'a, T: Send>(
    several: &'a [String],
    told: Option<&'static DynWorkload>,
    judge: impl Fn(&'a str) -> T + Sync,
) -> impl Iterator<Item = (&'a str, T)> {
    const SMALL: u64 = 1 << 20;
    const MOST: usize = 64;
    let is_small = move |what: &String| {
        told.is_none_or(|it| it.model.is_none())
            && fs::metadata(what).is_ok_and(|there| there.is_file() && there.len() < SMALL)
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

/// The lines that are being printed, and what is said after the last of them.
struct Table<'a> {
    args: &'a CheckArgs,
    terminal: &'a Terminal,
    /// The width of the longest name.
    width: usize,
    /// True if there are runs of Jepsen, and therefore a column for `results.edn`.
    compares: bool,
    /// The first word of each line.
    words: Vec<&'static str>,
    agreeing: usize,
    disagreements: Vec<String>,
    warnings: Vec<String>,
}

impl Table<'_> {
    /// Prints the line of a history that has a verdict.
    fn judged(
        &mut self,
        what: &str,
        checked: &Checked,
        results: Option<&Results>,
    ) -> Result<Exit, Failure> {
        let Checked { judged, warnings } = checked;
        let (report, name) = (&judged.report, inert(what, 200));
        let (exit, known) = check::exit_of(report, self.args, self.terminal)?;
        let word = report.conclusion.word();
        self.words.push(word);
        let agrees = results.and_then(|results| results.agrees(report.conclusion));
        self.agreeing += usize::from(agrees == Some(true));
        if let (Some(results), Some(false)) = (results, agrees) {
            let theirs = results.described();
            let line = format!("  {name}: schism says {word}, results.edn says {theirs}\n");
            self.disagreements.push(line);
        }
        if self.args.json {
            let noted = serde_json::to_string(&Noted::of(judged, exit, results));
            let noted = noted.expect("plain data serializes");
            self.terminal.print(&format!("{noted}\n"));
            return Ok(exit);
        }
        let start = self.start(word, results, agrees);
        let rest = check::described(what, report, self.width);
        self.terminal.print(&format!("{start}{rest}"));
        let named = |note: &String| format!("{name}: {note}\n");
        self.warnings.extend(warnings.iter().map(named));
        // To see the other notes, the user must check a single history. Nearly every run of Jepsen has ops of the nemesis that are
        // left out, so these notes would bury the table of a store.
        if !self.compares {
            for note in judged.told.iter().filter(|it| it.is_omission) {
                self.terminal.say(&named(&note.text));
            }
        }
        self.terminal.say(&known);
        Ok(exit)
    }

    /// Prints the line of a history that has no verdict, and returns `exit`.
    fn unjudged(
        &mut self,
        what: &str,
        word: &'static str,
        exit: Exit,
        why: &str,
        results: Option<&Results>,
    ) -> Exit {
        self.words.push(word);
        let why = inert(why, 2000);
        self.terminal.print(&if self.args.json {
            let mut line =
                json!({ "run": what, "verdict": word, "exit_code": exit.code(), "error": why });
            if let Some(results) = results {
                line["results_edn"] = results.to_json(reports::Conclusion::Unknown);
            }
            format!("{line}\n")
        } else {
            let width = if self.compares { self.width } else { 0 };
            let start = self.start(word, results, None);
            format!("{start}{:<width$}  {why}\n", inert(what, 200))
        });
        exit
    }

    /// Returns the columns before the name of the history.
    fn start(&self, word: &str, results: Option<&Results>, agrees: Option<bool>) -> String {
        let ours = self.terminal.verdict(word);
        if !self.compares {
            return format!("{}  ", ours.trim_end());
        }
        let theirs = results.map_or("-", Results::word);
        let mark = if agrees == Some(false) {
            "DISAGREES"
        } else {
            ""
        };
        format!("{ours} {theirs:<8} {mark:<9} ")
    }

    fn count(&self, word: &str) -> usize {
        self.words.iter().filter(|other| **other == word).count()
    }

    /// Prints what follows the last line.
    fn end(&self, exit: Exit) {
        let (all, disagreeing) = (self.words.len(), self.disagreements.len());
        if self.args.json {
            let mut last = json!({ "type": "verdict", "exit": exit.code(), "of": all });
            if self.compares {
                let counts = WORDS.map(|word| (word, self.count(word)));
                last["counts"] = counts.into_iter().collect::<Value>();
                last["results_edn"] = json!({ "agrees": self.agreeing, "disagrees": disagreeing });
            }
            self.terminal.print(&format!("{last}\n"));
        } else if self.compares {
            let counts = WORDS.iter().filter(|word| self.count(word) > 0);
            let counts: Vec<_> = counts.map(|w| format!("{} {w}", self.count(w))).collect();
            self.terminal.print(&format!(
                "\n{all} {}: {}\nresults.edn agrees on {} and disagrees on {disagreeing}\n{}",
                if all == 1 { "run" } else { "runs" },
                counts.join(", "),
                self.agreeing,
                self.disagreements.concat()
            ));
            self.terminal.say(&self.warnings.concat());
        }
    }
}
