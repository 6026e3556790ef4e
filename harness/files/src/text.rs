//! Reads small text files that people write, such as settings in YAML.

use std::{
    env, io,
    io::Read,
    path::{Path, PathBuf},
};

use serde::de::DeserializeOwned;
use serde_yaml::{Error, Value};

use crate::input;

/// The limit on the nesting depth of brackets. The YAML library also refuses very deep nesting, but takes a long time to detect it.
const DEEPEST: usize = 100;

/// Reads a whole file. A compressed file is decompressed, and UTF-16 is converted to UTF-8. Fails if the result is not valid UTF-8.
pub fn read(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    if let Some(mut source) = input::open(path)? {
        source.read_to_end(&mut bytes)?;
    }
    String::from_utf8(bytes).map_err(|e| {
        let before = &e.as_bytes()[..e.utf8_error().valid_up_to()];
        let line = before.iter().filter(|byte| **byte == b'\n').count() + 1;
        wrong(format!("line {line} is not valid UTF-8"))
    })
}

/// Reads a file of YAML. Refuses brackets that are nested too deep.
pub fn read_yaml(path: &Path) -> io::Result<String> {
    let text = read(path)?;
    match too_deep(&text) {
        None => Ok(text),
        Some(line) => Err(wrong(format!(
            "line {line}: brackets are nested more than {DEEPEST} deep"
        ))),
    }
}

/// Parses a value from YAML, with support for merge keys (`<<`), which copy the keys of another map.
pub fn from_yaml<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    // Parse the text in one step where possible, because only then do errors have a line and a column.
    if !text.contains("<<") {
        return serde_yaml::from_str(text);
    }
    let mut tree: Value = serde_yaml::from_str(text)?;
    tree.apply_merge()?;
    serde_yaml::from_value(tree)
}

fn wrong(why: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

/// Returns the first line in which brackets are nested too deep, if there is one.
fn too_deep(text: &str) -> Option<usize> {
    let (mut open, mut quote) = (0usize, None);
    for (line, text) in (1..).zip(text.lines()) {
        let mut before = b' ';
        for byte in text.bytes() {
            match (quote, byte) {
                (Some(end), _) if byte == end && before != b'\\' => quote = None,
                (Some(_), _) => {}
                (None, b'#') if before.is_ascii_whitespace() => break,
                // Within brackets, a quotation mark begins a string if it follows a space, `[`, `{`, `,` or `:`. Any other
                // quotation mark counts as part of a word, as in `it's`.
                (None, b'"' | b'\'') if open > 0 && b" [{,:".contains(&before) => {
                    quote = Some(byte);
                }
                (None, b'[' | b'{') => open += 1,
                (None, b']' | b'}') => open = open.saturating_sub(1),
                (None, _) => {}
            }
            if open > DEEPEST {
                return Some(line);
            }
            before = byte;
        }
    }
    None
}

/// Expands `~/` at the beginning of a path to the home directory, as a shell does.
pub fn home(path: PathBuf) -> PathBuf {
    match (path.strip_prefix("~"), env::var_os("HOME")) {
        (Ok(rest), Some(home)) => PathBuf::from(home).join(rest),
        _ => path,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brackets_in_strings_and_comments_are_not_counted() {
        let many = "[".repeat(DEEPEST + 1);
        assert_eq!(too_deep(&format!("a: 1\nb: {many}")), Some(2));
        for good in [
            format!("a: 1 # {many}"),
            format!("a: [\"{many}\", '{many}']"),
            "a: [b]\n".repeat(500),
            "[".repeat(DEEPEST),
            "it's: {\n  isn't: x }\n".to_owned(),
        ] {
            assert_eq!(too_deep(&good), None, "{good}");
        }
    }

    #[test]
    fn a_merge_key_copies_the_keys_of_another_map() {
        type Maps = std::collections::BTreeMap<String, std::collections::BTreeMap<String, u8>>;
        let maps: Maps = from_yaml("a: &a { x: 1, y: 2 }\nb: { <<: *a, y: 3 }\n").unwrap();
        assert_eq!((maps["b"]["x"], maps["b"]["y"]), (1, 3));
    }

    #[test]
    fn invalid_utf8_is_reported_with_its_line() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("x.yaml");
        std::fs::write(&path, b"a: 1\nb: gr\xfcn\n").unwrap();
        assert_eq!(
            read(&path).unwrap_err().to_string(),
            "line 2 is not valid UTF-8"
        );
    }
}
