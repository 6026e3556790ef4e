//! The account of a hunt: what the user has asked for must happen in some cluster. What the hunt draws itself is in its coverage.

use analysis::health::EXCUSED;
use checkers::health::CODES;
use config::{Config, Layers};
use reports::{
    account::{Account, Sort, State},
    hunt::Covered,
};

use super::swarm::Plan;
use crate::repeat::outcome::Outcome;

/// The goal of `--replication`.
const FAILOVER: &str = "a change of leader";

/// Returns the account with which a hunt begins.
pub(super) fn asked(config: &Config, layers: &Layers, replication: bool) -> Account {
    let mut account = Account::default();
    for entry in run::account::asked(config, layers).open() {
        if entry.sort != Sort::Workload || layers.is_chosen("workload") {
            account.ask(entry.sort, &entry.name, true);
        }
    }
    if replication {
        account.ask(Sort::Goal, FAILOVER, true);
    }
    account
}

/// Adds what a run has done, and what it warns of.
pub(super) fn add(covered: &mut Covered, plan: &Plan, outcome: &Outcome) {
    let (account, is_judged) = (&mut covered.account, outcome.verdict.has_verdict());
    // The calls of an interrupted story were judged too.
    let has_episodes =
        !outcome.story.episodes.is_empty() && (is_judged || outcome.is_interrupted());
    if has_episodes && account.get(Sort::Goal, FAILOVER).is_some() {
        let (state, why) = match (outcome.story.changes, plan.fails_over) {
            (1.., _) => (State::Done, "seen in rounds"),
            (0, false) => (State::Untried, "the system has no failover"),
            (0, true) => (
                State::Missed,
                "no round saw one; an adapter needs `primary` to show it, or `failover: false` in its safe setups",
            ),
        };
        account.report(Sort::Goal, FAILOVER, state, why);
    }
    if outcome.is_interrupted() && !is_judged {
        return;
    }
    for entry in outcome.account.entries() {
        let (sort, name) = (entry.sort, &entry.name);
        if sort == Sort::Check && is_judged {
            account.ask(sort, name, false);
        }
        match entry.state {
            _ if account.get(sort, name).is_none() => {}
            State::Done
                if !is_judged || sort == Sort::Workload && outcome.undecided.contains(name) =>
            {
                account.report(
                    sort,
                    name,
                    State::Missed,
                    "only in clusters without a verdict",
                )
            }
            // A finding, which the baseline may accept, ends its run early.
            State::Missed if is_judged && sort == Sort::Step => {
                account.report(sort, name, State::Untried, &entry.why)
            }
            state => account.report(sort, name, state, &entry.why),
        }
    }
    let is_lead = |code: &str| code == EXCUSED || CODES.contains(&code);
    for warning in outcome.warnings.iter().filter(|it| !is_lead(&it.code)) {
        let first = covered.warnings.entry(warning.code.clone());
        let alike = outcome.warnings.iter().filter(|it| it.code == warning.code);
        first.or_insert_with(|| Vec::from_iter(alike.map(|it| it.text.as_str())).join("; "));
    }
}
