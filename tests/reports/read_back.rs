//! Reads the pages of runs back in Chromium, and compares what they say with a separate computation from `history.jsonl` and
//! `faults.jsonl`. That computation uses no code of schism.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::chromium::{Browser, browser};
use crate::support::{Shell, recorded::STALE_READS};

/// A call in a journal.
struct Call {
    index: u64,
    f: String,
    node: String,
    key: Value,
    argument: Value,
    result: Value,
    outcome: String,
    error: String,
    start: u64,
    end: Option<u64>,
}

/// A fault that was injected.
struct Fault {
    number: usize,
    began: u64,
    injected: u64,
    healing: Option<u64>,
    healed: Option<u64>,
}

/// The record of the latest run, and its page.
struct Run {
    /// The calls of each workload.
    calls: BTreeMap<String, Vec<Call>>,
    faults: Vec<Fault>,
    verdict: Value,
    browser: Browser,
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn number(value: &Value) -> u64 {
    value.as_u64().expect("a number")
}

fn clock(nanos: u64) -> String {
    let ms = nanos / 1_000_000;
    format!("{}:{:06.3}", ms / 60_000, (ms % 60_000) as f64 / 1e3)
}

fn calls(events: &[Value]) -> Vec<Call> {
    let (mut all, mut open) = (Vec::<Call>::new(), BTreeMap::new());
    for event in events {
        let (process, time) = (number(&event["process"]), number(&event["time"]));
        if event["type"] == "invoke" {
            open.insert(process, all.len());
            all.push(Call {
                index: number(&event["index"]),
                f: text(&event["f"]),
                node: text(&event["node"]),
                key: event["key"].clone(),
                argument: event["value"].clone(),
                result: Value::Null,
                outcome: "info".to_owned(),
                error: String::new(),
                start: time,
                end: None,
            });
        } else {
            let call = &mut all[open[&process]];
            call.node = text(&event["node"]);
            call.error = text(event["error"].get(0).unwrap_or(&event["error"]));
            (call.outcome, call.result, call.end) =
                (text(&event["type"]), event["value"].clone(), Some(time));
        }
    }
    all
}

fn faults(steps: &[Value]) -> Vec<Fault> {
    let ids = BTreeSet::from_iter(steps.iter().map(|it| number(&it["fault"])));
    let each = ids.into_iter().zip(1..).filter_map(|(id, place)| {
        let step = |name: &str| {
            steps
                .iter()
                .find(|it| it["fault"] == id && it["step"] == name && it["ok"] == true)
        };
        let injection = step("inject")?;
        Some(Fault {
            number: place,
            began: number(&injection["time"]),
            injected: number(&injection["until"]),
            healing: step("heal").map(|it| number(&it["time"])),
            healed: step("heal").map(|it| number(&it["until"])),
        })
    });
    each.collect()
}

impl Call {
    fn when(&self) -> String {
        format!(
            "{}–{}",
            clock(self.start),
            self.end.map_or("…".to_owned(), clock)
        )
    }

    fn is_ok(&self, f: &str) -> bool {
        self.outcome == "ok" && self.f == f
    }
}

impl Run {
    fn open(shell: &Shell) -> Self {
        let meta = shell.record("meta.json");
        let several = meta["workloads"].as_array().into_iter().flatten();
        let mut folders =
            BTreeMap::from_iter(several.map(|it| (text(&it["name"]), text(&it["folder"]))));
        folders.entry(text(&meta["workload"])).or_default();
        let journal = |(name, folder)| {
            (
                name,
                calls(&shell.records(&format!("./{folder}/history.jsonl"))),
            )
        };
        let has_faults = shell.path().join("runs/latest/faults.jsonl").exists();
        let mut browser = browser();
        browser.open(&shell.path().join("runs/latest/report.html"));
        browser.until("window.schism");
        Self {
            calls: folders.into_iter().map(journal).collect(),
            faults: if has_faults {
                faults(&shell.records("faults.jsonl"))
            } else {
                Vec::new()
            },
            verdict: shell.record("verdict.json"),
            browser,
        }
    }

    /// Returns the text of each element that matches.
    fn texts(&mut self, selector: &str) -> Vec<String> {
        let all = self.browser.eval(&format!(
            "[...document.querySelectorAll({})].map((it) => it.textContent.trim())",
            json!(selector)
        ));
        all.as_array().expect("a list").iter().map(text).collect()
    }

    fn text(&mut self, selector: &str) -> String {
        self.texts(selector).join("\n")
    }

    fn findings(&self) -> Vec<Value> {
        self.verdict["findings"].as_array().expect("a list").clone()
    }

    fn call(&self, finding: &Value, index: &str) -> &Call {
        let mut own = self.calls[&text(&finding["workload"])].iter();
        own.find(|it| it.index.to_string() == index)
            .expect("a call of the journal")
    }

    /// Returns the call that the page marks in the proof of a finding.
    fn marked(&mut self, finding: &Value) -> &Call {
        let index = self.text(&format!("#f{} tr.wrong td:first-child", finding["number"]));
        self.call(finding, &index)
    }

    fn agrees(&mut self) {
        self.counts_agree();
        self.faults_agree();
        let findings = self.findings();
        assert_eq!(self.texts("article.card").len(), findings.len());
        assert!(
            self.text(".setting")
                .starts_with(&format!("{} violation", findings.len()))
        );
        for finding in findings.iter().filter(|it| it["shown_by"].is_u64()) {
            self.proof_agrees(finding);
        }
        assert_eq!(self.browser.complaints(), [""; 0]);
    }

    fn counts_agree(&mut self) {
        let (counts, shares) = (self.texts(".tiles b"), self.texts(".tiles i"));
        let all = Vec::from_iter(self.calls.values().flatten());
        for (at, outcome) in ["ok", "fail", "info"].into_iter().enumerate() {
            let n = all.iter().filter(|it| it.outcome == outcome).count();
            assert_eq!(counts[at].replace(',', ""), n.to_string(), "{outcome}");
            let shown: f64 = shares[at]
                .trim_matches(['<', '>', '%'])
                .parse()
                .expect("a share");
            let off = (shown - 100.0 * n as f64 / all.len() as f64).abs();
            assert!(
                off <= if shares[at].starts_with(['<', '>']) {
                    0.1
                } else {
                    0.0501
                },
                "{outcome}: {n} of {}, {shown}",
                all.len()
            );
        }
        let rows = "[aria-label='Operations by function'] tbody";
        let shown = self
            .texts(&format!("{rows} th"))
            .into_iter()
            .zip(self.texts(&format!("{rows} td:nth-child(2)")));
        let mut wanted: BTreeMap<String, usize> = BTreeMap::new();
        for (workload, calls) in &self.calls {
            let own = if self.calls.len() > 1 {
                format!("{workload}/")
            } else {
                String::new()
            };
            calls
                .iter()
                .for_each(|it| *wanted.entry(format!("{own}{}", it.f)).or_default() += 1);
        }
        assert_eq!(
            BTreeMap::from_iter(
                shown.map(|(f, n)| (f, n.replace(',', "").parse().expect("a count")))
            ),
            wanted
        );
    }

    fn faults_agree(&mut self) {
        let rows = self.texts("#faults tbody tr");
        for fault in &self.faults {
            for time in [fault.injected].into_iter().chain(fault.healed).map(clock) {
                assert!(
                    rows[fault.number - 1].contains(&time),
                    "{time} is not in {}",
                    rows[fault.number - 1]
                );
            }
        }
    }

    /// Checks the calls of each side in the table of faults, the chart, the card and `verdict.json`.
    fn service_agrees(&mut self, calls: &str) {
        let count = |fault: &Fault, nodes: &Value, is_read: bool| {
            let (from, until) = (fault.injected, fault.healing.expect("a healed fault"));
            let open = self.calls[calls].iter().filter(|it| {
                let is_own = nodes
                    .as_array()
                    .is_some_and(|nodes| nodes.contains(&json!(it.node)));
                is_own && (it.f == "read") == is_read && it.start <= until && it.end >= Some(from)
            });
            let is_answered = |it: &&Call| {
                it.end <= Some(until) && (it.outcome == "ok" || it.error.starts_with("cas-"))
            };
            (open.clone().filter(is_answered).count(), open.count())
        };
        let mut wanted = Vec::new();
        for impact in self.verdict["availability"].as_array().expect("a list") {
            let fault = self
                .faults
                .iter()
                .find(|it| impact["from"] == it.injected)
                .expect("a fault");
            for side in impact["sides"].as_array().expect("a list") {
                for (of, is_read) in [("reads", true), ("writes", false)] {
                    let (answered, asked) = count(fault, &side["nodes"], is_read);
                    assert_eq!(
                        json!([side[of]["answered"], side[of]["asked"]]),
                        json!([answered, asked]),
                        "{side}"
                    );
                    wanted.push((format!("{}: {of}", text(&side["role"])), answered, asked));
                }
            }
        }
        let (table, chart) = (
            self.texts("#faults .served b"),
            self.text("#service rect title"),
        );
        let card = BTreeMap::from_iter(
            self.texts(".cap tbody th")
                .into_iter()
                .zip(self.texts(".cap [data-label=Answered]")),
        );
        assert_eq!((table.len(), card.len(), wanted.len()), (4, 4, 4));
        for (shown, (side, answered, asked)) in table.iter().zip(wanted) {
            let (share, all) = shown.split_once("% of ").expect("a share");
            let share: f64 = share
                .trim_start_matches(['<', '>'])
                .parse()
                .expect("a number");
            assert_eq!(all.replace(',', ""), asked.to_string(), "{side}");
            assert!(
                (share - 100.0 * answered as f64 / asked as f64).abs() <= 0.1,
                "{side}: {shown}, {answered}"
            );
            assert!(
                card[&side] == *shown && chart.contains(shown),
                "{side}: {shown}, {card:?}, {chart}"
            );
        }
    }

    /// Checks the calls of a proof, and that the card names exactly the faults between their start and the harm.
    fn proof_agrees(&mut self, finding: &Value) {
        let card = format!("#f{}", finding["number"]);
        let [indices, nodes, times] =
            [1, 3, 6].map(|it| self.texts(&format!("{card} tbody td:nth-child({it})")));
        assert!(!indices.is_empty(), "{finding}");
        for ((index, node), time) in indices.iter().zip(nodes).zip(times) {
            let call = self.call(finding, index);
            assert_eq!((node, time), (call.node.clone(), call.when()));
        }
        let (from, seen) = (
            number(&finding["from"]),
            self.marked(finding).end.expect("an answer"),
        );
        assert!(
            self.text(&card)
                .contains(&format!("{}–{} (", clock(from), clock(seen))),
            "{finding}"
        );
        let amid = self
            .faults
            .iter()
            .filter(|it| it.began <= seen && it.healed.is_none_or(|at| at >= from));
        let wanted = Vec::from_iter(amid.map(|it| format!("fault {}", it.number)).take(8));
        assert_eq!(
            self.texts(&format!("{card} .during span.tag")),
            wanted,
            "{finding}"
        );
        assert_eq!(
            self.texts(&format!("{card} svg .wrong")).len(),
            1,
            "{finding}"
        );
    }

    fn search(&mut self, query: &str, status: &str) {
        self.browser.eval(&format!("{{ const q = document.getElementById('x-q'); q.value = {}; q.dispatchEvent(new Event('input')); }}", json!(query)));
        self.browser.until(&format!("(new URLSearchParams(location.hash.slice(1)).get('q') ?? '') === {} && location.hash.includes('t=')", json!(query)));
        assert_eq!(self.text("#x-said"), status, "{query}");
    }

    /// Opens a finding in the timeline, and clicks on each call of its proof.
    fn click_through(&mut self, finding: &Value) {
        self.browser
            .click(&format!("#f{} a.open", finding["number"]), None);
        self.browser.until(&format!(
            "document.getElementById('x-said').textContent.startsWith('Finding {}:')",
            finding["number"]
        ));
        let mut picked = BTreeSet::new();
        self.browser
            .eval("document.getElementById('x-hide').click()");
        let proof = self.browser.eval("schism.redraw(), schism.drawn()");
        let proof: Vec<f64> = serde_json::from_value(proof).expect("numbers");
        for [_, left, right, top, height] in proof.as_chunks().0 {
            self.browser.click(
                "#x-canvas",
                Some((left.midpoint(*right), top + height / 2.0)),
            );
            let panel = self.text("#x-picked");
            let index = panel
                .split_once("Operation ")
                .and_then(|it| it.1.split(' ').next())
                .expect("a call is selected");
            let call = self.call(finding, index);
            assert!(
                panel.contains(&format!("From {}", clock(call.start)))
                    && panel.contains(&call.node),
                "{panel}"
            );
            assert_eq!(
                panel.contains(&format!("harm of finding {} ", finding["number"])),
                finding["shown_by"] == call.index,
                "{panel}"
            );
            picked.insert(call.index);
        }
        assert_eq!(json!(picked), finding["witness"]);
    }

    fn is_in_sight(&mut self, selector: &str) {
        self.browser.until(&format!(
            "(({{ top, bottom, left, right }}) => top < innerHeight && bottom > 0 && left >= 0 && right <= innerWidth && right > left)\
             (document.querySelector({}).getBoundingClientRect())",
            json!(selector)
        ));
    }
}

/// Makes a run of the embedded store that fails.
fn failing(flags: &str, script: &str) -> Shell {
    let shell = Shell::new();
    let script = format!("schedule.script=[{script}]");
    let mut args = Vec::from_iter(
        "run embedded --seed 1 --progress none --op-timeout 500ms --time 5s"
            .split(' ')
            .chain(flags.split(' ')),
    );
    args.extend(
        ["--set", &script]
            .into_iter()
            .filter(|_| flags.contains("partition")),
    );
    shell.judged(&args).code(1);
    shell
}

#[test]
#[ignore = "needs Chromium"]
fn the_earliest_stale_read_is_proved_and_no_later_fault_is_named() {
    let flags = "--reads local --expect linearizable --workload set-full --faults partition";
    let mut run = Run::open(&failing(flags, "{ at: 3s, inject: partition, for: 1s }"));
    run.agrees();
    let calls = &run.calls["set-full"];
    let is_stale = |read: &&Call| {
        let has = |element| {
            read.result
                .as_array()
                .is_some_and(|it| it.contains(element))
        };
        let mut before = calls
            .iter()
            .filter(|it| it.is_ok("add") && it.key == read.key && it.end < Some(read.start));
        read.is_ok("read") && before.any(|it| !has(&it.argument))
    };
    let first = calls
        .iter()
        .filter(is_stale)
        .filter_map(|it| it.end)
        .min()
        .expect("a stale read");
    let seen = run
        .findings()
        .iter()
        .filter(|it| it["shown_by"].is_u64())
        .filter_map(|it| run.marked(it).end)
        .min();
    assert!(
        seen.is_some_and(|it| it <= first),
        "{seen:?} is later than {first}"
    );
    for finding in run
        .findings()
        .iter()
        .filter(|it| it["code"] == "stale-read")
    {
        assert_eq!(run.marked(finding).f, "read");
    }
    let lead = run.text("article.card:first-of-type tr.wrong td:first-child");
    let harm = run.call(&json!({ "workload": "set-full" }), &lead).end;
    let is_later = run.faults.first().is_some_and(|it| harm >= Some(it.began));
    assert_eq!(run.text("h1").contains("partition"), is_later);
}

#[test]
#[ignore = "needs Chromium"]
fn each_failing_workload_has_its_proof_its_calls_and_its_charts() {
    let flags = "--mode quorum --read-quorum 1 --write-quorum 1 --workload register+set-full --faults partition";
    let mut run = Run::open(&failing(flags, "{ at: 1s, inject: partition@n1, for: 3s }"));
    run.agrees();
    run.service_agrees("register");
    for workload in ["register", "set-full"] {
        let findings = run.findings();
        let finding = findings
            .iter()
            .find(|it| it["workload"] == workload)
            .expect("each workload fails");
        assert!(
            run.texts("section:has(.charts) h2")
                .contains(&format!("Over time: {workload}"))
        );
        run.click_through(finding);
        run.browser.eval("{ const f = document.getElementById('x-finding'); f.value = ''; f.dispatchEvent(new Event('change')); }");
        let ok = run.calls[workload]
            .iter()
            .filter(|it| it.outcome == "ok")
            .count();
        assert_eq!(run.text("#n-ok").replace(',', ""), ok.to_string());
    }
}

#[test]
#[ignore = "needs Chromium"]
fn the_mark_is_on_the_read_that_saw_half_a_transaction() {
    let mut run = Run::open(&failing(
        "--mode sharded --workload list-append --faults none",
        "",
    ));
    run.agrees();
    for finding in run.findings() {
        let is_read = |step: &Value| step[0] == "r";
        let has_reads = run
            .marked(&finding)
            .result
            .as_array()
            .is_some_and(|it| it.iter().any(is_read));
        assert!(has_reads || finding["order"].is_array(), "{finding}");
    }
    let (picture, wrong) = (run.text(".picture"), run.text(".picture .wrong"));
    assert!(
        picture.contains("T1 · ") && picture.contains("T2 · ") && wrong.contains("read "),
        "{picture}"
    );
    let covered = "[...document.querySelectorAll('.circle')].some((svg) => [...svg.querySelectorAll('.letters rect')].some((label) => \
        [...svg.querySelectorAll('.txn rect')].some((box) => { const [a, b] = [label, box].map((it) => it.getBBox()); \
        return a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height; })))";
    assert_eq!(run.browser.eval(covered), json!(false));
}

#[test]
#[ignore = "needs Chromium"]
fn the_timeline_follows_clicks_searches_links_and_back() {
    let shell = Shell::new();
    shell.add(&STALE_READS);
    let mut run = Run::open(&shell);
    // The recorded verdict is of a release that had fewer fields.
    run.verdict = serde_json::from_str(&shell.schism(&["check", "latest", "--json"]).code(1).out)
        .expect("JSON");
    run.agrees();
    let finding = run.findings().remove(0);

    let all = &run.calls["register"];
    let of = |n: usize| format!("{n} of {} operations match", all.len());
    let read = all
        .iter()
        .find(|it| it.is_ok("read") && it.key == 1 && it.result.is_u64())
        .expect("a read");
    let alike = all
        .iter()
        .filter(|it| it.is_ok("read") && (&it.key, &it.result) == (&read.key, &read.result));
    let on_node = Vec::from_iter(
        all.iter()
            .filter(|it| it.node == "n3")
            .map(|it| (it.index.to_string(), it.when())),
    );
    for (query, status) in [
        (format!("read 1 → {}", read.result), of(alike.count())),
        (String::new(), String::new()),
        ("n3".to_owned(), of(on_node.len())),
    ] {
        run.search(&query, &status);
    }

    // The table has the same calls, page by page, and begins anew in another view.
    run.browser.click("#x-list summary", None);
    run.browser
        .until("document.getElementById('x-body').rows.length");
    for page in on_node.chunks(100) {
        let rows = run
            .texts("#x-body td:first-child")
            .into_iter()
            .zip(run.texts("#x-body td:last-child"));
        assert_eq!(Vec::from_iter(rows), page);
        run.browser.click("#x-after", None);
    }
    run.browser.click("#x-in", None);
    assert!(run.text("#x-rows").starts_with("Operations 1–"));

    // The search is still set.
    run.click_through(&finding);
    run.browser.until("location.hash.includes('op=')");
    let (link, panel) = (
        text(&run.browser.eval("location.href")),
        run.text("#x-picked"),
    );
    run.browser.eval("history.back()");
    run.browser
        .until("document.getElementById('x-q').value === 'n3'");
    run.browser.eval("history.back()");
    run.browser
        .until("location.hash === '' && document.getElementById('x-q').value === ''");

    // Only boxes that are in view can be clicked.
    run.browser.go(&link);
    run.browser.until("window.schism");
    run.is_in_sight("#x-canvas");
    assert_eq!(run.text("#x-picked"), panel);
    run.browser.size(390, 844);
    run.browser.eval("{ const f = document.getElementById('x-finding'); f.value = ''; f.dispatchEvent(new Event('change')); }");
    run.browser.click("#x-all", None);
    assert_eq!(
        run.browser.eval("schism.redraw(), schism.drawn()"),
        json!([])
    );

    run.browser
        .open(&shell.path().join("runs/latest/report.html"));
    run.is_in_sight(".events .wrong");
    assert_eq!(
        run.browser.eval("document.documentElement.scrollWidth"),
        json!(390)
    );
    run.browser.eval("document.querySelector('.card svg').parentNode.scrollIntoView({ behavior: 'instant', block: 'center' })");
    run.is_in_sight(".card svg .wrong");
    let least = run.browser.eval("Math.min(...[...document.querySelectorAll('.card svg text')].map((it) => it.getBoundingClientRect().height))");
    assert!(least.as_f64() >= Some(10.0), "{least}");
    assert_eq!(run.browser.complaints(), [""; 0]);
}
