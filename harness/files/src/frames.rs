//! The format of a compressed file that is written bit by bit and read from any position.
//!
//! It is an ordinary zstd file, which `zstdcat` reads. Each frame holds whole lines and can be decompressed alone. Before it stands a
//! skippable frame (RFC 8878, 3.1.2) with two sizes: that of the frame, and that of its text. Each is 4 bytes, the low byte first.

use std::{
    fs::File,
    io::{self, BufRead, Read, Seek, SeekFrom},
    os::unix::fs::FileExt as _,
    time::{Duration, Instant},
};

use zstd::bulk::{Compressor, Decompressor};

/// The beginning of a skippable frame of 8 bytes.
const MARK: [u8; 8] = [0x5c, 0x2a, 0x4d, 0x18, 8, 0, 0, 0];
const HEADER: usize = 16;
/// The largest text of a frame. A damaged header must not exhaust the memory.
const LARGEST: u32 = 1 << 30;
/// The text that stands for a last frame which was not written completely. Readers report it as a line that was cut off.
const TORN: &[u8] = b"{";

/// The levels of compression. On a journal, the thorough one saves a quarter of the bytes, and takes ten times as long.
const THOROUGH: i32 = 9;
const QUICK: i32 = 1;

/// Makes frames. It is thorough as long as that has taken less than a quarter of the time.
pub(crate) struct Packer {
    compressor: Compressor<'static>,
    since: Instant,
    spent: Duration,
}

impl Packer {
    pub(crate) fn new() -> io::Result<Self> {
        let mut compressor = Compressor::new(QUICK)?;
        compressor.include_checksum(true)?;
        Ok(Self {
            compressor,
            since: Instant::now(),
            spent: Duration::ZERO,
        })
    }

    /// Returns a text as a frame with its header.
    pub(crate) fn frame(&mut self, text: &[u8]) -> io::Result<Vec<u8>> {
        let began = Instant::now();
        let has_time = 4 * self.spent < began - self.since;
        self.compressor
            .set_compression_level(if has_time { THOROUGH } else { QUICK })?;
        let packed = self.compressor.compress(text)?;
        self.spent += began.elapsed();
        let size = |bytes: &[u8]| {
            u32::try_from(bytes.len())
                .map(u32::to_le_bytes)
                .map_err(io::Error::other)
        };
        Ok([&MARK[..], &size(&packed)?, &size(text)?, &packed].concat())
    }
}

/// The place of a frame.
#[derive(Clone, Copy)]
struct Frame {
    /// The position of the frame's text in the whole text.
    from: u64,
    length: u32,
    /// The position and the size of the frame in the file; `None` if it is torn.
    packed: Option<(u64, u32)>,
}

/// The text of a file that [`Growing`](crate::Growing) has compressed. Positions are those of the text.
pub struct Frames {
    file: File,
    frames: Vec<Frame>,
    at: u64,
    /// The text of one frame, and its position.
    text: Vec<u8>,
    from: u64,
}

impl Frames {
    /// Returns whether a file has this format.
    pub fn are_in(file: &File) -> bool {
        let mut mark = [0; MARK.len()];
        file.read_exact_at(&mut mark, 0).is_ok() && mark == MARK
    }

    /// Finds the frames of a file.
    pub fn open(file: File) -> io::Result<Self> {
        let size = file.metadata()?.len();
        let (mut frames, mut at, mut from) = (Vec::new(), 0, 0);
        while at < size {
            let torn = Frame {
                from,
                length: TORN.len() as u32,
                packed: None,
            };
            let mut header = [0; HEADER];
            if size - at < HEADER as u64 {
                frames.push(torn);
                break;
            }
            file.read_exact_at(&mut header, at)?;
            let (numbers, _) = header.as_chunks::<4>();
            let [packed, length] = [numbers[2], numbers[3]].map(u32::from_le_bytes);
            if !header.starts_with(&MARK) || length > LARGEST || packed > LARGEST {
                return Err(damaged(at));
            }
            let start = at + HEADER as u64;
            at = start + u64::from(packed);
            frames.push(match at <= size {
                true => Frame {
                    from,
                    length,
                    packed: Some((start, packed)),
                },
                false => torn,
            });
            from += u64::from(length);
        }
        Ok(Self {
            file,
            frames,
            at: 0,
            text: Vec::new(),
            from: 0,
        })
    }

    /// Returns the size of the text in bytes.
    pub(crate) fn size(&self) -> u64 {
        self.frames
            .last()
            .map_or(0, |last| last.from + u64::from(last.length))
    }

    fn load(&mut self, frame: Frame) -> io::Result<()> {
        self.text.clear();
        self.from = frame.from;
        let Some((at, size)) = frame.packed else {
            self.text.extend(TORN);
            return Ok(());
        };
        let mut packed = vec![0; size as usize];
        self.file.read_exact_at(&mut packed, at)?;
        self.text.reserve(frame.length as usize);
        let length = Decompressor::new()?.decompress_to_buffer(&packed, &mut self.text);
        if length.ok() != Some(frame.length as usize) {
            self.text.clear();
            return Err(damaged(at));
        }
        Ok(())
    }
}

fn damaged(at: u64) -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        format!("the compressed data at byte {at} are damaged"),
    )
}

impl BufRead for Frames {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.at >= self.size() {
            return Ok(&[]);
        }
        if !(self.from..self.from + self.text.len() as u64).contains(&self.at) {
            let after = self.frames.partition_point(|frame| frame.from <= self.at);
            self.load(self.frames[after - 1])?;
        }
        Ok(&self.text[(self.at - self.from) as usize..])
    }

    fn consume(&mut self, bytes: usize) {
        self.at += bytes as u64;
    }
}

impl Read for Frames {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let bytes = self.fill_buf()?.read(buffer)?;
        self.consume(bytes);
        Ok(bytes)
    }
}

impl Seek for Frames {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let at = match to {
            SeekFrom::Start(at) => Some(at),
            SeekFrom::End(by) => self.size().checked_add_signed(by),
            SeekFrom::Current(by) => self.at.checked_add_signed(by),
        };
        self.at = at.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.at)
    }
}
