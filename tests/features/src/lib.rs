//! An empty crate that selects features of dependencies; see its manifest.
