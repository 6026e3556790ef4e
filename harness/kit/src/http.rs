//! Sends HTTP requests to a system under test, and tells apart the ways in which a request can fail.

mod channel;

use std::{fmt, time::Duration};

pub use reqwest::{Client, ClientBuilder, Method, RequestBuilder, StatusCode, Url, header};
use serde::de::DeserializeOwned;

pub use self::channel::Channel;
use crate::{ErrorClass, causes};

/// The class of [`Error::NoAnswer`].
pub const CONNECTION_LOST: ErrorClass = ErrorClass::new(
    "connection-lost",
    "the request was sent, but no complete answer came, so a change may have taken effect",
);

/// The class of [`Error::Malformed`].
pub const STRANGE_ANSWER: ErrorClass = ErrorClass::new(
    "strange-answer",
    "the answer does not follow the target's protocol, so a change may have taken effect",
);

/// The number of characters of a malformed answer that an error quotes.
const QUOTED: usize = 200;

/// An error of a request. `Refusal` is an error in the protocol of the system.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Error<Refusal> {
    /// There was no connection, so nothing was sent.
    NotConnected(String),
    /// The request was sent, perhaps only in part, but there was no complete answer.
    NoAnswer(String),
    /// The answer is complete, but does not follow the protocol of the system.
    Malformed {
        /// The HTTP status.
        status: u16,
        /// The beginning of the body.
        body: String,
    },
    /// The system answered with an error of its own.
    Refused(Refusal),
}

impl<Refusal> Error<Refusal> {
    /// Returns the error for an answer that does not follow the protocol.
    pub fn malformed(status: u16, body: impl fmt::Display) -> Self {
        let body = body.to_string().chars().take(QUOTED).collect();
        Self::Malformed { status, body }
    }
}

impl<Refusal: fmt::Display> fmt::Display for Error<Refusal> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotConnected(why) => write!(f, "no connection: {why}"),
            Self::NoAnswer(why) => write!(f, "no answer: {why}"),
            Self::Malformed { status, body } => {
                write!(f, "unexpected answer, HTTP {status}: {body}")
            }
            Self::Refused(refusal) => refusal.fmt(f),
        }
    }
}

/// A complete answer, with any status.
#[derive(Debug)]
pub struct Answer {
    /// The HTTP status.
    pub status: StatusCode,
    /// The headers.
    pub headers: header::HeaderMap,
    /// The body.
    pub text: String,
}

impl Answer {
    /// Parses the body as JSON.
    pub fn json<T: DeserializeOwned, Refusal>(&self) -> Result<T, Error<Refusal>> {
        serde_json::from_str(&self.text).map_err(|_| self.malformed())
    }

    /// Returns the error which says that this answer does not follow the protocol.
    pub fn malformed<Refusal>(&self) -> Error<Refusal> {
        Error::malformed(self.status.as_u16(), &self.text)
    }
}

/// Returns the settings of a client that sends each request once, straight to its server. After a retry or a redirect, a failed
/// connection would no longer prove that nothing was sent.
///
/// `connect` is the time limit for opening a connection. It is needed because a node that is cut off does not even refuse one.
pub fn client(connect: Duration) -> ClientBuilder {
    Client::builder()
        .connect_timeout(connect)
        .redirect(reqwest::redirect::Policy::none())
        .retry(reqwest::retry::never())
        .no_proxy()
}

/// Sends a request of a [`client`], and waits for the whole answer. Returns only `NotConnected` and `NoAnswer` as errors.
pub async fn send<Refusal>(request: RequestBuilder) -> Result<Answer, Error<Refusal>> {
    whole(request.send().await.map_err(failed)?).await
}

fn failed<Refusal>(error: reqwest::Error) -> Error<Refusal> {
    match error.is_connect() || error.is_builder() {
        true => Error::NotConnected(causes(&error)),
        false => Error::NoAnswer(causes(&error)),
    }
}

async fn whole<Refusal>(mut response: reqwest::Response) -> Result<Answer, Error<Refusal>> {
    let (status, headers) = (response.status(), std::mem::take(response.headers_mut()));
    let text = response.text().await;
    Ok(Answer {
        status,
        headers,
        text: text.map_err(|error| Error::NoAnswer(causes(&error)))?,
    })
}

#[cfg(test)]
mod tests {
    use tokio::{
        io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
        net::TcpSocket,
    };

    use super::*;

    /// Asks a server that gives this answer and closes the connection. Without an answer, the server does not listen.
    fn ask(answer: Option<&'static str>) -> Result<u8, Error<String>> {
        crate::block_on(async {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
            let url = format!("http://{}/", socket.local_addr().unwrap());
            if let Some(answer) = answer {
                let listener = socket.listen(1).unwrap();
                tokio::spawn(async move {
                    let mut lines = BufReader::new(listener.accept().await.unwrap().0).lines();
                    while !lines.next_line().await.unwrap().unwrap().is_empty() {}
                    lines.get_mut().write_all(answer.as_bytes()).await.unwrap();
                });
            }
            let patience = Duration::from_secs(60);
            let client = client(patience).timeout(patience).build().unwrap();
            send::<String>(client.get(url)).await?.json()
        })
    }

    #[test]
    fn only_a_request_without_a_connection_counts_as_not_sent() {
        assert_eq!(ask(Some("HTTP/1.1 200 OK\r\n\r\n42")), Ok(42));
        assert!(matches!(ask(None), Err(Error::NotConnected(_))));
        for cut in ["", "HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\n42"] {
            assert!(matches!(ask(Some(cut)), Err(Error::NoAnswer(_))), "{cut}");
        }
        let redirect = "HTTP/1.1 307 Elsewhere\r\nlocation: /other\r\n\r\n<html>";
        assert_eq!(ask(Some(redirect)), Err(Error::malformed(307, "<html>")));
    }
}
