//! Controls a netfilter queue (NFQUEUE), in which the kernel holds packets until this program gives a verdict on each. Each queue
//! is controlled through its own netlink socket. When the socket closes for any reason, the kernel drops the held packets.
//! Firewall rules with `--queue-bypass` then let all later packets pass.

use std::{
    io,
    os::fd::{AsFd, BorrowedFd, OwnedFd},
};

use rustix::{
    io::Errno,
    net::{
        AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, bind,
        netlink::{self, SocketAddrNetlink},
        recv, send, socket_with, sockopt,
    },
};

use super::wire::{self, Message, Verdict};

/// A packet that the kernel holds for us.
#[derive(Debug)]
pub(super) struct Held<'a> {
    pub(super) id: u32,
    /// The first bytes of the packet, or all of them.
    pub(super) bytes: &'a [u8],
    /// The full length of the packet.
    pub(super) length: usize,
}

#[derive(Debug)]
pub(super) struct Queue {
    socket: OwnedFd,
    number: u16,
    buffer: Vec<u8>,
}

/// The largest number of held packets. Further packets pass immediately.
const MOST: u32 = 65_536;
/// The number of bytes to read from each packet if its contents are not needed, as for a delay. These bytes include the addresses.
const HEADERS: u32 = 128;
/// The number of bytes to read from each packet if the entire packet is needed.
const WHOLE: u32 = 0xffff;

impl Queue {
    /// Opens the first free queue of this network namespace, starting with the number `first`. If `singly` is true, packets
    /// arrive one by one instead of merged into larger ones (GSO). If `whole` is true, the queue delivers entire packets.
    /// Otherwise, it delivers just their headers.
    pub(super) fn open(first: u16, singly: bool, whole: bool) -> io::Result<Self> {
        let socket = socket_with(
            AddressFamily::NETLINK,
            SocketType::RAW,
            SocketFlags::CLOEXEC,
            Some(netlink::NETFILTER),
        )?;
        bind(&socket, &SocketAddrNetlink::new(0, 0))?;
        // The kernel announces held packets through this socket. While the socket's buffer is full, packets pass without being
        // held. So the buffer must be large.
        sockopt::set_socket_recv_buffer_size_force(&socket, 16 << 20)?;
        let mut queue = Self {
            socket,
            number: first,
            buffer: vec![0; 1 << 17],
        };
        loop {
            match queue.request(&wire::bind(queue.number)) {
                Ok(()) => break,
                // Another process uses this queue.
                Err(e)
                    if matches!(Errno::from_io_error(&e), Some(Errno::BUSY | Errno::PERM))
                        && queue.number < first.saturating_add(1000) =>
                {
                    queue.number += 1;
                }
                Err(e) => return Err(e),
            }
        }
        let bytes = if whole { WHOLE } else { HEADERS };
        queue.request(&wire::configure(queue.number, bytes, singly, MOST))?;
        Ok(queue)
    }

    pub(super) fn number(&self) -> u16 {
        self.number
    }

    /// Returns a descriptor that is readable when a packet waits.
    pub(super) fn fd(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }

    /// Returns the next packet, if there is one.
    pub(super) fn next(&mut self) -> io::Result<Option<Held<'_>>> {
        loop {
            let got = match recv(&self.socket, &mut self.buffer[..], RecvFlags::DONTWAIT) {
                Ok((got, _)) => got,
                Err(Errno::AGAIN) => return Ok(None),
                // Either the buffer was full, and some packets have passed without delay, or a signal interrupted the call.
                Err(Errno::NOBUFS | Errno::INTR) => continue,
                Err(e) => return Err(e.into()),
            };
            // The message is parsed twice, because the borrow checker does not accept a loop that conditionally returns a borrow.
            if matches!(wire::read(&self.buffer[..got]), Message::Packet { .. }) {
                let Message::Packet { id, bytes, length } = wire::read(&self.buffer[..got]) else {
                    unreachable!("the same bytes were just parsed as a packet");
                };
                return Ok(Some(Held { id, bytes, length }));
            }
        }
    }

    /// Gives the kernel the verdict on a packet. Does nothing if the kernel no longer holds the packet.
    pub(super) fn decide(&self, id: u32, verdict: Verdict, bytes: Option<&[u8]>) -> io::Result<()> {
        let message = wire::verdict(self.number, id, verdict, bytes);
        send(&self.socket, &message, SendFlags::empty())?;
        Ok(())
    }

    /// Sends a request and waits for the kernel's answer.
    fn request(&mut self, message: &[u8]) -> io::Result<()> {
        send(&self.socket, message, SendFlags::empty())?;
        loop {
            let (got, _) = recv(&self.socket, &mut self.buffer[..], RecvFlags::empty())?;
            match wire::read(&self.buffer[..got]) {
                Message::Answer(0) => return Ok(()),
                Message::Answer(errno) => return Err(io::Error::from_raw_os_error(errno)),
                Message::Packet { .. } | Message::Other => {}
            }
        }
    }
}
