//! The checker `causal-reverse`: if a read sees a write w, it also sees every write that was acknowledged before w began.
//!
//! Serializability allows violations of this rule. Strict serializability does not, because each write takes effect between its
//! call and its answer.
//!
//! The checker is **sound** for strict serializability if each key is written once. It is **complete** for a pair of writes if a
//! single read covers both keys. The check takes O(n·k) time for n reads of k keys. It follows Jepsen's `causal-reverse`, which
//! found this anomaly in CockroachDB.

use history::{History, ops::Snapshot};

use super::{Looks, key_of};
use crate::{
    Budget, Checker, Verdict,
    findings::{CERTAIN, Findings, Told},
    words::{Words, answered, capital},
};

/// The checker `causal-reverse`, for reads of several keys.
#[derive(Debug, Clone, Copy, Default)]
pub struct CausalReverse;

impl Checker<Snapshot> for CausalReverse {
    fn name(&self) -> &str {
        "causal-reverse"
    }

    fn decides(&self) -> String {
        "a read that sees a write also sees everything acknowledged before that write".to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound if each key is written once; complete for pairs of writes in one read"
    }

    fn check(&self, history: &History<Snapshot>, _: Budget) -> Verdict {
        let words = Words(history);
        let spans = history.spans();
        let mut findings = Findings::new(history, "strict-serializable");
        let looks = Looks::of(history);
        for look in &looks.all {
            let ended = |write: &&usize| answered(&spans[**write]);
            let missing = look
                .lacks
                .iter()
                .filter(|w| ended(w).is_some())
                .min_by_key(ended);
            let latest = look.has.iter().max_by_key(|write| spans[**write].invoked);
            let (Some(missing), Some(latest)) = (missing, latest) else {
                continue;
            };
            if answered(&spans[*missing]) >= Some(spans[*latest].invoked) {
                continue;
            }
            findings.add("causal-reverse", &[*missing, *latest, look.at], || {
                let (x, y) = (key_of(history, *missing), key_of(history, *latest));
                Told {
                    title: format!("{y} seen without the earlier {x}"),
                    explanation: format!(
                        "{} {} later {} wrote {y}. {} read both in one transaction, and saw the write to {y}, but \
                         nothing in {x}.",
                        words.call(*missing),
                        words.later(*missing, *latest),
                        words.who(*latest),
                        capital(&words.place(look.at))
                    ),
                    key: None,
                    confidence: CERTAIN,
                    minimal: true,
                }
            });
        }
        findings.or_else(|| looks.pass("causal-reverse/nothing-partial"))
    }
}
