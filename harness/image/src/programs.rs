//! Finds the programs of an image that belong to its server. A node runs these from the image, and its general tools from its own files,
//! so an image needs no shell.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use regex::Regex;
use serde::{Deserialize, Serialize};

use crate::{Image, layers::inside, list};

/// The folders that mostly have general tools.
const GENERAL: [&str; 4] = ["/bin", "/sbin", "/usr/bin", "/usr/sbin"];
/// In those, a program belongs to the server if this many first letters of their names agree: `redis-server` and `redis-cli`.
const STEM: usize = 4;

/// The server's part of an image. All paths are as the image sees them.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Programs {
    /// The path of each program, by its name.
    pub(crate) paths: BTreeMap<String, PathBuf>,
    /// The folder of the server's libraries, if it is a Java program.
    pub(crate) jars: Option<PathBuf>,
    /// Whether the server's file was found.
    pub(crate) has_server: bool,
}

/// Finds the programs. `server` has shell patterns for the name of the server's file.
pub(crate) fn of(image: &Image, server: &[&str]) -> Programs {
    let root = image.root();
    let search = image
        .environment()
        .filter(|(name, _)| *name == "PATH")
        .last();
    let mut folders = Vec::from_iter(search.unwrap_or_default().1.split(':').map(PathBuf::from));
    let patterns = server
        .iter()
        .map(|it| it.replace('.', r"\.").replace('*', ".*"));
    let patterns = Vec::from_iter(patterns.filter_map(|it| Regex::new(&format!("^{it}$")).ok()));
    let is_server = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        patterns.iter().any(|it| it.is_match(&name)) && (is_jar(path) || runs(&root, path))
    };
    let on_path = folders
        .iter()
        .flat_map(|it| listed(&root, it))
        .find(is_server);
    let found = on_path.or_else(|| {
        let all = walkdir::WalkDir::new(&root).sort_by_file_name().into_iter();
        let all = all.flatten().take_while(|_| !patterns.is_empty());
        let all =
            all.filter_map(|it| Some(Path::new("/").join(it.path().strip_prefix(&root).ok()?)));
        // Debian has a script of the server's name for starting it at boot.
        all.filter(|it| !it.starts_with("/etc")).find(is_server)
    });
    let mut programs = Programs {
        has_server: found.is_some(),
        ..Programs::default()
    };
    let starts = [image.config.entrypoint(), image.config.cmd()];
    let mut kin = Vec::from_iter(
        starts
            .into_iter()
            .filter_map(|it| list(it).first().map(PathBuf::from)),
    );
    match found {
        Some(jar) if is_jar(&jar) => {
            programs.jars = jar.parent().map(Path::to_owned);
            kin.push("java".into());
        }
        Some(program) => {
            folders.splice(..0, program.parent().map(Path::to_owned));
            programs.paths.insert(name(&program), program.clone());
            kin.push(program);
        }
        None => {}
    }
    let stems = Vec::from_iter(
        kin.iter()
            .filter_map(|it| Some(name(it).get(..STEM)?.to_owned())),
    );
    for folder in folders {
        let is_general =
            folder.parent().is_none() || GENERAL.iter().any(|it| folder == Path::new(it));
        for path in listed(&root, &folder) {
            let name = name(&path);
            if (!is_general || stems.iter().any(|it| name.starts_with(it))) && runs(&root, &path) {
                programs.paths.entry(name).or_insert(path);
            }
        }
    }
    programs
}

fn name(path: &Path) -> String {
    path.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

fn is_jar(path: &Path) -> bool {
    path.extension().is_some_and(|it| it == "jar")
}

fn runs(root: &Path, path: &Path) -> bool {
    let about = inside(root, path).and_then(fs::metadata);
    about.is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0)
}

fn listed(root: &Path, folder: &Path) -> Vec<PathBuf> {
    let entries = inside(root, folder)
        .and_then(fs::read_dir)
        .into_iter()
        .flatten();
    entries
        .flatten()
        .map(|it| folder.join(it.file_name()))
        .collect()
}
