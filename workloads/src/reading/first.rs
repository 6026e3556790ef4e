//! Infers the initial value of registers from the first calls of a history. Histories of other tools do not state it.

use hashbrown::HashMap;
use history::{History, Index, Key, Operation, Outcome, Span};

/// The largest number of different values that are remembered for one register. Two are enough to show a disagreement.
const REMEMBERED: usize = 8;

/// What a call does with a register.
#[derive(Clone, Copy)]
pub(super) enum Access {
    /// The call succeeded, and found this value.
    Saw(Option<i64>),
    /// The call tried to write this value.
    Wrote(i64),
}

/// The calls on one register that began before its first write was acknowledged.
#[derive(Default)]
struct Early {
    /// The position at which the first write was acknowledged.
    closed: Option<Index>,
    sights: Vec<Sight>,
    writes: Vec<Write>,
}

/// A value that early calls found.
struct Sight {
    value: Option<i64>,
    /// The positions at which the call that ended first began and ended.
    call: (Index, Index),
    /// The number of calls that found the value.
    calls: usize,
}

struct Write {
    value: i64,
    began: Index,
    failed: bool,
}

/// Returns the value that all registers held at first, if the history shows one.
///
/// The evidence is a value that a call found before anybody had tried to write it, and that can have been there before the first
/// successful write. If a write was in progress, a single such call may as well show a bug. So it counts only if the value is 0.
pub(super) fn initial<'a, O: Operation>(
    history: &'a History<O>,
    accesses: impl Fn(&'a Span<O>, &mut dyn FnMut(&'a Key, Access)),
) -> Option<i64> {
    let mut all: HashMap<&Key, Early> = HashMap::default();
    for span in history.spans() {
        accesses(span, &mut |key, access| {
            all.entry(key).or_default().add(span, access);
        });
    }
    let (mut undisturbed, mut overlapped, mut calls) = (Vec::new(), Vec::new(), 0);
    for early in all.values() {
        for sight in &early.sights {
            let (began, ended) = sight.call;
            let others = early.writes.iter();
            let mut others = others.filter(|write| write.began < ended && write.began != began);
            if others.clone().any(|write| Some(write.value) == sight.value) {
                continue;
            }
            if others.all(|write| write.failed) {
                undisturbed.push(sight.value);
            } else {
                overlapped.push(sight.value);
                calls += sight.calls;
            }
        }
    }
    let agreed = |values: &[Option<i64>]| {
        let first = *values.first()?;
        first.filter(|_| values.iter().all(|value| *value == first))
    };
    match undisturbed.is_empty() {
        true => agreed(&overlapped).filter(|value| *value == 0 || calls > 1),
        false => agreed(&undisturbed),
    }
}

impl Early {
    fn add<O: Operation>(&mut self, span: &Span<O>, access: Access) {
        let early = self.closed.is_none_or(|closed| span.invoked < closed);
        let ended = span
            .completed
            .filter(|_| matches!(span.outcome, Outcome::Ok(_)));
        match (access, ended) {
            (Access::Saw(value), Some(ended)) if early => {
                let call = (span.invoked, ended);
                if let Some(sight) = self.sights.iter_mut().find(|sight| sight.value == value) {
                    sight.calls += 1;
                    if ended < sight.call.1 {
                        sight.call = call;
                    }
                } else if self.sights.len() < REMEMBERED {
                    let calls = 1;
                    self.sights.push(Sight { value, call, calls });
                }
            }
            (Access::Wrote(value), _)
                if early || self.sights.iter().any(|sight| span.invoked < sight.call.1) =>
            {
                self.closed = self.closed.into_iter().chain(ended).min();
                self.writes.push(Write {
                    value,
                    began: span.invoked,
                    failed: matches!(span.outcome, Outcome::Fail(_)),
                });
            }
            _ => {}
        }
    }
}
