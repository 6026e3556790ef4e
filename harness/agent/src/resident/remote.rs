//! Reaches a node of a lab through its resident.

use std::{any::Any, io, net::TcpListener, path::Path, sync::Arc, time::Duration};

use control::{Command, Error, Node, Output, Remote, RemoteExt as _};
use parking_lot::Mutex;
use rustix::net::sockopt::{Timeout, set_socket_timeout};

use super::{
    line::{Line, lock},
    wire::{Ran, Request},
};

/// The time beyond its deadline for which the answer to a command is awaited.
const GRACE: Duration = Duration::from_secs(5);
/// Starts a resident that outlives its login. The first process of a lab's node is this program.
const START: &str = r#"setsid /proc/1/exe node resident "$1" </dev/null >/dev/null 2>&1 &"#;
/// The time in which a resident must have connected.
const CONNECTS: Duration = Duration::from_secs(30);

/// A node whose commands its resident runs.
pub struct Resident {
    /// The usual way to the node. It copies files, and takes over while there is no resident.
    usual: Arc<dyn Remote>,
    line: Mutex<Arc<Line>>,
    /// The address at which the node reaches this thread. Whoever starts the next resident holds it.
    home: Option<Mutex<String>>,
    is_hasty: bool,
}

/// Starts a resident, and returns its connection. Only the lab reaches the address `home`.
fn call(usual: &dyn Remote, home: &str) -> io::Result<Arc<Line>> {
    let listener = TcpListener::bind((home, 0))?;
    set_socket_timeout(&listener, Timeout::Recv, Some(CONNECTS))?;
    let start = Command::script(START, [listener.local_addr()?.to_string()]).root();
    usual.run(&start).map_err(io::Error::other)?;
    Line::new(listener.accept()?.0)
}

impl Resident {
    /// Starts the resident of a node, now and after each boot. It connects to the address `home`. If it `is_hasty`, the start of a
    /// daemon succeeds without a look at whether that ends at once.
    pub fn start(usual: Arc<dyn Remote>, home: &str, is_hasty: bool) -> io::Result<Self> {
        Ok(Self {
            line: Mutex::new(call(&*usual, home)?),
            usual,
            home: Some(Mutex::new(home.to_owned())),
            is_hasty,
        })
    }

    /// Returns the connection, unless the resident has ended and no other is there yet.
    pub(crate) fn line(&self) -> Option<Arc<Line>> {
        let living = || Some(Arc::clone(&lock(&self.line))).filter(|it| !it.has_ended());
        living().or_else(|| {
            let home = self.home.as_ref()?.try_lock()?;
            let line = living().or_else(|| call(&*self.usual, &home).ok())?;
            *lock(&self.line) = Arc::clone(&line);
            Some(line)
        })
    }
}

impl Remote for Resident {
    fn node(&self) -> &Node {
        self.usual.node()
    }

    fn exec(&self, command: &Command) -> Result<Output, Error> {
        let Some(line) = self.line() else {
            return self.usual.exec(command);
        };
        let (node, after) = (self.node().name.clone(), command.deadline);
        let sent = command.concealed();
        let request = Request::Run {
            argv: sent.argv.clone(),
            stdin: sent.stdin.clone(),
            deadline: after,
            is_hasty: self.is_hasty,
        };
        let what = || control::brief(&command.argv);
        match line.ask::<Ran>(&request, after + GRACE) {
            Ok(Some((status, stdout, stderr))) => Ok(Output {
                status,
                stdout: stdout.0.to_vec(),
                stderr: stderr.0.to_vec(),
            }),
            Err(e) if e.kind() == io::ErrorKind::BrokenPipe && command.idempotent => {
                self.usual.exec(command)
            }
            Err(e) if e.kind() == io::ErrorKind::Interrupted => Err(Error::Interrupted {
                node,
                command: what(),
            }),
            Err(e) if e.kind() != io::ErrorKind::TimedOut => Err(Error::Io {
                node,
                what: what(),
                reason: e.to_string(),
            }),
            Ok(None) | Err(_) => Err(Error::Deadline {
                node,
                command: what(),
                after,
            }),
        }
    }

    fn upload(&self, contents: &[u8], to: &str, mode: u32) -> Result<(), Error> {
        self.usual.upload(contents, to, mode)
    }

    fn download(&self, from: &str, to: &Path, limit: u64) -> Result<u64, Error> {
        self.usual.download(from, to, limit)
    }

    fn as_any(&self) -> Option<&dyn Any> {
        Some(self)
    }
}
