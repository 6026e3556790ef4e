//! Judges each workload of a recorded run by its own history, and joins the results. The first workload has its files in the run's folder,
//! and each further one has a folder of its own.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use checkers::Check;
use reports::{
    NodeLog,
    account::{self, Account},
    together::{AND, join, set_apart, split},
};
use serde::{Deserialize, Serialize};
use subject::{Judged, exit::Failure, health, judge::Circumstances};

use super::receivers;

/// The file that lists the further workloads, if there are any.
pub(crate) const FILE: &str = "workloads.json";

/// An entry of that file.
#[derive(Serialize, Deserialize)]
pub(crate) struct Further {
    pub(crate) workload: String,
    pub(crate) expectation: String,
}

/// Returns the folder of a further workload, within that of its run.
pub(crate) fn folder(workload: &str) -> String {
    format!("workloads/{workload}")
}

fn further(run: &Path) -> Result<Vec<Further>, Failure> {
    let path = run.join(FILE);
    let unread = |e: &dyn std::fmt::Display| Failure::usage(format!("{}: {e}", path.display()));
    let all: Vec<Further> = match std::fs::read(&path) {
        Ok(bytes) => serde_json::from_slice(&bytes).map_err(|e| unread(&e))?,
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => Vec::new(),
        Err(e) => return Err(unread(&e)),
    };
    // The names become paths.
    all.iter()
        .try_for_each(|it| subject::named(&it.workload).map(drop))?;
    Ok(all)
}

/// Returns the folder with the history of a workload. `first` is the run's first workload.
pub(crate) fn place(run: &Path, first: &str, workload: &str) -> Result<PathBuf, Failure> {
    let further = Vec::from_iter(further(run)?.into_iter().map(|it| it.workload));
    match workload {
        _ if workload == first => Ok(run.to_owned()),
        _ if further.iter().any(|it| it == workload) => Ok(run.join(folder(workload))),
        _ => Err(Failure::usage(format!(
            "this run has no workload {workload}; it has {}",
            [vec![first.to_owned()], further].concat().join(", ")
        ))),
    }
}

/// The workloads of a run, judged.
pub(crate) struct Parts {
    /// The first one whose calls show a violation comes first. The findings are numbered through.
    pub(crate) each: Vec<Judged>,
    /// Each workload with its level, in the user's order.
    levels: Vec<(String, String)>,
    /// The account, if these checks have closed it.
    pub(crate) account: Option<Account>,
    logs: Vec<NodeLog>,
}

impl Parts {
    pub(crate) fn judge(run: &Path, mut circumstances: Circumstances) -> Result<Self, Failure> {
        let (further, meta) = (further(run)?, &circumstances.meta);
        let first = (meta.workload.clone(), meta.expectation.clone());
        let others = further.into_iter().map(|it| (it.workload, it.expectation));
        let mut parts = Self {
            each: Vec::new(),
            levels: Vec::from_iter([first].into_iter().chain(others)),
            account: None,
            logs: Vec::new(),
        };
        if parts.levels.len() == 1 {
            parts.add(run, run, circumstances)?;
            return Ok(parts);
        }
        let names = Vec::from_iter(parts.levels.iter().map(|it| it.0.as_str())).join(AND);
        let of_nodes = health::judge(&circumstances)
            .checks
            .into_iter()
            .map(|it| it.name);
        let mut shared = Vec::from_iter(of_nodes.chain([account::CHECK.to_owned()]));
        let stored = circumstances.judged.take();
        let unnamed = stored
            .iter()
            .flatten()
            .filter(|it| split(&names, &it.name).is_none());
        shared.extend(unnamed.map(|it| it.name.clone()));
        for (at, (workload, expectation)) in parts.levels.clone().into_iter().enumerate() {
            let (mut own, mut place) = (circumstances.clone(), run.to_owned());
            own.judged = stored.as_ref().map(|all| checks_of(all, &names, &workload));
            own.health.closed = Arc::default();
            if at > 0 {
                place.push(folder(&workload));
                (own.meta.workload, own.meta.expectation) = (workload, expectation);
                (own.meta.keys, own.sifted) = Default::default();
            }
            parts.add(run, &place, own)?;
        }
        let has_own_findings = |it: &Judged| {
            let mut checks = it.report.checks.iter();
            checks.any(|it| !it.findings.is_empty() && !shared.contains(&it.name))
        };
        let guilty = parts.each.iter().position(has_own_findings);
        parts.each[..=guilty.unwrap_or(0)].rotate_right(1);
        let mut earlier = None;
        for Judged { report, .. } in &mut parts.each {
            set_apart(report, &shared, earlier);
            *earlier.get_or_insert(0) += report.findings.len();
        }
        parts.logs = circumstances.logs;
        Ok(parts)
    }

    fn add(
        &mut self,
        run: &Path,
        place: &Path,
        circumstances: Circumstances,
    ) -> Result<(), Failure> {
        let closed = Arc::clone(&circumstances.health.closed);
        let mut judged = subject::run_of(run, place, circumstances)?;
        judged.report = receivers::told(place, judged.report);
        self.each.push(judged);
        if let Some(own) = closed.get() {
            self.account.get_or_insert_default().add(own);
        }
        Ok(())
    }

    /// Returns the report of the whole run, with the history that it draws.
    pub(crate) fn joined(mut self) -> Judged {
        let mut first = self.each.remove(0);
        if !self.each.is_empty() {
            let others = Vec::from_iter(self.each.iter().map(|it| &it.report));
            join(
                &mut first.report,
                &others,
                &self.levels,
                self.account.as_ref(),
            );
            first.report = first.report.with_logs(&self.logs);
            first
                .told
                .extend(self.each.into_iter().flat_map(|it| it.told));
        }
        first
    }

    /// Returns the result of one workload.
    pub(crate) fn of(self, workload: &str) -> Option<Judged> {
        self.each.into_iter().find(|it| it.subject.name == workload)
    }
}

/// Returns the checks that a workload had before they were joined.
fn checks_of(all: &[Check], workloads: &str, workload: &str) -> Vec<Check> {
    let own = all.iter().filter_map(|check| {
        let name = match split(workloads, &check.name) {
            Some((of, name)) => (of == workload).then_some(name)?,
            None => &check.name,
        };
        Some(Check {
            name: name.to_owned(),
            ..check.clone()
        })
    });
    own.collect()
}
