//! Asks one server about its own copies of the streams. Ordinary requests cannot do this, because a stream's leader answers them.
//! The request `JSZ` needs a login to the system account, which schism has only on servers that it started.

use std::collections::{BTreeMap, BTreeSet};

use kit::{Digest, Node};
use serde_json::{Value, json};

use crate::{
    connection::Access,
    health::{DISABLED, leader_of},
    streams::OF_CHORES,
};

/// The beginning of the description with which a chore says that its stream is complete, and must have equal replicas.
const CHECKED: &str = "checked";

/// What a server reports about its JetStream.
pub(crate) struct Report(Value);

/// The streams that each server has had, by its name. A server that replaces another has a new name.
#[derive(Debug, Default)]
pub(crate) struct SeenStreams(BTreeMap<String, BTreeSet<String>>);

impl SeenStreams {
    /// Notes the streams of a report.
    pub(crate) fn note(&mut self, report: &Report) {
        let had = self.0.entry(report.0["server"].to_string()).or_default();
        had.extend(report.named(false).map(|it| it.0.to_owned()));
    }

    /// Returns a stream that the server of a report has had, and has no more.
    pub(crate) fn gone(&self, report: &Report) -> Option<&String> {
        let mut had = self.0.get(&report.0["server"].to_string())?.iter();
        had.find(|name| report.named(false).all(|it| it.0 != *name))
    }
}

impl Report {
    /// Asks the server of a node. Fails if JetStream is off there. `system` is the access to the system account.
    pub(crate) async fn of(system: &Access, node: &Node) -> Result<Self, String> {
        Self::ask(system, node, false).await
    }

    /// Asks the server of a node, also for its `consumers`.
    pub(crate) async fn ask(system: &Access, node: &Node, consumers: bool) -> Result<Self, String> {
        let link = system.open(node).await?;
        let subject = format!("$SYS.REQ.SERVER.{}.JSZ", link.server_id());
        let wanted =
            json!({ "accounts": true, "streams": true, "config": true, "consumer": consumers });
        let mut answer = link
            .query(subject, &wanted)
            .await
            .map_err(|ended| ended.text)?;
        match answer["data"]["disabled"] == true {
            true => Err(DISABLED.to_owned()),
            false => {
                answer["data"]["server"] = answer["server"]["name"].take();
                Ok(Self(answer["data"].take()))
            }
        }
    }

    /// Returns the node that leads the metadata, as far as this server knows.
    pub(crate) fn leader(&self) -> Result<String, String> {
        leader_of(&self.0["meta_cluster"])
    }

    /// Returns the streams of chores, or else all others, each with its name.
    fn named(&self, of_chores: bool) -> impl Iterator<Item = (&str, &Value)> {
        let accounts = self.0["account_details"].as_array().into_iter().flatten();
        let all = accounts.flat_map(|it| it["stream_detail"].as_array().into_iter().flatten());
        all.filter_map(|it| Some((it["name"].as_str()?, it)))
            .filter(move |(name, _)| name.starts_with(OF_CHORES) == of_chores)
    }

    /// Returns the streams of the clients and of the health check.
    fn streams(&self) -> impl Iterator<Item = &Value> {
        self.named(false).map(|it| it.1)
    }

    /// Returns the streams of chores that some server knows to be checked. A chore never takes that back, except by deleting the stream.
    pub(crate) fn checked<'a>(all: impl IntoIterator<Item = &'a Self>) -> BTreeSet<String> {
        let is_checked = |stream: &Value| {
            let description = stream["config"]["description"].as_str();
            description.is_some_and(|it| it.starts_with(CHECKED))
        };
        let streams = all.into_iter().flat_map(|it| it.named(true));
        streams
            .filter(|it| is_checked(it.1))
            .map(|it| it.0.to_owned())
            .collect()
    }

    /// Returns the name of the clients' stream, after whether it is only the probe, and its leader as far as this server knows. Unlike the
    /// stream's own information, that needs no majority.
    pub(crate) fn stream_leader(&self) -> Option<((bool, String), Option<String>)> {
        let each = self.streams().filter_map(|stream| {
            let name = stream["name"].as_str()?.to_owned();
            Some((
                (name.ends_with(crate::streams::PROBE), name),
                leader_of(&stream["cluster"]).ok(),
            ))
        });
        each.min()
    }

    /// Returns a digest of each stream. NATS has no hash of the contents. But the leader gives each message its time, so replicas
    /// with the same last sequence number must agree on that message's time, and on the number and size of the messages.
    ///
    /// Work queues are left out, because an acknowledgement removes a message without changing the last sequence number.
    pub(crate) fn digests(&self, node: &Node) -> Vec<Digest> {
        let digest = |stream: &Value| {
            let state = &stream["state"];
            let last = state["last_seq"].as_u64().filter(|last| *last > 0)?;
            let (messages, bytes) = (&state["messages"], &state["bytes"]);
            Some(Digest {
                node: node.name.clone(),
                of: format!("stream {}", stream["name"].as_str()?),
                position: format!("sequence {last}"),
                digest: format!(
                    "{messages} messages, {bytes} bytes, the last from {}",
                    state["last_ts"].as_str()?
                ),
            })
        };
        let streams = self
            .streams()
            .filter(|stream| stream["config"]["retention"] == "limits");
        streams.filter_map(digest).collect()
    }

    /// Returns the durable consumers of each stream, and the streams themselves if every server `has_all`. Servers do not say how far
    /// they have applied the log of their metadata, so these lists have no position.
    ///
    /// The same goes for the state of each `checked` stream of chores, because a purge does not change the last sequence number.
    pub(crate) fn catalogue(
        &self,
        node: &Node,
        has_all: bool,
        checked: &BTreeSet<String>,
    ) -> Vec<Digest> {
        let entry = |of: String, digest: String| Digest {
            node: node.name.clone(),
            of,
            position: String::new(),
            digest,
        };
        let list = |of: String, names: BTreeSet<&str>| match names.is_empty() {
            true => entry(of, "none".to_owned()),
            false => entry(of, Vec::from_iter(names).join(", ")),
        };
        let states = checked.iter().filter_map(|name| {
            let own = self.named(true).find(|it| it.0 == name);
            let state = own.map(|(_, stream)| {
                let [messages, bytes, last] = ["messages", "bytes", "last_seq"]
                    .map(|field| stream["state"][field].as_u64().unwrap_or(0));
                format!("{messages} messages, {bytes} bytes, up to sequence {last}")
            });
            let state = state.or(has_all.then(|| "none".to_owned()))?;
            Some(entry(format!("stream {name}"), state))
        });
        let consumers = self.streams().filter_map(|stream| {
            let all = stream["consumer_detail"].as_array().into_iter().flatten();
            // A consumer may have fewer replicas than its stream.
            let own = all.map(|it| &it["config"]).filter(|it| {
                let replicas = &it["num_replicas"];
                replicas.as_u64().unwrap_or(0) == 0 || *replicas == stream["config"]["num_replicas"]
            });
            Some(list(
                format!("the consumers of stream {}", stream["name"].as_str()?),
                own.filter_map(|it| it["durable_name"].as_str()).collect(),
            ))
        });
        let names = self.streams().filter_map(|it| it["name"].as_str());
        let streams = has_all.then(|| list("the streams".to_owned(), names.collect()));
        streams.into_iter().chain(consumers).chain(states).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn streams_have_digests_unless_they_are_empty_or_work_queues() {
        let stream = |name: &str, retention: &str, last: u64| {
            let state = json!({ "messages": 3, "bytes": 120, "last_seq": last, "last_ts": "2026-01-01T00:00:00.5Z" });
            json!({ "name": name, "config": { "retention": retention }, "state": state })
        };
        let streams = [
            stream("log", "limits", 7),
            stream("probe", "limits", 0),
            stream("queue", "workqueue", 7),
        ];
        let report =
            Report(json!({ "account_details": [{ "name": "SYS" }, { "stream_detail": streams }] }));
        let expected = Digest {
            node: "n1".to_owned(),
            of: "stream log".to_owned(),
            position: "sequence 7".to_owned(),
            digest: "3 messages, 120 bytes, the last from 2026-01-01T00:00:00.5Z".to_owned(),
        };
        assert_eq!(report.digests(&Node::new("n1", "10.77.0.1")), [expected]);
    }

    #[test]
    fn the_catalogue_has_only_what_every_replica_must_have() {
        let consumers = [
            json!({ "config": { "durable_name": "b", "num_replicas": 0 } }),
            json!({ "config": { "durable_name": "a", "num_replicas": 3 } }),
            json!({ "config": { "durable_name": "single", "num_replicas": 1 } }),
            json!({ "name": "ephemeral", "config": {} }),
        ];
        let queue =
            json!({ "name": "q", "config": { "num_replicas": 3 }, "consumer_detail": consumers });
        let report =
            Report(json!({ "account_details": [{ "stream_detail": [queue, { "name": "log" }] }] }));
        let lists = |has_all| {
            let all = report.catalogue(&Node::new("n1", "10.77.0.1"), has_all, &BTreeSet::new());
            Vec::from_iter(all.iter().map(|it| format!("{}: {}", it.of, it.digest)))
        };
        let all = [
            "the streams: log, q",
            "the consumers of stream q: a, b",
            "the consumers of stream log: none",
        ];
        assert_eq!(lists(true), all);
        assert_eq!(lists(false), all[1..]);
    }

    #[test]
    fn a_stream_is_gone_only_from_a_server_that_has_had_it() {
        let mut seen = SeenStreams::default();
        let mut gone = |server: &str, names: &[&str]| {
            let streams = Vec::from_iter(names.iter().map(|it| json!({ "name": it })));
            let report = Report(
                json!({ "server": server, "account_details": [{ "stream_detail": streams }] }),
            );
            seen.note(&report);
            seen.gone(&report).cloned()
        };
        assert_eq!(gone("n1", &["log", "chores_a"]), None);
        assert_eq!(
            [gone("n2", &[]), gone("n1+1", &[]), gone("n1", &["log"])],
            [None, None, None]
        );
        assert_eq!(gone("n1", &["probe"]).as_deref(), Some("log"));
    }

    #[test]
    fn a_stream_of_chores_is_compared_only_once_it_is_checked() {
        let stream = |name: &str, description: &str| {
            let state = json!({ "messages": 3, "bytes": 120, "last_seq": 7, "last_ts": "2026-01-01T00:00:00Z" });
            json!({ "name": name, "config": { "retention": "limits", "description": description }, "state": state })
        };
        let report =
            |streams: Value| Report(json!({ "account_details": [{ "stream_detail": streams }] }));
        let reports = [
            report(json!([
                stream("chores_a", "checked: restored"),
                stream("chores_b", "")
            ])),
            report(json!([stream("chores_a", "")])),
            report(json!([])),
        ];
        let (node, checked) = (Node::new("n1", "10.77.0.1"), Report::checked(&reports));
        let lists = |at: usize, has_all| {
            let all = reports[at].catalogue(&node, has_all, &checked);
            Vec::from_iter(all.iter().map(|it| format!("{}: {}", it.of, it.digest)))
        };
        let state = ["stream chores_a: 3 messages, 120 bytes, up to sequence 7"];
        assert_eq!(lists(0, false), state);
        assert_eq!(lists(1, false), state);
        assert_eq!(
            lists(2, true),
            ["the streams: none", "stream chores_a: none"]
        );
        assert!(lists(2, false).is_empty());
        assert_eq!(reports[0].digests(&node), []);
        assert_eq!(reports[0].stream_leader(), None);
    }
}
