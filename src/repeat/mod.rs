//! Repeating a run: replay, the rate of a finding, and shrinking.

pub(crate) mod delta_debugging;
pub(crate) mod rate;
pub(crate) mod recipe;
pub(crate) mod replay;
pub(crate) mod shrink;
