//! Runs a user's shell command in a session of its own, and ends all processes of that session. A process group would not do, because
//! programs such as `timeout` leave theirs.

use std::{
    collections::VecDeque,
    fmt::Write as _,
    fs,
    io::{self, Write as _},
    net::SocketAddr,
    os::unix::process::ExitStatusExt as _,
    process::{Child, Command},
    time::Duration,
};

use control::{Guarded, Sockets};
use rustix::process::{Pid, Signal, kill_process};
use tokio::{
    io::AsyncReadExt as _,
    net::unix::pipe::Receiver,
    time::{Instant, sleep_until},
};

use super::{environment::Environment, op::Ended};

/// The time between two looks at a command.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The time that a command has to end after SIGTERM, and again after SIGKILL.
const GRACE: Duration = Duration::from_secs(2);
/// The number of bytes of output that are recorded.
const TAIL: usize = 2000;
/// The number of bytes that are searched for secrets before that. A secret that is cut in two would not be found.
const KEPT: usize = 16 * TAIL;

/// The number of bytes of a line that are searched for a violation.
const LINE: usize = 16 << 20;

/// A command that was started. Dropping it kills what is left of it.
pub(super) struct Session {
    leader: Child,
    _guarded: Guarded,
    output: Receiver,
    is_open: bool,
    kept: VecDeque<u8>,
    /// The number of bytes of all output.
    written: usize,
    /// The violations in the output, if the command is a check.
    reported: Option<Reported>,
}

/// Finds the violations among the other lines of a check.
#[derive(Default)]
struct Reported {
    line: Vec<u8>,
    ended: Ended,
}

impl Reported {
    fn add(&mut self, output: &[u8]) {
        for part in output.split_inclusive(|it| *it == b'\n') {
            if self.line.len() < LINE {
                self.line.extend(part);
            }
            if part.ends_with(b"\n") {
                let line = String::from_utf8_lossy(&self.line);
                if line.trim_start().starts_with('{')
                    && let Ok(found) = serde_json::from_str(&files::secrets::quoted(&line))
                {
                    self.ended.has_more |= self.ended.violations.add(found).is_err();
                }
                self.line.clear();
            }
        }
    }
}

impl Session {
    /// Starts a command. It inherits the network of this thread, and so reaches the nodes as clients do.
    pub(super) fn start(script: &str, environment: &Environment) -> io::Result<Self> {
        let (output, written) = io::pipe()?;
        let output = Receiver::from_owned_fd(output.into())?;
        let mut command = Command::new("setsid");
        let (words, secrets) = control::Command::new(["/bin/sh", "-c", script]).into_words();
        // The command waits until it is guarded. If this process is killed before that, it never starts.
        let (waiting, mut release) = io::pipe()?;
        command.args([
            "/bin/sh",
            "-c",
            r#"read -r _ && exec "$@" </dev/null"#,
            "sh",
        ]);
        command.args(words).envs(secrets).stdin(waiting);
        command.stdout(written.try_clone()?).stderr(written);
        environment.apply(&mut command);
        command.envs(control::assertions::Clients::variable(None)?);
        let leader =
            (command.spawn()).map_err(|e| io::Error::new(e.kind(), format!("setsid: {e}")))?;
        let guarded = Guarded::new(leader.id());
        release.write_all(b"\n")?;
        Ok(Self {
            _guarded: guarded,
            leader,
            written: 0,
            output,
            is_open: true,
            kept: VecDeque::new(),
            reported: None,
        })
    }

    /// Looks for violations in the output.
    pub(super) fn of_check(mut self) -> Self {
        self.reported = Some(Reported::default());
        self
    }

    /// Reads the output for a moment. Returns the exit status if the command has ended. As in a shell, that of a signal is above 128.
    pub(super) async fn poll(&mut self) -> Option<u8> {
        self.listen().await;
        let status = self.leader.try_wait().ok()??;
        let code = status.code().or(status.signal().map(|it| 128 + it));
        Some(code.and_then(|it| it.try_into().ok()).unwrap_or(u8::MAX))
    }

    async fn listen(&mut self) {
        let (until, mut block) = (Instant::now() + POLL_INTERVAL, vec![0; KEPT]);
        while self.is_open {
            tokio::select! {
                biased;
                () = sleep_until(until) => return,
                read = self.output.read(&mut block) => {
                    let read = read.unwrap_or(0);
                    self.is_open = read > 0;
                    self.written += read;
                    self.kept.extend(&block[..read]);
                    self.reported.iter_mut().for_each(|it| it.add(&block[..read]));
                    self.kept.drain(..self.kept.len().saturating_sub(KEPT));
                }
            }
        }
        sleep_until(until).await;
    }

    /// Ends all processes of the command, and returns its output with the `status` that [`poll`](Self::poll) has given.
    pub(super) async fn end(mut self, status: Option<u8>) -> Ended {
        for signal in [Signal::TERM, Signal::KILL] {
            let until = Instant::now() + GRACE;
            if !self.signal(signal) {
                break;
            }
            self.signal(Signal::CONT);
            while !self.members().is_empty() && Instant::now() < until {
                self.listen().await;
            }
        }
        // A process that has left the session may keep the pipe open.
        let until = Instant::now() + GRACE / 4;
        while self.is_open && Instant::now() < until {
            self.listen().await;
        }
        let text = String::from_utf8_lossy(self.kept.make_contiguous());
        let text = files::secrets::quoted(text.trim_end());
        let output = match text.ceil_char_boundary(text.len().saturating_sub(TAIL)) {
            0 => text.into_owned(),
            from => format!("(the end of {} bytes) …{}", self.written, &text[from..]),
        };
        let mut reported = self.reported.take().unwrap_or_default();
        reported.add(b"\n");
        Ended {
            status,
            output,
            ..reported.ended
        }
    }

    /// Sends a signal to all processes of the command. Returns whether there were any.
    pub(super) fn signal(&self, signal: Signal) -> bool {
        let members = self.members();
        for pid in members.iter().filter_map(|it| Pid::from_raw(*it)) {
            // It may have ended since.
            let _ = kill_process(pid, signal);
        }
        !members.is_empty()
    }

    /// Returns the other ends of the command's open TCP connections.
    pub(super) fn peers(&self) -> Vec<SocketAddr> {
        let mut text = String::new();
        for pid in self.members() {
            let files = fs::read_dir(format!("/proc/{pid}/fd"))
                .into_iter()
                .flatten();
            for link in files.flatten().filter_map(|it| it.path().read_link().ok()) {
                if link.to_string_lossy().starts_with("socket:") {
                    let _ = writeln!(text, "-> {}", link.display());
                }
            }
        }
        if text.is_empty() {
            return Vec::new();
        }
        for table in ["tcp", "tcp6"] {
            text +=
                &fs::read_to_string(format!("/proc/thread-self/net/{table}")).unwrap_or_default();
        }
        let sockets = Sockets::parse(&text);
        let own = sockets
            .connections()
            .filter(|it| it.is_established && it.holder.is_some());
        own.map(|it| it.remote).collect()
    }

    /// Returns the living processes of the session, and its leader even before it has made one.
    fn members(&self) -> Vec<i32> {
        let session = self.leader.id().cast_signed();
        let member = |entry: fs::DirEntry| {
            let pid = entry.file_name().to_str()?.parse().ok()?;
            let stat = files::ProcStat::read(pid).ok()?;
            (!stat.has_ended() && (stat.session == session || pid == session)).then_some(pid)
        };
        let all = fs::read_dir("/proc").into_iter().flatten().flatten();
        all.filter_map(member).collect()
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
        // A process that hangs in the kernel must not hold up the run.
        let _ = self.leader.try_wait();
    }
}
