//! Renders the result of `schism demo --all` as a table, for a terminal or as an HTML page. That command tests several designs of
//! a small store. The table shows which promises (guarantees such as consistency) each design kept.

use askama::Template;

use crate::{
    Conclusion,
    across::POLICY,
    escape::{PROSE, VALUE, inert},
    terminal::{Ink, Style, finish, width, wrap},
};

/// The designs that were tried, and which promises each of them kept.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Promises {
    /// The description of what was done to all designs, in a sentence or two.
    pub about: String,
    /// The names of the promises.
    pub columns: Vec<String>,
    /// The designs that were tried.
    pub designs: Vec<Design>,
}

/// A design, with the result for each promise.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Design {
    /// The name of the design.
    pub name: String,
    /// The way in which the design works, in a sentence.
    pub how: String,
    /// The path of the report on the design's run, relative to the page.
    pub report: String,
    /// The results, one for each promise.
    pub cells: Vec<Promise>,
}

/// The result for one promise of a design.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Promise {
    /// Whether the promise was kept. This is `Unknown` if the run cannot tell.
    pub kept: Conclusion,
    /// The observation, in a few words.
    pub seen: String,
    /// Whether this result is the expected one for the design.
    pub expected: bool,
    /// The reason why the design behaves like this.
    pub why: String,
}

impl Promise {
    fn glyph(&self) -> &'static str {
        self.kept.glyph()
    }
}

impl Promises {
    /// Returns whether every result is as expected.
    pub fn as_expected(&self) -> bool {
        let mut cells = self.designs.iter().flat_map(|design| &design.cells);
        cells.all(|cell| cell.expected)
    }

    /// Returns the table for a terminal, with the reasons below it.
    pub fn text(&self, style: Style) -> String {
        let cell = |promise: &Promise| {
            let unexpected = if promise.expected { "" } else { " (!)" };
            format!("{} {}{unexpected}", promise.glyph(), promise.seen)
        };
        let columns = self.columns.iter().enumerate().map(|(i, name)| {
            let cells = self.designs.iter().filter_map(|design| design.cells.get(i));
            cells
                .map(|promise| width(&cell(promise)))
                .chain([width(name)])
                .max()
                .unwrap_or(0)
        });
        let columns: Vec<usize> = columns.collect();
        let first = self
            .designs
            .iter()
            .map(|design| width(&design.name))
            .max()
            .unwrap_or(0);
        let mut out = " ".repeat(first);
        for (name, width) in self.columns.iter().zip(&columns) {
            out.push_str(&format!(
                "  {}",
                style.ink(Ink::Dim, &format!("{name:<width$}"))
            ));
        }
        for design in &self.designs {
            out.push_str(&format!("\n{:<first$}", design.name));
            for (promise, width) in design.cells.iter().zip(&columns) {
                let text = format!("{:<width$}", cell(promise));
                out.push_str(&format!(
                    "  {}",
                    style.ink(Ink::Verdict(promise.kept), &text)
                ));
            }
        }
        out.push('\n');
        for design in &self.designs {
            out.push_str(&format!("\n{}\n", style.ink(Ink::Bold, &design.name)));
            wrap(&mut out, &design.how, 2, style);
            for (name, promise) in self.columns.iter().zip(&design.cells) {
                let unexpected = if promise.expected {
                    ""
                } else {
                    "NOT as expected. "
                };
                let line = format!("{} {name}: {unexpected}{}", promise.glyph(), promise.why);
                wrap(&mut out, &line, 2, style);
            }
        }
        let out: Vec<&str> = out.lines().map(str::trim_end).collect();
        finish(out.join("\n") + "\n", style)
    }

    /// Returns the table as an HTML page without external resources or scripts.
    pub fn page(&self) -> String {
        Page {
            table: self.clean(),
        }
        .render()
        .expect("the template writes to memory")
    }

    fn clean(&self) -> Self {
        let one = |text: &String| inert(text, VALUE);
        let promise = |promise: &Promise| Promise {
            seen: one(&promise.seen),
            why: inert(&promise.why, PROSE),
            ..promise.clone()
        };
        let design = |design: &Design| Design {
            name: one(&design.name),
            how: inert(&design.how, PROSE),
            report: one(&design.report),
            cells: design.cells.iter().map(promise).collect(),
        };
        Self {
            about: inert(&self.about, PROSE),
            columns: self.columns.iter().map(one).collect(),
            designs: self.designs.iter().map(design).collect(),
        }
    }
}

#[derive(Template)]
#[template(path = "promises.html")]
struct Page {
    table: Promises,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(seen: &str, expected: bool) -> Promises {
        Promises {
            about: "Two nodes of five are cut off.".to_owned(),
            columns: vec!["consistent".to_owned()],
            designs: vec![Design {
                name: "consensus".to_owned(),
                how: "Raft.".to_owned(),
                report: "a/report.html".to_owned(),
                cells: vec![Promise {
                    kept: Conclusion::Unknown,
                    seen: seen.to_owned(),
                    expected,
                    why: "No read was answered.".to_owned(),
                }],
            }],
        }
    }

    #[test]
    fn an_unexpected_unknown_result_is_marked_with_a_symbol_and_in_words() {
        let text = table("unknown", false).text(Style::PLAIN);
        assert!(text.contains("consensus  ? unknown (!)\n"), "{text}");
        assert!(
            text.contains("? consistent: NOT as expected. No read was answered."),
            "{text}"
        );
        assert!(!table("unknown", false).as_expected());
        assert!(table("unknown", true).as_expected());
    }

    #[test]
    fn no_markup_comes_through_the_page() {
        let page = table("<script>alert(1)</script>", true).page();
        assert!(!page.contains("<script"), "{page}");
        assert!(page.contains("&#60;script"), "{page}");
        assert!(page.contains(r#"href="a/report.html""#), "{page}");
    }
}
