//! Checks that a fault is in force after its injection, and that it is gone after healing. Each check is called a probe. Every
//! probe is repeated until it gives the expected answer or the time is up.
//!
//! A probe proves something only if no other fault can explain its answer. So the probe of a network link is ignored if another
//! fault also cuts that link. Some probes need an answer from the system under test itself. These probes are also ignored if
//! another fault has killed or paused a process at either end of the link. If no probe remains, the fault counts as not verified.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use control::Cluster;

use super::executor::{self, Answer};
use crate::plan::{Ask, Expect, NO_EFFECT, Plan, Probe, Role};

/// The time at which a fault is verified: while it should be in force, or after healing. The phase decides the expected answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    During,
    After,
}

/// The result of the probes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ProbeResults {
    pub(super) ok: bool,
    pub(super) detail: String,
    /// What the probes of an effect have printed, each with its node.
    pub(super) measured: Vec<(String, String)>,
}

impl ProbeResults {
    /// Returns the result of both checks.
    pub(super) fn and(self, other: Self) -> Self {
        Self {
            ok: self.ok && other.ok,
            detail: format!("{}; {}", self.detail, other.detail),
            measured: [self.measured, other.measured].concat(),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum ProbeVerdict {
    /// The probe has not run yet.
    Open,
    Met,
    Unmet(String),
    /// The probe got no answer, for this reason.
    Unknown(String),
    /// The answer proves nothing, because another active fault could explain it.
    Inconclusive,
}

/// The largest number of probes that run on one node at the same time. It stays below sshd's default limit of ten sessions per
/// connection.
const PARALLEL_PROBES: usize = 5;
const ONE_PROBE: Duration = Duration::from_secs(5);
const ROUND: Duration = Duration::from_millis(100);

/// Repeats all probes of a plan until all give the expected answer, the time is up, or `stop` returns true.
pub(super) fn verify(
    cluster: &Cluster,
    plan: &Plan,
    phase: Phase,
    within: Duration,
    is_inconclusive: &dyn Fn(&Probe) -> bool,
    stop: &dyn Fn() -> bool,
) -> ProbeResults {
    let probes: Vec<&Probe> = plan
        .actions
        .iter()
        .map(|action| &action.probe)
        .chain(&plan.probes)
        .collect();
    let mut judged = vec![ProbeVerdict::Open; probes.len()];
    let mut said = vec![String::new(); probes.len()];
    let until = Instant::now() + within;
    let mut will_have_no_effect = false;
    loop {
        let counting = probes.iter().zip(&judged).any(|(probe, judged)| {
            expected(probe, phase) == &Expect::Positive && *judged != ProbeVerdict::Met
        });
        let open = |i: &usize| judged[*i] != ProbeVerdict::Met;
        // First run the probes that send packets, and then those that count the dropped packets.
        let (counts, others): (Vec<usize>, Vec<usize>) = (0..probes.len())
            .filter(open)
            .partition(|i| expected(probes[*i], phase) == &Expect::Positive);
        let others: Vec<usize> = others
            .into_iter()
            .filter(|i| counting || expected(probes[*i], phase) != &Expect::Anything)
            .collect();
        for round in [others, counts] {
            for (i, answer) in put(cluster, &probes, &round) {
                if let (Role::Effect, Answer::Output(output)) = (probes[i].role, &answer) {
                    said[i] = clip(&output.text());
                }
                will_have_no_effect |=
                    matches!(&answer, Answer::Output(it) if it.status == NO_EFFECT);
                judged[i] = if is_inconclusive(probes[i]) {
                    ProbeVerdict::Inconclusive
                } else {
                    judge(expected(probes[i], phase), &answer)
                };
            }
        }
        let settled = judged.iter().zip(&probes).all(|(judged, probe)| {
            matches!(judged, ProbeVerdict::Met | ProbeVerdict::Inconclusive)
                || expected(probe, phase) == &Expect::Anything
        });
        // If another fault hides this fault's effect, keep probing: the effect may become visible when the other fault is healed.
        let hidden = phase == Phase::During
            && judged.contains(&ProbeVerdict::Inconclusive)
            && !probes
                .iter()
                .zip(&judged)
                .any(|(probe, judged)| proves_effect(probe, phase, judged));
        let settled = settled && !hidden;
        if settled || will_have_no_effect || stop() || Instant::now() + ROUND >= until {
            return sum_up(&probes, &judged, &said, phase);
        }
        std::thread::sleep(ROUND);
    }
}

/// Checks whether the fault is still in force just before it is undone. Returns a message for each node where the fault has ended
/// early. Probes only once, so that the undo is not delayed.
pub(super) fn last_look(cluster: &Cluster, plan: &Plan) -> Vec<String> {
    executor::at_once(&plan.actions, |action| {
        let answer = executor::ask(cluster, &action.probe, Duration::from_secs(2));
        match judge(&action.probe.during, &answer) {
            ProbeVerdict::Unmet(said) => Some(format!(
                "the fault had already ended on {} before it was healed ({said})",
                action.node
            )),
            _ => None,
        }
    })
    .into_iter()
    .flatten()
    .collect()
}

fn expected(probe: &Probe, phase: Phase) -> &Expect {
    match phase {
        Phase::During => &probe.during,
        Phase::After => &probe.after,
    }
}

fn put(cluster: &Cluster, probes: &[&Probe], which: &[usize]) -> Vec<(usize, Answer)> {
    let mut by_node: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for i in which {
        let node = match &probes[*i].ask {
            Ask::On { node, .. } => node.as_str(),
            Ask::Connect { .. } | Ask::Measure { .. } => "",
        };
        by_node.entry(node).or_default().push(*i);
    }
    let batches: Vec<Vec<usize>> = by_node
        .into_values()
        .flat_map(|asked| {
            (0..PARALLEL_PROBES.min(asked.len())).map(move |batch| {
                asked
                    .iter()
                    .copied()
                    .skip(batch)
                    .step_by(PARALLEL_PROBES)
                    .collect()
            })
        })
        .collect();
    executor::at_once(&batches, |batch| {
        batch
            .iter()
            .map(|i| (*i, executor::ask(cluster, probes[*i], ONE_PROBE)))
            .collect::<Vec<_>>()
    })
    .into_iter()
    .flatten()
    .collect()
}

fn judge(expect: &Expect, answer: &Answer) -> ProbeVerdict {
    let output = match answer {
        Answer::Nothing(why) => return ProbeVerdict::Unknown(why.clone()),
        Answer::Connected(yes) => {
            return match (expect, yes) {
                (Expect::Succeeds, true) | (Expect::Fails, false) | (Expect::Anything, _) => {
                    ProbeVerdict::Met
                }
                (_, true) => ProbeVerdict::Unmet("connected".into()),
                (_, false) => ProbeVerdict::Unmet("no connection".into()),
            };
        }
        Answer::Output(output) => output,
    };
    let text = output.text();
    let said = || match (text.as_str(), output.complaint()) {
        ("", complaint) if complaint.is_empty() => format!("exit status {}", output.status),
        ("", complaint) => clip(&complaint),
        (text, _) => clip(text),
    };
    let met = match expect {
        Expect::Anything => true,
        Expect::Succeeds => output.success(),
        // The exit codes 126 and 127 mean that the probe itself could not run.
        Expect::Fails if matches!(output.status, 126 | 127) => {
            return ProbeVerdict::Unknown(said());
        }
        Expect::Fails => !output.success(),
        _ if !output.success() => return ProbeVerdict::Unknown(said()),
        Expect::Prints(line) => text == *line,
        Expect::Lists(line) => text.lines().any(|l| l.trim() == line),
        Expect::Lacks(line) => text.lines().all(|l| l.trim() != line),
        Expect::Between(least, most) => text
            .split_whitespace()
            .next()
            .and_then(|number| number.parse::<i64>().ok())
            .is_some_and(|number| (*least..=*most).contains(&number)),
        Expect::Positive => text.parse::<u64>().is_ok_and(|n| n > 0),
    };
    if met {
        ProbeVerdict::Met
    } else {
        ProbeVerdict::Unmet(said())
    }
}

/// Returns the first line, shortened and without control characters, because the text comes from a node and may contain
/// anything.
fn clip(text: &str) -> String {
    text.lines()
        .next()
        .unwrap_or_default()
        .chars()
        .filter(|c| !c.is_control())
        .take(120)
        .collect()
}

fn sum_up(
    probes: &[&Probe],
    judged: &[ProbeVerdict],
    said: &[String],
    phase: Phase,
) -> ProbeResults {
    let mut parts = Vec::new();
    let mut wrong = Vec::new();
    let mut has_effect = false;
    let mut is_inconclusive = 0;
    let mut counts: BTreeMap<Role, (usize, usize)> = BTreeMap::new();
    let mut states: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for ((probe, judged), said) in probes.iter().zip(judged).zip(said) {
        let expect = expected(probe, phase);
        if *expect == Expect::Anything {
            continue;
        }
        let place = place(probe);
        let (met, asked) = counts.entry(probe.role).or_default();
        match judged {
            ProbeVerdict::Inconclusive => {
                is_inconclusive += 1;
                continue;
            }
            ProbeVerdict::Met => {
                *met += 1;
                has_effect |= proves_effect(probe, phase, judged);
                if let (Expect::Prints(state), Ask::On { node, .. }) = (expect, &probe.ask) {
                    states.entry(state).or_default().push(node);
                } else if probe.role == Role::Effect && !said.is_empty() {
                    parts.push(format!("{place}: {said}"));
                }
            }
            ProbeVerdict::Unmet(said) => wrong.push(format!("{place}: {said}")),
            ProbeVerdict::Unknown(why) => {
                wrong.push(format!("{place}: could not be probed: {why}"))
            }
            ProbeVerdict::Open => wrong.push(format!("{place}: not probed")),
        }
        // Count only the probes with a known result. Otherwise a probe that could not run would be reported as having crossed a
        // link that the fault cuts.
        *asked += usize::from(matches!(judged, ProbeVerdict::Met | ProbeVerdict::Unmet(_)));
    }
    for (state, nodes) in states {
        parts.push(format!("{}: {state}", nodes.join(" ")));
    }
    for (role, (met, asked)) in counts.into_iter().filter(|(_, (_, asked))| *asked > 0) {
        match (role, phase) {
            (Role::Across, Phase::During) => {
                parts.push(format!("{}/{asked} probes crossed", asked - met));
            }
            (Role::Across, Phase::After) => {
                parts.push(format!("{met}/{asked} probes cross again"));
            }
            (Role::Inside, _) => parts.push(format!("{met}/{asked} inside passed")),
            (Role::Dropped, _) => parts.push(format!("packets dropped on {met}/{asked} nodes")),
            (Role::Shaped, _) => parts.push(format!("packets shaped on {met}/{asked} nodes")),
            (Role::Client, Phase::During) => parts.push(format!(
                "clients connected to {}/{asked} isolated nodes",
                asked - met
            )),
            (Role::Client, Phase::After) => {
                parts.push(format!("clients connect to {met}/{asked} nodes again"));
            }
            (Role::State | Role::Rules | Role::Effect, _) => {}
        }
    }
    if is_inconclusive > 0 {
        parts.push(format!(
            "{is_inconclusive} of the probes left out because of another active fault"
        ));
    }
    let mut ok = wrong.is_empty();
    if phase == Phase::During && ok && !has_effect {
        ok = false;
        parts.push("no probe is left that could show whether the fault took effect".into());
    }
    let more = wrong.len().saturating_sub(3);
    wrong.truncate(3);
    parts.append(&mut wrong);
    if more > 0 {
        parts.push(format!("and {more} more"));
    }
    let measured = probes.iter().zip(judged).zip(said);
    let measured = measured.filter(|((_, judged), said)| {
        matches!(judged, ProbeVerdict::Met | ProbeVerdict::Unmet(_)) && !said.is_empty()
    });
    ProbeResults {
        ok,
        measured: measured
            .map(|((probe, _), said)| (place(probe), said.clone()))
            .collect(),
        detail: parts.join("; "),
    }
}

/// Returns whether this answer proves that the fault took effect. Probes of firewall rules or of uncut links never prove that.
fn proves_effect(probe: &Probe, phase: Phase, judged: &ProbeVerdict) -> bool {
    *judged == ProbeVerdict::Met
        && *expected(probe, phase) != Expect::Anything
        && !matches!(probe.role, Role::Rules | Role::Inside)
}

fn place(probe: &Probe) -> String {
    match (&probe.link, &probe.ask) {
        (Some((from, to)), _) => format!("{from} to {to}"),
        (None, Ask::On { node, .. }) => node.clone(),
        (None, Ask::Connect { address, .. } | Ask::Measure { address, .. }) => address.clone(),
    }
}

#[cfg(test)]
mod tests {
    use control::Output;

    use super::*;

    fn output(status: i32, stdout: &str) -> Answer {
        Answer::Output(Output {
            status,
            stdout: stdout.into(),
            stderr: Vec::new(),
        })
    }

    #[test]
    fn a_probe_that_could_not_run_proves_no_cut() {
        assert_eq!(judge(&Expect::Fails, &output(1, "")), ProbeVerdict::Met);
        assert!(matches!(
            judge(&Expect::Fails, &output(127, "")),
            ProbeVerdict::Unknown(_)
        ));
        assert!(matches!(
            judge(&Expect::Fails, &Answer::Nothing("no route".into())),
            ProbeVerdict::Unknown(_)
        ));
    }

    #[test]
    fn lines_are_compared_whole() {
        assert_eq!(
            judge(&Expect::Lists("f3".into()), &output(0, "f2\nf3\n")),
            ProbeVerdict::Met
        );
        assert_eq!(
            judge(&Expect::Lacks("f3".into()), &output(0, "f33\n")),
            ProbeVerdict::Met
        );
        assert_eq!(
            judge(&Expect::Prints("gone".into()), &output(0, "running\n")),
            ProbeVerdict::Unmet("running".into())
        );
        assert!(matches!(
            judge(&Expect::Lacks("f3".into()), &output(1, "")),
            ProbeVerdict::Unknown(_)
        ));
    }

    #[test]
    fn counts_must_be_numbers_above_zero() {
        assert_eq!(
            judge(&Expect::Positive, &output(0, "7\n")),
            ProbeVerdict::Met
        );
        assert!(matches!(
            judge(&Expect::Positive, &output(0, "0")),
            ProbeVerdict::Unmet(_)
        ));
        assert!(matches!(
            judge(&Expect::Positive, &output(0, "many")),
            ProbeVerdict::Unmet(_)
        ));
    }
}
