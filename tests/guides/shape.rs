//! Tests that the guides stay few and short, and that the paths which releases have named still lead somewhere.

use std::fs;

use super::guides;

/// The guides, in the order of a user's tasks.
const GUIDES: [&str; 12] = [
    "first-hour",
    "how-it-works",
    "adapters",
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

/// Former guides that the messages or the pages of a release name.
const POINTERS: [&str; 8] = [
    "applications",
    "disk",
    "histories",
    "images",
    "nodes",
    "own-node",
    "servers",
    "versions",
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
fn any_other_page_is_a_pointer_or_the_notes_on_upgrading() {
    for name in POINTERS {
        let page = page(name);
        assert!(page.lines().count() <= 3 && page.contains("]("), "{name}");
    }
    for entry in fs::read_dir(guides()).expect("a folder") {
        let path = entry.expect("an entry").path();
        let name = path.file_stem().and_then(|it| it.to_str()).expect("a name");
        assert!(
            GUIDES.contains(&name) || POINTERS.contains(&name) || name == "upgrading",
            "{name} escapes the limit on words"
        );
    }
}
