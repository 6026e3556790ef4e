//! The hidden commands `schism node program …`. They start the program of each node, and run the router that forwards all
//! messages between the nodes. They also inject and heal faults.
//!
//! ```text
//! route     --dir D                       exec  --parent PID -- PROGRAM…
//! start|kill|terminate|pause|resume|state|ending|remaining --dir D NODE
//! cut       --dir D NODE FAULT FROM…      heal|dropped --dir D NODE FAULT
//! slow      --dir D NODE FAULT SEED FROM=DELAY,JITTER,LOSS…
//! reaches|round-trip|loss --dir D NODE TO
//! ```
//!
//! If the cluster no longer exists, its faults are gone, too. So a command that finds no cluster exits with zero, as if it had
//! succeeded. Only the commands that measure something (`reaches`, `dropped`, `round-trip`, `loss`) fail without a cluster.

use std::{
    ffi::OsString,
    io::{self, BufRead, BufReader, Write},
    os::unix::net::UnixStream,
    path::Path,
    process::ExitCode,
    time::{Duration, Instant},
};

use serde_json::Value;

use crate::{layout::at_socket, process, router};

/// The longest time that a process may take to die or to pause after a signal.
const SIGNAL: Duration = Duration::from_secs(10);
/// The longest time that the command `start` watches a program that has not answered its first request yet.
const AT_ONCE: Duration = Duration::from_millis(500);
/// The exit status of a process that could not run its program, as in a shell.
const CANNOT_RUN: u8 = 127;
/// The pause between two checks of a process.
const LOOK: Duration = Duration::from_millis(2);
/// The number of messages that the command `loss` sends.
const MANY: usize = 100;
/// The number of messages that the command `round-trip` sends.
const ROUND_TRIPS: usize = 5;
/// The time limit for the router's answer to a command.
const ANSWER: Duration = Duration::from_secs(10);
/// The longest time that the commands `round-trip` and `loss` wait for answers to their messages.
const PATIENCE: Duration = Duration::from_secs(3);

/// The reason why a command failed, and its exit status.
struct Failed(String, u8);

impl<T: Into<String>> From<T> for Failed {
    fn from(why: T) -> Self {
        Self(why.into(), 1)
    }
}

/// Runs the command `schism node program ARGS`.
pub fn node_main(args: &[OsString]) -> ExitCode {
    let words: Option<Vec<String>> = args
        .iter()
        .map(|word| word.to_str().map(str::to_owned))
        .collect();
    let result = match words {
        Some(words) => perform(&words),
        None => Err("the arguments are not valid UTF-8".into()),
    };
    let (said, code) = match result {
        Ok(text) => (io::stdout().write_all(text.as_bytes()), ExitCode::SUCCESS),
        Err(Failed(why, status)) => (complain(&why), ExitCode::from(status)),
    };
    said.map_or(ExitCode::FAILURE, |()| code)
}

fn complain(why: &str) -> io::Result<()> {
    writeln!(io::stderr(), "schism: {why}")
}

fn perform(words: &[String]) -> Result<String, Failed> {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match words[..] {
        ["exec", "--parent", parent, "--", ref program @ ..] => {
            let parent = parent.parse().map_err(|_| "--parent is not a number")?;
            let program: Vec<String> = program.iter().map(|word| (*word).to_owned()).collect();
            let why = process::exec(parent, &program);
            Err(Failed(
                format!("cannot run {}: {why}", program.join(" ")),
                CANNOT_RUN,
            ))
        }
        ["route", "--dir", dir] => match router::route(Path::new(dir)) {
            Ok(()) => Ok(String::new()),
            Err(e) => Err(e.to_string().into()),
        },
        [command, "--dir", dir, ref rest @ ..] => on_cluster(Path::new(dir), command, rest),
        _ => Err(format!("unknown command: {}", words.join(" ")).into()),
    }
}

fn on_cluster(dir: &Path, command: &str, rest: &[&str]) -> Result<String, Failed> {
    let node = *rest.first().ok_or("the node name is missing")?;
    let Ok(mut line) = Line::open(dir) else {
        return match command {
            "state" => Ok("gone\n".to_owned()),
            // The nodes end with the router, which is no fault of theirs.
            "ending" => Ok(format!("{}\n", control::STOPPED)),
            "reaches" | "dropped" | "round-trip" | "loss" => Err("the cluster is gone".into()),
            _ => {
                let _ = complain("the cluster is gone");
                Ok(String::new())
            }
        };
    };
    let whole = format!("{command} {}", rest.join(" "));
    match command {
        "start" => {
            line.ask(&whole, ANSWER)?;
            line.watch_start(node)?;
        }
        "kill" | "terminate" => {
            line.ask(&whole, ANSWER)?;
            line.until(node, "gone")?;
        }
        "pause" => {
            line.ask(&whole, ANSWER)?;
            line.until(node, "paused")?;
        }
        "reaches" => drop(line.ask(&whole, router::PROBE)?),
        "round-trip" => {
            let mut took = Vec::new();
            for _ in 0..ROUND_TRIPS {
                let began = Instant::now();
                // Open a new connection for each message. Otherwise, a late answer to an earlier message could be taken for the
                // answer to this one.
                let mut line = Line::open(dir).map_err(|e| e.to_string())?;
                if line
                    .ask(&whole.replace(command, "reaches"), PATIENCE)
                    .is_ok()
                {
                    took.push(began.elapsed());
                }
            }
            took.sort();
            let middle = took.get(took.len() / 2).ok_or("no answer")?;
            return Ok(format!("{} ms\n", middle.as_millis()));
        }
        "loss" => {
            let answered = line.ask_many(&whole.replace(command, "reaches"))?;
            // If no message at all was answered, the node is down or cut off. Report this as an error, and not as a loss of
            // messages.
            return match MANY - answered {
                MANY => Err("no answer".into()),
                lost => Ok(format!("{lost} lost\n")),
            };
        }
        _ => {
            return Ok(match line.ask(&whole, ANSWER)? {
                Value::Null => String::new(),
                Value::String(text) if text.is_empty() => text,
                Value::String(text) => format!("{text}\n"),
                other => format!("{other}\n"),
            });
        }
    }
    Ok(String::new())
}

/// Sends a command to the router whose socket is in `dir`, and returns the answer.
pub(crate) fn tell(dir: &Path, command: &str) -> Result<Value, String> {
    let mut line =
        Line::open(dir).map_err(|e| format!("the connection to the router failed: {e}"))?;
    line.ask(command, ANSWER)
}

/// A connection to the router.
struct Line {
    to: UnixStream,
    from: BufReader<UnixStream>,
}

impl Line {
    fn open(dir: &Path) -> io::Result<Self> {
        let to = at_socket(dir, |path| UnixStream::connect(path))?;
        let from = BufReader::new(to.try_clone()?);
        Ok(Self { to, from })
    }

    fn ask(&mut self, command: &str, within: Duration) -> Result<Value, String> {
        let asked = writeln!(self.to, "{command}").and_then(|()| self.hear(within));
        match asked.map_err(|e| format!("{command}: {e}"))? {
            Value::Object(mut answer) => match answer.remove("error") {
                Some(why) => Err(why.as_str().unwrap_or_default().to_owned()),
                None => Ok(answer.remove("ok").unwrap_or_default()),
            },
            other => Err(format!("{command}: {other}")),
        }
    }

    fn hear(&mut self, within: Duration) -> io::Result<Value> {
        self.to.set_read_timeout(Some(within.max(LOOK)))?;
        let mut line = String::new();
        match self.from.read_line(&mut line) {
            Ok(0) => Err(io::Error::other("the router closed the connection")),
            Ok(_) => Ok(serde_json::from_str(&line)?),
            Err(e) if e.kind() == io::ErrorKind::WouldBlock => Err(io::Error::other("no answer")),
            Err(e) => Err(e),
        }
    }

    /// Sends a command many times at once, and returns how often it succeeded.
    fn ask_many(&mut self, command: &str) -> Result<usize, String> {
        let all = format!("{command}\n").repeat(MANY);
        let sent = self.to.write_all(all.as_bytes());
        sent.map_err(|e| e.to_string())?;
        let deadline = Instant::now() + PATIENCE;
        let hear = |_| {
            let left = deadline.saturating_duration_since(Instant::now());
            self.hear(left).ok()
        };
        let answers = (0..MANY).map_while(hear);
        Ok(answers.filter(|answer| answer.get("ok").is_some()).count())
    }

    /// Watches a program that was just started until it is ready, or for a moment. Fails if it ends by itself in that time.
    fn watch_start(&mut self, node: &str) -> Result<(), Failed> {
        let deadline = Instant::now() + AT_ONCE;
        while Instant::now() < deadline && self.ask(&format!("ready {node}"), ANSWER)? != true {
            let Value::String(ending) = self.ask(&format!("ending {node}"), ANSWER)? else {
                std::thread::sleep(LOOK);
                continue;
            };
            let status = match ending.parse() {
                // Another fault has sent SIGKILL or SIGTERM.
                Ok(137 | 143) => break,
                Ok(CANNOT_RUN) => 1,
                _ => control::ENDED_AT_ONCE as u8,
            };
            return Err(Failed(
                format!("the program ended right after it started ({ending})"),
                status,
            ));
        }
        Ok(())
    }

    /// Waits until the process of a node has this state.
    fn until(&mut self, node: &str, state: &str) -> Result<(), String> {
        let deadline = Instant::now() + SIGNAL;
        loop {
            let now = self.ask(&format!("state {node}"), ANSWER)?;
            match now.as_str() {
                Some(now) if now == state => return Ok(()),
                Some("gone") => return Err(format!("{node}: there is no process")),
                _ if Instant::now() > deadline => {
                    return Err(format!("{node} is not {state} after {SIGNAL:?}"));
                }
                _ => std::thread::sleep(LOOK),
            }
        }
    }
}
