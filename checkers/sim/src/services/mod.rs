//! Simulated services that store single objects, such as registers and queues, and the clients of these services. The services here
//! are honest, which means that they have no bug. Each deliberately broken service is an honest service with one rule changed.

pub(crate) mod bank;
pub(crate) mod consensus;
pub(crate) mod counter;
pub(crate) mod election;
pub(crate) mod guarded;
pub(crate) mod lock;
pub(crate) mod queue;
pub(crate) mod quorum;
pub(crate) mod register;
pub(crate) mod rows;
pub(crate) mod set;
pub(crate) mod snapshot;
pub(crate) mod unique_ids;
