//! The results of a recorded run: its verdict, its pages, the index, the baseline, and what CI is told.

pub(crate) mod baseline;
pub(crate) mod broken_run;
pub(crate) mod ci;
pub(crate) mod index;
pub(crate) mod pages;
pub(crate) mod rejudge;
