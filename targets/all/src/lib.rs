//! An empty crate that enables schism's feature `all`, which adds every target (system under test) to the program. Cargo unifies
//! features, so any build of the whole workspace, such as `cargo test`, includes all targets. `cargo run` and `cargo install` do
//! not build this crate, so they include only the targets whose features were selected.
