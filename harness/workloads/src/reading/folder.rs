//! Reads a folder with a file for each client as one history.

use std::{
    fs,
    path::{Path, PathBuf},
};

use files::Source;
use history::foreign::{self, ForeignError, Format, Sniffed};

use super::{Ops, brief, complaint, open};
use crate::Error;

/// Returns the files in a folder in the order of their names, without the hidden ones. Returns none if the path is no folder.
pub fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let shown = entries.filter(|it| !it.file_name().as_encoded_bytes().starts_with(b"."));
    let mut all: Vec<PathBuf> = shown.map(|it| it.path()).collect();
    all.retain(|path| path.is_file());
    all.sort();
    all
}

/// Returns the ops of all histories in a folder. Another file is left out, unless it has the same ending as one of them: without the
/// writes of one client, a correct history would fail.
pub(super) fn joined(folder: &Path) -> Result<(Sniffed, Ops), Error> {
    let paths = files(folder);
    let (mut parts, mut others, mut first) = (Vec::new(), Vec::new(), None);
    for (number, path) in (0_u32..).zip(&paths) {
        match open(path)?.map(foreign::open_part) {
            None => {}
            Some(Ok((sniffed, ops))) => {
                first.get_or_insert(sniffed);
                parts.push((number, ops));
            }
            Some(Err(error @ ForeignError::Unrecognized(_))) => others.push((path, error)),
            Some(Err(error)) => return Err(complaint(path, error)),
        }
    }
    let path_of = |(number, _): &(u32, Ops)| &paths[*number as usize];
    let mut notes = Vec::new();
    for (path, error) in others {
        let is_like = |part| path_of(part).extension() == path.extension();
        if parts.is_empty() || parts.iter().any(is_like) {
            return Err(complaint(path, error));
        }
        let name = brief(&format!("{:?}", path.file_name().unwrap_or_default()), 100);
        notes.push(format!("{name} is no history, and is left out"));
    }
    let unit = |part: &(u32, Ops)| part.1.clock().unit;
    let mut sure = parts.iter().filter(|(_, ops)| {
        let clock = ops.clock();
        clock.earliest.is_some() && clock.others.is_empty()
    });
    if let Some(one) = sure.next()
        && let Some(other) = sure.find(|it| unit(it) != unit(one))
    {
        return Err(Error::Asked(format!(
            "the times of {} are in {}, but those of {} in {}; write them in one unit",
            path_of(one).display(),
            unit(one).name(),
            path_of(other).display(),
            unit(other).name()
        )));
    }
    let Some(Sniffed { format, why }) = first else {
        return Err(Error::Asked(format!(
            "{}: the folder holds no history",
            folder.display()
        )));
    };
    notes.push("assumed: one clock gave the times of all files".to_owned());
    let sniffed = Sniffed {
        format: match format {
            Format::Journal => Format::Json,
            other => other,
        },
        why: format!("one history in {} files; {why}", parts.len()),
    };
    Ok((sniffed, foreign::join(parts, Source::default(), notes)))
}
