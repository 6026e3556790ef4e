//! The workload `predicates` on PostgreSQL. Its statements are those of [`kit::sql`].

use history::ops::{RowStep, TableRow};
use kit::{
    CallError, Rows,
    sql::{self, Dialect, Made, Statements, Style},
};
use tokio_postgres::SimpleQueryMessage;

use crate::{PostgresClient, errors::PostgresError};

fn shared(
    PostgresError {
        certainty,
        class,
        text,
    }: PostgresError,
) -> CallError {
    CallError {
        certainty,
        class,
        text,
    }
}

fn own(
    CallError {
        certainty,
        class,
        text,
    }: CallError,
) -> PostgresError {
    PostgresError {
        certainty,
        class,
        text,
    }
}

impl PostgresClient {
    async fn simple(&mut self, sql: &str) -> Result<Vec<SimpleQueryMessage>, CallError> {
        let sql = self.sql(sql);
        let answer = self
            .primary()
            .await
            .map_err(shared)?
            .client
            .simple_query(&sql)
            .await;
        answer.map_err(|e| shared(PostgresError::before_commit(&e)))
    }
}

impl Statements for PostgresClient {
    const DIALECT: Dialect = Dialect::Postgres;

    fn style(&self) -> Style {
        self.style
    }

    fn made(&mut self) -> &mut Made {
        &mut self.made
    }

    async fn execute(&mut self, sql: &str) -> Result<u64, CallError> {
        let counts = self
            .simple(sql)
            .await?
            .into_iter()
            .map(|message| match message {
                SimpleQueryMessage::CommandComplete(count) => count,
                _ => 0,
            });
        Ok(counts.sum())
    }

    async fn select(&mut self, sql: &str) -> Result<Vec<[String; 3]>, CallError> {
        let rows = self
            .simple(sql)
            .await?
            .into_iter()
            .filter_map(|message| match message {
                SimpleQueryMessage::Row(row) => Some([0, 1, 2].map(|column| {
                    row.try_get(column)
                        .ok()
                        .flatten()
                        .unwrap_or("NULL")
                        .to_owned()
                })),
                _ => None,
            });
        Ok(rows.collect())
    }
}

impl Rows for PostgresClient {
    async fn create(&mut self) -> Result<(), PostgresError> {
        self.make("").await?;
        sql::make_table(self, 0).await.map_err(own)
    }

    async fn transact(&mut self, steps: &[RowStep]) -> Result<Vec<Vec<TableRow>>, PostgresError> {
        sql::prepare_for(self, steps).await.map_err(own)?;
        self.begin().await?;
        let done = sql::run_steps(self, steps).await.map_err(own);
        self.end(done).await
    }
}
