//! The set workload on Kafka. Each topic has the elements of a few sets with consecutive numbers. Every read fetches the whole
//! topic from its leader, so that it notices the loss of elements that an earlier read returned.

use kit::{CallError, Key, Set};

use crate::{
    KafkaClient,
    errors::{UNSUPPORTED, corrupt, of_read},
};

/// The number of sets that share a topic. With one topic for all sets, reads would become ever slower. With one topic for each
/// set, a run would create hundreds of topics in a minute.
const SHARING: i64 = 16;

impl Set for KafkaClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.ensure(&self.set_topic(0)).await
    }

    async fn add(&mut self, set: &Key, element: i64) -> Result<(), CallError> {
        let set = number(set)?;
        self.publish(&self.set_topic(set), format!("{set} {element}"))
            .await
            .map(drop)
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, CallError> {
        let set = number(set)?;
        let topic = self.set_topic(set);
        self.ensure(&topic).await?;
        let records = self.reader.whole(&self.connection, &topic).await;
        let mut elements = Vec::new();
        for record in records.map_err(|e| of_read(&e))? {
            let added = record
                .value_str()
                .and_then(|text| parse(text, set / SHARING));
            let expected = "the number of a set of this topic, and an element";
            let (to, element) = added
                .ok_or_else(|| corrupt(&topic, record.offset, record.value.as_deref(), expected))?;
            elements.extend((to == set).then_some(element));
        }
        Ok(elements)
    }
}

impl KafkaClient {
    /// Returns the name of the topic that stores a set.
    fn set_topic(&self, set: i64) -> String {
        self.topic(format_args!("set-{}", set / SHARING))
    }
}

fn number(set: &Key) -> Result<i64, CallError> {
    match set {
        Key::Int(number) => Ok(*number),
        Key::Text(_) => Err(CallError::unsent(
            UNSUPPORTED.name,
            "sets have numbers, not names",
        )),
    }
}

/// Returns the set and the element in a message, or `None` if no client writes such a message to the topic with this number.
fn parse(text: &str, topic: i64) -> Option<(i64, i64)> {
    let (set, element) = text.split_once(' ')?;
    let (set, element): (i64, i64) = (set.parse().ok()?, element.parse().ok()?);
    (set / SHARING == topic).then_some((set, element))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_names_a_set_of_its_own_topic_and_an_element() {
        assert_eq!(parse("17 42", 1), Some((17, 42)));
        for garbage in ["4x2", "42", "17 4x2", "1x7 42", "3 42"] {
            assert_eq!(parse(garbage, 1), None, "{garbage}");
        }
    }
}
