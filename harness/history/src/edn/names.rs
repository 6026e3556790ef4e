//! A small cache that interns names, such as keywords, while a history is parsed. Equal names then share one allocation.

use std::sync::Arc;

/// The number of names that the cache holds.
const SLOTS: usize = 512;
/// The maximum length of a cached name. Longer names seldom occur twice.
const LONGEST: usize = 32;

/// A cache of recent names. Its size is fixed: two names that hash to the same slot replace each other.
pub(crate) struct Names(Box<[Option<Arc<str>>]>);

impl Default for Names {
    fn default() -> Self {
        Self(vec![None; SLOTS].into())
    }
}

impl Names {
    /// Returns a cache without slots, for texts that are too short to benefit from one.
    pub(crate) fn forgotten() -> Self {
        Self(Box::default())
    }

    /// Returns a shared copy of this name; `None` if it is not UTF-8.
    pub(crate) fn get(&mut self, name: &[u8]) -> Option<Arc<str>> {
        if name.len() > LONGEST || self.0.is_empty() {
            return std::str::from_utf8(name).ok().map(Arc::from);
        }
        // This is the FNV-1a hash. Crafted input can cause collisions, but their only effect is that parsing gets slower.
        let hash = name.iter().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3)
        });
        let slot = &mut self.0[(hash >> 32) as usize % SLOTS];
        match slot {
            Some(known) if known.as_bytes() == name => Some(Arc::clone(known)),
            _ => {
                let fresh: Arc<str> = Arc::from(std::str::from_utf8(name).ok()?);
                *slot = Some(Arc::clone(&fresh));
                Some(fresh)
            }
        }
    }
}
