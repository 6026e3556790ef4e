//! Checkers for linearizability (Herlihy & Wing 1990): every call must seem to take effect at one moment between its invocation
//! and its answer.
//!
//! [`Linearizable`] judges registers. [`LinearizableAs`] judges any [`Object`]. An object is a [`Model`] plus the functions
//! needed to judge recorded histories. The built-in models and their names are in [`models`].
//!
//! Several algorithms do the work. Tests on random histories compare each of them with the brute-force checker in `brute`:
//! - `zones` is for registers, if no value is written twice. It takes O(n log n).
//! - [`distinct`] is for queues, stacks, priority queues and sets, if no value is inserted twice. It takes O(n log n).
//! - [`search()`] is for any [`Model`].
//! - [`own`] is for a model that the user wrote.
//!
//! Whenever a history passes, a [`certificate`] can prove that the history is linearizable.

mod accuse;
mod asked;
pub(crate) mod brute;
pub mod certificate;
pub mod distinct;
mod explain;
mod linearizable;
mod linearizable_as;
mod model;
pub mod models;
mod object;
pub mod own;
mod prepare;
mod problem;
mod reduce;
pub(crate) mod refusals;
mod search;
mod shortcut;
mod shrink;
mod story;
mod telling;
mod zones;

#[cfg(test)]
mod differential;
#[cfg(test)]
mod differential_models;

pub use certificate::{Certificate, Refusal};
pub use linearizable::Linearizable;
pub use linearizable_as::{Judge, LinearizableAs};
pub(crate) use model::CasRegister;
pub use model::{Effect, Forget, Model};
pub(crate) use object::Names;
pub use object::{Calls, Marks, Object, once};
pub(crate) use problem::NEVER;
pub use problem::{Answer, Problem};
pub use search::search;
