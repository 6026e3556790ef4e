//! The pass over the journal of a long run: counts every call, and keeps those that the checkers and the report need.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use checkers::{
    Available, Classifier,
    cap::{Meter, Service, Use},
    convergence::Sample,
    durability::Durability,
    health::Intact,
    sieve::WindowedCheck,
};
use history::{Codec, History, Index, Key, Listener, NodeId, Nodes, Outcome, Process, Span};
use reports::{Overview, Summary, across::Brief};

use crate::judge::{RunRecord, findings};

/// The number of first calls that are kept. They show how healthy nodes refuse reads.
const FIRST: u64 = 2000;
/// The number of failed final reads that are kept for each node. A node may get its first reads at the end.
const REFUSED: u64 = 10;
/// The largest number of calls in the sample.
const SAMPLE: usize = 100_000;
/// The largest number of calls with a corrupt value or a malformed answer that are kept.
const CORRUPT: u32 = 1000;
/// The number of events before and after the call in focus whose calls are kept.
const BESIDE: u64 = 1000;

/// The state of the pass.
pub(super) struct Survey<'a, O: Codec> {
    circumstances: &'a RunRecord,
    classifier: Classifier<O>,
    sifting: Option<&'a mut WindowedCheck<O>>,
    /// The calls in the proofs of an earlier check.
    witnesses: BTreeSet<Index>,
    overview: Overview,
    durability: Option<Durability<O>>,
    picked: Vec<Span<O>>,
    kept: Vec<Span<O>>,
    meter: Meter<'a>,
    /// Every `stride`th call.
    sample: Vec<Span<O>>,
    stride: u64,
    calls: u64,
    served: u64,
    missed: u64,
    names: Nodes,
    corrupt: u32,
    has_changed: bool,
    /// For each key, whether a final read of it has succeeded.
    keys: HashMap<Key, bool>,
    /// The last final read that succeeded in each process, and the last on each node that did not.
    last_reads: BTreeMap<(Option<NodeId>, Option<Process>), Span<O>>,
    /// The number of final reads that have failed on each node.
    refused: BTreeMap<Option<NodeId>, u64>,
    /// The final reads on which the nodes are compared, and their positions by their descriptions.
    compared: (Sample, Vec<Vec<Span<O>>>, BTreeMap<String, usize>),
}

/// The results of the pass.
pub(super) struct Found<O: Codec> {
    /// The projection that the workload's checkers judge.
    pub(super) picked: History<O>,
    /// The calls for the report and for the other checkers, as they were recorded.
    pub(super) kept: History<O>,
    pub(super) summary: Summary,
    pub(super) speed: Option<Brief>,
    pub(super) service: Service,
    pub(super) keys: (usize, Vec<Key>),
    pub(super) served: u64,
    pub(super) missed: u64,
    pub(super) durability: Option<Durability<O>>,
}

impl<'a, O: Codec> Survey<'a, O> {
    pub(super) fn new(
        circumstances: &'a RunRecord,
        nodes: &Nodes,
        classifier: Classifier<O>,
        sifting: Option<&'a mut WindowedCheck<O>>,
        durability: Option<Durability<O>>,
    ) -> Self {
        let findings = findings(circumstances.judged.as_deref().unwrap_or_default());
        Self {
            circumstances,
            classifier,
            sifting,
            witnesses: findings
                .flat_map(|finding| finding.witness.iter().copied())
                .chain(circumstances.answer.iter().flat_map(|it| it.events()))
                .collect(),
            overview: Overview::new(&circumstances.meta, nodes, &circumstances.faults),
            durability,
            picked: Vec::new(),
            kept: Vec::new(),
            meter: Meter::new(
                &circumstances.faults,
                nodes,
                &circumstances.health.quorums(),
                circumstances.meta.duration,
            ),
            sample: Vec::new(),
            stride: 1,
            calls: 0,
            served: 0,
            missed: 0,
            names: nodes.clone(),
            corrupt: 0,
            has_changed: false,
            keys: HashMap::new(),
            last_reads: BTreeMap::new(),
            refused: BTreeMap::new(),
            compared: Default::default(),
        }
    }

    /// Returns whether a call is the first of a kind that a checker of every run looks for.
    fn is_first(&mut self, call: &Span<O>) -> bool {
        self.served += u64::from(Available::is_served(call.outcome.status()));
        let is_first = match &call.outcome {
            Outcome::Ok(_) => {
                (self.classifier.changes)(&call.call)
                    && !std::mem::replace(&mut self.has_changed, true)
            }
            Outcome::Fail(_) | Outcome::Info(_) => {
                let faults = &self.circumstances.faults;
                let is_corrupt = Intact { faults }.suspects(&call.row()) && self.corrupt < CORRUPT;
                self.corrupt += u32::from(is_corrupt);
                let is_missed = Available::is_missed(&call.row(), &self.names, faults);
                self.missed += u64::from(is_missed);
                is_corrupt || is_missed && self.missed == 1
            }
        };
        is_first || self.calls <= FIRST
    }

    fn is_in_focus(&self, call: &Span<O>) -> bool {
        let is_near = |event: Index| {
            self.circumstances
                .focus
                .is_some_and(|focus| focus.abs_diff(event.0.into()) <= BESIDE)
        };
        is_near(call.invoked) || call.completed.is_some_and(is_near)
    }

    fn final_read(&mut self, call: Span<O>) {
        let is_ok = matches!(call.outcome, Outcome::Ok(_));
        let (sample, reads, places) = &mut self.compared;
        if is_ok && self.classifier.holds.is_some() {
            let at = *places
                .entry(O::describe_call(&call.call))
                .or_insert(reads.len());
            reads.resize_with(reads.len().max(at + 1), Vec::new);
            reads[at].push(call.clone());
            sample.thin(reads, places);
        }
        let refused = self.refused.entry(call.node).or_default();
        *refused += u64::from(!is_ok);
        if !is_ok && *refused <= REFUSED {
            self.kept.push(call.clone());
        }
        self.last_reads
            .insert((call.node, is_ok.then_some(call.process)), call);
    }

    pub(super) fn finish(mut self, nodes: &Nodes) -> Found<O> {
        let history = |spans| History::of_spans(nodes.clone(), spans);
        let sample = history(self.sample);
        let (summary, numbers) = self.overview.finish(&sample);
        self.kept.extend(sample.into_spans());
        self.kept.extend(self.last_reads.into_values());
        self.kept.extend(self.compared.1.into_iter().flatten());
        let all = self.keys.len();
        let mut missed: Vec<Key> = self
            .keys
            .into_iter()
            .filter(|(_, is_read)| !is_read)
            .map(|(key, _)| key)
            .collect();
        missed.sort_unstable();
        Found {
            picked: history(self.picked),
            kept: history(self.kept),
            summary,
            speed: numbers.brief(),
            service: self.meter.finish(),
            keys: (all, missed),
            served: self.served,
            missed: self.missed,
            durability: self.durability,
        }
    }
}

impl<O: Codec> Listener<O> for Survey<'_, O> {
    fn ended(&mut self, call: Span<O>, _: &[Span<O>]) {
        self.calls += 1;
        let is_read = (self.classifier.is_read)(&call.call);
        let picked = self
            .sifting
            .as_mut()
            .and_then(|sifting| sifting.pick(&call));
        let is_needed =
            self.overview.add(&call.row(), is_read) | self.is_first(&call) | picked.is_some();
        let final_reads = self.circumstances.meta.phases.final_reads;
        if let (Some(durability), Some(reads)) = (&mut self.durability, final_reads)
            && let Some(call) = durability
                .needs_all_calls()
                .then_some(&call)
                .or(picked.as_ref())
        {
            durability.record(call, &(reads.from..=reads.until));
        }
        self.picked.extend(picked);
        let mut events = [call.invoked].into_iter().chain(call.completed);
        if is_needed || events.any(|it| self.witnesses.contains(&it)) || self.is_in_focus(&call) {
            self.kept.push(call.clone());
        }
        let changes = (self.classifier.changes)(&call.call);
        self.meter.add(&call.row(), Use::of(is_read, changes));
        let is_final = is_read && final_reads.is_some_and(|phase| call.start >= phase.from);
        if let Some(key) = O::key(&call.call) {
            *self.keys.entry(key.clone()).or_default() |=
                is_final && matches!(call.outcome, Outcome::Ok(_));
        }
        if self.calls.is_multiple_of(self.stride) {
            self.sample.push(call.clone());
        }
        if self.sample.len() == SAMPLE {
            self.sample = self.sample.drain(..).skip(1).step_by(2).collect();
            self.stride *= 2;
        }
        if is_final {
            self.final_read(call);
        }
    }
}
