//! Reads the ops of a recorded history in EDN, the data notation of Clojure. Each op says that a call began, or how it ended. An
//! op is a map, with or without a tag, or a vector such as `[3 :ok :read 7]`. The ops are either all at the top level, or all inside
//! one vector or list.

use super::{Draft, Field, Foreign, Kind, reader::Step};
use crate::{
    Datum,
    edn::{Names, Scanner, Trouble},
};

/// The state that the reader keeps between two ops.
#[derive(Default)]
pub(super) struct Ops {
    names: Names,
    /// If the ops are in a vector or list: the byte that closes it.
    close: Option<u8>,
}

impl Ops {
    /// Returns a reader with which another thread can read a later part of the same vector or list.
    pub(super) fn alike(&self) -> Self {
        Self {
            close: self.close,
            ..Self::default()
        }
    }

    pub(super) fn next(&mut self, text: &[u8], last: bool) -> Result<Step, Trouble> {
        let mut scanner = Scanner::new(text, last, &mut self.names);
        let first = scanner.blank()?;
        let begins = scanner.at();
        let step = |taken, op| Step { taken, begins, op };
        let Some(mut first) = first else {
            return match self.close {
                Some(close) if last && begins == 0 => {
                    let close = char::from(close);
                    scanner.wrong(format!(
                        "the text ends before the {close:?} that ends the history"
                    ))
                }
                _ => Ok(step(begins, None)),
            };
        };
        if first == b'#' {
            scanner.tag()?;
            first = scanner.peek("a tagged form")?;
        }
        match (first, self.close) {
            (b'{', _) => {
                let op = op(&mut scanner)?;
                Ok(step(scanner.at(), Some(op)))
            }
            (b'[' | b'(', enclosed) => {
                let close = if first == b'[' { b']' } else { b')' };
                scanner.bump();
                // A vector that begins with a process is an op. Any other vector holds the ops.
                let next = scanner.blank()?;
                if enclosed.is_some() || matches!(next, Some(b'0'..=b'9' | b':' | b'"')) {
                    let op = columns(&mut scanner, close, begins)?;
                    return Ok(step(scanner.at(), Some(op)));
                }
                if next.is_none() && !last {
                    return Err(Trouble::Incomplete);
                }
                self.close = Some(close);
                Ok(step(scanner.at(), None))
            }
            (byte, Some(close)) if byte == close => {
                scanner.bump();
                let taken = scanner.at();
                self.close = None;
                Ok(step(taken, None))
            }
            (byte, _) => scanner.wrong(format!(
                "an op must be a map, but this one begins with {:?}",
                // A non-ASCII byte is only part of a character and cannot be shown alone, so show 0x7f instead.
                char::from(byte.min(0x7f))
            )),
        }
    }
}

/// An op whose fields are being read.
#[derive(Default)]
struct Fields {
    draft: Draft,
    /// The reason why the value is not EDN.
    unreadable: Option<Trouble>,
}

impl Fields {
    /// Reads the next form as a field. Skips the form if `field` is `None`.
    fn read(&mut self, scanner: &mut Scanner<'_>, field: Option<Field>) -> Result<(), Trouble> {
        let at = scanner.at();
        let Some(field) = field else {
            return scanner.skip_from(at).map(drop);
        };
        let datum = match (scanner.form(), field) {
            (Err(wrong @ Trouble::Wrong { .. }), Field::Value | Field::Error) => {
                let text = match scanner.skip_from(at) {
                    Err(Trouble::Wrong { .. }) => return Err(wrong),
                    text => text?,
                };
                if field == Field::Value {
                    self.unreadable = Some(wrong);
                }
                Datum::text(&String::from_utf8_lossy(text))
            }
            (datum, _) => datum?,
        };
        let set = self.draft.set(field, datum);
        set.map_err(|reason| Trouble::Wrong { at, reason })
    }

    /// Returns the op that begins at the offset `at`. Its value must be EDN only if a checker needs it.
    fn finish(self, at: usize) -> Result<Foreign, Trouble> {
        let op = self.draft.finish();
        let op = op.map_err(|reason| Trouble::Wrong { at, reason })?;
        let needed = op.caller.is_client() && matches!(op.kind, Kind::Invoke | Kind::Ok);
        self.unreadable.filter(|_| needed).map_or(Ok(op), Err)
    }
}

/// Reads an op that is a map.
fn op(scanner: &mut Scanner<'_>) -> Result<Foreign, Trouble> {
    let begins = scanner.at();
    let mut fields = Fields::default();
    scanner.bump();
    scanner.deeper(|scanner| {
        loop {
            let field = match scanner.peek("an op")? {
                b'}' => {
                    scanner.bump();
                    return Ok(());
                }
                b':' => scanner.token()?.get(1..).and_then(Field::named),
                b'"' => Field::named(scanner.string()?.as_bytes()),
                _ => {
                    scanner.form()?;
                    None
                }
            };
            scanner.has_value()?;
            fields.read(scanner, field)?;
        }
    })?;
    fields.finish(begins)
}

/// Reads an op that is a vector of the columns of `history.txt`. The opening bracket, at the offset `begins`, has been consumed.
fn columns(scanner: &mut Scanner<'_>, close: u8, begins: usize) -> Result<Foreign, Trouble> {
    let mut fields = Fields::default();
    let mut columns = [
        Field::Caller,
        Field::Kind,
        Field::F,
        Field::Value,
        Field::Error,
    ]
    .into_iter();
    while scanner.peek("an op")? != close {
        let field = columns.next();
        if field == Some(Field::Kind) && scanner.peek("an op")? != b':' {
            return scanner.wrong("an op must be a map, or a vector like [3 :ok :read 7]");
        }
        fields.read(scanner, field)?;
    }
    scanner.bump();
    fields.finish(begins)
}
