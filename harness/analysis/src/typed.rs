//! Hides the operation type of a history behind a trait, so that other code can check and write any history.

use std::{
    any::Any,
    borrow::Cow,
    io::{self, Write},
    path::Path,
};

use checkers::{
    Checker, Classifier,
    durability::Durability,
    linear::{Certificate, Judge, Refusal},
};
use clients::FinalReads;
use exit::Failure;
use history::{Codec, History, Index, StandIns, edn, journal};
use reports::{
    NoSuchOp, OpView, Report,
    escape::{PROSE, inert},
};
use workloads::{
    Checks, LINEARIZABLE, Workload,
    own::Own,
    reading::{self, Assumed, Guess, Import, Initial, Read, Reading},
};

use super::Ask;
use crate::{
    OwnModel,
    checker::{Answer, Source},
    declared::kept::{Kept, Unasked},
    end::OfRuns,
    judge,
    judge::{About, Case, Rules, bound::Bound},
    long,
    long::Surveyed,
};

/// A format that schism can write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Notation {
    /// Jepsen's EDN.
    Edn,
    /// Schism's own journal.
    Journal,
}

/// The source of a history.
#[derive(Debug, Clone, Copy)]
pub(crate) enum From<'a> {
    /// A file in any format.
    File(&'a Path),
    /// An empty history. Its only use is to find out which checkers apply.
    Nothing,
}

/// A history whose operation type is known only to the implementation.
pub trait DynHistory: Send {
    /// Checks the history.
    fn judge(&self, ask: &Ask) -> Result<Report, Failure>;
    /// Returns two lists: the checkers for the expected consistency level, and the checkers that apply to every run.
    fn checkers(&self, ask: &Ask) -> Result<(Vec<About>, Vec<About>), Failure>;
    /// Returns an order of calls that proves the history linearizable, if one is found within the budget.
    fn certify(&self, ask: &Ask) -> Result<Option<Certificate>, Failure>;
    /// Returns whether a certificate proves the history linearizable.
    fn verify(&self, ask: &Ask, certificate: &Certificate) -> Result<Result<(), Refusal>, Failure>;
    /// Writes the history.
    fn write(&self, to: Notation, out: &mut dyn Write) -> io::Result<()>;
    /// Returns a history that contains only these calls.
    fn part(&self, calls: &[Index]) -> Box<dyn DynHistory>;
    /// Returns the call that begins or ends with event `number` of the recorded history, together with its context.
    fn op(&self, report: &Report, number: u64) -> Result<OpView, NoSuchOp>;
    /// Adds all calls to the report of a history file, which its page needs.
    fn for_page(&self, report: Report) -> Report;
    /// Returns the number of calls.
    fn calls(&self) -> usize;
    /// Returns the assumptions about facts that the history does not record, such as the initial value of a register.
    fn assumed(&self) -> Assumed;
    /// Returns notes on how the history was read.
    fn told(&self) -> &[workloads::reading::Note];
    /// Returns the assumptions that could decide the verdict.
    fn guesses(&self) -> &[Guess];
}

/// A history, or the reason why it could not be read.
pub(crate) type Opening = Result<Box<dyn DynHistory>, Failure>;

/// Reads a file as the history of a workload.
pub(crate) fn typed<W: Workload>(from: From<'_>, how: &Reading) -> Opening {
    of_workload::<W>(from, how, false)
}

/// Reads a file as the history of a workload that the user named as a model. The verdict is then the model's alone, even if some
/// kind of operation never succeeded.
pub(crate) fn as_model<W: Workload>(from: From<'_>, how: &Reading) -> Opening {
    of_workload::<W>(from, how, true)
}

/// The calls that were kept of a long run, and its report. `None` if the run must be checked as a whole.
pub(crate) type InStretches = Result<Option<(Box<dyn DynHistory>, Report)>, Failure>;

/// Checks the journal of a long run.
pub(crate) fn in_stretches<W: Workload>(path: &Path, ask: &Ask) -> InStretches {
    let mut by = By::of::<W>(false);
    by.rules.final_reads = FinalReads::beside(path);
    let Some((read, surveyed)) = long::read::<W>(path, ask, by.classifier)? else {
        return Ok(None);
    };
    let opened = Opened { read, by };
    let report = opened.report(&[], Some(surveyed), ask);
    Ok(Some((Box::new(opened), report)))
}

fn of_workload<W: Workload>(from: From<'_>, how: &Reading, is_model: bool) -> Opening {
    opened(from, how, W::import, By::of::<W>(is_model))
}

/// Reads the history of a workload that an adapter has declared. `model` is the copy that its run has kept, if that is to judge.
pub(crate) fn declared(
    from: From<'_>,
    how: &Reading,
    kept: &Kept,
    model: Option<&'static OwnModel>,
) -> Opening {
    let mut by = By::of::<Own>(false);
    by.judge = model.map(|model| &*Box::leak(Box::new(|_: &Assumed| model.judge(None))) as _);
    if kept.model.is_some() {
        by.checkers = Some(|_, _, _| Ok(vec![Box::new(Unasked)]));
    }
    (by.classifier.holds, by.rules.reads_back) = (None, kept.reads_back);
    let mut opened = read(from, how, Own::import, by)?;
    opened.read.history = kept.with_roles(opened.read.history);
    Ok(Box::new(opened))
}

/// Reads a file as a history of one operation type, to check its linearizability.
pub(crate) fn linearizable<O: Codec>(
    from: From<'_>,
    how: &Reading,
    import: Import<O>,
    judge: MakesJudge<O>,
) -> Opening {
    with_judge(from, how, import, Some(judge))
}

/// Reads a file as a history for which there is no built-in checker.
pub(crate) fn unjudged<O: Codec>(from: From<'_>, how: &Reading, import: Import<O>) -> Opening {
    with_judge(from, how, import, None)
}

fn with_judge<O: Codec>(
    from: From<'_>,
    how: &Reading,
    import: Import<O>,
    judge: Option<MakesJudge<O>>,
) -> Opening {
    let by = By {
        judge,
        checkers: None,
        alone: |_, part, _| (part, None),
        durability: |_| None,
        checkers_of_runs: |_| Vec::new(),
        classifier: Classifier::new(|_| true),
        rules: Rules {
            reads_back: true,
            needs_final_reads: |_| &[],
            final_reads: None,
            each: false,
            has_nodes: true,
        },
    };
    opened(from, how, import, by)
}

fn opened<O: Codec>(from: From<'_>, how: &Reading, import: Import<O>, by: By<O>) -> Opening {
    Ok(Box::new(read(from, how, import, by)?))
}

fn read<O: Codec>(
    from: From<'_>,
    how: &Reading,
    import: Import<O>,
    mut by: By<O>,
) -> Result<Opened<O>, Failure> {
    let mut read = match from {
        From::File(path) => {
            by.rules.final_reads = FinalReads::beside(path);
            reading::read(path, how, import)?
        }
        From::Nothing => Read::nothing(),
    };
    // These notes may quote text from the file, so remove control characters.
    for line in &mut read.told {
        line.text = inert(&line.text, PROSE);
    }
    Ok(Opened { read, by })
}

/// A function that creates the checker of linearizability. It may hold a model of the user's.
type MakesJudge<O> = &'static (dyn Fn(&Assumed) -> Box<dyn Judge<O>> + Sync);

/// A function that creates the checkers of a history from the assumptions and the expected level.
type MakesChecks<O> = fn(&History<O>, &Assumed, &str) -> Checks<O>;

/// A function that adjusts an excerpt of a history so that the excerpt shows its violation without the other calls. It also
/// returns a description of the change.
type StandsAlone<O> = fn(&History<O>, History<O>, &Assumed) -> (History<O>, Option<String>);

/// The checkers of a kind of history.
struct By<O: Codec> {
    /// The constructor of the linearizability checker, which can also certify a pass.
    judge: Option<MakesJudge<O>>,
    /// The constructor of the checkers for all other levels.
    checkers: Option<MakesChecks<O>>,
    /// The function that makes an excerpt of the history self-contained.
    alone: StandsAlone<O>,
    /// The constructor of the check `durability` for a level.
    durability: fn(&str) -> Option<Durability<O>>,
    /// The constructor of the further checkers that judge only runs.
    checkers_of_runs: fn(&str) -> Vec<Box<dyn Checker<O>>>,
    classifier: Classifier<O>,
    rules: Rules,
}

impl<O: Codec> By<O> {
    /// Returns the checkers of a workload. `is_model` says whether the user named it as a model.
    fn of<W: Workload<Op = O>>(is_model: bool) -> Self {
        Self {
            judge: const { &W::JUDGE }.as_ref().map(|it| it as _),
            checkers: Some(W::checkers),
            alone: W::alone,
            durability: W::durability,
            checkers_of_runs: W::checkers_of_runs,
            classifier: Classifier {
                is_read: W::is_read,
                changes: W::changes,
                shows: if is_model { |_| true } else { W::shows },
                holds: W::HOLDS,
                at_work: W::AT_WORK,
            },
            rules: Rules {
                reads_back: W::READS_BACK,
                needs_final_reads: W::needs_final_reads,
                final_reads: None,
                each: !is_model,
                has_nodes: !clients::command::has_op::<O>(),
            },
        }
    }
}

impl<O: Codec> Clone for By<O> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<O: Codec> Copy for By<O> {}

struct Opened<O: Codec> {
    read: Read<O>,
    by: By<O>,
}

impl<O: Codec> Opened<O> {
    /// Hides the operation type, and hands the history to the judge. With `surveyed`, the history is only a part of a long run.
    fn report(
        &self,
        checkers: &[Box<dyn Checker<O>>],
        surveyed: Option<Surveyed<O>>,
        ask: &Ask,
    ) -> Report {
        let (history, by) = (&self.read.history, self.by);
        let (long, durability) = match surveyed {
            Some(it) => (Some(it.long), it.durability),
            None => (None, (by.durability)(ask.expect)),
        };
        let case = Case {
            calls: &by.classifier.classify(history),
            sets: (history as &dyn Any).downcast_ref(),
            checkers: &Bound {
                history,
                check: checkers,
            },
            rules: by.rules,
            long: long.as_ref(),
            nemesis: &self.read.faults,
        };
        let mut durability = durability.map(|check| Bound { history, check });
        let further = (by.checkers_of_runs)(ask.expect);
        let of_runs = OfRuns {
            durability: durability.as_mut().map(|it| it as _),
            checkers: &Bound {
                history,
                check: further.as_slice(),
            },
        };
        judge::judge(&case, of_runs, ask)
    }

    fn judge_of(&self, ask: &Ask) -> Result<Box<dyn Judge<O>>, Failure> {
        match self.by.judge {
            Some(judge) if ask.expect == LINEARIZABLE => Ok(judge(&self.read.assumed)),
            _ => Err(Failure::usage(
                "certificates exist only for linearizability; choose a model with --model",
            )),
        }
    }

    /// Creates the checkers for the expected level.
    fn checks(&self, ask: &Ask) -> Result<Vec<Box<dyn Checker<O>>>, Failure> {
        let Read {
            history, assumed, ..
        } = &self.read;
        match (self.by.judge, self.by.checkers) {
            (Some(judge), _) if ask.expect == LINEARIZABLE => {
                Ok(vec![judge(assumed) as Box<dyn Checker<O>>])
            }
            (_, Some(checkers)) => Ok(checkers(history, assumed, ask.expect)?),
            (_, None) => Ok(Vec::new()),
        }
    }
}

impl<O: Codec> DynHistory for Opened<O> {
    fn judge(&self, ask: &Ask) -> Result<Report, Failure> {
        let (checks, mut ask) = (self.checks(ask)?, Cow::Borrowed(ask));
        // Each reading of a file is another history.
        if let Source::Named {
            program,
            workload: None,
            ..
        } = &ask.circumstances.checker
            && ask.circumstances.judged.is_none()
        {
            let write = |out: &mut dyn Write| self.write(Notation::Journal, out);
            let answer = Answer::ask(program, &ask.circumstances.meta, write)?;
            ask.to_mut().circumstances.answer = Some(answer);
        }
        Ok(self.report(&checks, None, &ask))
    }

    fn checkers(&self, ask: &Ask) -> Result<(Vec<About>, Vec<About>), Failure> {
        let own = self.checks(ask)?;
        let own = own.iter().map(|checker| About::of(&**checker)).collect();
        Ok((own, judge::of_every_run()))
    }

    fn certify(&self, ask: &Ask) -> Result<Option<Certificate>, Failure> {
        let judge = self.judge_of(ask)?;
        Ok(judge.certify(&self.read.history, ask.budget))
    }

    fn verify(&self, ask: &Ask, certificate: &Certificate) -> Result<Result<(), Refusal>, Failure> {
        let judge = self.judge_of(ask)?;
        Ok(judge.verify(&self.read.history, certificate))
    }

    fn write(&self, to: Notation, out: &mut dyn Write) -> io::Result<()> {
        let history = &self.read.history;
        let table = history.stand_ins();
        if table.is_empty() {
            return write(history, to, out);
        }
        let mut text = Vec::new();
        write(history, to, &mut text)?;
        let text = String::from_utf8_lossy(&text);
        out.write_all(
            match to {
                Notation::Edn => table.as_edn(&text),
                Notation::Journal => table.as_json(&text),
            }
            .as_bytes(),
        )
    }

    fn part(&self, calls: &[Index]) -> Box<dyn DynHistory> {
        let Read {
            history, assumed, ..
        } = &self.read;
        let (part, changed) = (self.by.alone)(history, history.part(calls), assumed);
        let history = part.with_stand_ins(history.stand_ins().clone());
        Box::new(Self {
            read: Read {
                history,
                assumed: *assumed,
                told: changed.into_iter().map(Into::into).collect(),
                guesses: Vec::new(),
                faults: Vec::new(),
            },
            by: self.by,
        })
    }

    fn op(&self, report: &Report, number: u64) -> Result<OpView, NoSuchOp> {
        OpView::new(report, &self.read.history, number)
    }

    fn for_page(&self, report: Report) -> Report {
        report.with_calls(&self.read.history)
    }

    fn calls(&self) -> usize {
        self.read.history.spans().len()
    }

    fn assumed(&self) -> Assumed {
        // An option cannot name a stand-in. Whoever reads the history again finds the same initial value in it.
        let Assumed { initial, told, .. } = self.read.assumed;
        let stands_in =
            |value: i64| StandIns::covers(value) && !self.read.history.stand_ins().is_empty();
        Assumed {
            initial: initial.filter(|value| !stands_in(*value)),
            told: told.filter(|told| !matches!(told, Initial::Value(value) if stands_in(*value))),
            ..self.read.assumed
        }
    }

    fn told(&self) -> &[workloads::reading::Note] {
        &self.read.told
    }

    fn guesses(&self) -> &[Guess] {
        &self.read.guesses
    }
}

fn write<O: Codec>(history: &History<O>, to: Notation, out: &mut dyn Write) -> io::Result<()> {
    let nodes = history.nodes().clone();
    match to {
        Notation::Edn => {
            let mut writer = edn::Writer::<O, _>::new(out, nodes);
            history.events().try_for_each(|event| writer.write(&event))
        }
        Notation::Journal => {
            let mut writer = journal::Writer::<O, _>::new(out, nodes);
            history.events().try_for_each(|event| writer.write(&event))
        }
    }
}

/// Writes a history to a file. If that fails, no partial file remains.
pub fn save(history: &dyn DynHistory, to: Notation, output: &Path) -> Result<(), Failure> {
    files::write(output, |out| history.write(to, out))
        .map_err(|e| Failure::usage(format!("cannot write {}: {e}", output.display())))
}
