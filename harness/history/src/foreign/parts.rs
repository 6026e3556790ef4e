//! Reads several files as one history, such as a file for each client.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::Read,
};

use super::{Caller, Foreign, ForeignError, Reader};

/// Returns the ops of these files, each of which has its number. A client with the same name or number as one in an earlier file is
/// another client, and gets a new number.
pub(super) fn ops<R: Read>(parts: Vec<(u32, Reader<R>)>) -> Result<Vec<Foreign>, ForeignError> {
    let mut all = Vec::new();
    for (file, part) in parts {
        for op in part {
            let mut op = op.map_err(|error| error.in_file(file))?;
            op.place.file = file;
            all.push(op);
        }
    }
    let numbers = all.iter().filter_map(|op| match op.caller {
        Caller::Process(number) => Some(number),
        Caller::Other(_) => None,
    });
    let mut last = numbers.max().unwrap_or(-1);
    let (mut taken, mut renamed) = (BTreeSet::new(), BTreeMap::new());
    for op in all.iter_mut().filter(|op| op.caller.is_client()) {
        let known = renamed.entry((op.place.file, op.caller.clone()));
        let now = known.or_insert_with(|| match taken.insert(op.caller.clone()) {
            true => op.caller.clone(),
            false => {
                last = last.saturating_add(1);
                Caller::Process(last)
            }
        });
        op.caller = now.clone();
    }
    Ok(all)
}
