//! `schism explain`: explains the codes and the other terms that schism prints. There are codes for findings, for the reasons
//! why a verdict is unclear, and for the results of runs, calls and faults.

mod classes;
mod codes;
mod terms;
mod words;

use std::collections::BTreeSet;

use args::ExplainArgs;
use checkers::catalogue;
use exit::{Exit, Failure};
use output::terminal::Terminal;

use self::codes::{CODES, Code};

/// Explains a code, or lists all codes.
pub(crate) fn explain(args: &ExplainArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let Some(code) = &args.code else {
        terminal.print(&list());
        return Ok(Exit::Pass);
    };
    if let Some(text) = text(code) {
        terminal.print(&text);
        return Ok(Exit::Pass);
    }
    let near = codes()
        .into_iter()
        .chain(words::all())
        .map(|known| {
            (
                strsim::damerau_levenshtein(&code.to_lowercase(), &known.to_lowercase()),
                known,
            )
        })
        .filter(|(distance, _)| *distance <= 3)
        .min();
    let hint = near.map_or_else(String::new, |(_, known)| format!("; did you mean {known}?"));
    Err(Failure::usage(format!(
        "unknown code {code:?}{hint}\n`schism explain` lists all codes"
    )))
}

/// Returns all meanings of a code. The lookup is case-insensitive.
fn text(code: &str) -> Option<String> {
    if checkers::own::is_own(code) {
        let code = reports::escape::inert(code, 100);
        return Some(format!(
            "{code}: a code of your own checker\nThe finding quotes what the checker says about it.\n"
        ));
    }
    let of_checkers = catalogue::explain(code);
    let ours = CODES.iter().filter(|c| c.code.eq_ignore_ascii_case(code));
    let ours = ours.map(|c| {
        let Code {
            code,
            sort,
            words,
            remedy,
        } = c;
        format!("{code}: {sort}\n{words}.\n  what to do   {remedy}\n")
    });
    let others = words::text(code);
    let all = of_checkers.into_iter().chain(ours);
    let all: Vec<String> = all.chain(classes::text(code)).chain(others).collect();
    (!all.is_empty()).then(|| all.join("\n"))
}

fn codes() -> Vec<&'static str> {
    let rows = catalogue::rows().into_iter().map(|row| row.code);
    let doubts = catalogue::doubts().iter().map(|doubt| doubt.code);
    let ours = CODES.iter().map(|c| c.code);
    let classes = classes::all().map(|(_, class)| class.name);
    rows.chain(doubts).chain(ours).chain(classes).collect()
}

/// Lists every code with its name: anomalies first, then reasons for an unclear verdict, then results of runs, calls and faults,
/// then the other classes of errors of the targets.
fn list() -> String {
    let rows = catalogue::rows();
    let doubts = catalogue::doubts();
    let width = codes().iter().map(|code| code.len()).max().unwrap_or(0);
    let rows = rows.iter().map(|row| (row.code, row.name));
    let doubts = doubts.iter().map(|doubt| (doubt.code, doubt.words));
    let ours = CODES.iter().map(|c| (c.code, c.words));
    let mut listed: BTreeSet<&str> = CODES.iter().map(|c| c.code).collect();
    let classes = classes::all().map(|(_, class)| (class.name, class.meaning));
    rows.chain(doubts)
        .chain(ours)
        .chain(classes.filter(|(name, _)| listed.insert(name)))
        .map(|(code, what)| format!("{code:<width$}  {what}\n"))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use super::*;

    /// Adds the path and the text of each Rust source under a folder to `all`. Leaves out tests and comment lines.
    fn sources(folder: &Path, all: &mut Vec<(String, String)>) {
        for entry in fs::read_dir(folder).expect("a folder").flatten() {
            let path = entry.path();
            let name = path.display().to_string();
            if path.is_dir() {
                sources(&path, all);
            } else if name.ends_with(".rs") && !name.contains("tests") && !name.ends_with("dsl.rs")
            {
                let text = fs::read_to_string(&path).expect("a source");
                let text = text.split("#[cfg(test)]").next().unwrap_or_default();
                let code = text.lines().filter(|l| !l.trim_start().starts_with("//"));
                all.push((name, code.map(|l| format!("{l}\n")).collect()));
            }
        }
    }

    /// Returns the string literals that directly follow one of the strings in `beginnings` and look like a code.
    fn quoted<'a>(text: &'a str, beginnings: &[&str]) -> Vec<&'a str> {
        let after = beginnings
            .iter()
            .flat_map(|b| text.split(*b).skip(1).collect::<Vec<_>>());
        let strings =
            after.filter_map(|rest| rest.trim_start().strip_prefix('"')?.split('"').next());
        let shaped = |s: &&str| {
            s.len() > 2
                && s.chars()
                    .all(|c| c.is_ascii_lowercase() || c == '-' || c == '/')
        };
        strings.filter(shaped).collect()
    }

    #[test]
    fn every_code_that_any_output_prints_is_explained() {
        let root = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."));
        let mut all = Vec::new();
        let crates = "analysis campaign cause cli cli/args cli/output cli/process clients config exit history hunt kit nodes registry run runner store workloads";
        let folders = crates.split(' ').map(|it| format!("harness/{it}/src"));
        for folder in folders.chain(["nemesis/src/inject", "reports/src"].map(String::from)) {
            sources(&root.join(folder), &mut all);
        }
        // A target's `ErrorTable` checks its own rows. The search finds classes that are recorded without the table.
        for target in registry::all() {
            let folder = root.join("targets").join(target.name).join("src");
            if folder.exists() {
                sources(&folder, &mut all);
            }
            for class in target.error_classes() {
                let said = text(class.name).unwrap_or_default();
                assert!(said.contains(class.meaning), "{class:?}");
            }
        }
        let mut found = BTreeSet::new();
        for (_, text) in &all {
            found.extend(quoted(
                text,
                &["Reason::new(", "Reason::with_detail(", "code: "],
            ));
            found.extend(quoted(
                text,
                &[
                    "DidNotHappen, ",
                    "MayHaveHappened, ",
                    "::unsent(",
                    "class: ",
                ],
            ));
            if text.contains("Reason") {
                found.extend(quoted(text, &["&str = "]));
            }
            // Functions that return the class of an error.
            for body in text.split("fn class(").skip(1) {
                let body = body.split("\n    }\n").next().unwrap_or_default();
                found.extend(quoted(body, &["=>"]));
            }
        }
        for seen in [
            "timeout",
            "cas-mismatch",
            "no-space",
            "unavailable",
            "interrupted",
            "bug",
        ] {
            assert!(
                found.contains(seen),
                "the search of the sources no longer finds {seen}: {found:?}"
            );
        }
        let missing: Vec<_> = found.iter().filter(|code| text(code).is_none()).collect();
        assert!(
            missing.is_empty(),
            "schism explain does not know {missing:?}"
        );
        for code in codes().into_iter().chain(words::all()) {
            assert!(text(code).is_some_and(|t| t.contains(code)), "{code}");
        }
        for (name, code) in [
            ("value from nowhere", "phantom-value"),
            ("Read Skew", "G-single"),
            ("http-503", "http-NNN"),
        ] {
            assert!(text(name).is_some_and(|t| t.starts_with(code)), "{name}");
        }
    }

    #[test]
    fn no_code_is_also_in_the_catalogue_of_the_checkers() {
        for code in CODES {
            assert!(catalogue::explain(code.code).is_none(), "{}", code.code);
            assert!(!code.words.ends_with('.') && !code.remedy.is_empty());
        }
    }
}
