//! Looks for planted secrets in all files of a folder, also in the compressed data of reports and in archives.

use std::{collections::BTreeMap, fs, io::Read as _, path::Path};

use base64::{Engine as _, engine::general_purpose::STANDARD};

/// Returns the text of a file, followed by that of all compressed data in it.
fn text_of(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    let mut unpacked = zstd::decode_all(bytes).unwrap_or_default();
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"+/=".contains(c));
    for packed in words.filter_map(|word| STANDARD.decode(word).ok()) {
        // Most words are not compressed data.
        let _ = flate2::read::ZlibDecoder::new(&packed[..]).read_to_end(&mut unpacked);
    }
    format!("{text}{}", String::from_utf8_lossy(&unpacked))
}

/// Checks that no file in a folder, and no name of one, has any of these secrets. Returns the texts of the files by their paths.
#[track_caller]
pub fn files_without(folder: &Path, planted: &[&str]) -> BTreeMap<String, String> {
    let (mut files, mut folders) = (BTreeMap::new(), vec![folder.to_owned()]);
    while let Some(next) = folders.pop() {
        for entry in fs::read_dir(next).expect("a folder").flatten() {
            let (path, kind) = (entry.path(), entry.file_type().expect("a type"));
            if kind.is_dir() {
                folders.push(path);
            } else if kind.is_file() {
                let text = text_of(&fs::read(&path).expect("readable"));
                files.insert(path.display().to_string(), text);
            }
        }
    }
    for (path, text) in &files {
        for secret in planted {
            let line = text
                .lines()
                .chain([path.as_str()])
                .find(|line| line.contains(secret));
            assert!(line.is_none(), "{secret} is in {path}: {line:?}");
        }
    }
    files
}

/// Checks that for each of these names, some file says `redacted`. This shows that a secret was on its way there.
#[track_caller]
pub fn were_redacted(files: &BTreeMap<String, String>, names: &[&str]) {
    for name in names {
        let mut named = files.iter().filter(|(path, _)| path.ends_with(name));
        assert!(
            named.any(|(_, text)| text.contains("redacted")),
            "no {name} has a redacted secret: {:#?}",
            files.keys()
        );
    }
}
