//! Sends duplicates of packets, to simulate a faulty network. This code runs on the machine that receives the packets. The
//! originals wait in a kernel queue (NFQUEUE), which can deliver each packet only once. So the machine sends a copy to itself
//! through a raw socket. The copy has the same addresses as the original. It arrives on the loopback device, which schism's
//! firewall rules ignore.

use std::{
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
        })
    }

    /// Sends a copy to this machine. If that fails, there is just no duplicate.
    pub(super) fn send(&self, bytes: &[u8]) {
        let Some((_, to)) = packet::ends(bytes) else {
            return;
        };
        let socket = match (to, &self.six) {
            (IpAddr::V4(_), _) => &self.four,
            (IpAddr::V6(_), Some(six)) => six,
            (IpAddr::V6(_), None) => return,
        };
        let _ = sendto(socket, bytes, SendFlags::DONTWAIT, &SocketAddr::new(to, 0));
    }
}
