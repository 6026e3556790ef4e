//! The daemon that makes a node short of a resource, such as memory. What the daemon consumes is called its *load*. The command
//! `start` starts the daemon. The daemon ends when the command `stop` kills it, or when its time limit expires.

use std::{
    env, fs,
    fs::File,
    io::{BufRead, BufReader, Read, Write},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
    time::Duration,
};

use rustix::fs::FlockOperation;

use super::{
    cpu, descriptors, limit,
    memory::Held,
    process::Identity,
    request::{Load, Request, check_name},
};
use crate::answer::Failure;

/// The longest time to wait for a killed daemon to exit. The kernel needs some time to free a lot of memory.
const GONE: Duration = Duration::from_secs(10);
/// The prefix of the line that the daemon prints once the load is in force.
const READY: &str = "ready: ";

/// The files of a daemon.
pub(super) struct Files {
    pub(super) pid: PathBuf,
    pub(super) load: PathBuf,
    pub(super) limits: PathBuf,
}

impl Files {
    pub(super) fn of(directory: &Path, name: &str) -> Result<Self, Failure> {
        check_name(name)?;
        let file = |kind: &str| directory.join(format!("{name}.{kind}"));
        Ok(Self {
            pid: file("pid"),
            load: file("load"),
            limits: file("limits"),
        })
    }
}

/// Starts the daemon, unless it already runs, and waits until its load is in force.
pub(super) fn start(request: &Request) -> Result<String, Failure> {
    request.check()?;
    let _turn = turn(&request.directory)?;
    let files = Files::of(&request.directory, &request.name)?;
    if Identity::in_file(&files.pid).is_some() {
        return Ok("already in force".into());
    }
    let ourselves = env::current_exe().map_err(Failure::io("finding", "this program".as_ref()))?;
    let text = serde_json::to_string(request)
        .map_err(|error| Failure(format!("the request cannot be passed on: {error}")))?;
    let mut child = Command::new(&ourselves)
        .args(["node", "pressure", "hold", &text])
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(Failure::io("starting", &ourselves))?;
    let stdout = child.stdout.take().expect("the daemon's stdout is piped");
    let mut line = String::new();
    // This read needs no timeout, because the daemon either prints a line or exits.
    let heard = BufReader::new(stdout).read_line(&mut line);
    if let (Ok(_), Some(taken)) = (&heard, line.strip_prefix(READY)) {
        return Ok(taken.trim_end().to_owned());
    }
    let _ = child.kill();
    let mut complaint = String::new();
    if let Some(mut stderr) = child.stderr.take() {
        let _ = stderr.read_to_string(&mut complaint);
    }
    let _ = child.wait();
    clear(&files)?;
    leave(&request.directory);
    Err(Failure(match complaint.trim() {
        "" => "the daemon exited without a message".into(),
        complaint => complaint.to_owned(),
    }))
}

/// Ends the daemon. If the daemon lowered the resource limits of other processes, restores those limits.
pub(super) fn stop(directory: &Path, name: &str) -> Result<String, Failure> {
    let files = Files::of(directory, name)?;
    if !directory.exists() {
        return Ok("nothing to stop".into());
    }
    let _turn = turn(directory)?;
    let found = Identity::in_file(&files.pid);
    if let Some(daemon) = found {
        daemon
            .kill(GONE)
            .map_err(Failure::io("stopping the daemon named in", &files.pid))?;
    }
    clear(&files)?;
    leave(directory);
    Ok(if found.is_some() {
        "ended"
    } else {
        "nothing to stop"
    }
    .into())
}

/// Runs the daemon until its time is over.
pub(super) fn hold(request: &Request) -> Result<String, Failure> {
    request.check()?;
    // Move the daemon into a Unix session of its own, so that it keeps running when the session of its parent process ends.
    // `setsid` fails only if the daemon already leads a process group.
    let _ = rustix::process::setsid();
    let files = Files::of(&request.directory, &request.name)?;
    let own = Identity::own().map_err(Failure::io("finding", "this process".as_ref()))?;
    let load = serde_json::to_string(&request.load)
        .map_err(|error| Failure(format!("the load cannot be recorded: {error}")))?;
    // Write the files before taking any resources, so that `stop` can find the daemon.
    write(&files.load, &load)?;
    write(&files.pid, &own.line())?;
    end_in_time(request, own)?;
    match &request.load {
        Load::Cpu { threads, nice } => {
            let threads =
                cpu::burn(*threads, *nice).map_err(Failure::io("starting", "threads".as_ref()))?;
            ready(&format!("{threads} threads at nice {nice}"));
            park()
        }
        Load::Memory { megabytes } => {
            let held = Held::take(*megabytes)?;
            ready(&format!("{} of {megabytes} MiB", held.megabytes()));
            held.keep()
        }
        Load::Descriptors { count } => {
            let held = descriptors::take(*count)?;
            ready(&format!("{} of {count} open files", held.len()));
            park()
        }
        Load::Limit { pid_file, spare } => {
            let keeper = limit::Keeper::begin(pid_file, *spare, files.limits)?;
            ready(&format!("{spare} more open files at most"));
            keeper.keep()
        }
    }
}

/// Starts a thread that ends the daemon when its time limit expires. The thread takes the same lock as `stop`, so that only one
/// of the two ends the daemon. If `stop` gets the lock first, it kills the daemon. If `stop` gets the lock later, there is no
/// daemon left.
fn end_in_time(request: &Request, own: Identity) -> Result<(), Failure> {
    let (directory, name) = (request.directory.clone(), request.name.clone());
    let time = Duration::from_secs(request.seconds);
    let end = move || {
        thread::sleep(time);
        if let (Ok(files), Ok(_turn)) = (Files::of(&directory, &name), turn(&directory))
            && Identity::in_file(&files.pid) == Some(own)
        {
            // Ignore an error, because it cannot be reported anywhere.
            let _ = clear(&files);
            leave(&directory);
        }
        std::process::exit(0);
    };
    let started = thread::Builder::new().spawn(end);
    started.map_err(Failure::io("starting", "a thread".as_ref()))?;
    Ok(())
}

fn park() -> ! {
    loop {
        thread::park();
    }
}

/// Tells the daemon's parent process that the load is in force. Then closes the output pipe to that process.
fn ready(taken: &str) {
    let mut out = std::io::stdout();
    let _ = writeln!(out, "{READY}{taken}").and_then(|()| out.flush());
    if let Ok(null) = File::options().read(true).write(true).open("/dev/null") {
        let _ = rustix::stdio::dup2_stdout(&null);
        let _ = rustix::stdio::dup2_stderr(&null);
    }
}

/// Restores the limits that a daemon has lowered, and removes the daemon's files.
fn clear(files: &Files) -> Result<(), Failure> {
    limit::restore(&files.limits)?;
    for file in [&files.load, &files.pid] {
        match fs::remove_file(file) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                return Err(Failure::io("removing", file)(error));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Removes `directory` if it is empty.
fn leave(directory: &Path) {
    let _ = fs::remove_dir(directory);
    // Also remove the parent directory if it is empty and named `schism`. No other program uses a directory of that name.
    if let Some(parent) = directory
        .parent()
        .filter(|parent| parent.ends_with("schism"))
    {
        let _ = fs::remove_dir(parent);
    }
}

/// Creates the directory if necessary, and locks it. Only the owner of the lock may start or end a daemon whose files are there.
fn turn(directory: &Path) -> Result<File, Failure> {
    loop {
        fs::create_dir_all(directory).map_err(Failure::io("creating", directory))?;
        let opened = File::open(directory).map_err(Failure::io("opening", directory))?;
        rustix::fs::flock(&opened, FlockOperation::LockExclusive)
            .map_err(Failure::io("locking", directory))?;
        let locked = opened
            .metadata()
            .map_err(Failure::io("inspecting", directory))?;
        // The previous owner of the lock may have removed the directory.
        if fs::metadata(directory).is_ok_and(|now| now.ino() == locked.ino()) {
            return Ok(opened);
        }
    }
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    let new = path.with_extension("new");
    fs::write(&new, text)
        .and_then(|()| fs::rename(&new, path))
        .map_err(Failure::io("writing", path))
}
