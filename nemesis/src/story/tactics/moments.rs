//! Strikes at moments within episodes. The chooser of a search says where and how, and its plans are written down as steps.

use std::time::Duration;

use files::duration::Time;
use rand::RngExt as _;
use serde_json::json;

use super::EpisodeGenerator;
use crate::{
    FaultSpec, Faults, Kind, Trouble,
    moment::THERE,
    scope::LEADER,
    search::{Injection, LAG, Opening, Strike, of_chore},
    story::{EPISODE_KINDS, Role, Step, Verb, Walk, While},
};

/// The share of the episodes of other tactics that end with a strike at a moment.
pub(super) const FINAL_STRIKE_SHARE: f64 = 0.2;
/// The longest wait for a moment after its cause. Most that take longer never come.
const MOMENT_TIMEOUT: Duration = Duration::from_millis(1500);
/// The time in which a server that was started goes through the moments of its start.
const STARTING: Duration = Duration::from_millis(2500);
/// The time in which a server may repeat a sync that has failed, and answer its client.
const RETRYING: Duration = Duration::from_secs(1);

/// Returns the faults with which moments are caused and struck.
pub(in crate::story) fn for_moments(walk: &Walk, faults: &Faults) -> Faults {
    let is_fit = |kind| {
        EPISODE_KINDS.contains(&kind) && (kind != Kind::LoseUnsynced || !walk.one_power_loss)
    };
    Faults(
        faults
            .0
            .iter()
            .filter(|it| is_fit(it.fault.kind()))
            .cloned()
            .collect(),
    )
}

/// Returns the step that injects a fault, with its target and its variety.
fn inject(fault: &FaultSpec) -> Step {
    let how = match fault {
        FaultSpec::LoseUnsynced(it) if it.survive.len() == 1 => json!(it.survive[0]),
        FaultSpec::Disk(it) if it.how.len() == 1 => json!(it.how[0]),
        _ => json!(null),
    };
    let aim = fault.aims().pop();
    let role = match aim.as_deref() {
        Some(THERE) => Some(Role::There),
        Some(LEADER) => Some(Role::Leader),
        _ => None,
    };
    Step {
        node: aim.filter(|_| role.is_none()),
        role,
        how: how.as_str().map(str::to_owned),
        ..Step::of(Verb::Inject(fault.kind()))
    }
}

impl EpisodeGenerator {
    pub(super) fn moment(&mut self, leader: &str) {
        let Some(plan) = self.chooser.as_mut().map(|it| it.next()) else {
            return;
        };
        self.say("steady");
        self.maybe(0.25, "flood all");
        let mut restarts = false;
        match &plan.opening {
            Opening::Together(injections) if injections.is_empty() && plan.strikes.is_empty() => {
                self.say("wait 700ms")
            }
            Opening::Together(injections) => {
                restarts = injections.iter().any(|it| it.fault.restarts());
                injections.iter().for_each(|it| self.cause(it, None));
            }
            Opening::Lag(cut, _, chores) => {
                let follower = self.but(leader, 1);
                let others = self.but(&follower, usize::MAX);
                let away = if self.has(Kind::Partition) {
                    "cut"
                } else {
                    "kill"
                };
                self.say(&format!(
                    "flood {others}; {away} {follower}; wait {}",
                    While::fixed(cut.lasting)
                ));
                chores.iter().for_each(|it| self.cause(it, Some(leader)));
                self.say(&format!("end maintenance; reset {follower}; end"));
                restarts = true;
            }
        }
        let mut is_idle = plan.opening == Opening::Together(Vec::new());
        for strike in &plan.strikes {
            match &strike.then {
                Some(crash) if is_idle && self.pick(&[true, true, false]) => {
                    self.last_write(strike, crash, leader)
                }
                _ => self.strike(strike, restarts),
            }
            (restarts, is_idle) = (strike.injection.fault.restarts(), false);
        }
        self.plan = Some(plan);
    }

    /// Adds a fault that goes on beside the next steps, on this node or any. A repetition must find the same node.
    fn cause(&mut self, injection: &Injection, node: Option<&str>) {
        let mut step = inject(&injection.fault);
        let node = match node {
            Some(node) => node.to_owned(),
            None if step.role == Some(Role::Leader) => self.names[0].clone(),
            None => self.any(),
        };
        let chore = self
            .available
            .chores
            .iter()
            .find(|it| of_chore(&it.name) == injection.cause);
        if let Some(chore) = chore.cloned() {
            let node = self.place(&chore, &node).0;
            return self.say(&format!("chore {} {node}", chore.name));
        }
        let kind = injection.fault.kind();
        if EPISODE_KINDS.contains(&kind) && kind != Kind::MoveLeader {
            (step.role, step.node) = (None, Some(node));
        }
        step.lasting = Some(While::fixed(injection.lasting));
        self.steps.extend(self.is_free(kind).then_some(step));
    }

    /// Adds the step of a strike, whose moment the step before it may cause. Returns the name of the node on which it comes.
    fn trap(&mut self, strike: &Strike, restarts: bool) -> String {
        let (mut step, mut cue, there) = (
            inject(&strike.injection.fault),
            strike.cue.clone(),
            self.names[0].clone(),
        );
        let within = (strike.timeout.min(MOMENT_TIMEOUT)).max(STARTING * u32::from(restarts));
        cue.within = Some(Time(Duration::from_millis(within.as_millis() as u64)));
        step.node = step.node.or(Some(there.clone()));
        step.moment = Some(Box::new(cue));
        self.steps.push(step);
        there
    }

    /// Fails the sync of a single write, and lets the node crash before there is another. That would store the same page after all.
    fn last_write(&mut self, strike: &Strike, crash: &Injection, leader: &str) {
        let mut first = strike.clone();
        first.cue.nth = None;
        self.say(&format!("quiet; wait 100ms; send 1 {leader}"));
        let there = self.trap(&first, false);
        self.say(&format!("wait {}; end", While::fixed(RETRYING)));
        self.cause(crash, Some(&there));
    }

    /// Adds a strike, and what follows on the same node.
    fn strike(&mut self, strike: &Strike, restarts: bool) {
        let there = self.trap(strike, restarts);
        // A server that has passed over an error still answers from memory. Many more calls would make it write its state anew.
        let has_failed =
            matches!(&strike.injection.fault, FaultSpec::Disk(it) if it.how == [Trouble::OneError]);
        let load = has_failed.then(|| self.pick(&["quiet", "quiet", "quiet", "steady"]));
        load.iter().for_each(|it| self.say(it));
        strike
            .meanwhile
            .iter()
            .for_each(|it| self.cause(it, Some(&there)));
        self.say(&format!(
            "wait {}; end",
            While::fixed(strike.injection.lasting)
        ));
        if let Some(load) = load {
            self.say(&format!("settle; {load}; calls 2 {there}; wait 150ms"));
            match &strike.then {
                Some(crash) => self.cause(crash, Some(&there)),
                None => self.say(&format!("kill {there}; start")),
            }
        }
    }

    /// Tells the chooser which faults the episode has, or that a follower `lags` in it. With this chance, the episode then ends with a strike at
    /// a moment that one of them is known to cause.
    pub(super) fn note_causes(&mut self, lags: bool, chance: f64) {
        let mut causes = Vec::new();
        for step in &self.steps {
            let cause = step.verb.kind().map(|kind| match &step.verb {
                _ if lags => (LAG.to_owned(), Kind::Partition),
                Verb::Chore(name) => (of_chore(name), kind),
                _ => (kind.to_string(), kind),
            });
            causes.extend(cause.filter(|it| !causes.contains(it)));
        }
        let cause = self
            .pick_or_none(&causes)
            .filter(|_| self.rng.random_bool(chance));
        let Some(chooser) = &mut self.chooser else {
            return;
        };
        let strike = cause.as_ref().and_then(|it| chooser.after(&it.0));
        self.plan = Some(chooser.plan_of(&causes, strike.clone()));
        let Some(((name, kind), strike)) = cause.zip(strike) else {
            return;
        };
        // The trap is set before the step in front of it: a further chore while the faults last, or else their end.
        let is_it = |step: &&Step| matches!(&step.verb, Verb::Chore(it) if of_chore(it) == name);
        let again = self.steps.iter().rfind(is_it).cloned();
        self.steps.push(again.unwrap_or(Step::of(Verb::End(None))));
        self.strike(&strike, FaultSpec::of(kind).restarts());
    }
}
