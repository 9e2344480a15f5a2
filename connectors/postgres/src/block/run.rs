//! Sends a block, and collects the missing rows that it reports.

use oncesink_engine::{Failure, SinkError};
use oncesink_sql::internal::sink::MissingRow;
use sqlx::postgres::PgDatabaseError;
use sqlx::{Executor, Row};

use super::Block;
use super::text::BlockText;
use crate::store::Tx;
use crate::write::{failed, note_rejected_lock, query};

impl Block {
    /// Runs the steps.
    pub(crate) async fn run(&self, tx: &mut Tx, missing: &mut Vec<MissingRow>) -> Result<(), SinkError> {
        let text = BlockText::new(self);
        let failed = |error| self.failed(&text, error);
        for cursor in &self.cursors {
            query(&cursor.sql, cursor, tx.is_pooled()).execute(tx.sql()).await.map_err(failed)?;
        }
        for row in tx.sql().fetch_all(text.sql().as_str()).await.map_err(failed)? {
            let subscript: i32 = row.try_get(0)?;
            let first = self.sources.partition_point(|(at, _)| *at < subscript);
            let sources = self.sources[first..].iter().take_while(|(at, _)| *at == subscript);
            missing.extend(sources.map(|(_, source)| source));
        }
        Ok(())
    }

    /// Converts an error that ended the block, and names the table of the step that failed.
    fn failed(&self, text: &BlockText, error: sqlx::Error) -> SinkError {
        let answer = error.as_database_error().and_then(|error| error.try_downcast_ref::<PgDatabaseError>());
        let number = answer.and_then(|answer| text.failed_statement(answer.r#where()?));
        let is_one_table = self.statements.windows(2).all(|pair| pair[0].table.oid == pair[1].table.oid);
        let last = self.statements.last().filter(|_| is_one_table);
        let Some(statement) = number.map(|number| &self.statements[number]).or(last) else {
            return Failure::from(error).context("writing to several tables").into();
        };
        if statement.locks_row {
            note_rejected_lock(&statement.table, &error);
        }
        failed(statement.operation.keywords(), &statement.table, error)
    }
}
