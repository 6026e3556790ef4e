//! The reports that several tests render.

pub(crate) mod fixture;
pub(crate) mod hostile;
pub(crate) mod transactions;
