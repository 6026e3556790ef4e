//! Lists the files of a run.

use std::{fs, path::Path, sync::Arc};

use axum::{
    extract::{self, State},
    response::Response,
};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reports::{across::POLICY, served};
use runner::{blocking, store::REPORT};

use crate::{Server, files, jail, not_found};

/// The greatest number of files that are listed.
const MOST: usize = 5_000;
/// The characters of a path that are encoded in its address.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'/')
    .remove(b'.')
    .remove(b'-')
    .remove(b'_');

/// Sends the page with the files that the server would send.
pub(crate) async fn page(
    State(server): State<Arc<Server>>,
    extract::Path(id): extract::Path<String>,
) -> Response {
    let found = blocking(move || {
        let run = server.run(&id)?;
        let paths = paths(&run.path);
        let files = paths.iter().take(MOST).filter_map(|path| {
            let whole = format!("/{}/{}/{}/{path}", run.case, run.faults, run.id);
            let address = utf8_percent_encode(&whole, ENCODED).to_string();
            let file = server.jail.file(&jail::parse(&address)?)?;
            Some(served::File {
                bytes: file.metadata().ok()?.len(),
                name: path.clone(),
                address,
            })
        });
        let files = Vec::from_iter(files);
        let run = served::Run {
            report: files.iter().any(|it| it.name == REPORT),
            id: run.id,
            case: run.case,
            faults: run.faults,
            duration: history::Nanos(0),
        };
        Some(served::files(&run, &files, paths.len() > MOST))
    });
    match found.await {
        Some(page) => files::page(page, POLICY),
        None => not_found(),
    }
}

/// Returns the paths within a folder, the least deep first. It follows no link, and stops soon after [`MOST`].
fn paths(root: &Path) -> Vec<String> {
    let (mut paths, mut folders) = (
        Vec::new(),
        std::collections::VecDeque::from([String::new()]),
    );
    while let Some(folder) = folders.pop_front().filter(|_| paths.len() <= MOST) {
        let entries = fs::read_dir(root.join(&folder)).into_iter().flatten();
        let mut entries = Vec::from_iter(entries.flatten());
        entries.sort_by_key(fs::DirEntry::file_name);
        for entry in entries {
            let path = format!("{folder}{}", entry.file_name().to_string_lossy());
            match entry.file_type().is_ok_and(|it| it.is_dir()) {
                true => folders.push_back(path + "/"),
                false => paths.push(path),
            }
        }
    }
    paths
}
