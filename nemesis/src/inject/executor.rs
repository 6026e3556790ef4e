//! Runs the commands of a fault's plan: the actions that apply and undo the fault, and the probes that check its effect. Every
//! step has a time limit, and several nodes are handled at the same time.

use std::{
    net::{TcpStream, ToSocketAddrs},
    time::{Duration, Instant},
};

use control::{Cluster, Command, ENDED_AT_ONCE, Error, Output, RemoteExt, TELLS, meter};
use history::fault::{Facts, NodeOutput};

use crate::plan::{Action, Ask, Probe, Role};

/// The beginning of a line with which a node names a moment whose effect a power failure took.
const LOST_PREFIX: &str = "schism took: ";
/// The pause before an undo is tried again.
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// How often a process is started if it ends at once. A single failure may come from a port or a lock that is not yet free.
const STARTS: u32 = 4;
/// The minimum timeout of an undo. An undo gets this much time even if it starts just before the deadline for healing.
const LEAST: Duration = Duration::from_millis(500);

/// The wait for an answer from a lab's node that should be silent. One that is not answers within the call that connects.
const IN_A_LAB: Duration = Duration::from_millis(50);

/// The largest number of lines that a node may tell of one fault, and of characters in each.
const LINES: usize = 500;
const WIDTH: usize = 1000;

/// The result of a probe.
pub(super) enum Answer {
    /// The command has ended.
    Output(Output),
    /// Whether an attempt to connect got an answer. A refusal also counts as an answer.
    Connected(bool),
    /// There was no answer. The string gives the reason.
    Nothing(String),
}

/// Applies all actions at the same time. Returns the errors, and the lines that the nodes have told for the record.
/// What the nodes have lost is added to the `facts`.
pub(super) fn apply(
    cluster: &Cluster,
    actions: &[Action],
    facts: &mut Facts,
) -> (Vec<Error>, Vec<NodeOutput>) {
    let each = at_once(actions, |Action { node, apply, .. }| {
        let (remote, mut told, mut took) = (cluster.remote(node), Vec::new(), Vec::new());
        let done = remote.exec(apply).and_then(|output| {
            let text = String::from_utf8_lossy(&output.stdout);
            let lines = text.lines().filter_map(|line| line.strip_prefix(TELLS));
            let line = |text: &str| NodeOutput {
                node: node.clone(),
                line: text.chars().take(WIDTH).collect(),
            };
            took.extend(
                text.lines()
                    .filter_map(|it| it.strip_prefix(LOST_PREFIX))
                    .map(str::to_owned),
            );
            told.extend(lines.take(LINES).map(line));
            remote.succeeded(apply, with_reason(output))
        });
        (done.err(), told, took)
    });
    let (errors, told, took): (Vec<_>, Vec<_>, Vec<_>) = each.into_iter().collect();
    facts.takes.extend(took.concat());
    (errors.into_iter().flatten().collect(), told.concat())
}

/// Returns what a node has said, if the system has refused its request.
pub(super) fn refusal(error: &Error) -> Option<String> {
    match error {
        Error::Status {
            status: control::REFUSED,
            node,
            stderr,
            ..
        } => Some(format!("{node}: {stderr}")),
        _ => None,
    }
}

/// Returns whether a command has missed its deadline, or has ended as `curl -m` and `timeout` do when they miss theirs.
pub(super) fn is_timeout(error: &Error) -> bool {
    matches!(
        error,
        Error::Deadline { .. }
            | Error::Status {
                status: 28 | 124,
                ..
            }
    )
}

/// Lets the last line of a command's output stand for its complaint, if it has made none.
fn with_reason(mut output: Output) -> Output {
    if output.complaint().is_empty() {
        let text = output.text();
        let last = text.lines().rfind(|line| !line.starts_with(TELLS));
        output.stderr = last.unwrap_or("it printed nothing").into();
    }
    output
}

/// Runs a command on a node, and retries until it succeeds or the deadline passes. Always tries at least once. Returns false if the
/// command ends by starting a process, and this process keeps ending at once. That is a failure of the system under test, and the
/// rest of the command is done.
pub(super) fn run_with_retries(
    cluster: &Cluster,
    node: &str,
    command: &Command,
    until: Instant,
    before_next_start: &dyn Fn(),
) -> Result<bool, String> {
    let remote = cluster.remote(node);
    let (mut starts, mut answer) = (0, None);
    loop {
        let left = until.saturating_duration_since(Instant::now()).max(LEAST);
        let done = remote.exec(&bounded(command, left));
        let Err(error) = done.and_then(|it| remote.succeeded(command, with_reason(it))) else {
            return Ok(true);
        };
        let ended = matches!(
            error,
            Error::Status {
                status: ENDED_AT_ONCE,
                ..
            }
        );
        starts += u32::from(ended);
        let late = Instant::now() + RETRY_PAUSE >= until;
        if ended && (late || starts == STARTS) {
            return Ok(false);
        }
        // The last try has little time, so an earlier one says more.
        let why = match answer.take() {
            Some(earlier) if matches!(error, Error::Deadline { .. }) => earlier,
            _ => error.to_string(),
        };
        if late {
            return Err(why);
        }
        answer = Some(why);
        if ended {
            before_next_start();
        }
        std::thread::sleep(RETRY_PAUSE * starts.max(1));
    }
}

/// Runs a probe once, and returns its answer.
pub(super) fn ask(cluster: &Cluster, probe: &Probe, within: Duration) -> Answer {
    match &probe.ask {
        Ask::On { node, command } => match cluster.remote(node).exec(&bounded(command, within)) {
            Ok(output) => Answer::Output(output),
            Err(error) => Answer::Nothing(error.to_string()),
        },
        Ask::Connect { address, port } => match (address.as_str(), *port).to_socket_addrs() {
            Err(error) => Answer::Nothing(format!("{address}: {error}")),
            Ok(mut found) => Answer::Connected(found.any(|to| {
                let patience = match probe.role {
                    Role::Effect => IN_A_LAB,
                    _ => Duration::from_secs(1) + cluster.slack() / 10,
                };
                match TcpStream::connect_timeout(&to, patience) {
                    Ok(_) => true,
                    Err(error) => error.kind() == std::io::ErrorKind::ConnectionRefused,
                }
            })),
        },
        Ask::Measure {
            address,
            port,
            what,
            requests,
        } => {
            let found = (address.as_str(), *port).to_socket_addrs();
            let to = found.ok().and_then(|mut all| all.next());
            let to = to.ok_or_else(|| format!("{address} has no address"));
            match to.and_then(|to| meter::measure(*what, to, *requests)) {
                Ok(said) => Answer::Output(Output {
                    status: 0,
                    stdout: said.into(),
                    stderr: Vec::new(),
                }),
                Err(why) => Answer::Nothing(why),
            }
        }
    }
}

/// Returns a copy of the command, with its time limit capped at `within`.
pub(super) fn bounded(command: &Command, within: Duration) -> Command {
    let deadline = command.deadline.min(within);
    command.clone().deadline(deadline)
}

/// Calls `work` for all items in parallel, each on its own thread. The results are in the order of the items.
pub(crate) fn at_once<I: Sync, T: Send>(items: &[I], work: impl Fn(&I) -> T + Sync) -> Vec<T> {
    if let [only] = items {
        return vec![work(only)];
    }
    std::thread::scope(|scope| {
        let work = &work;
        let threads: Vec<_> = items
            .iter()
            .map(|item| scope.spawn(move || work(item)))
            .collect();
        threads
            .into_iter()
            .map(|t| {
                t.join()
                    .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
            })
            .collect()
    })
}
