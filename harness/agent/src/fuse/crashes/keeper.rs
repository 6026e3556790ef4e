//! The part of a node's resident that does what [`Link`](super::Link) asks: it fills the data directories, and starts the server on them.

use std::{
    ffi::CString,
    fs::{self, DirBuilder, File},
    io,
    net::TcpStream,
    os::unix::fs::{DirBuilderExt as _, MetadataExt as _},
    path::Path,
    sync::{Arc, mpsc},
    time::{Duration, Instant},
};

use rustix::{
    fs::Mode,
    mount::{MountFlags, UnmountFlags, mount, unmount},
    process::{Resource, Rlimit, Signal, getrlimit, setrlimit, umask},
    time::ClockId,
};

use super::{
    link::{Filling, Life, Order, Server},
    recorder::Recorder,
    surroundings::Surroundings,
    trace::{Trace, read},
    tree::key,
};
use crate::{
    fuse::{
        daemon::mount_over,
        file::apply,
        remains::pack,
        state::{State, Terms},
    },
    resident::{
        daemon,
        wire::{Bytes, answer},
    },
};

/// The shortest and the longest pause between two attempts to connect to a server that starts.
const KNOCKS: (Duration, Duration) = (Duration::from_micros(500), Duration::from_millis(10));
/// The nanoseconds of a tick in `/proc`. Linux has 100 a second on all common machines.
const TICK: u64 = 10_000_000;
/// The file in which an archive is made.
const ARCHIVE: &str = "/run/schism-crashes.tar";

#[derive(Default)]
pub(crate) struct Keeper {
    server: Server,
    /// Whether the data directories have their own tmpfs.
    has_disks: bool,
    /// The simulated disk over each data directory, if they are recorded.
    mounts: Vec<Arc<State>>,
    /// The time of the last start, and the channel for its exit status.
    started: Option<(Instant, mpsc::Receiver<String>)>,
    ending: Option<String>,
    surroundings: Option<Surroundings>,
}

impl Keeper {
    /// Returns the bytes of the answer.
    pub(crate) fn carry_out(&mut self, order: Order) -> Vec<u8> {
        match order {
            Order::Serve(server) => {
                self.serve(server);
                answer(Ok(()))
            }
            Order::Fill(fillings, record) => answer(self.fill(&fillings, record)),
            Order::Rewind => answer(self.rewind()),
            Order::Start => answer(self.start()),
            Order::Await(within) => answer(Ok(self.life(within))),
            Order::Began => answer(self.began()),
            Order::Deaths => answer(Ok(control::exits::any_here())),
            Order::Kill => answer(self.kill()),
            Order::WriteBack => answer(self.mounts.iter().try_for_each(|it| it.write_all_back())),
            Order::Traces => answer(self.traces()),
            Order::Pack(most) => answer(self.pack(most)),
        }
    }

    /// Kills the server and unmounts its disks, if it has one.
    pub(crate) fn leave(&mut self) -> io::Result<()> {
        if self.server.argv.is_empty() {
            return Ok(());
        }
        self.kill()?;
        self.unmount()
    }

    fn serve(&mut self, server: Server) {
        let maximum = getrlimit(Resource::Nofile).maximum;
        let current = maximum;
        // The filesystem holds each file open. If the limit stays, only a large directory fails.
        let _ = setrlimit(Resource::Nofile, Rlimit { current, maximum });
        // The filesystem must create files with the modes that it is told.
        umask(Mode::empty());
        self.server = server;
    }

    fn unmount(&mut self) -> io::Result<()> {
        let mounted = self.server.data.iter().zip(self.mounts.drain(..));
        mounted
            .into_iter()
            .try_for_each(|(dir, _)| Ok(unmount(dir, UnmountFlags::DETACH)?))
    }

    fn fill(&mut self, fillings: &[Filling], record: Option<Duration>) -> io::Result<()> {
        self.kill()?;
        self.unmount()?;
        let logs = self.server.logs.iter().map(String::as_str);
        for log in logs.chain([control::exits::FILE]) {
            if let Ok(log) = File::options().write(true).open(log) {
                log.set_len(0)?;
            }
        }
        let has_disks = std::mem::replace(&mut self.has_disks, true);
        for (dir, filling) in self.server.data.iter().zip(fillings) {
            let dir = Path::new(dir);
            if !has_disks {
                DirBuilder::new().recursive(true).mode(0o755).create(dir)?;
                let own = fs::metadata(dir)?;
                let options = format!(
                    "mode={:o},uid={},gid={}",
                    own.mode() & 0o7777,
                    own.uid(),
                    own.gid()
                );
                let flags = MountFlags::NOSUID | MountFlags::NODEV;
                mount(
                    "tmpfs",
                    dir,
                    "tmpfs",
                    flags,
                    CString::new(options)?.as_c_str(),
                )?;
            }
            self.mounts.extend(fill(dir, filling, record)?);
        }
        Ok(())
    }

    fn rewind(&mut self) -> io::Result<()> {
        self.kill()?;
        match &self.surroundings {
            Some(noted) => noted.restore()?,
            None => self.surroundings = Some(Surroundings::note(&self.server)?),
        }
        Ok(())
    }

    fn traces(&self) -> io::Result<Vec<Trace>> {
        let each = self.mounts.iter().map(|it| it.recorder.as_ref()?.take());
        (each.collect::<Option<_>>()).ok_or_else(|| io::Error::other("the recording has a gap"))
    }

    fn pack(&self, most: u64) -> io::Result<Vec<Bytes>> {
        let one = |dir: &String| {
            pack(dir.as_ref(), ARCHIVE.as_ref(), most)?;
            let bytes = fs::read(ARCHIVE)?;
            fs::remove_file(ARCHIVE).map(|()| Bytes(bytes.into()))
        };
        self.server.data.iter().map(one).collect()
    }

    fn start(&mut self) -> io::Result<()> {
        let own = self.server.clone();
        let started = daemon::start(&control::Daemon {
            argv: own.argv,
            directory: own.directory,
            log: own.log,
            pid_file: own.pid_file,
        })?;
        if let Some(told) = started {
            (self.started, self.ending) = (Some((Instant::now(), told)), None);
        }
        Ok(())
    }

    fn life(&mut self, within: Duration) -> Life {
        let (until, (host, port)) = (Instant::now() + within, &self.server.serves);
        let mut pause = Duration::ZERO;
        loop {
            match &self.started {
                Some((began, told)) => {
                    self.ending = self.ending.take().or_else(|| told.recv_timeout(pause).ok());
                    pause = (began.elapsed() / 32).clamp(KNOCKS.0, KNOCKS.1);
                }
                None => std::thread::sleep(std::mem::replace(&mut pause, KNOCKS.1)),
            }
            if let Some(status) = &self.ending {
                return Life::Ended(status.clone());
            }
            if Instant::now() >= until {
                return Life::Runs;
            }
            if TcpStream::connect((host.as_str(), *port)).is_ok() {
                return Life::Listens;
            }
        }
    }

    /// Returns the time on the monotonic clock at which the process in the pid file began.
    fn began(&self) -> io::Result<u64> {
        let notes = fs::read_to_string(&self.server.pid_file)?;
        let ticks = notes
            .split_whitespace()
            .nth(1)
            .and_then(|it| it.parse::<u64>().ok());
        let suspended = read(ClockId::Boottime).saturating_sub(read(ClockId::Monotonic));
        Ok((ticks.ok_or(io::ErrorKind::InvalidData)? * TICK).saturating_sub(suspended))
    }

    /// Kills all processes except for the node's first one, sshd, and this one. Stops them first, so that none sees another die.
    fn kill(&mut self) -> io::Result<()> {
        let others = daemon::gather(Signal::STOP, |id, _| {
            let name = fs::read_to_string(format!("/proc/{id}/comm"));
            id != 1
                && id.cast_unsigned() != std::process::id()
                && name.is_ok_and(|it| !it.starts_with("sshd"))
        });
        (self.started, self.ending) = (None, None);
        daemon::end(&others?, true)?;
        daemon::forget(&self.server.pid_file)
    }
}

/// Replaces what a directory has. With `record`, mounts the simulated disk over it.
pub(super) fn fill(
    dir: &Path,
    filling: &Filling,
    record: Option<Duration>,
) -> io::Result<Option<Arc<State>>> {
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        match entry.file_type()?.is_dir() {
            true => fs::remove_dir_all(entry.path())?,
            false => fs::remove_file(entry.path())?,
        }
    }
    if !filling.tar.is_empty() {
        let mut archive = tar::Archive::new(&filling.tar[..]);
        archive.set_preserve_permissions(true);
        archive.set_preserve_ownerships(true);
        return archive.unpack(dir).map(|()| None);
    }
    let paths = filling.tree.write(dir)?;
    let mut state = None;
    if let Some(age) = record {
        let ids = paths.iter().map(|(id, path)| Ok((key(path)?, *id)));
        let recorder = Recorder::new(ids.collect::<io::Result<_>>()?, filling.tree.files.len());
        let terms = Terms {
            most: u64::MAX,
            age,
            is_real: false,
        };
        let (mounted, session) = mount_over(dir, terms, Default::default(), Some(recorder.into()))?;
        std::thread::spawn(move || session.run());
        state = Some(mounted);
    }
    for changes in filling.unsynced.chunk_by(|one, other| one.0 == other.0) {
        let file = File::options().write(true).open(&paths[&changes[0].0])?;
        changes
            .iter()
            .try_for_each(|(_, change)| apply(&file, change))?;
    }
    Ok(state)
}
