//! Reads and writes EDN, the data notation of Clojure. Jepsen writes its histories in EDN. A history consists of *ops*,
//! which are maps that describe the beginning or the end of a call.
//!
//! The grammar is that of <https://github.com/edn-format/edn>, with some additions that Clojure prints: ratios, octal escapes,
//! `##Inf` and `##NaN`. The ops of a history may also be enclosed in a single list.
//!
//! Schism has its own reader because the crates for EDN parse a whole document into a tree. A history can be a single document
//! of one gigabyte, and its tree would take ten gigabytes of memory. This reader parses one op at a time, and forgets it after
//! passing it on. The reader must also survive any text that a database under test puts into an error message. Nesting is
//! therefore limited to [`DEPTH`], and one op to [`foreign::LONGEST`](crate::foreign::LONGEST) bytes. Every error has a line and
//! a column.
//!
//! The scanner works on a slice. If the slice ends in the middle of an op, the scanner tells its caller, which reads more
//! text into the buffer and tries again. So the scanner's inner loops do not have to refill the buffer. The cost is that the op
//! at the end of each buffer is parsed twice.

mod names;
mod scan;
mod write;

pub(crate) use names::Names;
pub use scan::parse;
pub(crate) use scan::{Scanner, Trouble};
pub use write::Writer;

/// The deepest nesting of collections.
pub const DEPTH: usize = 128;
