//! Enters what a run is asked for in its account, and closes the entries of steps and faults when those have ended. The verdicts close
//! the others: see [`analysis::account`].

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use analysis::{
    account::{DURABILITY, HISTORY, LOGS, REPLICAS},
    health::{Audit, Health, missed_by},
    record::Record,
};
use config::{Config, Layers, Origin, Schedule};
use exit::Failure;
use history::fault::{FaultId, FaultSpan};
use kit::Service;
use nemesis::{Arrangement, Attempt, FaultSpec, Taken};
use reports::account::{Account, Sort, State};
use runner::store::RunDir;

use super::context::RunContext;

/// The number of attempts amid other faults after which chance no longer explains that none took effect.
const CROWDED_ATTEMPTS: usize = 3;

/// Returns the account of a configuration, with its workload, steps and faults.
pub fn asked(config: &Config, layers: &Layers) -> Account {
    let mut account = Account::default();
    for name in config.all_workloads() {
        account.ask(Sort::Workload, name, true);
    }
    if config.run.audit {
        // The process of a hunt's run has only the names of the origins.
        let is_drawn = layers.origin("run.audit").to_string() == Origin::HUNT.to_string();
        account.ask(Sort::Check, Audit::NAME, !is_drawn);
    }
    let is_named = layers.is_chosen("faults");
    let Some(steps) = steps(config) else {
        for track in &config.faults.0 {
            for (name, _) in aimed(&track.fault) {
                account.ask(Sort::Fault, &name, is_named && !track.optional);
            }
            for chore in chores(&track.fault) {
                account.ask(Sort::Fault, &of_chore(chore), is_named);
            }
        }
        return account;
    };
    let are_required = layers.is_chosen("schedule") && !config.run.optional_steps;
    for step in steps {
        account.ask(Sort::Step, &step, are_required);
    }
    // Beside written steps, `faults` only has their options.
    let named = layers.config().ok().filter(|_| is_named);
    for kind in named.iter().flat_map(|it| it.faults.kinds()) {
        if !config.faults.kinds().contains(&kind) {
            let why = "no written step has it";
            account.report(Sort::Fault, kind.word(), State::Untried, why);
        }
    }
    account
}

/// Enters the checks, and says which optional faults `config` has lost because the nodes do not allow them.
pub(super) fn enter_checks(
    account: &mut Account,
    config: &Config,
    service: &Service,
    nodes: usize,
) {
    let (run, is_live) = (&config.run, config.schedule.crashes().is_none());
    let has_digests = nodes > 1 && service.system().replicas().is_some();
    // A built-in target's digests need rights and tools that a user's servers may not give.
    let own_digests =
        registry::is_adapter(&config.target.adapter) && !config.nodes.takes_only_calls;
    for (name, is_asked, required) in [
        (HISTORY, true, true),
        (DURABILITY, is_live, true),
        ("values", true, true),
        ("nodes", service.system().processes().is_some(), true),
        ("states", !is_live, true),
        ("availability", run.availability > 0.0, true),
        (
            "progress",
            run.progress.majority.or(run.progress.partial).is_some(),
            true,
        ),
        (
            LOGS,
            is_live && (run.fail_on_leads || !run.log_patterns.is_empty()),
            run.fail_on_leads,
        ),
        (REPLICAS, is_live && has_digests, own_digests),
    ] {
        if is_asked {
            account.ask(Sort::Check, name, required);
        }
    }
    for kind in nemesis::Kind::ALL {
        if account.get(Sort::Fault, kind.word()).is_some() && !config.faults.kinds().contains(kind)
        {
            account.report(
                Sort::Fault,
                kind.word(),
                State::Untried,
                "not possible here",
            );
        }
    }
}

/// Closes the steps, faults and audits of a live run.
pub(super) fn close(context: &RunContext, mut account: Account) -> Result<(), Failure> {
    let dir = &context.monitor.dir;
    let mut faults = Record::read(dir.path())?.faults;
    faults.retain(FaultSpan::is_scheduled);
    let health = Health::read(dir.path())?;
    if let Some(last) = health.audits().last() {
        let (state, why) = missed_by(health.audits())
            .map_or((State::Done, last.words()), |why| (State::Missed, why));
        account.report(Sort::Check, Audit::NAME, state, why);
    }
    let happened = NemesisRecord {
        faults: &faults,
        attempts: context.injector.attempts(),
        step: &|at| context.progress.get()?.get(at),
    };
    happened.close(&context.config, &mut account);
    if let Some(why) = context.injection_error.get() {
        account.goal("the rest of the faults", false, why);
    }
    write(dir, &account)
}

/// Closes the faults of a run of crash states. Its check `states` says whether any state was tried.
pub(super) fn close_states(account: &mut Account, config: &Config, nodes: usize) {
    if config.run.audit {
        account.report(
            Sort::Check,
            Audit::NAME,
            State::Untried,
            "crash states have no live cluster",
        );
    }
    for (name, aim) in config.faults.0.iter().flat_map(|it| aimed(&it.fault)) {
        let (state, why) = match nodes == 1 || aim.is_none_or(|it| it == "all") {
            true => (State::Done, "the crash states are built with it"),
            false => (State::Missed, "a crash state is one of all nodes"),
        };
        account.report(Sort::Fault, &name, state, why);
    }
}

pub(super) fn write(dir: &RunDir, account: &Account) -> Result<(), Failure> {
    Ok(dir.write_json(Account::FILE, account)?)
}

/// Returns the names of the written steps, or `None` if the faults are drawn.
fn steps(config: &Config) -> Option<Vec<String>> {
    let texts = match &config.schedule {
        Schedule::Story(story) => {
            Vec::from_iter(story.steps()?.iter().map(|it| Some(it.to_string())))
        }
        schedule => match &schedule.live()?.arrangement {
            Arrangement::Script(lines) | Arrangement::Sequence { steps: lines, .. } => {
                Vec::from_iter(lines.iter().map(|it| Some(it.inject.as_ref()?.to_string())))
            }
            _ => return None,
        },
    };
    let named = |(text, number): (Option<String>, u32)| Some(format!("{number} `{}`", text?));
    Some(texts.into_iter().zip(1..).filter_map(named).collect())
}

/// Returns the names of a fault's entries, each with its aim.
fn aimed(fault: &FaultSpec) -> Vec<(String, Option<String>)> {
    let (kind, aims) = (fault.kind(), fault.aims());
    match aims.is_empty() {
        true => vec![(kind.to_string(), None)],
        false => Vec::from_iter(
            aims.into_iter()
                .map(|it| (format!("{kind}@{it}"), Some(it))),
        ),
    }
}

/// Returns the chores that a fault names.
fn chores(fault: &FaultSpec) -> &[String] {
    match fault {
        FaultSpec::Maintenance(it) => &it.chore,
        _ => &[],
    }
}

fn of_chore(name: &str) -> String {
    format!("maintenance {name}")
}

/// What the nemesis has done.
struct NemesisRecord<'a> {
    faults: &'a [FaultSpan],
    attempts: BTreeMap<FaultId, Attempt>,
    step: &'a dyn Fn(usize) -> Option<Taken>,
}

impl NemesisRecord<'_> {
    fn close(&self, config: &Config, account: &mut Account) {
        if let Some(steps) = steps(config) {
            let arrangement = config.schedule.live().map(|it| &it.arrangement);
            let repeats = matches!(arrangement, Some(Arrangement::Sequence { .. }));
            for (at, name) in steps.iter().enumerate() {
                let (state, why) = self.of_step(at, repeats);
                account.report(Sort::Step, name, state, why);
            }
            return;
        }
        for fault in config.faults.0.iter().map(|it| &it.fault) {
            for (name, aim) in aimed(fault) {
                let (state, why) = self.of_fault(&config.schedule, fault, aim.as_deref());
                account.report(Sort::Fault, &name, state, why);
            }
        }
        let named = config.faults.0.iter().flat_map(|it| chores(&it.fault));
        let drawn = self.attempts.values().flat_map(|it| &it.chores);
        for chore in BTreeSet::from_iter(named.chain(drawn)) {
            let (state, why) = self.of_drawn(&config.schedule, |it| {
                self.attempt(it).chores.contains(chore)
            });
            account.report(Sort::Fault, &of_chore(chore), state, why);
        }
    }

    /// A step needs each of its faults, because any may be the only one that shows a bug. If the step `repeats`, one is enough.
    fn of_step(&self, at: usize, repeats: bool) -> (State, String) {
        let Some(taken) = (self.step)(at) else {
            return (State::Missed, "the run ended before it".to_owned());
        };
        let own = self
            .faults
            .iter()
            .filter(|it| taken.faults.contains(&it.id));
        let (hit, ineffective): (Vec<_>, Vec<_>) = own.partition(|it| it.took_effect());
        let ineffective = ineffective.first().filter(|_| hit.is_empty() || !repeats);
        match (
            taken.missed.or(ineffective.map(|it| why_no_effect(it))),
            taken.spared,
        ) {
            (Some(why), _) => (State::Missed, why),
            (None, Some(why)) => (State::Untried, why),
            _ if taken.faults.is_empty() => (State::Done, "taken".to_owned()),
            _ if hit.is_empty() => (State::Missed, "its event never came".to_owned()),
            _ => (State::Done, verified(&hit)),
        }
    }

    fn of_fault(
        &self,
        schedule: &Schedule,
        fault: &FaultSpec,
        aim: Option<&str>,
    ) -> (State, String) {
        if aim.is_some() && matches!(schedule, Schedule::Story(_)) {
            return (
                State::Missed,
                "a drawn scenario chooses its own nodes".to_owned(),
            );
        }
        self.of_drawn(schedule, |it| {
            let drawn = self.attempt(it).aim;
            // A search sets its trap where the aim says, and strikes there.
            let is_there = schedule.search().is_some() && drawn.as_deref() == Some("there");
            it.kind == fault.kind().word() && (aim.is_none() || is_there || drawn.as_deref() == aim)
        })
    }

    fn attempt(&self, fault: &FaultSpan) -> Attempt {
        self.attempts.get(&fault.id).cloned().unwrap_or_default()
    }

    /// Of the faults that were drawn for an entry, one must take effect.
    fn of_drawn(
        &self,
        schedule: &Schedule,
        is_own: impl Fn(&FaultSpan) -> bool,
    ) -> (State, String) {
        let own = self.faults.iter().filter(|it| is_own(it));
        let (hit, mut ineffective): (Vec<_>, Vec<_>) = own.partition(|it| it.took_effect());
        if !hit.is_empty() {
            return (State::Done, verified(&hit));
        }
        ineffective.retain(|it| !it.was_not_reached() && !self.attempt(it).was_cut_short);
        // The links of an episode are no faults of the injector, and are hardly ever whole.
        let is_alone = |it: &&&FaultSpan| !self.attempt(it).was_crowded && !schedule.has_episodes();
        match (
            ineffective
                .iter()
                .find(is_alone)
                .or(ineffective.get(CROWDED_ATTEMPTS - 1)),
            ineffective.first(),
        ) {
            (Some(it), _) => (State::Missed, why_no_effect(it)),
            (None, Some(it)) => (
                State::Untried,
                format!("amid other faults, {}", why_no_effect(it)),
            ),
            (None, None) => (State::Untried, "not drawn in this time".to_owned()),
        }
    }
}

fn verified(faults: &[&FaultSpan]) -> String {
    format!(
        "faults verified: {}, from f{} on",
        faults.len(),
        faults[0].id.0
    )
}

/// Says why a fault did not take effect.
fn why_no_effect(fault: &FaultSpan) -> String {
    let error = fault.errors.first().and_then(|it| it.lines().next());
    let error = reports::escape::inert(error.unwrap_or("no probe looked"), 300);
    match (fault.injected, fault.skipped) {
        _ if fault.was_not_reached() => "its trigger point was not reached".to_owned(),
        (Some(_), _) => format!("it was not verified: {error}"),
        (None, Some(_)) => format!("it was skipped: {error}"),
        (None, None) => format!("it could not be injected: {error}"),
    }
}
