//! An example program that extends schism with a database (`dispenser`) and a workload (`tickets`).
//!
//! The program is also named `tickets`. To try it, run `tickets run dispenser --lab 1 --workload tickets`.

mod redis;
mod tickets;

use std::process::ExitCode;

fn main() -> ExitCode {
    schism::Registry::default()
        .target::<redis::Product>()
        .workload::<tickets::Tickets>()
        .main()
}
