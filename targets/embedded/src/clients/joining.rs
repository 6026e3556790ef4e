//! The client for sets in a store that keeps conflicting values. If several clients add elements at the same time, the store
//! keeps each client's version of the set. A read returns the union of these versions. To add an element, the client reads this
//! union, inserts the element and writes the result back, as Dynamo's shopping cart does. So no element is lost.

use std::collections::BTreeSet;

use kit::{Key, Set};

use super::only_a_read;
use crate::{
    Client, ClientError,
    siblings::{Context, Found},
    value::Value,
};

/// A client that merges conflicting versions of a set.
#[derive(Debug)]
pub(crate) struct Joining(Client);

impl From<Client> for Joining {
    fn from(client: Client) -> Self {
        Self(client)
    }
}

/// Returns the key that holds a set.
fn name(set: &Key) -> String {
    format!("set/{set}")
}

impl Joining {
    /// Returns the union of all stored versions of a set, and the context that a write needs to replace these versions.
    async fn read(&self, set: &Key) -> Result<(BTreeSet<i64>, Context), ClientError> {
        let found = self.0.find(&name(set)).await.map_err(only_a_read)?;
        let Found { values, context } = found;
        let mut union = BTreeSet::new();
        for value in values {
            match value {
                Value::List(elements) => union.extend(elements),
                number @ Value::Number(_) => return Err(ClientError::holds(&name(set), &number)),
            }
        }
        Ok((union, context))
    }
}

impl Set for Joining {
    async fn add(&mut self, set: &Key, element: i64) -> Result<(), ClientError> {
        let (mut elements, known) = self.read(set).await?;
        elements.insert(element);
        let elements = Value::List(elements.into_iter().collect());
        self.0.replace(&name(set), elements, &known).await
    }
    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, ClientError> {
        let (elements, _) = self.read(set).await?;
        Ok(elements.into_iter().collect())
    }
}
