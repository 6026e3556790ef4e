//! A session that OpenSSH's `ssh` carries. One `ssh`, the [master], holds the connection. Each command is another `ssh`, which
//! reaches the master through its control socket (ssh_config(5), `ControlMaster`).
//!
//! Each session has a master of its own, so that a server's `MaxSessions` is no limit, and a connection that hangs delays no other.
//! The exception is a master that the user has opened, perhaps with a second factor: all sessions share it while it works.

mod askpass;
mod channel;
mod log;
mod master;
mod process;
mod refusal;

use std::{
    collections::BTreeMap,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use channel::{Channel, Opened};
use master::Master;
use parking_lot::Mutex;
pub(super) use refusal::Refusal;

use super::{
    Endpoint, OpenSsh, Password,
    broken::Broken,
    exchange::{Exchange, Failed},
};
use crate::{Command, Output};

/// The exit status with which `ssh` reports its own errors.
const FAILED: i32 = 255;
/// The pause after a server had no room for a login or a command.
const PAUSE: Duration = Duration::from_millis(100);

/// A password that was refused.
struct Wrong {
    /// The user and the host, or `None` for the jump host.
    account: Option<(String, String)>,
    password: Option<Password>,
    refusal: Refusal,
}

type OfServer = Arc<Mutex<Vec<Wrong>>>;

/// The wrong passwords, by the server that a connection meets first.
static WRONG: Mutex<BTreeMap<String, OfServer>> = Mutex::new(BTreeMap::new());

/// A session that is logged in.
pub(super) struct Session {
    node: String,
    socket: String,
    /// `None` if the master is the user's.
    master: Option<Master>,
}

impl Session {
    /// Logs in like [`open`](Self::open). Several nodes may share an account or a jump host, and a few wrong passwords lock an account.
    /// So these logins take turns, and none repeats a password that was refused.
    pub(super) fn first(to: &Endpoint, how: &OpenSsh) -> Result<Self, Refusal> {
        if how.password.is_none() {
            return Self::open(to, how);
        }
        let wrong = Arc::clone(WRONG.lock().entry(to.first_server()).or_default());
        let mut wrong = wrong.lock();
        let own = (Some((to.user.clone(), to.address())), &how.password);
        let jump = (None, &how.jump_password);
        let is_ours = |it: &&Wrong| [&own, &jump].contains(&&(it.account.clone(), &it.password));
        if let Some(known) = wrong.iter().find(is_ours) {
            return Err(known.refusal.clone());
        }
        Self::open(to, how).inspect_err(|refusal| {
            let (account, password) = match refusal {
                Refusal::Password(_) => own,
                Refusal::JumpPassword(_) => jump,
                _ => return,
            };
            wrong.push(Wrong {
                account,
                password: password.clone(),
                refusal: refusal.clone(),
            });
        })
    }

    /// Uses the user's master if it runs commands, and else starts one.
    pub(super) fn open(to: &Endpoint, how: &OpenSsh) -> Result<Self, Refusal> {
        let over = |socket: String, master| Self {
            node: to.node.name.clone(),
            socket,
            master,
        };
        if let Some(socket) = how.control_path.as_ref().filter(|it| it.exists()) {
            let socket = socket.display().to_string();
            if let Ok(Opened::Ready(_)) =
                Channel::open(&socket, "true", Instant::now() + to.patience)
            {
                return Ok(over(socket, None));
            }
        }
        let mut pauses = (0..5).map(|n| PAUSE * 2_u32.pow(n));
        loop {
            match (Master::start(to, how), pauses.next()) {
                (Ok(master), _) => return Ok(over(master.socket(), Some(master))),
                (Err(Refusal::Dropped(_)), Some(pause)) => thread::sleep(pause),
                (Err(refusal), _) => return Err(refusal),
            }
        }
    }

    /// Returns the settings with which libssh2 can repeat this login, if it can.
    pub(super) fn plain(&self, to: &Endpoint, how: &OpenSsh) -> Option<Endpoint> {
        let (host_keys, auth) = self.master.as_ref().filter(|_| how.is_plain)?.plain(how)?;
        Some(Endpoint {
            host_keys,
            auth: vec![auth],
            ..to.clone()
        })
    }

    pub(super) fn exec(
        &self,
        (line, input): (&str, &[u8]),
        command: &Command,
        patience: Duration,
    ) -> Result<Output, Broken> {
        let (node, until) = (&self.node, Instant::now() + patience);
        let exchange = Exchange { node, command };
        // The master knows best why its connection has ended.
        let explained = |why| match (why, self.master.as_ref().and_then(Master::complaint)) {
            (Failed::OpenSsh(_), Some(words)) => Failed::OpenSsh(words),
            (why, _) => why,
        };
        self.master.iter().for_each(Master::forget_log);
        loop {
            match Channel::open(&self.socket, line, until) {
                Ok(Opened::Ready(channel)) => {
                    return exchange.run(|until| channel.talk(input, until).map_err(explained));
                }
                Ok(Opened::Ended(output)) => return Ok(output),
                Ok(Opened::NoRoom) => thread::sleep(PAUSE),
                Err(why) => return Err(exchange.unsent(explained(why))),
            }
        }
    }
}
