//! `schism import`: converts another tool's history to a journal, which is schism's own history format.

use std::path::Path;

use analysis::{Notation, jepsen::Folder};
use args::ImportArgs;
use exit::{Exit, Failure};
use output::terminal::Terminal;

use super::{export, several::parts};

/// Writes the journal.
pub(crate) fn import(args: &ImportArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let path = Path::new(&args.file);
    if let Some(run) = Folder::at(path)
        && let Some(history) = run.history()?
    {
        return Err(Failure::usage(format!(
            "{} is a directory; its history is {}",
            args.file,
            history.path.display()
        )));
    }
    if path.is_dir() && !parts::is_folder(path) {
        return Err(Failure::usage(format!(
            "{} is a directory; to convert a run's history, use `schism export`",
            args.file
        )));
    }
    // Looking into a pipe would use it up.
    if path.is_file() && files::open(path).is_ok_and(|it| it.is_none()) {
        return Err(Failure::usage(format!("{}: the file is empty", args.file)));
    }
    let told = args
        .reading
        .workload
        .as_deref()
        .map(analysis::named)
        .transpose()?;
    export::file(path, told, &args.reading, terminal)?.write(
        Notation::Journal,
        args.output.as_deref(),
        terminal,
    )
}
