//! Versions of servers: how they are ordered, and which one a user means.

use std::{cmp::Ordering, fmt};

/// The word for the newest release.
pub(super) const LATEST: &str = "latest";

/// A version, such as `3.6.0`, `3.6.0-rc.1` or `valkey-9.1.0`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Version(String);

impl Version {
    /// Returns the version with this text.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// Returns the numbers of the version: `[3, 6, 0]` for `3.6.0-rc.1`.
    pub fn numbers(&self) -> Vec<u64> {
        let numbers = self.plain().split('.');
        numbers.map_while(|part| part.parse().ok()).collect()
    }

    /// Returns the first two numbers.
    pub fn series(&self) -> [u64; 2] {
        let numbers = self.numbers();
        [0, 1].map(|i| numbers.get(i).copied().unwrap_or_default())
    }

    /// Returns what precedes the numbers: `valkey-`.
    pub fn prefix(&self) -> &str {
        let digit = self.0.find(|c: char| c.is_ascii_digit());
        &self.0[..digit.unwrap_or(self.0.len())]
    }

    /// Returns the numbers with their dots.
    fn plain(&self) -> &str {
        let rest = &self.0[self.prefix().len()..];
        let end = rest.find(|c: char| !c.is_ascii_digit() && c != '.');
        &rest[..end.unwrap_or(rest.len())]
    }

    /// Returns whether nothing follows the numbers, as `-rc.1` would.
    pub(super) fn is_final(&self) -> bool {
        self.prefix().len() + self.plain().len() == self.0.len()
    }

    /// Returns the version among `offered` that `asked` means. That is the same version if there is one. Otherwise it is the newest
    /// one that begins with the numbers of `asked`, so that `17` means the newest 17.x. `latest` is never a pre-release.
    pub(super) fn meant<'a>(asked: &str, offered: &'a [Self]) -> Option<&'a Self> {
        let wanted = Self::new(asked);
        let numbers = wanted.numbers();
        let fits = |one: &&Self| match asked {
            LATEST => one.is_final(),
            _ => !numbers.is_empty() && wanted.is_final() && one.numbers().starts_with(&numbers),
        };
        let newest = offered.iter().filter(fits);
        let same = offered.iter().find(|one| **one == wanted);
        same.or_else(|| newest.max_by_key(|one| (one.is_final(), *one)))
    }
}

impl Ord for Version {
    fn cmp(&self, other: &Self) -> Ordering {
        let key = |one: &Self| (one.numbers(), one.is_final(), one.0.len());
        key(self).cmp(&key(other)).then(self.0.cmp(&other.0))
    }
}

impl PartialOrd for Version {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_means_itself_or_the_newest_that_begins_so() {
        let offered = "12.3 12.22.0-beta.9 12.22.0-beta.15 15.2 15.20 15.9 17.0 17.10 18rc1";
        let offered: Vec<Version> = offered.split(' ').map(Version::new).collect();
        for (asked, meant) in [
            ("15.2", Some("15.2")),
            ("15", Some("15.20")),
            ("12", Some("12.3")),
            ("12.22", Some("12.22.0-beta.15")),
            ("latest", Some("17.10")),
            ("18rc1", Some("18rc1")),
            ("17.1", None),
            ("17.0-rc.1", None),
            ("newest", None),
        ] {
            let found = Version::meant(asked, &offered).map(Version::to_string);
            assert_eq!(found.as_deref(), meant, "{asked}");
        }
    }

    #[test]
    fn numbers_are_read_between_a_prefix_and_a_suffix() {
        let version = Version::new("valkey-9.1.0-rc.1");
        assert_eq!(version.prefix(), "valkey-");
        assert_eq!(version.numbers(), [9, 1, 0]);
        assert!(version < Version::new("valkey-9.1.0"));
    }
}
