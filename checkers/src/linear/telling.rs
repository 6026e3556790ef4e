//! Describes a violation of linearizability in words, for any kind of object. This description is for violations that match no
//! named anomaly, so it simply lists the calls that prove the violation (the *witness*).

use history::{Codec, History, Index, Key, Outcome};

use super::{asked::One, object::Object};
use crate::words::{Words, on_key};

/// The maximum number of calls to describe. If a witness is longer, only its last calls are described.
const TOLD: usize = 12;

/// Returns the key of an object, and a phrase that names the key, such as ` on key 17`. If the object has no key or several keys,
/// returns `None` and an empty phrase.
pub(super) fn place<M: Object>(one: &One<'_, M>) -> (Option<Key>, String) {
    let key = match one.keys[..] {
        [only] => Some(only.clone()),
        _ => None,
    };
    let text = on_key(key.as_ref());
    (key, text)
}

/// Describes the calls of a witness, in one sentence per call.
pub(super) fn told<M: Object>(
    history: &History<M::Recorded>,
    one: &One<'_, M>,
    witness: &[usize],
) -> Vec<String> {
    let places = witness.iter().map(|at| one.places[*at] as usize);
    sentences(history, &Vec::from_iter(places))
}

/// Describes the calls at these positions of a history, in one sentence per call.
pub(super) fn sentences<O: Codec>(history: &History<O>, witness: &[usize]) -> Vec<String> {
    let words = Words(history);
    let line = |&place: &usize| {
        let span = words.span(place);
        let what = match &span.outcome {
            Outcome::Ok(ret) => O::describe(&span.call, ret),
            Outcome::Fail(_) | Outcome::Info(_) => O::describe_call(&span.call),
        };
        let until = match (&span.outcome, span.end) {
            (Outcome::Ok(_), Some(end)) => format!("to {end}"),
            _ => "with unknown outcome".to_owned(),
        };
        let (process, on) = (span.process.0, words.on(place));
        format!("Process {process}{on}: {what}, {} {until}.", span.start)
    };
    let hidden = witness.len().saturating_sub(TOLD);
    let mut sentences = Vec::new();
    if hidden > 0 {
        sentences.push(format!(
            "These are the last {TOLD} of {} operations.",
            witness.len()
        ));
    }
    sentences.extend(witness[hidden..].iter().map(line));
    sentences
}

/// Describes the calls of a witness, and says up to what time the object's calls still had a legal order. `until` is the index of
/// the first answer that no order explains. `ordered` is the number of calls that succeeded before that answer.
pub(super) fn explain<M: Object>(
    history: &History<M::Recorded>,
    one: &One<'_, M>,
    witness: &[usize],
    until: Index,
    ordered: usize,
) -> String {
    let mut sentences = told(history, one, witness);
    let last = one.spans.iter().find(|span| span.completed == Some(until));
    if let Some(last) = last {
        let end = last.end.unwrap_or_default();
        let what = M::Recorded::describe_call(&last.call);
        sentences.push(format!(
            "Each must take effect at one moment between its start and its end, but no choice of moments explains all \
             answers. The {ordered} operations{} that had ended before {end} have a valid order; no valid order remains \
             after the answer that process {} got to {what} at {end}.",
            place(one).1,
            last.process.0,
        ));
    }
    sentences.join(" ")
}
