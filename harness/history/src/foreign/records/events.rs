//! Joins the start and the finish of each call to one record. They belong together by an id, or else by their client.

use std::{collections::BTreeMap, mem, sync::Arc};

use super::{
    Row,
    call::Said,
    names::{Columns, Role, of_time, plain},
};
use crate::{Datum, foreign::ForeignError};

/// The names of the field that says whether an event is a start or a finish.
const PHASES: [&str; 5] = ["event", "type", "phase", "kind", "eventtype"];
/// The names of the field that tells the calls apart.
const IDS: [&str; 6] = ["opid", "callid", "requestid", "reqid", "operationid", "id"];
const STARTS: [&str; 5] = ["start", "begin", "call", "invoke", "request"];
const FINISHES: [&str; 6] = ["finish", "end", "return", "response", "complete", "reply"];
/// The ends of the names of results, such as `AppendSuccess`, and the outcomes that they state.
const SUFFIXES: [(&str, &str); 5] = [
    ("success", "ok"),
    ("indefinitefailure", "unknown"),
    ("definitefailure", "fail"),
    ("failure", "unknown"),
    ("error", "unknown"),
];

/// What gives the order of the events.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Clock {
    /// They have times.
    Times,
    /// They have none, so the records get their positions as times.
    Lines,
}

/// Returns whether a field with this name may say that an event is a start or a finish.
pub(super) fn is_phase(name: &str) -> bool {
    PHASES.contains(&&*plain(name))
}

/// Splits `"Read"` or `{"Append": 3}` into the name in lowercase and the content.
fn tagged(datum: &Datum) -> Option<(String, &Datum)> {
    match datum.as_map() {
        Some([(name, content)]) => Some((name.as_name()?.to_lowercase(), content)),
        _ => Some((datum.as_name()?.to_lowercase(), &Datum::Nil)),
    }
}

fn is_start(phase: &Datum) -> bool {
    tagged(phase).is_some_and(|(name, _)| STARTS.contains(&&*name))
}

/// Replaces events by records. Returns `None`, and changes nothing, if the rows are no events.
pub(super) fn paired(rows: &mut Vec<Row>) -> Result<Option<Clock>, ForeignError> {
    let mut fields = rows.iter().flat_map(|row| &row.fields);
    let Some((phase, _)) = fields.find(|(name, it)| is_phase(name) && is_start(it)) else {
        return Ok(None);
    };
    let phase = Arc::clone(phase);
    let names = rows.iter().flat_map(|row| &row.fields).map(|it| &it.0);
    let columns = Columns::of(names.filter(|name| **name != phase));
    if columns.name(Role::Start).is_some() && columns.name(Role::End).is_some() {
        return Ok(None);
    }
    let id = |id: &&str| columns.others.iter().find(|name| plain(name) == *id);
    let (id, time) = (IDS.iter().find_map(id), columns.name(Role::Start));
    let unit = time.and_then(|name| of_time(name)?.1);
    let [start, end] = ["start", "end"]
        .map(|name| Arc::<str>::from(format!("{name} {}", unit.map_or("", |it| it.symbol()))));
    let [f, value, result, status] = ["f", "value", "output", "status"].map(Arc::<str>::from);
    let mut open: BTreeMap<String, usize> = BTreeMap::new();
    for (position, event) in (1..).zip(mem::take(rows)) {
        let get = |role| columns.get(role, &event);
        let when = time.map_or(Datum::Int(position), |name| event.get(name).clone());
        let call = id.map_or(&Datum::Nil, |name| event.get(name));
        let call = format!("{} {call}", get(Role::Client));
        let (word, content) = tagged(event.get(&phase)).unwrap_or((String::new(), &Datum::Nil));
        if STARTS.contains(&&*word) {
            let mut fields = vec![(start.clone(), when), (end.clone(), Datum::Nil)];
            if let Some((name, argument)) = tagged(content) {
                fields.extend([
                    (f.clone(), Datum::text(&name)),
                    (value.clone(), argument.clone()),
                ]);
            }
            let of_finish = [Role::Result, Role::Status].map(|role| columns.name(role));
            let is_used = |name| [Some(&phase), id, time].contains(&Some(name));
            let own = event.fields.iter();
            let own = own.filter(|(name, _)| !is_used(name) && !of_finish.contains(&Some(name)));
            fields.extend(own.cloned());
            let place = event.place;
            // Without ids, the finish of a client's second call could be taken for that of its first.
            if let Some(earlier) = open.insert(call, rows.len()) {
                return Err(event.wrong(format!(
                    "the operation of line {} has not finished, and has the same client and id as this one; give each operation its own \"id\"",
                    rows[earlier].place.line
                )));
            }
            rows.push(Row { place, fields });
            continue;
        }
        let mut outcome = Datum::text(&word);
        if FINISHES.contains(&&*word) {
            outcome = get(Role::Status).clone();
        } else if Said::of(&outcome).is_none() {
            return Err(event.wrong(format!(
                "{phase:?} must be start or finish; or invoke, and then ok, fail or info"
            )));
        }
        let Some(at) = open.remove(&call) else {
            let reason = "no earlier line starts a call with this client and id";
            return Err(event.wrong(reason.to_owned()));
        };
        let mut answers = [content, get(Role::Result), get(Role::Value)].into_iter();
        let mut returned = answers.find(|it| !it.is_nil()).unwrap_or(&Datum::Nil);
        if let Some((name, inner)) = tagged(content)
            && let Some((_, said)) = SUFFIXES.iter().find(|(end, _)| name.ends_with(end))
        {
            (outcome, returned) = (Datum::text(said), inner);
        }
        // The name of the field says what 0 and 1 mean.
        let status = columns
            .name(Role::Status)
            .filter(|name| plain(name) != "result")
            .unwrap_or(&status);
        let record = &mut rows[at].fields;
        record[1].1 = when;
        record.extend([
            (result.clone(), returned.clone()),
            (status.clone(), outcome),
        ]);
        for role in [Role::Error, Role::Found] {
            if let Some(name) = columns.name(role) {
                record.retain(|(known, _)| known != name);
                record.push((name.clone(), get(role).clone()));
            }
        }
    }
    Ok(Some(time.map_or(Clock::Lines, |_| Clock::Times)))
}
