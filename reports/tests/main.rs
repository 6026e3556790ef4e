//! The integration tests of this crate. They are one program, so that they are linked only once.

mod across;
mod browser;
mod renderings;
mod support;
