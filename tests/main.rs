//! The integration tests of this crate. They are one program, so that they are linked only once.

mod across;
mod adapter;
mod campaign;
mod cap;
mod ci;
mod cli;
mod containers;
mod corpus;
mod embedded;
mod faults;
mod guides;
mod own_checker;
mod own_program;
mod programs;
mod released;
mod reports;
mod serve;
mod support;
mod targets;
