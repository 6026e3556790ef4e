//! `schism node crashes ADDRESS`: a process that stays on a node of a lab, and does what [`Link`](super::Link) asks. It saves the login and the
//! shell scripts of each step, which take longer than many servers need to start.

use std::{
    ffi::{CString, OsString},
    fs::{self, DirBuilder, File},
    io,
    net::TcpStream,
    os::unix::{
        fs::{DirBuilderExt as _, MetadataExt as _},
        process::CommandExt as _,
    },
    path::Path,
    process::{Command, ExitCode},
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
    link::{Archive, Filling, Life, Request, Server, receive, send},
    recorder::Recorder,
    surroundings::Surroundings,
    trace::{Trace, read},
    tree::key,
};
use crate::{
    answer::{Failure, answer},
    fuse::{
        daemon::mount_over,
        file::apply,
        remains::pack,
        state::{State, Terms},
    },
    resident::daemon,
};

/// The shortest and the longest pause between two attempts to connect to a server that starts.
const KNOCKS: (Duration, Duration) = (Duration::from_micros(500), Duration::from_millis(10));
/// The nanoseconds of a tick in `/proc`. Linux has 100 a second on all common machines.
const TICK: u64 = 10_000_000;
/// The file in which an archive is made.
const ARCHIVE: &str = "/run/schism-crashes.tar";

#[derive(Default)]
struct Resident {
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

/// Runs `schism node crashes`.
pub(crate) fn main(args: &[OsString]) -> ExitCode {
    // It kills whatever runs here.
    let served = crate::power::check().and_then(|()| match args {
        [address] => serve(&address.to_string_lossy()).map_err(|e| Failure(e.to_string())),
        _ => Err(Failure("usage: schism node crashes ADDRESS".into())),
    });
    answer(served.map(|()| "done".into()))
}

fn serve(address: &str) -> io::Result<()> {
    let maximum = getrlimit(Resource::Nofile).maximum;
    // The filesystem holds each file open. If the limit stays, only a large directory fails.
    let _ = setrlimit(
        Resource::Nofile,
        Rlimit {
            current: maximum,
            maximum,
        },
    );
    // The filesystem must create files with the modes that it is told.
    umask(Mode::empty());
    let mut stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    let mut resident = Resident::default();
    while let Ok(request) = receive(&mut stream) {
        if resident.answer(request, &mut stream).is_err() {
            break;
        }
    }
    resident.kill()?;
    resident.unmount()
}

impl Resident {
    fn answer(&mut self, request: Request, stream: &mut TcpStream) -> io::Result<()> {
        fn reply(
            stream: &mut TcpStream,
            result: io::Result<impl serde::Serialize>,
        ) -> io::Result<()> {
            send(stream, &result.map_err(|e| e.to_string()))
        }
        match request {
            Request::Serve(server) => {
                self.server = server;
                reply(stream, Ok(()))
            }
            Request::Fill(fillings, record) => reply(stream, self.fill(&fillings, record)),
            Request::Rewind => reply(stream, self.rewind()),
            Request::Start => reply(stream, self.start()),
            Request::Await(within) => reply(stream, Ok(self.life(within))),
            Request::Began => reply(stream, self.began()),
            Request::Deaths => reply(stream, Ok(control::exits::any_here())),
            Request::Kill => reply(stream, self.kill()),
            Request::WriteBack => reply(
                stream,
                self.mounts.iter().try_for_each(|it| it.write_all_back()),
            ),
            Request::Traces => reply(stream, self.traces()),
            Request::Pack(most) => reply(stream, self.pack(most)),
        }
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

    fn pack(&self, most: u64) -> io::Result<Vec<Archive>> {
        let one = |dir: &String| {
            pack(dir.as_ref(), ARCHIVE.as_ref(), most)?;
            let bytes = fs::read(ARCHIVE)?;
            fs::remove_file(ARCHIVE).map(|()| Archive(bytes.into()))
        };
        self.server.data.iter().map(one).collect()
    }

    /// Starts the server, and keeps its log and its pid file as the scripts of `control::Daemon` do.
    fn start(&mut self) -> io::Result<()> {
        let Server {
            argv,
            directory,
            log,
            pid_file,
            ..
        } = &self.server;
        let (program, args) = argv.split_first().ok_or(io::ErrorKind::InvalidInput)?;
        let mut command = Command::new(program);
        command.args(args).current_dir(directory).process_group(0);
        umask(Mode::from_raw_mode(0o022));
        let told = daemon::spawn(&mut command, program, log, pid_file);
        umask(Mode::empty());
        (self.started, self.ending) = (Some((Instant::now(), told?)), None);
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
        daemon::end(&others?, &self.server.pid_file)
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
