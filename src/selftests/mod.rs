//! Tests of this crate as a whole, and helpers for tests.

pub(crate) mod generated;
mod layers;
