//! Describes the linearizability violations of a queue, a stack, a priority queue or a set. Each violation consists of a named
//! pattern and the calls that form the pattern.

use super::elements::Elements;

/// The kind of object that was judged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Object {
    /// A queue: first in, first out.
    Queue,
    /// A stack: last in, first out.
    Stack,
    /// A priority queue: the smallest value comes out first.
    PriorityQueue,
    /// A set: any element can be removed by its name.
    Set,
}

/// The kinds of violations. The kind determines the meaning and the order of `Violation::values`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Pattern {
    /// A value came out, or was seen, but was never put in.
    FromNowhere,
    /// A value came out more often than it was put in.
    Twice,
    /// A value came out, or was seen, before any call tried to put it in.
    TooEarly,
    /// A call returned "empty", but at every moment of the call at least one of these values was certainly inside.
    NotEmpty,
    /// The values came out in the wrong order:
    /// - Queue: the first value was enqueued before any call tried to enqueue the second. But the second was dequeued before any
    ///   call tried to dequeue the first.
    /// - Stack: the second value was put on top of the first. But the first came out while the second was certainly inside.
    /// - Priority queue: the first value came out. But at each moment at which this can have happened, one of the other values
    ///   was certainly inside. All the other values are smaller than the first.
    WrongOrder,
    /// Stack: from the first push of these values to their last pop, at least one of them was certainly inside at every moment. So
    /// one of them must have stayed at the bottom all that time: it was pushed first and popped last. But no value qualifies. Each
    /// was certainly pushed after another one, or certainly popped before another one.
    NoBottom,
    /// Set: the value was seen after it had been removed.
    TooLate,
    /// Set: a call reported the value as absent while it was certainly inside.
    SaidAbsent,
}

/// Some calls that cannot all have happened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The kind of object.
    pub(crate) object: Object,
    /// The kind of violation.
    pub pattern: Pattern,
    /// The values concerned.
    pub(crate) values: Vec<i64>,
    /// The calls that form the violation, as positions among the judged calls, in order of their starts. These calls are impossible
    /// even without the rest of the history. If `is_minimal` is true, every value is needed: if the calls about one value are
    /// removed, the remaining calls are possible.
    pub calls: Vec<usize>,
    /// The margin of the violation: how far the starts and ends of the calls would have to move to make the calls possible. The
    /// unit is one event of the history. The margin is `u32::MAX` if no change of times can make the calls possible. A violation
    /// with a wide margin is easier to believe.
    pub(crate) margin: u32,
}

/// The size limit for shrinking. Violations with more elements are not shrunk, because shrinking takes quadratic time.
const SHRINKABLE: usize = 256;

impl Violation {
    /// Removes elements that the violation does not need.
    pub(super) fn shrunk(self, all: &Elements, judge: fn(&Elements) -> Vec<Self>) -> Self {
        if self.values.len() <= 2 - usize::from(self.pattern == Pattern::NotEmpty)
            || self.values.len() > SHRINKABLE
        {
            return self;
        }
        let mut left = all.part(&self);
        let mut found = judge(&left).into_iter().next().unwrap_or(self);
        let mut at = 0;
        while at < left.items.len() {
            let item = left.items.remove(at);
            match judge(&left).into_iter().next() {
                Some(smaller) => found = smaller,
                None => {
                    left.items.insert(at, item);
                    at += 1;
                }
            }
        }
        found
    }

    /// Returns whether the violation needs all of its elements. Returns false for violations with more than 256 elements: they
    /// are not shrunk, so the answer is unknown.
    pub(crate) fn is_minimal(&self) -> bool {
        self.values.len() <= SHRINKABLE
    }

    /// Returns a short description of the anomaly, such as `dequeued in the wrong order`.
    pub(crate) fn title(&self) -> String {
        let Verbs { removed, .. } = self.object.verbs();
        match self.pattern {
            Pattern::FromNowhere => "value from nowhere".to_owned(),
            Pattern::Twice => format!("{removed} twice"),
            Pattern::TooEarly if self.object == Object::Set => {
                "seen before it was added".to_owned()
            }
            Pattern::TooEarly => format!("{removed} before it was added"),
            Pattern::NotEmpty => "reported empty while it was not".to_owned(),
            Pattern::WrongOrder | Pattern::NoBottom => format!("{removed} in the wrong order"),
            Pattern::TooLate => "seen after it was removed".to_owned(),
            Pattern::SaidAbsent => "reported absent while it was there".to_owned(),
        }
    }

    /// Describes the violation in sentences. The caller adds the processes and the times.
    pub(crate) fn explanation(&self) -> String {
        let Verbs {
            insert,
            inserted,
            remove,
            removed,
        } = self.object.verbs();
        let first = self.values[0];
        let last = self.values[self.values.len() - 1];
        let others = list(&self.values[1..]);
        match (self.pattern, self.object) {
            (Pattern::FromNowhere, _) => {
                format!("{first} was there, but no operation could have {inserted} it.")
            }
            (Pattern::Twice, _) => format!("{first} was {inserted} once and {removed} twice."),
            (Pattern::TooEarly, Object::Set) => {
                format!("{first} was seen before anyone tried to {insert} it.")
            }
            (Pattern::TooEarly, _) => {
                format!("{first} was {removed} before anyone tried to {insert} it.")
            }
            (Pattern::NotEmpty, _) if self.values.len() == 1 => format!(
                "A {remove} found nothing, although {first} was definitely present: it had been {inserted} earlier, and \
                 nobody tried to {remove} it until later."
            ),
            (Pattern::NotEmpty, _) => format!(
                "A {remove} found nothing, although at every moment of the operation one of {} was definitely present.",
                list(&self.values)
            ),
            (Pattern::WrongOrder, Object::Stack) => format!(
                "{last} was {inserted} on top of {first}, but {first} was {removed} while {last} was still there."
            ),
            (Pattern::WrongOrder, Object::PriorityQueue) if self.values.len() == 2 => format!(
                "{first} was {removed} while {last}, which is smaller, was definitely present."
            ),
            (Pattern::WrongOrder, Object::PriorityQueue) => format!(
                "{first} was {removed}, but at every moment when that could have happened, one of the smaller values \
                 {others} was definitely present."
            ),
            (Pattern::WrongOrder, _) => format!(
                "{first} was {inserted} before {last}, and {last} was {removed} before anyone was given {first}."
            ),
            (Pattern::NoBottom, _) => format!(
                "At every moment one of {} was definitely present, so one of them must have been below all the others. \
                 But that is impossible: each was {inserted} after another one, or {removed} before another one.",
                list(&self.values)
            ),
            (Pattern::TooLate, _) => {
                format!("{first} had been {removed}, but a later operation still saw it.")
            }
            (Pattern::SaidAbsent, _) => {
                format!("{first} was reported absent although it was definitely present.")
            }
        }
    }
}

struct Verbs {
    insert: &'static str,
    inserted: &'static str,
    remove: &'static str,
    removed: &'static str,
}

impl Object {
    fn verbs(self) -> Verbs {
        let (insert, inserted, remove, removed) = match self {
            Self::Queue => ("enqueue", "enqueued", "dequeue", "dequeued"),
            Self::Stack => ("push", "pushed", "pop", "popped"),
            Self::PriorityQueue => ("insert", "inserted", "delete-min", "taken out"),
            Self::Set => ("add", "added", "remove", "removed"),
        };
        Verbs {
            insert,
            inserted,
            remove,
            removed,
        }
    }
}

/// Returns a list such as `1, 2 and 3`, with only the first few values if there are many.
fn list(values: &[i64]) -> String {
    const FEW: usize = 8;
    let words: Vec<String> = values.iter().take(FEW).map(i64::to_string).collect();
    match (words.split_last(), values.len() > FEW) {
        (_, true) => format!("{} and {} others", words.join(", "), values.len() - FEW),
        (Some((last, [])), _) => last.clone(),
        (Some((last, rest)), _) => format!("{} and {last}", rest.join(", ")),
        (None, _) => String::new(),
    }
}
