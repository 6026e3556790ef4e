//! The error table in the form that earlier releases made public.

use kit::Certainty;

use crate::errors::ROWS;

/// A SQLSTATE or a prefix of SQLSTATEs, and whether a commit that failed with it may have taken effect.
#[derive(Debug)]
pub struct State {
    /// A prefix of the SQLSTATE. If several entries match, the longest one counts.
    pub code: &'static str,
    /// Whether the commit may have taken effect.
    pub certainty: Certainty,
    /// The class of the error.
    pub class: &'static str,
    /// The evidence for `certainty`.
    pub source: &'static str,
}

/// The errors whose meaning is known. After any other error, a commit may have happened.
pub const STATES: &[State] = &{
    const fn of(at: usize) -> State {
        State {
            code: ROWS[at].why,
            certainty: ROWS[at].certainty,
            class: ROWS[at].class,
            source: ROWS[at].source,
        }
    }
    let (mut all, mut at) = ([const { of(0) }; ROWS.len()], 0);
    while at < ROWS.len() {
        all[at] = of(at);
        at += 1;
    }
    all
};
