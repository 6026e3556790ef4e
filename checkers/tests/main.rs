//! The integration tests of this crate. They are one program, so that they are linked only once.

mod catalogue;
mod coverage;
mod findings;
mod foreign;
mod honest;
mod million;
mod support;
mod textbook;
