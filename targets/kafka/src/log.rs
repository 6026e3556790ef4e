//! The log workload on Kafka, with one topic for each log.

use std::collections::{BTreeMap, BTreeSet};

use history::{
    Outcome,
    ops::{self, LogCall, LogReturn, LogSeen, LogStep, Record},
};
use kit::{AsClient, CallError, Client, Key, Lacks, Log, WorkloadClient};
use krafka::ConsumerRecord;
use workloads::{Logs, Workload};

use crate::{
    KafkaClient,
    errors::{corrupt, of_read},
    member::Member,
};

impl Log for KafkaClient {
    const LACKS: &'static [&'static str] = &[];

    async fn create(&mut self) -> Result<(), CallError> {
        // A cluster is slow to set up its first transaction, so create the transactional producer now, before the calls begin.
        if self.transacts() {
            let producer = self.transactional().await;
            self.transactions = Some(producer.map_err(|mut error| {
                error.text += "; set target.transactions=false to run without transactions";
                error
            })?);
        }
        Ok(())
    }

    async fn send(&mut self, log: &Key, message: i64) -> Result<Option<i64>, CallError> {
        let topic = self.log_topic(log);
        self.publish(&topic, message.to_string()).await
    }

    async fn assign(&mut self, logs: &[Key], from_start: bool) -> Result<(), CallError> {
        let topics = self.log_topics(logs).await?;
        self.member = None;
        self.reader.assign(topics, from_start);
        self.logs = logs.to_vec();
        Ok(())
    }

    /// Consumes the logs as a member of the run's consumer group.
    async fn subscribe(&mut self, logs: &[Key]) -> Result<(), CallError> {
        let topics = self.log_topics(logs).await?;
        let isolation = self.clients.options.isolation_level.into();
        let group = self.topic("log");
        let member = Member::new(&self.connection, group, &topics, isolation).await;
        self.member = Some(member.map_err(|e| of_read(&e))?);
        self.logs = logs.to_vec();
        Ok(())
    }

    async fn poll(&mut self) -> Result<Vec<(Key, Vec<Record>)>, CallError> {
        let records = match &mut self.member {
            Some(member) => {
                let records = member.poll().await.map_err(|e| of_read(&e))?;
                self.until_corrupt(records).await
            }
            None => self.receive().await?,
        };
        self.by_log(&records)
    }

    async fn txn(&mut self, steps: &[LogStep]) -> Result<Vec<LogSeen>, CallError> {
        self.transact(steps).await
    }

    fn rebalanced(&mut self) -> Vec<Key> {
        let Some(member) = &self.member else {
            return Vec::new();
        };
        let changes = member.changes();
        let changed = |log: &&Key| changes.contains(&self.log_topic(log));
        self.logs.iter().filter(changed).cloned().collect()
    }
}

impl KafkaClient {
    /// Returns the name of the topic that stores a log.
    pub(crate) fn log_topic(&self, log: &Key) -> String {
        self.topic(format_args!("log-{log}"))
    }

    /// Returns the topics that store these logs. Creates those that do not exist.
    async fn log_topics(&self, logs: &[Key]) -> Result<Vec<String>, CallError> {
        let topics: Vec<String> = logs.iter().map(|log| self.log_topic(log)).collect();
        for topic in &topics {
            self.ensure(topic).await?;
        }
        Ok(topics)
    }

    /// Returns the next messages of the logs that this client consumes. Does not tell the client's consumer group, if there is
    /// one, that the messages were consumed.
    pub(crate) async fn receive(&mut self) -> Result<Vec<ConsumerRecord>, CallError> {
        let received = match &self.member {
            Some(member) => member.receive().await,
            None => self.reader.poll(&self.connection).await,
        };
        let records = received.map_err(|e| of_read(&e))?;
        Ok(self.until_corrupt(records).await)
    }

    /// Returns the messages before the first corrupt one, or that one alone if it comes first. Later polls get the rest. A poll
    /// with a corrupt message fails, so any other messages of that poll would appear to be lost.
    async fn until_corrupt(&mut self, mut records: Vec<ConsumerRecord>) -> Vec<ConsumerRecord> {
        if let Some(at) = records.iter().position(|record| number(record).is_err()) {
            let mut topics = BTreeSet::new();
            for record in records.split_off(at.max(1)) {
                if topics.insert(record.topic.clone()) {
                    self.go_back(&record.topic, record.offset).await;
                }
            }
        }
        records
    }

    /// Makes the client receive the messages of a topic again, from this offset on.
    pub(crate) async fn go_back(&mut self, topic: &str, offset: i64) {
        match &self.member {
            Some(member) => member.go_back(topic, offset).await,
            None => self.reader.go_back(topic, offset),
        }
    }

    /// Groups messages by log.
    pub(crate) fn by_log(
        &self,
        records: &[ConsumerRecord],
    ) -> Result<Vec<(Key, Vec<Record>)>, CallError> {
        let mut all: BTreeMap<&str, Vec<Record>> = BTreeMap::new();
        for record in records {
            let value = number(record)?;
            let offset = Some(record.offset);
            all.entry(&record.topic)
                .or_default()
                .push(Record { offset, value });
        }
        let mut of = |log: &Key| all.remove(&self.log_topic(log)[..]);
        Ok(self
            .logs
            .iter()
            .filter_map(|log| Some((log.clone(), of(log)?)))
            .collect())
    }
}

/// Returns the number in a message. Clients write nothing else, so any other content is corrupt.
pub(crate) fn number(record: &ConsumerRecord) -> Result<i64, CallError> {
    let number = record.value_str().and_then(|text| text.parse().ok());
    number.ok_or_else(|| {
        corrupt(
            &record.topic,
            record.offset,
            record.value.as_deref(),
            "a number",
        )
    })
}

/// A client for the log workload. This wrapper reports at run time whether the settings allow transactions. [`Log::LACKS`]
/// cannot report that, because it is a constant.
pub(crate) struct LogClient(pub(crate) AsClient<KafkaClient>);

impl Client<ops::Log> for LogClient {
    async fn invoke(&mut self, call: &LogCall) -> Outcome<LogReturn> {
        Client::<ops::Log>::invoke(&mut self.0, call).await
    }

    fn revision(&self) -> Option<i64> {
        Client::<ops::Log>::revision(&self.0)
    }
}

impl WorkloadClient<Logs> for LogClient {
    async fn prepare(&mut self, settings: &<Logs as Workload>::Settings) -> Result<Lacks, String> {
        let lacks = WorkloadClient::<Logs>::prepare(&mut self.0, settings).await?;
        Ok(match self.0.0.transacts() {
            true => lacks,
            false => Lacks::these(["txn"]),
        })
    }
}
