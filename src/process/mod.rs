//! This process: its signals, its executable, its panics, its memory, and the owner of its files.

pub(crate) mod bug_report;
pub(crate) mod current_exe;
pub(crate) mod idle;
pub(crate) mod owner;
pub(crate) mod signals;
