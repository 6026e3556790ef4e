//! Carries out the steps of a story that are faults, and keeps track of the nodes. Calls and waits are the work of its caller.

use std::collections::VecDeque;

use history::{Nanos, Outcome, fault::FaultId};
use serde::{Deserialize, Serialize};

use super::{Role, Step, Story, Verb, cast::Cast, groups::Groups, walk::Walker};
use crate::{Coverage, Faults, Injector, Order, Progress};

/// The number of steps after which a story turns to the leader of another group.
const TURN: u32 = 12;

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
    /// The group that it leads, if there are several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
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
    groups: Groups,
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
        let (mut cast, groups) = (
            Cast::new(cluster.nodes().iter().map(|node| node.name.clone())),
            Groups::new(injector, story)?,
        );
        cast.layout = groups.scopes.layout.quorums();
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
            groups,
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
            let mut leading = self.cast.present();
            leading.retain(|at| leaders.contains(&members[*at].name));
            if !self.groups.scopes.is_one_group() && !leading.is_empty() {
                let turn = (self.cast.steps / TURN) as usize % leading.len();
                leading.rotate_left(turn);
                let named = self
                    .written
                    .front()
                    .and_then(|it| self.cast.layout.group_of(it.node.as_ref()?));
                leading.retain(|at| named.is_none_or(|it| it.has(&members[*at].name)));
            }
            self.cast.leader = leading.first().copied();
            self.leaders = leaders;
        }
        if let Some(walker) = &mut self.walker {
            let (cluster, system) = self.injector.subject();
            // Each role has its own chores.
            let is_foreign = |step: &Step| {
                let (Verb::Chore(name), Some(node), Some(tools)) =
                    (&step.verb, &step.node, system.administration())
                else {
                    return false;
                };
                !cluster.layout().is_empty()
                    && tools
                        .chores(cluster.remote(node).node())
                        .iter()
                        .all(|it| it.name != *name)
            };
            return std::iter::from_fn(|| walker.next(&self.cast)).find(|it| !is_foreign(it));
        }
        while self.bound.is_empty() {
            let Some(written) = self.written.pop_front() else {
                // The end of the run would let all join at once, which few systems allow.
                let rest = self.cast.bind(&Step::of(Verb::Grow));
                return rest.into_iter().next().filter(|_| self.has_majority());
            };
            self.progress.begin();
            self.bound = self.bind(&written).into();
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

    /// Returns the steps that a written one stands for: one for each node, if it names a role or a group.
    fn bind(&mut self, written: &Step) -> Vec<Step> {
        let Some(aim) = written
            .node
            .as_ref()
            .filter(|it| !self.groups.scopes.is_plain(it))
        else {
            return self.cast.bind(written);
        };
        let rng = &mut rand::SeedableRng::seed_from_u64(self.seed ^ u64::from(self.cast.steps));
        let nodes = self.groups.resolve(self.injector, &written.verb, aim, rng);
        let nodes = nodes
            .inspect_err(|why| self.progress.miss(why))
            .unwrap_or_default();
        if let Some(leader) = self
            .groups
            .around(&nodes)
            .into_iter()
            .find(|at| self.leaders.contains(&self.cast.members[*at].name))
        {
            self.cast.leader = Some(leader);
        }
        let each = nodes.into_iter().flat_map(|at| {
            let node = Some(self.cast.part(at));
            self.cast.bind(&Step {
                node,
                role: None,
                ..written.clone()
            })
        });
        let fitting = each.filter(|it| written.role.is_none() || it.role == written.role);
        let is_single =
            written.role.is_some() || matches!(written.verb, Verb::Chore(_) | Verb::Lead);
        fitting
            .take(if is_single { 1 } else { usize::MAX })
            .collect()
    }

    /// Returns the positions of the nodes that have left their group.
    #[doc(hidden)]
    pub fn removed(&self) -> Vec<usize> {
        self.cast.removed()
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
        let stays = matches!(
            step.verb,
            Verb::Stop | Verb::Kill | Verb::Cut | Verb::Shrink
        );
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
            group: None,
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
        self.cast.can_spare(None)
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
