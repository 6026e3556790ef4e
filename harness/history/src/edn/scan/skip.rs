//! Skips a form without parsing it. Clojure prints much that is not EDN, such as regular expressions, vars, metadata and Java
//! objects. They turn up in exceptions and in other fields that no checker needs.

use super::{Scan, Scanner};

impl<'a> Scanner<'a> {
    /// Goes back to the offset `start`, skips the form there, and returns its text. Only the brackets and the quotes of the form
    /// must be in order.
    pub(crate) fn skip_from(&mut self, start: usize) -> Scan<&'a [u8]> {
        self.at = start;
        let mut closing = Vec::new();
        // The number of forms to skip. Metadata is a form of its own, before the form that it describes.
        let mut forms = 1;
        loop {
            let byte = self.peek("a form")?;
            let opens = [(b'[', b']'), (b'(', b')'), (b'{', b'}')];
            if let Some((_, close)) = opens.into_iter().find(|(open, _)| *open == byte) {
                closing.push(close);
                self.at += 1;
                continue;
            }
            match (byte, self.text.get(self.at + 1).copied()) {
                (b']' | b')' | b'}', _) if closing.pop() == Some(byte) => self.at += 1,
                (b']' | b')' | b'}', _) => {
                    let byte = char::from(byte);
                    return self.wrong(format!("{byte:?} has no matching opening bracket"));
                }
                (b'"', _) => self.skip_string()?,
                (b'#', Some(b'<')) => self.skip_object()?,
                (b'#', Some(b'{' | b'(' | b'"')) | (b'@' | b'`' | b'~' | b'^', _) => {
                    forms += usize::from(byte == b'^' && closing.is_empty());
                    self.at += 1;
                    continue;
                }
                (b'#', next) if !matches!(next, Some(b'#' | b'\'')) => {
                    self.token()?;
                    continue;
                }
                (b'\\', _) => {
                    self.rest_of_token(self.at + 2)?;
                }
                _ => {
                    self.token()?;
                }
            }
            forms -= usize::from(closing.is_empty());
            if forms == 0 {
                return Ok(&self.text[start..self.at]);
            }
        }
    }

    fn skip_string(&mut self) -> Scan<()> {
        let mut at = self.at + 1;
        loop {
            match self.text.get(at) {
                None => return self.ended("a string"),
                Some(b'"') => break,
                Some(b'\\') => at += 2,
                Some(_) => at += 1,
            }
        }
        self.at = at + 1;
        Ok(())
    }

    /// Skips `#<Class text>`, as Clojure printed Java objects before version 1.7.
    fn skip_object(&mut self) -> Scan<()> {
        let mut open = 0;
        for at in self.at..self.text.len() {
            match self.text[at] {
                b'<' => open += 1,
                b'>' if !matches!(self.text[at - 1], b'-' | b'=') => open -= 1,
                _ => continue,
            }
            if open == 0 {
                self.at = at + 1;
                return Ok(());
            }
        }
        self.ended("an object")
    }
}
