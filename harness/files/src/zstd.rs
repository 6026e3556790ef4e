//! Decompresses a zstd file. The file may consist of several frames, but the decoder of the `ruzstd` library reads only one frame.
//! So this module starts the decoder again for each frame.

use std::io::{self, BufRead, Read};

use ruzstd::decoding::{
    BlockDecodingStrategy, FrameDecoder,
    errors::{FrameDecoderError, ReadFrameHeaderError},
};

/// A reader that decompresses all frames of a zstd file, one after the other.
pub(crate) struct Frames<R> {
    packed: R,
    frame: FrameDecoder,
    begun: bool,
}

impl<R: BufRead> Frames<R> {
    /// Returns a reader of the decompressed data.
    pub(crate) fn new(packed: R) -> Self {
        Self {
            packed,
            frame: FrameDecoder::new(),
            begun: false,
        }
    }

    /// Begins the next frame. Returns `false` if there is none.
    fn begin(&mut self) -> io::Result<bool> {
        while !self.packed.fill_buf()?.is_empty() {
            match self.frame.init(&mut self.packed) {
                Ok(()) => {
                    self.begun = true;
                    return Ok(true);
                }
                // Ignore skippable frames, in which the format lets other programs store their own data.
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                    length,
                    ..
                })) => {
                    let mut data = (&mut self.packed).take(length.into());
                    io::copy(&mut data, &mut io::sink())?;
                }
                Err(e) => return Err(io::Error::other(e)),
            }
        }
        Ok(false)
    }
}

impl<R: BufRead> Read for Frames<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if buffer.is_empty() {
            return Ok(0);
        }
        loop {
            let ended = !self.begun || self.frame.is_finished();
            if self.frame.can_collect() > 0 {
                return self.frame.read(buffer);
            }
            if ended {
                if !self.begin()? {
                    return Ok(0);
                }
                continue;
            }
            self.frame
                .decode_blocks(&mut self.packed, BlockDecodingStrategy::UptoBlocks(1))
                .map_err(io::Error::other)?;
        }
    }
}

#[cfg(test)]
mod tests {
    use ruzstd::encoding::{CompressionLevel, compress_to_vec};

    use super::*;

    fn unpacked(packed: &[u8]) -> io::Result<Vec<u8>> {
        let mut text = Vec::new();
        Frames::new(packed).read_to_end(&mut text)?;
        Ok(text)
    }

    #[test]
    fn all_frames_are_decompressed_and_skippable_frames_are_ignored() {
        let long: Vec<u8> = (0..300_000u32)
            .flat_map(|n| (n / 7).to_le_bytes())
            .collect();
        let mut packed = compress_to_vec(&long[..], CompressionLevel::Fastest);
        packed.extend([0x50, 0x2a, 0x4d, 0x18, 3, 0, 0, 0, 1, 2, 3]);
        packed.extend(compress_to_vec(&b"end"[..], CompressionLevel::Fastest));
        let text = unpacked(&packed).unwrap();
        assert!(text == [&long[..], b"end"].concat());
    }

    #[test]
    fn a_torn_file_is_an_error() {
        let packed = compress_to_vec(&[7; 9000][..], CompressionLevel::Fastest);
        assert!(unpacked(&packed[..packed.len() - 5]).is_err());
    }
}
