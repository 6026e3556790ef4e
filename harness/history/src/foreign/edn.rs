//! Reads the ops of a recorded history in EDN, the data notation of Clojure. Each op says that a call began, or how it ended. An
//! op is a map, with or without a tag. The maps are either all at the top level, or all inside one vector or list.

use super::{Draft, Field, Foreign, reader::Step};
use crate::edn::{Names, Scanner, Trouble};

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
            (b'[' | b'(', None) => {
                self.close = Some(if first == b'[' { b']' } else { b')' });
                scanner.bump();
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

fn op(scanner: &mut Scanner<'_>) -> Result<Foreign, Trouble> {
    let begins = scanner.at();
    let mut draft = Draft::default();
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
            let at = scanner.at();
            let datum = scanner.form()?;
            if let Some(field) = field {
                let set = draft.set(field, datum);
                set.map_err(|reason| Trouble::Wrong { at, reason })?;
            }
        }
    })?;
    let op = draft.finish();
    op.map_err(|reason| Trouble::Wrong { at: begins, reason })
}
