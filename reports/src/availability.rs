//! Draws the service of each node over time, on the same time axis as the other charts.

use std::fmt::Write as _;

use checkers::cap::Count;
use history::Nanos;
use plotters::prelude::{
    ChartBuilder, Color, IntoDrawingArea, LabelAreaPosition, Rectangle, SVGBackend,
};

use crate::{
    Report, cap,
    charts::{self, LEFT, Linear, RIGHT, WIDTH},
    escape::markup,
};

/// The largest number of nodes that are drawn.
pub(crate) const MAX_NODES: usize = 25;
/// The height of a node's lane, in pixels.
const LANE: u32 = 38;
const BOTTOM: u32 = 26;
/// The share of a lane's height that the bar of the reads takes, and that of the writes.
const BAR: f64 = 0.36;
/// The lower edges of those bars.
const FLOORS: [f64; 2] = [0.52, 0.12];
/// The number of heights that the solid part of a bar can have, besides none.
const LEVELS: u64 = 8;

/// Returns the chart as SVG, or `None` if no fault was injected or no node received a call.
pub(crate) fn drawing(report: &Report) -> Option<String> {
    let service = &report.service;
    let nodes = &service.nodes[..service.nodes.len().min(MAX_NODES)];
    if nodes.is_empty() || service.faults.is_empty() || !report.timed {
        return None;
    }
    let (until, lanes) = (report.series.until, nodes.len() as f64);
    let (mut svg, mut labels) = (String::new(), String::new());
    {
        let size = (WIDTH, nodes.len() as u32 * LANE + BOTTOM);
        let root = SVGBackend::with_string(&mut svg, size).into_drawing_area();
        let mut chart = ChartBuilder::on(&root)
            .margin_right(RIGHT)
            .set_label_area_size(LabelAreaPosition::Bottom, BOTTOM)
            .set_label_area_size(LabelAreaPosition::Left, LEFT)
            .build_cartesian_2d(0.0..until.as_secs_f64(), 0.0..lanes)
            .expect(charts::MEMORY);
        charts::time_axis(&mut chart);
        charts::bands(&mut chart, &report.faults, until, 0.0, lanes);
        for (lane, node) in (0..).zip(nodes) {
            for (steps, floor) in node.steps.iter().zip(FLOORS) {
                bar(
                    &mut chart,
                    steps,
                    service.step,
                    lanes - 1.0 - f64::from(lane) + floor,
                );
            }
            let x = |at: Nanos| chart.backend_coord(&(at.min(until).as_secs_f64(), 0.0)).0;
            label(&mut labels, report, &node.name, lane * LANE, x);
        }
        root.present().expect(charts::MEMORY);
    }
    let name = "Share of the reads and writes that each node answered, over time";
    Some(charts::themed(&svg, name, &labels))
}

/// Draws the reads, or the writes, of a node. Neighbouring steps that look the same are one rectangle.
fn bar(chart: &mut Linear<'_>, steps: &[Count], step: Nanos, floor: f64) {
    let level = |it: &Count| match (it.answered * LEVELS + it.asked / 2).checked_div(it.asked) {
        Some(0) if it.answered > 0 => Some(1),
        level => level,
    };
    let mut from = 0.0;
    for alike in steps.chunk_by(|one, next| level(one) == level(next)) {
        let until = from + alike.len() as f64 * step.as_secs_f64();
        if let Some(level) = level(&alike[0]) {
            let high = floor + BAR * level as f64 / LEVELS as f64;
            let parts = [
                (floor, high, charts::OK.mix(0.9), level > 0),
                (high, floor + BAR, charts::FAIL.mix(0.45), level < LEVELS),
            ];
            let shapes = parts
                .into_iter()
                .filter(|it| it.3)
                .map(|(low, high, colour, _)| {
                    Rectangle::new([(from, high), (until, low)], colour.filled())
                });
            chart.draw_series(shapes).expect(charts::MEMORY);
        }
        from = until;
    }
}

/// Writes the name of a node, and over each fault the figures of the node's side as a tooltip.
fn label(svg: &mut String, report: &Report, node: &str, top: u32, x: impl Fn(Nanos) -> i32) {
    let name: String = node.chars().take(9).collect();
    let _ = writeln!(
        svg,
        "<text class=\"lane\" x=\"{}\" y=\"{}\" text-anchor=\"end\">{}<title>{}</title></text>",
        LEFT - 8,
        top + LANE / 2 + 4,
        markup(&name),
        markup(node)
    );
    for fault in report.faults.iter().take(charts::MAX_FAULTS) {
        let side = cap::sides(report, fault).find(|it| it.nodes.iter().any(|it| it == node));
        let Some((side, impact)) = side.zip(report.service.of_fault(fault.span.id)) else {
            continue;
        };
        let figures =
            cap::accesses(side).map(|(what, it)| format!("{what} {}", cap::share(&it.calls)));
        let _ = writeln!(
            svg,
            "<rect data-fault=\"{}\" x=\"{}\" y=\"{top}\" width=\"{}\" height=\"{LANE}\" fill=\"transparent\"><title>{}\n{} {}: {}</title></rect>",
            impact.fault.0,
            x(impact.from),
            x(impact.until) - x(impact.from),
            markup(&fault.label),
            cap::role(&side.role),
            markup(&side.nodes.join(" ")),
            figures.join(", ")
        );
    }
}
