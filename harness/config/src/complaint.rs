//! Explains errors in a configuration: the position, the reason, and what was probably meant.

use std::path::Path;

use files::passwords;
use workloads::{Registers, Workload as _, own::HOW_TO_DECLARE};

use super::{url::NOT_SHOWN, values::SECRET};

/// Formats an error of the YAML library in plain words, with its position and a quote of the offending line.
pub(crate) fn explain(path: &Path, text: &str, error: &serde_yaml::Error) -> String {
    let message = error.to_string();
    let Some(place) = error.location() else {
        return format!("{}: {}", path.display(), said(&message));
    };
    let (line, column) = duplicate(&message, text, (place.line(), place.column()))
        .or_else(|| innermost(&message))
        .unwrap_or((place.line(), place.column()));
    let why = said(message.split(" at line ").next().unwrap_or(&message));
    let why = deepest(&why);
    let (why, keys) = why.split_once('\n').unwrap_or((why, ""));
    let excerpt = text.lines().nth(line.saturating_sub(1)).unwrap_or_default();
    let why = match excerpt.chars().nth(column.saturating_sub(1)) {
        Some('\t') => "found a tab, but YAML must be indented with spaces",
        _ => why,
    };
    let has_password = why.contains(NOT_SHOWN) || passwords::hidden(excerpt) != excerpt;
    let (excerpt, shown) = around(excerpt, column);
    if has_password || why.contains(SECRET) {
        // Do not quote the line, because it may contain a secret.
        return format!("{}:{line}:{column}: {why}", path.display());
    }
    let margin = " ".repeat(line.to_string().len());
    let mut report = format!(
        "{}:{line}:{column}: {why}\n\n  {line} | {excerpt}\n  {margin} | {}^",
        path.display(),
        " ".repeat(shown.saturating_sub(1)),
    );
    if !keys.is_empty() {
        report.push_str("\n\n");
        report.push_str(keys);
    }
    report
}

/// Returns the part of a long line around a column, and the column within that part.
fn around(line: &str, column: usize) -> (String, usize) {
    const BEFORE: usize = 60;
    const WIDTH: usize = 120;
    if line.chars().count() <= WIDTH {
        return (line.replace('\t', " "), column);
    }
    let from = column.saturating_sub(BEFORE);
    let part = line.chars().skip(from).take(WIDTH);
    let part: String = part.map(|c| if c == '\t' { ' ' } else { c }).collect();
    let (mark, end) = match from {
        0 => ("", "…"),
        _ if from + WIDTH >= line.chars().count() => ("…", ""),
        _ => ("…", "…"),
    };
    (
        format!("{mark}{part}{end}"),
        column - from + mark.chars().count(),
    )
}

/// Removes paths that a longer path repeats: `a: a.b: a.b.c: why` becomes `a.b.c: why`.
fn deepest(mut why: &str) -> &str {
    while let Some((path, rest)) = why.split_once(": ")
        && rest.starts_with(path)
        && rest[path.len()..].starts_with(['.', ':'])
    {
        why = rest;
    }
    why
}

/// Returns the exact position of an error in a workload's settings. The workload reads these settings itself, and its error
/// message contains the position. The YAML library only knows where the whole map begins.
fn innermost(message: &str) -> Option<(usize, usize)> {
    let (_, place) = message.split_once(" at line ")?;
    let (line, rest) = place.split_once(" column ")?;
    let digits = rest.split(|c: char| !c.is_ascii_digit()).next()?;
    Some((line.parse().ok()?, digits.parse().ok()?))
}

/// Returns the line and column of a duplicate key. The YAML library reports only the position of the enclosing map, which the
/// caller passes as `map`.
fn duplicate(message: &str, text: &str, map: (usize, usize)) -> Option<(usize, usize)> {
    let (_, rest) = message.split_once("duplicate field `")?;
    let key = rest.split('`').next()?;
    let (first, column) = map;
    // All keys of the map start in the same column. In a list, the first key follows a dash.
    let is_key = |line: &str| {
        line.split_at_checked(column.saturating_sub(1))
            .filter(|(indent, _)| indent.chars().all(|c| c == ' ' || c == '-'))
            .and_then(|(_, entry)| entry.strip_prefix(key))
            .is_some_and(|after| after.trim_start().starts_with(':'))
    };
    let lines = text.lines().enumerate().skip(first.saturating_sub(1));
    let (at, _) = lines.filter(|(_, line)| is_key(line)).nth(1)?;
    Some((at + 1, column))
}

/// Rewords an error about an unknown key or value. The new message suggests the closest known name and lists all known names.
pub(super) fn said(message: &str) -> String {
    let message = message.split(" at line ").next().unwrap_or(message);
    for (theirs, ours) in [("unknown field `", "key"), ("unknown variant `", "value")] {
        let Some((before, rest)) = message.split_once(theirs) else {
            continue;
        };
        let Some((word, expected)) = rest.split_once('`') else {
            continue;
        };
        let there: Vec<&str> = expected.split('`').skip(1).step_by(2).collect();
        let nearest = there
            .iter()
            .map(|k| (strsim::damerau_levenshtein(word, k), k))
            .filter(|(distance, k)| *distance <= 1 + k.len() / 4)
            .min();
        let hint = nearest.map_or_else(String::new, |(_, k)| format!("; did you mean `{k}`?"));
        // The list is one of workloads, or of their functions.
        let is_of_calls = there.contains(&Registers::NAME)
            || before.rsplit(": ").nth(1).is_some_and(|it| {
                it.starts_with("ops.") && it.matches('.').count() == 1 && !there.contains(&"get")
            });
        let advice = match is_of_calls {
            true => format!("\n{HOW_TO_DECLARE}"),
            false => String::new(),
        };
        return format!(
            "{before}unknown {ours} `{word}`{hint}\n{ours}s here: {}{advice}",
            there.join(", ")
        );
    }
    for (theirs, most) in [("expected u8", u8::MAX.into()), ("expected u16", u16::MAX)] {
        if let Some(before) = message.strip_suffix(theirs) {
            return format!("{before}expected a whole number up to {most}");
        }
    }
    if let Some((before, _)) = message.split_once("expected struct ") {
        return format!("{before}expected a map of keys");
    }
    match message.contains("recursion limit exceeded") {
        true => "the file is nested too deeply".to_owned(),
        false => message.to_owned(),
    }
}
