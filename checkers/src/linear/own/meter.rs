//! Passes the questions of searches on to a model, asks none twice, and stops a search that has used up its allowance.

use smallvec::SmallVec;

use super::Rules;
use crate::{Budget, linear::prepare::FastMap};

/// The steps of a [`Budget`] that a question to the model counts as.
pub(super) const QUESTION: u64 = 400;
/// The steps that a unit of a search's own work counts as.
pub(super) const WORK: u64 = 10;
/// The bytes that an answer takes in the cache.
const ANSWER: u64 = 64;

/// The reason why a search ended without a decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    /// It has used up its allowance.
    Budget,
    /// The model gave no answer.
    Model,
}

/// A model, and what was spent on it.
pub(super) struct Meter<'a> {
    pub(super) rules: &'a mut dyn Rules,
    answers: FastMap<(u32, u32), SmallVec<u32, 2>>,
    bytes: u64,
    /// The number of questions so far.
    pub(super) questions: u64,
    /// The number of steps so far, including those for questions.
    pub(super) steps: u64,
    /// The values of `questions` and `steps` at which searches stop.
    limits: (u64, u64),
}

impl<'a> Meter<'a> {
    pub(super) fn new(rules: &'a mut dyn Rules, budget: Budget) -> Self {
        Self {
            rules,
            answers: FastMap::default(),
            bytes: budget.bytes,
            questions: 0,
            steps: 0,
            limits: (0, 0),
        }
    }

    /// Allows this many further questions and steps.
    pub(super) fn allow(&mut self, questions: u64, steps: u64) {
        self.limits = (
            self.questions.saturating_add(questions),
            self.steps.saturating_add(steps),
        );
        if self.answers.len() as u64 * ANSWER > self.bytes / 4 {
            self.answers = FastMap::default();
        }
    }

    /// Counts the work of a search that holds this many bytes.
    pub(super) fn count(&mut self, work: u64, bytes: u64) -> Result<(), Stop> {
        self.steps += work * WORK;
        let bytes = bytes + self.answers.len() as u64 * ANSWER;
        match self.steps > self.limits.1 || bytes > self.bytes {
            true => Err(Stop::Budget),
            false => Ok(()),
        }
    }

    /// Returns the states that can follow a call of this class.
    pub(super) fn next(&mut self, state: u32, class: u32) -> Result<SmallVec<u32, 2>, Stop> {
        if let Some(states) = self.answers.get(&(state, class)) {
            return Ok(states.clone());
        }
        self.ask(state, [class].into_iter())?;
        self.answers
            .get(&(state, class))
            .cloned()
            .ok_or(Stop::Model)
    }

    /// Asks about several calls at once, so that the model need not wait between them.
    pub(super) fn ask(
        &mut self,
        state: u32,
        classes: impl Iterator<Item = u32>,
    ) -> Result<(), Stop> {
        let mut new: SmallVec<u32, 8> = SmallVec::new();
        for class in classes {
            if !self.answers.contains_key(&(state, class)) && !new.contains(&class) {
                new.push(class);
            }
        }
        if new.is_empty() {
            return Ok(());
        }
        if self.questions + new.len() as u64 > self.limits.0 {
            return Err(Stop::Budget);
        }
        self.questions += new.len() as u64;
        self.steps += new.len() as u64 * QUESTION;
        let answers = self.rules.next(state, &new).ok_or(Stop::Model)?;
        for (class, states) in new.into_iter().zip(answers) {
            self.answers
                .insert((state, class), states.into_iter().collect());
        }
        Ok(())
    }
}
