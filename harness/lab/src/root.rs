//! Creates the root filesystem of a node in a lab. A lab is a cluster of namespaces on this machine. The node's root is an
//! overlay over the root of the host. So the node has all programs of the host, but its changes stay private. The node also gets
//! its own `/proc`, `/sys` and `/dev`. Empty directories hide the files of the host's users, and a few files such as
//! `/etc/hostname` give the node its identity.

use std::{
    ffi::CString,
    fs::{self, File, Permissions},
    io,
    os::unix::fs::{MetadataExt, PermissionsExt, symlink},
    path::{Path, PathBuf},
};

use rustix::{
    fs::{XattrFlags, setxattr},
    mount::{MountFlags, UnmountFlags, mount, mount_bind, mount_remount, unmount},
    process::pivot_root,
};

use crate::{
    LabConfig, LabError,
    config::{CONTROL, LABS, STORES},
    rundir::{RunDir, write_new},
    sshd::{self, Kit},
};

/// The directories that start empty, whatever the host has there: temporary files, and users' files.
const PRIVATE: [(&str, u32); 8] = [
    ("tmp", 0o1777),
    ("var/tmp", 0o1777),
    ("root", 0o700),
    ("home", 0o755),
    ("srv", 0o755),
    ("mnt", 0o755),
    ("media", 0o755),
    ("work", 0o755),
];
/// The devices that nodes can safely share with the host. The host may lack the last two.
const DEVICES: [&str; 8] = [
    "null", "zero", "full", "random", "urandom", "tty", "fuse", "net/tun",
];
/// The path of the schism executable on a node, where some faults run it. `nemesis/src/upload.rs` must use the same path.
const PROGRAM: &str = "usr/lib/schism/schism";
/// A folder that is no overlay, and so can hold what a server writes to its image; and the folder of the unpacked images. The crate
/// `schism-image` must use the same paths.
const LAYERS: &str = "usr/lib/schism/layers";
const IMAGES: &str = "var/cache/schism/images";
/// A folder that all nodes share.
const SHARED: &str = "usr/lib/schism/shared";
/// The upper folder of the node's overlay. It shows where a server writes, and lets that be taken back.
const CHANGES: &str = "usr/lib/schism/changes";
/// The files in `/proc` that would give a node access to the host's kernel. On a node, `/dev/null` is mounted over each of them.
const MASKED: [&str; 3] = ["sysrq-trigger", "kmsg", "kcore"];

/// Creates the root of a node and moves this process there.
pub(crate) fn assemble(
    dir: &RunDir,
    config: &LabConfig,
    name: &str,
    kit: &Kit,
) -> Result<(), LabError> {
    let disk = dir.node(config, name);
    let (root, first_boot) = overlay(&disk)?;
    kernel_filesystems(&root)?;
    devices(&root)?;
    program(&root)?;
    images(&root, &disk)?;
    show(&root, CHANGES, &disk.join("upper"))?;
    show(&root, SHARED, &disk.with_file_name("shared"))?;
    tmpfs(&root.join("run"), c"mode=755")?;
    // Hide the data of this lab and of other labs on the host.
    for hidden in [
        Path::new(STORES),
        Path::new(LABS),
        &config.store,
        dir.path(),
    ] {
        let inside = root.join(hidden.strip_prefix("/").unwrap_or(hidden));
        if inside.is_dir() {
            tmpfs(&inside, c"mode=755")?;
        }
    }

    std::env::set_current_dir(&root).map_err(LabError::io("entering", &root))?;
    // `pivot_root(".", ".")` leaves the old root mounted on top of the new one (see pivot_root(2)), so unmount it afterwards.
    pivot_root(".", ".").map_err(LabError::io("changing the root to", &root))?;
    unmount(".", UnmountFlags::DETACH)
        .map_err(LabError::io("unmounting the old root from", &root))?;
    std::env::set_current_dir("/").map_err(LabError::io("entering", "/"))?;

    // Write files only after changing the root: before that, a symbolic link could have led to a file of the host.
    if first_boot {
        identity(config, name)?;
    }
    for made in ["/run/lock", "/run/sshd", sshd::DIR] {
        directory(Path::new(made), 0o755)?;
    }
    for (file, contents, mode) in &kit.files {
        write_new(&Path::new(sshd::DIR).join(file), contents, *mode)?;
    }
    Ok(())
}

/// Mounts the overlay. Returns its path, and whether this is the first boot of the node. The node's changes to files are
/// stored in the directory `upper` under `disk`, where they survive a reboot.
fn overlay(disk: &Path) -> Result<(PathBuf, bool), LabError> {
    let [upper, work, root] = ["upper", "work", "root"].map(|part| disk.join(part));
    let first_boot = !disk.exists();
    if first_boot {
        for made in [disk, &upper, &work, &root] {
            directory(made, 0o755)?;
        }
        let present = |(path, _): &(&str, u32)| Path::new("/").join(path).is_dir();
        for (path, mode) in PRIVATE.into_iter().filter(present) {
            let path = upper.join(path);
            if let Some(parent) = path.parent() {
                fs::create_dir_all(parent).map_err(LabError::io("creating", parent))?;
            }
            directory(&path, mode)?;
            // Mark the directory as opaque, so that the overlay shows nothing of the host's directory in it.
            setxattr(&path, "trusted.overlay.opaque", b"y", XattrFlags::empty())
                .map_err(LabError::io("hiding the host's", path))?;
        }
    }
    let layers = format!(
        "lowerdir=/,upperdir={},workdir={}",
        upper.display(),
        work.display()
    );
    let layers = CString::new(layers).map_err(LabError::io("mounting", &root))?;
    mount(
        "overlay",
        &root,
        "overlay",
        MountFlags::empty(),
        layers.as_c_str(),
    )
    .map_err(LabError::io("mounting the overlay", &root))?;
    Ok((root, first_boot))
}

/// Mounts `/proc` and `/sys` for the namespaces of this node. Kernel settings that would affect the host are read-only.
fn kernel_filesystems(root: &Path) -> Result<(), LabError> {
    let plain = MountFlags::NOSUID | MountFlags::NODEV | MountFlags::NOEXEC;
    let (proc, sys) = (root.join("proc"), root.join("sys"));
    mount("proc", &proc, "proc", plain, None).map_err(LabError::io("mounting", &proc))?;
    mount("sysfs", &sys, "sysfs", plain | MountFlags::RDONLY, None)
        .map_err(LabError::io("mounting", sys))?;
    let knobs = proc.join("sys");
    bind(&knobs, &knobs)?;
    // Network settings are separate for each namespace, so they stay writable.
    bind(&knobs.join("net"), &knobs.join("net"))?;
    mount_remount(&knobs, MountFlags::BIND | MountFlags::RDONLY | plain, c"")
        .map_err(LabError::io("protecting", knobs))?;
    for masked in MASKED.map(|file| proc.join(file)) {
        if masked.exists() {
            bind(Path::new("/dev/null"), &masked)?;
        }
    }
    Ok(())
}

fn devices(root: &Path) -> Result<(), LabError> {
    let dev = root.join("dev");
    tmpfs(&dev, c"mode=755")?;
    for made in ["net", "pts", "shm"] {
        directory(&dev.join(made), 0o755)?;
    }
    for name in DEVICES {
        let (host, here) = (Path::new("/dev").join(name), dev.join(name));
        if host.exists() {
            File::create(&here).map_err(LabError::io("creating", &here))?;
            bind(&host, &here)?;
        }
    }
    let pts = dev.join("pts");
    let options = c"newinstance,ptmxmode=0666,mode=620,gid=5";
    mount(
        "devpts",
        &pts,
        "devpts",
        MountFlags::NOSUID | MountFlags::NOEXEC,
        options,
    )
    .map_err(LabError::io("mounting", pts))?;
    tmpfs(&dev.join("shm"), c"mode=1777")?;
    let links = [
        ("pts/ptmx", "ptmx"),
        ("/proc/self/fd", "fd"),
        ("/proc/self/fd/0", "stdin"),
        ("/proc/self/fd/1", "stdout"),
        ("/proc/self/fd/2", "stderr"),
    ];
    for (to, name) in links {
        let path = dev.join(name);
        symlink(to, &path).map_err(LabError::io("linking", path))?;
    }
    Ok(())
}

/// Mounts this program into the node, read-only, at the path [`PROGRAM`]. The program may be anywhere on the host. If its file
/// was replaced or removed after the program started, there is nothing to mount, and the node does not get the program.
fn program(root: &Path) -> Result<(), LabError> {
    let own = Path::new("/proc/self/exe");
    let Ok(file) = fs::read_link(own) else {
        return Ok(());
    };
    let identity = |path: &Path| fs::metadata(path).map(|m| (m.dev(), m.ino())).ok();
    if identity(&file).is_none() || identity(&file) != identity(own) {
        return Ok(());
    }
    let here = root.join(PROGRAM);
    if here.parent().is_some_and(|it| may_lead_out(root, it)) {
        return Ok(());
    }
    if let Some(parent) = here.parent() {
        fs::create_dir_all(parent).map_err(LabError::io("creating", parent))?;
    }
    replace(&here, b"", 0o755)?;
    bind_read_only(&file, &here)
}

/// Mounts what a node needs to run images.
fn images(root: &Path, disk: &Path) -> Result<(), LabError> {
    let (layers, images) = (root.join(LAYERS), root.join(IMAGES));
    if may_lead_out(root, &layers) || may_lead_out(root, &images) {
        return Ok(());
    }
    let (own, cache) = (disk.join("layers"), Path::new("/").join(IMAGES));
    for made in [&own, &layers, &images] {
        fs::create_dir_all(made).map_err(LabError::io("creating", made))?;
    }
    bind(&own, &layers)?;
    match cache.is_dir() {
        true => bind_read_only(&cache, &images),
        false => Ok(()),
    }
}

/// Mounts a folder of the lab at a path of the node.
fn show(root: &Path, path: &str, from: &Path) -> Result<(), LabError> {
    let here = root.join(path);
    if may_lead_out(root, &here) {
        return Ok(());
    }
    for made in [from, &here] {
        fs::create_dir_all(made).map_err(LabError::io("creating", made))?;
    }
    bind(from, &here)
}

/// Returns whether a path in the overlay has a symbolic link, which could lead out of the overlay.
fn may_lead_out(root: &Path, path: &Path) -> bool {
    let mut inside = path.ancestors().take_while(|it| *it != root);
    inside.any(Path::is_symlink)
}

fn bind_read_only(from: &Path, to: &Path) -> Result<(), LabError> {
    bind(from, to)?;
    let flags = MountFlags::BIND | MountFlags::RDONLY | MountFlags::NOSUID | MountFlags::NODEV;
    mount_remount(to, flags, c"").map_err(LabError::io("protecting", to))
}

/// Writes the files that tell the node its name and those of the other nodes.
fn identity(config: &LabConfig, name: &str) -> Result<(), LabError> {
    replace(
        Path::new("/etc/hostname"),
        format!("{name}\n").as_bytes(),
        0o644,
    )?;
    replace(Path::new("/etc/hosts"), hosts(config).as_bytes(), 0o644)?;
    // Some systems use the machine ID as their own identity, so each node needs a different one.
    let machine = config.number(name)?;
    replace(
        Path::new("/etc/machine-id"),
        format!("{machine:032x}\n").as_bytes(),
        0o444,
    )?;
    // An empty file means the same to the C library, but is an error for libevent, after which Transmission crashes at its stop.
    let nobody = b"nameserver 127.0.0.1\n";
    replace(Path::new("/etc/resolv.conf"), nobody, 0o644)?;
    let path = Path::new("/etc/shadow");
    if let Some(unlocked) = fs::read_to_string(path)
        .ok()
        .as_deref()
        .and_then(sshd::unlock_root)
    {
        replace(path, unlocked.as_bytes(), 0o600)?;
    }
    Ok(())
}

fn hosts(config: &LabConfig) -> String {
    let nodes = config
        .members()
        .into_iter()
        .map(|node| format!("{} {}\n", node.address, node.name));
    format!(
        "127.0.0.1 localhost\n{CONTROL} control\n{}",
        nodes.collect::<String>()
    )
}

/// Writes a new file, and replaces whatever is there, even a symbolic link.
fn replace(path: &Path, contents: &[u8], mode: u32) -> Result<(), LabError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(LabError::io("replacing", path)(error))
        }
        _ => write_new(path, contents, mode),
    }
}

fn directory(path: &Path, mode: u32) -> Result<(), LabError> {
    let made = fs::create_dir(path);
    // Set the mode separately, since the umask removes bits at creation.
    made.and_then(|()| fs::set_permissions(path, Permissions::from_mode(mode)))
        .map_err(LabError::io("creating", path))
}

fn bind(from: &Path, to: &Path) -> Result<(), LabError> {
    mount_bind(from, to).map_err(LabError::io("binding", to))
}

fn tmpfs(path: &Path, options: &std::ffi::CStr) -> Result<(), LabError> {
    let flags = MountFlags::NOSUID | MountFlags::NODEV;
    mount("tmpfs", path, "tmpfs", flags, options).map_err(LabError::io("mounting", path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hosts_file_names_every_node_and_the_control_host() {
        assert_eq!(
            hosts(&LabConfig::new("a", 2, "/bin/x")),
            "127.0.0.1 localhost\n10.77.0.254 control\n10.77.0.1 n1\n10.77.0.2 n2\n"
        );
    }

    #[test]
    fn a_symbolic_link_is_replaced_and_not_followed() {
        let temp = tempfile::tempdir().unwrap();
        let (victim, path) = (temp.path().join("victim"), temp.path().join("resolv.conf"));
        fs::write(&victim, "precious").unwrap();
        symlink(&victim, &path).unwrap();
        replace(&path, b"new", 0o644).unwrap();
        assert_eq!(fs::read(&victim).unwrap(), b"precious");
        assert_eq!(fs::read(&path).unwrap(), b"new");
    }
}
