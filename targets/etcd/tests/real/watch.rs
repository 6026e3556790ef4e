//! Tests the client of the watch workload on a real etcd cluster. A watch is etcd's way to subscribe to changes.

use history::ops::Record;
use kit::{Key, Log};
use schism_etcd::{CLIENT_PORT, EtcdClient, gateway::Gateway};
use serde_json::json;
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
            if from != Watches::progress(0).0 {
                assert_eq!(from, *log);
                all.extend(records);
            }
        }
    }
    all
}

/// Polls once, and returns whether nothing but progress arrived.
async fn is_quiet(watcher: &mut EtcdClient) -> bool {
    let polled = watcher.poll().await.unwrap();
    polled
        .iter()
        .all(|(from, _)| *from == Watches::progress(0).0)
}

#[test]
#[ignore = "needs etcd"]
fn a_watcher_whose_connection_is_cut_goes_on_where_it_was() {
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
            assert!(is_quiet(&mut watcher).await, "the watcher is cut off");
        }
        relay.heal();
        got.extend(polled(&mut watcher, &log, 10).await);
        sent.extend(send(20..30).await);
        got.extend(polled(&mut watcher, &log, 10).await);

        assert_eq!(got, sent);
        assert!(sent.is_sorted_by_key(|record| record.offset));
        assert!(is_quiet(&mut watcher).await, "no messages are left");

        // If a log is assigned to the watcher again, the watcher resumes at its last position, unless it asks to start from the
        // beginning.
        watcher
            .assign(std::slice::from_ref(&log), false)
            .await
            .unwrap();
        assert!(is_quiet(&mut watcher).await);
        watcher
            .assign(std::slice::from_ref(&log), true)
            .await
            .unwrap();
        assert_eq!(polled(&mut watcher, &log, 30).await, sent);
    });
}

#[test]
#[ignore = "needs etcd"]
fn a_silent_watch_is_not_replaced_by_a_new_one() {
    on_etcd_alone(1, async |members| {
        let log = Key::Int(1);
        let relay = Relay::to(&members.nodes[0]).await;
        let mut writer = client::<Watches>(members, 0).await;
        let mut watcher = client_at::<Watches>(&relay.node).await;
        watcher
            .assign(std::slice::from_ref(&log), true)
            .await
            .unwrap();
        writer.send(&log, 1).await.unwrap();
        polled(&mut watcher, &log, 1).await;
        relay.silence();
        assert!(is_quiet(&mut watcher).await);
        // The relay passes on new connections, so a new watch would receive this message.
        writer.send(&log, 2).await.unwrap();
        for _ in 0..60 {
            assert!(is_quiet(&mut watcher).await);
        }
    });
}

#[test]
#[ignore = "needs etcd"]
fn a_watch_on_a_prefix_reports_deletions_and_continues_after_a_compaction() {
    on_etcd_alone(1, async |members| {
        let log = Key::Int(2);
        assert!(Watches::is_deleted(&log, 6));
        let mut client = client::<Watches>(members, 0).await;
        let mut sent = Vec::new();
        for value in [1, 2, 6, 7, -6] {
            let offset = client.send(&log, value).await.unwrap();
            sent.push(Record { offset, value });
        }
        assert!(client.send(&log, -6).await.is_err(), "the key is gone");
        let gateway = Gateway::new(&members.nodes[0].address, CLIENT_PORT).unwrap();
        let revision = sent[1].offset.unwrap();
        let compact = json!({ "revision": revision.to_string() });
        gateway.post("kv/compaction", &compact).await.unwrap();
        client
            .assign(std::slice::from_ref(&log), true)
            .await
            .unwrap();
        let mut told = Vec::new();
        while told.is_empty() {
            told = client.poll().await.unwrap();
        }
        assert_eq!(told, [Watches::compacted(&log, revision)]);
        assert_eq!(polled(&mut client, &log, 3).await, sent[2..]);
    });
}
