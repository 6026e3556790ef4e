//! Tests of the guides: their shape, and their listings.

use std::{
    fs,
    path::{Path, PathBuf},
};

use crate::support::Shell;

fn guides() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/guides")
}

/// Returns the code blocks of a guide between this heading and the next of any level, each with its language.
pub(crate) fn blocks(guide: &str, heading: &str) -> Vec<(String, String)> {
    let page = fs::read_to_string(guides().join(guide)).expect("a page");
    let (_, rest) = page
        .split_once(&format!("# {heading}\n"))
        .expect("the heading");
    let parts = Vec::from_iter(rest.split("```"));
    let within = parts
        .as_chunks()
        .0
        .iter()
        .take_while(|it| !it[0].contains("\n#"));
    let block = |prose_and_block: &[&str; 2]| {
        let block = prose_and_block[1].split_once('\n');
        let (language, text) = block.expect("a line with the language");
        (language.to_owned(), text.to_owned())
    };
    within.map(block).collect()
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

mod shape;

mod nightly {
    mod adapters;
    mod compose;
    mod own_test;
    mod regression;
}
