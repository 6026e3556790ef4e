//! Guards the public API of the released crates by using it as another project would. If an item used here is removed or changed,
//! this file no longer compiles.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use checkers::{Budget, Checker, Linearizable, Verdict};
use control::Node;
use generator::{GeneratorExt as _, Seed};
use history::{History, Nodes};
use kit::{Certainty, Key, Register, Target, Via};
use runner::{Collector, Driver, Limits, RunClock, StopToken};
use workloads::{RegisterWorkload, Values};

/// A user's database. It implements `Register` as that trait was defined in the first release.
struct Store(Arc<tokio::sync::Mutex<BTreeMap<Key, i64>>>);

impl Register for Store {
    type Error = String;
    fn classify(_: &String) -> (Certainty, &'static str) {
        (Certainty::MayHaveHappened, "never")
    }
    async fn read(&mut self, key: &Key) -> Result<Option<i64>, String> {
        Ok(self.0.lock().await.get(key).copied())
    }
    async fn write(&mut self, key: &Key, value: i64) -> Result<(), String> {
        self.0.lock().await.insert(key.clone(), value);
        Ok(())
    }
}

/// A target that opens clients of the store.
struct Stores(Arc<tokio::sync::Mutex<BTreeMap<Key, i64>>>);

impl Target<history::Register> for Stores {
    type Client = Via<Store>;
    async fn connect(&self, _: &Node) -> Result<Via<Store>, String> {
        Ok(Via(Store(Arc::clone(&self.0))))
    }
}

#[tokio::test]
async fn a_third_party_register_can_be_run_and_checked() {
    let workload = RegisterWorkload {
        keys: 3,
        values: Values::Distinct,
        cas: false,
    };
    let collector = Collector::default();
    let events = collector.clone();
    let mut driver = Driver::new(
        Arc::new(Stores(Arc::default())),
        vec![Node::new("n1", "127.0.0.1")],
        4,
        Limits::default(),
        RunClock::start(),
        vec![Box::new(collector)],
    )
    .expect("a driver");
    let calls = workload.calls(Seed(1)).limit(300).boxed();
    let stop = StopToken::new();
    let cap = Duration::from_secs(20);
    driver.run(calls, &stop, cap).await.expect("calls run");
    let last = workload.final_reads().boxed();
    driver.run(last, &stop, cap).await.expect("reads run");
    driver.close().await.expect("the driver closes");
    let history = History::new(Nodes::new(["n1"]), events.events()).expect("a history");
    let verdict = workload.checker().check(&history, Budget::default());
    assert!(matches!(verdict, Verdict::Pass(_)), "{verdict:?}");
    let verdict = Linearizable::default().check(&history, Budget::default());
    assert!(matches!(verdict, Verdict::Pass(_)), "{verdict:?}");
}

/// Checks that the clients of built-in targets can be used by other crates.
#[test]
fn other_crates_can_use_the_built_in_targets() {
    fn opens<T: Target<history::Register>>() {}
    opens::<embedded::EmbeddedTarget>();
    opens::<etcd::EtcdTarget>();
    opens::<adapter::AdapterTarget>();
    let read = etcd::gateway::range("key", false);
    assert_eq!(read["key"], "a2V5");
}
