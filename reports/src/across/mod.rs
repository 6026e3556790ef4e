//! Summarizes many runs: how they ended, which findings (reported violations) recur, and how reliable the test setup was.
//!
//! A run directory is read into an [`Entry`], one line of `runs/index.jsonl`. Everything else is computed from entries. Each run
//! belongs to a *case*: a workload on a target, such as `register-etcd`.
//!
//! The [`Grid`] shows how the runs of each case ended. The [`Board`] shows how many runs had each finding, out of the runs
//! that could have had it. The [`Health`] shows the problems of schism and of its test cluster. These problems are kept
//! apart from the findings, so that a broken network of the test cluster does not look like a broken database. The [`Overview`]
//! adds the hunts and the baseline, and has each [`Bug`] once. [`index_page`] shows its last [`Night`], and then all the rest.
//!
//! A finding has the same name in every run: its [`Fingerprint`]. The fingerprint depends on the case, the kind of
//! violation and the kinds of fault in force. It does not depend on values, times or nodes.

mod activity;
mod baseline;
mod board;
pub(crate) mod bugs;
mod campaigns;
mod compare;
mod entry;
mod fingerprint;
mod grid;
mod health;
mod night;
mod numbers;
mod outcome;
mod overview;
mod page;
mod proportion;
mod track_record;

pub use baseline::{Accepted, BASELINE_VERSION, Baseline, Standing};
pub use board::{Board, Row, Shortest, Trend, VersionHint};
pub use bugs::{Bug, Gone, Recipe};
pub use campaigns::{Campaign, CampaignRow, Campaigns, MAX_CAMPAIGNS, Planned};
pub use compare::{Change, Comparison, changes};
pub use entry::{Brief, Ending, Entry, INDEX_SCHEMA, Index, RunFiles, Seen};
pub use fingerprint::Fingerprint;
pub use grid::{Cell, Grid, GridRow};
pub use health::Health;
pub use night::{Night, Status};
pub(crate) use numbers::Gauge;
pub use numbers::{Numbers, Second};
pub use outcome::Outcome;
pub use overview::{Files, Hunted, Overview, Unfinished};
pub use page::{BESIDE, POLICY, index_page};
pub use proportion::{Interval, fisher, wilson};
pub use track_record::track_record;
