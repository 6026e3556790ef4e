//! The links of a story in episodes. Each of their states is recorded as a partition. With a switch, the servers' own packets verify it.
//! Without one, the packet filters cut the nodes into groups.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicU32, Ordering},
};

use history::{
    Nanos, Outcome,
    fault::{Cut, FaultEvent, FaultId, FaultStep},
};

use crate::{
    FaultSpec, Injector, Kind, NemesisOp, Progress, Switch,
    faults::Links,
    switch::{Effect, Link, Rule},
};

pub(super) struct Network<'a> {
    injector: &'a Injector,
    pub(super) switch: Option<Switch>,
    pub(super) names: Vec<String>,
    /// The number of the next fault of any kind.
    next: AtomicU32,
    /// The links that are not open.
    rules: BTreeMap<Link, Rule>,
    /// What was done to single connections, in words, and the nodes at their ends.
    singles: Vec<(String, Vec<usize>)>,
    /// The record of the present state, and the switch's count of stopped packets at its beginning.
    record: Option<(FaultEvent, u64)>,
    /// The groups that packet filters cut off.
    filtered: BTreeMap<Vec<usize>, FaultId>,
    pub(super) progress: Progress,
    /// The written step that has last closed links.
    closer: Option<usize>,
    /// The written steps whose links are not all open again.
    expected: Vec<Expected>,
}

/// The effect that a written step must have on some packet of its links.
struct Expected {
    step: usize,
    links: Vec<Link>,
    effect: Effect,
    /// How often the links had had it before the step.
    before: u64,
}

/// Returns the links from some nodes to others.
pub(super) fn between(from: &[usize], to: &[usize]) -> Vec<Link> {
    let all = from.iter().flat_map(|a| to.iter().map(move |b| (*a, *b)));
    all.filter(|(a, b)| a != b).collect()
}

impl<'a> Network<'a> {
    pub(super) fn new(injector: &'a Injector, switch: Option<Switch>) -> Self {
        let names = injector
            .cluster_and_system()
            .0
            .nodes()
            .iter()
            .map(|it| it.name.clone())
            .collect();
        let (next, rules, singles, record, filtered) = Default::default();
        Self {
            injector,
            switch,
            names,
            next,
            rules,
            singles,
            record,
            filtered,
            progress: Progress::default(),
            closer: None,
            expected: Vec::new(),
        }
    }

    pub(super) fn number(&self) -> FaultId {
        FaultId(self.next.fetch_add(1, Ordering::Relaxed))
    }

    /// Returns the number that the next fault will get.
    pub(super) fn numbered(&self) -> u32 {
        self.next.load(Ordering::Relaxed)
    }

    pub(super) fn named(&self, nodes: &[usize]) -> Vec<String> {
        nodes.iter().map(|at| self.names[*at].clone()).collect()
    }

    /// Demands that the present step has an effect on these links, before they are open again.
    pub(super) fn expect(&mut self, links: &[Link], effect: Effect) {
        if let (Some(switch), Some(step)) = (&self.switch, self.progress.current()) {
            let (links, before) = (links.to_vec(), switch.lock().count(links, effect));
            self.expected.push(Expected {
                step,
                links,
                effect,
                before,
            });
        }
    }

    /// Reports the steps that have had no effect, and can have none any more.
    fn review(&mut self) {
        let is_over =
            |it: &mut Expected| it.links.iter().all(|link| !self.rules.contains_key(link));
        for it in self.expected.extract_if(.., is_over) {
            let count = self
                .switch
                .as_ref()
                .map(|switch| switch.lock().count(&it.links, it.effect));
            if count == Some(it.before) {
                let why = match it.effect {
                    Effect::Stopped => "the servers sent nothing on these links meanwhile",
                    Effect::Released => "the servers had sent nothing that it could release",
                };
                self.progress.miss_at(Some(it.step), why);
            }
        }
    }

    /// Gives links a rule. `leader` is known to lead.
    pub(super) fn set(&mut self, links: &[Link], rule: Rule, leader: Option<usize>) {
        self.switch
            .iter()
            .for_each(|it| it.lock().set(links, Some(rule), 0));
        self.note(links, rule, leader);
    }

    /// Records a rule, and leaves the switch to the caller.
    pub(super) fn note(&mut self, links: &[Link], rule: Rule, leader: Option<usize>) {
        if rule != Rule::Open {
            self.closer = self.progress.current();
        }
        let before = (self.rules.clone(), self.singles.len());
        self.singles.retain(|(_, ends)| {
            rule != Rule::Open || !between(ends, ends).iter().all(|it| links.contains(it))
        });
        self.rules.extend(links.iter().map(|link| (*link, rule)));
        self.rules.retain(|_, rule| *rule != Rule::Open);
        self.review();
        if self.rules != before.0 || self.singles.len() != before.1 {
            self.renew(leader);
        }
    }

    /// Records something that lasts on single connections of these nodes.
    pub(super) fn note_single(&mut self, what: String, nodes: Vec<usize>) {
        self.singles.push((what, nodes));
        self.renew(None);
    }

    /// Records that so many ends of connections were reset.
    pub(super) fn note_reset(&self, what: String, nodes: &[usize], ends: usize) {
        let event = self.event(what, nodes, &[]);
        self.injector.record(
            event,
            format!("{ends} ends of the servers' connections got a reset"),
        );
    }

    pub(super) fn heal(&mut self) {
        self.switch.iter().for_each(|it| it.lock().heal());
        self.rules.clear();
        self.singles.clear();
        self.review();
        self.renew(None);
    }

    /// Returns whether any of these links, or any single connection, keeps data back.
    pub(super) fn holds_any(&self, links: &[Link]) -> bool {
        !self.singles.is_empty()
            || links
                .iter()
                .any(|it| self.rules.get(it) == Some(&Rule::Hold))
    }

    /// Returns the present state in words, unless all links work.
    pub(super) fn words(&self) -> Option<String> {
        self.describe(None).map(|(what, ..)| what)
    }

    /// Returns the largest groups in which all nodes hear each other.
    pub(super) fn groups(&self) -> Vec<Vec<usize>> {
        Links::keeping(self.names.len(), |a, b| !self.rules.contains_key(&(a, b))).groups()
    }

    fn is_one_way(&self) -> bool {
        let mut links = self.rules.keys();
        links.any(|(a, b)| !self.rules.contains_key(&(*b, *a)))
    }

    /// Returns the words for the present state, the nodes that it hits, and its sides.
    fn describe(&self, leader: Option<usize>) -> Option<(String, Vec<usize>, Vec<Vec<usize>>)> {
        let mut parts = Vec::from_iter(self.singles.iter().map(|it| it.0.clone()));
        if self.rules.is_empty() {
            let is_hit = |at: &usize| self.singles.iter().any(|it| it.1.contains(at));
            return (!parts.is_empty()).then(|| {
                (
                    parts.join(", "),
                    (0..self.names.len()).filter(is_hit).collect(),
                    Vec::new(),
                )
            });
        }
        let (groups, size) = (self.groups(), self.names.len());
        let most = groups
            .iter()
            .filter(|it| 2 * it.len() > size)
            .max_by_key(|it| it.len());
        let hit = Vec::from_iter((0..size).filter(|at| most.is_none_or(|it| !it.contains(at))));
        let braces = |nodes: &Vec<usize>| {
            let leads = leader.is_some_and(|at| nodes.contains(&at) && hit.contains(&at));
            format!(
                "{{{}}}{}",
                self.named(nodes).join(" "),
                if leads { " (leader)" } else { "" }
            )
        };
        let shape = if !self.is_one_way() {
            Vec::from_iter(groups.iter().map(braces)).join(" | ")
        } else {
            let mut senders: BTreeMap<Vec<usize>, Vec<usize>> = BTreeMap::new();
            for from in 0..size {
                let deaf =
                    Vec::from_iter((0..size).filter(|to| self.rules.contains_key(&(from, *to))));
                senders.entry(deaf).or_default().push(from);
            }
            senders.remove(&Vec::new());
            let each = senders.iter().map(|(to, from)| {
                format!("what {} sends does not reach {}", braces(from), braces(to))
            });
            format!("one way: {}", Vec::from_iter(each).join("; "))
        };
        parts.insert(0, shape);
        parts.extend(
            self.rules
                .values()
                .any(|it| *it == Rule::Hold)
                .then(|| "data held".to_owned()),
        );
        Some((parts.join(", "), hit, groups))
    }

    pub(super) fn event(&self, what: String, nodes: &[usize], sides: &[Vec<usize>]) -> FaultEvent {
        let now: Nanos = self.injector.now();
        FaultEvent {
            time: now,
            until: now,
            fault: self.number(),
            step: FaultStep::Inject,
            ok: true,
            kind: Kind::Partition.to_string(),
            what,
            nodes: self.named(nodes),
            sides: sides.iter().map(|side| self.named(side)).collect(),
            ..FaultEvent::default()
        }
    }

    /// Ends the record of the last state, and begins that of the present one. A state that has met no packet was no fault.
    fn renew(&mut self, leader: Option<usize>) {
        let Some(stopped) = self.switch.as_ref().map(|it| it.lock().stopped) else {
            return;
        };
        match self.record.take() {
            Some((event, before)) if stopped > before => {
                self.injector.record(
                    event,
                    format!("it stopped {} of the servers' packets", stopped - before),
                );
            }
            Some((event, _)) if *self.next.get_mut() == event.fault.0 + 1 => {
                *self.next.get_mut() -= 1
            }
            _ => {}
        }
        self.record = self.describe(leader).map(|(what, nodes, sides)| {
            let mut event = self.event(what, &nodes, &sides);
            event.facts.cut = Cut {
                one_way: self.is_one_way(),
                isolates_leader: !self.rules.is_empty()
                    && leader.is_some_and(|it| nodes.contains(&it)),
            };
            (event, stopped)
        });
    }

    /// Brings the packet filters up to date, if there is no switch. All nodes but the largest group are cut off in both directions.
    pub(super) fn filter(&mut self) -> Result<(), String> {
        if self.switch.is_some() {
            return Ok(());
        }
        let (mut groups, mut placed) = (self.groups(), Vec::new());
        groups.sort_by_key(|it| std::cmp::Reverse(it.len()));
        for group in &mut groups {
            group.retain(|at| !placed.contains(at));
            placed.extend_from_slice(group);
        }
        let apart = Vec::from_iter(groups.into_iter().skip(1).filter(|it| !it.is_empty()));
        for group in &apart {
            if !self.filtered.contains_key(group) {
                let (fault, spec) = (
                    self.number(),
                    FaultSpec::of(Kind::Partition).aimed([self.named(group).join("+")]),
                );
                self.injector.carry_out(&NemesisOp::Inject {
                    fault,
                    spec,
                    seed: 0,
                });
                self.progress.order(self.closer, fault);
                self.filtered.insert(group.clone(), fault);
            }
        }
        let injector = self.injector;
        let mut ended = self
            .filtered
            .extract_if(.., |group, _| !apart.contains(group));
        ended.try_for_each(|(_, fault)| heal(injector, fault))
    }
}

/// Heals a fault, or says why it may still be in force.
pub(super) fn heal(injector: &Injector, fault: FaultId) -> Result<(), String> {
    match injector.carry_out(&NemesisOp::Heal { fault }) {
        Outcome::Ok(_) => Ok(()),
        Outcome::Fail(why) | Outcome::Info(why) => Err(why.to_string()),
    }
}
