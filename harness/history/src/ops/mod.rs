//! Defines *operations*. An operation is a family of calls that clients can make, such as the calls on a queue. This module has all
//! operations except those for registers and transactions. Each file has one operation and its codec, which encodes and decodes the
//! calls. Each call has the same name (`:f`) and the same form of value (`:value`) as in Jepsen's workloads, so schism can read
//! Jepsen's histories as they are.

mod anything;
mod bank;
mod consensus;
mod consumers;
mod counter;
mod documents;
mod echo;
mod election;
mod guarded;
mod job;
mod json;
mod kv;
mod lock;
mod log;
mod members;
mod monotonic;
mod mvcc;
mod offset_log;
mod predicates;
mod protected;
mod queue;
mod rows;
mod semaphore;
mod set;
mod snapshot;
mod stack;
mod unique_ids;
mod versioned;

pub use anything::{Anything, AnythingCall, AnythingReturn, Role};
pub use bank::{Bank, BankCall, BankReturn};
pub use consensus::{Consensus, ConsensusCall, ConsensusOp, ConsensusReturn};
pub use consumers::{Deliveries, DeliveryCall};
pub use counter::{Counter, CounterCall, CounterOp, CounterReturn};
pub use documents::{Documents, DocumentsCall, DocumentsOp, DocumentsReturn};
pub use echo::{Echo, EchoCall, EchoReturn};
pub use election::{Election, ElectionCall, ElectionReturn};
pub use guarded::{Guarded, GuardedCall, GuardedReturn};
pub use job::{Job, JobCall, JobOp, JobReturn, JobState};
pub use kv::{Kv, KvCall, KvOp, KvReturn};
pub use lock::{Lock, LockCall, LockOp, LockReturn};
pub use log::{Log, LogCall, LogReturn, LogSeen, LogStep, Record};
pub use members::{Members, MembersCall, MembersOp, MembersReturn};
pub use monotonic::{Monotonic, MonotonicCall, MonotonicOp, MonotonicReturn, Stamped};
pub use mvcc::{Mvcc, MvccCall, MvccEntry, MvccRefusal, MvccReturn};
pub use offset_log::{OffsetLog, OffsetLogCall, OffsetLogOp, OffsetLogReturn};
pub use predicates::{Predicates, RowOp, RowStep, Table, TableRow};
pub use protected::{Protected, ProtectedCall, ProtectedReturn};
pub use queue::{Queue, QueueCall, QueueOp, QueueReturn};
pub use rows::{Rows, RowsCall, RowsOp, RowsReturn};
pub use semaphore::{Semaphore, SemaphoreCall, SemaphoreOp};
pub use set::{Set, SetCall, SetOp, SetReturn};
pub use snapshot::{Snapshot, SnapshotCall, SnapshotReturn};
pub use stack::{Stack, StackCall, StackOp, StackReturn};
pub use unique_ids::{UniqueIds, UniqueIdsCall, UniqueIdsReturn};
pub use versioned::{Versioned, VersionedCall, VersionedOp, VersionedReturn};
