//! Files that are in no folder, and so vanish with this process. Its children reach them through `/proc`.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::fd::{AsFd, AsRawFd as _},
};

use rustix::fs::{MemfdFlags, memfd_create};

/// Returns the path by which the user's other processes open a file that this process has open.
pub(crate) fn path_of(file: impl AsFd) -> io::Result<String> {
    // `/proc` may be that of another namespace, where this process has another ID.
    let (process, file) = (fs::read_link("/proc/self")?, file.as_fd().as_raw_fd());
    Ok(format!("/proc/{}/fd/{file}", process.display()))
}

/// A file in memory.
#[derive(Debug)]
pub struct MemoryFile {
    /// The open file.
    pub file: File,
    path: String,
}

impl MemoryFile {
    /// Creates a file with these contents.
    pub fn new(contents: &[u8]) -> io::Result<Self> {
        let mut file = File::from(memfd_create("schism", MemfdFlags::CLOEXEC)?);
        file.write_all(contents)?;
        let path = path_of(&file)?;
        Ok(Self { file, path })
    }

    /// Returns the path of the file. It is valid while this value exists.
    pub fn path(&self) -> &str {
        &self.path
    }

    /// Returns what the file has now.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&fs::read(&self.path).unwrap_or_default()).into_owned()
    }
}
