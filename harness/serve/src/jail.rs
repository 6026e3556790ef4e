//! Opens the file that an HTTP request names, and guarantees that the file lies in the folder where schism stores its runs.
//!
//! There are three safeguards:
//!
//! - The path of a request is decoded once, and must then consist of plain names ([`parse`]). A plain name is not
//!   empty, hidden or `..`, and contains no separator, NUL or other control character.
//! - The path must name something in a run, or one of a few files next to the runs ([`Jail::file`]). So even if a user
//!   serves a home folder by mistake, only the runs in it are exposed.
//! - The kernel resolves the rest of the path, after the run's id, without leaving the folder of the run (`openat2`
//!   with `RESOLVE_BENEATH`). It does not follow a link that leads out of the run, even if somebody changes the folder
//!   at the same time. If the kernel has no `openat2`, or a sandbox forbids it, the folders of the path are opened one
//!   by one, and no link is followed at all.

use std::{
    fs::File,
    io,
    os::fd::{AsFd, OwnedFd},
    path::Path,
};

use reports::across::BESIDE;
use runner::store::is_run_id;
use rustix::{
    fs::{FileType, Mode, OFlags, ResolveFlags, fstat, openat, openat2},
    io::Errno,
};

/// The greatest length of a request's path, in bytes.
const LONGEST: usize = 1024;

/// A folder that no request can leave.
#[derive(Debug)]
pub(crate) struct Jail {
    root: OwnedFd,
}

impl Jail {
    /// Opens the folder.
    pub(crate) fn open(root: &Path) -> io::Result<Self> {
        let flags = OFlags::PATH | OFlags::DIRECTORY | OFlags::CLOEXEC;
        let root = openat(rustix::fs::CWD, root, flags, Mode::empty())?;
        Ok(Self { root })
    }

    /// Opens a regular file of a run, `CASE/FAULTS/RUN/…`, or one of the files next to the runs. Returns `None` for
    /// everything else, whether or not it exists.
    pub(crate) fn file(&self, names: &[String]) -> Option<File> {
        // The file is opened without blocking, because opening a named pipe would otherwise wait for a writer.
        let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
        let file = match names {
            [name] if name == "index.jsonl" || BESIDE.iter().any(|it| it.0 == name) => {
                step_by_step(&self.root, names, flags)
            }
            [_, _, run, _, ..] if is_run_id(run) => {
                let folder = OFlags::PATH | OFlags::DIRECTORY | OFlags::CLOEXEC;
                let run = step_by_step(&self.root, &names[..3], folder).ok()?;
                beneath(&run, &names[3..], flags)
            }
            _ => return None,
        };
        let file = file.ok()?;
        let kind = FileType::from_raw_mode(fstat(&file).ok()?.st_mode);
        (kind == FileType::RegularFile).then(|| File::from(file))
    }
}

/// Opens a path below a folder. Links are followed if they lead to a place below the folder.
fn beneath(folder: &OwnedFd, names: &[String], flags: OFlags) -> io::Result<OwnedFd> {
    let within = ResolveFlags::BENEATH | ResolveFlags::NO_MAGICLINKS;
    match openat2(folder, names.join("/"), flags, Mode::empty(), within) {
        Err(Errno::NOSYS | Errno::PERM) => step_by_step(folder, names, flags),
        opened => Ok(opened?),
    }
}

/// Opens a path below a folder without following any link.
fn step_by_step(folder: &OwnedFd, names: &[String], flags: OFlags) -> io::Result<OwnedFd> {
    let (last, folders) = names.split_last().ok_or(io::ErrorKind::NotFound)?;
    let mut at = folder.try_clone()?;
    let step = OFlags::PATH | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    for name in folders {
        at = openat(at.as_fd(), name.as_str(), step, Mode::empty())?;
    }
    let flags = flags | OFlags::NOFOLLOW;
    Ok(openat(at.as_fd(), last.as_str(), flags, Mode::empty())?)
}

/// Splits the path of a request, such as `/a/b%20c`, into names. Returns `None` if any of them is not a plain name.
pub(crate) fn parse(path: &str) -> Option<Vec<String>> {
    let path = path.strip_prefix('/').filter(|p| p.len() <= LONGEST)?;
    path.split('/').map(name).collect()
}

fn name(part: &str) -> Option<String> {
    let name = percent_encoding::percent_decode_str(part)
        .decode_utf8()
        .ok()?
        .into_owned();
    let plain = |c: char| !c.is_control() && !matches!(c, '/' | '\\');
    // Hidden names are refused, because schism uses them for locks and incomplete files.
    (!name.is_empty() && !name.starts_with('.') && name.chars().all(plain)).then_some(name)
}

#[cfg(test)]
mod tests {
    use std::{fs, io::Read, os::unix::fs::symlink};

    use super::*;

    #[test]
    fn a_path_is_refused_unless_all_its_names_are_plain() {
        let names = |path| parse(path).map(|names| names.join("|"));
        for (path, wanted) in [
            ("/a", "a"),
            ("/a/b%20c/d.txt", "a|b c|d.txt"),
            ("/a/%64.txt", "a|d.txt"),
            ("/a/%252e%252e", "a|%2e%2e"),
            ("/%/%2/%zz", "%|%2|%zz"),
            ("/%E2%9C%93", "✓"),
        ] {
            assert_eq!(names(path).as_deref(), Some(wanted), "{path}");
        }
        for path in [
            "",
            "/",
            "a",
            "//a",
            "/a//b",
            "/a/",
            "/..",
            "/a/../b",
            "/a/..",
            "/./a",
            "/%2e%2e/a",
            "/%2E%2e/a",
            "/.%2e/a",
            "/a%2fb",
            "/a%2f..%2fb",
            "/..%2f",
            "/a%5cb",
            "/a\\b",
            "/a%00",
            "/a%00.html",
            "/%0a",
            "/%7f",
            "/%ff",
            "/%c0%ae%c0%ae/a",
            "/.index.lock",
            "/a/.hidden",
            "/%c2%85",
        ] {
            assert_eq!(names(path), None, "{path}");
        }
        assert_eq!(parse(&format!("/{}", "a".repeat(LONGEST + 1))), None);
    }

    #[test]
    fn links_cannot_leave_a_run_and_only_regular_files_are_opened() {
        const RUN: &str = "a/b/20261121T024512Z-k3f9";
        let dir = tempfile::tempdir().unwrap();
        let (root, outside) = (dir.path().join("runs"), dir.path().join("secret.txt"));
        let run = root.join(RUN);
        fs::create_dir_all(run.join("nodes")).unwrap();
        fs::create_dir_all(root.join("a/b/notes")).unwrap();
        fs::write(&outside, "secret").unwrap();
        for place in ["a/b/notes/x", "private.txt", "a/private.txt", "index.jsonl"] {
            fs::write(root.join(place), "beside").unwrap();
        }
        fs::write(run.join("in.txt"), "inside").unwrap();
        symlink("../../../../secret.txt", run.join("out.txt")).unwrap();
        symlink(&outside, run.join("absolute.txt")).unwrap();
        symlink("../../../private.txt", run.join("beside.txt")).unwrap();
        symlink(dir.path(), run.join("up")).unwrap();
        symlink("../in.txt", run.join("nodes/in.txt")).unwrap();
        symlink(
            "20261121T024512Z-k3f9",
            root.join("a/b/20261121T024512Z-link"),
        )
        .unwrap();
        symlink("loop", run.join("loop")).unwrap();
        symlink("/proc/self/root", run.join("magic")).unwrap();
        symlink(&outside, root.join("TRACK_RECORD.md")).unwrap();
        let mode = Mode::RUSR | Mode::WUSR;
        rustix::fs::mknodat(rustix::fs::CWD, run.join("pipe"), FileType::Fifo, mode, 0).unwrap();
        let jail = Jail::open(&root).unwrap();
        let read = |path: &str| {
            let mut text = String::new();
            let mut file = jail.file(&parse(path)?)?;
            file.read_to_string(&mut text).unwrap();
            Some(text)
        };
        for path in [
            "out.txt",
            "absolute.txt",
            "beside.txt",
            "up/secret.txt",
            "loop",
            "magic/etc/passwd",
            "pipe",
            "nodes",
            "missing",
            "in.txt/x",
        ] {
            assert_eq!(read(&format!("/{RUN}/{path}")), None, "{path}");
        }
        let secret = outside.display().to_string();
        for path in [
            "/a",
            "/a/b",
            "/a/private.txt",
            "/private.txt",
            "/a/b/notes/x",
            "/TRACK_RECORD.md",
            "/a/b/20261121T024512Z-link/in.txt",
            &format!("/{RUN}"),
            &secret,
        ] {
            assert_eq!(read(path), None, "{path}");
        }
        assert_eq!(read(&format!("/{RUN}/in.txt")).as_deref(), Some("inside"));
        assert_eq!(read("/index.jsonl").as_deref(), Some("beside"));
        // The kernel follows a link that stays in its run; the fallback without `openat2` follows no link.
        let own = |path: &str| {
            let names = parse(&format!("/{RUN}/{path}")).unwrap();
            step_by_step(&jail.root, &names, OFlags::RDONLY | OFlags::NONBLOCK).is_ok()
        };
        assert!(own("in.txt"));
        for path in ["nodes/in.txt", "up/secret.txt", "out.txt"] {
            assert!(!own(path), "{path}");
        }
    }
}
