//! `schism export`: converts a history (the recorded calls of a run) to another format.

use std::{
    fs,
    io::{self, BufWriter, Write},
    path::{Path, PathBuf},
};

use analysis::{
    Ask, DynHistory, DynWorkload, Fact, Guess, Notation, Reading, guesses, guesses::Origin,
    judge::RunRecord, record::Record,
};
use args::{ExportArgs, ExportTo, ReadingArgs};
use checkers::Budget;
use exit::{Exit, Failure};
use output::terminal::Terminal;
use reports::RunMeta;
use store::recorded::together;

use crate::commands::{check, several::parts};

/// Runs `schism export`: reads the history from a file or from a stored run, and writes it in the requested format.
pub(crate) fn export(args: &ExportArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let told = args
        .reading
        .workload
        .as_deref()
        .map(analysis::named)
        .transpose()?;
    let path = Path::new(&args.what);
    let source = if files::is_there(path) || parts::is_folder(path) {
        file(path, told, &args.reading, terminal)?
    } else {
        let dir = terminal.store()?.resolve(&args.what)?;
        let (meta, mut others) = (Record::read(dir.path())?.meta, args.reading.clone());
        let has_several = meta.workloads.len() > 1;
        let named = others.workload.take_if(|_| has_several);
        if has_several && named.is_none() {
            return Err(Failure::usage(
                "this run has several workloads, each with its own history; choose one with --workload",
            ));
        }
        if let Some(option) = others.given() {
            return Err(Failure::usage(format!(
                "{option} works only with files: a run already records this information"
            )));
        }
        let name = named.as_ref().unwrap_or(&meta.workload);
        let name = analysis::named(name).map_or(name.as_str(), |it| it.name);
        let place = together::place(dir.path(), &meta, name)?;
        let subject = analysis::recorded(&place, name)?;
        Source::open(
            subject,
            &analysis::record::journal(&place),
            &Reading::default(),
            terminal,
        )?
    };
    let to = match args.to {
        ExportTo::Edn => Notation::Edn,
        ExportTo::Journal => Notation::Journal,
    };
    source.write(to, args.output.as_deref(), terminal)
}

/// Opens a history file. `told` is the workload that the user named. If `told` is `None`, detects the workload from the file.
pub(super) fn file(
    path: &Path,
    told: Option<&'static DynWorkload>,
    reading: &ReadingArgs,
    terminal: &Terminal,
) -> Result<Source, Failure> {
    parts::refuse_unrelated(path, &reading.told())?;
    let subject = match told {
        Some(subject) => subject,
        None => {
            let (subject, why) = analysis::recognize(path)?;
            terminal.say(&format!("{why}\n"));
            subject
        }
    };
    let source = Source::open(subject, path, &reading.told(), terminal)?;
    // A copy keeps only the guess about a total. It states all others as facts.
    let is_lost = |guess: &Guess| !matches!(guess.taken, Fact::Total(_));
    if source.history.guesses().iter().any(is_lost) {
        refuse_guess(subject, path, reading.told())?;
    }
    Ok(source)
}

/// Refuses a file whose verdict depends on a guess.
fn refuse_guess(
    subject: &'static DynWorkload,
    path: &Path,
    reading: Reading,
) -> Result<(), Failure> {
    let meta = RunMeta {
        imported: true,
        ..RunMeta::default()
    };
    let ask = Ask {
        expect: subject.expectation_of(path, None)?,
        reading,
        circumstances: RunRecord {
            meta,
            ..RunRecord::default()
        },
        budget: Budget::default(),
    };
    let causes = subject
        .judge_file(path, &ask, &Origin::default())?
        .report
        .causes;
    let guessed = causes.iter().find(|cause| cause.code == guesses::CODE);
    guessed.map_or(Ok(()), |cause| Err(guesses::refusal(path, cause)))
}

/// A history to convert.
pub(super) struct Source {
    subject: &'static DynWorkload,
    history: Box<dyn DynHistory>,
    path: PathBuf,
}

impl Source {
    fn open(
        subject: &'static DynWorkload,
        path: &Path,
        how: &Reading,
        terminal: &Terminal,
    ) -> Result<Self, Failure> {
        let history = subject.open(path, how)?;
        for line in history.told() {
            terminal.say(&format!("{line}\n"));
        }
        Ok(Self {
            subject,
            history,
            path: path.to_owned(),
        })
    }

    /// Writes the whole history. If writing to a file fails, no partial file remains.
    pub(super) fn write(
        &self,
        to: Notation,
        output: Option<&Path>,
        terminal: &Terminal,
    ) -> Result<Exit, Failure> {
        if !self.history.assumed().real_time {
            return Err(Failure::usage(format!(
                "{}: this format has no real-time order, and converting it would add an order that was never recorded",
                self.path.display()
            )));
        }
        let Some(output) = output else {
            let mut out = BufWriter::new(io::stdout().lock());
            return match self.history.write(to, &mut out).and_then(|()| out.flush()) {
                // A reader that closes the pipe early is not an error.
                Err(e) if e.kind() != io::ErrorKind::BrokenPipe => {
                    Err(Failure::infrastructure(format!("cannot write: {e}")))
                }
                _ => Ok(Exit::Pass),
            };
        };
        if is_same(output, &self.path) {
            return Err(Failure::usage(format!(
                "{} is the input file; choose another name",
                output.display()
            )));
        }
        analysis::save(&*self.history, to, output)?;
        let name = output.display();
        let reading = self.subject.reading(self.history.assumed(), to);
        // The default level may depend on something that the copy does not record, such as the marks of final reads.
        let usual = |path: &Path| self.subject.expectation_of(path, None).ok();
        let expect =
            usual(&self.path).filter(|level| output.is_file() && usual(output) != Some(*level));
        let command = check::again(output, self.subject, expect, &reading);
        let command = shlex::try_join(command.iter().map(String::as_str));
        // Suggest the command `schism check` only if the output is a regular file. What was written to a device or a pipe cannot
        // be checked afterwards.
        let command = command.ok().filter(|_| output.is_file());
        let judged = command.map_or_else(String::new, |c| format!("; to check it: {c}"));
        let calls = self.history.calls();
        terminal.say(&format!("{name}: {calls} operations{judged}\n"));
        Ok(Exit::Pass)
    }
}

/// Returns true if two paths lead to the same file.
pub(super) fn is_same(a: &Path, b: &Path) -> bool {
    match (fs::canonicalize(a), fs::canonicalize(b)) {
        (Ok(a), Ok(b)) => a == b,
        _ => false,
    }
}
