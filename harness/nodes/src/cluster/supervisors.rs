//! Lets a run use hosts on which the system already runs, under systemd or another supervisor.

use std::collections::BTreeMap;

use config::SupervisedConfig;
use control::{Cluster, Command, Error, Node, Processes, RemoteExt as _, Supervised, System};
use exit::Failure;
use nemesis::RunUndo;
use output::ui::Ui;

use super::runtime::Runtime;

/// The servers of a run, by the names of their nodes.
pub struct Supervisors(BTreeMap<String, Supervised>);

impl Supervisors {
    /// Finds the server's process on each node, and says which it is. `ports` are the ports at which clients reach the nodes.
    pub fn find(
        config: &SupervisedConfig,
        cluster: &Cluster,
        ports: impl Iterator<Item = u16>,
        ui: &Ui,
    ) -> Result<Self, Failure> {
        let server = |(node, port): (&Node, u16)| {
            let own = |text: &Option<String>| Some(text.as_ref()?.replace("{node}", &node.name));
            let server = Supervised {
                port: config.port.unwrap_or(port),
                unit: own(&config.unit),
                pid_file: own(&config.pid_file),
                start: own(&config.start),
                stop: own(&config.stop),
                log: own(&config.log),
            };
            (node.name.clone(), server)
        };
        let nodes = cluster.nodes();
        let all = Self(nodes.iter().zip(ports).map(server).collect());
        let answers = cluster.on_each(nodes, |node, remote| remote.exec(&all.of(node).check()));
        for (node, answer) in nodes.iter().zip(answers) {
            let answer = answer?;
            if !answer.success() {
                return Err(Failure::infrastructure(format!(
                    "{}: cannot find the server: {}; start it, or correct cluster.supervised",
                    node.name,
                    answer.complaint()
                )));
            }
            let process = reports::escape::inert(&answer.text(), 100);
            ui.note(&format!("the server of {} is process {process}", node.name));
        }
        Ok(all)
    }

    fn of(&self, node: &Node) -> &Supervised {
        &self.0[&node.name]
    }
}

/// Sees to it that schism's notes about a supervised server are removed if the run dies, unless a later run has taken them over.
pub fn guard(
    cluster: &Cluster,
    system: &dyn System,
    RunUndo {
        run,
        undo_log,
        deadman,
    }: RunUndo<'_>,
) -> Result<(), String> {
    const CLAIM: &str = r#"echo "$2" >"$1.run""#;
    // The folder for the copy of the log has the name of the notes.
    const REMOVE: &str = r#"name=${1##*/schism-}; grep -qsvxF "$2" "$1.run" || rm -rf "$1" "$1".* "/var/lib/schism-${name%.pid}""#;
    let Some(processes) = system.processes().filter(|_| system.is_supervised()) else {
        return Ok(());
    };
    let each = cluster.on_each(cluster.nodes(), |node, remote| {
        let Some(notes) = processes.pid_file(node) else {
            return Ok(Ok(()));
        };
        let script = |text| Command::script(text, [&notes, run]).root().idempotent();
        remote.run(&script(CLAIM))?;
        Ok(deadman.arm_for_run(&node.name, "notes", &script(REMOVE), undo_log))
    });
    each.into_iter()
        .try_for_each(|it| it.map_err(|e| e.to_string())?)
}

impl Runtime for Supervisors {
    fn prepare(&self, cluster: &Cluster) -> Result<(), Error> {
        cluster.on_all(cluster.nodes(), |node, on| on.run(&self.of(node).begin()))
    }
    fn leave(&self, cluster: &Cluster) -> Result<(), Error> {
        cluster.on_all(cluster.nodes(), |node, on| on.run(&self.of(node).end()))
    }
    fn processes(&self) -> &dyn Processes {
        self
    }
    fn is_supervisor(&self) -> bool {
        true
    }
    fn port(&self, node: &Node) -> Option<u16> {
        Some(self.of(node).port)
    }
    fn log(&self, node: &Node) -> Option<(String, Option<Command>)> {
        let (file, renew) = self.of(node).log()?;
        Some((file, Some(renew)))
    }
}

impl Processes for Supervisors {
    fn pid_file(&self, node: &Node) -> Option<String> {
        Some(self.of(node).noted_in())
    }
    fn state(&self, node: &Node) -> Command {
        self.of(node).state()
    }
    fn pause(&self, node: &Node) -> Command {
        self.of(node).pause()
    }
    fn resume(&self, node: &Node) -> Command {
        self.of(node).resume()
    }
    fn kill(&self, node: &Node) -> Command {
        self.of(node).kill()
    }
    fn start(&self, node: &Node) -> Command {
        self.of(node).start()
    }
    fn restarted(&self, node: &Node) -> Option<Command> {
        Some(self.of(node).restarted())
    }
}
