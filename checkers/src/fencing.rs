//! The checker `fencing`: once a later owner of a lock has written to the protected resource, no earlier owner may write to it.
//!
//! If a system revokes locks after some time, two clients can believe that they own the same lock: one that was paused, and one
//! that acquired the lock in the meantime. Fencing tokens protect the resource in this case. Each client gets a token when it
//! acquires the lock, and sends the token with every write. The resource refuses a write if it has already seen a larger token.
//!
//! The checker judges two things. First, each acquisition must return a larger token than all earlier ones, as in
//! [`MutualExclusion`](crate::MutualExclusion). Second, a read of a resource returns the tokens of all writes to it, and no token
//! in this list may be smaller than the one before it.
//!
//! **Sound** (all reported violations are real) if reads return the tokens in the order of the writes. **Incomplete**: two
//! clients may own a lock at the same time. The checker notices this overlap only if the earlier owner writes after the later
//! one; otherwise the overlap is harmless. The check takes O(n log n) time, where n is the number of calls plus the number of
//! tokens that reads returned. The idea is from Martin Kleppmann, "How to do distributed locking", 2016.

use std::collections::BTreeMap;

use history::{
    History, Key, Outcome,
    ops::{LockReturn, Protected, ProtectedCall, ProtectedReturn},
};

use crate::{
    Budget, Cause, Checker, MutualExclusion, Verdict,
    findings::{CERTAIN, Findings, Told, evidence},
    words::{Words, capital, on_key},
};

/// A checker of writes to lock-protected resources.
#[derive(Debug, Clone, Copy, Default)]
pub struct Fencing;

/// For each lock and token, the position of a call that returned or used the token.
type Calls<'a> = BTreeMap<(Option<&'a Key>, i64), usize>;

impl Checker<Protected> for Fencing {
    fn name(&self) -> &str {
        "fencing"
    }

    fn decides(&self) -> String {
        "tokens increase, and no earlier owner of a lock writes to the protected data after a later owner".to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound; incomplete: two owners at the same time are not detected if the earlier one does not write after the later one"
    }

    fn check(&self, history: &History<Protected>, budget: Budget) -> Verdict {
        let mut findings = Findings::new(history, "fenced");
        let (mut acquired, mut written) = (Calls::new(), Calls::new());
        for (at, span) in history.spans().iter().enumerate() {
            match (&span.call, &span.outcome) {
                (
                    ProtectedCall::Lock(call),
                    Outcome::Ok(ProtectedReturn::Lock(LockReturn::Token(token))),
                ) => {
                    acquired.insert((call.key.as_ref(), *token), at);
                }
                (ProtectedCall::Write { key, token, .. }, _) => {
                    written.insert((key.as_ref(), *token), at);
                }
                _ => {}
            }
        }
        let mut reads = 0;
        for (at, span) in history.spans().iter().enumerate() {
            let (ProtectedCall::Read { key }, Outcome::Ok(ProtectedReturn::Tokens(tokens))) =
                (&span.call, &span.outcome)
            else {
                continue;
            };
            reads += 1;
            let key = key.as_ref();
            let back = tokens.windows(2).find(|pair| pair[0] > pair[1]);
            if let Some(&[newer, older]) = back {
                let writes = [newer, older].map(|token| written.get(&(key, token)));
                let mut calls: Vec<usize> = writes.into_iter().flatten().copied().collect();
                calls.push(at);
                findings.add("two-writers", &calls, || {
                    told(history, &acquired, key, (newer, older), at)
                });
            }
        }
        let tokens = MutualExclusion::tokens_alone().check(history, budget);
        match (
            findings.or_else(|| Verdict::Pass(Default::default())),
            tokens,
        ) {
            (Verdict::Fail(mut found), Verdict::Fail(more)) => {
                found.extend(more);
                Verdict::Fail(found)
            }
            (fail @ Verdict::Fail(_), _) | (_, fail @ Verdict::Fail(_)) => fail,
            (_, unknown @ Verdict::Unknown(_)) => unknown,
            _ if reads == 0 => Verdict::Unknown(Cause::of("fencing/never-read")),
            _ => Verdict::Pass(evidence(
                [
                    ("ok acquires", acquired.len() as u64),
                    ("tokens written", written.len() as u64),
                    ("ok reads", reads),
                ],
                Vec::new(),
            )),
        }
    }
}

fn told(
    history: &History<Protected>,
    acquired: &Calls<'_>,
    key: Option<&Key>,
    (newer, older): (i64, i64),
    at: usize,
) -> Told {
    let words = Words(history);
    let owner = |token: i64| match acquired.get(&(key, token)) {
        Some(at) => format!("{} acquired the lock with token {token}", words.place(*at)),
        None => format!("another client held the lock with token {token}"),
    };
    Told {
        title: format!("two clients wrote under one lock{}", on_key(key)),
        explanation: format!(
            "{}. Later {}. Yet {} read that a write with token {older} followed one with token {newer}: the first \
             owner had lost the lock, but still wrote.",
            capital(&owner(older)),
            owner(newer),
            words.place(at)
        ),
        key: key.cloned(),
        confidence: CERTAIN,
        minimal: true,
    }
}

#[cfg(test)]
mod tests {
    use history::dsl;

    use super::*;

    fn verdict(drawing: &str) -> Verdict {
        let history = dsl::parse::<Protected>(drawing).expect("the drawing is valid");
        Fencing.check(&history, Budget::default())
    }

    const TWO_OWNERS: &str = "
        p0@n1: |-acquire 1 -> 1-|                                               |-write-unfenced 1 1-|
        p1@n2:                     |-acquire 1 -> 2-|  |-write-unfenced 1 2-|";

    #[test]
    fn an_owner_that_writes_after_the_next_owner_is_found() {
        let read = "\n        p2@n3:                                                                                                 |-read 1 -> [2,1]-|";
        let Verdict::Fail(found) = verdict(&format!("{TWO_OWNERS}{read}")) else {
            panic!("the checker did not find the late write");
        };
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].code, "two-writers");
        assert_eq!(found[0].witness.len(), 3, "both writes and the read");
        assert!(
            found[0]
                .explanation
                .contains("with token 1 followed one with token 2"),
            "{}",
            found[0].explanation
        );
    }

    #[test]
    fn two_owners_are_legal_if_tokens_never_decrease() {
        let read = "\n        p2@n3:                                                                                                 |-read 1 -> [1,1,2]-|";
        assert_eq!(verdict(&format!("{TWO_OWNERS}{read}")).word(), "pass");
    }

    #[test]
    fn the_verdict_is_unknown_if_nothing_was_read() {
        match verdict(TWO_OWNERS) {
            Verdict::Unknown(cause) => assert_eq!(cause.code, "fencing/never-read"),
            other => panic!("{other:?}"),
        }
    }
}
