//! The request that `schism node spoil` receives: which files to damage, and with which kind of damage. The
//! subcommand `apply` carries out the request, and the subcommand `undo` repairs the damage.

use std::path::PathBuf;

use serde::Deserialize;

use crate::answer::Failure;

/// The longest time to wait before an old version of a chunk is restored.
const LONGEST_WAIT_MS: u64 = 60_000;
/// The size of the pieces that `undo` restores, in bytes. A chunk cannot be smaller than a piece.
pub(super) const PIECE: u64 = 4096;

/// A request for damage.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Request {
    /// The directory that records how to undo the damage. `apply` creates it, and `undo` removes it. The directory should be on
    /// the same disk as the damaged files, so that it survives the same failures.
    pub(super) record: PathBuf,
    /// Files, or directories with files at any depth. Symbolic links are not followed.
    pub(super) paths: Vec<PathBuf>,
    /// A suffix of file names: in directories, only files with this suffix are damaged.
    #[serde(default)]
    pub(super) ending: String,
    /// The size of a chunk in bytes.
    pub(super) chunk: u64,
    /// The index of this node's stripe, from zero. A stripe is the part of each file that one node may damage. For example, with
    /// three stripes, each stripe has every third chunk.
    pub(super) index: u64,
    /// How many stripes there are.
    pub(super) of: u64,
    /// The seed of all random choices.
    pub(super) seed: u64,
    /// The probability of damage for each chunk of the stripe. If the stripe has any chunks with data, at least one of them is
    /// damaged.
    pub(super) probability: f64,
    /// The kind of damage.
    pub(super) damage: Damage,
}

/// A kind of damage to a chunk.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(super) enum Damage {
    /// Flips some bits.
    Flip {
        /// The number of bits.
        bits: u32,
    },
    /// Cuts off the end. This is only possible for the last chunk of a file.
    Truncate {
        /// The largest number of bytes to cut off.
        bytes: u64,
    },
    /// Restores the version that the chunk had when the request came.
    Stale {
        /// The time to wait before restoring it, in milliseconds.
        after_ms: u64,
    },
    /// Overwrites the chunk with another chunk of the same file. If there are several stripes, the other chunk comes from a
    /// different stripe.
    Misplace {},
}

impl Request {
    /// Rejects requests with invalid values.
    pub(super) fn check(&self) -> Result<(), Failure> {
        let refuse = |reason: &str| Err(Failure(format!("the request is invalid: {reason}")));
        if let Some(path) = self
            .paths
            .iter()
            .chain([&self.record])
            .find(|p| !p.is_absolute())
        {
            return refuse(&format!("{} is not an absolute path", path.display()));
        }
        if self.paths.is_empty() {
            return refuse("it names no files");
        }
        if self.chunk < PIECE || !self.chunk.is_multiple_of(PIECE) {
            return refuse(&format!(
                "`chunk` must be a positive multiple of {PIECE} bytes"
            ));
        }
        if self.index >= self.of {
            return refuse("`index` must be below `of`");
        }
        if !(0.0..=1.0).contains(&self.probability) {
            return refuse("`probability` must be from 0 to 1");
        }
        match self.damage {
            Damage::Flip { bits: 0 } => refuse("`bits` must be at least 1"),
            Damage::Flip { bits } if u64::from(bits) > self.chunk => {
                refuse("`bits` must not exceed the number of bytes in a chunk")
            }
            Damage::Truncate { bytes: 0 } => refuse("`bytes` must be at least 1"),
            Damage::Stale { after_ms } if after_ms > LONGEST_WAIT_MS => {
                refuse("a stale copy can be at most one minute old")
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(change: impl FnOnce(&mut Request)) -> bool {
        let mut request = Request {
            record: "/r".into(),
            paths: vec!["/d".into()],
            ending: String::new(),
            chunk: 8192,
            index: 0,
            of: 1,
            seed: 1,
            probability: 0.5,
            damage: Damage::Misplace {},
        };
        request.check().unwrap();
        change(&mut request);
        request.check().is_err()
    }

    #[test]
    fn invalid_requests_are_refused() {
        assert!(refused(|r| r.paths = vec!["data".into()]));
        assert!(refused(|r| r.paths.clear()));
        assert!(refused(|r| r.chunk = 5000));
        assert!(refused(|r| r.chunk = 0));
        assert!(refused(|r| r.index = 1));
        assert!(refused(|r| r.probability = f64::NAN));
        assert!(refused(|r| r.damage = Damage::Flip { bits: 0 }));
        assert!(refused(|r| r.damage = Damage::Flip { bits: 9000 }));
        assert!(refused(|r| r.damage = Damage::Truncate { bytes: 0 }));
        assert!(refused(|r| r.damage = Damage::Stale { after_ms: 600_000 }));
    }
}
