//! Draws the faults of a live cluster. They come in episodes, unless the user has said how they should come.

use std::time::Duration;

use config::{FOR_EPISODES, STORY, can_be_read};
use exit::Failure;
use files::duration::Time;
use nemesis::{Filesystem, Kind, story::EPISODE_KINDS};
use registry::TargetKind;
use reports::hunt::Feature;
use serde_json::{Map, Value, json};
use workloads::{Jobs, Workload as _};

use super::{Draft, HUNT, Swarm};
use crate::setup::{Progress, RARE};

/// The usual time of a cluster. A system that starts or fails over slowly keeps it for up to five times as long.
const TIME: Duration = Duration::from_secs(30);
/// The number of episodes that a cluster should have time for. Its first one only measures.
const EPISODES: u32 = 12;
/// The number of kinds of fault with which a cluster begins if they have not come yet.
const FIRST: usize = 2;
/// The share of the clusters that have a kind of fault which a known bug seems to need.
const BLAMED: f64 = 0.25;
/// The share of a search's moments before which a follower falls far behind.
const LAG: f64 = 0.1;
/// The shortest and the longest time for which patient clients wait.
const PATIENT: (Duration, Duration) = (Duration::from_secs(12), Duration::from_secs(30));
/// The time after which the others give up. Many faults last longer, so the server finds requests that nobody waits for.
const IMPATIENT: &str = "2s";
/// The setting that makes power losses silent.
const SILENT: &str = "run.silent_power";
/// The time to recover after a silent power loss. By default, a replica of MySQL, PostgreSQL or Redis gives up a silent peer after a minute.
const HALF_OPEN: Duration = Duration::from_secs(90);

impl Draft<'_> {
    fn promises(&self, progress: Progress) -> bool {
        self.setup
            .progress
            .iter()
            .flatten()
            .any(|it| *it == progress)
    }
}

impl Swarm {
    /// Returns whether the user's settings leave it to episodes when and where faults strike, and whether those can steer a workload.
    pub(crate) fn has_episodes(&self) -> bool {
        let faults = &self.config.faults.0;
        let is_open = |it: &nemesis::TrackSpec| {
            it.every.is_none() && it.lasting.is_none() && it.fault.aims().is_empty()
        };
        let has_faults = match self.is_free("faults") {
            true => !self.survey.faults.is_empty(),
            false => !faults.is_empty() && faults.iter().all(is_open),
        };
        let has_jobs = self
            .survey
            .abilities
            .workloads
            .iter()
            .any(|it| it == Jobs::NAME)
            || self.config.workload.0 == Jobs::NAME;
        has_faults
            && self.memory.is_some()
            && self.is_free("schedule")
            && !self.runs_commands()
            && !has_jobs
    }

    /// Returns whether these can change leaders.
    pub(crate) fn can_replicate(&self) -> bool {
        self.has_episodes()
            && self.is_free("faults")
            && self.survey.nodes.len() >= 3
            && self.survey.faults.contains(&Kind::Partition)
    }

    /// Decides whether a live cluster only strikes at moments. With a light load, an episode costs a fifth of the processor time. Every
    /// other cluster does so until each file operation is struck, and then every fourth.
    pub(super) fn is_light(&self, draft: &mut Draft<'_>) -> bool {
        let now = draft.now;
        let sees_files = self.config.nodes.has_own_lab()
            && self.config.run.filesystem == Filesystem::Simulated
            && [Kind::Disk, Kind::LoseUnsynced]
                .iter()
                .any(|it| draft.kinds.contains(it));
        let every = if now.has_unstruck { 2 } else { 4 };
        sees_files
            && self.has_episodes()
            && self.is_free("faults")
            && now.tour.is_empty()
            && !now.needs_several
            && draft.sampler.visit("light", "due") % every == 1
    }

    /// Sets the load, the faults and the schedule. Returns the kinds of fault with which the cluster begins.
    pub(super) fn live(&self, draft: &mut Draft<'_>) -> Result<Vec<Kind>, Failure> {
        let (now, workloads) = (draft.now, self.mix(draft)?);
        let is_known =
            now.known.is_any || workloads.iter().any(|it| now.known.workloads.contains(*it));
        self.put(&mut draft.layers, "run.fail_fast", !is_known)?;
        let may_kill = self.is_free("faults") || self.config.faults.kinds().contains(&Kind::Kill);
        let can_move =
            draft.nodes > 1 && draft.abilities.operations.get(&Kind::MoveLeader) == Some(&true);
        // A light cluster restarts and compares its nodes all the time.
        if may_kill && !draft.is_light && draft.setup.survives_audit(&draft.kinds, can_move) {
            self.put(&mut draft.layers, "run.audit", true)?;
        }
        let has_episodes =
            self.has_episodes() && !(self.is_free("faults") && draft.kinds.is_empty());
        let is_slow = self.are_nodes_slow(now);
        let longest = match has_episodes {
            // On slow nodes, the start and the audit take as long as the workload.
            true if is_slow => now.left / 2,
            // Until a cluster has ended, nothing is set aside for its start and its end.
            true if now.overhead.is_zero() => (now.left / 4 * 3).min(now.longest * 5 / 2),
            true => now.left,
            false => now.longest.min((TIME * 2 / 3).max(now.overhead)),
        };
        // On slow nodes, one episode may outlast the usual time, and the first gives no verdict.
        let shortest = if is_slow { TIME * 5 } else { TIME };
        let time = (now.overhead * 2)
            .max(now.episode * EPISODES)
            .clamp(shortest, TIME * 5)
            .min(longest);
        self.put(
            &mut draft.layers,
            "run.time",
            Time(Duration::from_secs(time.as_secs().max(2))).to_string(),
        )?;
        let mut first = now.missing.to_vec();
        first.retain(|it| {
            has_episodes && !draft.is_light && self.is_free("faults") && draft.kinds.contains(it)
        });
        // These episodes are slow, and would be all that a short cluster has.
        first.truncate(if now.is_late { usize::MAX } else { FIRST } * usize::from(time >= TIME));
        let kinds = self.kinds(draft, &first, has_episodes);
        let faults = self.options(draft, &kinds, has_episodes);
        self.put(&mut draft.layers, "faults", faults)?;
        let faults = draft.layers.config()?.faults;
        let kinds = faults.kinds();
        // A server that does not sync what it writes at its first start fails at every power loss. Crash states find that.
        if faults.lose_unsynced_data()
            && (has_episodes
                || draft.sampler.weighted("age", &[(true, 3.0), (false, 1.0)]) == Some(true))
        {
            self.put(&mut draft.layers, "run.synced_start", true)?;
        }
        let moments = (self.memory.as_ref())
            .filter(|_| !self.config.nodes.has_few_faults && !kinds.is_empty());
        let moments = moments.map(|memory| {
            json!({ "memory": memory, "avoid": now.avoid, "lag": LAG, "goes_on": now.known.is_any || now.known.crashes })
        });
        match moments {
            _ if has_episodes => self.episodes(draft, &kinds, &first, moments)?,
            Some(search) => self.put(&mut draft.layers, "schedule", json!({ "search": search }))?,
            None => self.put(
                &mut draft.layers,
                "run.concurrency",
                draft.sampler.one("clients", &["2n", "4n", "8n"]),
            )?,
        }
        self.silence(draft, &kinds).map(|()| first)
    }

    /// Draws the kinds of fault, which include the `first`.
    fn kinds(&self, draft: &mut Draft<'_>, first: &[Kind], has_episodes: bool) -> Vec<Kind> {
        let (
            Draft {
                sampler,
                now,
                setup,
                version,
                nodes,
                kinds: safe,
                is_light,
                ..
            },
            mut kinds,
        ) = (draft, Vec::new());
        let is_tour = !now.tour.is_empty();
        // The simulated disk slows every step.
        let has_disk = is_tour
            || *is_light
            || sampler.weighted("disk", &[(true, 3.0), (false, 1.0)]) == Some(true);
        let may_lose_one =
            setup.one_power_loss && setup.is_ready_for(Kind::LoseUnsynced.word(), *version);
        let one_loss =
            (has_episodes && may_lose_one && self.survey.faults.contains(&Kind::LoseUnsynced))
                .then_some(Kind::LoseUnsynced);
        for kind in safe.iter().copied().chain(one_loss) {
            let share = match kind {
                _ if first.contains(&kind) => 1.0,
                _ if *is_light => f64::from(
                    EPISODE_KINDS.contains(&kind)
                        && !matches!(kind, Kind::Pause | Kind::WrongClock)
                        && (*nodes > 1 || kind != Kind::Partition),
                ),
                _ if RARE.iter().any(|it| it.0 == kind) && !is_tour => 0.1,
                _ if RARE.iter().any(|it| it.0 == kind) => 0.0,
                // These take long, and the tour has no use for them.
                Kind::RollingRestart | Kind::CrashLoop | Kind::Packets => 0.3 * f64::from(!is_tour),
                // The only link of a single server is that of its clients.
                Kind::Partition if *nodes == 1 => 0.4 * f64::from(!is_tour),
                _ if is_tour => 1.0,
                _ if !has_episodes => 0.4,
                // Without these, few tactics would be left.
                Kind::Partition | Kind::Kill | Kind::Pause | Kind::Maintenance => 1.0,
                _ if now.known.faults.contains(&kind) => BLAMED,
                Kind::LoseUnsynced | Kind::Disk => f64::from(has_disk),
                Kind::Membership | Kind::MoveLeader | Kind::WrongClock | Kind::Upgrade => 0.8,
                _ => 0.5,
            };
            kinds.extend((sampler.chance(share) && !kinds.contains(&kind)).then_some(kind));
        }
        if kinds.iter().all(|it| *it == Kind::Maintenance) {
            kinds.extend(sampler.one("fault", safe).filter(|it| !kinds.contains(it)));
        }
        kinds
    }

    /// Returns the value of `faults` for these kinds. Outside of episodes, they have their own times.
    fn options(&self, draft: &mut Draft<'_>, kinds: &[Kind], has_episodes: bool) -> Value {
        let Draft {
            sampler,
            now,
            abilities,
            nodes,
            is_light,
            features,
            ..
        } = draft;
        let (every, lasting) = sampler
            .one(
                "density",
                &[(2, "100ms..800ms"), (5, "1s..3s"), (12, "4s..9s")],
            )
            .unwrap_or_default();
        // A system that restarts slowly needs longer rests, or it would never serve.
        let restart = self
            .target
            .software()
            .map_or(0, |it| it.restarts_within.as_secs());
        let every = every + restart.saturating_sub(3);
        let (mut faults, has_all) = (Map::new(), *is_light || !now.tour.is_empty());
        for kind in kinds {
            let mut fault = match kind {
                Kind::Upgrade if has_episodes => json!({ "gap": format!("{}s", restart.max(3)) }),
                // An episode may well restart a node before the last one serves.
                Kind::RollingRestart if has_episodes => {
                    json!({ "gap": format!("{}s", (restart / 3).max(1)) })
                }
                _ if has_episodes || self.memory.is_some() && self.is_free("schedule") => json!({}),
                // These take several steps, each of which needs time.
                Kind::Upgrade | Kind::Membership | Kind::RollingRestart | Kind::CrashLoop => {
                    json!({ "every": format!("{}s", every.max(10)), "for": "3s..5s" })
                }
                _ => json!({ "every": format!("{every}s"), "for": lasting }),
            };
            for (option, value) in self.links(sampler, *kind, *nodes, has_all) {
                fault[option] = value;
            }
            if *kind == Kind::Maintenance && self.is_free("faults") {
                let mut chores = Vec::from_iter(&abilities.chores);
                chores.retain(|it| !now.known.left_out.contains(&Feature::Chore((*it).clone())));
                // One chore may repair what another has damaged.
                let keeps_all = has_all || chores.len() == 1;
                chores.retain(|_| keeps_all || sampler.chance(0.8));
                if chores.is_empty() && kinds.len() > 1 {
                    continue;
                }
                features.extend(chores.iter().map(|it| Feature::Chore((*it).clone())));
                fault["chore"] = json!(chores);
            }
            faults.insert(kind.word().to_owned(), fault);
        }
        if faults.is_empty() {
            "none".into()
        } else {
            faults.into()
        }
    }

    /// Sets the schedule of a cluster with episodes, and the clients that those need.
    fn episodes(
        &self,
        draft: &mut Draft<'_>,
        kinds: &[Kind],
        first: &[Kind],
        moments: Option<Value>,
    ) -> Result<(), Failure> {
        // A dead connection is what a fault leaves behind, so the time in which an adapter says that its system recovers covers that.
        let recovery = draft.abilities.recovers_within;
        let stated =
            Some(recovery).filter(|it| !it.is_zero() && self.target.kind == TargetKind::Adapter);
        // Other options may bring other chores.
        let has = |stop: &&String| {
            let chore = stop.strip_prefix(Kind::Maintenance.word()).map(str::trim);
            chore.is_none_or(|it| {
                draft.abilities.chores.contains(it)
                    && !draft
                        .now
                        .known
                        .left_out
                        .contains(&Feature::Chore(it.to_owned()))
            })
        };
        let tour = draft.now.tour.iter().filter(has).cloned();
        let tour = Vec::from_iter(tour.chain(first.iter().map(Kind::to_string)));
        let mut walk = json!({
            "tactics": [if draft.is_light { "moment" } else { "all" }], "tour": tour, "one_power_loss": draft.setup.one_power_loss,
            "majority": draft.promises(Progress::Majority), "partial": draft.promises(Progress::Partial),
            "strands": draft.promises(Progress::Strands) || draft.setup.progress.is_none() && stated.is_some(),
        });
        // Moments need the simulated disk too.
        let has_disk =
            |kinds: &[Kind]| kinds.contains(&Kind::Disk) || kinds.contains(&Kind::LoseUnsynced);
        if let Some(mut moments) = moments.filter(|_| {
            has_disk(kinds)
                || !has_disk(&draft.kinds)
                || !self.is_free("faults")
                || draft.nodes == 1
        }) {
            // Other tactics strike at random times.
            moments["blind"] = json!(0);
            walk["moments"] = moments;
        }
        self.pace(draft)?;
        let layers = &mut draft.layers;
        self.put(layers, "schedule", json!({ STORY: walk }))?;
        self.set_schedule_defaults(layers, &FOR_EPISODES)?;
        if self.target.has_programs() {
            // A program starts anew after each call of unknown outcome, and that takes more processor time than all its calls.
            self.put(layers, "run.concurrency", "4n")?;
        } else if !can_be_read(layers.config()?.workload.0) {
            // Each client may be a consumer.
            self.put(layers, "run.concurrency", "8n")?;
        }
        if self.is_free("run.op_timeout") {
            let recovery = recovery / layers.config()?.pace().map_or(1, |it| it.max(1) as u32);
            self.put(
                layers,
                "run.op_timeout",
                Time(recovery.clamp(PATIENT.0, PATIENT.1)).to_string(),
            )?;
            self.put(layers, "run.impatient", IMPATIENT)?;
        }
        if let Some(time) = stated {
            self.put(layers, "run.settle", Time(time).to_string())?;
        }
        self.focus(draft)
    }

    /// Mostly shortens the timers of the servers, so that elections take less time. The disks and links of hosts may be too slow for that:
    /// their servers would hold one election after the other, and seem to be broken.
    fn pace(
        &self,
        Draft {
            sampler,
            layers,
            now,
            ..
        }: &mut Draft<'_>,
    ) -> Result<(), Failure> {
        let nodes = &self.config.nodes;
        let is_free = nodes.sets_up_servers && !nodes.is_remote && self.is_free("target.pace");
        let Some(timers) = self
            .target
            .timers()
            .filter(|_| is_free && !self.are_nodes_slow(now))
        else {
            return Ok(());
        };
        let paces = [
            (timers.fastest, 4.0),
            (timers.fastest.div_ceil(2), 1.0),
            (1, 0.5),
        ];
        let paces = &paces[..if now.tour.is_empty() { 3 } else { 1 }];
        let at = sampler.share(
            "pace",
            paces
                .iter()
                .map(|(pace, weight)| (pace.to_string(), *weight)),
        );
        let mut paced = layers.clone();
        paced.set("target.pace", paces[at.unwrap_or_default()].0.into(), HUNT)?;
        if matches!(
            self.target.release(&paced.config()?.target.options),
            Some(Ok(_))
        ) {
            *layers = paced;
        }
        Ok(())
    }

    /// Makes the power losses of every third cluster silent.
    fn silence(&self, draft: &mut Draft<'_>, kinds: &[Kind]) -> Result<(), Failure> {
        let notices = draft.promises(Progress::Strands);
        if !self.config.nodes.has_own_lab()
            || !self.is_free(SILENT)
            || !kinds
                .iter()
                .any(|it| matches!(it, Kind::Power | Kind::LoseUnsynced))
            || !(notices || self.is_free("run.settle"))
            || !draft.now.tour.is_empty()
            || draft.sampler.visit("power loss", "any") % 3 < 2
        {
            return Ok(());
        }
        if !notices {
            self.put(&mut draft.layers, "run.settle", Time(HALF_OPEN).to_string())?;
        }
        self.put(&mut draft.layers, SILENT, true)
    }
}
