//! Tests the client of the watch workload on a real etcd cluster. A watch is etcd's way to subscribe to changes.

use std::time::Duration;

use history::ops::Record;
use kit::{Key, Log};
use schism_etcd::{CLIENT_PORT, EtcdClient, gateway::Gateway};
use serde_json::json;
use tokio::time::timeout;
use workloads::Watches;

use crate::{
    members::{client, client_at, on_etcd, on_etcd_alone},
    relay::Relay,
};

/// Polls until the watcher has `how_many` messages of a log, and returns them.
async fn polled(watcher: &mut EtcdClient, log: &Key, how_many: usize) -> Vec<Record> {
    let mut all = Vec::new();
    while all.len() < how_many {
        for (from, records) in watcher.poll().await.unwrap() {
            assert_eq!(from, *log);
            all.extend(records);
        }
    }
    all
}

#[test]
fn a_watcher_whose_connection_is_cut_or_falls_silent_goes_on_where_it_was() {
    on_etcd(async |members| {
        let (log, other) = (Key::Int(1), Key::Int(2));
        let relay = Relay::to(&members.nodes[0]).await;
        let mut writer = client::<Watches>(members, 1).await;
        let mut watcher = client_at::<Watches>(&relay.node).await;
        let mut send = async |messages: std::ops::Range<i64>| {
            let mut sent = Vec::new();
            for value in messages {
                let offset = writer.send(&log, value).await.unwrap();
                sent.push(Record { offset, value });
            }
            sent
        };
        let mut sent = send(0..10).await;
        watcher
            .assign(&[other.clone(), log.clone()], true)
            .await
            .unwrap();
        let mut got = polled(&mut watcher, &log, 10).await;
        assert_eq!(got, sent);

        relay.cut();
        sent.extend(send(10..20).await);
        for _ in 0..3 {
            assert_eq!(watcher.poll().await.unwrap(), [], "the watcher is cut off");
        }
        relay.heal();
        got.extend(polled(&mut watcher, &log, 10).await);
        sent.extend(send(20..30).await);
        got.extend(polled(&mut watcher, &log, 10).await);

        relay.silence();
        sent.extend(send(30..40).await);
        got.extend(polled(&mut watcher, &log, 10).await);
        assert_eq!(got, sent);
        assert!(sent.is_sorted_by_key(|record| record.offset));
        assert_eq!(watcher.poll().await.unwrap(), [], "no messages are left");

        // If a log is assigned to the watcher again, the watcher resumes at its last position, unless it asks to start from the
        // beginning.
        watcher
            .assign(std::slice::from_ref(&log), false)
            .await
            .unwrap();
        assert_eq!(watcher.poll().await.unwrap(), []);
        watcher
            .assign(std::slice::from_ref(&log), true)
            .await
            .unwrap();
        assert_eq!(polled(&mut watcher, &log, 40).await, sent);
    });
}

#[test]
fn a_watcher_gets_an_error_for_compacted_changes() {
    on_etcd_alone(1, async |members| {
        let log = Key::Int(1);
        let mut client = client::<Watches>(members, 0).await;
        client.send(&log, 1).await.unwrap();
        client.send(&log, 2).await.unwrap();
        let last = client.send(&log, 3).await.unwrap();
        let gateway = Gateway::new(&members.nodes[0].address, CLIENT_PORT).unwrap();
        let revision = last.unwrap().to_string();
        let compact = json!({ "revision": revision });
        gateway.post("kv/compaction", &compact).await.unwrap();
        client
            .assign(std::slice::from_ref(&log), true)
            .await
            .unwrap();
        let told = timeout(Duration::from_secs(20), async {
            loop {
                match client.poll().await {
                    Ok(none) => assert_eq!(none, []),
                    Err(error) => return error.to_string(),
                }
            }
        });
        let expected = format!("changes before revision {revision} were compacted");
        assert_eq!(told.await.unwrap(), expected);
        let rest = Record {
            offset: last,
            value: 3,
        };
        assert_eq!(polled(&mut client, &log, 1).await, [rest]);
    });
}
