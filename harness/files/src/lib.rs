//! Reads and writes files at paths that the user has given. An input file may be plain text, compressed, or encoded in UTF-16.
//! If an output file already exists, it is replaced atomically where possible.

mod input;
mod output;
mod text;
mod zstd;

pub use input::{Source, is_there, open};
pub use output::write;
pub use text::{from_yaml, home, read, read_yaml};
