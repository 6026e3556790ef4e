//! The encryption and the login for members that schism did not start.

use std::{
    collections::BTreeMap,
    sync::{LazyLock, Mutex, MutexGuard, PoisonError},
};

use control::Password;
use kit::{ClientCertificate, Encryption, Login, Tls, http::ClientBuilder};
use native_tls::{Certificate, Identity, TlsConnector};
use openssl::ssl::SslConnector;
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
    http: TlsConnector,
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

    /// Adds the settings of TLS to those of an HTTP client. Without them, each client would read all certificate authorities of this
    /// machine, even for plain text. That takes tenths of a second.
    pub(crate) fn configure(&self, http: ClientBuilder) -> ClientBuilder {
        static UNUSED: LazyLock<Option<TlsConnector>> = LazyLock::new(|| TlsConnector::new().ok());
        match self
            .tls
            .as_ref()
            .map(|tls| &tls.http)
            .or_else(|| UNUSED.as_ref())
        {
            Some(tls) => http.tls_backend_preconfigured(tls.clone()),
            None => http,
        }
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
        let Some(connector) = encryption.openssl()?.map(|settings| settings.build()) else {
            return Ok(None);
        };
        let http = || -> Result<_, Box<dyn std::error::Error>> {
            let mut http = TlsConnector::builder();
            http.danger_accept_invalid_certs(encryption.tls == Tls::Unverified);
            if let Tls::Verified { ca: Some(ca) } = &encryption.tls {
                http.disable_built_in_roots(true);
                for authority in Certificate::stack_from_pem(&std::fs::read(ca)?)? {
                    http.add_root_certificate(authority);
                }
            }
            if let (Some(own), Some(key)) =
                (&encryption.certificate, connector.context().private_key())
            {
                // The HTTP client reads a key only in this format.
                let key = key.private_key_to_pem_pkcs8()?;
                http.identity(Identity::from_pkcs8(&std::fs::read(&own.cert)?, &key)?);
            }
            Ok(http.build()?)
        };
        let http = http().map_err(|e| format!("tls: {e}"))?;
        Ok(Some(Self { connector, http }))
    }
}
