//! Creates files of environment variables for the system under test. The variables make the system's processes load libfaketime,
//! a library that can show a process a wrong time. The library is used if the clocks of the processes cannot be changed in another
//! way, or if the user asks for it.
//!
//! The files are created before the system starts, and are removed no matter how the run ends. Before each
//! file is created, the command that removes it is written to the undo log, which is the run's journal of undo commands. A timer
//! on the node also gets the command, and runs it if schism dies.

use control::{Cluster, Command, Node, Processes, RemoteExt, System};

use crate::{
    Capabilities, Faults, Kind, RunUndo, TrackSpec,
    faults::on_node::{chain, line, same_login},
};

/// Runs the shell script `$3` if the environment file `$1` exists and belongs to the run `$2`. Otherwise does nothing.
const IF_OWNED_SCRIPT: &str = r#"
file=$1 run=$2 script=$3
grep -qxF "run $run" "$file" 2>/dev/null || exit 0
exec /bin/sh -c "$script"
"#;

/// The *environments* of a run: the files that the run has created on the nodes to hold environment variables.
/// [`Environments::remove`] removes the files.
pub struct Environments {
    cluster: Cluster,
    laid: Vec<NodeEnvironment>,
}

/// The environment on one node: its path (`file`), the path of schism on the node (`helper`), and the pid file of the system.
struct NodeEnvironment {
    node: String,
    helper: String,
    file: String,
    pid_file: String,
}

impl Environments {
    /// Creates an environment on each node for which the preflight checks chose libfaketime. The system must not be
    /// running yet.
    pub fn lay(
        faults: &Faults,
        cluster: &Cluster,
        system: &dyn System,
        capabilities: &Capabilities,
        RunUndo {
            run,
            undo_log,
            deadman,
        }: RunUndo<'_>,
    ) -> Result<Self, String> {
        let mut environments = Self {
            cluster: cluster.clone(),
            laid: Vec::new(),
        };
        let power = |track: &TrackSpec| track.fault.kind() == Kind::Power;
        if !capabilities.faketime.is_empty() && faults.0.iter().any(power) {
            return Err(
                "libfaketime loses its in-memory state when a node loses power: leave `power` or `clock` out".into(),
            );
        }
        let wanted = |node: &&Node| capabilities.faketime.contains_key(&node.name);
        for node in cluster.nodes().iter().filter(wanted) {
            let helper = capabilities.helper.get(&node.name);
            let helper = helper.ok_or_else(|| format!("schism has not been uploaded to {node}"))?;
            let processes = system.processes();
            let files = processes.and_then(|p| p.environment_file(node).zip(p.pid_file(node)));
            let (Some(processes), Some((file, pid_file))) = (processes, files) else {
                return Err(format!("{} is not started by schism", system.name()));
            };
            let laid = NodeEnvironment {
                node: node.name.clone(),
                helper: helper.clone(),
                file,
                pid_file,
            };
            let release = laid.release(run, node, processes)?;
            deadman.arm_for_run(&node.name, "environment", &release, undo_log)?;
            let lay = laid.command(["lay", &laid.file, run]);
            environments.laid.push(laid);
            if let Err(why) = environments.run(&node.name, &lay) {
                // If the removal fails, the undo log still has the undo command.
                let _ = environments.remove();
                return Err(why);
            }
        }
        Ok(environments)
    }

    /// Checks whether the running system really uses the environments.
    pub fn take_effect(&self) -> Result<(), String> {
        for laid in &self.laid {
            let follow = laid.command(["follow", &laid.file, &laid.pid_file]);
            self.run(&laid.node, &follow)
                .map_err(|why| format!("libfaketime has no effect: {why}"))?;
        }
        Ok(())
    }

    /// Returns a possible reason why the system does not start: some programs hang with libfaketime. Returns `None` if no node
    /// has an environment.
    pub fn suspect(&self) -> Option<&'static str> {
        let suspect = "it was started with libfaketime, under which some programs hang, such as Redis with jemalloc";
        (!self.laid.is_empty()).then_some(suspect)
    }

    /// Removes the environments. Processes that were started with them keep running, and see the correct time.
    pub fn remove(&self) -> Result<(), String> {
        let each = self.laid.iter();
        each.map(|laid| self.run(&laid.node, &laid.command(["remove", &laid.file])))
            .fold(Ok(()), Result::and)
    }

    fn run(&self, node: &str, command: &Command) -> Result<(), String> {
        let done = self.cluster.remote(node).run(command);
        done.map(drop).map_err(|e| e.to_string())
    }
}

impl NodeEnvironment {
    fn command<const N: usize>(&self, words: [&str; N]) -> Command {
        let program = [&self.helper, "node", "clock", "library"];
        Command::new(program.into_iter().chain(words))
            .root()
            .idempotent()
    }

    /// Returns the command that a node runs by itself if schism has died. The command restarts the system without the
    /// environment. It does nothing if the environment is already gone.
    fn release(
        &self,
        run: &str,
        node: &Node,
        processes: &dyn Processes,
    ) -> Result<Command, String> {
        let (kill, start) = (processes.kill(node), processes.start(node));
        let steps = [&kill, &self.command(["remove", &self.file]), &start];
        let whole = chain(&steps).map_err(|skip| skip.0)?;
        let script = line(&whole).map_err(|skip| skip.0)?;
        let command = Command::script(IF_OWNED_SCRIPT, [self.file.clone(), run.to_owned(), script]);
        Ok(Command {
            root: same_login(&steps).map_err(|skip| skip.0)?,
            ..command.idempotent().deadline(whole.deadline)
        })
    }
}
