//! TLS with OpenSSL, and the causes of a failed handshake.

use std::{error::Error, io, pin::Pin};

use openssl::{
    ssl::{self, SslConnector, SslConnectorBuilder, SslFiletype, SslMethod, SslVerifyMode},
    x509::{X509StoreContextRef, X509VerifyResult, store::X509StoreBuilder},
};
use tokio::net::TcpStream;
use tokio_openssl::SslStream;

use super::{ClientCertificate, Encryption};
use crate::{ConnectError, Connection, Tls};

/// OpenSSL's `SSL_R_CERTIFICATE_VERIFY_FAILED`.
const UNTRUSTED: i32 = 134;
/// Its reasons for bytes that are no record of TLS: `PACKET_LENGTH_TOO_LONG` and `WRONG_VERSION_NUMBER`.
const NOT_TLS: [i32; 2] = [198, 267];
/// Its reason for an alert of the server is this number plus that of the alert.
const ALERT: i32 = 1000;
/// The alerts with which a server ends a handshake because of the client's certificate (RFC 8446, 6.2): from `bad_certificate` to
/// `certificate_unknown`, `unknown_ca`, `access_denied` and `certificate_required`.
const OF_CERTIFICATE: [i32; 8] = [42, 43, 44, 45, 46, 48, 49, 116];
/// The alert `handshake_failure`. Before TLS 1.3, it is also the answer to a missing certificate.
const HANDSHAKE_FAILURE: i32 = 40;
/// `X509_V_ERR_CERT_NOT_YET_VALID` and `X509_V_ERR_CERT_HAS_EXPIRED`.
const WRONG_TIME: [i32; 2] = [9, 10];
/// `X509_V_ERR_HOSTNAME_MISMATCH` and `X509_V_ERR_IP_ADDRESS_MISMATCH`.
const WRONG_NAME: [i32; 2] = [62, 64];

impl Encryption {
    /// Returns the settings for OpenSSL, or `None` without TLS. An error names the option whose file is unfit.
    pub fn openssl(&self) -> Result<Option<SslConnectorBuilder>, String> {
        if self.tls == Tls::Off {
            return Ok(None);
        }
        let broken = |e| format!("tls: {e}");
        let unfit =
            |option: &str, file: &std::path::Path, what: &str| match std::fs::File::open(file) {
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

/// The settings of encrypted connections.
#[derive(Debug, Clone)]
pub(crate) struct Connector(SslConnector);

impl Connector {
    /// Returns `None` without TLS. A server's certificate may have one of the `aliases` in place of its host.
    pub(crate) fn new(settings: &Encryption, aliases: Vec<String>) -> Result<Option<Self>, String> {
        let Some(mut tls) = settings.openssl()? else {
            return Ok(None);
        };
        if settings.tls != Tls::Unverified && !aliases.is_empty() {
            tls.set_verify_callback(SslVerifyMode::PEER, move |is_good, checked| {
                let is_alias = !is_good && names_alias(checked, &aliases);
                if is_alias {
                    checked.set_error(X509VerifyResult::OK);
                }
                is_good || is_alias
            });
        }
        Ok(Some(Self(tls.build())))
    }

    pub(crate) async fn start(
        &self,
        host: &str,
        tcp: TcpStream,
    ) -> Result<Box<dyn Connection>, ConnectError> {
        Ok(Box::new(handshake(&self.0, host, tcp).await?))
    }
}

/// Returns whether the complaint about a certificate is its name, and that is one of the aliases.
fn names_alias(checked: &X509StoreContextRef, aliases: &[String]) -> bool {
    let names = checked.current_cert().and_then(|it| it.subject_alt_names());
    let is_alias = |name: &str| aliases.iter().any(|it| it.eq_ignore_ascii_case(name));
    WRONG_NAME.contains(&checked.error().as_raw())
        && names.is_some_and(|all| all.iter().filter_map(|it| it.dnsname()).any(is_alias))
}

fn stream(tls: &SslConnector, host: &str, tcp: TcpStream) -> Result<SslStream<TcpStream>, String> {
    let ssl = tls.configure().and_then(|settings| settings.into_ssl(host));
    let stream = ssl.and_then(|ssl| SslStream::new(ssl, tcp));
    stream.map_err(|e| format!("TLS: {e}"))
}

fn reasons(error: &ssl::Error) -> impl Iterator<Item = i32> {
    let all = error.ssl_error().into_iter().flat_map(|e| e.errors());
    all.map(|it| it.reason_code())
}

/// Starts TLS on a connection to `host`, with the settings of [`Encryption::openssl`].
pub async fn handshake(
    tls: &SslConnector,
    host: &str,
    tcp: TcpStream,
) -> Result<SslStream<TcpStream>, ConnectError> {
    let mut stream = stream(tls, host, tcp).map_err(ConnectError::permanent)?;
    let Err(error) = Pin::new(&mut stream).connect().await else {
        return Ok(stream);
    };
    let why = if reasons(&error).any(|it| it == UNTRUSTED) {
        distrust(stream.ssl().verify_result(), host)
    } else if reasons(&error).any(|it| NOT_TLS.contains(&it)) {
        "the server does not speak TLS at this port".to_owned()
    } else {
        refusal(&error).unwrap_or_else(|| format!("TLS: {error}"))
    };
    // Without an error of TLS itself, the connection under it was reset or closed, as by a server that restarts.
    Err(ConnectError::new(error.ssl_error().is_some(), why))
}

/// Says what is wrong with the certificate of `host`, and what helps.
fn distrust(result: X509VerifyResult, host: &str) -> String {
    let advice = match result.as_raw() {
        code if WRONG_TIME.contains(&code) => "renew it, or check this machine's clock".to_owned(),
        code if WRONG_NAME.contains(&code) => format!(
            "it is not for {host}: use a name that it has, or skip the check with --set target.tls=unverified"
        ),
        _ => "use --set target.ca=FILE to trust its certificate authority".to_owned(),
    };
    format!("the server's certificate is not trusted: {result}; {advice}")
}

/// Says why the server has ended the handshake, if that is the cause of an error. In TLS 1.3, a client learns it only when it reads.
pub(crate) fn refusal(error: &(dyn Error + 'static)) -> Option<String> {
    let error = std::iter::successors(Some(error), |&it| it.source()).find_map(|it| {
        let inner = || it.downcast_ref::<io::Error>()?.get_ref()?.downcast_ref();
        it.downcast_ref::<ssl::Error>().or_else(inner)
    })?;
    let alert = error.ssl_error()?.errors().iter().find_map(|it| {
        let what = match it.reason_code() - ALERT {
            HANDSHAKE_FAILURE => "refuses the handshake, perhaps for lack of a client certificate",
            alert if OF_CERTIFICATE.contains(&alert) => "wants a client certificate that it trusts",
            _ => return None,
        };
        Some((what, it.reason().unwrap_or_default()))
    });
    alert.map(|(what, said)| {
        format!("the server {what} ({said}); name one with --set target.cert=FILE and --set target.key=FILE")
    })
}

/// Returns whether a server speaks TLS, or `None` if it only ends the connection. No certificate is shown or checked.
pub(crate) async fn is_spoken(host: &str, tcp: TcpStream) -> Option<bool> {
    let settings = Encryption {
        tls: Tls::Unverified,
        certificate: None,
    };
    let mut stream = stream(&settings.openssl().ok()??.build(), host, tcp).ok()?;
    match Pin::new(&mut stream).connect().await {
        Ok(()) => Some(true),
        Err(error) => reasons(&error).max().map(|it| it >= ALERT),
    }
}
