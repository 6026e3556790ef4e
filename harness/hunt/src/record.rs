//! Finds and merges the records of hunts, which [`store::publish::hunts`] keeps.

use std::path::PathBuf;

use exit::Failure;
use output::terminal::Terminal;
use reports::hunt::{Bug, Standing};
use runner::store::{RunDir, Store};
use store::publish::hunts;
pub(super) use store::publish::hunts::{Record, folder, map, write};

use super::screen;

/// Returns the path of a run within the folder of runs.
pub(super) fn path_of(dir: &RunDir) -> String {
    let parts = Vec::from_iter(dir.path().iter());
    let last = PathBuf::from_iter(&parts[parts.len().saturating_sub(3)..]);
    last.display().to_string()
}

/// Reads all records of a folder of runs, the oldest first. One that cannot be read is skipped with a warning.
pub fn read_all(store: &Store, terminal: &Terminal) -> Vec<Record> {
    let (records, skipped) = hunts::read_all(store);
    for why in skipped {
        terminal.say(&format!("⚠ {why}\n"));
    }
    records
}

/// Returns the bug with this id, and the last record that has it.
pub fn find(id: &str, store: &Store, terminal: &Terminal) -> Option<(Record, Bug)> {
    read_all(store, terminal)
        .into_iter()
        .rev()
        .find_map(|record| {
            let named = record.hunt.bugs.iter().find(|bug| bug.id.as_str() == id);
            let joined = || {
                record
                    .bug(&id.parse().ok()?)
                    .filter(|it| record.causes.contains_key(&it.id))
            };
            let bug = named.or_else(joined)?.clone();
            Some((record, bug))
        })
}

/// Copies records into a folder of runs. Those of one release are also shown together, on a page and in the terminal.
pub fn merge(mut new: Vec<Record>, store: &Store, terminal: &Terminal) -> Result<(), Failure> {
    // Of two copies of a record, the later one counts.
    let there = read_all(store, terminal);
    for record in &mut new {
        let later =
            |it: &&Record| it.hunt.id == record.hunt.id && it.hunt.seconds > record.hunt.seconds;
        if let Some(later) = there.iter().find(later) {
            *record = later.clone();
        }
    }
    new.sort_by(|a, b| (a.hunt.id.cmp(&b.hunt.id)).then(b.hunt.seconds.total_cmp(&a.hunt.seconds)));
    new.dedup_by(|a, b| a.hunt.id == b.hunt.id);
    for record in &new {
        record.write(store, &record.moments)?;
    }
    while !new.is_empty() {
        let mut sum = new.remove(0);
        let first = sum.clone();
        let others = Vec::from_iter(new.extract_if(.., |it| it.is_like(&first)));
        others.iter().for_each(|other| sum.add(other));
        let hunt = &mut sum.hunt;
        hunt.clusters.sort_by(|a, b| a.began.total_cmp(&b.began));
        if !others.is_empty() {
            hunt.shard = Some(format!("merged with {} more", others.len()));
        }
        let (page, map, hunt) = (sum.write_merged(store)?, map(&sum.moments), &sum.hunt);
        for bug in hunt
            .listed()
            .into_iter()
            .filter(|b| b.standing != Standing::Documented)
        {
            terminal.say(&screen::entry(hunt, bug, store.root()));
        }
        let (headline, work) = (hunt.headline(), hunt.work(&map));
        let (rest, page) = (screen::besides(hunt, &map), page.display());
        terminal.say(&format!("{headline}: {work}\n{rest}page  {page}\n"));
    }
    Ok(())
}
