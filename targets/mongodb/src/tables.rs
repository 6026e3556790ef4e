//! The workload `predicates` on MongoDB. A row is a document with its group, its id, its amounts and their sum.

use history::ops::{RowOp, RowStep, TableRow};
use kit::{CallError, Rows};
use mongodb::{
    IndexModel,
    bson::{Document, doc},
    error::Error,
    options::ReturnDocument,
};

use crate::{
    MongodbClient,
    errors::{of_change, without_effect},
    values::{VALUE, corrupt, numbers, whole},
};

pub(crate) const ROWS: &str = "rows";

impl MongodbClient {
    /// Runs a step in the open transaction.
    async fn documents(&mut self, step: RowStep) -> Result<Vec<Document>, Error> {
        let (rows, session) = (self.collection(ROWS), &mut self.session);
        let (group, (from, to)) = (step.group, step.ids());
        let one = doc! { "group": group, "row": from };
        let filter = match step.op {
            RowOp::Insert(row, amount) => {
                let document = doc! { "group": group, "row": row, "sum": amount, VALUE: [amount] };
                return rows
                    .insert_one(document)
                    .session(session)
                    .await
                    .map(|_| Vec::new());
            }
            RowOp::Update(_, amount) => {
                let changed = rows.find_one_and_update(
                    one,
                    doc! { "$inc": { "sum": amount }, "$push": { VALUE: amount } },
                );
                return changed
                    .return_document(ReturnDocument::After)
                    .session(session)
                    .await
                    .map(Vec::from_iter);
            }
            RowOp::Delete(_) => {
                return rows
                    .find_one_and_delete(one)
                    .session(session)
                    .await
                    .map(Vec::from_iter);
            }
            RowOp::Where(from, to) => doc! { "group": group, "sum": { "$gte": from, "$lte": to } },
            _ => doc! { "group": group, "row": { "$gte": from, "$lte": to } },
        };
        let (mut cursor, mut found) = (rows.find(filter).session(&mut *session).await?, Vec::new());
        while let Some(document) = cursor.next(session).await {
            found.push(document?);
        }
        Ok(found)
    }
}

fn row(document: &Document) -> Result<TableRow, CallError> {
    let (amounts, number) = (numbers(Some(document))?, |field| {
        document.get(field).and_then(whole)
    });
    let id = number("row").filter(|_| number("sum") == Some(RowStep::value(&amounts)));
    Ok((
        id.ok_or_else(|| corrupt(document, "amounts that add up to its sum"))?,
        amounts,
    ))
}

impl Rows for MongodbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make(ROWS).await?;
        let indexes = ["row", "sum"].map(|field| {
            IndexModel::builder()
                .keys(doc! { "group": 1, field: 1 })
                .build()
        });
        self.collection(ROWS)
            .create_indexes(indexes)
            .await
            .map_err(|e| of_change(&e))?;
        // A server without transactions refuses this one.
        self.transact(&[RowStep::new(0, RowOp::Get(0))])
            .await
            .map(drop)
    }

    async fn transact(&mut self, steps: &[RowStep]) -> Result<Vec<Vec<TableRow>>, CallError> {
        self.begin().await?;
        let done = async {
            let mut all = Vec::new();
            for step in steps {
                let documents = self
                    .documents(*step)
                    .await
                    .map_err(|e| without_effect(&e))?;
                all.push(documents.iter().map(row).collect::<Result<_, _>>()?);
            }
            Ok(all)
        };
        let done = done.await;
        self.end(done).await
    }
}
