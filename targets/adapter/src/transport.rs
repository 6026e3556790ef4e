//! The encryption of an adapter's connections, and the check that its servers agree with it.

use std::{collections::BTreeMap, sync::Arc};

use kit::{ConnectError, Dialer, Encryption, Tls};
use parking_lot::Mutex;

use crate::{AdapterFile, Address, Means};

/// The built-in clients whose TLS begins with the first byte, as that of HTTPS does.
const ENCRYPTED_AT_ONCE: [&str; 4] = ["etcd", "kafka", "mongodb", "redis"];

/// How clients connect.
#[derive(Debug, Clone, Default)]
pub(crate) struct Transport {
    pub(crate) dialer: Dialer,
    /// Whether the dialer opens connections as the clients do.
    is_checkable: bool,
    /// The servers that are known to agree, or not to, by address.
    known: Arc<Mutex<BTreeMap<String, Result<(), ConnectError>>>>,
}

// No panic can leave an entry half written.
impl std::panic::UnwindSafe for Transport {}
impl std::panic::RefUnwindSafe for Transport {}

impl AdapterFile {
    /// Returns the adapter with this encryption. A server's certificate may have one of the `aliases` in place of its host.
    pub fn encrypting(mut self, with: &Encryption, aliases: Vec<String>) -> Result<Self, String> {
        let is_checkable = match (&self.means, self.client()) {
            (_, Some(client)) => ENCRYPTED_AT_ONCE.contains(&client.name.as_str()),
            (Means::Http { .. }, None) => true,
            (Means::Stdio(_), None) if with.tls == Tls::Off => false,
            (Means::Stdio(_), None) => {
                return Err(
                    "tls: its program opens the connections, so schism cannot encrypt them; give it the address without https://, \
                     and its certificates through `options`"
                        .to_owned(),
                );
            }
        };
        self.transport = Transport {
            dialer: Dialer::new(with, aliases)?,
            is_checkable,
            known: Arc::default(),
        };
        Ok(self)
    }
}

impl Transport {
    /// Notes that a server has answered a client, so that it is never checked.
    pub(crate) fn confirm(&self, at: &Address) {
        self.known.lock().insert(at.to_string(), Ok(()));
    }

    /// Checks that a server agrees with the encryption. It is asked until that is clear, and not again.
    pub(crate) async fn check(&self, at: &Address) -> Result<(), ConnectError> {
        let known = self.known.lock().get(&at.to_string()).cloned();
        if let Some(known) = known.or((!self.is_checkable).then_some(Ok(()))) {
            return known;
        }
        match self.dialer.check(&at.host, at.port).await {
            // A plain server may just hang up on a handshake.
            Err(error) if !error.permanent && !self.dialer.is_encrypted() => Ok(()),
            Err(error) if !error.permanent => Err(error),
            clear => {
                self.known.lock().insert(at.to_string(), clear.clone());
                clear
            }
        }
    }

    /// Returns whether a server disagrees, so that waiting cannot help.
    pub(crate) fn is_refused(&self) -> bool {
        self.known.lock().values().any(Result::is_err)
    }
}
