//! Applies a layer to a folder, as the OCI specification describes under "Image Layer Filesystem Changeset".
//!
//! A layer is not trusted. Each path in it is resolved as if the folder were the root of the filesystem, so neither `..` nor a link can
//! lead outside.

use std::{
    collections::BTreeSet,
    ffi::OsStr,
    fs::{self, File, Permissions},
    io::{self, BufRead as _, BufReader, Read},
    os::unix::{ffi::OsStrExt as _, fs::PermissionsExt as _},
    path::{Component, Path, PathBuf},
};

use sha2::{Digest as _, Sha256};
use tar::EntryType;

/// The prefix of a name that removes a file of the layers below.
const WHITEOUT: &[u8] = b".wh.";
/// After that prefix, the name that removes all that the layers below have in the directory.
const OPAQUE: &[u8] = b".wh..opq";
/// The most links in one path, as in Linux.
const LINKS: u8 = 40;

/// Returns the SHA-256 sum of these bytes, in hexadecimal digits.
pub(crate) fn sum(bytes: &[u8]) -> String {
    hex(Sha256::new_with_prefix(bytes))
}

fn hex(hash: Sha256) -> String {
    hash.finalize()
        .iter()
        .map(|it| format!("{it:02x}"))
        .collect()
}

/// Returns the place that `path` names for a process whose root is `root`. No part of the result below `root` is a link. It need not
/// exist.
pub(crate) fn inside(root: &Path, path: &Path) -> io::Result<PathBuf> {
    let (mut found, mut rest, mut links) = (PathBuf::new(), path.to_owned(), 0);
    loop {
        let mut parts = rest.components();
        let Some(part) = parts.next() else {
            return Ok(root.join(found));
        };
        let mut next = parts.as_path().to_owned();
        match part {
            Component::RootDir => found.clear(),
            Component::ParentDir => _ = found.pop(),
            Component::CurDir | Component::Prefix(_) => {}
            Component::Normal(name) => match fs::read_link(root.join(&found).join(name)) {
                Ok(_) if links == LINKS => return Err(rustix::io::Errno::LOOP.into()),
                Ok(to) => (links, next) = (links + 1, to.join(next)),
                Err(e) => match e.kind() {
                    io::ErrorKind::InvalidInput | io::ErrorKind::NotFound => found.push(name),
                    _ => return Err(e),
                },
            },
        }
        rest = next;
    }
}

/// Like [`inside`], but does not follow the last part. Returns `None` if the path ends in no name.
fn entry_at(root: &Path, path: &Path) -> io::Result<Option<PathBuf>> {
    let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else {
        return Ok(None);
    };
    Ok(Some(inside(root, parent)?.join(name)))
}

/// Creates a directory and those above it, so that everybody can enter them whatever the umask is.
pub(crate) fn directory(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    path.parent().map_or(Ok(()), directory)?;
    match fs::create_dir(path) {
        // Another program of the image is starting, too.
        Err(_) if path.is_dir() => Ok(()),
        made => made.and_then(|()| fs::set_permissions(path, Permissions::from_mode(0o755))),
    }
}

/// Removes whatever is at a path, without following a link.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(it) if it.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(_) => Ok(()),
    }
}

/// Removes what the layers below have at `path`. `own` has the paths that this layer has written, with their parents.
fn white_out(path: &Path, own: &BTreeSet<PathBuf>) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        _ if !own.contains(path) => remove(path),
        Ok(it) if it.is_dir() => fs::read_dir(path)?.try_for_each(|it| white_out(&it?.path(), own)),
        _ => Ok(()),
    }
}

/// A reader that sums what it reads. It fills up the last block of an archive, which some tools leave short.
struct Summing<R> {
    from: R,
    sum: Sha256,
    within_block: usize,
}

impl<R: Read> Read for Summing<R> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        const BLOCK: usize = 512;
        let mut size = self.from.read(to)?;
        self.sum.update(&to[..size]);
        if size == 0 {
            size = to.len().min((BLOCK - self.within_block) % BLOCK);
            to[..size].fill(0);
        }
        self.within_block = (self.within_block + size) % BLOCK;
        Ok(size)
    }
}

/// Applies a tar archive, which may be compressed. Returns the sum of the uncompressed archive.
pub(crate) fn apply(file: File, root: &Path) -> io::Result<String> {
    let mut file = BufReader::new(file);
    let plain: Box<dyn Read> = match file.fill_buf()? {
        [0x1f, 0x8b, ..] => Box::new(flate2::bufread::MultiGzDecoder::new(file)),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => Box::new(zstd::Decoder::with_buffer(file)?),
        _ => Box::new(file),
    };
    let mut archive = tar::Archive::new(Summing {
        from: plain,
        sum: Sha256::new(),
        within_block: 0,
    });
    archive.set_preserve_permissions(true);
    archive.set_preserve_ownerships(rustix::process::geteuid().is_root());
    let mut own = BTreeSet::new();
    for entry in archive.entries()? {
        let mut entry = entry?;
        let path = entry.path()?.into_owned();
        let placed = place(&mut entry, &path, root, &mut own);
        placed.map_err(|e| io::Error::new(e.kind(), format!("{path:?}: {e}")))?;
    }
    let mut rest = archive.into_inner();
    io::copy(&mut rest, &mut io::sink())?;
    Ok(hex(rest.sum))
}

fn place(
    entry: &mut tar::Entry<'_, impl Read>,
    path: &Path,
    root: &Path,
    own: &mut BTreeSet<PathBuf>,
) -> io::Result<()> {
    let invalid = |why: &str| io::Error::new(io::ErrorKind::InvalidData, why);
    let Some(to) = entry_at(root, path)? else {
        return Ok(());
    };
    let (parent, name) = (
        to.parent().unwrap_or(root),
        to.file_name().unwrap_or_default(),
    );
    directory(parent)?;
    let written = to.ancestors().take_while(|it| it.starts_with(root));
    own.extend(written.map(Path::to_owned));
    match name.as_bytes().strip_prefix(WHITEOUT) {
        Some(OPAQUE) => return white_out(parent, own),
        Some(b"" | b"." | b"..") => return Err(invalid("a whiteout must name a file")),
        Some(gone) => return white_out(&parent.join(OsStr::from_bytes(gone)), own),
        None => {}
    }
    let kind = entry.header().entry_type();
    if !(kind.is_dir() && fs::symlink_metadata(&to).is_ok_and(|it| it.is_dir())) {
        remove(&to)?;
    }
    match kind {
        EntryType::Link => {
            let from = entry.link_name()?.map(|from| entry_at(root, &from));
            let from = from.transpose()?.flatten();
            fs::hard_link(
                from.ok_or_else(|| invalid("a hard link must name a file"))?,
                &to,
            )
        }
        // A node has devices of its own.
        EntryType::Char | EntryType::Block | EntryType::Fifo => Ok(()),
        _ => entry.unpack(&to).map(drop),
    }
}
