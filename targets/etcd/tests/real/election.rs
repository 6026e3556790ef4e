//! Tests the client of the election workload against a real etcd cluster.

use std::time::Duration;

use history::ops::ElectionReturn;
use kit::Election;
use tokio::time::sleep;
use workloads::Elections;

use crate::members::{client, on_etcd};

#[test]
#[ignore = "needs etcd"]
fn clients_agree_on_a_leader_and_a_silent_leader_is_replaced() {
    on_etcd(async |members| {
        let mut first = client::<Elections>(members, 0).await;
        let mut second = client::<Elections>(members, 1).await;
        let leader = first.leader().await.unwrap();
        assert!(leader.leader.is_some());
        assert_eq!(second.leader().await.unwrap(), leader);
        assert_eq!(first.leader().await.unwrap(), leader);
        let next: ElectionReturn = loop {
            let now = second.leader().await.unwrap();
            if now != leader {
                break now;
            }
            sleep(Duration::from_millis(50)).await;
        };
        assert!(next.term > leader.term && next.leader != leader.leader);
        // The first client made no calls during the loop, so its lease has expired. This call therefore registers the client as a new
        // candidate, under a new name. The oldest candidate leads, so the second client stays the leader.
        assert_eq!(first.leader().await.unwrap(), next);
    });
}
