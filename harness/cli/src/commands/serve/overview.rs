//! The pages of `schism serve` that show the whole folder: the index and those of the hunts. They are made anew for each request, and
//! nothing is written.

use std::path::PathBuf;

use runner::store::Store;
use serve::Overview;
use store::publish::{
    baseline,
    index::{self, Glances},
    overview::Folder,
};

/// All runs in a folder of runs, with the file of accepted findings.
pub(super) struct AllRuns {
    store: Store,
    baseline: PathBuf,
    glances: Glances,
}

impl Overview for AllRuns {
    fn html(&mut self) -> Option<String> {
        Some(self.read()?.page(true))
    }

    fn hunt(&mut self, id: &str, name: &str) -> Option<String> {
        let mut found = None;
        let take = |path: String, page| {
            if path.rsplit('/').next() == Some(name) {
                found = Some(page);
            }
            Ok(())
        };
        let folder = self.read()?;
        folder.pages_of_hunts(|it| it.hunt.id == id, take).ok()?;
        found
    }
}

impl AllRuns {
    pub(super) fn new(store: Store, baseline: PathBuf) -> Self {
        Self {
            store,
            baseline,
            glances: Glances::new(),
        }
    }

    fn read(&mut self) -> Option<Folder<'_>> {
        let index = index::completed(&self.store, &mut self.glances).ok()?;
        let known = baseline::read(&self.baseline);
        let note = known.as_ref().err().map(ToString::to_string);
        let mut folder = Folder::read(&self.store, index, &known.unwrap_or_default()).ok()?;
        folder.overview.notes.extend(note);
        Some(folder)
    }
}
