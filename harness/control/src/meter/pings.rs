//! Sends echo requests (ICMP and ICMPv6), and collects the answers.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    os::fd::OwnedFd,
    time::{Duration, Instant},
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::Errno,
    net::{
        AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, ipproto, recvfrom, sendto,
        socket_with, sockopt,
    },
};

use super::{Answer, Exchange, Requests, sum_up};

const HEADER: usize = 8;

/// Sends the requests and collects the answers.
pub(super) fn exchange(to: IpAddr, requests: Requests) -> io::Result<Exchange> {
    let (family, protocol) = match to {
        IpAddr::V4(_) => (AddressFamily::INET, ipproto::ICMP),
        IpAddr::V6(_) => (AddressFamily::INET6, ipproto::ICMPV6),
    };
    let socket = socket_with(
        family,
        SocketType::RAW,
        SocketFlags::CLOEXEC,
        Some(protocol),
    )?;
    sockopt::set_socket_recv_buffer_size_force(&socket, 8 << 20)?;
    let number = std::process::id() as u16;
    let mut sent: Vec<Instant> = Vec::new();
    let mut came: Vec<(Instant, Answer)> = Vec::new();
    let start = Instant::now();
    let mut patience = start;
    while sent.len() < usize::from(requests.count) {
        let due = start + requests.gap * sent.len() as u32;
        if due <= Instant::now() {
            let bytes = request(to, number, sent.len() as u16, requests.size);
            match sendto(&socket, &bytes, SendFlags::empty(), &SocketAddr::new(to, 0)) {
                // If the local queue is full, the request counts as lost, like a packet that is lost in the network.
                Ok(_) | Err(Errno::NOBUFS) => {}
                Err(e) => return Err(e.into()),
            }
            sent.push(Instant::now());
            patience = Instant::now() + requests.wait;
        } else {
            listen(&socket, to, number, due, &mut came)?;
        }
    }
    while sum_up(&sent, &came, requests.size).answered < sent.len() && Instant::now() < patience {
        listen(&socket, to, number, patience, &mut came)?;
    }
    // Listen a little longer, because duplicates may arrive shortly after the first answer.
    listen_on(
        &socket,
        to,
        number,
        Instant::now() + Duration::from_millis(20),
        &mut came,
    )?;
    Ok((sent, came))
}

fn listen_on(
    socket: &OwnedFd,
    to: IpAddr,
    number: u16,
    until: Instant,
    came: &mut Vec<(Instant, Answer)>,
) -> io::Result<()> {
    while Instant::now() < until {
        listen(socket, to, number, until, came)?;
    }
    Ok(())
}

/// Waits for the next packet, but at most until the time `until`. Then receives all packets that have arrived.
fn listen(
    socket: &OwnedFd,
    to: IpAddr,
    number: u16,
    until: Instant,
    came: &mut Vec<(Instant, Answer)>,
) -> io::Result<()> {
    let wait = until.saturating_duration_since(Instant::now());
    let timeout = Timespec::try_from(wait).expect("the wait fits in a Timespec");
    match poll(&mut [PollFd::new(socket, PollFlags::IN)], Some(&timeout)) {
        Ok(_) | Err(Errno::INTR) => {}
        Err(e) => return Err(e.into()),
    }
    let mut buffer = [0; 2048];
    while let Ok((got, _, from)) = recvfrom(socket, &mut buffer[..], RecvFlags::DONTWAIT) {
        let from = from.and_then(|a| SocketAddr::try_from(a).ok());
        if from.is_some_and(|from| from.ip() == to)
            && let Some(answer) = answer(to, number, &buffer[..got])
        {
            came.push((Instant::now(), answer));
        }
    }
    Ok(())
}

fn request(to: IpAddr, number: u16, sequence: u16, size: usize) -> Vec<u8> {
    let kind = if to.is_ipv4() { 8 } else { 128 };
    let mut bytes = vec![kind, 0, 0, 0];
    bytes.extend(number.to_be_bytes());
    bytes.extend(sequence.to_be_bytes());
    bytes.extend((HEADER..size.max(HEADER)).map(|i| pattern(sequence, i)));
    // The kernel itself computes the checksum of ICMPv6.
    if to.is_ipv4() {
        let mut sum: u32 = bytes
            .chunks(2)
            .map(|pair| u32::from(pair[0]) << 8 | u32::from(pair.get(1).copied().unwrap_or(0)))
            .sum();
        while sum > 0xffff {
            sum = (sum & 0xffff) + (sum >> 16);
        }
        bytes[2..4].copy_from_slice(&(!(sum as u16)).to_be_bytes());
    }
    bytes
}

fn pattern(sequence: u16, at: usize) -> u8 {
    (usize::from(sequence) + at) as u8
}

fn answer(to: IpAddr, number: u16, bytes: &[u8]) -> Option<Answer> {
    // A raw socket returns the IP header for IPv4, but not for IPv6.
    let (kind, bytes) = match to {
        IpAddr::V4(_) => (0, bytes.get(usize::from(bytes.first()? & 15) * 4..)?),
        IpAddr::V6(_) => (129, bytes),
    };
    let head: [u8; HEADER] = bytes.get(..HEADER)?.try_into().ok()?;
    if head[0] != kind || head[4..6] != number.to_be_bytes() {
        return None;
    }
    let sequence = u16::from_be_bytes([head[6], head[7]]);
    let damaged = (HEADER..bytes.len()).any(|i| bytes[i] != pattern(sequence, i));
    Some(Answer { sequence, damaged })
}

#[cfg(test)]
mod tests {
    use super::*;

    const FOUR: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);
    const SIX: IpAddr = IpAddr::V6(std::net::Ipv6Addr::LOCALHOST);

    /// Builds the packet with which another node would answer a request.
    fn echo(to: IpAddr, mut request: Vec<u8>) -> Vec<u8> {
        if to.is_ipv4() {
            request[0] = 0;
            [vec![0x45; 20], request].concat()
        } else {
            request[0] = 129;
            request
        }
    }

    #[test]
    fn answers_are_matched_by_identifier_and_checked_for_damage() {
        for to in [FOUR, SIX] {
            let said = |sequence, damaged| Some(Answer { sequence, damaged });
            let mut reply = echo(to, request(to, 7, 300, 64));
            assert_eq!(answer(to, 7, &reply), said(300, false));
            assert_eq!(answer(to, 8, &reply), None, "meant for another process");
            *reply.last_mut().unwrap() ^= 1;
            assert_eq!(answer(to, 7, &reply), said(300, true));
            assert_eq!(answer(to, 7, &request(to, 7, 1, 64)), None, "not an answer");
            assert_eq!(answer(to, 7, &reply[..5]), None);
        }
    }
}
