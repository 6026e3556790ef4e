//! Shows a hunt: a live line, a line for each cluster and an entry for each bug; and the same as JSON lines.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use args::{Progress, RunArgs};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use output::terminal::Terminal;
use parking_lot::Mutex;
use reports::{
    across::Fingerprint,
    command::schism,
    escape::{ascii, inert},
    hunt::{Bug, Hunt, Map, Standing},
};
use store::publish::bug::BUG;

/// How often the progress is printed where it cannot be redrawn.
const HEARTBEAT: Duration = Duration::from_secs(60);

/// The output of a hunt.
pub(super) struct Screen {
    terminal: Terminal,
    json: bool,
    quiet: bool,
    began: Instant,
    bar: Option<ProgressBar>,
    /// The time of the last line of progress, if progress is shown as lines.
    beat: Option<Mutex<Instant>>,
}

impl Screen {
    pub(super) fn new(args: &RunArgs, terminal: &Terminal, began: Instant) -> Self {
        let live = match args.progress {
            Progress::Auto => terminal.is_live() && !args.quiet && args.verbose == 0,
            progress => progress == Progress::Live,
        };
        let lines = !live && !args.quiet && args.progress != Progress::None;
        let bar = live.then(|| {
            let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr());
            bar.with_style(ProgressStyle::with_template("{msg}").expect("a constant template"))
        });
        Self {
            terminal: terminal.clone(),
            json: args.json,
            quiet: args.quiet,
            began,
            bar,
            beat: lines.then(|| Mutex::new(began)),
        }
    }

    /// Shows the progress. Only a terminal gets the lines after the first.
    pub(super) fn progress(&self, lines: impl FnOnce() -> Vec<String>) {
        if let Some(bar) = &self.bar {
            let columns = self.terminal.news_style().columns - 1;
            let fit = |line: &String| {
                let line = match self.terminal.err.ascii {
                    true => ascii(line),
                    false => line.clone(),
                };
                String::from_iter(inert(&line, 500).chars().take(columns))
            };
            bar.set_message(Vec::from_iter(lines().iter().map(fit)).join("\n"));
        } else if let Some(beat) = &self.beat {
            let mut beat = beat.lock();
            if beat.elapsed() >= HEARTBEAT {
                *beat = Instant::now();
                self.note(&inert(&lines().join(""), 500));
            }
        }
    }

    /// Prints a line, unless the user wants only the findings.
    pub(super) fn note(&self, line: &str) {
        if !self.quiet {
            self.say(&format!("{line}\n"));
        }
    }

    /// Prints a message above the live line.
    pub(super) fn say(&self, text: &str) {
        self.above(|| self.terminal.say(text));
    }

    /// Prints an event, if the user wants JSON.
    pub(super) fn emit(&self, event: super::events::HuntEvent<'_>) {
        if self.json {
            let line =
                output::events::Line::json(self.began.elapsed().as_millis() as f64 / 1000.0, event);
            self.above(|| self.terminal.print(&format!("{line}\n")));
        }
    }

    /// Removes the live line.
    pub(super) fn settle(&self) {
        self.bar.iter().for_each(ProgressBar::finish_and_clear);
    }

    fn above(&self, print: impl FnOnce()) {
        match &self.bar {
            Some(bar) => bar.suspend(print),
            None => print(),
        }
    }
}

/// Returns the codes of all symptoms of a bug, to follow its sentence.
fn codes(hunt: &Hunt, bug: &Bug) -> String {
    let symptoms = hunt.account(bug).into_iter().flat_map(|it| &it.symptoms);
    symptoms.map(|it| format!(" [{}]", it.0)).collect()
}

/// Returns the entry of a bug. `runs` is the folder of runs.
pub(super) fn entry(hunt: &Hunt, bug: &Bug, runs: &Path) -> String {
    let folder = runs.join(&bug.run).display().to_string();
    let glyph = match bug.standing {
        Standing::New | Standing::Known => "✗",
        Standing::Doubtful => "?",
        Standing::Documented => "·",
    };
    let (word, id, account) = (
        bug.standing.word(),
        &bug.id,
        hunt.account(bug).cloned().unwrap_or_default(),
    );
    let mut lines = vec![format!("{glyph} {word} {id}  {}", hunt.sentence(bug))];
    let others = account
        .symptoms
        .iter()
        .filter(|it| it.0 != bug.code)
        .map(|it| format!(", {}", it.0));
    lines.push(format!(
        "    seen    {} ×, as {} [{}]{}",
        bug.seen,
        bug.title,
        bug.code,
        String::from_iter(others)
    ));
    lines.extend(bug.caveat.iter().map(|caveat| format!("    {caveat}")));
    if matches!(bug.standing, Standing::New | Standing::Doubtful) {
        lines.push(format!("    status  {}", hunt.status(bug)));
        lines.extend(
            account
                .experiments
                .iter()
                .map(|it| format!("    tried   {it}")),
        );
        lines.extend(hunt.below(bug).iter().map(|it| {
            format!(
                "    perhaps the same: {}  {}{}",
                it.id,
                hunt.sentence(it),
                codes(hunt, it)
            )
        }));
        lines.extend(bug.moments.iter().map(|it| format!("    trigger {it}")));
        lines.push(format!("    rate    {}", hunt.rate(bug)));
        lines.extend(
            hunt.trials(bug)
                .map(|it| format!("    disks   {}", it.words())),
        );
        // A full disk may have kept the report from being written.
        if runs.join(&bug.run).join(BUG).exists() {
            lines.push(format!("    report  {folder}/{BUG}"));
        }
        if bug.recipe.is_some() {
            lines.push(format!(
                "    repeat  {}",
                schism(format!(
                    "repro {}",
                    shlex::try_quote(&format!("{folder}/schism.yaml")).unwrap_or_default()
                ))
            ));
        }
        lines.push(format!("    accept  {}", schism(format!("accept {id}"))));
    }
    lines.iter().map(|line| inert(line, 600) + "\n").collect()
}

/// Says how to narrow an entry of the baseline that stands for a symptom.
pub fn too_wide(id: &Fingerprint) -> String {
    format!(
        "{id} accepts a symptom, whatever its cause; to narrow it, run `{}`, hunt again, and accept the bug that is found",
        schism(format!("accept --remove {id}"))
    )
}

/// Returns the lines that say what a hunt has covered, what it has not, and how many leads it has.
pub(super) fn besides(hunt: &Hunt, map: &Map) -> String {
    let mut lines = hunt.coverage(map);
    for (label, excused) in [("suspicious", false), ("expected", true)] {
        let groups = hunt.leads(excused);
        if let Some(first) = groups.first() {
            let more = match groups.len() - 1 {
                0 => String::new(),
                more => format!(", and {more} more on the page"),
            };
            lines.push((label, format!("“{}”{more}", inert(&first.said, 120))));
        }
    }
    let line = |(label, text): (&str, String)| format!("  {label:<15}{text}\n");
    lines.into_iter().map(line).collect()
}
