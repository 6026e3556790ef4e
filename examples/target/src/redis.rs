//! An example of how to add a database to schism. The database is Redis, and all clients use the same server. The example supports
//! the built-in counter workload, and the workload in `tickets.rs`.

use std::{
    io,
    time::{Duration, Instant},
};

use schism::{
    control::{Cluster, Command, Daemon, Daemons, Error, Node, Processes, RemoteExt as _, System},
    kit::{self, AsClient, Certainty, Counter, ErrorClass, Key, Service, Session, WorkloadClient},
    workloads::Counters,
};
use serde::{Deserialize, Serialize};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
};

use crate::tickets::Tickets;

const PORT: u16 = 6379;
const HOME: &str = "/var/lib/schism-redis";
const LOG: &str = "/var/log/schism-redis.log";

/// The target `dispenser`. This example builds a program named `tickets`, so the command to run it is `tickets run dispenser`.
pub(crate) struct Product;

/// The settings under `target:` in a configuration, or after `--set target.` on the command line.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Options {
    durable: bool,
}

impl kit::Product for Product {
    type Options = Options;

    const NAME: &'static str = "dispenser";
    const ABOUT: &'static str =
        "one Redis, on the first node; needs a lab (root) or hosts with redis-server";
    const OPTIONS: &'static [(&'static str, &'static str)] =
        &[("durable", "answers only once the change is on disk")];
    /// `tickets explain refused` prints the meaning of that class.
    const ERROR_CLASSES: &'static [ErrorClass] = &[REFUSED, LOST];

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        // schism assigns a node to each client. This example ignores that node, and connects every client to the first node.
        let first = nodes
            .first()
            .map_or_else(String::new, |node| node.address.clone());
        let connect = move |_: Node| {
            let first = first.clone();
            async move { Client::open(&first).await.map(AsClient) }
        };
        let redis = Redis {
            nodes,
            durable: options.durable,
        };
        Ok(Service::new(redis)
            .serves::<Counters, _, _>(connect.clone())
            .serves::<Tickets, _, _>(connect))
    }

    /// Adds the word `durable` to the name of a run if the option `durable` is set, because the database then promises more.
    fn variant(options: &Options) -> Option<String> {
        options.durable.then(|| "durable".to_owned())
    }
}

/// A connection to the server.
struct Client(BufReader<TcpStream>);

const REFUSED: ErrorClass = ErrorClass::new(
    "refused",
    "Redis refused the command, so the operation did not take effect",
);
const LOST: ErrorClass = ErrorClass::new(
    "connection-lost",
    "no complete answer came, so a change may have taken effect",
);

/// An error of a call.
#[derive(Debug)]
enum Wrong {
    /// Redis refused the command.
    Refused(String),
    /// The connection broke.
    Lost(io::Error),
    /// Redis holds a value that no client could have written.
    Corrupt(String),
}

impl std::fmt::Display for Wrong {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Refused(why) | Self::Corrupt(why) => f.write_str(why),
            Self::Lost(why) => why.fmt(f),
        }
    }
}

impl Client {
    async fn open(address: &str) -> Result<Self, String> {
        let stream = TcpStream::connect((address, PORT)).await;
        stream
            .map(|s| Self(BufReader::new(s)))
            .map_err(|e| e.to_string())
    }

    /// Sends a command, and returns the integer in the answer. The value of a missing key is 0.
    async fn ask(&mut self, command: &str) -> Result<i64, Wrong> {
        let lost = Wrong::Lost;
        let corrupt = |said: &str| Wrong::Corrupt(format!("{command}: {said:.200}"));
        self.0
            .write_all(format!("{command}\r\n").as_bytes())
            .await
            .map_err(lost)?;
        let line = self.line().await?;
        match line.split_at_checked(1) {
            // Redis has no code for this error, only a fixed message.
            Some(("-", why @ "ERR value is not an integer or out of range")) => Err(corrupt(why)),
            Some(("-", why)) => Err(Wrong::Refused(why.to_owned())),
            Some((":", number)) => number
                .parse()
                .map_err(|_| lost(io::ErrorKind::InvalidData.into())),
            Some(("$", "-1")) => Ok(0),
            Some(("$", _)) => {
                let value = self.line().await?;
                value.parse().map_err(|_| corrupt(&value))
            }
            _ => Err(Wrong::Lost(io::ErrorKind::UnexpectedEof.into())),
        }
    }

    async fn line(&mut self) -> Result<String, Wrong> {
        let mut line = Vec::new();
        self.0
            .read_until(b'\n', &mut line)
            .await
            .map_err(Wrong::Lost)?;
        // A line that was cut off could look like another value.
        match line.ends_with(b"\n") {
            true => Ok(String::from_utf8_lossy(&line).trim_end().to_owned()),
            false => Err(Wrong::Lost(io::ErrorKind::UnexpectedEof.into())),
        }
    }
}

impl Session for Client {
    type Error = Wrong;

    /// Decides whether an error proves that the call had no effect. schism cannot decide this, because only the author of a
    /// client knows what the errors of the database mean.
    fn classify(error: &Wrong) -> (Certainty, &'static str) {
        match error {
            Wrong::Refused(_) => (Certainty::DidNotHappen, REFUSED.name),
            Wrong::Lost(_) => (Certainty::MayHaveHappened, LOST.name),
            // This class fails the run.
            Wrong::Corrupt(_) => (Certainty::MayHaveHappened, kit::CORRUPT_VALUE),
        }
    }
}

impl Counter for Client {
    async fn add(&mut self, counter: &Key, amount: i64) -> Result<Option<i64>, Wrong> {
        self.ask(&format!("INCRBY {counter} {amount}"))
            .await
            .map(Some)
    }

    async fn sum(&mut self, counter: &Key) -> Result<i64, Wrong> {
        self.ask(&format!("GET {counter}")).await
    }
}

/// Lets the client run the workload `tickets`. The body is empty, because that workload needs no setup, and no calls
/// other than those of a counter.
impl WorkloadClient<Tickets> for AsClient<Client> {}

/// The Redis servers, one on each node. Clients only use the first one.
struct Redis {
    nodes: Vec<Node>,
    durable: bool,
}

/// schism finds the daemon through its pid file, and can then kill it, pause it and start it again.
impl Daemons for Redis {
    fn daemon(&self, _: &Node) -> Daemon {
        let kept = if self.durable { "yes" } else { "no" };
        let port = PORT.to_string();
        let argv = [
            "redis-server",
            "--port",
            &port,
            "--bind",
            "0.0.0.0",
            "--protected-mode",
            "no",
            "--dir",
            HOME,
            "--save",
            "",
            "--appendonly",
            kept,
            "--appendfsync",
            "always",
        ];
        Daemon {
            argv: argv.map(str::to_owned).into(),
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: "/run/schism-redis.pid".to_owned(),
        }
    }
}

impl System for Redis {
    fn name(&self) -> &str {
        "redis"
    }

    fn version(&self, cluster: &Cluster) -> Result<String, Error> {
        let asked = Command::new(["redis-server", "--version"]).idempotent();
        let out = cluster.remote(&self.nodes[0].name).run(&asked)?;
        let text = out.text();
        let version = text.split(' ').find_map(|word| word.strip_prefix("v="));
        Ok(version.unwrap_or_default().to_owned())
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        let there = Command::new(["redis-server", "--version"]).idempotent();
        cluster.on_all(&self.nodes, |_, remote| remote.run(&there))
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        self.stop(cluster)?;
        cluster.on_all(&self.nodes, |node, remote| {
            remote.run(&self.daemon(node).start())
        })
    }

    fn await_healthy(&self, _: &Cluster, within: Duration) -> Result<(), Error> {
        let deadline = Instant::now() + within;
        // If a node does not recover from the faults, the run blames the node that this error names.
        for node in &self.nodes {
            while let Err(e) = std::net::TcpStream::connect((node.address.as_str(), PORT)) {
                if Instant::now() > deadline {
                    return Err(Error::Io {
                        node: node.name.clone(),
                        what: format!("Redis does not answer (see {LOG})"),
                        reason: e.to_string(),
                    });
                }
                std::thread::sleep(Duration::from_millis(50));
            }
        }
        Ok(())
    }

    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        cluster.on_all(&self.nodes, |node, remote| {
            remote.run(&self.daemon(node).kill())?;
            remote.run(&self.daemon(node).remove())
        })
    }

    fn client_port(&self, _: &Node) -> u16 {
        PORT
    }

    fn processes(&self) -> Option<&dyn Processes> {
        Some(self)
    }

    fn log_files(&self, _: &Node) -> Vec<String> {
        vec![LOG.to_owned()]
    }
}
