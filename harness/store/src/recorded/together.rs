//! Judges each workload of a recorded run by its own history, and joins the results.

use std::{
    path::{Component, Path, PathBuf},
    sync::Arc,
};

use analysis::{Judged, health, judge::RunRecord};
use exit::Failure;
use reports::{
    NodeLog, RunMeta, VerdictFile, WorkloadMeta,
    account::{self, Account},
    together::{join, set_apart},
};

/// Returns the folder with the history of a workload.
pub fn place(run: &Path, meta: &RunMeta, workload: &str) -> Result<PathBuf, Failure> {
    let own = meta.workloads.iter().find(|it| it.name == workload);
    let own = own.ok_or_else(|| {
        let names = Vec::from_iter(meta.workloads.iter().map(|it| it.name.as_str()));
        Failure::usage(format!(
            "this run has no workload {workload}; it has {}",
            names.join(", ")
        ))
    })?;
    folder(run, own)
}

/// Returns the run's copy of the model of a workload, if that has one of the user's.
pub fn model(run: &Path, meta: &RunMeta, workload: &str) -> Option<PathBuf> {
    let beside = place(run, meta, workload).ok();
    // `Parts::judge` takes the history of a single workload from the run's own folder.
    let mut places = beside
        .iter()
        .map(PathBuf::as_path)
        .chain((workload == meta.workload).then_some(run));
    places.find_map(|it| {
        Some(
            analysis::recorded(it, workload)
                .ok()?
                .kept_model()?
                .to_owned(),
        )
    })
}

fn folder(run: &Path, workload: &WorkloadMeta) -> Result<PathBuf, Failure> {
    let mut parts = Path::new(&workload.folder).components();
    match parts.all(|it| matches!(it, Component::Normal(_))) {
        true => Ok(run.join(&workload.folder)),
        false => Err(Failure::usage(format!(
            "{}: the folder of a workload lies outside of the run",
            run.display()
        ))),
    }
}

/// The workloads of a run, judged.
pub struct Parts {
    /// The first one whose calls show a violation comes first. The findings are numbered through.
    pub each: Vec<Judged>,
    /// The account, if these checks have closed it.
    pub account: Option<Account>,
    logs: Vec<NodeLog>,
}

impl Parts {
    /// Judges a run. With the `stored` verdict of an earlier check, nothing is checked again.
    pub fn judge(
        run: &Path,
        mut circumstances: RunRecord,
        stored: Option<&VerdictFile>,
    ) -> Result<Self, Failure> {
        let mut parts = Self {
            each: Vec::new(),
            account: None,
            logs: Vec::new(),
        };
        // A run may end before the clients of a workload begin. Its account then names that workload.
        let has_begun = |it: &WorkloadMeta| run.join(&it.folder).exists();
        circumstances.meta.workloads.retain(has_begun);
        if circumstances.meta.workloads.len() < 2 {
            circumstances.judged = stored.map(|it| it.judged(&circumstances.meta.workload));
            parts.add(run, run, circumstances)?;
            return Ok(parts);
        }
        let of_nodes = health::judge(&circumstances)
            .checks
            .into_iter()
            .map(|it| it.name);
        let mut shared = Vec::from_iter(of_nodes.chain([account::CHECK.to_owned()]));
        let of_run = stored
            .iter()
            .flat_map(|it| &it.checks)
            .filter(|it| it.workload.is_none());
        shared.extend(of_run.map(|it| it.name.clone()));
        for workload in &circumstances.meta.workloads {
            let mut own = circumstances.clone();
            own.judged = stored.map(|it| it.judged(&workload.name));
            own.health.closed = Arc::default();
            own.meta.workload.clone_from(&workload.name);
            own.meta.expectation.clone_from(&workload.expectation);
            if workload.is_beside {
                (own.meta.keys, own.windowed_result) = Default::default();
            }
            parts.add(run, &folder(run, workload)?, own)?;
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

    fn add(&mut self, run: &Path, place: &Path, circumstances: RunRecord) -> Result<(), Failure> {
        let closed = Arc::clone(&circumstances.health.closed);
        self.each.push(analysis::run(run, place, circumstances)?);
        if let Some(own) = closed.get() {
            self.account.get_or_insert_default().add(own);
        }
        Ok(())
    }

    /// Returns the report of the whole run, with the history that it draws.
    pub fn joined(mut self) -> Judged {
        let mut first = self.each.remove(0);
        if !self.each.is_empty() {
            let others = Vec::from_iter(self.each.iter().map(|it| &it.report));
            join(&mut first.report, &others, self.account.as_ref());
            first.report = first.report.with_logs(&self.logs);
            first
                .told
                .extend(self.each.into_iter().flat_map(|it| it.told));
        }
        first
    }

    /// Returns the result of one workload, as if the run had no other.
    pub(crate) fn of(self, workload: &str) -> Option<Judged> {
        let mut each = self.each.into_iter();
        let mut own = each.find(|it| it.subject.name == workload)?;
        for check in &mut own.report.checks {
            check.workload = None;
        }
        Some(own)
    }
}
