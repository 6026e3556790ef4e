//! Spreads a workload over many keys. Each group of workers makes a limited number of calls to one key, and then moves on to
//! the next key.
//!
//! Linearizability is local (Herlihy & Wing 1990): it can be checked for each key separately. The check is most expensive where
//! many calls overlap. Workloads therefore use many keys, with few workers and a limited number of calls for each key. The
//! history of each key is then small enough to be checked.

use history::{Event, Operation};

use super::any::Wait;
use crate::{Context, Generator, Next, Workers};

/// The generator that [`per_key`] returns.
#[derive(Debug, Clone)]
pub struct PerKey<K, F, G> {
    size: usize,
    keys: Option<K>,
    make: F,
    groups: Vec<(Workers, Option<G>)>,
    first: usize,
}

/// Returns a generator that splits the workers into groups of `size`. Each group takes the next key, runs the generator
/// `make(key)` to its end, and takes another key. If the workers cannot be divided evenly, the last group is smaller. The whole
/// generator is done when there are no more keys and every group has finished its last key.
///
/// # Panics
/// If `size` is zero.
pub fn per_key<K, F, G>(size: usize, keys: K, make: F) -> PerKey<K::IntoIter, F, G>
where
    K: IntoIterator,
    F: FnMut(K::Item) -> G,
{
    assert!(size > 0, "a group needs a worker");
    PerKey {
        size,
        keys: Some(keys.into_iter()),
        make,
        groups: Vec::new(),
        first: 0,
    }
}

impl<O, K, F, G> Generator<O> for PerKey<K, F, G>
where
    O: Operation,
    K: Iterator + Send,
    F: FnMut(K::Item) -> G + Send,
    G: Generator<O>,
{
    fn next(&mut self, cx: &Context) -> Next<O::Call> {
        if self.groups.is_empty() {
            let mut left = cx.workers;
            while !left.is_empty() {
                let group = left.first(self.size);
                left = left.without(&group);
                self.groups.push((group, None));
            }
        }
        let mut wait = Wait::default();
        for turn in 0..self.groups.len() {
            let at = (self.first + turn) % self.groups.len();
            let (workers, current) = &mut self.groups[at];
            let cx = cx.narrow(workers);
            if cx.free.is_empty() {
                wait.busy();
                continue;
            }
            loop {
                if current.is_none() {
                    *current = self
                        .keys
                        .as_mut()
                        .and_then(Iterator::next)
                        .map(&mut self.make);
                    if current.is_none() {
                        self.keys = None;
                        break;
                    }
                }
                match current.next(&cx) {
                    Next::Done => {}
                    found @ (Next::Call(..) | Next::Log(_)) => {
                        self.first = at + 1;
                        return found;
                    }
                    other => {
                        wait.add(&other);
                        break;
                    }
                }
            }
        }
        wait.answer()
    }

    fn update(&mut self, cx: &Context, event: &Event<O>) {
        let worker = cx.worker(event.process);
        for (workers, current) in &mut self.groups {
            if workers.contains(worker) {
                current.update(&cx.narrow(workers), event);
            }
        }
    }
}
