//! A simulated store with a bug: it releases a write lock as soon as the write is done. The writes of transactions are therefore
//! interleaved. By the time a rollback removes a value, other transactions may have read it, or appended more values after it.

use crate::txn::locking::{Hold, Locking};

/// Returns a store that keeps read locks until the transaction ends, but releases write locks at once.
pub(crate) fn early_unlock() -> Locking {
    Locking::new(Hold::Long, Hold::Short)
}
