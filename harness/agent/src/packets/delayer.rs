//! The main loop of the process that delays packets. Packets arrive from a netfilter queue, and wait in a heap until their
//! release time. One thread handles all packets.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BinaryHeap},
    io,
    net::IpAddr,
    time::{Duration, Instant},
};

use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64;
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::Errno,
};

use super::{
    copies::Copies,
    fate::{Fate, Link},
    packet,
    queue::{Held, Queue},
    treatment::Rule,
    wire::Verdict,
};

pub(super) struct Delayer {
    queue: Queue,
    copies: Option<Copies>,
    links: Vec<Link>,
    /// The link of each peer, and whether it is the one that leads to the peer.
    by_address: BTreeMap<(IpAddr, bool), usize>,
    waiting: BinaryHeap<Reverse<Waiting>>,
    rng: Pcg64,
    start: Instant,
    count: u64,
}

/// A packet that waits for its release time. Packets with the same release time leave in the order of their arrival.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Waiting {
    at: Duration,
    count: u64,
    id: u32,
    /// The new bytes of the packet, if it was damaged.
    instead: Option<Vec<u8>>,
    copy: Option<Vec<u8>>,
    is_outgoing: bool,
}

/// The largest number of packets to take from the queue before checking the heap again.
const BATCH: usize = 256;

impl Delayer {
    /// Opens the netfilter queue with the number `first`. If that queue is in use, opens the next free one.
    pub(super) fn open(rules: Vec<Rule>, seed: u64, first: u16) -> io::Result<Self> {
        let any = |is: fn(&Rule) -> bool| rules.iter().any(is);
        let singly = any(|r| r.treatment.singly());
        let whole = any(|r| r.treatment.whole());
        let copies = any(|r| r.treatment.duplicate > 0.0)
            .then(Copies::open)
            .transpose()?;
        let mut by_address = BTreeMap::new();
        let mut links = Vec::new();
        for rule in rules {
            by_address.extend(
                rule.peers
                    .into_iter()
                    .map(|ip| ((ip, rule.is_outgoing), links.len())),
            );
            links.push(Link::new(rule.treatment));
        }
        Ok(Self {
            queue: Queue::open(first, singly, whole)?,
            copies,
            links,
            by_address,
            waiting: BinaryHeap::new(),
            rng: Pcg64::seed_from_u64(seed),
            start: Instant::now(),
            count: 0,
        })
    }

    pub(super) fn queue_number(&self) -> u16 {
        self.queue.number()
    }

    /// Runs until an error occurs.
    pub(super) fn run(mut self) -> io::Result<()> {
        loop {
            self.release()?;
            let timeout = self.waiting.peek().map(|Reverse(first)| {
                let wait = first.at.saturating_sub(self.start.elapsed());
                Timespec::try_from(wait).expect("every delay fits in a `Timespec`")
            });
            match poll(
                &mut [PollFd::from_borrowed_fd(self.queue.fd(), PollFlags::IN)],
                timeout.as_ref(),
            ) {
                Ok(_) | Err(Errno::INTR) => {}
                Err(e) => return Err(e.into()),
            }
            for _ in 0..BATCH {
                if !self.take()? {
                    break;
                }
            }
        }
    }

    /// Releases the packets whose time has come.
    fn release(&mut self) -> io::Result<()> {
        let now = self.start.elapsed();
        while let Some(Reverse(first)) = self.waiting.peek()
            && first.at <= now
        {
            let Reverse(due) = self.waiting.pop().expect("`peek` just returned a packet");
            self.queue
                .decide(due.id, Verdict::Accept, due.instead.as_deref())?;
            if let (Some(copy), Some(copies)) = (due.copy, &mut self.copies) {
                copies.send(&copy, due.is_outgoing);
            }
        }
        Ok(())
    }

    /// Takes the next packet from the queue, and decides what happens to it. Returns false if the queue is empty.
    fn take(&mut self) -> io::Result<bool> {
        let Some(Held { id, bytes, length }) = self.queue.next()? else {
            return Ok(false);
        };
        let ends = packet::ends(bytes).map(|(from, to)| [(from, false), (to, true)]);
        let link = (ends.iter().flatten()).find_map(|end| self.by_address.get_key_value(end));
        let is_copy = self.copies.as_mut().is_some_and(|it| it.is_back(bytes));
        let Some((&(_, is_outgoing), &link)) = link.filter(|_| !is_copy) else {
            self.queue.decide(id, Verdict::Accept, None)?;
            return Ok(true);
        };
        let link = &mut self.links[link];
        match link.fate(self.start.elapsed(), length, &mut self.rng) {
            Fate::Dropped => self.queue.decide(id, Verdict::Drop, None)?,
            Fate::Delivered { at, twice, damaged } => {
                let rng = &mut self.rng;
                let instead = damaged.then(|| {
                    let mut bytes = bytes.to_vec();
                    packet::damage(&mut bytes, link.treatment.undetected, |bits| {
                        rng.random_range(0..bits)
                    });
                    bytes
                });
                let copy = twice.then(|| instead.clone().unwrap_or_else(|| bytes.to_vec()));
                self.count += 1;
                self.waiting.push(Reverse(Waiting {
                    at,
                    count: self.count,
                    id,
                    instead,
                    copy,
                    is_outgoing,
                }));
            }
        }
        Ok(true)
    }
}
