//! Draws what the clients of a cluster do: the workloads, their sizes, and how hard they work.

use config::{CRASHES, SWEEP, WorkloadName, can_be_read};
use exit::Failure;
use reports::{hunt::Feature, together::AND};
use serde_yaml::Value;
use workloads::{
    Consumers, ListAppend, Logs, Queues, Revisions, RwRegister, Sets, Tables, Watches,
    Workload as _,
};

use super::{Draft, HUNT, Swarm, WORKLOAD, allows};
use crate::{repeat::shrink::sizes, tour};

/// The calls in a second of all workloads together, and the fewest of each. Calls take the processor time that further clusters need.
const RATES: [(usize, f64); 3] = [(100, 4.0), (400, 1.5), (1000, 0.5)];
const FEWEST: usize = 30;
const READS: [f64; 3] = [0.1, 0.5, 0.8];
/// The share of the mixes that have a workload.
const MIXED: f64 = 0.35;
/// The setting with the calls that the workload `revisions` leaves out.
const WITHOUT: &str = "workloads.revisions.without";
/// The number of clusters that may fail to start with a workload which has never run, before it is left out.
const MOST_FAILED_STARTS: u32 = 3;

/// Returns how often a workload comes first or alone, compared with the others.
fn weight(workload: &str, purpose: &str) -> f64 {
    match (workload, purpose) {
        // Without faults, most bugs are in isolation, which these show best.
        (ListAppend::NAME | Tables::NAME, SWEEP) => 20.0,
        // Each crash state would have to wait for the messages that were held.
        (Consumers::NAME, CRASHES) => 0.01,
        // Their reads show every write that was lost or made twice, and calls without an answer cost their checkers nothing.
        (ListAppend::NAME | Sets::NAME | Revisions::NAME, _)
        | (Queues::NAME | Logs::NAME, CRASHES) => 8.0,
        (RwRegister::NAME, SWEEP) => 3.0,
        _ => 1.0,
    }
}

impl Swarm {
    /// Returns whether the user has chosen only the workload `command`. No target lists it, and it makes no single calls.
    pub(super) fn runs_commands(&self) -> bool {
        self.config.workload.0 == clients::command::NAME
    }

    /// Returns the workloads that a cluster may have.
    fn served(&self, draft: &Draft<'_>) -> Result<Vec<&'static str>, Failure> {
        let served = draft
            .abilities
            .workloads
            .iter()
            .filter_map(|it| analysis::named(it).ok());
        let mut served = Vec::from_iter(served.map(|it| it.name).chain([clients::command::NAME]));
        served.retain(|name| match self.is_free(WORKLOAD) {
            true => {
                *name != clients::command::NAME
                    && allows(draft.setup, name)
                    && draft.setup.is_ready_for(name, draft.version)
            }
            false => self.config.all_workloads().contains(name),
        });
        let doubt = |name: &&str| {
            draft
                .now
                .known
                .doubts
                .get(name)
                .copied()
                .unwrap_or_default()
        };
        let least = served.iter().map(doubt).min().ok_or_else(|| {
            Failure::usage(format!(
                "{} does not serve the workload {}; it serves {}",
                registry::name_of(&self.config.target.adapter),
                self.config.workload.0,
                draft.abilities.workloads.join(", ")
            ))
        })?;
        served
            .retain(|it| doubt(it) < MOST_FAILED_STARTS.max(least + 1) || !self.is_free(WORKLOAD));
        let is_in = |name: &&str| {
            !draft
                .now
                .known
                .left_out
                .contains(&Feature::Workload((*name).to_owned()))
        };
        if served.iter().any(is_in) {
            served.retain(is_in);
        }
        Ok(served)
    }

    /// Draws one of these workloads, which has had least turns for its weight.
    fn turn(
        &self,
        draft: &mut Draft<'_>,
        mut all: Vec<&'static str>,
        purpose: &str,
    ) -> &'static str {
        // A user's program cannot be steered.
        all.retain(|it| *it != clients::command::NAME || self.runs_commands());
        let weighted = all.iter().map(|it| (it, weight(it, purpose)));
        let at = draft
            .sampler
            .share(&format!("workload of {purpose}"), weighted);
        at.map_or(self.config.workload.0, |at| all[at])
    }

    /// Draws the only workload of crash states or of a sweep.
    pub(super) fn one_workload(
        &self,
        draft: &mut Draft<'_>,
        purpose: &str,
    ) -> Result<&'static str, Failure> {
        let name = self.turn(draft, self.served(draft)?, purpose);
        draft.layers.set(WORKLOAD, name.into(), HUNT)?;
        self.features(draft, name).map(|()| name)
    }

    /// Lets many clients of one workload contend for few keys, as fast as they can.
    pub(super) fn contend(&self, draft: &mut Draft<'_>) -> Result<(), Failure> {
        let name = self.one_workload(draft, SWEEP)?;
        self.put(&mut draft.layers, "run.rate", "unlimited")?;
        self.put(
            &mut draft.layers,
            "run.concurrency",
            draft.sampler.one("crowd", &["24", "12"]),
        )?;
        self.sizes(draft, name, true)
    }

    /// Draws the workloads of a live cluster, with their sizes and their rate. The first is the one that episodes steer.
    pub(super) fn mix(&self, draft: &mut Draft<'_>) -> Result<Vec<&'static str>, Failure> {
        let (served, known) = (self.served(draft)?, draft.now.known);
        // The tour begins with all workloads, because many bugs need no fault.
        let has_all = draft.now.tour == [tour::ALL];
        let is_alone = self.is_free(WORKLOAD) && (draft.is_light || self.are_nodes_slow(draft.now));
        let are_rivals = |one: &str, other: &str| {
            draft
                .abilities
                .rivals
                .contains(&(one.to_owned(), other.to_owned()))
        };
        // The steered workload should have reads to send. One that shares its cluster with no other must come first to come at all.
        let mut firsts = served.clone();
        let is_led = |name: &str| {
            served
                .iter()
                .any(|it| can_be_read(it) && !are_rivals(it, name))
        };
        firsts.retain(|it| can_be_read(it) || is_alone || !is_led(it));
        let mut all = vec![self.turn(draft, firsts, "episodes")];
        let (
            Draft {
                sampler, abilities, ..
            },
            mut others,
        ) = (&mut *draft, served);
        // Of two rivals, each has its turn.
        let turn = sampler.visit("mix", "any") as usize % others.len();
        others.rotate_left(turn);
        for name in others.into_iter().filter(|_| !is_alone) {
            let share = if has_all { 1.0 } else { MIXED };
            // Of the workloads that may have kept a cluster from starting, one at a time shows which it is.
            let is_doubted = |it: &str| known.doubts.contains_key(it);
            let clashes = |it: &&str| {
                abilities
                    .rivals
                    .contains(&((*it).to_owned(), name.to_owned()))
                    || is_doubted(it) && is_doubted(name)
            };
            if !all.contains(&name)
                && (!self.is_free(WORKLOAD) || !all.iter().any(clashes) && sampler.chance(share))
            {
                all.push(name);
            }
        }
        all[1..].sort_unstable();
        draft.layers.set(WORKLOAD, all.join(AND).into(), HUNT)?;
        let rate = match draft.now.tour.is_empty() && !draft.is_light {
            true => draft.sampler.weighted("rate", &RATES),
            false => Some(RATES[0].0),
        };
        let rate = rate.unwrap_or_default().max(FEWEST * all.len());
        self.put(&mut draft.layers, "run.rate", format!("{rate}/s"))?;
        self.put(
            &mut draft.layers,
            "run.reads",
            draft.sampler.one("reads", &READS),
        )?;
        for name in &all {
            self.features(draft, name)?;
            self.sizes(draft, name, false)?;
        }
        Ok(all)
    }

    /// Mostly gives the steered workload one key at a time, so that each read shows the write before it. The other workloads keep their
    /// many. Transactions keep their steps where they may cross shards.
    pub(super) fn focus(&self, draft: &mut Draft<'_>) -> Result<(), Failure> {
        let config = draft.layers.config()?;
        let (name, has) = (config.workload.0, |size| {
            sizes(&config).iter().any(|it| it.0 == size)
        });
        let may_cross = [ListAppend::NAME, RwRegister::NAME].contains(&name)
            && (!draft.abilities.leader || self.survey.led_groups > 1);
        let usually = if config.beside.is_empty() { 1.0 } else { 4.0 };
        if !can_be_read(name)
            || !has("keys")
            || may_cross && draft.nodes > 1
            || draft
                .sampler
                .weighted("one key", &[(true, usually), (false, 1.0)])
                == Some(false)
        {
            return Ok(());
        }
        self.put(&mut draft.layers, &format!("workloads.{name}.keys"), 1)?;
        if name == ListAppend::NAME {
            self.put(&mut draft.layers, "workloads.list-append.steps", 1)?;
            self.put(&mut draft.layers, "workloads.list-append.writes", 128)?;
        }
        Ok(())
    }

    /// Draws the calls that a workload leaves out, and notes the others. A bug in one kind of call would otherwise hide those in all others.
    fn features(&self, draft: &mut Draft<'_>, name: &str) -> Result<(), Failure> {
        let Draft {
            sampler,
            layers,
            now,
            features,
            ..
        } = draft;
        features.extend(
            self.is_free(WORKLOAD)
                .then(|| Feature::Workload(name.to_owned())),
        );
        if name != Revisions::NAME || !self.is_free(WITHOUT) {
            return Ok(());
        }
        let has_all = now.tour == [tour::ALL]
            || sampler.word("calls", &[("all", 1.0), ("some", 2.0)]) == "all";
        let mut without = if has_all {
            Vec::new()
        } else {
            sampler.some(&Revisions::OPTIONAL)
        };
        for call in Revisions::OPTIONAL {
            let feature = Feature::Call {
                workload: name.to_owned(),
                name: call.to_owned(),
            };
            if without.contains(&call) {
                continue;
            } else if now.known.left_out.contains(&feature) {
                without.push(call);
            } else {
                features.insert(feature);
            }
        }
        match without.is_empty() {
            true => Ok(()),
            false => self.put(layers, WITHOUT, without),
        }
    }

    /// Draws the sizes of a workload: small ones if its clients `contend`.
    fn sizes(
        &self,
        Draft {
            sampler,
            layers,
            now,
            ..
        }: &mut Draft<'_>,
        name: &'static str,
        contend: bool,
    ) -> Result<(), Failure> {
        let settings = layers.config()?.workloads.of(WorkloadName(name));
        let Some((workload, settings)) = analysis::named(name)?.workload.zip(settings) else {
            return Ok(());
        };
        let settings = workload.settings.to_yaml(&settings);
        let usual = |setting: &str| settings.get(setting).and_then(Value::as_u64);
        let mut sizes = Vec::new();
        for setting in ["keys", "accounts"] {
            sizes.extend(usual(setting).map(|n| match name {
                // Controllers have hundreds of watches on one connection.
                Watches::NAME if now.tour.is_empty() => (setting, vec![n, n * 100]),
                _ if contend => (setting, vec![n.div_ceil(2).max(2)]),
                // Transactions that conflict seldom get as far as a commit on several shards.
                _ if self.survey.led_groups > 1 => (setting, vec![n * 2, n * 8]),
                _ => (setting, vec![n.div_ceil(2).max(2), n, n * 4]),
            }));
        }
        // Transactions conflict most on keys that are new, so some clusters replace their keys after a few writes.
        if let Some((steps, writes)) = usual("steps").zip(usual("writes")) {
            sizes.push(("steps", vec![steps, steps * 2]));
            sizes.push(("writes", vec![4, if contend { 8 } else { writes }]));
        }
        sizes.into_iter().try_for_each(|(setting, values)| {
            let path = format!("workloads.{name}.{setting}");
            self.put(layers, &path, sampler.one(&path, &values))
        })
    }
}
