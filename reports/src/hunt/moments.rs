//! Counts moments. The same file of another workload is the same moment, and log lines are counted apart, because there are many for one event.

use std::collections::BTreeMap;

use super::Map;
use crate::number::count;

/// The word that is part of each name which schism gives to a database, a stream or a table.
const OWN: &str = "schism";

struct Kind {
    is_line: bool,
    names: [&'static str; 2],
    label: &'static str,
}

const KINDS: [Kind; 2] = [
    Kind {
        is_line: false,
        names: ["file operation", "file operations"],
        label: "file operations hit",
    },
    Kind {
        is_line: true,
        names: ["log line", "log lines"],
        label: "log lines hit",
    },
];

fn is_line(moment: &str) -> bool {
    moment.starts_with("log ")
}

impl Kind {
    fn share(&self, some: usize, all: usize) -> String {
        format!(
            "{some} of {}",
            count(all as u64, self.names[0], self.names[1])
        )
    }
}

/// The attempts to strike at a moment.
#[derive(Debug, Clone, Copy, Default)]
pub struct Strikes {
    /// How often the fault struck.
    pub struck: u64,
    /// How many of those strikes hit all nodes of a cluster at once.
    pub on_all: u64,
    /// How often the moment did not come.
    pub not_reached: u64,
}

/// The moments that were seen, each with whether a fault struck there, and whether one did on all nodes.
#[derive(Debug, Clone, Default)]
pub struct Moments(BTreeMap<String, [bool; 2]>);

impl Moments {
    /// Collects the moments of a map.
    pub fn of(map: &Map) -> Self {
        let mut merged = BTreeMap::new();
        for (moment, ways) in map {
            let parts = moment.split_inclusive(['/', ' ']);
            let masked = parts.map(|part| if part.contains(OWN) { "*" } else { part });
            let [is_struck, on_all]: &mut [bool; 2] = merged.entry(masked.collect()).or_default();
            *is_struck |= ways.values().any(|it| it.struck > 0);
            *on_all |= ways.values().any(|it| it.on_all > 0);
        }
        Self(merged)
    }

    /// Returns for file operations and for log lines, if any were seen, how many were struck and how many seen.
    fn each(&self) -> impl Iterator<Item = (&'static Kind, usize, usize)> {
        KINDS.iter().filter_map(|kind| {
            let own = self.0.iter().filter(|it| is_line(it.0) == kind.is_line);
            let (seen, struck) = (own.clone().count(), own.filter(|it| it.1[0]).count());
            (seen > 0).then_some((kind, struck, seen))
        })
    }

    /// Says how many were struck: `struck at 30 of 34 file operations and 12 of 120 log lines`.
    pub fn words(&self) -> String {
        let files = self.0.iter().filter(|it| !is_line(it.0));
        let on_all = files.filter(|it| it.1[1]).count();
        let each =
            Vec::from_iter(self.each().map(
                |(kind, struck, seen)| match kind.share(struck, seen) {
                    share if kind.is_line || on_all == 0 => share,
                    share => format!("{share} ({on_all} on all nodes)"),
                },
            ));
        match each.is_empty() {
            true => "no trigger points seen".to_owned(),
            false => format!("live faults hit {}", each.join(" and ")),
        }
    }

    /// Says how many were not struck. The text is empty if all were.
    pub(super) fn spared(&self) -> String {
        let each = self.each().filter(|(_, struck, seen)| struck < seen);
        Vec::from_iter(each.map(|(kind, struck, seen)| kind.share(seen - struck, seen))).join(" · ")
    }

    /// Returns the figures for the page, each with its label.
    pub(super) fn tiles(&self) -> Vec<(String, &'static str)> {
        self.each()
            .map(|(kind, struck, seen)| (format!("{struck} of {seen}"), kind.label))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_schism_chose_do_not_count_and_lines_count_apart() {
        let tried = [
            ("sync streams/schism_queue/meta", 0),
            ("sync streams/KV_schism_register/meta", 1),
            ("sync streams/schism_queue/meta while starting", 0),
            ("log saved snapshot", 1),
        ];
        let map = tried.map(|(moment, struck)| {
            let strikes = Strikes {
                struck,
                on_all: struck,
                not_reached: 1,
            };
            (moment.to_owned(), [("kill".to_owned(), strikes)].into())
        });
        let moments = Moments::of(&map.into());
        assert_eq!(
            moments.words(),
            "live faults hit 1 of 2 file operations (1 on all nodes) and 1 of 1 log line"
        );
        assert_eq!(moments.spared(), "1 of 2 file operations");
    }
}
