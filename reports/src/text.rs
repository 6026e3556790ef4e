//! Formats reports for a terminal: the summary at the end of a run, and cards. A card describes one finding in full.

use history::Nanos;

pub use crate::terminal::Style;
use crate::{
    Conclusion, FindingView, OpRow, Report, RunMeta,
    logs::Excerpt,
    number::{count, grouped, nanos, percent},
    property,
    terminal::{Ink, finish, row, width, wrap},
};

/// The largest number of findings that the summary shows.
const MAX_FINDINGS: usize = 3;
pub(crate) const INDENT: usize = 5;

/// Returns the summary of a run: its verdict, findings, checks, faults and calls. The summary ends with `places`, a list of
/// labelled file paths such as `("report", "runs/latest/report.html (1.1 MB)")`.
pub fn summary(report: &Report, style: Style, places: &[(&str, String)]) -> String {
    let mut out = String::new();
    headline(&mut out, report, style);
    if let Some(sentence) = report.headline.as_deref() {
        out.push('\n');
        wrap(&mut out, sentence, 2, style);
    }
    let bugs = report.bugs();
    for (view, echoes) in bugs.iter().take(MAX_FINDINGS) {
        out.push('\n');
        finding(&mut out, report, view, style);
        for echo in echoes {
            wrap(
                &mut out,
                &format!("Also seen by {}", report.echo(echo)),
                INDENT,
                style,
            );
        }
    }
    let more = bugs.len().saturating_sub(MAX_FINDINGS);
    if more > 0 {
        out.push_str(&format!("\n  + {more} more: {}\n", all(&report.meta)));
    }
    let causes = report.causes.iter().map(|cause| ("", cause));
    let warnings = report.warnings.iter().map(|cause| ("warning: ", cause));
    for (sort, cause) in causes.chain(warnings) {
        out.push('\n');
        let word = style.ink(Ink::Verdict(Conclusion::Unknown), &cause.code);
        out.push_str(&format!("  {sort}{word}\n"));
        wrap(&mut out, &cause.text, INDENT, style);
        wrap(&mut out, &format!("→ {}", cause.remedy), INDENT, style);
    }
    let errors = match report.conclusion {
        Conclusion::Unknown => report.stats.frequent_errors(),
        Conclusion::Pass | Conclusion::Fail => Vec::new(),
    };
    if !errors.is_empty() {
        let most = format!("The most frequent errors: {}", errors.join("; "));
        wrap(&mut out, &most, INDENT, style);
    }
    out.push('\n');
    // An imported history has an HTML report only on request, so its summary has more details.
    let file = report.meta.imported;
    if file && !report.meta.expectation.is_empty() {
        row(&mut out, style, "expected", &report.meta.expectation);
    }
    row(&mut out, style, "checks", &checks_line(report, style));
    if file {
        for note in report.checks.iter().flat_map(|c| c.evidence.remarks()) {
            row(&mut out, style, "note", note);
        }
    } else {
        // If the run has no findings, its anomalies are allowed at the consistency level that the target promises.
        let anomalies = report.checks.iter().flat_map(|c| &c.evidence.anomalies);
        for note in anomalies.filter(|_| report.findings.is_empty()) {
            row(&mut out, style, "allowed", note);
        }
        row(&mut out, style, "faults", &faults_line(report));
        for text in crate::exercised::untested(report) {
            row(&mut out, style, "untested", text);
        }
    }
    row(&mut out, style, "ops", &ops_line(report));
    if let Some(goals) = report.goals() {
        row(&mut out, style, "reached", &goals);
    }
    for (name, _, text) in report.measures.rows() {
        row(&mut out, style, name, &text);
    }
    for (what, place) in places {
        row(&mut out, style, what, place);
    }
    finish(out, style)
}

/// Returns the card of finding `number` (counted from 1), with every call of its proof. Returns `None` if there is no such
/// finding.
pub fn card(report: &Report, number: usize, style: Style) -> Option<String> {
    let view = report.findings.iter().find(|f| f.number == number)?;
    let mut out = String::new();
    title(&mut out, report, view, style);
    explanation(&mut out, report, view, style);

    out.push('\n');
    section(&mut out, style, "When");
    wrap(&mut out, &view.when, INDENT, style);
    for during in &view.during {
        wrap(
            &mut out,
            &format!("During: {}", during.sentence),
            INDENT,
            style,
        );
    }

    if !view.finding.witness.is_empty() {
        out.push('\n');
        section(&mut out, style, "Smallest proof");
        let size = format!("{}.", view.size(report.stats.counts));
        wrap(&mut out, &size, INDENT, style);
        proof(&mut out, view, style);
    }
    if view.rows.iter().any(|r| r.outcome.word() == "info") {
        wrap(&mut out, GLOSS, INDENT, style);
    }

    if let Some(excerpt) = Excerpt::of(report, view) {
        out.push('\n');
        section(&mut out, style, "Logs");
        wrap(&mut out, &excerpt.caption, INDENT, style);
        // A line of a log is never broken, so that it can be searched for.
        for line in &excerpt.lines {
            out.push_str(&format!("     {line}\n"));
        }
    }

    out.push('\n');
    section(&mut out, style, "Could the test be wrong?");
    for doubt in &view.doubts {
        let mark = if doubt.settled { "✓" } else { "!" };
        wrap(&mut out, &format!("{mark} {}", doubt.text), INDENT, style);
    }

    out.push('\n');
    section(&mut out, style, "Reproduce");
    for (command, does) in &view.again {
        out.push_str(&format!("     {command}\n"));
        wrap(&mut out, does, INDENT + 2, style);
    }
    Some(finish(out, style))
}

/// The explanation of the outcome `info`. Every text and every page shows this explanation where `info` first appears.
pub(crate) const GLOSS: &str = "info = outcome unknown, may or may not have taken effect";

pub(crate) fn faults_line(report: &Report) -> String {
    let n = report.fault_counts;
    if n.planned == 0 {
        return "none".to_owned();
    }
    let unverified = match &report.unverified()[..] {
        [] => String::new(),
        kinds => format!("; not tested: {}", kinds.join(", ")),
    };
    let spans = report.faults.iter().map(|it| &it.span);
    let stay = spans.filter(|it| it.has_no_undo() && it.injected.and(it.healed).is_some());
    let (stay, healed) = match stay.count() as u64 {
        0 => (String::new(), n.healed),
        stay => (
            format!(", {} with nothing to undo", grouped(stay)),
            n.healed.saturating_sub(stay),
        ),
    };
    format!(
        "{} planned, {} injected, {} verified, {} healed{stay}{unverified}",
        grouped(n.planned),
        grouped(n.injected),
        grouped(n.verified),
        grouped(healed)
    )
}

pub(crate) fn ops_line(report: &Report) -> String {
    let c = report.stats.counts;
    if c.total() == 0 {
        return "0".to_owned();
    }
    let mut line = format!(
        "{}: ok {} · fail {} · info {}",
        grouped(c.total()),
        percent(c.ok, c.total()),
        percent(c.fail, c.total()),
        percent(c.info, c.total())
    );
    if c.info > 0 {
        line.push_str(" (outcome unknown, may or may not have taken effect)");
    }
    if let Some([_, p99, _]) = report.stats.latency {
        line.push_str(&format!(" · p99 {}", nanos(p99)));
    }
    if let Some((node, w)) = report.stats.longest_silence()
        && w.until.since(w.from).as_secs_f64() >= 1.0
    {
        line.push_str(&format!(
            " · longest silence {} ({node})",
            crate::number::span(w.until.since(w.from))
        ));
    }
    line
}

fn headline(out: &mut String, report: &Report, style: Style) {
    let word = format!("{} {}", report.conclusion.glyph(), report.conclusion.loud());
    out.push_str(&style.ink(Ink::Verdict(report.conclusion), &word));
    out.push_str(&format!("  {}", style.ink(Ink::Bold, &report.case())));
    let mut facts = Vec::new();
    match report.findings.len() {
        0 if report.conclusion == Conclusion::Pass => facts.push(format!(
            "no violation found in {}",
            crate::states::tried(report).unwrap_or_else(|| count(
                report.stats.counts.total(),
                "op",
                "ops"
            ))
        )),
        0 => {}
        n => facts.push(count(n as u64, "finding", "findings")),
    }
    if report.timed || report.meta.duration > Nanos(0) {
        facts.push(nanos(report.meta.duration));
    }
    if let Some(seed) = &report.meta.seed {
        facts.push(format!("seed {seed}"));
    }
    if report.meta.interrupted {
        facts.push("interrupted".to_owned());
    }
    let mut column = width(out);
    for fact in facts {
        column += 3 + width(&fact);
        if column > style.columns {
            out.push_str("\n  ");
            column = 2 + width(&fact);
        } else {
            out.push_str("   ");
        }
        out.push_str(&fact);
    }
    out.push('\n');
}

fn title(out: &mut String, report: &Report, view: &FindingView, style: Style) {
    let f = &view.finding;
    let workload = report
        .workload_of(view.number)
        .map(|it| format!(" in {it}"));
    out.push_str(&format!(
        "  {}  {}   {}\n",
        view.number,
        style.ink(Ink::Verdict(Conclusion::Fail), &f.title),
        style.ink(
            Ink::Dim,
            &format!(
                "{}{} [{}]",
                property::violated(&f.property),
                workload.unwrap_or_default(),
                f.code
            )
        )
    ));
}

/// Below the sentence of a run, a long explanation is a list.
fn explanation(out: &mut String, report: &Report, view: &FindingView, style: Style) {
    match crate::gist::points(&view.finding.explanation) {
        points if points.len() > 1 && report.headline.is_some() => points
            .iter()
            .for_each(|it| wrap(out, &format!("- {it}"), INDENT, style)),
        _ => wrap(out, &view.finding.explanation, INDENT, style),
    }
    for line in &view.finding.output {
        out.push_str(&format!("{:INDENT$}| {line}\n", ""));
    }
}

fn finding(out: &mut String, report: &Report, view: &FindingView, style: Style) {
    title(out, report, view, style);
    explanation(out, report, view, style);
    let during: Vec<&str> = view.during.iter().map(|d| d.sentence.as_str()).collect();
    match during.as_slice() {
        [] if report.meta.imported => {}
        [] => wrap(out, "No fault was active at the time.", INDENT, style),
        some => {
            for sentence in some.iter().take(2) {
                wrap(out, &format!("During: {sentence}"), INDENT, style);
            }
            if some.len() > 2 {
                wrap(
                    out,
                    &format!("and {} more faults", some.len() - 2),
                    INDENT,
                    style,
                );
            }
        }
    }
    let mut size = format!("{}.", view.size(report.stats.counts));
    if view.finding.more > 0 {
        size.push_str(&format!(
            " {} more of this kind.",
            grouped(view.finding.more)
        ));
    }
    wrap(out, &size, INDENT, style);
    for doubt in view.doubts.iter().filter(|d| !d.settled) {
        wrap(out, &format!("! {}", doubt.text), INDENT, style);
    }
    let commands: Vec<&str> = view
        .again
        .iter()
        .map(|(c, _)| c.as_str())
        .filter(|c| c.starts_with("schism show") || c.starts_with("schism check"))
        .collect();
    if !commands.is_empty() {
        // The commands stand side by side if there is room. A command is never broken into lines, so that it can be
        // copied.
        let joined = commands.join("   ·   ");
        let fits = INDENT + width(&joined) <= style.columns;
        for line in if fits {
            vec![joined.as_str()]
        } else {
            commands
        } {
            out.push_str(&format!("     {}\n", style.ink(Ink::Dim, line)));
        }
    }
}

/// Returns a table of these calls, with one call per line.
pub fn calls(all: &[OpRow], style: Style) -> String {
    let mut out = String::new();
    rows(&mut out, all, None);
    finish(out, style)
}

/// Wraps the text into lines that fit the terminal. Each line is indented by `indent` columns.
pub fn paragraph(text: &str, indent: usize, style: Style) -> String {
    let mut out = String::new();
    wrap(&mut out, text, indent, style);
    finish(out, style)
}

/// Writes a table of calls. The call with the index `marked` gets a mark.
pub(crate) fn rows(out: &mut String, all: &[OpRow], marked: Option<u32>) {
    let cells: Vec<[String; 6]> = all
        .iter()
        .map(|r| {
            let outcome = match r.reason.as_str() {
                "" => r.outcome.word().to_owned(),
                reason => format!("{} ({reason})", r.outcome.word()),
            };
            [
                grouped(r.index.into()),
                format!("p{}", r.process),
                r.node.clone(),
                r.text.clone(),
                r.when(),
                outcome,
            ]
        })
        .collect();
    let width = |i: usize| {
        cells
            .iter()
            .map(|c| c[i].chars().count())
            .max()
            .unwrap_or(0)
    };
    let widths: Vec<usize> = (0..6).map(width).collect();
    for (row, c) in all.iter().zip(&cells) {
        let mark = if Some(row.index) == marked { ">" } else { " " };
        let line = format!(
            "   {mark} {:>w0$}  {:<w1$}  {:<w2$}  {:<w3$}  {:<w4$}  {}",
            c[0],
            c[1],
            c[2],
            c[3],
            c[4],
            c[5],
            w0 = widths[0],
            w1 = widths[1],
            w2 = widths[2],
            w3 = widths[3].min(60),
            w4 = widths[4],
        );
        out.push_str(line.trim_end());
        out.push('\n');
    }
}

fn proof(out: &mut String, view: &FindingView, style: Style) {
    rows(out, &view.rows, None);
    if view.missing > 0 {
        wrap(
            out,
            &format!(
                "{} of the proof missing from this history",
                count(view.missing, "operation is", "operations are")
            ),
            INDENT,
            style,
        );
    }
}

fn checks_line(report: &Report, style: Style) -> String {
    if report.checks.is_empty() {
        return "none".to_owned();
    }
    report
        .verdicts()
        .into_iter()
        .map(|(name, conclusion)| {
            let word = match conclusion {
                Conclusion::Fail => "FAIL",
                other => other.word(),
            };
            format!("{name} {}", style.ink(Ink::Verdict(conclusion), word))
        })
        .collect::<Vec<_>>()
        .join(" · ")
}

pub(crate) fn section(out: &mut String, style: Style, name: &str) {
    out.push_str(&format!("  {}\n", style.ink(Ink::Bold, name)));
}

/// Returns the command that shows all findings. For an imported history, there is no such command. The returned command then
/// shows a single finding: the first one that did not fit into the summary.
pub(crate) fn all(meta: &RunMeta) -> String {
    match meta.run.as_str() {
        _ if meta.imported => format!(
            "{} --finding {}",
            meta.judging().unwrap_or_default(),
            MAX_FINDINGS + 1
        ),
        "" => "schism show latest".to_owned(),
        run => crate::command::schism(format!("show {run}")),
    }
}
