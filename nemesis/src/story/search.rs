//! The episodes of `schedule: search`. They have only the chooser's plans, whose faults keep all their options, and no step steers the clients.

use std::time::Duration;

use super::{Role, Step, Verb, While, interpreter::StoryInterpreter};
use crate::{
    Injector,
    search::{EpisodePlan, Injection, Opening},
};

/// How long the system is observed without a fault.
const IDLE: Duration = Duration::from_millis(700);
/// The time that the clients get between a failed sync and the crash that follows it.
const BEFORE_CRASH: Duration = Duration::from_millis(150);
/// The time between the starts of faults that overlap.
const STAGGER: Duration = Duration::from_millis(300);

/// Returns the steps that carry out a plan.
pub(super) fn steps(plan: &EpisodePlan, injector: &Injector) -> Vec<Step> {
    let mut steps = match &plan.opening {
        Opening::Together(all) if all.is_empty() && plan.strikes.is_empty() => vec![wait(IDLE)],
        Opening::Together(all) => overlapping(all, None),
        Opening::Lag(cut, calls, chores) => lag(cut, *calls, chores, injector),
    };
    for strike in &plan.strikes {
        let mut cue = strike.cue.clone();
        cue.within = Some(files::duration::Time(strike.timeout));
        steps.push(Step {
            moment: Some(Box::new(cue)),
            ..inject(&strike.injection, None)
        });
        steps.extend(overlapping(&strike.meanwhile, Some(Role::There)));
        if let Some(crash) = &strike.then {
            steps.extend([
                Step::of(Verb::End(Some(strike.injection.fault.kind()))),
                Step::of(Verb::Agree),
                wait(BEFORE_CRASH),
                inject(crash, Some(Role::There)),
            ]);
        }
    }
    steps.push(Step::of(Verb::Settle));
    steps
}

fn wait(time: Duration) -> Step {
    Step::of(Verb::Wait(While::fixed(time)))
}

/// Returns the step of a fault that ends by itself.
fn inject(injection: &Injection, role: Option<Role>) -> Step {
    Step {
        role,
        spec: Some(Box::new(injection.fault.clone())),
        lasting: Some(While::fixed(injection.lasting)),
        ..Step::of(Verb::Inject(injection.fault.kind()))
    }
}

fn overlapping(all: &[Injection], role: Option<Role>) -> Vec<Step> {
    let steps = all.iter().flat_map(|it| [wait(STAGGER), inject(it, role)]);
    steps.skip(1).collect()
}

/// Cuts off a follower until it has missed so many calls, has the leader do chores, and lets the follower return.
fn lag(cut: &Injection, calls: u32, chores: &[Injection], injector: &Injector) -> Vec<Step> {
    let leaders = injector.leading();
    let mut nodes = Vec::from_iter(
        injector
            .cluster_and_system()
            .0
            .nodes()
            .iter()
            .map(|it| &it.name),
    );
    let turn = cut.seed % nodes.len() as u64;
    nodes.rotate_left(turn as usize);
    nodes.sort_by_key(|name| leaders.contains(name));
    let on = |injection: &Injection, node: Option<&&String>| Step {
        spec: Some(Box::new(injection.fault.aimed(node))),
        ..inject(injection, None)
    };
    let mut steps = vec![
        Step {
            lasting: None,
            ..on(cut, nodes.first())
        },
        Step {
            lasting: Some(While::fixed(cut.lasting)),
            ..Step::of(Verb::Calls(calls))
        },
    ];
    for chore in chores {
        let end = Verb::End(Some(chore.fault.kind()));
        steps.extend([on(chore, nodes.last()), Step::of(end)]);
    }
    steps.push(Step::of(Verb::End(None)));
    steps
}

impl StoryInterpreter<'_> {
    /// Returns whether the story is a search.
    pub(super) fn is_search(&self) -> bool {
        self.drawn.iter().any(|it| it.episode_generator.is_search())
    }

    /// Waits until the system is healthy, or there is `enough` of that.
    pub(super) fn await_health(&self, enough: &dyn Fn() -> bool) {
        let enough = || enough() || (self.is_over)();
        self.injector.health(self.settle, &enough);
    }
}
