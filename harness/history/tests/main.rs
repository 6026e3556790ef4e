//! The integration tests of this crate. They are one program, so that they are linked only once.

mod foreign;
mod foreign_corpora;
mod fuzz;
mod journal;
mod nemesis;
mod round_trip;
