//! Tests locks on a real etcd cluster. A client that acquires a lock gets a token, which it writes to the resource that the lock
//! protects. If the last argument of `write` is `true`, the write is *fenced*: it is refused if the resource holds a larger token.

use std::time::Duration;

use kit::{Key, Lock};
use schism_etcd::LEASE;
use tokio::time::sleep;
use workloads::Locks;

use crate::members::{client, on_etcd};

#[test]
#[ignore = "needs etcd"]
fn a_lock_has_one_owner_until_it_is_given_back() {
    on_etcd(async |members| {
        let lock = Key::Int(1);
        let mut one = client::<Locks>(members, 0).await;
        let mut other = client::<Locks>(members, 1).await;
        let first = one.acquire(&lock).await.unwrap().unwrap();
        assert_eq!(other.acquire(&lock).await.unwrap(), None);
        assert!(!other.release(&lock).await.unwrap());
        assert!(one.write(&lock, first, true).await.unwrap());
        assert!(one.release(&lock).await.unwrap());
        let second = other.acquire(&lock).await.unwrap().unwrap();
        assert!(second > first);
        assert!(other.release(&lock).await.unwrap());
        assert_eq!(one.tokens(&lock).await.unwrap(), [first]);
    });
}

#[test]
#[ignore = "needs etcd"]
fn an_idle_client_loses_its_lock_and_only_fencing_stops_its_writes() {
    on_etcd(async |members| {
        let lock = Key::Int(2);
        let mut slow = client::<Locks>(members, 0).await;
        let mut quick = client::<Locks>(members, 1).await;
        let old = slow.acquire(&lock).await.unwrap().unwrap();
        // Each write renews the lease, so the client keeps the lock for longer than a lease lasts.
        for _ in 0..15 {
            assert!(slow.write(&lock, old, true).await.unwrap());
            sleep(LEASE / 10).await;
            assert_eq!(quick.acquire(&lock).await.unwrap(), None);
        }
        let new = loop {
            if let Some(token) = quick.acquire(&lock).await.unwrap() {
                break token;
            }
            sleep(Duration::from_millis(50)).await;
        };
        assert!(new > old);
        assert!(quick.write(&lock, new, true).await.unwrap());
        assert!(!slow.write(&lock, old, true).await.unwrap());
        assert!(slow.write(&lock, old, false).await.unwrap());
        assert!(!slow.release(&lock).await.unwrap());
        let tokens = quick.tokens(&lock).await.unwrap();
        assert_eq!(tokens[14..], [old, new, old]);
    });
}
