//! The keeper: a daemon that makes every process of a process tree see a wrong time. It scans the tree periodically, and changes
//! the clocks of new processes, too. For a *strobe*, it also switches the clocks back and forth between two offsets.
//!
//! Each keeper has a directory, [`PLACE`]`/NAME`. The directory contains the request (`asked.json`), the keeper's process ID and
//! start time (`pid`), and the keeper's results (`done.json`).
//!
//! The keeper ends when `asked.json` is deleted. If the processes were chosen by process ID instead of by a pid file, the keeper
//! also ends when all of them have ended. It has no way to find a restarted process, which has a new ID.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use serde::{Deserialize, Serialize};

use super::{
    skew::Skew,
    tree::{Aim, Identity, name},
    vdso::Vdso,
    victim::{Trouble, Victim},
};

/// The parent of all keepers' directories.
pub(super) const PLACE: &str = "/run/schism/clock";
/// The time between two scans of the process tree. Until the next scan, a new process may see the true time, or an old offset
/// that it has inherited from its parent.
pub(super) const LOOK: Duration = Duration::from_millis(25);
/// The least pause after a scan, as a multiple of the processor time that it took.
const REST: u32 = 4;
/// The pause before a failed change is tried again.
const AGAIN: Duration = Duration::from_millis(500);
/// The largest number of entries in [`Done::pauses`].
const MOST_PAUSES: usize = 10_000;

/// The request to a keeper.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Asked {
    pub(super) name: String,
    pub(super) aim: Aim,
    /// The offset, in milliseconds.
    pub(super) offset: i64,
    /// The drift, in parts per million.
    pub(super) drift: f64,
    /// The time at which the drift starts, in nanoseconds since 1970.
    pub(super) base: i64,
    pub(super) strobe: Option<Strobe>,
}

/// The second offset of a strobe, and the time between two switches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Strobe {
    /// The second offset, in milliseconds.
    pub(super) to: i64,
    /// The time between two switches, in milliseconds.
    pub(super) period: u64,
}

impl Asked {
    /// Returns the clock error after the strobe has switched `switches` times.
    pub(super) fn skew(&self, switches: u64) -> Skew {
        let offset = match self.strobe {
            Some(strobe) if switches % 2 == 1 => strobe.to,
            _ => self.offset,
        };
        Skew::new(offset, self.drift, self.base)
    }

    /// Returns whether this request and `aim` name the same pid file or the same process.
    pub(super) fn overlaps(&self, aim: &Aim) -> bool {
        let files = &self.aim.pid_files;
        let processes = &self.aim.processes;
        aim.pid_files.iter().any(|file| files.contains(file))
            || aim.processes.iter().any(|who| processes.contains(who))
    }
}

/// The results of a keeper.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Done {
    /// The number of scans of the process tree.
    pub(super) looks: u64,
    /// The number of processes whose clocks are wrong now because of this keeper.
    pub(super) held: usize,
    /// How many times a strobe has switched the clocks.
    pub(super) switches: u64,
    /// How long processes were stopped to change their clocks, in microseconds. Each stop has one entry.
    pub(super) pauses: Vec<u64>,
    /// The processes whose clocks could not be changed in the last scan, and the reasons.
    pub(super) troubles: Vec<String>,
}

/// The directory of a keeper.
#[derive(Debug, Clone)]
pub(super) struct Home(PathBuf);

impl Home {
    /// Returns the directory of the keeper with this name.
    pub(super) fn of(name: &str) -> Self {
        Self(Path::new(PLACE).join(name))
    }
    /// Returns the directories of all keepers.
    pub(super) fn all() -> io::Result<Vec<Self>> {
        match fs::read_dir(PLACE) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            entries => entries?.map(|entry| Ok(Self(entry?.path()))).collect(),
        }
    }
    /// Creates the directory and writes the request.
    pub(super) fn prepare(&self, asked: &Asked) -> io::Result<()> {
        let asked = serde_json::to_vec(asked)?;
        // Try twice: while the parent directory is still empty, the cleanup of another fault may remove it.
        fs::create_dir_all(&self.0).or_else(|_| fs::create_dir_all(&self.0))?;
        self.write("asked.json", &asked)
    }
    /// Reads the request.
    pub(super) fn asked(&self) -> io::Result<Asked> {
        Ok(serde_json::from_slice(&fs::read(
            self.0.join("asked.json"),
        )?)?)
    }
    /// Reads the results.
    pub(super) fn done(&self) -> io::Result<Done> {
        Ok(serde_json::from_slice(&fs::read(
            self.0.join("done.json"),
        )?)?)
    }
    /// Deletes the request. The keeper then ends.
    pub(super) fn withdraw(&self) -> io::Result<()> {
        missing_is_fine(fs::remove_file(self.0.join("asked.json")))
    }
    /// Returns the keeper if it is alive.
    pub(super) fn keeper(&self) -> Option<Identity> {
        let text = fs::read_to_string(self.0.join("pid")).ok()?;
        let (pid, start) = text.trim().split_once(' ')?;
        let who = Identity {
            pid: pid.parse().ok()?,
            start: start.parse().ok()?,
        };
        who.lives().then_some(who)
    }
    /// Removes the directory if it exists.
    pub(super) fn remove(&self) -> io::Result<()> {
        missing_is_fine(fs::remove_dir_all(&self.0))?;
        // Also remove the two directories above. This fails if something else still uses them, which is fine.
        for above in self.0.ancestors().skip(1).take(2) {
            let _ = fs::remove_dir(above);
        }
        Ok(())
    }
    /// Returns the file for the keeper's errors.
    pub(super) fn log(&self) -> PathBuf {
        self.0.join("log")
    }
    /// Returns the keeper's name.
    pub(super) fn name(&self) -> String {
        let name = self.0.file_name().unwrap_or_default();
        name.to_string_lossy().into_owned()
    }
    fn write(&self, file: &str, bytes: &[u8]) -> io::Result<()> {
        let new = self.0.join(format!("{file}.new"));
        fs::write(&new, bytes)?;
        fs::rename(new, self.0.join(file))
    }
}

fn missing_is_fine(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

struct Keeper {
    vdso: Vdso,
    asked: Asked,
    /// The processes whose clocks this keeper has changed, each with its *turn*. The turn says which of two slots in the
    /// process's memory holds the current clock error (see [`shim`](super::shim)).
    held: BTreeMap<Identity, (Victim, u8)>,
    /// The processes whose clocks could not be changed, each with the earliest time for the next attempt, and the reason.
    waiting: BTreeMap<Identity, (Instant, String)>,
    done: Done,
}

/// Runs the keeper of this directory until the request is deleted, or until there is nothing left to do.
pub(super) fn keep(home: &Home) -> io::Result<()> {
    let own = i32::try_from(std::process::id()).unwrap_or(0);
    let own =
        Identity::of(own).ok_or_else(|| io::Error::other("/proc does not list this process"))?;
    home.write("pid", format!("{} {}\n", own.pid, own.start).as_bytes())?;
    // The keeper stops other processes for a moment. With a high priority, it does not have to wait for the processor while they
    // are stopped. If the kernel refuses this priority, the stops just take longer.
    let _ = rustix::process::setpriority_process(None, -20);
    let mut keeper = Keeper {
        vdso: Vdso::own()?,
        asked: home.asked()?,
        held: BTreeMap::new(),
        waiting: BTreeMap::new(),
        done: Done::default(),
    };
    let period = keeper
        .asked
        .strobe
        .map(|strobe| Duration::from_millis(strobe.period));
    let mut switch = period.map(|period| Instant::now() + period);
    let mut look = Instant::now();
    loop {
        let now = Instant::now();
        if now >= look {
            if !home.0.join("asked.json").exists() {
                return Ok(());
            }
            let before = processor_time();
            if keeper.look()? {
                home.write("done.json", &serde_json::to_vec(&keeper.done)?)?;
            }
            if keeper.bereft() {
                // The processes were chosen by process ID. A restarted process has a new ID and cannot be found.
                return home.remove();
            }
            // On a host with many processes, a scan can take longer than `LOOK`. At this priority, nothing else would run then.
            let spent = processor_time().saturating_sub(before);
            look = (now + LOOK).max(Instant::now() + (spent * REST).min(AGAIN * 4));
        }
        if let (Some(at), Some(period)) = (&mut switch, period)
            && now >= *at
        {
            keeper.switch();
            // Do not make up for missed switches: many switches at once would be a different fault.
            *at = (*at + period).max(Instant::now());
        }
        let next = switch.map_or(look, |switch| switch.min(look));
        thread::sleep(next.saturating_duration_since(Instant::now()));
    }
}

fn processor_time() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    time.try_into().unwrap_or_default()
}

impl Keeper {
    /// Changes the clocks of new processes. Returns whether the results should be written to `done.json` again.
    fn look(&mut self) -> io::Result<bool> {
        let before = self.done.clone();
        let members = self.asked.aim.members()?;
        self.held.retain(|who, _| members.contains(who));
        self.waiting.retain(|who, _| members.contains(who));
        self.renounce();
        for who in members {
            let retry = self.waiting.get(&who).map(|(at, _)| *at);
            if self.held.contains_key(&who) || retry.is_some_and(|at| Instant::now() < at) {
                continue;
            }
            match self.take(who) {
                Ok(()) | Err(Trouble::Gone(_)) => drop(self.waiting.remove(&who)),
                Err(trouble) => {
                    let why = format!("{} ({trouble})", name(who.pid));
                    self.waiting.insert(who, (Instant::now() + AGAIN, why));
                }
            }
        }
        self.done.looks += 1;
        self.done.held = self.held.len();
        let troubles: BTreeSet<&String> = self.waiting.values().map(|(_, why)| why).collect();
        self.done.troubles = troubles.into_iter().cloned().collect();
        Ok(before.looks == 0
            || before.held != self.done.held
            || before.pauses.len() != self.done.pauses.len()
            || before.troubles != self.done.troubles
            || self.asked.strobe.is_some())
    }

    /// Forgets processes that have started another program (execve(2)). After that, a process sees the true time, so the
    /// keeper must change its clock again.
    fn renounce(&mut self) {
        let vdso = &self.vdso;
        self.held
            .retain(|_, (victim, _)| matches!(victim.state(vdso), Ok(Some(_))));
    }

    /// Returns whether there is nothing left to do: all processes have ended, and there is no pid file that would name a
    /// restarted process.
    fn bereft(&self) -> bool {
        let mortal = self.asked.aim.pid_files.is_empty();
        mortal && self.held.is_empty() && self.waiting.is_empty()
    }

    fn take(&mut self, who: Identity) -> Result<(), Trouble> {
        let Some(victim) = Victim::open(who)? else {
            return Ok(());
        };
        let skew = self.asked.skew(self.done.switches);
        let pause = victim.install(&self.vdso, &self.asked.name, skew)?;
        let turn = victim.state(&self.vdso)?.map_or(0, |state| state.turn);
        if pause > Duration::ZERO && self.done.pauses.len() < MOST_PAUSES {
            let pause = u64::try_from(pause.as_micros()).unwrap_or(u64::MAX);
            self.done.pauses.push(pause);
        }
        self.held.insert(who, (victim, turn));
        Ok(())
    }

    fn switch(&mut self) {
        self.done.switches += 1;
        let skew = self.asked.skew(self.done.switches);
        let vdso = &self.vdso;
        // If an update fails, the process has ended or has started another program. Forget it: the next scan of the tree finds it
        // again if it is still alive.
        self.held.retain(|_, (victim, turn)| {
            let next = victim.update(vdso, *turn, skew);
            next.map(|next| *turn = next).is_ok()
        });
    }
}
