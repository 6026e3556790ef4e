//! The checker `cap`: says what a system gave up on each side of a network partition, consistency or availability.
//!
//! The CAP theorem (Gilbert & Lynch, "Brewer's conjecture and the feasibility of consistent, available, partition-tolerant web
//! services", 2002, section 3) says: while messages are lost, no register can both answer every call and stay linearizable.
//! The choice often differs between reads and writes, and between the majority and the minority. So the result is a table, and
//! not a label such as CP or AP (Kleppmann, "A critique of the CAP theorem", 2015, section 2). The latency without faults stands
//! beside it (Abadi, "Consistency tradeoffs in modern distributed database system design", 2012).
//!
//! ```text
//!              injected                        healed
//! fault           [=============================]
//! majority  ok ok  x  x  x ok ok ok ok ok ok ok ok ok ok ok
//!                 |failover|
//! minority  ok ok  x  x  x  x  x  x  x  x  x  x  x  x  x ok
//!                 |----------- outage ----------|recovery|
//! ```
//!
//! 1. A [`Meter`] measures the [`Service`] during every fault, in one pass. Every figure on availability comes from there.
//! 2. [`Cap::card`] groups the partitions by their shapes, and adds the verdicts of the checkers of consistency.
//! 3. [`Progress`] judges the outages, if the user has demanded progress.
//!
//! The verdict of `cap` is never `fail`, since giving up a property is no violation. The measurement takes O(n log n) time for n calls.

mod access;
mod blame;
mod card;
mod meter;
mod progress;
mod service;
mod standing;
#[cfg(test)]
mod tests;

pub use card::{Cap, Card, Choice, Consistency, Form, Shape, ShapeRow, SideRow, Spread, Tradeoff};
pub use meter::Meter;
pub use progress::{NO_PROGRESS, Progress};
pub use service::{
    Access, Availability, Count, Impact, Latency, NodeService, Outage, Recovery, Role, Service,
    Side, Use,
};
pub use standing::standings;
