//! The encryption and the login for members that schism did not start.

use std::collections::BTreeMap;

use control::Password;
use kit::{ClientCertificate, Dialer, Encryption, Login};
use parking_lot::{Mutex, MutexGuard};
use serde_json::{Value, json};

/// What all clients of a run need to be let in. The default is plain text without a login.
#[derive(Debug, Default)]
pub(crate) struct Security {
    pub(crate) dialer: Dialer,
    user: Option<(String, Password)>,
    /// The token that each member has issued. Clients share them, because a login is slow and needs a quorum.
    tokens: Mutex<BTreeMap<String, Password>>,
}

impl Security {
    pub(crate) fn new(
        login: Login,
        certificate: Option<ClientCertificate>,
    ) -> Result<Self, String> {
        let user = match (login.user, login.password) {
            (None, None) => None,
            (Some(user), Some(password)) => Some((user, password)),
            (None, Some(_)) => return Err("user: etcd needs a user with the password".to_owned()),
            (Some(_), None) => {
                return Err("password: etcd needs a password with the user".to_owned());
            }
        };
        let tls = login.tls;
        Ok(Self {
            dialer: Dialer::new(&Encryption { tls, certificate }, Vec::new())?,
            user,
            tokens: Mutex::default(),
        })
    }

    /// Returns the body of `POST auth/authenticate`, or `None` if clients do not log in.
    pub(crate) fn login(&self) -> Option<Value> {
        let (name, password) = self.user.as_ref()?;
        Some(json!({ "name": name, "password": password.reveal() }))
    }

    pub(crate) fn tokens(&self) -> MutexGuard<'_, BTreeMap<String, Password>> {
        self.tokens.lock()
    }
}
