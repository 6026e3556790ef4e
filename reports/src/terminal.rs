//! Formats text for a terminal: colours, width and line breaks.

use crate::{
    Conclusion,
    escape::{ascii, mute_commands},
};

/// The style of text for a terminal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Style {
    /// Whether to use ANSI colours. Colour alone never carries a meaning.
    pub colour: bool,
    /// Whether to write only ASCII characters.
    pub ascii: bool,
    /// The number of columns of the terminal.
    pub columns: usize,
}

impl Style {
    /// The style for files and pipes: no colour, and 100 columns.
    pub const PLAIN: Self = Self {
        colour: false,
        ascii: false,
        columns: 100,
    };
}

/// The purpose of a colour.
#[derive(Clone, Copy)]
pub(crate) enum Ink {
    Bold,
    Dim,
    Verdict(Conclusion),
}

/// Writes a name followed by a text. If the text wraps, its later lines are aligned with its first line.
pub(crate) fn row(out: &mut String, style: Style, name: &str, text: &str) {
    const HANG: usize = 12;
    out.push_str("  ");
    out.push_str(&style.ink(Ink::Dim, &format!("{name:<10}")));
    let mut column = HANG;
    for (i, word) in text.split(' ').enumerate() {
        if i > 0 && column + 1 + width(word) > style.columns {
            out.push('\n');
            out.push_str(&" ".repeat(HANG));
            column = HANG;
        } else if i > 0 {
            out.push(' ');
            column += 1;
        }
        out.push_str(word);
        column += width(word);
    }
    out.push('\n');
}

/// Returns the number of columns that a text takes. The colour codes that this module adds do not count.
pub(crate) fn width(text: &str) -> usize {
    let mut parts = text.split('\x1b');
    let plain = parts.next().map_or(0, |p| p.chars().count());
    let rest = parts.filter_map(|p| p.split_once('m'));
    plain + rest.map(|(_, p)| p.chars().count()).sum::<usize>()
}

/// Writes a text, wrapped to the terminal's width (clamped to between 40 and 100 columns). Each line is indented by `indent`
/// columns. Lines break only at spaces, so a word that is too long gets its own line.
pub(crate) fn wrap(out: &mut String, text: &str, indent: usize, style: Style) {
    let room = style.columns.clamp(40, 100).saturating_sub(indent);
    let mut column = 0;
    for word in text.split(' ').filter(|w| !w.is_empty()) {
        let length = width(word);
        if column > 0 && column + 1 + length > room {
            out.push('\n');
            column = 0;
        }
        if column == 0 {
            out.push_str(&" ".repeat(indent));
        } else {
            out.push(' ');
            column += 1;
        }
        out.push_str(word);
        column += length;
    }
    out.push('\n');
}

/// Prepares a text for the terminal. Disables markers that a CI service would take as commands (such as `::error::`), and
/// converts the text to ASCII if the style asks for it.
pub(crate) fn finish(text: String, style: Style) -> String {
    let text = mute_commands(&text);
    if style.ascii { ascii(&text) } else { text }
}

impl Style {
    pub(crate) fn ink(self, ink: Ink, text: &str) -> String {
        if !self.colour {
            return text.to_owned();
        }
        let code = match ink {
            Ink::Bold => "1",
            Ink::Dim => "2",
            Ink::Verdict(Conclusion::Pass) => "1;32",
            Ink::Verdict(Conclusion::Unknown) => "1;33",
            Ink::Verdict(Conclusion::Fail) => "1;31",
        };
        format!("\x1b[{code}m{text}\x1b[0m")
    }
}
