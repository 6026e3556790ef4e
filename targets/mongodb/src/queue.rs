//! The queue workload on MongoDB, with one document for each message. A client takes a message by deleting that document. If
//! the client then dies, the message is lost.

use kit::{CallError, Key, Queue};
use mongodb::bson::doc;

use crate::{
    MongodbClient,
    client::id,
    errors::of_change,
    values::{VALUE, number},
};

pub(crate) const MESSAGES: &str = "messages";

impl Queue for MongodbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make(MESSAGES).await
    }

    async fn enqueue(&mut self, queue: &Key, message: i64) -> Result<(), CallError> {
        let collection = self.collection(MESSAGES);
        let put = collection.insert_one(doc! { "queue": id(queue), VALUE: message });
        let put = put.session(&mut self.session).await;
        put.map(drop).map_err(|e| of_change(&e))
    }

    async fn dequeue(&mut self, queue: &Key) -> Result<Option<i64>, CallError> {
        let collection = self.collection(MESSAGES);
        let oldest = collection
            .find_one_and_delete(doc! { "queue": id(queue) })
            .sort(doc! { "_id": 1 });
        let taken = oldest.session(&mut self.session).await;
        let taken = taken.map_err(|e| of_change(&e))?;
        taken.as_ref().map(number).transpose()
    }
}
