//! `schism merge`: copies the runs of several machines into one store (a folder of runs). If a campaign (a batch of runs) was split
//! into shards, the command also joins the shards' records into one. Hunts are copied, too, and shown on one page.

use std::{fs, path::Path};

use args::{MergeArgs, OnUnknown};
use campaign::Suite;
use exit::{Exit, Failure};
use output::terminal::Terminal;
use reports::across::Index;
use runner::store::{RunState, Store, safe_name};
use store::publish::{baseline, ci::Ci, index};

use super::campaign_report;

/// Copies the runs that the destination does not have yet, and prints how many were copied.
pub(crate) fn merge(args: &MergeArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let store = terminal.store()?;
    let (mut suites, mut hunts) = (Vec::new(), Vec::new());
    let (mut copied, mut there, mut left) = (0, 0, 0);
    let mut others = Vec::new();
    // Nothing is copied until all folders are known to exist.
    for from in &args.from {
        if !from.is_dir() {
            return Err(Failure::usage(format!(
                "{} is not a folder",
                from.display()
            )));
        }
        let other = Store::open(from.clone())?;
        if other.root() == store.root() {
            return Err(Failure::usage(format!(
                "{} is the destination, so it cannot also be a source",
                from.display()
            )));
        }
        others.push(other);
    }
    for other in others {
        let mut broken = None;
        suites.extend(suites_of(&other)?);
        hunts.extend(hunt::read_all(&other, terminal));
        let mut lines = index::read(&other)?.entries;
        lines.retain(|line| line.gone);
        for run in other.list()? {
            let parts = [&run.case, &run.faults, &run.id];
            // Skip runs in progress, because they are incomplete. Also skip names that are not safe as file names, because the
            // source folder is untrusted.
            if run.state == RunState::Running || parts.iter().any(|p| safe_name(p) != **p) {
                left += 1;
                continue;
            }
            let parent = store.root().join(&run.case).join(&run.faults);
            if parent.join(&run.id).exists() {
                there += 1;
                continue;
            }
            if let Err(e) = copy_whole(&run.path, &parent, &run.id) {
                broken = Some(format!(
                    "cannot copy {}: {e}; {copied} runs were already copied; run `schism merge` again to continue",
                    run.id
                ));
                break;
            }
            lines.extend(index::sealed(&run));
            copied += 1;
        }
        // If both indexes have a line about the same run, keep the line of the destination.
        store.replace_index(|text| {
            let ours = Index::parse(&text).entries;
            Index::new(lines.into_iter().chain(ours)).to_jsonl()
        })?;
        if let Some(why) = broken {
            return Err(Failure::infrastructure(why));
        }
    }
    let (joined, others) = campaign::join(suites);
    for suite in joined.iter().chain(&others) {
        store.write_suite(&suite.suite, suite)?;
    }
    let more = match left {
        0 => String::new(),
        n => format!(", {n} skipped (still running, or with an invalid name)"),
    };
    terminal.print(&format!(
        "{copied} runs copied, {there} already present{more}\n"
    ));
    for suite in &joined {
        terminal.say(&campaign::table(suite, terminal));
        let trouble =
            campaign_report::tell(suite, &store, &Ci::none(), OnUnknown::default(), terminal);
        for what in trouble {
            terminal.say(&format!("⚠ {what}\n"));
        }
    }
    let hunted = !hunts.is_empty();
    hunt::merge(hunts, &store, terminal)?;
    index::render(&store, &baseline::read(terminal.baseline())?)?;
    if copied + there + left == 0 && !hunted {
        terminal.say("no runs in these folders: nothing was tested\n");
        return Ok(Exit::Unknown);
    }
    Ok(Exit::Pass)
}

/// Reads the suites (the records of campaigns) of a store. Skips an unreadable suite instead of failing, so that its runs are
/// still copied.
fn suites_of(store: &Store) -> Result<Vec<Suite>, Failure> {
    let paths = store.suites()?.into_iter();
    Ok(paths
        .filter_map(|(_, path)| Suite::read(&path).ok())
        .collect())
}

/// Copies a run under a temporary name and then renames it, so that nobody sees an incomplete run.
fn copy_whole(from: &Path, parent: &Path, id: &str) -> std::io::Result<()> {
    fs::create_dir_all(parent)?;
    let nascent = parent.join(format!(".{id}.{}", std::process::id()));
    let made = copy(from, &nascent).and_then(|()| fs::rename(&nascent, parent.join(id)));
    if made.is_err() {
        // Try to clean up. If this fails, too, only the first error is reported.
        let _ = fs::remove_dir_all(&nascent);
    }
    made
}

/// Copies files and folders. It skips links, sockets and the like, which no run creates.
fn copy(from: &Path, to: &Path) -> std::io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let kind = entry.file_type()?;
        let to = to.join(entry.file_name());
        if kind.is_dir() {
            copy(&entry.path(), &to)?;
        } else if kind.is_file() {
            fs::copy(entry.path(), to)?;
        }
    }
    Ok(())
}
