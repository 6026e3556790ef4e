//! Draws a timeline of the calls that prove a violation: which process asked what and when, and which faults were in force.
//!
//! Each process has a lane. A call is a box from its invocation to its answer. A call with the outcome `info` is an arrow to the
//! right edge, because it may still take effect. Long idle times are cut out to leave room for the calls, and each cut is marked
//! with its length. The layout follows the space-time diagrams of Lamport 1978, and the boxes follow Herlihy & Wing 1990, figure 1.

use history::Nanos;

use crate::{
    FaultView, FindingView, OpRow, OutcomeKind, abridge, escape::markup, lanes::short, number,
};

pub(crate) const WIDTH: f64 = 860.0;
pub(crate) const LEFT: f64 = 120.0;
pub(crate) const RIGHT: f64 = 28.0;
const BOX: f64 = 20.0;
const CHAR: f64 = 6.9;
const CUT: f64 = 64.0;
/// The largest number of calls that are drawn. The table beside the drawing gives the total number.
pub(crate) const MAX_ROWS: usize = 40;

/// Returns a drawing of the calls that prove a finding, or `None` if the finding has no calls.
pub(crate) fn drawing(view: &FindingView, faults: &[FaultView]) -> Option<String> {
    let rows = view.excerpt(MAX_ROWS);
    let axis = Axis::new(&rows)?;
    let lanes = lanes(&rows, view, &axis);
    let bands: Vec<&FaultView> = view
        .during
        .iter()
        .filter_map(|d| faults.get(d.number - 1))
        .take(3)
        .collect();
    let top = 12.0 + bands.len() as f64 * 18.0;
    let body: f64 = lanes.iter().map(Lane::height).sum();
    let height = top + body + 34.0;
    let mut svg = format!(
        "<svg role=\"img\" aria-label=\"{}\" class=\"drawing\" width=\"{WIDTH}\" height=\"{height}\" \
         viewBox=\"0 0 {WIDTH} {height}\" xmlns=\"http://www.w3.org/2000/svg\">\n",
        markup(&format!(
            "The operations that prove finding {}, with one lane per process, in real time",
            view.number
        ))
    );
    for (i, fault) in bands.iter().enumerate() {
        band(&mut svg, fault, &axis, i, top + body);
    }
    let mut y = top;
    for lane in &lanes {
        lane.draw(&mut svg, y);
        y += lane.height();
    }
    axis.draw(&mut svg, top, y);
    svg.push_str("</svg>");
    Some(svg)
}

/// An interval of time, and the place where it is drawn.
struct Piece {
    from: u64,
    until: u64,
    x: f64,
    width: f64,
    cut: bool,
}

/// The horizontal axis: real time, with long idle times cut out.
pub(crate) struct Axis {
    pieces: Vec<Piece>,
}

impl Axis {
    pub(crate) fn new(rows: &[OpRow]) -> Option<Self> {
        let first = rows.iter().map(|r| r.start.0).min()?;
        let last = rows.iter().map(|r| known_end(r).0).max()?;
        let mut busy: Vec<(u64, u64)> = rows.iter().map(|r| (r.start.0, known_end(r).0)).collect();
        busy.sort_unstable();
        let mut merged: Vec<(u64, u64)> = Vec::new();
        for (from, until) in busy {
            match merged.last_mut() {
                Some(m) if from <= m.1 => m.1 = m.1.max(until),
                _ => merged.push((from, until)),
            }
        }
        let room = WIDTH - LEFT - RIGHT;
        let total = (last - first).max(1) as f64;
        // An idle time is cut out if it would take too much room. The rest of the axis stays to scale.
        let cuts: Vec<bool> = merged
            .windows(2)
            .map(|w| (w[1].0 - w[0].1) as f64 / total * room > CUT * 2.0)
            .collect();
        let cut_width = cuts.iter().filter(|c| **c).count() as f64 * CUT;
        let cut_time: u64 = merged
            .windows(2)
            .zip(&cuts)
            .filter(|(_, cut)| **cut)
            .map(|(w, _)| w[1].0 - w[0].1)
            .sum();
        let scale = (room - cut_width).max(room * 0.2) / (total - cut_time as f64).max(1.0);
        let mut pieces: Vec<Piece> = Vec::new();
        let mut x = LEFT + 8.0;
        let mut add = |from: u64, until: u64, cut: bool| {
            let width = if cut {
                CUT
            } else {
                (until - from) as f64 * scale
            };
            pieces.push(Piece {
                from,
                until,
                x,
                width,
                cut,
            });
            x += width;
        };
        for (i, (from, until)) in merged.iter().enumerate() {
            add(*from, *until, false);
            if let Some(next) = merged.get(i + 1) {
                add(*until, next.0, cuts[i]);
            }
        }
        let drawn: f64 = pieces.iter().map(|p| p.width).sum();
        let fit = (room - 16.0) / drawn.max(1.0);
        if fit < 1.0 {
            for piece in &mut pieces {
                piece.x = LEFT + 8.0 + (piece.x - LEFT - 8.0) * fit;
                piece.width *= fit;
            }
        }
        Some(Self { pieces })
    }

    pub(crate) fn x(&self, at: Nanos) -> f64 {
        let piece = self
            .pieces
            .iter()
            .find(|p| at.0 <= p.until)
            .or(self.pieces.last());
        let Some(p) = piece else { return LEFT };
        let share = at.0.saturating_sub(p.from) as f64 / (p.until - p.from).max(1) as f64;
        p.x + p.width * share.min(1.0)
    }

    pub(crate) fn draw(&self, svg: &mut String, top: f64, bottom: f64) {
        svg.push_str(&format!(
            "<path class=\"axis\" d=\"M{LEFT} {bottom}H{}\"/>\n",
            WIDTH - RIGHT
        ));
        let mut free = 0.0;
        for p in &self.pieces {
            if p.cut {
                let middle = p.x + p.width / 2.0;
                svg.push_str(&format!(
                    "<path class=\"cut\" d=\"M{0:.1} {top}V{bottom}\"/><path class=\"slashes\" d=\"M{1:.1} {2}l5-10m1 10l5-10\"/>\
                     <text class=\"idle\" x=\"{0:.1}\" y=\"{3}\" text-anchor=\"middle\">{4}</text>\n",
                    middle,
                    middle - 5.5,
                    bottom + 5.0,
                    bottom + 30.0,
                    markup(&number::nanos(Nanos(p.until - p.from)))
                ));
            } else if p.x >= free {
                svg.push_str(&format!(
                    "<path class=\"axis\" d=\"M{0:.1} {bottom}v4\"/><text class=\"tick\" x=\"{0:.1}\" y=\"{1}\" \
                     text-anchor=\"middle\">{2}</text>\n",
                    p.x,
                    bottom + 17.0,
                    Nanos(p.from)
                ));
                free = p.x + 62.0;
            }
        }
    }
}

/// Returns the end of a call for the time axis. A call with an unknown outcome may take effect at any later time, so the moment
/// at which its client gave up means nothing. For such a call, returns the start.
fn known_end(row: &OpRow) -> Nanos {
    match (row.outcome, row.end) {
        (OutcomeKind::Info, _) | (_, None) => row.start,
        (_, Some(end)) => end,
    }
}

/// A call, its place, and the place of its label.
struct Mark<'a> {
    row: &'a OpRow,
    from: f64,
    until: f64,
    label: String,
    label_x: f64,
    level: usize,
    is_wrong: bool,
}

struct Lane<'a> {
    name: String,
    marks: Vec<Mark<'a>>,
    levels: usize,
}

fn lanes<'a>(rows: &'a [OpRow], view: &FindingView, axis: &Axis) -> Vec<Lane<'a>> {
    let mut lanes: Vec<(u32, Lane<'a>)> = Vec::new();
    for row in rows {
        let from = axis.x(row.start);
        let until = match (row.outcome, row.end) {
            (OutcomeKind::Info, _) | (_, None) => WIDTH - RIGHT,
            (_, Some(end)) => axis.x(end).max(from + 5.0),
        };
        let at = match lanes.iter().position(|(p, _)| *p == row.process) {
            Some(at) => at,
            None => {
                let name = match row.node.as_str() {
                    "?" => format!("p{}", row.process),
                    node => format!("p{} · {}", row.process, short(node, 9)),
                };
                lanes.push((
                    row.process,
                    Lane {
                        name,
                        marks: Vec::new(),
                        levels: 1,
                    },
                ));
                lanes.len() - 1
            }
        };
        lanes[at].1.push(row, view, from, until);
    }
    lanes.into_iter().map(|(_, lane)| lane).collect()
}

impl<'a> Lane<'a> {
    fn push(&mut self, row: &'a OpRow, view: &FindingView, from: f64, until: f64) {
        let is_wrong = view.is_wrong(row);
        let name = view.name_of(row).map(|it| it + ": ").unwrap_or_default();
        let label = format!(
            "{}{name}{}",
            if is_wrong { "✗ " } else { "" },
            row.steps.join(", ")
        );
        let label = abridge::ends(&label, ((WIDTH - LEFT - RIGHT) / CHAR) as usize);
        let width = label.chars().count() as f64 * CHAR;
        let label_x = from.min(WIDTH - RIGHT - width).max(LEFT);
        let free = |level: usize| {
            self.marks.iter().filter(|m| m.level == level).all(|m| {
                let end = m.label_x + m.label.chars().count() as f64 * CHAR;
                label_x > end + 8.0 || label_x + width + 8.0 < m.label_x
            })
        };
        let level = (0..6).find(|l| free(*l)).unwrap_or(5);
        self.levels = self.levels.max(level + 1);
        self.marks.push(Mark {
            row,
            from,
            until,
            label,
            label_x,
            level,
            is_wrong,
        });
    }

    fn height(&self) -> f64 {
        self.levels as f64 * 16.0 + BOX + 16.0
    }

    fn draw(&self, svg: &mut String, y: f64) {
        let base = y + self.levels as f64 * 16.0 + 6.0;
        let middle = base + BOX / 2.0;
        svg.push_str(&format!(
            "<text class=\"who\" x=\"{}\" y=\"{:.1}\" text-anchor=\"end\">{}</text><path class=\"rail\" d=\"M{LEFT} {middle}H{}\"/>\n",
            LEFT - 12.0,
            middle + 4.5,
            markup(&self.name),
            WIDTH - RIGHT
        ));
        for m in &self.marks {
            let title = format!("{} ({}) {}", m.row.text, m.row.outcome.word(), m.row.when());
            let word = m.row.outcome.word();
            svg.push_str(&format!(
                "<g class=\"op {word}{}\"><title>{}</title>",
                if m.is_wrong { " wrong" } else { "" },
                markup(&title)
            ));
            if m.row.outcome == OutcomeKind::Info || m.row.end.is_none() {
                svg.push_str(&format!(
                    "<path class=\"whisker\" d=\"M{0:.1} {base}v{BOX}M{0:.1} {middle}H{1:.1}m-6-5l6 5l-6 5m-5-10l6 5l-6 5\"/>",
                    m.from,
                    m.until
                ));
            } else {
                svg.push_str(&format!(
                    "<rect x=\"{:.1}\" y=\"{base}\" width=\"{:.1}\" height=\"{BOX}\" rx=\"3\"/>",
                    m.from,
                    m.until - m.from
                ));
            }
            let label_y = base - 5.0 - m.level as f64 * 16.0;
            if m.level > 0 {
                svg.push_str(&format!(
                    "<path class=\"leader\" d=\"M{0:.1} {1:.1}V{2:.1}\"/>",
                    m.from + 1.5,
                    label_y + 3.0,
                    base
                ));
            }
            svg.push_str(&format!(
                "<text x=\"{:.1}\" y=\"{label_y:.1}\">{}</text></g>\n",
                m.label_x,
                markup(&m.label)
            ));
        }
    }
}

fn band(svg: &mut String, fault: &FaultView, axis: &Axis, i: usize, bottom: f64) {
    let place = |at: Nanos| match axis.pieces.first() {
        Some(first) if at.0 > first.from => axis.x(at),
        _ => LEFT,
    };
    let (began, from) = (
        place(fault.span.began),
        place(fault.span.injected.unwrap_or(fault.span.began)),
    );
    let until = match (fault.span.healed, axis.pieces.last()) {
        (Some(healed), Some(last)) if healed.0 < last.until => axis.x(healed),
        _ => WIDTH - RIGHT,
    };
    let y = 4.0 + i as f64 * 18.0;
    let (onset, width) = ((from - began).max(0.0), (until - from).max(3.0));
    let words = format!("{} · {}", short(&fault.label, 64), fault.when());
    let x = (from + 5.0).min(WIDTH - words.chars().count() as f64 * 7.4);
    svg.push_str(&format!(
        "<g class=\"{5}\"><title>{0}</title><rect class=\"onset\" x=\"{began:.1}\" y=\"{y}\" width=\"{onset:.1}\" height=\"{1:.1}\"/>\
         <rect class=\"tint\" x=\"{from:.1}\" y=\"{y}\" width=\"{width:.1}\" \
         height=\"{1:.1}\"/><rect class=\"edge\" x=\"{from:.1}\" y=\"{y}\" width=\"{width:.1}\" height=\"2\"/>\
         <text x=\"{2:.1}\" y=\"{3}\">{4}</text></g>\n",
        markup(&fault.label),
        bottom - y,
        x.max(0.0),
        y + 14.0,
        markup(&words),
        if fault.span.took_effect() {
            "during"
        } else {
            "during unverified"
        }
    ));
}
