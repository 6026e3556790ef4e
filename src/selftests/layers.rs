//! Tests that the modules of this crate form layers: there is no dependency cycle between the top-level modules.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

/// Returns the text of a module, with its comments and tests removed. The module is a file, or a folder with all its files.
fn text_of(path: &Path) -> String {
    if path.is_dir() {
        let entries = fs::read_dir(path).expect("a folder of the crate");
        let mut paths: Vec<_> = entries
            .map(|entry| entry.expect("readable").path())
            .collect();
        paths.sort();
        return paths.iter().map(|path| text_of(path)).collect();
    }
    let text = fs::read_to_string(path).expect("a file of the crate");
    let code = text.split("#[cfg(test)]\nmod ").next().unwrap_or_default();
    let lines = code.lines().map(|line| match line.find("//") {
        Some(comment) => &line[..comment],
        None => line,
    });
    lines.flat_map(|line| [line, "\n"]).collect()
}

/// Returns the first word of a text.
fn word(text: &str) -> &str {
    let text = text.trim_start();
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_');
    &text[..end.unwrap_or(text.len())]
}

/// Returns the names that follow `crate::` in this text, including those in a list in braces.
fn names_after_crate(text: &str) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for (at, found) in text.match_indices("crate::") {
        let rest = &text[at + found.len()..];
        let Some(list) = rest.strip_prefix('{') else {
            names.insert(word(rest));
            continue;
        };
        let (mut depth, mut begins) = (1, 0);
        for (i, c) in list.char_indices() {
            match c {
                '{' => depth += 1,
                '}' => depth -= 1,
                _ => {}
            }
            if depth == 0 || (depth == 1 && c == ',') {
                names.insert(word(&list[begins..]));
                begins = i + 1;
            }
            if depth == 0 {
                break;
            }
        }
    }
    names
}

/// Returns the modules that are in a dependency cycle, and the modules that depend on a cycle. To find them, the function
/// repeatedly removes every module that uses none of the remaining modules.
fn in_cycles<'a>(
    mut needs: BTreeMap<&'a str, BTreeSet<&'a str>>,
) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
    loop {
        let left: BTreeSet<&str> = needs.keys().copied().collect();
        let before = needs.len();
        for others in needs.values_mut() {
            others.retain(|other| left.contains(other));
        }
        needs.retain(|_, others| !others.is_empty());
        if needs.len() == before {
            return needs;
        }
    }
}

#[test]
fn no_module_needs_itself_through_others() {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut texts: BTreeMap<String, String> = BTreeMap::new();
    for entry in fs::read_dir(&src).expect("the crate's source") {
        let path = entry.expect("readable").path();
        let name = path.file_stem().expect("a name").to_string_lossy();
        if !["lib", "main", "selftests"].contains(&&*name) {
            texts
                .entry(name.into_owned())
                .or_default()
                .push_str(&text_of(&path));
        }
    }
    assert!(texts.len() > 12, "too few modules found: {}", texts.len());
    let needs: BTreeMap<&str, BTreeSet<&str>> = texts
        .iter()
        .map(|(name, text)| {
            let mut others = names_after_crate(text);
            others.retain(|other| other != name && texts.contains_key(*other));
            (name.as_str(), others)
        })
        .collect();
    assert!(needs["commands"].contains("config"), "{needs:?}");
    let cycles = in_cycles(needs);
    assert!(cycles.is_empty(), "dependency cycle: {cycles:#?}");
}

#[test]
fn a_cycle_is_reported_with_the_modules_that_depend_on_it() {
    let needs = |text| names_after_crate(text);
    assert_eq!(
        needs("use crate::{a::{b, c}, d, e::F}; crate::g::h()"),
        BTreeSet::from(["a", "d", "e", "g"])
    );
    let all = BTreeMap::from([
        ("a", BTreeSet::from(["b"])),
        ("b", BTreeSet::from(["c"])),
        ("c", BTreeSet::from(["b", "d"])),
        ("d", BTreeSet::new()),
    ]);
    assert_eq!(
        in_cycles(all).into_keys().collect::<Vec<_>>(),
        ["a", "b", "c"]
    );
}
