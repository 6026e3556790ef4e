//! `schism node image FOLDER VERB …`: the part that runs on a node of a lab. `FOLDER` stands for one image on that node.
//!
//! ```text
//! place JSON            creates the folder
//! create [JSON]         creates the volumes of a container; without JSON, reads it from standard input
//! start [JSON]          also becomes its entry point; without JSON, that of the last container
//! run PROGRAM ARG…      becomes a program of the image, with the mounts of the container if there is one
//! exec                  reads an `Exec` from standard input, and becomes that program within the running container
//! watch PID             withdraws the names of the container when this process ends
//! remove                discards all that was written to the image
//! ```

mod enter;
mod names;
mod volumes;

use std::{
    collections::BTreeMap,
    convert::Infallible,
    ffi::{CString, OsString},
    fs::{self, File, Permissions},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink},
    path::{Path, PathBuf},
    process::ExitCode,
    time::{Duration, Instant},
};

use control::assertions;
use rustix::mount::{MountFlags, UnmountFlags, mount, unmount};
use serde::{Deserialize, Serialize};

use self::enter::{Entry, Mount};
use crate::{
    Container, Error, Exec, Image, accounts::Account, archive::parse, failed, layers,
    programs::Programs,
};

/// This program on a node of a lab, and a folder there that is no overlay itself and so can hold the upper layer of one.
/// `harness/lab/src/root.rs` must use the same paths.
const SCHISM: &str = "/usr/lib/schism/schism";
const LAYERS: &str = "/usr/lib/schism/layers";
/// The program in `bin` that takes a verb.
pub(crate) const SELF: &str = "schism-image";
/// The program in `bin` that runs any program of the image.
const ANY: &str = "in-image";
/// The variable with which a script chooses the user of a program.
const USER: &str = "SCHISM_IMAGE_USER";
/// The start of the paths of schism's folders on a node. The image sees them at the same paths.
const OURS: &str = "/var/lib/schism-";
/// The variables that describe the node or the login, and that a program of the image therefore does not inherit.
const OF_NODE: [&str; 13] = [
    "HOME",
    "LANG",
    "LD_LIBRARY_PATH",
    "LD_PRELOAD",
    "LOGNAME",
    "MAIL",
    "OLDPWD",
    "PATH",
    "PWD",
    "SHELL",
    "USER",
    "release",
    USER,
];
const PLACED: &str = "placed.json";
const CONTAINER: &str = "container.json";
/// The file with the process ID of the last entry point.
const STARTED: &str = "started";
/// The time that an entry point may need to enter its image.
const ENTERING: Duration = Duration::from_secs(10);
/// The exit status if the program could not be started, as with `docker run`.
const NOT_STARTED: u8 = 125;

/// What a node knows of an image.
#[derive(Serialize, Deserialize)]
struct Placed {
    name: String,
    unpacked: PathBuf,
    programs: Programs,
}

/// Returns the words of `place`.
pub(crate) fn placement(image: &Image, folder: &str, programs: Programs) -> Vec<String> {
    let placed = Placed {
        name: image.name.clone(),
        unpacked: image.folder.clone(),
        programs,
    };
    let json = serde_json::to_string(&placed).unwrap_or_default();
    Vec::from([SCHISM, "node", "image", folder, "place", &json].map(str::to_owned))
}

/// Runs `schism node image`.
#[expect(clippy::print_stderr, reason = "it goes to the server's log")]
pub fn node_main(args: &[OsString]) -> ExitCode {
    let words = Vec::from_iter(args.iter().map(|it| it.to_string_lossy().into_owned()));
    let done = match &words[..] {
        [folder, verb, rest @ ..] => act(Path::new(folder), verb, rest),
        _ => act(Path::new(""), "", &[]),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("schism: {error}");
            NOT_STARTED.into()
        }
    }
}

fn act(folder: &Path, verb: &str, rest: &[String]) -> Result<(), Error> {
    if !Path::new(LAYERS).is_dir() {
        return Err(Error::Refused(
            "an image runs only on the nodes of a lab that this release of schism has made"
                .to_owned(),
        ));
    }
    let container = |json: &String| parse::<Container>(json.as_bytes(), "the container");
    match (verb, rest) {
        ("place", [json]) => place(folder, json),
        ("remove", []) => remove(folder),
        ("create", [json]) => Site::open(folder)?.create(&container(json)?),
        ("start", [json]) => Site::open(folder)?.start(&container(json)?).map(drop),
        ("create", []) => {
            let json = std::io::read_to_string(std::io::stdin());
            Site::open(folder)?.create(&container(&json.unwrap_or_default())?)
        }
        ("start", []) => {
            let json = fs::read_to_string(folder.join(CONTAINER));
            Site::open(folder)?
                .start(&container(&json.unwrap_or_default())?)
                .map(drop)
        }
        ("exec", []) => {
            let json = std::io::read_to_string(std::io::stdin()).unwrap_or_default();
            let exec = parse(json.as_bytes(), "the program")?;
            Site::open(folder)?.exec(exec).map(drop)
        }
        ("watch", [id]) => names::watch(id).map_err(failed("update", Path::new(crate::NAMES))),
        ("run", [_, ..]) => Site::open(folder)?.run(rest).map(drop),
        _ => Err(Error::Refused(
            "usage: schism node image FOLDER place|create|start|run|exec|remove …".to_owned(),
        )),
    }
}

/// Returns the folder with the overlay of an image.
fn layers_of(folder: &Path) -> PathBuf {
    Path::new(LAYERS).join(layers::sum(folder.as_os_str().as_encoded_bytes()))
}

fn place(folder: &Path, json: &str) -> Result<(), Error> {
    let placed: Placed = parse(json.as_bytes(), "the placement")?;
    let image = Image::at(placed.unpacked, &placed.name)?;
    remove(folder)?;
    let (bin, shown) = (folder.join("bin"), folder.display());
    let script = format!(
        "#!/bin/sh\ncase ${{0##*/}} in {SELF}) ;; {ANY}) set -- run \"$@\" ;; *) set -- run \"${{0##*/}}\" \"$@\" ;; esac\n\
         exec {SCHISM} node image '{shown}' \"$@\"\n"
    );
    let fill = || {
        layers::directory(&bin)?;
        fs::write(folder.join(PLACED), json)?;
        fs::write(folder.join("image"), format!("{image}\n"))?;
        fs::write(bin.join(SELF), script)?;
        fs::set_permissions(bin.join(SELF), Permissions::from_mode(0o755))?;
        let names = placed.programs.paths.keys().map(String::as_str);
        for name in names.filter(|it| ![SELF, ANY].contains(it)).chain([ANY]) {
            symlink(SELF, bin.join(name))?;
        }
        if let Some(jars) = &placed.programs.jars {
            let jars = layers::inside(&image.root(), jars)?;
            ["lib", "libs"]
                .iter()
                .try_for_each(|it| symlink(&jars, folder.join(it)))?;
        }
        let users = layers::inside(&image.root(), Path::new("/etc/passwd")).and_then(fs::read);
        fs::write(folder.join("passwd"), users.unwrap_or_default())
    };
    fill().map_err(failed("create", folder))
}

fn remove(folder: &Path) -> Result<(), Error> {
    let layers = layers_of(folder);
    // It is not mounted if no program has run since the node's last boot.
    let _ = unmount(layers.join("root"), UnmountFlags::DETACH);
    layers::remove(&layers).map_err(failed("remove", &layers))
}

fn hostname(container: &Container) -> String {
    let of_node = || {
        rustix::system::uname()
            .nodename()
            .to_string_lossy()
            .into_owned()
    };
    container.hostname.clone().unwrap_or_else(of_node)
}

/// An image on this node.
struct Site<'a> {
    folder: &'a Path,
    image: Image,
    programs: Programs,
    /// The overlay: the image, with what its programs have written on this node.
    root: PathBuf,
}

impl<'a> Site<'a> {
    /// Mounts the overlay, unless it is mounted.
    fn open(folder: &'a Path) -> Result<Self, Error> {
        let file = folder.join(PLACED);
        let placed: Placed = parse(&fs::read(&file).map_err(failed("read", &file))?, PLACED)?;
        let image = Image::at(placed.unpacked, &placed.name)?;
        let layers = layers_of(folder);
        let [upper, work, root] = ["upper", "work", "root"].map(|it| layers.join(it));
        let mount_once = || {
            [&upper, &work, &root]
                .into_iter()
                .try_for_each(|it| layers::directory(it))?;
            let lock = File::open(&layers)?;
            lock.lock()?;
            if fs::metadata(&root)?.dev() != lock.metadata()?.dev() {
                return Ok(());
            }
            let [lower, upper, work] =
                [&image.root(), &upper, &work].map(|it| it.display().to_string());
            let options =
                CString::new(format!("lowerdir={lower},upperdir={upper},workdir={work}"))?;
            Ok(mount(
                "overlay",
                &root,
                "overlay",
                MountFlags::NODEV,
                options.as_c_str(),
            )?)
        };
        mount_once().map_err(failed("mount an overlay at", &root))?;
        Ok(Self {
            folder,
            image,
            programs: placed.programs,
            root,
        })
    }

    fn account(&self, chosen: Option<&str>) -> Result<Account, Error> {
        let user = chosen.or(self.image.config.user().as_deref());
        Account::of(&self.root, user.unwrap_or_default()).map_err(Error::Refused)
    }

    fn create(&self, container: &Container) -> Result<(), Error> {
        let account = self.account(container.user.as_deref())?;
        let data = Path::new(&container.data);
        layers::directory(data).map_err(failed("create", data))?;
        let home = data.parent().unwrap_or(data);
        volumes::give(home, &account).map_err(failed("change the owner of", home))?;
        let shared = container
            .binds
            .clone()
            .into_iter()
            .filter(|it| it.1.starts_with(crate::SHARED));
        for (path, folder) in container.all_volumes(&self.image).into_iter().chain(shared) {
            let folder = Path::new(&folder);
            let made = layers::inside(&self.image.root(), Path::new(&path))
                .and_then(|seed| volumes::create(folder, &seed, &account));
            made.map_err(failed("create the volume", folder))?;
        }
        let hosts = container.hosts_file(&fs::read_to_string("/etc/hosts").unwrap_or_default());
        let json = serde_json::to_string(container).unwrap_or_default();
        if let Some(file) = names::file(container) {
            names::note(&file, container, &hosts).map_err(failed("write", &file))?;
        }
        for (file, text) in [
            (self.hosts(container), hosts),
            (self.folder.join("hostname"), hostname(container) + "\n"),
            (self.folder.join(CONTAINER), json),
        ] {
            volumes::replace(&file, &text).map_err(failed("write", &file))?;
        }
        Ok(())
    }

    /// Returns the `/etc/hosts` of a container.
    fn hosts(&self, container: &Container) -> PathBuf {
        names::file(container).unwrap_or_else(|| self.folder.join("hosts"))
    }

    fn start(&self, container: &Container) -> Result<Infallible, Error> {
        self.create(container)?;
        if let Some(file) = names::file(container) {
            names::announce(&file, self.folder).map_err(failed("announce the names of", &file))?;
        }
        let entry = self.entry(Some(container), container.user.as_deref())?;
        let log =
            enter::pipe_to_log().map_err(failed("make a pipe for the log of", self.folder))?;
        // As with Docker, every user may listen at every port. A kernel before 4.11 lacks the setting.
        let _ = fs::write("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
        let started = self.folder.join(STARTED);
        volumes::replace(&started, &std::process::id().to_string())
            .map_err(failed("write", &started))?;
        entry.exec(&container.argv(&self.image), log)
    }

    /// Waits until the entry point runs in the image, and returns its folder in `/proc`.
    fn entry_point(&self) -> Result<PathBuf, Error> {
        let id = |path: &Path| fs::metadata(path).ok().map(|it| (it.dev(), it.ino()));
        let look = || {
            let process =
                Path::new("/proc").join(fs::read_to_string(self.folder.join(STARTED)).ok()?);
            let has_entered = id(&process.join("exe"))? != id(Path::new("/proc/self/exe"))?
                && id(&process.join("root"))? == id(&self.root)?;
            has_entered.then_some(process)
        };
        let until = Instant::now() + ENTERING;
        while Instant::now() < until {
            match look() {
                Some(process) => return Ok(process),
                None => std::thread::sleep(Duration::from_millis(20)),
            }
        }
        Err(Error::Refused("the container is not running".to_owned()))
    }

    fn exec(&self, exec: Exec) -> Result<Infallible, Error> {
        let file = self.folder.join(CONTAINER);
        let json = fs::read(&file).map_err(failed("read", &file))?;
        let mut container: Container = parse(&json, CONTAINER)?;
        container.env.extend(exec.env);
        container.directory = exec.directory.or(container.directory);
        let user = exec.user.as_deref().or(container.user.as_deref());
        let entry = Entry {
            is_privileged: exec.is_privileged,
            ..self.entry(Some(&container), user)?
        };
        entry.exec_beside(&self.entry_point()?, &exec.argv)
    }

    fn run(&self, argv: &[String]) -> Result<Infallible, Error> {
        let container = fs::read(self.folder.join(CONTAINER)).ok();
        let container: Option<Container> = container.map(|it| parse(&it, CONTAINER)).transpose()?;
        let user = std::env::var(USER).ok();
        let user = user.or_else(|| container.as_ref()?.user.clone());
        let mut entry = self.entry(container.as_ref(), user.as_deref())?;
        let here = std::env::current_dir().unwrap_or_default();
        if here.to_string_lossy().starts_with(OURS) {
            volumes::give(&here, &entry.account).map_err(failed("change the owner of", &here))?;
            entry.directory = here;
        }
        let is_own = |name: &OsString| {
            OF_NODE.iter().all(|it| name != it) && !name.as_encoded_bytes().starts_with(b"SSH_")
        };
        entry
            .env
            .extend(std::env::vars_os().filter(|(name, _)| is_own(name)));
        let mut argv = argv.to_vec();
        if let Some(path) = self.programs.paths.get(&argv[0]) {
            argv[0] = path.display().to_string();
        }
        entry.exec(&argv, None)
    }

    /// Describes the surroundings of a program. Without a container, it is one of a built-in target, whose scripts also share their
    /// logs and temporary files with it.
    fn entry(&self, container: Option<&Container>, user: Option<&str>) -> Result<Entry, Error> {
        let account = self.account(user)?;
        let same = |path: &str| (PathBuf::from(path), Mount::Bind(path.into()));
        let mut mounts =
            BTreeMap::from(["/dev", "/proc", "/sys", "/etc/hosts", "/etc/resolv.conf"].map(same));
        mounts.extend([same(&self.image.folder.to_string_lossy())]);
        let folders = fs::read_dir("/var/lib").into_iter().flatten().flatten();
        let folders = folders.map(|it| it.path().display().to_string());
        mounts.extend(
            folders
                .filter(|it| it.starts_with(OURS))
                .map(|it| same(&it)),
        );
        let plain = Container::default();
        match container {
            None => mounts.extend(["/tmp", "/var/tmp", "/var/log"].map(same)),
            Some(container) => {
                let binds = container
                    .all_volumes(&self.image)
                    .into_iter()
                    .chain(container.binds.clone());
                mounts.extend(binds.map(|(path, from)| (path.into(), Mount::Bind(from.into()))));
                mounts.extend(container.tmpfs.iter().map(|it| (it.into(), Mount::Empty)));
                let own = [
                    ("/etc/hosts", self.hosts(container)),
                    ("/etc/hostname", self.folder.join("hostname")),
                ];
                mounts.extend(own.map(|(path, from)| (path.into(), Mount::Bind(from))));
            }
        }
        let container = container.unwrap_or(&plain);
        let hostname = hostname(container);
        let own = container
            .env
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()));
        let env = [("HOME", account.home.as_str()), ("HOSTNAME", &hostname)].into_iter();
        let assertions = std::env::var(assertions::VARIABLE).ok();
        let assertions = assertions.as_deref().map(|it| (assertions::VARIABLE, it));
        let env = env.chain(self.image.environment()).chain(assertions);
        let env = env.chain(own);
        let directory = container
            .directory
            .as_ref()
            .or(self.image.config.working_dir().as_ref());
        Ok(Entry {
            root: self.root.clone(),
            env: env
                .map(|(name, value)| (name.into(), value.into()))
                .collect(),
            directory: Path::new("/").join(directory.map_or("", String::as_str)),
            read_only: container.read_only.iter().map(PathBuf::from).collect(),
            mounts,
            hostname,
            account,
            is_privileged: false,
        })
    }
}
