//! Calls the user's own `kubectl`. Every call names its context and its namespace. So a run stays with its cluster, even if the
//! user switches to another context in the meantime.

use std::time::Duration;

use config::nodes::PodsSpec;
use control::{Command, Output};
use exit::Failure;
use reports::escape::inert;

use crate::containers::machine::Machine;

/// The timeout of one call.
const CALL_TIMEOUT: Duration = Duration::from_secs(20);
/// The largest number of characters of `kubectl`'s output that an error message quotes.
const QUOTED_CHARS: usize = 500;

/// The command line of `kubectl`, with a context and a namespace.
#[derive(Debug, Clone)]
pub(super) struct Kubectl {
    /// The beginning of every command line. The first word is the path of a program.
    pub(super) words: Vec<String>,
    /// The context and the namespace, for people to read.
    pub(super) place: String,
}

impl Kubectl {
    /// Finds the program, and the context that the user has chosen.
    pub(super) fn find(pods: &PodsSpec) -> Result<Self, Failure> {
        let program = Machine::Here.program("kubectl")?.ok_or_else(|| {
            Failure::infrastructure(
                "kubectl was not found on this machine; install it, or choose nodes with --lab or --node",
            )
        })?;
        let mut words = configuration()?;
        words.push(program);
        let mut kubectl = Self {
            words,
            place: format!("the namespace {}", pods.namespace),
        };
        let context = kubectl.ask(["config", "current-context"])?;
        // Inside a pod of the cluster, `kubectl` works without a configuration, and then there are no contexts.
        let within = std::env::var_os("KUBERNETES_SERVICE_HOST").is_some();
        match context.success() {
            true => {
                let context = context.text();
                kubectl.place = format!("{} of the context {context}", kubectl.place);
                kubectl.words.push(format!("--context={context}"));
            }
            false if within => {}
            false => {
                return Err(Failure::usage(format!(
                    "kubectl has no current context: {}; choose one with `kubectl config use-context NAME`",
                    told(&context)
                )));
            }
        }
        kubectl
            .words
            .push(format!("--namespace={}", pods.namespace));
        Ok(kubectl)
    }

    /// Returns the command for a call with these arguments.
    pub(super) fn command<S: Into<String>>(&self, words: impl IntoIterator<Item = S>) -> Command {
        let words = words.into_iter().map(Into::into);
        let command = Command::new(self.words.iter().cloned().chain(words));
        command.idempotent().deadline(CALL_TIMEOUT)
    }

    /// Runs `kubectl` and returns its output. A non-zero exit status is not an error.
    pub(super) fn ask<S: Into<String>>(
        &self,
        words: impl IntoIterator<Item = S>,
    ) -> Result<Output, Failure> {
        Machine::Here.exec(&self.command(words))
    }

    /// Returns whether the user has the permission `verb` for pods, or for their subresource `part`, such as `exec`.
    pub(super) fn may(&self, verb: &str, part: Option<&str>) -> Result<bool, Failure> {
        let part = part.map(|part| format!("--subresource={part}"));
        let words = ["auth", "can-i", verb, "pods"].map(str::to_owned);
        let said = self.ask(words.into_iter().chain(part))?;
        match said.text().split_whitespace().next() {
            Some("yes") => Ok(true),
            Some("no") => Ok(false),
            _ => Err(Failure::infrastructure(format!(
                "cannot determine whether kubectl is allowed to {verb} pods: {}",
                told(&said)
            ))),
        }
    }
}

/// Returns the error output of `kubectl`, as one line for messages.
pub(super) fn told(said: &Output) -> String {
    match said.complaint() {
        nothing if nothing.is_empty() => format!("exit status {}", said.status),
        complaint => inert(&complaint, QUOTED_CHARS),
    }
}

/// Returns a command prefix that passes this process's `KUBECONFIG` to `kubectl`, if the variable is set. The prefix is needed
/// because `schism heal` may run the saved undo commands later, in a different environment. The paths are made absolute, because
/// the timers that undo faults run in another directory.
fn configuration() -> Result<Vec<String>, Failure> {
    let Some(files) = std::env::var_os("KUBECONFIG").filter(|files| !files.is_empty()) else {
        return Ok(Vec::new());
    };
    let files = std::env::split_paths(&files).filter(|file| !file.as_os_str().is_empty());
    let files: Result<Vec<_>, _> = files.map(std::path::absolute).collect();
    let bad = |why: String| Failure::usage(format!("KUBECONFIG: {why}"));
    let files = std::env::join_paths(files.map_err(|e| bad(e.to_string()))?);
    let files = files.map_err(|e| bad(e.to_string()))?;
    let files = files
        .into_string()
        .map_err(|_| bad("the value is not valid UTF-8".to_owned()))?;
    Ok(vec![
        "/usr/bin/env".to_owned(),
        format!("KUBECONFIG={files}"),
    ])
}
