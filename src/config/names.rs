//! Derives the default name of a run from its configuration.

use runner::store::safe_name;

use super::Config;
use crate::registry;

impl Config {
    /// Returns the default name of this configuration's runs, such as `bank-embedded-quorum` or
    /// `register-etcd-serializable`. Many further workloads are only counted: `register+8-etcd`.
    pub(crate) fn case_name(&self) -> String {
        let target = &self.target;
        let variant = registry::find(&target.adapter).and_then(|t| t.variant(&target.options));
        let name = match variant.as_deref() {
            // For a user's own program, use the program's name, which is more informative than the target name `program`.
            Some(program) if target.adapter == "program" => program.to_owned(),
            _ => registry::name_of(&target.adapter),
        };
        let variant = variant.filter(|variant| *variant != name);
        let workloads = match self.beside.len() {
            more @ 4.. => format!("{}+{more}", self.workload.0),
            _ => self.workloads_text(),
        };
        let parts = [Some(workloads), Some(name), variant];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        safe_name(&files::secrets::text(&parts.join("-")))
    }
}
