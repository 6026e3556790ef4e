//! Draws what the clients of a cluster do: the workload, its sizes, and how hard and how patiently they work.

use nemesis::Kind;
use serde_yaml::Value;
use subject::exit::Failure;
use workloads::{
    Consumers, ListAppend, Logs, Queues, Revisions, RwRegister, Sets, Tables, UniqueIds, Watches,
    Workload as _,
};

use super::{Swarm, WORKLOAD, allows};
use crate::{
    config::{Layers, Rate, can_be_read},
    execute::survey::Abilities,
    hunt::{
        deck::{Deck, name},
        setup::Setup,
        stress::Manner,
    },
    registry,
};

const RATES: &[(&str, f64)] = &[
    ("30/s", 1.0),
    ("200/s", 3.0),
    ("1000/s", 1.5),
    ("unlimited", 1.0),
];
const CLIENTS: &[(&str, f64)] = &[("2n", 1.0), ("4n", 2.0), ("24", 1.0)];
const READS: &[(f64, f64)] = &[(0.1, 2.0), (0.5, 2.0), (0.8, 1.0)];
/// The time after which impatient clients give up a call. Most pauses and stalls last longer, so the server finds requests that
/// nobody waits for.
const IMPATIENT: &str = "1s";

/// Returns how often a workload is drawn, compared with the others. Those come more often that reach parts of a server which no other
/// does, or that notice every lost write.
fn weight(workload: &str, manner: Manner) -> f64 {
    match (workload, manner) {
        // Without faults, most bugs are in isolation, and lists show most about it.
        (ListAppend::NAME, Manner::Contention) => 20.0,
        (Tables::NAME, Manner::Contention) => 15.0,
        (RwRegister::NAME | Revisions::NAME | Consumers::NAME, Manner::Contention) => 3.0,
        (_, Manner::Contention) => 0.5,
        // In these, the reads after a crash show every write that was lost or made twice.
        (
            ListAppend::NAME | Sets::NAME | Queues::NAME | Logs::NAME | Revisions::NAME,
            Manner::Crashes,
        ) => 8.0,
        // Each crash state would have to wait for the messages that were held.
        (Consumers::NAME, Manner::Crashes) => 0.01,
        (_, Manner::Crashes) => 1.0,
        // Each of their reads shows all writes so far, and calls without an answer cost their checkers nothing.
        (ListAppend::NAME, Manner::Replication) => 12.0,
        (Sets::NAME | Logs::NAME | Revisions::NAME, Manner::Replication) => 6.0,
        (_, Manner::Replication) => {
            if can_be_read(workload) {
                1.0
            } else {
                0.5
            }
        }
        // These follow the state of a node while it is replaced by a snapshot.
        (Watches::NAME | Revisions::NAME | Logs::NAME | Queues::NAME, Manner::Behind) => 6.0,
        (
            ListAppend::NAME
            | Watches::NAME
            | Queues::NAME
            | Tables::NAME
            | Revisions::NAME
            | Consumers::NAME,
            _,
        ) => 3.0,
        (Logs::NAME | Sets::NAME, _) => 1.5,
        (UniqueIds::NAME, _) => 0.5,
        _ => 1.0,
    }
}

impl Swarm {
    /// Returns whether the user has chosen the workload `command`. No target lists it, and it makes no single calls.
    pub(super) fn runs_commands(&self) -> bool {
        self.config.workload.0 == subject::command::NAME
    }

    /// Draws the workload. `version` is that of the server, if it is known.
    pub(super) fn workload(
        &self,
        deck: &mut Deck,
        (setup, version): (&Setup, Option<&str>),
        (abilities, manner): (&Abilities, Manner),
        layers: &mut Layers,
    ) -> Result<(), Failure> {
        let mut served = abilities.workloads.clone();
        served.extend(
            self.runs_commands()
                .then(|| subject::command::NAME.to_owned()),
        );
        served.retain(|name| match self.is_free(WORKLOAD) {
            true => allows(setup, name) && setup.is_ready_for(name, version),
            false => self.config.all_workloads().contains(&name.as_str()),
        });
        served.retain(|name| manner != Manner::Story || can_be_read(name));
        let weighted = served.iter().map(|it| (name(it), weight(it, manner)));
        let at = deck.share(&manner.workloads(), weighted);
        let workload = at.map(|at| &served[at]).ok_or_else(|| {
            Failure::usage(format!(
                "{} does not serve the workload {}; it serves {}",
                registry::name_of(&self.config.target.adapter),
                self.config.workload.0,
                abilities.workloads.join(", ")
            ))
        })?;
        if self.config.beside.is_empty() {
            return self.put(layers, WORKLOAD, workload);
        }
        // The user's workloads take turns at being steered. Crash states and sweeps have only that one.
        let mut all = self.config.all_workloads();
        all.retain(|it| it == workload || !matches!(manner, Manner::Crashes | Manner::Contention));
        all.sort_by_key(|it| it != workload);
        layers.set(
            WORKLOAD,
            all.join(reports::together::AND).into(),
            super::HUNT,
        )
    }

    /// Draws the calls that the workload leaves out. A bug in one kind of call would otherwise hide those in all others.
    pub(super) fn leave_out_calls(
        &self,
        deck: &mut Deck,
        layers: &mut Layers,
    ) -> Result<(), Failure> {
        if layers.config()?.workload.0 != Revisions::NAME
            || deck.word("calls", &[("all", 1.0), ("some", 2.0)]) == "all"
        {
            return Ok(());
        }
        self.put(
            layers,
            "workloads.revisions.without",
            deck.some(&Revisions::OPTIONAL),
        )
    }

    /// Draws the rate, the clients, the share of reads and the sizes of the workload. Returns true if the rate is unlimited.
    pub(super) fn load(
        &self,
        deck: &mut Deck,
        manner: Manner,
        layers: &mut Layers,
    ) -> Result<bool, Failure> {
        let contends = manner == Manner::Contention;
        let (rate, clients) = match manner {
            Manner::Contention => ("unlimited", deck.word("crowd", &[("12", 1.0), ("24", 2.0)])),
            Manner::Behind => ("unlimited", "24"),
            _ => (deck.word("rate", RATES), deck.word("clients", CLIENTS)),
        };
        self.put(layers, "run.rate", rate)?;
        self.put(layers, "run.concurrency", clients)?;
        match manner {
            Manner::Contention => {}
            Manner::Behind => self.put(layers, "run.reads", READS[0].0)?,
            _ => self.put(layers, "run.reads", deck.weighted("reads", READS))?,
        }
        let config = layers.config()?;
        let name = config.workload.0;
        // Calls without a result make some checks slow, and a watch or a poll needs its connection for longer.
        let bears = [
            ListAppend::NAME,
            RwRegister::NAME,
            Sets::NAME,
            Tables::NAME,
            Revisions::NAME,
        ]
        .contains(&name);
        let stalls = |kind: &Kind| matches!(kind, Kind::Pause | Kind::Disk);
        let stalls = config.faults.kinds().iter().any(stalls);
        if stalls && bears && deck.weighted("impatient", &[(true, 2.0), (false, 1.0)]) == Some(true)
        {
            self.put(layers, "run.op_timeout", IMPATIENT)?;
        }
        let workload = subject::named(name)?.workload;
        let Some((workload, settings)) = workload.zip(config.workloads.of(config.workload)) else {
            return Ok(false);
        };
        let settings = workload.settings.to_yaml(&settings);
        let usual = |setting: &str| settings.get(setting).and_then(Value::as_u64);
        let mut sizes = Vec::new();
        for setting in ["keys", "accounts"] {
            sizes.extend(usual(setting).map(|n| match name {
                // Controllers have hundreds of watches on one connection.
                Watches::NAME => (setting, vec![n, n * 100]),
                _ if contends => (setting, vec![n.div_ceil(2).max(2)]),
                _ => (setting, vec![n.div_ceil(2).max(2), n, n * 4]),
            }));
        }
        // Transactions conflict most on keys that are new, so some clusters replace their keys after a few writes.
        if let Some((steps, writes)) = usual("steps").zip(usual("writes")) {
            sizes.push(("steps", vec![steps, steps * 2]));
            sizes.push(("writes", vec![4, if contends { 8 } else { writes }]));
        }
        for (setting, values) in sizes {
            let path = format!("workloads.{name}.{setting}");
            let value = deck.one(&path, &values);
            self.put(layers, &path, value)?;
        }
        Ok(config.run.rate == Rate::Unlimited)
    }
}
