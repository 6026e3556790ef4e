//! Cuts the power of the filesystem over a directory, from outside that filesystem, and checks the effect as any process could.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    path::PathBuf,
};

use super::{
    control::{Answer, Request},
    mount::{Error, Place, io_error},
    outage::{Lost, Outage},
    remains::pack,
    survival::Survive,
};

const TEXT: &[u8] = b"written";
const REMAINS: &str = "remains.tar";

/// Cuts the power.
pub(super) fn cut(place: &Place, outage: Outage) -> Result<Lost, Error> {
    if let Some(real) = place.bare() {
        let lost = real.lose(place.dir.clone(), || Ok(()));
        return lost.map_err(io_error("cutting the power"));
    }
    match place.ask(&Request::Lose(outage))? {
        Answer::Lost(lost) => Ok(lost),
        other => Err(Error::Refused(format!("unexpected answer: {other:?}"))),
    }
}

/// Cuts the power between writing and reading two test files, and leaves a receipt if the synced one is whole and the other one
/// empty. A real filesystem gets only the second, because a sync would commit the journal for the server's files too.
pub(super) fn cut_and_check(place: &Place, outage: Outage, mark: &str) -> Result<Lost, Error> {
    let is_real = place.real().is_some();
    let [synced, unsynced] =
        ["synced", "unsynced"].map(|it| place.dir.join(format!(".schism-{mark}.{it}")));
    let write = || -> io::Result<()> {
        if !is_real {
            let mut file = File::create(&synced)?;
            file.write_all(TEXT)?;
            file.sync_all()?;
        }
        fs::write(&unsynced, TEXT)
    };
    write().map_err(io_error("writing the test files"))?;
    let lost = cut(place, outage)?;
    let [kept, left] = [synced, unsynced].map(|file| {
        let text = fs::read(&file).unwrap_or_default();
        // The file may be gone already.
        let _ = fs::remove_file(file);
        text
    });
    if (is_real || kept == TEXT) && (left.is_empty() || !is_real && outage.survive != Survive::None)
    {
        fs::write(place.receipt(), mark).map_err(io_error("noting the power failure"))?;
    }
    let keeps = fs::read_to_string(place.keeps()).unwrap_or_default();
    if let Ok(most @ 1..) = keeps.parse() {
        let archive = place.made_store()?.join(REMAINS);
        // The fault has done its work even if there is no room for the copy.
        if pack(&place.dir, &archive, most).is_err() {
            let _ = fs::remove_file(archive);
        }
    }
    Ok(lost)
}

/// Returns the archive that the last power failure has left, or else makes one.
pub(super) fn remains(place: &Place, most: u64) -> Result<PathBuf, Error> {
    let archive = place.made_store()?.join(REMAINS);
    if !archive.exists() {
        pack(&place.dir, &archive, most).map_err(io_error(archive.display().to_string()))?;
    }
    Ok(archive)
}
