//! Finds out which commands a server lacks that speaks only a part of Redis's protocol. Each is sent with real arguments, because a
//! clone may also call a command unknown if their number is wrong.

use std::sync::Arc;

use kit::{Need, Node, Unknown};
use redis::{Value, cmd};
use workloads::{
    Banks, Counters, ListAppend, Locks, Logs, Queues, Registers, RwRegister, Sets, UniqueIds,
    Workload as _,
};

use crate::{
    Options,
    connection::{Access, words},
    errors::is_unknown,
};

/// A command with its arguments. [`KEY`] stands for a key that only this command uses.
type Sample = &'static [&'static str];

const KEY: &str = "KEY";
const EVAL: Sample = &["EVAL", "return 1", "1", KEY];
const GET: Sample = &["GET", KEY];
const INCRBY: Sample = &["INCRBY", KEY, "1"];
const LRANGE: Sample = &["LRANGE", KEY, "0", "-1"];
const MULTI: Sample = &["MULTI"];
const SET: Sample = &["SET", KEY, "1"];
const XADD: Sample = &["XADD", KEY, "*", "value", "1"];

/// Returns the commands without which a workload cannot run.
fn vital(workload: &str, options: &Options) -> &'static [Sample] {
    match workload {
        Banks::NAME => &[MULTI, EVAL, &["HSETNX", KEY, "0", "1"], &["HGETALL", KEY]],
        Counters::NAME => &[INCRBY, GET],
        ListAppend::NAME => &[MULTI, &["RPUSH", KEY, "1"], LRANGE],
        Locks::NAME => &[EVAL, LRANGE],
        Logs::NAME => &[XADD, &["XRANGE", KEY, "-", "+"]],
        Queues::NAME if options.streams => &[XADD, &["XACK", KEY, "none", "0-1"]],
        Queues::NAME => &[&["LPUSH", KEY, "1"], &["RPOP", KEY]],
        Registers::NAME => &[GET, SET],
        RwRegister::NAME => &[MULTI, GET, SET],
        Sets::NAME => &[&["SADD", KEY, "1"], &["SMEMBERS", KEY]],
        UniqueIds::NAME => &[INCRBY],
        _ => &[],
    }
}

/// Asks the server of a node for the commands of a workload.
pub(crate) async fn ask(
    (access, options, space): (Arc<Access>, Options, String),
    workload: &str,
    node: Node,
) -> Result<Unknown, String> {
    access.written.begin();
    let mut all = Vec::from_iter(
        vital(workload, &options)
            .iter()
            .map(|it| (*it, Need::Vital)),
    );
    all.extend((options.wait > 0).then_some((&["WAIT", "0", "1"] as Sample, Need::Vital)));
    all.extend((workload == Registers::NAME).then_some((EVAL, Need::Function("cas"))));
    all.extend([
        (
            &["INFO", "server"] as Sample,
            Need::Other("version, settings and leader are unknown"),
        ),
        (&["DEL", KEY], Need::Other("the keys of the run stay")),
    ]);
    let mut unknown = Unknown::default();
    for (sample, need) in all {
        let (name, key) = (sample[0], format!("{space}:survey:{}", sample[0]));
        access.written.note(&key);
        let arguments = sample[1..]
            .iter()
            .map(|it| if *it == KEY { &*key } else { *it });
        let mut command = cmd(name);
        command.arg(Vec::from_iter(arguments));
        // A clone may end the connection after an error, and `MULTI` changes it.
        let mut server = access.own(&node).await?;
        match command.query_async::<Value>(&mut server).await {
            Err(error) if is_unknown(&error) => unknown.add(name, need),
            Err(error) if error.code().is_none() => {
                return Err(format!("{name}: {}", words(error)));
            }
            _ => {}
        }
    }
    Ok(unknown)
}
