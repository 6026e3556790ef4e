//! The bugs of earlier hunts, which a hunt tries first.

use cause::Cause;
use config::Layers;
use reports::{
    across::Fingerprint,
    hunt::{Bug, Standing, Unseen},
};
use store::publish::hunts;

use super::record::Record;

/// The values that may differ between two hunts of the same thing.
const PASSING: [&[&str]; 5] = [
    &["run", "seed"],
    &["target", "adapter"],
    &["target", "version"],
    &["target", "binaries"],
    &["target", "image"],
];

/// A bug of an earlier hunt.
#[derive(Clone)]
pub(super) struct Earlier {
    pub(super) bug: Bug,
    pub(super) cause: Cause,
    pub(super) sentence: String,
    /// The number of times that this hunt has tried its file in vain.
    pub(super) misses: u32,
}

/// Returns a mark of what the user has set. The file of a bug says nothing about a hunt with another mark.
pub(super) fn given(layers: &Layers) -> String {
    let mut values = layers.changed();
    for keys in PASSING {
        values[keys[0]]
            .as_mapping_mut()
            .map(|it| it.shift_remove(keys[1]));
    }
    values.as_mapping_mut().into_iter().for_each(|all| {
        all.retain(|_, it| !it.is_null() && it.as_mapping().is_none_or(|it| !it.is_empty()))
    });
    let text = serde_yaml::to_string(&values).unwrap_or_default();
    Fingerprint::new("", "", &files::secrets::text(&text), []).into()
}

impl Earlier {
    /// Returns the bugs of these hunts, the oldest first, without those that a later one has tried in vain and nobody has accepted.
    pub(super) fn among(
        records: &[Record],
        now: &Record,
        is_accepted: impl Fn(&Fingerprint) -> bool,
    ) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        for Record { hunt, causes, .. } in records
            .iter()
            .filter(|it| (&it.hunt.system, &it.given) == (&now.hunt.system, &now.given))
        {
            let is_over = |earlier: &Self| {
                let id = &earlier.bug.id;
                hunt.unseen
                    .iter()
                    .any(|it| it.id == id.as_str() && it.tries >= earlier.tries())
                    || hunt.bugs.iter().any(|it| it.also.contains(id))
            };
            all.retain(|it| is_accepted(&it.bug.id) || !is_over(it));
            let is_own = |it: &&Bug| {
                it.standing == Standing::New && hunt.above(it).is_none() || is_accepted(&it.id)
            };
            for bug in hunt
                .bugs
                .iter()
                .filter(is_own)
                .filter(|it| it.recipe.is_some())
            {
                all.retain(|it| it.bug.id != bug.id);
                let sentence = hunt.sentence(bug).to_owned();
                all.extend(causes.get(&bug.id).map(|it| Self {
                    bug: bug.clone(),
                    cause: it.clone(),
                    sentence,
                    misses: 0,
                }));
            }
        }
        all
    }

    /// Returns the number of tries that its rate calls for.
    pub(super) fn tries(&self) -> u32 {
        hunts::tries(&self.bug)
    }

    /// Returns whether its file would have shown it by now.
    pub(super) fn is_gone(&self) -> bool {
        hunts::is_gone(&self.bug, &self.cause, self.misses)
    }

    pub(super) fn unseen(&self) -> Unseen {
        let mut unseen = Unseen::default();
        (unseen.id, unseen.sentence, unseen.tries) =
            (self.bug.id.to_string(), self.sentence.clone(), self.misses);
        unseen
    }
}
