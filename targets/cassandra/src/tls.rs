//! Encrypts connections to Cassandra, and checks the certificate of the server.

use std::{io, net::IpAddr};

use kit::{Encryption, Tls};
use openssl::{
    ssl::{SslConnectorBuilder, SslVerifyMode},
    x509::{X509Ref, X509VerifyResult},
};
use scylla::client::session::OpenSsl010Config;

/// OpenSSL's error `X509_V_ERR_HOSTNAME_MISMATCH`.
const OTHER_NAME: i32 = 62;
/// OpenSSL's error `X509_V_ERR_IP_ADDRESS_MISMATCH`.
const OTHER_ADDRESS: i32 = 64;

/// Returns the settings for encrypted connections, or `None` if they are not encrypted. `host` is the server's name or address
/// as the user gave it, and `address` is what it resolves to.
pub(crate) fn encryption(
    encryption: &Encryption,
    host: &str,
    address: IpAddr,
) -> Result<Option<OpenSsl010Config>, String> {
    let Some(mut builder) = encryption.openssl()? else {
        return Ok(None);
    };
    if matches!(encryption.tls, Tls::Verified { .. }) && host.parse::<IpAddr>().is_err() {
        accept_name(&mut builder, host, address)?;
    }
    Ok(Some(OpenSsl010Config::new(builder)))
}

/// Returns whether a handshake failed in TLS itself, as with a certificate that is not trusted, and not in the connection under it.
pub(crate) fn is_refusal(error: &io::Error) -> bool {
    let cause = error
        .get_ref()
        .and_then(|e| e.downcast_ref::<openssl::ssl::Error>());
    cause.is_some_and(|cause| cause.ssl_error().is_some())
}

/// Accepts a certificate that is for the name or for the address. By itself, the driver accepts only the address.
fn accept_name(
    builder: &mut SslConnectorBuilder,
    name: &str,
    address: IpAddr,
) -> Result<(), String> {
    let named = builder.verify_param_mut().set_host(name);
    named.map_err(|e| format!("{name}: {e}"))?;
    // OpenSSL now checks both, and calls this function for each mismatch. The handshake ends at the first refusal.
    builder.set_verify_callback(SslVerifyMode::PEER, move |is_valid, chain| {
        let is_harmless = match chain.error().as_raw() {
            OTHER_NAME => chain
                .current_cert()
                .is_some_and(|certificate| lists(certificate, address)),
            OTHER_ADDRESS => true,
            _ => false,
        };
        if is_harmless {
            chain.set_error(X509VerifyResult::OK);
        }
        is_valid || is_harmless
    });
    Ok(())
}

/// Returns whether a certificate is for this address.
fn lists(certificate: &X509Ref, address: IpAddr) -> bool {
    let octets = match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    };
    let mut names = certificate.subject_alt_names().into_iter().flatten();
    names.any(|name| name.ipaddress() == Some(&octets))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use kit::{Login, Node, Server};
    use openssl::{
        asn1::Asn1Time,
        ec::{EcGroup, EcKey},
        hash::MessageDigest,
        nid::Nid,
        pkey::{PKey, Private},
        ssl::{SslAcceptor, SslMethod},
        x509::{X509, X509Name, extension::SubjectAlternativeName},
    };

    use super::*;
    use crate::connection::Access;

    /// Returns a self-signed certificate for a name or an address, and its key.
    fn certificate(subject: &str) -> Result<(X509, PKey<Private>), openssl::error::ErrorStack> {
        let curve = EcGroup::from_curve_name(Nid::X9_62_PRIME256V1)?;
        let key = PKey::from_ec_key(EcKey::generate(&curve)?)?;
        let mut name = X509Name::builder()?;
        name.append_entry_by_text("O", "schism")?;
        let name = name.build();
        let mut made = X509::builder()?;
        made.set_version(2)?;
        made.set_subject_name(&name)?;
        made.set_issuer_name(&name)?;
        made.set_pubkey(&key)?;
        made.set_not_before(&*Asn1Time::from_unix(0)?)?;
        made.set_not_after(&*Asn1Time::days_from_now(1)?)?;
        let mut names = SubjectAlternativeName::new();
        match subject.parse::<IpAddr>() {
            Ok(_) => names.ip(subject),
            Err(_) => names.dns(subject),
        };
        made.append_extension(names.build(&made.x509v3_context(None, None))?)?;
        made.sign(&key, MessageDigest::sha256())?;
        Ok((made.build(), key))
    }

    /// Returns whether the driver completes a handshake with a listener on `host`, whose certificate is for `subject`.
    fn accepts(host: &str, subject: impl Fn(IpAddr) -> String, is_trusted: bool) -> bool {
        let listener = TcpListener::bind((host, 0)).expect("a free port");
        let address = listener.local_addr().expect("an address");
        let made = || certificate(&subject(address.ip())).expect("a certificate");
        let (shown, key) = made();
        let trusted = if is_trusted { shown.clone() } else { made().0 };
        let ca = std::env::temp_dir().join(format!(
            "schism-ca-{}-{}.pem",
            std::process::id(),
            address.port()
        ));
        std::fs::write(&ca, trusted.to_pem().expect("PEM")).expect("a temporary file");
        let mut acceptor =
            SslAcceptor::mozilla_intermediate_v5(SslMethod::tls()).expect("an acceptor");
        acceptor.set_certificate(&shown).expect("a certificate");
        acceptor.set_private_key(&key).expect("a key");
        let listening = std::thread::spawn(move || {
            let (stream, _) = listener.accept().expect("a connection");
            acceptor.build().accept(stream).is_ok()
        });
        let node = Node::new("n1", host);
        let login = Login {
            tls: Tls::Verified {
                ca: Some(ca.clone()),
            },
            ..Login::default()
        };
        let access = Access::new(
            vec![Server {
                node: node.clone(),
                port: address.port(),
            }],
            login,
        );
        let error = kit::block_on(access.open(&node)).expect_err("the listener is not Cassandra");
        std::fs::remove_file(ca).expect("the file exists");
        let accepted = listening.join().expect("no panic");
        assert_eq!(error.permanent, !accepted, "{error}");
        accepted
    }

    #[test]
    fn a_trusted_certificate_for_the_name_or_the_address_is_accepted() {
        assert!(accepts("localhost", |_| "localhost".to_owned(), true));
        assert!(accepts("localhost", |address| address.to_string(), true));
        assert!(accepts("127.0.0.1", |address| address.to_string(), true));
    }

    #[test]
    fn other_certificates_are_refused() {
        assert!(!accepts("localhost", |_| "localhost".to_owned(), false));
        assert!(!accepts("localhost", |_| "other.example".to_owned(), true));
        assert!(!accepts("localhost", |_| "192.0.2.1".to_owned(), true));
        assert!(!accepts("127.0.0.1", |_| "localhost".to_owned(), true));
    }
}
