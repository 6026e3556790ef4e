//! Takes the frames between the nodes away from the bridge, and hands them to this process. The nodes keep their addresses, and the
//! frames of clients and of SSH still cross the bridge.
//!
//! Isolated ports of a bridge reach only the bridge itself (bridge(8)). A packet socket on each port sees its frames all the same, and
//! can send frames to its node (packet(7)).
#![expect(
    unsafe_code,
    reason = "rustix has neither the address nor the options of packet sockets"
)]

use std::{
    io,
    os::fd::{AsRawFd as _, OwnedFd},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::JoinHandle,
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    net::{
        AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netdevice, recv, send,
        socket_with,
    },
};

use crate::{
    LabError,
    config::{CONTROL, address},
    network::ip,
};

/// The length of the `virtio_net_hdr` before each frame. With it, segmentation and checksums can stay undone, as on the bridge.
const HEADER: usize = 10;

/// The time after which the thread looks whether it should end.
const LOOK: Timespec = Timespec {
    tv_sec: 0,
    tv_nsec: 50_000_000,
};

/// The ports of the nodes of a lab, in their order.
#[derive(Debug, Clone)]
pub struct Ports(Arc<[OwnedFd]>);

/// While this exists, a frame gets from one node to another only through [`Ports::send`].
#[derive(Debug)]
pub struct Tap {
    nodes: usize,
    is_over: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Ports {
    /// Opens the ports of so many nodes. The caller must be in the lab's control network.
    pub fn open(nodes: usize) -> Result<Self, LabError> {
        let each = (1..=nodes).map(|number| open(&format!("v{number}")));
        let all = each.collect::<io::Result<_>>();
        all.map(Self)
            .map_err(LabError::io("opening", "a packet socket"))
    }

    /// Delivers a frame. It is lost if the node has no room for it.
    pub fn send(&self, to: usize, frame: &[u8]) {
        let _ = send(&self.0[to], frame, SendFlags::DONTWAIT);
    }

    /// Calls `arrived` with the sender, the receiver and the bytes of each frame: a `virtio_net_hdr`, and then Ethernet.
    pub fn tap(
        self,
        arrived: impl Fn(usize, usize, &[u8]) + Send + 'static,
    ) -> Result<Tap, LabError> {
        let (nodes, is_over) = (self.0.len(), Arc::new(AtomicBool::new(false)));
        let ends = Arc::clone(&is_over);
        let thread = std::thread::Builder::new().name("schism-switch".to_owned());
        let thread = thread.spawn(move || self.listen(&ends, &arrived));
        let thread = Some(thread.map_err(LabError::io("starting", "a thread"))?);
        let tap = Tap {
            nodes,
            is_over,
            thread,
        };
        tap.isolate("on").map(|()| tap)
    }

    fn listen(&self, is_over: &AtomicBool, arrived: &dyn Fn(usize, usize, &[u8])) {
        // Each message of the servers waits for this thread. Without the priority, it only waits longer.
        let _ = rustix::process::setpriority_process(Some(rustix::thread::gettid()), -15);
        let mut ports = Vec::from_iter(self.0.iter().map(|it| PollFd::new(it, PollFlags::IN)));
        let mut buffer = vec![0; 1 << 17];
        while !is_over.load(Ordering::Relaxed) {
            let _ = poll(&mut ports, Some(&LOOK));
            for from in (0..ports.len()).filter(|at| !ports[*at].revents().is_empty()) {
                let Ok((length, _)) = recv(&self.0[from], &mut buffer[..], RecvFlags::DONTWAIT)
                else {
                    continue;
                };
                // The hardware address of a node ends with its IP address.
                let is_for = |to: usize| {
                    buffer[HEADER] & 1 == 1
                        || buffer[HEADER + 2..HEADER + 6] == address(to as u8 + 1).octets()
                };
                for to in (0..ports.len()).filter(|to| *to != from && is_for(*to)) {
                    arrived(from, to, &buffer[..length]);
                }
            }
        }
    }
}

impl Tap {
    fn isolate(&self, word: &str) -> Result<(), LabError> {
        let line = |number| format!("link set v{number} type bridge_slave isolated {word}\n");
        ip(&String::from_iter((1..=self.nodes).map(line)))
    }

    /// Gives the frames back to the bridge.
    pub fn close(self) -> Result<(), LabError> {
        self.isolate("off")
    }
}

impl Drop for Tap {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn open(port: &str) -> io::Result<OwnedFd> {
    let socket = socket_with(
        AddressFamily::PACKET,
        SocketType::RAW,
        SocketFlags::CLOEXEC,
        None,
    )?;
    set(&socket, libc::SOL_PACKET, libc::PACKET_VNET_HDR, &1)?;
    set(&socket, libc::SOL_PACKET, libc::PACKET_IGNORE_OUTGOING, &1)?;
    for buffer in [libc::SO_RCVBUFFORCE, libc::SO_SNDBUFFORCE] {
        // With the usual size, a burst may lose frames.
        let _ = set(&socket, libc::SOL_SOCKET, buffer, &(16 << 20));
    }
    // Leaves out the frames for the bridge itself.
    let order = |code: u32, jf, k| libc::sock_filter {
        code: code as u16,
        jt: 0,
        jf,
        k,
    };
    let mut orders = [
        order(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, 0, 2),
        order(libc::BPF_JMP | libc::BPF_JEQ, 1, CONTROL.to_bits()),
        order(libc::BPF_RET, 0, 0),
        order(libc::BPF_RET, 0, u32::MAX),
    ];
    let filter = libc::sock_fprog {
        len: orders.len() as u16,
        filter: orders.as_mut_ptr(),
    };
    set(&socket, libc::SOL_SOCKET, libc::SO_ATTACH_FILTER, &filter)?;
    let place = libc::sockaddr_ll {
        sll_family: libc::AF_PACKET as u16,
        sll_protocol: (libc::ETH_P_ALL as u16).to_be(),
        sll_ifindex: netdevice::name_to_index(&socket, port)? as i32,
        sll_hatype: 0,
        sll_pkttype: 0,
        sll_halen: 0,
        sll_addr: [0; 8],
    };
    // SAFETY: the pointer and the length are those of `place`, which the kernel only reads.
    checked(unsafe {
        libc::bind(
            socket.as_raw_fd(),
            (&raw const place).cast(),
            size_of_val(&place) as u32,
        )
    })?;
    Ok(socket)
}

fn set<T>(socket: &OwnedFd, level: i32, name: i32, value: &T) -> io::Result<()> {
    let (start, length) = (std::ptr::from_ref(value).cast(), size_of::<T>() as u32);
    // SAFETY: the pointer and the length are those of `value`, which the kernel only reads.
    checked(unsafe { libc::setsockopt(socket.as_raw_fd(), level, name, start, length) })
}

fn checked(result: i32) -> io::Result<()> {
    (result == 0)
        .then_some(())
        .ok_or_else(io::Error::last_os_error)
}
