//! Works out from a record what was asked, and how the call ended. A call has failed only if the record says that it took no
//! effect. After any other error its outcome is unknown, which cannot cause a violation.

use std::{collections::BTreeSet, sync::Arc};

use super::{
    Row,
    names::{Columns, Role, plain},
};
use crate::{
    Datum,
    foreign::{Caller, Foreign, ForeignError, Kind, Place, clock, repair::ASKING, short},
};

/// A time as it is written, and its [fraction](Foreign::fraction).
pub(super) type Time = (i64, u32);

/// The functions whose result only says whether they succeeded.
const CHANGING: [&str; 11] = [
    "acquire", "add", "append", "cas", "delete", "enqueue", "push", "put", "release", "set",
    "write",
];
/// Parts of the texts of errors after which a call may still take effect.
const DOUBTS: [&str; 8] = [
    "timeout",
    "timedout",
    "deadline",
    "unknown",
    "indefinite",
    "indeterminate",
    "connection",
    "eof",
];

/// What a status says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Said {
    Ok,
    /// There was no value.
    Absent,
    /// The call took no effect.
    Fail,
    Unknown,
}

impl Said {
    /// Understands a word, a truth value or a status of HTTP.
    pub(super) fn of(status: &Datum) -> Option<Self> {
        match status {
            Datum::Bool(true) | Datum::Int(200..300) => Some(Self::Ok),
            Datum::Int(404) => Some(Self::Absent),
            Datum::Bool(false) | Datum::Int(400..600) => Some(Self::Unknown),
            _ => Self::of_word(status),
        }
    }

    fn of_word(status: &Datum) -> Option<Self> {
        Some(match &*plain(status.as_name()?) {
            "ok" | "success" | "succeeded" | "done" | "committed" => Self::Ok,
            "notfound" | "keynotfound" | "absent" | "missing" | "nil" => Self::Absent,
            "fail" | "aborted" | "rejected" | "mismatch" => Self::Fail,
            "info" | "failed" | "failure" | "pending" | "err" | "error" => Self::Unknown,
            _ if is_doubt(status) => Self::Unknown,
            _ => return None,
        })
    }
}

fn is_doubt(error: &Datum) -> bool {
    let text = error.to_string().to_lowercase();
    let is_error = ["\"err ", "\"err:", "\"error ", "\"error:"].map(|it| text.starts_with(it));
    let text = plain(&text);
    is_error.contains(&true) || DOUBTS.iter().any(|part| text.contains(part))
}

/// What all records of a text show about their values.
pub(super) struct Values {
    /// The texts and maps that some call has written. As a result, they are values and no status.
    written: BTreeSet<String>,
    /// Whether reads have their results in a field of their own, and not in that of the value.
    has_results: bool,
}

impl Values {
    pub(super) fn of(rows: &[Row], columns: &Columns) -> Self {
        let asks = |row: &&Row| {
            function(columns.get(Role::Function, row)).is_some_and(|f| ASKING.contains(&&*f))
        };
        let written = rows.iter().filter(|row| !asks(row));
        let written = written
            .map(|row| columns.get(Role::Value, row))
            .filter(|value| value.as_map().is_some() || Said::of_word(value).is_some());
        let mut values = Self {
            written: written.map(Datum::to_string).collect(),
            has_results: false,
        };
        values.has_results = rows.iter().filter(asks).any(|row| {
            let answer = values.answer(columns.get(Role::Result, row), true);
            !answer.value.is_nil()
        });
        values
    }

    /// Refuses records whose values seem to be in a field with an unknown name. Without them, any history would pass, or would lose
    /// all its writes.
    pub(super) fn require(&self, rows: &[Row], columns: &Columns) -> Result<(), ForeignError> {
        let of = |names: &[&str]| {
            let is_one = |row: &&Row| {
                function(columns.get(Role::Function, row)).is_some_and(|f| names.contains(&&*f))
            };
            Vec::from_iter(rows.iter().filter(is_one))
        };
        let (writes, reads) = (of(&["put", "set", "write"]), of(&["get", "read"]));
        let lacks = |row: &&Row| columns.get(Role::Value, row).is_nil();
        if let Some(first) = writes.first().filter(|_| writes.iter().all(lacks)) {
            let reason = r#"no write has a value; name the field with the values "value""#;
            return Err(first.wrong(reason.to_owned()));
        }
        if self.has_results || !reads.iter().all(lacks) {
            return Ok(());
        }
        let written = writes.iter().filter(|row| !lacks(row));
        let written =
            BTreeSet::from_iter(written.map(|it| columns.get(Role::Value, it).to_string()));
        for name in &columns.others {
            if let Some(read) = reads
                .iter()
                .find(|it| written.contains(&it.get(name).to_string()))
            {
                return Err(read.wrong(format!(
                    r#"no read has a result, but {} holds a value that was written; if that field has the results, name it "result", and if not, remove it"#,
                    short(&Datum::Text(Arc::clone(name)))
                )));
            }
        }
        Ok(())
    }

    /// Takes the status out of a result such as `"ok"` or `{"type": "value", "value": 3}`. Without a status, a map is taken apart
    /// only if the function `is_known`.
    fn answer<'a>(&self, result: &'a Datum, is_known: bool) -> Answer<'a> {
        let whole = Answer {
            value: result,
            said: None,
            error: &Datum::Nil,
        };
        let is_value = || self.written.contains(&result.to_string());
        if let Some(said) = Said::of_word(result).filter(|_| !is_value()) {
            return Answer {
                value: &Datum::Nil,
                said: Some(said),
                error: if said == Said::Ok {
                    whole.error
                } else {
                    result
                },
            };
        }
        let Some(entries) = result.as_map().filter(|_| !is_value()) else {
            return whole;
        };
        let mut inner = Answer {
            value: &Datum::Nil,
            ..whole
        };
        let mut has_status = false;
        for (name, field) in entries {
            let name = name.as_name().map(|name| plain(name)).unwrap_or_default();
            let said = match (&*name, field) {
                ("value" | "val", _) => {
                    inner.value = field;
                    continue;
                }
                ("error" | "err" | "message", _) => {
                    inner.error = field;
                    continue;
                }
                ("found" | "exists", Datum::Bool(false)) => Said::Absent,
                ("unknown", Datum::Bool(true)) => Said::Unknown,
                ("found" | "exists" | "unknown", Datum::Bool(_)) => continue,
                ("type" | "status", Datum::Text(word)) if plain(word) == "value" => Said::Ok,
                ("type" | "status" | "ok" | "success", _) => match Said::of(field) {
                    Some(said) => said,
                    None => return whole,
                },
                _ => return whole,
            };
            has_status |= field.as_name().is_some();
            inner.said = inner.said.filter(|it| *it != Said::Ok).or(Some(said));
        }
        if is_known || has_status { inner } else { whole }
    }
}

/// The parts of a result.
#[derive(Clone, Copy)]
struct Answer<'a> {
    value: &'a Datum,
    said: Option<Said>,
    error: &'a Datum,
}

/// A call, and how it ended.
pub(super) struct Call {
    pub(super) place: Place,
    pub(super) caller: Caller,
    pub(super) f: Arc<str>,
    pub(super) start: Time,
    /// The time of the end, or that of the start if the call never ended.
    pub(super) end: Time,
    pub(super) kind: Kind,
    pub(super) error: Option<Datum>,
    key: Option<Datum>,
    argument: Datum,
    returned: Datum,
    node: Option<Arc<str>>,
    /// The fields without a role, if one of them could be the key.
    others: Datum,
}

impl Call {
    pub(super) fn of(row: Row, columns: &Columns, values: &Values) -> Result<Self, ForeignError> {
        let get = |role| columns.get(role, &row);
        let wrong = |role, rule: &str| {
            let name = Datum::Text(columns.name(role).cloned().unwrap_or_default());
            let found = match get(role) {
                Datum::Nil => "empty".to_owned(),
                other => short(other),
            };
            row.wrong(format!("{} is {found}, but {rule}", short(&name)))
        };
        const TIME: &str = "a time must be a number such as 1250 or 1.25, or a date such as 2027-01-08T15:04:05.250Z";
        let f = function(get(Role::Function))
            .ok_or_else(|| wrong(Role::Function, "a function must be a name, such as get"))?;
        let start = time(get(Role::Start)).ok_or_else(|| wrong(Role::Start, TIME))?;
        let end = match get(Role::End) {
            Datum::Nil | Datum::Int(-1 | i64::MAX) => None,
            Datum::Int(0) if start > (0, 0) => None,
            written => Some(time(written).ok_or_else(|| wrong(Role::End, TIME))?),
        };
        if end.is_some_and(|end| end < start) {
            return Err(wrong(Role::End, "an operation cannot end before its start"));
        }
        let caller = match columns.name(Role::Client) {
            None => Caller::Process(0),
            Some(_) => Caller::of(get(Role::Client))
                .ok_or_else(|| wrong(Role::Client, "a client must be an integer or a name"))?,
        };
        let status = match get(Role::Status) {
            Datum::Nil => None,
            Datum::Int(flag @ (0 | 1)) if columns.name(Role::Status).is_some_and(is_flag) => {
                Said::of(&Datum::Bool(*flag == 1))
            }
            written => Some(Said::of(written).ok_or_else(|| {
                wrong(
                    Role::Status,
                    "an outcome must be ok, fail (the operation took no effect) or unknown",
                )
            })?),
        };
        let (asks, changes) = (ASKING.contains(&&*f), CHANGING.contains(&&*f));
        let value = match get(Role::Expected) {
            from if &*f == "cas" && columns.name(Role::Expected).is_some() => {
                Datum::vector([from.clone(), get(Role::Value).clone()])
            }
            _ => get(Role::Value).clone(),
        };
        let (argument, result) = match asks && !values.has_results {
            true => (Datum::Nil, Some(value)),
            false => (value, None),
        };
        let answer = values.answer(get(Role::Result), asks || changes);
        let is_error = |it: &&Datum| !matches!(it, Datum::Nil | Datum::Bool(false) | Datum::Int(0));
        let error = [get(Role::Error), answer.error].into_iter();
        let error = error.filter(is_error).find(|it| **it != Datum::text(""));
        let conditional = matches!(&*f, "cas" | "acquire");
        let said = [status, answer.said].into_iter().flatten();
        let said = match (said.max_by_key(|it| *it as u8), error, answer.value) {
            (Some(Said::Fail), Some(error), _) if is_doubt(error) => Said::Unknown,
            (Some(said), ..) if said != Said::Ok => said,
            (_, Some(error), _) if Said::of_word(error) == Some(Said::Absent) => Said::Absent,
            (_, Some(_), _) => Said::Unknown,
            (Some(_), ..) if end.is_none() => {
                return Err(wrong(
                    Role::End,
                    "an operation that succeeded must have an end",
                ));
            }
            _ if end.is_none() => Said::Unknown,
            (_, _, Datum::Bool(false)) if conditional => Said::Fail,
            (_, _, Datum::Bool(false)) if changes => Said::Unknown,
            (_, _, Datum::Int(_) | Datum::Text(_)) if &*f == "cas" => {
                return Err(wrong(Role::Result, "a cas must return true or false"));
            }
            _ if matches!(get(Role::Found), Datum::Bool(false) | Datum::Int(0)) && asks => {
                Said::Absent
            }
            _ => Said::Ok,
        };
        let (kind, returned) = match (said, answer.value) {
            (Said::Absent, _) if end.is_some() && (asks || &*f == "delete") => {
                (Kind::Ok, Datum::Nil)
            }
            (Said::Ok, Datum::Nil | Datum::Bool(true)) if changes => (Kind::Ok, argument.clone()),
            (Said::Ok, returned) => (Kind::Ok, result.unwrap_or_else(|| returned.clone())),
            (Said::Fail, _) => (Kind::Fail, argument.clone()),
            (Said::Absent | Said::Unknown, _) => (Kind::Info, argument.clone()),
        };
        let error = (kind != Kind::Ok).then(|| {
            let told = [get(Role::Status), get(Role::Result)];
            let told = error.or(told.into_iter().find(|it| !it.is_nil()));
            told.map_or(Datum::text("no end"), Datum::clone)
        });
        let others = match columns.name(Role::Key) {
            Some(_) => Datum::Nil,
            None => {
                let field = |name: &Arc<str>| (Datum::Text(name.clone()), row.get(name).clone());
                Datum::Map(columns.others.iter().map(field).collect())
            }
        };
        Ok(Self {
            place: row.place,
            caller,
            f,
            start,
            end: end.unwrap_or(start),
            kind,
            error,
            key: Some(get(Role::Key).clone()).filter(|key| !key.is_nil()),
            argument,
            returned,
            node: match get(Role::Node) {
                Datum::Int(number) => Some(number.to_string().into()),
                other => other.as_name().cloned(),
            },
            others,
        })
    }

    /// Returns the invocation and the completion, each with the fields that have no role.
    pub(super) fn into_ops(self) -> [(Foreign, Datum); 2] {
        let invoked = Foreign {
            kind: Kind::Invoke,
            caller: self.caller,
            f: Some(self.f),
            key: self.key,
            value: self.argument,
            time: Some(self.start.0),
            fraction: self.start.1,
            index: None,
            error: None,
            node: self.node,
            place: self.place,
        };
        let completed = Foreign {
            kind: self.kind,
            value: self.returned,
            time: Some(self.end.0),
            fraction: self.end.1,
            error: self.error,
            ..invoked.clone()
        };
        [(invoked, self.others.clone()), (completed, self.others)]
    }
}

/// Returns whether 1 means success in a field with this name. As a status, 0 often does.
fn is_flag(name: &Arc<str>) -> bool {
    matches!(&*plain(name), "ok" | "success" | "succeeded")
}

fn function(written: &Datum) -> Option<Arc<str>> {
    let name = written.as_name()?.trim().to_lowercase();
    Some(match &*plain(&name) {
        "" => return None,
        "r" => "read".into(),
        "w" => "write".into(),
        "del" => "delete".into(),
        "compareandset" | "compareandswap" => "cas".into(),
        _ => name.into(),
    })
}

fn time(written: &Datum) -> Option<Time> {
    let (whole, fraction) = clock::time(written);
    Some((whole.filter(|it| *it >= 0)?, fraction))
}
