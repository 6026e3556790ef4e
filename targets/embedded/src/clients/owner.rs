//! The embedded store's client for the lock workload.

use std::collections::BTreeMap;

use kit::{Key, Lock};

use crate::{Client, ClientError, state::Command};

/// A client that remembers the locks that it acquired.
#[derive(Debug)]
pub(crate) struct Owner {
    client: Client,
    /// The token of each acquired lock. The lease of a lock may have expired since, and another client may now hold the lock.
    tokens: BTreeMap<Key, i64>,
}

impl From<Client> for Owner {
    fn from(client: Client) -> Self {
        let tokens = BTreeMap::new();
        Self { client, tokens }
    }
}

impl Lock for Owner {
    async fn acquire(&mut self, lock: &Key) -> Result<Option<i64>, ClientError> {
        let acquire = Command::Acquire { lock: lock.clone() };
        let token = self.client.ask(&acquire).await?;
        if let Some(token) = token {
            self.tokens.insert(lock.clone(), token);
        }
        Ok(token)
    }
    async fn release(&mut self, lock: &Key) -> Result<bool, ClientError> {
        let Some(token) = self.tokens.get(lock).copied() else {
            return Ok(false);
        };
        let lock = lock.clone();
        let release = Command::Release { lock, token };
        let released = self.client.ask(&release).await?;
        self.tokens.retain(|_, taken| *taken != token);
        Ok(released)
    }
    async fn write(&mut self, lock: &Key, token: i64, fenced: bool) -> Result<bool, ClientError> {
        let lock = lock.clone();
        let write = Command::Guarded {
            lock,
            token,
            fenced,
        };
        self.client.ask(&write).await
    }
    async fn tokens(&mut self, lock: &Key) -> Result<Vec<i64>, ClientError> {
        let lock = lock.clone();
        self.client.ask(&Command::Tokens { lock }).await
    }
}
