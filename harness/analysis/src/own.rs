//! Lets `schism check --model PROGRAM` use a model that the user wrote. The model is a program that says which states are
//! possible after a call. It reads a line of JSON (on the left), and answers with a line of JSON (on the right):
//!
//! ```text
//! {"begin":{}}                                                       {"states":[null],"observes":["read"]}
//! {"state":null,"call":{"f":"write","value":3,"returned":3}}         {"states":[3]}
//! {"state":3,"call":{"f":"read","value":null,"returned":4}}          {"states":[]}
//! ```
//! The question `begin` asks for the initial states. In the answer, `observes` lists the functions that never change the state.
//! If several states are possible, all are kept. An order of calls is valid if at least one state is left after the last call.
//! Answers are cached, so that no question is asked twice.

pub(crate) mod process;

use std::{
    cell::RefCell,
    collections::{BTreeSet, HashMap},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use checkers::{
    Budget, Cause, Checker, Verdict,
    linear::{Calls, Certificate, Effect, Judge, LinearizableAs, Model, Object, Refusal, once},
};
use exit::{Exit, Failure};
use history::{
    History, Span,
    ops::{Anything, AnythingCall, AnythingReturn},
};
use reports::escape::inert;
use serde::Deserialize;
use serde_json::{Value, json};
use workloads::reading::{Assumed, Initial, Reading, anything};

use self::process::Process;
use super::{
    DynWorkload, models,
    typed::{self, From, Opening},
};

/// The number of bytes that all states of a program may take together.
const STATES: usize = 1 << 30;
/// The number of characters of a question or an answer that a message quotes.
const QUOTED: usize = 300;

/// The code of the cause of a verdict whose model crashed, was silent, or gave an invalid answer.
pub(crate) const FAILED: &str = "model/failed";

thread_local! {
    /// The program that answers the check on this thread.
    static PROGRAM: RefCell<Option<Program>> = const { RefCell::new(None) };
}

struct Program {
    /// The running program, or the reason why its answers cannot be used.
    process: Result<Process, String>,
    /// All states that the program has named, as JSON. Everything else refers to a state by its index in this list.
    states: Vec<Arc<str>>,
    /// The number of bytes in `states`.
    bytes: usize,
    numbers: HashMap<Arc<str>, u32>,
    known: HashMap<(u32, String), Vec<u32>>,
    observes: BTreeSet<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `states`, a list")]
struct Said {
    states: Vec<Value>,
    #[serde(default)]
    observes: BTreeSet<String>,
}

impl Program {
    fn start(path: &Path, is_quiet: bool) -> Result<Self, String> {
        let mut process = Process::start(path)?;
        process.is_quiet = is_quiet;
        Ok(Self {
            process: Ok(process),
            states: Vec::new(),
            bytes: 0,
            numbers: HashMap::new(),
            known: HashMap::new(),
            observes: BTreeSet::new(),
        })
    }

    /// Returns the indexes of the states that are possible after `asked` in the state `of`. `question` makes the question from that
    /// state. Once the program has failed, every new question gets the unchanged state. This does no harm, because the verdict
    /// will be discarded anyway.
    fn states(&mut self, of: u32, asked: &str, question: impl Fn(&str) -> String) -> Vec<u32> {
        let asked = (of, asked.to_owned());
        if let Some(known) = self.known.get(&asked) {
            return known.clone();
        }
        let Ok(process) = &mut self.process else {
            return vec![of];
        };
        let said = match ask(process, &question(&self.states[of as usize])) {
            Ok(said) => said,
            Err(why) => {
                self.process = Err(why);
                return vec![of];
            }
        };
        self.observes.extend(said.observes);
        let mut states: Vec<u32> = said.states.iter().map(|s| self.number(s)).collect();
        states.sort_unstable();
        states.dedup();
        self.known.insert(asked, states.clone());
        if self.bytes > STATES {
            let most = STATES >> 30;
            self.process = Err(format!("its states take more than {most} GiB in all"));
        }
        states
    }

    fn number(&mut self, state: &Value) -> u32 {
        let state: Arc<str> = state.to_string().into();
        let next = self.states.len() as u32;
        let number = *self.numbers.entry(Arc::clone(&state)).or_insert(next);
        if number == next {
            self.bytes += state.len();
            self.states.push(state);
        }
        number
    }
}

fn ask(process: &mut Process, question: &str) -> Result<Said, String> {
    let quoted = || inert(question, QUOTED);
    let answer = process.ask(question);
    let answer = answer.map_err(|why| format!("{why} {}", quoted()))?;
    serde_json::from_slice(answer.trim_ascii_end()).map_err(|e| {
        let answer = inert(String::from_utf8_lossy(&answer).trim_end(), QUOTED);
        let why = inert(&e.to_string(), QUOTED);
        format!("invalid answer to {}: {answer}: {why}", quoted())
    })
}

fn program<T>(work: impl FnOnce(&mut Program) -> T) -> T {
    PROGRAM.with_borrow_mut(|it| work(it.as_mut().expect("a check has started the program")))
}

/// The possible states of an object, by their indexes.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Own(Vec<u32>);

impl Model for Own {
    type Op = Anything;

    fn step(&self, call: &AnythingCall, ret: Option<&AnythingReturn>) -> Option<Self> {
        let json = |text: &Option<Box<str>>| match text {
            Some(text) => serde_json::from_str(text).unwrap_or_default(),
            None => Value::Null,
        };
        let mut asked = json!({ "f": call.f, "value": json(&call.value) });
        if let Some(AnythingReturn(ret)) = ret {
            asked["returned"] = json(ret);
        }
        let text = asked.to_string();
        let mut next = BTreeSet::new();
        for state in &self.0 {
            let question = |state: &str| format!(r#"{{"state":{state},"call":{text}}}"#);
            next.extend(program(|it| it.states(*state, &text, question)));
        }
        (!next.is_empty()).then(|| Self(next.into_iter().collect()))
    }

    fn effect(call: &AnythingCall) -> Effect {
        match program(|it| it.observes.contains(call.f)) {
            true => Effect::Observes,
            false => Effect::Updates,
        }
    }
}

impl Object for Own {
    const NAME: &'static str = "model of your own";
    type Recorded = Anything;

    fn initially(value: Option<i64>) -> Self {
        let begin = match value {
            Some(value) => json!({ "begin": { "initial": value } }),
            None => json!({ "begin": {} }),
        };
        program(|program| {
            // There is no state before the first question. Use null, with the index 0, as a placeholder.
            program.number(&Value::Null);
            let begin = begin.to_string();
            let states = program.states(0, &begin, |_| begin.clone());
            if states.is_empty() {
                program.process = Err("it returned no initial state".to_owned());
            }
            Self(states)
        })
    }

    fn asked(span: &Span<Anything>, _: usize) -> Calls<Anything> {
        once(span)
    }
}

/// A model that the user wrote. It holds no process: each check starts the program, and ends it.
#[derive(Debug, Clone)]
pub struct OwnModel {
    path: PathBuf,
    observes: BTreeSet<String>,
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
        Process::command(path).map_err(|why| failed(Exit::Usage, why))?;
        let mut model = Self {
            path: path.to_owned(),
            observes: BTreeSet::new(),
            is_quiet: Arc::default(),
        };
        let observes = model.running(|| {
            Own::initially(None);
            program(|it| it.observes.clone())
        });
        model.observes = observes.map_err(|why| failed(Exit::Infrastructure, why))?;
        Ok(model)
    }

    /// Returns the functions that never change the state, as the model says.
    pub fn observing(&self) -> &BTreeSet<String> {
        &self.observes
    }

    /// Returns the checker of linearizability. If the program fails, its verdict is `unknown`.
    pub fn judge(&self, initial: Option<i64>) -> Box<dyn Judge<Anything>> {
        Box::new(ByProgram {
            model: self.clone(),
            checker: LinearizableAs::starting_with(initial),
        })
    }

    fn running<T: Send>(&self, work: impl FnOnce() -> T + Send) -> Result<T, String> {
        let thread = rayon::ThreadPoolBuilder::new().num_threads(1).build();
        thread.map_err(|e| e.to_string())?.install(|| {
            PROGRAM.set(Some(Program::start(
                &self.path,
                self.is_quiet.load(Relaxed),
            )?));
            let done = work();
            PROGRAM
                .take()
                .map(|it| it.process)
                .transpose()
                .map(|_| done)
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
        typed::linearizable(from, how, anything, Box::leak(Box::new(judge)))
    }
}

struct ByProgram {
    model: OwnModel,
    checker: LinearizableAs<Own>,
}

impl Checker<Anything> for ByProgram {
    fn name(&self) -> &str {
        self.checker.name()
    }

    fn decides(&self) -> String {
        self.checker.decides()
    }

    fn limits(&self) -> &'static str {
        self.checker.limits()
    }

    fn check(&self, history: &History<Anything>, budget: Budget) -> Verdict {
        let verdict = self.model.running(|| self.checker.check(history, budget));
        verdict.unwrap_or_else(|why| {
            Verdict::Unknown(Cause {
                code: FAILED.to_owned(),
                text: format!("{}: {why}", self.model.path.display()),
                remedy: "correct the model, and check the history again".to_owned(),
            })
        })
    }
}

impl Judge<Anything> for ByProgram {
    fn certify(&self, history: &History<Anything>, budget: Budget) -> Option<Certificate> {
        self.model
            .running(|| self.checker.certify(history, budget))
            .ok()?
    }

    fn verify(&self, history: &History<Anything>, found: &Certificate) -> Result<(), Refusal> {
        let verified = self.model.running(|| self.checker.verify(history, found));
        verified.unwrap_or(Err(Refusal::Impossible(history::Index(0))))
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
