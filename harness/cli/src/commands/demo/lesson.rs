//! A lesson of `schism demo`. It explains one idea, makes one or two runs, and prints the calls that show the idea. Then it says
//! what the idea means for people who build systems.

use args::RunArgs;
use exit::{Exit, Failure};
use history::Index;
use reports::{Conclusion, OpRow, OpView, text};
use store::publish::pages::PAGE;

use super::stage::{Played, Stage};

/// An idea, with the runs that show it.
pub(super) struct Lesson {
    pub(super) title: &'static str,
    /// The idea, in a few sentences.
    pub(super) idea: &'static str,
    /// The runs. The last one shows the idea.
    pub(super) scenes: &'static [Scene],
    /// The function that searches the last run for calls that show the idea.
    pub(super) shows: fn(&Played) -> Vec<Exhibit>,
    /// The conclusion for people who build systems.
    pub(super) means: &'static str,
    /// Commands that the user can try next, and what they show. `RUN` stands for the last run, and `CALL` for the last call that
    /// was shown.
    pub(super) next: &'static [(&'static str, &'static str)],
}

/// One run of a lesson.
pub(super) struct Scene {
    /// The text that is printed before the run.
    pub(super) says: &'static str,
    /// The function that returns the arguments of this run. It sets only those that differ from a usual demo run.
    pub(super) run: fn(&Stage<'_>) -> RunArgs,
    /// The conclusion that the run must reach.
    pub(super) ends: Conclusion,
}

/// Calls that show the idea, with an explanation.
pub(super) struct Exhibit {
    /// The explanation of the calls.
    pub(super) says: String,
    pub(super) calls: Vec<Index>,
}

impl Lesson {
    /// Explains the idea and makes the runs. Returns `Exit::Pass` if they ended as expected and show the idea.
    pub(super) fn teach(&self, stage: &Stage<'_>) -> Result<Exit, Failure> {
        let (terminal, style) = (stage.terminal, stage.terminal.news_style());
        let say = |text: &str| terminal.say(&text::paragraph(text, 2, style));
        terminal.say(&format!("{}\n\n", self.title));
        say(self.idea);
        let (mut exhibits, mut last) = (Vec::new(), None);
        for (i, scene) in self.scenes.iter().enumerate() {
            terminal.say("\n");
            say(scene.says);
            let shows = (i + 1 == self.scenes.len()).then_some(self.shows);
            let (played, shown) = match play(stage, scene, shows)? {
                Ok(ended) => ended,
                Err(exit) => return Ok(exit),
            };
            exhibits = shown;
            last = Some(played);
        }
        let last = last.expect("a lesson has a run");
        let run = last.done.dir.id();
        for exhibit in &exhibits {
            terminal.say("\n");
            say(&exhibit.says);
            terminal.say(&text::calls(&rows(&last, &exhibit.calls), style));
        }
        terminal.say("\n");
        say(self.means);
        let call = exhibits.iter().flat_map(|exhibit| &exhibit.calls).last();
        let call = call.map(|call| call.0.to_string()).unwrap_or_default();
        let next: Vec<(String, &str)> = (self.next.iter())
            .map(|(command, does)| (command.replace("RUN", &run).replace("CALL", &call), *does))
            .collect();
        let width = next
            .iter()
            .map(|(command, _)| command.len())
            .max()
            .unwrap_or(0);
        terminal.say("\nNext steps:\n");
        for (command, does) in next {
            terminal.say(&format!("  {command:<width$}   {does}\n"));
        }
        Ok(Exit::Pass)
    }
}

/// Performs the run of a scene, and returns the run with the calls that `shows` finds in it. If the run does not show the expected
/// effect, retries once with a longer run. There is no retry if the run found an unexpected violation. Returns an exit code if the
/// scene does not end as expected.
fn play(
    stage: &Stage<'_>,
    scene: &Scene,
    shows: Option<fn(&Played) -> Vec<Exhibit>>,
) -> Result<Result<(Played, Vec<Exhibit>), Exit>, Failure> {
    let terminal = stage.terminal;
    for longer in [false, true] {
        let stage = if longer {
            stage.longer()
        } else {
            stage.clone()
        };
        let played = stage.play((scene.run)(&stage))?;
        if played.done.exit.is_interrupt() {
            return Ok(Err(played.done.exit));
        }
        let found = played.judged();
        terminal.say(&format!(
            "  {}{}\n",
            terminal.news_verdict(found.word()),
            result(&played)
        ));
        let exhibits = shows.map(|shows| shows(&played));
        let shown = exhibits
            .as_ref()
            .is_none_or(|exhibits| !exhibits.is_empty());
        if found == scene.ends && shown {
            return Ok(Ok((played, exhibits.unwrap_or_default())));
        }
        let exit = match found {
            Conclusion::Fail if scene.ends != Conclusion::Fail => Exit::Fail,
            _ => Exit::Unknown,
        };
        if exit == Exit::Unknown && !longer {
            terminal
                .say("  That run was too short to show the effect. Retrying with a longer run:\n");
            continue;
        }
        let report = played.done.dir.path().join(PAGE);
        terminal.say(&format!(
            "\n  NOT as expected. --time 20s gives the runs more time. The report: {}\n",
            report.display()
        ));
        return Ok(Err(exit));
    }
    unreachable!("the second iteration of the loop always returns")
}

/// Describes the result of a run in one line.
fn result(played: &Played) -> String {
    let report = &played.done.report;
    let calls = report.stats.counts.total();
    let all: u64 = report.findings.iter().map(|f| f.finding.more + 1).sum();
    match (report.findings.first(), played.judged()) {
        (Some(first), _) if all == 1 => format!("{}, in {calls} operations", first.finding.title),
        (Some(first), _) => {
            let (title, more) = (&first.finding.title, all - 1);
            format!("{title}, and {more} more like it, in {calls} operations")
        }
        (None, Conclusion::Unknown) => format!("{calls} operations were not enough to tell"),
        (None, _) => format!("no violation found in {calls} operations"),
    }
}

fn rows(played: &Played, calls: &[Index]) -> Vec<OpRow> {
    let row = |call: &Index| OpView::new(&played.done.report, &played.history, call.0.into());
    calls
        .iter()
        .filter_map(|call| row(call).ok())
        .map(|view| view.op)
        .collect()
}
