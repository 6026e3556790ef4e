//! A directory with all its files, in memory. Files have numbers, so that a rename or a hard link does not touch their contents.

use std::{
    collections::{BTreeMap, HashMap},
    ffi::OsString,
    fs,
    hash::{DefaultHasher, Hash, Hasher as _},
    io,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, lchown, symlink},
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

use crate::fuse::{file::apply, image::Change};

/// The position of a file in [`Tree::files`].
pub(super) type Id = usize;
/// The directory itself.
pub(super) const TOP: Id = 0;
/// A name in a directory.
pub(super) type Name = (Id, OsString);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Tree {
    /// Some may have no name.
    pub(super) files: Vec<File>,
    pub(super) names: Names,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Kind {
    Directory,
    Regular,
    Symlink(OsString),
    /// A socket or a pipe. It is not built again, because it means nothing without its process.
    Other,
}

#[derive(Debug, Clone, Copy, Hash, Serialize, Deserialize)]
pub(super) struct Attributes {
    pub(super) mode: u32,
    pub(super) user: u32,
    pub(super) group: u32,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct File {
    pub(super) kind: Kind,
    pub(super) attributes: Attributes,
    /// The changes that make the content.
    changes: Vec<Change>,
    pub(super) outline: Outline,
}

/// What tells one content from another. Contents that came about by the same changes have the same outline.
#[derive(Debug, Clone, Copy, Default, Hash, Serialize, Deserialize)]
pub(super) struct Outline {
    pub(super) size: u64,
    hash: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Naming {
    Link(Name, Id),
    Remove(Name),
    Rename(Name, Name),
    Exchange(Name, Name),
}

/// The names of all files.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Names {
    pub(super) entries: BTreeMap<Name, Id>,
    /// For each file, the sum of the hashes of its names. It is zero if the file has none.
    pub(super) weights: Vec<u64>,
}

pub(super) fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

impl Default for Tree {
    fn default() -> Self {
        Self {
            files: vec![File::new(Kind::Directory)],
            names: Names::default(),
        }
    }
}

impl Outline {
    /// Returns the outline after a change, which has this hash.
    pub(super) fn after(self, change: &Change, of_change: u64) -> Self {
        let size = match change {
            Change::Resize { to: 0 } => return Self::default(),
            Change::Resize { to } => *to,
            _ => self.size.max(change.written().map_or(0, |bytes| bytes.end)),
        };
        let hash = hash((self.hash, of_change));
        Self { size, hash }
    }
}

impl File {
    pub(super) fn new(kind: Kind) -> Self {
        let (mode, user, group) = (0o755, 0, 0);
        Self {
            kind,
            attributes: Attributes { mode, user, group },
            changes: Vec::new(),
            outline: Outline::default(),
        }
    }

    /// Makes a change, which has this hash.
    pub(super) fn change(&mut self, change: &Change, of_change: u64) {
        self.outline = self.outline.after(change, of_change);
        match change {
            Change::Resize { to: 0 } => self.changes.clear(),
            // Servers fill their logs with zeros in advance.
            Change::Write { at, data } if data.iter().all(|byte| *byte == 0) => {
                let (at, len, to) = (*at, data.len() as u64, self.outline.size);
                self.changes
                    .extend([Change::Resize { to }, Change::Zero { at, len }]);
            }
            change => self.changes.push(change.clone()),
        }
    }
}

impl Names {
    pub(super) fn change(&mut self, naming: &Naming) {
        match naming {
            Naming::Link(name, file) => drop(self.set(name, Some(*file))),
            Naming::Remove(name) => drop(self.set(name, None)),
            // A rename does nothing if both names are of one file.
            Naming::Rename(from, to) if self.entries.get(from) == self.entries.get(to) => {}
            Naming::Rename(from, to) => {
                let file = self.set(from, None);
                self.set(to, file);
            }
            Naming::Exchange(one, other) => {
                let file = self.set(one, self.entries.get(other).copied());
                self.set(other, file);
            }
        }
    }

    /// Gives a name to a file or to none, and returns the file that had it.
    fn set(&mut self, name: &Name, file: Option<Id>) -> Option<Id> {
        let (weight, old) = (hash(name), self.entries.remove(name));
        if let Some(old) = old {
            self.weights[old] = self.weights[old].wrapping_sub(weight);
        }
        if let Some(file) = file {
            self.weights.resize(self.weights.len().max(file + 1), 0);
            self.weights[file] = self.weights[file].wrapping_add(weight);
            self.entries.insert(name.clone(), file);
        }
        old
    }

    pub(super) fn weight(&self, file: Id) -> u64 {
        self.weights.get(file).copied().unwrap_or_default()
    }

    /// Returns all paths, each directory before its files.
    pub(super) fn paths(&self) -> Vec<(PathBuf, Id)> {
        let (mut all, mut next) = (vec![(PathBuf::new(), TOP)], 0);
        while let Some((path, dir)) = all.get(next).cloned() {
            let inside = self
                .entries
                .range((dir, OsString::new())..(dir + 1, OsString::new()));
            all.extend(inside.map(|((_, name), file)| (path.join(name), *file)));
            next += 1;
        }
        all
    }
}

impl Tree {
    /// Writes the files into an empty directory. Returns a path of each.
    pub(super) fn write(&self, top: &Path) -> io::Result<HashMap<Id, PathBuf>> {
        let mut written = HashMap::new();
        for (path, id) in self.names.paths() {
            let (path, file) = (top.join(path), &self.files[id]);
            if let Some(first) = written.get(&id) {
                fs::hard_link(first, &path)?;
                continue;
            }
            match &file.kind {
                Kind::Directory if id == TOP => {}
                Kind::Directory => fs::create_dir(&path)?,
                Kind::Regular => {
                    let out = fs::File::create_new(&path)?;
                    file.changes.iter().try_for_each(|it| apply(&out, it))?;
                }
                Kind::Symlink(to) => symlink(to, &path)?,
                Kind::Other => continue,
            }
            let Attributes { mode, user, group } = file.attributes;
            lchown(&path, Some(user), Some(group))?;
            if !matches!(file.kind, Kind::Symlink(_)) {
                fs::set_permissions(&path, fs::Permissions::from_mode(mode))?;
            }
            written.insert(id, path);
        }
        Ok(written)
    }
}

/// Returns the device and the inode number of a file.
pub(super) fn key(path: &Path) -> io::Result<(u64, u64)> {
    fs::symlink_metadata(path).map(|it| (it.dev(), it.ino()))
}
