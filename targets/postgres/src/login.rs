//! Decides why a connection to PostgreSQL failed: whether waiting can help, and what the user can do about it.

use std::{error::Error as _, io, iter::successors};

use kit::ConnectError;
use tokio_postgres::{
    Error,
    error::{DbError, SqlState},
};

use crate::errors::words;

/// OpenSSL's `SSL_R_CERTIFICATE_VERIFY_FAILED`.
const UNTRUSTED: i32 = 134;

/// The facts about an attempt to connect that the driver's error leaves out.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Attempt {
    /// Whether the client asked for TLS.
    pub(crate) tls: bool,
    /// Whether the server has shown a certificate.
    pub(crate) certificate: bool,
    /// Whether the client has a password.
    pub(crate) password: bool,
}

impl Attempt {
    /// Converts the error of this attempt, and appends advice if the error has a known remedy.
    pub(crate) fn failed(self, error: &Error) -> ConnectError {
        const PASSWORD: &str = "; use --set 'target.password=${env:NAME}', or set PGPASSWORD";
        let causes = || successors(error.source(), |&cause| cause.source());
        let handshake = causes().find_map(|cause| cause.downcast_ref::<openssl::ssl::Error>());
        let (permanent, advice) = if let Some(refusal) = error.as_db_error() {
            let advice = match refusal.routine() {
                // This function of the server applies pg_hba.conf, whose rules may admit only encrypted connections.
                Some("ClientAuthentication") if !self.tls => "; use --set target.tls=on",
                _ if *refusal.code() == SqlState::INVALID_PASSWORD && !self.password => PASSWORD,
                _ => "",
            };
            (refuses_login(refusal), advice)
        } else if let Some(handshake) = handshake {
            let mut reasons = handshake.ssl_error().into_iter().flat_map(|e| e.errors());
            let advice = match reasons.any(|reason| reason.reason_code() == UNTRUSTED) {
                true => "; use --set target.ca=FILE to trust its certificate authority",
                false => "",
            };
            // Without an error of TLS itself, the connection under it was reset or closed, as by a server that restarts.
            (handshake.ssl_error().is_some(), advice)
        } else if error.source().is_none() || causes().any(|cause| cause.is::<io::Error>()) {
            (false, "")
        } else {
            // Neither the server nor the network failed. The driver gave up, because the two sides cannot agree on TLS or, after
            // that, on a way to log in (tokio-postgres, connect_tls.rs and connect_raw.rs).
            let advice = if self.tls && !self.certificate {
                "; use --set target.tls=off if you trust the network path to the server"
            } else if !self.password {
                PASSWORD
            } else {
                ""
            };
            (true, advice)
        };
        ConnectError::new(permanent, format!("{}{advice}", words(error)))
    }
}

/// Converts the error of a statement on a new connection. A pooler may log in to the server only for the first statement.
pub(crate) fn of_statement(error: &Error) -> ConnectError {
    ConnectError::new(error.as_db_error().is_some_and(refuses_login), words(error))
}

/// Returns whether the server refuses the user (SQLSTATE class 28), or has no such database (class 3D).
fn refuses_login(error: &DbError) -> bool {
    match error.code() {
        // PgBouncer gives this code to all its errors, so only the message tells them apart.
        &SqlState::PROTOCOL_VIOLATION => error.message().ends_with(" authentication failed"),
        code => matches!(code.code().get(..2), Some("28" | "3D")),
    }
}

#[cfg(test)]
mod tests {
    use kit::{Login, Node, Server, Tls};
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::TcpListener,
    };

    use super::*;
    use crate::connection::{Access, To};

    /// Connects without a password to a server that gives this answer to the first message.
    fn connect(tls: Tls, answer: Vec<u8>) -> ConnectError {
        kit::block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let nodes = [Node::new("n1", "127.0.0.1")];
            let at = Server::on_each(&nodes, listener.local_addr().unwrap().port());
            tokio::spawn(async move {
                let mut stream = listener.accept().await.unwrap().0;
                let mut first = vec![0; stream.read_u32().await.unwrap() as usize - 4];
                stream.read_exact(&mut first).await.unwrap();
                stream.write_all(&answer).await.unwrap();
            });
            let login = Login {
                tls,
                ..Login::default()
            };
            let access = Access::new(at, &login, None, "").unwrap();
            access.connect(&nodes[0], To::Itself).await.err().unwrap()
        })
    }

    fn refusal(code: &str, message: &str) -> Vec<u8> {
        let fields = format!("SFATAL\0C{code}\0M{message}\0\0");
        let length = (fields.len() as u32 + 4).to_be_bytes();
        [b"E", &length[..], fields.as_bytes()].concat()
    }

    #[test]
    fn the_code_of_a_refusal_says_whether_waiting_can_help() {
        for (code, message, permanent) in [
            ("28P01", "falsches Passwort", true),
            ("3D000", "no such database", true),
            (
                "57P03",
                "reading the password file and the TLS certificate",
                false,
            ),
            ("08P01", "SASL authentication failed", true),
            ("08P01", "no more connections allowed", false),
        ] {
            let error = connect(Tls::Off, refusal(code, message));
            assert_eq!(error.permanent, permanent, "{error}");
        }
        assert!(!connect(Tls::Off, Vec::new()).permanent);
    }

    #[test]
    fn a_connection_that_ends_during_the_tls_handshake_is_transient() {
        let error = connect(Tls::Unverified, b"S".to_vec());
        assert!(!error.permanent, "{error}");
    }

    #[test]
    fn a_server_without_tls_and_a_missing_password_are_permanent_and_have_a_remedy() {
        let asks_for_password = b"R\0\0\0\x08\0\0\0\x03".to_vec();
        for (error, advice) in [
            (connect(Tls::Unverified, b"N".to_vec()), "target.tls=off"),
            (connect(Tls::Off, asks_for_password), "PGPASSWORD"),
        ] {
            assert!(error.permanent && error.text.contains(advice), "{error}");
        }
    }
}
