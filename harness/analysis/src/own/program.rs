//! Asks the program of a model which states are possible after a call. The program reads a line of JSON (on the left), and answers
//! with a line of JSON (on the right):
//!
//! ```text
//! {"begin":{}}                                                       {"states":[null],"observes":["read"],"needs":[]}
//! {"state":null,"call":{"f":"write","returned":3,"value":3}}         {"states":[3]}
//! {"state":3,"call":{"f":"read","returned":4,"value":null}}          {"states":[]}
//! ```
//! The question `begin` asks for the initial states. In the answer, `observes` lists the functions that never change the state, and
//! `needs` the further fields that each call must have.

use std::{
    collections::{BTreeSet, HashMap},
    rc::Rc,
};

use checkers::linear::own::Rules;
use history::{Outcome, Span, canonical, ops::Anything};
use reports::escape::inert;
use serde::Deserialize;
use serde_json::{json, value::RawValue};

use super::process::Process;

/// The number of bytes that all states of a program may take together.
const STATES: usize = 1 << 30;
/// The number of characters of a question, an answer or a state that a message quotes.
const QUOTED: usize = 300;

/// The length of a state up to which several questions about it are sent without waiting for the answers.
const SHORT: usize = 4096;

/// A field that a call has only if the model asks for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Need {
    Process,
    Start,
    End,
}

/// What a program says about itself in its answer to `begin`.
#[derive(Debug, Clone, Default)]
pub(super) struct Declared {
    pub(super) observes: BTreeSet<String>,
    needs: Vec<Need>,
}

impl Declared {
    pub(super) fn needs_times(&self) -> bool {
        self.needs.iter().any(|need| *need != Need::Process)
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `states`, a list")]
struct Said<'a> {
    #[serde(borrow)]
    states: Vec<&'a RawValue>,
    #[serde(default)]
    observes: BTreeSet<String>,
    #[serde(default)]
    needs: Vec<Need>,
}

/// Texts, numbered in order of appearance.
#[derive(Default)]
struct Texts {
    all: Vec<Rc<str>>,
    numbers: HashMap<Rc<str>, u32>,
    bytes: usize,
}

impl Texts {
    fn number(&mut self, text: String) -> u32 {
        *self.numbers.entry(text.into()).or_insert_with_key(|text| {
            self.bytes += text.len();
            self.all.push(Rc::clone(text));
            self.all.len() as u32 - 1
        })
    }
}

/// A running program, with the states that it has named.
pub(super) struct Program {
    process: Process,
    pub(super) declared: Declared,
    /// The reason why the program is asked nothing more.
    pub(super) failure: Option<String>,
    initial: Vec<u32>,
    states: Texts,
    calls: Texts,
    /// For each of `calls`: whether its function observes.
    observes: Vec<bool>,
}

impl Program {
    /// Asks a program for its initial states. `initial` is the value of `--initial`.
    pub(super) fn begin(process: Process, initial: Option<i64>) -> Result<Self, String> {
        let mut program = Self {
            process,
            declared: Declared::default(),
            failure: None,
            initial: Vec::new(),
            states: Texts::default(),
            calls: Texts::default(),
            observes: Vec::new(),
        };
        let begin = initial.map_or_else(|| json!({}), |value| json!({ "initial": value }));
        let begin = format!("{}\n", json!({ "begin": begin }));
        (program.initial, program.declared) = program.ask(&begin, &begin)?;
        match program.initial.is_empty() {
            true => Err("it returned no initial state".to_owned()),
            false => Ok(program),
        }
    }

    /// Sends the `unsent` lines, and reads the answer to the oldest question.
    fn ask(&mut self, unsent: &str, question: &str) -> Result<(Vec<u32>, Declared), String> {
        let quoted = || inert(question.trim_end(), QUOTED);
        let answer = self.process.ask(unsent);
        let answer = answer.map_err(|why| format!("{why} {}", quoted()))?;
        let invalid = |why: String| {
            let answer = inert(String::from_utf8_lossy(&answer).trim_end(), QUOTED);
            format!(
                "invalid answer to {}: {answer}: {}",
                quoted(),
                inert(&why, QUOTED)
            )
        };
        let said = serde_json::from_slice(answer.trim_ascii_end());
        let Said {
            states: named,
            observes,
            needs,
        } = said.map_err(|e| invalid(e.to_string()))?;
        let mut states = Vec::with_capacity(named.len());
        for state in named {
            states.push(self.states.number(canonical(state).map_err(invalid)?));
        }
        states.sort_unstable();
        states.dedup();
        if self.states.bytes > STATES {
            return Err(format!(
                "its states take more than {} GiB in all",
                STATES >> 30
            ));
        }
        Ok((states, Declared { observes, needs }))
    }

    fn step(&mut self, state: u32, classes: &[u32]) -> Result<Vec<Vec<u32>>, String> {
        let before = Rc::clone(&self.states.all[state as usize]);
        let mut answers = Vec::with_capacity(classes.len());
        let at_once = if before.len() <= SHORT { 16 } else { 1 };
        for classes in classes.chunks(at_once) {
            let mut lines = String::new();
            for class in classes {
                let call: &str = &self.calls.all[*class as usize];
                lines.extend([r#"{"state":"#, &before, r#","call":"#, call, "}\n"]);
            }
            let mut unsent = lines.as_str();
            for (class, question) in classes.iter().zip(lines.lines()) {
                let (states, _) = self.ask(std::mem::take(&mut unsent), question)?;
                let changed = states.iter().find(|next| **next != state);
                if let Some(next) = changed.filter(|_| self.observes[*class as usize]) {
                    return Err(format!(
                        "a function in `observes` must not change the state, but the answer to {} has the state {}",
                        inert(question, QUOTED),
                        self.describe(*next),
                    ));
                }
                answers.push(states);
            }
        }
        Ok(answers)
    }
}

impl Rules for Program {
    fn initial(&self) -> Vec<u32> {
        self.initial.clone()
    }

    fn observes(&self, f: &str) -> bool {
        self.declared.observes.contains(f)
    }

    fn class(&mut self, span: &Span<Anything>) -> u32 {
        let returned = match &span.outcome {
            Outcome::Ok(returned) => Some(returned.0.as_deref().unwrap_or("null")),
            Outcome::Fail(_) | Outcome::Info(_) => None,
        };
        let mut text = format!(r#"{{"f":{}"#, json!(span.call.f));
        for need in &self.declared.needs {
            text += &match (need, span.end.filter(|_| returned.is_some())) {
                (Need::Process, _) => format!(r#","process":{}"#, span.process.0),
                (Need::Start, _) => format!(r#","start":{}"#, span.start.0),
                (Need::End, Some(end)) => format!(r#","end":{}"#, end.0),
                // A call of unknown outcome may take effect at any later time.
                (Need::End, None) => r#","end":null"#.to_owned(),
            };
        }
        if let Some(returned) = returned {
            text.extend([r#","returned":"#, returned]);
        }
        text.extend([
            r#","value":"#,
            span.call.value.as_deref().unwrap_or("null"),
            "}",
        ]);
        let class = self.calls.number(text);
        if class as usize == self.observes.len() {
            self.observes.push(self.observes(span.call.f));
        }
        class
    }

    fn next(&mut self, state: u32, classes: &[u32]) -> Option<Vec<Vec<u32>>> {
        if self.failure.is_some() {
            return None;
        }
        self.step(state, classes)
            .map_err(|why| self.failure = Some(why))
            .ok()
    }

    fn describe(&self, state: u32) -> String {
        inert(&self.states.all[state as usize], QUOTED)
    }
}
