//! Locks with leases, and the resources that they protect.
//!
//! A slow or partitioned client may believe that it still holds a lock after its lease has ended and another client has taken
//! over. To guard against such clients, each owner gets a *fencing token* that is larger than all earlier tokens. If a write is
//! marked as `fenced`, the protected resource refuses it when a newer token has already been written. Without fencing, the old
//! owner can still write after the new owner. The resource records the token of each write, so such a late write shows up as a
//! token that is out of order.

use std::collections::BTreeMap;

use history::Key;

/// The duration of a lease in milliseconds.
const LEASE: u64 = 2000;

/// All locks.
#[derive(Debug, Default, Hash)]
pub(super) struct Locks {
    locks: BTreeMap<Key, Lock>,
    last_token: i64,
}

#[derive(Debug, Default, Hash)]
struct Lock {
    owner: Option<Owner>,
    /// The tokens of all writes to the protected resource.
    written: Vec<i64>,
    /// The largest token that was written to the resource.
    newest: Option<i64>,
}

#[derive(Debug, Hash)]
struct Owner {
    token: i64,
    until: u64,
}

impl Locks {
    /// Gives a lock to a new owner, and returns the token. Returns `None` if the current owner's lease has not ended yet.
    pub(super) fn acquire(&mut self, lock: Key, now: u64) -> Option<i64> {
        let lock = self.locks.entry(lock).or_default();
        if lock.owner.as_ref().is_some_and(|owner| now < owner.until) {
            return None;
        }
        self.last_token += 1;
        lock.owner = Some(Owner {
            token: self.last_token,
            until: now + LEASE,
        });
        Some(self.last_token)
    }

    /// Frees a lock if the owner with this token still has it. Returns whether it was freed.
    pub(super) fn release(&mut self, lock: &Key, token: i64, now: u64) -> bool {
        let owner = self.locks.get_mut(lock).map(|lock| &mut lock.owner);
        let is_theirs = |owner: &mut Owner| owner.token == token && now < owner.until;
        owner.is_some_and(|owner| owner.take_if(is_theirs).is_some())
    }

    /// Writes a token to the resource that a lock protects. Returns whether it was written: if `fenced`, the resource refuses a
    /// token that is smaller than its newest one.
    pub(super) fn write(&mut self, lock: Key, token: i64, fenced: bool) -> bool {
        let lock = self.locks.entry(lock).or_default();
        let is_old = lock.newest.is_some_and(|newest| token < newest);
        if fenced && is_old {
            return false;
        }
        lock.written.push(token);
        lock.newest = lock.newest.max(Some(token));
        true
    }

    /// Returns the tokens of all writes to the resource that a lock protects, in their order.
    pub(super) fn tokens(&self, lock: &Key) -> &[i64] {
        self.locks.get(lock).map_or(&[], |lock| &lock.written)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_can_be_acquired_again_after_its_release_or_the_end_of_its_lease() {
        let mut locks = Locks::default();
        let lock = Key::Int(0);
        let first = locks.acquire(lock.clone(), 100).unwrap();
        assert_eq!(locks.acquire(lock.clone(), 99 + LEASE), None);
        let second = locks.acquire(lock.clone(), 100 + LEASE).unwrap();
        assert!(second > first);
        assert!(
            !locks.release(&lock, first, 101 + LEASE),
            "the lock has a new owner"
        );
        assert!(locks.release(&lock, second, 101 + LEASE));
        assert!(!locks.release(&lock, second, 101 + LEASE), "no owner");
        let third = locks.acquire(lock.clone(), 102 + LEASE).unwrap();
        let other = locks.acquire(Key::Int(1), 102 + LEASE).unwrap();
        assert!(third > second && other > third);
        assert!(!locks.release(&lock, third, 102 + 2 * LEASE), "lease over");
    }

    #[test]
    fn only_fenced_writes_are_refused_for_an_old_token() {
        let mut locks = Locks::default();
        let lock = Key::Int(0);
        assert!(locks.write(lock.clone(), 2, true));
        assert!(locks.write(lock.clone(), 2, true));
        assert!(!locks.write(lock.clone(), 1, true));
        assert!(locks.write(lock.clone(), 1, false));
        assert!(!locks.write(lock.clone(), 1, true), "2 is still newer");
        assert_eq!(locks.tokens(&lock), [2, 2, 1]);
    }
}
