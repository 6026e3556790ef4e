//! Tests that every workload reports a stored value that no client could have written.

use kit::{CORRUPT_VALUE, Election, Key, Lock, Log, Registers, Set, Transactions, TxnOp, TxnStep};
use schism_etcd::{
    CLIENT_PORT,
    errors::EtcdError,
    gateway::{Gateway, put},
};
use workloads::{Elections, ListAppend, Locks, RwRegister, Sets, Watches};

use crate::members::{client, on_etcd_alone};

#[track_caller]
fn is_corrupt<T: std::fmt::Debug>(result: Result<T, EtcdError>) {
    let error = result.unwrap_err();
    assert_eq!(error.classify().1, CORRUPT_VALUE, "{error}");
    assert!(
        error.to_string().contains("/1") && error.to_string().contains("4x2"),
        "{error}"
    );
}

#[test]
#[ignore = "needs etcd"]
fn garbage_is_reported_by_every_workload() {
    on_etcd_alone(1, async |members| {
        let gateway = Gateway::new(&members.nodes[0].address, CLIENT_PORT).unwrap();
        for key in [
            "schism/1",
            "schism-set-full/1/5",
            "schism-list-append/1",
            "schism-rw-register/1",
            "schism-lock/1/owner",
            "schism-lock/1/resource",
            "schism-election/1",
            "schism-watch/1/latest",
        ] {
            gateway.post("kv/put", &put(key, "4x2")).await.unwrap();
        }
        let key = Key::Int(1);
        let step = |op| {
            [TxnStep {
                key: key.clone(),
                op,
            }]
        };
        is_corrupt(
            client::<workloads::Registers>(members, 0)
                .await
                .read(&key)
                .await,
        );
        is_corrupt(client::<Sets>(members, 0).await.elements(&key).await);
        is_corrupt(
            Transactions::txn(
                &mut client::<ListAppend>(members, 0).await,
                &step(TxnOp::Append(1)),
            )
            .await,
        );
        is_corrupt(
            Transactions::txn(
                &mut client::<RwRegister>(members, 0).await,
                &step(TxnOp::Read),
            )
            .await,
        );
        is_corrupt(client::<Locks>(members, 0).await.acquire(&key).await);
        is_corrupt(client::<Locks>(members, 0).await.tokens(&key).await);
        is_corrupt(client::<Elections>(members, 0).await.leader().await);
        let mut watcher = client::<Watches>(members, 0).await;
        watcher.assign(&[key], true).await.unwrap();
        let mut polled = watcher.poll().await;
        while polled.is_ok() {
            polled = watcher.poll().await;
        }
        is_corrupt(polled);
    });
}
