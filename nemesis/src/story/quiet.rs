//! Expands a quiet story into ordinary steps. A written step becomes one for each of its nodes, and each of those is followed by `look`.

use std::collections::VecDeque;

use super::{Role, Step, Story, Verb, interpreter::StoryInterpreter, walk::Walker};
use crate::{Coverage, Faults, Injector};

/// The number of steps after which a story turns to the leader of another group.
const STEPS_PER_GROUP: u32 = 12;

/// What a quiet story has beyond one in episodes.
#[derive(Default)]
pub(super) struct Quiet {
    walker: Option<Walker>,
    /// The steps that the last written one stands for.
    bound: VecDeque<Step>,
    /// The steps that follow the last one by themselves.
    pub(super) implied: VecDeque<Step>,
    /// Whether the last step was one of those.
    pub(super) is_implied: bool,
    /// Whether the last step was passed on with the names of parts, and not with those of nodes.
    is_as_written: bool,
    /// All nodes that claim to lead.
    leaders: Vec<String>,
}

impl Quiet {
    /// Fails with a message for the user if the story cannot be told on these nodes.
    pub(super) fn new(
        injector: &Injector,
        story: &Story,
        faults: &Faults,
        seed: u64,
    ) -> Result<Self, String> {
        let system = injector.cluster_and_system().1;
        for step in story.steps().unwrap_or_default() {
            if step.role.is_some_and(|it| it != Role::There) && system.primaries().is_none() {
                let name = system.name();
                return Err(format!(
                    "the step `{step}` has a role, but {name} reports no leader"
                ));
            }
        }
        let Story::Drawn(walk) = story else {
            return Ok(Self::default());
        };
        let memory = walk.memory.as_deref().map(Coverage::read).transpose();
        let memory = memory.map_err(|e| format!("cannot read the scenario's `memory`: {e}"))?;
        let chores = super::chores(injector, faults);
        let memory = memory.unwrap_or_default().sequences;
        Ok(Self {
            walker: Some(Walker::new(walk, faults.kinds(), chores, memory, seed)),
            ..Self::default()
        })
    }

    /// Returns whether a step has the real name of its node.
    pub(super) fn has_bound(&self, step: &Step) -> bool {
        step.is_plain() && !self.is_as_written
    }
}

impl StoryInterpreter<'_> {
    /// Returns whether each step is followed by `look`.
    pub fn is_quiet(&self) -> bool {
        self.quiet.is_some()
    }

    /// Returns the next step of a quiet story.
    pub(super) fn expand(
        &mut self,
        quiet: &mut Quiet,
        time: bool,
        skipped: &dyn Fn(&Step),
    ) -> Option<Step> {
        (quiet.is_implied, quiet.is_as_written) = (!quiet.implied.is_empty(), false);
        if let Some(step) = quiet.implied.pop_front() {
            return Some(step);
        }
        if quiet.walker.is_some() && !time {
            return None;
        }
        if quiet.bound.is_empty() && self.due.front().is_none_or(|it| it.moment.is_none()) {
            quiet.leaders = self.ask_leaders();
        }
        if let Some(walker) = &mut quiet.walker {
            let (cluster, system) = self.injector.cluster_and_system();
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
            if let Some(step) = quiet.bound.pop_front() {
                return Some(step);
            }
            let step =
                std::iter::from_fn(|| walker.next(&self.node_states)).find(|it| !is_foreign(it))?;
            if self.lasts(&step) {
                quiet.bound = [Verb::Calls(5), Verb::End(step.verb.kind())]
                    .map(Step::of)
                    .into();
            }
            return Some(step);
        }
        while quiet.bound.is_empty() {
            let Some(written) = self.due.pop_front() else {
                // The end of the run would let all join at once, which few systems allow.
                let rest = self.node_states.bind(&Step::of(Verb::Grow));
                return rest.into_iter().next().filter(|_| self.has_majority());
            };
            self.progress().begin();
            if !self.can_bind(&written) {
                quiet.is_as_written = true;
                return Some(written);
            }
            quiet.bound = self.bind(&written, &quiet.leaders).into();
            match quiet.bound.front() {
                Some(step) => self.check_role(written.role, step, &quiet.leaders),
                None if self.node_states.is_so(&written) => {
                    self.progress().spare("that was so already")
                }
                None => self
                    .progress()
                    .miss("no such node was running and connected"),
            }
            if quiet.bound.is_empty() {
                skipped(&written);
            }
        }
        quiet.bound.pop_front()
    }

    /// Notes who leads, and returns all nodes that claim to.
    fn ask_leaders(&mut self) -> Vec<String> {
        let (members, asks) = (&self.node_states.members, self.has_majority());
        let leaders = Vec::from_iter(asks.then(|| self.injector.leading())).concat();
        let mut leading = self.node_states.present();
        leading.retain(|at| leaders.contains(&members[*at].name));
        if !self.groups.scopes.is_one_group() && !leading.is_empty() {
            let turn = (self.node_states.steps / STEPS_PER_GROUP) as usize % leading.len();
            leading.rotate_left(turn);
            let named = self
                .due
                .front()
                .and_then(|it| self.node_states.layout.group_of(it.node.as_ref()?));
            leading.retain(|at| named.is_none_or(|it| it.has(&members[*at].name)));
        }
        self.node_states.leader = leading.first().copied();
        leaders
    }

    /// Returns whether a written step can be taken node by node. `NodeStates` knows only one fault of each node, and no links. And a
    /// step that waits for a moment must follow all that may cause it, also in the record.
    fn can_bind(&self, written: &Step) -> bool {
        let is_known = |it: &super::strikes::ActiveFault| {
            let absent = self.node_states.members[it.node].absent.as_ref();
            it.end == Verb::Restore || !it.is_injected && absent == Some(&it.end)
        };
        let is_watched = self.due.front().is_some_and(|it| it.moment.is_some());
        written.is_plain()
            && (!matches!(written.verb, Verb::Start | Verb::Heal | Verb::Grow)
                || self.links().is_none() && self.lasting.iter().all(is_known) && !is_watched)
    }

    /// Returns the steps that a written one stands for: one for each node, if it names a role or a group.
    fn bind(&mut self, written: &Step, leaders: &[String]) -> Vec<Step> {
        let Some(aim) = written
            .node
            .as_ref()
            .filter(|it| !self.groups.scopes.is_plain(it))
        else {
            return self.node_states.bind(written);
        };
        let rng =
            &mut rand::SeedableRng::seed_from_u64(self.seed ^ u64::from(self.node_states.steps));
        let nodes = self.groups.resolve(self.injector, &written.verb, aim, rng);
        let nodes = nodes
            .inspect_err(|why| self.progress().miss(why))
            .unwrap_or_default();
        if let Some(leader) = self
            .groups
            .around(&nodes)
            .into_iter()
            .find(|at| leaders.contains(&self.node_states.members[*at].name))
        {
            self.node_states.leader = Some(leader);
        }
        let each = nodes.into_iter().flat_map(|at| {
            let node = Some(self.node_states.part(at));
            self.node_states.bind(&Step {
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

    /// Notes if the node of a step lacks the role that was written.
    fn check_role(&self, role: Option<Role>, step: &Step, leaders: &[String]) {
        let Some(node) = step.node.as_ref().filter(|_| step.verb.kind().is_some()) else {
            return;
        };
        match role {
            Some(Role::Leader) if !leaders.contains(node) => self
                .progress()
                .miss(format!("it hit {node}, which was not known to lead")),
            Some(Role::Follower) if leaders == [node.as_str()] => self
                .progress()
                .miss(format!("it hit {node}, which was the leader")),
            _ => {}
        }
    }

    /// Says which steps follow the last one by themselves. None does while the next one waits for its moment, because that may strike any time.
    pub(super) fn imply(&mut self) -> Result<(), String> {
        let Some(quiet) = &mut self.quiet else {
            return Ok(());
        };
        if self.waiting.is_some() {
            return self.finish();
        }
        quiet.implied = [Step::of(Verb::Look)].into();
        match &self.unfinished {
            // A long fault without a read would have tested nothing.
            Some((step, _)) if matches!(step.verb, Verb::Replace | Verb::Inject(_)) => {
                quiet.implied.push_front(Step::of(Verb::Read));
                Ok(())
            }
            _ => self.finish(),
        }
    }

    /// Notes which nodes are down or cut off.
    pub(super) fn update_node_states(&mut self) {
        let linked = (self.links()).map(|_| self.connected(&self.playing(None)));
        let replaced = self
            .unfinished
            .iter()
            .filter(|it| it.0.verb == Verb::Replace);
        let replaced = Vec::from_iter(replaced.flat_map(|it| self.hit_by(it.1)));
        for (at, member) in self.node_states.members.iter_mut().enumerate() {
            let own = self.lasting.iter().filter(|it| it.node == at && it.is_away);
            let end = own.min_by_key(|it| it.end == Verb::Heal);
            member.absent = (end.map(|it| it.end.clone()))
                .or(replaced.contains(&at).then_some(Verb::Grow))
                .or((linked.iter().any(|it| !it.contains(&at))).then_some(Verb::Heal));
        }
    }

    /// Returns the positions of the nodes that run and are connected, after `look` or any step of a quiet story.
    pub fn present(&self) -> Vec<usize> {
        self.node_states.present()
    }

    /// Returns the positions of the nodes that are cut off then.
    pub fn cut_off(&self) -> Vec<usize> {
        let is_cut = |at: &usize| self.node_states.members[*at].absent == Some(Verb::Heal);
        (0..self.size()).filter(is_cut).collect()
    }

    /// Returns whether the nodes that are present are a majority.
    pub fn has_majority(&self) -> bool {
        self.node_states.can_spare(None)
    }

    /// Returns the positions of the nodes that are under a fault which leaves them present, such as a failing disk.
    pub fn troubled(&self) -> Vec<usize> {
        let is_troubled = |at: &usize| self.lasting.iter().any(|it| it.node == *at && !it.is_away);
        (0..self.size()).filter(is_troubled).collect()
    }

    /// Returns the sequences of steps that a quiet story has drawn.
    pub fn coverage(&self) -> Option<Coverage> {
        if let Some(drawn) = &self.drawn {
            return drawn.coverage();
        }
        Some(Coverage {
            sequences: self.quiet.as_ref()?.walker.as_ref()?.own.clone(),
            ..Coverage::default()
        })
    }
}
