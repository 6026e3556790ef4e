//! A session that libssh2 carries. Only one thread at a time uses it.
//!
//! libssh2 is in non-blocking mode here. An operation that cannot continue returns at once, and the thread then sleeps in poll(2)
//! until the socket is ready or the time is up. The thread reads both output streams in turn while it writes the input, so one
//! full stream cannot block the others.
//!
//! If libssh2 has sent only a part of a packet, it must send the rest before it does anything else. This never takes long,
//! because the packet fits into the flow-control window that the server has granted.

use std::{
    cell::Cell,
    io::{ErrorKind, Read, Write},
    net::{Shutdown, TcpStream},
    time::{Duration, Instant},
};

use rustix::event::{PollFd, PollFlags};
use ssh2::{BlockDirections, Channel, ErrorCode};

use super::{
    Endpoint,
    broken::Broken,
    exchange::{self, Exchange, Failed},
    host_key::Trusted,
    login, socket,
};
use crate::{Command, Error, Output, remote::OUTPUT_LIMIT};

/// The error code of libssh2 for an operation that would block.
const EAGAIN: i32 = -37;

/// A session that is logged in.
pub(super) struct Session {
    inner: ssh2::Session,
    socket: TcpStream,
    node: String,
    /// The time at which the latest command began.
    began: Cell<Instant>,
}

impl Drop for Session {
    fn drop(&mut self) {
        // Shut the socket down first. Otherwise, libssh2 would wait for the server to confirm the close, and would leak the
        // session's memory if no confirmation came.
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}

impl Session {
    /// Connects, checks the host key, and logs in. All of this together may take as long as the `patience` of the endpoint, and
    /// longer if the server was slow to greet.
    pub(super) fn open(to: &Endpoint) -> Result<Self, Error> {
        let began = Instant::now();
        let until = began + to.patience;
        let socket = socket::connect(to, until).map_err(|e| to.unreachable(e))?;
        let until = until + super::slack::after(began.elapsed());
        let mut inner = ssh2::Session::new().map_err(|e| to.unreachable(e.message().to_owned()))?;
        let trusted = Trusted::read(&inner, to)?;
        trusted
            .prefer(&inner, to)
            .and_then(|()| {
                let other = socket.try_clone().map_err(|_| ssh2::Error::unknown())?;
                inner.set_tcp_stream(other);
                limit(&inner, until);
                inner.handshake()
            })
            .map_err(|e| to.unreachable(format!("the SSH handshake failed: {}", e.message())))?;
        trusted.check(&inner, to)?;
        login::log_in(&inner, to, until)?;
        inner.set_blocking(false);
        Ok(Self {
            inner,
            socket,
            node: to.node.name.clone(),
            began: Cell::new(began),
        })
    }

    /// Runs a command line on the node, and waits for the command to end. The server has the time `patience` to accept it.
    pub(super) fn exec(
        &self,
        (line, input): (&str, &[u8]),
        command: &Command,
        patience: Duration,
    ) -> Result<Output, Broken> {
        // The command is not sent yet. If the session died while it was idle, opening the channel fails.
        self.began.set(Instant::now());
        let opening = Instant::now() + patience;
        let node = &self.node;
        let exchange = Exchange { node, command };
        let mut channel = self
            .wait(opening, || self.inner.channel_session())
            .map_err(|why| exchange.unsent(why))?;
        exchange.run(|until| {
            self.wait(until, || channel.exec(line))?;
            self.talk(&mut channel, input, until)
        })
    }

    fn talk(
        &self,
        channel: &mut Channel,
        mut input: &[u8],
        until: Instant,
    ) -> Result<Output, Failed> {
        let mut output = Output::default();
        let mut open = true;
        while !channel.eof() {
            let mut moved = false;
            if !input.is_empty() {
                if let Some(n) = self.step(until, || channel.write(input))? {
                    input = &input[n..];
                    moved = n > 0;
                }
            } else if open {
                let sent = self.step(until, || channel.send_eof().map_err(Into::into))?;
                open = sent.is_none();
            }
            moved |= self.gulp(channel, 0, &mut output.stdout, until)?;
            moved |= self.gulp(channel, 1, &mut output.stderr, until)?;
            if !moved && !channel.eof() {
                self.sleep(until)?;
            }
        }
        if open {
            // The command has ended without reading its input. That is not an error.
            self.wait(until, || channel.send_eof())?;
        }
        // The exit status may arrive after the end of the output, but it arrives before the other side closes the channel.
        self.wait(until, || channel.wait_close())?;
        self.wait(until, || channel.close())?;
        let signal = self.wait(until, || channel.exit_signal())?;
        output.status = match signal.exit_signal.as_deref() {
            Some(name) => 128 + number(name),
            None => self.wait(until, || channel.exit_status())?,
        };
        Ok(output)
    }

    /// Reads everything that one output stream has at the moment. Returns whether there was anything.
    fn gulp(
        &self,
        channel: &Channel,
        stream: i32,
        into: &mut Vec<u8>,
        until: Instant,
    ) -> Result<bool, Failed> {
        let mut buffer = [0; 32 * 1024];
        let mut from = channel.stream(stream);
        let mut moved = false;
        while let Some(n) = self.step(until, || from.read(&mut buffer))? {
            if n == 0 {
                break;
            }
            if (into.len() + n) as u64 > OUTPUT_LIMIT {
                return Err(Failed::TooMuch);
            }
            into.extend_from_slice(&buffer[..n]);
            moved = true;
        }
        Ok(moved)
    }

    /// Repeats an operation for as long as it would block, until the time is up.
    fn wait<T>(
        &self,
        until: Instant,
        mut attempt: impl FnMut() -> Result<T, ssh2::Error>,
    ) -> Result<T, Failed> {
        loop {
            match attempt() {
                Err(e) if e.code() == ErrorCode::Session(EAGAIN) => self.sleep(until)?,
                done => return Ok(done?),
            }
        }
    }

    /// Tries an operation. If the operation has sent only a part of a packet, repeats it until the rest is sent. Returns `None` if
    /// the operation would have to wait for data from the server.
    fn step<T>(
        &self,
        until: Instant,
        mut attempt: impl FnMut() -> std::io::Result<T>,
    ) -> Result<Option<T>, Failed> {
        loop {
            match attempt() {
                Err(e) if e.kind() == ErrorKind::WouldBlock => {}
                done => return Ok(Some(done?)),
            }
            match self.inner.block_directions() {
                BlockDirections::Outbound | BlockDirections::Both => self.sleep(until)?,
                BlockDirections::None | BlockDirections::Inbound => return Ok(None),
            }
        }
    }

    /// Sleeps until the socket is ready for what libssh2 needs next.
    fn sleep(&self, until: Instant) -> Result<(), Failed> {
        let flags = match self.inner.block_directions() {
            BlockDirections::None | BlockDirections::Inbound => PollFlags::IN,
            BlockDirections::Outbound | BlockDirections::Both => PollFlags::OUT,
        };
        exchange::sleep(
            &mut [PollFd::new(&self.socket, flags)],
            self.began.get(),
            until,
        )
    }
}

/// Sets the timeout of the blocking calls that follow, so that they fail at `until`. The timeout is never zero, because zero
/// would disable it.
pub(super) fn limit(session: &ssh2::Session, until: Instant) {
    let left = until.saturating_duration_since(Instant::now()).as_millis();
    session.set_timeout(u32::try_from(left).unwrap_or(u32::MAX).max(1));
}

/// Returns the number of a signal for its name in SSH (RFC 4254, section 6.10). The numbers are those of Linux on the usual
/// architectures.
fn number(signal: &str) -> i32 {
    match signal {
        "HUP" => 1,
        "INT" => 2,
        "QUIT" => 3,
        "ILL" => 4,
        "ABRT" => 6,
        "FPE" => 8,
        "KILL" => 9,
        "USR1" => 10,
        "SEGV" => 11,
        "USR2" => 12,
        "PIPE" => 13,
        "ALRM" => 14,
        "TERM" => 15,
        _ => 0,
    }
}
