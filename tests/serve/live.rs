//! Tests the web pages of runs in progress. The server streams a run's events to both fast and slow readers.

use std::{
    io::{Read, Write},
    process::Stdio,
    time::{Duration, Instant},
};

use serde_json::Value;

use super::{
    PLACE, RUN,
    server::{PATIENCE, Server, a_run},
    support::{Shell, ended, eventually},
};

/// One message of a stream of events.
#[derive(Debug, Clone)]
pub(crate) struct Frame {
    pub(crate) id: String,
    pub(crate) event: String,
    pub(crate) data: Value,
}

/// Reads a stream of events until it ends, or until `enough` returns true. `last` is sent as the header `Last-Event-ID`, which
/// asks the server to resume after that event.
pub(crate) fn read_until(
    server: &Server,
    path: &str,
    last: Option<&str>,
    enough: impl Fn(&[Frame]) -> bool,
) -> Vec<Frame> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("the runtime starts");
    let url = format!("http://{}{path}", server.at);
    runtime.block_on(async {
        let mut request = reqwest::Client::new().get(url);
        if let Some(last) = last {
            request = request.header("Last-Event-ID", last);
        }
        let mut response = tokio::time::timeout(PATIENCE, request.send())
            .await
            .expect("the server answers in time")
            .expect("the request succeeds");
        assert_eq!(response.status(), 200);
        let (mut text, mut frames) = (Vec::new(), Vec::new());
        while !enough(&frames) {
            let chunk = tokio::time::timeout(PATIENCE, response.chunk())
                .await
                .expect("the server sends data in time");
            let Some(chunk) = chunk.expect("a stream") else {
                break;
            };
            text.extend_from_slice(&chunk);
            while let Some(end) = text.windows(2).position(|w| w == b"\n\n") {
                let frame: Vec<u8> = text.drain(..end + 2).collect();
                frames.extend(frame_of(std::str::from_utf8(&frame).expect("text")));
            }
        }
        frames
    })
}

fn frame_of(text: &str) -> Option<Frame> {
    let field = |name: &str| {
        let found = text
            .lines()
            .find_map(|l| l.strip_prefix(name)?.strip_prefix(": "));
        found.map(str::to_owned)
    };
    Some(Frame {
        id: field("id")?,
        event: field("event")?,
        data: serde_json::from_str(&field("data")?).expect("JSON on one line"),
    })
}

#[test]
#[ignore = "long"]
fn a_run_is_followed_while_it_goes_on_until_its_verdict_is_there() {
    let shell = Shell::new();
    std::fs::create_dir(shell.path().join("runs")).expect("writable");
    let server = Server::start(&shell);
    assert!(!server.get("/").text().contains("href=\"live/"));
    let run = shell
        .command(&["run", "embedded", "--faults", "partition", "--time", "7s"])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("the program starts");
    let mut id = None;
    let listed = eventually(PATIENCE, || {
        let page = server.get("/").text();
        let listed = page
            .split("href=\"live/")
            .nth(1)
            .and_then(|rest| rest.split('"').next());
        id = listed.map(str::to_owned);
        id.is_some() && page.contains("data-outcome=\"running\"")
    });
    assert!(listed, "the run in progress is listed");
    let id = id.expect("it is listed");
    let page = server.get(&format!("/live/{id}"));
    assert_eq!(page.status, 200);
    let path = format!("/live/{id}/events");
    let frames = read_until(&server, &path, None, |_| false);
    // The run passes while its events are streamed.
    ended(run.wait_with_output().expect("a child")).code(0);

    let of = |event: &str| {
        frames
            .iter()
            .filter(|f| f.event == event)
            .collect::<Vec<_>>()
    };
    let pictures = of("picture");
    let ops = |f: &&Frame| f.data["progress"]["ok"].as_u64().unwrap_or_default();
    let counts: Vec<u64> = pictures.iter().map(ops).collect();
    assert!(counts.is_sorted(), "{counts:?}");
    let different = counts
        .iter()
        .collect::<std::collections::BTreeSet<_>>()
        .len();
    assert!(different >= 3, "counts change during the run: {counts:?}");
    assert!(pictures.iter().any(|f| f.data["phase"] == "workload"));
    assert!(
        pictures.iter().any(|f| f.data["faults_in_force"] == 1),
        "the stream shows an active fault at some point"
    );
    assert!(
        of("event")
            .iter()
            .any(|f| f.data["type"] == "fault" && f.data["step"] == "heal")
    );
    assert!(of("event").iter().all(|f| f.data["type"] != "progress"));
    assert!(!of("log").is_empty());
    let last = frames.last().expect("an end");
    assert_eq!(
        (last.event.as_str(), &last.data["verdict"]),
        ("end", &Value::from("pass"))
    );
    assert_eq!(last.data["report"], true);

    let verdict = std::fs::read(shell.path().join("runs/latest/verdict.json")).expect("a verdict");
    let verdict: Value = serde_json::from_slice(&verdict).expect("JSON");
    let shown = &pictures.last().expect("a picture").data["progress"];
    for outcome in ["ok", "fail", "info"] {
        assert_eq!(shown[outcome], verdict["ops"][outcome], "total {outcome}");
    }

    // A reader that reconnects gets all events after the last one that it received, and no event twice.
    let events = of("event");
    let middle = events[events.len() / 2];
    let again = read_until(&server, &path, Some(&middle.id), |_| false);
    let said = |frames: &[Frame]| {
        let events = frames.iter().filter(|f| f.event == "event");
        events.map(|f| f.data.to_string()).collect::<Vec<_>>()
    };
    assert_eq!(said(&again), said(&frames)[events.len() / 2 + 1..]);
    let lines = |frames: &[Frame]| {
        let logs = frames.iter().filter(|f| f.event == "log");
        logs.flat_map(|f| f.data["lines"].as_array().expect("lines").clone())
            .collect::<Vec<_>>()
    };
    let all = lines(&read_until(&server, &path, None, |_| false));
    let log = std::fs::read_to_string(shell.path().join("runs/latest/log.txt")).expect("a log");
    assert_eq!(all.len(), log.lines().count().min(all.len()));
    assert!(
        all.ends_with(&lines(&again)),
        "a reader that reconnects gets the rest of the log"
    );
    for made_up in [
        "0.0",
        "99999999999.0",
        "x",
        "1.2.3",
        "-1.-1",
        "18446744073709551616.0",
    ] {
        let whole = read_until(&server, &path, Some(made_up), |_| false);
        assert_eq!(said(&whole), said(&frames), "{made_up}");
    }

    let index = server.get("/").text();
    assert!(
        !index.contains("data-outcome=\"running\"")
            && index.contains(&format!("download/{id}.tar.gz"))
    );
    let place = index
        .split("href=\"")
        .find(|h| h.contains("report.html"))
        .and_then(|h| h.split('"').next());
    let report = server.get(&format!("/{}", place.expect("a report")));
    assert_eq!(report.status, 200);
    let policy = report.headers["content-security-policy"].replace("; frame-ancestors 'none'", "");
    assert!(
        report.text().contains(&format!("content=\"{policy}\"")),
        "the report's own script may run"
    );
}

#[test]
fn idle_readers_do_not_block_other_requests() {
    let shell = Shell::new();
    a_run(&shell, PLACE, true);
    let dir = shell.path().join("runs").join(PLACE);
    let server = Server::start(&shell);
    let ask = || {
        let mut stream = server.connect();
        write!(
            stream,
            "GET /live/{RUN}/events HTTP/1.1\r\nHost: localhost\r\n\r\n"
        )
        .expect("the request is sent");
        stream
    };
    // Open as many streams as the server accepts. The first bytes of each answer show that the stream was accepted.
    let mut idle: Vec<_> = (0..32)
        .map(|_| {
            let mut stream = ask();
            let mut start = [0; 12];
            stream.read_exact(&mut start).expect("it answers");
            assert_eq!(&start, b"HTTP/1.1 200");
            stream
        })
        .collect();
    let full = server.get(&format!("/live/{RUN}/events"));
    assert_eq!(
        (full.status, full.headers["retry-after"].as_str()),
        (503, "5")
    );
    // Write many events. All these streams are open, but nobody reads from them.
    let line = format!(
        "{{\"v\":1,\"t\":1,\"type\":\"warning\",\"text\":\"{}\"}}\n",
        "x".repeat(400)
    );
    let mut file = std::fs::OpenOptions::new()
        .append(true)
        .open(dir.join("events.jsonl"))
        .expect("the file exists");
    for _ in 0..20 {
        file.write_all(line.repeat(2_000).as_bytes())
            .expect("writable");
    }
    let before = Instant::now();
    for path in [
        "/",
        &format!("/{PLACE}/log.txt"),
        &format!("/api/{RUN}/history"),
    ] {
        assert_eq!(server.get(path).status, 200, "{path}");
    }
    assert!(before.elapsed() < PATIENCE, "other requests are answered");
    idle.pop();
    let mut told = Vec::new();
    let place = eventually(PATIENCE, || {
        let mut stream = ask();
        stream
            .set_read_timeout(Some(Duration::from_secs(20)))
            .expect("the timeout is set");
        let mut start = [0; 12];
        stream.read_exact(&mut start).expect("it answers");
        told = start.to_vec();
        told == b"HTTP/1.1 200"
    });
    assert!(
        place,
        "the server accepts a new stream after a reader has left: {}",
        String::from_utf8_lossy(&told)
    );
    let peak = server.peak();
    assert!(
        peak < 200_000,
        "the server used {peak} kB while 31 idle readers left 17 MB of events unread"
    );
}

#[test]
fn an_abandoned_run_is_shown_as_interrupted() {
    let shell = Shell::new();
    a_run(&shell, PLACE, false);
    std::fs::remove_file(shell.path().join("runs").join(PLACE).join("verdict.json"))
        .expect("the file exists");
    let server = Server::start(&shell);
    assert!(server.get("/").text().contains("interrupted in workload"));
    let frames = read_until(&server, &format!("/live/{RUN}/events"), None, |_| false);
    assert_eq!(
        frames.last().expect("an end").data["verdict"],
        "interrupted"
    );
}
