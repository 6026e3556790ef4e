//! Tests that run the listings of the guides.

use std::{fs, path::Path};

use crate::support::Shell;

/// Returns the code blocks of a guide, each with its language.
pub(crate) fn blocks(guide: &str) -> Vec<(String, String)> {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/guides");
    let page = fs::read_to_string(page.join(guide)).expect("a page");
    let parts = page.split("```").skip(1).step_by(2);
    let block = |part: &str| {
        let (language, text) = part.split_once('\n').expect("a line with the language");
        (language.to_owned(), text.to_owned())
    };
    parts.map(block).collect()
}

/// Writes a listing to the file that the comment in its first line names, under `folder`. Returns that name, if there is one.
fn save<'t>(shell: &Shell, folder: &str, text: &'t str) -> Option<&'t str> {
    let first = text.lines().next()?;
    let name = first.strip_prefix("# ").or(first.strip_prefix("// "))?;
    let path = shell.path().join(folder).join(name);
    fs::create_dir_all(path.parent()?).expect("writable");
    fs::write(path, text).expect("writable");
    Some(name)
}

/// Returns a PATH on which the schism under test comes first.
fn path() -> String {
    let ours = Path::new(env!("CARGO_BIN_EXE_schism")).parent();
    let others = std::env::var("PATH").expect("a path");
    format!("{}:{others}", ours.expect("a folder").display())
}

mod nightly {
    mod compose;
    mod regression;
}
