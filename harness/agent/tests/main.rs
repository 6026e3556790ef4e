//! The integration tests of this crate. They are one program, so that they are linked only once.

mod clock;
mod fuse;
mod pressure;
mod spoil;
