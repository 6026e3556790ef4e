//! The workload `revisions` on etcd. Each call is one request, and its reads are linearizable.

use std::{
    hash::{DefaultHasher, Hash as _, Hasher as _},
    sync::atomic::Ordering::Relaxed,
    time::Duration,
};

use history::ops::{MvccCall, MvccEntry, MvccRefusal, MvccReturn};
use kit::{Lacks, Revised};
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};

use crate::{
    client::EtcdClient,
    errors::{EtcdError, GatewayError},
    requests::{self, between, integer, is_true, is_unchanged, number},
    watch::refusal,
};

/// How long a watch lasts. etcd serves the watches that lag every 100 ms.
const WATCH: Duration = Duration::from_millis(150);
/// How long it lasts on a member that lags by so many revisions, so that it is open while the member catches up. A watch from the past
/// waits as long for its first event, which a busy member sends late. Impatient clients give up a call after a second.
const LAGGING: (Duration, i64) = (Duration::from_millis(800), 20);

impl EtcdClient {
    fn key(&self, key: i64) -> String {
        self.path(format_args!("{key:06}"))
    }

    /// Returns the ID of lease 0. Leases have no prefix, so each run has its own range of IDs.
    fn first_lease(&self) -> i64 {
        let mut hasher = DefaultHasher::new();
        self.path("").hash(&mut hasher);
        (hasher.finish() >> 2).cast_signed()
    }

    /// Returns the path and the body of a call's request.
    fn request(&self, call: &MvccCall) -> (&'static str, Value) {
        let mut keys = call.keys().map_or(Value::Null, |(from, to)| {
            between(&self.key(from), &self.key(to))
        });
        let id = |lease: i64| (self.first_lease() + lease).to_string();
        match *call {
            MvccCall::Put { key, value, lease } => {
                let mut put = requests::put_leased(
                    &self.key(key),
                    &self.padding.pad(&value.to_string()),
                    &lease.map_or("0".to_owned(), id),
                );
                put["prev_kv"] = true.into();
                ("kv/put", put)
            }
            MvccCall::DeleteRange { .. } => {
                keys["prev_kv"] = true.into();
                ("kv/deleterange", keys)
            }
            MvccCall::CommitIf {
                key,
                changed,
                ref then,
            } => {
                let step = |step| match self.request(step) {
                    ("kv/deleterange", range) => requests::delete(range),
                    (_, other) => other,
                };
                let all = Vec::from_iter(std::iter::once(keys).chain(then.iter().map(step)));
                (
                    "kv/txn",
                    requests::txn(&[is_unchanged(&self.key(key), changed)], &all, &all[..1]),
                )
            }
            MvccCall::Compact { revision } => {
                ("kv/compaction", json!({ "revision": revision.to_string() }))
            }
            MvccCall::Grant { lease, seconds } => (
                "lease/grant",
                json!({ "ID": id(lease), "TTL": seconds.to_string() }),
            ),
            MvccCall::Revoke { lease } => ("lease/revoke", json!({ "ID": id(lease) })),
            MvccCall::Follow { revision, .. } => {
                keys["start_revision"] = revision.to_string().into();
                ("watch", json!({ "create_request": keys }))
            }
            MvccCall::Range {
                revision: Some(revision),
                ..
            } => {
                keys["revision"] = revision.to_string().into();
                ("kv/range", keys)
            }
            _ => ("kv/range", keys),
        }
    }

    /// Parses a `kv` object.
    fn revised(&self, kv: &Value, is_deleted: bool) -> Result<MvccEntry, GatewayError> {
        let (stored, mut entry) = (requests::entry(kv)?, MvccEntry::default());
        let key = stored
            .key
            .rsplit('/')
            .next()
            .and_then(|key| key.parse().ok());
        entry.key = key
            .filter(|key| self.key(*key) == stored.key)
            .ok_or_else(|| stored.corrupt())?;
        entry.value = (!is_deleted)
            .then(|| integer(&stored.value).ok_or_else(|| stored.corrupt()))
            .transpose()?;
        (entry.changed, entry.created, entry.version) =
            (stored.changed, stored.created, number(kv, "version"));
        entry.lease = Some(number(kv, "lease"))
            .filter(|id| *id != 0)
            .map(|id| id.wrapping_sub(self.first_lease()));
        Ok(entry)
    }

    /// Returns the entries in the answer to a put, a delete or a range.
    fn found(&self, answer: &Value) -> Result<Vec<MvccEntry>, GatewayError> {
        let lists = ["kvs", "prev_kvs"]
            .into_iter()
            .filter_map(|field| answer[field].as_array());
        lists
            .flatten()
            .chain(answer.get("prev_kv"))
            .map(|kv| self.revised(kv, false))
            .collect()
    }

    async fn answer(&mut self, call: &MvccCall) -> Result<MvccReturn, GatewayError> {
        let ((path, body), mut answer) = (self.request(call), MvccReturn::default());
        if let MvccCall::Follow { revision, .. } = call {
            return self.follow(body, *revision).await;
        }
        let said = self.ask(path, &body).await?;
        answer.revision = self.revision.ok_or_else(|| GatewayError::strange(&said))?;
        if let MvccCall::CommitIf { then, .. } = call {
            let held = *answer.held.insert(is_true(&said, "succeeded"));
            let responses = said["responses"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_object);
            answer.found = responses
                .flat_map(|it| it.values())
                .map(|it| self.found(it))
                .collect::<Result<_, _>>()?;
            if answer.found.len() != 1 + usize::from(held) * then.len() {
                return Err(GatewayError::strange(&said));
            }
        } else if call.keys().is_some() {
            answer.found = vec![self.found(&said)?];
        }
        Ok(answer)
    }

    async fn follow(&mut self, request: Value, first: i64) -> Result<MvccReturn, GatewayError> {
        self.revision = None;
        let mut stream = self.gateway.open("watch", &[request]).await?;
        let (began, newest) = (Instant::now(), self.watcher.newest().load(Relaxed));
        let (mut end, mut answer, mut events) = (began + WATCH, MvccReturn::default(), Vec::new());
        let mut is_due = true;
        while let Ok(message) =
            timeout_at(if is_due { began + LAGGING.0 } else { end }, stream.next()).await
        {
            let message = message?;
            let result = message.get("result").ok_or_else(|| refusal(&message))?;
            answer.revision = requests::revision(&message).unwrap_or(answer.revision);
            if is_true(result, "created") && answer.revision + LAGGING.1 < newest {
                end = began + LAGGING.0;
            }
            for event in result["events"].as_array().into_iter().flatten() {
                events.push(self.revised(&event["kv"], event["type"] == "DELETE")?);
            }
            is_due = events.is_empty() && first <= answer.revision;
            if is_true(result, "canceled") {
                answer.refused = (events.is_empty() && number(result, "compact_revision") > 0)
                    .then_some(MvccRefusal::Compacted);
                break;
            }
        }
        answer.found = vec![events];
        Ok(answer)
    }

    /// Returns the revision to which etcd was compacted, after it has refused a call for that reason. If no compaction that the clients
    /// know of explains that, a watch from the first revision tells.
    async fn compacted(&mut self, call: &MvccCall) -> Result<i64, GatewayError> {
        let known = self.watcher.compacted().load(Relaxed);
        if call
            .steps()
            .iter()
            .chain([call])
            .any(|step| step.needed_revision().is_some_and(|own| own < known))
        {
            return Ok(known);
        }
        let (_, from_the_first) = self.request(&MvccCall::Follow {
            from: 0,
            to: 999_999,
            revision: 1,
        });
        let mut stream = self.gateway.open("watch", &[from_the_first]).await?;
        loop {
            let message = stream.next().await?;
            let result = message.get("result").ok_or_else(|| refusal(&message))?;
            let compacted = match number(result, "compact_revision") {
                0 if is_true(result, "canceled") => return Err(GatewayError::strange(&message)),
                0 if !result["events"].is_array() => continue,
                revision => revision.max(1),
            };
            self.watcher.compacted().fetch_max(compacted, Relaxed);
            return Ok(compacted);
        }
    }
}

impl Revised for EtcdClient {
    fn lacks(&self) -> Lacks {
        Lacks::these((!self.watcher.may_compact()).then_some("compact"))
    }

    async fn call(&mut self, call: &MvccCall) -> Result<MvccReturn, EtcdError> {
        let mut answer = self.answer(call).await.or_else(|error| {
            let mut answer = MvccReturn::default();
            answer.refused = Some(error.refusal().ok_or(error)?);
            Ok::<_, GatewayError>(answer)
        })?;
        self.watcher.newest().fetch_max(answer.revision, Relaxed);
        match (answer.refused, call) {
            (Some(MvccRefusal::Compacted), _) => {
                answer.compacted = Some(self.compacted(call).await?)
            }
            (None, MvccCall::Compact { revision }) => {
                self.watcher.compacted().fetch_max(*revision, Relaxed);
            }
            _ => {}
        }
        Ok(answer)
    }
}
