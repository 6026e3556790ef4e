//! Joins a workload that an adapter declares with its model. The workload gets the user's name, and runs like any other.
//!
//! A declaration is known only while its adapter is in use. So a run keeps all that it takes to judge its history again.

pub(crate) mod kept;

use std::{sync::OnceLock, time::Duration};

use checkers::{Budget, Checker, Verdict, linear::Judge, online::SoFar};
use clients::{
    ClientPool, Setup, WorkloadRunner,
    settings::{ReadsSettings, Settings},
};
use control::Node;
use exit::Failure;
use history::{Codec as _, History, ops::Anything};
use kit::{Lacks, Service};
use parking_lot::Mutex;
use serde::Deserialize;
use workloads::{
    Settings as _,
    own::{Calls, Declaration, Own, OwnSettings},
};

use self::kept::Kept;
use crate::{DynWorkload, OwnModel};

/// The most calls of a proof that an [`objection`] lists.
const LISTED: usize = 6;

/// The declared workloads. Of two with the same name, the later one counts.
static DECLARED: Mutex<Vec<(&'static Declaration, &'static DynWorkload)>> = Mutex::new(Vec::new());

/// Lets a name stand for this declaration.
pub fn add(name: &'static str, declaration: &'static Declaration) {
    let mut all = DECLARED.lock();
    let known = all.iter().position(|it| std::ptr::eq(it.0, declaration));
    let entry = known.map(|at| all.remove(at)).unwrap_or_else(|| {
        let runner: &'static Runner = Box::leak(Box::new(Runner {
            declaration,
            usual: clients::Of::named(name),
            consulted: OnceLock::new(),
            is_copy_tried: OnceLock::new(),
        }));
        let mut subject = subject(name, declaration.model.is_some());
        if let Some(asked) = &mut subject.workload {
            (asked.settings, asked.driven) = (runner, runner);
        }
        (declaration, Box::leak(Box::new(subject)))
    });
    all.push(entry);
}

/// Returns the declared workloads, the latest first.
pub(crate) fn all() -> Vec<&'static DynWorkload> {
    DECLARED.lock().iter().rev().map(|it| it.1).collect()
}

fn subject(name: &'static str, has_model: bool) -> DynWorkload {
    let usual = DynWorkload::of::<Own>();
    DynWorkload {
        name,
        expects: match has_model {
            true => usual.expects,
            false => || vec![checkers::own::PROPERTY],
        },
        ..usual
    }
}

/// Starts the model of a workload, if it has one. Returns the settings with what the model says about the functions.
pub fn consult(declaration: &Declaration) -> Result<(OwnSettings, Option<OwnModel>), Failure> {
    let model = declaration
        .model
        .as_deref()
        .map(OwnModel::load)
        .transpose()?;
    let mut settings = declaration.settings();
    let mut observes = Vec::from_iter(model.iter().flat_map(OwnModel::observing).cloned());
    // One model may serve several workloads.
    if let Calls::Drawn(all) = &settings.calls {
        observes.retain(|f| all.contains_key(f));
    }
    settings.roles.observes.extend(observes);
    Ok((settings, model))
}

/// Returns why a model does not pass a history, in one line.
pub fn objection(model: &OwnModel, history: &History<Anything>) -> Result<(), String> {
    let finding = match model.judge(None).check(history, Budget::default()) {
        Verdict::Pass(_) => return Ok(()),
        Verdict::Unknown(cause) => return Err(cause.text),
        Verdict::Fail(mut found) => found.remove(0),
    };
    let part = history.part(&finding.witness);
    let last = &part.spans()[part.spans().len().saturating_sub(LISTED)..];
    let calls = last.iter().map(|span| match &span.outcome {
        history::Outcome::Ok(result) => Anything::describe(&span.call, result),
        _ => format!("{} (info)", Anything::describe_call(&span.call)),
    });
    Err(format!(
        "the model does not allow: {}",
        Vec::from_iter(calls).join("; ")
    ))
}

/// Reads the settings of a declared workload, and runs it.
struct Runner {
    declaration: &'static Declaration,
    usual: clients::Of<Own>,
    consulted: OnceLock<(OwnSettings, Option<OwnModel>)>,
    /// Set once a copy of the model has answered. A search for crashes makes thousands.
    is_copy_tried: OnceLock<()>,
}

impl Runner {
    fn consulted(&self) -> Result<&(OwnSettings, Option<OwnModel>), Failure> {
        if let Some(known) = self.consulted.get() {
            return Ok(known);
        }
        let known = consult(self.declaration)?;
        Ok(self.consulted.get_or_init(|| known))
    }
}

impl WorkloadRunner for Runner {
    fn is_driven(&self) -> bool {
        true
    }

    fn has_sieve(&self, _: &str) -> bool {
        false
    }

    // Only the model knows whether the final calls observe, and reading a configuration starts no program.
    fn can_be_read(&self) -> bool {
        self.declaration.calls.iter().any(Calls::has_finals)
    }

    fn must_be_alone(&self, _: &str) -> bool {
        false
    }

    fn is_served_by(&self, service: &Service) -> bool {
        self.usual.is_served_by(service)
    }

    fn prepare(
        &self,
        service: &Service,
        settings: &Settings,
        nodes: &[Node],
        time: Duration,
    ) -> Result<Lacks, Failure> {
        self.consulted()?;
        self.usual.prepare(service, settings, nodes, time)
    }

    fn open(&self, setup: Setup<'_>) -> Result<Box<dyn ClientPool>, Failure> {
        let (known, model) = self.consulted()?;
        let kept = Kept::write(setup.dir, self.declaration, known)?;
        if self.is_copy_tried.get().is_none() {
            kept.try_model(setup.dir.path())?;
            let _ = self.is_copy_tried.set(());
        }
        let settings = Settings::new(OwnSettings {
            roles: known.roles.clone(),
            nodes: setup.nodes.len(),
            ..setup.settings.of::<Own>()
        });
        // The model is slow, and the journal waits for it. So it watches only if a violation would end the run.
        let model = model.clone().filter(|_| setup.fail_fast.is_some());
        let watch = model.map(|model| {
            let judges = move |_: &History<Anything>| {
                vec![Box::new(Hurried(model.judge(None))) as Box<dyn Checker<Anything>>]
            };
            Box::new(SoFar::<Anything>::new(workloads::LINEARIZABLE, judges)) as _
        });
        let setup = Setup {
            settings: &settings,
            // A program that chooses its calls may hold something between them.
            has_spare_clients: setup.has_spare_clients && !matches!(known.calls, Calls::Program),
            ..setup
        };
        self.usual.open_watched(setup, watch)
    }
}

/// A model with a small part of the budget, since a search that has no end in sight must not hold up a run.
struct Hurried(Box<dyn Judge<Anything>>);

impl Checker<Anything> for Hurried {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn decides(&self) -> String {
        self.0.decides()
    }

    fn limits(&self) -> &'static str {
        self.0.limits()
    }

    fn check(&self, history: &History<Anything>, budget: Budget) -> Verdict {
        let steps = budget.steps / 100;
        self.0.check(history, Budget { steps, ..budget })
    }
}

impl ReadsSettings for Runner {
    fn usual(&self) -> Settings {
        Settings::new(self.declaration.settings())
    }

    fn keys(&self) -> &'static [(&'static str, &'static str)] {
        OwnSettings::KEYS
    }

    fn to_yaml(&self, settings: &Settings) -> serde_yaml::Value {
        clients::settings::Of::<Own>::THIS.to_yaml(settings)
    }

    fn read(
        &self,
        from: &mut dyn erased_serde::Deserializer<'_>,
    ) -> Result<Settings, erased_serde::Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Sizes {
            keys: Option<u32>,
            writes: Option<u32>,
        }
        let (Sizes { keys, writes }, usual) = (
            erased_serde::deserialize(from)?,
            self.declaration.settings(),
        );
        Ok(Settings::new(OwnSettings {
            keys: keys.unwrap_or(usual.keys),
            writes: writes.unwrap_or(usual.writes),
            ..usual
        }))
    }

    fn wrong(&self, settings: &Settings) -> Option<(&'static str, String)> {
        settings.of::<Own>().wrong()
    }
}
