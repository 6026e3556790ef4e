//! The `ssh` that logs in to a node and holds the connection.

use std::{
    fs::File,
    io,
    os::fd::OwnedFd,
    path::Path,
    process::{Command, Stdio},
    time::Instant,
};

use rustix::fs::{Mode, OFlags};

use super::{
    askpass::Askpass,
    log::Log,
    process::Process,
    refusal::{Attempt, Refusal},
};
use crate::{Auth, Endpoint, HostKeys, MemoryFile, OpenSsh, interrupt, memory_file::path_of};

/// The settings that win over the user's.
const SETTINGS: [&str; 20] = [
    // The host key is checked, and the user's files stay as they are.
    "StrictHostKeyChecking=yes",
    "NoHostAuthenticationForLocalhost=no",
    "UpdateHostKeys=no",
    "AddKeysToAgent=no",
    // The connection carries schism's commands and nothing else, and ends with schism.
    "ClearAllForwardings=yes",
    "ForwardAgent=no",
    "ForwardX11=no",
    "Tunnel=no",
    "PermitLocalCommand=no",
    "RemoteCommand=none",
    "RequestTTY=no",
    "ControlMaster=yes",
    "ControlPersist=no",
    // A host that has vanished is noticed within a minute.
    "ServerAliveInterval=15",
    "ServerAliveCountMax=4",
    "BatchMode=no",
    "NumberOfPasswordPrompts=1",
    // The log tells how the login went.
    "LogLevel=DEBUG2",
    "FingerprintHash=sha256",
    "VisualHostKey=no",
];

/// A master that has logged in.
pub(super) struct Master {
    _process: Process,
    log: MemoryFile,
    has_used_passphrase: bool,
    /// The control socket has left its folder, so that nothing stays behind if schism is killed. This path still leads to it.
    socket: String,
    _files: (OwnedFd, File),
}

impl Master {
    /// Starts `ssh`, and waits until it has logged in.
    pub(super) fn start(to: &Endpoint, how: &OpenSsh) -> Result<Self, Refusal> {
        Self::try_start(to, how)
            .unwrap_or_else(|e| Err(Refusal::Unreachable(format!("cannot run ssh: {e}"))))
    }

    fn try_start(to: &Endpoint, how: &OpenSsh) -> io::Result<Result<Self, Refusal>> {
        let (log, stderr) = (MemoryFile::new(b"")?, MemoryFile::new(b"")?);
        let mut askpass = Askpass::new()?;
        // Only a name, which is removed on return. `ssh` creates the socket once it has logged in.
        let name = tempfile::Builder::new()
            .prefix("schism-ssh-")
            .make(|_| Ok(()))?;
        // The folder's own path may be too long for a socket.
        let folder = File::open(std::env::temp_dir())?;
        let file = name.path().file_name().unwrap_or_default().display();
        let socket = format!("{}/{file}", path_of(&folder)?);
        let process = Process::start(
            command(to, how)
                .args(["-N", "-S", &socket, "-E", log.path()])
                .args(["--", &how.destination])
                .env("SSH_ASKPASS", askpass.program.path())
                .env("SSH_ASKPASS_REQUIRE", "force")
                .env_remove("SSH_ASKPASS_PROMPT")
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .stderr(stderr.file.try_clone()?),
        )?;
        // Jump hosts, second factors and a refused password take their time.
        let (began, patience) = (Instant::now(), to.patience * 3);
        while !Path::new(&socket).exists() {
            let is_late = began.elapsed() >= patience || interrupt::ends(began);
            if is_late || process.status()?.is_some() || !askpass.serve(how, process.child.id())? {
                drop(process);
                let attempt = Attempt {
                    to,
                    how,
                    log: Log::new(log.text()),
                    stderr: Log::new(stderr.text()),
                    asked: &askpass.asked,
                    is_late,
                };
                return Ok(Err(attempt.refusal()));
            }
        }
        let flags = OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let socket = rustix::fs::open(&socket, flags, Mode::empty())?;
        if rustix::fs::fstat(&socket)?.st_uid != rustix::process::geteuid().as_raw() {
            return Err(io::Error::other(
                "another user has taken the name of its socket",
            ));
        }
        Ok(Ok(Self {
            _process: process,
            log,
            has_used_passphrase: askpass.asked.iter().any(|it| it.key().is_some()),
            socket: path_of(&socket)?,
            _files: (socket, folder),
        }))
    }

    pub(super) fn socket(&self) -> String {
        self.socket.clone()
    }

    /// Returns the host key that `ssh` has trusted and the way in which it has logged in, if libssh2 can do the same.
    pub(super) fn plain(&self, how: &OpenSsh) -> Option<(HostKeys, Auth)> {
        let log = Log::new(self.log.text());
        let (kind, fingerprint) = log.host_key()?;
        let auth = match log.only_method()? {
            "password" => Auth::Password(how.password.clone()?),
            "publickey" if !self.has_used_passphrase => Auth::Key {
                file: log.plain_key()?.into(),
                passphrase: None,
            },
            _ => return None,
        };
        let (kind, fingerprint) = (kind.to_owned(), fingerprint.to_owned());
        Some((HostKeys::Seen { kind, fingerprint }, auth))
    }

    /// Empties the log, which would grow with each command.
    pub(super) fn forget_log(&self) {
        // A log that stays does no harm.
        let _ = self.log.file.set_len(0);
    }

    /// Returns the first error since the log was emptied.
    pub(super) fn complaint(&self) -> Option<String> {
        let log = Log::new(self.log.text());
        log.complaints().next().map(str::to_owned)
    }
}

/// Returns `ssh` with its settings. The first value of a setting counts.
fn command(to: &Endpoint, how: &OpenSsh) -> Command {
    let mut settings = SETTINGS.map(str::to_owned).to_vec();
    let passwords = if how.password.is_some() { "yes" } else { "no" };
    settings.push(format!("PasswordAuthentication={passwords}"));
    settings.push(format!("KbdInteractiveAuthentication={passwords}"));
    if how.proxy.is_none() {
        // Through a proxy, this limit would include the login to the jump host.
        settings.push(format!("ConnectTimeout={}", to.patience.as_secs().max(1)));
    }
    let mut ssh = Command::new("ssh");
    ssh.args(settings.iter().flat_map(|it| ["-o", it]));
    ssh.args(&how.arguments);
    ssh
}
