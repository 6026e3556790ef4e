//! `schism node clock …`: skews the clocks of individual processes, while the machine's own clock stays correct.
//!
//! ```text
//! apply --name N (--pid-file FILE | --pid PID)… [--offset MS] [--drift PPM] [--strobe-to MS --period MS]
//! undo  --name N
//! probe --name N (--pid-file FILE | --pid PID)…
//! read  [--name N] (--pid-file FILE | --pid PID)…
//! check
//! library …
//! boot [NANOSECONDS]
//! ```
//!
//! With `--strobe-to`, the clocks switch back and forth between two offsets. This is called a *strobe*.
//!
//! In containers and namespaces, all nodes share the clock of the machine. Root in a container is not allowed to set this clock,
//! and nobody should change it on a shared machine. But a process almost always reads the time with code from the vDSO. The vDSO
//! is a small library that the kernel maps into the memory of each process ([`vdso`]). Schism replaces the vDSO's clock code in
//! individual processes ([`shim`]).
//!
//! - `apply` starts a daemon, the *keeper*. The keeper replaces the code in a whole tree of processes, whatever language they are
//!   written in ([`keeper`]).
//! - `undo` ends the keeper and restores the original code ([`mend`]).
//! - `probe` and `read` print how far the clocks are from the true time. `probe` prints one result for all processes together, and
//!   `read` prints one for each process ([`measure`]).
//! - `check` finds out whether clocks can be changed on this machine, by trying to change the clock of its own child process.
//! - `library` skews clocks on machines where the vDSO cannot be changed. It affects a process only if the process was started
//!   with libfaketime ([`library`]).
//! - `boot` alone reads and sets the clock of the whole machine ([`machine`]).
//!
//! # How exact it is
//! The replacement code adds an offset in whole nanoseconds, and a drift with a resolution of 2⁻³². Once the keeper has changed a
//! clock, the actual skew differs from the requested skew by at most [`ERROR`].
//!
//! The keeper looks for new processes once every [`keeper::LOOK`], or less often where that would take more than a fifth of a
//! processor. On an idle machine, a new process sees the true time for at most twice this period. A strobe may switch late if the keeper has to wait for the processor.
//!
//! # What is not changed
//! - `CLOCK_MONOTONIC`, and all other clocks except the wall time
//! - kernel timers that are set to an absolute wall time
//! - time stamps of files
//! - programs that make the system call for the time themselves, without the vDSO
//! - programs for another architecture

mod commands;
mod freeze;
mod keeper;
mod library;
mod machine;
mod measure;
mod mend;
mod shared;
mod shim;
mod skew;
mod tree;
mod vdso;
mod victim;
mod witness;

use std::time::Duration;

pub(crate) use commands::node_main;

/// The greatest difference between the requested and the actual skew of a clock.
const ERROR: Duration = Duration::from_millis(1);
