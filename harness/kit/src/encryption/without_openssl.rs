//! A build without OpenSSL refuses TLS.

use std::error::Error;

use tokio::net::TcpStream;

use super::Encryption;
use crate::{ConnectError, Connection, Tls};

/// There are no encrypted connections.
#[derive(Debug, Clone)]
pub(crate) enum Connector {}

impl Connector {
    pub(crate) fn new(settings: &Encryption, _: Vec<String>) -> Result<Option<Self>, String> {
        match settings.tls {
            Tls::Off => Ok(None),
            _ => Err(
                "tls: this build has no TLS; to add it, run this in the schism checkout: cargo install --path ."
                    .to_owned(),
            ),
        }
    }

    pub(crate) async fn start(
        &self,
        _: &str,
        _: TcpStream,
    ) -> Result<Box<dyn Connection>, ConnectError> {
        match *self {}
    }
}

pub(crate) fn refusal(_: &(dyn Error + 'static)) -> Option<String> {
    None
}

/// This build cannot tell, and takes every server for a plain one.
pub(crate) async fn is_spoken(_: &str, _: TcpStream) -> Option<bool> {
    Some(false)
}
