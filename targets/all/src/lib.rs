//! A crate that exists only to add every target to the program when the whole workspace is built, for example by `cargo test`.
//! `cargo run` and `cargo install` do not build this crate, and the program then has only the targets whose features were
//! selected.
