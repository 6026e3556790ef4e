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
        label: "file operations struck",
    },
    Kind {
        is_line: true,
        names: ["log line", "log lines"],
        label: "log lines struck",
    },
];

impl Kind {
    fn share(&self, some: usize, all: usize) -> String {
        format!(
            "{some} of {}",
            count(all as u64, self.names[0], self.names[1])
        )
    }
}

/// The moments that were seen, each with whether a fault struck there.
#[derive(Debug, Clone, Default)]
pub struct Moments(BTreeMap<String, bool>);

impl Moments {
    /// Collects moments by their text.
    pub fn of<'a>(all: impl IntoIterator<Item = (&'a str, bool)>) -> Self {
        let mut merged = BTreeMap::new();
        for (moment, is_struck) in all {
            let parts = moment.split_inclusive(['/', ' ']);
            let masked = parts.map(|part| if part.contains(OWN) { "*" } else { part });
            *merged.entry(masked.collect()).or_default() |= is_struck;
        }
        Self(merged)
    }

    pub(super) fn of_map(map: &Map) -> Self {
        Self::of(
            map.iter()
                .map(|(moment, ways)| (moment.as_str(), ways.values().any(|tries| tries.0 > 0))),
        )
    }

    /// Returns for file operations and for log lines, if any were seen, how many were struck and how many seen.
    fn each(&self) -> impl Iterator<Item = (&'static Kind, usize, usize)> {
        KINDS.iter().filter_map(|kind| {
            let own = self
                .0
                .iter()
                .filter(|it| it.0.starts_with("log ") == kind.is_line);
            let (seen, struck) = (own.clone().count(), own.filter(|it| *it.1).count());
            (seen > 0).then_some((kind, struck, seen))
        })
    }

    /// Says how many were struck: `struck at 30 of 34 file operations and 12 of 120 log lines`.
    pub fn words(&self) -> String {
        let each = Vec::from_iter(
            self.each()
                .map(|(kind, struck, seen)| kind.share(struck, seen)),
        );
        match each.is_empty() {
            true => "no moments seen".to_owned(),
            false => format!("live faults struck at {}", each.join(" and ")),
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
        let moments = Moments::of([
            ("sync streams/schism_queue/meta", false),
            ("sync streams/KV_schism_register/meta", true),
            ("sync streams/schism_queue/meta while starting", false),
            ("log saved snapshot", true),
        ]);
        assert_eq!(
            moments.words(),
            "live faults struck at 1 of 2 file operations and 1 of 1 log line"
        );
        assert_eq!(moments.spared(), "1 of 2 file operations");
    }
}
