//! The address of one server that is already running, as the record of a run has it.

use std::{fmt, str::FromStr};

use adapter::Address;
use kit::{ClientCertificate, Encryption, Tls};

use super::{LoginConfig, TlsChoice};

/// The default port of HTTPS.
pub(super) const HTTPS: u16 = 443;

/// The address of a server that is already running: `HOST:PORT` or a URL, such as `https://sqs.eu-west-1.amazonaws.com`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct At {
    /// The host and the port.
    pub address: Address,
    /// Whether the URL asks for encryption; `None` if the address is not a URL.
    pub encrypted: Option<bool>,
}

impl LoginConfig {
    /// Returns the encryption of connections. Unless the login says otherwise, there is none if the servers `seem_plain`.
    pub fn encryption(&self, seem_plain: bool) -> Encryption {
        let tls = match self.tls {
            Some(TlsChoice::Off) => Tls::Off,
            Some(TlsChoice::Unverified) => Tls::Unverified,
            None if seem_plain && !self.has_certificates() => Tls::Off,
            Some(TlsChoice::On) | None => Tls::Verified {
                ca: self.ca.clone().map(files::home),
            },
        };
        let certificate = self.cert.as_ref().map(|cert| ClientCertificate {
            cert: files::home(cert.clone()),
            key: files::home(self.key.as_ref().unwrap_or(cert).clone()),
        });
        Encryption { tls, certificate }
    }
}

impl From<Address> for At {
    fn from(address: Address) -> Self {
        Self {
            address,
            encrypted: None,
        }
    }
}

impl fmt::Display for At {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = match self.encrypted {
            None => "",
            Some(false) => "http://",
            Some(true) => "https://",
        };
        write!(f, "{scheme}{}", self.address)
    }
}

impl FromStr for At {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let Some(rest) = text.strip_prefix("https://") else {
            return Ok(Self {
                address: text.parse()?,
                encrypted: text.starts_with("http://").then_some(false),
            });
        };
        let bare = rest.strip_suffix('/').unwrap_or(rest);
        let address = bare.parse::<Address>().or_else(|error| {
            let usual = format!("{bare}:{HTTPS}").parse();
            usual.map_err(|_| error)
        });
        Ok(Self {
            address: address?,
            encrypted: Some(true),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_says_whether_connections_are_encrypted() {
        for (text, expected, encrypted) in [
            ("db1:5432", "db1:5432", None),
            (
                "http://localhost:9324/",
                "http://localhost:9324",
                Some(false),
            ),
            ("https://sqs.example", "https://sqs.example:443", Some(true)),
            (
                "https://sqs.example:8443/",
                "https://sqs.example:8443",
                Some(true),
            ),
            ("https://[::1]", "https://[::1]:443", Some(true)),
        ] {
            let at: At = text.parse().unwrap();
            assert_eq!(
                (at.to_string().as_str(), at.encrypted),
                (expected, encrypted)
            );
            assert_eq!(at.to_string().parse(), Ok(at));
        }
        for bad in [
            "https://",
            "https://h:70000",
            "https://h/queue",
            "ftp://h:21",
            "http://h",
        ] {
            assert!(bad.parse::<At>().is_err(), "{bad}");
        }
    }
}
