//! What a run learns only once its servers run: their settings, and which companions have stayed.

use std::sync::Arc;

use config::Config;
use control::Cluster;
use exit::Failure;
use kit::Service;
use nodes::cluster::{namespaces::Space, runtime::Runtime};
use output::ui::Ui;
use reports::RunMeta;

#[derive(Clone, Default)]
pub(crate) struct PendingFacts {
    /// The way to the servers, if their settings are not those that a built-in target gives them.
    pub(crate) space: Option<Space>,
    pub(super) runtime: Option<Arc<dyn Runtime>>,
}

impl PendingFacts {
    /// See [`Runtime::confirm`].
    pub(crate) fn confirm(&self) -> Result<(), Failure> {
        self.runtime.as_ref().map_or(Ok(()), |it| it.confirm())
    }

    /// Brings a cluster and its service up to date. The servers must be healthy.
    pub(crate) fn learn(
        &self,
        cluster: &mut Cluster,
        service: &mut Service,
    ) -> Result<(), Failure> {
        self.confirm()?;
        if let Some(space) = &self.space {
            service.learn(space.service()?);
        }
        if let Some(runtime) = &self.runtime {
            let others = &cluster.nodes()[cluster.members().len()..];
            let is_done = |name: &str| {
                others
                    .iter()
                    .any(|it| it.name == name && runtime.is_done(it))
            };
            let layout = cluster.layout().keeping(|name| !is_done(name));
            *cluster = cluster.clone().with_layout(&layout);
            runtime
                .warnings()
                .into_iter()
                .for_each(|it| service.warn(it));
        }
        Ok(())
    }

    /// Writes into the record of a run what it has learnt, and shows the warnings.
    pub(crate) fn tell(config: &Config, service: &Service, meta: &mut RunMeta, ui: &Ui) {
        let name = config.workload.0;
        meta.expectation = config.level(name, service.promise(name)).to_owned();
        meta.workloads = config.workload_metas(&|name| service.promise(name));
        meta.caveats = service.caveats().to_vec();
        service.warnings().iter().for_each(|it| ui.warn(&it.text));
    }
}
