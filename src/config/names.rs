//! Derives the default name of a run from its configuration. Also rejects options that the chosen target does not have.

use runner::store::safe_name;

use super::{Config, Layers, Origin};
use crate::{
    exit::Failure,
    registry::{self, Entry},
};

impl Config {
    /// Returns the default name of this configuration's runs, such as `bank-embedded-quorum` or
    /// `register-etcd-serializable`.
    pub(crate) fn case_name(&self) -> String {
        let target = &self.target;
        let variant = match registry::find(&target.adapter) {
            Some(entry) if entry.name == "embedded" => Some(target.embedded_mode().name()),
            Some(entry) => entry.variant(&target.options),
            None => None,
        };
        let name = match variant.as_deref() {
            // For a user's own program, use the program's name, which is more informative than the target name `program`.
            Some(program) if target.adapter == "program" => program.to_owned(),
            _ => registry::name_of(&target.adapter),
        };
        let variant = variant.filter(|variant| *variant != name);
        let parts = [Some(self.workload.0.to_owned()), Some(name), variant];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        safe_name(&parts.join("-"))
    }
}

impl Layers {
    /// Refuses options of other targets. Ignoring them silently would mislead the user.
    pub(crate) fn refuse_foreign_options(&self, entry: &Entry) -> Result<(), Failure> {
        let all = registry::all().flat_map(|t| t.options.iter().map(move |o| (t, *o)));
        for (owner, option) in all {
            let origin = self.origin(&format!("target.{option}"));
            if entry.options.contains(&option) || origin == Origin::Defaults {
                continue;
            }
            return Err(Failure::usage(if registry::ATTACHED.contains(&option) {
                format!(
                    "{origin}: target.{option} does not apply to {}, because schism always starts that target itself; {} and systems with an \
                     adapter file support this option",
                    entry.name, owner.name
                )
            } else {
                format!(
                    "{origin}: {} has no option `{option}`; it belongs to {}",
                    entry.name, owner.name
                )
            }));
        }
        Ok(())
    }
}
