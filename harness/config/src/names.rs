//! Derives the default name of a run from its configuration.

use reports::WorkloadMeta;
use runner::store::safe_name;

use super::Config;

impl Config {
    /// Returns the default name of this configuration's runs, such as `bank-embedded-quorum` or
    /// `register-etcd-serializable`. Many further workloads are only counted: `register+8-etcd`.
    pub fn case_name(&self) -> String {
        let workloads = match self.beside.len() {
            more @ 4.. => format!("{}+{more}", self.workload.0),
            _ => self.workloads_text(),
        };
        safe_name(&format!("{workloads}-{}", self.setup_name()))
    }

    /// Returns the name of the target with its variant, such as `embedded-quorum` or `etcd`.
    pub fn setup_name(&self) -> String {
        let target = &self.target;
        let variant = registry::find(&target.adapter).and_then(|t| t.variant(&target.options));
        let name = match variant.as_deref() {
            // For a user's own program, use the program's name, which is more informative than the target name `program`.
            Some(program) if target.adapter == "program" => program.to_owned(),
            _ => registry::name_of(&target.adapter),
        };
        let variant = variant.filter(|variant| *variant != name);
        let parts = Vec::from_iter([name].into_iter().chain(variant));
        files::secrets::text(&parts.join("-")).to_string()
    }

    /// Returns the record of each workload. `promise` gives the level that the target promises for one.
    pub fn workload_metas(
        &self,
        promise: &dyn Fn(&'static str) -> Option<&'static str>,
    ) -> Vec<WorkloadMeta> {
        let all = [self.workload.0]
            .into_iter()
            .chain(self.beside.iter().copied());
        let each = all.enumerate().map(|(at, name)| WorkloadMeta {
            name: name.to_owned(),
            expectation: self.level(name, promise(name)).to_owned(),
            folder: if at == 0 {
                String::new()
            } else {
                format!("workloads/{name}")
            },
            is_beside: at > 0,
            checker: self.workloads.checker(name).map(str::to_owned),
        });
        each.collect()
    }
}
