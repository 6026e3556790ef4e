//! Random choices that spread evenly. A hunt has time for few clusters, so independent draws would repeat some values and miss
//! others. The sampler therefore prefers the value that was drawn least often, for its weight.

use std::collections::BTreeMap;

use generator::Seed;

/// How often each value of each setting was drawn, by `setting=value`.
pub(super) type Drawn = BTreeMap<String, u64>;

/// The source of a hunt's choices.
pub(super) struct Sampler {
    seed: Seed,
    draws: u64,
    /// What earlier hunts have drawn.
    earlier: Drawn,
    /// What this hunt has drawn.
    pub(super) drawn: Drawn,
}

impl Sampler {
    /// Returns a sampler that continues after the draws of earlier hunts.
    pub(super) fn new(seed: Seed, earlier: Drawn) -> Self {
        Self {
            seed,
            draws: 0,
            earlier,
            drawn: Drawn::new(),
        }
    }

    /// Returns a new seed.
    pub(super) fn seed(&mut self) -> Seed {
        self.draws += 1;
        self.seed.nth(self.draws)
    }

    /// Returns true with this probability.
    pub(super) fn chance(&mut self, probability: f64) -> bool {
        self.uniform() < probability
    }

    /// Returns the position of one of the values of a setting. Each value has a name and a weight.
    pub(super) fn position<N: AsRef<str>>(
        &mut self,
        setting: &str,
        values: impl IntoIterator<Item = (N, f64)>,
    ) -> Option<usize> {
        self.least(setting, values, 0.0)
    }

    /// Does the same for values that cost much time. One of little weight never comes first.
    pub(super) fn share<N: AsRef<str>>(
        &mut self,
        setting: &str,
        values: impl IntoIterator<Item = (N, f64)>,
    ) -> Option<usize> {
        self.least(setting, values, 1.0)
    }

    fn least<N: AsRef<str>>(
        &mut self,
        setting: &str,
        values: impl IntoIterator<Item = (N, f64)>,
        head: f64,
    ) -> Option<usize> {
        let scored = values.into_iter().enumerate().map(|(at, (name, weight))| {
            let key = format!("{setting}={}", name.as_ref());
            let score = (self.times(&key) as f64 + head + self.uniform()) / weight;
            (score, at, key)
        });
        let (_, at, key) = scored.min_by(|a, b| a.0.total_cmp(&b.0))?;
        *self.drawn.entry(key).or_default() += 1;
        Some(at)
    }

    /// Returns one of these words, each of which has a weight.
    pub(super) fn word(&mut self, setting: &str, words: &[(&'static str, f64)]) -> &'static str {
        self.weighted(setting, words).unwrap_or_default()
    }

    /// Returns one of these values, each of which has a weight.
    pub(super) fn weighted<T: Clone + serde::Serialize>(
        &mut self,
        setting: &str,
        of: &[(T, f64)],
    ) -> Option<T> {
        let named = of.iter().map(|(value, weight)| (name(value), *weight));
        self.position(setting, named).map(|at| of[at].0.clone())
    }

    /// Returns one of these values, which have equal weights.
    pub(super) fn one<T: Clone + serde::Serialize>(
        &mut self,
        setting: &str,
        of: &[T],
    ) -> Option<T> {
        let named = of.iter().map(|value| (name(value), 1.0));
        self.position(setting, named).map(|at| of[at].clone())
    }

    /// Returns about half of these values, and at least one.
    pub(super) fn some<T: Clone>(&mut self, of: &[T]) -> Vec<T> {
        let sure = (self.uniform() * of.len() as f64) as usize;
        let all = of.iter().enumerate();
        let kept = all.filter(|(at, _)| *at == sure || self.chance(0.4));
        kept.map(|(_, value)| value.clone()).collect()
    }

    /// Counts a value that was chosen otherwise. Returns how often it came before.
    pub(super) fn visit(&mut self, setting: &str, value: &str) -> u64 {
        let before = self.times(&format!("{setting}={value}"));
        self.put_off(setting, value, 1);
        before
    }

    /// Returns how often this hunt has counted a value.
    pub(super) fn own(&self, setting: &str, value: &str) -> u64 {
        self.drawn
            .get(&format!("{setting}={value}"))
            .map_or(0, |n| *n)
    }

    fn times(&self, key: &str) -> u64 {
        let [earlier, own] = [&self.earlier, &self.drawn].map(|it| it.get(key).map_or(0, |n| *n));
        earlier.saturating_add(own)
    }

    /// Lets a value sit out some rounds.
    pub(super) fn put_off(&mut self, setting: &str, value: &str, rounds: u64) {
        *self.drawn.entry(format!("{setting}={value}")).or_default() += rounds;
    }

    fn uniform(&mut self) -> f64 {
        (self.seed().0 >> 11) as f64 / (1u64 << 53) as f64
    }
}

/// Returns a plain value as a user writes it.
pub(super) fn name(value: &impl serde::Serialize) -> String {
    let text = serde_json::to_string(value).unwrap_or_default();
    text.trim_matches('"').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_comes_once_before_any_comes_twice_even_across_hunts() {
        let all = [1, 2, 3, 4, 5, 6];
        let mut first = Sampler::new(Seed(1), Drawn::new());
        let mut seen = Vec::from_iter((0..4).filter_map(|_| first.one("n", &all)));
        let mut second = Sampler::new(Seed(1), first.drawn);
        seen.extend((0..2).filter_map(|_| second.one("n", &all)));
        seen.sort_unstable();
        assert_eq!(seen, all);
    }

    #[test]
    fn weights_decide_the_shares() {
        let mut sampler = Sampler::new(Seed(2), Drawn::new());
        let words = (0..400).map(|_| sampler.word("w", &[("a", 3.0), ("b", 1.0)]));
        let often = words.filter(|word| *word == "a").count();
        assert!((298..=302).contains(&often), "{often}");
    }
}
