//! What a server offers that speaks only a part of its protocol. It is asked once, before the first call, so a command that
//! fails later is an error like any other.

use workloads::Lacks;

/// What is lost if a server does not know a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// The workload cannot run.
    Vital,
    /// The workload makes no calls of this function.
    Function(&'static str),
    /// The workload is whole. The text says what happens instead.
    Other(&'static str),
}

/// The commands for a workload that a server has answered as unknown.
#[derive(Debug, Clone, Default)]
pub struct Unknown(Vec<(&'static str, Need)>);

impl Unknown {
    /// Adds a command.
    pub fn add(&mut self, command: &'static str, need: Need) {
        self.0.push((command, need));
    }

    /// Returns why the workload cannot run, if that is so.
    pub fn refusal(&self) -> Option<String> {
        let vital = self.0.iter().filter(|it| it.1 == Need::Vital);
        let vital = Vec::from_iter(vital.map(|it| it.0));
        (!vital.is_empty()).then(|| format!("the server does not know {}", vital.join(", ")))
    }

    /// Adds what is left out to what the client itself lacks.
    pub fn added_to(&self, lacks: Lacks) -> Lacks {
        let add = |lacks: Lacks, &(command, need): &(&str, Need)| match need {
            Need::Vital => lacks,
            Need::Function(f) => lacks.and(f, format!("the server does not know {command}")),
            Need::Other(instead) => lacks.and(
                command,
                format!("the server does not know it, so {instead}"),
            ),
        };
        self.0.iter().fold(lacks, add)
    }
}
