//! Decides by experiments whether a finding belongs to a known bug: it does if the conditions of that bug suffice for it.

use cause::{Likeness, Occurrence};
use exit::Failure;
use reports::hunt::Standing;
use runner::store::RunDir;
use store::{
    publish::rate::{HITS, RISK, Rate},
    recorded::causes::RunFacts,
};

use super::{Hunter, POLL_INTERVAL};
use crate::{
    repeat::{
        outcome::{Outcome, Symptom},
        replay::Replay,
    },
    tally::Suspect,
};

/// The number of tries without the conditions or a verdict after which no further one is made.
const MOST_USELESS_TRIES: u32 = 2;

/// What the tries with the conditions of a bug have shown.
#[derive(Debug, PartialEq, Eq)]
enum ConditionsResult {
    Suffice,
    /// The finding comes again with all its faults, and not with those conditions.
    FallShort,
    /// It comes again in neither way.
    TooRare,
    /// No try has had the conditions and a verdict.
    Untried,
    Open,
}

/// Tries the conditions alone, at most so many times. The whole run is tried in turn, for the rate that gives their misses a meaning.
fn try_conditions<R>(
    alone: &R,
    whole: &R,
    most: u32,
    mut shows: impl FnMut(&R) -> Result<Option<bool>, Failure>,
) -> Result<ConditionsResult, Failure> {
    let (mut misses, mut rate) = (0, Rate::default());
    for round in 1..=most {
        match shows(alone)? {
            Some(true) => return Ok(ConditionsResult::Suffice),
            Some(false) => misses += 1,
            None => {}
        }
        if misses == 0 && round >= MOST_USELESS_TRIES {
            break;
        }
        if rate.hits > 0 && misses >= rate.enough(RISK) {
            return Ok(ConditionsResult::FallShort);
        }
        if round < most
            && let Some(hit) = shows(whole)?
        {
            rate.add(hit);
        }
    }
    Ok(match rate {
        _ if misses == 0 => ConditionsResult::Untried,
        Rate {
            hits: 0,
            tries: 2..,
        } => ConditionsResult::TooRare,
        _ => ConditionsResult::Open,
    })
}

impl Hunter<'_> {
    /// Finds the bugs of a run's symptoms. A hunt that has failed anyway leaves all but the first tries until the search has ended.
    pub(super) fn attribute_all(&self, job: usize, outcome: &mut Outcome) -> Result<(), Failure> {
        let is_thorough = self.state().tally.record.hunt.count(Standing::New) == 0;
        let mut each = outcome.symptoms.iter_mut().zip(outcome.dir.iter().cycle());
        each.try_for_each(|(symptom, dir)| self.attribute(job, dir, symptom, is_thorough))
    }

    /// Notes in a symptom the bug whose conditions suffice for it, and those whose conditions do not.
    pub(super) fn attribute(
        &self,
        job: usize,
        dir: &RunDir,
        symptom: &mut Symptom,
        is_thorough: bool,
    ) -> Result<(), Failure> {
        while self.state().retrying > 0 {
            std::thread::sleep(POLL_INTERVAL);
        }
        let (suspects, tries) = (self.state().tally.suspects(symptom), self.terms.args.tries);
        // Whether an accepted cause suffices decides the verdict, so it is tried even if bugs are not.
        for suspect in suspects
            .into_iter()
            .filter(|it| it.is_accepted || tries > 0)
        {
            let (id, found) = (&suspect.id, &symptom.finding);
            self.doing(
                job,
                format!("trying only the conditions of {id}: {}", found.title),
            );
            let most = if suspect.is_accepted && is_thorough {
                tries.max(HITS)
            } else {
                1
            };
            let answer = Replay::of(
                &format!("{}/{}", dir.id(), found.number),
                None,
                &self.aside(),
            )
            .and_then(|mut whole| {
                whole.end_at(found.until)?;
                whole.wanted.by_words(symptom.seen.cause());
                self.try_alone(job, &whole, &symptom.seen, &suspect, most)
            });
            match answer {
                Ok(ConditionsResult::Suffice) => {
                    symptom.bug = Some((suspect.id, suspect.cause));
                    break;
                }
                Ok(ConditionsResult::FallShort) => symptom.unlike.push(suspect.id),
                Err(failure) if !self.disposable => return Err(failure),
                // The finding keeps an entry of its own, whose examination reports an error.
                _ => {}
            }
        }
        Ok(())
    }

    fn try_alone(
        &self,
        job: usize,
        whole: &Replay,
        seen: &Occurrence,
        suspect: &Suspect,
        most: u32,
    ) -> Result<ConditionsResult, Failure> {
        let Suspect {
            cause, is_there, ..
        } = suspect;
        let (had_all, is_state) = (
            seen.likeness(cause) == Likeness::Among,
            whole.is_of_crashes(),
        );
        // A new recording has all states, whatever the finding had, so it would only show again that the bug is there. So would the whole
        // of a live run that had a narrow cause, and its rate would then give no meaning to the misses of the conditions alone.
        match (is_state, had_all) {
            (_, true) if *is_there && suspect.is_accepted && (is_state || cause.is_narrow()) => {
                return Ok(ConditionsResult::Suffice);
            }
            (true, _) if !had_all || !suspect.is_accepted => return Ok(ConditionsResult::Open),
            _ => {}
        }
        // A power loss that undoes the end of a danger leaves what a kill within it does, though no line of the script is that kill.
        let is_explained = suspect.is_accepted && cause.explains(seen.cause(), &seen.had);
        let untried = match had_all && *is_there || is_explained {
            true => ConditionsResult::Suffice,
            false => ConditionsResult::Open,
        };
        let Some(alone) = whole.only(cause)? else {
            return Ok(untried);
        };
        let until = match suspect.is_accepted || self.state().is_closing {
            true => self.closing(),
            false => self.terms.budget,
        };
        let answer = try_conditions(&alone, whole, if is_state { 1 } else { most }, |replay| {
            let (tried, runs) = self.attempt(job, replay, until)?;
            // A fault may have waited in vain for a moment that only another fault brings about.
            let had_conditions = || {
                runs.iter()
                    .flat_map(|it| &it.dir)
                    .any(|it| cause.is_met_by(&RunFacts::read(it.path()).needs()))
            };
            let is_live_alone = std::ptr::eq(replay, &alone) && !is_state && cause.tested;
            let shows = tried
                .shows()
                .filter(|hit| *hit || !is_live_alone || had_conditions());
            self.discard(&runs).map(|()| shows)
        })?;
        Ok(match answer {
            // Another run of this hunt, or the server's own words, must then speak for the cause.
            ConditionsResult::TooRare if had_all && (*is_there || cause.is_named()) => {
                ConditionsResult::Suffice
            }
            ConditionsResult::Untried if suspect.is_accepted => untried,
            answer => answer,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_hit_suffices_and_misses_count_only_beside_a_run_that_repeats() {
        // Each try is a hit (`x`), a miss (`.`) or without a verdict.
        for (alone, whole, answer) in [
            ("x", "", ConditionsResult::Suffice),
            (".?.x", "x..", ConditionsResult::Suffice),
            ("...", "xx", ConditionsResult::FallShort),
            (".....", "x...", ConditionsResult::Open),
            ("??", "x", ConditionsResult::Untried),
            (".....", "????", ConditionsResult::Open),
            (".....", "....", ConditionsResult::TooRare),
        ] {
            let mut tries = [alone.chars(), whole.chars()];
            let shows = |at: &usize| {
                Ok(Some(tries[*at].next().unwrap())
                    .filter(|it| *it != '?')
                    .map(|it| it == 'x'))
            };
            assert_eq!(
                try_conditions(&0, &1, 5, shows).unwrap(),
                answer,
                "{alone} {whole}"
            );
        }
    }
}
