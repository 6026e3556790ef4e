//! The generator of unique numbers in the state machine of the embedded store.

/// The last number that was returned.
#[derive(Debug, Default, Hash)]
pub(super) struct Ids(i64);

impl Ids {
    /// Returns the next number.
    pub(super) fn next(&mut self) -> i64 {
        self.0 += 1;
        self.0
    }
}
