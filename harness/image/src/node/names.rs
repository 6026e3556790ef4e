//! Withdraws the names of a container from the `/etc/hosts` of all others while it is down, as an engine's DNS does.
//!
//! These files are in a folder that all nodes share. While a container runs, a *watcher* beside it holds a lock there. Each watcher
//! comments out the lines of the addresses whose lock is free: at once when its own container ends, and at intervals for those that have
//! lost their watcher with their power. That changes one byte of a line, so a reader never sees half a change.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io,
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    process::Command,
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    process::{Pid, PidfdFlags, pidfd_open},
};

use super::{SCHISM, volumes};
use crate::{Container, NAMES, NAMES_FOLLOW, layers};

/// The time between two looks at the other containers.
const LOOK: Timespec = Timespec {
    tv_sec: 0,
    tv_nsec: 200_000_000,
};

/// Returns the `/etc/hosts` of a container, if its names come and go.
pub(super) fn file(container: &Container) -> Option<PathBuf> {
    Some(Path::new(NAMES).join(format!("{}.hosts", container.address.as_ref()?)))
}

/// Notes which lines of a container's `hosts` come and go.
pub(super) fn note(file: &Path, container: &Container, hosts: &str) -> io::Result<()> {
    let is_fleeting = |line: &&str| {
        line.split_once(' ')
            .is_some_and(|it| container.fleeting.contains(it.1))
    };
    let lines = Vec::from_iter(hosts.lines().filter(is_fleeting));
    layers::directory(Path::new(NAMES))?;
    volumes::replace(&file.with_extension("fleeting"), &lines.join("\n"))
}

/// Gives the container that this process is about to become its names back, and starts its watcher.
pub(super) fn announce(file: &Path, folder: &Path) -> io::Result<()> {
    // The watcher is not of the server's family (control's family.sh), so it outlives a kill.
    const APART: &str = r#"cd / && exec setsid -f "$@" 8>&- >/dev/null 2>&1"#;
    let lock = File::create(file.with_extension("runs"))?;
    lock.lock()?;
    update(Path::new(NAMES), None)?;
    let status = Command::new("/bin/sh")
        .args(["-c", APART, "schism", SCHISM, "node", "image"])
        .arg(folder)
        .args(["watch", &std::process::id().to_string()])
        .env_clear()
        .env("PATH", crate::PATH)
        .stdin(lock)
        .status()?;
    match status.success() {
        true => Ok(()),
        false => Err(io::Error::other(format!("setsid: {status}"))),
    }
}

/// Runs a watcher until the process `id` ends. Its standard input is the lock.
pub(super) fn watch(id: &str) -> io::Result<()> {
    let id = id.parse().ok().and_then(Pid::from_raw);
    let mut known = None;
    // It may have ended already.
    if let Ok(process) = pidfd_open(id.ok_or(io::ErrorKind::InvalidInput)?, PidfdFlags::empty()) {
        while poll(&mut [PollFd::new(&process, PollFlags::IN)], Some(&LOOK)).unwrap_or(0) == 0 {
            // After an error, the next look tries again.
            known = update(Path::new(NAMES), known).ok();
        }
    }
    rustix::fs::flock(io::stdin(), rustix::fs::FlockOperation::Unlock)?;
    update(Path::new(NAMES), None).map(drop)
}

/// Returns the addresses of the containers that are down, and brings all files in line with them unless they are `known`.
fn update(folder: &Path, known: Option<BTreeSet<String>>) -> io::Result<BTreeSet<String>> {
    let turn = File::open(folder)?;
    turn.lock()?;
    let all = Vec::from_iter(fs::read_dir(folder)?.flatten().map(|it| it.path()));
    let with = |end: &'static str| {
        all.iter()
            .filter(move |it| it.extension().is_some_and(|it| it == end))
    };
    let follows = folder.join(NAMES_FOLLOW).exists();
    let down = with("runs")
        .filter(|it| follows && File::open(it).is_ok_and(|it| it.try_lock_shared().is_ok()))
        .filter_map(|it| Some(it.file_stem()?.to_str()?.to_owned()));
    let down = BTreeSet::from_iter(down);
    if known.as_ref() != Some(&down) {
        with("hosts").try_for_each(|it| comment_out(it, &down))?;
    }
    Ok(down)
}

fn comment_out(path: &Path, down: &BTreeSet<String>) -> io::Result<()> {
    let fleeting = fs::read_to_string(path.with_extension("fleeting"))?;
    let (file, mut at) = (File::options().write(true).open(path)?, 0);
    // The container may have changed its file.
    for line in fs::read(path)?.split(|it| *it == b'\n') {
        let mut all = fleeting.lines();
        if let Some(whole) = all.find(|it| it.as_bytes().get(1..) == line.get(1..)) {
            let is_down = whole.split(' ').next().is_some_and(|it| down.contains(it));
            let first = if is_down { "#" } else { whole }.as_bytes().get(..1);
            if let Some(first) = first.filter(|it| !line.starts_with(it)) {
                file.write_all_at(first, at)?;
            }
        }
        at += line.len() as u64 + 1;
    }
    Ok(())
}
