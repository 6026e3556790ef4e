//! Implements `Remote` for a Kubernetes pod. Most commands for the pod run on this machine, because they call `kubectl`.

use std::{path::Path, sync::Arc, time::Duration};

use control::{
    Command, Container, Error, Local, Node, Output, Processes as _, Remote, RemoteExt as _,
};

use super::runtime::Pods;

/// The time that a command gets beyond its own limit. It calls `kubectl` several times, and each call waits for the API server.
/// It is not a [`Remote::slack`], which would also lengthen every lease, and the wait of every probe between pods.
const FOR_KUBECTL: Duration = Duration::from_secs(15);

/// A pod as a node.
pub(super) struct Pod {
    pub(super) pods: Arc<Pods>,
    pub(super) one: Container,
}

impl Remote for Pod {
    fn node(&self) -> &Node {
        self.one.node()
    }

    fn exec(&self, command: &Command) -> Result<Output, Error> {
        // schism reads each node's clock with `date`. Execute `date` inside the pod, because the clock of the pod's machine may
        // differ from the clock of this machine.
        if command
            .argv
            .first()
            .is_some_and(|program| program == "date")
        {
            let pod = self.pods.known.pod(&self.node().name);
            let within = ["exec", &pod, "-c", &self.pods.part, "--"].map(str::to_owned);
            let words = within.into_iter().chain(command.argv.iter().cloned());
            return self.one.exec(&self.pods.kubectl.command(words));
        }
        let deadline = command.deadline + FOR_KUBECTL;
        self.one.exec(&command.clone().deadline(deadline))
    }

    fn upload(&self, contents: &[u8], to: &str, mode: u32) -> Result<(), Error> {
        self.one.upload(contents, to, mode)
    }

    fn download(&self, from: &str, to: &Path, limit: u64) -> Result<u64, Error> {
        let machine = Local::new(self.node().clone());
        if from != Container::LOG {
            return machine.download(from, to, limit);
        }
        let pod = self.pods.known.pod(&self.node().name);
        // The clock of the pod's machine may differ from this one's, so the beginning is given as an age.
        let since = format!("--since={}s", self.pods.began.elapsed().as_secs().max(1));
        let ask = ["logs", &pod, "-c", &self.pods.part, &since];
        let ask = self.pods.kubectl.command(ask);
        // The reason for a restart is in the log of the container before. A restart before the run does not concern the run.
        let restarted = self
            .pods
            .restarted(self.node())
            .map(|ask| machine.run(&ask));
        let restarted = restarted.and_then(Result::ok).map(|said| said.text());
        // kubectl cannot print the last bytes of a log, only the last lines. So write the log to a temporary file, and
        // copy at most `limit` bytes from the end of that file.
        let file = format!("{}.whole", to.display());
        let write = r#"file=$1 restarted=$2; shift 2; { [ -z "$restarted" ] || "$@" --previous; "$@"; } >"$file""#;
        let write = Command::script(
            write,
            [file.clone(), restarted.unwrap_or_default()]
                .into_iter()
                .chain(ask.argv),
        );
        let written = machine.run(&write.deadline(ask.deadline));
        let size = written.and_then(|_| machine.download(&file, to, limit));
        let _ = std::fs::remove_file(&file);
        size
    }

    fn container(&self) -> Option<&Container> {
        Some(&self.one)
    }
}
