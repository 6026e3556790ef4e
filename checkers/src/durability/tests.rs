//! Tests the check on registers against brute force, and its rules on time, nodes and caveats.

use history::{
    NodeId, Nodes, Outcome, Process, Reason, Register, RegisterCall, RegisterOp, RegisterReturn,
};

use super::*;

const SECOND: u64 = 1_000_000_000;
/// The second at which the final reads begin.
const END: u64 = 100;

/// A call at some second and on some node.
type Call = (u64, u16, RegisterOp, Outcome<RegisterReturn>);

fn write(second: u64, node: u16, value: i64) -> Call {
    (
        second,
        node,
        RegisterOp::Write(value),
        Outcome::Ok(RegisterReturn::Done),
    )
}

fn read(second: u64, node: u16, value: Option<i64>) -> Call {
    (
        second,
        node,
        RegisterOp::Read,
        Outcome::Ok(RegisterReturn::Value(value)),
    )
}

fn ending() -> Ending<'static> {
    Ending::new(
        Nanos(END * SECOND)..=Nanos(2 * END * SECOND),
        Duration::from_secs(5),
    )
}

fn judge(calls: &[Call], ending: &Ending<'_>) -> Verdict {
    let spans = calls
        .iter()
        .cloned()
        .zip(0..)
        .map(|((second, node, op, outcome), at)| Span {
            call: RegisterCall {
                key: Key::Int(1),
                op,
            },
            outcome,
            process: Process(at),
            node: Some(NodeId(node)),
            redirect: None,
            invoked: Index(2 * at),
            completed: Some(Index(2 * at + 1)),
            start: Nanos(second * SECOND),
            end: Some(Nanos(second * SECOND + 1)),
        });
    let durability = Durability::<Register>::of(|call, answer, tell| {
        let effect = match (call.op, answer) {
            (RegisterOp::Write(value), _) => Effect::Sets(value),
            (_, Some(RegisterReturn::Value(value))) => {
                value.map_or(Effect::Shows(&[]), Effect::ShowsValue)
            }
            _ => return,
        };
        tell((call.key.clone(), None), effect);
    });
    durability.check(
        &History::of_spans(Nodes::new(["n1", "n2"]), spans.collect()),
        ending,
    )
}

/// On one node, acknowledged writes take effect in their order. A write of unknown outcome does so at any later time, or never.
#[test]
fn a_final_value_passes_just_if_some_execution_leaves_it() {
    let outcomes = [
        Outcome::Ok(RegisterReturn::Done),
        Outcome::Info(Reason::new("timeout")),
    ];
    for unknown in 0..16_u64 {
        let is_unknown = |at: u64| unknown >> at & 1 == 1;
        let writes = (0..4).map(|at| {
            (
                at,
                0,
                RegisterOp::Write(at as i64),
                outcomes[usize::from(is_unknown(at))].clone(),
            )
        });
        // Each write has a digit: its delay, or 5 for never.
        let executions = (0..6_u64.pow(4)).map(|digits| {
            let delay = |at: u64| {
                if is_unknown(at) {
                    digits / 6_u64.pow(at as u32) % 6
                } else {
                    0
                }
            };
            (0..4)
                .filter(|at| delay(*at) < 5)
                .max_by_key(|at| at + delay(*at))
                .map(|at| at as i64)
        });
        let possible = Vec::from_iter(executions);
        for value in (0..4).map(Some).chain([None]) {
            let calls = Vec::from_iter(
                writes
                    .clone()
                    .chain([read(END, 0, value), read(END + 6, 0, value)]),
            );
            let right = if possible.contains(&value) {
                "pass"
            } else {
                "fail"
            };
            assert_eq!(judge(&calls, &ending()).word(), right, "{calls:?}");
        }
    }
}

#[test]
fn a_write_is_lost_only_if_all_nodes_lack_it_for_the_recovery_time() {
    for (reads, right) in [
        (vec![read(END, 0, None), read(END + 6, 0, None)], "fail"),
        (vec![read(END, 0, None), read(END + 4, 0, None)], "unknown"),
        (vec![read(END, 0, None), read(END + 6, 0, Some(1))], "pass"),
        (
            vec![
                read(END, 0, None),
                read(END + 6, 0, None),
                read(END + 7, 1, Some(1)),
            ],
            "pass",
        ),
        (vec![read(END - 1, 0, Some(1))], "unknown"),
        (vec![read(END, 0, Some(1)), write(3 * END, 0, 2)], "pass"),
    ] {
        let calls = [vec![write(0, 0, 1)], reads].concat();
        assert_eq!(judge(&calls, &ending()).word(), right, "{calls:?}");
    }
}

#[test]
fn a_later_write_may_lose_unless_its_node_had_the_winner() {
    for (seen, right) in [(None, "pass"), (Some(1), "fail")] {
        let calls = [
            write(0, 0, 1),
            read(1, 1, seen),
            write(2, 1, 2),
            read(END, 0, Some(1)),
            read(END + 6, 0, Some(1)),
        ];
        assert_eq!(judge(&calls, &ending()).word(), right);
    }
}

#[test]
fn a_caveat_must_allow_each_lost_write() {
    let allows =
        |finding: &Finding| (finding.from < Nanos(10 * SECOND)).then(|| "a failover".to_owned());
    let ending = Ending {
        allows: &allows,
        ..ending()
    };
    let lost = |second| {
        judge(
            &[
                write(1, 0, 1),
                write(second, 0, 2),
                read(END, 0, None),
                read(END + 6, 0, None),
            ],
            &ending,
        )
    };
    assert!(
        matches!(lost(2), Verdict::Pass(it) if it.anomalies == ["found lost writes (2 times), which the system documents: a failover"])
    );
    assert!(
        matches!(lost(50), Verdict::Fail(it) if it[0].witness == [Index(2), Index(6)] && it[0].more == 0)
    );
}
