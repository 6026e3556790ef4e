//! Writes `bug.md`: the findings of a run as a bug report for the maintainers of the tested system, who do not know schism.

use std::collections::{BTreeMap, BTreeSet};

use history::{
    Nanos,
    fault::{FaultId, FaultSpan},
};

use crate::{
    FaultView, FindingView, Report,
    escape::{DOCUMENT, PROSE, inert, inert_lines, markdown, mute_commands},
    finding::rerun,
    logs::{Excerpt, Restart, wall_clock},
    models::words,
    number::{count, list, nanos, span},
    summary::proof,
    text::GLOSS,
};

/// The largest number of findings that are described. Each is of another kind.
const MAX_FINDINGS: usize = 3;
/// The largest number of faults in the steps.
const MAX_STEPS: usize = 20;
/// The largest number of other findings that are named.
const MAX_OTHERS: usize = 10;

/// The largest number of power failures whose losses are listed, and of lines for a fault.
const MAX_FAILURES: usize = 3;
const MAX_TOLD: usize = 40;
/// The largest number of characters of an error in the title.
const TITLE: usize = 160;
/// The kind of fault that loses unsynced data.
const POWER: &str = "lose-unsynced";

/// What a bug report says beyond the [`Report`]. All texts are plain.
#[derive(Debug, Clone, Default)]
pub struct Facts {
    /// What experiments have shown about the cause, a line for each.
    pub experiments: Vec<String>,
    /// Where the nodes ran: `containers`.
    pub cluster: String,
    /// The settings of the server that the user changed, each as `NAME=VALUE`.
    pub settings: Vec<String>,
    /// The options of the target that the user changed, each as `NAME=VALUE` with its meaning.
    pub options: Vec<(String, String)>,
    /// What the clients do.
    pub load: String,
    /// The words for each kind of fault.
    pub faults: BTreeMap<String, FaultWords>,
    /// The notes on single faults, such as the moment at which one struck.
    pub notes: BTreeMap<FaultId, String>,
    /// The number of the finding that comes first. By default, it is 1.
    pub finding: Option<usize>,
    /// How often the finding came again: `4 of 5 tries`.
    pub rate: Option<String>,
    /// A configuration that repeats the run, as YAML.
    pub recipe: Option<String>,
    /// What the server has said of each finding, by the finding's number.
    pub errors: BTreeMap<usize, Said>,
    /// For each finding about a process that ended, the lines of its log that lead up to its last words.
    pub last_lines: BTreeMap<usize, Vec<String>>,
    /// The command line and the configuration files of the first node's server.
    pub configuration: Option<String>,
    /// What the nodes have told of each fault, such as the commands of a chore. Each line comes with the name of its node.
    pub told: BTreeMap<FaultId, Vec<(String, String)>>,
    /// What decides the losses of a power failure, in Markdown.
    pub disk: String,
    /// Sentences about the copies of the data directories.
    pub remains: Option<String>,
    /// The tries on real filesystems: `ext4: 2 of 2, XFS: 0 of 2`.
    pub filesystems: Option<String>,
    /// Whether the servers were started on directories that were built from a recording.
    pub is_state: bool,
    /// Whether the steps of the story follow each other at once.
    pub has_episodes: bool,
    /// If the run was a story, its steps: the time of each, the order in words, and the fault that it has injected.
    pub story: Vec<(Nanos, String, Option<FaultId>)>,
    /// The positions in `story` at which episodes begin.
    pub episodes: Vec<usize>,
}

/// What a server has said of its failure.
#[derive(Debug, Clone)]
pub enum Said {
    /// The line of its log that says why its process ended.
    Last(String),
    /// Its answer to the health check.
    Answer(String),
}

/// A kind of fault, in words for someone who would cause it by hand.
#[derive(Debug, Clone, Copy)]
pub struct FaultWords {
    /// The order that causes the fault. `{nodes}` stands for the nodes.
    pub cause: &'static str,
    /// The order that ends the fault; empty if there is nothing to end.
    pub end: &'static str,
    /// What the fault takes to be possible in production.
    pub assumes: &'static str,
}

/// Returns the bug report, or `None` if the run has no finding.
pub fn page(report: &Report, facts: &Facts) -> Option<String> {
    let mut all = Vec::from_iter(report.bugs().into_iter().map(|it| it.0));
    all.sort_by_key(|view| Some(view.number) != facts.finding);
    let mut codes = BTreeSet::new();
    let (shown, others): (Vec<&FindingView>, Vec<&FindingView>) = all
        .into_iter()
        .partition(|view| codes.len() < MAX_FINDINGS && codes.insert(view.finding.code.clone()));
    let (first, further) = shown.split_first()?;
    let meta = &report.meta;
    let mut out = format!(
        "# {}: {}\n\n",
        markdown(&meta.target),
        text(&title(report, facts, first))
    );
    out.extend(
        report
            .headline
            .as_deref()
            .map(|it| format!("**{}**\n\n", markdown(it))),
    );
    out.push_str(&setup(report, facts));
    if !facts.experiments.is_empty() {
        out.push_str("\n## What it needs\n\n");
        out.extend(
            facts
                .experiments
                .iter()
                .map(|line| format!("- {}\n", text(line))),
        );
    }
    out.push_str(&format!("\n## Steps\n\n{}", steps(report, facts, first)));
    out.push_str(&losses(report, facts, first));
    if let Some(restart) = Restart::of(report, first) {
        let lines = block("text", &restart.lines.join("\n"));
        out.push_str(&format!(
            "\n## After the restart\n\n{}\n\n{lines}",
            text(&restart.caption)
        ));
    } else if let Some(lines) = facts.last_lines.get(&first.number) {
        let lines = block("text", &lines.join("\n"));
        out.push_str(&format!("\n## Before the process ended\n\n{lines}"));
    }
    out.push_str(&finding(report, first, "##"));
    for view in further {
        out.push_str(&format!(
            "\n## Also in this run: {}\n",
            markdown(&view.finding.title)
        ));
        out.push_str(&finding(report, view, "###"));
    }
    if !others.is_empty() {
        out.push_str(&format!(
            "\n## {}\n\n",
            count(others.len() as u64, "further finding", "further findings")
        ));
        for view in others.iter().take(MAX_OTHERS) {
            out.push_str(&format!(
                "- {}: {}\n",
                view.finding.seen_at(),
                markdown(&view.finding.title)
            ));
        }
    }
    let until = shown.iter().map(|view| view.finding.until).max()?;
    if let Some((configuration, node)) = facts.configuration.as_ref().zip(meta.nodes.first()) {
        let (node, lines) = (text(node), block("text", configuration));
        out.push_str(&format!("\n## Configuration\n\nThe command line and the files of {node}, when it first served:\n\n{lines}"));
    }
    out.push_str(&assumptions(report, facts, until));
    out.push_str(&repeating(report, facts));
    Some(mute_commands(&out))
}

/// Returns the message of a line of a log, without its time and its level.
pub fn message(line: &str) -> String {
    crate::logs::message(line)
}

/// Returns the title: the server's own error if it has given one, and what the test has seen.
fn title(report: &Report, facts: &Facts, view: &FindingView) -> String {
    let complaint = || Restart::of(report, view)?.complaint;
    let error = match facts.errors.get(&view.number) {
        Some(Said::Last(line)) => message(line),
        Some(Said::Answer(answer)) => complaint().unwrap_or_else(|| answer.clone()),
        None => return view.finding.title.clone(),
    };
    format!("“{}” ({})", inert(&error, TITLE), view.finding.title)
}

/// Returns the section that lists what the last power failures before a finding took.
fn losses(report: &Report, facts: &Facts, view: &FindingView) -> String {
    let mut failures = faults_until(report, view.finding.seen_at());
    failures.retain(|fault| fault.span.kind == POWER && facts.told.contains_key(&fault.span.id));
    let mut out = String::new();
    for fault in &failures[failures.len().saturating_sub(MAX_FAILURES)..] {
        for node in &fault.span.nodes {
            if let Some(lines) = told(facts, fault, node) {
                let (when, node) = (moment(report, fault.span.began), text(node));
                out.push_str(&format!(
                    "{when}, from the data directory of {node}:\n\n{lines}\n"
                ));
            }
        }
    }
    out.extend(facts.remains.iter().map(|remains| text(remains) + "\n"));
    match out.is_empty() {
        true => out,
        false if failures.is_empty() && facts.is_state => {
            format!("\n## What the kill left\n\n{out}")
        }
        false if failures.is_empty() => format!("\n## The nodes' data\n\n{out}"),
        false => format!("\n## What the power failure took\n\n{}\n", out.trim_end()),
    }
}

/// Returns what a node has told of a fault, as a block.
fn told(facts: &Facts, fault: &FaultView, node: &str) -> Option<String> {
    let own = facts
        .told
        .get(&fault.span.id)?
        .iter()
        .filter(|(teller, _)| teller == node);
    let mut lines = Vec::from_iter(own.map(|(_, line)| line.clone()));
    if let more @ 1.. = lines.len().saturating_sub(MAX_TOLD) {
        lines.truncate(MAX_TOLD);
        lines.push(format!("… and {more} more in faults.jsonl"));
    }
    (!lines.is_empty()).then(|| block("text", &lines.join("\n")))
}

/// Escapes a text that has not been through the [`Report`].
fn text(plain: &str) -> String {
    markdown(&inert(plain, PROSE))
}

/// Returns a run of backticks that is longer than any in the text.
fn ticks(text: &str, least: usize) -> String {
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    "`".repeat(least.max(longest + 1))
}

/// Returns a text as code within a line.
fn code(plain: &str) -> String {
    let plain = inert(plain, PROSE);
    match ticks(&plain, 1) {
        one if one.len() == 1 && !plain.is_empty() => format!("`{plain}`"),
        ticks => format!("{ticks} {plain} {ticks}"),
    }
}

/// Returns a block of code, which the text cannot end.
fn block(language: &str, plain: &str) -> String {
    let plain = inert_lines(plain.trim_end(), DOCUMENT);
    let fence = ticks(&plain, 3);
    format!("{fence}{language}\n{plain}\n{fence}\n")
}

fn setup(report: &Report, facts: &Facts) -> String {
    let meta = &report.meta;
    let version = meta
        .target_version
        .as_deref()
        .map_or("not known".to_owned(), code);
    let mut cluster = format!(
        "{} ({})",
        count(meta.nodes.len() as u64, "node", "nodes"),
        meta.nodes.join(" ")
    );
    if !facts.cluster.is_empty() {
        cluster.push_str(&format!(": {}", facts.cluster));
    }
    let mut out = format!(
        "- **Version:** {version}\n- **Cluster:** {}\n",
        text(&cluster)
    );
    if !facts.settings.is_empty() {
        let settings = Vec::from_iter(facts.settings.iter().map(|one| code(one)));
        out.push_str(&format!(
            "- **Changed settings of the server:** {}\n",
            settings.join(", ")
        ));
    }
    if !facts.options.is_empty() {
        out.push_str("- **Changed options of the test:**\n");
    }
    for (option, meaning) in &facts.options {
        out.push_str(&format!("  - {}: {}\n", code(option), text(meaning)));
    }
    let rate = match (&facts.rate, &facts.filesystems) {
        (Some(rate), _) => format!("it came again in {}", text(rate)),
        (None, Some(_)) => "seen once, and tried again only as the next line says".to_owned(),
        (None, None) => "seen once; not yet repeated".to_owned(),
    };
    out.push_str(&format!("- **How often:** {rate}\n"));
    if let Some(filesystems) = &facts.filesystems {
        out.push_str(&format!(
            "- **On real filesystems:** {}\n",
            text(filesystems)
        ));
    }
    out
}

/// Returns the faults that may have had an effect until this time, in the order in which they began.
fn faults_until(report: &Report, until: Nanos) -> Vec<&FaultView> {
    let all = report.faults.iter();
    let mut faults = Vec::from_iter(all.filter(|fault| fault.span.overlaps(Nanos(0), until)));
    faults.sort_by_key(|fault| fault.span.began);
    faults
}

fn moment(report: &Report, at: Nanos) -> String {
    let wall = i64::try_from(at.0)
        .ok()
        .and_then(|at| wall_clock(report, at));
    wall.map_or_else(
        || format!("At {at}"),
        |wall| format!("At {at} ({wall} UTC)"),
    )
}

fn steps(report: &Report, facts: &Facts, view: &FindingView) -> String {
    let (meta, until) = (&report.meta, view.finding.seen_at());
    let made = count(report.stats.counts.total(), "request", "requests");
    let mut steps = vec![
        format!("Start {} as described above.", markdown(&meta.target)),
        format!(
            "Start clients, and keep them running. {} In this run, they made {made} in {}.",
            text(&facts.load),
            nanos(meta.duration)
        ),
    ];
    let mut faults = faults_until(report, until);
    if !facts.story.is_empty() {
        steps[1] = format!(
            "Keep the clients quiet. {} After each of the next steps, wait until the nodes that run have settled, and read all data on each.",
            text(&facts.load)
        );
        let mut story = &facts.story[..facts.story.partition_point(|(at, ..)| *at <= until)];
        if facts.has_episodes {
            steps[1] = format!(
                "Have many clients ready. {} Take the next steps without a pause. T is the time of a failover, and a TCP segment is a packet with data.",
                text(&facts.load)
            );
            // Of a long story, the episode with the last fault is the first suspect.
            let struck = story.iter().rposition(|it| it.2.is_some());
            let episode = facts.episodes.iter().rfind(|at| Some(**at) <= struck);
            let earlier = match episode.filter(|_| story.len() > MAX_STEPS) {
                Some(episode) => *episode,
                None => 0,
            };
            let earlier = earlier.max(story.len().saturating_sub(4 * MAX_STEPS));
            steps.extend(
                (earlier > 0)
                    .then(|| format!("Take the first {earlier} steps of the schedule below.")),
            );
            story = &story[earlier..];
        }
        for (at, order, id) in story {
            let fault = faults.iter().find(|fault| Some(fault.span.id) == *id);
            let commands = fault
                .map(|fault| commands(facts, fault))
                .unwrap_or_default();
            steps.push(format!("{} ({at}){commands}", text(order)));
        }
        // The audit at the end of a run is no step of its story.
        let told = story.last().map_or(Nanos(0), |it| it.0);
        faults.retain(|it| !it.span.is_scheduled() && it.span.began > told);
    }
    let (earlier, last) = faults.split_at(faults.len().saturating_sub(MAX_STEPS));
    if !earlier.is_empty() {
        let earlier = count(earlier.len() as u64, "earlier fault", "earlier faults");
        steps.push(format!(
            "Cause {earlier}; see `faults.jsonl` in the run's folder."
        ));
    }
    steps.extend(last.iter().map(|fault| step(report, facts, fault, until)));
    steps.push(format!(
        "{}, the result is: **{}**.",
        moment(report, until),
        markdown(&view.finding.title)
    ));
    let numbered = (1..)
        .zip(steps)
        .map(|(n, step): (u32, _)| format!("{n}. {step}\n"));
    numbered.collect()
}

fn words_for<'a>(facts: &'a Facts, fault: &FaultSpan) -> Option<&'a FaultWords> {
    const OWN: FaultWords = FaultWords {
        cause: "cause a fault of the test's own on {nodes}",
        end: "undo it",
        assumes: "The test's author has written this fault, and expects the system to withstand it.",
    };
    fault
        .facts
        .lasts
        .then_some(&OWN)
        .or(facts.faults.get(&fault.kind))
}

fn step(report: &Report, facts: &Facts, fault: &FaultView, until: Nanos) -> String {
    let (record, words) = (&fault.span, words_for(facts, &fault.span));
    let nodes = match record.nodes.is_empty() {
        true => "the nodes".to_owned(),
        false => list(&record.nodes),
    };
    let cause = words.map_or("cause this fault", |words| words.cause);
    let mut out = format!(
        "{}, {}: {}",
        moment(report, record.began),
        markdown(&cause.replace("{nodes}", &nodes)),
        code(&fault.label)
    );
    if let Some(note) = facts.notes.get(&record.id) {
        out.push_str(&format!(" ({})", text(note)));
    }
    out.push('.');
    match (words.map_or("end it", |words| words.end), record.healed) {
        ("", _) => {}
        (end, Some(healed)) if healed <= until => {
            out.push_str(&format!(
                " After {}, {end}.",
                span(healed.since(record.began))
            ));
        }
        _ => out.push_str(" Leave it so."),
    }
    if !record.took_effect() {
        out.push_str(" The test could not confirm that this fault took effect.");
    }
    out + &commands(facts, fault)
}

/// Returns the commands that the nodes have run for a fault, as the rest of an item of a list.
fn commands(facts: &Facts, fault: &FaultView) -> String {
    let (record, mut out) = (&fault.span, String::new());
    for node in record.nodes.iter().filter(|_| record.kind != POWER) {
        if let Some(commands) = told(facts, fault, node) {
            // The block belongs to the item of the list, whose number may have two digits.
            out.push('\n');
            out.extend(commands.lines().map(|line| format!("\n    {line}")));
            out.push('\n');
        }
    }
    out
}

/// Returns the promise, the evidence and the logs. `heading` is the mark of their headings.
fn finding(report: &Report, view: &FindingView, heading: &str) -> String {
    let mut out = format!(
        "\n{heading} Expected\n\nThe property: **{}**.",
        markdown(&words(&view.finding.property))
    );
    let mut checks = report.checks.iter();
    if let Some(check) = checks.find(|check| check.findings.contains(&view.number)) {
        out.push_str(&format!(
            " What the test checks: {}.",
            markdown(check.decides.trim_end_matches('.'))
        ));
    }
    out.push_str(&format!(
        "\n\n{heading} Seen\n\n{}",
        proof(report, view).trim_end()
    ));
    out.push('\n');
    if !view.rows.is_empty() {
        out.push_str(&format!("\nA process is one client. ok = acknowledged; fail = certainly had no effect; {GLOSS}.\n"));
    }
    for doubt in view.doubts.iter().filter(|doubt| !doubt.settled) {
        out.push_str(&format!(
            "\n**Documented behaviour.** {}\n",
            markdown(&doubt.text)
        ));
    }
    if let Some(excerpt) = Excerpt::of(report, view) {
        let lines = block("text", &excerpt.lines.join("\n"));
        out.push_str(&format!(
            "\n{heading} Logs\n\n{}\n\n{lines}",
            excerpt.caption
        ));
    }
    out
}

fn assumptions(report: &Report, facts: &Facts, until: Nanos) -> String {
    let faults = faults_until(report, until);
    if faults.is_empty() {
        return "\n## What the test assumes\n\nNo fault was injected before this happened.\n"
            .to_owned();
    }
    let mut out = "\n## What the faults assume\n\n".to_owned();
    for (kind, fault) in BTreeMap::from_iter(faults.iter().map(|it| (it.span.name(), &it.span))) {
        if let Some(words) = words_for(facts, fault) {
            let disk = if kind == POWER {
                facts.disk.as_str()
            } else {
                ""
            };
            let line = format!("- {}: {} {disk}", code(kind), words.assumes);
            out.push_str(&format!("{}\n", line.trim_end()));
        }
    }
    out
}

fn repeating(report: &Report, facts: &Facts) -> String {
    let meta = &report.meta;
    let mut out = format!(
        "\n## How to repeat it\n\nThe test is schism {}, a fault-injection harness, on {}.",
        markdown(&meta.schism),
        markdown(&meta.kernel)
    );
    if let Some(recipe) = &facts.recipe {
        let then = match facts.is_state {
            true if !facts.experiments.is_empty() => {
                "That records the servers' file operations anew, and starts them on what such a crash would leave."
            }
            true => {
                "That starts the servers on the data directories beside this file. They were built from a recording of the servers' file operations."
            }
            false => "The system's timing differs between runs, so it may take several.",
        };
        out.push_str(&format!(
            " Save this as `bug.yaml` beside the folder of runs, and run `schism run bug.yaml`. {then}\n\n{}",
            block("yaml", recipe)
        ));
    } else if let Some((command, _)) = rerun(meta) {
        out.push_str(&format!("\n\n{}", block("sh", &command)));
    }
    out.push_str(&format!(
        "\nThe folder of the run has the logs (`nodes/`, up to the last 16 MiB of each), every request (`history.jsonl`, compressed if it is large) and every fault (`faults.jsonl`). \
         With it, {} repeats the same faults.\n",
        code(&format!("schism repro {}", meta.run))
    ));
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_text_ends_its_code() {
        assert_eq!(
            block("text", "a\n````\n# b"),
            "`````text\na\n````\n# b\n`````\n"
        );
        assert_eq!(code("`a` <b>\nc"), "`` `a` <b>␊c ``");
        assert_eq!(code("a|b"), "`a|b`");
    }
}
