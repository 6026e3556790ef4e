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
mod with_openssl {
    use std::pin::Pin;

    use openssl::{
        ssl::{SslConnector, SslConnectorBuilder, SslFiletype, SslMethod, SslVerifyMode},
        x509::store::X509StoreBuilder,
    };
    use tokio::net::TcpStream;
    use tokio_openssl::SslStream;

    use super::{ClientCertificate, Encryption};
    use crate::{ConnectError, Tls};

    /// OpenSSL's `SSL_R_CERTIFICATE_VERIFY_FAILED`.
    const UNTRUSTED: i32 = 134;

    impl Encryption {
        /// Returns the settings for OpenSSL, or `None` without TLS. An error names the option whose file is unfit.
        pub fn openssl(&self) -> Result<Option<SslConnectorBuilder>, String> {
            if self.tls == Tls::Off {
                return Ok(None);
            }
            let broken = |e| format!("tls: {e}");
            let unfit = |option: &str, file: &std::path::Path, what: &str| match std::fs::File::open(
                file,
            ) {
                Err(e) => format!("{option}: cannot read {}: {e}", file.display()),
                Ok(_) => format!(
                    "{option}: {} does not hold {what} in PEM format",
                    file.display()
                ),
            };
            let mut tls = SslConnector::builder(SslMethod::tls_client()).map_err(broken)?;
            match &self.tls {
                Tls::Verified { ca: Some(ca) } => {
                    tls.set_cert_store(X509StoreBuilder::new().map_err(broken)?.build());
                    tls.set_ca_file(ca)
                        .map_err(|_| unfit("ca", ca, "a certificate"))?;
                }
                // An OpenSSL that is linked statically does not know where this machine keeps its authorities.
                Tls::Verified { ca: None } => {
                    if let Some(file) = openssl_probe::probe().cert_file {
                        let _ = tls.set_ca_file(file);
                    }
                }
                Tls::Unverified | Tls::Off => tls.set_verify(SslVerifyMode::NONE),
            }
            if let Some(ClientCertificate { cert, key }) = &self.certificate {
                tls.set_certificate_chain_file(cert)
                    .map_err(|_| unfit("cert", cert, "a certificate"))?;
                let keyed = tls
                    .set_private_key_file(key, SslFiletype::PEM)
                    .and_then(|()| tls.check_private_key());
                keyed.map_err(|_| unfit("key", key, "the unencrypted key of the certificate"))?;
            }
            Ok(Some(tls))
        }
    }

    /// Starts TLS on a connection to `host`, with the settings of [`Encryption::openssl`].
    pub async fn handshake(
        tls: &SslConnector,
        host: &str,
        tcp: TcpStream,
    ) -> Result<SslStream<TcpStream>, ConnectError> {
        let ssl = tls.configure().and_then(|settings| settings.into_ssl(host));
        let stream = ssl.and_then(|ssl| SslStream::new(ssl, tcp));
        let mut stream = stream.map_err(|e| ConnectError::new(true, format!("TLS: {e}")))?;
        let Err(error) = Pin::new(&mut stream).connect().await else {
            return Ok(stream);
        };
        let mut reasons = error.ssl_error().into_iter().flat_map(|e| e.errors());
        let why = match reasons.any(|reason| reason.reason_code() == UNTRUSTED) {
            true => format!(
                "the server's certificate is not trusted: {}; use --set target.ca=FILE to trust its certificate authority",
                stream.ssl().verify_result()
            ),
            false => format!("TLS: {error}"),
        };
        // Without an error of TLS itself, the connection under it was reset or closed, as by a server that restarts.
        Err(ConnectError::new(error.ssl_error().is_some(), why))
    }
}

#[cfg(feature = "tls")]
pub use with_openssl::handshake;
