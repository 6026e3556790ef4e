//! Measures a link with echo requests (ICMP and ICMPv6) to another node, whose kernel answers them. The answers show all delays,
//! losses and other effects on the link, whether schism, netem or a real network causes them. No program needs to run on the
//! other node.
//!
//! Each request has `size` bytes, and `gap` is the time between two requests. An answer counts as lost if it has not arrived
//! within `wait` after the last request. To measure a rate, set the gap to zero. The answers then arrive as fast as the link lets
//! the requests through.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    os::fd::OwnedFd,
    str::FromStr,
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

/// The quantity to measure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum What {
    /// The median round-trip time, in microseconds.
    Delay,
    /// The share of requests without an answer, in percent.
    Loss,
    /// The share of answers that arrived twice, in percent.
    Duplicate,
    /// The share of answers that arrived after the answer to a later request, in percent.
    Reorder,
    /// The share of answers whose bytes differ from the request, in percent.
    Damage,
    /// The rate in thousands of bits per second.
    Rate,
}

impl FromStr for What {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        Ok(match word {
            "delay" => Self::Delay,
            "loss" => Self::Loss,
            "duplicate" => Self::Duplicate,
            "reorder" => Self::Reorder,
            "damage" => Self::Damage,
            "rate" => Self::Rate,
            _ => {
                return Err(format!(
                    "unknown measure {word:?}: expected one of delay, loss, duplicate, reorder, damage or rate"
                ));
            }
        })
    }
}

/// The settings for sending requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Requests {
    pub(super) count: u16,
    pub(super) gap: Duration,
    pub(super) size: usize,
    pub(super) wait: Duration,
}

/// The summary of the answers.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Seen {
    sent: usize,
    answered: usize,
    twice: usize,
    late: usize,
    damaged: usize,
    median: Duration,
    kilobits: u64,
}

impl Seen {
    /// Returns the measured number and its unit.
    pub(super) fn say(&self, what: What) -> Result<String, String> {
        let share = |part: usize, whole: usize, words: &str| {
            let percent = (part * 100 + whole / 2) / whole.max(1);
            format!("{percent} % {words}, {part} of {whole}")
        };
        if self.answered == 0 && what != What::Loss {
            return Err(format!("none of {} requests was answered", self.sent));
        }
        Ok(match what {
            What::Loss => share(self.sent - self.answered, self.sent, "lost"),
            What::Duplicate => share(self.twice, self.answered, "came twice"),
            What::Reorder => share(self.late, self.answered, "out of order"),
            What::Damage => share(self.damaged, self.answered, "damaged"),
            What::Delay => format!(
                "{} us round trip, the median of {}",
                self.median.as_micros(),
                self.answered
            ),
            What::Rate => format!("{} kbit/s, of {} answers", self.kilobits, self.answered),
        })
    }
}

/// The sequence number of an answer, and whether it was damaged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Answer {
    sequence: u16,
    damaged: bool,
}

const HEADER: usize = 8;

/// Sends the requests and collects the answers.
pub(super) fn measure(to: IpAddr, requests: Requests) -> io::Result<Seen> {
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
    Ok(sum_up(&sent, &came, requests.size))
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

fn sum_up(sent: &[Instant], came: &[(Instant, Answer)], size: usize) -> Seen {
    let mut seen = Seen {
        sent: sent.len(),
        ..Seen::default()
    };
    let mut first: Vec<Option<Instant>> = vec![None; sent.len()];
    let mut again = vec![false; sent.len()];
    let mut latest = 0;
    for (at, answer) in came {
        let Some(place) = first.get_mut(usize::from(answer.sequence)) else {
            continue;
        };
        if place.is_some() {
            again[usize::from(answer.sequence)] = true;
            continue;
        }
        *place = Some(*at);
        seen.answered += 1;
        seen.damaged += usize::from(answer.damaged);
        seen.late += usize::from(answer.sequence < latest);
        latest = latest.max(answer.sequence);
    }
    seen.twice = again.into_iter().filter(|twice| *twice).count();
    let mut trips: Vec<Duration> = sent
        .iter()
        .zip(&first)
        .filter_map(|(sent, came)| Some(came.as_ref()?.saturating_duration_since(*sent)))
        .collect();
    trips.sort_unstable();
    seen.median = trips.get(trips.len() / 2).copied().unwrap_or_default();
    let arrivals = first.iter().flatten();
    if let (Some(from), Some(to)) = (arrivals.clone().min(), arrivals.max()) {
        // The measured time starts when the first answer arrives, so the bytes of the first answer do not count. Each other
        // answer counts as `size` bytes plus 20 bytes for the IP header.
        let bits = (seen.answered - 1) as f64 * (size + 20) as f64 * 8.0;
        let span = to.duration_since(*from).as_secs_f64().max(1e-6);
        seen.kilobits = (bits / span / 1e3) as u64;
    }
    seen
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

    #[test]
    fn answers_are_summed_up() {
        let start = Instant::now();
        let ms = |n: u64| start + Duration::from_millis(n);
        let sent: Vec<Instant> = (0..5).map(|i| ms(i * 10)).collect();
        let came = |at, sequence, damaged| (ms(at), Answer { sequence, damaged });
        // Request 0 is answered twice, request 2 before request 1, request 3 with damage, and request 4 not at all. Request 9
        // was never sent.
        let came = [
            came(5, 0, false),
            came(6, 0, false),
            came(25, 2, false),
            came(30, 1, false),
            came(45, 3, true),
            came(46, 9, false),
        ];
        let seen = sum_up(&sent, &came, 980);
        let say = |what| seen.say(what).unwrap();
        assert_eq!(say(What::Loss), "20 % lost, 1 of 5");
        assert_eq!(say(What::Duplicate), "25 % came twice, 1 of 4");
        assert_eq!(say(What::Reorder), "25 % out of order, 1 of 4");
        assert_eq!(say(What::Damage), "25 % damaged, 1 of 4");
        assert_eq!(say(What::Delay), "15000 us round trip, the median of 4");
        // After the first answer, 3000 bytes arrive in 40 ms.
        assert_eq!(say(What::Rate), "600 kbit/s, of 4 answers");
    }

    #[test]
    fn without_answers_only_loss_can_be_measured() {
        let seen = sum_up(&[Instant::now()], &[], 64);
        assert_eq!(seen.say(What::Loss).unwrap(), "100 % lost, 1 of 1");
        assert_eq!(
            seen.say(What::Delay).unwrap_err(),
            "none of 1 requests was answered"
        );
    }
}
