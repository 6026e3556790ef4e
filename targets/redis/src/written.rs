//! Remembers the keys of a run, for a server that cannot list them.

use std::collections::BTreeSet;

use parking_lot::Mutex;

/// The keys that this process may have written. There is no list until [`begin`](Self::begin) is called.
#[derive(Default)]
pub(crate) struct Written(Mutex<Option<BTreeSet<Vec<u8>>>>);

impl Written {
    pub(crate) fn begin(&self) {
        self.0.lock().get_or_insert_default();
    }

    pub(crate) fn note(&self, key: &str) {
        if let Some(all) = &mut *self.0.lock() {
            all.insert(key.into());
        }
    }

    pub(crate) fn all(&self) -> Option<BTreeSet<Vec<u8>>> {
        self.0.lock().clone()
    }
}
