//! Describes a finished run, as input to the reports for CI services. Either the run got a verdict, or an error ended the run
//! before it could be judged.

use crate::{
    Conclusion, Report, RunMeta,
    across::Ending,
    escape::{PROSE, inert},
};

/// A finished run.
#[derive(Debug, Clone, Copy)]
pub enum Told<'a> {
    /// The run was judged.
    Judged(&'a Report),
    /// The run broke before it could be judged.
    Broken(&'a Broken),
}

/// A run that broke before it could be judged. The cause is the cluster, our access to the cluster, or schism itself.
#[derive(Debug, Clone, PartialEq)]
pub struct Broken {
    /// The description of the run, as far as it was known. All text in it is inert, which means safe to display (see
    /// [`escape`](crate::escape)).
    pub meta: RunMeta,
    /// The class of the problem: `infrastructure`, `bug`.
    pub class: String,
    /// The reason, in words. The text is inert.
    pub why: String,
}

impl Broken {
    /// Creates the description of a broken run, and makes the text of `meta` and `why` inert.
    pub fn new(meta: RunMeta, class: &str, why: &str) -> Self {
        Self {
            meta: crate::report::clean(meta),
            class: class.to_owned(),
            why: inert(why, PROSE),
        }
    }
}

impl<'a> Told<'a> {
    /// Returns the description of the run.
    pub fn meta(self) -> &'a RunMeta {
        match self {
            Self::Judged(report) => &report.meta,
            Self::Broken(broken) => &broken.meta,
        }
    }

    /// Returns the kinds of fault to name beside the ending: see [`Report::kinds`].
    pub(crate) fn kinds(self) -> Vec<String> {
        match self {
            Self::Judged(report) => report.kinds(),
            Self::Broken(broken) => broken.meta.faults.clone(),
        }
    }

    /// Returns the name of the case, with those kinds.
    pub(crate) fn case(self) -> String {
        self.meta().case_with(&self.kinds())
    }

    /// Returns how the run ended: `pass`, `fail`, `unknown` or `error`.
    pub fn ending(self) -> Ending {
        match self {
            Self::Judged(report) => match report.conclusion {
                Conclusion::Pass => Ending::Pass,
                Conclusion::Fail => Ending::Fail,
                Conclusion::Unknown => Ending::Unknown,
            },
            Self::Broken(_) => Ending::Error,
        }
    }

    /// Returns the number of violations that were found.
    pub fn findings(self) -> usize {
        match self {
            Self::Judged(report) => report.findings.len(),
            Self::Broken(_) => 0,
        }
    }

    /// Returns the worst ending of several runs, so that a violation is never hidden. Returns `pass` if there are no
    /// runs.
    pub fn worst(runs: &[Self]) -> Ending {
        let of = |ending: &Ending| runs.iter().any(|run| run.ending() == *ending);
        Ending::ALL.into_iter().find(of).unwrap_or(Ending::Pass)
    }
}
