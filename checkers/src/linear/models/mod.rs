//! The models for linearizability checks. A model is the sequential specification of an object, such as a register or a queue.
//! Each file has one family of models. This module lists the names that `schism check --model NAME` accepts.
//!
//! The checkers of different models have different types, so [`by_name`] cannot simply return a checker. Instead, the caller
//! passes a visitor, and the visitor gets the checker of the right type:
//!
//! ```
//! use history::{Codec, dsl};
//! use schism_checkers::{Budget, Verdict, linear::{Judge, models}};
//!
//! struct Drawn(&'static str);
//! impl models::Visitor for Drawn {
//!     type Output = Verdict;
//!     fn visit<O: Codec>(self, checker: &dyn Judge<O>) -> Verdict {
//!         checker.check(&dsl::parse::<O>(self.0).expect("a valid drawing"), Budget::default())
//!     }
//! }
//!
//! let drawing = "p0: |-acquire 1-|
//!                p1:               |-acquire 1-|";
//! let verdict = models::by_name("mutex", None, Drawn(drawing)).expect("a known model");
//! assert_eq!(verdict.word(), "fail");
//! ```

mod cells;
mod counter;
mod kv;
mod lock;
mod log;
mod queue;
mod register;
mod semaphore;
mod set;
mod shared;
mod stack;

use history::Codec;

pub use self::{
    cells::Cells,
    counter::Count,
    kv::Text,
    lock::{FencedMutex, Mutex, Owned, OwnedCall, OwnerMutex, ReentrantMutex},
    log::Offsets,
    queue::{Bag, Fifo, LeastFirst},
    register::VersionedRegister,
    semaphore::Permits,
    set::{Elements, Membership},
    stack::LastInFirstOut,
};
use super::{Judge, Linearizable, LinearizableAs};

/// The names of the models, each with a description.
pub const NAMES: [(&str, &str); 19] = [
    ("register", "read and write of integers, per key"),
    (
        "cas-register",
        "read, write and compare-and-set of integers, per key",
    ),
    (
        "versioned-register",
        "a register with versions, as in Jepsen's etcd tests",
    ),
    (
        "multi-register",
        "transactions that read and write registers",
    ),
    (
        "append-list",
        "transactions that append to lists and read them",
    ),
    ("kv-append", "get, put and append of strings, per key"),
    ("mutex", "acquire and release, by anyone"),
    ("owner-mutex", "acquire, and release by the owner only"),
    (
        "reentrant-mutex",
        "an owner mutex that its owner may acquire again",
    ),
    (
        "fenced-mutex",
        "an owner mutex with increasing fencing tokens",
    ),
    (
        "semaphore",
        "acquire and release of permits; --initial sets their number",
    ),
    ("counter", "add and read"),
    (
        "fifo-queue",
        "enqueue, dequeue and drain, first in, first out",
    ),
    (
        "unordered-queue",
        "enqueue, dequeue and drain, in any order",
    ),
    (
        "priority-queue",
        "enqueue and dequeue of integers, smallest first",
    ),
    ("stack", "push and pop"),
    ("set", "add, and read of all elements"),
    ("members", "add, remove and contains of one element"),
    ("log", "send and poll of messages with offsets"),
];

/// An operation that runs on the checker of a model.
pub trait Visitor {
    /// The result of the operation.
    type Output;
    /// Performs the operation with this checker.
    fn visit<O: Codec>(self, checker: &dyn Judge<O>) -> Self::Output;
}

/// Calls `visitor` with the checker of the model `name`. `initial` is the initial state of each object: the value of a register,
/// or the number of permits of a semaphore. Returns `None` if no model has this name.
pub fn by_name<V: Visitor>(name: &str, initial: Option<i64>, visitor: V) -> Option<V::Output> {
    macro_rules! show {
        ($model:ty) => {
            visitor.visit(&LinearizableAs::<$model>::starting_with(initial))
        };
    }
    Some(match name {
        "register" | "cas-register" => visitor.visit(&Linearizable::starting_with(initial)),
        "versioned-register" => show!(VersionedRegister),
        "multi-register" | "append-list" => show!(Cells),
        "kv-append" => show!(Text),
        "mutex" => show!(Mutex),
        "owner-mutex" => show!(OwnerMutex),
        "reentrant-mutex" => show!(ReentrantMutex),
        "fenced-mutex" => show!(FencedMutex),
        "semaphore" => show!(Permits),
        "counter" => show!(Count),
        "fifo-queue" => show!(Fifo),
        "unordered-queue" => show!(Bag),
        "priority-queue" => show!(LeastFirst),
        "stack" => show!(LastInFirstOut),
        "set" => show!(Elements),
        "members" => show!(Membership),
        "log" => show!(Offsets),
        _ => return None,
    })
}
