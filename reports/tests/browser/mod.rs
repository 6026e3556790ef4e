//! Tests the HTML reports of runs in a real browser. Headless Chromium opens the pages from files, without a network. Firefox
//! opens the same pages.
//!
//! Screenshots and PDFs are kept in the directory that `SCHISM_ARTEFACTS` names. The accessibility checker axe-core comes from
//! npm's registry, and is cached in `CARGO_TARGET_TMPDIR`.

#![expect(
    clippy::disallowed_methods,
    reason = "a test writes the pages that it opens"
)]
#![expect(clippy::print_stderr, reason = "the tests print what they measured")]

mod chromium;
mod firefox;
use std::{
    path::{Path, PathBuf},
    process::Command,
};

use base64::{Engine, engine::general_purpose::STANDARD};
use checkers::{Finding, Verdict};
use chromium::{Browser, browser};
use firefox::firefox;
use history::{Key, Outcome, Reason, RegisterOp};
use schism_reports::{Report, broken, html};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{fixture, hostile, transactions};

/// Returns a report of each kind, with its name.
fn kinds() -> Vec<(&'static str, Report)> {
    vec![
        ("fail", fixture::failing(6_000)),
        ("whole", fixture::whole()),
        ("pass", fixture::passing()),
        ("unknown", fixture::undecided()),
        ("interrupted", fixture::interrupted()),
        ("no-calls", fixture::empty()),
        ("no-faults", fixture::quiet()),
        ("one-call", fixture::single()),
        ("few-calls", fixture::failing(0)),
        ("transactions", transactions::write_skew()),
        ("queue", transactions::lost_message()),
        (
            "simulated-transactions",
            transactions::simulated_transactions(),
        ),
        ("simulated-queue", transactions::simulated_queue()),
    ]
}

struct Pages(TempDir);

impl Pages {
    fn new() -> Self {
        Self(tempfile::tempdir().expect("a temporary directory"))
    }

    fn write(&self, name: &str, report: &Report) -> PathBuf {
        let path = self.0.path().join(format!("{name}.html"));
        std::fs::write(&path, html::page(report, None)).expect("a page is written");
        path
    }
}

fn keep(name: &str, base64: &str) {
    let Some(place) = std::env::var_os("SCHISM_ARTEFACTS") else {
        return;
    };
    let place = Path::new(&place).join("report");
    std::fs::create_dir_all(&place).expect("a directory for artefacts");
    let bytes = STANDARD.decode(base64).expect("base64");
    std::fs::write(place.join(name), bytes).expect("an artefact is written");
}

fn is_ready(browser: &mut Browser) {
    browser.until("!document.querySelector('.calls-data') || window.schism");
}

fn quiet(browser: &Browser, name: &str) {
    assert_eq!(browser.requests(), [""; 0], "{name} made requests");
    assert_eq!(browser.complaints(), [""; 0], "{name} logged messages");
}

#[test]
#[ignore = "needs Chromium"]
fn every_kind_of_page_opens_from_a_file_without_requests_or_errors() {
    let mut browser = browser();
    let pages = Pages::new();
    for (name, report) in kinds() {
        let page = pages.write(name, &report);
        browser.size(1400, 1000);
        browser.open(&page);
        is_ready(&mut browser);
        quiet(&browser, name);
        let text = browser.eval("document.body.innerText");
        let text = text.as_str().expect("a page has text");
        assert_no_nonsense(name, text);
        for drawing in drawings(&mut browser) {
            assert_no_nonsense(name, &drawing);
        }
        assert_eq!(browser.eval(EMPTY_SECTIONS), json!([]), "{name}");
        assert!(text.contains(report.conclusion.loud()), "{name}");
        tells(name, &report, text);
        keep(
            &format!("{name}.html"),
            &STANDARD.encode(html::page(&report, None)),
        );
        let title = browser.eval("document.title");
        assert_eq!(title, json!(report.title()), "{name}");
        for dark in [false, true] {
            browser.dark(dark);
            let palette = if dark { "dark" } else { "light" };
            keep(&format!("{name}-{palette}.png"), &browser.picture());
        }
        browser.dark(false);
        browser.size(390, 844);
        browser.eval("new Promise(requestAnimationFrame)");
        let wide = browser.eval("document.documentElement.scrollWidth");
        assert_eq!(wide, json!(390), "{name} is wider than a phone");
        keep(&format!("{name}-phone.png"), &browser.picture());
    }
}

/// A script that finds sections, figures, tables and similar elements with no content apart from a heading.
const EMPTY_SECTIONS: &str = "[...document.querySelectorAll('main section, main figure, main details, main dl, main table')] \
    .filter((one) => { const copy = one.cloneNode(true); \
        copy.querySelectorAll('h2, h3, caption, figcaption, summary').forEach((head) => head.remove()); \
        return !copy.querySelector('svg, canvas, input, select') && copy.textContent.trim() === ''; }) \
    .map((one) => one.outerHTML.slice(0, 200))";

/// Checks that a text has no trace of a missing value, such as `NaN`. The text also must not say that a property "holds", because
/// a test cannot prove that.
fn assert_no_nonsense(name: &str, text: &str) {
    for bad in ["NaN", "undefined", "[object", " holds", "Infinity", "null"] {
        assert!(!text.contains(bad), "{name} says {bad:?}:\n{text}");
    }
}

/// Returns the parts of an explanation. A page lists them, and heads the steps of a cycle in its own way.
fn clauses(explanation: &str) -> impl Iterator<Item = &str> {
    explanation
        .split(". ")
        .flat_map(|it| it.split(": "))
        .filter(|it| !it.contains(" came before "))
}

/// Checks that the text of a page includes the run's summary (`story`), the findings, and the sections "Certainty" and "Next steps".
fn tells(name: &str, report: &Report, text: &str) {
    let words = |text: &str| {
        text.split_whitespace()
            .collect::<Vec<_>>()
            .join(" ")
            .to_lowercase()
    };
    let text = words(text);
    let mut parts = vec![report.story.clone(), "Certainty".to_owned()];
    if !report.meta.run.is_empty() {
        parts.extend(["Next steps".to_owned(), "schism ".to_owned()]);
    }
    for view in report.findings.iter().take(html::MAX_CARDS) {
        parts.push(view.finding.title.clone());
        parts.extend(clauses(&view.finding.explanation).map(str::to_owned));
    }
    for part in parts {
        assert!(
            text.contains(&words(&part)),
            "{name}: {part:?} is not in\n{text}"
        );
    }
}

/// Returns the markup of the SVG drawings. A `NaN` coordinate shows up only in the markup, not in the text of the page.
fn drawings(browser: &mut Browser) -> Vec<String> {
    let all = browser.eval("[...document.querySelectorAll('svg')].map((one) => one.outerHTML)");
    let all = all.as_array().expect("a list").clone();
    all.iter()
        .filter_map(Value::as_str)
        .map(str::to_owned)
        .collect()
}

#[test]
#[ignore = "needs Chromium, npm and the network"]
fn the_page_of_a_run_that_broke_opens_everywhere() {
    let mut browser = browser();
    let pages = Pages::new();
    let page = pages.0.path().join("broken.html");
    let broken = broken::Aftermath {
        calls: 12_345,
        phase: "workload".to_owned(),
        in_force: vec!["partition {n1} | {n2 n3}".to_owned()],
        logs: fixture::logs(),
        ..fixture::broken()
    };
    std::fs::write(&page, broken::page(&broken)).expect("a page is written");
    for scripts in [true, false] {
        browser.scripts(scripts);
        browser.open(&page);
        quiet(&browser, "broken");
        let text = browser.eval("document.body.innerText");
        let text = text.as_str().expect("a page has text");
        assert_no_nonsense("broken", text);
        assert!(
            text.contains("ERROR") && text.contains("schism doctor"),
            "{text}"
        );
        assert_eq!(browser.eval(EMPTY_SECTIONS), json!([]));
    }
    browser.scripts(true);
    for dark in [false, true] {
        browser.dark(dark);
        browser.open(&page);
        let palette = if dark { "dark" } else { "light" };
        keep(&format!("broken-{palette}.png"), &browser.picture());
        assert_eq!(violations(&mut browser, &axe()), json!([]), "dark: {dark}");
    }
    browser.size(390, 844);
    browser.eval("new Promise(requestAnimationFrame)");
    let wide = browser.eval("document.documentElement.scrollWidth");
    assert_eq!(wide, json!(390), "wider than a phone");
    keep("broken-phone.png", &browser.picture());
}

#[test]
#[ignore = "needs Chromium"]
fn without_scripts_the_page_has_verdict_findings_matrix_and_faults() {
    let mut browser = browser();
    let pages = Pages::new();
    browser.scripts(false);
    for (name, report) in [
        ("fail", fixture::failing(500)),
        ("whole", fixture::whole()),
        ("transactions", transactions::write_skew()),
    ] {
        browser.open(&pages.write(name, &report));
        quiet(&browser, name);
        let text = browser.eval("document.body.innerText");
        // Compare in lower case, because the page's style sheet shows headings in capitals.
        let text = text.as_str().expect("a page has text").to_lowercase();
        let finding = &report.findings[0].finding;
        let model = report.matrix.rows[0].model.as_str();
        for part in [
            "FAIL",
            model,
            "Could the test be wrong?",
            "0/20 probes crossed",
            "needs JavaScript",
        ]
        .into_iter()
        .chain(clauses(&finding.explanation))
        {
            assert!(
                text.contains(&part.to_lowercase()),
                "{name} lacks {part:?}:\n{text}"
            );
        }
        assert!(
            !text.contains("hide the others"),
            "{name} shows a control that needs JavaScript"
        );
        assert_eq!(
            browser.eval("document.querySelectorAll('.card svg').length"),
            json!(1)
        );
    }
    let circle = browser.eval("document.querySelectorAll('svg.circle .edge').length");
    assert_eq!(circle, json!(2));
}

#[test]
#[ignore = "needs Chromium"]
fn hostile_text_does_nothing() {
    let mut browser = browser();
    let pages = Pages::new();
    let shape = "[document.scripts.length, document.images.length, document.querySelectorAll('[onload],[onerror]').length]";
    for attack in hostile::attacks() {
        browser.open(&pages.write("hostile", &hostile::report(&attack)));
        is_ready(&mut browser);
        quiet(&browser, &attack);
        assert_eq!(browser.eval(shape), json!([2, 0, 0]), "{attack:?}");
        assert_eq!(
            browser.eval("typeof pwned"),
            json!("undefined"),
            "{attack:?}"
        );
        // Text that the page's own JavaScript inserts must not be interpreted as markup either.
        browser.eval("document.getElementById('x-list').open = true, document.getElementById('x-canvas').focus()");
        browser.press("Enter");
        browser.until("schism.picked() === 0 && document.getElementById('x-body').rows.length > 0");
        quiet(&browser, &attack);
        assert_eq!(browser.eval(shape), json!([2, 0, 0]), "{attack:?}");
    }
    // Even an injected script would not run, because the content security policy allows only the page's own scripts.
    browser
        .eval("document.body.insertAdjacentHTML('beforeend', '<img src=x onerror=\"pwned=1\">')");
    let script = "{ const s = document.createElement('script'); s.textContent = 'pwned=1'; document.body.append(s); }";
    browser.eval(script);
    browser.eval("new Promise((done) => setTimeout(done, 200))");
    assert_eq!(browser.eval("typeof pwned"), json!("undefined"));
}

#[test]
#[ignore = "needs Chromium"]
fn the_keyboard_reaches_a_finding_and_walks_its_calls() {
    let mut browser = browser();
    let pages = Pages::new();
    let report = fixture::failing(2_000);
    browser.open(&pages.write("keys", &report));
    is_ready(&mut browser);
    browser.press("Tab");
    assert_eq!(
        browser.eval("document.activeElement.className"),
        json!("skip")
    );
    let mut pressed = 1;
    while browser.eval("document.activeElement.className") != json!("open") {
        browser.press("Tab");
        pressed += 1;
        assert!(pressed < 40, "Tab does not reach the finding");
        let seen = "(() => { const r = document.activeElement.getBoundingClientRect(); return r.width > 0 && r.height > 0; })()";
        assert_eq!(
            browser.eval(seen),
            json!(true),
            "the focus moved to an invisible element"
        );
    }
    browser.press("Enter");
    browser.until("document.activeElement.id === 'x-canvas' && location.hash.includes('f=1')");
    assert!(said(&mut browser).contains("Finding 1"));
    let rows = &report.findings[0].rows;
    for row in rows {
        browser.press("]");
        assert_eq!(index(&mut browser), row.index, "{}", said(&mut browser));
        assert!(said(&mut browser).contains(&row.text));
    }
    browser.press("[");
    assert_eq!(index(&mut browser), rows[rows.len() - 2].index);
    // The URL opens the same view again.
    let picked = rows[rows.len() - 2].index;
    browser.until(&format!("location.hash.endsWith('op={picked}')"));
    let hash = browser.eval("location.hash");
    let panel = browser.eval("document.getElementById('x-picked').innerText");
    let page = pages.0.path().join("keys.html");
    browser.open_at(&page, hash.as_str().expect("text"));
    is_ready(&mut browser);
    assert_eq!(
        browser.eval("document.getElementById('x-picked').innerText"),
        panel
    );
    browser.press("Escape");
    quiet(&browser, "keys");
}

fn said(browser: &mut Browser) -> String {
    let said = browser.eval("document.getElementById('x-said').textContent");
    said.as_str().unwrap_or_default().to_owned()
}

fn index(browser: &mut Browser) -> u32 {
    let said =
        browser.eval("/Operation (\\d+)/.exec(document.getElementById('x-picked').textContent)[1]");
    said.as_str()
        .and_then(|n| n.parse().ok())
        .expect("an index")
}

#[test]
#[ignore = "needs Chromium"]
fn search_filters_select_the_matching_calls() {
    let mut browser = browser();
    let pages = Pages::new();
    let report = fixture::failing(3_000);
    browser.open(&pages.write("filters", &report));
    is_ready(&mut browser);
    let counts = |browser: &mut Browser| -> Vec<u64> {
        let counts = browser.eval("['ok','fail','info'].map((o) => +document.getElementById('n-' + o).textContent.replaceAll(',', ''))");
        counts
            .as_array()
            .expect("a list of three counts")
            .iter()
            .filter_map(Value::as_u64)
            .collect()
    };
    let c = report.stats.counts;
    assert_eq!(counts(&mut browser), [c.ok, c.fail, c.info]);
    let search = |browser: &mut Browser, query: &str, n: u64| {
        browser.eval(&format!(
            "{{ const q = document.getElementById('x-q'); q.value = {}; q.dispatchEvent(new Event('input')); }}",
            json!(query)
        ));
        let grouped = "(n) => n.toLocaleString('en')";
        browser.until(&format!(
            "document.getElementById('x-said').textContent.startsWith(({grouped})({n}) + ' of ')"
        ));
    };
    let errors = |class: &str| -> u64 {
        report
            .stats
            .errors
            .iter()
            .filter(|e| e.class == class)
            .map(|e| e.count)
            .sum()
    };
    search(&mut browser, "error:timeout", errors("timeout"));
    assert_eq!(counts(&mut browser), [0, 0, errors("timeout")]);
    search(&mut browser, "error:refused", errors("refused"));
    search(&mut browser, "op:0", 1);
    search(&mut browser, "no-such-thing", 0);
}

#[test]
#[ignore = "needs Chromium and pdftotext"]
fn it_prints_without_its_controls() {
    let mut browser = browser();
    let pages = Pages::new();
    for (name, report) in [
        ("fail", fixture::failing(2_000)),
        ("transactions", transactions::write_skew()),
    ] {
        browser.dark(true);
        browser.open(&pages.write(name, &report));
        is_ready(&mut browser);
        let printed = browser.call(
            "Page.printToPDF",
            json!({"printBackground": true, "preferCSSPageSize": true}),
        );
        let data = printed["data"].as_str().expect("a document");
        keep(&format!("{name}.pdf"), data);
        let bytes = STANDARD.decode(data).expect("base64");
        let text = printed_text(&bytes);
        let words: Vec<&str> = text.split_whitespace().collect();
        let text = words.join(" ").to_lowercase();
        for part in [
            &report.story[..60],
            &report.findings[0].finding.title,
            "Could the test be wrong?",
            "Next steps",
            "How to run this again",
        ] {
            assert!(
                text.contains(&part.to_lowercase()),
                "{name}: {part:?} is not in the PDF:\n{text}"
            );
        }
        assert!(bytes.starts_with(b"%PDF"));
        let pages = bytes
            .windows(12)
            .filter(|w| w.starts_with(b"/Type /Page\n"))
            .count();
        assert!((2..=12).contains(&pages), "{name}: {pages} pages");
        browser.call("Emulation.setEmulatedMedia", json!({"media": "print"}));
        let shown =
            |id: &str| format!("document.getElementById('{id}').getClientRects().length > 0");
        assert_eq!(browser.eval(&shown("explorer")), json!(false));
        assert_eq!(browser.eval(&shown("theme")), json!(false));
        assert_eq!(browser.eval(&shown("f1")), json!(true));
        let paper = browser.eval("getComputedStyle(document.body).backgroundColor");
        assert_eq!(paper, json!("rgb(255, 255, 255)"), "must print on white");
        browser.call("Emulation.setEmulatedMedia", json!({"media": ""}));
    }
}

/// Returns the text of a PDF.
fn printed_text(pdf: &[u8]) -> String {
    let place = tempfile::tempdir().expect("a temporary directory");
    let file = place.path().join("page.pdf");
    std::fs::write(&file, pdf).expect("the PDF is written");
    let out = Command::new("pdftotext").arg(&file).arg("-").output();
    let out = out.expect("this test needs pdftotext: apt-get install poppler-utils");
    assert!(
        out.status.success(),
        "pdftotext: {}",
        String::from_utf8_lossy(&out.stderr)
    );
    String::from_utf8_lossy(&out.stdout).into_owned()
}

/// Returns the script of axe-core. Fetches it from npm's registry unless it is in the cache.
fn axe() -> String {
    let cache = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let script = cache.join("axe-core-4.14.1.min.js");
    if !script.exists() {
        let place = tempfile::tempdir_in(cache).expect("a temporary directory");
        let fetch = "npm pack --silent axe-core@4.14.1 && tar -xzf axe-core-4.14.1.tgz";
        let fetched = Command::new("sh")
            .args(["-c", fetch])
            .current_dir(&place)
            .output()
            .expect("sh starts");
        assert!(
            fetched.status.success(),
            "this test needs npm and its registry: {fetched:?}"
        );
        // Rename the file into place, so that the cache never holds a part of it.
        std::fs::rename(place.path().join("package/axe.min.js"), &script)
            .expect("the package has the script");
    }
    std::fs::read_to_string(script).expect("the script is readable")
}

/// Expands every `<details>` element on the open page, and returns the violations that axe-core finds.
fn violations(browser: &mut Browser, axe: &str) -> Value {
    browser.eval("document.querySelectorAll('details').forEach((one) => { one.open = true; })");
    browser.eval(&format!("{axe};0"));
    browser.eval(
        "axe.run(document).then((r) => r.violations.map((v) => v.id + ': ' + v.help + ': ' \
         + v.nodes.slice(0, 3).map((n) => n.html.slice(0, 160) + ' ' + n.failureSummary).join(' | ')))",
    )
}

#[test]
#[ignore = "needs Chromium"]
fn colours_have_the_expected_contrast_with_the_background() {
    let mut browser = browser();
    let pages = Pages::new();
    browser.open(&pages.write("colours", &fixture::failing(300)));
    is_ready(&mut browser);
    let contrast = |name: &str| {
        format!(
            "(() => {{ const style = getComputedStyle(document.documentElement); const c = document.createElement('canvas').getContext('2d', {{willReadFrequently: true}}); \
             const light = (name) => {{ c.fillStyle = style.getPropertyValue(name).trim(); c.fillRect(0, 0, 1, 1); \
             const [r, g, b] = [...c.getImageData(0, 0, 1, 1).data].map((v) => {{ v /= 255; return v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4; }}); \
             return 0.2126 * r + 0.7152 * g + 0.0722 * b; }}; \
             const [a, b] = [light('--{name}'), light('--bg')].sort((x, y) => y - x); return (a + 0.05) / (b + 0.05); }})()"
        )
    };
    // Each row has the name of a colour, its contrast ratio in the light theme, and its contrast ratio in the dark theme.
    let table = [
        ("ok", 5.2, 8.0),
        ("opfail", 6.0, 7.8),
        ("info", 4.9, 10.1),
        ("pass", 6.5, 9.5),
        ("bad", 6.5, 7.9),
        ("unknown", 5.9, 12.0),
    ];
    for (name, light, dark) in table {
        for (is_dark, wanted) in [(false, light), (true, dark)] {
            browser.dark(is_dark);
            let measured = browser.eval(&contrast(name)).as_f64().expect("a number");
            assert!(
                (measured - wanted).abs() < 0.15,
                "{name}, dark: {is_dark}: {measured}"
            );
        }
    }
}

/// Returns a report on `n` calls from fifty concurrent processes. A few of the calls fail, and a few have an unknown outcome.
fn crowd(n: u64) -> Report {
    let mut calls = fixture::Calls::new();
    let each = 60_000_000 / (n / 50);
    for i in 0..n {
        let (worker, nth) = (i % 50, i / 50);
        let noise = i.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40;
        let start = nth * each + noise % (each / 4 + 1);
        let end = start + 1 + (noise >> 8) % (each / 2 + 1);
        let key = Key::Int((noise % 512) as i64);
        // Every 500th call of a worker has an unknown outcome. The worker then continues under a new process number.
        let process = (worker + nth / 500 * 50) as u32;
        let (op, outcome) = match (nth % 500, noise % 3) {
            (499, _) => (
                RegisterOp::Write(i as i64),
                Outcome::Info(Reason::new("timeout")),
            ),
            (_, 0) => (RegisterOp::Read, fixture::value((noise % 900) as i64)),
            (_, 1) if noise % 31 == 0 => (
                RegisterOp::Write(i as i64),
                Outcome::Fail(Reason::new("refused")),
            ),
            _ => (RegisterOp::Write(i as i64), fixture::done()),
        };
        calls.call(
            (process, (worker % 5) as u16 + 1),
            (start, Some(end)),
            key,
            op,
            outcome,
        );
    }
    let (history, _) = calls.history();
    let (_, finding) = fixture::stale(0);
    let proof = &history.spans()[n as usize / 2..][..3];
    let finding = Finding {
        witness: proof.iter().map(|span| span.invoked).collect(),
        from: proof[0].start,
        until: proof[2].start,
        ..finding
    };
    let checks = vec![fixture::check("linearizable", Verdict::Fail(vec![finding]))];
    Report::new(
        fixture::meta(),
        &history,
        checks,
        vec![fixture::partition(), fixture::kill(true)],
    )
}

/// Opens the page of a run with `n` calls. Checks that the page unpacks the calls and makes no network request. Prints how long
/// a redraw takes.
fn large(n: u64, name: &str) {
    let mut browser = browser();
    let pages = Pages::new();
    let report = crowd(n);
    assert_eq!(report.calls.of, n);
    let page = pages.write(name, &report);
    let size = std::fs::metadata(&page).expect("the page exists").len();
    assert!(size < 12 << 20, "{size} bytes");
    browser.size(1400, 1000);
    browser.open(&page);
    is_ready(&mut browser);
    quiet(&browser, name);
    assert_eq!(browser.eval("schism.calls"), json!(report.calls.shown));
    let text = browser.eval("document.body.innerText");
    let text = text.as_str().expect("a page has text");
    assert_no_nonsense(name, text);
    tells(name, &report, text);
    keep(
        &format!("{name}.html"),
        &STANDARD.encode(html::page(&report, None)),
    );
    let median = "(() => { const all = Array.from({length: 9}, () => schism.redraw()).sort((a, b) => a - b); return all[4]; })()";
    let out = browser.eval(median);
    browser.eval("document.getElementById('x-canvas').focus()");
    for _ in 0..7 {
        browser.press("+");
    }
    let zoomed = browser.eval(median);
    let paint =
        browser.eval("performance.getEntriesByName('first-contentful-paint')[0]?.startTime");
    eprintln!(
        "{name}: {} of {} operations, {size} bytes, redraw {out} ms, at 1 % {zoomed} ms, first paint {paint} ms",
        report.calls.shown, report.calls.of
    );
    browser.press("n");
    browser.press("]");
    browser.until("!document.getElementById('x-picked').hidden");
    keep(&format!("{name}-finding.png"), &browser.picture());
    browser.press("Escape");
    browser.press("0");
    browser.eval("document.getElementById('x-finding').value = '', document.getElementById('x-finding').dispatchEvent(new Event('change'))");
    keep(&format!("{name}.png"), &browser.picture());
}

#[test]
#[ignore = "needs Chromium"]
fn a_hundred_thousand_calls_are_unpacked_and_drawn() {
    large(100_000, "100k");
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs Chromium, npm and the network"]
    fn axe_finds_nothing() {
        let mut browser = browser();
        let axe = axe();
        let pages = Pages::new();
        for (name, report) in kinds() {
            let page = pages.write(name, &report);
            for dark in [false, true] {
                browser.dark(dark);
                browser.open(&page);
                is_ready(&mut browser);
                let found = violations(&mut browser, &axe);
                assert_eq!(found, json!([]), "{name}, dark: {dark}");
            }
        }
    }

    #[test]
    #[ignore = "needs Firefox"]
    fn firefox_shows_the_same() {
        let mut firefox = firefox();
        let pages = Pages::new();
        for (name, report) in kinds() {
            firefox.open(&pages.write(name, &report));
            firefox.until("!document.querySelector('.calls-data') || window.wrappedJSObject?.schism || window.schism");
            let text = firefox.eval("document.body.innerText");
            let text = text.as_str().expect("a page has text");
            assert_no_nonsense(name, text);
            assert!(text.contains(report.conclusion.loud()), "{name}");
            assert_eq!(
                firefox.eval("document.title"),
                json!(report.title()),
                "{name}"
            );
            // Nothing but the file itself was loaded.
            let loaded = firefox.eval("performance.getEntriesByType('resource').length");
            assert_eq!(loaded, json!(0), "{name} made requests");
            assert_eq!(firefox.eval(EMPTY_SECTIONS), json!([]), "{name}");
            if report.calls.of > 0 && report.timed {
                // The calls were unpacked, and something is drawn.
                let calls = firefox.eval("(window.wrappedJSObject || window).schism.calls");
                assert_eq!(calls, json!(report.calls.shown), "{name}");
                let drawn = "(() => { const c = document.getElementById('x-canvas'); \
                const d = c.getContext('2d').getImageData(0, 0, c.width, c.height).data; \
                return d.some((v, i) => i % 4 === 3 && v > 0); })()";
                assert_eq!(firefox.eval(drawn), json!(true), "{name}: nothing is drawn");
            }
            if name == "whole" {
                keep("whole-firefox.png", &firefox.picture());
            }
        }
    }

    #[test]
    #[ignore = "needs Chromium"]
    fn a_million_calls_are_unpacked_and_drawn() {
        large(1_000_000, "1M");
    }
}
