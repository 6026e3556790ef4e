//! Gives a storage library a server. If `stdio` has the placeholder `{data}`, the program runs on the node of a lab, behind
//! `schism node stdio ADDRESS each|one PROGRAM…`. That passes on the lines of the protocol, and is the process that faults strike.

use std::{
    ffi::OsString,
    io::{self, BufRead, BufReader, Write as _},
    net::{TcpListener, TcpStream},
    os::unix::process::ExitStatusExt as _,
    path::{Path, PathBuf},
    process::{ChildStdin, ChildStdout, Command, ExitCode, Stdio},
    sync::{Mutex, PoisonError},
    thread::JoinHandle,
};

use serde::Deserialize as _;
use serde_json::Value;

use crate::{Launch, Words, jinja::Line};

pub(crate) const DATA: &str = "{data}";
pub(crate) const PORT: u16 = 7000;
/// This program on the node of a lab. `harness/lab/src/root.rs` must use the same path.
const SCHISM: &str = "/usr/lib/schism/schism";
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
    let shared = &Mutex::new(None);
    std::thread::scope(|scope| {
        for client in listener.incoming().flatten() {
            scope.spawn(move || {
                let own = Mutex::new(None);
                // The client learns of an error by the end of its connection.
                let _ = serve(
                    &client,
                    if how == ONE { shared } else { &own },
                    (program, args),
                );
            });
        }
    });
    ExitCode::FAILURE
}

fn end(why: &str, status: i32) -> ! {
    let _ = writeln!(io::stderr(), "schism: {why}");
    std::process::exit(status)
}

/// Serves one client. A shared program gets one call at a time, and only the first client's greeting.
fn serve(
    mut client: &TcpStream,
    slot: &Mutex<Option<Instance>>,
    words: (&OsString, &[OsString]),
) -> io::Result<()> {
    client.set_nodelay(true)?;
    for line in BufReader::new(client).lines() {
        let message: Value = serde_json::from_str(&line?)?;
        let mut slot = slot.lock().unwrap_or_else(PoisonError::into_inner);
        let (instance, answer) = match (slot.take(), message.get("hello")) {
            (None, None) => return Ok(()),
            (Some(mut it), None) => it
                .ask(&message, |it| it["id"] == message["id"])
                .map(|answer| (it, answer))?,
            (known, Some(hello)) => {
                let purpose = [hello["workload"].clone(), hello["space"].clone()];
                let mut it = match known {
                    Some(it) if it.purpose == purpose && !it.ended.is_finished() => it,
                    other => {
                        // It may hold a lock until it has ended.
                        let _ = other.map(|it| it.ended).map(JoinHandle::join);
                        Instance::start(words, purpose)?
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
    ended: JoinHandle<()>,
}

impl Instance {
    /// Starts the program. If it crashes, this server ends in the same way, so that the run sees the crash.
    fn start((program, args): (&OsString, &[OsString]), purpose: [Value; 2]) -> io::Result<Self> {
        let name = program.to_string_lossy().into_owned();
        let spawned = Command::new(program)
            .args(args)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn();
        let mut child = spawned
            .inspect_err(|e| _ = writeln!(io::stderr(), "schism: cannot start {name}: {e}"))?;
        let (to, from) = child
            .stdin
            .take()
            .zip(child.stdout.take())
            .expect("both are piped");
        let ended = std::thread::spawn(move || {
            use rustix::process::Signal;
            let crashes = [
                Signal::ABORT,
                Signal::BUS,
                Signal::FPE,
                Signal::ILL,
                Signal::SEGV,
            ]
            .map(Signal::as_raw);
            if let Some(signal) = child
                .wait()
                .ok()
                .and_then(|it| it.signal())
                .filter(|it| crashes.contains(it))
            {
                end(&format!("{name} died of the signal {signal}"), 128 + signal);
            }
        });
        Ok(Self {
            to,
            from: BufReader::new(from),
            purpose,
            ready: Vec::new(),
            ended,
        })
    }

    /// Sends a message, and returns all lines up to its answer.
    fn ask(&mut self, message: &Value, is_answer: impl Fn(&Value) -> bool) -> io::Result<Vec<u8>> {
        self.to.write_all(format!("{message}\n").as_bytes())?;
        let mut lines = Vec::new();
        loop {
            let start = lines.len();
            if self.from.read_until(b'\n', &mut lines)? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            if serde_json::from_slice(&lines[start..]).is_ok_and(|it| is_answer(&it)) {
                return Ok(lines);
            }
        }
    }
}
