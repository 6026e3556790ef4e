//! A file for several nodes, which is compressed at most once.

use std::{io::Write as _, sync::OnceLock};

use flate2::{Compression, write::GzEncoder};

/// The contents of a file, for [`Remote::deliver`](crate::Remote::deliver).
#[derive(Debug)]
pub struct Parcel {
    plain: Vec<u8>,
    gzip: OnceLock<Vec<u8>>,
}

impl Parcel {
    /// Returns a parcel with these contents.
    pub fn new(contents: Vec<u8>) -> Self {
        Self {
            plain: contents,
            gzip: OnceLock::new(),
        }
    }

    /// Returns the contents.
    pub fn contents(&self) -> &[u8] {
        &self.plain
    }

    /// Returns the contents in the format of gzip, which even BusyBox can read.
    pub(crate) fn gzip(&self) -> &[u8] {
        self.gzip.get_or_init(|| {
            let mut packed = GzEncoder::new(Vec::new(), Compression::new(4));
            let written = packed.write_all(&self.plain).and_then(|()| packed.finish());
            written.expect("writing to memory cannot fail")
        })
    }
}
