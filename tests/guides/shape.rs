//! Tests that the guides stay few and short, and that the reference stays short and has examples.

use std::fs;

use super::guides;

/// The guides, in the order of a user's tasks.
const GUIDES: [&str; 13] = [
    "first-hour",
    "how-it-works",
    "adapters",
    "own-test",
    "places",
    "workloads",
    "faults",
    "hunt",
    "bugs",
    "nightly",
    "from-jepsen",
    "theory",
    "troubleshooting",
];

fn page(name: &str) -> String {
    let read = fs::read_to_string(guides().join(format!("{name}.md")));
    read.unwrap_or_else(|error| panic!("{name}: {error}"))
}

#[test]
fn the_guides_have_at_most_twenty_thousand_words() {
    let words = GUIDES.map(|name| (name, page(name).split_whitespace().count()));
    let total: usize = words.iter().map(|(_, words)| words).sum();
    assert!(
        total <= 20_000,
        "{total} words; leave something out, or move rules to docs/reference: {words:?}"
    );
}

#[test]
fn the_only_other_page_has_the_notes_on_upgrading() {
    for entry in fs::read_dir(guides()).expect("a folder") {
        let path = entry.expect("an entry").path();
        let name = path.file_stem().and_then(|it| it.to_str()).expect("a name");
        assert!(
            GUIDES.contains(&name) || name == "upgrading",
            "{name} escapes the limit on words"
        );
    }
}

/// Returns the names and texts of the reference's pages that are not generated.
fn written_reference() -> Vec<(String, String)> {
    let folder = fs::read_dir(guides().with_file_name("reference")).expect("a folder");
    let paths = folder.map(|entry| entry.expect("an entry").path());
    let pages = paths.filter(|path| path.extension().is_some_and(|it| it == "md"));
    let read = pages.map(|path| {
        (
            path.display().to_string(),
            fs::read_to_string(path).expect("a page"),
        )
    });
    read.filter(|(_, text)| !text.contains("<!-- Generated"))
        .collect()
}

#[test]
fn the_written_reference_has_at_most_twenty_two_thousand_words() {
    let pages = written_reference();
    let words = pages
        .iter()
        .map(|(_, text)| text.split_whitespace().count());
    let total: usize = words.sum();
    assert!(
        (10_000..=22_000).contains(&total),
        "{total} words; leave something out, or move a rule to the code that it explains"
    );
}

#[test]
fn each_page_of_the_reference_shows_an_example_before_its_first_section() {
    for (name, text) in written_reference() {
        let opening = text.split("\n## ").next().unwrap_or_default();
        assert!(opening.contains("\n```"), "{name} opens without an example");
    }
}
