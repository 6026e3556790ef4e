//! The basic generators, which produce calls without wrapping another generator. They take their calls from single values, lists,
//! iterators or functions. The module also has two generators that make no calls: [`sleep`] and [`log`].

use std::time::Duration;

use history::{Nanos, Operation};

use crate::{Context, Generator, Next};

/// The generator that [`calls`] returns.
#[derive(Debug, Clone)]
pub struct Calls<I>(Option<I>);

/// Returns a generator that makes these calls in order. `calls` can be any iterator, even an endless one, because the iterator
/// advances only when a call is needed.
pub fn calls<I: IntoIterator>(calls: I) -> Calls<I::IntoIter> {
    Calls(Some(calls.into_iter()))
}

/// Returns a generator that makes a single call.
pub fn once<C>(call: C) -> Calls<std::option::IntoIter<C>> {
    calls(Some(call))
}

impl<O: Operation, I: Iterator<Item = O::Call> + Send> Generator<O> for Calls<I> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        match self.0.as_mut().and_then(Iterator::next) {
            Some(call) => Next::Call(call, cx.workers),
            None => {
                self.0 = None;
                Next::Done
            }
        }
    }
}

/// The generator that [`repeat`] returns.
#[derive(Debug, Clone)]
pub struct Repeat<C>(C);

/// Returns a generator that repeats one call forever.
pub fn repeat<C: Clone>(call: C) -> Repeat<C> {
    Repeat(call)
}

impl<O: Operation<Call = C>, C: Clone + Send> Generator<O> for Repeat<C> {
    fn next(&mut self, cx: &Context) -> Next<C> {
        Next::Call(self.0.clone(), cx.workers)
    }
}

/// The generator that [`from_fn`] returns.
#[derive(Debug, Clone)]
pub struct FromFn<F>(Option<F>);

/// Returns a generator that gets each call from a function. It is done when the function first returns `None`.
pub fn from_fn<C, F: FnMut(&Context) -> Option<C>>(function: F) -> FromFn<F> {
    FromFn(Some(function))
}

impl<O: Operation, F: FnMut(&Context) -> Option<O::Call> + Send> Generator<O> for FromFn<F> {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        match self.0.as_mut().and_then(|function| function(cx)) {
            Some(call) => Next::Call(call, cx.workers),
            None => {
                self.0 = None;
                Next::Done
            }
        }
    }
}

/// The generator that [`sleep`] returns.
#[derive(Debug, Clone)]
pub struct Sleep {
    length: Duration,
    until: Option<Nanos>,
}

/// Returns a generator that makes no calls, and is done after `length`. The wait starts when the generator is first asked for a
/// call. No worker is occupied in the meantime.
pub fn sleep(length: Duration) -> Sleep {
    Sleep {
        length,
        until: None,
    }
}

impl<O: Operation> Generator<O> for Sleep {
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        let until = *self.until.get_or_insert(after(cx.now, self.length));
        match cx.now < until {
            true => Next::NotBefore(until),
            false => Next::Done,
        }
    }
}

/// The generator that [`log`] returns.
#[derive(Debug, Clone)]
pub struct Log(Option<String>);

/// Returns a generator that prints one line for the user.
pub fn log(line: impl Into<String>) -> Log {
    Log(Some(line.into()))
}

impl<O: Operation> Generator<O> for Log {
    fn next(&mut self, _: &Context) -> Next<O::Call> {
        self.0.take().map_or(Next::Done, Next::Log)
    }
}

/// Returns the time that is `length` after `time`.
pub(crate) fn after(time: Nanos, length: Duration) -> Nanos {
    Nanos(
        time.0
            .saturating_add(u64::try_from(length.as_nanos()).unwrap_or(u64::MAX)),
    )
}
