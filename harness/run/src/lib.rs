//! Makes one run, from its configuration to its verdict. `run` lists the steps.
//!
//! The recorded calls are always checked, even if an earlier step failed. Errors are reported separately from findings. The
//! verdict is written last, and a failure to write a report such as `report.html` changes only the exit code.
#![expect(missing_docs, reason = "only the program uses this crate")]

pub mod account;
mod assertion_reader;
mod audit;
pub(crate) mod changed_files;
mod chores;
mod context;
#[cfg(feature = "agent")]
mod crashes;
pub mod deaths;
mod deployment;
mod drive;
pub mod dry;
mod early_verdict;
mod episodes;
mod full_disk;
mod heal;
pub mod idle_monitor;
mod judge;
mod log_follower;
mod log_marks;
mod log_reader;
mod monitor;
mod nemesis_log;
mod no_progress;
mod overload;
mod planned;
pub mod probe_workloads;
pub mod provision;
mod public_names;
mod publish;
mod recover;
mod recovery_wait;
mod refusal;
pub mod refuse;
pub mod releases;
mod request;
mod residents;
mod sides;
mod start;
mod story;
pub mod survey;
mod sweep;
mod together;

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use exit::{Exit, Failure};
use nodes::cluster::logins;
use output::{
    events::{RunEvent, RunVerdict},
    terminal::Terminal,
    ui::Ui,
    unwritten,
};
use process::{bug_report, signals::Signals};
use reports::{Report, Told};
use runner::store::RunDir;
use store::publish::{broken_run, ci::CiRun, pages, pages::PAGE};

pub use self::request::{RunName, RunRequest, Strict, choose, random, seed_text};
use self::{
    deployment::Deployment,
    request::{RunDescription, TargetFacts},
    story::search,
};

/// A finished run.
pub struct FinishedRun {
    /// The exit code.
    pub exit: Exit,
    /// The report.
    pub report: Report,
    /// The run's directory.
    pub dir: RunDir,
    /// The duration.
    took: Duration,
}

/// The nine steps of a run. A step `with_…` undoes its work afterwards, whatever happens within it.
fn run(
    request: &RunRequest,
    intended: &RunDescription,
    terminal: &Terminal,
    ui: &Arc<Ui>,
) -> Result<FinishedRun, Failure> {
    let target = deployment::admit(request, terminal, ui)?;
    let began = Instant::now();
    let test = || {
        let mut deployment = Deployment::provision(target, request, ui)?;
        deployment.preflight(ui)?;
        deployment.install(ui)?;
        deployment.with_record(intended, terminal, ui, |ready| {
            #[cfg(feature = "agent")]
            if ready.config.schedule.crashes().is_some() {
                return crashes::run(ready, target, terminal.runs(), ui);
            }
            start::with_system(ready, ui, |started| {
                if let Some(sweep) = started.sweep() {
                    return sweep::run(&started.ready, sweep, ui);
                }
                let recorded = drive::workload(started, ui)?;
                drive::analyze(recorded, ui)
            })
        })
    };
    publish::publish(
        test().map_err(Signals::explain)?,
        request,
        began,
        terminal,
        ui,
    )
}

/// Makes a run, and tells the user and the CI service how it has ended, even if an error or a panic has ended it.
pub fn execute(mut request: RunRequest, terminal: &Terminal) -> Result<FinishedRun, Failure> {
    let ui = Arc::new(Ui::new(
        terminal,
        request.progress,
        request.loudness,
        request.json,
    ));
    Signals::preparing()?.tell(&ui);
    public_names::names(&request.config, terminal.runs());
    let (ci, place, on_unknown) = (
        request.ci.clone(),
        request.place.clone(),
        request.on_unknown,
    );
    ci.hide(
        &logins::secrets(&request.config.cluster, &request.config.target.login),
        terminal,
    );
    ci.fold("schism run", terminal);
    let began = Instant::now();
    let fetched = releases::fetch(&mut request, &ui);
    let intended = RunDescription::of(&request);
    let attempted = || fetched.and_then(|()| run(&request, &intended, terminal, &ui));
    let mut result = bug_report::caught(attempted).and_then(|result| result);
    ui.settle();
    match &mut result {
        Ok(done) => {
            let told = CiRun {
                told: Told::Judged(&done.report),
                place,
            };
            let page = done.dir.path().join(PAGE);
            for what in ci.tell(&[told], Some(&page), on_unknown, terminal) {
                ui.warn(&what);
            }
            done.exit = unwritten::applied_to(done.exit);
        }
        Err(failure) => {
            ci.unfold(terminal);
            // Usage errors leave no record, because no run was possible. All other errors leave a run directory.
            if ui.run().is_none() && failure.exit != Exit::Usage {
                let known = TargetFacts {
                    nodes: broken_run::names(&intended.config),
                    ..TargetFacts::default()
                };
                match intended.open(&known, terminal, &ui) {
                    // A failure to write is ignored: the state file only shows which phase the run reached.
                    Ok((dir, _)) => drop(dir.set_state(&ui.current_phase(), chrono::Utc::now())),
                    Err(e) => ui.warn(&e.to_string()),
                }
            }
            ui.failed(&failure.message);
            let dir = ui.run();
            if let Some(dir) = &dir {
                intended.lasted(dir, began.elapsed());
            }
            let broken = pages::broken(dir.as_ref(), failure);
            match &dir {
                Some(dir) if failure.exit.is_interrupt() => {
                    early_verdict::unasked(dir, failure.exit, on_unknown, terminal, &ui);
                }
                Some(dir) => early_verdict::broken(dir, failure, &broken, terminal, &ui),
                None => {}
            }
            let told = CiRun {
                told: Told::Broken(&broken),
                place,
            };
            for what in ci.tell(&[told], None, on_unknown, terminal) {
                ui.warn(&what);
            }
        }
    }
    // The last line of the machine-readable output always has the form of a verdict, even if an error kept the run from
    // reaching a verdict.
    match &result {
        Ok(done) => done.tell(&ui),
        Err(failure) => ui.fail(failure),
    }
    result
}

impl FinishedRun {
    /// Writes the findings and the verdict as machine-readable events.
    fn tell(&self, ui: &Ui) {
        for view in &self.report.findings {
            ui.emit(RunEvent::Finding {
                code: &view.finding.code,
                title: &view.finding.title,
            });
        }
        // A full disk must not hide the findings from the program that has started this run.
        let is_unwritten = !self.dir.path().join(runner::store::VERDICT).exists();
        ui.emit(RunEvent::Verdict(Box::new(RunVerdict {
            verdict: self.report.conclusion.word(),
            exit: self.exit.code(),
            findings: Some(self.report.findings.len()),
            verified: Some(self.report.kinds()).filter(|it| *it != self.report.meta.faults),
            unwritten: is_unwritten
                .then(|| reports::VerdictFile::new(&self.report, self.exit.code())),
            run: Some(self.dir.id()),
            path: Some(self.dir.path().display().to_string()),
            seconds: Some(self.took.as_secs_f64()),
            ..RunVerdict::default()
        })));
    }
}
