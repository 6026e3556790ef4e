//! Parses a recorded history in parallel, on all processors. The text of a history consists of *ops*. Each op records the start
//! or the end of a call. The text is cut into blocks at likely boundaries between ops. The blocks are parsed at the same time,
//! and their ops are used in the order of the text.
//!
//! For speed, the cuts are chosen without parsing, so a cut can fall inside an op. The parser notices such a cut, because the
//! last op of the block before the cut is incomplete. From there on, the text is read op by op. So a wrong cut costs time, but
//! does not change the result.

use std::{
    any::Any,
    io,
    io::{BufRead, Cursor, Read},
    mem,
    num::NonZero,
    ops::ControlFlow,
    thread,
};

use parking_lot::Mutex;

use super::{
    Place, Reader,
    reader::{BUFFER, fill},
};

/// The usual length of a block in bytes. A block becomes longer if no op ends in it. Blocks are short in tests, so that a test's
/// text has many of them.
const BLOCK: usize = if cfg!(test) { 200 } else { 1 << 18 };
/// The number of blocks per thread in one batch. The threads wait for each other only at the end of a batch.
const EACH: usize = 8;
/// The length in bytes below which a block counts as short. If a batch consists of one short block, no extra threads are started.
const FEW: usize = BLOCK / 2;
/// The greatest length of a block in bytes. If no op seems to end within this length, the text is read op by op.
const LONGEST: usize = 64 * BLOCK;

/// The ops of a block. Their type is hidden, so that the threads are compiled once and not for each operation.
type Ops = dyn Any + Send;
/// A function that parses the text of a block into its ops, and returns the number of bytes that it parsed.
type Make<'a> = &'a (dyn Fn(&[u8], &mut Ops) -> usize + Sync);
/// A function that empties the ops of a block. It also gets the block's text, and the place at which the block begins.
type Take<'a> = &'a mut dyn FnMut(&mut Ops, &[u8], Place) -> ControlFlow<()>;

/// A part of a text, and the ops in that part. A block is reused for later parts, so that its memory is allocated only once.
struct Block {
    text: Vec<u8>,
    ops: Box<Ops>,
    /// The number of bytes that were parsed: the whole text, or the part before an op that continues beyond the block.
    taken: usize,
    /// The distance from the beginning of the block to the end of its ops, in lines and columns.
    length: Place,
}

impl Block {
    fn new(ops: Box<Ops>) -> Self {
        Self {
            text: Vec::new(),
            ops,
            taken: 0,
            length: Place::default(),
        }
    }

    fn read(&mut self, make: Make<'_>) {
        self.taken = make(&self.text, &mut *self.ops);
        self.length = length(&self.text[..self.taken]);
    }
}

impl<R: Read> Reader<R> {
    /// Reads the text in blocks. Stops early if a block ends inside an op, and leaves the rest of the text to be read op by op.
    ///
    /// `make` parses the text of a block, adds the ops to a `T`, and returns the number of bytes that it parsed. `take` gets this
    /// `T`, and must empty it. `take` also gets the text of the block, and the place at which the block begins.
    pub(crate) fn blocks<T: Default + Send + 'static, E: From<io::Error>>(
        &mut self,
        make: &(impl Fn(&[u8], &mut T) -> usize + Sync),
        mut take: impl FnMut(&mut T, &[u8], Place) -> Result<(), E>,
    ) -> Result<(), E> {
        const ONE_TYPE: &str = "all blocks have the same type of ops";
        let mut result = Ok(());
        self.any_blocks(
            || Box::new(T::default()),
            &|text, ops| make(text, ops.downcast_mut().expect(ONE_TYPE)),
            &mut |ops, text, place| {
                result = take(ops.downcast_mut().expect(ONE_TYPE), text, place);
                match result {
                    Ok(()) => ControlFlow::Continue(()),
                    Err(_) => ControlFlow::Break(()),
                }
            },
        )?;
        result
    }

    /// Does the work of [`blocks`](Self::blocks). `empty` returns the ops of a new block.
    fn any_blocks(
        &mut self,
        empty: fn() -> Box<Ops>,
        make: Make<'_>,
        take: Take<'_>,
    ) -> io::Result<()> {
        let threads = thread::available_parallelism().map_or(1, NonZero::get);
        let most = EACH * threads;
        let mut spare: Vec<Block> = Vec::new();
        let mut unread = self.cut(most, &mut spare, empty)?;
        let mut read: Vec<Block> = Vec::new();
        while !(unread.is_empty() && read.is_empty()) {
            let helpers = match unread.as_slice() {
                [only] if only.text.len() < FEW => 0,
                _ => threads - 1,
            };
            let waiting = Mutex::new(unread.iter_mut());
            let next = thread::scope(|scope| {
                let parse = || {
                    while let Some(block) = next(&waiting) {
                        block.read(make);
                    }
                };
                for _ in 0..helpers {
                    scope.spawn(parse);
                }
                for mut block in read.drain(..) {
                    if take(&mut *block.ops, &block.text, self.place).is_break() {
                        return Ok(None);
                    }
                    self.place = self.place.then(block.length);
                    spare.push(block);
                }
                let next = self.cut(most, &mut spare, empty)?;
                parse();
                io::Result::Ok(Some(next))
            })?;
            let Some(next) = next else { break };
            read = mem::replace(&mut unread, next);
            if let Some(at) = read.iter().position(|b| b.taken < b.text.len()) {
                let taken = read[at].taken;
                let rest = read[at].text.split_off(taken);
                let after = read.drain(at + 1..).chain(unread.drain(..));
                let texts = [rest].into_iter().chain(after.map(|block| block.text));
                self.put_back(texts);
                self.one_by_one = true;
            }
        }
        Ok(())
    }

    /// Cuts up to `most` blocks off the rest of the text. Returns fewer blocks if the text ends, or if the rest must be read op
    /// by op.
    fn cut(
        &mut self,
        most: usize,
        spare: &mut Vec<Block>,
        empty: fn() -> Box<Ops>,
    ) -> io::Result<Vec<Block>> {
        let mut blocks = Vec::new();
        while blocks.len() < most && !self.one_by_one {
            let mut block = spare.pop().unwrap_or_else(|| Block::new(empty()));
            let text = &mut block.text;
            text.clear();
            text.reserve(if self.last {
                self.buffer.len()
            } else {
                BLOCK + BUFFER
            });
            text.extend_from_slice(&self.buffer[self.at..]);
            self.buffer.clear();
            self.at = 0;
            let mut wanted = BLOCK;
            while !self.last || text.len() > wanted {
                while text.len() < wanted && !self.last {
                    self.last = fill(&mut self.input, text)?;
                }
                if let Some(end) = end(&text[..text.len().min(wanted)]) {
                    self.buffer.extend_from_slice(&text[end..]);
                    text.truncate(end);
                    break;
                }
                if wanted >= LONGEST {
                    self.one_by_one = true;
                    self.buffer = block.text;
                    return Ok(blocks);
                }
                wanted *= 2;
            }
            if text.is_empty() {
                break;
            }
            blocks.push(block);
        }
        Ok(blocks)
    }

    /// Returns the part of the input that has not been read.
    pub(crate) fn rest(mut self) -> impl BufRead
    where
        R: BufRead,
    {
        self.buffer.drain(..self.at);
        Cursor::new(self.buffer).chain(self.input)
    }

    /// Undoes cuts: puts these texts back in front of the rest of the buffer.
    fn put_back(&mut self, texts: impl Iterator<Item = Vec<u8>>) {
        let mut all: Vec<u8> = texts.flatten().collect();
        all.extend_from_slice(&self.buffer[self.at..]);
        self.buffer = all;
        self.at = 0;
    }
}

/// Returns the next item. No two threads get the same item.
fn next<T>(waiting: &Mutex<impl Iterator<Item = T>>) -> Option<T> {
    // The iterator can still be used if another thread panicked.
    let mut waiting = waiting.lock();
    waiting.next()
}

/// Returns the offset at which the last op of the text seems to begin, which is a likely boundary between two ops. Each op is
/// a map, `{...}`. Chooses the last map at the start of a line, or else the last map that directly follows another map.
fn end(text: &[u8]) -> Option<usize> {
    let begins = |at: &usize| matches!(text[*at], b'{' | b'#');
    let lines = (1..text.len()).rev().filter(|at| text[at - 1] == b'\n');
    lines
        .take_while(|at| text.len() - at < BLOCK)
        .find(begins)
        .or_else(|| {
            let maps = (1..text.len()).rev().filter(|at| text[*at] == b'{');
            let follows = |at: &usize| {
                let before = text[..*at].iter().rev();
                let mut before = before.skip_while(|b| matches!(b, b' ' | b','));
                before.next() == Some(&b'}')
            };
            maps.take(1000).find(follows)
        })
}

/// Returns the distance from the beginning of a text to its end, in lines and columns.
fn length(text: &[u8]) -> Place {
    // Count the line feeds in short parts, so that each count fits into a byte. This is many times faster.
    let feeds = |part: &[u8]| part.iter().map(|byte| u8::from(*byte == b'\n')).sum::<u8>();
    let lines: u64 = text.chunks(255).map(|part| u64::from(feeds(part))).sum();
    let feed = text.iter().rposition(|byte| *byte == b'\n');
    Place {
        file: 0,
        line: lines,
        column: feed.map_or(text.len(), |feed| text.len() - feed - 1) as u64,
    }
}

impl Place {
    /// Returns this place, advanced by `length` lines and columns.
    fn then(self, length: Self) -> Self {
        Self {
            file: self.file,
            line: self.line + length.line,
            column: match length.line {
                0 => self.column + length.column,
                _ => length.column + 1,
            },
        }
    }

    /// Returns the place at the end of this text, if the text begins at `self`.
    pub(super) fn after(self, text: &[u8]) -> Self {
        self.then(length(text))
    }
}
