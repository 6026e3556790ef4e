//! Shows a run in progress, as server-sent events (WHATWG HTML, "Server-sent events").
//!
//! Each client has a task of its own. Twice a second, the task reads the lines that were added to the run's files. The task
//! sends these lines in pieces, and sends a piece only after the client has read the previous one. So a slow client delays
//! only itself. A client that reads nothing for [`PATIENCE`] is disconnected. The run is not affected by the clients
//! that watch it.
//!
//! ```text
//! picture   the current state of the run (`Picture`), whenever it changes
//! event     a line of events.jsonl, except progress
//! log       lines of log.txt
//! end       the result of the run; the stream is over
//! ```
//!
//! The id of an event has the form `EVENTS.LOG`: how many bytes of `events.jsonl` and how many of `log.txt` were sent
//! so far. A client that reconnects with an id resumes at these two offsets. A new client gets the last part of each file.

use std::{fs::File, io::Read, sync::Arc, time::Duration};

use axum::{
    body::{Body, Bytes},
    extract::{Path, State},
    http::{HeaderMap, header},
    response::{IntoResponse, Response},
};
use reports::{Counts, escape::inert, served};
use runner::{
    blocking,
    store::{EVENTS, LOG, REPORT, RunEntry, STATE, State as RunState, VERDICT},
};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::{
    sync::{OwnedSemaphorePermit, mpsc, watch},
    time::{Instant, sleep, timeout},
};

use crate::{
    Server, busy, files,
    follow::{PIECE, Tail},
    not_found,
    picture::{Picture, tamed},
};

/// How often the files are read.
const LOOK: Duration = Duration::from_millis(500);
/// How often a keep-alive is sent on an idle connection.
const BEAT: Duration = Duration::from_secs(10);
/// How long a client may read nothing before it is disconnected.
const PATIENCE: Duration = Duration::from_secs(30);
/// How many bytes from the end of the existing log a new client gets.
const LATELY: u64 = 16 * 1024;
/// The greatest length of a log line, in characters.
const LINE: usize = 500;
/// The greatest number of bytes to read from the JSON files that hold the run's state and verdict.
const SMALL: u64 = 4 << 20;
/// The start of every stream. It tells the browser to wait two seconds before reconnecting if the connection is lost.
const GREETING: &str = "retry: 2000\n\n";

/// Sends the page of a run in progress.
pub(crate) async fn page(State(server): State<Arc<Server>>, Path(id): Path<String>) -> Response {
    let found = blocking(move || {
        let run = server.run(&id)?;
        let names = [&run.case, &run.faults, &run.id, REPORT].map(str::to_owned);
        Some(served::live(&served::Run {
            report: server.jail.file(&names).is_some(),
            id: run.id,
            case: run.case,
            faults: run.faults,
            duration: history::Nanos(0),
        }))
    });
    match found.await {
        Some(page) => files::page(page.html, &page.policy),
        None => not_found(),
    }
}

/// Sends the events that the page shows.
pub(crate) async fn events(
    State(server): State<Arc<Server>>,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Response {
    let Ok(place) = Arc::clone(&server.streams).try_acquire_owned() else {
        return busy("Too many pages are watching runs; close one of them and try again.");
    };
    let resumed = headers.get("last-event-id");
    let resumed = resumed.and_then(|id| Place::parse(id.to_str().ok()?));
    let ending = server.ending.clone();
    let watch = blocking(move || {
        let run = server.run(&id)?;
        Some(Watch::new(server, run, resumed))
    });
    let Some(watch) = watch.await else {
        return not_found();
    };
    let (send, taken) = mpsc::channel(1);
    tokio::spawn(feed(watch, send, ending, place));
    let body = Body::from_stream(futures::stream::unfold(taken, |mut taken| async move {
        let frames: Bytes = taken.recv().await?;
        Some((Ok::<_, std::convert::Infallible>(frames), taken))
    }));
    let kind = [(header::CONTENT_TYPE, "text/event-stream; charset=utf-8")];
    (kind, body).into_response()
}

/// Sends events until the run ends, the client disconnects, or the server shuts down.
async fn feed(
    mut watch: Watch,
    send: mpsc::Sender<Bytes>,
    mut ending: watch::Receiver<bool>,
    _place: OwnedSemaphorePermit,
) {
    let mut frames = GREETING.to_owned();
    let mut said = Instant::now();
    loop {
        let (after, step) = blocking(move || {
            let step = watch.step();
            (watch, step)
        })
        .await;
        watch = after;
        frames.push_str(&step.frames);
        if frames.is_empty() && said.elapsed() >= BEAT {
            frames.push_str(": beat\n\n");
        }
        if !frames.is_empty() {
            let piece = Bytes::from(std::mem::take(&mut frames));
            let sent = tokio::select! {
                sent = timeout(PATIENCE, send.send(piece)) => matches!(sent, Ok(Ok(()))),
                _ = ending.changed() => false,
            };
            if !sent {
                return;
            }
            said = Instant::now();
        }
        if step.over {
            return;
        }
        if !step.more {
            tokio::select! {
                () = sleep(LOOK) => {}
                () = send.closed() => return,
                _ = ending.changed() => return,
            }
        }
    }
}

/// How many bytes of `events.jsonl` and how many of `log.txt` a client has received.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Place {
    events: u64,
    log: u64,
}

impl Place {
    fn parse(id: &str) -> Option<Self> {
        let (events, log) = id.split_once('.')?;
        Some(Self {
            events: events.parse().ok()?,
            log: log.parse().ok()?,
        })
    }
}

/// The state of one client's stream: the run that the client watches, and how much of the run's files was read and sent.
struct Watch {
    server: Arc<Server>,
    run: RunEntry,
    /// The reader of `events.jsonl`. Every event updates the picture, but events before the offset `events_from` are
    /// not sent: the client already has them, or they are too old.
    events: Tail,
    events_from: u64,
    log: Tail,
    picture: Picture,
    /// The picture that was sent last.
    sent: String,
}

/// The result of reading the files once.
#[derive(Default)]
struct Step {
    frames: String,
    /// True if the files already have more to read.
    more: bool,
    /// True if the run is over and everything was sent.
    over: bool,
}

impl Watch {
    fn new(server: Arc<Server>, run: RunEntry, resumed: Option<Place>) -> Self {
        let mut watch = Self {
            server,
            run,
            events: Tail::default(),
            events_from: 0,
            log: Tail::default(),
            picture: Picture::default(),
            sent: String::new(),
        };
        let size = |name: &str| {
            let file = watch.file(name);
            file.and_then(|f| Some(f.metadata().ok()?.len()))
                .unwrap_or_default()
        };
        let (events, log) = (size(EVENTS), size(LOG));
        // If the client's id counts more bytes than the files have, the id belongs to another run or is invalid.
        let resumed = resumed.filter(|r| r.events <= events && r.log <= log);
        (watch.events_from, watch.log) = match resumed {
            Some(place) => (place.events, Tail::from(place.log)),
            None => (
                events.saturating_sub(PIECE as u64),
                Tail::from(log.saturating_sub(LATELY)),
            ),
        };
        watch
    }

    fn file(&self, name: &str) -> Option<File> {
        let run = &self.run;
        let names = [&run.case, &run.faults, &run.id, name].map(str::to_owned);
        self.server.jail.file(&names)
    }

    fn json(&self, name: &str) -> Option<Value> {
        let mut text = Vec::new();
        self.file(name)?.take(SMALL).read_to_end(&mut text).ok()?;
        serde_json::from_slice(&text).ok()
    }

    /// Reads the files once.
    fn step(&mut self) -> Step {
        // Check first whether the run has ended. This order ensures that everything the run wrote is sent before the
        // event `end`.
        let ended = self.ended();
        let mut step = Step::default();
        self.read_events(&mut step);
        self.read_log(&mut step);
        if step.more {
            // Send the picture only after all events are read. If sent sooner, it would be out of date and make the page flicker.
            return step;
        }
        if let Some(state) = self
            .json(STATE)
            .and_then(|v| serde_json::from_value(v).ok())
        {
            self.picture.state(state);
        }
        if let Some((_, _, Some(ops))) = &ended {
            self.picture.judged(*ops);
        }
        let picture = serde_json::to_string(&self.picture).expect("serializable");
        if picture != self.sent {
            self.frame(&mut step, "picture", &self.picture);
            self.sent = picture;
        }
        if let Some((word, exit, _)) = ended {
            let report = self.file(REPORT).is_some();
            self.frame(
                &mut step,
                "end",
                &json!({ "verdict": word, "exit": exit, "report": report }),
            );
            step.over = true;
        }
        step
    }

    fn read_events(&mut self, step: &mut Step) {
        let added = self
            .file(EVENTS)
            .and_then(|file| self.events.read(&file).ok());
        let Some(added) = added else { return };
        for (end, line) in added.lines {
            let Ok(event) = serde_json::from_str::<Value>(&line) else {
                continue;
            };
            self.picture.event(&event);
            if end > self.events_from && event["type"] != "progress" {
                self.events_from = end;
                self.frame(step, "event", &tamed(event));
            }
        }
        self.events_from = self.events_from.max(self.events.at());
        step.more |= added.more;
    }

    fn read_log(&mut self, step: &mut Step) {
        let added = self.file(LOG).and_then(|file| self.log.read(&file).ok());
        let Some(added) = added else { return };
        if !added.lines.is_empty() {
            let lines = added.lines.iter().map(|(_, line)| inert(line, LINE));
            let lines: Vec<String> = lines.collect();
            self.frame(step, "log", &json!({ "lines": lines }));
        }
        step.more |= added.more;
    }

    /// Returns the verdict, the exit code and the counts of a finished run, or `None` while it is in progress.
    fn ended(&self) -> Option<(String, Option<u64>, Option<Counts>)> {
        if let Some(mut verdict) = self.json(VERDICT)
            && let Some(word) = verdict["verdict"].as_str()
        {
            let word = inert(word, 20);
            let ops = serde_json::from_value(verdict["ops"].take()).ok();
            return Some((word, verdict["exit_code"].as_u64(), ops));
        }
        let state = self
            .json(STATE)
            .and_then(|v| serde_json::from_value::<RunState>(v).ok());
        let alive = state.is_some_and(|state| state.owner.is_alive());
        (!alive).then(|| ("interrupted".to_owned(), None, None))
    }

    fn frame(&self, step: &mut Step, event: &str, data: &impl Serialize) {
        // This JSON is a single line, so no text in it can end the event early.
        let data = serde_json::to_string(data).expect("serializable");
        let (events, log) = (self.events_from, self.log.at());
        step.frames.push_str(&format!(
            "id: {events}.{log}\nevent: {event}\ndata: {data}\n\n"
        ));
    }
}
