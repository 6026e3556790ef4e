//! Turns this process into a program of an image. It keeps its process ID, its open files and the node's network.

use std::{
    collections::BTreeMap,
    convert::Infallible,
    ffi::OsString,
    fs::File,
    io,
    os::{fd::AsFd as _, unix::process::CommandExt as _},
    path::{Path, PathBuf},
    process::Command,
};

use rustix::{
    fs::{FileType, Gid, Mode, Uid},
    mount::{
        MountFlags, MountPropagationFlags, UnmountFlags, mount, mount_bind_recursive, mount_change,
        mount_remount, unmount,
    },
    process::pivot_root,
    thread::{self, CapabilitySet, LinkNameSpaceType, UnshareFlags},
};

use crate::{Error, accounts::Account, failed, layers};

/// The capabilities that Docker leaves to root in a container, without `MKNOD`, which a node lacks.
const KEPT: CapabilitySet = CapabilitySet::CHOWN
    .union(CapabilitySet::DAC_OVERRIDE)
    .union(CapabilitySet::FOWNER)
    .union(CapabilitySet::FSETID)
    .union(CapabilitySet::KILL)
    .union(CapabilitySet::SETGID)
    .union(CapabilitySet::SETUID)
    .union(CapabilitySet::SETPCAP)
    .union(CapabilitySet::SETFCAP)
    .union(CapabilitySet::NET_BIND_SERVICE)
    .union(CapabilitySet::NET_RAW)
    .union(CapabilitySet::SYS_CHROOT)
    .union(CapabilitySet::AUDIT_WRITE);

/// What appears at a path of the image.
pub(super) enum Mount {
    /// A file or a folder of the node.
    Bind(PathBuf),
    /// An empty folder in memory.
    Empty,
}

/// The surroundings of a program.
pub(super) struct Entry {
    pub(super) root: PathBuf,
    /// Their order puts a folder before those within it.
    pub(super) mounts: BTreeMap<PathBuf, Mount>,
    /// The mounts that cannot be written.
    pub(super) read_only: Vec<PathBuf>,
    pub(super) hostname: String,
    pub(super) account: Account,
    /// Whether it keeps the capabilities that a container loses.
    pub(super) is_privileged: bool,
    pub(super) directory: PathBuf,
    pub(super) env: BTreeMap<OsString, OsString>,
}

fn output() -> io::Result<FileType> {
    Ok(FileType::from_raw_mode(
        rustix::fs::fstat(io::stdout())?.st_mode,
    ))
}

/// Returns a pipe to the log of this process, for both outputs, as an engine gives one. A script's `>/dev/stderr` would empty a file.
pub(super) fn pipe_to_log() -> io::Result<Option<[File; 2]>> {
    // The copier is not of the server's family (control's family.sh), so it outlives a kill until it has written the last words.
    const COPY: &str = r#"cd / && exec setsid -f nice -n -15 tee -a "$0" 8>&- >/dev/null 2>&1"#;
    if !output()?.is_file() {
        return Ok(None);
    }
    let log = std::fs::read_link("/proc/self/fd/1")?;
    // By this name, a kill finds a process that has left its parent and its session.
    let pipe = PathBuf::from(format!("{}.pipe", log.display()));
    layers::remove(&pipe)?;
    rustix::fs::mkfifoat(rustix::fs::CWD, &pipe, Mode::empty())?;
    // While it is open for both, neither end waits for the other.
    let _both = File::options().read(true).write(true).open(&pipe)?;
    let (from, to) = (File::open(&pipe)?, File::options().write(true).open(&pipe)?);
    let status = Command::new("/bin/sh")
        .args(["-c", COPY])
        .arg(log)
        .env_clear()
        .env("PATH", crate::PATH)
        .stdin(from)
        .status()?;
    if !status.success() {
        return Err(io::Error::other(format!("setsid: {status}")));
    }
    rustix::fs::fchmod(&to, Mode::from_raw_mode(0o666))?;
    Ok(Some([to.try_clone()?, to]))
}

impl Entry {
    pub(super) fn exec(self, argv: &[String], log: Option<[File; 2]>) -> Result<Infallible, Error> {
        self.separate()
            .map_err(failed("make a namespace for", &self.root))?;
        for (path, what) in &self.mounts {
            self.mount(path, what).map_err(failed("mount", path))?;
        }
        // This comes last, because a mount may need a new folder within another.
        for path in self
            .read_only
            .iter()
            .filter(|it| self.mounts.contains_key(*it))
        {
            let flags =
                MountFlags::BIND | MountFlags::RDONLY | MountFlags::NOSUID | MountFlags::NODEV;
            layers::inside(&self.root, path)
                .and_then(|at| Ok(mount_remount(at, flags, "")?))
                .map_err(failed("protect", path))?;
        }
        self.change_root().map_err(failed("enter", &self.root))?;
        self.become_program(argv, log)
    }

    /// Like [`exec`](Self::exec), but with the very mounts of a running container. `process` is the folder of that in `/proc`.
    pub(super) fn exec_beside(self, process: &Path, argv: &[String]) -> Result<Infallible, Error> {
        let join = || {
            let mounts = File::open(process.join("ns/mnt"))?;
            self.separate()?;
            thread::move_into_link_name_space(mounts.as_fd(), Some(LinkNameSpaceType::Mount))?;
            Ok::<_, io::Error>(())
        };
        join().map_err(failed("enter the container of", process))?;
        std::env::set_current_dir(&self.directory)
            .map_err(failed("change to the folder", &self.directory))?;
        self.become_program(argv, None)
    }

    fn become_program(&self, argv: &[String], log: Option<[File; 2]>) -> Result<Infallible, Error> {
        let Some((program, args)) = argv.split_first() else {
            return Err(Error::Refused(
                "there is no entry point and no command".to_owned(),
            ));
        };
        self.change_user()
            .map_err(failed("change the user for", Path::new(program)))?;
        let mut command = Command::new(program);
        if let Some([out, errors]) = log {
            command.stdout(out).stderr(errors);
        }
        let error = command.args(args).env_clear().envs(&self.env).exec();
        Err(failed("start the image's", Path::new(program))(error))
    }

    fn separate(&self) -> io::Result<()> {
        #[expect(unsafe_code, reason = "rustix has no safe way to make a namespace")]
        // SAFETY: only `UnshareFlags::FILES` can make a descriptor invalid for another thread.
        unsafe { thread::unshare_unsafe(UnshareFlags::NEWNS | UnshareFlags::NEWUTS) }?;
        mount_change(
            "/",
            MountPropagationFlags::PRIVATE | MountPropagationFlags::REC,
        )?;
        Ok(rustix::system::sethostname(self.hostname.as_bytes())?)
    }

    fn mount(&self, path: &Path, what: &Mount) -> io::Result<()> {
        let at = layers::inside(&self.root, path)?;
        match what {
            Mount::Bind(from) if !from.is_dir() => {
                at.parent().map_or(Ok(()), layers::directory)?;
                if !at.exists() {
                    File::create(&at)?;
                }
            }
            _ => layers::directory(&at)?,
        }
        let plain = MountFlags::NOSUID | MountFlags::NODEV;
        Ok(match what {
            Mount::Bind(from) => mount_bind_recursive(from, &at),
            Mount::Empty => mount("tmpfs", &at, "tmpfs", plain, c"mode=1777"),
        }?)
    }

    fn change_root(&self) -> io::Result<()> {
        std::env::set_current_dir(&self.root)?;
        // This leaves the old root mounted over the new one (pivot_root(2)).
        pivot_root(".", ".")?;
        unmount(".", UnmountFlags::DETACH)?;
        std::env::set_current_dir("/")?;
        layers::directory(&self.directory)?;
        std::env::set_current_dir(&self.directory)
    }

    fn change_user(&self) -> io::Result<()> {
        let account = &self.account;
        let (user, group) = (Uid::from_raw(account.user), Gid::from_raw(account.group));
        // A server may open its log anew, as /dev/stdout.
        if output()?.is_file() {
            rustix::fs::fchown(io::stdout(), Some(user), None)?;
        }
        let lost = (CapabilitySet::all() - KEPT).iter_names().map(|it| it.1);
        for capability in lost.filter(|_| !self.is_privileged) {
            match thread::remove_capability_from_bounding_set(capability) {
                // The kernel is older than the capability.
                Err(rustix::io::Errno::INVAL) => {}
                removed => removed?,
            }
        }
        thread::set_thread_groups(&Vec::from_iter(
            account.further_groups.iter().map(|it| Gid::from_raw(*it)),
        ))?;
        thread::set_thread_res_gid(group, group, group)?;
        Ok(thread::set_thread_res_uid(user, user, user)?)
    }
}
