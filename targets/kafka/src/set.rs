//! The set workload on Kafka, with one topic for the elements of all sets. To read a set, a client reads the topic to its end.
//! The client remembers the elements that it has read, so its next read continues where the last one stopped.

use std::collections::BTreeMap;

use kit::{CallError, Key, Set};

use crate::{KafkaClient, errors::of_read};

/// The elements that a client has read so far, by set.
#[derive(Debug, Default)]
pub(crate) struct Sets(BTreeMap<String, Vec<i64>>);

impl Set for KafkaClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.ensure(&self.topic("sets")).await
    }

    async fn add(&mut self, set: &Key, element: i64) -> Result<(), CallError> {
        let topic = self.topic("sets");
        self.publish(&topic, format!("{set} {element}"))
            .await
            .map(drop)
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, CallError> {
        let topic = self.topic("sets");
        if !self.reader.reads(&topic) {
            self.reader.assign(vec![topic.clone()], true);
        }
        let end = self.reader.end(&self.connection, &topic).await;
        let end = end.map_err(|e| of_read(&e))?;
        while self.reader.next(&topic) < end {
            let polled = self.reader.poll(&self.connection).await;
            for record in polled.map_err(|e| of_read(&e))? {
                let text = record.value_str().and_then(|text| text.rsplit_once(' '));
                let element = text.and_then(|(set, element)| Some((set, element.parse().ok()?)));
                let Some((set, element)) = element else {
                    let text = format!("{:?} is not an element of this run", record.value);
                    return Err(CallError::unsent("bad-message", text));
                };
                self.sets.0.entry(set.to_owned()).or_default().push(element);
            }
        }
        let elements = self.sets.0.get(&set.to_string());
        Ok(elements.cloned().unwrap_or_default())
    }
}
