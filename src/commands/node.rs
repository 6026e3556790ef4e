//! `schism node`: runs one of schism's own helper processes, such as a node of the embedded store or the supervisor of a lab
//! (a local cluster).

use std::{ffi::OsString, process::ExitCode};

/// Runs the helper that the first argument names.
pub(crate) fn node(args: &[String]) -> ExitCode {
    #[cfg(feature = "agent")]
    {
        let all: Vec<OsString> = args.iter().map(OsString::from).collect();
        if let Some(code) = agent::node_main(&all) {
            return code;
        }
    }
    let rest: Vec<OsString> = args.iter().skip(1).map(OsString::from).collect();
    match args.first().map(String::as_str) {
        Some("program") => program::node_main(&rest),
        Some("stdio") => adapter::node_main(&rest),
        Some("image") => image::node_main(&rest),
        Some("embedded") => embedded::node_main(&rest),
        Some("lab-supervisor") => lab::supervisor_main(&rest),
        Some("lab-init") => lab::node_init_main(&rest),
        _ => subject::exit::Exit::Usage.into(),
    }
}
