//! The seed: the single number that determines all random choices of a run.
//!
//! The parts of a run do not share one stream of random numbers. If they did, an extra draw in one part would change all later
//! choices of the other parts. Instead, each part derives its own seed from the run's seed and the part's name. So one part can
//! change while the others stay the same.

use std::fmt;

use rand::SeedableRng;

/// A seed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Seed(pub u64);

/// The random number generator of schism. For the same seed, it gives the same numbers on every machine and in every version.
pub type Rng = rand_pcg::Pcg64Mcg;

impl Seed {
    /// Returns the seed for the part of the run that is called `label`. The new seed depends only on `self` and `label`.
    #[must_use]
    pub fn derive(self, label: &str) -> Self {
        // The hash function is FNV-1a. The last step of SplitMix64 then mixes the bits, so that similar names get very
        // different seeds.
        let hash = label
            .bytes()
            .fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| {
                (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
            });
        Self(mix(self.0 ^ mix(hash)))
    }
    /// Returns the seed of the `n`th of several similar parts.
    #[must_use]
    pub fn nth(self, n: u64) -> Self {
        Self(mix(mix(self.0).wrapping_add(n)))
    }
    /// Returns the random number generator for this seed.
    pub fn rng(self) -> Rng {
        Rng::seed_from_u64(self.0)
    }
}

/// Shows the seed as users type it: a decimal number.
impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl std::str::FromStr for Seed {
    type Err = std::num::ParseIntError;
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.parse().map(Self)
    }
}

/// Mixes the bits of a number as in SplitMix64 (Steele, Lea, Flood 2014).
fn mix(n: u64) -> u64 {
    let n = n.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let n = (n ^ (n >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let n = (n ^ (n >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    n ^ (n >> 31)
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::*;

    #[test]
    fn parts_with_different_names_draw_different_numbers() {
        let run = Seed(1);
        let draw = |seed: Seed| seed.rng().random::<u64>();
        assert_eq!(draw(run.derive("mix")), draw(run.derive("mix")));
        assert_ne!(draw(run.derive("mix")), draw(run.derive("stagger")));
        assert_ne!(draw(run.nth(0)), draw(run.nth(1)));
        assert_ne!(draw(run.derive("mix")), draw(Seed(2).derive("mix")));
    }

    #[test]
    fn the_numbers_of_a_seed_never_change() {
        let mut rng = Seed(45100).derive("mix").rng();
        let drawn: Vec<u8> = (0..8).map(|_| rng.random_range(0..100)).collect();
        assert_eq!(drawn, [76, 39, 79, 90, 45, 66, 1, 49]);
    }
}
