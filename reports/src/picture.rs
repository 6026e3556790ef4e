//! Draws the picture with which a report begins. It has a lane for each node, a box for each call of the proof, a band for each fault,
//! and an arrow from a write to the read that missed it. Events keep their order but not their distances, since calls take microseconds
//! and faults seconds.

mod layout;
mod scene;

use self::{
    layout::{Area, BOX_LINE, HEAD_LINE, Layout},
    scene::{Band, Mark, Scene},
};
use crate::{Gist, Report, escape::markup, lanes::short};

/// The picture of a finding.
pub(crate) struct Picture {
    pub(crate) svg: String,
    /// The same as a list, which replaces the drawing on a narrow screen. Each item has the name of its style.
    pub(crate) events: Vec<(&'static str, String)>,
    /// The sentences below it.
    pub(crate) caption: String,
}

/// Returns the picture of a gist, unless its run has no times, or too many nodes.
pub(crate) fn of(gist: &Gist, report: &Report) -> Option<Picture> {
    let scene = Scene::of(gist, report)?;
    let layout = Layout::of(&scene);
    let Layout { width, height, .. } = layout;
    let events = scene.in_words();
    let mut svg = format!(
        "<svg role=\"img\" aria-label=\"{}\" class=\"picture\" style=\"min-width:{:.0}px\" viewBox=\"0 0 {width:.0} {height:.0}\" \
         xmlns=\"http://www.w3.org/2000/svg\">\n",
        markup(&Vec::from_iter(events.iter().map(|it| it.1.replace('\n', " "))).join("; ")),
        width * 0.72
    );
    lanes(&mut svg, &scene, &layout);
    for (at, it) in scene.bands.iter().enumerate() {
        band(&mut svg, it, at, &scene, &layout);
    }
    let has_leaders = leaders(&mut svg, gist, &scene, &layout);
    if let Some((write, read)) = scene.missed {
        arrow(&mut svg, layout.marks[write], layout.marks[read]);
    }
    for (it, area) in scene.marks.iter().zip(&layout.marks) {
        mark(&mut svg, it, *area);
    }
    svg.push_str("</svg>");
    let mut caption = "Time runs from left to right, not to scale.".to_owned();
    if layout.bands.iter().any(|it| it.began < it.from) {
        caption.push_str(" A band is pale while its fault was still being injected.");
    }
    if has_leaders {
        caption.push_str(" The leader is the last one that the system has named.");
    }
    if scene.left_out > 0 {
        caption += &format!(" Operations and faults left out: {}.", scene.left_out);
    }
    Some(Picture {
        svg,
        events,
        caption,
    })
}

fn text(svg: &mut String, class: &str, (x, y): (f64, f64), words: &str) {
    svg.push_str(&format!(
        "<text class=\"{class}\" x=\"{x:.1}\" y=\"{y:.1}\">{}</text>",
        markup(words)
    ));
}

fn rect(svg: &mut String, class: &str, (left, right): (f64, f64), (top, bottom): (f64, f64)) {
    svg.push_str(&format!(
        "<rect class=\"{class}\" x=\"{left:.1}\" y=\"{top:.1}\" width=\"{:.1}\" height=\"{:.1}\"/>",
        right - left,
        bottom - top
    ));
}

fn line(svg: &mut String, class: &str, (left, right): (f64, f64), y: f64) {
    svg.push_str(&format!(
        "<path class=\"{class}\" d=\"M{left:.1} {y:.1}H{right:.1}\"/>"
    ));
}

fn lanes(svg: &mut String, scene: &Scene<'_>, layout: &Layout) {
    for (name, lane) in scene.lanes.iter().zip(&layout.lanes) {
        let y = lane.middle();
        text(svg, "node", (0.0, y + 5.0), &short(name, layout::NAME));
        line(svg, "rail", (lane.left, lane.right), y);
        svg.push('\n');
    }
}

fn band(svg: &mut String, band: &Band<'_>, at: usize, scene: &Scene<'_>, layout: &Layout) {
    let (place, fault) = (&layout.bands[at], band.fault);
    let (across, down) = ((place.from, place.until), (place.top, layout.height));
    svg.push_str(match fault.took_effect() {
        true => "<g class=\"blow\">",
        false => "<g class=\"blow unverified\">",
    });
    if place.began < place.from {
        rect(svg, "onset", (place.began, place.from), down);
    }
    rect(svg, "tint", across, down);
    line(svg, "lid", across, place.top);
    let lanes = Vec::from_iter(scene.lanes.iter().zip(&layout.lanes));
    for (_, lane) in lanes.iter().filter(|it| band.strikes(it.0)) {
        rect(svg, "struck", across, (lane.top + 3.0, lane.bottom - 3.0));
    }
    for pair in lanes.windows(2) {
        if band.parts(pair[0].0, pair[1].0) {
            let y = pair[0].1.bottom;
            line(svg, "wall", across, y);
            text(
                svg,
                "cross",
                (place.from.midpoint(place.until), y + 6.0),
                "✕",
            );
        }
    }
    let x = (place.from + 6.0).min(layout.width - layout::heading_width(band));
    let y = place.top + HEAD_LINE;
    svg.push_str(&format!(
        "<text x=\"{x:.1}\" y=\"{y:.1}\"><tspan class=\"name\">{}</tspan> · {}</text>",
        markup(&band.name),
        markup(&band.when)
    ));
    if !band.detail.is_empty() {
        text(svg, "detail", (x, y + HEAD_LINE), &band.detail);
    }
    svg.push_str("</g>\n");
}

/// Marks the lane of each leader. Returns whether there was any.
fn leaders(svg: &mut String, gist: &Gist, scene: &Scene<'_>, layout: &Layout) -> bool {
    let mut terms: Vec<(usize, f64, f64)> = Vec::new();
    for pair in layout.moments.windows(2) {
        let leader = gist.leaders.iter().rfind(|it| it.0 <= pair[0].0);
        let lane = leader.and_then(|it| scene.lanes.iter().position(|name| *name == it.1));
        match (lane, terms.last_mut()) {
            (Some(lane), Some(last)) if last.0 == lane => last.2 = pair[1].1,
            (Some(lane), _) => terms.push((lane, pair[0].1, pair[1].1)),
            (None, _) => {}
        }
    }
    for (lane, from, until) in &terms {
        let lane = layout.lanes[*lane];
        line(svg, "leads", (*from, *until), lane.middle());
        text(svg, "leads", (*from, lane.top + 11.0), "leader");
    }
    !terms.is_empty()
}

fn arrow(svg: &mut String, write: Area, read: Area) {
    let (x1, y1, x2, y2) = (write.right, write.middle(), read.left - 2.0, read.middle());
    let bend = (x2 - 50.0).max(x1 + 20.0);
    svg.push_str(&format!(
        "<g class=\"missed\"><path d=\"M{x1:.1} {y1:.1}H{:.1}C{bend:.1} {y1:.1} {bend:.1} {y2:.1} {:.1} {y2:.1}H{x2:.1}m-8 -6l8 6l-8 6\"/>",
        bend - 20.0,
        bend + 20.0
    ));
    let y = if y2 > y1 { y2 + 21.0 } else { y2 - 12.0 };
    text(svg, "by", (x2 - 4.0, y), "missed by");
    svg.push_str("</g>\n");
}

fn mark(svg: &mut String, mark: &Mark, area: Area) {
    let wrong = if mark.harm.is_empty() { "" } else { " wrong" };
    svg.push_str(&format!("<g class=\"asked {}{wrong}\">", mark.outcome));
    rect(svg, "box", (area.left, area.right), (area.top, area.bottom));
    let (x, mut y) = (area.left.midpoint(area.right), area.top);
    for (class, words) in mark.lines() {
        y += BOX_LINE;
        text(svg, class, (x, y + 1.0), words);
    }
    svg.push_str("</g>\n");
}
