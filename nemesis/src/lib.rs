//! Injects faults into the nodes of a cluster, and heals them. Faults are planned as data, and the commands that undo them are
//! written to disk before anything is applied. Probes verify that a fault takes effect, and that it is gone after healing.
//!
//! The user requests faults (module `spec`), and the fault schedule decides when each starts and ends (`schedule`). The
//! scheduler that drives the clients also drives the fault schedule. The fault schedule gives orders to inject and heal the faults
//! (`op`). Each order to inject a fault becomes a [`Plan`] (`plan`, `faults`).
//!
//! Only `inject` changes nodes. It first writes the undo commands of the fault to a journal on disk (`undo_log`). It also gives
//! these commands to a timer on the node, and the timer runs them if schism dies (`deadman`). Then `inject` applies the fault
//! and probes its effect. Later it heals the fault and probes again.
//!
//! A fault can wait for something that a node does (`moment`, `watched_moments`). `search` discovers such moments, and strikes at each.
//!
//! `preflight` refuses impossible faults before anything is deployed. `recorded` turns the faults of a run into a script for
//! the next run.

mod at;
mod body;
mod deadman;
mod disks;
mod environments;
mod excuses;
mod faults;
mod inject;
mod kinds;
mod moment;
mod net;
mod op;
mod overlap;
mod plan;
mod preflight;
mod recorded;
mod schedule;
mod scope;
mod search;
mod spec;
pub mod story;
mod switch;
mod taken;
mod undo_log;
mod unfit;
mod upload;
mod watched_moments;

pub use at::{Aim, Place, Shape};
pub use deadman::{DeadMan, RunUndo, UnusedTimers, timer_name};
pub use disks::{Disks, Filesystem, MountOptions};
pub use environments::Environments;
pub use excuses::{Allowance, Lasts};
pub use faults::{
    ClientLink, Clients, ClockMeans, Corrupt, Cpu, CrashLoop, Descriptors, Disk, Fill, Freeze, How,
    Kill, LoseUnsynced, Maintenance, Membership, Memory, MoveLeader, Packets, Partition, Pause,
    Ports, Power, ReadOnly, RollingRestart, Survive, Terminate, Upgrade, Wan, Wrong, WrongClock,
};
pub use history::fault::Trouble;
pub use inject::{
    Attempt, CallsSoFar, Clock, ExitContext, HealReport, Injector, Left, Limits, OnProcessEvent,
    OnStep, ProcessEvent, ProcessExit, ProcessState, Settled, Unhealed, heal_ledger,
};
pub use kinds::{FaultSpec, Kind};
pub use moment::Cue;
pub use net::{
    Addresses, BadRate, Fence, Filter, HostNetwork, Method, NoFilter, PacketFilter, Shaper, detect,
    reach::{DISCARD, reached},
};
pub use op::{Awaited, Conditions, Nemesis, NemesisOp, NemesisResult, Trigger, TriggeredFault};
pub use overlap::ExclusiveResource;
pub use plan::{
    About, Action, Ask, CLIENTS, Expect, Fault, Leaders, Plan, Probe, Role, Skip, View,
};
pub(crate) use preflight::PROBE_PORT;
pub use preflight::{Capabilities, Case, Faketime, Prepared, Refusal, preflight};
pub use recorded::script;
pub use schedule::{Arrangement, BadSchedule, Line, Quiet, Schedule, ScheduleSpec};
pub use search::{Coverage, Covered, Episode, Search, Tries};
pub use spec::{BadSpec, Faults, TrackSpec};
pub use switch::Switch;
pub use taken::{Progress, Taken};
pub use undo_log::{PendingUndo, UndoLog, UndoLogError};
pub use upload::Uploads;
pub use watched_moments::WatchedMoments;
