//! Sends duplicates of packets, to simulate a faulty network. This code runs on the machine that receives the packets. The
//! originals wait in a kernel queue (NFQUEUE), which can deliver each packet only once. So the machine sends a copy to itself
//! through a raw socket. The copy has the same addresses as the original. It arrives on the loopback device, which schism's
//! firewall rules ignore. The copy of an outgoing packet meets the rules again, and must be recognized.

use std::{
    collections::HashSet,
    net::{IpAddr, SocketAddr},
    os::fd::OwnedFd,
};

use rustix::{
    io,
    net::{AddressFamily, SendFlags, SocketFlags, SocketType, ipproto, sendto, socket_with},
};

use super::packet;

#[derive(Debug)]
pub(super) struct Copies {
    four: OwnedFd,
    /// The socket for IPv6; `None` if the machine has no IPv6.
    six: Option<OwnedFd>,
    /// The [`lasting`] bytes of the outgoing copies that have not come back through the queue yet.
    under_way: HashSet<Vec<u8>>,
}

/// Returns a packet without its first bytes, some of which the kernel fills in anew when it sends a copy (raw(7)).
fn lasting(bytes: &[u8]) -> &[u8] {
    bytes.get(12..).unwrap_or_default()
}

impl Copies {
    pub(super) fn open() -> io::Result<Self> {
        let open = |family| {
            socket_with(
                family,
                SocketType::RAW,
                SocketFlags::CLOEXEC,
                Some(ipproto::RAW),
            )
        };
        Ok(Self {
            four: open(AddressFamily::INET)?,
            six: open(AddressFamily::INET6).ok(),
            under_way: HashSet::new(),
        })
    }

    /// Returns whether a packet from the queue is a copy, and forgets it.
    pub(super) fn is_back(&mut self, bytes: &[u8]) -> bool {
        self.under_way.remove(lasting(bytes))
    }

    /// Sends a copy. If that fails, there is just no duplicate.
    pub(super) fn send(&mut self, bytes: &[u8], is_outgoing: bool) {
        let Some((_, to)) = packet::ends(bytes) else {
            return;
        };
        let socket = match (to, &self.six) {
            (IpAddr::V4(_), _) => &self.four,
            (IpAddr::V6(_), Some(six)) => six,
            (IpAddr::V6(_), None) => return,
        };
        let sent = sendto(socket, bytes, SendFlags::DONTWAIT, &SocketAddr::new(to, 0));
        if is_outgoing && sent.is_ok() {
            self.under_way.insert(lasting(bytes).to_vec());
        }
    }
}
