//! Reads the text of `report.html`, the page about a run, so that tests can check what it says.
#![allow(dead_code, unreachable_pub, reason = "shared by several test binaries")]
use std::path::Path;

/// The page of a run.
pub struct Page {
    html: String,
    /// The text of the page, without markup, scripts and styles. White space is reduced to single spaces.
    pub text: String,
}

impl Page {
    /// Returns the page of the newest run. `shell` is the directory in which the test ran schism. If `SCHISM_ARTEFACTS` names a
    /// folder, also copies the page and other files of the run to `runs/{name}` in that folder, so that CI can keep them.
    pub fn of_latest(shell: &Path, name: &str) -> Self {
        let run = shell.join("runs/latest");
        let html = std::fs::read_to_string(run.join("report.html")).expect("a page of the run");
        if let Some(artefacts) = std::env::var_os("SCHISM_ARTEFACTS") {
            let to = Path::new(&artefacts).join("runs").join(name);
            std::fs::create_dir_all(&to).expect("writable");
            for file in [
                "report.html",
                "verdict.json",
                "summary.md",
                "junit.xml",
                "faults.jsonl",
                "meta.json",
            ] {
                // Ignore missing files: a run that ended with an error does not have all of them.
                let _ = std::fs::copy(run.join(file), to.join(file));
            }
        }
        let text = text(&html);
        Self { html, text }
    }

    /// Checks that the page contains all of these texts.
    #[track_caller]
    pub fn says(&self, parts: &[&str]) -> &Self {
        for part in parts {
            assert!(
                self.text.contains(part),
                "{part:?} is not in\n{}",
                self.text
            );
        }
        self
    }

    /// Checks that the page contains none of these texts.
    #[track_caller]
    pub fn never_says(&self, parts: &[&str]) -> &Self {
        for part in parts {
            assert!(!self.text.contains(part), "{part:?} is in\n{}", self.text);
        }
        self
    }

    /// Returns the text of the section with this id.
    #[track_caller]
    pub fn section(&self, id: &str) -> String {
        let begin = self.html.find(&format!("<section id=\"{id}\""));
        let begin = begin.unwrap_or_else(|| panic!("no section {id}"));
        let end = self.html[begin..].find("</section>").expect("an end tag");
        text(&self.html[begin..begin + end])
    }

    /// Checks what every page must have: a verdict, an account of what happened, the degree of certainty, and the command to run
    /// next. No part may be empty, and no value may be missing. The page must never claim that a guarantee "holds".
    #[track_caller]
    pub fn is_whole(&self, verdict: &str) -> &Self {
        assert!(
            self.html.contains(&format!(" {verdict} ")),
            "the title has no {verdict}"
        );
        self.says(&[verdict, "Certainty", "Next steps", "schism "]);
        self.never_says(&["NaN", "undefined", "[object", "Infinity", " holds"]);
        let static_part = without(&without(&self.html, "script"), "style");
        assert!(!static_part.contains("NaN"), "the markup contains NaN");
        let stories = ["<p class=\"story\">", "<p class=\"setting\">"];
        assert!(
            stories.iter().any(|it| static_part.contains(it)),
            "no story"
        );
        for part in static_part.split("<section").skip(1) {
            let (section, _) = part.split_once("</section>").expect("an end tag");
            let (attributes, body) = section.split_once('>').expect("a tag ends");
            let body = ["h1", "h2", "h3", "caption", "figcaption"]
                .iter()
                .fold(body.to_owned(), |body, head| without(&body, head));
            let drawn = ["<svg", "<canvas"].iter().any(|tag| body.contains(tag));
            assert!(
                drawn || !text(&body).is_empty(),
                "empty section: {attributes}"
            );
        }
        for list in ["dl", "ul", "table", "tbody", "figure", "details"] {
            for part in static_part.split(&format!("<{list}")).skip(1) {
                let (attributes, body) = part.split_once('>').unwrap_or_default();
                // Skip the lists that a script fills in the browser.
                if attributes.contains("id=\"x-") {
                    continue;
                }
                assert!(
                    !body.trim_start().starts_with(&format!("</{list}>")),
                    "an empty {list}"
                );
            }
        }
        self
    }
}

/// Returns `html` without its `tag` elements. These elements must not be nested in each other.
fn without(html: &str, tag: &str) -> String {
    let (open, close) = (format!("<{tag}"), format!("</{tag}>"));
    let mut parts = html.split(open.as_str());
    let mut rest = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        // A longer tag name may begin with the same letters: `<head` also matches `<header>`.
        let is_it = part.starts_with(['>', ' ', '\n']);
        match (is_it, part.split_once(close.as_str())) {
            (true, Some((_, after))) => rest.push_str(after),
            _ => {
                rest.push_str(&open);
                rest.push_str(part);
            }
        }
    }
    rest
}

fn text(html: &str) -> String {
    let html = without(&without(html, "script"), "style");
    let mut text = String::new();
    let mut inside = false;
    for c in html.chars() {
        match c {
            '<' => {
                inside = true;
                text.push(' ');
            }
            '>' => inside = false,
            c if !inside => text.push(c),
            _ => {}
        }
    }
    let words: Vec<&str> = text.split_whitespace().collect();
    let text = words.join(" ");
    [
        ("&#38;", "&"),
        ("&amp;", "&"),
        ("&#39;", "'"),
        ("&#34;", "\""),
        ("&quot;", "\""),
        ("&#60;", "<"),
        ("&lt;", "<"),
        ("&#62;", ">"),
        ("&gt;", ">"),
    ]
    .iter()
    .fold(text, |text, (from, to)| text.replace(from, to))
}
