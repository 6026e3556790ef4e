//! Decides which failures of nodes are excused, by a fault or by the system's design. An excuse needs a fault that was verified,
//! that could reach the node, and that can have caused this failure at this time.

use std::time::Duration;

use control::{Excuse, Excused, STARVED};
use history::{Nanos, fault::FaultSpan};
use nemesis::{ExitContext, Kind, Lasts};
use regex::Regex;

use super::{
    Ended, Health, LastWords, Logged, Terms, Unwell,
    words::{Shortage, Written, is_blunder},
};

/// The time within which a process that aborts because of an error does so after it has logged the error.
pub(super) const AT_ONCE: Duration = Duration::from_secs(2);
/// The kinds of fault that make calls of a process fail while they last, and leave nothing behind.
pub const PASSING: [Kind; 5] = [
    Kind::Disk,
    Kind::Fill,
    Kind::ReadOnly,
    Kind::Descriptors,
    Kind::Memory,
];
/// The other kinds of fault that harm the files of a node.
const DAMAGING: [Kind; 3] = [Kind::Corrupt, Kind::LoseUnsynced, Kind::Power];

/// The reason why a failure is correct.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Why {
    /// It is correct, for this reason.
    Allowed(String),
    /// It would be correct if this fault, which was applied, had been verified.
    Unproven(String),
}

impl Why {
    /// Returns what a fault is worth as a reason. One that was skipped, or could not be applied to its only node, is worth nothing.
    fn of(span: &FaultSpan, reason: String) -> Option<Self> {
        // Such a fault is being applied right now, or was when the run was killed.
        let is_young = span.verified.is_none() && span.healed.is_none() && span.errors.is_empty();
        let in_part = span.nodes.len() > 1 && span.overlaps(Nanos(0), Nanos(u64::MAX));
        match span.took_effect() || is_young {
            true => Some(Self::Allowed(reason)),
            false => (span.injected.is_some() || in_part).then(|| Self::Unproven(span.label())),
        }
    }

    pub(super) fn allowed(self) -> Option<String> {
        match self {
            Self::Allowed(why) => Some(why),
            Self::Unproven(_) => None,
        }
    }
}

/// A failure of a node, with what is known about it.
#[derive(Clone, Copy)]
struct Trouble<'a> {
    covers: Excused,
    node: &'a str,
    /// The failure began no earlier than `from`, and was seen at `until`.
    from: Nanos,
    until: Nanos,
    said: &'a LastWords,
    /// What the node told the health check or a client.
    answer: Option<&'a str>,
    /// How the process ended, if it did.
    ending: Option<&'a str>,
}

impl<'a> Trouble<'a> {
    /// Returns the failure that shows in this exit.
    fn of(covers: Excused, Ended { exit, said, .. }: &'a Ended) -> Self {
        Self {
            covers,
            node: &exit.node,
            from: exit.alive,
            until: exit.seen,
            said,
            answer: None,
            ending: Some(&exit.ending),
        }
    }

    fn signal(&self) -> Option<i32> {
        let status: i32 = self.ending?.parse().ok()?;
        (129..=192).contains(&status).then(|| status - 128)
    }

    /// Returns whether the process died of a mistake in its code. It has then not chosen to stop.
    fn is_blunder(&self) -> bool {
        let by_signal = [libc::SIGSEGV, libc::SIGILL, libc::SIGFPE].map(Some);
        self.ending.is_some()
            && (by_signal.contains(&self.signal()) || self.said.lines().any(is_blunder))
    }

    /// Returns whether the process ended without shutting down.
    fn is_abrupt(&self) -> bool {
        self.signal().is_some() || self.said.death().is_some()
    }

    /// Returns whether a fault of this kind can end a process in this way.
    fn can_follow(&self, kind: Kind) -> bool {
        match kind {
            Kind::Memory | Kind::Corrupt => true,
            // The kernel sends SIGBUS if it cannot read or allocate a page of a mapped file.
            Kind::Disk | Kind::Fill => !self.is_blunder(),
            _ => !self.is_blunder() && self.signal() != Some(libc::SIGBUS),
        }
    }

    /// Returns the lines that the process may have logged within this time before it began to end.
    fn lately(&self, within: Duration) -> impl Iterator<Item = &str> {
        let end = match self.said.death() {
            Some(Written(earliest, _)) if earliest.0 > 0 => earliest,
            // The report is older than the first look at the log. Long before the exit, it would be that of another process.
            Some(Written(_, latest)) if latest >= earlier(self.from, Lasts::GRACE) => latest,
            _ => self.from,
        };
        self.said.since(earlier(end.min(self.from), within))
    }

    /// Returns whether a fault that was healed at `healed` still explains the exit.
    fn lingers(&self, kind: Kind, healed: Nanos) -> bool {
        let is_soon = earlier(self.from, Lasts::GRACE) <= healed;
        let shortages: &[Shortage] = match kind {
            Kind::Membership => return is_soon && !self.is_abrupt(),
            Kind::Memory if is_soon && self.ending == Some(STARVED) => return true,
            // The kernel keeps the error of a page that it could not write, and reports it at the next sync, however late.
            Kind::Disk => &[Shortage::Disk, Shortage::Space, Shortage::Writing],
            _ if !is_soon => return false,
            Kind::Fill => &[Shortage::Space],
            Kind::ReadOnly => &[Shortage::Writing],
            Kind::Descriptors => &[Shortage::Descriptors],
            _ => &[Shortage::Memory],
        };
        let within = match self.is_abrupt() {
            true => AT_ONCE,
            false => Lasts::GRACE,
        };
        let mut lines = self.lately(within);
        lines.any(|line| shortages.iter().any(|it| it.is_named_in(line)))
    }
}

impl Ended {
    /// Returns whether the process died of a mistake in its code.
    pub(super) fn is_blunder(&self) -> bool {
        Trouble::of(Excused::Exit, self).is_blunder()
    }

    /// Returns whether the process chose to end: by no signal and no mistake in its code, and with a panic only about a port or a lock.
    pub(super) fn is_orderly(&self) -> bool {
        let end = Trouble::of(Excused::Exit, self);
        end.signal().is_none() && !end.is_blunder() && (!end.is_abrupt() || self.said.finds_taken())
    }
}

pub(super) fn earlier(time: Nanos, by: Duration) -> Nanos {
    Nanos(time.0.saturating_sub(by.as_nanos() as u64))
}

/// Returns whether an excuse needs a fault, and all its kinds are among these.
fn needs_only(excuse: &Excuse, kinds: &[Kind]) -> bool {
    let is_among = |word: &String| kinds.iter().any(|kind| kind.word() == word);
    let mut needed = excuse.after.iter().filter(|word| *word != Excuse::ANY_NODE);
    !excuse.after.is_empty() && needed.all(is_among)
}

/// Everything that can excuse a failure in a run.
pub struct Excuses<'a> {
    pub(super) health: &'a Health,
    pub(super) terms: &'a Terms,
    faults: &'a [FaultSpan],
}

impl<'a> Excuses<'a> {
    /// Returns the excuses of a run, or `None` if its nodes are not judged.
    pub fn of(health: &'a Health, faults: &'a [FaultSpan]) -> Option<Self> {
        Some(Self {
            terms: health.terms.as_ref()?,
            health,
            faults,
        })
    }

    pub(super) fn faults(&self) -> &'a [FaultSpan] {
        self.faults
    }

    /// Returns the time at which the last fault was healed.
    pub fn calm(&self) -> Option<Nanos> {
        let applied = self
            .faults
            .iter()
            .filter(|span| span.overlaps(Nanos(0), Nanos(u64::MAX)));
        applied.filter_map(|span| span.healed).max()
    }

    /// Returns the best reason for a failure.
    fn why(&self, trouble: Trouble<'_>) -> Option<Why> {
        let designs = self.terms.excuses.iter();
        let by_design = designs.filter_map(|excuse| self.by_design(excuse, trouble));
        best(self.by_faults(trouble).into_iter().chain(by_design))
    }

    fn by_faults(&self, trouble: Trouble<'_>) -> Option<Why> {
        let here = |nodes: &[String]| nodes.iter().any(|node| node == trouble.node);
        let each = self.health.excused.iter().filter_map(|excused| {
            let span = self.faults.iter().find(|span| span.id == excused.fault)?;
            let mut allowances = excused.allowances.iter();
            let allowance = allowances.find(|it| it.covers == trouble.covers)?;
            let kind: Kind = span.kind.parse().ok()?;
            // A member that joins again begins without its data.
            let wipes = |later: &FaultSpan| {
                later.kind == Kind::Membership.word()
                    && later.took_effect()
                    && here(&later.nodes)
                    && span.healed.is_some_and(|healed| healed <= later.began)
                    && later.healed.is_some_and(|healed| healed < trouble.from)
            };
            let lasts = match (allowance.lasts, span.healed) {
                (Lasts::Run, _) => !self.faults.iter().any(wipes),
                (Lasts::Fault, Some(healed)) if healed < trouble.from => {
                    trouble.lingers(kind, healed)
                }
                (Lasts::Fault, _) => true,
            };
            let reaches = here(&excused.nodes) && span.began <= trouble.until;
            let reason = format!("{} ({})", allowance.why, span.label());
            Why::of(span, reason).filter(|_| reaches && lasts && trouble.can_follow(kind))
        });
        best(each)
    }

    fn by_design(&self, excuse: &Excuse, trouble: Trouble<'_>) -> Option<Why> {
        if excuse.covers != trouble.covers || self.is_used_up(excuse, trouble) {
            return None;
        }
        let recovery = Duration::from_nanos(self.terms.recovers_within.0);
        let pattern = excuse.says.as_deref().map(Regex::new).transpose().ok()?;
        // Returns whether the node has the words of the excuse, in a line that is not older than the fault.
        let says = |began: Nanos| {
            let Some(pattern) = &pattern else {
                return !trouble.is_blunder();
            };
            let has = |line: &str| pattern.is_match(line);
            let within = match (trouble.is_blunder(), trouble.is_abrupt()) {
                (true, _) => AT_ONCE,
                (false, true) => Lasts::GRACE,
                (false, false) => Lasts::GRACE.max(recovery),
            };
            trouble.answer.is_some_and(has)
                || trouble.said.since(began).any(has)
                    && (trouble.ending.is_none() || trouble.lately(within).any(has))
        };
        if excuse.after.is_empty() {
            return says(Nanos(0)).then(|| Why::Allowed(excuse.why.clone()));
        }
        let since = match trouble.covers {
            Excused::Exit => earlier(trouble.from, recovery),
            Excused::Outage | Excused::Divergence => Nanos(0),
        };
        let is_local = needs_only(excuse, &[&PASSING[..], &DAMAGING].concat())
            && excuse.after.iter().all(|word| word != Excuse::ANY_NODE);
        let causes = |span: &&FaultSpan| {
            let is_here = span.nodes.iter().any(|node| node == trouble.node);
            (excuse.after.iter())
                .any(|kind| *kind == span.kind && !span.facts.only_clients || kind == "*")
                && (is_here || !is_local || self.terms.excuses_are_shared)
                && span.began <= trouble.until
                && span.healed.is_none_or(|healed| healed >= since)
                && says(span.began)
        };
        let faults = self.faults.iter().filter(causes);
        best(faults.filter_map(|span| Why::of(span, excuse.why.clone())))
    }

    /// Returns whether the outage has outlived a restart, although its cause has passed.
    fn is_used_up(&self, excuse: &Excuse, trouble: Trouble<'_>) -> bool {
        trouble.covers == Excused::Outage
            && needs_only(excuse, &PASSING)
            && (self.health.restarts.iter()).any(|restart| restart.node == trouble.node)
    }

    /// Returns why an exit is correct, if it is.
    pub fn of_exit(&self, ended: &Ended) -> Option<String> {
        self.for_exit(ended)?.allowed()
    }

    /// Returns the reason for an exit. A process that ends at its start may also be refusing to run.
    pub(super) fn for_exit(&self, ended: &Ended) -> Option<Why> {
        let starting = ended.exit.when == ExitContext::Starting;
        let refusal = starting.then(|| self.for_end(Excused::Outage, ended));
        let exit = self.for_end(Excused::Exit, ended);
        best(exit.into_iter().chain(refusal.flatten()))
    }

    /// Returns the reason for a failure that shows in this exit.
    pub(super) fn for_end(&self, covers: Excused, ended: &Ended) -> Option<Why> {
        self.why(Trouble::of(covers, ended))
    }

    /// Returns the reason for a panic or a failed assertion. It is that which would excuse the end of the process with these words.
    pub(super) fn for_logged(&self, logged: &Logged) -> Option<Why> {
        let said = logged.failure.as_ref()?;
        let Written(from, until) = logged.written.unwrap_or(Written(Nanos(0), Nanos(u64::MAX)));
        let stops = |span: &FaultSpan| {
            let kinds = [Kind::Terminate, Kind::RollingRestart, Kind::Upgrade];
            kinds.iter().any(|it| it.word() == span.kind)
                && span.nodes.contains(&logged.node)
                && span.overlaps(from, until)
        };
        let is_at_stop =
            self.faults.iter().any(stops) || self.health.last_stop.is_some_and(|at| at <= until);
        if is_at_stop && said.blames_a_pipe() {
            return Some(Why::Allowed(
                "at a stop, the reader of its output had ended first".to_owned(),
            ));
        }
        self.why(Trouble {
            covers: Excused::Exit,
            node: &logged.node,
            from,
            until,
            said,
            answer: None,
            ending: Some(""),
        })
    }

    /// Returns whether a finding with this code fails the run.
    pub fn fails_on(&self, code: &str) -> bool {
        self.terms.fails_on(code)
    }

    /// Returns the reason why a node that runs does not serve at this time.
    pub(super) fn for_outage(&self, unwell: &Unwell, at: Nanos) -> Option<Why> {
        let trouble = outage(unwell, at);
        let of_peers = unwell.also_said.iter();
        let of_peers = of_peers.filter_map(|said| self.why(Trouble { said, ..trouble }));
        best(self.why(trouble).into_iter().chain(of_peers))
    }

    /// Picks the last words of a server that runs. If it has turned off one of its parts until a restart, the others have gone on logging.
    #[doc(hidden)]
    pub fn words_of_running(&self, logs: &[String]) -> LastWords {
        let mut words = LastWords::of(logs);
        let all = self.terms.excuses.iter();
        all.filter(|it| it.covers == Excused::Outage && needs_only(it, &PASSING))
            .filter_map(|it| Regex::new(it.says.as_deref()?).ok())
            .for_each(|pattern| words.recall(logs, &pattern));
        words
    }

    /// Returns why a node has stopped serving by design, if it has, and a restart may help.
    pub fn to_restart(&self, unwell: &Unwell, at: Nanos) -> Option<String> {
        let mut restarts = self.health.restarts.iter();
        if restarts.any(|restart| restart.node == unwell.node) {
            return None;
        }
        let mut excuses = self.terms.excuses.iter();
        let stopped = excuses.find(|excuse| {
            let why = self.by_design(excuse, outage(unwell, at));
            (excuse.says.is_some() || needs_only(excuse, &PASSING))
                && why.and_then(Why::allowed).is_some()
        });
        stopped.map(|excuse| excuse.why.clone())
    }

    /// Returns whether the system runs after the faults, but fails its health check or takes no writes, and was not restarted for it.
    pub fn is_stuck(&self) -> bool {
        let Health {
            recovery,
            writes,
            restarts,
            ..
        } = self.health;
        restarts.is_empty()
            && (recovery.as_ref().is_some_and(|it| it.unwell.is_some())
                || writes.as_ref().is_some_and(|it| !it.taken))
    }

    /// Returns whether anything in this run could excuse an outage.
    pub fn knows_outages(&self) -> bool {
        let allowances = self.health.excused.iter().flat_map(|it| &it.allowances);
        let by_design = self.terms.excuses.iter().map(|excuse| excuse.covers);
        let mut all = allowances.map(|it| it.covers).chain(by_design);
        all.any(|covers| covers == Excused::Outage)
    }

    /// Returns whether nobody needs to wait for a node to catch up.
    pub fn may_lag(&self, node: &str, at: Nanos) -> bool {
        let unwell = self
            .health
            .recovery
            .as_ref()
            .and_then(|it| it.unwell.as_ref());
        self.for_divergence(node, at).is_some() || unwell.is_some_and(|it| it.node == node)
    }

    /// Returns the reason why a node may hold other data at this time.
    pub(super) fn for_divergence(&self, node: &str, at: Nanos) -> Option<Why> {
        self.why(Trouble {
            covers: Excused::Divergence,
            node,
            from: at,
            until: at,
            said: &LastWords::default(),
            answer: None,
            ending: None,
        })
    }
}

fn outage(unwell: &Unwell, at: Nanos) -> Trouble<'_> {
    Trouble {
        covers: Excused::Outage,
        node: &unwell.node,
        from: at,
        until: at,
        said: &unwell.said,
        answer: Some(&unwell.answer),
        ending: None,
    }
}

/// Returns the first reason that is proven, or else the first one.
fn best(reasons: impl Iterator<Item = Why>) -> Option<Why> {
    reasons.min_by_key(|why| matches!(why, Why::Unproven(_)))
}
