//! The check `durability`: the final reads of a run show every acknowledged write.
//!
//! Most levels of isolation let a reader be placed in the past, so their checkers accept a store that has lost everything. This check
//! does not depend on the level. A write is *lost* if the final reads lack it on every node, and go on lacking it for the recovery time
//! of the system. If they were not repeated for so long, or if they were never answered, the verdict is `unknown`.
//!
//! **Sound** if the system shows a write within its recovery time. **Incomplete**: a loss leaves no trace if a later write replaces the
//! value. The check takes O(n log n) time for n writes and elements of final reads.

mod cells;
mod logs;
mod named;
#[cfg(test)]
mod tests;

use std::{ops::RangeInclusive, time::Duration};

use history::{Codec, History, Index, Key, Nanos, Span, Table, ops::Log};

pub use self::{
    cells::{Effect, Effects, Place},
    logs::Messages,
};
use crate::{
    Cause, Evidence, Finding, Verdict,
    findings::evidence,
    words::{self, capital, duration, on_key},
};

/// What a system owes to its final reads. [Record](Self::record) the calls of a run, and then [judge](Self::judge) it.
pub struct Durability<O: Codec> {
    ledger: Box<dyn Ledger<O>>,
    is_fresh: bool,
    needs_all_calls: bool,
}

/// How a run has ended.
pub struct Ending<'a> {
    /// The times at which final reads began.
    pub reads: RangeInclusive<Nanos>,
    /// The time for which they may lack a write.
    pub patience: Duration,
    /// The nodes whose answers prove nothing, for example because a fault has damaged their files.
    pub excused: &'a [String],
    /// Returns the text of a caveat that allows this loss.
    pub allows: &'a dyn Fn(&Finding) -> Option<String>,
}

impl Ending<'_> {
    /// Returns an ending that excuses nothing.
    pub fn new(reads: RangeInclusive<Nanos>, patience: Duration) -> Self {
        Self {
            reads,
            patience,
            excused: &[],
            allows: &|_| None,
        }
    }

    fn excuses<O: Codec>(&self, history: &History<O>, call: &Span<O>) -> bool {
        self.excused
            .iter()
            .any(|name| name == history.node_name(call))
    }
}

/// What differs between the kinds of data.
trait Ledger<O: Codec>: Send + Sync {
    fn record(&mut self, call: &Span<O>, is_final: bool);
    fn lacks(&self, _read: &O::Call, _answer: &O::Return) -> bool {
        false
    }
    fn forget(&mut self, _now: Index) {}
    fn name_loss(&self, _history: &History<O>, _finding: &mut Finding) {}
    fn audit(&self, history: &History<O>, ending: &Ending<'_>) -> Audit;
}

#[derive(Default)]
struct Audit {
    /// The number of acknowledged writes.
    writes: u64,
    losses: Vec<Loss>,
    /// Something that was written, and that no final read has looked at.
    unread: Option<String>,
}

/// What is wrong with an answer.
struct Lack {
    code: &'static str,
    key: Option<Key>,
    /// The write that is missing, if one can tell.
    write: Option<Index>,
    /// The end of a sentence that begins with the reader.
    words: String,
}

struct Loss {
    lack: Lack,
    /// The position of the last read that shows it.
    read: usize,
    /// The time for which the node has given that answer.
    lasted: Duration,
    /// Whether more time would not help.
    is_certain: bool,
}

/// The name of the check.
pub const NAME: &str = "durability";
/// What the check decides.
pub const DECIDES: &str = "the final reads show every acknowledged write";

const LOST: &str = "lost-write";
const MISCOUNTED: [&str; 2] = ["counter-too-low", "counter-too-high"];

impl Durability<Log> {
    /// Returns the check of logs, whose final reads are the polls of consumers that start over.
    pub fn of_logs() -> Self {
        Self {
            ledger: Box::<logs::Logs>::default(),
            is_fresh: false,
            needs_all_calls: true,
        }
    }
}

impl<O: Codec> Durability<O> {
    /// Returns the check of registers, lists or rows.
    pub fn of(effects: Effects<O>) -> Self {
        Self {
            ledger: Box::new(cells::Cells::new(effects)),
            is_fresh: false,
            needs_all_calls: false,
        }
    }

    /// Returns the check of balances or counters.
    pub fn of_balances(effects: Effects<O>) -> Self {
        Self {
            needs_all_calls: true,
            ..Self::of(effects)
        }
    }

    /// Says whether the level demands that every read is current. Nobody then waits for a write to appear.
    #[must_use]
    pub fn fresh(self, is_fresh: bool) -> Self {
        Self { is_fresh, ..self }
    }

    /// Returns whether the check needs every call of a long run, which then takes little memory. If not, it needs those of the
    /// suspects of a [sieve](crate::sieve).
    pub fn needs_all_calls(&self) -> bool {
        self.needs_all_calls
    }

    /// Returns whether the final reads must be repeated while they [lack](Self::lacks) a write.
    pub fn waits(&self) -> bool {
        !self.is_fresh
    }

    /// Returns whether a finding of the workload's own checkers makes this check needless.
    pub fn is_covered_by(&self, finding: &Finding) -> bool {
        self.is_fresh || finding.code == LOST || MISCOUNTED.contains(&finding.code.as_str())
    }

    /// Names a finding of the workload's own checkers after the loss of an element, if it rests on one. The history must have its final reads.
    pub fn name_loss(&self, history: &History<O>, finding: &mut Finding) {
        if !finding.code.starts_with("lost") {
            self.ledger.name_loss(history, finding);
        }
    }

    /// Takes note of a call that has ended. The final reads begin at the times `reads`, and must come last.
    pub fn record(&mut self, call: &Span<O>, reads: &RangeInclusive<Nanos>) {
        if call.start <= *reads.end() {
            self.ledger.record(call, call.start >= *reads.start());
        }
    }

    /// Lets go of old writes, so that a run of any length needs little memory. Do not [judge](Self::judge) afterwards.
    pub fn forget(&mut self, now: Index) {
        self.ledger.forget(now);
    }

    /// Returns whether the answer to a final read lacks a write.
    pub fn lacks(&self, read: &O::Call, answer: &O::Return) -> bool {
        self.ledger.lacks(read, answer)
    }

    /// Records all calls of a history, and judges it.
    pub fn check(mut self, history: &History<O>, ending: &Ending<'_>) -> Verdict {
        for call in history.spans() {
            self.record(call, &ending.reads);
        }
        self.judge(history, ending)
    }

    /// Judges the final reads in `history`. The finding shows the oldest loss that no caveat allows.
    pub fn judge(&self, history: &History<O>, ending: &Ending<'_>) -> Verdict {
        let audit = self.ledger.audit(history, ending);
        audit.verdict(history, ending, self.is_fresh)
    }
}

impl Audit {
    /// `is_fresh` says whether every read must be current.
    fn verdict(self, history: &dyn Table, ending: &Ending<'_>, is_fresh: bool) -> Verdict {
        let Self {
            writes,
            mut losses,
            unread,
        } = self;
        losses.sort_by_key(|loss| (loss.lack.write.is_none(), loss.lack.write));
        let (mut found, mut unsettled, mut allowed) =
            (None::<Finding>, None, None::<(String, u64)>);
        for loss in &losses {
            let finding = loss.finding(history);
            // A caveat needs the time of a lost write, whose call a long run may not have kept.
            let is_whole = finding.witness.len() > 1 || finding.code != LOST;
            if let Some(caveat) = (ending.allows)(&finding).filter(|_| is_whole) {
                allowed.get_or_insert((caveat, 0)).1 += 1;
            } else if !(is_fresh || loss.is_certain || loss.lasted >= ending.patience) {
                unsettled.get_or_insert(finding.explanation);
            } else if let Some(first) = &mut found {
                first.more += 1;
            } else {
                found = Some(finding);
            }
        }
        let doubt = |code, text| {
            Verdict::Unknown(Cause {
                text,
                ..Cause::of(code)
            })
        };
        match (found, unsettled, unread) {
            (Some(finding), ..) => Verdict::Fail(vec![finding]),
            (_, Some(what), _) => doubt(
                "durability/unsettled",
                format!(
                    "{what} A write may take {} to appear",
                    duration(ending.patience)
                ),
            ),
            (_, _, Some(what)) => doubt(
                "durability/not-read",
                format!("no final read has looked at {what}"),
            ),
            _ => {
                let words = |(caveat, times)| {
                    format!(
                        "found lost writes ({times} times), which the system documents: {caveat}"
                    )
                };
                Verdict::Pass(Evidence {
                    anomalies: Vec::from_iter(allowed.map(words)),
                    ..evidence([("acknowledged writes", writes)], Vec::new())
                })
            }
        }
    }
}

/// Returns the position of the call with this invocation.
fn position<O: Codec>(history: &History<O>, invoked: Index) -> Option<usize> {
    history
        .spans()
        .binary_search_by_key(&invoked, |call| call.invoked)
        .ok()
}

impl Loss {
    fn finding(&self, history: &dyn Table) -> Finding {
        let Lack { code, key, .. } = &self.lack;
        let write = self.lack.write.and_then(|it| history.position(it).ok());
        let read = history.row(self.read);
        let mut sentences = Vec::from_iter(write.map(|at| words::call(history, at)));
        sentences.push(format!(
            "{} {}, after all faults were healed.",
            capital(&words::place(history, self.read)),
            self.lack.words
        ));
        sentences.extend(
            (!self.lasted.is_zero())
                .then(|| format!("That had not changed for {}.", duration(self.lasted))),
        );
        Finding {
            title: format!("{}{}", code.replace('-', " "), on_key(key.as_ref())),
            property: "durable".to_owned(),
            explanation: sentences.join(" "),
            key: key.clone(),
            witness: write
                .into_iter()
                .chain([self.read])
                .map(|at| history.row(at).invoked)
                .collect(),
            from: write.map_or(read.start, |at| history.row(at).start),
            until: read.end.unwrap_or(read.start),
            // The calls prove nothing without the fact that the read was a final one.
            minimal: false,
            confidence: "certain unless a write may stay hidden for longer than the recovery time"
                .to_owned(),
            ..Finding::new(*code)
        }
    }
}
