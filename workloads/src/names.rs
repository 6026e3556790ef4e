//! Replaces the non-integer values of an imported history with integers. Some test tools write names into their registers, lists
//! and queues, but the checkers can only judge numbers. So each name is replaced by a number, and the verdict says which number
//! stands for which name.

use std::{collections::HashMap, path::Path};

use history::{
    Datum, Register,
    foreign::{self, Assumptions, Foreign, ForeignError, Imported, Kind, Nil},
};

use crate::reading::{brief, open};

/// The largest number of names that the message to the user lists.
const TOLD: usize = 8;

/// A function that replaces every value in an op with the result of a callback. An op is one line of another tool's history.
pub(crate) type Places = fn(&mut Foreign, &mut dyn FnMut(&Datum) -> Datum);

/// The numbers that stand for names.
#[derive(Default)]
pub(crate) struct Numbers {
    first: i64,
    of: HashMap<String, i64>,
}

impl Numbers {
    /// Returns a table whose numbers begin at the smallest integer, so that they are unlikely to collide with the integers in a
    /// history.
    pub(crate) fn beside_integers() -> Self {
        Self {
            first: i64::MIN,
            of: HashMap::new(),
        }
    }

    /// Returns a number for a name. Integers and nil stay as they are.
    pub(crate) fn number(&mut self, datum: &Datum) -> Datum {
        match datum {
            Datum::Int(_) | Datum::Nil => datum.clone(),
            name => {
                let next = self.first + self.of.len() as i64;
                Datum::Int(*self.of.entry(name.to_string()).or_insert(next))
            }
        }
    }

    /// Describes which number stands for which name; `None` if there were no names.
    pub(crate) fn told(&self, what: &str) -> Option<String> {
        let mut named: Vec<(i64, &String)> = self.of.iter().map(|(text, n)| (*n, text)).collect();
        named.sort_unstable_by_key(|(n, _)| *n);
        let some = named.iter().take(TOLD);
        let some: Vec<String> = some
            .map(|(n, text)| format!("{} is {n}", brief(text, 60)))
            .collect();
        (!named.is_empty()).then(|| {
            format!(
                "{} {what} are not integers, and are numbered: {}{}",
                named.len(),
                some.join(", "),
                if named.len() > some.len() { " …" } else { "" }
            )
        })
    }
}

/// Reads a file and replaces its names by numbers. Call this after a normal import has failed. The numbers start at 1 if the file
/// has no integer values. Otherwise they start at `i64::MIN`, far from the file's own integers.
pub(crate) fn numbered<O: history::Operation>(
    path: &Path,
    places: Places,
    read: impl FnOnce(
        &mut dyn Iterator<Item = Result<Foreign, ForeignError>>,
    ) -> Result<Imported<O>, ForeignError>,
) -> Option<(Imported<O>, Vec<String>)> {
    let ops = || Some(foreign::open(open(path).ok()??).ok()?.1);
    let mut integers = false;
    for mut op in ops()?.map_while(Result::ok) {
        places(&mut op, &mut |datum| {
            integers |= matches!(datum, Datum::Int(_));
            Datum::Nil
        });
        if integers {
            break;
        }
    }
    let mut numbers = match integers {
        true => Numbers::beside_integers(),
        false => Numbers {
            first: 1,
            ..Numbers::default()
        },
    };
    let mut ops = ops()?.map(|op| {
        op.map(|mut op| {
            places(&mut op, &mut |datum| numbers.number(datum));
            op
        })
    });
    let imported = read(&mut ops).ok()?;
    let told = numbers.told("values")?;
    Some((imported, vec![told]))
}

/// The value that stands for "nothing" in registers that can be deleted.
pub(crate) const DELETED: i64 = i64::MIN;

/// Retries the import of a history that deletes registers. A delete becomes a write of [`DELETED`], which is also the initial
/// value of each register. Returns `None` if there are no deletes, or if the file has another error.
pub(crate) fn without_deletes(path: &Path) -> Option<Imported<Register>> {
    let mut deletes = false;
    let ops = foreign::open(open(path).ok()??).ok()?.1.map(|op| {
        op.map(|mut op| {
            let delete = op.f.as_deref() == Some("delete");
            if delete {
                deletes = true;
                op.f = Some("write".into());
            }
            // Do not replace the nil in the invocation of a read: the read has no value yet.
            if delete || op.kind == Kind::Ok {
                of_registers(&mut op, &mut |datum| match datum {
                    Datum::Nil => Datum::Int(DELETED),
                    value => value.clone(),
                });
            }
            op
        })
    });
    let assumed = Assumptions {
        initial: Some(DELETED),
        nil: Nil::Absent,
    };
    let imported = foreign::registers(ops, &assumed).ok()?;
    deletes.then_some(imported)
}

/// Replaces the value that a register op reads or writes, or both values of a cas. If the op has the form `[key value]`, the key
/// stays unchanged.
pub(crate) fn of_registers(op: &mut Foreign, each: &mut dyn FnMut(&Datum) -> Datum) {
    let cas = op.f.as_deref() == Some("cas");
    let mut both = |pair: &Datum| match pair.as_seq() {
        Some([from, to]) if cas => Datum::vector([each(from), each(to)]),
        _ => each(pair),
    };
    op.value = match op.value.as_seq() {
        Some([key, value]) if !cas || value.as_seq().is_some() => {
            Datum::vector([key.clone(), both(value)])
        }
        _ => both(&op.value),
    };
}

/// Replaces the values that the steps of a transaction write or read.
pub(crate) fn of_transactions(op: &mut Foreign, each: &mut dyn FnMut(&Datum) -> Datum) {
    let Some(steps) = op.value.as_seq() else {
        return;
    };
    let step = |step: &Datum| match step.as_seq() {
        Some([name, key, value]) => {
            let value = match value.as_seq() {
                Some(list) => Datum::vector(list.iter().map(&mut *each).collect::<Vec<_>>()),
                None => each(value),
            };
            Datum::vector([name.clone(), key.clone(), value])
        }
        _ => step.clone(),
    };
    op.value = Datum::vector(steps.iter().map(step).collect::<Vec<_>>());
}

/// Replaces the message of a queue op, or each message if the op has a list of them. The op must have no key.
pub(crate) fn of_queues(op: &mut Foreign, each: &mut dyn FnMut(&Datum) -> Datum) {
    op.value = match op.value.as_seq() {
        Some(all) => Datum::vector(all.iter().map(each).collect::<Vec<_>>()),
        None => each(&op.value),
    };
}
