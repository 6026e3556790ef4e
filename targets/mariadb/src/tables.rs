//! The workload `predicates` on MariaDB and MySQL. Its statements are those of [`kit::sql`].

use history::ops::{RowStep, TableRow};
use kit::{
    CallError, Rows,
    sql::{self, Dialect, Made, Statements, Style},
};

use crate::MariadbClient;

impl Statements for MariadbClient {
    const DIALECT: Dialect = Dialect::Mysql;

    fn style(&self) -> Style {
        self.style
    }

    fn made(&mut self) -> &mut Made {
        &mut self.made
    }

    async fn execute(&mut self, sql: &str) -> Result<u64, CallError> {
        self.step(sql).await
    }

    async fn select(&mut self, sql: &str) -> Result<Vec<[String; 3]>, CallError> {
        let rows = self.rows::<(String, String, String)>(sql).await?;
        Ok(rows.into_iter().map(Into::into).collect())
    }
}

impl Rows for MariadbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make(&[]).await?;
        sql::make_table(self, 0).await
    }

    async fn transact(&mut self, steps: &[RowStep]) -> Result<Vec<Vec<TableRow>>, CallError> {
        sql::prepare_for(self, steps).await?;
        self.begin().await?;
        let done = sql::run_steps(self, steps).await;
        self.end(done).await
    }
}
