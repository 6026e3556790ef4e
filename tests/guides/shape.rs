//! Tests that the guides stay few and short.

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
