//! Adds to a finding what the power failure before it took. That often names the cause.

use checkers::{
    Check, Finding, Verdict,
    health::{CODES, NO_RECOVERY},
};
use history::fault::FaultSpan;
use nemesis::Kind;

/// The number of losses that a finding quotes.
const QUOTED: usize = 3;

/// Extends the explanations of the findings that a power failure among these faults may have caused. Lost data is not the cause of
/// an outage that a restart has cured.
pub(crate) fn explain(checks: &mut [Check], faults: &[FaultSpan], is_cured: bool) {
    for check in checks {
        if let Verdict::Fail(findings) = &mut check.verdict {
            for finding in findings
                .iter_mut()
                .filter(|it| !is_cured || it.code != NO_RECOVERY)
            {
                finding.explanation += &sentence(finding, faults).unwrap_or_default();
            }
        }
    }
}

fn sentence(finding: &Finding, faults: &[FaultSpan]) -> Option<String> {
    // Damage lasts, while other anomalies count only if the power failed in their midst.
    let lasts = CODES.contains(&finding.code.as_str()) || finding.code.contains("lost");
    let is_before = |it: &&FaultSpan| {
        it.began <= finding.until && (lasts || it.injected.unwrap_or(it.began) >= finding.from)
    };
    let failures = faults
        .iter()
        .filter(|it| it.kind == Kind::LoseUnsynced.word());
    let each = failures
        .filter(is_before)
        .flat_map(|it| it.output.iter().map(move |said| (it, &said.node)));
    let rank = |node: &String| {
        finding
            .nodes
            .iter()
            .position(|it| it == node)
            .map(std::cmp::Reverse)
    };
    let (failure, node) = each.max_by_key(|(it, node)| (rank(node), it.began))?;
    let lines = failure.output.iter().filter(|it| it.node == *node);
    let lines = Vec::from_iter(lines.map(|it| format!("“{}”", it.line)));
    let more = match lines.len().saturating_sub(QUOTED) {
        0 => String::new(),
        more => format!(", and {more} more in bug.md"),
    };
    let quoted = lines[..lines.len().min(QUOTED)].join(", ");
    Some(format!(
        " The power failure at {} took from {node}: {quoted}{more}.",
        failure.injected.unwrap_or(failure.began)
    ))
}

#[cfg(test)]
mod tests {
    use history::{Nanos, fault::NodeOutput};

    use super::*;

    fn failure(second: u64, lines: &[[&str; 2]]) -> FaultSpan {
        let output = lines.iter().map(|it| it.map(str::to_owned));
        FaultSpan {
            began: Nanos(second * 1_000_000_000),
            kind: "lose-unsynced".to_owned(),
            output: output
                .map(|[node, line]| NodeOutput { node, line })
                .collect(),
            ..FaultSpan::default()
        }
    }

    #[test]
    fn a_finding_quotes_the_last_loss_of_its_node_before_it() {
        let failures = [
            failure(1, &[["n1", "a"]]),
            failure(2, &[["n1", "b"], ["n2", "c"]]),
            failure(3, &[["n2", "d"]]),
            failure(9, &[["n1", "e"]]),
        ];
        let said = |code: &str, nodes: &[&str]| {
            let finding = Finding {
                from: Nanos(5_000_000_000),
                until: Nanos(6_000_000_000),
                nodes: nodes.iter().map(|it| (*it).to_owned()).collect(),
                ..Finding::new(code)
            };
            sentence(&finding, &failures).map(|text| text.split_once("from ").unwrap().1.to_owned())
        };
        assert_eq!(said("no-restart", &["n1"]).unwrap(), "n1: “b”.");
        assert_eq!(said("diverged", &["n1", "n2", "n3"]).unwrap(), "n1: “b”.");
        assert_eq!(said("lost-write", &[]).unwrap(), "n2: “d”.");
        assert_eq!(said("stale-read", &[]), None);
    }

    #[test]
    fn a_power_failure_is_not_dated_before_the_writes_that_it_took() {
        let injected = Nanos(1_200_000_000);
        let slow = FaultSpan {
            injected: Some(injected),
            ..failure(1, &[["n1", "a"]])
        };
        let lost = Finding {
            until: Nanos(2_000_000_000),
            ..Finding::new("lost-write")
        };
        let said = sentence(&lost, &[slow]).unwrap();
        assert!(said.contains(&injected.to_string()), "{said}");
    }
}
