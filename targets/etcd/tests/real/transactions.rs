//! Tests transactions on a real etcd cluster.

use std::collections::BTreeSet;

use kit::{Certainty, Key, Seen, Session, Transactions, TxnOp, TxnReturn, TxnStep};
use schism_etcd::EtcdClient;
use workloads::{ListAppend, RwRegister};

use crate::members::{client, on_etcd};

fn step(key: i64, op: TxnOp) -> TxnStep {
    let key = Key::Int(key);
    TxnStep { key, op }
}

#[test]
#[ignore = "needs etcd"]
fn transactions_read_and_change_lists_and_registers() {
    on_etcd(async |members| {
        let mut lists = client::<ListAppend>(members, 0).await;
        let steps = [
            step(1, TxnOp::Read),
            step(1, TxnOp::Append(7)),
            step(2, TxnOp::Append(8)),
            step(1, TxnOp::Append(9)),
            step(1, TxnOp::Read),
        ];
        let seen = lists.txn(&steps).await.unwrap();
        let expected = TxnReturn::new([Seen::Nothing, Seen::List(&[7, 9])]);
        assert_eq!(seen, expected);
        let reads = [step(2, TxnOp::Read), step(1, TxnOp::Read)];
        let mut other = client::<ListAppend>(members, 1).await;
        let expected = TxnReturn::new([Seen::List(&[8]), Seen::List(&[7, 9])]);
        assert_eq!(other.txn(&reads).await.unwrap(), expected);

        // Registers and lists are stored under different etcd keys, so this client sees none of the lists.
        let mut registers = client::<RwRegister>(members, 2).await;
        let steps = [step(1, TxnOp::Read), step(1, TxnOp::Write(4))];
        let seen = registers.txn(&steps).await.unwrap();
        assert_eq!(seen, TxnReturn::new([Seen::Nothing]));
        let seen = registers.txn(&steps[..1]).await.unwrap();
        assert_eq!(seen, TxnReturn::new([Seen::Value(4)]));
    });
}

#[test]
#[ignore = "needs etcd"]
fn a_transaction_refused_for_a_conflict_has_no_effect() {
    on_etcd(async |members| {
        let append = async |worker: i64| {
            let mut client = client::<ListAppend>(members, worker as usize).await;
            let (mut done, mut refused) = (Vec::new(), Vec::new());
            for element in worker * 100..worker * 100 + 25 {
                let steps = [step(3, TxnOp::Append(element)), step(4, TxnOp::Read)];
                match client.txn(&steps).await {
                    Ok(_) => done.push(element),
                    Err(error) => {
                        let conflict = (Certainty::DidNotHappen, "cas-mismatch");
                        assert_eq!(EtcdClient::classify(&error), conflict, "{error}");
                        refused.push(element);
                    }
                }
            }
            (done, refused)
        };
        let workers = futures::future::join_all((0..4).map(append)).await;
        let done: BTreeSet<i64> = workers.iter().flat_map(|(done, _)| done.clone()).collect();
        assert!(workers.iter().any(|(_, refused)| !refused.is_empty()));
        let mut client = client::<ListAppend>(members, 0).await;
        let seen = client.txn(&[step(3, TxnOp::Read)]).await.unwrap();
        let Some(Seen::List(list)) = seen.reads().next() else {
            panic!("{seen:?}");
        };
        assert_eq!(list.len(), done.len());
        assert_eq!(list.iter().copied().collect::<BTreeSet<_>>(), done);
    });
}
