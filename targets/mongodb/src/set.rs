//! The set workload on MongoDB, with one document for each set. The document has a list of all elements, because MongoDB
//! promises linearizable reads only for single documents.

use kit::{CallError, Key, Set};
use mongodb::bson::doc;

use crate::{
    MongodbClient,
    values::{VALUE, numbers},
};

pub(crate) const SETS: &str = "sets";

impl Set for MongodbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_readable(SETS).await
    }

    async fn add(&mut self, set: &Key, element: i64) -> Result<(), CallError> {
        // Do not use `$addToSet`, which would hide that an element was added twice.
        let add = doc! { "$push": { VALUE: element } };
        self.upsert(SETS, set, add).await
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, CallError> {
        let found = self.find(SETS, set).await?;
        numbers(found.as_ref())
    }
}
