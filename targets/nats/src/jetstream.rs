//! Sends requests to JetStream, the part of NATS that stores messages. A request is a JSON message to a special subject.

use async_nats::{HeaderMap, Request, StatusCode};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use kit::CallError;
use serde_json::{Value, json};

use crate::{
    connection::Link,
    errors::{
        Ended, NO_MESSAGE,
        Why::{Code, Unanswered},
    },
};

/// The maximum number of bytes of a value that an error quotes.
const QUOTED: usize = 200;

/// A message in a stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Stored {
    /// The sequence number of the message in the stream.
    pub(crate) sequence: i64,
    data: Vec<u8>,
}

impl Stored {
    /// Returns the number in the message, which was found under `subject`.
    pub(crate) fn value(&self, subject: &str) -> Result<i64, CallError> {
        value(
            &format!("message {} of {subject}", self.sequence),
            &self.data,
        )
    }
}

/// The condition under which a stream stores a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Store {
    /// Each time it arrives. One message can arrive twice: during a partition, a server sends it to the old leader and to the new one.
    Always,
    /// Unless the stream already has it. JetStream promises this only for a message with an id.
    Once,
    /// If the last message of the subject has this sequence number.
    After(i64),
}

/// A message that the client must acknowledge. In JetStream, messages are delivered by a *consumer*, which is an object on the
/// server that tracks deliveries and acknowledgements.
pub(crate) struct Delivery {
    pub(crate) data: Vec<u8>,
    /// The subject for the acknowledgement.
    to: String,
}

impl Link {
    /// Sends a request, and returns the answer.
    pub(crate) async fn ask(&self, what: &str, with: &Value) -> Result<Value, Ended> {
        self.query(format!("$JS.API.{what}"), with).await
    }

    /// Sends JSON to any subject, and returns the answer.
    pub(crate) async fn query(&self, subject: String, with: &Value) -> Result<Value, Ended> {
        let answer = self.request(subject, saying(with.to_string())).await?;
        read(&answer.payload)
    }

    /// Writes a message to the stream of a subject, and returns the message's sequence number.
    pub(crate) async fn publish(
        &self,
        subject: String,
        store: Store,
        text: String,
    ) -> Result<i64, Ended> {
        let mut message = saying(text);
        let header = match store {
            Store::Always => None,
            // The name of a new inbox is unique.
            Store::Once => Some(("Nats-Msg-Id", self.inbox())),
            Store::After(last) => Some(("Nats-Expected-Last-Subject-Sequence", last.to_string())),
        };
        if let Some((name, value)) = header {
            let mut headers = HeaderMap::new();
            headers.insert(name, value);
            message = message.headers(headers);
        }
        let answer = self.request(subject, message).await?;
        number(&read(&answer.payload)?, "seq")
    }

    /// Asks the leader of the stream for the last message of a subject.
    pub(crate) async fn last(&self, stream: &str, subject: &str) -> Result<Option<Stored>, Ended> {
        self.get(stream, &json!({ "last_by_subj": subject })).await
    }

    /// Asks the leader of the stream for the first message that has this subject and a sequence number of at least `from`.
    pub(crate) async fn next(
        &self,
        stream: &str,
        subject: &str,
        from: i64,
    ) -> Result<Option<Stored>, Ended> {
        let next = json!({ "seq": from, "next_by_subj": subject });
        self.get(stream, &next).await
    }

    async fn get(&self, stream: &str, which: &Value) -> Result<Option<Stored>, Ended> {
        let answer = match self.ask(&format!("STREAM.MSG.GET.{stream}"), which).await {
            Err(ended) if ended.why == Code(NO_MESSAGE) => return Ok(None),
            answer => answer?,
        };
        let message = &answer["message"];
        let data = STANDARD.decode(message["data"].as_str().unwrap_or_default());
        Ok(Some(Stored {
            sequence: number(message, "seq")?,
            data: data
                .map_err(|e| Ended::new(Unanswered, format!("the answer is not Base64: {e}")))?,
        }))
    }

    /// Takes a message from a consumer. Returns `None` if there is none now.
    pub(crate) async fn pull(
        &self,
        stream: &str,
        consumer: &str,
    ) -> Result<Option<Delivery>, Ended> {
        let subject = format!("$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}");
        let one = json!({ "batch": 1, "no_wait": true }).to_string();
        // The answer arrives with the subject of the stored message. The client library cannot match such an answer to its
        // request, so the request needs its own inbox.
        let one = saying(one).inbox(self.inbox());
        let answer = self.request(subject, one).await?;
        match answer.status {
            None => {
                let unfit = || Ended::new(Unanswered, "the answer is not a stored message");
                Ok(Some(Delivery {
                    data: answer.payload.to_vec(),
                    to: answer.reply.ok_or_else(unfit)?.to_string(),
                }))
            }
            // The second status says that earlier requests get all messages that are ready.
            Some(StatusCode::NOT_FOUND | StatusCode::TIMEOUT) => Ok(None),
            Some(status) => {
                let why = answer.description.unwrap_or_default();
                Err(Ended::new(Code(status.as_u16().into()), why))
            }
        }
    }

    /// Acknowledges a message, and waits until the server confirms this.
    pub(crate) async fn acknowledge(&self, delivery: &Delivery) -> Result<(), Ended> {
        let acknowledged = self.request(delivery.to.clone(), saying("+ACK".to_owned()));
        acknowledged.await.map(drop)
    }

    /// Gives a message back, so that it is delivered again at once.
    pub(crate) async fn give_back(&self, delivery: &Delivery) -> Result<(), Ended> {
        self.request(delivery.to.clone(), saying("-NAK".to_owned()))
            .await
            .map(drop)
    }

    /// Returns the names of all streams.
    pub(crate) async fn streams(&self) -> Result<Vec<String>, Ended> {
        let mut all = Vec::new();
        loop {
            let page = self
                .ask("STREAM.NAMES", &json!({ "offset": all.len() }))
                .await?;
            let before = all.len();
            let names = page["streams"].as_array().into_iter().flatten();
            all.extend(names.filter_map(|name| name.as_str().map(str::to_owned)));
            if all.len() == before || all.len() as u64 >= page["total"].as_u64().unwrap_or(0) {
                return Ok(all);
            }
        }
    }
}

fn saying(text: String) -> Request {
    Request::new().payload(text.into())
}

/// Reads an answer. Returns `Err` if the answer reports an error.
fn read(answer: &[u8]) -> Result<Value, Ended> {
    let answer: Value = serde_json::from_slice(answer)
        .map_err(|e| Ended::new(Unanswered, format!("the answer is not JSON: {e}")))?;
    match answer.get("error") {
        None => Ok(answer),
        Some(error) => {
            // Some errors have no `err_code`. Their meaning is unknown, and they get the code 0.
            let number = error["err_code"].as_u64().unwrap_or_default();
            let words = error["description"].as_str().unwrap_or_default();
            Err(Ended::new(Code(number), format!("{words} ({number})")))
        }
    }
}

fn number(answer: &Value, field: &str) -> Result<i64, Ended> {
    let number = answer[field].as_i64();
    number.ok_or_else(|| Ended::new(Unanswered, format!("the answer has no {field}: {answer}")))
}

/// Parses what is stored at `place` as an integer. Clients write only decimal integers, so anything else is corrupt.
pub(crate) fn value(place: &str, data: &[u8]) -> Result<i64, CallError> {
    let text = kit::Padding::strip(std::str::from_utf8(data).unwrap_or_default());
    let number = text.parse().ok().filter(|n: &i64| n.to_string() == text);
    number.ok_or_else(|| {
        let quoted = data[..data.len().min(QUOTED)].escape_ascii();
        CallError::corrupt(format!("{place} holds \"{quoted}\""))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_a_client_writes_is_a_number() {
        assert_eq!(value("s", b"-42"), Ok(-42));
        assert_eq!(
            value("s", b"4x2"),
            Err(CallError::corrupt("s holds \"4x2\""))
        );
        for garbage in [&b""[..], b"+4", b"042", b"\xff"] {
            assert_eq!(
                value("s", garbage).expect_err("garbage").class,
                kit::CORRUPT_VALUE
            );
        }
    }

    #[test]
    fn an_error_in_an_answer_has_its_number() {
        let refused = br#"{"error":{"code":400,"err_code":10071,"description":"wrong last sequence: 7"},"stream":"s","seq":0}"#;
        let ended = read(refused).expect_err("an error");
        assert_eq!(ended.why, Code(10071));
        let stored = read(br#"{"stream":"s","seq":9}"#).expect("no error");
        assert_eq!(number(&stored, "seq").expect("a number"), 9);
    }
}
