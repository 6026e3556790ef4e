//! Reads the index and the pages of hunts back: their rows, their commands and their links.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

/// Returns each part of a page that stands between two texts.
fn between<'a>(page: &'a str, before: &'a str, after: &'a str) -> impl Iterator<Item = &'a str> {
    let rests = page.split(before).skip(1);
    rests.filter_map(move |it| Some(it.split_once(after)?.0))
}

/// The index page of a folder of runs.
#[derive(Debug)]
pub(crate) struct Index {
    /// The colour of the headline.
    pub(crate) class: String,
    /// The status of each bug, by its id.
    pub(crate) bugs: BTreeMap<String, String>,
    /// The outcome of each hunt and run, by its id.
    pub(crate) outcomes: BTreeMap<String, String>,
    pub(crate) html: String,
}

impl Index {
    pub(crate) fn read(runs: &Path) -> Self {
        let html = fs::read_to_string(runs.join("index.html")).expect("an index");
        let pairs = |before, middle| {
            let all = between(&html, before, "\">").filter_map(|it| it.split_once(middle));
            BTreeMap::from_iter(all.map(|(id, word)| (id.to_owned(), word.to_owned())))
        };
        Self {
            class: between(&html, "<h1 class=\"", "\"").collect(),
            bugs: pairs("id=\"bug-", "\" data-status=\""),
            outcomes: pairs("data-id=\"", "\" data-outcome=\""),
            html: html.clone(),
        }
    }

    /// Returns the colour of the headline, and the statuses of the bugs.
    pub(crate) fn state(&self) -> (&str, Vec<&str>) {
        (
            &self.class,
            self.bugs.values().map(String::as_str).collect(),
        )
    }
}

/// Returns the commands of a page that begin with these words, as a reader would copy them.
pub(crate) fn commands(page: &str, start: &str) -> BTreeSet<String> {
    let all = between(page, "<code>", "</code>").filter(|it| it.starts_with(start));
    let plain = |it: &str| {
        it.replace("&#39;", "'")
            .replace("&#34;", "\"")
            .replace("&#38;", "&")
    };
    all.map(plain).collect()
}

/// Follows all links from `index.html`, and returns the paths that were reached. `fetch` returns what is at a path, with the text of a page.
#[track_caller]
pub(crate) fn follow(fetch: impl Fn(&str) -> Option<String>) -> BTreeSet<String> {
    let mut reached = BTreeMap::new();
    let mut open = vec![(String::new(), "index.html".to_owned())];
    while let Some((from, link)) = open.pop() {
        let (file, anchor) = link.split_once('#').unwrap_or((&link, ""));
        let mut path = Vec::from_iter(from.split('/'));
        path.pop_if(|_| !file.is_empty());
        for name in file.split('/').filter(|it| !it.is_empty()) {
            match name {
                ".." => assert!(path.pop().is_some(), "{from}: {link} leaves the folder"),
                name => path.push(name),
            }
        }
        let path = path.join("/");
        let text: &String = reached.entry(path.clone()).or_insert_with(|| {
            let text = fetch(&path).unwrap_or_else(|| panic!("{from}: {link} is dead"));
            // A run's report has its own tests, and its script makes links.
            if text.starts_with("<!doctype html>") && !path.ends_with("report.html") {
                let links = between(&text, " href=\"", "\"");
                open.extend(links.map(|it| (path.clone(), it.to_owned())));
            }
            text
        });
        let is_there = anchor.is_empty() || text.contains(&format!("id=\"{anchor}\""));
        assert!(is_there, "{from}: {link} has no anchor");
    }
    reached.into_keys().collect()
}

/// Checks that no link in a folder of runs is dead, and that each page can be reached from the index.
#[track_caller]
pub(crate) fn all_are_linked(runs: &Path) {
    let reached = follow(|path| fs::read_to_string(runs.join(path)).ok());
    let mut folders = vec![(PathBuf::new(), 0)];
    while let Some((folder, depth)) = folders.pop() {
        for entry in fs::read_dir(runs.join(&folder))
            .expect("a folder")
            .flatten()
        {
            let path = folder.join(entry.file_name());
            if entry.file_type().expect("a type").is_dir() && depth < 3 {
                folders.push((path, depth + 1));
            } else if path.extension().is_some_and(|it| it == "html") {
                assert!(
                    reached.contains(&*path.to_string_lossy()),
                    "nothing links to {path:?}"
                );
            }
        }
    }
}
