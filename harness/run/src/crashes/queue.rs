//! The order in which states are tried: one of each class in turn, as in Pathfinder (Gu et al., OOPSLA 2025). No state is left out, because
//! a bug may show in only one of its class.

use std::collections::HashMap;

use generator::Seed;

/// The rounds that a class sits out after one of its states has failed.
pub(super) const FAILED: u32 = 3;
/// The same if the servers did not serve on it, which costs much time.
pub(super) const LATE: u32 = 1_000_000;

/// The least number of rounds for a class that is sought.
const SOUGHT_ROUNDS: u32 = 32;

/// States that are probably alike.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Class {
    pub(super) name: String,
    /// Whether they are crashes during a recovery.
    pub(super) is_second: bool,
    /// Whether they are crashes during the first start.
    pub(super) is_early: bool,
    /// Whether the run looks for a cause that points to them. They then come first, and get [`SOUGHT_ROUNDS`] rounds.
    pub(super) is_sought: bool,
    /// Within a round, the lowest rank comes first.
    pub(super) rank: u8,
}

struct Line<T> {
    class: Class,
    waiting: Vec<T>,
    round: u32,
}

/// The states that have not been tried.
pub(super) struct Queue<T> {
    lines: Vec<Line<T>>,
    places: HashMap<Class, usize>,
    seed: Seed,
    drawn: u64,
}

impl<T> Queue<T> {
    pub(super) fn new(seed: Seed) -> Self {
        Self {
            lines: Vec::new(),
            places: HashMap::new(),
            seed,
            drawn: 0,
        }
    }

    pub(super) fn classes(&self) -> usize {
        self.lines.len()
    }

    pub(super) fn add(&mut self, class: Class, state: T) {
        let place = *self.places.entry(class.clone()).or_insert(self.lines.len());
        if place == self.lines.len() {
            let (waiting, round) = (Vec::new(), 0);
            self.lines.push(Line {
                class,
                waiting,
                round,
            });
        }
        self.lines[place].waiting.push(state);
    }

    /// Takes a state of the class whose turn it is, unless all classes have had these `rounds`. With `drains`, crashes during a recovery
    /// come first.
    pub(super) fn take(&mut self, rounds: Option<u32>, drains: bool) -> Option<(Class, T)> {
        let is_open = |line: &&mut Line<T>| {
            !line.waiting.is_empty()
                && rounds.is_none_or(|most| {
                    line.round < most.max(SOUGHT_ROUNDS * u32::from(line.class.is_sought))
                })
        };
        let open = self.lines.iter_mut().filter(is_open);
        let line = open.min_by_key(|line| {
            (
                drains && !line.class.is_second,
                !line.class.is_sought,
                line.round,
                line.class.rank,
            )
        })?;
        (self.drawn, line.round) = (self.drawn + 1, line.round + 1);
        let place = self.seed.nth(self.drawn).0 % line.waiting.len() as u64;
        Some((line.class.clone(), line.waiting.swap_remove(place as usize)))
    }

    /// Lets a class sit out some rounds. The states of a first start often fail together, so they all sit out a few.
    pub(super) fn put_off(&mut self, class: &Class, rounds: u32) {
        for line in &mut self.lines {
            let more = if line.class == *class {
                rounds
            } else {
                FAILED * u32::from(class.is_early && line.class.is_early)
            };
            line.round = line.round.saturating_add(more);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn class(name: char) -> Class {
        Class {
            is_early: false,
            is_sought: false,
            name: name.into(),
            is_second: name == 'c',
            rank: u8::from(name != 'b'),
        }
    }

    fn queue() -> Queue<char> {
        let mut queue = Queue::new(Seed(1));
        "aaaabbcc"
            .chars()
            .for_each(|name| queue.add(class(name), name));
        queue
    }

    fn order(queue: &mut Queue<char>, rounds: Option<u32>, drains: bool) -> String {
        std::iter::from_fn(|| Some(queue.take(rounds, drains)?.1)).collect()
    }

    #[test]
    fn classes_take_turns_and_no_state_is_left_out() {
        assert_eq!(order(&mut queue(), None, false), "bacbacaa");
        assert_eq!(order(&mut queue(), Some(1), false), "bac");
        assert_eq!(order(&mut queue(), None, true), "ccbabaaa");
    }

    #[test]
    fn a_class_that_is_put_off_comes_last() {
        let mut queue = queue();
        queue.put_off(&class('b'), LATE);
        assert_eq!(order(&mut queue, None, false), "acacaabb");
    }
}
