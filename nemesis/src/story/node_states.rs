//! What a story has done to each node so far, and which node plays which part of a written story.

use control::{Group, Layout};

use super::{Role, Step, Verb};

/// The number of steps for which a node counts as just recovered.
const RECENT_STEPS: u32 = 6;

pub(super) struct Member {
    pub(super) name: String,
    /// The name under which a written story means it.
    pub(super) part: String,
    /// The verb that ends the fault which keeps it down or cut off.
    pub(super) absent: Option<Verb>,
    /// Whether there were calls during its absence.
    pub(super) is_behind: bool,
    /// Whether any step has named it.
    pub(super) has_played: bool,
    /// The number of the step at which it came back.
    returned: Option<u32>,
}

pub(super) struct NodeStates {
    pub(super) members: Vec<Member>,
    /// The position of the leader, if it is known.
    pub(super) leader: Option<usize>,
    pub(super) steps: u32,
    /// Equal nodes are one group.
    pub(super) layout: Layout,
}

impl NodeStates {
    pub(super) fn new(names: impl IntoIterator<Item = String>) -> Self {
        let member = |name: String| Member {
            part: name.clone(),
            name,
            absent: None,
            is_behind: false,
            has_played: false,
            returned: None,
        };
        let names = Vec::from_iter(names);
        Self {
            layout: Layout::from_iter([Group::new("", "", names.clone())]),
            members: names.into_iter().map(member).collect(),
            leader: None,
            steps: 0,
        }
    }

    /// Returns the positions of the nodes that run and are connected.
    pub(super) fn present(&self) -> Vec<usize> {
        let all = 0..self.members.len();
        all.filter(|at| self.members[*at].absent.is_none())
            .collect()
    }

    /// Returns whether every group would have its majority without one `more` node. Nodes that have left their group do not count.
    pub(super) fn can_spare(&self, more: Option<usize>) -> bool {
        let is =
            |name: &str, nodes: &[usize]| nodes.iter().any(|at| self.members[*at].name == name);
        let (mut present, removed) = (self.present(), self.removed());
        present.retain(|at| Some(*at) != more);
        let layout = self.layout.keeping(|it| !is(it, &removed));
        layout
            .groups()
            .iter()
            .all(|group| group.works_with(|it| is(it, &present)))
    }

    /// Returns the positions of the nodes that have left their group.
    fn removed(&self) -> Vec<usize> {
        (0..self.members.len())
            .filter(|at| matches!(self.members[*at].absent, Some(Verb::Grow)))
            .collect()
    }

    /// Returns the positions of all nodes in the group of this one.
    pub(super) fn mates(&self, at: usize) -> Vec<usize> {
        let group = |at: usize| self.layout.group_of(&self.members[at].name);
        (0..self.members.len())
            .filter(|it| group(*it) == group(at))
            .collect()
    }

    /// Returns the name under which a written story means a node.
    pub(super) fn part(&self, at: usize) -> String {
        self.members[at].part.clone()
    }

    pub(super) fn is_whole(&self) -> bool {
        self.present().len() == self.members.len()
    }

    pub(super) fn has_just_recovered(&self, at: usize) -> bool {
        let returned = self.members[at].returned;
        returned.is_some_and(|step| self.steps - step <= RECENT_STEPS)
    }

    /// Returns a step with the name and the present role of this node.
    pub(super) fn step(&self, verb: Verb, at: usize) -> Step {
        let has_role = verb.kind().is_some() && self.members.len() > 1;
        let leader = self
            .leader
            .filter(|it| has_role && self.mates(at).contains(it));
        let role = leader.map(|it| {
            if it == at {
                Role::Leader
            } else {
                Role::Follower
            }
        });
        let node = Some(self.members[at].name.clone());
        Step {
            role,
            node,
            ..Step::of(verb)
        }
    }

    /// Returns the steps that a written one stands for on these nodes. There are none if it makes no sense now, such as the start
    /// of a node that runs. Another cluster elects another leader, so nodes that no step has named yet swap their parts to fit the role.
    pub(super) fn bind(&mut self, written: &Step) -> Vec<Step> {
        let verb = &written.verb;
        let is_meant = |member: &Member| Some(&member.part) == written.node.as_ref();
        let named = self.members.iter().position(is_meant);
        if matches!(verb, Verb::Start | Verb::Heal | Verb::Grow) {
            let ends = |at: &usize| {
                let (member, is_any) = (&self.members[*at], written.node.is_none());
                (is_any || is_meant(member)) && member.absent.as_ref() == Some(verb)
            };
            let ended = (0..self.members.len()).filter(ends);
            return ended.map(|at| self.step(verb.clone(), at)).collect();
        }
        if verb.kind().is_none() {
            return vec![written.clone()];
        }
        let fits = |at: &usize| match (written.role, self.leader) {
            (Some(role), Some(leader)) => (role == Role::Leader) == (leader == *at),
            _ => true,
        };
        let is_new = |at: &usize| !self.members[*at].has_played;
        let mates = named.or(self.leader).map(|at| self.mates(at));
        let mut fitting = self
            .present()
            .into_iter()
            .filter(|at| fits(at) && mates.as_ref().is_none_or(|it| it.contains(at)));
        let at = match named {
            None if written.node.is_none() => fitting.next(),
            Some(at) if !fits(&at) && is_new(&at) => fitting.find(is_new).or(named),
            named => named,
        };
        if let Some((named, at)) = named.zip(at) {
            let part = self.members[named].part.clone();
            self.members[named].part = std::mem::replace(&mut self.members[at].part, part);
        }
        let leads = |at: usize| *verb == Verb::Lead && self.leader == Some(at);
        let at = at.filter(|at| self.members[*at].absent.is_none() && !leads(*at));
        Vec::from_iter(at.map(|at| self.step(verb.clone(), at)))
    }

    /// Returns whether a written step that stands for no step asks for what is the case anyway.
    pub(super) fn is_so(&self, written: &Step) -> bool {
        let is_meant = |at: usize| (written.node.iter()).all(|it| *it == self.members[at].part);
        match written.verb {
            Verb::Start | Verb::Heal => true,
            Verb::Lead => written.role != Some(Role::Follower) && self.leader.is_some_and(is_meant),
            _ => false,
        }
    }

    /// Returns the node that a step names by its real name.
    fn member(&mut self, step: &Step) -> Option<&mut Member> {
        let mut all = self.members.iter_mut();
        all.find(|member| Some(&member.name) == step.node.as_ref())
    }

    /// Takes note of a step that was carried out.
    pub(super) fn follow(&mut self, step: &Step) {
        self.steps += 1;
        let now = self.steps;
        let Some(member) = self.member(step) else {
            let absent = self.members.iter_mut().filter(|it| it.absent.is_some());
            return absent.for_each(|member| member.is_behind = true);
        };
        member.has_played = true;
        match step.verb {
            Verb::Stop | Verb::Kill => member.absent = Some(Verb::Start),
            Verb::Cut => member.absent = Some(Verb::Heal),
            Verb::Shrink => member.absent = Some(Verb::Grow),
            Verb::Start | Verb::Heal | Verb::Replace | Verb::Grow => {
                (member.absent, member.is_behind, member.returned) = (None, false, Some(now));
            }
            _ => {}
        }
    }
}
