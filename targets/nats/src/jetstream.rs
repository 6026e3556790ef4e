//! Sends requests to JetStream, the part of NATS that stores messages. A request is a JSON message to a special subject.

use async_nats::{HeaderMap, Request, StatusCode};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};

use crate::{
    connection::Link,
    errors::{
        Ended, NO_MESSAGE,
        Why::{Code, Unanswered},
    },
};

/// A message in a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Stored {
    /// The sequence number of the message in the stream.
    pub(crate) sequence: i64,
    pub(crate) value: i64,
}

/// A message that the client must acknowledge. In JetStream, messages are delivered by a *consumer*, which is an object on the
/// server that tracks deliveries and acknowledgements.
pub(crate) struct Delivery {
    pub(crate) value: i64,
    /// The subject for the acknowledgement.
    to: String,
}

impl Link {
    /// Sends a request, and returns the answer.
    pub(crate) async fn ask(&self, what: &str, with: &Value) -> Result<Value, Ended> {
        let subject = format!("$JS.API.{what}");
        let answer = self.request(subject, saying(with.to_string())).await?;
        read(&answer.payload)
    }

    /// Writes a message to the stream of a subject, and returns the message's sequence number. If `after` is given, the write
    /// succeeds only if the last message of the subject has the sequence number `after`.
    pub(crate) async fn publish(
        &self,
        subject: String,
        after: Option<i64>,
        text: String,
    ) -> Result<i64, Ended> {
        let mut message = saying(text);
        if let Some(after) = after {
            let mut headers = HeaderMap::new();
            headers.insert("Nats-Expected-Last-Subject-Sequence", after.to_string());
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
            value: value(&data.unwrap_or_default())?,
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
            None => Ok(Some(Delivery {
                value: value(&answer.payload)?,
                to: answer.reply.map(|to| to.to_string()).unwrap_or_default(),
            })),
            Some(StatusCode::NOT_FOUND) => Ok(None),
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

    /// Returns the names of all streams.
    pub(crate) async fn streams(&self) -> Result<Vec<String>, Ended> {
        let answer = self.ask("STREAM.NAMES", &json!({})).await?;
        let names = answer["streams"].as_array().into_iter().flatten();
        Ok(names
            .filter_map(|n| n.as_str().map(str::to_owned))
            .collect())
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

/// Parses the payload of a message as an integer. Clients write only integers.
fn value(data: &[u8]) -> Result<i64, Ended> {
    let text = String::from_utf8_lossy(data);
    let read = text.parse();
    read.map_err(|_| Ended::new(Code(0), format!("read {text:?}, which nobody wrote")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_in_an_answer_has_its_number() {
        let refused = br#"{"error":{"code":400,"err_code":10071,"description":"wrong last sequence: 7"},"stream":"s","seq":0}"#;
        let ended = read(refused).expect_err("an error");
        assert_eq!(ended.why, Code(10071));
        let stored = read(br#"{"stream":"s","seq":9}"#).expect("no error");
        assert_eq!(number(&stored, "seq").expect("a number"), 9);
    }
}
