//! Draws transactions that form a circle (a dependency cycle): each transaction must come before the next one, and the last one
//! before the first, which is impossible. The layout is computed here, without Graphviz.
//!
//! Each process has a lane. The horizontal axis is real time with long idle times cut out, as in [`timeline`](crate::timeline). A
//! transaction is a box that lists its steps. The width of the box depends on its text, so a bar below the box shows when the
//! transaction really ran. An arrow goes from each transaction to the one that must come after it. The arrow's dash pattern and
//! its two-letter label, such as `ww`, show the kind of dependency, so that readers need not rely on colour (Adya 1999; Elle,
//! Kingsbury & Alvaro 2020, figure 3).

use checkers::{Dependency, Precedence};
use history::Index;

use crate::{
    FindingView, OpRow, abridge,
    escape::markup,
    lanes::short,
    timeline::{Axis, LEFT, RIGHT, WIDTH},
};

/// The largest number of transactions in a drawing. A finding with more transactions is described in words instead.
pub(crate) const MAX_BOXES: usize = 12;
const CHAR: f64 = 6.7;
const LINE: f64 = 16.0;
const MAX_LINES: usize = 24;
const GAP: f64 = 58.0;

/// Returns a drawing of the circle of a finding. Returns `None` if there is no circle, if it is too large, or if some of
/// its calls are missing from `view`.
pub(crate) fn drawing(view: &FindingView) -> Option<String> {
    if view.finding.order.len() < 2 || view.rows.len() > MAX_BOXES || view.missing > 0 {
        return None;
    }
    let rows = view.rows.as_slice();
    let axis = Axis::new(rows)?;
    let (boxes, height) = layout(view, &axis);
    let find = |index: Index| boxes.iter().find(|b| b.index == index.0);
    let mut taken = Vec::from_iter(boxes.iter().map(|b| [b.x, b.y, b.x + b.width, b.lane]));
    let arrows: Vec<Arrow<'_>> = view
        .finding
        .order
        .iter()
        .enumerate()
        .filter_map(|(nth, step)| {
            Some(Arrow::new(
                nth,
                step,
                (find(step.before)?, find(step.after)?),
                &mut taken,
            ))
        })
        .collect();
    let number = view.number;
    // An arrow between two boxes of the lowest lane hangs below the lane, so the drawing must be taller.
    let hanging = arrows.iter().any(|arrow| arrow.label.1 + 9.0 > height);
    let height = height + if hanging { 60.0 } else { 30.0 };
    let mut svg = format!(
        "<svg role=\"img\" aria-label=\"The circle of finding {number}: which transaction must come before which\" \
         class=\"drawing circle\" width=\"{WIDTH}\" height=\"{height}\" viewBox=\"0 0 {WIDTH} {height}\" \
         xmlns=\"http://www.w3.org/2000/svg\">\n<defs><marker id=\"arrow{number}\" viewBox=\"0 0 10 10\" refX=\"9\" refY=\"5\" \
         markerUnits=\"userSpaceOnUse\" markerWidth=\"11\" markerHeight=\"11\" orient=\"auto-start-reverse\"><path d=\"M0 0L10 5L0 10z\"/></marker></defs>\n"
    );
    let mut lanes: Vec<(u32, f64)> = boxes.iter().map(|b| (b.process, b.lane)).collect();
    lanes.dedup();
    for (process, y) in lanes {
        svg.push_str(&format!(
            "<text class=\"who\" x=\"{:.1}\" y=\"{:.1}\" text-anchor=\"end\">p{process}</text>\
             <path class=\"rail\" d=\"M{LEFT} {y:.1}H{}\"/>\n",
            LEFT - 12.0,
            y + 4.0,
            WIDTH - RIGHT
        ));
    }
    for b in &boxes {
        b.draw(&mut svg);
    }
    // The labels of the arrows are drawn last, so that no line crosses them.
    svg.extend(arrows.iter().map(|arrow| arrow.line(number)));
    svg.extend(arrows.iter().map(Arrow::letters));
    axis.draw(&mut svg, 8.0, height - 30.0);
    svg.push_str("</svg>");
    Some(svg)
}

struct Transaction {
    index: u32,
    process: u32,
    name: String,
    lines: Vec<String>,
    title: String,
    /// The real start and end of the transaction, as horizontal positions.
    bar: (f64, f64),
    /// The vertical position of the bar.
    lane: f64,
    x: f64,
    y: f64,
    width: f64,
    height: f64,
    /// The names of its styles.
    class: String,
}

fn layout(view: &FindingView, axis: &Axis) -> (Vec<Transaction>, f64) {
    let rows = &view.rows;
    let mut processes: Vec<u32> = Vec::new();
    for row in rows {
        if !processes.contains(&row.process) {
            processes.push(row.process);
        }
    }
    let mut boxes = Vec::new();
    let mut y = 14.0;
    for process in processes {
        let mine: Vec<&OpRow> = rows.iter().filter(|r| r.process == process).collect();
        let mut placed: Vec<Transaction> = mine
            .iter()
            .map(|row| transaction(row, view, axis, mine.len()))
            .collect();
        // Going from right to left, move each box to the left until it leaves room for the boxes after it.
        let mut free = WIDTH - RIGHT;
        for b in placed.iter_mut().rev() {
            b.x = b.x.min(free - b.width).max(LEFT);
            free = b.x - 10.0;
        }
        // Going from left to right, move each box to the right until it no longer covers the box before it.
        let mut free = LEFT;
        for b in &mut placed {
            b.x = b.x.max(free);
            free = b.x + b.width + 10.0;
        }
        let tallest = placed.iter().map(|b| b.height).fold(0.0, f64::max);
        for b in &mut placed {
            b.y = y + tallest - b.height;
            b.lane = y + tallest + 8.0;
        }
        y += tallest + 16.0 + GAP;
        boxes.extend(placed);
    }
    (boxes, y - GAP + 6.0)
}

/// Returns the box of a transaction. `of_lane` is the number of boxes in its lane.
fn transaction(row: &OpRow, view: &FindingView, axis: &Axis, of_lane: usize) -> Transaction {
    let most = (((WIDTH - LEFT - RIGHT) / of_lane as f64 - 28.0) / CHAR) as usize;
    let lines = abridge::lines(&row.steps, most.clamp(8, 44), MAX_LINES);
    let node = (row.node != "?").then(|| short(&row.node, 9));
    let harm = view.is_wrong(row).then(|| "✗".to_owned());
    let head = Vec::from_iter([view.name_of(row), node, harm].into_iter().flatten()).join(" · ");
    let longest = lines
        .iter()
        .chain([&head])
        .map(|l| l.chars().count())
        .max()
        .unwrap_or(0);
    let is_in_circle = view.finding.order.iter().any(|it| it.before.0 == row.index);
    let end = row.end.unwrap_or(row.start);
    let start = axis.x(row.start);
    Transaction {
        index: row.index,
        process: row.process,
        name: head,
        title: format!("{} ({}) {}", row.text, row.outcome.word(), row.when()),
        bar: (start, axis.x(end).max(start + 3.0)),
        lane: 0.0,
        x: start,
        y: 0.0,
        width: longest as f64 * CHAR + 18.0,
        height: (lines.len() + 1) as f64 * LINE + 10.0,
        lines,
        class: format!(
            "txn{}{}",
            if is_in_circle { "" } else { " aside" },
            if view.is_wrong(row) { " wrong" } else { "" }
        ),
    }
}

impl Transaction {
    fn draw(&self, svg: &mut String) {
        svg.push_str(&format!(
            "<g class=\"{}\"><title>{}</title><rect x=\"{:.1}\" y=\"{:.1}\" width=\"{:.1}\" height=\"{:.1}\" rx=\"6\"/>\
             <path class=\"bar\" d=\"M{:.1} {:.1}H{:.1}\"/><text class=\"name\" x=\"{:.1}\" y=\"{:.1}\">{}</text>",
            self.class,
            markup(&self.title),
            self.x,
            self.y,
            self.width,
            self.height,
            self.bar.0,
            self.lane,
            self.bar.1,
            self.x + 9.0,
            self.y + 17.0,
            markup(&self.name)
        ));
        for (i, line) in self.lines.iter().enumerate() {
            svg.push_str(&format!(
                "<text x=\"{:.1}\" y=\"{:.1}\">{}</text>",
                self.x + 9.0,
                self.y + 17.0 + (i + 1) as f64 * LINE,
                markup(line)
            ));
        }
        svg.push_str("</g>\n");
    }

    fn middle(&self, shift: f64) -> f64 {
        (self.x + self.width / 2.0 + shift).clamp(self.x + 8.0, self.x + self.width - 8.0)
    }
}

/// A step of the circle, drawn as an arrow.
struct Arrow<'a> {
    nth: usize,
    kind: Dependency,
    because: &'a str,
    path: String,
    /// The position of the label, such as `ww`.
    label: (f64, f64),
}

impl<'a> Arrow<'a> {
    /// `taken` has the left, top, right and bottom of the boxes and labels so far, which the label must not cover.
    fn new(
        nth: usize,
        step: &'a Precedence,
        (from, to): (&Transaction, &Transaction),
        taken: &mut Vec<[f64; 4]>,
    ) -> Self {
        // Shift the arrows alternately right and left, so that two opposite arrows between the same boxes do not overlap.
        let shift = if nth.is_multiple_of(2) { 26.0 } else { -26.0 };
        let (x1, x2) = (from.middle(shift), to.middle(shift));
        let across = |y1: f64, y2: f64| (y1, y1.midpoint(y2), y2);
        let (y1, bend, y2) = if from.lane < to.lane {
            across(from.lane + 5.0, to.y - 2.0)
        } else if from.lane > to.lane {
            across(from.y - 2.0, to.lane + 5.0)
        } else {
            (from.lane + 5.0, from.lane + 35.0, from.lane + 5.0)
        };
        let path = format!("M{x1:.1} {y1:.1}C{x1:.1} {bend:.1} {x2:.1} {bend:.1} {x2:.1} {y2:.1}");
        let point = |t: f64| {
            let (start, end) = ((1.0 - t).powi(3), t.powi(3));
            let x = x1 + (x2 - x1) * t * t * (3.0 - 2.0 * t);
            (x, start * y1 + (1.0 - start - end) * bend + end * y2)
        };
        let area = |(x, y): (f64, f64)| [x - 20.0, y - 11.0, x + 20.0, y + 11.0];
        let is_free = |place: &(f64, f64)| {
            let own = area(*place);
            taken
                .iter()
                .all(|it| own[2] < it[0] || it[2] < own[0] || own[3] < it[1] || it[3] < own[1])
        };
        let outwards =
            (0..48).flat_map(|n| [-1.0, 1.0].map(|side| 0.5 + side * f64::from(n) / 100.0));
        let label = outwards
            .map(point)
            .find(is_free)
            .unwrap_or_else(|| point(0.5));
        taken.push(area(label));
        Self {
            nth,
            kind: step.kind,
            because: &step.because,
            path,
            label,
        }
    }

    fn line(&self, number: usize) -> String {
        format!(
            "<g class=\"edge {}\"><title>{}</title><path d=\"{}\" marker-end=\"url(#arrow{number})\"/></g>\n",
            self.kind.code(),
            markup(self.because),
            self.path
        )
    }

    fn letters(&self) -> String {
        let (x, y) = self.label;
        format!(
            "<g class=\"letters\"><title>{}</title><rect x=\"{:.1}\" y=\"{:.1}\" width=\"36\" height=\"18\" rx=\"9\"/>\
             <text x=\"{x:.1}\" y=\"{:.1}\" text-anchor=\"middle\">{} {}</text></g>\n",
            markup(self.because),
            x - 18.0,
            y - 9.0,
            y + 4.0,
            self.nth + 1,
            self.kind.code()
        )
    }
}
