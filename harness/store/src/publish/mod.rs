//! The results of a recorded run: its verdict, its pages, the index, the baseline, and what CI is told.

pub mod baseline;
pub mod broken_run;
pub mod bug;
pub mod bugs;
pub mod ci;
mod fault_words;
pub mod hunts;
pub mod index;
pub mod overview;
pub mod pages;
pub mod rate;
pub mod rejudge;
