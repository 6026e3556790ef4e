//! The router (`schism node program route`): the process that starts the program under test for each node. Every message between
//! clients, nodes and services passes through the router.
//!
//! ```text
//! clients ──socket──► router ──standard input──► n1, n2, …
//!                     │  ▲ ◄──standard output──
//!                     ▼  │
//!                     lin-kv, seq-kv, lww-kv, lin-tso
//! ```
//!
//! One thread owns the whole state and handles one [`Event`] after the other. The other threads do nothing but I/O with
//! programs and connections. Messages wait in a queue until the [`Network`] lets them arrive.
//!
//! Clients and the other `schism node program` subcommands connect to the router's socket and send lines. A line with a JSON object
//! is a message from a client to a node. Any other line is a command, which the router answers with one line (see
//! [`commands`](crate::commands)).

mod control;
mod nodes;

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, BinaryHeap},
    io::{self, BufRead, BufReader, Write},
    os::unix::net::{UnixListener, UnixStream},
    path::{Path, PathBuf},
    sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TryRecvError, sync_channel},
    time::{Duration, Instant},
};

use serde_json::{Value, json};

pub(crate) use self::control::PROBE;
use self::nodes::Member;
use crate::{
    Shown,
    layout::{Layout, at_socket},
    message::{Body, Message},
    network::{CLIENTS, Network},
    services::{self, Services},
    tally::Tally,
    trace::{self, Fate, Trace},
};

/// The capacity of the queue of events. If the queue is full, senders block. The queue is short, because commands that inject and
/// verify faults wait in it behind the messages of the programs.
const EVENTS: usize = 64;
/// The timeout for writing an answer to a client's socket.
const TAKE: Duration = Duration::from_secs(1);
/// The largest number of distinct mistakes that the router records. A mistake is, for example, a malformed message from a program.
const COMPLAINTS: usize = 20;

/// Something that the router has to react to. `life` tells the successive processes of a node apart, so that the router can
/// ignore the events of an earlier process.
#[derive(Debug)]
pub(crate) enum Event {
    /// A program wrote a line.
    Said {
        node: usize,
        life: u32,
        line: Vec<u8>,
    },
    /// A program ended.
    Ended { node: usize, life: u32 },
    /// A client or a subcommand has connected to the socket.
    Opened(u64, UnixStream),
    /// A connection sent a line.
    Asked(u64, String),
    /// A connection ended.
    Closed(u64),
    /// The process that started the router is gone, or wants the router to end.
    Over,
}

/// A connection to the socket.
#[derive(Debug)]
struct Connection {
    stream: UnixStream,
    /// The client's name in messages to nodes, such as `c0`.
    name: String,
    /// The requests that have no answer yet, each as a pair: (index of the node that was asked, `msg_id` of the request).
    open: BTreeSet<(usize, i64)>,
}

/// A message or a probe that is on its way.
#[derive(Debug)]
enum Load {
    Message(Message),
    /// A message that only tests a link, and never reaches a program. `of` is the connection that waits for the result, and
    /// `back` says whether the message is on its way back.
    Probe {
        of: u64,
        back: bool,
    },
}

/// A [`Load`] on its way from one process to another. Loads are ordered by the time of their arrival.
#[derive(Debug)]
struct UnderWay {
    at: Instant,
    serial: u64,
    sent: i64,
    /// The process that really sent the load. The message itself may name a wrong sender.
    from: String,
    to: String,
    load: Load,
}

impl PartialEq for UnderWay {
    fn eq(&self, other: &Self) -> bool {
        self.serial == other.serial
    }
}
impl Eq for UnderWay {}
impl PartialOrd for UnderWay {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for UnderWay {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at, self.serial).cmp(&(other.at, other.serial))
    }
}

/// The state of the router.
struct Router {
    dir: PathBuf,
    layout: Layout,
    members: Vec<Member>,
    network: Network,
    services: Services,
    connections: BTreeMap<u64, Connection>,
    /// The client names that the router used as the sender of its own requests, each with the index of the node that was asked.
    own: BTreeMap<String, usize>,
    /// How many names for clients were given out so far: `c0`, `c1` and so on. The router also uses such names for its own
    /// requests.
    clients: u64,
    /// The neighbours of every node; `None` until the workload needs them.
    topology: Option<Value>,
    under_way: BinaryHeap<Reverse<UnderWay>>,
    serial: u64,
    trace: Trace,
    tally: Tally,
    /// The mistakes of the programs. The number says how often each mistake was seen.
    complaints: Vec<(String, u64)>,
    events: SyncSender<Event>,
}

/// Runs the router until its standard input ends.
pub(crate) fn route(dir: &Path) -> io::Result<()> {
    let layout = Layout::load(dir)?;
    let listener = at_socket(dir, |path| UnixListener::bind(path))?;
    let (events, happened) = sync_channel(EVENTS);
    let over = events.clone();
    std::thread::spawn(move || {
        // Standard input is a pipe to which nobody writes. The pipe closes when the process at its other end ends, even if that
        // process is killed.
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        let _ = over.send(Event::Over);
    });
    let opened = events.clone();
    std::thread::spawn(move || listen(&listener, &opened));
    let trace = Trace::create(dir, &layout.shown)?;
    writeln!(io::stdout(), "ready")?;
    let mut router = Router {
        members: layout.nodes.iter().map(|name| Member::new(name)).collect(),
        network: Network::new(layout.seed, layout.usual()),
        services: Services::new(layout.seed),
        dir: dir.to_owned(),
        connections: BTreeMap::new(),
        own: BTreeMap::new(),
        clients: 0,
        topology: None,
        under_way: BinaryHeap::new(),
        serial: 0,
        trace,
        tally: Tally::default(),
        complaints: Vec::new(),
        events,
        layout,
    };
    router.run(&happened);
    router.end_all()
}

/// Accepts connections, and forwards their lines to the router as events. Each connection has a thread of its own.
fn listen(listener: &UnixListener, events: &SyncSender<Event>) {
    for (number, stream) in (0..).zip(listener.incoming()) {
        let Ok(stream) = stream else { continue };
        let Ok(from) = stream.try_clone() else {
            continue;
        };
        if events.send(Event::Opened(number, stream)).is_err() {
            return;
        }
        let events = events.clone();
        std::thread::spawn(move || {
            for line in BufReader::new(from).lines().map_while(Result::ok) {
                if events.send(Event::Asked(number, line)).is_err() {
                    return;
                }
            }
            let _ = events.send(Event::Closed(number));
        });
    }
}

impl Router {
    fn run(&mut self, happened: &Receiver<Event>) {
        loop {
            let event = match happened.try_recv() {
                Err(TryRecvError::Empty) => {
                    self.trace.flush();
                    match self.under_way.peek() {
                        None => happened.recv().map_err(|_| RecvTimeoutError::Disconnected),
                        Some(Reverse(next)) => {
                            let wait = next.at.saturating_duration_since(Instant::now());
                            happened.recv_timeout(wait)
                        }
                    }
                }
                Err(TryRecvError::Disconnected) => return,
                Ok(event) => Ok(event),
            };
            match event {
                Ok(Event::Over) | Err(RecvTimeoutError::Disconnected) => return,
                Ok(event) => self.handle(event),
                Err(RecvTimeoutError::Timeout) => {}
            }
            while let Some(Reverse(next)) = self.under_way.peek()
                && next.at <= Instant::now()
            {
                let Some(Reverse(next)) = self.under_way.pop() else {
                    break;
                };
                self.arrive(next);
            }
        }
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Said { node, life, line } if self.members[node].life == life => {
                match Message::read(&line) {
                    Ok(message) => self.said(node, message),
                    Err(why) => self.complain(node, &why),
                }
            }
            Event::Ended { node, life } if self.members[node].life == life => self.ended(node),
            Event::Said { .. } | Event::Ended { .. } | Event::Over => {}
            Event::Opened(number, stream) => {
                let _ = stream.set_write_timeout(Some(TAKE));
                let connection = Connection {
                    stream,
                    name: self.new_client(),
                    open: BTreeSet::new(),
                };
                self.connections.insert(number, connection);
            }
            Event::Closed(number) => drop(self.connections.remove(&number)),
            Event::Asked(number, line) if line.starts_with('{') => self.asked(number, &line),
            Event::Asked(number, line) => {
                if let Some(answer) = self.obey(number, &line) {
                    self.answer(number, &answer);
                }
            }
        }
    }

    fn new_client(&mut self) -> String {
        self.clients += 1;
        format!("c{}", self.clients - 1)
    }

    /// Sends a line to a connection. If the write fails, the error is ignored, because the connection is about to end.
    fn answer(&mut self, number: u64, line: &Value) {
        if let Some(connection) = self.connections.get_mut(&number) {
            let _ = writeln!(connection.stream, "{line}");
        }
    }

    /// Handles the request of a client: `{"dest": "n1", "body": {…}}`.
    fn asked(&mut self, number: u64, line: &str) {
        let Ok(Value::Object(mut asked)) = serde_json::from_str(line) else {
            return;
        };
        let dest = asked.get("dest").and_then(Value::as_str);
        let node = dest.and_then(|dest| self.position(dest));
        let (Some(node), Some(Value::Object(body))) = (node, asked.remove("body")) else {
            return;
        };
        let Some(connection) = self.connections.get_mut(&number) else {
            return;
        };
        let message = Message {
            src: connection.name.clone(),
            dest: self.layout.nodes[node].clone(),
            body,
        };
        let asked = message.number().unwrap_or(0);
        if !self.members[node].is_ready() {
            let why = format!("{} is not ready", message.dest);
            let refused = refusal(11, &why, asked);
            return self.answer(number, &refused);
        }
        connection.open.insert((node, asked));
        self.tally.asked(&message, trace::now());
        self.send(CLIENTS, message);
    }

    /// Handles a message that a program sent.
    fn said(&mut self, node: usize, message: Message) {
        let from = self.layout.nodes[node].clone();
        let dest = message.dest.as_str();
        if let Some(asked) = self.own.get(dest).copied() {
            self.count(&message);
            self.trace.show(Shown::Received, &message);
            return self.answered_us(asked, &message);
        }
        if self.position(dest).is_some() || services::NAMES.contains(&dest) {
            return self.send(&from, message);
        }
        let number = dest.strip_prefix('c').and_then(|n| n.parse::<u64>().ok());
        // Also accept a message to a client that has already left: the program did nothing wrong.
        if number.is_some_and(|n| n < self.clients) {
            return self.send(&from, message);
        }
        let hint = match dest {
            "n0" => ". Node names start at n0 if you add --set target.first=0",
            _ => "",
        };
        let what = format!(
            "sent {} to {dest:?}, which does not exist; valid destinations are {}, the services {}, and clients that have sent \
             a request{hint}",
            message.kind(),
            self.layout.nodes.join(", "),
            services::NAMES.join(", ")
        );
        self.complain(node, &what);
    }

    /// Counts a message that was just sent.
    fn count(&mut self, message: &Message) {
        self.tally.all += 1;
        self.trace.show(Shown::Sent, message);
    }

    /// Sends a message over the simulated network.
    fn send(&mut self, from: &str, message: Message) {
        self.count(&message);
        let to = message.dest.clone();
        let is_service = |name: &str| services::NAMES.contains(&name);
        let is_server = |name: &str| is_service(name) || self.position(name).is_some();
        let between_servers = is_server(from) && is_server(&to);
        self.tally.between_servers += u64::from(between_servers);
        let late = if is_service(from) || is_service(&to) {
            vec![self.network.delay_to_service(from, &to)]
        } else if between_servers && from != to {
            self.network.fate(from, &to)
        } else {
            vec![Duration::ZERO]
        };
        if late.is_empty() {
            self.trace.add(trace::now(), Fate::Lost, &message);
        }
        for late in late {
            self.post(late, from, &to, Load::Message(message.clone()));
        }
    }

    fn post(&mut self, late: Duration, from: &str, to: &str, load: Load) {
        self.serial += 1;
        self.under_way.push(Reverse(UnderWay {
            at: Instant::now() + late,
            serial: self.serial,
            sent: trace::now(),
            from: from.to_owned(),
            to: to.to_owned(),
            load,
        }));
    }

    /// Delivers a message or a probe whose delay is over.
    fn arrive(&mut self, arrived: UnderWay) {
        let UnderWay {
            from,
            to,
            sent,
            load,
            serial,
            ..
        } = arrived;
        let message = match load {
            Load::Probe { of, back } => return self.probed(of, back, &from, &to),
            Load::Message(message) => message,
        };
        if services::NAMES.contains(&to.as_str()) {
            self.trace.add(sent, Fate::Arrived, &message);
            if let Some(mut body) = self.services.answer(&to, &message.src, &message.body) {
                if let Some(number) = message.body.get("msg_id") {
                    body.insert("in_reply_to".to_owned(), number.clone());
                }
                let answer = Message {
                    src: to.clone(),
                    dest: from,
                    body,
                };
                self.send(&to, answer);
            }
            return;
        }
        let Some(node) = self.position(&to) else {
            return self.pass_to_client(&from, &message);
        };
        let fate = if self.network.drops(&from, &to) {
            Fate::Cut
        } else {
            match self.members[node].process() {
                None => Fate::Nobody,
                Some(process) => {
                    process.tell(message.line(serial));
                    Fate::Arrived
                }
            }
        };
        self.trace.add(sent, fate, &message);
    }

    /// Passes an answer to the client that waits for it.
    fn pass_to_client(&mut self, from: &str, message: &Message) {
        if self.network.drops(CLIENTS, from) {
            return;
        }
        self.tally.answered(message, trace::now());
        self.trace.show(Shown::Received, message);
        let waits = |(_, c): &(&u64, &mut Connection)| c.name == message.dest;
        let Some((number, connection)) = self.connections.iter_mut().find(waits) else {
            return;
        };
        let number = *number;
        if let Some(asked) = message.answers() {
            connection.open.retain(|(_, open)| *open != asked);
        }
        self.answer(number, &Value::Object(message.body.clone()));
    }

    /// Records a mistake of a program, for the author of the program.
    fn complain(&mut self, node: usize, what: &str) {
        let what = format!("{} {what}", self.layout.nodes[node]);
        // Lines that differ only in their numbers count as one mistake.
        let shape = |text: &str| text.replace(|c: char| c.is_ascii_digit(), "");
        let is_same = |(known, _): &&mut (String, u64)| shape(known) == shape(&what);
        if let Some((_, times)) = self.complaints.iter_mut().find(is_same) {
            *times += 1;
        } else if self.complaints.len() < COMPLAINTS {
            self.complaints.push((what, 1));
        }
    }

    fn position(&self, name: &str) -> Option<usize> {
        self.layout.nodes.iter().position(|node| node == name)
    }
}

/// Returns the body of an error that the router sends on behalf of a node.
fn refusal(code: u32, text: &str, to: i64) -> Value {
    json!({ "type": "error", "code": code, "text": text, "in_reply_to": to })
}

/// Returns the fields of a JSON object.
fn body(value: Value) -> Body {
    match value {
        Value::Object(fields) => fields,
        _ => Body::new(),
    }
}
