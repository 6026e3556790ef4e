//! Decides whether a register is 2-atomic: in some order of the calls, every read returns the last value written or the one
//! before it. The check takes O(n log n + c·n) time for n calls, where c is the largest number of concurrent writes.
//!
//! The algorithm is limited backtracking, from Golab, Hurwitz & Li, "On the k-atomicity-verification problem" (ICDCS 2013),
//! section III. It builds the order of the writes from the end to the beginning:
//! - It guesses which of the remaining writes is the last one. A write has *certainly happened* once it has ended, or once a
//!   read of its value has ended. A write W can be the last one if no other remaining write began after W had certainly happened.
//! - If a read began after the guessed write had certainly happened, the read comes after that write in the order. All such reads
//!   must therefore return the value of the guessed write, or the value of the write before it.
//! - If some of these reads return another value, the write of that value must come directly before the guessed one. The same
//!   step is then repeated for that write.
//! - If these reads return two or more other values, the guess was wrong.
//!
//! A guess and the chain of writes that it forces form an *epoch*. The epoch ends when no further write is forced, and a finished
//! epoch never needs to be undone. The search tries each possible guess for a limited number of steps, and doubles the limit if no
//! guess succeeds. So a guess that takes long to fail cannot delay a guess that succeeds quickly.

use super::clusters::Cluster;

pub(super) fn is_two_atomic(clusters: &[Cluster]) -> bool {
    let mut search = Search::new(clusters);
    loop {
        let Some(last) = search.by_start.last() else {
            return true;
        };
        let begun = clusters[search.by_start.items[last]].start;
        let mut guesses: Vec<usize> = vec![search.by_start.items[last]];
        let mut at = search.by_end.last();
        while let Some(place) = at {
            let i = search.by_end.items[place];
            if clusters[i].end < begun {
                break;
            }
            if i != guesses[0] {
                guesses.push(i);
            }
            at = search.by_end.before(place);
        }
        let mut limit = 16;
        'epoch: loop {
            let mut open = Vec::new();
            for guess in guesses {
                let mark = search.removed.len();
                match search.epoch(guess, limit) {
                    Epoch::Done => break 'epoch,
                    Epoch::Stuck => {}
                    Epoch::Limit => open.push(guess),
                }
                search.restore(mark);
            }
            if open.is_empty() {
                return false;
            }
            guesses = open;
            limit *= 2;
        }
    }
}

enum Epoch {
    Done,
    Stuck,
    Limit,
}

struct Search<'a> {
    clusters: &'a [Cluster],
    by_start: List,
    by_end: List,
    /// The reads in the order of their starts. Each read is stored as the position of its cluster in `clusters`. A cluster is a
    /// value with its write and its reads.
    reads: List,
    read_starts: Vec<i64>,
    /// For each cluster, the positions of its reads in `reads`.
    places: Vec<Vec<usize>>,
    removed: Vec<usize>,
}

impl<'a> Search<'a> {
    fn new(clusters: &'a [Cluster]) -> Self {
        let sorted = |by: fn(&Cluster) -> i64| {
            let mut items: Vec<usize> = (0..clusters.len()).collect();
            items.sort_by_key(|i| by(&clusters[*i]));
            List::new(items, clusters.len())
        };
        let reads = clusters.iter().enumerate();
        let mut reads: Vec<(i64, usize)> = reads
            .flat_map(|(i, c)| c.reads.iter().map(move |read| (read.start, i)))
            .collect();
        reads.sort_unstable();
        let mut places = vec![Vec::new(); clusters.len()];
        for (place, (_, i)) in reads.iter().enumerate() {
            places[*i].push(place);
        }
        Self {
            clusters,
            by_start: sorted(|c| c.start),
            by_end: sorted(|c| c.end),
            read_starts: reads.iter().map(|(start, _)| *start).collect(),
            reads: List::new(reads.into_iter().map(|(_, i)| i).collect(), 0),
            places,
            removed: Vec::new(),
        }
    }

    /// Places the write `last` after all other remaining writes. If this forces another write to come directly before `last`,
    /// places that write next, and so on.
    fn epoch(&mut self, mut last: usize, limit: usize) -> Epoch {
        let mut steps = 0;
        loop {
            self.remove(last);
            steps += 1 + self.places[last].len();
            let certain = self.clusters[last].end;
            let rival = self.by_start.last().map(|at| self.by_start.items[at]);
            if rival.is_some_and(|other| certain < self.clusters[other].start) {
                return Epoch::Stuck;
            }
            let mut forced = None;
            let mut at = self.reads.last();
            while let Some(place) = at.filter(|place| self.read_starts[*place] > certain) {
                let of = self.reads.items[place];
                if *forced.get_or_insert(of) != of {
                    return Epoch::Stuck;
                }
                steps += 1;
                at = self.reads.before(place);
            }
            match forced {
                None => return Epoch::Done,
                Some(_) if steps > limit => return Epoch::Limit,
                Some(next) => last = next,
            }
        }
    }

    fn remove(&mut self, cluster: usize) {
        self.by_start.unlink(self.by_start.place[cluster]);
        self.by_end.unlink(self.by_end.place[cluster]);
        for place in &self.places[cluster] {
            self.reads.unlink(*place);
        }
        self.removed.push(cluster);
    }

    /// Undoes the latest removals, in reverse order, until `removed` has only `mark` entries.
    fn restore(&mut self, mark: usize) {
        while self.removed.len() > mark {
            let cluster = self.removed.pop().expect("more than `mark` are left");
            for place in self.places[cluster].iter().rev() {
                self.reads.relink(*place);
            }
            self.by_end.relink(self.by_end.place[cluster]);
            self.by_start.relink(self.by_start.place[cluster]);
        }
    }
}

/// A doubly linked list where removed items can be restored (Knuth's dancing links).
struct List {
    items: Vec<usize>,
    /// The position of each item in `items`. Empty for a list in which items may repeat.
    place: Vec<usize>,
    /// The links. In `prev` and `next`, `items[i]` has the index `i + 1`. The first and the last index are sentinels.
    prev: Vec<usize>,
    next: Vec<usize>,
}

impl List {
    fn new(items: Vec<usize>, distinct: usize) -> Self {
        let mut place = vec![0; distinct];
        if distinct > 0 {
            for (at, i) in items.iter().enumerate() {
                place[*i] = at;
            }
        }
        let n = items.len() + 2;
        Self {
            items,
            place,
            prev: (0..n).map(|i| i.saturating_sub(1)).collect(),
            next: (0..n).map(|i| i + 1).collect(),
        }
    }

    fn last(&self) -> Option<usize> {
        self.before(self.items.len())
    }

    /// Returns the position before this one.
    fn before(&self, place: usize) -> Option<usize> {
        self.prev[place + 1].checked_sub(1)
    }

    fn unlink(&mut self, place: usize) {
        let (prev, next) = (self.prev[place + 1], self.next[place + 1]);
        (self.next[prev], self.prev[next]) = (next, prev);
    }

    fn relink(&mut self, place: usize) {
        let (prev, next) = (self.prev[place + 1], self.next[place + 1]);
        (self.next[prev], self.prev[next]) = (place + 1, place + 1);
    }
}
