//! Carries out the steps of a story that are faults, and keeps track of the nodes. Calls and waits are the work of its caller.

use std::collections::VecDeque;

use history::{Nanos, Outcome, fault::FaultId};
use serde::{Deserialize, Serialize};

use super::{Role, Step, Story, Verb, cast::Cast, walk::Walker};
use crate::{Coverage, Faults, Injector, Order, Progress};

/// A step that was carried out: a line of `story.jsonl`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Told {
    /// The time at which it began.
    pub at: Nanos,
    /// The step, with the real name of its node.
    pub step: Step,
    /// The fault that it has injected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault: Option<FaultId>,
    /// The calls that it has made, in words.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub calls: Vec<String>,
    /// The leader, if the step is of an episode, and the system has named one during it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<String>,
}

impl Told {
    /// The name of the file.
    pub const FILE: &str = "story.jsonl";
}

/// A story in progress.
pub struct Teller<'a> {
    injector: &'a Injector,
    faults: &'a Faults,
    cast: Cast,
    walker: Option<Walker>,
    written: VecDeque<Step>,
    /// The steps that the last written one stands for.
    bound: VecDeque<Step>,
    injected: u32,
    seed: u64,
    /// All nodes that claim to lead.
    leaders: Vec<String>,
    progress: Progress,
}

impl<'a> Teller<'a> {
    /// Begins a story. Fails with a message for the user if it cannot be told on these nodes.
    pub fn new(
        injector: &'a Injector,
        story: &Story,
        faults: &'a Faults,
        seed: u64,
    ) -> Result<Self, String> {
        let (cluster, system) = injector.subject();
        let cast = Cast::new(cluster.nodes().iter().map(|node| node.name.clone()));
        let (walker, written) = match story {
            Story::Written(steps) => (None, steps.clone()),
            Story::Drawn(walk) => {
                let memory = walk.memory.as_deref().map(Coverage::read).transpose();
                let memory =
                    memory.map_err(|e| format!("cannot read the story's `memory`: {e}"))?;
                let means = (faults.kinds(), super::chores(injector, faults));
                let memory = memory.unwrap_or_default().sequences;
                (Some(Walker::new(walk, means, memory, seed)), Vec::new())
            }
        };
        for step in &written {
            let is_known = |name: &String| cast.members.iter().any(|it| it.name == *name);
            if !step.node.as_ref().is_none_or(is_known) {
                return Err(format!("the step `{step}` names no node of this cluster"));
            }
            if step.role.is_some() && system.primaries().is_none() {
                let name = system.name();
                return Err(format!(
                    "the step `{step}` has a role, but {name} reports no leader"
                ));
            }
        }
        Ok(Self {
            injector,
            faults,
            cast,
            walker,
            written: written.into(),
            bound: VecDeque::new(),
            injected: 0,
            seed,
            leaders: Vec::new(),
            progress: Progress::default(),
        })
    }

    /// Returns what becomes of the written steps.
    #[doc(hidden)]
    pub fn progress(&self) -> &Progress {
        &self.progress
    }

    /// Returns the next step, or `None` at the end. `skipped` gets the written steps that make no sense at their place.
    pub fn step(&mut self, skipped: &dyn Fn(&Step)) -> Option<Step> {
        if self.bound.is_empty() {
            let (members, asks) = (&self.cast.members, self.has_majority());
            let leaders = Vec::from_iter(asks.then(|| self.injector.leading())).concat();
            let mut present = self.cast.present().into_iter();
            self.cast.leader = present.find(|at| leaders.contains(&members[*at].name));
            self.leaders = leaders;
        }
        if let Some(walker) = &mut self.walker {
            return walker.next(&self.cast);
        }
        while self.bound.is_empty() {
            let written = self.written.pop_front()?;
            self.bound = self.cast.bind(&written).into();
            self.progress.begin();
            match self.bound.front() {
                Some(step) => self.check_role(written.role, step),
                None if self.cast.is_so(&written) => self.progress.spare("that was so already"),
                None => self.progress.miss("no such node was running and connected"),
            }
            if self.bound.is_empty() {
                skipped(&written);
            }
        }
        self.bound.pop_front()
    }

    /// Notes if the node of a step lacks the role that was written.
    fn check_role(&self, role: Option<Role>, step: &Step) {
        let Some(node) = step.node.as_ref().filter(|_| step.verb.kind().is_some()) else {
            return;
        };
        match role {
            Some(Role::Leader) if !self.leaders.contains(node) => self
                .progress
                .miss(format!("it struck {node}, which was not known to lead")),
            Some(Role::Follower) if self.leaders == [node.as_str()] => self
                .progress
                .miss(format!("it struck {node}, which was the leader")),
            _ => {}
        }
    }

    /// Carries out a step, except for its calls. Returns `None` if it has changed nothing, and an error if the state of a node is in
    /// doubt.
    pub fn act(&mut self, step: Step) -> Result<Option<Told>, String> {
        let (at, fault) = (self.injector.now(), FaultId(self.injected));
        let heal = |fault| match self.injector.carry_out(&Order::Heal { fault }) {
            Outcome::Ok(_) => Ok(()),
            Outcome::Fail(why) | Outcome::Info(why) => Err(format!("`{step}` failed: {why}")),
        };
        let stays = matches!(step.verb, Verb::Stop | Verb::Kill | Verb::Cut);
        let spec = step.fault(self.faults);
        let injects = spec.is_some();
        if let Some(spec) = spec {
            self.injected += 1;
            self.progress.order(self.progress.current(), fault);
            let seed = self.seed.wrapping_add(fault.0.into());
            match self
                .injector
                .carry_out(&Order::Inject { fault, spec, seed })
            {
                Outcome::Fail(_) => return Ok(None),
                Outcome::Ok(_) if stays => {}
                // The injector has undone it.
                Outcome::Info(_) if stays => return heal(fault).map(|()| None),
                Outcome::Ok(_) | Outcome::Info(_) => heal(fault)?,
            }
        } else if let Some((fault, _)) = self.cast.member(&step).and_then(|it| it.absent.clone()) {
            heal(fault)?;
        }
        self.cast.follow(&step, fault);
        let (fault, calls) = (injects.then_some(fault), Vec::new());
        Ok(Some(Told {
            at,
            step,
            fault,
            calls,
            leader: None,
        }))
    }

    /// Returns the positions of the nodes that run and are connected.
    pub fn present(&self) -> Vec<usize> {
        self.cast.present()
    }

    /// Returns the positions of the nodes that are cut off.
    pub fn cut_off(&self) -> Vec<usize> {
        let is_cut = |at: &usize| matches!(self.cast.members[*at].absent, Some((_, Verb::Heal)));
        (0..self.cast.members.len()).filter(is_cut).collect()
    }

    /// Returns whether the nodes that are present are a majority.
    pub fn has_majority(&self) -> bool {
        self.cast.can_spare(0)
    }

    /// Returns the sequences of steps that were drawn.
    pub fn coverage(&self) -> Coverage {
        let sequences = self.walker.as_ref().map(|walker| walker.own.clone());
        Coverage {
            sequences: sequences.unwrap_or_default(),
            ..Coverage::default()
        }
    }
}
