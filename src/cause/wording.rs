//! The one place where causes are read from our own words: for the faults of runs up to 0.3.0, which recorded no facts, and for what
//! only the title of a finding tells.

#[cfg(feature = "agent")]
use agent::crashes::moments_taken;
use checkers::durability::{LOST_WRITE, TAKEN_BACK};
use history::fault::FaultEvent;
use nemesis::{Facts, Kind, Trouble};
use reports::FindingEntry;

use super::Harm;

/// How those releases began the description of a failing disk.
const TROUBLES: [(&str, Trouble); 8] = [
    ("reads fail", Trouble::EioRead),
    ("writes fail", Trouble::EioWrite),
    ("syncs fail", Trouble::EioSync),
    ("full disk", Trouble::Full),
    ("read-only disk", Trouble::ReadOnly),
    ("slow disk", Trouble::Slow),
    ("one operation fails", Trouble::OneError),
    ("one operation hangs", Trouble::Stall),
];

/// Without the agent, no power fails.
#[cfg(not(feature = "agent"))]
fn moments_taken(_: &str) -> Vec<String> {
    Vec::new()
}

/// Reads an injection without facts.
pub(super) fn facts(kind: Kind, event: &FaultEvent) -> Facts {
    let (mut facts, what) = (Facts::default(), &event.what);
    let quoted = what.split_once('“').and_then(|it| it.1.rsplit_once('”'));
    facts.moment = quoted.map(|it| it.0.to_owned());
    match kind {
        Kind::Disk => {
            facts.trouble = TROUBLES
                .iter()
                .find(|it| what.starts_with(it.0))
                .map(|it| it.1)
        }
        Kind::Maintenance => facts.chores.extend(chore(what)),
        Kind::LoseUnsynced => {
            facts.torn = what.contains("a torn write");
            facts.takes = event.told().flat_map(|it| moments_taken(it.1)).collect();
        }
        _ => {}
    }
    facts
}

/// Reads the first chore from the description of a fault.
pub(super) fn chore(what: &str) -> Option<String> {
    let rest = what.trim_start_matches(Kind::Maintenance.word());
    rest.split_whitespace().next().map(str::to_owned)
}

/// Returns the loss after which a checker has named an anomaly.
pub(super) fn loss(title: &str) -> Option<Harm> {
    let all = [(LOST_WRITE, Harm::Lost), (TAKEN_BACK, Harm::TakenBack)];
    all.iter().find(|it| title.starts_with(it.0)).map(|it| it.1)
}

/// Returns whether a lost write was only read, and never acknowledged. That changes a sentence, and no cause.
pub(crate) fn is_unacknowledged(found: &FindingEntry) -> bool {
    found.explanation.contains("never learned whether")
        && !found.explanation.contains("acknowledged")
}

/// Returns whether a finding is a wrong notice of progress, which has the codes of a message that was skipped or repeated.
pub(crate) fn is_about_progress(found: &FindingEntry) -> bool {
    found.code.contains("poll") && found.title.contains("progress")
}
