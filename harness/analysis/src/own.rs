//! A model that the user wrote, as a checker of linearizability. The model is a program; `program` describes what it is asked.

pub(crate) mod process;
mod program;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use checkers::{
    Budget, Cause, Checker, Verdict,
    linear::{Certificate, Judge, Refusal, own},
};
use exit::{Exit, Failure};
use history::{History, ops::Anything};
use workloads::reading::{Assumed, Initial, Reading, anything, anything_with_times};

use self::{
    process::Process,
    program::{Declared, Program},
};
use super::{
    DynWorkload, models,
    typed::{self, From, Opening},
};

/// The code of the cause of a verdict whose model crashed, was silent, or gave an invalid answer.
pub(crate) const FAILED: &str = "model/failed";

/// A model that the user wrote. It holds no process: each check starts the program, and ends it.
#[derive(Debug, Clone)]
pub struct OwnModel {
    path: PathBuf,
    declared: Declared,
    /// Whether the standard error of the program is dropped.
    is_quiet: Arc<AtomicBool>,
}

impl OwnModel {
    /// Returns the model in this file. Starts the program once, to see that it answers and to learn which functions observe.
    pub fn load(path: &Path) -> Result<Self, Failure> {
        let failed = |exit, why| Failure {
            exit,
            message: format!("{}: {why}", path.display()),
        };
        let process = Process::start(path).map_err(|why| failed(Exit::Usage, why))?;
        let program = Program::begin(process, None);
        let program = program.map_err(|why| failed(Exit::Infrastructure, why))?;
        Ok(Self {
            path: path.to_owned(),
            declared: program.declared,
            is_quiet: Arc::default(),
        })
    }

    /// Returns the functions that never change the state, as the model says.
    pub fn observing(&self) -> &BTreeSet<String> {
        &self.declared.observes
    }

    /// Returns the checker of linearizability. If the program fails, its verdict is `unknown`.
    pub fn judge(&self, initial: Option<i64>) -> Box<dyn Judge<Anything>> {
        Box::new(ByProgram {
            model: self.clone(),
            initial,
        })
    }

    /// Does a check whose calls the program may not understand, and drops its standard error meanwhile.
    pub(crate) fn quietly<T>(&self, check: impl FnOnce() -> T) -> T {
        self.is_quiet.store(true, Relaxed);
        let result = check();
        self.is_quiet.store(false, Relaxed);
        result
    }

    /// Reads a history for this model.
    pub(crate) fn open(&'static self, from: From<'_>, how: &Reading) -> Opening {
        models::refuse_unknown_start(how)?;
        let judge = |assumed: &Assumed| {
            self.judge(match assumed.told {
                Some(Initial::Value(value)) => Some(value),
                _ => None,
            })
        };
        let import = match self.declared.needs_times() {
            true => anything_with_times,
            false => anything,
        };
        typed::linearizable(from, how, import, Box::leak(Box::new(judge)))
    }
}

struct ByProgram {
    model: OwnModel,
    initial: Option<i64>,
}

impl ByProgram {
    /// Starts the program, and ends it after the work. If the work has no result, returns why the program failed.
    fn running<T>(&self, work: impl FnOnce(&mut Program) -> Option<T>) -> Result<T, String> {
        let path = &self.model.path;
        let done = Process::start(path).and_then(|mut process| {
            process.is_quiet = self.model.is_quiet.load(Relaxed);
            let mut program = Program::begin(process, self.initial)?;
            work(&mut program).ok_or_else(|| program.failure.unwrap_or_default())
        });
        done.map_err(|why| format!("{}: {why}", path.display()))
    }
}

impl Checker<Anything> for ByProgram {
    fn name(&self) -> &str {
        "linearizable"
    }

    fn decides(&self) -> String {
        "every operation appears to take effect at a single moment between its start and its answer, as your model says".to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound and complete for the model while its budget lasts, and unknown after that"
    }

    fn check(&self, history: &History<Anything>, budget: Budget) -> Verdict {
        let verdict = self.running(|program| own::check(history, program, budget));
        verdict.unwrap_or_else(|text| {
            Verdict::Unknown(Cause {
                code: FAILED.to_owned(),
                text,
                remedy: "correct the model, and check the history again".to_owned(),
            })
        })
    }
}

impl Judge<Anything> for ByProgram {
    fn certify(&self, history: &History<Anything>, budget: Budget) -> Option<Certificate> {
        self.running(|program| own::certify(history, program, self.initial, budget))
            .ok()
    }

    fn verify(&self, history: &History<Anything>, found: &Certificate) -> Result<(), Refusal> {
        let verified = self.running(|program| {
            let verified = own::verify(history, program, self.initial, found);
            program.failure.is_none().then_some(verified)
        });
        verified.map_err(Refusal::NoAnswer)?
    }
}

/// Returns true if the argument of `--model` refers to a program, and not to a built-in model.
pub(crate) fn is_meant_by(name: &str) -> bool {
    name.contains(['/', '.']) || Path::new(name).is_file()
}

/// Returns the subject for `--model PROGRAM`.
pub(crate) fn subject(name: &str) -> Result<&'static DynWorkload, Failure> {
    let model = OwnModel::load(Path::new(name))?;
    Ok(Box::leak(Box::new(DynWorkload {
        model: Some(Box::leak(Box::new(model))),
        ..models::model(name.to_owned().leak(), |_, _| {
            unreachable!("the model opens the history")
        })
    })))
}
