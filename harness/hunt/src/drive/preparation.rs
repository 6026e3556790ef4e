//! The steps of a hunt before its first cluster.

use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

use analysis::headroom;
use chrono::Utc;
use exit::Failure;
use output::terminal::Terminal;
use parking_lot::Mutex;
use process::signals::Signals;
use reports::hunt::{Hunt, clock};
use run::{random, seed_text};
use runner::store::{Store, run_suffix, suite_id};
use store::publish::baseline;

use super::{FOLDER, HuntRequest, HuntState, Hunter};
use crate::{
    account,
    earlier::{self, Earlier},
    machine_load::{JOBS, MachineLoad},
    record::{self, Record},
    repeat::launch,
    screen::Screen,
    swarm::Swarm,
    tally::Tally,
};

/// A hunt that has not begun.
pub(super) struct Preparation<'a> {
    terms: &'a HuntRequest<'a>,
    terminal: &'a Terminal,
    store: Store,
    known: baseline::Known,
    hunt: Hunt,
    memory: PathBuf,
    swarm: Swarm,
    disposable: bool,
    processors: u32,
    jobs: u32,
    tried_out: Vec<String>,
}

impl<'a> Preparation<'a> {
    /// Names the hunt, and decides how many clusters may run at once.
    pub(super) fn new(terms: &'a HuntRequest<'a>, terminal: &'a Terminal) -> Result<Self, Failure> {
        let store = terminal.store()?;
        let known = baseline::read(terminal.baseline())?;
        let mut hunt = Hunt::default();
        hunt.started = Utc::now();
        hunt.id = suite_id(hunt.started, &run_suffix(hunt.started, random()?))?;
        let memory = record::folder(&store, &hunt.id).join("memory.json");
        let searches = (!terms.args.blind).then(|| memory.clone());
        let swarm = Swarm::new(terms.layers.clone(), searches)?;
        let case = launch::case(&swarm.to_survey()?, FOLDER, terms.seed)?;
        let disposable = case.has_own_cluster();
        let processors = std::thread::available_parallelism().map_or(1, usize::from) as u32;
        let jobs = terms
            .jobs
            .unwrap_or(if disposable { JOBS * processors } else { 1 });
        if jobs > 1 && !disposable {
            return Err(Failure::usage(format!(
                "--jobs {jobs}: the runs would share their nodes; use embedded, or --lab N"
            )));
        }
        Ok(Self {
            terms,
            terminal,
            store,
            known,
            hunt,
            memory,
            swarm,
            disposable,
            processors,
            jobs,
            tried_out: Vec::new(),
        })
    }

    /// Finds out which workloads and faults are possible on the nodes.
    pub(super) fn survey(&mut self) -> Result<(), Failure> {
        let Self {
            terms,
            terminal,
            ref mut swarm,
            ..
        } = *self;
        let case = launch::case(&swarm.to_survey()?, FOLDER, terms.seed)?;
        let signals = Signals::watch()?;
        let survey = launch::survey(case, terminal);
        if let Some(stopped) = signals.failure("stopped before the first cluster") {
            return Err(stopped);
        }
        let mut survey = survey?;
        self.tried_out = std::mem::take(&mut survey.crashed);
        swarm.learn(survey)?;
        if terms.args.replication && !swarm.can_replicate() {
            return Err(Failure::usage(
                "--replication needs three nodes or more, and chooses the faults and the schedule itself",
            ));
        }
        Ok(())
    }

    /// Records what the hunt tests, and what it is asked to cover.
    pub(super) fn describe(&mut self) {
        let Self {
            terms,
            ref swarm,
            ref mut hunt,
            ..
        } = *self;
        hunt.system = registry::name_of(&swarm.config.target.adapter);
        hunt.seed = seed_text(terms.seed);
        hunt.shard = terms.shard.map(|shard| format!("shard {shard}"));
        let mut to_cover = swarm.to_cover();
        (to_cover.account).add(&account::asked(
            &swarm.config,
            &swarm.layers,
            terms.args.replication,
        ));
        hunt.covered = Some(to_cover);
        hunt.reuses_nodes = swarm.config.nodes.has_own_servers;
        hunt.upgrade_to = swarm.release("upgrade_to").map(str::to_owned);
    }

    /// Reads what earlier hunts have tried and found, and starts the clock.
    pub(super) fn recall_earlier_hunts(self) -> Result<Hunter<'a>, Failure> {
        let Self {
            terms,
            terminal,
            store,
            known,
            hunt,
            memory,
            swarm,
            disposable,
            processors,
            jobs,
            tried_out,
        } = self;
        let seed = terms.seed.derive(hunt.shard.as_deref().unwrap_or_default());
        let chosen = ["version", "binaries", "image"].map(|option| swarm.release(option));
        let release = chosen.into_iter().flatten().next();
        let mut record = Record::new(hunt, release.unwrap_or_default().to_owned());
        let mut earlier = record::read_all(&store, terminal);
        record.given = earlier::given(&terms.layers);
        let (bugs, known) = (
            Earlier::among(&earlier, &record, |id| known.find(id).is_some()),
            known.of_hunt(&record.hunt.system, &terms.layers.config()?.setup_name()),
        );
        earlier.retain(|other| other.hunt.system == record.hunt.system);
        let began = Instant::now();
        let screen = Screen::new(&terms.args.run, terminal, began);
        let after = match earlier.len() {
            0 => String::new(),
            1 => ", after 1 earlier hunt".to_owned(),
            n => format!(", after {n} earlier hunts"),
        };
        screen.note(&format!(
            "hunting in {} for {}{after}   seed {}   hunt {}",
            format!("{} {}", record.hunt.system, record.release).trim(),
            clock(terms.budget.as_secs_f64()),
            record.hunt.seed,
            record.hunt.id,
        ));
        swarm.limits().for_each(|it| screen.note(&it));
        let mut tally = Tally::new(record, seed, &earlier, known, baseline::today());
        tally.earlier = bugs;
        let state = HuntState {
            tally,
            doing: vec![String::new(); jobs as usize],
            room: MachineLoad {
                processors,
                memory: headroom::left().map(|left| (left, left)),
                ..MachineLoad::default()
            },
            evidence_clusters: 0,
            examining: Duration::ZERO,
            waiting: Vec::new(),
            is_closing: false,
            retried: 0,
            retrying: 0,
            tried_out,
            failure: None,
            own_bug: false,
        };
        Ok(Hunter {
            terms,
            terminal,
            store,
            swarm,
            memory,
            disposable,
            screen,
            signals: Signals::watch()?,
            began,
            state: Mutex::new(state),
        })
    }
}
