//! Finds the records in CSV. The line with the names of the columns also shows the separator.

use std::{collections::BTreeSet, sync::Arc};

use csv::{ReaderBuilder, StringRecord, Trim};

use super::{
    Row, events,
    names::{Columns, Role},
    objects::whole,
};
use crate::{
    Datum,
    foreign::{ForeignError, Place, convert::wrong},
};

/// The number of lines among which the header is looked for.
const TITLES: usize = 20;
/// The greatest length of a header in bytes.
const LONGEST: usize = 4096;

/// The line with the names of the columns.
#[derive(Debug, Clone, Copy)]
pub(in crate::foreign) struct Header {
    offset: usize,
    lines_before: u64,
    separator: u8,
    /// Whether it names all that a record or an event needs.
    pub(super) is_complete: bool,
}

fn reader(text: &[u8], separator: u8) -> csv::Reader<&[u8]> {
    ReaderBuilder::new()
        .delimiter(separator)
        .has_headers(false)
        .flexible(true)
        .trim(Trim::All)
        .from_reader(text)
}

impl Header {
    /// Returns the line at the beginning of a text that has the most names of known columns, and at least two.
    pub(super) fn find(head: &[u8]) -> Option<Self> {
        if matches!(head.trim_ascii_start().first(), Some(b'{' | b'[' | b'(')) {
            return None;
        }
        let (mut offset, mut best, mut most) = (0, None, 1);
        let lines = head.split_inclusive(|it| *it == b'\n').take(TITLES);
        for (lines_before, line) in (0..).zip(lines) {
            for separator in *b",;\t|" {
                let mut first = reader(&line[..line.len().min(LONGEST)], separator);
                let names = first.records().flatten().next().unwrap_or_default();
                let names: Vec<Arc<str>> = names.iter().map(Arc::from).collect();
                let columns = Columns::of(&names);
                if columns.count() > most {
                    most = columns.count();
                    let has_events = columns.name(Role::Function).is_some()
                        && most > 2
                        && names.iter().any(|name| events::is_phase(name));
                    best = Some(Self {
                        offset,
                        lines_before,
                        separator,
                        is_complete: has_events || columns.require().is_ok(),
                    });
                }
            }
            if best.is_some_and(|best| best.is_complete) {
                break;
            }
            offset += line.len();
        }
        best
    }

    /// Says that lines above the header are not read.
    pub(super) fn remark(self) -> Option<String> {
        let line = self.lines_before + 1;
        (line > 1).then(|| {
            format!("the names of the columns are in line {line}; the lines above are left out")
        })
    }

    /// Returns the records below the header.
    pub(super) fn rows(self, text: &[u8]) -> Result<Vec<Row>, ForeignError> {
        let text = &text[self.offset..];
        let mut table = reader(text, self.separator);
        let (mut names, mut rows) = (Vec::<Arc<str>>::new(), Vec::new());
        let (mut cells, mut times, mut points) =
            (StringRecord::new(), Vec::new(), Points::default());
        loop {
            // The reader stands before the rest of the last line break, and before empty lines.
            let before = table.position();
            let breaks = text[before.byte() as usize..].iter();
            let breaks = breaks.take_while(|it| matches!(it, b'\r' | b'\n'));
            let skipped = breaks.filter(|it| **it == b'\n').count() as u64;
            let place = Place {
                line: self.lines_before + before.line() + skipped,
                ..Place::START
            };
            let refusal = |reason: String| Err(wrong(reason).at(place));
            match table.read_record(&mut cells) {
                Ok(true) => {}
                Ok(false) => return points.require_one_meaning().map(|()| rows),
                Err(_) => {
                    return refusal("this line is not in UTF-8; save the file as UTF-8".into());
                }
            }
            if names.is_empty() {
                names = cells.iter().map(Arc::from).collect();
                let columns = Columns::of(&names);
                let roles = [Role::Start, Role::End].map(|it| columns.name(it));
                times.extend((0..names.len()).filter(|at| roles.contains(&Some(&names[*at]))));
                let mut seen = BTreeSet::new();
                if let Some(name) = cells.iter().find(|it| !it.is_empty() && !seen.insert(*it)) {
                    return refusal(format!("two columns are named {name:?}"));
                }
                continue;
            }
            // Files that were joined repeat their header.
            if cells.iter().all(str::is_empty) || cells.iter().eq(names.iter().map(|it| &**it)) {
                continue;
            }
            let named = names
                .iter()
                .rposition(|it| !it.is_empty())
                .map_or(0, |at| at + 1);
            if cells.len() < named || cells.iter().skip(named).any(|it| !it.is_empty()) {
                return refusal(format!(
                    "this line has {} cells, but the header has {named}",
                    cells.len()
                ));
            }
            times.iter().for_each(|at| points.add(&cells[*at], place));
            let fields = names
                .iter()
                .zip(&cells)
                .filter(|(name, _)| !name.is_empty());
            let fields = fields
                .map(|(name, text)| (name.clone(), cell(text)))
                .collect();
            rows.push(Row { place, fields });
        }
    }
}

/// What the times of a table show about the meaning of their points. Among times such as `990`, one such as `1.310` may be 1310.
#[derive(Default)]
struct Points {
    /// The first time whose point may separate thousands.
    grouped: Option<(String, Place)>,
    /// Whether a time has up to three digits, and no point.
    has_short: bool,
    /// Whether a time is written in any other way.
    has_other: bool,
}

impl Points {
    fn add(&mut self, time: &str, place: Place) {
        let is_short = |it: &str| it.len() <= 3 && it.bytes().all(|b| b.is_ascii_digit());
        match time.split_once('.') {
            None if is_short(time) => self.has_short |= !matches!(time, "" | "0"),
            Some((whole, part)) if whole != "0" && is_short(whole) && part.len() == 3 => {
                self.grouped.get_or_insert_with(|| (time.to_owned(), place));
            }
            _ => self.has_other |= time != "-1",
        }
    }

    fn require_one_meaning(self) -> Result<(), ForeignError> {
        let Some((time, place)) = self.grouped.filter(|_| self.has_short && !self.has_other) else {
            return Ok(());
        };
        let why = format!(
            "the point in {time:?} may separate thousands or begin a fraction; save the times without separators, or all with the same number of decimals"
        );
        Err(wrong(why).at(place))
    }
}

/// Returns the value of a cell. A text such as `007` or `1.10` stays a text, because as a number it would equal another one.
fn cell(text: &str) -> Datum {
    let is = |words: &[&str]| words.iter().any(|it| it.eq_ignore_ascii_case(text));
    if is(&["", "null", "nil", "none", "(nil)", "<nil>"]) {
        return Datum::Nil;
    }
    if is(&["true", "false"]) {
        return Datum::Bool(is(&["true"]));
    }
    if !text.starts_with(|it: char| it.is_ascii_digit() || "-[{".contains(it)) {
        return Datum::text(text);
    }
    match serde_json::from_str(text).and_then(Datum::from_exact_json) {
        Ok(Datum::Float(x)) if format!("{x:?}") != text => Datum::text(text),
        Ok(value) => whole(value),
        Err(_) => Datum::text(text),
    }
}
