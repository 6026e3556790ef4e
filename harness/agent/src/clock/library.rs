//! Makes clocks wrong with libfaketime, a preloaded library that changes the time returned by the C library. This is the
//! fallback for machines on which schism cannot change the clocks of running processes.
//!
//! ```text
//! library check                        checks that libfaketime is installed and can change the clock of a process
//! library lay ENVIRONMENT RUN          writes the file ENVIRONMENT, and a clock file with the right time beside it
//! library set ENVIRONMENT MILLISECONDS writes an offset to the clock file; 0 makes the clock right again
//! library follow ENVIRONMENT PID_FILE  checks that all processes of a system have loaded libfaketime
//! library probe ENVIRONMENT PID_FILE   measures by how much the clock of the system's processes is wrong
//! library remove ENVIRONMENT           removes both files
//! ```
//!
//! ENVIRONMENT is a file with environment variables. A process that is started with these variables loads libfaketime, which
//! reads the clock's offset from a second file, the clock file. PID_FILE holds the id of the first process of the system under
//! test. RUN is the run of schism that owns the two files.
//!
//! libfaketime has two builds, with and without a lock. Schism prefers the build with the lock. Without the lock, threads
//! that read the clock concurrently disturb each other. In a Java virtual machine, one clock reading in a thousand then shows the
//! true time.
//!
//! libfaketime reads the clock file whenever a process asks for the wall time (`FAKETIME_NO_CACHE`). So a new offset takes
//! effect as soon as `set` has replaced the clock file. If there is no clock file, processes see the true time. The monotonic
//! clock and the time stamps of files do not change.
//!
//! # What it cannot do
//! - Programs that read the clock without the C library, such as those in Go, do not see the change. [`follow`] recognises Go
//!   programs by a section of their executable files.
//! - Some programs hang when they start with libfaketime, such as Redis with jemalloc.
//! - If a process with many threads forks a child, the child may hang when it asks for the time. The risk ends once the child
//!   executes another program. Python's `multiprocessing` is affected.
//! - Clocks can have an offset, but no drift. libfaketime counts a drift from the start of each process. If a drift were turned on
//!   later, each clock would first jump, by an amount that depends on how long its process has been running.
//!
//! # How it is measured
//! `probe` starts a small process with the variables in ENVIRONMENT. This process prints its time, which `probe` compares with the
//! true time. To see whether the system under test uses the same clock, `probe` first waits until another process opens the clock
//! file (inotify(7)).

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fs, io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, Instant},
};

use object::{Object, read::File};
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    fs::inotify,
};

use super::{
    commands::processes,
    measure::Reading,
    shared,
    skew::{MOST_MILLISECONDS, now},
    tree::{Aim, Identity, name},
};

/// The builds of libfaketime, the better one first.
const LIBRARIES: [&str; 2] = ["faketime/libfaketimeMT.so.1", "faketime/libfaketime.so.1"];
/// The library directories to search for libfaketime. Their subdirectories are searched too, because Debian installs libraries in
/// a subdirectory named after the architecture.
const PLACES: [&str; 4] = [
    "/usr/lib",
    "/usr/lib64",
    "/usr/local/lib",
    "/usr/local/lib64",
];
const AN_HOUR: i64 = 3_600_000;
/// The largest acceptable uncertainty of a measurement, in nanoseconds. Less exact measurements are repeated. The value cannot be
/// much smaller, because each measurement must start a process.
const EXACT: i64 = 2_000_000;
const PATIENCE: Duration = Duration::from_secs(1);
/// How long to wait for a server to read its clock. A working server reads it at least once in this time.
const SOON: Timespec = Timespec {
    tv_sec: 2,
    tv_nsec: 500_000_000,
};

/// Runs `schism node clock library ARGS`.
pub(super) fn perform(args: &[OsString]) -> Result<String, String> {
    let words: Vec<&str> = args.iter().filter_map(|word| word.to_str()).collect();
    match words[..] {
        ["check"] => Ok(format!("{}\n", check()?.display())),
        ["lay", environment, run] => lay(Path::new(environment), run),
        ["set", environment, offset] => {
            let offset: i64 = offset
                .parse()
                .map_err(|_| format!("not a number: {offset:?}"))?;
            set(Path::new(environment), offset)
        }
        ["follow", environment, pid_file] => {
            fs::metadata(environment).map_err(|e| format!("{environment}: {e}"))?;
            let followers = follow(&tree(pid_file)?)?;
            Ok(format!("{}\n", processes(followers)))
        }
        ["probe", environment, pid_file] => probe(Path::new(environment), pid_file),
        ["remove", environment] => remove(Path::new(environment)),
        _ => Err("clock library: expected check, lay, set, follow, probe or remove".into()),
    }
}

/// Returns the paths of the installed builds of libfaketime, the better build first.
fn candidates() -> Vec<PathBuf> {
    let mut places = Vec::new();
    for place in PLACES {
        places.push(PathBuf::from(place));
        let below = fs::read_dir(place).into_iter().flatten().flatten();
        places.extend(below.map(|entry| entry.path()));
    }
    let files = LIBRARIES
        .iter()
        .flat_map(|library| places.iter().map(move |place| place.join(library)));
    files.filter(|file| file.is_file()).collect()
}

/// Returns the path of the first build of libfaketime that really changes the clock of a process. Tries each build with a
/// temporary clock file.
fn check() -> Result<PathBuf, String> {
    let place = PathBuf::from(format!("/run/schism-clock-check-{}", std::process::id()));
    let io = |e: io::Error| format!("{}: {e}", place.display());
    fs::create_dir(&place).map_err(io)?;
    let environment = place.join(format!("check-{}", std::process::id()));
    let found = try_all(&environment);
    remove(&environment)?;
    found
}

fn try_all(environment: &Path) -> Result<PathBuf, String> {
    let mut why = "libfaketime is not installed".to_owned();
    place(&clock(environment), &offset(AN_HOUR))?;
    share(environment)?;
    for library in candidates() {
        match read(&variables(&library, environment)) {
            Ok(reading) if (reading.offset / 1_000_000 - AN_HOUR).abs() <= 1000 => {
                return Ok(library);
            }
            Ok(reading) => {
                why = format!(
                    "a process with {} whose clock was set an hour ahead sees an offset of {} ms",
                    library.display(),
                    reading.offset / 1_000_000
                );
            }
            Err(said) => why = said,
        }
    }
    Err(why)
}

fn share(environment: &Path) -> Result<(), String> {
    shared::make(environment)
        .map_err(|e| format!("cannot create the shared files in /dev/shm: {e}"))
}

/// Returns the environment variables that make a process load the library and use the clock file.
fn variables(library: &Path, environment: &Path) -> Vec<(String, String)> {
    let named = [
        ("LD_PRELOAD", library.display().to_string()),
        (
            "FAKETIME_TIMESTAMP_FILE",
            clock(environment).display().to_string(),
        ),
        ("FAKETIME_SHARED", shared::words(environment)),
        ("FAKETIME_NO_CACHE", "1".into()),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
        ("NO_FAKE_STAT", "1".into()),
    ];
    named.map(|(name, value)| (name.into(), value)).into()
}

/// Returns the path of the clock file.
fn clock(environment: &Path) -> PathBuf {
    environment.with_added_extension("clock")
}

/// Formats an offset in milliseconds for libfaketime.
fn offset(milliseconds: i64) -> String {
    let sign = if milliseconds < 0 { '-' } else { '+' };
    let size = milliseconds.unsigned_abs();
    format!("{sign}{}.{:03}\n", size / 1000, size % 1000)
}

/// Replaces a file atomically. All users may read it, since a database rarely runs as root.
fn place(file: &Path, text: &str) -> Result<(), String> {
    let new = file.with_added_extension("new");
    let whole = || {
        fs::write(&new, text)?;
        fs::set_permissions(&new, fs::Permissions::from_mode(0o644))?;
        fs::rename(&new, file)
    };
    whole().map_err(|e: io::Error| format!("{}: {e}", file.display()))
}

/// Writes the environment file, and a clock file with the offset 0. The first line of the environment file is not a variable. It
/// names the run that owns the file.
fn lay(environment: &Path, run: &str) -> Result<String, String> {
    let library = check()?;
    let above = environment.parent().unwrap_or(Path::new("/"));
    let made = fs::create_dir_all(above)
        .and_then(|()| fs::set_permissions(above, fs::Permissions::from_mode(0o755)));
    made.map_err(|e| format!("{}: {e}", above.display()))?;
    place(&clock(environment), &offset(0))?;
    share(environment)?;
    let lines = variables(&library, environment);
    let lines = lines
        .iter()
        .map(|(name, value)| format!("{name}={value}\n"));
    place(
        environment,
        &format!("run {run}\n{}", lines.collect::<String>()),
    )?;
    Ok(format!("{}\n", library.display()))
}

fn set(environment: &Path, milliseconds: i64) -> Result<String, String> {
    if milliseconds.unsigned_abs() > MOST_MILLISECONDS.unsigned_abs() {
        return Err("the offset must be at most fifty years in either direction".into());
    }
    let clock = clock(environment);
    if !clock.exists() {
        // Without the file, all processes already see the right time.
        return match milliseconds {
            0 => Ok("nothing to restore\n".into()),
            _ => Err(format!(
                "{} does not exist, so no process takes its time from it",
                clock.display()
            )),
        };
    }
    place(&clock, &offset(milliseconds))?;
    Ok(format!("{milliseconds} ms\n"))
}

fn remove(environment: &Path) -> Result<String, String> {
    for file in [environment, &clock(environment)] {
        match fs::remove_file(file) {
            Err(e) if e.kind() != io::ErrorKind::NotFound => {
                return Err(format!("{}: {e}", file.display()));
            }
            _ => {}
        }
    }
    shared::remove(environment).map_err(|e| format!("/dev/shm: {e}"))?;
    // Remove the directory, too. That fails if another system still has files in it, so ignore the error.
    let _ = environment.parent().map(fs::remove_dir);
    Ok(String::new())
}

fn tree(pid_file: &str) -> Result<Vec<Identity>, String> {
    let aim = Aim {
        pid_files: vec![pid_file.into()],
        ..Aim::default()
    };
    let members = aim.members().map_err(|e| format!("/proc: {e}"))?;
    Ok(members.into_iter().collect())
}

/// Returns the number of processes if all of them get the time from libfaketime. Otherwise, the error names a process that does
/// not, and says why.
fn follow(tree: &[Identity]) -> Result<usize, String> {
    let mut programs = BTreeMap::new();
    let mut count = 0;
    for who in tree {
        let why = match obstacle(who.pid, &mut programs) {
            Ok(why) => why,
            Err(_) if !who.lives() => continue,
            Err(error) => Some(format!("cannot be inspected: {error}")),
        };
        match why {
            Some(why) if who.lives() => {
                return Err(format!("process {} ({}) {why}", who.pid, name(who.pid)));
            }
            Some(_) => {}
            None => count += 1,
        }
    }
    Ok(count)
}

/// Returns the reason why a process does not get the time from libfaketime, or `None` if it does. Remembers in `programs` which
/// programs are written in Go.
fn obstacle(pid: i32, programs: &mut BTreeMap<PathBuf, bool>) -> io::Result<Option<String>> {
    let maps = fs::read(format!("/proc/{pid}/maps"))?;
    let maps = String::from_utf8_lossy(&maps);
    let loaded = maps
        .lines()
        .any(|line| LIBRARIES.iter().any(|library| line.ends_with(library)));
    let link = format!("/proc/{pid}/exe");
    let program = fs::read_link(&link)?;
    let in_go = match programs.get(&program) {
        Some(known) => *known,
        None => {
            let in_go = is_go(&fs::read(&link)?);
            programs.insert(program, in_go);
            in_go
        }
    };
    Ok(if in_go {
        Some("is a Go program, which reads the clock without the C library".into())
    } else if !loaded {
        Some("runs without libfaketime: its program is statically linked, or was started without the \
         variables of the environment file".into())
    } else {
        None
    })
}

/// Returns whether this program is written in Go. Go's linker adds the section `.go.buildinfo` to each program (see Go's package
/// `debug/buildinfo`).
fn is_go(program: &[u8]) -> bool {
    File::parse(program).is_ok_and(|file| file.section_by_name(".go.buildinfo").is_some())
}

/// Measures the clock of a system, and returns a text such as `5000 ms, give or take 0.4 ms (3 processes)`. If the clock file has
/// a nonzero offset, two checks come first: all processes must have loaded libfaketime, and some process must open the clock
/// file while `probe` watches it. If a check fails, returns the reason instead of a measurement. Unlike a measurement, the reason
/// does not begin with a number.
fn probe(environment: &Path, pid_file: &str) -> Result<String, String> {
    let tree = tree(pid_file)?;
    let clock = clock(environment);
    let wrong = fs::read_to_string(&clock).is_ok_and(|text| text != offset(0));
    let mut who = processes(tree.len());
    if wrong && !tree.is_empty() {
        match follow(&tree) {
            Ok(followers) => who = processes(followers),
            Err(why) => return Ok(format!("{why}\n")),
        }
        let asked = is_opened(&clock).map_err(|e| format!("{}: {e}", clock.display()))?;
        if !asked {
            return Ok("none of the processes has read the clock\n".into());
        }
    }
    let reading = read(&own_variables(environment)?)?;
    #[expect(clippy::cast_precision_loss, reason = "for people")]
    let [shown, uncertainty] =
        [reading.offset, reading.uncertainty].map(|nanoseconds| nanoseconds as f64 / 1e6);
    // Adding 0.0 turns -0 into 0.
    let shown = shown.round() + 0.0;
    Ok(format!(
        "{shown} ms, give or take {uncertainty:.1} ms ({who})\n"
    ))
}

/// Reads the variables of an environment file. Returns an empty list if the file does not exist.
fn own_variables(environment: &Path) -> Result<Vec<(String, String)>, String> {
    let text = match fs::read_to_string(environment) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => String::new(),
        text => text.map_err(|e| format!("{}: {e}", environment.display()))?,
    };
    let lines = text.lines().filter_map(|line| line.split_once('='));
    Ok(lines
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect())
}

/// Returns whether a process opens the file within [`SOON`].
fn is_opened(file: &Path) -> io::Result<bool> {
    let flags = inotify::CreateFlags::CLOEXEC | inotify::CreateFlags::NONBLOCK;
    let watch = inotify::init(flags)?;
    inotify::add_watch(&watch, file, inotify::WatchFlags::OPEN)?;
    let mut ready = [PollFd::new(&watch, PollFlags::IN)];
    Ok(poll(&mut ready, Some(&SOON))? > 0)
}

/// Measures the clock of a process that is started with these environment variables.
fn read(variables: &[(String, String)]) -> Result<Reading, String> {
    let until = Instant::now() + PATIENCE;
    let mut best: Option<Reading> = None;
    loop {
        let reading = read_once(variables)?;
        if best.is_none_or(|best| reading.uncertainty < best.uncertainty) {
            best = Some(reading);
        }
        match best {
            Some(best) if best.uncertainty <= EXACT || Instant::now() >= until => return Ok(best),
            _ => {}
        }
    }
}

fn read_once(variables: &[(String, String)]) -> Result<Reading, String> {
    // `timeout` ends the process if it hangs. `env` sets the variables, so that `timeout` itself does not load libfaketime.
    let mut command = Command::new("timeout");
    command.args(["-s", "KILL", "3", "env"]);
    command.args(
        variables
            .iter()
            .map(|(name, value)| format!("{name}={value}")),
    );
    command.args(["date", "+%s %N"]);
    let before = now();
    let output = command.output().map_err(|e| format!("timeout: {e}"))?;
    let after = now();
    let said = String::from_utf8_lossy(&output.stdout);
    let shown = said.trim().split_once(' ').and_then(|(seconds, rest)| {
        let [seconds, rest] = [seconds, rest].map(|number| number.parse::<i64>().ok());
        Some(seconds? * 1_000_000_000 + rest?)
    });
    let shown = shown.ok_or("`date` does not print nanoseconds, or hangs with libfaketime")?;
    Ok(Reading {
        offset: shown - i64::midpoint(before, after),
        uncertainty: (after - before) / 2 + 1,
    })
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::*;

    #[test]
    fn offsets_are_written_as_the_library_reads_them() {
        for (milliseconds, text) in [
            (0, "+0.000\n"),
            (20, "+0.020\n"),
            (-20, "-0.020\n"),
            (-86_400_250, "-86400.250\n"),
        ] {
            assert_eq!(offset(milliseconds), text);
        }
    }

    #[test]
    fn a_clock_file_can_be_set_and_removed_twice() {
        let dir = tempfile::tempdir().unwrap();
        let environment = dir.path().join("db");
        assert!(set(&environment, 5).unwrap_err().contains("does not exist"));
        assert!(set(&environment, 0).is_ok());
        place(&clock(&environment), &offset(0)).unwrap();
        place(&environment, "run x\nLD_PRELOAD=/l.so\n").unwrap();
        let one = ("LD_PRELOAD".to_owned(), "/l.so".to_owned());
        assert_eq!(own_variables(&environment).unwrap(), [one]);
        set(&environment, -1500).unwrap();
        let text = fs::read_to_string(clock(&environment)).unwrap();
        assert_eq!(text, "-1.500\n");
        for file in [&environment, &clock(&environment)] {
            let mode = fs::metadata(file).unwrap().permissions().mode();
            assert_eq!(mode & 0o777, 0o644);
        }
        for _ in 0..2 {
            remove(&environment).unwrap();
        }
        assert!(!dir.path().exists());
    }

    #[test]
    fn is_opened_detects_whether_a_file_gets_opened() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("clock");
        fs::write(&file, offset(0)).unwrap();
        assert!(!is_opened(&file).unwrap());
        let over = AtomicBool::new(false);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                while !over.load(Ordering::Relaxed) {
                    drop(fs::read(&file));
                }
            });
            let seen = is_opened(&file);
            over.store(true, Ordering::Relaxed);
            assert!(seen.unwrap());
        });
    }

    #[test]
    fn this_program_is_not_in_go() {
        assert!(!is_go(&fs::read("/proc/self/exe").unwrap()));
        assert!(!is_go(b"#!/bin/sh\n"));
    }
}
