//! Sends a block, and collects the missing and the rejected rows that it reports.

use std::collections::BTreeMap;

use oncesink_engine::{Failure, SinkError};
use oncesink_sql::internal::sink::Findings;
use oncesink_sql::plan::Table as _;
use sqlx::postgres::PgDatabaseError;
use sqlx::{AssertSqlSafe, Executor, Row};

use super::text::BlockText;
use super::{Block, StepStatement};
use crate::execute::{failed, note_rejected_lock, query};
use crate::parsing;
use crate::store::{CaughtError, Tx};

/// The errors of each reported step, by its subscript. A step without errors has not found its row.
type Report = BTreeMap<i32, Vec<CaughtError>>;

impl Block {
    /// Runs the steps. A search continues behind those that fail.
    pub(crate) async fn run(
        &self,
        tx: &mut Tx,
        is_search: bool,
        findings: &mut Findings,
    ) -> Result<(), SinkError> {
        let text = BlockText::new(self, is_search);
        let failed = |error| self.failed(&text, error);
        for cursor in &self.cursors {
            query(&cursor.sql, cursor, tx.is_pooled()).execute(tx.sql()).await.map_err(failed)?;
        }

        let mut report = Report::new();
        for row in tx.sql().fetch_all(AssertSqlSafe(text.sql())).await.map_err(failed)? {
            let errors = report.entry(row.try_get(0)?).or_default();
            if let Some(error) = row.try_get::<Option<&str>, _>(1)? {
                // The parser's message could quote the server's, and with it a value.
                let malformed = |_| Failure::fatal("the server's report on a rejected row is malformed");
                errors.push(serde_json::from_str(error).map_err(malformed)?);
            }
        }

        self.add_findings(&report, findings);
        Ok(())
    }

    /// Stops at the first error that needs the engine's judgement, because later steps may depend on that one.
    fn add_findings(&self, report: &Report, findings: &mut Findings) {
        for step in &self.steps {
            let Some(errors) = report.get(&step.subscript) else { continue };
            let statement = &self.statements[step.statement];
            let Some(last) = errors.last() else {
                findings.missing.extend(step.sources.iter().map(|record| (step.changes_index, *record)));
                continue;
            };

            if errors.len() < statement.attempts.len() {
                findings.fallbacks.push(step.changes_index);
            } else if let Some(failure) = statement.rejection(last) {
                findings.rejected.push((step.changes_index, failure));
            } else {
                findings.is_incomplete = true;
                return;
            }
        }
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
        if statement.attempts.iter().any(|commands| commands.locks_row) {
            note_rejected_lock(&statement.table, &error);
        }
        failed(statement.operation.keywords(), &statement.table, error)
    }
}

impl StepStatement {
    /// Describes an error if it makes its record bad. Only a record that is alone shows which of its values the
    /// server cannot parse.
    fn rejection(&self, error: &CaughtError) -> Option<Failure> {
        let mut failure = error.rejection()?;
        let is_parsed = self.inputs.iter().any(|input| self.table.cast(input.column).is_some());
        if is_parsed && parsing::may_come_from_parsing(&failure) {
            return None;
        }
        parsing::suggest_new_label(&self.table, &mut failure);
        Some(failure.context(&format!("{} {}", self.operation.keywords(), self.table.display())))
    }
}
