//! Tests the watches, which are checkers that judge calls during the run. The tests generate random histories. On every
//! prefix of a history, they compare each watch with the corresponding offline checker, which judges a whole history at once.

use history::{
    Event, History, Key, Nodes, Register, RegisterCall, RegisterOp, RegisterReturn,
    ops::{
        Bank, BankCall, BankReturn, Counter, CounterCall, CounterOp, CounterReturn, Set, SetCall,
        SetOp, SetReturn, UniqueIds, UniqueIdsCall, UniqueIdsReturn,
    },
};
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::*;
use crate::{
    Balances, Bounds, Budget, Checker, Linearizable, SetFull, Uniqueness,
    oracle::{cases, play},
};

/// Returns the events of a history in order: the beginnings and the ends of its calls.
fn events<O: Operation>(history: &History<O>) -> Vec<Event<O>> {
    let mut events = Vec::new();
    for span in history.spans() {
        let event = |index, time, moment: Moment<O>| Event {
            index,
            time,
            process: span.process,
            node: span.node,
            moment,
        };
        events.push(event(
            span.invoked,
            span.start,
            Moment::Invoke(span.call.clone()),
        ));
        if let (Some(index), Some(time)) = (span.completed, span.end) {
            let moment = Moment::Complete(span.outcome.clone());
            events.push(event(index, time, moment));
        }
    }
    events.sort_unstable_by_key(|event| event.index);
    events
}

/// Returns how many events it takes until the checker finds a violation, and how many until the watch raises its alarm.
fn first<O: Operation>(
    history: &History<O>,
    watch: impl OnlineChecker<O> + 'static,
    checker: &dyn Checker<O>,
) -> [Option<usize>; 2] {
    let events = events(history);
    let mut watcher = Watcher::new(watch);
    let alarm = events
        .iter()
        .position(|event| watcher.event(event).is_some());
    let failed = (1..=events.len()).find(|n| {
        let prefix = History::new(Nodes::default(), events[..*n].to_vec()).expect("a prefix");
        checker.check(&prefix, Budget::default()).word() == "fail"
    });
    [failed, alarm.map(|at| at + 1)]
}

/// Simulates registers with few keys and clients. With the probability `lie`, a read returns an old or an invented value.
fn registers(seed: u64, cas: bool, lie: f64) -> History<Register> {
    let mut rng = Pcg64Mcg::seed_from_u64(seed);
    let mut held: Map<Key, Vec<Option<i64>>> = Map::default();
    let mut fresh = 0;
    let calls = rng.random_range(2..16);
    play::<Register, _>(
        &mut rng,
        (3, calls),
        |rng, _| {
            fresh += 1;
            let op = match rng.random_range(0..if cas { 4 } else { 3 }) {
                0 => RegisterOp::Write(fresh),
                3 => RegisterOp::Cas {
                    from: rng.random_range(1..=fresh),
                    to: fresh,
                },
                _ => RegisterOp::Read,
            };
            let key = Key::Int(rng.random_range(0..2));
            RegisterCall { key, op }
        },
        |rng, call| {
            let held = held.entry_ref(&call.key).or_insert_with(|| vec![None]);
            let now = *held.last().expect("a register has an initial value");
            match call.op {
                RegisterOp::Read if rng.random_bool(lie) => {
                    let past = rng.random_range(0..=held.len());
                    let seen = held.get(past).copied().unwrap_or(Some(-1));
                    Some(RegisterReturn::Value(seen))
                }
                RegisterOp::Read => Some(RegisterReturn::Value(now)),
                RegisterOp::Write(value) => {
                    held.push(Some(value));
                    Some(RegisterReturn::Done)
                }
                RegisterOp::Cas { from, to } => {
                    let lucky = now == Some(from) || rng.random_bool(lie / 2.0);
                    lucky.then(|| {
                        held.push(Some(to));
                        RegisterReturn::Done
                    })
                }
            }
        },
    )
}

#[test]
fn registers_raise_the_alarm_when_the_record_becomes_impossible_and_not_before() {
    let mut failed = [0; 2];
    for seed in 0..cases(2000) {
        for (cas, failed) in [false, true].into_iter().zip(&mut failed) {
            let lie = if seed % 4 == 0 { 0.0 } else { 0.2 };
            let history = registers(seed, cas, lie);
            let checker = Linearizable::starting_with(None);
            let [offline, online] = first(&history, Registers::starting_with(None), &checker);
            assert_eq!(online, offline, "seed {seed}");
            assert!(lie > 0.0 || online.is_none(), "seed {seed}");
            *failed += u64::from(offline.is_some());
        }
    }
    assert!(failed.iter().all(|n| *n > cases(2000) / 10), "{failed:?}");
}

#[test]
fn a_key_with_a_value_written_twice_is_given_up() {
    let drawing = "
        p0: |--write x 1--| |--write x 1--|
        p1:                                  |--read x -> 7--|";
    let history = history::dsl::parse::<Register>(drawing).expect("a valid history diagram");
    let [offline, online] = first(
        &history,
        Registers::default(),
        &Linearizable::starting_with(None),
    );
    assert_eq!((offline, online), (Some(6), None));
}

#[test]
fn an_alarm_names_the_calls_that_show_it() {
    let drawing = "
        p0@n1: |--write x 1--| |--write x 2--|
        p1@n2:                                   |--read x -> 1--|";
    let history = history::dsl::parse::<Register>(drawing).expect("a valid history diagram");
    let mut watcher = Watcher::new(Registers::default());
    let alarms: Vec<Alarm> = events(&history)
        .iter()
        .filter_map(|event| watcher.event(event))
        .collect();
    let expected = Alarm {
        index: Index(5),
        time: history.spans()[2].end.expect("the read has ended"),
        watch: "registers",
        what: "key x had the value 1 both before and after 2".to_owned(),
        calls: vec![Index(0), Index(2), Index(4)],
    };
    assert_eq!(alarms, [expected]);
}

/// Tests chains of compare-and-sets. Some of these calls have an unknown outcome, and only a later read shows that they happened.
#[test]
fn chains_of_compare_and_sets() {
    let drawings = [
        (
            "
            p0: |--write x 1--|
            p1:   |--cas x [1,2] info--|
            p2:                         |--read x -> 2--| |--read x -> 1--|",
            "key x returned 1 after another operation had seen it replaced",
            vec![0, 1, 4, 6],
        ),
        (
            "
            p0: |--write x 1--| |--cas x [1,2]--| |--cas x [1,3]--|",
            "key x had 1 replaced by two compare-and-sets, although it was written only once",
            vec![2, 4],
        ),
        (
            "
            p0: |--cas x [1,2] info--|
            p1: |--cas x [2,1] info--|
            p2:                       |--read x -> 2--|",
            "key x returned 2, which only a cycle of compare-and-sets could have written",
            vec![0, 1],
        ),
        (
            "
            p0: |--write x 1--| |--write x 5--|
            p1:   |--cas x [1,2] info--|
            p2:                                            |--read x -> 2--|",
            "key x had the value 2 both before and after 5",
            vec![0, 1, 3, 6],
        ),
        (
            "
            p0: |--write x 1 fail--|
            p1:   |--cas x [1,2]--|",
            "key x returned 1, but its write failed",
            vec![0],
        ),
    ];
    for (drawing, what, calls) in drawings {
        let history = history::dsl::parse::<Register>(drawing).expect("a valid history diagram");
        let mut watcher = Watcher::new(Registers::default());
        let alarms: Vec<Alarm> = events(&history)
            .iter()
            .filter_map(|event| watcher.event(event))
            .collect();
        let [alarm] = &alarms[..] else {
            panic!("{drawing}: {alarms:?}")
        };
        assert_eq!(alarm.what, what);
        let named: Vec<u32> = alarm.calls.iter().map(|call| call.0).collect();
        assert_eq!(named, calls, "{drawing}");
    }
}

#[test]
fn ids_and_banks_are_exact() {
    let mut failed = [0; 2];
    for seed in 0..cases(500) {
        let mut rng = Pcg64Mcg::seed_from_u64(seed);
        let ids = play::<UniqueIds, _>(
            &mut rng,
            (3, 12),
            |_, _| UniqueIdsCall,
            |rng, _| Some(UniqueIdsReturn(Key::Int(rng.random_range(0..60)))),
        );
        let found = first(&ids, Ids::default(), &Uniqueness);
        assert_eq!(found[0], found[1], "seed {seed}");
        failed[0] += u32::from(found[0].is_some());
        let bank = play::<Bank, _>(
            &mut rng,
            (3, 12),
            |_, _| BankCall::Read,
            |rng, _| {
                let first = rng.random_range(0..12);
                let lost = i64::from(rng.random_bool(0.05));
                let all = [
                    (Key::Int(0), Some(first)),
                    (Key::Int(1), Some(10 - first - lost)),
                ];
                Some(BankReturn::Balances(all.into()))
            },
        );
        let balances = || Balances::new([Key::Int(0), Key::Int(1)], 10);
        let found = first(&bank, Alone::new("bank", balances()), &balances());
        assert_eq!(found[0], found[1], "seed {seed}");
        failed[1] += u32::from(found[0].is_some());
    }
    assert!(failed.iter().all(|n| *n > 0), "{failed:?}");
}

#[test]
fn the_offline_checker_confirms_every_counter_alarm() {
    let mut raised = 0;
    for seed in 0..cases(1000) {
        let mut rng = Pcg64Mcg::seed_from_u64(seed);
        let mut value = 0;
        let counter = play::<Counter, _>(
            &mut rng,
            (3, 14),
            |rng, _| CounterCall {
                key: None,
                op: match rng.random_bool(0.5) {
                    true => CounterOp::Add(rng.random_range(-3..6)),
                    false => CounterOp::Read,
                },
            },
            |rng, call| match call.op {
                CounterOp::Add(_) if rng.random_bool(0.1) => None,
                CounterOp::Add(n) => {
                    value += n;
                    Some(CounterReturn::Done)
                }
                CounterOp::Read => {
                    let wrong = if rng.random_bool(0.1) { 4 } else { 0 };
                    Some(CounterReturn::Value(value + wrong))
                }
            },
        );
        let [offline, online] = first(&counter, Counters::default(), &Bounds);
        raised += u32::from(online.is_some());
        if offline == online {
            continue;
        }
        // The watch may raise its alarm later than the checker, or never, in only one case: an addition failed after a read had
        // seen its amount. The watch misses this case, because it does not check earlier reads again.
        let at = offline.expect("an alarm implies a violation");
        assert!(online.is_none_or(|online| at < online), "seed {seed}");
        let last = &events(&counter)[at - 1];
        assert!(
            matches!(last.moment, Moment::Complete(Outcome::Fail(_))),
            "seed {seed}: {last:?}"
        );
    }
    assert!(raised > 0, "no alarm");
}

#[test]
fn the_offline_checker_confirms_every_set_alarm() {
    let mut raised = 0;
    for seed in 0..cases(1000) {
        let mut rng = Pcg64Mcg::seed_from_u64(seed);
        let (mut elements, mut fresh) = (Vec::new(), 0);
        let set = play::<Set, _>(
            &mut rng,
            (3, 14),
            |rng, _| SetCall {
                key: None,
                op: match rng.random_bool(0.5) {
                    true => {
                        fresh += 1;
                        SetOp::Add(fresh)
                    }
                    false => SetOp::Read,
                },
            },
            |rng, call| match call.op {
                SetOp::Add(_) if rng.random_bool(0.1) => None,
                SetOp::Add(n) => {
                    elements.push(n);
                    Some(SetReturn::Done)
                }
                SetOp::Read => {
                    let mut all = elements.clone();
                    match rng.random_range(0..20) {
                        0 => all.push(99),
                        1 => drop(all.pop()),
                        2 => all.extend(elements.last()),
                        _ => {}
                    }
                    Some(SetReturn::Elements(all))
                }
            },
        );
        let [offline, online] = first(&set, Sets::default(), &SetFull::eventual());
        raised += u32::from(online.is_some());
        if let Some(online) = online {
            assert!(
                offline.is_some_and(|at| at <= online),
                "seed {seed}: {offline:?} {online}"
            );
        }
    }
    assert!(raised > 0);
}

#[test]
fn the_record_so_far_is_judged_as_it_grows() {
    let id = |n: u32, process: u32, moment| Event::<UniqueIds> {
        index: history::Index(n),
        time: history::Nanos(n.into()),
        process: history::Process(process),
        node: None,
        moment,
    };
    // The ids repeat after 400 calls.
    let events = (0..4000u32).flat_map(|n| {
        let given = UniqueIdsReturn(Key::Int(i64::from(n % 400)));
        [
            id(2 * n, 0, Moment::Invoke(UniqueIdsCall)),
            id(2 * n + 1, 0, Moment::Complete(Outcome::Ok(given))),
        ]
    });
    let mut watcher = Watcher::new(SoFar::new("ids", |_| vec![Box::new(Uniqueness)]));
    let alarms: Vec<Alarm> = events.filter_map(|e| watcher.event(&e)).collect();
    assert_eq!(alarms.len(), 1, "the watch raises only one alarm");
    assert!((801..=1250).contains(&alarms[0].index.0), "{alarms:?}");
    assert_eq!(alarms[0].calls.len(), 2);
}
