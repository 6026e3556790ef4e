//! Compares the content of downloaded files with what was published. This check does not rely on the hash check of
//! Transmission, the BitTorrent client under test.

use std::{collections::BTreeMap, sync::Arc};

use kit::{CallError, Node};

use crate::{errors::NO_DISK, file::File, swarm::Swarm};

/// Reads `files` from the disk of a node, whose daemon reports them as complete. Returns the messages of those that are there.
pub(crate) async fn messages(
    swarm: &Swarm,
    node: &Node,
    files: &[Arc<File>],
) -> Result<Vec<i64>, CallError> {
    if files.is_empty() {
        return Ok(Vec::new());
    }
    let names = files.iter().map(|file| file.name.clone()).collect();
    let sums = swarm.disks.sums(node, names).await;
    let sums = sums.map_err(|why| CallError::unsent(NO_DISK.name, why))?;
    for file in files.iter().filter(|file| !sums.contains_key(&file.name)) {
        swarm.remark(format!(
            "{node}: the file {} cannot be read, but Transmission reports it as complete",
            file.name
        ));
    }
    verified(files, &sums)
}

/// Returns the messages of those files that have a hash in `sums`. A wrong hash is an error.
fn verified(files: &[Arc<File>], sums: &BTreeMap<String, String>) -> Result<Vec<i64>, CallError> {
    let mut messages = Vec::new();
    for file in files {
        match sums.get(&file.name) {
            Some(sum) if *sum == file.sum => messages.extend(&file.messages),
            Some(sum) => {
                return Err(CallError::corrupt(format!(
                    "the file {} is reported as complete, but has the SHA-1 hash {sum} instead of {}",
                    file.name, file.sum
                )));
            }
            None => {}
        }
    }
    Ok(messages)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_with_other_content_is_corrupt_and_a_missing_file_has_no_messages() {
        let files = [Arc::new(
            File::new("n1", vec![7, 9], "http://127.0.0.1/peers").0,
        )];
        let with =
            |sum: &str| verified(&files, &BTreeMap::from([("7".to_owned(), sum.to_owned())]));
        assert_eq!(with(&files[0].sum), Ok(vec![7, 9]));
        assert_eq!(with("4x2").unwrap_err().class, kit::CORRUPT_VALUE);
        assert_eq!(verified(&files, &BTreeMap::new()), Ok(Vec::new()));
    }
}
