//! Decodes the values that the workloads have stored. A value that no client could have written is reported as corrupt.

use std::{error::Error, fmt::Display};

use tokio_postgres::{
    Row,
    types::{FromSql, Type},
};

use crate::errors::{PostgresError, STRANGE_ANSWER};

/// The largest number of bytes of a corrupt value that an error quotes.
const QUOTED: usize = 200;

/// A column of a row, as the server sent it.
#[derive(Debug)]
enum Stored<'a> {
    Null,
    Number(i64),
    /// A text, which need not be valid UTF-8.
    Text(&'a [u8]),
}

impl<'a> FromSql<'a> for Stored<'a> {
    fn from_sql(kind: &Type, raw: &'a [u8]) -> Result<Self, Box<dyn Error + Sync + Send>> {
        match *kind {
            Type::INT8 => i64::from_sql(kind, raw).map(Self::Number),
            _ => Ok(Self::Text(raw)),
        }
    }

    fn from_sql_null(_: &Type) -> Result<Self, Box<dyn Error + Sync + Send>> {
        Ok(Self::Null)
    }

    fn accepts(kind: &Type) -> bool {
        <i64 as FromSql>::accepts(kind) || <&str as FromSql>::accepts(kind)
    }
}

impl<'a> Stored<'a> {
    fn of(row: &'a Row, column: usize) -> Result<Self, PostgresError> {
        // A column of another type says nothing about the stored value.
        row.try_get(column).map_err(|e| PostgresError {
            certainty: kit::Certainty::MayHaveHappened,
            class: STRANGE_ANSWER.name,
            text: kit::causes(&e),
        })
    }

    fn number(&self, place: impl Display) -> Result<i64, PostgresError> {
        let number = match self {
            Self::Null => None,
            Self::Number(number) => Some(*number),
            Self::Text(text) => parsed(text),
        };
        number.ok_or_else(|| self.corrupt(place))
    }

    fn list(&self, place: impl Display) -> Result<Vec<i64>, PostgresError> {
        let list = match self {
            Self::Null => None,
            Self::Number(number) => Some(vec![*number]),
            Self::Text(text) => text.split(|&byte| byte == b',').map(parsed).collect(),
        };
        list.ok_or_else(|| self.corrupt(place))
    }

    fn corrupt(&self, place: impl Display) -> PostgresError {
        let value = match self {
            Self::Null => "NULL".to_owned(),
            Self::Number(number) => number.to_string(),
            Self::Text(text) => {
                // Lists grow at their end, so quote the part around the first element that is not a number.
                let good = text.split(|&byte| byte == b',');
                let good = good.take_while(|element| parsed(element).is_some());
                let good: usize = good.map(|element| element.len() + 1).sum();
                let from = good.min(text.len()).saturating_sub(QUOTED / 2);
                let to = text.len().min(from + QUOTED);
                let cut = |is_cut| if is_cut { "…" } else { "" };
                let (before, after) = (cut(from > 0), cut(to < text.len()));
                format!("\"{before}{}{after}\"", text[from..to].escape_ascii())
            }
        };
        let error = kit::CallError::corrupt(format!("{place} holds {value}"));
        PostgresError {
            certainty: error.certainty,
            class: error.class,
            text: error.text,
        }
    }
}

fn parsed(text: &[u8]) -> Option<i64> {
    str::from_utf8(text).ok()?.parse().ok()
}

/// Returns the number in a column. `place` says for an error where the value is stored, such as `register 3`.
pub(crate) fn number(row: &Row, column: usize, place: impl Display) -> Result<i64, PostgresError> {
    Stored::of(row, column)?.number(place)
}

/// Returns the number in the first column of a row, if there is a row.
pub(crate) fn found(row: Option<&Row>, place: impl Display) -> Result<Option<i64>, PostgresError> {
    row.map(|row| number(row, 0, place)).transpose()
}

/// Returns the list with the key `id`, which is in the first column as numbers with commas between them.
pub(crate) fn list(row: &Row, id: i64) -> Result<Vec<i64>, PostgresError> {
    Stored::of(row, 0)?.list(format_args!("list {id}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_no_client_wrote_is_corrupt_and_is_quoted() {
        assert_eq!(Stored::Text(b"1,-2").list("list 1"), Ok(vec![1, -2]));
        assert_eq!(Stored::Number(7).number("register 1"), Ok(7));
        let said = |error: PostgresError| (error.class, error.text);
        let corrupt = |text: &str| (kit::CORRUPT_VALUE, text.to_owned());
        let list = |text| said(Stored::Text(text).list("list 1").unwrap_err());
        assert_eq!(list(b"1,4x2"), corrupt(r#"list 1 holds "1,4x2""#));
        assert_eq!(list(b"1,\xff"), corrupt(r#"list 1 holds "1,\xff""#));
        assert_eq!(list(b""), corrupt(r#"list 1 holds """#));
        let null = Stored::Null.number("register 1").unwrap_err();
        assert_eq!(said(null), corrupt("register 1 holds NULL"));
    }

    #[test]
    fn the_quote_of_a_long_list_has_the_damage_in_it() {
        let long = format!("{0}4x2{0}", "12345,".repeat(200));
        let text = Stored::Text(long.as_bytes())
            .list("list 1")
            .unwrap_err()
            .text;
        assert!(text.contains("4x2") && text.len() < 250, "{text}");
    }
}
