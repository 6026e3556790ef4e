//! A stub that replaces the SSH session if schism is built without SSH. Opening a session always fails.

use std::time::Duration;

use super::{Endpoint, broken::Broken};
use crate::{Command, Error, Output};

/// A session that cannot exist.
pub(super) enum Session {}

impl Session {
    /// Returns an error that says how to build schism with SSH.
    pub(super) fn open(to: &Endpoint) -> Result<Self, Error> {
        let why = "this program was built without SSH: `cargo install --path .` builds it with all features";
        Err(to.unreachable(why.to_owned()))
    }

    /// Fails like [`Self::open`].
    pub(super) fn first(to: &mut Endpoint) -> Result<Self, Error> {
        Self::open(to)
    }

    /// Does nothing. It is never called, because there are no sessions.
    pub(super) fn exec(
        &self,
        _: (&str, &[u8]),
        _: &Command,
        _: Duration,
    ) -> Result<Output, Broken> {
        match *self {}
    }
}
