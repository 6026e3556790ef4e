//! Damages files in place, like a faulty disk. The damage is one of these: flipped bits, a missing end, an old version of a
//! chunk, or a chunk in the wrong place. The program that has the files open is not informed.
//!
//! ```text
//! schism node spoil apply  REQUEST   damages files; fails if there was nothing to damage
//! schism node spoil undo   RECORD    restores what `apply` damaged
//! schism node spoil status RECORD    prints how many pieces (see "Undo" below) still have the damage
//! ```
//!
//! **Where the damage goes.** A file is divided into chunks of equal size. Each node damages only the chunks of its own stripe.
//! The request gives the number of stripes (`of`) and the node's stripe (`index`), which consists of the chunks `index`,
//! `index + of`, `index + 2·of` … The mode `helix` in Jepsen's `nemesis/file.clj` works the same way. Different nodes have
//! different stripes, so no chunk is ever damaged on all nodes, and a system that keeps copies can recover all lost data. Chunks
//! with only zeros are skipped, because they contain no data (logs are often allocated in advance).
//!
//! **Undo.** Before `apply` damages anything, it saves both the old and the new bytes on disk, in the directory `RECORD`. Undo
//! compares the saved bytes with the file in pieces of 4 KiB or less. If a piece still has the damage, undo restores the old
//! bytes. If the system under test has since overwritten the piece, undo leaves the piece alone. If the end of a file was cut
//! off, undo restores the end only if the file still ends at the cut.
//!
//! So undo never destroys data, can be repeated, and does nothing if nothing was damaged. Undo does not repair damage that the
//! system itself has copied to other places: how a system handles bad data is exactly what this fault tests.

mod damage;
mod files;
mod layout;
mod record;
mod request;
mod undo;

use std::{ffi::OsString, path::Path, process::ExitCode};

use crate::answer::{Failure, answer, request};

/// Runs `schism node spoil`.
pub(crate) fn main(args: &[OsString]) -> ExitCode {
    let [verb, word] = args else {
        return answer(usage());
    };
    answer(match verb.to_str() {
        Some("apply") => request(word).and_then(|request| damage::apply(&request)),
        Some("undo") => undo::undo(Path::new(word)),
        Some("status") => undo::status(Path::new(word)),
        _ => usage(),
    })
}

fn usage() -> Result<String, Failure> {
    Err(Failure(
        "usage: schism node spoil apply REQUEST | undo RECORD | status RECORD".into(),
    ))
}
