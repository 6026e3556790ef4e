//! How clients reach servers that other people run: the forms of their URLs, and TLS with a client certificate.

use std::path::PathBuf;

use crate::Tls;

/// What `--at` accepts for a target. Write `..Attaching::PLAIN` for the fields that need no own value.
#[derive(Debug, Clone, Copy)]
pub struct Attaching {
    /// The schemes of the system's URLs. `Some(true)` marks a scheme that means TLS, `Some(false)` one that means plain text.
    pub schemes: &'static [(&'static str, Option<bool>)],
    /// The port for a URL without one, in plain text and with TLS.
    pub ports: Option<[u16; 2]>,
    /// The target's option that the path of a URL sets, such as `database`.
    pub path: Option<&'static str>,
    /// Parameters of a URL, each with the target's option that it sets. Schism itself knows the usual parameters for TLS.
    pub parameters: &'static [(&'static str, &'static str)],
    /// Whether clients can use TLS, with a private certificate authority.
    pub tls: bool,
    /// Whether clients can show a certificate.
    pub certificate: bool,
    /// Whether clients can log in with a password.
    pub password: bool,
}

impl Attaching {
    /// Only `HOST:PORT`, without TLS and without a login.
    pub const PLAIN: Self = Self {
        schemes: &[],
        ports: None,
        path: None,
        parameters: &[],
        tls: false,
        certificate: false,
        password: false,
    };
}

/// The certificate with which clients identify themselves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientCertificate {
    /// A PEM file with the certificate, and perhaps its chain.
    pub cert: PathBuf,
    /// A PEM file with the private key. It may be the same file.
    pub key: PathBuf,
}

/// The encryption of a client's connections.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Encryption {
    /// Whether connections are encrypted, and how the server is checked.
    pub tls: Tls,
    /// The client's own certificate.
    pub certificate: Option<ClientCertificate>,
}

#[cfg(feature = "tls")]
mod with_openssl;
#[cfg(not(feature = "tls"))]
mod without_openssl;

#[cfg(feature = "tls")]
pub use with_openssl::handshake;
#[cfg(feature = "tls")]
pub(crate) use with_openssl::{Connector, is_spoken, refusal};
#[cfg(not(feature = "tls"))]
pub(crate) use without_openssl::{Connector, is_spoken, refusal};
