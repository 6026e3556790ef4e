//! Gives a storage library a server. If `stdio` has the placeholder `{data}`, the program runs on the node of a lab, behind
//! `schism node stdio ADDRESS each|one PROGRAM…`. That passes on the lines of the protocol, and is the process that faults strike.
//! Without a lab, the clients of an `exclusive` library share its program in the same way, within this process.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fs::File,
    io,
    io::{BufRead, BufReader, Read, Write},
    net::TcpListener,
    os::{
        fd::OwnedFd,
        unix::{
            net::UnixStream,
            process::{CommandExt as _, ExitStatusExt as _},
        },
    },
    path::{Path, PathBuf},
    process::{Child, ChildStdin, ChildStdout, Command, ExitCode, ExitStatus, Stdio},
    sync::Arc,
    thread::JoinHandle,
};

use control::{Guarded, assertions};
use parking_lot::Mutex;
use serde::Deserialize as _;
use serde_json::Value;

use crate::{Launch, Words, jinja::Line};

pub(crate) const DATA: &str = "{data}";
pub(crate) const PORT: u16 = 7000;
/// This program on the node of a lab. `harness/lab/src/root.rs` must use the same path.
const SCHISM: &str = "/usr/lib/schism/schism";
/// The most bytes that a program may print up to the end of an answer.
const LONGEST: u64 = 16 << 20;
/// The word for a single instance of the program, which all clients share.
const ONE: &str = "one";

/// Completes the `launch` of a file in the folder `dir`. The node gets the files that the program's words and `sources` name.
pub(crate) fn launch(
    said: Option<Launch>,
    (stdio, words): (&serde_yaml::Value, &Words),
    is_exclusive: bool,
    (dir, sources): (&Path, &[PathBuf]),
) -> Result<Launch, String> {
    let server = [
        SCHISM,
        "node",
        "stdio",
        "{address}:{port}",
        if is_exclusive { ONE } else { "each" },
    ];
    let command = match stdio.as_str() {
        Some(text) => format!("{} {text}", server.join(" ")).into(),
        None => serde_yaml::Value::from_iter(
            server.into_iter().chain(words.0.iter().map(String::as_str)),
        ),
    };
    let mut launch = said.unwrap_or_default();
    launch.command = Some(Line::deserialize(command).map_err(|e| format!("stdio: {e}"))?);
    let programs = words
        .0
        .iter()
        .map(Path::new)
        .filter(|it| dir.join(it).is_file());
    for path in programs
        .chain(sources.iter().map(PathBuf::as_path))
        .filter(|it| it.is_relative())
    {
        launch.files.add(path);
    }
    Ok(launch)
}

/// Runs `schism node stdio`.
pub fn node_main(args: &[OsString]) -> ExitCode {
    let [address, how, program, args @ ..] = args else {
        end("usage: schism node stdio ADDRESS each|one PROGRAM…", 2);
    };
    let listener =
        TcpListener::bind(&*address.to_string_lossy()).unwrap_or_else(|e| end(&e.to_string(), 1));
    let (program, args, name) = (
        program.clone(),
        args.to_vec(),
        program.to_string_lossy().into_owned(),
    );
    let program = &Program {
        spawn: Box::new(move || {
            // Each instance needs a file of its own.
            let file = std::env::var_os(assertions::VARIABLE)
                .filter(|it| Path::new(it).starts_with(assertions::FOLDER));
            let file = file
                .map(|_| assertions::new_file(Path::new(assertions::FOLDER)))
                .transpose()?;
            let variable = file.map(|it| (assertions::VARIABLE, it));
            piped(Command::new(&program).args(&args).envs(variable)).inspect_err(|e| {
                _ = writeln!(
                    io::stderr(),
                    "schism: cannot start {}: {e}",
                    program.display()
                )
            })
        }),
        is_guarded: false,
        // This server ends in the same way, so that the run sees the crash.
        crashed: Arc::new(move |status| match control::exits::is_crash(status) {
            true => end(
                &format!("{name} died of the signal {}", status - 128),
                status,
            ),
            false => std::process::exit(status),
        }),
    };
    let shared = &Mutex::new(None);
    std::thread::scope(|scope| {
        for client in listener.incoming().flatten() {
            scope.spawn(move || {
                let own = Mutex::new(None);
                // The client learns of an error by the end of its connection.
                let slot = if how == ONE { shared } else { &own };
                let _ = client
                    .set_nodelay(true)
                    .and_then(|()| serve(&client, slot, program));
            });
        }
    });
    ExitCode::FAILURE
}

fn end(why: &str, status: i32) -> ! {
    let _ = writeln!(io::stderr(), "schism: {why}");
    std::process::exit(status)
}

/// Connects to the one instance on this machine of the program with these words. It ends with this process.
pub(crate) fn share(
    words: &[String],
    directory: &Path,
    (complaints, node): (&Path, &str),
) -> io::Result<OwnedFd> {
    static ALL: Mutex<BTreeMap<Vec<String>, Arc<Slot>>> = Mutex::new(BTreeMap::new());
    let mut all = ALL.lock();
    let slot = Arc::clone(all.entry(words.to_vec()).or_default());
    let (words, directory, ends) = (
        words.to_vec(),
        directory.to_owned(),
        library_ends(complaints, node),
    );
    let (complaints, node) = (complaints.to_owned(), node.to_owned());
    let program = Program {
        spawn: Box::new(move || {
            let mut command = Command::new(&words[0]);
            command
                .args(&words[1..])
                .envs(assertions::Clients::variable(Some(&node))?)
                .current_dir(&directory)
                .process_group(0);
            piped(command.stderr(crate::stdio::kept(&complaints, &node)?))
        }),
        is_guarded: true,
        crashed: Arc::new(move |status| note_end(&ends, status)),
    };
    let (ours, theirs) = UnixStream::pair()?;
    std::thread::Builder::new().spawn(move || serve(&ours, &slot, &program))?;
    Ok(theirs.into())
}

/// Returns the file that has a line with the exit status of each crash of a library's program on this machine. `complaints` is the
/// directory of its error output.
pub fn library_ends(complaints: &Path, node: &str) -> PathBuf {
    complaints.join("ends").join(node)
}

/// Adds a line to that file. If the disk is full, the history cannot be written either, and the run says so.
pub(crate) fn note_end(ends: &Path, status: i32) {
    let _ = ends.parent().map(std::fs::create_dir_all);
    let file = File::options().append(true).create(true).open(ends);
    let _ = file.and_then(|mut it| it.write_all(format!("{status}\n").as_bytes()));
}

/// Returns an exit status as a shell has it, unless the program has ended well or by somebody's order.
pub(crate) fn abnormal(status: ExitStatus) -> Option<i32> {
    match status.signal() {
        Some(signal) => Some(128 + signal).filter(|it| control::exits::is_crash(*it)),
        None => status.code().filter(|it| *it != 0),
    }
}

fn piped(command: &mut Command) -> io::Result<Child> {
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()
}

/// How a program is started, and who gets the exit status of its crash.
struct Program {
    spawn: Box<dyn Fn() -> io::Result<Child> + Send + Sync>,
    crashed: Arc<dyn Fn(i32) + Send + Sync>,
    /// Whether it is killed when this process ends. On a node, that is left to the faults.
    is_guarded: bool,
}

type Slot = Mutex<Option<Instance>>;

/// Serves one client. A shared program gets one call at a time, and only the first client's greeting.
fn serve(mut client: impl Read + Write + Copy, slot: &Slot, program: &Program) -> io::Result<()> {
    for line in BufReader::new(client).lines() {
        let message: Value = serde_json::from_str(&line?)?;
        let mut slot = slot.lock();
        let (instance, answer) = match (slot.take(), message.get("hello")) {
            (None, None) => return Ok(()),
            (Some(mut it), None) => match it.ask(&message, |it| it["id"] == message["id"]) {
                Ok(answer) => (it, answer),
                Err(error) => {
                    // A program that is still printing would never end.
                    if error.kind() != io::ErrorKind::FileTooLarge {
                        it.close(program, true);
                    }
                    return Err(error);
                }
            },
            (known, Some(hello)) => {
                let purpose = [hello["workload"].clone(), hello["space"].clone()];
                let mut it = match known {
                    Some(it) if it.purpose == purpose && !it.ended.is_finished() => it,
                    other => {
                        if let Some(it) = other {
                            let has_ended = it.ended.is_finished();
                            it.close(program, has_ended);
                        }
                        Instance::start(program, purpose)?
                    }
                };
                if it.ready.is_empty() {
                    it.ready = it.ask(&message, |it| it.get("ready").is_some())?;
                }
                let ready = it.ready.clone();
                (it, ready)
            }
        };
        *slot = Some(instance);
        drop(slot);
        client.write_all(&answer)?;
    }
    Ok(())
}

/// A running program. It ends when its input is closed.
struct Instance {
    to: ChildStdin,
    from: BufReader<ChildStdout>,
    /// The workload and the space that it was told, and its answer.
    purpose: [Value; 2],
    ready: Vec<u8>,
    /// Returns a failing exit status. A signal is reported at once.
    ended: JoinHandle<Option<i32>>,
}

impl Instance {
    fn start(program: &Program, purpose: [Value; 2]) -> io::Result<Self> {
        let mut child = (program.spawn)()?;
        let (to, from) = child
            .stdin
            .take()
            .zip(child.stdout.take())
            .expect("both are piped");
        let crashed = Arc::clone(&program.crashed);
        let guarded = program.is_guarded.then(|| Guarded::new(child.id()));
        let ended = std::thread::spawn(move || {
            let status = child.wait().ok()?;
            drop(guarded);
            if status.signal().is_some() {
                crashed(abnormal(status)?);
                return None;
            }
            abnormal(status)
        });
        Ok(Self {
            to,
            from: BufReader::new(from),
            purpose,
            ready: Vec::new(),
            ended,
        })
    }

    /// Closes the input, and waits for the end, because the program may hold a lock until then. A failing exit status is a crash if the
    /// program `was_needed`.
    fn close(self, program: &Program, was_needed: bool) {
        drop(self.to);
        if let (Ok(Some(status)), true) = (self.ended.join(), was_needed) {
            (program.crashed)(status);
        }
    }

    /// Sends a message, and returns all lines up to its answer.
    fn ask(&mut self, message: &Value, is_answer: impl Fn(&Value) -> bool) -> io::Result<Vec<u8>> {
        self.to.write_all(format!("{message}\n").as_bytes())?;
        let mut lines = Vec::new();
        loop {
            let start = lines.len();
            let mut rest = (&mut self.from).take(LONGEST - start as u64);
            if rest.read_until(b'\n', &mut lines)? == 0 {
                if start as u64 == LONGEST {
                    return Err(io::ErrorKind::FileTooLarge.into());
                }
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            if serde_json::from_slice(&lines[start..]).is_ok_and(|it| is_answer(&it)) {
                return Ok(lines);
            }
        }
    }
}
