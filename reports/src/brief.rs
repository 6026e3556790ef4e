//! The text at the top of a report: what the violated property means, how sure the verdict is, and which commands to
//! type next.

use crate::{
    Conclusion, FindingView, Report,
    finding::rerun,
    glossary,
    number::{count, list},
};

/// The maximum number of doubts that the text lists. A doubt is a reason why a finding could be wrong.
const MAX_DOUBTS: usize = 3;

/// Returns the meanings of the violated properties, in plain words. If none is violated, returns the meaning of the expected
/// property. Returns at most two meanings.
pub(crate) fn meanings(r: &Report) -> Vec<glossary::Entry> {
    let mut names: Vec<&str> = match r.conclusion {
        Conclusion::Fail => {
            let findings = r.findings.iter();
            findings.map(|f| f.finding.property.as_str()).collect()
        }
        _ => vec![r.meta.expectation.as_str()],
    };
    names.dedup();
    let known = names.into_iter().filter_map(glossary::of);
    let mut known: Vec<glossary::Entry> = known.collect();
    known.dedup();
    known.truncate(2);
    known
}

/// Returns how sure the verdict is, in a few sentences. `first` is the finding with which the page begins.
pub(crate) fn sure(r: &Report, first: Option<&FindingView>) -> String {
    match r.conclusion {
        Conclusion::Fail => {
            let Some(first) = first else {
                return String::new();
            };
            let open: Vec<&str> = first
                .doubts
                .iter()
                .filter(|d| !d.settled)
                .map(|d| d.text.as_str())
                .collect();
            let certain = match first.finding.confidence.as_str() {
                "" => "The operations of the proof contradict each other",
                words => words,
            };
            let proof = match first.rows.len() {
                0 => String::new(),
                n => format!("; {} it", count(n as u64, "operation proves", "operations prove")),
            };
            let mut text = sentence(&format!("{certain}{proof}. "));
            text.push_str(&match (first.doubts.len(), open.as_slice()) {
                (0, _) => "schism did not check whether the test itself could be wrong.".to_owned(),
                (n, []) => format!(
                    "Could the test be wrong? {} checked, and nothing suggests that it is.",
                    count(n as u64, "point was", "points were")
                ),
                (_, open) => format!(
                    "Could the test be wrong? Check this first: {}.{}",
                    open[..open.len().min(MAX_DOUBTS)].join("; "),
                    match open.len().saturating_sub(MAX_DOUBTS) {
                        0 => String::new(),
                        more => format!(" The finding lists {more} more."),
                    }
                ),
            });
            text
        }
        Conclusion::Pass => format!(
            "This is evidence, not proof: {} and {} that took effect were checked. Other operations, other timing or \
             other faults may still reveal a violation.",
            count(r.stats.counts.total(), "operation", "operations"),
            count(r.fault_counts.verified, "fault", "faults"),
        ),
        Conclusion::Unknown if r.meta.interrupted => {
            let judged = r.checks.iter().filter(|c| c.conclusion == Conclusion::Pass);
            let judged: Vec<&str> = judged.map(|c| c.name.as_str()).collect();
            match judged.is_empty() {
                true => "Not at all: the run was stopped before there was anything to check.".to_owned(),
                false => format!(
                    "Not enough: the run was stopped early. {} checked the {} made until then and found nothing{}",
                    list(&judged),
                    count(r.stats.counts.total(), "operation", "operations"),
                    match r.meta.phases.final_reads {
                        None => ", but there were no final reads.",
                        Some(_) => ".",
                    }
                ),
            }
        }
        Conclusion::Unknown => {
            "Not enough to say anything about the system: no violation was found, but there is too little evidence.".to_owned()
        }
    }
}

/// Returns the commands to type next, each with what it does.
pub(crate) fn next(r: &Report, first: Option<&FindingView>) -> Vec<(String, String)> {
    let meta = &r.meta;
    let known = !meta.imported && !meta.run.is_empty();
    let does = |command: String, does: &str| (command, does.to_owned());
    match r.conclusion {
        Conclusion::Fail => {
            let (mut next, number) = (Vec::new(), first.map_or(1, |it| it.number));
            next.extend(
                meta.showing(number)
                    .map(|c| does(c, "shows the finding in the terminal")),
            );
            if known {
                next.push(does(
                    crate::command::schism(format!("repro {} --tries 20", meta.run)),
                    "repeats the run, and reports how often the finding recurs",
                ));
                next.push(does(
                    crate::command::schism(format!("shrink {}/{number}", meta.run)),
                    "finds the fewest faults and operations that still produce the finding",
                ));
            }
            next
        }
        Conclusion::Unknown => rerun(meta)
            .map(|(command, _)| does(command, "runs it again"))
            .into_iter()
            .collect(),
        Conclusion::Pass => rerun(meta)
            .map(|(command, _)| {
                does(
                    command,
                    "runs it again; use another --seed for different random choices",
                )
            })
            .into_iter()
            .collect(),
    }
}

/// Returns the text with a capital first letter.
fn sentence(text: &str) -> String {
    let mut chars = text.chars();
    let first = chars.next().map(|c| c.to_uppercase().to_string());
    first.unwrap_or_default() + chars.as_str()
}
