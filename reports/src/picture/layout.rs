//! Places the parts of a picture. Each start and end of a call or a fault lies to the right of all earlier ones, and as far from them as
//! the words need.

use history::Nanos;

use super::scene::{Band, Mark, Scene};

/// The least width of a picture.
const WIDTH: f64 = 1040.0;
/// The heights of a line in a box, and of a line above a band.
pub(super) const BOX_LINE: f64 = 16.0;
pub(super) const HEAD_LINE: f64 = 18.0;
/// The largest number of characters in the name of a lane.
pub(super) const NAME: usize = 16;
/// The least distance between two events, and the room for the arrow.
const GAP: f64 = 12.0;
const ARROW: f64 = 84.0;

#[derive(Clone, Copy, Default)]
pub(super) struct Area {
    pub(super) left: f64,
    pub(super) right: f64,
    pub(super) top: f64,
    pub(super) bottom: f64,
}

/// The place of a fault: where its injection began, where it was in force, and where its band begins above the lanes.
#[derive(Clone, Copy, Default)]
pub(super) struct Extent {
    pub(super) began: f64,
    pub(super) from: f64,
    pub(super) until: f64,
    pub(super) top: f64,
}

/// The places of the parts of a [`Scene`], in their order.
#[derive(Default)]
pub(super) struct Layout {
    pub(super) width: f64,
    pub(super) height: f64,
    pub(super) lanes: Vec<Area>,
    pub(super) bands: Vec<Extent>,
    pub(super) marks: Vec<Area>,
    /// The time and the place of each event, and of the right edge.
    pub(super) moments: Vec<(Nanos, f64)>,
}

/// What happens to the band or the mark at a position.
#[derive(Clone, Copy, PartialEq)]
enum Event {
    Began(usize),
    Injected(usize),
    Healed(usize),
    Start(usize),
    End(usize),
}

impl Area {
    pub(super) fn middle(self) -> f64 {
        self.top.midpoint(self.bottom)
    }
}

impl Layout {
    pub(super) fn of(scene: &Scene<'_>) -> Self {
        let longest = scene.lanes.iter().map(|it| it.chars().count()).max();
        let left = longest.unwrap_or(0).min(NAME) as f64 * 9.5 + GAP;
        let mut layout = Self::default();
        layout.place_across(scene, left);
        layout.place_down(scene, left);
        layout
    }

    fn place_across(&mut self, scene: &Scene<'_>, left: f64) {
        let mut bands = vec![Extent::default(); scene.bands.len()];
        let mut marks = vec![Area::default(); scene.marks.len()];
        let (mut x, mut last) = (0.0, None);
        for (time, event) in events(scene) {
            x = match (event, scene.missed) {
                (Event::Injected(at), _) if last == Some(Event::Began(at)) => x,
                (Event::Healed(at), _) => (x + GAP).max(bands[at].from + 2.0 * GAP),
                (Event::Start(at), Some((write, read))) if at == read => {
                    (x + GAP).max(marks[write].right + ARROW)
                }
                (Event::End(at), _) => (x + GAP).max(marks[at].left + width(&scene.marks[at])),
                _ => x + GAP,
            };
            match event {
                Event::Began(at) => bands[at].began = x,
                Event::Injected(at) => (bands[at].from, bands[at].until) = (x, f64::MAX),
                Event::Healed(at) => bands[at].until = x,
                Event::Start(at) => marks[at].left = x,
                Event::End(at) => marks[at].right = x,
            }
            self.moments.push((time, x));
            last = Some(event);
        }
        let headings = scene.bands.iter().map(heading_width);
        let width = headings.fold(WIDTH.max(left + x + GAP), f64::max);
        let scale = ((width - left) / (x + GAP)).min(1.5);
        let spread = |x: &mut f64| *x = (left + x.min(width) * scale).min(width);
        for it in &mut bands {
            [&mut it.began, &mut it.from, &mut it.until]
                .into_iter()
                .for_each(spread);
        }
        for it in &mut marks {
            [&mut it.left, &mut it.right].into_iter().for_each(spread);
        }
        self.moments.iter_mut().for_each(|it| spread(&mut it.1));
        self.moments.push((Nanos(u64::MAX), width));
        (self.width, self.bands, self.marks) = (width, bands, marks);
    }

    fn place_down(&mut self, scene: &Scene<'_>, left: f64) {
        let mut y = 2.0;
        for (band, place) in scene.bands.iter().zip(&mut self.bands) {
            place.top = y;
            y += HEAD_LINE * if band.detail.is_empty() { 1.0 } else { 2.0 } + 8.0;
        }
        for lane in 0..scene.lanes.len() {
            let own = (0..scene.marks.len()).filter(|at| scene.marks[*at].lane == lane);
            let own = Vec::from_iter(own);
            let tallest = own.iter().map(|at| height(&scene.marks[*at]));
            let row = tallest.fold(0.0, f64::max) + 4.0;
            // Calls that overlap get rows of their own. These are the right ends of the rows.
            let mut rows: Vec<f64> = Vec::new();
            for at in own {
                let (area, height) = (&mut self.marks[at], height(&scene.marks[at]));
                let free = rows.iter().position(|end| *end < area.left);
                let free = free.unwrap_or(rows.len());
                rows.resize(rows.len().max(free + 1), 0.0);
                rows[free] = area.right;
                area.top = y + GAP + free as f64 * row + (row - height) / 2.0;
                area.bottom = area.top + height;
            }
            let bottom = y + (rows.len() as f64 * row).max(GAP) + 2.0 * GAP;
            self.lanes.push(Area {
                left,
                right: self.width,
                top: y,
                bottom,
            });
            y = bottom;
        }
        self.height = y;
    }
}

fn events(scene: &Scene<'_>) -> Vec<(Nanos, Event)> {
    let mut all = Vec::new();
    for (at, Band { fault, .. }) in scene.bands.iter().enumerate() {
        let injected = fault.injected.unwrap_or(fault.began).max(fault.began);
        all.extend([
            (fault.began, Event::Began(at)),
            (injected, Event::Injected(at)),
        ]);
        all.extend(fault.healed.map(|it| (it.max(injected), Event::Healed(at))));
    }
    for (at, mark) in scene.marks.iter().enumerate() {
        all.extend([
            (mark.from, Event::Start(at)),
            (mark.until.max(mark.from), Event::End(at)),
        ]);
    }
    all.sort_by_key(|it| it.0);
    all
}

/// Returns the room for the words above a band, in the widest of the usual fonts.
pub(super) fn heading_width(band: &Band<'_>) -> f64 {
    let length = |text: &str| text.chars().count() as f64;
    let first = length(&band.name) * 8.4 + length(&band.when) * 7.3 + 2.0 * GAP;
    first.max(length(&band.detail) * 7.2)
}

fn width(mark: &Mark) -> f64 {
    let line = |(class, words): (&str, &str)| {
        let each = match class {
            "when" => 6.0,
            "harm" => 7.8,
            _ => 7.2,
        };
        words.chars().count() as f64 * each
    };
    mark.lines().map(line).fold(0.0, f64::max) + GAP
}

fn height(mark: &Mark) -> f64 {
    mark.lines().count() as f64 * BOX_LINE + 9.0
}
