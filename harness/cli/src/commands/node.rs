//! `schism node`: runs one of schism's own helper processes, such as a node of the embedded store or the supervisor of a lab
//! (a local cluster).

use std::{
    ffi::OsString,
    io::{self, Write as _},
    process::ExitCode,
};

use exit::Exit;

/// Runs the helper that the first argument names.
pub(crate) fn node(args: &[String]) -> ExitCode {
    #[cfg(feature = "agent")]
    {
        let all: Vec<OsString> = args.iter().map(OsString::from).collect();
        // An agent panics if schism dies before it has read the answer. That must not leave a report on the user's host.
        let report = std::panic::take_hook();
        if let Some(code) = agent::node_main(&all) {
            return code;
        }
        std::panic::set_hook(report);
    }
    let rest: Vec<OsString> = args.iter().skip(1).map(OsString::from).collect();
    match args.first().map(String::as_str) {
        Some("program") => program::node_main(&rest),
        Some("stdio") => adapter::node_main(&rest),
        Some("image") => image::node_main(&rest),
        Some("embedded") => embedded::node_main(&rest),
        Some("lab-supervisor") => lab::supervisor_main(&rest),
        Some("lab-init") => lab::node_init_main(&rest),
        Some("words") => words(&args[1..].join(" ")).into(),
        _ => Exit::Usage.into(),
    }
}

/// Splits a line as a shell would, for `action.yml`, and prints each word with a zero byte after it. Nothing in the line is expanded or run.
fn words(line: &str) -> Exit {
    // Unlike shlex, this makes no word of a backslash at the end of a line.
    let Ok(words) = shell_words::split(line) else {
        return Exit::Usage;
    };
    let text = String::from_iter(words.iter().map(|it| format!("{it}\0")));
    match io::stdout()
        .write_all(text.as_bytes())
        .and_then(|()| io::stdout().flush())
    {
        Ok(()) => Exit::Pass,
        Err(_) => Exit::Infrastructure,
    }
}
