//! An HTTP request to etcd's gateway that stays open in both directions, as a watch needs it. Both bodies are streams of JSON
//! messages in the chunked encoding of HTTP/1.1 (RFC 9112, section 7.1).

use std::{
    future::poll_fn,
    pin::Pin,
    task::{Context, Poll, ready},
};

use control::Password;
use kit::Connection;
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::{errors::GatewayError, gateway::answer};

/// An answer that arrives as a stream of messages. The client may add messages to its request meanwhile.
#[derive(Debug)]
pub struct Messages {
    connection: Box<dyn Connection>,
    /// The bytes of the request that the connection has not taken yet.
    unsent: Vec<u8>,
    response: Response,
}

impl Messages {
    /// Begins a request on a new connection.
    pub(crate) fn begin(
        connection: Box<dyn Connection>,
        host: &str,
        path: &str,
        token: Option<&Password>,
    ) -> Self {
        let login = token.map(|token| format!("Authorization: {}\r\n", token.reveal()));
        let login = login.unwrap_or_default();
        // Go's HTTP server reads a request to its end before it answers, unless it will close the connection afterwards.
        let head = format!(
            "POST /v3/{path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n{login}\
             Content-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"
        );
        Self {
            connection,
            unsent: head.into_bytes(),
            response: Response::default(),
        }
    }

    /// Adds text to the request. The text is sent while [`next`](Self::next) waits.
    pub(crate) fn say(&mut self, text: impl std::fmt::Display) {
        let line = format!("{text}\n");
        self.unsent
            .extend(format!("{:x}\r\n{line}\r\n", line.len()).bytes());
    }

    /// Waits for the next message. The caller may cancel the wait by dropping the future, without losing a message.
    pub(crate) async fn next(&mut self) -> Result<Value, GatewayError> {
        poll_fn(|context| self.poll_next(context)).await
    }

    fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Result<Value, GatewayError>> {
        let mut connection = Pin::new(&mut self.connection);
        loop {
            // If a write fails, the connection is gone, and the next read reports that.
            while !self.unsent.is_empty()
                && let Poll::Ready(Ok(sent @ 1..)) =
                    connection.as_mut().poll_write(context, &self.unsent)
            {
                self.unsent.drain(..sent);
            }
            if let Some(message) = self.response.message()? {
                return Poll::Ready(Ok(message));
            }
            let mut room = [0; 16 * 1024];
            let mut read = ReadBuf::new(&mut room);
            ready!(connection.as_mut().poll_read(context, &mut read))
                .map_err(|error| GatewayError::Lost(error.to_string()))?;
            match read.filled() {
                [] => return Poll::Ready(self.response.last()),
                bytes => self.response.raw.extend(bytes),
            }
        }
    }
}

/// The part of a response that has arrived, but has not yet been returned as a message.
#[derive(Debug, Default)]
struct Response {
    /// The bytes that have not been decoded.
    raw: Vec<u8>,
    /// The HTTP status and whether the body is chunked, once the head has arrived.
    head: Option<(u16, bool)>,
    /// The decoded bytes of the body.
    body: Vec<u8>,
}

impl Response {
    /// Returns the next message, or `None` if it has not arrived completely.
    fn message(&mut self) -> Result<Option<Value>, GatewayError> {
        let Some((status, chunked)) = self.head()? else {
            return Ok(None);
        };
        loop {
            if status == 200
                && let Some(line) = take_until(&mut self.body, b"\n")
            {
                match line.trim().is_empty() {
                    true => continue,
                    false => return answer(status, &line).map(Some),
                }
            }
            if self.raw.is_empty() {
                return Ok(None);
            }
            if !chunked {
                self.body.append(&mut self.raw);
                continue;
            }
            let Some(end) = find(&self.raw, b"\r\n") else {
                return Ok(None);
            };
            let line = String::from_utf8_lossy(&self.raw[..end]);
            let size = u32::from_str_radix(&line, 16).map_err(|_| GatewayError::strange(&line))?;
            if size == 0 {
                return self.last().map(Some);
            }
            let chunk = end + 2..end + 2 + size as usize;
            if self.raw.len() < chunk.end + 2 {
                return Ok(None);
            }
            self.body.extend(&self.raw[chunk.clone()]);
            self.raw.drain(..chunk.end + 2);
        }
    }

    fn head(&mut self) -> Result<Option<(u16, bool)>, GatewayError> {
        if self.head.is_none()
            && let Some(head) = take_until(&mut self.raw, b"\r\n\r\n")
        {
            let status = head
                .split(' ')
                .nth(1)
                .and_then(|status| status.parse().ok());
            let status = status.ok_or_else(|| GatewayError::strange(&head))?;
            let chunked = head
                .to_ascii_lowercase()
                .contains("transfer-encoding: chunked");
            self.head = Some((status, chunked));
        }
        Ok(self.head)
    }

    /// Returns what is left at the end of the response. An error is the last message, and no newline needs to follow it.
    fn last(&mut self) -> Result<Value, GatewayError> {
        let rest = std::mem::take(&mut self.body);
        let ended = || GatewayError::Lost("the response stream ended".to_owned());
        match self.head {
            Some((200, _)) | None => serde_json::from_slice(&rest).map_err(|_| ended()),
            Some((status, _)) => answer(status, &String::from_utf8_lossy(&rest)),
        }
    }
}

fn find(bytes: &[u8], mark: &[u8]) -> Option<usize> {
    bytes.windows(mark.len()).position(|window| window == mark)
}

/// Removes the bytes up to the end of the first `mark`, and returns the text before the mark.
fn take_until(bytes: &mut Vec<u8>, mark: &[u8]) -> Option<String> {
    let end = find(bytes, mark)?;
    let text = String::from_utf8_lossy(&bytes[..end]).into_owned();
    bytes.drain(..end + mark.len());
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_the_same_however_the_bytes_arrive() {
        let sent = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n\
                    3\r\n[1,\r\n7\r\n2]\n[3]\n\r\n3\r\n[4]\r\n0\r\n\r\n";
        for size in 1..=sent.len() {
            let (mut response, mut got) = (Response::default(), Vec::new());
            for piece in sent.as_bytes().chunks(size) {
                response.raw.extend(piece);
                while let Ok(Some(message)) = response.message() {
                    got.push(message.to_string());
                }
            }
            assert_eq!(got, ["[1,2]", "[3]", "[4]"], "{size}");
            assert!(matches!(response.message(), Err(GatewayError::Lost(_))));
        }
    }

    #[test]
    fn a_refusal_is_an_error() {
        let mut response = Response::default();
        response.raw.extend(
            b"HTTP/1.1 503 No\r\n\r\n{\"code\":14,\"message\":\"etcdserver: no leader\"}\n",
        );
        assert!(matches!(response.message(), Ok(None)));
        assert_eq!(response.last().unwrap_err().classify().1, "no-leader");
    }
}
