//! `schism index`: regenerates the page that gives an overview of all runs.

use args::IndexArgs;
use exit::{Exit, Failure};
use output::terminal::Terminal;
use reports::number::count;
use store::publish::{baseline, index};

/// Writes the page and prints its path. With `--track-record`, instead writes a table of what each test case has found.
pub(crate) fn index(args: &IndexArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let store = terminal.store()?;
    if args.rebuild {
        index::rebuild(&store)?;
    }
    if let Some(file) = &args.track_record {
        return super::track_record::write(file, &args.configs, &index::read(&store)?, terminal);
    }
    let folder = index::folder(&store, &baseline::read(terminal.baseline())?)?;
    let (page, all, index) = (folder.write()?, &folder.overview, &folder.overview.index);
    for note in &all.notes {
        terminal.say(&format!("⚠ {note}\n"));
    }
    if index.unreadable > 0 {
        terminal.say(&format!(
            "{} lines of the index are unreadable; rebuild it with `schism index --rebuild`\n",
            index.unreadable
        ));
    }
    terminal.print(&format!(
        "{}\n{}, {} runs, {} findings: {}\n",
        folder.night().headline(),
        count(all.hunts.len() as u64, "hunt", "hunts"),
        index.entries.len(),
        all.bugs.len(),
        page.display()
    ));
    Ok(Exit::Pass)
}
