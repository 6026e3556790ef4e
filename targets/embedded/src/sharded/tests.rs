//! Tests the shards of the embedded store directly, without a network. A *promise* is the part of a transaction that a shard has
//! prepared, and holds until the coordinator decides. A *slot* is a group of keys that moves between nodes as a unit. To move a
//! slot, the old node sends the new node a copy of the slot, called a *parcel*.

use std::path::Path;

use history::Key;

use super::{
    decisions::Decisions,
    map::Map,
    shard::{Promise, Shard},
    task::{Task, Told},
};
use crate::{
    options::{Reshard, Sharding},
    value::Value,
    wire::{Answer, Op, Request},
};

/// Opens the data of a node in a cluster of two.
fn open(dir: &Path, me: usize) -> (Shard, Option<Promise>) {
    let map = Map::new(Sharding::Range, me, 2);
    Shard::open(&dir.join(format!("{me}.jsonl")), map).unwrap()
}

fn transfer(amount: i64) -> Task {
    Task::Change(vec![(Key::Int(0), -amount), (Key::Int(1), amount)])
}

fn on_key(key: &str, op: Op) -> Task {
    let key = key.to_owned();
    Task::Register(Request { key, op })
}

fn write(key: &str, value: i64) -> Task {
    on_key(key, Op::Write(Value::Number(value)))
}

fn found(value: i64) -> Told {
    Told::Value(Some(Value::Number(value)))
}

async fn balances(shard: &Shard) -> Vec<i64> {
    match shard.run(Task::Balances).await.unwrap() {
        Told::Balances(all) => all.into_iter().map(|(_, balance)| balance).collect(),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_promise_locks_the_data_and_outlives_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let decisions = Decisions::open(&dir.join("decisions.jsonl"), 0).unwrap();
    let owner = Map::new(Sharding::Range, 0, 2).owner("0");
    let (shard, none) = open(dir, owner);
    assert!(none.is_none());
    let accounts = vec![Key::Int(0), Key::Int(1)];
    shard.run(Task::Open(accounts, 10)).await.unwrap();
    assert_eq!(shard.run(transfer(11)).await.unwrap(), Told::Refused);

    let (told, promise) = shard.promise(decisions.begin(), transfer(4)).await.unwrap();
    assert_eq!(told, Told::Done);
    let busy = shard.run(Task::Balances).await;
    assert!(matches!(busy, Err(Answer::Unavailable(_))), "{busy:?}");
    shard.keep(promise.unwrap(), false);
    assert_eq!(balances(&shard).await, [10, 10]);

    let (_, promise) = shard.promise(decisions.begin(), transfer(4)).await.unwrap();
    drop((shard, promise));
    let (shard, promise) = open(dir, owner);
    let mut promise = promise.expect("an undecided promise survives a restart");
    shard.decided(promise.id, true);
    assert_eq!(promise.decision().await, Some(true));
    shard.keep(promise, true);
    assert_eq!(balances(&shard).await, [6, 14]);
    let (shard, none) = open(dir, owner);
    assert!(none.is_none());
    assert_eq!(balances(&shard).await, [6, 14]);
}

#[tokio::test]
async fn a_careful_move_loses_no_data_even_if_both_nodes_restart() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let map = Map::new(Sharding::Range, 0, 2);
    let from = map.owner("3");
    let to = 1 - from;
    let slot = map.slot("3");
    let (old, _) = open(dir, from);
    old.run(write("3", 7)).await.unwrap();
    old.run(Task::Open(vec![Key::Int(4)], 10)).await.unwrap();
    let read = || on_key("3", Op::Read);

    let parcel = old.pack(slot, to, Reshard::Careful).await.unwrap();
    let nowhere = Told::Moved([].into());
    for task in [read(), write("3", 8), Task::Balances] {
        assert_eq!(old.run(task).await.unwrap(), nowhere);
    }
    drop(old);
    let (old, _) = open(dir, from);
    assert_eq!(old.unfinished().await.as_ref(), Some(&parcel));
    assert_eq!(old.run(read()).await.unwrap(), nowhere);

    let (new, _) = open(dir, to);
    new.take(parcel.clone()).await.unwrap();
    new.run(write("3", 9)).await.unwrap();
    // Suppose that the new node's acknowledgement of the parcel was lost. The old node then sends the parcel again.
    new.take(parcel.clone()).await.unwrap();
    old.leave(&parcel).await.unwrap();
    drop((old, new));
    let ((old, _), (new, _)) = (open(dir, from), open(dir, to));
    assert_eq!(new.run(read()).await.unwrap(), found(9));
    assert_eq!(balances(&new).await, [10]);
    assert_eq!(balances(&old).await, [0; 0]);
    let Told::Moved(locations) = old.run(read()).await.unwrap() else {
        panic!("the old node still has the key");
    };
    assert_eq!(locations[&slot].node, to);
    assert_eq!(old.unfinished().await, None);
}

#[tokio::test]
async fn a_slot_moved_back_before_the_first_move_is_confirmed_keeps_its_data() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let map = Map::new(Sharding::Range, 0, 2);
    let (from, slot) = (map.owner("3"), map.slot("3"));
    let ((old, _), (new, _)) = (open(dir, from), open(dir, 1 - from));
    let there = old.pack(slot, 1 - from, Reshard::Careful).await.unwrap();
    new.take(there.clone()).await.unwrap();
    new.run(write("3", 9)).await.unwrap();
    // Suppose that the new node's acknowledgement was lost, so the old node does not know yet that the parcel arrived.
    let back = new.pack(slot, from, Reshard::Careful).await.unwrap();
    old.take(back.clone()).await.unwrap();
    new.take(there.clone()).await.unwrap();
    old.leave(&there).await.unwrap();
    new.leave(&back).await.unwrap();
    drop(old);
    let (old, _) = open(dir, from);
    assert_eq!(old.unfinished().await, None);
    let read = old.run(on_key("3", Op::Read)).await.unwrap();
    assert_eq!(read, found(9));
}

#[tokio::test]
async fn a_careless_move_forgets_what_is_written_in_the_meantime() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let map = Map::new(Sharding::Range, 0, 2);
    let from = map.owner("3");
    let ((old, _), (new, _)) = (open(dir, from), open(dir, 1 - from));
    old.run(write("3", 7)).await.unwrap();
    let parcel = old.pack(map.slot("3"), 1 - from, Reshard::Careless).await;
    let parcel = parcel.unwrap();
    assert_eq!(old.run(write("3", 8)).await.unwrap(), Told::Done);
    new.take(parcel.clone()).await.unwrap();
    old.leave(&parcel).await.unwrap();
    let read = new.run(on_key("3", Op::Read)).await.unwrap();
    assert_eq!(read, found(7));
}
