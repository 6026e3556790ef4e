//! A real filesystem in an image file, mounted over a directory through a loop device. Its power is cut with the request by which the
//! kernel's own tests do that: the filesystem stops at once, and writes neither its journal nor any data.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io,
    os::{
        fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd},
        unix::fs::{MetadataExt, chown},
    },
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, Instant},
};

use clap::ValueEnum;
use rustix::{
    fs::{Mode, OFlags, openat},
    io::Errno,
    mount::{self, FsMountFlags, FsOpenFlags, MountAttrFlags, MountFlags, UnmountFlags},
};

use super::{
    nodes::by_descriptor,
    outage::Lost,
    probe::is_ours,
    taken::{self, Rank},
};

/// The size of an image. It is sparse.
const SIZE: u64 = 8 << 30;
/// The longest wait for the last user of a filesystem whose power was cut.
const PATIENCE: Duration = Duration::from_secs(10);
/// The major number of loop devices.
const LOOP: u32 = 7;
/// How the list of mounts begins the name of the device.
pub(super) const SOURCE: &str = "/proc/self/fd/";

/// A kind of filesystem.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Kind {
    Ext4,
    Xfs,
}

impl Kind {
    fn word(self) -> &'static str {
        match self {
            Self::Ext4 => "ext4",
            Self::Xfs => "xfs",
        }
    }
}

/// An image, and the directory over which it belongs.
pub(super) struct Real {
    kind: Kind,
    image: PathBuf,
    dir: PathBuf,
}

impl Real {
    fn new(kind: Kind, store: &Path, dir: &Path) -> Self {
        Self {
            kind,
            image: store.join(kind.word()).with_extension("img"),
            dir: dir.to_owned(),
        }
    }

    /// Returns the image in the folder `store`, if there is one.
    pub(super) fn find(store: &Path, dir: &Path) -> Option<Self> {
        let mut each = (Kind::value_variants().iter()).map(|kind| Self::new(*kind, store, dir));
        each.find(|real| real.image.exists())
    }

    /// Makes an image in the folder `store`, and mounts it. It gets a copy of what the directory has.
    pub(super) fn make(kind: Kind, store: &Path, dir: &Path) -> io::Result<()> {
        let real = Self::new(kind, store, dir);
        File::create(&real.image)?.set_len(SIZE)?;
        let options = match kind {
            Kind::Ext4 => "-q -F -b 4096 -E lazy_itable_init=1,lazy_journal_init=1,nodiscard",
            Kind::Xfs => "-q -f -K",
        };
        let mut mkfs = Command::new(format!("mkfs.{}", kind.word()));
        run(mkfs.args(options.split(' ')).arg(&real.image))?;
        let (below, was) = (File::open(dir)?, fs::metadata(dir)?);
        real.mount()?;
        // Some servers want their directory to be empty. XFS has no such folder.
        let _ = fs::remove_dir(dir.join("lost+found"));
        let below = format!("/proc/{}/fd/{}/.", std::process::id(), below.as_raw_fd());
        run(Command::new("cp").arg("-a").arg(below).arg(dir))?;
        chown(dir, Some(was.uid()), Some(was.gid()))?;
        fs::set_permissions(dir, was.permissions())?;
        real.write_back()
    }

    /// Makes everything durable.
    pub(super) fn write_back(&self) -> io::Result<()> {
        Ok(rustix::fs::syncfs(File::open(&self.dir)?)?)
    }

    /// Cuts the power, and mounts what is left. `top` is the filesystem's top directory. `let_go` must close it, and all else that
    /// keeps the filesystem busy.
    pub(super) fn lose(
        &self,
        top: PathBuf,
        let_go: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<Lost> {
        let before = sizes(&top);
        let top = File::open(&top)?;
        if rustix::fs::major(top.metadata()?.dev()) != LOOP {
            return Err(io::Error::other("another filesystem covers the image"));
        }
        shut_down(top.as_fd())?;
        drop(top);
        let_go()?;
        let until = Instant::now() + PATIENCE;
        while let Err(e) = mount::unmount(&self.dir, UnmountFlags::empty()) {
            if e != Errno::BUSY || Instant::now() > until {
                return Err(io::Error::other(format!(
                    "cannot unmount {}: {e}",
                    self.dir.display()
                )));
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        self.mount()?;
        Ok(compare(&before, &sizes(&self.dir)))
    }

    /// Mounts the image with the filesystem's default options. The loop device is freed when the mount ends, however it ends.
    pub(super) fn mount(&self) -> io::Result<()> {
        let image = File::options().read(true).write(true).open(&self.image)?;
        let device = attach(&image)
            .map_err(|e| io::Error::other(format!("cannot get a loop device: {e}")))?;
        // Otherwise, ext4 fills the unused part of the image in the background.
        let options = (self.kind == Kind::Ext4).then_some(c"noinit_itable");
        let (source, word) = (by_descriptor(device.as_fd()), self.kind.word());
        mount::mount(source, &self.dir, word, MountFlags::empty(), options)
            .map_err(|e| io::Error::other(format!("cannot mount {word}: {e}")))
    }
}

fn run(command: &mut Command) -> io::Result<()> {
    let program = command.get_program().to_string_lossy().into_owned();
    let path = std::env::var("PATH").unwrap_or_default() + ":/usr/sbin:/sbin";
    let ended = command.env("PATH", path).output();
    let ended = ended.map_err(|e| io::Error::other(format!("cannot run {program}: {e}")))?;
    let said = String::from_utf8_lossy(&ended.stderr);
    match ended.status.success() {
        true => Ok(()),
        false => Err(io::Error::other(format!("{program}: {}", said.trim()))),
    }
}

/// Returns the folder of devices. A node of a lab has no loop devices in its own, so it borrows the kernel's, which is mounted nowhere.
fn devices() -> io::Result<OwnedFd> {
    if Path::new("/dev/loop-control").exists() {
        return Ok(File::open("/dev")?.into());
    }
    let context = mount::fsopen("devtmpfs", FsOpenFlags::FSOPEN_CLOEXEC)?;
    mount::fsconfig_create(&context)?;
    Ok(mount::fsmount(
        &context,
        FsMountFlags::FSMOUNT_CLOEXEC,
        MountAttrFlags::empty(),
    )?)
}

/// Returns a free loop device with this image (loop(4)).
fn attach(image: &File) -> io::Result<OwnedFd> {
    const GET_FREE: u32 = 0x4C82;
    const CONFIGURE: u32 = 0x4C0A;
    const AUTOCLEAR: u32 = 4;
    let devices = devices()?;
    let open = |name: &str| {
        openat(
            &devices,
            name,
            OFlags::RDWR | OFlags::CLOEXEC,
            Mode::empty(),
        )
    };
    let control = open("loop-control")?;
    // This is a `struct loop_config`, with its fields `fd` and `info.lo_flags`.
    let mut config = [0; WORDS];
    (config[0], config[15]) = (image.as_raw_fd() as u32, AUTOCLEAR);
    let mut tries = 0;
    loop {
        let device = open(&format!(
            "loop{}",
            ask(control.as_fd(), GET_FREE, [0; WORDS])?
        ))?;
        match ask(device.as_fd(), CONFIGURE, config) {
            // Another node was faster.
            Err(e) if e.kind() == io::ErrorKind::ResourceBusy && tries < 100 => tries += 1,
            done => return done.map(|_| device),
        }
    }
}

/// Stops a filesystem without a flush of its journal (ioctl_xfs_goingdown(2), which ext4 has too).
fn shut_down(top: BorrowedFd<'_>) -> io::Result<()> {
    const GOING_DOWN: u32 = 0x8004_587D;
    const NO_LOG_FLUSH: u32 = 2;
    ask(top, GOING_DOWN, [NO_LOG_FLUSH; WORDS]).map(drop)
}

/// The size of the largest argument of the requests above.
const WORDS: usize = 76;

#[expect(unsafe_code, reason = "rustix has no function for these requests")]
fn ask(device: BorrowedFd<'_>, request: u32, mut argument: [u32; WORDS]) -> io::Result<i32> {
    // SAFETY: The descriptor is open, and each of the three requests touches at most the bytes of `argument`.
    match unsafe { libc::ioctl(device.as_raw_fd(), request as _, argument.as_mut_ptr()) } {
        -1 => Err(io::Error::last_os_error()),
        answer => Ok(answer),
    }
}

/// Returns all files below a directory with their sizes, by their relative paths.
pub(super) fn sizes(top: &Path) -> BTreeMap<PathBuf, u64> {
    let files = walkdir::WalkDir::new(top)
        .min_depth(1)
        .into_iter()
        .flatten();
    let sized = files
        .filter(|file| file.file_type().is_file())
        .filter_map(|file| {
            let path = file.path().strip_prefix(top).ok()?.to_owned();
            Some((path, file.metadata().ok()?.len()))
        });
    sized.filter(|(path, _)| !is_ours(path)).collect()
}

/// Tells what a real filesystem has lost, as far as names and sizes show it.
fn compare(before: &BTreeMap<PathBuf, u64>, after: &BTreeMap<PathBuf, u64>) -> Lost {
    let (mut lost, mut lines) = (Lost::default(), Vec::new());
    for (path, size) in before {
        let name = path.display().to_string();
        lines.extend(match after.get(path) {
            None => Some((
                Rank::Named,
                format!("{name}: gone, with {size} bytes"),
                Vec::new(),
            )),
            Some(left) => (left != size).then(|| taken::of_size(&name, (*size, *left))),
        });
        lost.bytes += size.saturating_sub(after.get(path).copied().unwrap_or(0));
    }
    for (path, size) in after.iter().filter(|(path, _)| !before.contains_key(*path)) {
        lines.push((
            Rank::Renamed,
            format!("{}: back, with {size} bytes", path.display()),
            Vec::new(),
        ));
    }
    lost.files = lines.len() as u64;
    lost.facts = taken::facts(&lines);
    lost.taken = taken::in_order(lines);
    lost
}
