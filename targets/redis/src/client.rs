//! A Redis client that talks to the current primary. The calls of each workload are in a separate file.

use std::{collections::BTreeMap, sync::Arc};

use kit::{AsClient, CallError, Certainty, Connector, Key, Node, Session};
use redis::{Cmd, FromRedisValue, Pipeline, cmd};

use crate::{
    Options,
    connection::Access,
    errors::{PARTLY_DONE, TOO_FEW_REPLICAS, of_change, of_read},
    lines::{Lines, Question},
    log::Position,
};

/// How long a client waits for replicas to acknowledge a change, in milliseconds.
const REPLICATED: u32 = 1000;

/// The settings with which clients are opened.
#[derive(Clone)]
pub(crate) struct Clients {
    pub(crate) access: Arc<Access>,
    pub(crate) options: Arc<Options>,
    /// The prefix of all keys.
    pub(crate) space: Arc<str>,
}

/// A client for one workload. It asks its node which server is the primary, and talks to that server.
pub struct RedisClient {
    pub(crate) options: Arc<Options>,
    /// The name of the workload.
    pub(crate) workload: &'static str,
    pub(crate) space: Arc<str>,
    lines: Lines,
    /// The locks that the client acquired. Each maps to the random value that the client stored under the lock's Redis key. If
    /// that key now has a different value, the lock belongs to another client.
    pub(crate) locks: BTreeMap<Key, String>,
    /// The position up to which the client has read logs.
    pub(crate) position: Position,
}

impl Connector for Clients {
    type Client = AsClient<RedisClient>;

    async fn connect(self, workload: &'static str, node: Node) -> Result<Self::Client, String> {
        self.open(workload, node).await.map(AsClient)
    }
}

impl Clients {
    /// Opens a client, which may become a part of another client, as in [`Redlock`](crate::redlock::Redlock).
    pub(crate) async fn open(
        self,
        workload: &'static str,
        node: Node,
    ) -> Result<RedisClient, String> {
        Ok(RedisClient {
            lines: Lines::open(self.access, node).await?,
            options: self.options,
            workload,
            space: self.space,
            locks: BTreeMap::new(),
            position: Position::default(),
        })
    }
}

impl Session for RedisClient {
    type Error = CallError;

    fn classify(error: &CallError) -> (Certainty, &'static str) {
        (error.certainty, error.class)
    }
}

/// Returns the name of the Redis key for an object, among the keys that begin with `space`.
pub(crate) fn name(space: &str, kind: &str, key: &Key) -> String {
    format!("{space}:{kind}:{key}")
}

impl RedisClient {
    /// Returns the name of the Redis key for an object.
    pub(crate) fn name(&self, kind: &str, key: &Key) -> String {
        name(&self.space, kind, key)
    }

    /// Remembers a key for its removal, unless it only stands for a hash slot.
    pub(crate) fn note_written(&self, key: &str) {
        if key.starts_with(&*self.space) {
            self.lines.access.written.note(key);
        }
    }

    /// Runs a read-only command on the server that has `key`.
    pub(crate) async fn read<T: FromRedisValue>(
        &mut self,
        key: &str,
        command: &Cmd,
    ) -> Result<T, CallError> {
        let answer = self.lines.ask(key, Question::One(command)).await;
        answer.map_err(|failure| of_read(key, failure))
    }

    /// Runs a command that changes this key.
    pub(crate) async fn change<T: FromRedisValue>(
        &mut self,
        key: &str,
        command: &Cmd,
    ) -> Result<T, CallError> {
        self.changed(key, Question::One(command)).await
    }

    /// Runs commands as one transaction. All their keys must be on the same server as `key`.
    pub(crate) async fn together<T: FromRedisValue>(
        &mut self,
        key: &str,
        commands: &Pipeline,
    ) -> Result<T, CallError> {
        self.changed(key, Question::Several(commands)).await
    }

    /// Makes a change, and waits until enough replicas have it. If too few replicas have it in time, returns an error, because
    /// the change may be lost.
    async fn changed<T: FromRedisValue>(
        &mut self,
        key: &str,
        question: Question<'_>,
    ) -> Result<T, CallError> {
        self.note_written(key);
        let answer = self.lines.ask(key, question).await;
        let answer = answer.map_err(|failure| of_change(key, failure))?;
        let wanted = self.options.wait;
        if wanted == 0 {
            return Ok(answer);
        }
        let mut wait = cmd("WAIT");
        wait.arg(wanted).arg(REPLICATED);
        let had = self.lines.follow_up::<u8>(key, Question::One(&wait)).await;
        let unknown = |error| CallError {
            certainty: Certainty::MayHaveHappened,
            class: PARTLY_DONE.name,
            ..of_change(key, error)
        };
        match had.map_err(unknown)? {
            had if had >= wanted => Ok(answer),
            had => Err(CallError {
                certainty: Certainty::MayHaveHappened,
                class: TOO_FEW_REPLICAS.name,
                text: format!("{had} of {wanted} replicas acknowledged the change within a second"),
            }),
        }
    }
}
