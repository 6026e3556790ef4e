//! The connection to a resident. Requests have numbers, so that a slow one delays no other.

use std::{
    collections::BTreeMap,
    io,
    net::{Shutdown, TcpStream},
    path::Path,
    sync::{Arc, Mutex, PoisonError, mpsc},
    time::Duration,
};

use control::{Command, Daemon, Error, Node, Output, Remote, System};

use super::{
    Answer, Request,
    daemon::{Deed, Place},
};
use crate::fuse::crashes::{receive, send};

/// The time beyond its deadline for which the answer to a command is awaited.
const GRACE: Duration = Duration::from_secs(5);

/// Who waits for the answer to each request. It is `None` once the connection has ended.
type Waiting = Mutex<Option<BTreeMap<u64, mpsc::Sender<Answer>>>>;

/// A node whose commands its resident runs.
pub struct Resident {
    /// The usual way to the node. It copies files, and takes over if the resident ends.
    usual: Arc<dyn Remote>,
    system: Arc<dyn System>,
    /// The connection, and the number of its last request.
    out: Mutex<(TcpStream, u64)>,
    waiting: Arc<Waiting>,
}

impl Resident {
    /// Takes the connection that `schism node resident ADDRESS` has opened.
    pub fn new(
        mut stream: TcpStream,
        usual: Arc<dyn Remote>,
        system: Arc<dyn System>,
    ) -> io::Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(None)?;
        stream.set_write_timeout(Some(GRACE))?;
        let waiting = Arc::new(Waiting::new(Some(BTreeMap::new())));
        let (out, shared) = (Mutex::new((stream.try_clone()?, 0)), Arc::clone(&waiting));
        std::thread::Builder::new().spawn(move || {
            let lock = || shared.lock().unwrap_or_else(PoisonError::into_inner);
            while let Ok((number, answer)) = receive::<(u64, Answer)>(&mut stream) {
                let asker = lock().as_mut().and_then(|all| all.remove(&number));
                let _ = asker.map(|it| it.send(answer));
            }
            *lock() = None;
        })?;
        Ok(Self {
            usual,
            system,
            out,
            waiting,
        })
    }

    /// Returns the request that does the work of a command, if that is one of the daemon's scripts.
    fn deed(&self, command: &Command) -> Option<Request> {
        let daemon = self.system.processes()?.as_daemon(self.node())?;
        let scripts = [
            (Deed::Look, Daemon::state as fn(&Daemon) -> Command),
            (Deed::Kill, Daemon::kill),
            (Deed::Start, Daemon::start),
            (Deed::Pause, Daemon::pause),
            (Deed::Resume, Daemon::resume),
        ];
        let (deed, _) = scripts
            .into_iter()
            .find(|(_, script)| script(&daemon).argv == command.argv)?;
        let environment = daemon.environment_file();
        let Daemon {
            argv,
            directory,
            log,
            pid_file,
        } = daemon;
        Some(Request::Daemon(
            deed,
            Place {
                argv,
                directory,
                log,
                pid_file,
                environment,
            },
        ))
    }

    fn ask(&self, request: Request) -> Option<mpsc::Receiver<Answer>> {
        let (stream, number) = &mut *self.out.lock().unwrap_or_else(PoisonError::into_inner);
        let (tell, told) = mpsc::channel();
        *number += 1;
        self.waiting.lock().ok()?.as_mut()?.insert(*number, tell);
        send(stream, &(*number, request)).ok().map(|()| told)
    }
}

impl Drop for Resident {
    fn drop(&mut self) {
        let _ = self.out.get_mut().map(|it| it.0.shutdown(Shutdown::Both));
    }
}

impl Remote for Resident {
    fn node(&self) -> &Node {
        self.usual.node()
    }

    fn exec(&self, command: &Command) -> Result<Output, Error> {
        let (node, after) = (self.node().name.clone(), command.deadline);
        let run = || Request::Run(command.argv.clone(), command.stdin.clone(), after);
        let Some(told) = self.ask(self.deed(command).unwrap_or_else(run)) else {
            return self.usual.exec(command);
        };
        let what = command.argv.first().cloned().unwrap_or_default();
        match told.recv_timeout(after + GRACE) {
            Ok(Ok((status, stdout, stderr))) => Ok(Output {
                status,
                stdout,
                stderr,
            }),
            Ok(Err(Some(reason))) => Err(Error::Io { node, what, reason }),
            Ok(Err(None)) | Err(mpsc::RecvTimeoutError::Timeout) => Err(Error::Deadline {
                node,
                command: what,
                after,
            }),
            Err(_) => Err(Error::Io {
                node,
                what,
                reason: "the resident has ended".to_owned(),
            }),
        }
    }

    fn upload(&self, contents: &[u8], to: &str, mode: u32) -> Result<(), Error> {
        self.usual.upload(contents, to, mode)
    }

    fn download(&self, from: &str, to: &Path, limit: u64) -> Result<u64, Error> {
        self.usual.download(from, to, limit)
    }
}
