//! Handles Ctrl-C, SIGTERM and SIGHUP.
//!
//! After the first signal, schism stops the clients, heals all faults, and checks the recorded history. After a second signal, it
//! still heals but skips the check. A third signal ends the program at once. Signals are sent to the whole process, so there is
//! only one [`Signals`], and every run in progress listens to it.
//!
//! Before the first call, nothing has to be finished. The signal then ends the commands on the nodes ([`control::interrupt`]), and the
//! run removes what it has deployed. If other work holds that up, the program exits after [`GRACE_PERIOD`].
//!
//! The signal handlers only set flags. A thread polls them, and they are also read whenever a caller asks for the exit code.

use std::{
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use control::interrupt;
use exit::{Exit, Failure};
use parking_lot::{Mutex, MutexGuard};
use runner::StopToken;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

/// How often the flags are read. Two signals of the same kind between two reads count as one.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The longest time after a signal for work that need not be finished: preparing a run, or checking it.
pub const GRACE_PERIOD: Duration = Duration::from_secs(10);

/// The action that the user has requested, according to the number of signals so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wish {
    /// Stop the clients, heal, and check the history.
    Stop,
    /// Heal only.
    HealOnly,
    /// Exit at once.
    Leave,
}

/// A listener for signals.
pub trait Hears: Send + Sync {
    /// Receives what the user asks for, after each signal. `exit` is the code with which the program will exit.
    fn wish(&self, wish: Wish, exit: Exit);
}

/// The state of signal handling: the signals that have arrived so far, and their listeners.
pub struct Signals {
    int: Arc<AtomicBool>,
    term: Arc<AtomicBool>,
    hup: Arc<AtomicBool>,
    stop: StopToken,
    heal_only: StopToken,
    first: OnceLock<Exit>,
    listeners: Mutex<Vec<Weak<dyn Hears>>>,
}

static SIGNALS: Mutex<Option<Arc<Signals>>> = Mutex::new(None);

impl Signals {
    /// Installs the signal handlers. From now on, SIGINT, SIGTERM and SIGHUP only set flags, and do not end the program directly.
    pub fn watch() -> Result<Arc<Self>, Failure> {
        let mut there = SIGNALS.lock();
        if let Some(signals) = &*there {
            return Ok(Arc::clone(signals));
        }
        let flag = |signal| -> Result<Arc<AtomicBool>, Failure> {
            let flag = Arc::new(AtomicBool::new(false));
            signal_hook::flag::register(signal, Arc::clone(&flag)).map_err(|e| {
                Failure::infrastructure(format!("cannot watch for interrupts: {e}"))
            })?;
            Ok(flag)
        };
        let signals = Self {
            int: flag(SIGINT)?,
            term: flag(SIGTERM)?,
            hup: match ignores_hangups() {
                true => Arc::default(),
                false => flag(SIGHUP)?,
            },
            stop: StopToken::new(),
            heal_only: StopToken::new(),
            first: OnceLock::new(),
            listeners: Mutex::new(Vec::new()),
        };
        let signals = Arc::new(signals);
        let polled = Arc::clone(&signals);
        std::thread::Builder::new()
            .name(lab::OFFLINE_THREAD.to_owned())
            .spawn(move || polled.poll())
            .map_err(|e| Failure::infrastructure(format!("cannot start a thread: {e}")))?;
        Ok(Arc::clone(there.insert(signals)))
    }

    /// Does the same as [`watch`](Self::watch), and lets a signal end all work until [`interrupt::forbid`] is called.
    pub fn preparing() -> Result<Arc<Self>, Failure> {
        interrupt::permit();
        Self::watch()
    }

    /// Gives an error that has ended the preparations the exit code of the signal that may have caused it.
    pub fn explain(failure: Failure) -> Failure {
        interrupt::forbid();
        let exit = Self::watch().ok().and_then(|it| it.exit());
        match exit.filter(|_| failure.exit != Exit::Bug) {
            Some(exit) => Failure { exit, ..failure },
            None => failure,
        }
    }

    /// Returns the token that asks the clients to stop.
    pub fn stop(&self) -> &StopToken {
        &self.stop
    }

    /// Returns the token that asks to skip the check.
    pub fn heal_only(&self) -> &StopToken {
        &self.heal_only
    }

    /// Returns the exit code for the signals so far, or `None` if no signal has arrived.
    pub fn exit(&self) -> Option<Exit> {
        self.look();
        self.first.get().copied()
    }

    /// Returns an error with the message `what` if a signal has arrived.
    pub fn failure(&self, what: &str) -> Option<Failure> {
        self.exit().map(|exit| Failure {
            exit,
            message: what.to_owned(),
        })
    }

    /// Adds a listener, which receives all signals until it is dropped.
    pub fn tell(&self, listener: &Arc<impl Hears + 'static>) {
        let mut listeners = self.listeners();
        listeners.retain(|listener| listener.strong_count() > 0);
        let listener = Arc::downgrade(listener);
        listeners.push(listener);
    }

    fn poll(&self) -> ! {
        loop {
            std::thread::sleep(POLL_INTERVAL);
            self.look();
            if interrupt::due_since().is_some_and(|it| it.elapsed() > GRACE_PERIOD) {
                self.wish(Wish::Leave);
            }
        }
    }

    fn listeners(&self) -> MutexGuard<'_, Vec<Weak<dyn Hears>>> {
        self.listeners.lock()
    }

    /// Reads the flags, and notifies the listeners of each new signal.
    fn look(&self) {
        // A terminal that closes sends SIGHUP twice, from the shell and from the kernel. Nobody asks to skip the check by that.
        if self.hup.swap(false, Ordering::SeqCst) && self.first.set(Exit::Terminated).is_ok() {
            self.wish(Wish::Stop);
        }
        for (flag, exit) in [
            (&self.int, Exit::Interrupted),
            (&self.term, Exit::Terminated),
        ] {
            if flag.swap(false, Ordering::SeqCst) {
                let _ = self.first.set(exit);
                self.wish(
                    match (self.stop.is_stopped(), self.heal_only.is_stopped()) {
                        (false, _) => Wish::Stop,
                        (true, false) => Wish::HealOnly,
                        (true, true) => Wish::Leave,
                    },
                );
            }
        }
    }

    fn wish(&self, wish: Wish) {
        match wish {
            Wish::Stop => {
                interrupt::request();
                self.stop.stop();
            }
            Wish::HealOnly => self.heal_only.stop(),
            Wish::Leave => {}
        }
        let exit = self.first.get().copied().unwrap_or(Exit::Interrupted);
        let all: Vec<_> = self.listeners().iter().filter_map(Weak::upgrade).collect();
        for listener in all {
            listener.wish(wish, exit);
        }
        if wish == Wish::Leave {
            std::process::exit(i32::from(exit.code()));
        }
    }
}

/// Returns whether the program was started with SIGHUP ignored, as `nohup` does (proc_pid_status(5)).
fn ignores_hangups() -> bool {
    let status = procfs::process::Process::myself().and_then(|it| it.status());
    status.is_ok_and(|it| it.sigign & (1 << (SIGHUP - 1)) != 0)
}
