//! The register workload on MongoDB, with one document for each register.

use kit::{CallError, Key, Registers};
use mongodb::bson::doc;

use crate::{
    MongodbClient,
    client::id,
    errors::of_change,
    values::{VALUE, number},
};

pub(crate) const REGISTERS: &str = "registers";

impl Registers for MongodbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_readable(REGISTERS).await
    }

    async fn read(&mut self, key: &Key) -> Result<Option<i64>, CallError> {
        let found = self.find(REGISTERS, key).await?;
        found.as_ref().map(number).transpose()
    }

    async fn write(&mut self, key: &Key, value: i64) -> Result<(), CallError> {
        let write = doc! { "$set": { VALUE: value } };
        self.upsert(REGISTERS, key, write).await
    }

    async fn cas(&mut self, key: &Key, from: i64, to: i64) -> Result<Option<bool>, CallError> {
        let collection = self.collection(REGISTERS);
        let old = doc! { "_id": id(key), VALUE: from };
        let swap = collection.update_one(old, doc! { "$set": { VALUE: to } });
        let swapped = swap.session(&mut self.session).await;
        let swapped = swapped.map_err(|e| of_change(&e))?;
        Ok(Some(swapped.matched_count == 1))
    }
}
