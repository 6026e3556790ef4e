//! Steps 1 to 5 of a run: everything up to the start of the system.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use ::nemesis::{Capabilities, DeadMan};
use analysis::{headroom, record::ACCESS};
use clients::command;
use config::{
    Config, Schedule, SeedChoice,
    size::{Size, megabytes},
};
use exit::Failure;
use generator::Seed;
use nodes::cluster::namespaces;
use output::{terminal::Terminal, ui::Ui};
use registry::RegisteredTarget;
use reports::{Conclusion, account::Account};
use runner::store::RunDir;
use store::recorded::{adapter_copy, own_files, tested_adapters};

use crate::{
    account,
    drive::{AnalyzedRun, PreparedRun},
    provision::{self, Provisioned},
    public_names, refuse,
    request::{RunDescription, RunRequest, TargetFacts},
    start,
};

/// The number of sessions that are opened to a host before the first fault: for the probes of a fault, for a look at the server and at
/// its connections, and for healing another fault.
const SESSIONS: usize = 8;

/// Finds the target, and refuses options that it lacks. Also removes what earlier runs have left on servers that keep running.
pub(super) fn admit(
    request: &RunRequest,
    terminal: &Terminal,
    ui: &Arc<Ui>,
) -> Result<&'static RegisteredTarget, Failure> {
    let RunRequest { config, layers, .. } = request;
    let entry = registry::find(&config.target.adapter)
        .ok_or_else(|| Failure::usage(registry::unknown(&config.target.adapter)))?;
    layers.refuse_foreign_options(entry)?;
    if entry.has_own_calls() {
        let path = Path::new(&config.target.adapter);
        let file = config::read_adapter(path)?;
        let is_tested = |name| tested_adapters::is_noted(terminal.runs(), path, &file, name);
        if !config.all_workloads().into_iter().all(is_tested) {
            ui.note(&format!(
                "{} has not passed its tests in its current form; to test it: schism adapter test {}",
                file.name,
                path.display()
            ));
        }
    }
    if config.nodes.takes_only_calls {
        namespaces::sweep(&terminal.store()?, &config.target, ui)?;
    }
    Ok(entry)
}

/// The nodes of a run, with a system that has not been started.
pub(super) struct Deployment {
    entry: &'static RegisteredTarget,
    config: Config,
    seed: Seed,
    asked: Account,
    capabilities: Capabilities,
    /// Fields are dropped in order, so the nodes outlive everything that uses them.
    nodes: Provisioned,
}

impl Deployment {
    /// Creates or finds the nodes, and connects to them.
    pub(super) fn provision(
        entry: &'static RegisteredTarget,
        request: &RunRequest,
        ui: &Arc<Ui>,
    ) -> Result<Self, Failure> {
        ui.phase("deploy", Duration::ZERO);
        let (mut config, seed) = (request.config.clone(), request.seed);
        let asked = account::asked(&config, &request.layers);
        // Set the seed before the nodes are created, because a simulated network already needs it.
        config.run.seed = SeedChoice::Fixed(seed);
        let crashes = config.schedule.crashes().is_some();
        if crashes || matches!(config.schedule, Schedule::Sweep(_)) {
            // The data of one lab must work in another, also in a later run. Nobody but this run reaches its labs.
            control::pin_tokens(seed.derive("tokens").0.into());
        }
        let nodes = provision::provision(entry, &config, ui)?;
        public_names::what_verdicts_need(&config, &nodes.cluster, &nodes.service);
        Ok(Self {
            entry,
            config,
            seed,
            asked,
            capabilities: Capabilities::default(),
            nodes,
        })
    }

    /// Refuses workloads and faults that cannot work here, and learns which tools the faults can use.
    pub(super) fn preflight(&mut self, ui: &Arc<Ui>) -> Result<(), Failure> {
        let Provisioned {
            cluster, service, ..
        } = &self.nodes;
        refuse::unserved(&self.config, service)?;
        refuse::misspelt(service)?;
        if !self.config.nodes.takes_only_calls {
            self.capabilities =
                refuse::impossible(&mut self.config, cluster, &**service.system(), ui)?;
        }
        Ok(())
    }

    /// Installs the system, and opens the sessions that the faults will need.
    pub(super) fn install(&self, ui: &Ui) -> Result<(), Failure> {
        let (
            config,
            Provisioned {
                cluster, service, ..
            },
        ) = (&self.config, &self.nodes);
        service.system().install(cluster)?;
        if config.nodes.is_remote && !config.faults.0.is_empty() {
            // sshd drops logins beyond ten at once, so the nodes of one host take turns.
            let turns = std::collections::BTreeMap::from_iter(
                cluster
                    .nodes()
                    .iter()
                    .map(|it| (&it.address, parking_lot::Mutex::new(()))),
            );
            cluster.on_all(cluster.nodes(), |node, remote| {
                let _turn = turns[&node.address].lock();
                remote.open_sessions(SESSIONS);
                Ok(())
            })?;
        }
        if config.nodes.is_remote && cluster.slack() >= Duration::from_secs(1) {
            let slack = cluster.slack().as_secs();
            ui.note(&format!(
                "every time limit on the hosts is {slack}s longer than usual (cluster.ssh.slack)"
            ));
        }
        Ok(())
    }

    /// Creates the run's directory, and lets `test` fill it. Afterwards, removes the nodes that the run has created.
    pub(super) fn with_record(
        self,
        intended: &RunDescription,
        terminal: &Terminal,
        ui: &Arc<Ui>,
        test: impl FnOnce(PreparedRun) -> Result<AnalyzedRun, Failure>,
    ) -> Result<AnalyzedRun, Failure> {
        // Variables are dropped in reverse order of declaration. `held` keeps the nodes alive and is declared first, so the nodes
        // outlive the system that runs on them.
        let Provisioned {
            held,
            later,
            space,
            cluster,
            access,
            service,
            adapter,
            complaints,
        } = self.nodes;
        let Self {
            entry,
            config,
            seed,
            mut asked,
            capabilities,
            ..
        } = self;
        let runs = terminal.runs();
        let (dir, meta) = intended.open(
            &TargetFacts {
                nodes: cluster.nodes().iter().map(|n| n.name.clone()).collect(),
                promise: service.promise(config.workload.0),
                caveats: service.caveats().to_vec(),
            },
            terminal,
            ui,
        )?;
        dir.write_json(ACCESS, &access)?;
        if let Some(lease) = held.lease() {
            lease.name_run(&dir.id())?;
        }
        if let Some(containers) = held.containers() {
            containers.note_in(&dir)?;
        }
        account::enter_checks(&mut asked, &config, &service, cluster.nodes().len());
        if config.schedule.crashes().is_some() {
            account::close_states(&mut asked, &config, cluster.nodes().len());
        }
        account::write(&dir, &asked)?;
        if let Some((size, left)) = Size::of(&config, Some(&meta.expectation)).zip(headroom::left())
            && size.memory_mb * 1e6 > left as f64
        {
            ui.warn(&format!(
            "checking this run will take about {} of memory, and {} are free; make shorter runs with --time and --repeat",
            megabytes(size.memory_mb),
            megabytes(left as f64 / 1e6)
        ));
        }
        complaints.keep_in(dir.path().join(start::COMPLAINTS));
        let path = PathBuf::from(&config.target.adapter);
        let workloads = meta.workloads.clone();
        let keep = |dir: &RunDir, size| {
            if size == adapter_copy::Size::Small {
                (own_files::checkers(dir, &workloads).iter()).for_each(|it| ui.warn(it));
            }
            // The run continues even if a file of the adapter cannot be copied to the run's directory.
            for missing in adapter
                .iter()
                .flat_map(|it| adapter_copy::adapter((dir, runs), &path, it, size))
            {
                ui.aside(&missing);
            }
        };
        keep(&dir, adapter_copy::Size::Small);
        // The nodes of a run's own lab end with the run, and their faults with them.
        let is_disposable = config.nodes.has_own_lab();
        let deadman =
            match !config.nodes.takes_only_calls && entry.needs_cluster() && !is_disposable {
                true => DeadMan::new(cluster.clone(), &dir.id(), config.cluster.lease.0),
                false => DeadMan::none(),
            };
        let settings = config.workloads.of(config.workload);
        let commands = config.workloads.of(config::WorkloadName(command::NAME));
        let ready = PreparedRun {
            settings: settings.expect("every workload that the target supports has settings"),
            lacks: kit::Lacks::default(),
            beside: Vec::new(),
            config,
            seed,
            meta,
            dir,
            cluster,
            service,
            space,
            later,
            capabilities,
            deadman,
            mounts: Default::default(),
            logs_read: Default::default(),
            asked,
        };
        let (dir, concluded) = (ready.dir.clone(), test(ready));
        let has_passed = (concluded.iter()).any(|it| it.report.conclusion == Conclusion::Pass);
        let scratch = commands.and_then(|it| command::take_scratch(&it));
        if let Some(scratch) = scratch.filter(|_| !has_passed) {
            (own_files::scratch(&dir, scratch.path()).iter()).for_each(|it| ui.warn(it));
        }
        // The nodes are removed last.
        drop(held);
        if let Some(found) = concluded.iter().find(|it| !it.report.findings.is_empty()) {
            keep(&found.dir, adapter_copy::Size::Large);
            for (other, _) in &found.others {
                keep(other, adapter_copy::Size::Small);
                keep(other, adapter_copy::Size::Large);
            }
        }
        concluded
    }
}
