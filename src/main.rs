//! The entry point of the program `schism`: sets the memory allocator, and calls the library's `main`.

use std::process::ExitCode;

#[path = "process/memory.rs"]
mod memory;

#[global_allocator]
static MEMORY: memory::LargePages = memory::LargePages;

fn main() -> ExitCode {
    schism::main()
}
