//! The lock workload with Redlock, an algorithm for locks on several independent Redis servers. A client has a lock if it
//! acquired the lock on a majority of the servers, and the lock has not expired there yet. Source: "Distributed Locks with
//! Redis", in the documentation of Redis.
//!
//! Redlock itself has no fencing tokens. Here, each server counts how often it has granted the lock, and returns this count with
//! each grant. The client takes the largest count that it receives as its token. Before the client uses the token, a majority of
//! the servers must raise their counts to the token. Any two majorities overlap, so at least one server with a raised count grants
//! the lock to the next owner. The next owner therefore gets a larger token.
//!
//! Each lock protects a resource. All of these resources are stored on the first server.

use std::time::{Duration, Instant};

use futures::future::join_all;
use kit::{CORRUPT_VALUE, CallError, Certainty, Key, Lock, Node, Session};
use redis::{Cmd, aio::MultiplexedConnection, cmd};
use tokio::time::timeout;
use workloads::{Locks, Workload as _};

use crate::{
    RedisClient,
    client::Clients,
    connection::Access,
    errors::{NO_MAJORITY, NO_RESOURCE, of_change},
    lines::Failure,
    lock::{LEASE, Names, value},
};

/// The time limit for an answer. It is much shorter than [`LEASE`], so that the lock does not expire while the client waits for
/// an unreachable server.
const ANSWER: Duration = Duration::from_millis(300);
/// The allowance for clock drift between the servers during the lifetime of a lock.
const DRIFT: Duration = Duration::from_millis(20);

/// A Lua script that raises the counter `KEYS[1]` to `ARGV[1]` if the counter is lower.
const RAISE: &str = "if tonumber(redis.call('GET', KEYS[1]) or 0) < tonumber(ARGV[1]) then \
    redis.call('SET', KEYS[1], ARGV[1]) end return 1";

/// A Redlock client, which talks to all servers.
pub(crate) struct Redlock {
    clients: Clients,
    servers: Vec<One>,
    /// The client of the first server, which stores the protected resources.
    resource: Option<RedisClient>,
    locks: Vec<(Key, String)>,
}

/// One of the servers.
struct One {
    node: Node,
    connection: Option<MultiplexedConnection>,
}

impl One {
    /// Sends a command about `key` whose answer is a number. Returns `None` if there is no such answer in time, and then the next
    /// command uses a new connection. Fails only if the server holds a corrupt value.
    async fn ask(
        &mut self,
        access: &Access,
        key: &str,
        command: &Cmd,
    ) -> Result<Option<i64>, CallError> {
        let answer = timeout(ANSWER, async {
            let mut connection = match self.connection.take() {
                Some(connection) => connection,
                None => access
                    .own(&self.node)
                    .await
                    .map_err(|e| Failure::Unsent(e.text))?,
            };
            let answer = command.query_async(&mut connection).await;
            let answer = answer.map_err(Failure::Asked)?;
            self.connection = Some(connection);
            Ok(answer)
        });
        match answer
            .await
            .map(|answer| answer.map_err(|failure| of_change(key, failure)))
        {
            Ok(Ok(answer)) => Ok(Some(answer)),
            Ok(Err(error)) if error.class == CORRUPT_VALUE => Err(error),
            Ok(Err(_)) | Err(_) => Ok(None),
        }
    }
}

impl Redlock {
    /// Creates a client of these servers, without connecting yet.
    pub(crate) fn new(clients: Clients, nodes: &[Node]) -> Self {
        let one = |node: &Node| One {
            node: node.clone(),
            connection: None,
        };
        Self {
            clients,
            servers: nodes.iter().map(one).collect(),
            resource: None,
            locks: Vec::new(),
        }
    }

    /// Sends a command to each server for which `wanted` returns true. Returns each answer with the index of its server.
    async fn ask(
        &mut self,
        key: &str,
        command: &Cmd,
        wanted: impl Fn(usize) -> bool,
    ) -> Result<Vec<(usize, i64)>, CallError> {
        let access = &*self.clients.access;
        let servers = self.servers.iter_mut().enumerate();
        let asked = servers.filter(|(at, _)| wanted(*at));
        let asked = asked.map(async |(at, one)| {
            let answer = one.ask(access, key, command).await;
            answer.map(|answer| Some((at, answer?))).transpose()
        });
        join_all(asked).await.into_iter().flatten().collect()
    }

    fn is_most(&self, servers: usize) -> bool {
        servers > self.servers.len() / 2
    }

    async fn resource(&mut self) -> Result<&mut RedisClient, CallError> {
        if self.resource.is_none() {
            let first = self.servers[0].node.clone();
            let opened = self.clients.clone().open(Locks::NAME, first).await;
            self.resource = Some(opened.map_err(|why| CallError::unsent(NO_RESOURCE.name, why))?);
        }
        let resource = self.resource.as_mut();
        resource.ok_or_else(|| {
            CallError::unsent(NO_RESOURCE.name, "there is no connection to the resource")
        })
    }
}

/// Creates the error for a call that no majority of the servers answered.
fn too_few(certainty: Certainty) -> CallError {
    CallError {
        certainty,
        class: NO_MAJORITY.name,
        text: "too few servers answered".to_owned(),
    }
}

impl Session for Redlock {
    type Error = CallError;

    fn classify(error: &CallError) -> (Certainty, &'static str) {
        (error.certainty, error.class)
    }
}

impl Lock for Redlock {
    async fn acquire(&mut self, lock: &Key) -> Result<Option<i64>, CallError> {
        let (names, value) = (Names::new(&self.clients.space, lock), value());
        let began = Instant::now();
        let answers = self
            .ask(&names.counter, &names.take(&value), |_| true)
            .await?;
        let given: Vec<_> = answers.iter().filter(|(_, count)| *count > 0).collect();
        let token = given.iter().map(|(_, count)| *count).max().unwrap_or(0);
        if self.is_most(given.len()) {
            let mut raise = cmd("EVAL");
            raise.arg(RAISE).arg(1).arg(&names.counter).arg(token);
            let gave = |at| given.iter().any(|(gave, _)| *gave == at);
            let raised = self.ask(&names.counter, &raise, gave).await?;
            if self.is_most(raised.len()) && began.elapsed() + DRIFT < LEASE {
                self.locks.push((lock.clone(), value));
                return Ok(Some(token));
            }
        }
        // Ask all servers to release the lock, because servers that did not answer may also have granted it.
        self.ask(&names.owner, &names.give_back(&value), |_| true)
            .await?;
        match self.is_most(answers.len()) {
            true => Ok(None),
            false => Err(too_few(Certainty::DidNotHappen)),
        }
    }

    async fn release(&mut self, lock: &Key) -> Result<bool, CallError> {
        let Some(at) = self.locks.iter().position(|(key, _)| key == lock) else {
            return Ok(false);
        };
        let (_, value) = self.locks.remove(at);
        let names = Names::new(&self.clients.space, lock);
        let answers = self
            .ask(&names.owner, &names.give_back(&value), |_| true)
            .await?;
        if !self.is_most(answers.len()) {
            return Err(too_few(Certainty::MayHaveHappened));
        }
        let had = answers.iter().filter(|(_, had)| *had == 1).count();
        Ok(self.is_most(had))
    }

    async fn write(&mut self, lock: &Key, token: i64, fenced: bool) -> Result<bool, CallError> {
        self.resource().await?.write(lock, token, fenced).await
    }

    async fn tokens(&mut self, lock: &Key) -> Result<Vec<i64>, CallError> {
        self.resource().await?.tokens(lock).await
    }
}
