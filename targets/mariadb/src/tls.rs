//! Turns the user's choices about encryption into the driver's settings.

use kit::{ClientCertificate, Encryption, Tls};
use mysql_async::{ClientIdentity, SslOpts};
use openssl::{pkcs12::Pkcs12, pkey::PKey, stack::Stack, x509::X509};

/// Returns the settings for encryption, or `None` if connections are not encrypted. An error names the option whose file is unfit.
pub(crate) fn settings(encryption: &Encryption) -> Result<Option<SslOpts>, String> {
    if encryption.openssl()?.is_none() {
        return Ok(None);
    }
    let settings = match &encryption.tls {
        Tls::Verified { ca } => SslOpts::default()
            .with_root_certs(ca.iter().map(|file| file.clone().into()).collect())
            .with_disable_built_in_roots(ca.is_some()),
        Tls::Unverified | Tls::Off => SslOpts::default()
            .with_danger_accept_invalid_certs(true)
            .with_danger_skip_domain_validation(true),
    };
    let archive = encryption.certificate.as_ref().map(archive).transpose();
    let archive = archive.map_err(|e| format!("cert: {e}"))?;
    let identity = archive.map(|archive| ClientIdentity::new(archive.into()));
    Ok(Some(settings.with_client_identity(identity)))
}

/// Returns a certificate with its chain and its key as PKCS #12, which is the only form that the driver reads. The archive stays
/// in memory, and the driver opens it for each connection, so its encryption is as cheap as possible.
fn archive(client: &ClientCertificate) -> Result<Vec<u8>, Box<dyn std::error::Error>> {
    let mut certificates = X509::stack_from_pem(&std::fs::read(&client.cert)?)?.into_iter();
    let own = certificates.next().ok_or("the file holds no certificate")?;
    let mut chain = Stack::new()?;
    certificates.try_for_each(|one| chain.push(one))?;
    let key = PKey::private_key_from_pem(&std::fs::read(&client.key)?)?;
    let mut archive = Pkcs12::builder();
    archive
        .pkey(&key)
        .cert(&own)
        .ca(chain)
        .key_iter(1)
        .mac_iter(1);
    Ok(archive.build2("")?.to_der()?)
}
