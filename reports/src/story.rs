//! Describes a run in a paragraph: what ran, against which system, under which faults, and with which result.

use std::collections::BTreeMap;

use history::Nanos;

use crate::{
    Conclusion, Report,
    number::{count, grouped, list, nanos},
};

const STOPPED: &str = " The run was stopped early, but a violation still counts.";

/// Returns a few plain sentences about the run. Each of them is computed from the report.
pub(crate) fn paragraph(report: &Report) -> String {
    format!("{} {}", circumstances(report), result(report))
}

/// Returns the paragraph for a page that has told its finding already.
pub(crate) fn after_finding(report: &Report) -> String {
    circumstances(report) + if report.meta.interrupted { STOPPED } else { "" }
}

fn circumstances(report: &Report) -> String {
    let mut sentences = vec![what_ran(report)];
    sentences.extend(faults(report));
    sentences.extend(untested(report));
    sentences.extend(ended(report));
    sentences.join(" ")
}

fn what_ran(report: &Report) -> String {
    let meta = &report.meta;
    let mut subject = match (meta.target.as_str(), &meta.target_version) {
        ("", _) => "The system".to_owned(),
        (target, None) => target.to_owned(),
        (target, Some(version)) => format!("{target} {}", crate::number::short_digests(version)),
    };
    match meta.nodes.len() {
        0 => {}
        n => subject = format!("{subject} on {}", count(n as u64, "node", "nodes")),
    }
    let c = report.stats.counts;
    if c.total() == 0 {
        return match report.meta.duration {
            Nanos(0) => format!("{subject} received no operations."),
            lasted => format!("{subject} received no operations in {}.", nanos(lasted)),
        };
    }
    let mut text = format!(
        "{subject} received {}",
        count(c.total(), "operation", "operations")
    );
    if report.timed {
        text.push_str(&format!(" in {}", nanos(report.meta.duration)));
    }
    if let Some(keys) = meta.keys {
        text.push_str(&format!(" on {}", count(keys, "key", "keys")));
    }
    let (ok, fail, info) = (grouped(c.ok), grouped(c.fail), grouped(c.info));
    text.push_str(&match (c.fail, c.info) {
        (0, 0) if c.ok == 1 => ": it succeeded.".to_owned(),
        (0, 0) => ": all succeeded.".to_owned(),
        (_, 0) => format!(": {ok} succeeded and {fail} failed."),
        (0, _) => format!(": {ok} succeeded, and the outcome of {info} is unknown."),
        _ => format!(": {ok} succeeded, {fail} failed, and the outcome of {info} is unknown."),
    });
    text
}

fn faults(report: &Report) -> Option<String> {
    let n = report.fault_counts;
    if n.planned == 0 {
        return (!report.meta.imported).then(|| "No fault was injected.".to_owned());
    }
    // For each kind of fault: the number of planned faults, and the number of injected ones.
    let mut kinds: BTreeMap<&str, (u64, u64)> = BTreeMap::new();
    for fault in &report.faults {
        let (planned, injected) = kinds.entry(fault.span.name()).or_default();
        *planned += 1;
        *injected += u64::from(fault.span.injected.is_some());
    }
    let kinds: Vec<String> = kinds
        .into_iter()
        .map(|(kind, (planned, injected))| match injected {
            _ if n.injected == 0 || injected == planned => {
                format!("{kind} × {}", grouped(planned))
            }
            _ => format!("{kind} × {} of {}", grouped(injected), grouped(planned)),
        })
        .collect();
    if report.meta.imported {
        let all = count(n.planned, "fault", "faults");
        return Some(format!("The history records {all} ({}).", list(&kinds)));
    }
    let seen = match n.verified {
        _ if n.injected == 0 => String::new(),
        0 if n.planned == 1 => ", without a confirmed effect".to_owned(),
        0 => ", none of them with a confirmed effect".to_owned(),
        v if v == n.planned && v == 1 => ", with a confirmed effect".to_owned(),
        v if v == n.planned => ", all of them with a confirmed effect".to_owned(),
        v => format!(", {} of them with a confirmed effect", grouped(v)),
    };
    let did = match (n.injected, n.planned) {
        (i, p) if i == p => format!("{} injected", count(p, "fault was", "faults were")),
        (0, p) => format!(
            "{} planned, but none was injected",
            count(p, "fault was", "faults were")
        ),
        (i, p) => format!(
            "{} planned and {} of them injected",
            count(p, "fault was", "faults were"),
            grouped(i)
        ),
    };
    let mut text = format!("During this time, {did} ({}){seen}", list(&kinds));
    if n.healed < n.injected {
        text.push_str(&format!(
            "; {} not healed by the run itself",
            count(n.injected - n.healed, "was", "were")
        ));
    }
    text.push('.');
    Some(text)
}

fn ended(report: &Report) -> Option<String> {
    let nodes = &report.meta.ended;
    let gone = |nodes: &str| {
        format!(
            "After all faults were healed, {} was not running on {nodes}: it had exited on its own, and its log may \
             say why.",
            match report.meta.target.as_str() {
                "" => "the system",
                target => target,
            }
        )
    };
    (!nodes.is_empty()).then(|| gone(&list(nodes)))
}

fn untested(report: &Report) -> Option<String> {
    let kinds = list(&report.unverified());
    (!kinds.is_empty())
        .then(|| format!("The run says nothing about {kinds}: no such fault was verified."))
}

fn result(report: &Report) -> String {
    let judged = grouped(report.stats.counts.total());
    match report.conclusion {
        Conclusion::Pass => format!(
            "No violation was found in {}. This is evidence, not proof.",
            crate::states::tried(report).map_or(format!("{judged} operations"), |states| format!(
                "{states}; these operations and faults are those of one state"
            ))
        ),
        Conclusion::Unknown => {
            let why = report.causes.first().map_or("", |c| c.text.as_str());
            let errors = match report.stats.frequent_errors() {
                none if none.is_empty() => String::new(),
                some => format!(" The most frequent errors: {}.", some.join("; ")),
            };
            format!("No violation was found, but that means little here: {why}.{errors}")
        }
        Conclusion::Fail => {
            let n = report.findings.len();
            let Some(first) = report.findings.iter().min_by_key(|it| it.finding.seen_at()) else {
                return String::new();
            };
            let mut verified = first.during.iter().filter(|d| d.verified);
            let during = match verified.next() {
                // Only experiments can tell which of several faults is to blame.
                Some(_) if verified.next().is_some() => {
                    format!(", amid {} faults", first.during.len())
                }
                Some(d) => format!(", while {} was active", d.label),
                None => match first.during.first() {
                    Some(d) => format!(", while {} may have been active", d.label),
                    None if report.meta.imported => String::new(),
                    None => ", while no fault was active".to_owned(),
                },
            };
            let title = &first.finding.title;
            let mut text = if n == 1 {
                format!("One violation was found: {title}{during}.")
            } else {
                format!(
                    "{} violations were found. The first one: {title}{during}.",
                    grouped(n as u64)
                )
            };
            if report.meta.interrupted {
                text.push_str(STOPPED);
            }
            text
        }
    }
}
