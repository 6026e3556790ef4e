//! Tests the pages of `schism serve` in a real browser. The browser must report no error, and must send requests only to the
//! server. If `SCHISM_ARTEFACTS` names a folder, the tests save screenshots of the pages there.

use std::{path::Path, process::Stdio};

use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::json;

use super::{
    PLACE, RUN, attacks,
    chromium::{Browser, browser},
    server::{PATIENCE, Server, a_run},
    support::{
        Shell, ended, eventually, kill,
        recorded::{CONSENSUS, STALE_READS},
    },
};

/// Checks that the browser has reported no error, and has sent requests only to `server`.
fn quiet(browser: &Browser, server: &Server, name: &str) {
    assert_eq!(browser.complaints(), [""; 0], "{name} reported errors");
    let origin = format!("http://{}/", server.at);
    let asked = browser.asked();
    assert!(!asked.is_empty(), "no request was recorded for {name}");
    let others: Vec<_> = asked
        .iter()
        .filter(|url| !url.starts_with(&origin))
        .collect();
    assert_eq!(others, [""; 0], "{name} contacted another server");
}

/// Checks that the page fits the width of a phone. If `SCHISM_ARTEFACTS` is set, also saves three screenshots of the page: in light
/// mode, in dark mode, and at the width of a phone.
fn keep(browser: &mut Browser, name: &str) {
    let picture = |browser: &mut Browser, palette: &str| {
        let Some(place) = std::env::var_os("SCHISM_ARTEFACTS") else {
            return;
        };
        let place = Path::new(&place).join("serve");
        std::fs::create_dir_all(&place).expect("a place for artefacts");
        let bytes = STANDARD.decode(browser.picture()).expect("base64");
        std::fs::write(place.join(format!("{name}-{palette}.png")), bytes).expect("writable");
    };
    picture(browser, "light");
    browser.dark(true);
    picture(browser, "dark");
    browser.dark(false);
    browser.size(390, 844);
    browser.eval("new Promise(requestAnimationFrame)");
    let wide = browser.eval("document.documentElement.scrollWidth");
    assert_eq!(wide, json!(390), "{name} is wider than a phone");
    picture(browser, "phone");
    browser.size(1400, 1000);
}

#[test]
#[ignore = "needs Chromium"]
fn all_pages_work_and_contact_no_other_server() {
    let mut browser = browser();
    let shell = Shell::new();
    std::fs::create_dir(shell.path().join("runs")).expect("writable");
    let server = Server::start(&shell);
    let url = |path: &str| format!("http://{}{path}", server.at);
    let run = shell
        .command(&["run", "embedded", "--faults", "partition", "--time", "10m"])
        .args(["--rate", "100/s", "--op-timeout", "1s", "--set"])
        .arg("schedule.script=[{ at: 1s, inject: partition, for: 9m }]")
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("the program starts");
    assert!(
        eventually(PATIENCE, || server.get("/").text().contains("href=\"live/")),
        "the index does not list the run"
    );
    browser.go(&url("/"));
    quiet(&browser, &server, "the index");
    keep(&mut browser, "index");
    let live = browser.eval("document.querySelector('#night a').href");
    let live = live.as_str().expect("a link").to_owned();
    browser.go(&live);
    browser.until("Number(document.getElementById('ok').textContent.replace(/\\D/g, '')) > 0");
    browser.until("document.getElementById('log').textContent.length > 0");
    browser.until("document.getElementById('events').childElementCount > 0");
    browser.until("document.getElementById('faults').childElementCount > 0");
    keep(&mut browser, "live");
    let interrupt = kill().args(["-INT", &run.id().to_string()]).status();
    assert!(interrupt.expect("kill runs").success());
    browser.until("document.body.dataset.over");
    ended(run.wait_with_output().expect("a child")).code(130);
    let verdict = browser.eval("document.getElementById('verdict').textContent");
    assert!(
        verdict
            .as_str()
            .is_some_and(|text| text.contains("unknown")),
        "{verdict}"
    );
    quiet(&browser, &server, "the live page");
    keep(&mut browser, "over");
    let report = browser.eval("document.getElementById('report').href");
    browser.go(report.as_str().expect("a link to the report"));
    browser.until("window.schism");
    quiet(&browser, &server, "the report");
    shell.add(&CONSENSUS);
    browser.go(&url(&format!("/live/{}", CONSENSUS.id())));
    browser.until("document.body.dataset.over");
    let verdict = browser.eval("document.getElementById('verdict').textContent");
    assert_eq!(verdict, json!("✓ pass: no violation found"));
    browser.go(&url(&format!("/history/{}", CONSENSUS.id())));
    browser.until("document.body.dataset.read");
    browser.until("document.getElementById('rows').childElementCount > 0");
    let first = browser.eval("Number(document.getElementById('from').value)");
    let first = first.as_f64().expect("a number");
    assert!(
        first > 0.0,
        "the page should start at the first event, not at time 0"
    );
    // Clicks a button, and returns the start and the width of the window, and the index of its first event.
    let mut reads = 1;
    let mut click = |button: &str| {
        reads += 1;
        browser.eval(&format!("document.getElementById('{button}').click()"));
        browser.until(&format!("document.body.dataset.read === '{reads}'"));
        let [from, to] =
            ["from", "to"].map(|it| format!("Number(document.getElementById('{it}').value)"));
        let index = "Number(document.querySelector('#rows td')?.textContent ?? -1)";
        [&from, &format!("{to} - {from}"), index]
            .map(|it| browser.eval(it).as_f64().expect("a number"))
    };
    let [next, width, index] = click("next");
    assert!(next > first && index == 1000.0, "{next} {index}");
    let [earlier, _, index] = click("earlier");
    assert!(
        earlier < next && (0.0..1000.0).contains(&index),
        "{earlier} {index}"
    );
    let width = (0..5).map(|_| click("wider")[1]).fold(width, f64::max);
    let [start, same, _] = click("earlier");
    assert!(
        start == 0.0 && (same - width).abs() < 1e-6,
        "{start} {same} {width}"
    );
    assert!(click("later")[0] > first);
    click("earlier");
    keep(&mut browser, "history");
    quiet(&browser, &server, "the history");
    browser.go(&url(&format!("/files/{}", CONSENSUS.id())));
    keep(&mut browser, "files");

    // This run has exited with 0, because the baseline accepted its findings.
    shell.add(&STALE_READS);
    let mut verdict = shell.record("verdict.json");
    verdict["exit_code"] = json!(0);
    shell.write("runs/latest/verdict.json", &verdict.to_string());
    browser.go(&url(&format!("/live/{}", STALE_READS.id())));
    browser.until("document.getElementById('verdict').className === 'v known'");
}

#[test]
#[ignore = "needs Chromium"]
fn hostile_input_is_shown_as_plain_text() {
    let mut browser = browser();
    let shell = Shell::new();
    a_run(&shell, PLACE, true);
    let dir = shell.path().join("runs").join(PLACE);
    let (mut events, mut log, mut history) = (String::new(), String::new(), String::new());
    for (i, attack) in attacks().iter().enumerate() {
        events.push_str(&format!(
            "{}\n",
            json!({"v": 1, "t": 1, "type": "violation", "what": attack, "time": 1})
        ));
        events.push_str(&format!(
            "{}\n",
            json!({"v": 1, "t": 1, "type": attack, "text": attack})
        ));
        log.push_str(&format!("{}\n", attack.replace('\n', " ")));
        history.push_str(&format!("{}\n", json!({"index": i, "time": i, "process": 1, "type": attack, "f": attack, "key": attack, "value": attack, "node": attack})));
    }
    history.push_str(
        "{\"index\":99,\"time\":99,\"process\":1,\"type\":\"ok\",\"value\":9007199254740993}\n",
    );
    for (name, text) in [
        ("events.jsonl", events),
        ("log.txt", log),
        ("history.jsonl", history),
    ] {
        std::fs::write(dir.join(name), text).expect("writable");
    }
    let server = Server::start(&shell);
    for (page, ready) in [
        (
            format!("/live/{RUN}"),
            "document.getElementById('violations').childElementCount > 0",
        ),
        (
            format!("/history/{RUN}"),
            "document.getElementById('rows').childElementCount > 0",
        ),
    ] {
        browser.go(&format!("http://{}{page}", server.at));
        browser.until(ready);
        assert_eq!(
            browser.eval("typeof window.pwned"),
            json!("undefined"),
            "{page}"
        );
        let made = browser.eval("document.querySelectorAll('img, iframe, main a[href^=javascript], main script, svg[onload]').length");
        assert_eq!(made, json!(0), "{page}");
        let text = browser.eval("document.body.innerText");
        let text = text.as_str().expect("text");
        for bad in ['\u{202e}', '\u{1b}', '\0', '\u{fffe}'] {
            assert!(!text.contains(bad), "{bad:?} on {page}");
        }
        assert!(
            text.contains("onerror=alert(1)"),
            "{page} should show the hostile input as plain text"
        );
        quiet(&browser, &server, &page);
    }
    let text = browser.eval("document.getElementById('rows').innerText");
    assert!(
        text.as_str().expect("text").contains("9007199254740993"),
        "a large integer should be shown with all its digits"
    );
}
