//! Begins TCP connections, and takes the time until the other kernel accepts or refuses each. This needs no root.
//!
//! No handshake is completed, so a server that listens at the port sees no connection. Some servers log those that send nothing, and
//! MySQL blocks their host. As in HAProxy's checks, the last ACK is put off (`TCP_QUICKACK`), and a reset takes its place (`SO_LINGER`).

use std::{
    io,
    net::SocketAddr,
    os::fd::OwnedFd,
    time::{Duration, Instant},
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::Errno,
    net::{AddressFamily, SocketFlags, SocketType, connect, socket_with, sockopt},
};

use super::{Answer, Exchange, Requests};

/// Begins the handshakes and collects the answers. After a second, the kernel repeats a lost request. So `requests.wait` must exceed
/// the round trip by less than that.
pub(super) fn exchange(to: SocketAddr, requests: Requests) -> io::Result<Exchange> {
    let (mut sent, mut came) = (Vec::new(), Vec::new());
    // The handshakes without an answer, the oldest first, each with its number and the time at which it counts as lost.
    let mut open: Vec<(u16, Instant, OwnedFd)> = Vec::new();
    let (start, mut next) = (Instant::now(), 0);
    loop {
        let due = (next < requests.count).then(|| start + requests.gap * u32::from(next));
        let Some(until) = due.into_iter().chain(open.first().map(|it| it.1)).min() else {
            return Ok((sent, came));
        };
        let wait = until.saturating_duration_since(Instant::now());
        let timeout = Timespec::try_from(wait).map_err(io::Error::other)?;
        let mut polled = Vec::from_iter(open.iter().map(|it| PollFd::new(&it.2, PollFlags::OUT)));
        match poll(&mut polled, Some(&timeout)) {
            Ok(_) | Err(Errno::INTR) => {}
            Err(e) => return Err(e.into()),
        }
        let now = Instant::now();
        let ended = Vec::from_iter(polled.iter().map(|it| !it.revents().is_empty()));
        for (handshake, has_ended) in std::mem::take(&mut open).into_iter().zip(ended) {
            let (sequence, lost_at, socket) = &handshake;
            if !has_ended && now < *lost_at {
                open.push(handshake);
            } else if has_ended
                && let Ok(()) | Err(Errno::CONNREFUSED) = sockopt::socket_error(socket)?
            {
                let (sequence, damaged) = (*sequence, false);
                came.push((now, Answer { sequence, damaged }));
            }
        }
        if due.is_some_and(|due| due <= now) {
            sent.push(now);
            open.push((next, now + requests.wait, begin(to)?));
            next += 1;
        }
    }
}

fn begin(to: SocketAddr) -> io::Result<OwnedFd> {
    let family = match to {
        SocketAddr::V4(_) => AddressFamily::INET,
        SocketAddr::V6(_) => AddressFamily::INET6,
    };
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let socket = socket_with(family, SocketType::STREAM, flags, None)?;
    sockopt::set_tcp_quickack(&socket, false)?;
    sockopt::set_socket_linger(&socket, Some(Duration::ZERO))?;
    match connect(&socket, &to) {
        Ok(()) | Err(Errno::INPROGRESS) => Ok(socket),
        Err(e) => Err(e.into()),
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn an_open_and_a_closed_port_answer_and_the_server_sees_no_connection() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        server.set_nonblocking(true).unwrap();
        let to = server.local_addr().unwrap();
        let requests = Requests {
            count: 5,
            gap: Duration::from_millis(1),
            size: 0,
            wait: Duration::from_secs(10),
        };
        assert_eq!(exchange(to, requests).unwrap().1.len(), 5);
        let seen = server.accept().unwrap_err();
        assert_eq!(seen.kind(), io::ErrorKind::WouldBlock);
        drop(server);
        assert_eq!(exchange(to, requests).unwrap().1.len(), 5);
    }
}
