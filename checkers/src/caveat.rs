//! Caveats: documented behaviour of a system that can explain a finding. A report shows a caveat only beside the findings that it
//! can explain in that run: the anomaly, the faults and the version must all match. [`Scene::explains`] decides that.

mod scene;
mod trigger;

use history::fault::FaultSpan;
pub use scene::Scene;
use serde::{Deserialize, Serialize};
pub use trigger::Limits;
use trigger::Trigger;

use crate::Finding;

/// The findings that appear when a system forgets or rolls back writes.
pub const LOSS: &[&str] = &[
    "lost-write",
    "lost-element",
    "lost-message",
    "lost-row",
    "lost-record",
    "lost-update",
    "forgotten-message",
    "missing-message",
    "decision-forgotten",
    "stale-read",
    "versions-behind",
    "non-monotonic-read",
    "own-write-missed",
    "reads-went-back",
    "writes-out-of-order",
    "write-before-its-cause",
    "no-order-for-session",
    "no-causal-order-for-session",
    "no-order-for-key",
    "session-past-missed",
    "session-view-order",
    "forked-cas",
    "not-linearizable",
    "non-linearizable",
    "incomparable-reads",
    "causal-reverse",
    "counter-too-low",
    "duplicate-id",
    "duplicate-delivery",
    "duplicate-message",
    "inconsistent-offsets",
    "poll-skip",
    "int-poll-skip",
    "nonmonotonic-poll",
    "int-nonmonotonic-poll",
    "nonmonotonic-send",
    "int-nonmonotonic-send",
    "two-owners",
    "two-writers",
    "fencing-token-reused",
    "fencing-token-backwards",
    "missing-account",
    "wrong-balance",
    "predicate-write-skew",
    "long-fork",
    "incompatible-order",
    "G0*",
    "G1c*",
    "G-single*",
    "G-nonadjacent*",
    "G2-item*",
    "G2-predicate*",
    "not-redelivered",
    "snapshot-order*",
    "serial-order*",
];

/// The findings that appear when reads see an older state of a single order of writes, as on a replica that lags. A caveat that
/// has these and not [`LOSS`] never explains a write that the last read of a node lacks.
pub const STALENESS: &[&str] = &[
    "stale-read",
    "versions-behind",
    "non-monotonic-read",
    "own-write-missed",
    "reads-went-back",
    "not-linearizable",
    "non-linearizable",
    "counter-too-low",
    "session-past-missed",
    "session-view-order",
    "G-single-session",
    "G-single-realtime",
    "G-nonadjacent-session",
    "G-nonadjacent-realtime",
    "G2-item-session",
    "G2-item-realtime",
    "G-single-predicate-session",
    "G-single-predicate-realtime",
    "G-nonadjacent-predicate-session",
    "G-nonadjacent-predicate-realtime",
    "G2-predicate-session",
    "G2-predicate-realtime",
    "snapshot-order-session",
    "snapshot-order-realtime",
    "serial-order-session",
    "serial-order-realtime",
];

/// The findings that reads alone prove. They do not tell whether an acknowledged write was lost; other findings do.
const BY_READS_ALONE: &[&str] = &[
    "non-monotonic-read",
    "reads-went-back",
    "incomparable-reads",
    "causal-reverse",
];

/// The findings that appear when a system does something twice.
pub const DUPLICATES: &[&str] = &[
    "duplicate-delivery",
    "duplicate-message",
    "duplicate-element",
    "duplicate-elements",
    "doubled-record",
    "counter-too-high",
];

/// The findings that appear when a node refuses to run or to serve.
pub const OUTAGE: &[&str] = &["crashed", "no-restart", "no-recovery"];

/// The kinds of fault that lose data which a process has written but not synced.
pub const POWER_FAILURES: &[&str] = &["lose-unsynced", "power"];

/// The kinds of fault that end a process without warning, so that the contents of its memory are lost.
pub const CRASHES: &[&str] = &["kill", "crash-loop", "lose-unsynced", "power"];

/// The kinds of fault that stop a process in an orderly way, and start it again as it was.
pub const STOPS: &[&str] = &["terminate", "rolling-restart"];

/// The kinds of fault that deny a process something that it needs, so that it may give up.
pub const HARDSHIPS: &[&str] = &[
    "memory",
    "descriptors",
    "disk",
    "fill",
    "read-only",
    "corrupt",
];

/// The kinds of fault after which a leader can be replaced while it still runs.
pub const DEPOSING: &[&str] = &[
    "partition",
    "packets",
    "wan",
    "pause",
    "freeze",
    "cpu",
    "memory",
    "disk",
];

/// The kinds of fault that can make a node fail, or seem to have failed. An operator's chores and handovers are not among them.
pub const FAILURES: &[&str] = &[
    "partition",
    "packets",
    "wan",
    "pause",
    "freeze",
    "cpu",
    "memory",
    "disk",
    "kill",
    "crash-loop",
    "lose-unsynced",
    "power",
    "terminate",
    "rolling-restart",
    "upgrade",
    "membership",
    "descriptors",
    "corrupt",
    "read-only",
    "fill",
    "clock",
];

/// Documented behaviour that the reader of a report must know before blaming the system. A condition that is empty always holds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Caveat {
    /// The behaviour, in words.
    pub text: String,
    /// The codes of the findings that the behaviour can cause. A final `*` stands for any ending.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub explains: Vec<String>,
    /// The kinds of fault that bring the behaviour about. One of them must have begun before the finding ended, and must have
    /// been verified. The entry `*` stands for any kind. [`when`](Self::when) and [`when_concurrent`](Self::when_concurrent) add
    /// entries that say more than a kind.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<String>,
    /// Whether the behaviour loses only writes that were read, but never acknowledged.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unacknowledged: bool,
    /// The first version that has the behaviour, such as `2.10`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// The first version that no longer has the behaviour.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<String>,
}

impl Caveat {
    /// Returns a caveat without conditions.
    pub fn new(text: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            ..Self::default()
        }
    }

    /// Adds findings that the caveat explains, such as [`LOSS`].
    #[must_use]
    pub fn explains(mut self, codes: &[&str]) -> Self {
        self.explains.extend(codes.iter().map(|&code| code.into()));
        self
    }

    /// Adds kinds of fault that bring the behaviour about, such as [`POWER_FAILURES`], for the rest of the run. That is right
    /// for lasting damage. Otherwise, use [`when`](Self::when).
    #[must_use]
    pub fn after(mut self, faults: &[&str]) -> Self {
        self.after.extend(faults.iter().map(|&kind| kind.into()));
        self
    }

    /// Adds kinds of fault that bring the behaviour about within limits, such as [`Limits::RECENT`].
    #[must_use]
    pub fn when(mut self, faults: &[&str], limits: Limits) -> Self {
        let triggers = faults.iter().map(|kind| Trigger::Fault(kind, limits, None));
        self.after.extend(triggers.map(|it| it.to_string()));
        self
    }

    /// Lets the faults that were added so far count only on these nodes, such as those with the workload's data. Without any
    /// node, nothing changes.
    #[must_use]
    pub fn among(mut self, nodes: &[&str]) -> Self {
        let names = nodes.join(",");
        for entry in self.after.iter_mut().filter(|_| !nodes.is_empty()) {
            if let Some(Trigger::Fault(kind, limits, _)) = Trigger::read(entry) {
                *entry = Trigger::Fault(kind, limits, Some(&names)).to_string();
            }
        }
        self
    }

    /// Lets a race bring the behaviour about: in the proof, a call of this function, such as `cas`, succeeds while another call
    /// changes the same object.
    #[must_use]
    pub fn when_concurrent(mut self, function: &str) -> Self {
        self.after.push(Trigger::Race(function).to_string());
        self
    }

    /// Limits the caveat to the loss of writes whose outcome is unknown.
    #[must_use]
    pub fn of_unacknowledged(mut self) -> Self {
        self.unacknowledged = true;
        self
    }

    /// Limits the caveat to this version and later ones.
    #[must_use]
    pub fn since(mut self, version: &str) -> Self {
        self.since = Some(version.to_owned());
        self
    }

    /// Limits the caveat to versions before this one.
    #[must_use]
    pub fn before(mut self, version: &str) -> Self {
        self.before = Some(version.to_owned());
        self
    }

    /// Returns whether the caveat can explain a finding of a run with these faults. `has_unknown` says whether the finding's proof
    /// has a call with an unknown outcome. `version` is the version as the system reports it. A caveat for certain versions does
    /// not apply if the version is unknown.
    ///
    /// These are only the conditions that need no calls. [`Scene::explains`] tests them all.
    pub fn applies(
        &self,
        finding: &Finding,
        has_unknown: bool,
        faults: &[FaultSpan],
        version: Option<&str>,
    ) -> bool {
        let explains = match self.explains.is_empty() {
            // Documented weaknesses are about what clients see. They explain a broken node only if they say so.
            // Nor do they know a user's own rules.
            true => {
                !crate::health::CODES.contains(&finding.code.as_str())
                    && !crate::own::is_own(&finding.code)
            }
            false => listed(&self.explains, &finding.code),
        };
        let pulled = |trigger: Trigger<'_>| {
            let mut faults = trigger.faults(faults, version);
            matches!(trigger, Trigger::Race(_))
                || faults.any(|(fault, _)| fault.began <= finding.until)
        };
        let running = version.and_then(numbers);
        let compared = |limit: &Option<String>, holds: fn(&[u64], &[u64]) -> bool| {
            limit.as_deref().is_none_or(|limit| {
                let both = running.as_ref().zip(numbers(limit));
                both.is_some_and(|(running, limit)| holds(running, &limit))
            })
        };
        explains
            && (!self.unacknowledged
                || has_unknown
                || BY_READS_ALONE.contains(&finding.code.as_str()))
            && (self.after.is_empty() || self.triggers().any(pulled))
            && compared(&self.since, |running, limit| running >= limit)
            && compared(&self.before, |running, limit| running < limit)
    }

    /// Returns the kinds of fault that the caveat names. An entry that cannot be read comes whole.
    pub fn kinds(&self) -> impl Iterator<Item = &str> {
        self.after
            .iter()
            .filter_map(|entry| match Trigger::read(entry) {
                Some(Trigger::Fault(kind, ..)) => Some(kind),
                Some(Trigger::Race(_)) => None,
                None => Some(entry.as_str()),
            })
    }

    fn triggers(&self) -> impl Iterator<Item = Trigger<'_>> {
        self.after.iter().filter_map(|entry| Trigger::read(entry))
    }

    /// Returns whether the behaviour makes reads stale, but loses nothing.
    fn is_about_lag(&self) -> bool {
        listed(&self.explains, "stale-read") && !listed(&self.explains, "lost-write")
    }
}

/// Returns whether an entry of a list matches the word.
fn listed(list: &[String], word: &str) -> bool {
    list.iter().any(|entry| matches(entry, word))
}

/// Returns whether an entry is the word. An entry that ends with `*` stands for every word that begins like it.
fn matches(entry: &str, word: &str) -> bool {
    match entry.strip_suffix('*') {
        Some(beginning) => word.starts_with(beginning),
        None => entry == word,
    }
}

/// Returns the first dotted number in a text: `[2, 10, 4]` for `nats-server: v2.10.4`. A text that is one number counts, too.
fn numbers(text: &str) -> Option<Vec<u64>> {
    all_versions(text)
        .next()
        .or_else(|| Some(vec![text.parse().ok()?]))
}

/// Returns the dotted numbers in a text, such as the two of `3.5.21 → 3.6.0`. The name of an image is no version.
fn all_versions(text: &str) -> impl Iterator<Item = Vec<u64>> {
    let parts = text
        .split(')')
        .filter_map(|part| part.split("(image ").next());
    let words = parts.flat_map(|part| part.split(|c: char| !c.is_ascii_digit() && c != '.'));
    let dotted = words
        .map(|word| word.trim_matches('.'))
        .filter(|word| word.contains('.'));
    dotted.filter_map(|word| word.split('.').map(|part| part.parse().ok()).collect())
}

#[cfg(test)]
mod tests {
    use history::{Nanos, fault::FaultId};

    use super::*;

    fn finding(code: &str) -> Finding {
        Finding {
            title: String::new(),
            property: String::new(),
            explanation: String::new(),
            from: Nanos(50),
            until: Nanos(60),
            confidence: String::new(),
            ..Finding::new(code)
        }
    }

    fn fault(kind: &str, at: u64, injected: bool) -> FaultSpan {
        FaultSpan {
            id: FaultId(1),
            kind: kind.to_owned(),
            what: String::new(),
            nodes: Vec::new(),
            injected: injected.then_some(Nanos(at)),
            began: Nanos(at),
            verified: injected.then(|| (true, String::new())),
            healed: Some(Nanos(at + 1)),
            ..FaultSpan::default()
        }
    }

    #[test]
    fn the_finding_the_fault_and_the_version_must_all_match() {
        let caveat = Caveat::new("").explains(LOSS).after(POWER_FAILURES);
        let caveat = caveat.since("2.2").before("2.10");
        let applies =
            |code, fault, version| caveat.applies(&finding(code), false, &[fault], version);
        let (power, old) = (|| fault("power", 10, true), Some("nats-server: v2.9.10"));
        assert!(applies("lost-element", power(), old));
        assert!(applies("G-single-realtime", power(), old));
        assert!(!applies("phantom-value", power(), old));
        for version in [Some("2.10.0"), Some("v2.1.9"), Some("unknown"), None] {
            assert!(!applies("lost-element", power(), version), "{version:?}");
        }
        for (why, other) in [
            ("another kind", fault("kill", 10, true)),
            ("too late", fault("power", 70, true)),
            ("skipped", fault("power", 10, false)),
            (
                "without effect",
                FaultSpan {
                    verified: Some((false, String::new())),
                    ..power()
                },
            ),
        ] {
            assert!(!applies("lost-element", other, old), "{why}");
        }
    }

    #[test]
    fn lag_does_not_explain_a_long_fork_and_a_plain_caveat_does_not_explain_a_crash() {
        let lag = Caveat::new("").explains(STALENESS);
        assert!(lag.applies(&finding("stale-read"), false, &[], None));
        assert!(!lag.applies(&finding("long-fork"), false, &[], None));
        assert!(Caveat::new("").applies(&finding("long-fork"), false, &[], None));
        assert!(!Caveat::new("").applies(&finding("crashed"), false, &[], None));
    }

    #[test]
    fn the_loss_of_unacknowledged_writes_does_not_explain_that_of_acknowledged_ones() {
        let caveat = Caveat::new("").explains(LOSS).of_unacknowledged();
        let applies = |code, has_unknown| caveat.applies(&finding(code), has_unknown, &[], None);
        assert!(applies("lost-element", true) && applies("incomparable-reads", false));
        assert!(!applies("lost-element", false) && !applies("duplicate-id", false));
    }

    #[test]
    fn every_listed_code_is_in_the_catalogue() {
        let rows = crate::catalogue::rows();
        for code in [
            LOSS,
            STALENESS,
            BY_READS_ALONE,
            DUPLICATES,
            OUTAGE,
            scene::DATED,
        ]
        .concat()
        {
            let list = [code.to_owned()];
            assert!(rows.iter().any(|row| listed(&list, row.code)), "{code}");
        }
    }
}
