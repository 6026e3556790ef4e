//! Opens the TCP connection for an SSH session, and checks that an SSH server answers.

use std::{
    io::ErrorKind,
    net::{TcpStream, ToSocketAddrs},
    thread,
    time::{Duration, Instant},
};

use rustix::net::sockopt;

use super::Endpoint;

/// The idle time after which the kernel sends a TCP keepalive probe, and the interval between two probes. The probes detect a
/// lost connection even while its session is unused.
const PROBE: Duration = Duration::from_secs(15);
/// The number of unanswered keepalive probes after which the connection counts as lost.
const PROBES: u32 = 4;
/// The pause before peeking at the server's first bytes again, if too few have arrived to recognize SSH.
const LOOK: Duration = Duration::from_millis(10);

/// Connects to the server, and checks that it speaks SSH.
pub(super) fn connect(to: &Endpoint, until: Instant) -> Result<TcpStream, String> {
    let socket = reach(to, until).map_err(|e| e.to_string())?;
    configure(&socket).map_err(|e| e.to_string())?;
    greeted(&socket, until)?;
    Ok(socket)
}

/// Connects to the host. Tries the addresses of the host in turn, and splits the remaining time evenly among those not yet tried.
fn reach(to: &Endpoint, until: Instant) -> std::io::Result<TcpStream> {
    let addresses: Vec<_> = (to.host.as_str(), to.port).to_socket_addrs()?.collect();
    let mut last = std::io::Error::new(
        ErrorKind::NotFound,
        "the host name does not resolve to an address",
    );
    for (tried, address) in addresses.iter().enumerate() {
        let untried = u32::try_from(addresses.len() - tried).unwrap_or(u32::MAX);
        let share = left(until) / untried;
        match TcpStream::connect_timeout(address, share.max(Duration::from_millis(1))) {
            Ok(socket) => return Ok(socket),
            Err(e) => last = e,
        }
    }
    Err(last)
}

fn configure(socket: &TcpStream) -> std::io::Result<()> {
    // Disable Nagle's algorithm: SSH exchanges many small packets, which must not be delayed.
    socket.set_nodelay(true)?;
    sockopt::set_socket_keepalive(socket, true)?;
    sockopt::set_tcp_keepidle(socket, PROBE)?;
    sockopt::set_tcp_keepintvl(socket, PROBE)?;
    sockopt::set_tcp_keepcnt(socket, PROBES)?;
    // Also end the connection if sent data stays unacknowledged for as long as all the probes would take. By default, the kernel
    // would retransmit the data for a quarter of an hour.
    let unheard = PROBE * PROBES;
    sockopt::set_tcp_user_timeout(socket, u32::try_from(unheard.as_millis()).unwrap_or(0))?;
    Ok(())
}

/// Waits for the first bytes from the server, and leaves them in the stream. Returns an error if they are not an SSH banner.
/// This check is stricter than libssh2, which would skip any number of other lines while it waits for the banner. RFC 4253,
/// section 4.2, allows a server to send lines before the banner, but no server that we know does so.
fn greeted(socket: &TcpStream, until: Instant) -> Result<(), String> {
    const GREETING: &[u8] = b"SSH-";
    let mut seen = [0; 40];
    loop {
        let left = left(until);
        if left.is_zero() {
            return Err("it accepts connections, but sent no SSH banner in time".to_owned());
        }
        socket
            .set_read_timeout(Some(left))
            .map_err(|e| e.to_string())?;
        match socket.peek(&mut seen) {
            Ok(0) => return Err("it closed the connection without sending anything".to_owned()),
            Ok(n) if n >= GREETING.len() && seen.starts_with(GREETING) => return Ok(()),
            Ok(n) if n < GREETING.len() && GREETING.starts_with(&seen[..n]) => {
                thread::sleep(LOOK);
            }
            Ok(n) => {
                return Err(format!(
                    "the server there does not speak SSH: {:?}",
                    String::from_utf8_lossy(&seen[..n])
                ));
            }
            Err(e)
                if matches!(
                    e.kind(),
                    ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted
                ) => {}
            Err(e) => return Err(e.to_string()),
        }
    }
}

fn left(until: Instant) -> Duration {
    until.saturating_duration_since(Instant::now())
}
