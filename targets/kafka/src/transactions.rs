//! Runs the transactions of the log workload on Kafka. As in Jepsen's workload `kafka`, the steps of a transaction send messages
//! and poll for messages.
//!
//! Either all messages of a transaction are committed, or none. Likewise, the client's position in the logs advances only if the
//! transaction commits. If the client is a member of a consumer group, it commits the offsets of the polled messages as part of the
//! transaction. After an abort, the client receives the polled messages again.
//!
//! Some transactions are aborted on purpose. Their messages are in the logs, but a consumer with the isolation level
//! `read_committed` must not receive them.

use std::{collections::BTreeMap, sync::atomic::Ordering, time::Duration};

use history::ops::{LogSeen, LogStep};
use kit::CallError;
use krafka::{
    Record,
    producer::{TopicPartitionOffset, TransactionalProducer},
};

use crate::{
    Acks, KafkaClient,
    errors::{Why, because, of_change, unsent},
    features,
};

/// The time limit for sending a message, and for each request to the server that coordinates the transaction.
const ANSWERED: Duration = Duration::from_secs(2);
/// The time after which the cluster aborts a transaction that did not end. Until then, consumers cannot read past the
/// messages of that transaction.
const ENDED: Duration = Duration::from_secs(5);
/// One in this many transactions is aborted on purpose.
const ABORTED: i64 = 8;

/// The offsets that a transaction polled, by topic: the offset of the first message received, and the offset after the last one.
type Polled = BTreeMap<String, (i64, i64)>;

impl KafkaClient {
    /// Returns whether this client can send messages in transactions. Kafka requires `acks=all` for them.
    pub(crate) fn transacts(&self) -> bool {
        let options = &self.clients.options;
        options.transactions && options.acks == Acks::All
    }

    /// Opens a producer for transactions. Each producer has its own transactional ID, so that no producer ends the transactions
    /// of another.
    pub(crate) async fn transactional(&self) -> Result<TransactionalProducer, CallError> {
        let number = self.clients.producers.fetch_add(1, Ordering::Relaxed);
        let id = self.topic(format_args!("producer-{number}"));
        let builder = self.connection.producer();
        let built = builder
            .linger(Duration::ZERO)
            .max_block(ANSWERED)
            .delivery_timeout(ANSWERED)
            .transaction_timeout(ENDED)
            .metrics_push(false)
            .build_transactional(id);
        let producer = built.await.map_err(|e| unsent(&e))?;
        // The driver falls back to the old transaction protocol if no server reported the cluster's version. With the old
        // protocol, a late request can end the wrong transaction. So refuse the fallback if the cluster has the new protocol.
        if !producer.transaction_version().is_v2() {
            let version = features::version(&self.connection, "transaction.version").await;
            if version.map_err(|e| unsent(&e))? >= 2 {
                let why = "no server reported the transaction protocol version in time";
                return Err(because(Why::Unsent, why.to_owned()));
            }
        }
        Ok(producer)
    }

    /// Runs these steps in one transaction.
    pub(crate) async fn transact(&mut self, steps: &[LogStep]) -> Result<Vec<LogSeen>, CallError> {
        self.revision = None;
        for step in steps {
            if let LogStep::Send { key, .. } = step {
                self.ensure(&self.log_topic(key)).await?;
            }
        }
        if let Some(member) = &mut self.member {
            member.commit().await;
        }
        // A producer is reused only if its last transaction has certainly ended.
        let producer = match self.transactions.take() {
            Some(producer) => producer,
            None => self.transactional().await?,
        };
        producer.begin().map_err(|e| unsent(&e))?;
        let mut polled = Polled::new();
        let performed = self.perform(&producer, steps, &mut polled).await;
        // A corrupt message must be reported as such, however the transaction ends.
        let is_corrupt = matches!(&performed, Err(error) if error.class == kit::CORRUPT_VALUE);
        let failed = |why, text| {
            let mut error = because(why, text);
            if is_corrupt {
                error.class = kit::CORRUPT_VALUE;
            }
            error
        };
        let why = match performed {
            Ok(_) if is_aborted(steps) => "aborted on purpose".to_owned(),
            Ok(seen) => match producer.commit().await {
                Ok(()) => {
                    self.transactions = Some(producer);
                    return Ok(seen);
                }
                Err(error) => kit::causes(&error),
            },
            Err(error) => error.text,
        };
        // If a commit got no answer, the driver refuses to abort, because the transaction may be committed.
        if let Err(error) = producer.abort().await {
            let text = format!("{why}; then: {}", kit::causes(&error));
            return Err(failed(Why::Open, text));
        }
        self.transactions = Some(producer);
        for (topic, (first, _)) in &polled {
            self.go_back(topic, *first).await;
        }
        Err(failed(Why::Aborted, why))
    }

    async fn perform(
        &mut self,
        producer: &TransactionalProducer,
        steps: &[LogStep],
        polled: &mut Polled,
    ) -> Result<Vec<LogSeen>, CallError> {
        let mut seen = Vec::new();
        for step in steps {
            seen.push(match step {
                LogStep::Send { key, value } => {
                    let record = Record::new(self.log_topic(key), value.to_string()).partition(0);
                    let sent = producer.send(record).await.map_err(|e| of_change(&e))?;
                    self.revision = sent.is_success().then_some(sent.offset);
                    LogSeen::Sent(self.revision)
                }
                LogStep::Poll => {
                    let records = self.receive().await?;
                    for record in &records {
                        let topic = polled.entry(record.topic.to_string());
                        topic.or_insert((record.offset, 0)).1 = record.offset + 1;
                    }
                    LogSeen::Polled(self.by_log(&records)?)
                }
            });
        }
        if let (Some(member), false) = (&self.member, polled.is_empty()) {
            let next = polled
                .iter()
                .map(|(topic, (_, next))| TopicPartitionOffset::new(topic, 0, *next));
            let next: Vec<TopicPartitionOffset> = next.collect();
            let lost = || {
                because(
                    Why::Unsent,
                    "the client is not in a consumer group".to_owned(),
                )
            };
            let identity = member.identity().await.ok_or_else(lost)?;
            let added = producer.send_offsets(&next, &identity).await;
            added.map_err(|e| of_change(&e))?;
        }
        Ok(seen)
    }
}

/// Returns whether a transaction with these steps is aborted on purpose. The decision depends only on the first message that
/// the transaction sends, so that the same calls are aborted if a run is repeated.
fn is_aborted(steps: &[LogStep]) -> bool {
    let messages = steps.iter().filter_map(|step| match step {
        LogStep::Send { value, .. } => Some(*value),
        LogStep::Poll => None,
    });
    messages.take(1).any(|first| first % ABORTED == 0)
}

#[cfg(test)]
mod tests {
    use kit::Key;

    use super::*;

    #[test]
    fn some_transactions_are_aborted_and_always_the_same_ones() {
        let send = |value| LogStep::Send {
            key: Key::Int(0),
            value,
        };
        let aborted = (1..=80).filter(|first| is_aborted(&[LogStep::Poll, send(*first), send(8)]));
        assert_eq!(aborted.count(), 10);
        assert!(!is_aborted(&[LogStep::Poll, LogStep::Poll]));
    }
}
