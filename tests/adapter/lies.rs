//! Tests `schism adapter test`, which checks that an adapter reports a database's answers correctly. An adapter *lies* if it reports
//! a wrong outcome, such as `fail` for a call that took effect. The check `lie drill` injects faults to expose such lies.

use super::{Shell, bad, needs, tested, with};

const REDIS: [&str; 2] = ["redis-server", "python3"];

#[test]
#[ignore = "needs etcd, redis-server and python3"]
fn honest_adapters_pass_every_check() {
    needs(&["etcd", "redis-server", "python3"]);
    for file in ["etcd-v2.http.yaml", "redis.yaml"] {
        let shell = Shell::new();
        with(&shell, &[]);
        let (ended, checks) = tested(&shell, file, &[]);
        // Require that no check fails, but allow the result `advice`. On a busy machine, checks that depend on timing may give it.
        assert_eq!(bad(&checks), [""; 0], "{file}: {checks:#?}");
        assert_eq!(ended.code, Some(0));
        assert_eq!(checks.len(), 12);
        let drill = checks
            .iter()
            .find(|c| c["name"] == "lie drill")
            .expect("the lie drill ran");
        assert!(
            drill["saw"]
                .as_str()
                .expect("text")
                .contains("killed, paused or cut off"),
            "{drill}"
        );
    }
}

const LOCKED: &str = r#"import fcntl


def locked(ask, *words):
    with open("lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return ask(*words)


class Redis:"#;

const GONE: &str = r#"def gone(*_):
    raise NotSent("gone")


class Redis:"#;

/// A mistake in an adapter: a description, the edits that put the mistake into the correct program, and the check that must find it.
type Mistake = (
    &'static str,
    &'static [(&'static str, &'static str)],
    &'static str,
);

const MISTAKES: [Mistake; 12] = [
    (
        "a time limit is taken for a refusal",
        &[(
            "say(id=m[\"id\"], info=f\"timeout: {e}\")",
            "say(id=m[\"id\"], fail=f\"timeout: {e}\")",
        )],
        "lie drill",
    ),
    (
        "a lost connection is taken for a refusal",
        &[(
            "say(id=m[\"id\"], info=f\"error: {e}\")",
            "say(id=m[\"id\"], fail=f\"error: {e}\")",
        )],
        "lie drill",
    ),
    (
        "an operation that nobody acknowledged is ok",
        &[(
            "say(id=m[\"id\"], info=f\"error: {e}\")",
            "say(id=m[\"id\"], ok=None)",
        )],
        "lie drill",
    ),
    (
        "it is never ready",
        &[("say(ready=", "say(steady=")],
        "starts",
    ),
    (
        "it cannot write",
        &[(
            "\"ops\": [\"read\", \"write\", \"cas\"]",
            "\"ops\": [\"read\"]",
        )],
        "says what it does",
    ),
    (
        "values come back as text",
        &[("ok=None if value is None else int(value)", "ok=value")],
        "reads what it wrote",
    ),
    (
        "a missing key is read as zero",
        &[(
            "ok=None if value is None else int(value)",
            "ok=int(value or 0)",
        )],
        "absent is absent",
    ),
    (
        "a mismatch is taken for an error",
        &[("{\"fail\": \"mismatch\"}", "{\"info\": \"mismatch\"}")],
        "a mismatch is fail",
    ),
    (
        "operations that it does not know are ok",
        &[("fail=\"unsupported\"", "ok=None")],
        "unknown operations refused",
    ),
    (
        "the adapter prints other text to standard output",
        &[(
            "redis.ask(\"SET\", m[\"key\"], m[\"value\"])",
            "redis.ask(\"SET\", m[\"key\"], m[\"value\"]); print(\"wrote\", flush=True)",
        )],
        "clean output",
    ),
    (
        "a lock that all workers share",
        &[
            ("class Redis:", LOCKED),
            ("redis.ask(\"SET\",", "locked(redis.ask, \"SET\","),
        ],
        "workers are independent",
    ),
    (
        "a connection that was refused once is refused for ever",
        &[
            ("class Redis:", GONE),
            (
                "raise NotSent(f\"no-connection: {e}\")",
                "self.ask = gone; raise NotSent(f\"gone: {e}\")",
            ),
        ],
        "reconnects",
    ),
];

/// Runs `each` for all elements at the same time. This saves time, because `each` spends most of its time waiting.
fn side_by_side<T: Sync>(all: &[T], each: impl Fn(&T) + Sync) {
    std::thread::scope(|scope| {
        for one in all {
            let each = &each;
            scope.spawn(move || each(one));
        }
    });
}

fn is_caught((what, changes, check): &Mistake) {
    let shell = Shell::new();
    let changes: Vec<_> = changes
        .iter()
        .map(|(from, to)| ("redis.py", *from, *to))
        .collect();
    with(&shell, &changes);
    let (ended, checks) = tested(&shell, "redis.yaml", &[]);
    assert!(bad(&checks).contains(check), "{what}: {checks:#?}");
    assert_eq!(ended.code, Some(1), "{what}");
    let told = checks
        .iter()
        .find(|c| c["name"] == *check)
        .expect("the check ran");
    assert!(
        !told["fix"].as_str().expect("text").is_empty(),
        "{what}: {told}"
    );
}

#[test]
#[ignore = "needs python3"]
fn a_missing_server_exits_with_4_and_bad_arguments_exit_with_2() {
    needs(&["python3"]);
    let shell = Shell::new();
    with(&shell, &[]);
    let port = std::net::TcpListener::bind("127.0.0.1:0")
        .expect("a port")
        .local_addr()
        .expect("bound")
        .port();
    let at = format!("127.0.0.1:{port}");
    let said = shell.schism(&["adapter", "test", "redis.yaml", "--at", &at]);
    said.code(4)
        .says(&format!("no server is listening at {at}"));
    for (wrong, told) in [
        (&["adapter", "test", "no.yaml"][..], "cannot read no.yaml"),
        (
            &["adapter", "test", "redis.yaml", "--at", "6379"],
            "such as localhost:7000",
        ),
        (
            &["adapter", "try", "redis.yaml", "reed", "key=1"],
            "read, write and cas",
        ),
        (
            &["adapter", "try", "redis.yaml", "write", "key=1"],
            "write key=NUMBER value=NUMBER",
        ),
        (
            &["adapter", "try", "redis.yaml", "read", "key=x"],
            "read key=NUMBER",
        ),
    ] {
        shell.schism(wrong).code(2).says(told);
    }
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs redis-server and python3"]
    fn each_mistake_is_caught_by_the_intended_check() {
        needs(&REDIS);
        for some in MISTAKES.chunks(4) {
            side_by_side(some, is_caught);
        }
    }

    /// Tests an adapter for a database that loses its data when its process is killed. Calls made during the fault `kill` prove nothing,
    /// because their data is lost even if the adapter is honest. So the calls made during other faults must expose a lying adapter.
    #[test]
    #[ignore = "needs redis-server and python3"]
    fn a_lie_about_time_limits_is_caught_where_the_node_forgets_its_data() {
        needs(&REDIS);
        let forgets = ("redis.yaml", "--appendonly yes --appendfsync always ", "");
        let (what, changes, _) = MISTAKES[0];
        let lies: Vec<_> = changes
            .iter()
            .map(|(from, to)| ("redis.py", *from, *to))
            .collect();
        side_by_side(&[true, false], |honest| {
            let shell = Shell::new();
            let lies = if *honest { &[] } else { &lies[..] };
            with(&shell, &[&[forgets][..], lies].concat());
            let (_, checks) = tested(&shell, "redis.yaml", &[]);
            let drill = checks.iter().find(|c| c["name"] == "lie drill");
            let drill = drill.expect("the lie drill ran");
            match honest {
                true => {
                    assert_eq!(drill["mark"], "advice", "{drill}");
                    let saw = drill["saw"].as_str().expect("text");
                    assert!(saw.contains("the node lost data"), "{saw}");
                }
                false => assert_eq!(drill["mark"], "bad", "{what}: {drill}"),
            }
        });
    }

    #[test]
    #[ignore = "needs etcd"]
    fn wrong_outcome_rules_are_caught() {
        needs(&["etcd"]);
        let outcomes = |rules: &str| format!("timeout: 1s\noutcomes: {{ {rules} }}\nlaunch:");
        let lies = [
            "fail: [refused, timeout]",
            "fail: [refused, reset]",
            "ok: [2xx, timeout]",
        ];
        side_by_side(&lies, |rules| {
            let shell = Shell::new();
            let changes = [("etcd-v2.http.yaml", "launch:", &*outcomes(rules))];
            with(&shell, &changes);
            let (ended, checks) = tested(&shell, "etcd-v2.http.yaml", &[]);
            assert_eq!(bad(&checks), ["lie drill"], "{rules}: {checks:#?}");
            assert_eq!(ended.code, Some(1), "{rules}");
        });
        let shell = Shell::new();
        with(&shell, &[("etcd-v2.http.yaml", ", absent: 404", "")]);
        assert!(bad(&tested(&shell, "etcd-v2.http.yaml", &[]).1).contains(&"absent is absent"));
    }
}
