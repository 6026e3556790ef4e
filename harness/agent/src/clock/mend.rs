//! Restores (*mends*) the clocks that a fault has made wrong. Each fault has a daemon, the *keeper*, that keeps the clocks wrong.
//! Mending first stops the keeper. It then finds the wrong clocks by examining the memory of all visible processes, and not by
//! reading the keeper's files. So no clock is missed, even if the keeper died in the middle of a change.

use std::{
    io, thread,
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal, kill_process};

use super::{
    keeper::Home,
    tree,
    vdso::{Condition, Vdso},
    victim::{LEAVE, Trouble, Victim},
};

/// The grace period in which a keeper may exit by itself. After this period, the keeper is killed.
const OWN_ACCORD: Duration = Duration::from_millis(500);
/// The longest total wait for a keeper to end, including the time after it was killed.
const DEATH: Duration = Duration::from_secs(5);
/// The largest number of rounds. Each round searches for processes with a wrong clock, and mends them. Several rounds may be
/// necessary, because a process may fork before it is mended, and its child inherits the wrong clock.
const ROUNDS: usize = 50;

/// The result of mending.
#[derive(Debug, Default)]
pub(super) struct Mended {
    /// The number of mended processes.
    pub(super) processes: usize,
    /// The longest time for which a process was stopped.
    pub(super) pause: Duration,
}

/// Ends the keeper of the fault with this name, and restores all clocks that the fault has changed. Does nothing if the fault
/// has no keeper and has changed no clock.
pub(super) fn mend(name: &str) -> Result<Mended, String> {
    dismiss(&Home::of(name)).map_err(|e| format!("the keeper of {name}: {e}"))?;
    let vdso = Vdso::own().map_err(|e| e.to_string())?;
    let mut mended = Mended::default();
    let mut troubles = Vec::new();
    for _ in 0..ROUNDS {
        troubles.clear();
        let victims = held(&vdso, name)?;
        if victims.is_empty() {
            return Ok(mended);
        }
        let mut step = |act: &dyn Fn(&Victim) -> Result<Duration, Trouble>| {
            for victim in &victims {
                match act(victim) {
                    Ok(pause) => mended.pause = mended.pause.max(pause),
                    Err(Trouble::Gone(_)) => {}
                    Err(trouble) => troubles.push(trouble.to_string()),
                }
            }
        };
        step(&|victim| victim.release(&vdso));
        thread::sleep(LEAVE);
        step(&|victim| victim.clear(&vdso));
        mended.processes += victims.len();
        if !troubles.is_empty() {
            break;
        }
    }
    match troubles.is_empty() {
        true => Err(format!(
            "{name}: new processes with a wrong clock appear faster than their clocks can be restored"
        )),
        false => Err(troubles.join("; ")),
    }
}

/// Returns all processes whose clocks the fault with this name has changed. This includes processes that were only partly
/// mended, because the mending was interrupted.
pub(super) fn held(vdso: &Vdso, name: &str) -> Result<Vec<Victim>, String> {
    let mut held = Vec::new();
    for who in tree::all().map_err(|e| format!("/proc: {e}"))? {
        // Skip a process whose memory cannot be opened or read. Changing a clock needs the same access, so the fault cannot have
        // changed the clock of this process.
        let Ok(Some(victim)) = Victim::open(who) else {
            continue;
        };
        match victim.condition(vdso) {
            Ok(Condition::Ours(state) | Condition::Littered(Some(state))) if state.name == name => {
                held.push(victim);
            }
            _ => {}
        }
    }
    Ok(held)
}

/// Ends a keeper and removes its directory. Kills the keeper only if it does not end by itself, since a killed keeper may leave
/// a change unfinished.
pub(super) fn dismiss(home: &Home) -> io::Result<()> {
    let began = Instant::now();
    // A keeper ends by itself when its request file is removed. The removal also ends a keeper that has just started and has not
    // written its process ID yet.
    home.withdraw()?;
    while let Some(keeper) = home.keeper() {
        if began.elapsed() > OWN_ACCORD
            && let Some(pid) = Pid::from_raw(keeper.pid)
        {
            // If this fails, the keeper has already ended.
            let _ = kill_process(pid, Signal::KILL);
        }
        if began.elapsed() > DEATH {
            return Err(io::Error::other("it is still running after SIGKILL"));
        }
        thread::sleep(Duration::from_millis(5));
    }
    home.remove()
}
