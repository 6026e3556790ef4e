//! What a run keeps of a declared workload, beside its history: a copy of the model, and the roles of the functions.

use std::{
    fs, io,
    path::{Component, Path, PathBuf},
};

use checkers::{Budget, Cause, Checker, Verdict};
use exit::Failure;
use history::{History, ops::Anything};
use runner::store::RunDir;
use serde::{Deserialize, Serialize};
use workloads::own::{Declaration, OwnSettings, Roles};

use crate::{DynWorkload, OwnModel, judge::RunRecord, record};

/// The file that describes the workload.
const FILE: &str = "workload.json";
/// The folder with the copy of the model.
const MODEL: &str = "model";

/// The description of a declared workload in the record of a run.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Kept {
    /// The copy of the model. In the file, its path is relative to the file's folder.
    pub(crate) model: Option<PathBuf>,
    roles: Roles,
    /// Whether the run reads each key at its end.
    pub(crate) reads_back: bool,
}

impl Kept {
    /// Copies the model with its other files, and writes the description.
    pub(super) fn write(
        dir: &RunDir,
        declaration: &Declaration,
        settings: &OwnSettings,
    ) -> Result<Self, Failure> {
        let copied = declaration.model.as_deref().map(|model| {
            copy(model, &declaration.sources, dir.path()).map_err(|e| {
                Failure::infrastructure(format!("cannot keep a copy of {}: {e}", model.display()))
            })
        });
        let kept = Self {
            model: copied.transpose()?,
            roles: settings.roles.clone(),
            reads_back: settings.calls.has_finals(),
        };
        dir.write_json(FILE, &kept)?;
        Ok(kept)
    }

    /// Starts the copy of the model in the folder `dir`. It is what judges the run.
    pub(super) fn try_model(&self, dir: &Path) -> Result<(), Failure> {
        let tried = self.model.as_ref().map(|it| OwnModel::load(&dir.join(it)));
        tried.transpose().map(drop).map_err(|failure| {
            Failure::usage(format!(
                "the model works, but the run's copy of it does not; list the files that it needs under `sources`, beside `model`: {}",
                failure.message
            ))
        })
    }

    /// Reads the description in the folder of a history, if there is one.
    fn read(dir: &Path) -> Result<Option<Self>, Failure> {
        let path = dir.join(FILE);
        let failed = |why: String| Failure::usage(format!("{}: {why}", path.display()));
        let mut kept: Self = match fs::read(&path) {
            Ok(bytes) => serde_json::from_slice(&bytes).map_err(|e| failed(e.to_string()))?,
            Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(e) => return Err(failed(e.to_string())),
        };
        if let Some(model) = &mut kept.model {
            if !model
                .components()
                .all(|it| matches!(it, Component::Normal(_)))
            {
                return Err(failed("the model lies outside of the run".to_owned()));
            }
            *model = dir.join(&*model);
        }
        Ok(Some(kept))
    }

    /// Gives the calls of a recorded history their roles back.
    pub(crate) fn with_roles(&self, history: History<Anything>) -> History<Anything> {
        let (nodes, mut spans) = (history.nodes().clone(), history.into_spans());
        for span in &mut spans {
            span.call.role = self.roles.of(span.call.f);
        }
        History::of_spans(nodes, spans)
    }
}

/// Returns the declared workload whose history is in this folder of a run, if it is one. No program is started.
pub(crate) fn subject(dir: &Path, name: &str) -> Result<Option<&'static DynWorkload>, Failure> {
    Ok(Kept::read(dir)?.map(|kept| {
        let subject = super::subject(name.to_owned().leak(), kept.model.is_some());
        let kept = Some(leak(kept));
        leak(DynWorkload { kept, ..subject })
    }))
}

/// Returns the workload of a run, whose history is in the folder `dir`. Starts its model whenever a user's checker would start.
pub(crate) fn for_run(dir: &Path, run: &RunRecord) -> Result<&'static DynWorkload, Failure> {
    let name = &run.meta.workload;
    let found = match crate::recorded(dir, name) {
        // The run has ended before its clients began.
        Err(_) if !dir.join(FILE).exists() && record::journal_lines(dir).next().is_none() => {
            let has_model = run.meta.expectation == workloads::LINEARIZABLE;
            leak(super::subject(name.clone().leak(), has_model))
        }
        found => found?,
    };
    match run.judged.is_none() && run.checker.starts_programs() {
        true => found.with_kept_model(),
        false => Ok(found),
    }
}

/// Takes the place of a model that was not started.
pub(crate) struct Unasked;

impl Checker<Anything> for Unasked {
    fn name(&self) -> &str {
        workloads::LINEARIZABLE
    }

    fn decides(&self) -> String {
        "your own model allows the operations of each key".to_owned()
    }

    fn limits(&self) -> &'static str {
        "only `schism check --trust` starts the model of a recorded run"
    }

    fn check(&self, _: &History<Anything>, _: Budget) -> Verdict {
        Verdict::Unknown(Cause {
            code: crate::own::FAILED.to_owned(),
            text: "the run's model was not asked, because it is a program in the run's folder"
                .to_owned(),
            remedy: "use `schism check --trust`, which starts the run's copy of the model"
                .to_owned(),
        })
    }
}

fn leak<T>(value: T) -> &'static T {
    Box::leak(Box::new(value))
}

/// Copies files to the folder of models in `dir`, so that their relative paths still lead to each other. Returns the path of the
/// model's copy within `dir`.
fn copy(model: &Path, others: &[PathBuf], dir: &Path) -> io::Result<PathBuf> {
    // A link keeps its name, by which the model imports it.
    let placed = |path: &Path| {
        let folder = path.parent().unwrap_or(path).canonicalize()?;
        Ok(folder.join(path.file_name().unwrap_or_default()))
    };
    let all = [model]
        .into_iter()
        .chain(others.iter().map(PathBuf::as_path));
    let all = all.map(placed).collect::<io::Result<Vec<_>>>()?;
    let mut around = all[0].ancestors().skip(1);
    let root = around.find(|root| all.iter().all(|it| it.starts_with(root)));
    let place = |path: &Path| {
        let within = root.and_then(|root| path.strip_prefix(root).ok());
        Path::new(MODEL).join(within.expect("all paths are absolute"))
    };
    for path in &all {
        let to = dir.join(place(path));
        fs::create_dir_all(to.parent().unwrap_or(dir))?;
        fs::copy(path, to)?;
    }
    Ok(place(&all[0]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_keeps_the_ways_between_its_files() {
        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        for name in ["p/test/m.py", "p/lib/rules.py"] {
            fs::create_dir_all(at(name).parent().unwrap()).unwrap();
            fs::write(at(name), name).unwrap();
        }
        let others = [at("p/test/../lib/rules.py")];
        let model = copy(&at("p/test/m.py"), &others, &at("run")).unwrap();
        assert_eq!(model, Path::new("model/test/m.py"));
        assert!(at("run/model/test/../lib/rules.py").is_file());
    }

    #[test]
    fn a_record_cannot_name_a_program_outside_of_itself() {
        let dir = tempfile::tempdir().unwrap();
        for (model, is_read) in [("/bin/true", false), ("../m", false), ("model/m", true)] {
            fs::write(dir.path().join(FILE), format!(r#"{{"model":"{model}"}}"#)).unwrap();
            assert_eq!(Kept::read(dir.path()).is_ok(), is_read, "{model}");
        }
    }
}
