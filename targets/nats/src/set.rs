//! The set workload on NATS. To add an element, a client publishes a message to a JetStream stream, under a subject (a topic name)
//! that ends in `SET.ELEMENT`. To read a set, a client asks the server which of the set's subjects occur in the stream.

use kit::{CallError, Key, Set};
use serde_json::json;

use crate::{NatsClient, errors::Ended};

impl Set for NatsClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_stream().await
    }

    async fn add(&mut self, set: &Key, element: i64) -> Result<(), CallError> {
        let subject = self.stream.subject(format_args!("{set}.{element}"));
        let added = self.publish(subject, None, element.to_string()).await;
        added.map(drop).map_err(Ended::of_change)
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, CallError> {
        let link = self.link().await?;
        let all = self.stream.subject(format_args!("{set}.*"));
        let ask = format!("STREAM.INFO.{}", self.stream.name);
        let filter = json!({ "subjects_filter": all });
        let info = self.found(link.ask(&ask, &filter)).await?;
        let state = &info["state"];
        self.revision = state["last_seq"].as_i64();
        let subjects = state["subjects"].as_object().into_iter().flatten();
        let elements = subjects.flat_map(|(subject, count)| {
            let element = subject.rsplit('.').next().and_then(|e| e.parse().ok());
            let times = count.as_u64().unwrap_or(1) as usize;
            element
                .into_iter()
                .flat_map(move |e| std::iter::repeat_n(e, times))
        });
        Ok(elements.collect())
    }
}
