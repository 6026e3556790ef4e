//! Turns a history and its verdicts into reports for people and machines. This crate is pure: it uses no clock and no
//! files, and the same input gives the same bytes.
//!
//! The crate has two halves. [`Report::new`] turns typed operations into plain data: words, numbers, rows, and the
//! sentences that can only be computed from the history. The renderers turn this data into bytes and decide nothing:
//! [`html::page`], [`served`], [`text::summary`] and [`text::card`], [`junit::document`], [`summary::page`],
//! [`bug::page`], [`VerdictFile`].
//!
//! All text from a system under test may be hostile. It is sanitized when it enters the report ([`escape`]), and escaped again
//! for each output format, such as HTML. So a mistake in only one of these two steps does no harm.

mod abridge;
pub mod account;
pub mod across;
mod assertions;
mod availability;
mod brief;
pub mod broken;
pub mod bug;
mod cap;
mod charts;
mod circle;
mod clocks;
pub mod command;
mod doubt;
pub mod escape;
mod exercised;
mod fault;
mod finding;
mod gist;
pub mod github;
mod glossary;
pub mod html;
pub mod hunt;
pub mod junit;
mod lanes;
mod logs;
mod matrix;
mod measures;
mod messages;
mod meta;
mod models;
pub mod number;
mod op;
mod overview;
mod packed;
mod picture;
pub mod promises;
mod property;
mod report;
mod ribbon;
mod series;
pub mod served;
pub mod states;
mod stats;
mod story;
pub mod summary;
mod terminal;
pub mod text;
mod timeline;
pub mod together;
mod told;
mod verdict_file;

pub use doubt::Doubt;
pub use fault::{FaultCounts, FaultView};
pub use finding::{During, FindingView, OpRow, Reach};
pub use gist::Gist;
pub use logs::{LogKind, LogLine, LogRow, LogsView, NodeClock, NodeLines, NodeLog};
pub use matrix::{Cell, Column, Matrix, Row};
pub use measures::{Measures, StableLatency, Traffic};
pub use messages::{MAX_MESSAGES, Passage};
pub use meta::{Phases, RunMeta, StoryKind, Window, WorkloadMeta};
pub use op::{Naming, NoSuchOp, OpView};
pub use overview::Overview;
pub use packed::Packed;
pub use report::{CheckView, Conclusion, Report, Summary};
pub use series::{Bucket, Point, Series};
pub use stats::{CallStats, Counts, ErrorClass, Example, NodeUse, OutcomeKind, Stats};
pub use told::{Broken, Told};
pub use verdict_file::{CheckEntry, ErrorFile, FindingEntry, VERDICT_SCHEMA, VerdictFile};
