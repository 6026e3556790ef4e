//! Tests the built-in services that node programs may call, such as `lin-kv`. Each service must keep its guarantees. It must also
//! show the anomalies that its guarantees permit, such as stale reads.

use serde_json::{Value, json};

use super::*;

fn ask(services: &mut Services, service: &str, from: &str, body: Value) -> Value {
    let answer = services.answer(service, from, &object(body));
    answer.map_or(Value::Null, Value::Object)
}

const STORES: [&str; 3] = ["lin-kv", "seq-kv", "lww-kv"];

#[test]
fn the_linearizable_store_answers_as_documented() {
    let mut services = Services::new(1);
    let mut ask = |body: Value| ask(&mut services, "lin-kv", "n1", body);
    let code = |answer: Value| answer["code"].as_u64();
    assert_eq!(code(ask(json!({"type":"read","key":1}))), Some(20));
    assert_eq!(
        code(ask(json!({"type":"cas","key":1,"from":1,"to":2}))),
        Some(20)
    );
    let create = json!({"type":"cas","key":1,"from":0,"to":[2],"create_if_not_exists":true});
    assert_eq!(ask(create)["type"], "cas_ok");
    assert_eq!(ask(json!({"type":"read","key":1}))["value"], json!([2]));
    assert_eq!(code(ask(json!({"type":"read","key":"1"}))), Some(20));
    assert_eq!(
        code(ask(json!({"type":"cas","key":1,"from":2,"to":3}))),
        Some(22)
    );
    assert_eq!(
        ask(json!({"type":"write","key":1,"value":1}))["type"],
        "write_ok"
    );
    assert_eq!(
        code(ask(json!({"type":"cas","key":1,"from":1.0,"to":3}))),
        Some(22)
    );
    assert_eq!(code(ask(json!({"type":"write","key":1}))), Some(12));
    assert_eq!(ask(json!({"type":"drop","key":1})), Value::Null);
}

#[test]
fn timestamps_count_from_zero() {
    let mut services = Services::new(1);
    for n in 0..3 {
        assert_eq!(
            ask(&mut services, "lin-tso", "n1", json!({"type":"ts"}))["ts"],
            n
        );
    }
    assert_eq!(
        ask(&mut services, "lin-tso", "n1", json!({"type":"read"})),
        Value::Null
    );
}

#[test]
fn the_sequential_store_gives_other_nodes_stale_but_monotonic_reads() {
    let mut services = Services::new(1);
    let (mut late, mut last) = (0, -1);
    for n in 0..500 {
        let write = json!({"type":"write","key":"x","value":n});
        ask(&mut services, "seq-kv", "n1", write);
        let read = |services: &mut _, from| {
            let answer = ask(services, "seq-kv", from, json!({"type":"read","key":"x"}));
            answer["value"].as_i64().unwrap_or(-1)
        };
        assert_eq!(read(&mut services, "n1"), n, "a writer sees its own change");
        let seen = read(&mut services, "n2");
        assert!(seen >= last && n - seen < 32, "{last}, then {seen} of {n}");
        last = seen;
        late += i32::from(seen < n);
    }
    assert!(late > 100, "{late}");
}

#[test]
fn a_change_of_the_sequential_store_runs_on_the_newest_state() {
    let mut services = Services::new(1);
    for n in 0..200 {
        let node = format!("n{}", n % 5);
        let cas = json!({"type":"cas","key":0,"from":n,"to":n + 1,"create_if_not_exists":true});
        let mut answer = ask(&mut services, "seq-kv", &node, cas.clone());
        // The store may refuse the `cas` at first, because it may run the request on an old state.
        while answer["type"] == "error" {
            answer = ask(&mut services, "seq-kv", &node, cas.clone());
        }
        assert_eq!(answer["type"], "cas_ok");
    }
    let twice = json!({"type":"cas","key":0,"from":7,"to":8});
    assert_eq!(ask(&mut services, "seq-kv", "n0", twice)["code"], 22);
}

#[test]
fn the_last_write_wins_store_forgets_what_was_just_written_and_settles() {
    let mut services = Services::new(1);
    let mut missing = 0;
    for n in 0..200 {
        let write = json!({"type":"write","key":n,"value":n});
        ask(&mut services, "lww-kv", "n1", write);
        let read = json!({"type":"read","key":n});
        missing += i32::from(ask(&mut services, "lww-kv", "n1", read)["code"] == 20);
    }
    assert!((10..100).contains(&missing), "{missing}");
    for _ in 0..50 {
        ask(
            &mut services,
            "lww-kv",
            "n1",
            json!({"type":"read","key":0}),
        );
    }
    for n in 0..200 {
        let read = json!({"type":"read","key":n});
        assert_eq!(ask(&mut services, "lww-kv", "n1", read)["value"], n);
    }
    for store in STORES {
        let read = json!({"type":"read","key":"nothing"});
        assert_eq!(ask(&mut services, store, "n1", read)["code"], 20);
    }
}
