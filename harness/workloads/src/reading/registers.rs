//! Reads histories of registers that other tools wrote. Such a file does not say what the registers hold at first, or what a read
//! of nil means, so both are assumed.

use std::path::Path;

use checkers::{Budget, Checker as _, Linearizable, Verdict};
use hashbrown::HashMap;
use history::{
    Datum, History, Index, Key, Outcome, Register, RegisterCall, RegisterOp, RegisterReturn, Span,
    StandIns,
    foreign::{self, Assumptions, Foreign, Format, Imported, Keys, Kind, Nil},
    ops::{Kv, Versioned},
};

use super::{
    Assumed, Fact, Guess, Initial, Ops, Overturns, Reading, Text, brief, decoded,
    first::{self, Access},
    objects, reopen,
};
use crate::{Error, Shape, names, shape::Keyed};

/// Reads a history of registers.
pub fn registers(
    text: Text<'_>,
    how: &Reading,
) -> Result<(Imported<Register>, Vec<super::Note>), Error> {
    text.ignore_unit();
    let (path, format) = (text.path, text.format);
    let fields = text.ops.possible_keys().to_vec();
    let mut read = Converted::of(text.ops, &|| reopen(path, how), path, format, how)?;
    // An ignored field must not be the cause of a violation.
    let doubted = how.keys.is_none() && !fields.is_empty();
    if doubted && matches!(read.verdict(), Verdict::Fail(_)) {
        for field in &fields {
            let again = || Ok(reopen(path, how)?.keyed_by(field));
            let keyed = Converted::of(again()?, &again, path, format, how);
            if keyed.is_ok_and(|keyed| matches!(keyed.verdict(), Verdict::Pass(_))) {
                return Err(Error::Asked(format!(
                    "{}: the verdict depends on whether the field {:?} is the key of an operation; if it is, rename it to \"key\", and if not, give --keys none",
                    path.display(),
                    brief(field, 60)
                )));
            }
        }
    }
    text.assumed.set(Assumed {
        initial: read.assumed.initial,
        ..text.assumed.get()
    });
    let mut told = read.told(how);
    if how.initial == Some(Initial::Unknown) {
        told.extend(read.write_first_values().into_iter().map(Into::into));
    }
    if format != Format::Journal {
        text.guesses.borrow_mut().extend(read.guesses(how));
    }
    Ok((read.imported, told))
}

/// A history of registers, and the assumptions under which it was read.
struct Converted {
    imported: Imported<Register>,
    assumed: Assumptions,
    /// Whether the history shows its initial value.
    shown: bool,
}

impl Converted {
    /// Converts `ops`. `again` returns the same ops, for a history whose values are not all integers.
    fn of(
        ops: Ops,
        again: &dyn Fn() -> Result<Ops, Error>,
        path: &Path,
        format: Format,
        how: &Reading,
    ) -> Result<Self, Error> {
        // Jepsen writes one run as EDN, as history.txt and as a log. All three must get the same verdict.
        let mut usual = Assumptions::of(match format {
            Format::Log => Format::Edn,
            other => other,
        });
        // Where nil is a value, a register that nobody wrote holds it.
        usual.initial = usual.initial.filter(|_| how.nil != Some(Nil::Absent));
        let stated = |usual: Assumptions, nothing| Assumptions {
            initial: match how.initial {
                None => usual.initial,
                Some(Initial::Value(value)) => Some(value),
                Some(Initial::Nothing | Initial::Unknown) => nothing,
            },
            nil: how.nil.unwrap_or(usual.nil),
        };
        let mut assumed = stated(usual, None);
        let imported = match foreign::read_registers(ops, &assumed) {
            Ok(imported) => imported,
            Err(_) => {
                let has_nil = again()?.map_while(Result::ok).any(|op| uses_nil(&op));
                let mut table = StandIns::default();
                if has_nil {
                    let (initial, nil) = (Some(StandIns::NIL), Nil::Absent);
                    assumed = stated(Assumptions { initial, nil }, initial);
                    table = StandIns::with_nil();
                }
                let nil = has_nil.then_some(assumed.nil);
                names::with_stand_ins(
                    path,
                    &mut again()?,
                    table,
                    |op, each| replace(op, nil, each),
                    |ops| foreign::registers(ops, &assumed),
                )?
            }
        };
        let guesses = how.initial.is_none() && format != Format::Journal;
        let first = guesses
            .then(|| first::initial(&imported.history, accesses))
            .flatten();
        assumed.initial = first.or(assumed.initial);
        Ok(Self {
            imported,
            assumed,
            shown: first.is_some(),
        })
    }

    fn verdict(&self) -> Verdict {
        let checker = Linearizable::starting_with(self.assumed.initial);
        checker.check(&self.imported.history, Budget::default())
    }

    /// Returns the guesses that could decide the verdict.
    fn guesses(&self, how: &Reading) -> Vec<Guess> {
        let history = &self.imported.history;
        let mut guesses = Vec::new();
        if self.doubts_nil(how) {
            guesses.push(Guess::of(
                Fact::Nil,
                Nil::Unknown,
                Nil::Absent,
                Overturns::Pass,
            ));
        }
        let strays = |own: &first::Own| !own.was_written && Some(own.value) != self.assumed.initial;
        if how.initial.is_none() && first::of_each(history, accesses).iter().any(strays) {
            let named = self
                .assumed
                .initial
                .filter(|value| !StandIns::covers(*value));
            let taken = named.map_or(Initial::Nothing, Initial::Value);
            guesses.push(Guess::of(
                Fact::Initial,
                taken,
                Initial::Unknown,
                Overturns::Fail,
            ));
        }
        guesses
    }

    /// Returns whether a read of nil is left out that could show a violation.
    fn doubts_nil(&self, how: &Reading) -> bool {
        how.nil.is_none()
            && self.imported.notes.nil_reads > 0
            && reads_nil_after_a_value(&self.imported.history)
    }

    /// Begins the history with a write of the first value that was found in each register. Returns a note on that.
    fn write_first_values(&mut self) -> Option<String> {
        let history = &self.imported.history;
        let mut all = first::of_each(history, accesses);
        all.retain(|own| Some(own.value) != self.assumed.initial);
        let write = |own: first::Own| {
            let (key, op) = (own.key, RegisterOp::Write(own.value));
            (RegisterCall { key, op }, Outcome::Ok(RegisterReturn::Done))
        };
        first::prepend(
            &mut self.imported.history,
            all.into_iter().map(write).collect(),
        )
    }

    fn told(&self, how: &Reading) -> Vec<super::Note> {
        let history = &self.imported.history;
        let known = match self.shown {
            true => "read before anybody wrote",
            false => "assumed",
        };
        let otherwise = match how.initial {
            Some(Initial::Unknown) => "any value",
            _ => "nothing",
        };
        let initial = self
            .assumed
            .initial
            .filter(|_| how.initial != Some(Initial::Unknown));
        let initial = initial.map_or(otherwise.to_owned(), |value| {
            brief(&history.stand_ins().as_edn(&value.to_string()), 60)
        });
        let nil = Fact::Nil(self.assumed.nil).clause();
        let mut told = vec![
            format!("{known}: each register holds {initial} at first; {nil} (--initial, --nil)")
                .into(),
        ];
        if self.doubts_nil(how) {
            told.push(super::Note::omission(
                "a read returned nil after its register had a value; if nil means that there is no value, give --nil value; until then, as in Jepsen, the read is left out",
            ));
        }
        told
    }
}

fn accesses<'a>(span: &'a Span<Register>, each: &mut dyn FnMut(&'a Key, Access)) {
    let key = &span.call.key;
    match (span.call.op, &span.outcome) {
        (RegisterOp::Read, Outcome::Ok(RegisterReturn::Value(value))) => {
            each(key, Access::Saw(*value));
        }
        (RegisterOp::Read, _) => {}
        (RegisterOp::Write(value), _) => each(key, Access::Wrote(value)),
        (RegisterOp::Cas { from, to }, _) => {
            each(key, Access::Saw(Some(from)));
            each(key, Access::Wrote(to));
        }
    }
}

/// Returns whether a read of nil, which is recorded as failed, began after a call had written or found a value in its register.
fn reads_nil_after_a_value(history: &History<Register>) -> bool {
    let mut written: HashMap<&Key, Index> = HashMap::default();
    history.spans().iter().any(|span| {
        let key = &span.call.key;
        match (span.call.op, &span.outcome, span.completed) {
            (RegisterOp::Read, Outcome::Fail(why), _) if why.class() == "nil-read" => {
                written.get(key).is_some_and(|end| *end < span.invoked)
            }
            (_, Outcome::Ok(_), Some(end)) => {
                let first = written.entry(key).or_insert(end);
                *first = end.min(*first);
                false
            }
            _ => false,
        }
    })
}

/// Returns whether an op shows that nil stands for an empty register: it deletes, writes or expects nil, or it is a call of a
/// key-value store.
fn uses_nil(op: &Foreign) -> bool {
    if !op.caller.is_client() || op.kind != Kind::Invoke {
        return false;
    }
    let mut nil = false;
    match op.f.as_deref() {
        Some("delete" | "get" | "put" | "set") => nil = true,
        Some("write" | "cas") => {
            replaced(op, &mut |value| {
                nil |= value.is_nil();
                Datum::Nil
            });
        }
        _ => {}
    }
    nil
}

/// Turns an op into a `read`, `write` or `cas` of the integers that `each` returns. If nil stands for an empty register, `nil` says
/// what a read of it means.
fn replace(op: &mut Foreign, nil: Option<Nil>, each: &mut dyn FnMut(&Datum) -> Datum) {
    let deletes = op.f.as_deref() == Some("delete");
    match op.f.as_deref() {
        Some("get") => op.f = Some("read".into()),
        Some("put" | "set" | "delete") => op.f = Some("write".into()),
        _ => {}
    }
    let nil_is_value = match (op.f.as_deref(), op.kind) {
        (Some("read"), Kind::Invoke) | (_, Kind::Fail | Kind::Info) => return,
        (_, Kind::Invoke) => nil.is_some(),
        (_, Kind::Ok) => nil == Some(Nil::Absent),
    };
    op.value = replaced(
        op,
        &mut |value| match deletes || value.is_nil() && nil_is_value {
            true => Datum::Int(StandIns::NIL),
            false => each(value),
        },
    );
}

/// Returns the value of an op after replacing what it reads or writes, or both values of a cas. A key stays unchanged.
fn replaced(op: &Foreign, each: &mut dyn FnMut(&Datum) -> Datum) -> Datum {
    let cas = op.f.as_deref() == Some("cas");
    let mut both = |pair: &Datum| match pair.as_seq() {
        Some([from, to]) if cas => Datum::vector([each(from), each(to)]),
        _ => each(pair),
    };
    match op.keyed() {
        Some((key, value)) if op.key.is_none() && (!cas || value.as_seq().is_some()) => {
            Datum::vector([key.clone(), both(value)])
        }
        _ => both(&op.value),
    }
}

/// Reads a history of registers with versions. Its values are pairs even without keys: `[version value]`, or
/// `[key [version value]]`.
pub fn versions(
    text: Text<'_>,
    how: &Reading,
) -> Result<(Imported<Versioned>, Vec<super::Note>), Error> {
    let keys = how.keys.or(Shape::of_head(text.path)?.versioned());
    objects(text, &Reading { keys, ..*how })
}

/// Reads a history of a store of strings. A number counts as its digits.
pub fn strings(text: Text<'_>, how: &Reading) -> Result<(Imported<Kv>, Vec<super::Note>), Error> {
    text.ignore_unit();
    let path = text.path;
    let plain = Reading {
        initial: None,
        ..*how
    };
    decoded(text, &plain, foreign::history).or_else(|error| {
        if how.nil.is_some() {
            return Err(error);
        }
        let keyed = Shape::of_head(path)?.keyed() == Keyed::Yes;
        let keys = how
            .keys
            .unwrap_or(if keyed { Keys::InValue } else { Keys::InField });
        let ops = reopen(path, how)?.map(|op| {
            op.map(|mut op| {
                op.value = replaced(&op, &mut |value| match value {
                    Datum::Int(_) | Datum::Float(_) => Datum::text(&value.to_string()),
                    other => other.clone(),
                });
                op
            })
        });
        let imported = foreign::history_with_wrong_answers(ops, keys).map_err(|_| error)?;
        Ok((imported, Vec::new()))
    })
}
