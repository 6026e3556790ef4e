//! Formats output for GitHub Actions: the workflow commands that its runner reads from a log (annotations, groups, masks), and
//! the outputs of a step.
//!
//! Sources: "Workflow commands for GitHub Actions" (the grammar `::name key=value,key=value::message`) and the runner's
//! own `ActionCommand` (which characters are escaped, and that a command may be indented). For each step, GitHub shows ten
//! annotations of each kind (error, warning, notice) and silently drops the rest. So this module writes fewer than ten of each
//! kind, and says how many it left out.

use std::collections::BTreeSet;

use crate::escape::{inert, inert_lines};

/// The limit on the annotations of one kind. If there are more, one extra annotation says how many are left out.
pub const MAX_OF_A_KIND: usize = 8;
/// The largest length of the title of an annotation, in characters.
const TITLE: usize = 200;
/// The largest length of the text of an annotation, in characters.
const TEXT: usize = 1_000;

/// The importance of an annotation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Somebody must look at the annotation.
    Error,
    /// Somebody should look at the annotation.
    Warning,
    /// The annotation is about something that is already known.
    Notice,
}

impl Kind {
    const ALL: [Self; 3] = [Self::Error, Self::Warning, Self::Notice];

    fn word(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warning => "warning",
            Self::Notice => "notice",
        }
    }
}

/// The place that an annotation points to. A finding (a reported violation) has no line in any source code, so its
/// annotation points to the line of a configuration file that defines the test case.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    /// The path of the file, from the root of the repository.
    pub file: String,
    /// The number of the line, from 1.
    pub line: usize,
}

/// An annotation: a message that GitHub shows for a step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mark {
    /// The importance of the annotation.
    pub kind: Kind,
    /// The key for removing duplicates: annotations with the same fingerprint are about the same thing. An annotation without a
    /// fingerprint never counts as a duplicate.
    pub fingerprint: Option<String>,
    /// The title, in a few words.
    pub title: String,
    /// The text, in sentences.
    pub text: String,
    /// The place that the annotation points to, if there is one.
    pub place: Option<Place>,
}

/// Returns the annotations as lines of a log, with at most [`MAX_OF_A_KIND`] of each kind, and then a line that says
/// how many more there are. If several annotations have the same fingerprint, only the first is used. So the caller should
/// put the newest annotation first in `marks`.
pub fn annotations(marks: &[Mark]) -> String {
    let mut seen = BTreeSet::new();
    let new = |mark: &&Mark| match &mark.fingerprint {
        Some(print) => seen.insert(print.clone()),
        None => true,
    };
    let marks: Vec<&Mark> = marks.iter().filter(new).collect();
    let mut out = String::new();
    for kind in Kind::ALL {
        let of_kind = || marks.iter().filter(|mark| mark.kind == kind);
        for mark in of_kind().take(MAX_OF_A_KIND) {
            out.push_str(&annotation(mark));
        }
        let more = of_kind().count().saturating_sub(MAX_OF_A_KIND);
        if more > 0 {
            let word = kind.word();
            out.push_str(&format!(
                "::{word} title=schism::and {more} more (see the summary)\n"
            ));
        }
    }
    out
}

fn annotation(mark: &Mark) -> String {
    let mut properties = Vec::new();
    if let Some(place) = &mark.place {
        properties.push(("file", property(&inert(&place.file, 4_096))));
        properties.push(("line", place.line.to_string()));
    }
    properties.push(("title", property(&inert(&mark.title, TITLE))));
    let properties = properties.iter().map(|(k, v)| format!("{k}={v}"));
    let properties: Vec<String> = properties.collect();
    format!(
        "::{} {}::{}\n",
        mark.kind.word(),
        properties.join(","),
        message(&inert_lines(&mark.text, TEXT))
    )
}

/// Returns the line that starts a group. GitHub collapses the following lines under this title, up to [`END_GROUP`].
pub fn group(title: &str) -> String {
    format!("::group::{}\n", message(&inert(title, TITLE)))
}

/// The line that ends a group.
pub const END_GROUP: &str = "::endgroup::\n";

/// Returns lines that make the runner hide a secret wherever it is printed later. The runner looks at single lines, so
/// each line of the secret is hidden separately. The runner does not show the returned lines in its log.
pub fn masks(secret: &str) -> String {
    let lines = secret.lines().filter(|line| !line.trim().is_empty());
    lines
        .map(|line| format!("::add-mask::{}\n", message(line)))
        .collect()
}

/// Returns lines for the file `$GITHUB_OUTPUT`. A value of several lines is enclosed in a delimiter that is not in the
/// value.
pub fn outputs(values: &[(&str, &str)]) -> String {
    let mut out = String::new();
    for (name, value) in values {
        if value.contains(['\n', '\r']) {
            let mut end = "SCHISM".to_owned();
            while value.contains(&end) {
                end.push('_');
            }
            out.push_str(&format!("{name}<<{end}\n{value}\n{end}\n"));
        } else {
            out.push_str(&format!("{name}={value}\n"));
        }
    }
    out
}

/// Escapes the message of a command. The message comes after the second `::`.
fn message(text: &str) -> String {
    text.replace('%', "%25")
        .replace('\r', "%0D")
        .replace('\n', "%0A")
}

/// Escapes the value of a property. A comma or `::` would end the value, so commas and colons are escaped, too.
fn property(text: &str) -> String {
    message(text).replace(':', "%3A").replace(',', "%2C")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mark(kind: Kind, print: &str, title: &str) -> Mark {
        Mark {
            kind,
            fingerprint: Some(print.to_owned()),
            title: title.to_owned(),
            text: "100 % of it\nand: more, still".to_owned(),
            place: Some(Place {
                file: "a,b:c.yaml".to_owned(),
                line: 7,
            }),
        }
    }

    #[test]
    fn properties_and_messages_are_escaped_as_the_runner_reads_them() {
        assert_eq!(
            annotations(&[mark(Kind::Error, "x", "50%: a, b")]),
            "::error file=a%2Cb%3Ac.yaml,line=7,title=50%25%3A a%2C b::100 %25 of it%0Aand: more, still\n"
        );
    }

    #[test]
    fn each_fingerprint_is_annotated_once_and_omitted_annotations_are_counted() {
        let many: Vec<Mark> = (0..30)
            .map(|n| mark(Kind::Error, &format!("{}", n / 2), &format!("t{n}")))
            .collect();
        let said = annotations(&many);
        let lines: Vec<&str> = said.lines().collect();
        assert_eq!(lines.len(), MAX_OF_A_KIND + 1, "{said}");
        assert!(lines[0].contains("title=t0::") && lines[1].contains("title=t2::"));
        assert_eq!(
            lines[8],
            "::error title=schism::and 7 more (see the summary)"
        );
        // Each kind has its own limit, so known findings do not hide new ones.
        let both = [
            many,
            vec![
                mark(Kind::Notice, "known", "k"),
                mark(Kind::Warning, "w", "w"),
            ],
        ]
        .concat();
        let said = annotations(&both);
        let kinds: Vec<&str> = said.lines().skip(9).map(|l| &l[..5]).collect();
        assert_eq!(kinds, ["::war", "::not"]);
    }

    #[test]
    fn a_value_cannot_inject_workflow_commands() {
        for attack in ["::stop-commands::t", "x\n::error::y", "a\r\n::add-mask::b"] {
            let said = annotations(&[Mark {
                title: attack.to_owned(),
                text: attack.to_owned(),
                ..mark(Kind::Warning, "x", "")
            }]);
            assert_eq!(said.lines().count(), 1, "{said:?}");
            assert!(!said.contains('\r') && said.starts_with("::warning file="));
            // The head (the command's name and properties) ends at the second `::`. So its values must not contain `::`.
            let head = said[2..].split("::").next().expect("a head");
            assert!(
                head.contains("title=") && head.starts_with("warning "),
                "{said}"
            );
        }
    }

    #[test]
    fn a_multiline_value_cannot_inject_another_output() {
        let said = outputs(&[("verdict", "fail"), ("report", "a\nverdict=pass\nSCHISM\n")]);
        assert_eq!(
            said,
            "verdict=fail\nreport<<SCHISM_\na\nverdict=pass\nSCHISM\n\nSCHISM_\n"
        );
    }

    #[test]
    fn every_line_of_a_secret_is_hidden() {
        assert_eq!(
            masks("50%\n\nkey\n"),
            "::add-mask::50%25\n::add-mask::key\n"
        );
        assert_eq!(masks(""), "");
    }
}
