//! Decides where each volume and mounted file lies in a lab, and copies it there. What one container has alone is on the disk of its
//! node, which faults strike. What several use at once is in the folder that all nodes share.

use std::{
    collections::VecDeque,
    io,
    path::{Path, PathBuf},
};

use files::secrets::{self, spot};
use image::SHARED;

use super::{Part, Role, service::Condition};

/// The folder of a container on its node.
pub(super) const HOME: &str = "/var/lib/schism-compose";
/// The most bytes that are copied for the mounts of one container.
const MOST: u64 = 256 << 20;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Source {
    /// A named volume.
    Volume(String),
    /// A file or folder of this machine. An engine would create an empty folder for one that is missing.
    Path(PathBuf),
    /// A file with this text.
    Text(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Mount {
    pub(super) from: Source,
    pub(super) to: String,
    /// Whether it is a folder that the container may write.
    pub(super) is_writable: bool,
}

impl Mount {
    pub(super) fn new(from: Source, to: &str, is_writable: bool) -> Self {
        Self {
            from,
            to: format!("/{}", to.trim_matches('/')),
            is_writable,
        }
    }

    pub(super) fn path(&self) -> Option<&Path> {
        match &self.from {
            Source::Path(path) => Some(path),
            _ => None,
        }
    }

    /// Notes the secrets in a mounted file, or in the files of a mounted folder, such as the SQL that sets a server up.
    pub(super) fn note_secrets(&self) {
        /// The size in bytes above which a file is taken for data.
        const LARGEST: u64 = 1 << 20;
        /// The number of files and folders that are looked at, the outermost first.
        const MOST: usize = 1000;
        let mut left = VecDeque::from_iter(
            self.path()
                .map(|it| (it.to_owned(), PathBuf::from(&self.to))),
        );
        if let Source::Text(text) = &self.from {
            spot::in_mounted(self.to.as_ref(), text)
                .iter()
                .for_each(|it| secrets::note(it));
        }
        for _ in 0..MOST {
            let Some((from, to)) = left.pop_front() else {
                break;
            };
            let within = std::fs::read_dir(&from).into_iter().flatten().flatten();
            left.extend(within.map(|it| (it.path(), to.join(it.file_name()))));
            if from
                .metadata()
                .is_ok_and(|it| it.is_file() && it.len() <= LARGEST)
                && let Ok(bytes) = std::fs::read(&from)
                && !bytes.contains(&0)
            {
                let found = spot::in_mounted(&to, &String::from_utf8_lossy(&bytes));
                found.iter().for_each(|it| secrets::note(it));
            }
        }
    }
}

/// What a node must be given before its container is created. Each entry begins with its path there.
#[derive(Debug, Default)]
pub(super) struct Supply {
    pub(super) copies: Vec<(String, Source)>,
    /// Shared folders that the container takes to its own disk, because all their other users have ended.
    pub(super) taken: Vec<(String, String)>,
}

/// Gives each mount its place.
pub(super) fn lay_out(all: &mut [Part]) {
    for at in 0..all.len() {
        for (number, mount) in (1..).zip(all[at].carried.mounts.clone()) {
            let own = format!(
                "{HOME}/{}/mount-{number}",
                if mount.is_writable { "data" } else { "files" }
            );
            let has_content = mount
                .path()
                .map_or(matches!(mount.from, Source::Text(_)), Path::exists);
            let (shared, is_last) = (
                shared(all, &all[at], &mount),
                is_last_user(all, &all[at], &mount),
            );
            let is_apart = mount.path().is_none_or(|it| !it.is_file())
                && users(all, &mount.from).any(|it| it.1.is_writable);
            let part = &mut all[at];
            if shared.is_none() && part.role == Role::Other && is_apart {
                part.carried
                    .lost
                    .push(format!("the sharing of {}", mount.to));
            }
            part.supply.copies.extend(
                has_content.then(|| (shared.clone().unwrap_or(own.clone()), mount.from.clone())),
            );
            let place = match shared {
                Some(shared) if is_last => {
                    part.supply.taken.push((own.clone(), shared));
                    own
                }
                Some(shared) => shared,
                None if has_content => own,
                None => {
                    part.carried.container.volumes.push(mount.to);
                    continue;
                }
            };
            part.carried.container.binds.insert(mount.to, place);
        }
        all[at].carried.container.data = format!("{HOME}/data");
    }
}

/// Returns the containers of the system that mount this. Another service, such as a backup, must not take data away from the faults.
fn users<'a>(
    all: &'a [Part],
    source: &'a Source,
) -> impl Iterator<Item = (&'a Part, &'a Mount)> + Clone {
    let of_system = all.iter().filter(|it| it.role != Role::Other);
    of_system.filter_map(move |part| {
        Some((
            part,
            part.carried.mounts.iter().find(|it| it.from == *source)?,
        ))
    })
}

/// Returns the folder above a mount that a set-up service fills for this container, and the mount's path within that.
fn provided<'a>(all: &'a [Part], part: &Part, mount: &'a Mount) -> Option<(&'a Source, &'a Path)> {
    let providers = all
        .iter()
        .filter(|it| it.role == Role::SetUp && part.needs.contains(&it.service.name));
    let mut folders = providers
        .flat_map(|it| &it.carried.mounts)
        .filter(|it| it.is_writable && it.from != mount.from);
    folders.find_map(|it| Some((&it.from, mount.path()?.strip_prefix(it.path()?).ok()?)))
}

/// Returns the place of a mount in the shared folder, if another container sees what one writes there.
fn shared(all: &[Part], part: &Part, mount: &Mount) -> Option<String> {
    let mounts = || {
        all.iter()
            .flat_map(|part| part.carried.mounts.iter().map(move |it| (part, it)))
    };
    let place = |source: &Source| {
        Some(format!(
            "{SHARED}/volume-{}",
            mounts().position(|it| it.1.from == *source)?
        ))
    };
    if let Some((above, within)) = provided(all, part, mount) {
        return Some(format!("{}/{}", place(above)?, within.display()));
    }
    let provides =
        mounts().any(|it| provided(all, it.0, it.1).is_some_and(|it| *it.0 == mount.from));
    let mut users = users(all, &mount.from);
    place(&mount.from)
        .filter(|_| provides || users.clone().count() > 1 && users.any(|it| it.1.is_writable))
}

fn is_last_user(all: &[Part], part: &Part, mount: &Mount) -> bool {
    let earlier = all
        .iter()
        .filter(|it| part.needs.contains(&it.service.name))
        .chain([part]);
    let has_ended = |other: &Part| {
        earlier.clone().any(|it| {
            it.service.dependencies().get(&other.service.name) == Some(&Condition::Completed)
        })
    };
    let providers = provided(all, part, mount)
        .into_iter()
        .flat_map(|it| users(all, it.0));
    part.role <= Role::Companion
        && users(all, &mount.from)
            .chain(providers)
            .all(|it| std::ptr::eq(it.0, part) || has_ended(it.0))
}

/// A buffer that refuses more than [`MOST`] bytes.
struct Limited(Vec<u8>);
impl io::Write for Limited {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self.0.len() as u64 > MOST {
            true => Err(io::Error::other(format!(
                "more than {} MB; empty it, or use a named volume",
                MOST >> 20
            ))),
            false => self.0.write(bytes),
        }
    }
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns an archive of these copies, to unpack at the root of a node.
pub(super) fn pack(copies: &[&(String, Source)]) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(Limited(Vec::new()));
    archive.follow_symlinks(false);
    archive.sparse(false);
    for (name, source) in copies {
        match source {
            Source::Path(from) => {
                let added = from.canonicalize().and_then(|from| match from.is_dir() {
                    true => archive.append_dir_all(&name[1..], &from),
                    false => archive.append_path_with_name(&from, &name[1..]),
                });
                added.map_err(|e| io::Error::other(format!("{}: {e}", from.display())))?;
            }
            Source::Text(text) => {
                let mut header = tar::Header::new_gnu();
                header.set_size(text.len() as u64);
                header.set_mode(if text.starts_with("#!") { 0o555 } else { 0o444 });
                archive.append_data(&mut header, &name[1..], text.as_bytes())?;
            }
            Source::Volume(_) => {}
        }
    }
    Ok(archive.into_inner()?.0)
}
