//! The encryption and the login for members that schism did not start.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use control::Password;
use kit::{ClientCertificate, Encryption, Login, Tls, http::ClientBuilder};
use openssl::ssl::SslConnector;
use reqwest::{Certificate, Identity};
use serde_json::{Value, json};

/// What all clients of a run need to be let in. The default is plain text without a login.
#[derive(Debug, Default)]
pub(crate) struct Security {
    tls: Option<Encrypted>,
    user: Option<(String, Password)>,
    /// The token that each member has issued. Clients share them, because a login is slow and needs a quorum.
    tokens: Mutex<BTreeMap<String, Password>>,
}

/// The same settings twice: for streams, and for the HTTP client.
#[derive(Debug)]
struct Encrypted {
    connector: SslConnector,
    verified: bool,
    authorities: Option<Vec<Certificate>>,
    identity: Option<Identity>,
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
        Ok(Self {
            tls: Encrypted::new(&Encryption {
                tls: login.tls,
                certificate,
            })?,
            user,
            tokens: Mutex::default(),
        })
    }

    pub(crate) fn connector(&self) -> Option<&SslConnector> {
        self.tls.as_ref().map(|tls| &tls.connector)
    }

    /// Adds the settings of TLS to those of an HTTP client.
    pub(crate) fn configure(&self, mut http: ClientBuilder) -> ClientBuilder {
        let Some(tls) = &self.tls else {
            return http;
        };
        if let Some(authorities) = &tls.authorities {
            http = http.tls_certs_only(authorities.clone());
        }
        if let Some(identity) = &tls.identity {
            http = http.identity(identity.clone());
        }
        http.tls_backend_native()
            .tls_danger_accept_invalid_certs(!tls.verified)
    }

    /// Returns the body of `POST auth/authenticate`, or `None` if clients do not log in.
    pub(crate) fn login(&self) -> Option<Value> {
        let (name, password) = self.user.as_ref()?;
        Some(json!({ "name": name, "password": password.reveal() }))
    }

    pub(crate) fn tokens(&self) -> MutexGuard<'_, BTreeMap<String, Password>> {
        self.tokens.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Encrypted {
    fn new(encryption: &Encryption) -> Result<Option<Self>, String> {
        type Failure = Box<dyn std::error::Error>;
        let Some(connector) = encryption.openssl()?.map(|settings| settings.build()) else {
            return Ok(None);
        };
        let authorities = || -> Result<_, Failure> {
            let Tls::Verified { ca: Some(ca) } = &encryption.tls else {
                return Ok(None);
            };
            Ok(Some(Certificate::from_pem_bundle(&std::fs::read(ca)?)?))
        };
        let identity = || -> Result<_, Failure> {
            let (Some(own), Some(key)) =
                (&encryption.certificate, connector.context().private_key())
            else {
                return Ok(None);
            };
            // The HTTP client reads a key only in this format.
            let key = key.private_key_to_pem_pkcs8()?;
            Ok(Some(Identity::from_pkcs8_pem(
                &std::fs::read(&own.cert)?,
                &key,
            )?))
        };
        Ok(Some(Self {
            verified: encryption.tls != Tls::Unverified,
            authorities: authorities().map_err(|e| format!("ca: {}", kit::causes(&*e)))?,
            identity: identity().map_err(|e| format!("cert: {}", kit::causes(&*e)))?,
            connector,
        }))
    }
}
