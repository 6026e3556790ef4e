//! Watches servers outside of a run's workload: while workloads are prepared or tried out, and while an adapter is tested.

use std::sync::Arc;

use analysis::{
    health,
    health::{HEALTH, Health},
    judge::RunRecord,
};
use checkers::Verdict;
use config::{Config, Origin};
use control::Cluster;
use exit::{Exit, Failure};
use kit::Service;
use nemesis::Injector;
use output::{terminal::Terminal, ui::Ui};
use process::signals::Signals;
use runner::{
    RunClock,
    store::{HISTORY, META, Store, run_suffix},
};
use store::{
    publish::pages,
    recorded::{adapter_copy, logs},
};

use super::{
    RunName, RunRequest, context, drive,
    judge::judge,
    monitor::NodeMonitor,
    provision::Provisioned,
    request::{RunDescription, TargetFacts},
};

/// A monitor with a temporary folder.
pub struct IdleMonitor {
    pub(super) monitor: NodeMonitor,
    injector: Injector,
    _place: tempfile::TempDir,
}

impl IdleMonitor {
    pub fn new(
        config: &Config,
        service: &Service,
        cluster: &Cluster,
        ui: &Ui,
    ) -> Result<Self, Failure> {
        let place = tempfile::tempdir().map_err(|e| {
            Failure::infrastructure(format!("cannot create a temporary directory: {e}"))
        })?;
        let now = chrono::Utc::now();
        let dir = Store::open(place.path())?.create("look", "none", now, &run_suffix(now, 0))?;
        let monitor = context::monitor(
            config,
            service,
            &dir,
            cluster,
            RunClock::start(),
            &Arc::new(ui.muted()),
        );
        Ok(Self {
            injector: monitor.without_faults(place.path())?,
            monitor,
            _place: place,
        })
    }

    /// Returns whether a process has ended since the system's start.
    pub(super) fn look(&self) -> Result<bool, Failure> {
        for node in self.monitor.cluster.nodes() {
            self.injector.look_at(node);
        }
        self.monitor.count_all_dead();
        Ok(!Health::read(self.monitor.dir.path())?.exits().is_empty())
    }

    /// Looks at the servers, stops them, and returns the first crash in words.
    pub fn conclude(&self) -> Result<Option<String>, Failure> {
        self.look()?;
        self.monitor.last_stop();
        self.crash()
    }

    /// Makes a run of what was seen while a workload was tried out. Returns its id.
    pub(super) fn keep(
        &self,
        order: &RunRequest,
        workload: &str,
        nodes: &Provisioned,
        terminal: &Terminal,
    ) -> Result<String, Failure> {
        let (
            NodeMonitor {
                cluster, clock, ui, ..
            },
            mut order,
        ) = (&self.monitor, order.clone());
        for (path, value) in [
            ("workload", workload),
            ("faults", "none"),
            ("run.time", "15s"),
        ] {
            let mut layers = order.layers.clone();
            // The user's schedule may need its faults.
            if let Ok(config) = layers
                .set(path, value.into(), Origin::Flag("schism hunt"))
                .and_then(|()| Config::of(&layers))
            {
                (order.layers, order.config) = (layers, config);
            }
        }
        order.called = order.called.map(|it| RunName {
            case: order.config.case_name(),
            ..it
        });
        let known = TargetFacts {
            nodes: cluster.nodes().iter().map(|it| it.name.clone()).collect(),
            promise: nodes.service.promise(workload),
            caveats: nodes.service.caveats().to_vec(),
        };
        let (dir, mut meta) = RunDescription::of(&order).open(&known, terminal, ui)?;
        for file in [HEALTH, HISTORY] {
            std::fs::copy(self.monitor.dir.path().join(file), dir.path().join(file)).map_err(
                |e| Failure::infrastructure(format!("cannot keep the record of a crash: {e}")),
            )?;
        }
        // A report can do without these files.
        logs::collect(cluster, &*self.monitor.system, &dir);
        if let Some(file) = &nodes.adapter {
            for size in [adapter_copy::Size::Small, adapter_copy::Size::Large] {
                adapter_copy::adapter(
                    (&dir, terminal.runs()),
                    order.config.target.adapter.as_ref(),
                    file,
                    size,
                );
            }
        }
        meta.duration = clock.now();
        meta.zero = Some(chrono::Utc::now() - meta.duration.since(history::Nanos(0)));
        dir.write_json(META, &meta)?;
        let (report, _) = judge(&dir, drive::circumstances(&dir, meta)?, &*Signals::watch()?)?;
        pages::publish(
            &terminal.store()?,
            &dir,
            &report,
            Exit::Fail,
            order.on_unknown,
            ui,
        )?;
        Ok(dir.id())
    }

    /// Returns the first crash that was seen, in words, if it would fail a run.
    pub(super) fn crash(&self) -> Result<Option<String>, Failure> {
        let mut run = RunRecord {
            health: Health::read(self.monitor.dir.path())?,
            ..RunRecord::default()
        };
        self.monitor.system.name().clone_into(&mut run.meta.target);
        if !health::Excuses::of(&run.health, &[]).is_some_and(|it| it.has_crashed()) {
            return Ok(None);
        }
        Ok(health::judge(&run)
            .checks
            .into_iter()
            .find_map(|it| match it.verdict {
                Verdict::Fail(found) => Some(found.into_iter().next()?.explanation),
                _ => None,
            }))
    }
}
