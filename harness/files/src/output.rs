//! Writes files to paths that users choose. A new file appears only when it is complete. Devices and pipes receive the data
//! directly, and are never replaced by a file.

use std::{
    fs::{self, File, Metadata, OpenOptions},
    io::{self, BufWriter, Write},
    os::unix::fs::{MetadataExt, PermissionsExt},
    path::{Path, PathBuf},
};

/// The number of bytes that are written at once.
const BUFFER: usize = 1 << 20;
/// The greatest number of symbolic links to follow.
const LINKS: usize = 40;

/// Writes a file. Symbolic links are followed. Devices and pipes receive the data directly, and `-` is standard output.
///
/// An existing file keeps its mode and owner. If writing fails, the file also keeps its old content, unless it was being
/// overwritten in place. A file is overwritten in place if it has several hard links, or if a new file with the same owner
/// cannot be created in its directory.
pub fn write(path: &Path, fill: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    if path == Path::new("-") {
        return filled(io::stdout().lock(), fill).map(drop);
    }
    let there = match fs::metadata(path) {
        Ok(there) => there,
        Err(e) if e.kind() == io::ErrorKind::NotFound => {
            return anew(&followed(path)?, None, fill);
        }
        Err(e) => return Err(e),
    };
    // A path in `/dev` or `/proc` may lead to a file that a shell has opened for this process, as `/dev/stdout` does. Append to
    // that file, to keep what it already contains. `/dev/shm` holds ordinary files.
    let handed =
        path.starts_with("/dev") && !path.starts_with("/dev/shm") || path.starts_with("/proc");
    // Open the file even if it is replaced below, to check that the user may write to it.
    let file = OpenOptions::new().write(true).append(handed).open(path)?;
    if !there.is_file() || handed {
        return filled(file, fill).map(drop);
    }
    let place = path.canonicalize()?;
    if there.nlink() == 1 && is_replaceable(&place, &there) {
        return anew(&place, Some(&there), fill);
    }
    file.set_len(0)?;
    filled(file, fill).map(drop)
}

fn filled<W: Write>(to: W, fill: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<W> {
    let mut out = BufWriter::with_capacity(BUFFER, to);
    fill(&mut out)?;
    out.into_inner().map_err(io::IntoInnerError::into_error)
}

/// Returns whether a new file can be created in the directory of `place`, with the same owner as the existing file.
fn is_replaceable(place: &Path, there: &Metadata) -> bool {
    let beside = tempfile::tempfile_in(parent(place)).and_then(|file| file.metadata());
    beside.is_ok_and(|own| own.uid() == 0 || own.uid() == there.uid())
}

/// Writes a temporary file in the directory of `place`, then renames the file to `place`.
fn anew(
    place: &Path,
    like: Option<&Metadata>,
    fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    // The user's umask is applied to the mode of a new file.
    let mode = like.map_or(0o666, |there| there.mode() & 0o7777);
    let file = tempfile::Builder::new()
        .permissions(fs::Permissions::from_mode(mode))
        .tempfile_in(parent(place))?;
    filled(file.as_file(), fill)?;
    if let Some(there) = like {
        keep(file.as_file(), there)?;
    }
    file.persist(place).map_err(|e| e.error)?;
    Ok(())
}

/// Gives a file the owner and the mode of the file that it replaces.
fn keep(file: &File, there: &Metadata) -> io::Result<()> {
    let own = file.metadata()?;
    if (own.uid(), own.gid()) != (there.uid(), there.gid()) {
        std::os::unix::fs::fchown(file, Some(there.uid()), Some(there.gid()))?;
    }
    file.set_permissions(fs::Permissions::from_mode(there.mode() & 0o7777))
}

fn parent(place: &Path) -> &Path {
    let dir = place.parent().filter(|dir| !dir.as_os_str().is_empty());
    dir.unwrap_or(Path::new("."))
}

/// Follows symbolic links and returns the path that they lead to, even if no file exists there.
fn followed(path: &Path) -> io::Result<PathBuf> {
    let mut place = path.to_owned();
    for _ in 0..LINKS {
        match fs::read_link(&place) {
            Ok(to) => place = parent(&place).join(to),
            Err(_) => return Ok(place),
        }
    }
    Err(io::Error::other("its symbolic links form a loop"))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{FileTypeExt, symlink};

    use super::*;

    fn put(path: &Path, text: &str) -> io::Result<()> {
        write(path, |out| out.write_all(text.as_bytes()))
    }

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().mode() & 0o7777
    }

    #[test]
    fn a_file_keeps_its_mode_and_a_link_keeps_its_target() {
        let dir = tempfile::tempdir().unwrap();
        let at = |name| dir.path().join(name);
        fs::write(at("own"), "old").unwrap();
        fs::set_permissions(at("own"), fs::Permissions::from_mode(0o600)).unwrap();
        symlink("own", at("link")).unwrap();
        symlink("new", at("early")).unwrap();
        fs::hard_link(at("own"), at("twin")).unwrap();
        put(&at("link"), "two names").unwrap();
        assert_eq!(fs::read_to_string(at("twin")).unwrap(), "two names");
        fs::remove_file(at("twin")).unwrap();
        put(&at("link"), "new").unwrap();
        assert_eq!(fs::read_to_string(at("own")).unwrap(), "new");
        assert_eq!(mode(&at("own")), 0o600);
        assert_eq!(fs::read_link(at("link")).unwrap(), Path::new("own"));
        put(&at("early"), "early").unwrap();
        assert_eq!(fs::read_to_string(at("new")).unwrap(), "early");
    }

    #[test]
    fn a_pipe_stays_a_pipe() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("pipe");
        let mode = rustix::fs::Mode::RUSR | rustix::fs::Mode::WUSR;
        rustix::fs::mkfifoat(rustix::fs::CWD, &path, mode).unwrap();
        let from = path.clone();
        let reader = std::thread::spawn(move || fs::read_to_string(from).unwrap());
        put(&path, "through").unwrap();
        assert_eq!(reader.join().unwrap(), "through");
        assert!(fs::metadata(&path).unwrap().file_type().is_fifo());
    }

    /// Creates a device like `/dev/null` or `/dev/full`. Only root may do this.
    fn device(path: &Path, minor: u32) {
        use rustix::fs::{CWD, FileType, Mode, makedev, mknodat};
        let mode = Mode::RUSR | Mode::WUSR;
        let made = mknodat(
            CWD,
            path,
            FileType::CharacterDevice,
            mode,
            makedev(1, minor),
        );
        made.expect("this test needs root, because it creates devices");
    }

    #[test]
    #[ignore = "needs root"]
    fn a_device_stays_a_device_and_a_full_one_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let (null, full) = (dir.path().join("null"), dir.path().join("full"));
        device(&null, 3);
        device(&full, 7);
        put(&null, "nowhere").unwrap();
        let said = put(&full, "text").unwrap_err();
        assert_eq!(said.kind(), io::ErrorKind::StorageFull);
        for path in [null, full] {
            assert!(fs::metadata(path).unwrap().file_type().is_char_device());
        }
    }

    #[test]
    fn a_failed_write_leaves_the_file_unchanged() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("x");
        put(&path, "old").unwrap();
        let broken = write(&path, |out| {
            out.write_all(b"half")?;
            Err(io::Error::other("no more"))
        });
        assert_eq!(broken.unwrap_err().to_string(), "no more");
        assert_eq!(fs::read_to_string(&path).unwrap(), "old");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_file_in_shared_memory_is_replaced_like_any_other() {
        let folder = tempfile::tempdir_in("/dev/shm").unwrap();
        let path = folder.path().join("file");
        for text in ["old", "new"] {
            write(&path, |out| out.write_all(text.as_bytes())).unwrap();
        }
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "new");
    }
}
