//! Describes calls in words, for the text of findings: the process, the node, the call, its time and its outcome.

use std::time::Duration;

use history::{Codec, History, Index, Outcome, Span, Status, Table};

/// A helper that describes the calls of one history. Its methods take the position of a call in the history.
pub(crate) struct Words<'a, O: Codec>(pub(crate) &'a History<O>);

impl<O: Codec> Words<'_, O> {
    pub(crate) fn span(&self, at: usize) -> &Span<O> {
        &self.0.spans()[at]
    }

    /// Returns the node of a call, such as ` on n1`, if it is known.
    pub(crate) fn on(&self, at: usize) -> String {
        on(self.0, at)
    }

    /// Returns the process of a call, such as `process 9`.
    pub(crate) fn who(&self, at: usize) -> String {
        format!("process {}", self.span(at).process.0)
    }

    /// Returns a sentence about a call and its outcome.
    pub(crate) fn call(&self, at: usize) -> String {
        call(self.0, at)
    }

    /// Returns the process, the node and the end time of a call: `process 9 (n1, 0:31.611)`.
    pub(crate) fn place(&self, at: usize) -> String {
        place(self.0, at)
    }

    /// Returns the time between the end of one call and the start of another.
    pub(crate) fn later(&self, first: usize, second: usize) -> String {
        let first = self.span(first);
        let end = first.end.unwrap_or(first.start);
        duration(self.span(second).start.since(end))
    }
}

fn on(table: &dyn Table, at: usize) -> String {
    let node = table.row(at).receiver;
    node.map_or(String::new(), |id| {
        format!(" on {}", table.nodes().name(id))
    })
}

/// Does the same as [`Words::call`] for any table.
pub(crate) fn call(table: &dyn Table, at: usize) -> String {
    let span = table.row(at);
    let what = span.call.describe_call();
    let (process, on) = (span.process.0, on(table, at));
    match (span.outcome, span.end) {
        (Status::Ok, Some(end)) if span.node.is_some() => format!(
            "{} acknowledged {what} to process {process} at {end}.",
            table.receiver_name(&span)
        ),
        (Status::Ok, Some(end)) => {
            format!("The {what} of process {process} was acknowledged at {end}.")
        }
        (Status::Fail(why), Some(end)) => {
            format!(
                "Process {process} called {what}{on}, and was told at {end} that it failed ({why})."
            )
        }
        _ => format!(
            "Process {process} called {what}{on} at {} and never learned whether it happened.",
            span.start
        ),
    }
}

/// Does the same as [`Words::place`] for any table.
pub(crate) fn place(table: &dyn Table, at: usize) -> String {
    let span = table.row(at);
    let when = span.end.unwrap_or(span.start);
    match span.node {
        Some(_) => format!(
            "process {} ({}, {when})",
            span.process.0,
            table.receiver_name(&span)
        ),
        None => format!("process {} ({when})", span.process.0),
    }
}

/// Returns the position of a call's answer in the history, if the outcome was `ok`. Only an `ok` answer proves that the call
/// has taken effect. So only such an answer orders the call before the calls that begin later.
pub(crate) fn answered<O: history::Operation>(span: &Span<O>) -> Option<Index> {
    match span.outcome {
        Outcome::Ok(_) => span.completed,
        Outcome::Fail(_) | Outcome::Info(_) => None,
    }
}

/// Returns whether a text speaks of a key.
pub(crate) fn names_key(text: &str, key: &history::Key) -> bool {
    text.split(&format!("key {key}"))
        .skip(1)
        .any(|rest| !rest.starts_with(char::is_alphanumeric))
}

/// Returns the key, such as ` on key 17`, if there is one.
pub(crate) fn on_key(key: Option<&history::Key>) -> String {
    key.map_or(String::new(), |key| format!(" on key {key}"))
}

/// Returns a duration in words: `850 µs`, `407 ms`, `12.4 s`.
pub(crate) fn duration(d: Duration) -> String {
    match d.as_micros() {
        us if us < 1000 => format!("{us} µs"),
        us if us < 10_000 => format!("{:.1} ms", us as f64 / 1e3),
        us if us < 1_000_000 => format!("{} ms", us / 1000),
        us => format!("{:.1} s", us as f64 / 1e6),
    }
}

/// Returns the text with a capital first letter.
pub(crate) fn capital(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map_or(String::new(), |first| {
        first.to_uppercase().chain(chars).collect()
    })
}
