//! Prepares findings for a report. A finding is a violation that a checker found. The report shows it with the checker's
//! explanation, the calls that prove the violation, and the faults that were in force.

use checkers::Finding;
use history::{Key, Nanos, Row, Table};
use serde::Serialize;

use crate::{
    Counts, Doubt, FaultView, OutcomeKind, RunMeta, abridge, doubt,
    escape::{PROSE, VALUE, inert},
    models::{Family, catalogued, is_about_a_node, known, words},
};

/// One call, as a row of a table.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct OpRow {
    /// The index of the call's invocation in the history.
    pub index: u32,
    /// The number of the process that made the call.
    pub process: u32,
    /// The name of the node that was asked; `?` if it is not known.
    pub node: String,
    /// The call and its answer, in words: `read 17 → 88`.
    pub text: String,
    /// In a proof, the parts of that text that matter.
    #[serde(skip)]
    pub steps: Vec<String>,
    /// The outcome of the call.
    pub outcome: OutcomeKind,
    /// The reason for a `fail` or `info` outcome; empty for `ok`.
    pub reason: String,
    /// The time at which the call was sent.
    pub start: Nanos,
    /// The time at which the call ended, if it did.
    pub end: Option<Nanos>,
    /// Whether the times of the call are known.
    pub timed: bool,
}

impl OpRow {
    pub(crate) fn new(history: &dyn Table, span: &Row<'_>, timed: bool) -> Self {
        let text = span.call.describe();
        let reason = span
            .outcome
            .reason()
            .map(ToString::to_string)
            .unwrap_or_default();
        Self {
            index: span.invoked.0,
            process: span.process.0,
            node: inert(history.receiver_name(span), VALUE),
            text: inert(&history.stand_ins().as_edn(&text), VALUE),
            steps: Vec::new(),
            outcome: OutcomeKind::of(span.outcome),
            reason: inert(&reason, VALUE),
            start: span.start,
            end: span.end,
            timed,
        }
    }

    /// Adds the steps that matter. They also replace a text that was cut off.
    fn in_proof(mut self, steps: Vec<String>) -> Self {
        if self.text.chars().count() > VALUE {
            self.text = abridge::ends(&steps.join(", "), VALUE);
        }
        Self { steps, ..self }
    }

    /// Returns the time of the call: `0:31.198–0:31.204`. If the call was never seen to end, `…` replaces the end time.
    /// The text is empty if no time is known.
    pub fn when(&self) -> String {
        match self.end {
            _ if !self.timed => String::new(),
            Some(end) => format!("{}–{end}", self.start),
            None => format!("{}–…", self.start),
        }
    }
}

/// A fault that may have been in force during a finding or a call.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct During {
    /// The number of the fault in the report, from 1.
    pub number: usize,
    /// The short description of the fault: `partition {n1 n2} | {n3 n4 n5}`.
    pub label: String,
    /// Whether a probe saw the fault take effect.
    pub verified: bool,
    /// Sentences that say what the fault was, whether a probe saw it take effect, and what it did to the nodes that were asked.
    pub sentence: String,
}

/// A finding, with everything that a report says about it.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FindingView {
    /// The number of the finding in this report, from 1.
    pub number: usize,
    /// The finding as the checker described it. Its texts contain no invisible or control characters (see
    /// [`escape`](crate::escape)).
    pub finding: Finding,
    /// The time of the finding, in a sentence.
    pub when: String,
    /// The calls that prove the violation (the witness), in the order in which they were made.
    pub rows: Vec<OpRow>,
    /// The number of the witness's calls that are missing from the history. It is 0 for a correct checker.
    pub missing: u64,
    /// The faults that may have been in force between the first call of the proof and the moment at which the harm was seen.
    pub during: Vec<During>,
    /// The reasons to trust or to doubt the finding. A report lists them because the test itself could be wrong. Each reason is
    /// computed from the record of the run.
    pub doubts: Vec<Doubt>,
    /// The commands that show or repeat the finding, each with what it does.
    pub again: Vec<(String, String)>,
    /// The consistency models that the finding violates, rules out, or leaves open.
    pub models: Reach,
}

/// The consistency models that a finding violates, rules out, or leaves open, and what is known about its anomaly.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Reach {
    /// The weakest models that the finding violates.
    pub broken: Vec<String>,
    /// The stronger models that are ruled out because they imply a violated model.
    pub impossible: Vec<String>,
    /// The strongest models that are still possible in spite of the finding.
    pub open: Vec<String>,
    /// The meaning of the anomaly, if it is in the catalogue.
    pub anomaly: Option<&'static str>,
    /// The usual causes of the anomaly, if it is in the catalogue.
    pub causes: Option<&'static str>,
}

/// The run that a finding is about.
pub(crate) struct Run<'a> {
    pub(crate) history: &'a dyn Table,
    /// Whether the history has all calls of the run.
    pub(crate) is_whole: bool,
    pub(crate) faults: &'a [FaultView],
    pub(crate) meta: &'a RunMeta,
    /// Whether any event has a time.
    pub(crate) timed: bool,
}

impl FindingView {
    pub(crate) fn new(number: usize, finding: Finding, run: &Run<'_>) -> Self {
        let Run {
            history,
            is_whole,
            faults,
            meta,
            timed,
        } = *run;
        let spans: Vec<Row<'_>> = finding
            .witness
            .iter()
            .filter_map(|i| Some(history.row(history.position(*i).ok()?)))
            .collect();
        let rows: Vec<OpRow> = spans
            .iter()
            .zip(abridge::steps(history, &spans, &finding))
            .map(|(span, steps)| OpRow::new(history, span, timed).in_proof(steps))
            .collect();
        let mut nodes: Vec<String> = rows
            .iter()
            .map(|r| r.node.clone())
            .filter(|n| n != "?")
            .collect();
        nodes.sort_unstable();
        nodes.dedup();
        let (from, seen) = match timed {
            true => (finding.from, finding.seen_at().max(finding.from)),
            false => events(&finding, &spans),
        };
        let is_recorded = |fault: &FaultView| meta.imported && fault.span.verified.is_none();
        let during: Vec<During> = faults
            .iter()
            .enumerate()
            .filter(|(_, f)| f.span.overlaps(from, seen))
            .map(|(i, f)| match is_recorded(f) {
                true => recorded(i + 1, f, timed),
                false => during(i + 1, f, &nodes),
            })
            .collect();
        let doubts = doubt::examine(
            &finding,
            &spans,
            is_whole.then_some(history),
            during
                .iter()
                .find(|it| !it.verified && !is_recorded(&faults[it.number - 1])),
            meta,
            timed,
        );
        let mut again = Vec::new();
        again.extend(meta.judging().map(|command| {
            let does = "checks the recorded history again; the verdict is always the same";
            (command, does.to_owned())
        }));
        again.extend(meta.showing(number).map(|command| {
            let does = "shows this finding in the terminal, with every operation";
            (command, does.to_owned())
        }));
        again.extend(rerun(meta));
        Self {
            number,
            when: when(&finding, during.is_empty() && !meta.imported, timed),
            missing: (finding.witness.len() - rows.len()) as u64,
            finding: clean(finding),
            rows,
            during,
            doubts,
            again,
            models: Reach::default(),
        }
    }

    /// Computes which models of this family the finding violates, rules out, or leaves open.
    pub(crate) fn place(&mut self, family: Family) {
        let named = |models: Vec<&str>| models.into_iter().map(words).collect();
        let family = match is_about_a_node(&self.finding) {
            true => Family::Others,
            false => family,
        };
        let (broken, impossible) = family.broken(&self.finding);
        let known = match family {
            Family::Transactions => known(&self.finding),
            _ => catalogued(&self.finding),
        };
        self.models = Reach {
            broken: named(broken),
            impossible: named(impossible),
            open: named(family.left_open(&self.finding)),
            anomaly: known.map(|k| k.0),
            causes: known.map(|k| k.1),
        };
    }

    /// Returns the name that the explanation has for a call of the proof, such as `T1`.
    pub(crate) fn name_of(&self, row: &OpRow) -> Option<String> {
        let Finding { named, order, .. } = &self.finding;
        // A verdict of an earlier release has only the cycle. The other calls follow it.
        let cycle = order
            .iter()
            .map(|it| it.before)
            .filter(|_| named.is_empty());
        let mut all = Vec::from_iter(named.iter().copied().chain(cycle));
        if named.is_empty() && !order.is_empty() {
            let others = self
                .finding
                .witness
                .iter()
                .filter(|it| order.iter().all(|step| step.before != **it));
            all.extend(others);
        }
        Some(format!(
            "T{}",
            all.iter().position(|it| it.0 == row.index)? + 1
        ))
    }

    /// Returns at most `most` calls of the proof: the first ones, and the one that shows the harm.
    pub(crate) fn excerpt(&self, most: usize) -> Vec<OpRow> {
        let mut rows = Vec::from_iter(self.rows.iter().take(most).cloned());
        let later = self.rows.iter().skip(most).find(|it| self.is_wrong(it));
        if let Some((last, wrong)) = rows.last_mut().zip(later) {
            last.clone_from(wrong);
        }
        rows
    }

    /// Returns whether this call of the proof shows the harm.
    pub(crate) fn is_wrong(&self, row: &OpRow) -> bool {
        self.finding.shown_by.is_some_and(|it| it.0 == row.index) && !is_about_a_node(&self.finding)
    }

    /// Returns the size of the proof, compared with all calls: `3 calls of 82,114 are enough to prove it`.
    pub fn size(&self, of: Counts) -> String {
        use crate::number::{count, grouped};
        let rows = self.rows.len() as u64 + self.missing;
        if checkers::own::is_own(&self.finding.code) && !self.finding.minimal {
            match rows {
                0 => "Your checker names no operations".to_owned(),
                _ => format!(
                    "Your checker names {rows} of {} operations",
                    grouped(of.total())
                ),
            }
        } else if self.finding.witness.is_empty() && self.finding.property == "available" {
            "The evidence is the count of all operations".to_owned()
        } else if self.finding.witness.is_empty() {
            "The evidence comes from the nodes, not from operations".to_owned()
        } else if let Some(given) = self.finding.given.filter(|_| self.finding.minimal) {
            format!(
                "{} of {} {} it, given the state after {}",
                count(rows, "operation", "operations"),
                grouped(of.total()),
                if rows == 1 { "proves" } else { "prove" },
                count(given, "earlier operation", "earlier operations"),
            )
        } else if self.finding.minimal {
            format!(
                "{} of {} {} enough to prove it",
                count(rows, "operation", "operations"),
                grouped(of.total()),
                if rows == 1 { "is" } else { "are" }
            )
        } else {
            format!(
                "reduced to {} of {}, not minimal",
                count(rows, "operation", "operations"),
                grouped(of.total())
            )
        }
    }
}

/// Returns the first event of a proof and the one that shows the harm, as the faults of a history without times count.
fn events(finding: &Finding, proof: &[Row<'_>]) -> (Nanos, Nanos) {
    let shown = proof
        .iter()
        .filter(|it| finding.shown_by.is_none_or(|by| by == it.invoked));
    let last = shown.map(|it| it.completed.unwrap_or(it.invoked)).max();
    [proof.first().map(|it| it.invoked), last]
        .map(|it| Nanos(it.map_or(0, |it| it.0.into())))
        .into()
}

/// Returns a moment of a fault. In a history without times, it is the index of an event.
pub(crate) fn moment(at: &Nanos, timed: bool) -> String {
    match timed {
        true => at.to_string(),
        false => format!("event {}", at.0),
    }
}

/// Describes a fault of a history file.
fn recorded(number: usize, fault: &FaultView, timed: bool) -> During {
    let from = moment(&fault.span.injected.unwrap_or(fault.span.began), timed);
    During {
        number,
        label: fault.label.clone(),
        verified: false,
        sentence: format!("{} (injected at {from}, says the history).", fault.label),
    }
}

fn when(finding: &Finding, no_fault: bool, timed: bool) -> String {
    if !timed {
        return "The record has no times, only the order of its events.".to_owned();
    }
    let (from, until) = (finding.from, finding.seen_at().max(finding.from));
    let fault = match no_fault {
        true => ". No fault was active at the time.",
        false => ".",
    };
    let lasted = crate::number::span(until.since(from));
    format!("{from}–{until} ({lasted}){fault}")
}

/// Returns a pair: the command that repeats the run with the same random decisions, and a description of that command. Returns
/// `None` if the command is not known.
pub(crate) fn rerun(meta: &RunMeta) -> Option<(String, String)> {
    let seed = meta.seed.as_ref()?;
    if meta.argv.is_empty() {
        return None;
    }
    // `schism repro` and `schism shrink` make many runs, so their command line would not repeat just this one. Repeat such a run
    // from its record instead.
    let tried = |arg: &String| arg == "repro" || arg == "shrink";
    if meta.argv.iter().skip(1).any(tried) {
        let does =
            "repeats the run with the recorded faults, and reports how often the violation appears";
        return Some((
            crate::command::schism(format!("repro {}", meta.run)),
            does.to_owned(),
        ));
    }
    let mut argv: Vec<&str> = vec!["schism"];
    argv.extend(meta.argv.iter().skip(1).map(String::as_str));
    if !argv
        .iter()
        .any(|a| *a == "--seed" || a.starts_with("--seed="))
    {
        // The words after `--` belong to the program under test.
        let end = argv.iter().position(|a| *a == "--").unwrap_or(argv.len());
        argv.splice(end..end, ["--seed", seed]);
    }
    let line = shlex::try_join(argv).ok()?;
    Some((
        line,
        "repeats the run with the same random choices; the system's own timing may differ"
            .to_owned(),
    ))
}

pub(crate) fn during(number: usize, fault: &FaultView, nodes: &[String]) -> During {
    let injected = match fault.span.injected {
        Some(at) => format!("injected {at}"),
        None => format!("tried at {}, may have had an effect", fault.span.began),
    };
    let effect = fault.effect_on(nodes);
    let mut sentence = format!("{} ({injected}, {}).", fault.label, fault.verification());
    if !effect.is_empty() {
        sentence.push(' ');
        sentence.push_str(&effect);
    }
    During {
        number,
        label: fault.label.clone(),
        verified: fault.span.took_effect(),
        sentence,
    }
}

fn clean(mut f: Finding) -> Finding {
    f.code = inert(&f.code, VALUE);
    f.title = inert(&f.title, VALUE);
    f.property = inert(&f.property, VALUE);
    f.explanation = inert(&f.explanation, PROSE);
    f.confidence = inert(&f.confidence, VALUE);
    for name in f.nodes.iter_mut().chain(&mut f.workload) {
        *name = inert(name, VALUE);
    }
    for line in &mut f.output {
        *line = inert(&line.replace('\t', "    "), PROSE);
    }
    for step in &mut f.order {
        step.because = inert(&step.because, PROSE);
    }
    f.key = f.key.map(|k| match k {
        Key::Text(t) => Key::Text(inert(&t, VALUE).into()),
        int => int,
    });
    f
}
