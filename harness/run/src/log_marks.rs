//! Tells when the lines of a log were written, from the sizes that the log had during the run. That needs no timestamps in the log,
//! and no clock of the node, which a fault may have changed.

use std::collections::BTreeMap;

use analysis::health::Written;
use control::{Command, Remote};
use history::Nanos;
use parking_lot::{Mutex, MutexGuard};

/// The time that a node gets to tell the sizes.
const SIZE_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(10);

/// The size of a log at some moment between two times.
#[derive(Debug, Clone, Copy)]
struct Mark {
    size: u64,
    /// The last time at which the log was known to have this size, and the first.
    asked: Nanos,
    answered: Nanos,
}

/// The marks of each log of each node, with growing sizes.
#[derive(Debug, Default)]
pub(super) struct Marks(Mutex<BTreeMap<(String, String), Vec<Mark>>>);

impl Marks {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(String, String), Vec<Mark>>> {
        self.0.lock()
    }

    /// Notes the sizes of these logs of a node. Returns them and those of the files in `folder`, unless the node does not answer.
    pub(super) fn take(
        &self,
        remote: &dyn Remote,
        logs: &[String],
        folder: Option<&str>,
        root: bool,
        now: impl Fn() -> Nanos,
    ) -> Option<BTreeMap<String, u64>> {
        let words = ["stat", "-Lc", "%s %n", "--"].map(str::to_owned);
        let words = words.into_iter().chain(logs.iter().cloned());
        let ask = match folder {
            Some(folder) => Command::script(
                r#"folder=$1; shift; exec "$@" "$folder"/*"#,
                [folder.to_owned()].into_iter().chain(words),
            ),
            None => Command::new(words),
        };
        let asked = now();
        let said = remote
            .exec(&Command {
                root,
                ..ask.idempotent().deadline(SIZE_TIMEOUT)
            })
            .ok()?;
        let (said, answered, mut sizes) = (said.text(), now(), BTreeMap::new());
        for (size, log) in said.lines().filter_map(|line| line.split_once(' ')) {
            if let Ok(size) = size.parse() {
                let mark = Mark {
                    size,
                    asked,
                    answered,
                };
                if logs.iter().any(|it| it == log) {
                    self.add(&remote.node().name, log, mark);
                }
                sizes.insert(log.to_owned(), size);
            }
        }
        Some(sizes)
    }

    fn add(&self, node: &str, log: &str, mark: Mark) {
        let mut all = self.lock();
        let marks = all.entry((node.to_owned(), log.to_owned())).or_default();
        match marks.last_mut() {
            Some(last) if last.size == mark.size => last.asked = last.asked.max(mark.asked),
            // Another thread has asked at the same time, and has seen more.
            Some(last) if last.size > mark.size && mark.asked <= last.answered => {}
            // The log was rotated.
            Some(last) if last.size > mark.size => *marks = vec![mark],
            _ => marks.push(mark),
        }
    }

    /// Forgets the earlier sizes of a log, because they were those of another file.
    pub(super) fn keep_last(&self, node: &str, log: &str) {
        if let Some(marks) = self.lock().get_mut(&(node.to_owned(), log.to_owned())) {
            marks.drain(..marks.len().saturating_sub(1));
        }
    }

    /// Returns when the byte was written that is this far from the end of a log, as it was at the last mark.
    pub(super) fn written(&self, node: &str, log: &str, from_end: u64) -> Option<Written> {
        let size = self
            .lock()
            .get(&(node.to_owned(), log.to_owned()))?
            .last()?
            .size;
        self.written_at(node, log, size.checked_sub(from_end)?)
    }

    /// Returns when the byte at this offset of a log was written.
    pub(super) fn written_at(&self, node: &str, log: &str, offset: u64) -> Option<Written> {
        let all = self.lock();
        let marks = all.get(&(node.to_owned(), log.to_owned()))?;
        let (before, after) = marks.split_at(marks.partition_point(|mark| mark.size <= offset));
        let earliest = before.last().map_or(Nanos(0), |mark| mark.asked);
        Some(Written(earliest, after.first()?.answered))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_was_written_between_the_marks_around_it_and_a_rotation_forgets_them() {
        let marks = Marks::default();
        let add = |size, at| {
            let (asked, answered) = (Nanos(at), Nanos(at + 1));
            let mark = Mark {
                size,
                asked,
                answered,
            };
            marks.add("n1", "db.log", mark);
        };
        for (size, at) in [(100, 10), (150, 20), (150, 30), (150, 40), (170, 50)] {
            add(size, at);
        }
        let of = |from_end| {
            marks
                .written("n1", "db.log", from_end)
                .map(|it| (it.0.0, it.1.0))
        };
        assert_eq!(
            [of(90), of(30), of(5), of(171)],
            [Some((0, 11)), Some((10, 21)), Some((40, 51)), None]
        );
        add(20, 60);
        assert_eq!(of(5), Some((0, 61)));
        assert_eq!(marks.written("n2", "db.log", 5), None);
    }
}
