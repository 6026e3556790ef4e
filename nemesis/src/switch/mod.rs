//! A switch between the nodes of a lab. It delays and drops packets, and resets connections as a firewall does. It reads no data and
//! acknowledges none that a node has not, so TLS makes no difference, and the timers of TCP work as on any network.
//!
//! A *piece* is a packet with data that was not sent before. That is mostly one write of a server.

mod frame;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use parking_lot::{Mutex, MutexGuard};

use self::frame::{ACK, FIN, Payload, RST, SYN, Segment, is_after};

/// The number of bytes that a link holds. Further packets are lost.
const LINK_CAPACITY: usize = 32 << 20;

/// The positions of a sender and a receiver.
pub(crate) type Link = (usize, usize);

/// One direction of a connection: its link and its ports.
type Way = (Link, [u16; 2]);

/// What a link does.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Rule {
    #[default]
    Open,
    /// Data waits. Handshakes and acknowledgements pass, also those that ride on the data, so the other direction works.
    Hold,
    /// All packets are lost.
    Cut,
}

/// What a link can do to a packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// It holds or drops it.
    Stopped,
    /// It lets a held one pass.
    Released,
}

/// The switch. Its copies share their state.
#[derive(Clone)]
pub struct Switch(Arc<Mutex<SwitchState>>);

type Deliver = Box<dyn Fn(usize, &[u8]) + Send>;

pub(crate) struct SwitchState {
    deliver: Deliver,
    link_states: BTreeMap<Link, LinkState>,
    flows: BTreeMap<Way, Flow>,
    /// The number of packets that have arrived.
    pub(crate) arrived: u64,
    /// The number of the servers' packets that were held or dropped.
    pub(crate) stopped: u64,
}

/// The state of a link.
#[derive(Default)]
struct LinkState {
    rule: Rule,
    /// The number of pieces that may pass although they are held.
    credit: u32,
    /// The number of pieces that were sent.
    pieces: u64,
    /// The number of packets that were held or dropped.
    stopped: u64,
    /// The number of held pieces that a credit has let pass.
    released: u64,
    waiting: VecDeque<Packet>,
    bytes: usize,
}

/// The state of one direction of a connection.
#[derive(Default)]
struct Flow {
    last: Segment,
    /// The end of the data that was sent and not dropped.
    end: u32,
    /// The end of the data that was delivered.
    delivered: Option<u32>,
    /// The number of its packets that wait.
    waiting: usize,
    /// The number of bytes since the last healing.
    bytes: u64,
    is_held: bool,
    is_stranded: bool,
    /// Whether its sender was told that the connection is gone.
    is_reset: bool,
    is_closed: bool,
}

struct Packet {
    number: u64,
    segment: Option<Segment>,
    is_piece: bool,
    frame: Vec<u8>,
}

fn back(((from, to), [own, other]): Way) -> Way {
    ((to, from), [other, own])
}

impl Switch {
    /// Returns a switch whose links are open. It calls `deliver` with the position of a node, and a frame for it.
    pub fn new(deliver: impl Fn(usize, &[u8]) + Send + 'static) -> Self {
        let (link_states, flows) = Default::default();
        Self(Arc::new(Mutex::new(SwitchState {
            deliver: Box::new(deliver),
            link_states,
            flows,
            arrived: 0,
            stopped: 0,
        })))
    }

    /// Takes a frame that one node has sent to another: a `virtio_net_hdr`, and then Ethernet.
    pub fn take(&self, from: usize, to: usize, frame: &[u8]) {
        self.lock().take((from, to), frame);
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, SwitchState> {
        self.0.lock()
    }
}

impl SwitchState {
    fn take(&mut self, link: Link, frame: &[u8]) {
        let link_state = self.link_states.entry(link).or_default();
        let segment = match frame::read(frame) {
            Payload::Notice if link_state.rule == Rule::Cut => return,
            Payload::Local | Payload::Notice => return (self.deliver)(link.1, frame),
            Payload::Datagram => None,
            Payload::Tcp(segment) => Some(segment),
        };
        self.arrived += 1;
        let (mut is_piece, mut waits) = (true, link_state.rule == Rule::Hold);
        let mut is_lost = link_state.rule == Rule::Cut;
        if let Some(it) = segment {
            let new = || Flow {
                end: it.seq,
                ..Flow::default()
            };
            let flow = self.flows.entry((link, it.ports)).or_insert_with(new);
            if it.flags & SYN != 0 && flow.waiting == 0 {
                *flow = new();
            }
            if flow.is_reset {
                if it.flags & RST == 0 {
                    (self.deliver)(link.0, &it.refusal().frame());
                }
                return;
            }
            let (is_new, closes) = (is_after(it.end(), flow.end), it.flags & (FIN | RST) != 0);
            is_piece = is_new && it.length > 0;
            waits = flow.is_stranded
                || (waits || flow.is_held) && (it.length > 0 || closes && flow.waiting > 0);
            // What is sent again already waits.
            is_lost |= waits
                && (it.length > 0 && !is_new && flow.waiting > 0
                    || link_state.bytes > LINK_CAPACITY);
            if waits
                && !flow.is_stranded
                && link_state.rule != Rule::Cut
                && let Some(news) = it.news(&flow.last)
            {
                (self.deliver)(link.1, &news.frame());
            }
            (flow.last, flow.is_closed) = (it, flow.is_closed || closes);
            flow.bytes += u64::from(it.length);
            if !is_lost {
                flow.waiting += usize::from(waits);
                flow.end = if is_piece { it.end() } else { flow.end };
            }
        } else {
            is_lost |= waits && link_state.bytes > LINK_CAPACITY;
        }
        link_state.pieces += u64::from(is_piece);
        link_state.stopped += u64::from(is_lost || waits);
        self.stopped += u64::from(is_lost || waits);
        if is_lost {
            return;
        }
        if !waits {
            return self.pass(link, segment, frame);
        }
        link_state.bytes += frame.len();
        link_state.waiting.push_back(Packet {
            number: self.arrived,
            segment,
            is_piece,
            frame: frame.to_vec(),
        });
        if link_state.credit > 0 {
            self.drain(link, 0);
        }
    }

    fn pass(&mut self, link: Link, segment: Option<Segment>, frame: &[u8]) {
        if let Some(it) = segment.filter(|it| it.end() != it.seq)
            && let Some(flow) = self.flows.get_mut(&(link, it.ports))
        {
            flow.delivered = Some(it.end());
        }
        (self.deliver)(link.1, frame);
    }

    /// Delivers what need not wait on a link, and the held packets up to the number `until`.
    pub(crate) fn drain(&mut self, link: Link, until: u64) {
        let mut link_state = self.link_states.remove(&link).unwrap_or_default();
        let mut is_first = true;
        for packet in std::mem::take(&mut link_state.waiting) {
            let flow = packet
                .segment
                .and_then(|it| self.flows.get_mut(&(link, it.ports)));
            let is_stuck =
                link_state.rule == Rule::Cut || flow.as_ref().is_some_and(|it| it.is_stranded);
            let is_held = (link_state.rule == Rule::Hold
                || flow.as_ref().is_some_and(|it| it.is_held))
                && packet.number > until;
            if is_stuck || is_held && link_state.credit == 0 && (packet.is_piece || !is_first) {
                is_first &= is_stuck;
                link_state.waiting.push_back(packet);
                continue;
            }
            flow.into_iter().for_each(|flow| flow.waiting -= 1);
            link_state.credit -= u32::from(is_held && packet.is_piece);
            link_state.released += u64::from(is_held && packet.is_piece);
            link_state.bytes -= packet.frame.len();
            self.pass(link, packet.segment, &packet.frame);
        }
        self.link_states.insert(link, link_state);
    }

    /// Gives links a rule, and lets so many pieces pass on each all the same.
    pub(crate) fn set(&mut self, links: &[Link], rule: Option<Rule>, credit: u32) {
        if rule == Some(Rule::Open) {
            let flows = self
                .flows
                .iter_mut()
                .filter(|(way, _)| links.contains(&way.0));
            flows.for_each(|(_, flow)| (flow.is_held, flow.is_stranded) = (false, false));
        }
        for link in links {
            let link_state = self.link_states.entry(*link).or_default();
            (link_state.rule, link_state.credit) = (rule.unwrap_or(link_state.rule), credit);
            self.drain(*link, 0);
        }
    }

    /// Returns the connections of these links, or only the busiest of each.
    fn ways(&self, links: &[Link], only_busiest: bool) -> Vec<Way> {
        let of = |link: &Link| {
            let all = self.flows.range((*link, [0; 2])..=(*link, [u16::MAX; 2]));
            let mut all = Vec::from_iter(
                all.filter(|(_, it)| it.waiting > 0 || !it.is_closed && !it.is_reset),
            );
            all.sort_by_key(|(_, it)| std::cmp::Reverse(it.bytes));
            all.into_iter()
                .map(|(way, _)| *way)
                .take(if only_busiest { 1 } else { usize::MAX })
        };
        links.iter().flat_map(of).collect()
    }

    /// Holds the data of the busiest connection of each link. Returns their number.
    pub(crate) fn hold_busiest(&mut self, links: &[Link]) -> usize {
        let ways = self.ways(links, true);
        ways.iter()
            .for_each(|way| self.flows.entry(*way).or_default().is_held = true);
        ways.len()
    }

    /// Holds all packets of present connections, in both directions. Returns how many ends it has found.
    pub(crate) fn strand(&mut self, links: &[Link], only_busiest: bool) -> usize {
        let ways = self.ways(links, only_busiest);
        for way in ways.iter().flat_map(|way| [*way, back(*way)]) {
            self.flows
                .entry(way)
                .and_modify(|flow| flow.is_stranded = true);
        }
        ways.len()
    }

    /// Tells the senders on these links that their connections are gone, and returns how many it has told. What they have sent can
    /// still arrive, unless the receiver is told, too.
    pub(crate) fn reset(&mut self, links: &[Link], only_busiest: bool) -> usize {
        let ways = self.ways(links, only_busiest);
        for way in &ways {
            let delivered = self.flows.get(&back(*way)).and_then(|it| it.delivered);
            let flow = self.flows.entry(*way).or_default();
            let mut reset = flow.last.refusal();
            // A reset with another number than the next is challenged (RFC 5961), and the challenge gets the right one.
            let is_newer = |end: &u32| flow.last.flags & ACK == 0 || is_after(*end, reset.seq);
            reset.seq = delivered.filter(is_newer).unwrap_or(reset.seq);
            flow.is_reset = true;
            (self.deliver)(way.0.0, &reset.frame());
            let (link, ports) = back(*way);
            let link_state = self.link_states.entry(link).or_default();
            link_state
                .waiting
                .retain(|it| it.segment.is_none_or(|it| it.ports != ports));
            link_state.bytes = link_state.waiting.iter().map(|it| it.frame.len()).sum();
            self.flows
                .entry((link, ports))
                .and_modify(|flow| flow.waiting = 0);
        }
        ways.len()
    }

    /// Opens all links and connections, and delivers what waits.
    pub(crate) fn heal(&mut self) {
        for flow in self.flows.values_mut() {
            flow.bytes = 0;
        }
        self.set(
            &Vec::from_iter(self.link_states.keys().copied()),
            Some(Rule::Open),
            0,
        );
        self.flows
            .retain(|_, flow| !flow.is_closed && !flow.is_reset);
    }

    /// Returns the number and the link of the held piece that has waited longest on these links.
    pub(crate) fn oldest(&self, links: &[Link]) -> Option<(u64, Link)> {
        let each = links.iter().filter_map(|link| {
            let link_state = self
                .link_states
                .get(link)
                .filter(|link_state| link_state.rule == Rule::Hold)?;
            let is_stranded = |it: Segment| {
                self.flows
                    .get(&(*link, it.ports))
                    .is_some_and(|it| it.is_stranded)
            };
            let first = link_state
                .waiting
                .iter()
                .find(|it| it.is_piece && !it.segment.is_some_and(is_stranded))?;
            Some((first.number, *link))
        });
        each.min()
    }

    /// Returns how often these links together have had an effect.
    pub(crate) fn count(&self, links: &[Link], effect: Effect) -> u64 {
        let link_states = links.iter().filter_map(|it| self.link_states.get(it));
        let of = |link_state: &LinkState| match effect {
            Effect::Stopped => link_state.stopped,
            Effect::Released => link_state.released,
        };
        link_states.map(of).sum()
    }

    /// Returns the number of pieces that were sent on a link.
    pub(crate) fn pieces(&self, link: Link) -> u64 {
        self.link_states
            .get(&link)
            .map_or(0, |link_state| link_state.pieces)
    }
}
