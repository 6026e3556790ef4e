//! Says how to cause each kind of fault by hand, and what it assumes, for the readers of a bug report.

use files::duration::Time;
use history::fault::Facts;
use nemesis::{
    Filesystem, Kind,
    story::{Role, StepRecord, Verb, While},
};
use reports::bug::FaultWords;

/// The largest number of calls that a step of a story lists.
const CALLS: usize = 8;

/// Returns a step of a story as an order for someone who would do it by hand.
pub(super) fn of_step(told: &StepRecord) -> String {
    match (told.step.when(), &told.step.verb) {
        (None, _) => order(told),
        (Some(when), Verb::Wait(While::Fixed(time))) if time.0.is_zero() => {
            format!("Wait for {when}.")
        }
        (Some(when), _) => format!(
            "Without waiting for the last step to settle, watch for {when}. Just then: {}",
            order(told)
        ),
    }
}

/// Says which links and ports a fault has hit, as further sentences of its step. Says nothing if it took whole links between nodes.
pub(super) fn of_links(facts: &Facts) -> String {
    let ports = Vec::from_iter(facts.ports.iter().map(u16::to_string)).join(", ");
    let nodes = facts.clients.join(", ");
    let mut words = String::new();
    if facts.only_clients {
        words = format!(" Hit only the link between the clients and {nodes}, at port {ports}.");
    } else if !ports.is_empty() {
        words = format!(" Between the nodes, hit only port {ports}.");
    }
    if !facts.only_clients && !nodes.is_empty() {
        words += &format!(" Also hit the link between the clients and {nodes}.");
    }
    words
}

fn order(
    StepRecord {
        step,
        calls,
        leader,
        ..
    }: &StepRecord,
) -> String {
    let role = step
        .role
        .filter(|it| *it != Role::There)
        .map(|role| format!(" (a {})", role.word()).replace("a leader", "the leader"));
    let node = step.node.clone().unwrap_or_default() + &role.unwrap_or_default();
    let (first, more) = calls.split_at(calls.len().min(CALLS));
    let more = (!more.is_empty()).then(|| format!("and {} more of that kind", more.len()));
    let calls = Vec::from_iter(first.iter().cloned().chain(more)).join("; ");
    let node = if node.is_empty() || node == "all" {
        "all nodes".to_owned()
    } else {
        node.replace('+', ", ")
    };
    let others = step
        .others
        .as_ref()
        .filter(|it| *it != "all")
        .map_or("the other nodes".to_owned(), |it| it.replace('+', ", "));
    let links = match step.is_one_way {
        _ if step.others == step.node || step.others.is_none() && node == "all nodes" => {
            format!("among {node}")
        }
        true => format!("from {node} to {others}"),
        false => format!("between {node} and {others}"),
    };
    let which = if step.is_busiest {
        "the busiest connection"
    } else {
        "the connections"
    };
    match &step.verb {
        Verb::Calls(count) if step.node.is_some() => {
            format!("Make {count} writes on {node}, one after the other.")
        }
        Verb::Write | Verb::Try | Verb::Measure if calls.is_empty() => {
            format!("Send writes to {node} until one succeeds.")
        }
        Verb::Heal if step.others.is_some() => format!("Let the packets {links} through again."),
        Verb::Episode(_) if leader.is_none() => "Begin with a healthy cluster.".to_owned(),
        Verb::Episode(_) => format!("Find the leader. Here, it is {node}."),
        Verb::Settle => {
            "End all faults, wait until a write succeeds, and read on each node.".to_owned()
        }
        Verb::Agree => {
            "Leave the faults as they are. Make a write, and wait until each node has it."
                .to_owned()
        }
        Verb::Send(count) => format!("Send {count} writes to {node}, and do not wait for answers."),
        Verb::Read => format!("Send a read to {node}, and do not wait for the answer."),
        Verb::Load => "Keep sending requests to all nodes.".to_owned(),
        Verb::Steady => "Keep sending the requests of all workloads to all nodes.".to_owned(),
        Verb::Quiet => "Send no requests but those of the next steps.".to_owned(),
        Verb::Flood => format!("Keep sending writes to {node}, as fast as they are taken."),
        Verb::Detain => format!(
            "Drop the packets that clients send to {node} on their present connections. Let new connections work."
        ),
        Verb::Wait(time) => format!("Wait for {time}."),
        Verb::Hold => format!("Delay all data on {which} {links}."),
        Verb::Release(count) => format!("Deliver the next {count} TCP segments on each link {links}."),
        Verb::Drip => {
            format!("Deliver one TCP segment after the other {links}, until a write is acknowledged.")
        }
        Verb::Sent(count) => {
            format!("Deliver the next {count} TCP segments that {node} sends, and delay the rest.")
        }
        Verb::Trickle(time) => format!("For {time}, deliver the data among {node} only in bursts."),
        Verb::Strand => format!(
            "Delay all packets of {which} {links}, in both directions. Let new connections work."
        ),
        Verb::Reset if step.is_one_way => {
            format!("Reset {which} {links}, so that only the sender notices.")
        }
        Verb::Reset => format!("Reset {which} {links}."),
        Verb::Elect => format!(
            "Connect {others} until they elect a leader, and delay all that it then sends. Here, it is {node}."
        ),
        Verb::Pause => format!("Stop the server on {node} with SIGSTOP."),
        Verb::Resume => "Let the stopped servers go on.".to_owned(),
        Verb::Power => format!("Cut the power of {node}, and leave it off."),
        Verb::Clock(_) => format!("Make the wall clock wrong: {step}."),
        Verb::Stall => format!("Make the disk of {node} slow."),
        Verb::Restore => format!(
            "Make the clocks, the disks and the clients' connections of {node} right again."
        ),
        Verb::Calls(_) if calls.is_empty() => "Send no request.".to_owned(),
        Verb::Calls(_) => format!("Send these requests, one after the other: {calls}."),
        Verb::Write => format!(
            "Send writes to the nodes that run and are connected, until one succeeds. The last was: {calls}."
        ),
        Verb::Stop => format!("Shut down the server on {node} with SIGTERM, and leave it down."),
        Verb::Kill => format!("Kill the server on {node} with SIGKILL, and leave it down."),
        Verb::Start => format!("Start the server on {node} again, with its data."),
        Verb::Cut => {
            format!("Drop all packets {links}, and leave it so.")
        }
        Verb::Heal => format!("Let the packets of {node} through again."),
        Verb::Shrink => format!("Remove {node} from the cluster, and leave it out."),
        Verb::Grow => format!("Add {node} to the cluster, without data."),
        Verb::Chore(name) if step.others.is_some() => {
            format!("Do the admin operation {name} from {node} to {others}.")
        }
        Verb::Chore(name) => format!("Do the admin operation {name} on {node}."),
        Verb::Replace => {
            format!("Remove {node} from the cluster, delete its data, and add it again.")
        }
        Verb::Lead => format!("Hand the leadership to {node}."),
        Verb::Inject(kind) => {
            let nodes = if step.node.is_some() {
                &node
            } else {
                "some nodes"
            };
            let how = String::from_iter(step.how.iter().map(|it| format!(" ({it})")));
            let end = String::from_iter(step.lasting.map(|it| format!(" Go on, and end it after {it}.")));
            format!(
                "Inject {kind}{how}: {}.{end}",
                of(*kind).cause.replace("{nodes}", nodes)
            )
        }
        Verb::End(Some(kind)) => format!("End the fault {kind}."),
        Verb::End(None) => "End all faults.".to_owned(),
        Verb::Audit => "End all faults. Kill all nodes and start them again, let each lead in turn, and compare their data.".to_owned(),
        Verb::Look => "Wait until the nodes that run have settled, and read on each.".to_owned(),
        _ => step.to_string(),
    }
}

/// Returns the words for a kind of fault.
pub(super) fn of(kind: Kind) -> FaultWords {
    const START: &str = "start the server again with its data";
    let (cause, end, assumes) = match kind {
        Kind::Partition => (
            "cut network links",
            "restore the links",
            "The network may lose all packets on some links for a while.",
        ),
        Kind::Packets => (
            "disturb the packets of {nodes}",
            "restore the network",
            "The network may delay, lose, repeat, reorder or damage packets.",
        ),
        Kind::Wan => (
            "delay packets as between distant regions",
            "restore the network",
            "Nodes may be far apart.",
        ),
        Kind::Kill => (
            "kill the server on {nodes}",
            START,
            "A process may end at any instruction. The kernel keeps running, so all that was written stays, synced or not. If \
             a step names a slow file operation, that one hangs for a fraction of a second, while others go on.",
        ),
        Kind::CrashLoop => (
            "kill and start the server on {nodes} again and again",
            "let it run",
            "A process may end at any instruction, also while it recovers. All that was written stays, synced or not.",
        ),
        Kind::Terminate => (
            "ask the server on {nodes} to stop",
            START,
            "An operator may stop a server. Its disk is not touched.",
        ),
        Kind::RollingRestart => (
            "restart the server on {nodes}",
            "",
            "An operator may restart servers one after the other. Their disks are not touched.",
        ),
        Kind::Upgrade => (
            "restart the server on {nodes} with another release and the same data",
            "",
            "The two releases may run in one cluster, and each reads the data that it is started with.",
        ),
        Kind::Pause | Kind::Freeze => (
            "suspend the server on {nodes}",
            "let it continue",
            "A process may stand still for any time, as in a garbage collection or in a suspended virtual machine. Clocks go on.",
        ),
        Kind::Power => (
            "cut the power of {nodes}",
            START,
            "A machine may lose power. In a cluster of namespaces, unsynced writes to the data directories are lost; on real machines, the disks decide.",
        ),
        Kind::LoseUnsynced => (
            "kill the server on {nodes}, and drop what it had not synced",
            START,
            "As in a power failure, whatever was not synced may be lost, wholly or in part. If a step names a slow file operation, that \
             one hangs for a fraction of a second, while others go on.",
        ),
        Kind::Disk => (
            "make the disk of {nodes} misbehave",
            "repair the disk, and start the server if it has ended",
            "A file operation may be slow or return an error. A FUSE filesystem simulates this.",
        ),
        Kind::Corrupt => (
            "damage data files on {nodes}",
            "restore the bytes that were not overwritten, and start the server if it has ended",
            "A disk may return other bytes than were written, even after a sync. Not every system promises to survive this.",
        ),
        Kind::ReadOnly => (
            "make the data of {nodes} read-only",
            "make it writable again",
            "A filesystem may refuse all writes for a while. Stored data is not changed.",
        ),
        Kind::Fill => (
            "fill the disk of {nodes}",
            "free the space",
            "A disk may be full. Stored data is not changed.",
        ),
        Kind::WrongClock => (
            "make the clock of {nodes} wrong",
            "correct the clock",
            "Clocks may differ between nodes, jump or drift, by the amounts in the steps. A system that requires a bound on \
             clock errors promises nothing beyond that bound.",
        ),
        Kind::Cpu => (
            "load the processors of {nodes}",
            "end the load",
            "A server may be short of processor time.",
        ),
        Kind::Memory => (
            "take memory away on {nodes}",
            "free the memory",
            "A server may be short of memory.",
        ),
        Kind::Descriptors => (
            "lower the limit on open files on {nodes}",
            "restore the limit",
            "Opening a file or accepting a connection may fail for lack of descriptors.",
        ),
        Kind::MoveLeader => (
            "move the leadership with the system's own command",
            "",
            "An operator may move the leadership while clients work.",
        ),
        Kind::Maintenance => (
            "run an operator's task on {nodes}",
            "",
            "An operator may run the system's maintenance commands while clients work.",
        ),
        Kind::Membership => (
            "remove {nodes} from the cluster with the system's own command",
            "add it again, with no data",
            "An operator may replace a member while clients work.",
        ),
    };
    FaultWords {
        cause,
        end,
        assumes,
    }
}

/// Says what decides the losses of a power failure. `age` is that at which the simulated disk keeps a write by itself.
pub(super) fn of_disk(filesystem: Filesystem, age: Option<Time>) -> String {
    if filesystem != Filesystem::Simulated {
        return format!(
            "The data is on the kernel's {} with default options, in an image on a loop device. The filesystem is stopped without a \
             flush of its journal, and mounted again. It tears no write, and the kernel's own settings decide when it writes data back.",
            filesystem.name()
        );
    }
    let old = age.map(|age| format!(", and all that is older than {age}"));
    format!(
        "A FUSE filesystem simulates the disk. It keeps all that was synced with fsync, fdatasync, msync, O_SYNC or O_DSYNC{}. It sees the \
         server's sync(2) and syncfs(2) on Linux 5.8 and later. To repeat the test on a real filesystem: `--set run.filesystem=ext4`.",
        old.unwrap_or_default()
    )
}
