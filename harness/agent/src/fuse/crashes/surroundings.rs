//! Puts back what a server has changed outside its data directories, so that a trial inherits nothing from the one before.
//!
//! The root of a node and that of an image are overlays, and their upper folders have all changes. These folders are restored directly,
//! because only that uncovers a file of the lower layer again. No server runs meanwhile, and a remount empties the overlay's caches.

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    fs::{self, File, Permissions},
    io::{self, Write as _},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, lchown, symlink},
    path::{Path, PathBuf},
    time::SystemTime,
};

use rustix::{
    fs::{CWD, FileType, Mode, XattrFlags, lgetxattr, lsetxattr, mknodat},
    mount::{MountFlags, mount_remount},
};

use super::link::Server;

/// The upper folder of the node, and the folder with the overlays of images. `harness/lab/src/root.rs` must use the same paths.
const CHANGES: &str = "/usr/lib/schism/changes";
const LAYERS: &str = "/usr/lib/schism/layers";
/// The folders in memory, and the one that all nodes share.
const VOLATILE: [&str; 3] = ["/run", "/dev/shm", "/usr/lib/schism/shared"];
/// The folders that only schism writes.
const OURS: [&str; 3] = ["/run/schism", "/run/schism-lab", "/opt/schism-releases"];
/// The mark of a folder that hides the one in the lower layer.
const OPAQUE: &str = "trusted.overlay.opaque";
/// The most bytes of a folder that are kept. The newest files come first; the oldest are those of an installation.
const MOST: u64 = 64 << 20;

/// All that a server can write besides its data directories and its logs, as it was at one time.
pub(super) struct Surroundings(Vec<(Folder, Option<Overlay>)>);

/// Where an overlay is mounted, and how.
type Overlay = (PathBuf, MountFlags);

impl Surroundings {
    pub(super) fn note(server: &Server) -> io::Result<Self> {
        let own = server.data.iter().chain(&server.logs).chain([&server.log]);
        let spared = Vec::from_iter(own.map(String::as_str).chain(OURS));
        let under = |root: &str| {
            let each = spared.iter().map(|it| format!("{root}{it}").into());
            each.collect()
        };
        let root = ("/".into(), MountFlags::empty());
        let mut all = vec![(Folder::note(CHANGES.into(), under(CHANGES))?, Some(root))];
        for image in fs::read_dir(LAYERS)? {
            let image = image?.path();
            let root = (image.join("root"), MountFlags::NODEV);
            all.push((Folder::note(image.join("upper"), Vec::new())?, Some(root)));
        }
        for path in VOLATILE {
            all.push((Folder::note(path.into(), under(""))?, None));
        }
        Ok(Self(all))
    }

    pub(super) fn restore(&self) -> io::Result<()> {
        for (folder, overlay) in &self.0 {
            if let (true, Some((root, flags))) = (folder.restore()?, overlay) {
                mount_remount(root, *flags, c"")?;
            }
        }
        Ok(())
    }
}

struct Folder {
    root: PathBuf,
    spared: Vec<PathBuf>,
    items: BTreeMap<PathBuf, Item>,
    contents: BTreeMap<PathBuf, Vec<u8>>,
}

#[derive(Debug, PartialEq)]
struct Item {
    kind: Kind,
    /// The mode, the user and the group.
    access: [u32; 3],
}

#[derive(Debug, PartialEq)]
enum Kind {
    Folder {
        is_opaque: bool,
    },
    File {
        modified: SystemTime,
        size: u64,
    },
    Link(PathBuf),
    /// A socket, a pipe, or the device that stands for a removed file.
    Special(FileType),
}

impl Folder {
    fn note(root: PathBuf, spared: Vec<PathBuf>) -> io::Result<Self> {
        let items = list(&root, &spared)?;
        let mut files = Vec::from_iter(items.iter().filter_map(|(path, it)| match it.kind {
            Kind::File { modified, size } => Some((Reverse(modified), size, path)),
            _ => None,
        }));
        files.sort();
        let (mut contents, mut room) = (BTreeMap::new(), MOST);
        for (_, size, path) in files {
            if size <= room {
                room -= size;
                contents.insert(path.clone(), fs::read(path)?);
            }
        }
        Ok(Self {
            root,
            spared,
            items,
            contents,
        })
    }

    /// Returns whether anything had changed.
    fn restore(&self) -> io::Result<bool> {
        let now = list(&self.root, &self.spared)?;
        if now == self.items {
            return Ok(false);
        }
        for (path, item) in now.iter().rev() {
            match item.kind {
                _ if self.items.get(path).is_some_and(|it| it.kind == item.kind) => {}
                _ if self.spared.iter().any(|it| it.starts_with(path)) => {}
                Kind::Folder { .. } => fs::remove_dir_all(path)?,
                _ => fs::remove_file(path)?,
            }
        }
        for (path, item) in &self.items {
            let restored = match fs::symlink_metadata(path) {
                Ok(_) if now.get(path) == Some(item) => Ok(()),
                Ok(_) => item.grant(path),
                Err(_) => self
                    .create(path, &item.kind)
                    .and_then(|()| item.grant(path)),
            };
            restored.map_err(|e| {
                io::Error::other(format!("cannot put back {}: {e}", path.display()))
            })?;
        }
        Ok(true)
    }

    fn create(&self, path: &Path, kind: &Kind) -> io::Result<()> {
        match kind {
            Kind::Folder { is_opaque: false } => fs::create_dir(path),
            Kind::Folder { is_opaque: true } => {
                fs::create_dir(path)?;
                Ok(lsetxattr(path, OPAQUE, b"y", XattrFlags::empty())?)
            }
            Kind::File { modified, .. } => {
                let why =
                    "the server changes it outside its data directory, and it is too large to keep";
                let bytes = self
                    .contents
                    .get(path)
                    .ok_or_else(|| io::Error::other(why))?;
                let mut file = File::create_new(path)?;
                file.write_all(bytes)?;
                file.set_modified(*modified)
            }
            Kind::Link(to) => symlink(to, path),
            Kind::Special(kind) => Ok(mknodat(CWD, path, *kind, Mode::empty(), 0)?),
        }
    }
}

impl Item {
    fn grant(&self, path: &Path) -> io::Result<()> {
        let [mode, user, group] = self.access;
        lchown(path, Some(user), Some(group))?;
        match self.kind {
            Kind::Link(_) => Ok(()),
            _ => fs::set_permissions(path, Permissions::from_mode(mode)),
        }
    }
}

fn list(root: &Path, spared: &[PathBuf]) -> io::Result<BTreeMap<PathBuf, Item>> {
    let all = walkdir::WalkDir::new(root)
        .min_depth(1)
        .same_file_system(true)
        .into_iter();
    let mut items = BTreeMap::new();
    for entry in all.filter_entry(|entry| spared.iter().all(|it| it != entry.path())) {
        let path = entry?.into_path();
        let about = fs::symlink_metadata(&path)?;
        let kind = match FileType::from_raw_mode(about.mode()) {
            FileType::Directory => Kind::Folder {
                is_opaque: lgetxattr(&path, OPAQUE, &mut [0u8; 1][..]).is_ok(),
            },
            FileType::RegularFile => Kind::File {
                modified: about.modified()?,
                size: about.len(),
            },
            FileType::Symlink => Kind::Link(fs::read_link(&path)?),
            other => Kind::Special(other),
        };
        let access = [about.mode() & 0o7777, about.uid(), about.gid()];
        items.insert(path, Item { kind, access });
    }
    Ok(items)
}
