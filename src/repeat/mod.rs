//! Repeating a run: replay and shrinking.

pub(crate) mod delta_debugging;
pub(crate) mod recipe;
pub(crate) mod replay;
pub(crate) mod shrink;
