//! Calls a database through a program, which can be written in any language. Each client starts its own instance of the
//! program, and exchanges lines of JSON with it:
//!
//! ```text
//! → {"hello":{"v":1,"versions":[1,2],"workload":"bank","space":"s4f2a91c07b3e","node":"n1","addr":"10.0.0.1:7000",
//!             "nodes":["10.0.0.1:7000"],"options":{},"deadline_ms":5000}}
//! ← {"ready":{"v":2,"ops":["bank","list-append"]}}
//! → {"id":1,"f":"prepare","value":{"accounts":8,"balance":100,"transfer":5},"deadline_ms":10000}
//! ← {"id":1,"ok":null}                       or "ok": {"lacks":["cas"]}, to list unsupported features
//! → {"id":2,"f":"transfer","value":{"from":0,"to":1,"amount":5},"deadline_ms":5000}
//! ← {"id":2,"fail":"no money"}               or "info": "connection reset"
//! ```
//!
//! `f`, `key`, `value` and the value of `ok` are the same as in the journal of a run. Version 1 of the protocol supports
//! no workload other than registers, so its `ops` field lists the names of calls instead of workloads:
//!
//! ```text
//! ← {"ready":{"v":1,"ops":["read","write","cas"]}}
//! → {"id":1,"op":"write","key":17,"value":93,"deadline_ms":5000}
//! ← {"id":1,"ok":null}
//! → {"id":2,"op":"read","key":17,"deadline_ms":5000}
//! ← {"id":2,"ok":93}                         null means that the key is absent
//! → {"id":3,"op":"cas","key":17,"from":1,"to":2,"deadline_ms":5000}
//! ← {"id":3,"fail":"mismatch"}
//! ```
//!
//! For a workload with `calls: program`, the program is asked before each call which one it should be:
//!
//! ```text
//! → {"id":4,"f":"next","key":3,"value":{"seed":7,"read":false,"final":false},"deadline_ms":5000}
//! ← {"id":4,"ok":{"f":"book","value":41}}
//! ```
//!
//! In both versions, the reply `{"id":2,"corrupt":"4x2"}` says that the call met a stored value which no client could have written.
//! Any reply may name the node that got the call, by its name or by its entry in `nodes`: `{"id":2,"ok":93,"node":"10.0.0.2:7000"}`.
//!
//! The program should print only protocol lines to its standard output. Other lines have no effect, but the first few are kept to
//! show to the user. If the program exits or misses a deadline, the outcome of its call is `info`, and the program is started
//! again for the next call.

use std::{
    collections::BTreeMap,
    fs, io,
    os::fd::OwnedFd,
    path::{Path, PathBuf},
    process::Stdio,
    sync::Arc,
    time::Duration,
};

use control::{Guarded, assertions};
use history::{
    Codec as _, Key, Outcome, Reason,
    ops::{Anything, AnythingCall},
};
use kit::ErrorClass;
use rustix::process::{Pid, Signal, kill_process_group};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    process::{Child, ChildStdin, ChildStdout, Command},
    time::timeout,
};
use workloads::own::Calls;

use crate::{
    Address,
    call::{Asked, Call, raw},
    errors::{CAS_MISMATCH, ENDED, FAIL, INFO},
    garbage,
    json_workload::JsonWorkload,
    library,
};

/// The only workload of version 1 of the protocol.
pub(crate) const REGISTER: &str = <workloads::Registers as workloads::Workload>::NAME;
/// The time limit for a program to become ready.
pub(crate) const READY: Duration = Duration::from_secs(20);
/// The time limit for a program to prepare itself for a workload.
const PREPARED: Duration = Duration::from_secs(10);
/// The maximum length of a line, in bytes.
const LIMIT: usize = 1 << 20;
/// The greatest size of the log with the standard error of the programs for one node, in bytes.
const COMPLAINTS: u64 = 4 << 20;
/// The maximum number of stray lines (output that is not part of the protocol) that are kept to show to the user.
const KEPT: usize = 20;

/// The settings with which a program is started.
pub(crate) struct Opening<'a> {
    pub(crate) words: &'a [String],
    pub(crate) is_library: bool,
    pub(crate) is_exclusive: bool,
    /// The working directory, or `None` if the program runs on the node, at `address`.
    pub(crate) directory: Option<&'a Path>,
    pub(crate) node: &'a str,
    pub(crate) address: &'a Address,
    pub(crate) nodes: &'a Arc<BTreeMap<String, Address>>,
    /// The workload of the client. It is `None` if the program is started just to find out which workloads it serves.
    pub(crate) workload: Option<&'a str>,
    /// The name that separates this run's data from the data of other runs.
    pub(crate) space: &'a str,
    /// The workloads that the adapter's file declares.
    pub(crate) declared: &'a [&'static JsonWorkload],
    /// The values of the adapter's options.
    pub(crate) options: &'a Value,
    pub(crate) deadline: Duration,
    pub(crate) complaints: Option<&'a Path>,
}

/// A client that calls one node through a program.
#[derive(Debug)]
pub struct StdioClient {
    child: Option<Child>,
    _guarded: Option<Guarded>,
    /// Where the crash of a library is noted.
    ends: Option<PathBuf>,
    to: ChildStdin,
    from: BufReader<ChildStdout>,
    version: Version,
    ops: Vec<String>,
    declared: Vec<&'static JsonWorkload>,
    deadline: Duration,
    last: u64,
    strays: Vec<String>,
    nodes: Arc<BTreeMap<String, Address>>,
}

/// A version of the protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Version {
    /// Version 1, for registers only. Its `ops` field lists calls.
    One,
    /// Version 2, for any workload. Its `ops` field lists workloads.
    Two,
}

#[derive(Deserialize)]
struct ReadyLine {
    ready: Ready,
}

#[derive(Deserialize)]
struct Ready {
    v: u32,
    ops: Vec<String>,
}

/// The answer of a program to `prepare`, if the program lacks some features.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Prepared {
    lacks: Vec<String>,
}

#[derive(Debug)]
enum Reply {
    Ok(Value),
    Fail(String),
    Info(String),
    Corrupt(String),
}

impl StdioClient {
    /// Starts the program, and waits until it is ready.
    pub(crate) async fn open(opening: Opening<'_>) -> Result<Self, String> {
        let Opening {
            words,
            is_library,
            is_exclusive,
            directory,
            node,
            address,
            nodes,
            workload,
            space,
            declared,
            options,
            deadline,
            complaints,
        } = opening;
        let (program, args) = words.split_first().ok_or("the command is empty")?;
        let (child, to, from) = match (directory, complaints) {
            // A program whose errors are not kept is only asked a question, and has a folder of its own.
            (Some(directory), Some(complaints)) if is_exclusive => {
                let shared = library::share(words, directory, (complaints, node));
                let (to, from) = shared.and_then(halves).map_err(|e| e.to_string())?;
                (None, to, from)
            }
            (Some(directory), _) => {
                let mut child = Command::new(program)
                    .args(args)
                    .envs(assertions::Clients::variable(Some(node)).map_err(|e| e.to_string())?)
                    .current_dir(directory)
                    .stdin(Stdio::piped())
                    .stdout(Stdio::piped())
                    .stderr(match complaints {
                        Some(directory) => kept(directory, node)
                            .map_err(|e| format!("{}: {e}", directory.display()))?,
                        None => Stdio::piped(),
                    })
                    .kill_on_drop(true)
                    // Give the program its own process group, so that one signal kills the program and every process that it starts.
                    .process_group(0)
                    .spawn()
                    .map_err(|e| format!("cannot start {program}: {e}"))?;
                let to = child.stdin.take().expect("stdin is piped");
                let from = child.stdout.take().expect("stdout is piped");
                (Some(child), to, from)
            }
            (None, _) => on_node(address)
                .await
                .map(|(to, from)| (None, to, from))
                .map_err(|e| e.to_string())?,
        };
        let from = BufReader::new(from);
        let mut client = Self {
            _guarded: child.as_ref().and_then(Child::id).map(Guarded::new),
            child,
            ends: complaints
                .filter(|_| is_library)
                .map(|it| library::library_ends(it, node)),
            to,
            from,
            version: Version::One,
            ops: Vec::new(),
            declared: declared.to_vec(),
            deadline,
            last: 0,
            strays: Vec::new(),
            nodes: Arc::clone(nodes),
        };
        let hello = json!({ "hello": {
            // Programs for version 1 may require this field.
            "v": 1,
            "versions": [1, 2],
            "workload": workload,
            "space": space,
            "options": options,
            "node": node,
            "addr": address.to_string(),
            "nodes": Vec::from_iter(nodes.values().map(ToString::to_string)),
            "deadline_ms": u64::try_from(deadline.as_millis()).unwrap_or(u64::MAX),
        } });
        let ready = async {
            client
                .say(&hello)
                .await
                .map_err(|e| format!("the program does not accept input: {e}"))?;
            client.ready(program).await
        };
        match timeout(READY, ready).await {
            Err(_) => Err(format!(
                "{program} was not ready within {READY:?}: it must print a line with \"ready\""
            )),
            Ok(Err(why)) => Err(why),
            Ok(Ok((version, ops))) => {
                client.version = version;
                client.ops = ops;
                match workload {
                    Some(workload) if !client.serves(workload) => Err(format!(
                        "{program} does not serve the workload {workload}; it serves {}",
                        client.workloads().join(", ")
                    )),
                    _ => Ok(client),
                }
            }
        }
    }

    /// Returns a text to append to an error message: a colon, followed by the last line that the program wrote to its standard
    /// error. Returns an empty text if standard error goes to a file.
    async fn last_complaint(&mut self) -> String {
        let mut text = Vec::new();
        if let Some(from) = self.child.as_mut().and_then(|it| it.stderr.take()) {
            // Read for at most one second, and use whatever has arrived by then.
            let mut from = from.take(64 << 10);
            let _ = timeout(Duration::from_secs(1), from.read_to_end(&mut text)).await;
        }
        let text = String::from_utf8_lossy(&text);
        let last = text.lines().rev().find(|line| !line.trim().is_empty());
        last.map_or(String::new(), |line| format!(": {}", line.trim()))
    }

    async fn ready(&mut self, program: &str) -> Result<(Version, Vec<String>), String> {
        loop {
            let line = match self.line().await {
                Ok(Some(line)) => line,
                Ok(None) => {
                    let Some(child) = &mut self.child else {
                        return Err(format!(
                            "{program} exited before it was ready; the log of its node says why"
                        ));
                    };
                    let end = match timeout(Duration::from_secs(1), child.wait()).await {
                        Ok(Ok(status)) => format!(
                            "{program} exited before it was ready ({status}){}",
                            self.last_complaint().await
                        ),
                        _ => format!("{program} closed its output before it was ready"),
                    };
                    return Err(end);
                }
                Err(e) => return Err(format!("{program}: {e}")),
            };
            match serde_json::from_str::<ReadyLine>(&line) {
                Ok(ReadyLine { ready }) => {
                    let version = match ready.v {
                        1 => Version::One,
                        2 => Version::Two,
                        other => {
                            return Err(format!(
                                "{program} speaks version {other} of the protocol, but this schism supports only 1 and 2"
                            ));
                        }
                    };
                    return Ok((version, ready.ops));
                }
                Err(_) => self.stray(line),
            }
        }
    }

    /// Returns whether the program supports calls with this name. With version 2 of the protocol, the result is always `true`,
    /// because the program reports missing features only later, in its answer to `prepare`.
    pub(crate) fn offers(&self, call: &str) -> bool {
        self.version == Version::Two || self.ops.iter().any(|o| o == call)
    }

    /// Returns whether the program uses `space` to keep the data of different runs apart. If it does not, schism keeps the data
    /// apart by using different keys in each run.
    pub(crate) fn has_spaces(&self) -> bool {
        self.version == Version::Two
    }

    /// Returns the names of the workloads that the program serves.
    pub(crate) fn workloads(&self) -> Vec<&'static str> {
        match self.version {
            Version::One => vec![REGISTER],
            Version::Two => {
                let name = |op: &String| {
                    let declared = self.declared.iter().copied().find(|it| it.name == op);
                    Some(declared.or_else(|| JsonWorkload::named(op))?.name)
                };
                self.ops.iter().filter_map(name).collect()
            }
        }
    }

    fn serves(&self, workload: &str) -> bool {
        self.workloads().contains(&workload)
    }

    /// Returns the first few lines that the program printed and that are not part of the protocol.
    pub(crate) fn strays(&self) -> &[String] {
        &self.strays
    }

    /// Sends the settings of the workload to the program, and returns the features that the program lacks.
    pub(crate) async fn prepare(&mut self, settings: Value) -> Result<Vec<String>, String> {
        if self.version == Version::One {
            let missing = ["cas"].into_iter().filter(|op| !self.offers(op));
            return Ok(missing.map(str::to_owned).collect());
        }
        let usual = std::mem::replace(&mut self.deadline, PREPARED);
        let request = json!({ "value": settings });
        let told = timeout(PREPARED, self.exchange("prepare", request)).await;
        self.deadline = usual;
        let Ok((_, reply)) = told else {
            return Err(format!("\"prepare\" did not finish within {PREPARED:?}"));
        };
        match reply? {
            Reply::Ok(Value::Null) => Ok(Vec::new()),
            Reply::Ok(said) => match serde_json::from_value::<Prepared>(said.clone()) {
                Ok(prepared) => Ok(prepared.lacks),
                Err(_) => Err(format!(
                    "\"prepare\" must reply ok with null or {{\"lacks\":[\"cas\"]}}, not with {said}"
                )),
            },
            // The program has nothing to prepare.
            Reply::Fail(why) if why == "unsupported" => Ok(Vec::new()),
            Reply::Fail(why) | Reply::Info(why) | Reply::Corrupt(why) => Err(why),
        }
    }

    /// Makes a call.
    pub(crate) async fn ask(&mut self, call: &Call) -> Asked<Value> {
        let op = call.f;
        if !self.offers(op) {
            return Asked::unsupported(format!(
                "{op} is not among the ops that the adapter listed"
            ));
        }
        let mut request = json!({});
        if let Some(key) = &call.key {
            request["key"] = json!(key);
        }
        match (&call.value, self.version) {
            (Value::Null, _) => {}
            (Value::Array(both), Version::One) if op == "cas" => {
                request["from"] = both[0].clone();
                request["to"] = both[1].clone();
            }
            (value, _) => request["value"] = value.clone(),
        }
        let (request, reply) = self.exchange(op, request).await;
        let reads = call.only_reads();
        let (response, outcome, rule) = match reply {
            Err(why) => {
                let reason = Reason::with_detail(ENDED.name, &why);
                let rule = "no reply: it may have happened".to_owned();
                (why, Outcome::Info(reason), rule)
            }
            Ok(Reply::Ok(value)) => {
                let told = json!({ "ok": value }).to_string();
                (told, Outcome::Ok(value), "it says ok".to_owned())
            }
            Ok(Reply::Fail(why)) => {
                let reason = reason(FAIL, &why);
                (
                    json!({ "fail": why }).to_string(),
                    Outcome::Fail(reason),
                    "it says fail".to_owned(),
                )
            }
            Ok(Reply::Corrupt(what)) => (
                json!({ "corrupt": what }).to_string(),
                garbage::corrupt(call, &what),
                "it says corrupt".to_owned(),
            ),
            Ok(Reply::Info(why)) if reads => {
                let rule = "it says info; a failed read changes nothing, so it is recorded as fail"
                    .to_owned();
                (
                    json!({ "info": why }).to_string(),
                    Outcome::Fail(reason(INFO, &why)),
                    rule,
                )
            }
            Ok(Reply::Info(why)) => {
                let reason = reason(INFO, &why);
                (
                    json!({ "info": why }).to_string(),
                    Outcome::Info(reason),
                    "it says info".to_owned(),
                )
            }
        };
        Asked {
            request,
            response,
            outcome,
            rule,
        }
    }

    /// Asks the program which call to make. `question` has the key that schism suggests.
    pub(crate) async fn choose(&mut self, question: &Call) -> Result<AnythingCall, String> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Chosen {
            f: String,
            key: Option<Key>,
            #[serde(default)]
            value: Value,
        }
        let failed = |why: String| format!("the program chose no operation: {why}");
        let request = json!({ "key": question.key, "value": question.value });
        let answer = match self.exchange(Anything::NEXT, request).await.1 {
            Ok(Reply::Ok(answer)) => answer,
            Ok(Reply::Fail(why) | Reply::Info(why) | Reply::Corrupt(why)) | Err(why) => {
                return Err(failed(why));
            }
        };
        let Chosen { f, key, value } = Chosen::deserialize(&answer).map_err(|_| {
            failed(format!(
                r#"it must answer "next" with an operation such as {{"f":"book","value":7}}, not with {answer}"#
            ))
        })?;
        if let Some(why) = Calls::wrong_name(&f) {
            return Err(failed(why));
        }
        let key = key.or_else(|| question.key.clone());
        Anything::decode_call(&f, key, Some(&raw(&value))).map_err(failed)
    }

    /// Makes a call named `op`, even if the program did not list that name. Returns whether the program refused the call.
    pub(crate) async fn refuses(&mut self, op: &str) -> Result<bool, String> {
        match self.exchange(op, json!({ "key": 0 })).await.1? {
            Reply::Fail(_) => Ok(true),
            Reply::Ok(_) | Reply::Info(_) | Reply::Corrupt(_) => Ok(false),
        }
    }

    async fn exchange(&mut self, op: &str, mut request: Value) -> (String, Result<Reply, String>) {
        self.last += 1;
        request["id"] = json!(self.last);
        let name = match self.version {
            Version::One => "op",
            Version::Two => "f",
        };
        request[name] = json!(op);
        request["deadline_ms"] =
            json!(u64::try_from(self.deadline.as_millis()).unwrap_or(u64::MAX));
        let told = request.to_string();
        let reply = match self.say(&request).await {
            Ok(()) => self.reply().await,
            Err(e) => Err(format!("the program no longer reads its input: {e}")),
        };
        if let (Err(_), Some(child), Some(ends)) = (&reply, &mut self.child, &self.ends)
            && let Ok(Ok(status)) = timeout(Duration::from_secs(1), child.wait()).await
            && let Some(status) = library::abnormal(status)
        {
            library::note_end(ends, status);
        }
        (told, reply)
    }

    async fn say(&mut self, message: &Value) -> io::Result<()> {
        let line = format!("{message}\n");
        self.to.write_all(line.as_bytes()).await?;
        self.to.flush().await
    }

    /// Returns the reply to the last call. Skips replies to earlier calls, for which nobody waits any more.
    async fn reply(&mut self) -> Result<Reply, String> {
        loop {
            let line = match self.line().await {
                Ok(Some(line)) => line,
                Ok(None) => return Err("the program exited or closed its output".to_owned()),
                Err(e) => return Err(e.to_string()),
            };
            match read(&line) {
                Some((id, reply, node)) if id == self.last => {
                    if let Some(Value::String(node)) = &node {
                        let at = self.nodes.iter().find(|(_, at)| at.to_string() == *node);
                        kit::sent_to(at.map_or(node, |(name, _)| name));
                    }
                    return Ok(reply);
                }
                Some((id, ..)) if id < self.last => {}
                _ => self.stray(line),
            }
        }
    }

    async fn line(&mut self) -> io::Result<Option<String>> {
        let mut bytes = Vec::new();
        let mut limited = (&mut self.from).take(LIMIT as u64);
        limited.read_until(b'\n', &mut bytes).await?;
        match bytes.last() {
            None => Ok(None),
            Some(b'\n') => {
                bytes.pop();
                Ok(Some(String::from_utf8_lossy(&bytes).into_owned()))
            }
            Some(_) if bytes.len() == LIMIT => Err(io::Error::other(format!(
                "it printed a line of more than {} MiB",
                LIMIT >> 20
            ))),
            Some(_) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
        }
    }

    fn stray(&mut self, line: String) {
        if self.strays.len() < KEPT
            && !line.trim().is_empty()
            && !assertions::is_greeting(line.as_bytes())
        {
            self.strays.push(line);
        }
    }
}

impl Drop for StdioClient {
    fn drop(&mut self) {
        let pid = self
            .child
            .as_ref()
            .and_then(Child::id)
            .and_then(|pid| Pid::from_raw(i32::try_from(pid).ok()?));
        if let Some(pid) = pid {
            // The process group may be gone already.
            let _ = kill_process_group(pid, Signal::KILL);
        }
    }
}

/// Connects to the input and the output of a program on a node.
async fn on_node(at: &Address) -> io::Result<(ChildStdin, ChildStdout)> {
    let stream = tokio::net::TcpStream::connect((at.host.as_str(), at.port)).await?;
    stream.set_nodelay(true)?;
    halves(stream.into_std()?.into())
}

fn halves(both: OwnedFd) -> io::Result<(ChildStdin, ChildStdout)> {
    Ok((
        ChildStdin::from_std(both.try_clone()?.into())?,
        ChildStdout::from_std(both.into())?,
    ))
}

/// Opens the file `NODE.log` in `directory`, for the program's standard error. All instances of the program that call this node
/// append to the same file.
pub(crate) fn kept(directory: &Path, node: &str) -> io::Result<Stdio> {
    fs::create_dir_all(directory)?;
    let path = directory.join(format!("{node}.log"));
    files::bounded_log(&path, COMPLAINTS)
}

/// Returns the ID in a reply, the reply itself, and its field `node`.
fn read(line: &str) -> Option<(u64, Reply, Option<Value>)> {
    let Value::Object(mut reply) = serde_json::from_str(line).ok()? else {
        return None;
    };
    let id = reply.get("id")?.as_u64()?;
    let words = |value: Value| match value {
        Value::String(text) => text,
        other => other.to_string(),
    };
    let node = reply.remove("node");
    let said = [
        reply.remove("ok"),
        reply.remove("fail"),
        reply.remove("info"),
    ];
    let reply = match said {
        [Some(value), None, None] => Reply::Ok(value),
        [None, Some(why), None] => Reply::Fail(words(why)),
        [None, None, Some(why)] => Reply::Info(words(why)),
        [None, None, None] => Reply::Corrupt(words(reply.remove("corrupt")?)),
        _ => return None,
    };
    Some((id, reply, node))
}

/// Creates the reason of an outcome from the program's error message `why`. The start of the message becomes the error class, so
/// that reports can count similar errors together. For example, `timed out: db1` has the class `timed-out`.
fn reason(unnamed: ErrorClass, why: &str) -> Reason {
    let word: String = why
        .chars()
        .map(|c| {
            if c.is_ascii_alphanumeric() {
                c.to_ascii_lowercase()
            } else {
                '-'
            }
        })
        .collect();
    let word = word
        .trim_matches('-')
        .split("--")
        .next()
        .unwrap_or_default();
    match word {
        "mismatch" => Reason::new(CAS_MISMATCH.name),
        "" => Reason::new(unnamed.name),
        // Only the reply `corrupt` fails a run, whatever the words of an error are.
        kit::CORRUPT_VALUE => Reason::with_detail(unnamed.name, why),
        word => {
            let short: String = word.chars().take(40).collect();
            Reason::with_detail(short.trim_end_matches('-'), why)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reply_needs_an_id_and_exactly_one_outcome() {
        assert!(matches!(
            read(r#"{"id":1,"ok":null}"#),
            Some((1, Reply::Ok(Value::Null), None))
        ));
        assert!(
            matches!(read(r#"{"id":2,"fail":"no","more":1}"#), Some((2, Reply::Fail(w), None)) if w == "no")
        );
        assert!(
            matches!(read(r#"{"id":2,"info":{"a":1}}"#), Some((2, Reply::Info(w), None)) if w == r#"{"a":1}"#)
        );
        assert!(
            matches!(read(r#"{"id":3,"corrupt":"4x2"}"#), Some((3, Reply::Corrupt(w), None)) if w == "4x2")
        );
        assert!(matches!(
            read(r#"{"id":3,"ok":1,"corrupt":false}"#),
            Some((3, Reply::Ok(_), None))
        ));
        for stray in [
            "",
            "null",
            "{}",
            r#"{"id":1}"#,
            r#"{"ok":1}"#,
            r#"{"id":-1,"ok":1}"#,
            r#"{"id":1,"ok":1,"fail":"x"}"#,
            "connected",
        ] {
            assert!(read(stray).is_none(), "{stray}");
        }
    }

    #[test]
    fn the_class_of_an_error_is_the_start_of_its_text() {
        assert_eq!(reason(FAIL, "mismatch").class(), "cas-mismatch");
        assert_eq!(
            reason(INFO, "timed out: db1, after 3 s").class(),
            "timed-out"
        );
        assert_eq!(
            reason(INFO, "[Errno 111] Connection refused").class(),
            "errno-111"
        );
        assert_eq!(reason(FAIL, "").class(), "adapter-fail");
        assert_eq!(
            reason(INFO, "corrupt value: in the response").class(),
            "adapter-info"
        );
    }
}
