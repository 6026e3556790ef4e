//! The connections of one Redis client. A client has one connection to the primary. In a Redis Cluster, it has one connection to
//! each server whose keys it uses.

use std::{collections::BTreeMap, sync::Arc};

use kit::Node;
use redis::{
    Cmd, FromRedisValue, Pipeline, RedisError, Value,
    aio::{ConnectionLike as _, MultiplexedConnection},
};

use crate::{
    connection::{Access, Guide},
    failover::FailoverWatch,
    slots::{Place, Share, slot},
};

/// The maximum number of attempts when servers keep answering that the key is on another server.
const TRIES: u8 = 3;

/// The commands that are sent to a server.
#[derive(Clone, Copy)]
pub(crate) enum Question<'a> {
    /// One command.
    One(&'a Cmd),
    /// A transaction: an atomic pipeline. Its answer has a result for each command.
    Several(&'a Pipeline),
}

/// The reason why a request failed.
pub(crate) enum Failure {
    /// Nothing was sent.
    Unsent(String),
    /// The server answered with an error, or the connection was lost.
    Asked(RedisError),
    /// The server discarded a transaction because of this error.
    Aborted(RedisError),
    /// A transaction failed, and the server did not refuse it as a whole. Some of its commands may have run.
    Partly(Vec<RedisError>),
}

impl Failure {
    /// Returns the server in the refusal `ASK SLOT HOST:PORT`.
    fn importer(&self) -> Option<Place> {
        let (Self::Asked(error) | Self::Aborted(error)) = self else {
            return None;
        };
        let detail = error.detail().filter(|_| error.code() == Some("ASK"))?;
        let (host, port) = detail.split_once(' ')?.1.rsplit_once(':')?;
        Some((host.to_owned(), port.parse().ok()?))
    }
}

/// The connections of a client, and its knowledge of which server has which keys.
pub(crate) struct Lines {
    pub(crate) access: Arc<Access>,
    /// The node that tells the client which servers are primaries.
    node: Node,
    /// The ranges of hash slots, each with the primary that serves it. Empty if they must be looked up again.
    shares: Vec<Share>,
    open: BTreeMap<Place, MultiplexedConnection>,
    /// The server that got the last request in place of the slot's owner, because the slot is moving there.
    importer: Option<Place>,
    /// Only if sentinels name the primary.
    failovers: Option<FailoverWatch>,
}

impl Lines {
    /// Asks a node which servers are primaries. If there is only one primary, connects to that primary.
    pub(crate) async fn open(access: Arc<Access>, node: Node) -> Result<Self, String> {
        let shares = access.shares(&node).await?;
        let has_sentinels = access.guide() == Guide::Sentinel;
        let mut lines = Self {
            failovers: has_sentinels
                .then(|| FailoverWatch::start(Arc::clone(&access), node.clone())),
            access,
            node,
            open: BTreeMap::new(),
            shares,
            importer: None,
        };
        if let [only] = &lines.shares[..] {
            let only = only.primary.clone();
            lines.to(&only).await?;
        }
        Ok(lines)
    }

    /// Sends commands to the server that has this key.
    pub(crate) async fn ask<T: FromRedisValue>(
        &mut self,
        key: &str,
        question: Question<'_>,
    ) -> Result<T, Failure> {
        self.importer = None;
        if let Some(primary) = self.failovers.as_mut().and_then(FailoverWatch::news) {
            self.open.retain(|place, _| *place == primary);
            self.shares = vec![Share::all(primary)];
        }
        self.follow_up(key, question).await
    }

    /// Sends commands to the server that has answered the last ones, which were about the same key.
    pub(crate) async fn follow_up<T: FromRedisValue>(
        &mut self,
        key: &str,
        question: Question<'_>,
    ) -> Result<T, Failure> {
        let mut tries = 0;
        loop {
            tries += 1;
            let place = self.place(key).await.map_err(Failure::Unsent)?;
            self.access.note_receiver(&place);
            let mut connection = self.to(&place).await.map_err(Failure::Unsent)?;
            if self.importer.is_some()
                && let Err(error) = redis::cmd("ASKING").exec_async(&mut connection).await
            {
                self.open.remove(&place);
                return Err(Failure::Unsent(kit::causes(&error)));
            }
            let failure = match send(&mut connection, question).await {
                Ok(answer) => return Ok(answer),
                Err(failure) => failure,
            };
            self.importer = failure.importer().filter(|_| self.shares.len() > 1);
            if self.importer.is_some() && tries < TRIES {
                continue;
            }
            let code = match &failure {
                Failure::Asked(error) => error.code(),
                Failure::Aborted(_) => Some("EXECABORT"),
                Failure::Unsent(_) | Failure::Partly(_) => None,
            };
            match code {
                // Nothing was done, because another server has the key. For a transaction, the code is `EXECABORT`.
                Some("MOVED" | "EXECABORT") if self.shares.len() > 1 => {
                    self.shares.clear();
                    if tries < TRIES {
                        continue;
                    }
                }
                // The cluster is down, or this server is no longer a primary. Look up the primaries again on the next request.
                Some("CLUSTERDOWN" | "READONLY") => self.shares.clear(),
                Some(_) => {}
                None => {
                    self.open.remove(&place);
                    self.shares.clear();
                }
            }
            return Err(failure);
        }
    }

    async fn place(&mut self, key: &str) -> Result<Place, String> {
        if let Some(importer) = &self.importer {
            return Ok(importer.clone());
        }
        let slot = slot(key);
        // During a failover, a member may know no owner of some slots.
        if !self.shares.iter().any(|share| share.slots.contains(&slot)) {
            self.shares = self.access.shares(&self.node).await?;
        }
        let share = self.shares.iter().find(|share| share.slots.contains(&slot));
        let share = share.ok_or_else(|| format!("no server serves slot {slot}"))?;
        Ok(share.primary.clone())
    }

    async fn to(&mut self, place: &Place) -> Result<MultiplexedConnection, String> {
        if let Some(open) = self.open.get(place) {
            return Ok(open.clone());
        }
        let opened = self.access.primary(place).await;
        let opened = opened.inspect_err(|_| self.shares.clear())?;
        self.open.insert(place.clone(), opened.clone());
        Ok(opened)
    }
}

async fn send<T: FromRedisValue>(
    connection: &mut MultiplexedConnection,
    question: Question<'_>,
) -> Result<T, Failure> {
    match question {
        Question::One(command) => command
            .query_async(connection)
            .await
            .map_err(Failure::Asked),
        Question::Several(commands) => {
            // The driver would take any error before `EXEC` for an abort, and hide an error of `EXEC` itself.
            let answers = connection.req_packed_commands(commands, 0, commands.len() + 2);
            let results = executed(answers.await.map_err(Failure::Asked)?)?;
            redis::from_redis_value(results).map_err(|e| Failure::Asked(e.into()))
        }
    }
}

/// Returns the results of a transaction, given the answers to `MULTI`, to each command and to `EXEC`.
pub(crate) fn executed(mut answers: Vec<Value>) -> Result<Value, Failure> {
    let error = |answer: &Value| match answer {
        Value::ServerError(error) => Some(RedisError::from(error.clone())),
        _ => None,
    };
    let exec = answers.pop().unwrap_or(Value::Nil);
    let mut errors = Vec::from_iter(answers.iter().filter_map(error));
    match (answers.first().and_then(error), error(&exec)) {
        (None, Some(last)) if last.code() == Some("EXECABORT") => {
            Err(Failure::Aborted(errors.into_iter().next().unwrap_or(last)))
        }
        (None, Some(last)) => Err(Failure::Asked(last)),
        // Without `MULTI`, each command has run or failed by itself.
        (Some(first), Some(_)) if answers.iter().all(|it| *it == answers[0]) => {
            Err(Failure::Asked(first))
        }
        _ => {
            let results = exec.as_sequence().unwrap_or_default();
            errors.extend(results.iter().filter_map(error));
            match errors.is_empty() && results.len() + 1 == answers.len() {
                true => Ok(exec),
                false => Err(Failure::Partly(errors)),
            }
        }
    }
}
