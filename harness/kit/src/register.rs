//! The interfaces of a client for the register workload, in which clients read and write the values of keys.

use std::{fmt::Display, future::Future};

use history::{Key, Outcome, Reason, RegisterCall, RegisterOp, RegisterReturn};
use runner::Client;
use workloads::{Lacks, register::RegisterSettings};

use crate::{AsClient, Certainty, Session, WorkloadClient, session::prepared};

/// A client that can read and write registers.
pub trait Registers: Session {
    /// Creates the objects that registers need, such as a table.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Reads a key; `None` if it is absent.
    fn read(&mut self, key: &Key) -> impl Future<Output = Result<Option<i64>, Self::Error>> + Send;
    /// Writes a key.
    fn write(
        &mut self,
        key: &Key,
        value: i64,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;
    /// Sets a key to `to` if its value is `from`, and returns whether it did; `None` if the database has no such call.
    fn cas(
        &mut self,
        _key: &Key,
        _from: i64,
        _to: i64,
    ) -> impl Future<Output = Result<Option<bool>, Self::Error>> + Send {
        async { Ok(None) }
    }
}

/// The interface to implement for a client that serves no workload other than the register workload. For a client that serves
/// several workloads, implement [`Registers`] instead, so that the client's errors are classified in one place. Such a client gets
/// this trait automatically.
pub trait Register: Send + 'static {
    /// Creates the objects that registers need, such as a table.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// The error type of the database.
    type Error: Display + Send;
    /// Returns whether a write or a cas (compare and set) may have taken effect despite this error. Only the author of the target
    /// can decide that. Also returns a short error class for statistics, such as `timeout` or `refused`. Reads change nothing, so
    /// for a read only the class matters.
    fn classify(error: &Self::Error) -> (Certainty, &'static str);
    /// Returns the position of the last answer in the database's own order of changes, such as a revision.
    fn revision(&self) -> Option<i64> {
        None
    }
    /// Reads a key; `None` if it is absent.
    fn read(&mut self, key: &Key) -> impl Future<Output = Result<Option<i64>, Self::Error>> + Send;
    /// Writes a key.
    fn write(
        &mut self,
        key: &Key,
        value: i64,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;
    /// Sets a key to `to` if its value is `from`, and returns whether it did; `None` if the database has no such call.
    fn cas(
        &mut self,
        _key: &Key,
        _from: i64,
        _to: i64,
    ) -> impl Future<Output = Result<Option<bool>, Self::Error>> + Send {
        async { Ok(None) }
    }
}

impl<T: Registers> Register for T {
    type Error = T::Error;
    fn classify(error: &T::Error) -> (Certainty, &'static str) {
        <T as Session>::classify(error)
    }
    fn revision(&self) -> Option<i64> {
        Session::revision(self)
    }
    fn create(&mut self) -> impl Future<Output = Result<(), T::Error>> + Send {
        Registers::create(self)
    }
    fn read(&mut self, key: &Key) -> impl Future<Output = Result<Option<i64>, T::Error>> + Send {
        Registers::read(self, key)
    }
    fn write(
        &mut self,
        key: &Key,
        value: i64,
    ) -> impl Future<Output = Result<(), T::Error>> + Send {
        Registers::write(self, key, value)
    }
    fn cas(
        &mut self,
        key: &Key,
        from: i64,
        to: i64,
    ) -> impl Future<Output = Result<Option<bool>, T::Error>> + Send {
        Registers::cas(self, key, from, to)
    }
}

impl<T: Register> WorkloadClient<workloads::Registers> for AsClient<T> {
    async fn prepare(&mut self, _: &RegisterSettings) -> Result<Lacks, String> {
        prepared(self.0.create().await)
    }
}

impl<T: Register> Client<history::Register> for AsClient<T> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, call: &RegisterCall) -> Outcome<RegisterReturn> {
        let key = &call.key;
        let result = match call.op {
            RegisterOp::Read => match self.0.read(key).await {
                Ok(value) => return Outcome::Ok(RegisterReturn::Value(value)),
                // A failed read is always a definite failure, since it observed nothing and changed nothing.
                Err(e) => return Outcome::Fail(reason::<T>(&e)),
            },
            RegisterOp::Write(value) => self.0.write(key, value).await.map(|()| Some(true)),
            RegisterOp::Cas { from, to } => self.0.cas(key, from, to).await,
        };
        match result {
            Ok(Some(true)) => Outcome::Ok(RegisterReturn::Done),
            Ok(Some(false)) => Outcome::Fail(Reason::new("cas-mismatch")),
            Ok(None) => Outcome::Fail(Reason::new("unsupported")),
            Err(e) => match T::classify(&e).0 {
                Certainty::DidNotHappen => Outcome::Fail(reason::<T>(&e)),
                Certainty::MayHaveHappened => Outcome::Info(reason::<T>(&e)),
            },
        }
    }
}

fn reason<T: Register>(error: &T::Error) -> Reason {
    Reason::with_detail(T::classify(error).1, &error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A client that answers every call with the same error.
    struct Broken(Certainty);

    struct Why(Certainty);

    impl Display for Why {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("because")
        }
    }

    impl Register for Broken {
        type Error = Why;
        fn classify(error: &Why) -> (Certainty, &'static str) {
            (error.0, "broken")
        }
        async fn read(&mut self, _: &Key) -> Result<Option<i64>, Why> {
            Err(Why(self.0))
        }
        async fn write(&mut self, _: &Key, _: i64) -> Result<(), Why> {
            Err(Why(self.0))
        }
    }

    async fn ask(certainty: Certainty, op: RegisterOp) -> Outcome<RegisterReturn> {
        AsClient(Broken(certainty))
            .invoke(&RegisterCall {
                key: Key::Int(1),
                op,
            })
            .await
    }

    #[tokio::test]
    async fn only_writes_can_be_indeterminate() {
        let why = Reason::with_detail("broken", "because");
        let (never, maybe) = (Certainty::DidNotHappen, Certainty::MayHaveHappened);
        assert_eq!(
            ask(never, RegisterOp::Write(1)).await,
            Outcome::Fail(why.clone())
        );
        assert_eq!(
            ask(maybe, RegisterOp::Write(1)).await,
            Outcome::Info(why.clone())
        );
        assert_eq!(ask(maybe, RegisterOp::Read).await, Outcome::Fail(why));
    }

    #[tokio::test]
    async fn a_database_without_cas_refuses_it_definitely() {
        let cas = RegisterOp::Cas { from: 1, to: 2 };
        assert_eq!(
            ask(Certainty::MayHaveHappened, cas).await,
            Outcome::Fail(Reason::new("unsupported"))
        );
    }
}
