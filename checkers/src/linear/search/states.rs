//! Gives each state of a model a number, and caches the transitions between states for the linearizability search. Equal calls
//! form a class. With the cache, the model computes a transition only once for each pair of state and class.

use hashbrown::HashMap;

use super::{
    super::{model::Model, prepare::FastMap, problem::Problem},
    NONE,
};

/// The cache entry for a transition that has not been computed yet.
const UNASKED: u32 = u32::MAX - 1;
/// The largest number of classes for which transitions are cached.
const REMEMBERED_CLASSES: usize = 512;

/// The known states and the transitions between them.
pub(super) struct States<'a, M: Model> {
    problem: &'a Problem<M>,
    pub(super) states: Vec<M>,
    numbers: FastMap<M, u32>,
    /// The cached transitions, as a table with a row for each state and a column for each class. An entry is the number of the next
    /// state. The table is empty if there are too many classes.
    next: Vec<u32>,
    remembers: bool,
}

impl<'a, M: Model> States<'a, M> {
    pub(super) fn new(problem: &'a Problem<M>) -> Self {
        let mut states = Self {
            problem,
            states: Vec::new(),
            numbers: HashMap::default(),
            next: Vec::new(),
            remembers: problem.classes.len() <= REMEMBERED_CLASSES,
        };
        states.number(problem.foreseen());
        states
    }

    /// Empties the table, and returns its states.
    pub(super) fn take(&mut self) -> Vec<M> {
        self.numbers.clear();
        self.next.clear();
        std::mem::take(&mut self.states)
    }

    pub(super) fn number(&mut self, state: M) -> u32 {
        if let Some(number) = self.numbers.get(&state) {
            return *number;
        }
        let number = self.states.len() as u32;
        self.states.push(state.clone());
        self.numbers.insert(state, number);
        if self.remembers {
            let rows = self.states.len() * self.problem.classes.len();
            self.next.resize(rows, UNASKED);
        }
        number
    }

    /// Returns the state after a call of this class, or [`NONE`] if the call is impossible.
    pub(super) fn next(&mut self, state: u32, class: u32) -> u32 {
        let at = state as usize * self.problem.classes.len() + class as usize;
        if self.remembers && self.next[at] != UNASKED {
            return self.next[at];
        }
        let next = self.problem.classes[class as usize].step(&self.states[state as usize]);
        let next = next.map_or(NONE, |state| self.number(state));
        if self.remembers {
            self.next[at] = next;
        }
        next
    }
}
