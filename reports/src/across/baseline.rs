//! The baseline: a list of findings that are known and accepted for now. Any other finding counts as new.
//!
//! Reports and the verdict still show an accepted finding as a violation. Only the exit code is different: it is 0
//! if all findings of a run are accepted. A finding is no longer accepted once its entry has expired, or if the finding
//! is seen more often than the entry allows.

use chrono::NaiveDate;
use serde::{Deserialize, Serialize};

use crate::across::{Board, Fingerprint, Index, Interval};

/// The version of [`Baseline`] that this program writes.
pub const BASELINE_VERSION: u32 = 1;

/// The content of `baseline.yaml`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Baseline {
    /// The version of this structure: [`BASELINE_VERSION`].
    pub version: u32,
    /// The accepted findings, ordered by case and fingerprint.
    #[serde(default)]
    pub findings: Vec<Accepted>,
}

impl Default for Baseline {
    fn default() -> Self {
        Self {
            version: BASELINE_VERSION,
            findings: Vec::new(),
        }
    }
}

/// A finding that somebody has accepted.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Accepted {
    /// The fingerprint of the finding.
    pub fingerprint: Fingerprint,
    /// The test case that showed the finding, such as `register-etcd`.
    pub case: String,
    /// The target that showed it. Without it, `case` names the target, or else the entry holds only in its case.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
    /// The target's variant that showed it, or the case if that has a name of its own. Without it, the entry holds for all variants.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setup: Option<String>,
    /// The finding in words, for people who read the file.
    pub title: String,
    /// The place where the finding is tracked, such as the URL of an issue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issue: Option<String>,
    /// The person or team that follows up the finding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// The day on which the finding was accepted.
    pub since: NaiveDate,
    /// The first day on which the finding is no longer accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires: Option<NaiveDate>,
    /// The largest share of runs that may show the finding, from 0 to 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_rate: Option<f64>,
}

/// The standing of a finding: what the baseline says about it.
#[derive(Debug, Clone, PartialEq)]
pub enum Standing {
    /// The finding is not in the baseline.
    New,
    /// The finding is accepted.
    Known,
    /// The entry of the finding expired on this day.
    Expired(NaiveDate),
    /// The finding appears more often than the baseline allows, with a confidence of 95 %. The number is the allowed rate.
    TooOften(f64),
}

impl Standing {
    /// Returns whether the finding is accepted. A run whose findings are all accepted has exit code 0.
    pub fn is_known(&self) -> bool {
        *self == Self::Known
    }
}

impl Baseline {
    /// Returns the standing of a finding on a day. `rate` is the confidence interval for the share of runs that show the
    /// finding. If `rate` is `None`, the entry's `max_rate` is not checked.
    pub fn standing(
        &self,
        fingerprint: &Fingerprint,
        today: NaiveDate,
        rate: Option<Interval>,
    ) -> Standing {
        let Some(accepted) = self.find(fingerprint) else {
            return Standing::New;
        };
        match (accepted.expires, accepted.max_rate, rate) {
            (Some(day), ..) if today >= day => Standing::Expired(day),
            (_, Some(most), Some(rate)) if rate.low > most => Standing::TooOften(most),
            _ => Standing::Known,
        }
    }

    /// Returns the standing of a bug at the rate that it has on the board.
    pub fn standing_on(&self, board: &Board, id: &Fingerprint, today: NaiveDate) -> Standing {
        self.standing(id, today, board.find(id).map(|row| row.rate))
    }

    /// Marks the findings that are accepted, and returns the board with their rates.
    pub fn judge(&self, index: &mut Index, today: NaiveDate) -> Board {
        let board = Board::new(index);
        for found in index.entries.iter_mut().flat_map(|it| &mut it.findings) {
            found.is_known = self
                .standing_on(&board, &found.fingerprint, today)
                .is_known();
        }
        board
    }

    /// Returns the entry of a finding, if there is one.
    pub fn find(&self, fingerprint: &Fingerprint) -> Option<&Accepted> {
        self.findings.iter().find(|a| a.fingerprint == *fingerprint)
    }

    /// Accepts a finding, and replaces its earlier entry.
    pub fn accept(&mut self, accepted: Accepted) {
        self.remove(&accepted.fingerprint);
        self.findings.push(accepted);
        self.findings
            .sort_by(|a, b| (&a.case, &a.fingerprint).cmp(&(&b.case, &b.fingerprint)));
    }

    /// Removes a finding. Returns whether it was in the baseline.
    pub fn remove(&mut self, fingerprint: &Fingerprint) -> bool {
        let before = self.findings.len();
        self.findings.retain(|a| a.fingerprint != *fingerprint);
        self.findings.len() < before
    }

    /// Returns the entries that are out of date, each with the reason. Either the entry has expired, or its finding was absent
    /// from the last [`Baseline::QUIET`] runs that could have shown it.
    pub fn stale(&self, today: NaiveDate, board: &Board) -> Vec<(&Accepted, String)> {
        let stale = self.findings.iter().filter_map(|accepted| {
            let why = match (accepted.expires, board.find(&accepted.fingerprint)) {
                (Some(day), _) if today >= day => format!("expired on {day}"),
                (_, Some(row)) if row.gone.is_some() => {
                    format!(
                        "not found by the last {} runs that could have found it",
                        row.quiet
                    )
                }
                _ => return None,
            };
            Some((accepted, why))
        });
        stale.collect()
    }

    /// The threshold for stale entries: an entry is out of date once this many runs in a row have not shown its finding.
    /// Only runs that could have shown the finding count.
    pub const QUIET: u64 = 20;
}

impl Accepted {
    /// Returns the entry in words: `known, https://…, until 2026-12-01`.
    pub fn words(&self) -> String {
        let mut words = "known".to_owned();
        for more in [&self.issue, &self.owner].into_iter().flatten() {
            words.push_str(&format!(", {more}"));
        }
        if let Some(day) = self.expires {
            words.push_str(&format!(", until {day}"));
        }
        words
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::across::wilson;

    fn day(d: u32) -> NaiveDate {
        NaiveDate::from_ymd_opt(2026, 12, d).unwrap()
    }

    fn accepted(expires: Option<NaiveDate>, max_rate: Option<f64>) -> (Baseline, Fingerprint) {
        let fingerprint = Fingerprint::new("register-etcd", "linearizable", "stale-read", []);
        let mut baseline = Baseline::default();
        baseline.accept(Accepted {
            fingerprint: fingerprint.clone(),
            case: "register-etcd".to_owned(),
            target: None,
            setup: None,
            title: "stale read".to_owned(),
            issue: None,
            owner: None,
            since: day(1),
            expires,
            max_rate,
        });
        (baseline, fingerprint)
    }

    #[test]
    fn a_finding_is_known_until_the_day_it_expires() {
        let (baseline, print) = accepted(Some(day(10)), None);
        assert_eq!(baseline.standing(&print, day(9), None), Standing::Known);
        let past = Standing::Expired(day(10));
        assert_eq!(baseline.standing(&print, day(10), None), past);
        let other = Fingerprint::new("bank", "linearizable", "stale-read", []);
        assert_eq!(baseline.standing(&other, day(9), None), Standing::New);
    }

    #[test]
    fn a_rate_is_too_high_only_if_its_whole_confidence_interval_is() {
        let (baseline, print) = accepted(None, Some(0.1));
        let at = |seen, of| baseline.standing(&print, day(1), Some(wilson(seen, of)));
        assert_eq!(at(1, 3), Standing::Known, "the rate may still be 1 in 10");
        assert_eq!(at(10, 30), Standing::TooOften(0.1));
    }

    #[test]
    fn accepting_again_replaces_and_removing_forgets() {
        let (mut baseline, print) = accepted(None, None);
        let again = Accepted {
            issue: Some("https://example.org/1".to_owned()),
            ..baseline.findings[0].clone()
        };
        baseline.accept(again);
        assert_eq!(baseline.findings.len(), 1);
        assert_eq!(baseline.findings[0].words(), "known, https://example.org/1");
        assert!(baseline.remove(&print));
        assert!(!baseline.remove(&print));
    }
}
