//! Reads and writes the files that users name. Input may be plain, compressed or in UTF-16. Output replaces an existing file
//! atomically where possible.

mod input;
mod output;
mod text;
mod zstd;

pub use input::{Source, is_there, open};
pub use output::write;
pub use text::{from_yaml, home, read, read_yaml};
