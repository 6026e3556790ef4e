//! Skews the clock of one process, and later restores it.
//!
//! Processes read the time with code from the vDSO, a small library that the kernel maps into their memory. To make a clock
//! wrong, schism writes replacement code there, the *shim*. Installing the shim pauses the process for a moment. To change the
//! skew later, it is enough to write new parameters, which normally needs no pause (see [`shim`](super::shim)).
//!
//! Making the clock right again (mending) has two steps. First the original functions are restored, so that no thread enters the
//! shim any more. A moment later, when all threads have left the shim, the shim itself is removed.

use std::{
    fs::{File, OpenOptions},
    io,
    ops::Range,
    os::unix::fs::FileExt,
    time::Duration,
};

use super::{
    freeze::{Ice, frozen},
    shim::{self, STATE, State, TURN},
    skew::Skew,
    tree::Identity,
    vdso::{Condition, Piece, Vdso, mapping},
};

/// The time that threads are given to leave the shim. Checking each thread's program counter cannot replace this wait. If a signal
/// interrupts a thread in the shim, the counter points into the signal handler, although the thread will return to the shim.
pub(super) const LEAVE: Duration = Duration::from_millis(20);

/// A process whose clock can be changed, with an open handle to its memory.
pub(super) struct Victim {
    pub(super) who: Identity,
    memory: File,
    base: u64,
}

/// The reason why a process's clock was not changed.
#[derive(Debug, thiserror::Error)]
pub(super) enum Trouble {
    /// The process has ended or has started another program.
    #[error("process {0} is gone")]
    Gone(i32),
    /// Access to the process was denied.
    #[error("process {pid} cannot be traced ({error}): {advice}", advice = advice(*pid))]
    Forbidden { pid: i32, error: io::Error },
    /// The clock of this process cannot be changed.
    #[error("process {pid}: {why}")]
    Unfit { pid: i32, why: String },
    /// Another fault has already changed this clock.
    #[error("process {pid}: {name} already controls this clock")]
    Held { pid: i32, name: String },
    /// Another error.
    #[error("process {pid}: {error}")]
    Io { pid: i32, error: io::Error },
}

fn advice(pid: i32) -> String {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let tracer = status
        .lines()
        .find_map(|line| line.strip_prefix("TracerPid:"))
        .map(str::trim)
        .filter(|tracer| *tracer != "0");
    match tracer {
        Some(tracer) => format!("process {tracer} is already tracing it; stop that debugger"),
        None => "run as root with CAP_SYS_PTRACE, and with kernel.yama.ptrace_scope below 3".into(),
    }
}

impl Victim {
    /// Opens the memory of a process. Returns `Ok(None)` for a process without a vDSO, such as a kernel thread or a dead process.
    pub(super) fn open(who: Identity) -> Result<Option<Self>, Trouble> {
        let trouble = |error| Trouble::of(who.pid, error);
        let Some(Range { start: base, .. }) = mapping(&who.pid.to_string()).map_err(trouble)?
        else {
            return Ok(None);
        };
        let memory = OpenOptions::new()
            .read(true)
            .write(true)
            .open(format!("/proc/{}/mem", who.pid))
            .map_err(trouble)?;
        // The old process may have ended before its memory was opened, and a new process may have received its ID.
        if !who.lives() {
            return Err(Trouble::Gone(who.pid));
        }
        Ok(Some(Self { who, memory, base }))
    }

    fn trouble(&self, error: io::Error) -> Trouble {
        Trouble::of(self.who.pid, error)
    }

    /// Reads the process's image of the vDSO.
    pub(super) fn image(&self, vdso: &Vdso) -> Result<Vec<u8>, Trouble> {
        let mut image = vec![0; vdso.len()];
        self.read(&mut image, 0)?;
        Ok(image)
    }

    fn read(&self, bytes: &mut [u8], at: usize) -> Result<(), Trouble> {
        let read = self.memory.read_exact_at(bytes, self.base + at as u64);
        read.map_err(|error| match error.kind() {
            // The process has ended or has started another program, and this memory belonged to the old program.
            io::ErrorKind::UnexpectedEof => Trouble::Gone(self.who.pid),
            _ => self.trouble(error),
        })
    }

    /// Returns the condition of the process's vDSO.
    pub(super) fn condition(&self, vdso: &Vdso) -> Result<Condition, Trouble> {
        let condition = vdso.condition(&self.image(vdso)?);
        condition.map_err(|why| Trouble::Unfit {
            pid: self.who.pid,
            why,
        })
    }

    /// Reads the state of the shim: its parameters, and the name of the fault. Returns `None` if the process has no shim.
    pub(super) fn state(&self, vdso: &Vdso) -> Result<Option<State>, Trouble> {
        let mut bytes = [0; STATE];
        self.read(&mut bytes, vdso.state())?;
        Ok(State::decode(&bytes))
    }

    /// Makes the clock wrong. If the fault with this name has already changed the clock, only updates the skew. Returns how
    /// long the process was stopped.
    pub(super) fn install(&self, vdso: &Vdso, name: &str, skew: Skew) -> Result<Duration, Trouble> {
        match self.condition(vdso)? {
            Condition::Ours(state) if state.name == name => {
                self.update(vdso, state.turn, skew)?;
                return Ok(Duration::ZERO);
            }
            Condition::Ours(state) => {
                return Err(Trouble::Held {
                    pid: self.who.pid,
                    name: state.name,
                });
            }
            Condition::Pristine | Condition::Littered(_) => {}
        }
        let state = State {
            turn: 0,
            name: name.to_owned(),
            skew,
        };
        let shim = vdso.shim(&state);
        self.stopped(
            |at| vdso.in_a_way_in(at) || vdso.in_shim(at),
            |ice| {
                self.write(&shim, Some(ice))?;
                for detour in vdso.detours() {
                    self.write(detour, Some(ice))?;
                }
                Ok(())
            },
        )
    }

    /// Changes the skew of a clock that is already wrong. Stops the process only if the kernel refuses to write while the
    /// process runs. Returns the new value of the counter `turn`, which selects the slot with the current parameters.
    pub(super) fn update(&self, vdso: &Vdso, turn: u8, skew: Skew) -> Result<u8, Trouble> {
        let next = turn.wrapping_add(1);
        let slot = (vdso.state() + shim::slot(next), skew.to_bytes().to_vec());
        let flip = (vdso.state() + TURN, vec![next]);
        let write = |ice: Option<&Ice>| {
            self.write(&slot, ice)?;
            self.write(&flip, ice)
        };
        match write(None) {
            Ok(()) => {}
            Err(error) if refused(&error) => {
                frozen(self.who.pid, &|_| false, &|ice| write(Some(ice)))
                    .map_err(|error| self.trouble(error))?;
            }
            Err(error) => return Err(self.trouble(error)),
        }
        Ok(next)
    }

    /// Makes the clock right again, which is the first step of mending. Returns how long the process was stopped.
    pub(super) fn release(&self, vdso: &Vdso) -> Result<Duration, Trouble> {
        let Condition::Ours(state) = self.condition(vdso)? else {
            return Ok(Duration::ZERO);
        };
        self.update(vdso, state.turn, Skew::default())?;
        self.stopped(
            |at| vdso.in_a_way_in(at),
            |ice| {
                let originals = vdso.originals();
                originals.iter().try_for_each(|p| self.write(p, Some(ice)))
            },
        )
    }

    /// Removes the shim, which is the second step of mending. After the first step, the caller must wait for [`LEAVE`], so that
    /// no thread is in the shim any more.
    pub(super) fn clear(&self, vdso: &Vdso) -> Result<Duration, Trouble> {
        match self.condition(vdso)? {
            Condition::Littered(_) => {
                let nothing = vdso.nothing();
                self.stopped(|at| vdso.in_shim(at), |ice| self.write(&nothing, Some(ice)))
            }
            Condition::Pristine | Condition::Ours(_) => Ok(Duration::ZERO),
        }
    }

    fn stopped(
        &self,
        forbidden: impl Fn(usize) -> bool + Sync,
        act: impl Fn(&Ice) -> io::Result<()> + Sync,
    ) -> Result<Duration, Trouble> {
        let inside = |counter: u64| {
            let at = counter.checked_sub(self.base);
            at.and_then(|at| usize::try_from(at).ok())
                .is_some_and(&forbidden)
        };
        frozen(self.who.pid, &inside, &act).map_err(|error| self.trouble(error))
    }

    /// Writes through `/proc/PID/mem`. Falls back to ptrace if the kernel refuses because the memory is read-only for the
    /// process.
    fn write(&self, (at, bytes): &Piece, ice: Option<&Ice>) -> io::Result<()> {
        let address = self.base + *at as u64;
        match (self.memory.write_all_at(bytes, address), ice) {
            (Err(error), Some(ice)) if refused(&error) => ice.poke(address, bytes),
            (result, _) => result,
        }
    }
}

/// Returns whether an error means that the kernel refused a write. Settings such as `proc_mem.force_override=never` cause such
/// errors.
fn refused(error: &io::Error) -> bool {
    matches!(
        error.raw_os_error(),
        Some(libc::EIO | libc::EACCES | libc::EPERM | libc::EFAULT)
    )
}

impl Trouble {
    fn of(pid: i32, error: io::Error) -> Self {
        match error.raw_os_error() {
            Some(libc::ESRCH | libc::ENOENT) => Self::Gone(pid),
            Some(libc::EPERM | libc::EACCES) => Self::Forbidden { pid, error },
            _ if error.kind() == io::ErrorKind::WriteZero => Self::Gone(pid),
            _ => Self::Io { pid, error },
        }
    }
}
