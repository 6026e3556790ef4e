//! The traits that every database client implements. This file also converts the result of a call into the outcome that schism
//! records.

use std::{fmt::Display, future::Future};

use history::{Key, Outcome, Reason};
use runner::Client;
use workloads::{Lacks, Workload};

use crate::Certainty;

/// A client's connection to one node of a database.
pub trait Session: Send + 'static {
    /// The error type of the database.
    type Error: Display + Send;
    /// Returns whether a call that ended with this error may have taken effect. Also returns a short name for this class of
    /// errors, such as `timeout` or `refused`. For read-only calls, only the name is used.
    fn classify(error: &Self::Error) -> (Certainty, &'static str);
    /// Returns the position that came with the most recent answer, such as a revision, an offset or a commit time. It places the
    /// answer in the database's own order of changes, and is recorded as evidence. By default, returns `None`.
    fn revision(&self) -> Option<i64> {
        None
    }
}

/// A wrapper for types that implement a client trait of this crate, such as [`Bank`](crate::Bank). The runner, which makes the
/// calls of a run, cannot use such a type without this wrapper.
#[derive(Debug)]
pub struct AsClient<T>(pub T);

/// A client that can make the calls of the workload `W`. To get one, implement the workload's client trait, such as
/// [`Bank`](crate::Bank), and wrap the type in [`AsClient`].
pub trait WorkloadClient<W: Workload>: Client<W::Op> {
    /// Whether the first call must wait until every node shows what [`prepare`](Self::prepare) has created.
    const AWAITS_REPLICAS: bool = false;

    /// Creates the objects that the calls need, such as tables or accounts. Returns the functions of the workload that the target
    /// does not support, if any. A run calls this method on a single node, before the workload starts. If the method fails, the run
    /// tries again on the next node.
    fn prepare(
        &mut self,
        _settings: &W::Settings,
    ) -> impl Future<Output = Result<Lacks, String>> + Send {
        async { Ok(Lacks::default()) }
    }

    /// Returns true if this client's node answers but does not yet show the objects that [`prepare`](Self::prepare) has created.
    fn lags(&mut self, _settings: &W::Settings) -> impl Future<Output = bool> + Send {
        async { false }
    }
}

/// Returns the outcome of a call that changes something.
pub(crate) fn changed<S: Session, R>(result: Result<R, S::Error>) -> Outcome<R> {
    match result {
        Ok(value) => Outcome::Ok(value),
        Err(error) => match S::classify(&error).0 {
            Certainty::DidNotHappen => Outcome::Fail(reason::<S>(&error)),
            Certainty::MayHaveHappened => Outcome::Info(reason::<S>(&error)),
        },
    }
}

/// Returns the outcome of a read-only call. A failed read observed nothing and changed nothing, so its failure is definite.
pub(crate) fn read<S: Session, R>(result: Result<R, S::Error>) -> Outcome<R> {
    result.map_or_else(|error| Outcome::Fail(reason::<S>(&error)), Outcome::Ok)
}

/// Returns the key of the object that a call is about. If there is only one object, its key is 0.
pub(crate) fn only(key: &Option<Key>) -> Key {
    key.clone().unwrap_or(Key::Int(0))
}

/// Returns the class and the text of an error.
pub(crate) fn reason<S: Session>(error: &S::Error) -> Reason {
    Reason::with_detail(S::classify(error).1, &error.to_string())
}

/// Returns the result of [`WorkloadClient::prepare`] for a target that has all functions of the workload.
pub(crate) fn prepared<E: Display>(result: Result<(), E>) -> Result<Lacks, String> {
    result.map(|()| Lacks::default()).map_err(|e| e.to_string())
}
