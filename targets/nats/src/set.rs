//! The set workload on NATS. To add an element, a client publishes a message to a JetStream stream, under a subject (a topic name)
//! that ends in `SET.ELEMENT`. To read a set, a client asks the server which of the set's subjects occur in the stream.

use kit::{CallError, Key, Set};
use serde_json::{Value, json};

use crate::{
    NatsClient,
    client::read,
    errors::{Ended, SET_CHANGED, STRANGE_ANSWER},
    jetstream::{Store, value},
};

impl Set for NatsClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_stream().await
    }

    async fn add(&mut self, set: &Key, element: i64) -> Result<(), CallError> {
        let subject = self.stream.subject(format_args!("{set}.{element}"));
        let added = self
            .publish(subject, Store::Once, element.to_string())
            .await;
        added.map(drop).map_err(Ended::of_change)
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, CallError> {
        let link = self.link().await?;
        let all = self.stream.subject(format_args!("{set}.*"));
        let ask = format!("STREAM.INFO.{}", self.stream.name);
        let mut pages = Pages::default();
        loop {
            let filter = json!({ "subjects_filter": all, "offset": pages.subjects });
            let page = read(link.ask(&ask, &filter)).await?;
            if pages.add(&page)? {
                self.revision = pages.sequence;
                return Ok(pages.elements);
            }
        }
    }
}

/// The part of a set that a client has read. One answer has at most 100,000 subjects.
#[derive(Default)]
struct Pages {
    elements: Vec<i64>,
    /// The number of subjects that were read.
    subjects: u64,
    /// The last sequence number of the stream.
    sequence: Option<i64>,
}

impl Pages {
    /// Adds an answer to `STREAM.INFO`, and returns whether it was the last page.
    fn add(&mut self, page: &Value) -> Result<bool, CallError> {
        let state = &page["state"];
        let before = self.subjects;
        let sequence = state["last_seq"].as_i64();
        if before > 0 && sequence != self.sequence {
            // Together, the pages might show a set that never existed.
            return Err(CallError::unsent(
                SET_CHANGED.name,
                "the stream changed between two pages of the set",
            ));
        }
        self.sequence = sequence;
        for (subject, count) in state["subjects"].as_object().into_iter().flatten() {
            let (set, element) = subject.rsplit_once('.').unwrap_or_default();
            let element = value(&format!("the set {set}"), element.as_bytes())?;
            let times = count.as_u64().unwrap_or(1) as usize;
            self.elements.extend(std::iter::repeat_n(element, times));
            self.subjects += 1;
        }
        let complete = self.subjects >= page["total"].as_u64().unwrap_or(0);
        match complete || self.subjects > before {
            true => Ok(complete),
            false => Err(CallError::unsent(
                STRANGE_ANSWER.name,
                "a page of the set is empty",
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(subject: &str, sequence: i64) -> Value {
        json!({ "total": 2, "state": { "last_seq": sequence, "subjects": { subject: 1 } } })
    }

    #[test]
    fn all_pages_are_read_and_must_show_the_same_state() {
        let read = |second: Value| {
            let mut pages = Pages::default();
            assert_eq!(pages.add(&page("s.0.1", 9)), Ok(false));
            pages.add(&second).map(|last| (last, pages.elements))
        };
        assert_eq!(read(page("s.0.2", 9)), Ok((true, vec![1, 2])));
        assert_eq!(
            read(page("s.0.2", 10)).expect_err("changed").class,
            "set-changed"
        );
        assert_eq!(
            read(page("s.0.4x2", 9)),
            Err(CallError::corrupt("the set s.0 holds \"4x2\""))
        );
    }
}
