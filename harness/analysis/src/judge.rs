//! Checks a history (the calls that a run recorded) and builds the report. This is done at the end of every run, and by
//! `schism check`.
//!
//! This code sees only the [table](history::Table) of the calls, so it is compiled once. The typed checkers of a workload come bound
//! to their history.

pub(crate) mod bound;
mod completion;
mod demands;
mod earliest;
mod messages;

use std::{
    collections::HashSet,
    time::{Duration, Instant},
};

use checkers::{
    Available, Budget, Cause, Check, Checker, Classified, Coverage, Finding, OF_EVERY_RUN, Stats,
    TableChecker, Verdict,
    cap::{Cap, Card, Meter, Progress, Service},
    caveat::Scene,
    health::Intact,
    offsets::Offsets,
};
use clients::{FinalReads, windowed::WindowedResult};
use history::{History, Index, Operation, Table, fault::FaultSpan, ops::Set};
use reports::{
    NodeLog, Report, RunMeta, Summary,
    account::{self, Account, Sort, State},
};

use self::bound::Checkers;
use crate::{
    Ask,
    account::{HISTORY, close_checks},
    checker,
    crashes::Tally,
    end::{End, OfRuns},
    health,
    health::Health,
    long,
    long::Long,
};

/// Everything that is known about a run besides its calls.
#[derive(Debug, Clone, Default)]
pub struct RunRecord {
    /// The description of the run.
    pub meta: RunMeta,
    /// The faults that were injected.
    pub faults: Vec<FaultSpan>,
    /// The crash states that the run has tried, if it is such a run. [`run`](crate::run) reads them.
    pub crashes: Option<crate::crashes::Tally>,
    /// The logs of the nodes.
    pub logs: Vec<NodeLog>,
    /// What was seen of the nodes' processes and data.
    pub health: Health,
    /// The messages between the nodes, if the run simulated their network.
    pub messages: program::Messages,
    /// The results of an earlier check. If there are any, nothing is checked again.
    pub judged: Option<Vec<Check>>,
    /// The sieve that has seen all calls during the run, if there is one.
    pub windowed_result: WindowedResult,
    /// An event whose call, with those around it, must be in the history even if the run is long.
    pub focus: Option<u64>,
    /// The witnesses of the findings in the run's verdict, if it has one already. [`run`](crate::run) reads them.
    pub stored_proofs: Vec<Vec<Index>>,
    /// Where the verdict of the user's checker comes from.
    pub checker: checker::Source,
    /// Whether the run is over, and gets the answer of its checker as a file if it lacks that.
    pub records_answer: bool,
    /// That answer. [`run`](crate::run) gets it.
    pub answer: Option<checker::Answer>,
}

/// How the checks of every run apply to a kind of history.
#[derive(Clone, Copy)]
pub struct Rules {
    /// True if the final calls of a run read every key again.
    pub(crate) reads_back: bool,
    /// Returns the codes of the findings that need final reads, for an expected level.
    pub(crate) needs_final_reads: fn(&str) -> &'static [&'static str],
    /// The rules of the final reads; `None` if the history does not come from a run that asks every node.
    pub(crate) final_reads: Option<FinalReads>,
    /// True if a history can pass only if at least one call of each kind succeeded.
    pub(crate) each: bool,
    /// False if nobody knows which node got a call.
    pub(crate) has_nodes: bool,
}

/// A history without its operation type, and the workload's checkers.
pub struct Case<'a> {
    /// The calls. Of a long run, these are only some.
    pub(crate) calls: &'a Classified<'a>,
    /// The history itself if it is one of sets, for which a run has a further measure.
    pub(crate) sets: Option<&'a History<Set>>,
    /// The checkers of the expected level.
    pub(crate) checkers: &'a dyn Checkers,
    pub(crate) rules: Rules,
    pub(crate) long: Option<&'a Long>,
    /// The faults in a history file. The report shows them, but they decide no verdict.
    pub(crate) nemesis: &'a [FaultSpan],
}

/// The description that a checker gives of itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct About {
    /// The name.
    pub name: String,
    /// What the checker decides.
    pub decides: String,
    /// The limits of its verdicts.
    pub limits: &'static str,
}

impl About {
    /// Returns the description of a checker.
    pub(crate) fn of<O: Operation>(checker: &dyn Checker<O>) -> Self {
        Self {
            name: checker.name().to_owned(),
            decides: checker.decides(),
            limits: checker.limits(),
        }
    }
}

/// Returns the descriptions of the checkers that apply to every run.
pub(crate) fn of_every_run() -> Vec<About> {
    let about = |checker: &dyn TableChecker| About {
        name: checker.name().to_owned(),
        decides: checker.decides(),
        limits: checker.limits(),
    };
    vec![
        about(&Coverage::default()),
        About {
            name: Cap::NAME.to_owned(),
            decides: Cap::DECIDES.to_owned(),
            limits: Cap::LIMITS,
        },
        about(&Stats { each: true }),
        about(&Intact::default()),
    ]
}

/// Checks a history with the workload's checkers, and with those that apply to every run. `of_runs` applies only if the history is that
/// of a run. For a history imported from another tool, only the calls are checked, because no probe has confirmed its faults, and its phases are unknown.
pub(crate) fn judge(case: &Case<'_>, of_runs: OfRuns<'_>, ask: &Ask) -> Report {
    let (circumstances, budget) = (&ask.circumstances, ask.budget);
    let meta = &circumstances.meta;
    let check_part = |calls: &[Index]| {
        let checks = case.checkers.check_part(calls, budget);
        findings(&checks).cloned().collect()
    };
    let mut scene = Scene::new(case.calls, &circumstances.faults);
    scene.version = meta.target_version.as_deref();
    scene.final_reads = meta.phases.final_reads.map(|window| window.from);
    scene.check_part = &check_part;
    let judge = Judge {
        case,
        circumstances,
        budget,
        scene: &scene,
        service: match case.long {
            Some(long) => long.service.clone(),
            None => Meter::measure(
                case.calls,
                &[&circumstances.faults, case.nemesis].concat(),
                &circumstances.health.quorums(),
            ),
        },
    };
    let nodes = judge.check_nodes();
    let results = match &circumstances.judged {
        Some(checks) => Results {
            checks: checks.clone(),
            cap: judge.cap(checks),
            summary: summarize(case, meta),
            warnings: nodes.warnings,
        },
        None => judge.check_calls(of_runs, nodes),
    };
    judge.report(results)
}

/// What all steps of [`judge`] need.
struct Judge<'a> {
    case: &'a Case<'a>,
    circumstances: &'a RunRecord,
    budget: Budget,
    scene: &'a Scene<'a>,
    service: Service,
}

/// The results of all checks.
struct Results {
    checks: Vec<Check>,
    cap: Option<Card>,
    summary: Summary,
    warnings: Vec<Cause>,
}

/// The results of the passes over all calls.
struct Passes {
    /// The verdicts of the workload's checkers.
    checks: Vec<Check>,
    coverage: Check,
    stats: Check,
    summary: Summary,
}

impl Judge<'_> {
    /// Judges the health of the nodes, the values that they returned, and the crash states.
    fn check_nodes(&self) -> health::Judged {
        let RunRecord {
            faults,
            health,
            crashes,
            ..
        } = self.circumstances;
        let mut nodes = health::judge(self.circumstances);
        let values = timed(&Intact { faults }, self.case.calls);
        // Only the clients of a run with terms look for corrupt values. For others, a pass would mean nothing.
        if health.terms.is_some() || matches!(values.verdict, Verdict::Fail(_)) {
            nodes.checks.insert(0, values);
        }
        nodes.checks.extend(crashes.as_ref().map(Tally::check));
        nodes
            .warnings
            .extend(self.case.long.map(|long| long.warning.clone()));
        self.soften(&mut nodes.checks, &mut nodes.warnings);
        nodes
    }

    /// Runs the checks of the calls, and returns them with those of the `nodes` in the order of the report.
    fn check_calls(&self, of_runs: OfRuns<'_>, nodes: health::Judged) -> Results {
        let RunRecord {
            meta,
            faults,
            health,
            messages,
            ..
        } = self.circumstances;
        let Passes {
            mut checks,
            coverage,
            stats,
            summary,
        } = self.pass_over_calls(nodes.may_be_down);
        earliest::prove(&mut checks, self.case.calls, self.circumstances, self.scene);
        let mut account = health.account.clone().unwrap_or_default();
        let answer = self.circumstances.answer.as_ref();
        let first = checks.first().map(|it| it.name.as_str());
        if let Some(name) = first.or(answer.map(|_| checker::NAME)) {
            let by = format!("judged by {name}");
            account.report(Sort::Check, HISTORY, State::Done, by);
        }
        let end = End {
            case: self.case,
            meta,
            may_differ: &nodes.may_differ,
            scene: self.scene,
            caveats: health.caveats(),
            budget: self.budget,
        };
        end.judge(of_runs, &mut checks, &mut account);
        checks.extend(answer.map(|it| it.check(self.case.calls.table, meta)));
        for check in &mut checks {
            messages::explain(&mut check.verdict, messages, faults);
        }
        let mut warnings = nodes.warnings;
        self.soften(&mut checks, &mut warnings);
        let cap = self.cap(&checks);
        checks.extend(self.is_reported(&coverage).then_some(coverage));
        checks.extend(cap.as_ref().and_then(|card| self.check_cap(card)));
        checks.push(stats);
        checks.extend(self.check_offsets());
        checks.extend(self.check_availability());
        checks.extend(self.check_progress());
        checks.extend(nodes.checks);
        if health.account.is_some() {
            checks.push(self.close_account(account, &checks, &summary));
        }
        crate::taken::explain(&mut checks, faults, health.cured.is_some());
        Results {
            checks,
            cap,
            summary,
            warnings,
        }
    }

    /// Runs the workload's checkers, `coverage` and `stats`, and counts the calls, all in parallel.
    fn pass_over_calls(&self, may_be_down: Vec<String>) -> Passes {
        let (case, meta, budget) = (self.case, &self.circumstances.meta, self.budget);
        let coverage = demands::coverage(self.circumstances, case.rules, case.long, may_be_down);
        let stats = Stats {
            each: case.rules.each,
        };
        let of_every_run = || {
            rayon::join(
                || timed(&coverage, case.calls),
                || timed(&stats, case.calls),
            )
        };
        let (mut checks, ((mut coverage, mut stats), summary)) = rayon::join(
            || case.checkers.check(budget),
            || rayon::join(of_every_run, || summarize(case, meta)),
        );
        if let Some(long) = case.long {
            checks.clone_from(&long.checks);
            long::recount(&mut coverage.verdict, &mut stats.verdict, &summary);
        }
        Passes {
            checks,
            coverage,
            stats,
            summary,
        }
    }

    /// Turns the findings into warnings that the run's terms allow.
    fn soften(&self, checks: &mut [Check], warnings: &mut Vec<Cause>) {
        if let Some(terms) = &self.circumstances.health.terms {
            let soft = checks
                .iter_mut()
                .flat_map(|check| health::soften(check, terms));
            warnings.splice(0..0, soft);
        }
    }

    /// Returns whether the report has the check `coverage`. For an imported history, it does only if the check did not pass, for example
    /// for lack of reads. It never does for a single imported call, because a contradiction needs a second one.
    fn is_reported(&self, coverage: &Check) -> bool {
        let enough =
            matches!(coverage.verdict, Verdict::Pass(_)) || self.case.calls.table.calls() == 1;
        !(self.circumstances.meta.imported && enough)
    }

    /// Returns the CAP card, with the verdicts of the workload's `checks`. There is one only if a partition took effect, and if the calls
    /// have nodes.
    fn cap(&self, checks: &[Check]) -> Option<Card> {
        let case = self.case;
        let by_workload = checks.iter().filter(|check| {
            !OF_EVERY_RUN.contains(&check.name.as_str()) && check.name != account::CHECK
        });
        let check_part = |calls: &[Index]| case.checkers.check_part(calls, self.budget);
        let cap = Cap {
            faults: &self.circumstances.faults,
            service: &self.service,
            judged: by_workload.collect(),
            check_part: case.long.is_none().then_some(&check_part),
            final_reads: self.scene.final_reads,
        };
        case.rules.has_nodes.then(|| cap.card(case.calls))?
    }

    fn check_cap(&self, card: &Card) -> Option<Check> {
        let verdict = card.verdict();
        let is_due = !demands::is_unsteered(&self.circumstances.meta);
        (is_due || matches!(verdict, Verdict::Pass(_))).then(|| Check {
            name: Cap::NAME.to_owned(),
            decides: Cap::DECIDES.to_owned(),
            verdict,
            took: Duration::ZERO,
        })
    }

    /// Checks the outages during partitions, if the run limits them.
    fn check_progress(&self) -> Option<Check> {
        let progress = self.circumstances.health.terms.as_ref()?.progress;
        (!progress.is_empty()).then(|| Check {
            name: Progress::NAME.to_owned(),
            decides: progress.decides(),
            verdict: progress.judge(&self.circumstances.faults, &self.service),
            took: Duration::ZERO,
        })
    }

    fn check_offsets(&self) -> Option<Check> {
        let offsets = self.circumstances.messages.offsets()?;
        Some(Check {
            name: Offsets::NAME.to_owned(),
            decides: Offsets::DECIDES.to_owned(),
            verdict: offsets.judge(&self.circumstances.faults),
            took: Duration::ZERO,
        })
    }

    /// Checks the share of successful calls, if the run requires one.
    fn check_availability(&self) -> Option<Check> {
        let RunRecord { meta, health, .. } = self.circumstances;
        let share = health.terms.as_ref().map(|terms| terms.availability);
        // An interrupt cuts calls short, which is not the system's fault.
        let available = Available {
            share: share.filter(|share| *share > 0.0 && !meta.interrupted)?,
            faults: &self.circumstances.faults,
        };
        let mut check = timed(&available, self.case.calls);
        if let Some(long) = self.case.long {
            check.verdict = available.judge(self.case.calls.table, long.served, long.missed);
        }
        Some(check)
    }

    /// Completes the account of what the run has done, and returns its check.
    fn close_account(&self, mut account: Account, checks: &[Check], summary: &Summary) -> Check {
        let RunRecord {
            meta, health, logs, ..
        } = self.circumstances;
        let ok = summary.stats().counts.ok;
        let state = if ok > 0 { State::Done } else { State::Missed };
        let why = format!("{ok} operations succeeded");
        account.report(Sort::Workload, &meta.workload, state, why);
        close_checks(&mut account, checks, health, logs.len());
        let check = account.check();
        let _ = health.closed.set(account);
        check
    }

    fn report(self, mut results: Results) -> Report {
        let RunRecord {
            meta,
            faults,
            logs,
            health,
            messages,
            ..
        } = self.circumstances;
        let Case {
            calls, sets, long, ..
        } = *self.case;
        for check in &mut results.checks {
            if let Verdict::Fail(findings) = &mut check.verdict {
                findings
                    .iter_mut()
                    .for_each(|it| completion::complete(it, calls, meta, faults));
            }
        }
        let summary = results.summary.with_groups(health.quorums());
        let measures = crate::measures::of(sets, summary.stats().counts.total(), meta, messages);
        let keys = meta
            .keys
            .filter(|_| long.is_none())
            .and_then(|_| keys(calls.table));
        let mut report = Report::summarized(
            RunMeta {
                keys,
                ..meta.clone()
            },
            calls.table,
            results.checks,
            [faults, self.case.nemesis].concat(),
            summary,
        );
        // `with_calls` copies all calls into the report. Only the HTML page needs them, which an imported history gets only on request.
        if !meta.imported {
            report = report.with_calls(calls.table);
        }
        let (drawn, all) = messages::drawn(messages, &report.findings);
        report
            .with_logs(logs)
            .with_measures(measures)
            .with_assertions(health.assertions())
            .with_warnings(&results.warnings)
            .with_caveats(self.scene, health.caveats())
            .with_messages(drawn, all)
            .with_service(self.service, results.cap)
    }
}

/// Returns the counts and times of all calls.
fn summarize(case: &Case<'_>, meta: &RunMeta) -> Summary {
    match case.long {
        Some(long) => long.summary.clone(),
        None => Summary::new(meta, case.calls.table),
    }
}

/// Returns the number of keys that the calls have used, if each call is about one.
fn keys(calls: &dyn Table) -> Option<u64> {
    let keys: Option<HashSet<_>> = calls.rows().map(|it| it.call.key()).collect();
    keys.map(|all| all.len() as u64)
}

/// Returns the findings of all checks.
pub(crate) fn findings(checks: &[Check]) -> impl Iterator<Item = &Finding> {
    checks.iter().flat_map(|check| match &check.verdict {
        Verdict::Fail(findings) => findings.as_slice(),
        _ => &[],
    })
}

/// Runs a checker, and measures its time.
pub(crate) fn timed(checker: &dyn TableChecker, calls: &Classified<'_>) -> Check {
    let began = Instant::now();
    let verdict = checker.check(calls);
    Check {
        name: checker.name().to_owned(),
        decides: checker.decides(),
        verdict,
        took: began.elapsed(),
    }
}
