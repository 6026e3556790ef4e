//! Replaces the values of an imported history with integers. Some test tools write names into their registers, lists and queues,
//! but the checkers can only judge integers. The history keeps a table of these stand-ins, so that reports show the file's values.

use std::path::Path;

use history::{
    Datum, Operation, StandIns,
    foreign::{Foreign, ForeignError, Imported},
};

use crate::{
    Error,
    reading::{Note, Reading, complaint, reopen},
};

/// A function that replaces every value in an op with the result of a callback. An op is one line of another tool's history.
pub(crate) type Places = fn(&mut Foreign, &mut dyn FnMut(&Datum) -> Datum);

/// The ops of a history.
pub(crate) type Ops<'a> = &'a mut dyn Iterator<Item = Result<Foreign, ForeignError>>;

/// Reads a file again, with stand-ins for its values. Call this after a normal import has failed. Returns `None` if the file has
/// another error.
pub(crate) fn numbered<O: Operation>(
    path: &Path,
    how: &Reading,
    places: Places,
    read: impl FnOnce(Ops<'_>) -> Result<Imported<O>, ForeignError>,
) -> Option<(Imported<O>, Vec<Note>)> {
    let ops = &mut reopen(path, how).ok()?;
    let imported = with_stand_ins(path, ops, StandIns::default(), places, read);
    Some((imported.ok()?, Vec::new()))
}

/// Converts the ops of the file `path` with `read`, after adding their values to `table`. `places` says where the values are.
pub(crate) fn with_stand_ins<O: Operation>(
    path: &Path,
    ops: Ops<'_>,
    mut table: StandIns,
    places: impl Fn(&mut Foreign, &mut dyn FnMut(&Datum) -> Datum),
    read: impl FnOnce(Ops<'_>) -> Result<Imported<O>, ForeignError>,
) -> Result<Imported<O>, Error> {
    let imported = read(&mut ops.map(|op| {
        op.map(|mut op| {
            if op.caller.is_client() {
                places(&mut op, &mut |value| table.number(value));
            }
            op
        })
    }));
    match imported {
        Ok(imported) => Ok(Imported {
            history: imported.history.with_stand_ins(table),
            ..imported
        }),
        Err(mut error) => {
            if let ForeignError::Wrong { reason, .. } = &mut error {
                *reason = table.as_edn(reason).into_owned();
            }
            Err(complaint(path, error))
        }
    }
}

/// Replaces the message of a queue op, or each message if the op has a list of them. The op must have no key.
pub(crate) fn of_queues(op: &mut Foreign, each: &mut dyn FnMut(&Datum) -> Datum) {
    op.value = match op.value.as_seq() {
        Some(all) => Datum::vector(all.iter().map(each).collect::<Vec<_>>()),
        None => each(&op.value),
    };
}
