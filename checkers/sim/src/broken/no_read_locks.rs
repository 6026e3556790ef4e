//! A simulated store with a bug: its two-phase locking releases a read lock as soon as the read is done. So a value that a
//! transaction has read may change before the transaction writes.

use crate::txn::locking::{Hold, Locking};

/// Returns a store that holds write locks until a transaction ends, but releases read locks at once.
pub(crate) fn no_read_locks() -> Locking {
    Locking::new(Hold::Short, Hold::Long)
}
