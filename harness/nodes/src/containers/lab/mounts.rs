//! Decides where each volume and mounted file lies in a lab, and copies it there. What one container has alone is on the disk of its
//! node, which faults strike. What several use at once is in the folder that all nodes share, unless it has a member's data and
//! the run strikes disks.

use std::{
    collections::VecDeque,
    io,
    path::{Path, PathBuf},
};

use files::secrets::{self, spot};
use image::SHARED;
use store::recorded::remains::COPIED;

use super::{Part, Role, service::Condition};
use crate::containers::members::has_word;

/// The folder of a container on its node.
pub(super) const HOME: &str = "/var/lib/schism-compose";
/// The most bytes that are copied for the mounts of one container.
const MOST: u64 = 256 << 20;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Source {
    /// The name of a volume, and a path within it if only that is mounted.
    Volume(PathBuf),
    /// A file or folder of this machine. An engine would create an empty folder for one that is missing.
    Path(PathBuf),
    /// A file with this text, and this mode, user and group.
    Text(String, [u32; 3]),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Mount {
    pub(super) from: Source,
    pub(super) to: String,
    /// Whether it is a folder that the container may write.
    pub(super) is_writable: bool,
    /// Whether it is a volume in memory, which is empty once no container has it.
    pub(super) is_memory: bool,
}

impl Mount {
    pub(super) fn new(from: Source, to: &str, is_writable: bool) -> Self {
        Self {
            from,
            to: format!("/{}", to.trim_matches('/')),
            is_writable,
            is_memory: false,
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
        if let Source::Text(text, _) = &self.from {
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
    /// Shared folders that the container takes to its own disk, once those that fill them are done.
    pub(super) taken: Vec<(String, String)>,
}

/// Gives each container the volumes of those under its `volumes_from`, with those that their images declare.
fn lend(all: &mut [Part]) {
    let mut order = Vec::from_iter(0..all.len());
    order.sort_by_key(|at| all[*at].needs.len());
    for at in order {
        for (name, may_write) in all[at].service.lenders().into_iter().rev() {
            let is_named = |it: &Part| {
                it.service.name == name
                    || it
                        .service
                        .text("container_name")
                        .is_some_and(|it| name == format!("container:{it}"))
            };
            let Some(lender) = all.iter_mut().find(|it| is_named(it)) else {
                all[at].carried.lost.push(format!("volumes_from: {name}"));
                continue;
            };
            let mut unnamed = std::mem::take(&mut lender.carried.container.volumes);
            unnamed.extend(lender.image.iter().flat_map(|it| it.1.volumes().to_vec()));
            for path in unnamed {
                let mount = Mount::new(
                    Source::Volume(format!("{name}:{path}").replace('/', ":").into()),
                    &path,
                    true,
                );
                if !lender.mounts_at(&mount.to) {
                    lender.carried.mounts.push(mount);
                }
            }
            for mut mount in lender.carried.mounts.clone() {
                if !all[at].mounts_at(&mount.to) {
                    mount.is_writable &= may_write;
                    let is_file = mount.path().is_some_and(Path::is_file);
                    all[at].carried.container.read_only.extend(
                        (!(mount.is_writable || may_write && is_file)).then(|| mount.to.clone()),
                    );
                    all[at].carried.mounts.push(mount);
                }
            }
        }
    }
}

impl Part {
    fn mounts_at(&self, path: &str) -> bool {
        let mut all = self
            .carried
            .mounts
            .iter()
            .map(|it| &it.to)
            .chain(&self.carried.container.tmpfs);
        all.any(|it| it == path)
    }

    /// Returns whether a member seems to keep its data in a mount, and does not only exchange keys or archives there.
    fn keeps_data_in(&self, mount: &Mount) -> bool {
        let container = &self.carried.container;
        let declared = self.image.as_ref().map_or(&[][..], |it| it.1.volumes());
        let is_only = declared.is_empty()
            && container.volumes.is_empty()
            && self
                .carried
                .mounts
                .iter()
                .filter(|it| it.is_writable)
                .count()
                == 1;
        let pattern = format!(
            r#"(?im)(?:(?:^|\W)(?:dir|cd|-D|-sd)|(?:data|db|store|storage|wal|log)[-_.]?(?:dirs?|directory|path)?)[\s=:"']+{}(?:[^\w.-]|$)"#,
            regex::escape(&mount.to)
        );
        self.role == Role::Member
            && mount.is_writable
            && (is_only
                || declared
                    .iter()
                    .any(|it| Path::new(it) == Path::new(&mount.to))
                || container
                    .directory
                    .iter()
                    .any(|it| Path::new(it).starts_with(&mount.to))
                || has_word(&mount.to, "data")
                    && !has_word(&mount.to, "archive backup backups certs keys")
                || regex::Regex::new(&pattern).is_ok_and(|it| it.is_match(&self.settings)))
    }
}

/// Gives each mount its place. If the run `strikes_disks`, the data of each member is on its own.
pub(super) fn lay_out(all: &mut [Part], strikes_disks: bool) {
    lend(all);
    for at in 0..all.len() {
        for (number, mount) in (1..).zip(all[at].carried.mounts.clone()) {
            let has_files = |it: &Path| it.read_dir().is_ok_and(|mut all| all.next().is_some());
            let own = match mount.is_writable {
                true if mount.path().is_some_and(has_files) => {
                    format!("{HOME}/data/{COPIED}{number}")
                }
                true => format!("{HOME}/data/mount-{number}"),
                false => format!("{HOME}/files/mount-{number}"),
            };
            let has_content = mount
                .path()
                .map_or(matches!(mount.from, Source::Text(..)), Path::exists);
            let (mut shared, mut is_last) = (
                shared(all, &all[at], &mount),
                is_last_user(all, &all[at], &mount),
            );
            let is_apart = mount.path().is_none_or(|it| !it.is_file())
                && users(all, &mount.from).any(|it| it.1.is_writable);
            let others = || {
                users(all, &mount.from)
                    .map(|it| it.0)
                    .filter(|it| !std::ptr::eq(*it, &all[at]))
            };
            let is_filled = provided(all, &all[at], &mount).is_some()
                || others()
                    .any(|it| it.role != Role::Member && all[at].needs.contains(&it.service.name));
            let part = &mut all[at];
            if mount.is_memory && (shared.is_none() || is_last) {
                part.carried.container.tmpfs.push(mount.to);
                continue;
            } else if mount.is_memory {
                part.carried.lost.push(format!(
                    "driver_opts of the shared tmpfs {}, which stays when all its users are down",
                    mount.to
                ));
            } else if strikes_disks && shared.is_some() && !is_last && part.keeps_data_in(&mount) {
                part.carried.lost.push(format!(
                    "the sharing of {}, so that disk faults reach it",
                    mount.to
                ));
                (shared, is_last) = (shared.filter(|_| is_filled), true);
            }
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

/// Returns the folder above a mount that a set-up service fills for this container, or the whole of its volume if that is mounted too,
/// and the mount's path within that.
fn provided<'a>(all: &'a [Part], part: &Part, mount: &'a Mount) -> Option<(&'a Source, &'a Path)> {
    if let Source::Volume(path) = &mount.from {
        let mounts = all
            .iter()
            .filter(|it| it.role != Role::Other)
            .flat_map(|it| &it.carried.mounts);
        let around = mounts.filter_map(|it| match &it.from {
            Source::Volume(above) if above != path => {
                Some((&it.from, path.strip_prefix(above).ok()?))
            }
            _ => None,
        });
        return around.max_by_key(|it| it.1.as_os_str().len());
    }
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

    let mut users = users(all, &mount.from);
    place(&mount.from).filter(|_| {
        provides(all, mount) || users.clone().count() > 1 && users.any(|it| it.1.is_writable)
    })
}

/// Returns whether another mount shows a part of this one.
fn provides(all: &[Part], mount: &Mount) -> bool {
    all.iter().any(|part| {
        part.carried
            .mounts
            .iter()
            .any(|it| provided(all, part, it).is_some_and(|it| *it.0 == mount.from))
    })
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
    let mut providers = provided(all, part, mount)
        .into_iter()
        .flat_map(|it| users(all, it.0));
    part.role <= Role::Companion
        && !provides(all, mount)
        && providers.all(|it| has_ended(it.0))
        && users(all, &mount.from).all(|it| std::ptr::eq(it.0, part) || has_ended(it.0))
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
            Source::Text(text, [mode, user, group]) => {
                let mut header = tar::Header::new_gnu();
                header.set_size(text.len() as u64);
                header.set_mode(*mode);
                header.set_uid((*user).into());
                header.set_gid((*group).into());
                archive.append_data(&mut header, &name[1..], text.as_bytes())?;
            }
            Source::Volume(_) => {}
        }
    }
    Ok(archive.into_inner()?.0)
}
