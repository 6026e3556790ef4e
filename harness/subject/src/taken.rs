//! Adds to a finding what the power failure before it took. That often names the cause.

use checkers::{
    Check, Finding, Verdict,
    health::{CODES, NO_RECOVERY, names},
};
use history::fault::FaultEvent;
use nemesis::Kind;

/// The number of losses that a finding quotes.
const QUOTED: usize = 3;

/// Returns the injections of power failures that took something.
pub(crate) fn power_failures(mut events: Vec<FaultEvent>) -> Vec<FaultEvent> {
    events.retain(|it| it.kind == Kind::LoseUnsynced.word() && it.told().next().is_some());
    events
}

/// Extends the explanations of the findings that one of these power failures may have caused. Lost data is not the cause of
/// an outage that a restart has cured.
pub(crate) fn explain(checks: &mut [Check], failures: &[FaultEvent], is_cured: bool) {
    for check in checks {
        if let Verdict::Fail(findings) = &mut check.verdict {
            for finding in findings
                .iter_mut()
                .filter(|it| !is_cured || it.code != NO_RECOVERY)
            {
                finding.explanation += &sentence(finding, failures).unwrap_or_default();
            }
        }
    }
}

fn sentence(finding: &Finding, failures: &[FaultEvent]) -> Option<String> {
    // Damage lasts, while other anomalies count only if the power failed in their midst.
    let lasts = CODES.contains(&finding.code.as_str()) || finding.code.contains("lost");
    let is_before =
        |it: &&FaultEvent| it.time <= finding.until && (lasts || it.until >= finding.from);
    let each = failures.iter().filter(is_before);
    let each = each.flat_map(|it| it.told().map(move |(node, _)| (it, node)));
    // A title begins with the node that stands out.
    let rank = |node: &str| {
        finding
            .title
            .find(node)
            .filter(|_| names(&finding.title, node))
            .map(std::cmp::Reverse)
    };
    let (failure, node) = each.max_by_key(|(it, node)| (rank(node), it.time))?;
    let lines = failure.told().filter(|(teller, _)| *teller == node);
    let lines = Vec::from_iter(lines.map(|(_, line)| format!("“{line}”")));
    let more = match lines.len().saturating_sub(QUOTED) {
        0 => String::new(),
        more => format!(", and {more} more in bug.md"),
    };
    let quoted = lines[..lines.len().min(QUOTED)].join(", ");
    Some(format!(
        " The power failure at {} took from {node}: {quoted}{more}.",
        failure.time
    ))
}

#[cfg(test)]
mod tests {
    use history::{
        Nanos,
        fault::{FaultId, FaultStep},
    };

    use super::*;

    fn failure(second: u64, detail: &str) -> FaultEvent {
        let time = Nanos(second * 1_000_000_000);
        FaultEvent {
            time,
            until: time,
            fault: FaultId(0),
            step: FaultStep::Inject,
            ok: true,
            kind: "lose-unsynced".to_owned(),
            what: String::new(),
            nodes: Vec::new(),
            sides: Vec::new(),
            detail: detail.to_owned(),
        }
    }

    #[test]
    fn a_finding_quotes_the_last_loss_of_its_node_before_it() {
        let failures = [
            failure(1, "> n1: a"),
            failure(2, "> n1: b\n> n2: c"),
            failure(3, "> n2: d"),
            failure(9, "> n1: e"),
        ];
        let said = |code: &str, title: &str| {
            let when = (Nanos(5_000_000_000), Nanos(6_000_000_000));
            let finding = crate::health::finding((code, ""), title.to_owned(), String::new(), when);
            sentence(&finding, &failures).map(|text| text.split_once("from ").unwrap().1.to_owned())
        };
        assert_eq!(said("no-restart", "n1 does not start").unwrap(), "n1: “b”.");
        assert_eq!(
            said("diverged", "n1 holds other data than n2 and n3").unwrap(),
            "n1: “b”."
        );
        assert_eq!(said("lost-write", "lost write").unwrap(), "n2: “d”.");
        assert_eq!(said("stale-read", "stale read"), None);
    }
}
