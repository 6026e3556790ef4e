//! The dead-man's timer: a shell loop on each node that undoes all faults there if schism dies.
//!
//! Before a fault is applied, the loop receives the fault's *undo*: the command that removes the fault. From then on, a thread of
//! schism renews the node's lease, four times in each lease period, whatever else happens. The renewals stop if schism was
//! killed, its machine lost power, or the network failed. Then the lease expires, and the loop runs the undos, newest first, and
//! removes itself. The loop consists of a few dozen lines of POSIX shell, so it works on every node. It belongs to no login
//! session, so it continues when schism's SSH session ends.
//!
//! The renewals have a connection of their own, so no other command can hold them up. A renewal that finds no loop, as after a
//! reboot, starts a new one with all pending undos.
//!
//! Some undos need root. Others must not run as root, for example an undo that restarts a database under its own user. So a node
//! can have two loops. Root's loop keeps its files in `/run/schism/RUN-NODE`, and another user's loop keeps them in
//! `/tmp/schism-UID-RUN-NODE`. The paths contain the node's name because several nodes may share a machine.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

use control::{Cluster, Command, Remote, RemoteExt};
use history::fault::FaultId;
use parking_lot::{Condvar, Mutex, MutexGuard};

use crate::UndoLog;

const PLACE: &str = include_str!("place.sh");
const LOOP: &str = include_str!("loop.sh");
const ARM: &str = include_str!("arm.sh");

/// The longest time to wait until an expired loop has finished and a new one can start.
const LATE: Duration = Duration::from_secs(10);
const TOO_LATE: i32 = 75;
/// The name prefix for undos that belong to the whole run rather than to one fault. It sorts before the undo names of all faults.
/// The timer runs the undos in reverse order, so these undos run after those of the faults.
const OF_RUN: &str = "000000000-";
/// The name of the undo that runs last. It may remove something that all other undos need: see loop.sh.
const LAST: &str = "00000000";

/// The timers on the nodes of a run. A run whose processes end with schism has no timers.
pub struct DeadMan(Option<Arc<Timers>>);

/// Where the undo commands go for what lasts as long as a run, such as a mount.
#[derive(Clone, Copy)]
pub struct RunUndo<'a> {
    /// The name that tells this run's changes from those of other runs.
    pub run: &'a str,
    /// The record on disk.
    pub undo_log: &'a UndoLog,
    /// The timers on the nodes.
    pub deadman: &'a DeadMan,
}

/// A handle that ends the timers if a run never reaches its first fault, because the run failed or was stopped.
pub struct UnusedTimers(Option<Arc<Timers>>);

struct Timers {
    run: String,
    lease: Duration,
    cluster: Cluster,
    state: Mutex<TimerState>,
    /// Notified when `state.over` is set.
    over: Condvar,
    /// The pending undos of each node, by name. They stay locked while they are sent, because two calls of `arm` at the same time
    /// would start two loops.
    undos: BTreeMap<String, Mutex<BTreeMap<String, Command>>>,
}

#[derive(Default)]
struct TimerState {
    /// The loops that were started: the node, and whether the loop runs as root.
    loops: BTreeSet<(String, bool)>,
    /// The nodes whose lease is being renewed.
    beating: BTreeSet<String>,
    /// True if any timer has received the undo of a fault.
    used: bool,
    over: bool,
}

impl DeadMan {
    /// Returns a `DeadMan` without timers, for systems whose processes run on this machine and end with schism.
    pub fn none() -> Self {
        Self(None)
    }

    /// Returns timers on the nodes of this cluster. `lease` is how long a timer waits for a renewal, in whole seconds and at
    /// least one second, and without the slack of the nodes. Nothing happens on the nodes before the first fault.
    pub fn new(cluster: Cluster, run: &str, lease: Duration) -> Self {
        let undos = cluster
            .nodes()
            .iter()
            .map(|n| (n.name.clone(), Mutex::default()))
            .collect();
        Self(Some(Arc::new(Timers {
            run: run.to_owned(),
            lease: lease + cluster.slack(),
            cluster,
            state: Mutex::default(),
            over: Condvar::new(),
            undos,
        })))
    }

    /// Returns a handle that can end the timers even after this `DeadMan` has been moved or dropped.
    pub fn unused(&self) -> UnusedTimers {
        UnusedTimers(self.0.clone())
    }

    /// Returns the command that stops one of the node's timers. A node can have a timer for root and a timer for another user,
    /// and `undo.root` selects between them. The caller records the command in the undo log, the run's journal of undos. Returns
    /// `None` if there are no timers.
    pub(crate) fn stop_command(&self, node: &str, undo: &Command) -> Option<Command> {
        self.0
            .as_ref()
            .map(|timers| stop(&timers.name(node), undo.root))
    }

    /// Gives an undo to the node's timer, and renews the node's lease from now on.
    pub(crate) fn arm(&self, node: &str, fault: FaultId, undo: &Command) -> Result<(), String> {
        if let Some(timers) = &self.0 {
            timers.state().used = true;
        }
        self.arm_as(node, &undo_name(fault), undo)
    }

    /// Gives the node's timer an undo for something that exists during the whole run. This undo runs after the undos of all
    /// faults. The undo is written to the undo log before the timer gets it.
    pub fn arm_for_run(
        &self,
        node: &str,
        what: &str,
        undo: &Command,
        undo_log: &UndoLog,
    ) -> Result<(), String> {
        let note = |command| undo_log.timer(node, command).map_err(|e| e.to_string());
        note(undo)?;
        if let Some(stop) = self.stop_command(node, undo) {
            note(&stop)?;
        }
        self.arm_as(node, &format!("{OF_RUN}{what}"), undo)
    }

    /// Gives the node's timer an undo that runs last, when no other is left.
    pub(crate) fn arm_last(&self, node: &str, undo: &Command) -> Result<(), String> {
        self.arm_as(node, LAST, undo)
    }

    /// Returns whether there are no timers.
    pub(crate) fn is_none(&self) -> bool {
        self.0.is_none()
    }

    fn arm_as(&self, node: &str, undo_name: &str, undo: &Command) -> Result<(), String> {
        let Some(timers) = &self.0 else {
            return Ok(());
        };
        let remote = timers.cluster.remote(node);
        let arm = arm(&timers.name(node), timers.lease, undo_name, undo);
        let mut undos = timers.undos(node);
        let is_first = !timers.state().beating.contains(node);
        let own = is_first.then(|| remote.apart().unwrap_or_else(|| Arc::clone(remote)));
        let until = Instant::now() + LATE;
        loop {
            let output = remote.exec(&arm).map_err(|error| error.to_string())?;
            if output.success() {
                break;
            }
            let why = format!("{node}: dead-man's timer: {}", output.complaint());
            if output.status != TOO_LATE || Instant::now() >= until {
                return Err(why);
            }
            std::thread::sleep(Duration::from_millis(500));
        }
        undos.insert(undo_name.to_owned(), undo.clone());
        let mut state = timers.state();
        state.loops.insert((node.to_owned(), undo.root));
        if let Some(own) = own {
            state.beating.insert(node.to_owned());
            let (timers, node) = (Arc::clone(timers), node.to_owned());
            // The thread is detached: it ends with the run, and nothing waits for it.
            std::thread::spawn(move || timers.renew(&node, &*own));
        }
        Ok(())
    }

    /// Removes an undo from the node's timer. If the node cannot be reached, its timer will later run the undo again, which does
    /// no harm.
    pub(crate) fn disarm(&self, node: &str, fault: FaultId, undo: &Command) {
        if let Some(timers) = &self.0 {
            timers.undos(node).remove(&undo_name(fault));
            let command = disarm(&timers.name(node), fault, undo.root);
            let _ = timers.cluster.remote(node).exec(&command);
        }
    }

    /// Ends the timers, except on the nodes in `owing`, which have pending undos. The timers on those nodes are left to
    /// expire, so that they run the pending undos.
    pub(crate) fn stop(&self, owing: &BTreeSet<String>) {
        if let Some(timers) = &self.0 {
            timers.stop(owing);
        }
    }
}

impl UnusedTimers {
    /// Ends the timers, unless a timer has received the undo of a fault. Call this only after the run's filesystems and
    /// environment files have been removed. Until then, the timers must stay, so that they can do this cleanup if schism dies.
    pub fn end(self) {
        if let Some(timers) = self.0.filter(|timers| !timers.state().used) {
            timers.stop(&BTreeSet::new());
        }
    }
}

impl Drop for DeadMan {
    /// Stops renewing the leases.
    fn drop(&mut self) {
        if let Some(timers) = &self.0 {
            timers.state().over = true;
            timers.over.notify_all();
        }
    }
}

impl Timers {
    fn state(&self) -> MutexGuard<'_, TimerState> {
        self.state.lock()
    }

    fn undos(&self, node: &str) -> MutexGuard<'_, BTreeMap<String, Command>> {
        self.undos[node].lock()
    }

    /// Returns the name under which a node stores this run's timer.
    fn name(&self, node: &str) -> String {
        timer_name(&format!("{}-{node}", self.run))
    }

    /// Ends the timers, except on the nodes in `owing`.
    fn stop(&self, owing: &BTreeSet<String>) {
        let loops: BTreeSet<(String, bool)> = {
            let mut state = self.state();
            let (keep, end) = std::mem::take(&mut state.loops)
                .into_iter()
                .partition(|(node, _)| owing.contains(node));
            state.loops = keep;
            end
        };
        std::thread::scope(|scope| {
            for (node, root) in &loops {
                scope.spawn(move || {
                    self.undos(node).retain(|_, undo| undo.root != *root);
                    let _ = self
                        .cluster
                        .remote(node)
                        .run(&stop(&self.name(node), *root));
                });
            }
        });
    }

    fn renew(&self, node: &str, remote: &dyn Remote) {
        let pause = self.lease / 4;
        loop {
            let state = self.state();
            if state.over {
                return;
            }
            let mut state = state;
            self.over.wait_for(&mut state, pause);
            if state.over {
                return;
            }
            let roots: Vec<bool> = state
                .loops
                .iter()
                .filter(|(n, _)| n == node)
                .map(|(_, root)| *root)
                .collect();
            drop(state);
            for root in roots {
                // A lost renewal does no harm, because the lease is four times as long as the interval between renewals.
                let beat = beat(&self.name(node), root).deadline(pause.max(Duration::from_secs(1)));
                if remote.exec(&beat).is_ok_and(|it| it.status == TOO_LATE) {
                    // If this fails, the next renewal tries again.
                    for (name, undo) in self.undos(node).iter().filter(|(_, it)| it.root == root) {
                        let _ = remote.exec(&arm(&self.name(node), self.lease, name, undo));
                    }
                }
            }
        }
    }
}

fn arm(name: &str, lease: Duration, undo_name: &str, undo: &Command) -> Command {
    let lease = lease.as_secs().max(1).to_string();
    let script = format!("{PLACE}{ARM}");
    as_user(
        Command::script(&script, [name, &lease, undo_name, LOOP]).stdin(render(undo)),
        undo.root,
    )
}

fn disarm(name: &str, fault: FaultId, root: bool) -> Command {
    let script = format!("{PLACE}rm -f \"$dir/undo/$2\"");
    as_user(Command::script(&script, [name, &undo_name(fault)]), root)
}

fn beat(name: &str, root: bool) -> Command {
    let script = format!("{PLACE}[ -d \"$dir\" ] && [ ! -e \"$dir/expired\" ] || late\nbeat");
    as_user(Command::script(&script, [name]), root)
}

fn stop(name: &str, root: bool) -> Command {
    let script = format!(
        "{PLACE}\
         [ -d \"$dir\" ] || exit 0\n\
         : >\"$dir/stop\"\n\
         i=0\n\
         while [ -d \"$dir\" ] && [ $i -lt 5 ]; do sleep 1; i=$((i + 1)); done\n\
         rm -rf \"$dir\"\n\
         rmdir /run/schism 2>/dev/null\n\
         exit 0"
    );
    as_user(Command::script(&script, [name]), root)
}

fn as_user(command: Command, root: bool) -> Command {
    let command = command.idempotent().deadline(Duration::from_secs(10));
    if root { command.root() } else { command }
}

/// Returns the name of a fault's undo. Names sort in the order of the faults.
fn undo_name(fault: FaultId) -> String {
    format!("{:010}", fault.0)
}

/// Makes a timer's name safe to use in a path: replaces every character except ASCII letters and digits with `-`.
pub fn timer_name(name: &str) -> String {
    name.chars()
        .map(|c| if c.is_ascii_alphanumeric() { c } else { '-' })
        .collect()
}

/// Returns a command as a shell script.
fn render(command: &Command) -> String {
    let command = command.concealed();
    let words = shlex::Quoter::new()
        .allow_nul(true)
        .join(command.argv.iter().map(String::as_str))
        .expect("NUL is allowed");
    match &command.stdin {
        None => format!("exec {words}\n"),
        Some(text) => {
            let text = shlex::Quoter::new()
                .allow_nul(true)
                .quote(text)
                .expect("NUL is allowed");
            format!("printf %s {text} | {words}\n")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_undo_becomes_a_script_that_a_shell_reads_back() {
        let plain = Command::new(["start", "it's", "$HOME"]);
        assert_eq!(render(&plain), "exec start \"it's\" '$HOME'\n");
        let fed = Command::new(["nft", "-f", "-"]).stdin("add table x\n");
        assert_eq!(render(&fed), "printf %s 'add table x\n' | nft -f -\n");
    }

    #[test]
    fn timer_names_are_safe_in_paths_and_undo_names_sort_in_order() {
        assert_eq!(timer_name("../etc/x y"), "---etc-x-y");
        assert!(undo_name(FaultId(10)) > undo_name(FaultId(9)));
        assert!(*undo_name(FaultId(0)) > *format!("{OF_RUN}disks") && OF_RUN > LAST);
        // The names must be sorted by their bytes, which not every locale does.
        assert!(LOOP.contains("LC_ALL=C ls -r"));
        assert!(LOOP.contains(&format!("= {LAST} ]")));
    }

    #[test]
    fn the_timer_of_a_root_undo_is_stopped_as_root() {
        let undo = Command::new(["nft"]).root();
        let dead = DeadMan::new(
            Cluster::new(Vec::new(), Vec::new()),
            "r",
            Duration::from_secs(15),
        );
        assert!(dead.stop_command("n1", &undo).unwrap().root);
        assert!(
            !dead
                .stop_command("n1", &Command::new(["start"]))
                .unwrap()
                .root
        );
        assert_eq!(DeadMan::none().stop_command("n1", &undo), None);
    }
}
