//! Reads text files. A file may be plain or compressed with gzip or zstd. The text may be in UTF-8, or in UTF-16 with a byte order mark,
//! which some Windows programs write. The file may also be a pipe.

use std::{
    collections::BTreeMap,
    fs,
    fs::File,
    io,
    io::{BufRead, BufReader, Read, Seek, SeekFrom},
    os::fd::AsRawFd,
    path::{Path, PathBuf},
};

use encoding_rs_io::DecodeReaderBytesBuilder;
use flate2::bufread::MultiGzDecoder;
use parking_lot::Mutex;
use zstd::Decoder;

use crate::Frames;

/// The number of bytes that are read at once.
const BUFFER: usize = 1 << 17;
/// The greatest number of bytes that are taken from a pipe or a device. They are kept in a temporary file.
const PIPE: u64 = 4 << 30;
/// The path that stands for standard input.
const STANDARD: &str = "-";

/// The text of a file: decompressed, in UTF-8, and without a byte order mark.
pub struct Source(Box<dyn BufRead + Send>);

impl Default for Source {
    /// Returns an empty text.
    fn default() -> Self {
        Self(Box::new(io::empty()))
    }
}

impl Read for Source {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer)
    }
}

impl BufRead for Source {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        self.0.fill_buf()
    }

    fn consume(&mut self, bytes: usize) {
        self.0.consume(bytes);
    }
}

/// Returns whether there is something to read at this path: a file, a pipe, or `-` for standard input.
pub fn is_there(path: &Path) -> bool {
    path == Path::new(STANDARD) || fs::metadata(path).is_ok_and(|there| !there.is_dir())
}

/// Opens a file. Returns `None` if it is empty. This function can be called repeatedly even for a pipe, because the first call
/// saves a copy of the pipe's content.
pub fn open(path: &Path) -> io::Result<Option<Source>> {
    open_within(path, PIPE + 1)
}

/// Does the same as [`open`], but takes at most `most` bytes from a pipe or a device, which may never end.
pub(crate) fn open_within(path: &Path, most: u64) -> io::Result<Option<Source>> {
    let file = plain(path, most)?;
    let unpacked: Box<dyn BufRead + Send> = match Frames::are_in(&file) {
        true => Box::new(Frames::open(file)?),
        false => unpacked(Box::new(BufReader::with_capacity(BUFFER, file)))?,
    };
    // Some files were compressed twice, by mistake or by two separate programs. So decompress a second time.
    let mut text = Box::new(BufReader::with_capacity(
        BUFFER,
        in_utf8(self::unpacked(unpacked)?),
    ));
    Ok((!text.fill_buf()?.is_empty()).then_some(Source(text)))
}

/// Opens a file so that it can be read from its beginning as often as needed. A pipe can be read only once, so its content is
/// first copied to an unnamed temporary file. That file disappears when this process ends.
fn plain(path: &Path, most: u64) -> io::Result<File> {
    static KEPT: Mutex<BTreeMap<PathBuf, File>> = Mutex::new(BTreeMap::new());
    let path = match path == Path::new(STANDARD) && !path.exists() {
        true => Path::new("/dev/stdin"),
        false => path,
    };
    let mut kept = KEPT.lock();
    if !kept.contains_key(path) {
        let file = File::open(path)?;
        let there = file.metadata()?;
        if there.is_file() || there.is_dir() {
            return Ok(file);
        }
        let mut copy = tempfile::tempfile()?;
        if io::copy(&mut file.take(most), &mut copy)? > PIPE {
            let why = format!(
                "a pipe may bring at most {} GiB; compress it, or name a file",
                PIPE >> 30
            );
            return Err(io::Error::new(io::ErrorKind::FileTooLarge, why));
        }
        kept.insert(path.to_owned(), copy);
    }
    let number = kept[path].as_raw_fd();
    // Open the copy again, so that each reader has its own position in it.
    let mut file = File::open(format!("/proc/self/fd/{number}"))?;
    file.seek(SeekFrom::Start(0))?;
    Ok(file)
}

fn unpacked(mut file: Box<dyn BufRead + Send>) -> io::Result<Box<dyn BufRead + Send>> {
    Ok(match file.fill_buf()? {
        [0x1f, 0x8b, ..] => Box::new(BufReader::with_capacity(BUFFER, MultiGzDecoder::new(file))),
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Box::new(
            BufReader::with_capacity(BUFFER, Decoder::with_buffer(file)?),
        ),
        _ => file,
    })
}

/// Returns the bytes in UTF-8 and without a byte order mark. Those without a mark stay as they are.
pub fn in_utf8<R: Read>(bytes: R) -> impl Read + use<R> {
    DecodeReaderBytesBuilder::new()
        .utf8_passthru(true)
        .strip_bom(true)
        .build(bytes)
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::{Compression, write::GzEncoder};

    use super::*;

    const TEXT: &str = "{:value \"grün\"}\n";

    fn read(bytes: &[u8]) -> io::Result<String> {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("x");
        fs::write(&path, bytes).unwrap();
        let mut text = String::new();
        if let Some(mut source) = open(&path)? {
            source.read_to_string(&mut text)?;
        }
        Ok(text)
    }

    fn wide(mark: &[u16], unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
        let units = mark.iter().copied().chain(TEXT.encode_utf16());
        units.flat_map(unit).collect()
    }

    #[test]
    fn a_text_is_read_however_it_was_saved() {
        let mut packed = GzEncoder::new(Vec::new(), Compression::default());
        packed.write_all(TEXT.as_bytes()).unwrap();
        let packed = packed.finish().unwrap();
        let frame = |text: &str| zstd::encode_all(text.as_bytes(), 1).unwrap();
        let skippable = vec![0x50, 0x2a, 0x4d, 0x18, 3, 0, 0, 0, 1, 2, 3];
        let zstd = [frame(&TEXT[..4]), skippable, frame(&TEXT[4..])].concat();
        assert!(read(&zstd[..zstd.len() - 5]).is_err());
        for bytes in [
            TEXT.as_bytes().to_vec(),
            format!("\u{feff}{TEXT}").into_bytes(),
            wide(&[0xfeff], u16::to_le_bytes),
            wide(&[0xfeff], u16::to_be_bytes),
            packed,
            zstd.clone(),
        ] {
            assert_eq!(read(&bytes).unwrap(), TEXT, "{bytes:?}");
        }
        assert_eq!(read(b"").unwrap(), "");
        let mut torn = wide(&[0xfeff], u16::to_le_bytes);
        torn.pop();
        assert!(read(&torn).unwrap().ends_with(char::REPLACEMENT_CHARACTER));
    }

    #[test]
    fn a_pipe_is_read_twice() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("pipe");
        let mode = rustix::fs::Mode::RUSR | rustix::fs::Mode::WUSR;
        rustix::fs::mkfifoat(rustix::fs::CWD, &path, mode).unwrap();
        assert!(is_there(&path) && !is_there(dir.path()));
        let into = path.clone();
        let writer = std::thread::spawn(move || fs::write(into, TEXT).unwrap());
        for _ in 0..2 {
            let mut text = String::new();
            let mut source = open(&path).unwrap().unwrap();
            source.read_to_string(&mut text).unwrap();
            assert_eq!(text, TEXT);
        }
        writer.join().unwrap();
    }
}
