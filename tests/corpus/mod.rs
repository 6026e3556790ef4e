//! Tests the verdicts on whole histories. Some histories were recorded by other projects, and the expected verdicts come from
//! these projects, too. The remaining histories are schism's own. For those, the tests check every finding, and not only the
//! verdict.

mod others;
mod ours;
