//! A minimal program that has only the subcommands of `schism node`, the helpers that schism runs on nodes. The tests of this
//! crate run this program instead of the whole `schism`.

use std::{
    env,
    ffi::OsString,
    io::{self, Write},
    process::ExitCode,
};

fn main() -> ExitCode {
    let args: Vec<OsString> = env::args_os().skip(1).collect();
    if let [node, rest @ ..] = &args[..]
        && node == "node"
        && let Some(code) = schism_agent::node_main(rest)
    {
        return code;
    }
    // Ignore a write error, because it cannot be reported anywhere.
    let _ = writeln!(io::stderr(), "no such helper");
    ExitCode::FAILURE
}
