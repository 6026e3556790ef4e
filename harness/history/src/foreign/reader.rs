//! Reads the ops of a recorded history through a buffer, and keeps track of the position in the text. An *op* records the start
//! or the end of a call.

use std::{
    io::{self, Read},
    sync::Arc,
    vec,
};

use super::{
    Clock, Foreign, ForeignError, Format, Order, Place, Sniffed, Unit, clock, edn, json,
    layout::{self, Layout},
    log, parts, plume,
    records::Form,
    sniff, sorting,
};
use crate::{Datum, brief::brief, edn::Trouble};

/// The number of bytes that are read at a time.
pub const BUFFER: usize = 256 << 10;
/// The greatest length of an op in bytes. If an op is still incomplete when the buffer reaches this size, reading fails.
pub const LONGEST: usize = 64 << 20;

/// The number of bytes that are searched for the first op of a log.
const PREAMBLE: usize = 16 << 20;

/// The result of reading the beginning of a slice.
pub(super) struct Step {
    /// The number of bytes that were read. If `taken` is zero and `op` is `None`, nothing more can be read from the slice.
    pub(super) taken: usize,
    /// The offset in these bytes at which the op begins.
    pub(super) begins: usize,
    /// The op, if there was one.
    pub(super) op: Option<Foreign>,
}

/// The next part of a text.
pub(super) enum Pulled {
    Op(Foreign),
    /// A transaction in Plume's text format, which records transactions instead of ops.
    Txn(plume::Ended, Place),
    /// The end of the text.
    Nothing,
}

/// The notation of a text, with the state that its reader keeps between two ops.
pub(super) enum Notation {
    Edn(edn::Ops),
    Json(json::Ops),
    Log(log::Ops),
    Plume(plume::Ops),
}

impl Notation {
    /// Returns a copy of the notation for another thread, together with a flag that is true for JSON. Only EDN and JSON can be
    /// split into blocks that are parsed in parallel, so this method panics for the other notations.
    pub(super) fn alike(&self) -> (Self, bool) {
        match self {
            Self::Edn(ops) => (Self::Edn(ops.alike()), false),
            Self::Json(ops) => (Self::Json(*ops), true),
            Self::Log(_) | Self::Plume(_) => unreachable!("logs and Plume are not read in blocks"),
        }
    }

    /// Reads the beginning of a text. `last` says whether the text is complete. A transaction in Plume's format goes to `ended`.
    pub(super) fn next(
        &mut self,
        text: &[u8],
        last: bool,
        ended: &mut Option<plume::Ended>,
    ) -> Result<Step, Trouble> {
        match self {
            Self::Edn(ops) => ops.next(text, last),
            Self::Json(ops) => ops.next(text, last),
            Self::Log(ops) => ops.next(text, last),
            Self::Plume(ops) => ops.next(text, last, ended),
        }
    }

    /// Reads the op at the beginning of a part of a text. Returns the offset at which the op begins, the number of bytes that
    /// were read, and the op. Returns `None` if the op does not end in this part, or if the part does not begin with an op.
    pub(super) fn whole(&mut self, text: &[u8]) -> Option<(usize, usize, Foreign)> {
        let step = self.next(text, false, &mut None).ok()?;
        Some((step.begins, step.taken, step.op?))
    }
}

/// A reader of ops, one at a time. After an error it returns nothing more.
pub struct Reader<R> {
    pub(super) input: R,
    pub(super) notation: Notation,
    pub(super) buffer: Vec<u8>,
    /// The offset in the buffer up to which the text has been read.
    pub(super) at: usize,
    /// Whether the input has ended.
    pub(super) last: bool,
    /// The position of `at` in the text.
    pub(super) place: Place,
    /// Whether the rest of the text must be read op by op, and not in blocks.
    pub(super) one_by_one: bool,
    /// An op that is waiting to be returned. A transaction in Plume's format becomes two ops, its start and its end. `next` returns
    /// the start, and keeps the end here for its next call.
    ready: Option<Foreign>,
    layout: Layout,
    /// The order of the events, if it is stated.
    order: Option<Order>,
    /// The unit of the times.
    unit: Unit,
    /// The number of ops that were returned.
    returned: i64,
    /// The ops that have not been returned yet, if the whole text was read to sort or repair it.
    repaired: Option<vec::IntoIter<Foreign>>,
    /// The ops of records, each with the fields that may hold its key.
    recorded: vec::IntoIter<(Foreign, Datum)>,
    /// The readers of the files that are joined, each with the number of its file.
    parts: Vec<(u32, Self)>,
    /// Whether only the times can give the order of the events.
    needs_sorting: bool,
    /// Whether the ops will be joined with others, so that their times must stay as they are written.
    is_part: bool,
    done: bool,
}

/// Recognizes the format of a text, and returns a reader for it.
pub fn open<R: Read>(input: R) -> Result<(Sniffed, Reader<R>), ForeignError> {
    opened(input, false)
}

/// Does the same as [`open`] for one of the texts that are to be [joined](join). Records that name no client are those of one client.
pub fn open_part<R: Read>(input: R) -> Result<(Sniffed, Reader<R>), ForeignError> {
    opened(input, true)
}

/// Returns a reader of the ops of several texts, in the order of their times. Each text has a number, which the places of its ops
/// get. `nothing` is an empty input. The clock is that of the first text, and `notes` are added to its remarks.
pub fn join<R: Read>(parts: Vec<(u32, Reader<R>)>, nothing: R, notes: Vec<String>) -> Reader<R> {
    let mut reader = Reader::new(Format::Json, nothing);
    let layout = &mut reader.layout;
    layout.notes = notes;
    for (_, part) in &parts {
        if layout.clock.earliest.is_none() {
            layout.clock = part.layout.clock.clone();
        }
        for field in &part.layout.possible_keys {
            if !layout.possible_keys.contains(field) {
                layout.possible_keys.push(Arc::clone(field));
            }
        }
    }
    (reader.one_by_one, reader.needs_sorting) = (true, true);
    reader.parts = parts;
    reader
}

fn opened<R: Read>(mut input: R, is_part: bool) -> Result<(Sniffed, Reader<R>), ForeignError> {
    let mut buffer = Vec::new();
    let mut last = fill(&mut input, &mut buffer)?;
    if let Some(form) = Form::of(&buffer, sniff(&buffer).ok().map(|it| it.format)) {
        input.read_to_end(&mut buffer)?;
        let (sniffed, records) = form.read(&buffer, is_part)?;
        let mut reader = Reader::new(sniffed.format, input);
        reader.layout = Layout::of_records(&records);
        (reader.last, reader.needs_sorting) = (true, records.is_timed);
        (reader.recorded, reader.is_part) = (records.ops.into_iter(), is_part);
        return Ok((sniffed, reader));
    }
    let mut searched = 0;
    let sniffed = loop {
        let unrecognized = match sniff(&buffer) {
            Ok(sniffed) => break sniffed,
            Err(error) => error,
        };
        if let Some(sniffed) = sniff::log_in(&buffer[searched..]) {
            break sniffed;
        }
        if last || buffer.len() >= PREAMBLE {
            return Err(unrecognized);
        }
        // The last line may be incomplete. The beginning of an op is shorter than this.
        searched = buffer.len().saturating_sub(4096);
        last = fill(&mut input, &mut buffer)?;
    };
    let mut reader = Reader::new(sniffed.format, input);
    reader.layout = Layout::of(&buffer, &reader.notation);
    reader.one_by_one |= reader.layout.renames() || reader.layout.repair.is_some();
    reader.buffer = buffer;
    reader.last = last;
    Ok((sniffed, reader))
}

/// Reads up to [`BUFFER`] more bytes. Returns whether the input has ended.
pub(super) fn fill(input: &mut impl Read, buffer: &mut Vec<u8>) -> io::Result<bool> {
    let read = input.take(BUFFER as u64).read_to_end(buffer)?;
    Ok(read < BUFFER)
}

impl<R: Read> Reader<R> {
    /// Returns a reader for a text of this format. The input needs no buffer of its own.
    pub fn new(format: Format, input: R) -> Self {
        Self {
            input,
            notation: match format {
                Format::Edn => Notation::Edn(edn::Ops::default()),
                Format::Json | Format::Journal | Format::Records => {
                    Notation::Json(json::Ops::default())
                }
                Format::Log => Notation::Log(log::Ops::default()),
                Format::Plume => Notation::Plume(plume::Ops::default()),
            },
            buffer: Vec::new(),
            at: 0,
            last: false,
            place: Place::START,
            one_by_one: matches!(format, Format::Log | Format::Plume | Format::Records),
            ready: None,
            layout: Layout::default(),
            order: None,
            unit: Unit::default(),
            returned: 0,
            repaired: None,
            recorded: vec::IntoIter::default(),
            parts: Vec::new(),
            needs_sorting: false,
            is_part: false,
            done: false,
        }
    }

    /// Returns notes for the user on the ways in which the text departs from Jepsen's conventions, and on how it is read.
    pub fn remarks(&self) -> Vec<String> {
        let mut all = self.layout.remarks();
        for remark in self.parts.iter().flat_map(|(_, part)| part.remarks()) {
            if !all.contains(&remark) {
                all.push(remark);
            }
        }
        all
    }

    /// Returns the names of the ignored fields that may hold the keys of the calls.
    pub fn possible_keys(&self) -> &[Arc<str>] {
        &self.layout.possible_keys
    }

    /// Returns a reader that takes the key of each call from the field with this name. Call it before the first op is read.
    #[must_use]
    pub fn keyed_by(mut self, field: &str) -> Self {
        self.layout.key = Some(field.into());
        self.one_by_one = true;
        let parts = std::mem::take(&mut self.parts).into_iter();
        self.parts = parts.map(|(file, it)| (file, it.keyed_by(field))).collect();
        self
    }

    /// Returns what the first ops show of the times.
    pub fn clock(&self) -> &Clock {
        &self.layout.clock
    }

    /// Returns a reader that puts the ops in this order, and takes their times to be in this unit. If no order is stated, it is
    /// that of the lines, but a text whose times or indices rule that out is refused. Call it before the first op is read.
    #[must_use]
    pub fn arranged(mut self, order: Option<Order>, unit: Unit) -> Self {
        (self.order, self.unit) = (order, unit);
        self.one_by_one |= order.is_some() || unit != Unit::default();
        self
    }

    fn step(&mut self) -> Result<Option<Foreign>, ForeignError> {
        if let Some(op) = self.ready.take() {
            return Ok(Some(op));
        }
        Ok(match self.pull()? {
            Pulled::Op(op) => Some(op),
            Pulled::Txn(ended, place) => {
                let [invoked, completed] = self.written(ended, place);
                self.ready = Some(completed);
                Some(invoked)
            }
            Pulled::Nothing => None,
        })
    }

    /// Returns the next op, or the next transaction if the notation does not write transactions as ops.
    pub(super) fn pull(&mut self) -> Result<Pulled, ForeignError> {
        let mut pulled = self.in_order()?;
        if let Pulled::Op(op) = &mut pulled {
            let is_whole = self.needs_sorting && !self.is_part;
            clock::convert(op, self.unit, self.layout.clock.earliest, is_whole);
            // An index settles the order, whatever the time says.
            if self.order == Some(Order::Lines) {
                self.returned = self.returned.max(op.index.unwrap_or(0));
                op.index = Some(self.returned);
                self.returned = self.returned.saturating_add(1);
            }
        }
        Ok(pulled)
    }

    /// Does the same as `pull`, but leaves the times and indices as they are written.
    fn in_order(&mut self) -> Result<Pulled, ForeignError> {
        let sorts = self.needs_sorting || self.order == Some(Order::Times);
        if self.layout.repair.is_none() && !sorts {
            return self.parse();
        }
        if self.repaired.is_none() {
            if self.needs_sorting && self.order == Some(Order::Lines) {
                return Err(ForeignError::Wrong {
                    place: self.place,
                    reason: "only the times can order these operations; leave out --order lines"
                        .into(),
                });
            }
            let mut ops = parts::ops(std::mem::take(&mut self.parts))?;
            loop {
                match self.parse()? {
                    Pulled::Op(op) => ops.push(op),
                    Pulled::Txn(ended, place) => ops.extend(self.written(ended, place)),
                    Pulled::Nothing => break,
                }
            }
            if sorts {
                ops = sorting::by_time(ops)?;
                self.layout.clock.earliest = ops.iter().find_map(|op| op.time);
            }
            if let Some(repair) = self.layout.repair {
                ops = repair.apply(ops)?;
            }
            self.repaired = Some(ops.into_iter());
        }
        let op = self.repaired.as_mut().and_then(Iterator::next);
        Ok(op.map_or(Pulled::Nothing, Pulled::Op))
    }

    /// Parses the next op or transaction.
    fn parse(&mut self) -> Result<Pulled, ForeignError> {
        if let Some((mut op, fields)) = self.recorded.next() {
            self.layout.rename(&mut op, &fields);
            return Ok(Pulled::Op(op));
        }
        loop {
            let text = &self.buffer[self.at..];
            let mut ended = None;
            match self.notation.next(text, self.last, &mut ended) {
                Ok(Step { taken, begins, op }) => {
                    self.advance(begins);
                    let place = self.place;
                    self.advance(taken - begins);
                    if let Some(ended) = ended {
                        return Ok(Pulled::Txn(ended, place));
                    }
                    if let Some(mut op) = op {
                        if self.layout.renames() {
                            let written = &self.buffer[self.at - (taken - begins)..self.at];
                            let fields = layout::fields(written, &self.notation);
                            self.layout.rename(&mut op, &fields);
                        }
                        return Ok(Pulled::Op(Foreign { place, ..op }));
                    }
                    if taken > 0 {
                        continue;
                    }
                    if self.last {
                        return Ok(Pulled::Nothing);
                    }
                    self.refill()?;
                }
                Err(Trouble::Incomplete) => self.refill()?,
                Err(Trouble::Wrong { at, reason }) => {
                    self.advance(at);
                    let place = self.place;
                    let reason = brief(reason);
                    return Err(ForeignError::Wrong { place, reason });
                }
            }
        }
    }

    /// Converts a transaction to ops.
    pub(super) fn written(&self, ended: plume::Ended, place: Place) -> [Foreign; 2] {
        match &self.notation {
            Notation::Plume(ops) => ops.written(ended, place),
            Notation::Edn(_) | Notation::Json(_) | Notation::Log(_) => {
                unreachable!("only Plume's format records whole transactions")
            }
        }
    }

    /// Reads more of the input. The buffer at least doubles each time, so that the parsing of a long
    /// op is not restarted too often.
    fn refill(&mut self) -> Result<(), ForeignError> {
        self.buffer.drain(..self.at);
        self.at = 0;
        if self.buffer.len() >= LONGEST {
            return Err(ForeignError::Wrong {
                place: self.place,
                reason: format!("one op is longer than {LONGEST} bytes"),
            });
        }
        let wanted = self.buffer.len() * 2;
        while !self.last && self.buffer.len() <= wanted {
            self.last = fill(&mut self.input, &mut self.buffer)?;
        }
        Ok(())
    }

    fn advance(&mut self, bytes: usize) {
        let taken = &self.buffer[self.at..self.at + bytes];
        let lines = taken.iter().filter(|byte| **byte == b'\n').count();
        // Most ops fit on one line, so search for the last line feed only if the bytes contain a line feed.
        let feed = (lines > 0).then(|| taken.iter().rposition(|byte| *byte == b'\n'));
        match feed.flatten() {
            Some(feed) => {
                self.place.line += lines as u64;
                self.place.column = (bytes - feed) as u64;
            }
            None => self.place.column += bytes as u64,
        }
        self.at += bytes;
    }
}

impl<R: Read> Iterator for Reader<R> {
    type Item = Result<Foreign, ForeignError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.done {
            return None;
        }
        let step = self.step().transpose();
        self.done = !matches!(step, Some(Ok(_)));
        step
    }
}
