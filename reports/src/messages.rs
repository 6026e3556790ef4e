//! Draws the messages between processes as a space-time diagram, after Lamport ("Time, Clocks, and the Ordering of Events in a
//! Distributed System", 1978). Each process has a line, time runs down, and each message is an arrow. The drawing shows only the
//! order of the events and not the time between them, because messages come in bursts with long gaps in between.

use std::fmt::Write;

use history::Nanos;

use crate::escape::markup;

/// The largest number of messages that a drawing should have.
pub const MAX_MESSAGES: usize = 40;
/// The distance between two events, in pixels.
const ROW: usize = 17;
/// The height of the names above the lines.
const TOP: usize = 34;
/// The distance between the lines of two processes.
const COLUMN: usize = 190;
/// The largest number of characters on an arrow.
const LABEL: usize = 22;

/// A message between two processes of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Passage {
    /// The name of the sender.
    pub from: String,
    /// The name of the receiver.
    pub to: String,
    /// The time at which the message was sent.
    pub sent: Nanos,
    /// The time at which the message arrived or was dropped.
    pub ended: Nanos,
    /// The kind of the message.
    pub says: String,
    /// The whole message.
    pub whole: String,
    /// The reason why the message was dropped; `None` if it arrived.
    pub dropped: Option<&'static str>,
}

/// Returns a drawing of these messages, or `None` if there are none.
pub(crate) fn drawing(messages: &[Passage]) -> Option<String> {
    let mut names: Vec<&str> = messages
        .iter()
        .flat_map(|message| [message.from.as_str(), &message.to])
        .collect();
    names.sort_by_key(|name| (name.len(), *name));
    names.dedup();
    if names.is_empty() {
        return None;
    }
    // Each message gets two rows of its own: one for its start, and one for its end.
    let mut events: Vec<(Nanos, bool, usize)> = messages
        .iter()
        .enumerate()
        .flat_map(|(i, message)| [(message.sent, false, i), (message.ended, true, i)])
        .collect();
    events.sort_unstable();
    let row = |end: bool, message: usize| {
        let at = events
            .iter()
            .position(|(_, e, i)| (*e, *i) == (end, message));
        TOP + ROW * (at.unwrap_or_default() + 1)
    };
    let column = |name: &str| {
        let at = names.iter().position(|known| *known == name);
        COLUMN / 2 + COLUMN * at.unwrap_or_default()
    };
    let (width, height) = (COLUMN * names.len(), TOP + ROW * (events.len() + 2));
    let mut svg = format!(
        r#"<svg role="img" aria-label="Messages between the processes" class="plot" style="min-width:{width}px" viewBox="0 0 {width} {height}" xmlns="http://www.w3.org/2000/svg">"#
    );
    // Writing to a string cannot fail.
    for name in &names {
        let (x, bottom) = (column(name), height - ROW / 2);
        let _ = write!(
            svg,
            r#"<text x="{x}" y="18" text-anchor="middle">{}</text><line x1="{x}" x2="{x}" y1="26" y2="{bottom}" stroke="var(--grid)"/>"#,
            markup(name)
        );
    }
    for (i, message) in messages.iter().enumerate() {
        let (x1, y1) = (column(&message.from), row(false, i));
        let (to, y2) = (column(&message.to), row(true, i));
        // The arrow of a message that did not arrive ends halfway.
        let (x2, y2, colour) = match message.dropped {
            Some(_) => ((x1 + to) / 2, (y1 + y2) / 2, "var(--bad)"),
            None => (to, y2, "var(--ok)"),
        };
        let (anchor, away, dx) = match to < x1 {
            true => ("end", -4, -6),
            false => ("start", 4, 6),
        };
        let end = match message.dropped {
            Some(why) => format!(
                r#"<text x="{x2}" y="{y2}" dx="{away}" dy="4" text-anchor="{anchor}">✕ {why}</text>"#
            ),
            None => format!(r#"<circle cx="{x2}" cy="{y2}" r="3.5" fill="{colour}"/>"#),
        };
        let says: String = message.says.chars().take(LABEL).collect();
        let _ = write!(
            svg,
            r#"<g><title>{} {} → {}: {}</title><line x1="{x1}" y1="{y1}" x2="{x2}" y2="{y2}" stroke="{colour}" stroke-width="1.5"/>{end}<text x="{x1}" y="{y1}" dx="{dx}" dy="-3" text-anchor="{anchor}">{}</text></g>"#,
            message.sent,
            markup(&message.from),
            markup(&message.to),
            markup(&message.whole),
            markup(&says),
        );
    }
    svg.push_str("</svg>");
    Some(svg)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passage(from: &str, to: &str, sent: u64, dropped: Option<&'static str>) -> Passage {
        Passage {
            from: from.to_owned(),
            to: to.to_owned(),
            sent: Nanos(sent),
            ended: Nanos(sent + 15),
            says: "<b>tell</b>".to_owned(),
            whole: r#"{"type":"<b>tell</b>"}"#.to_owned(),
            dropped,
        }
    }

    #[test]
    fn each_message_is_an_arrow_and_its_text_is_escaped() {
        let messages = [
            passage("n1", "n2", 10, None),
            passage("n2", "n10", 20, Some("cut")),
        ];
        let svg = drawing(&messages).unwrap();
        assert_eq!(svg.matches("<circle").count(), 1, "arrivals in {svg}");
        assert!(svg.contains("✕ cut"), "{svg}");
        assert!(!svg.contains("<b>"), "{svg}");
        // The events are, in order: the first message is sent, the second is sent, the first arrives, the second is
        // dropped.
        let rows = [1, 3].map(|row| (TOP + ROW * row).to_string());
        let line = format!(
            r#"y1="{}" x2="{}" y2="{}""#,
            rows[0],
            COLUMN * 3 / 2,
            rows[1]
        );
        assert!(svg.contains(&line), "{line} in {svg}");
        let places = ["n1<", "n2<", "n10<"].map(|name| svg.find(name).unwrap());
        assert!(places.is_sorted(), "{svg}");
        assert_eq!(drawing(&[]), None);
    }
}
