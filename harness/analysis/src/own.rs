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
    collections::{BTreeSet, HashMap},
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};

use checkers::linear::{Calls, Effect, Model, Object, once};
use exit::{Exit, Failure};
use history::{
    Span,
    ops::{Anything, AnythingCall, AnythingReturn},
};
use parking_lot::{Mutex, MutexGuard};
use reports::escape::inert;
use serde::Deserialize;
use serde_json::{Value, json};
use workloads::reading::anything;

use self::process::Process;
use super::{DynWorkload, models};

/// The number of bytes that all states of a program may take together.
const STATES: usize = 1 << 30;
/// The number of characters of a question or an answer that a message quotes.
const QUOTED: usize = 300;

/// The program of the model. One `schism check` uses at most one model program.
static PROGRAM: OnceLock<Mutex<Program>> = OnceLock::new();

struct Program {
    path: PathBuf,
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
    fn start(path: &Path) -> Result<Self, String> {
        Ok(Self {
            path: path.to_owned(),
            process: Ok(Process::start(path)?),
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

fn program() -> MutexGuard<'static, Program> {
    let program = PROGRAM.get().expect("`subject` has started the program");
    program.lock()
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
        let mut program = program();
        let mut next = BTreeSet::new();
        for state in &self.0 {
            let question = |state: &str| format!(r#"{{"state":{state},"call":{text}}}"#);
            next.extend(program.states(*state, &text, question));
        }
        (!next.is_empty()).then(|| Self(next.into_iter().collect()))
    }

    fn effect(call: &AnythingCall) -> Effect {
        match program().observes.contains(call.f) {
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
        let mut program = program();
        // There is no state before the first question. Use null, with the index 0, as a placeholder.
        program.number(&Value::Null);
        let begin = begin.to_string();
        let states = program.states(0, &begin, |_| begin.clone());
        if states.is_empty() {
            program.process = Err("it returned no initial state".to_owned());
        }
        Self(states)
    }

    fn asked(span: &Span<Anything>, _: usize) -> Calls<Anything> {
        once(span)
    }
}

/// Returns true if the argument of `--model` refers to a program, and not to a built-in model.
pub(crate) fn is_meant_by(name: &str) -> bool {
    name.contains(['/', '.']) || Path::new(name).is_file()
}

/// Starts the program of a model.
pub(crate) fn subject(name: &str) -> Result<&'static DynWorkload, Failure> {
    let failed = |why: String| Failure::usage(format!("--model {name}: {why}"));
    let program = Program::start(Path::new(name)).map_err(failed)?;
    if PROGRAM.set(Mutex::new(program)).is_err() {
        return Err(failed("only one model can be used at a time".to_owned()));
    }
    Own::initially(None);
    let subject = DynWorkload {
        name: name.to_owned().leak(),
        ..models::model("", |from, how| models::open::<Own>(from, how, anything))
    };
    sound()?;
    Ok(Box::leak(Box::new(subject)))
}

/// Returns whether a program serves as the model. It can take part in only one check at a time.
pub fn is_running() -> bool {
    PROGRAM.get().is_some()
}

/// Does a check whose calls the model's program may not understand. If the program fails, it is started again without a word, and
/// the result is `None`.
pub(crate) fn on_trial<T>(check: impl FnOnce() -> Option<T>) -> Option<T> {
    if !is_running() {
        return check();
    }
    let be_quiet = |is_quiet| {
        program()
            .process
            .as_mut()
            .map(|it| it.is_quiet = is_quiet)
            .is_ok()
    };
    be_quiet(true);
    let result = check();
    if be_quiet(false) {
        return result;
    }
    let path = program().path.clone();
    if let Ok(again) = Program::start(&path) {
        *program() = again;
        Own::initially(None);
    }
    None
}

/// Returns an error if the model's program gave an invalid answer. The verdict of the check must then be discarded.
pub(crate) fn sound() -> Result<(), Failure> {
    if !is_running() {
        return Ok(());
    }
    let program = program();
    match &program.process {
        Ok(_) => Ok(()),
        Err(why) => Err(Failure {
            exit: Exit::Infrastructure,
            message: format!("{}: {why}", program.path.display()),
        }),
    }
}
