//! An example program that extends schism with a database (`dispenser`) and a workload (`tickets`).
//!
//! To try them: `tickets run dispenser --lab 1 --workload tickets`.

mod redis;
mod tickets;

use std::process::ExitCode;

fn main() -> ExitCode {
    schism::Registry::default()
        .target::<redis::Product>()
        .workload::<tickets::Tickets>()
        .main()
}
