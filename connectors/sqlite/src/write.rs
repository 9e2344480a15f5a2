//! Checks that the tables have not been altered, and then runs the steps of a batch with a small set of
//! prepared statements.
//!
//! Invariant: the write lock is held from BEGIN, so the catalog cannot change between the check and the
//! writes. This module keeps no state between batches.

use oncesink_engine::{Batch, Class, Failure, SinkError, Written};
use oncesink_sql::internal::sink::{Findings, MissingRow, Operation, Run, Search, Step, StepRow};
use oncesink_sql::plan::{Mode, Table as _, TopicMappings};
use sqlx::sqlite::SqliteArguments;
use sqlx::{Arguments, AssertSqlSafe, Executor, Row};

use crate::catalog::{self, Table};
use crate::changes::{BatchChanges, TableChanges};
use crate::custom_sql;
use crate::statement;
use crate::store::Tx;
use crate::value::EncodedParameter;

const SAVEPOINT: &str = "SAVEPOINT oncesink_rows";
const ROLL_BACK: &str = "ROLLBACK TO SAVEPOINT oncesink_rows";

/// Writes a batch.
///
/// # Errors
/// Returns the classified database error, or `StaleCatalog` if a table was altered after the batch was
/// encoded.
pub(crate) async fn write(
    tx: &mut Tx,
    batch: &Batch,
    mappings: &TopicMappings<Table>,
    plan: &BatchChanges,
) -> Result<Written, SinkError> {
    // Splitting a batch costs no round trips, so only a record that is alone needs a search, for its fallback.
    let may_search = batch.is_suspected()
        && batch.len() == 1
        && plan.table_changes.iter().any(TableChanges::may_conflict_on_key);
    if may_search {
        tx.sql().execute(SAVEPOINT).await?;
    }

    let mut missing = Vec::new();
    let sent = send(tx, plan, &mut missing).await;
    let summary = plan.summary();
    let merged = summary.result(batch, sent, &missing);

    // The savepoint is gone if a trigger has rolled the transaction back.
    if may_search
        && let Some(search) = Search::after(&merged, &summary, mappings, batch)
        && tx.sql().execute(ROLL_BACK).await.is_ok()
    {
        let mut findings = Findings::default();
        for step in search.steps() {
            write_or_fall_back(tx, step, &mut findings).await?;
        }
        return search.result(batch, findings).unwrap_or(merged);
    }
    merged
}

/// Writes one step of a search.
async fn write_or_fall_back(
    tx: &mut Tx,
    mut step: Step<'_, Table>,
    findings: &mut Findings,
) -> Result<(), SinkError> {
    let limit = tx.variable_limit().await?;
    let missing = &mut findings.missing;
    tx.sql().execute(SAVEPOINT).await?;
    let written = StepWriter { tx, step: &step, missing, limit }.write_all().await;
    if written.is_ok() || !step.has_fallback || tx.sql().execute(ROLL_BACK).await.is_err() {
        return written;
    }

    if step.needs_trial() {
        StepWriter { tx, step: &step, missing, limit }.trial().await?;
        tx.sql().execute(ROLL_BACK).await?;
    }
    step.operation = Operation::UpdateOrInsert;
    findings.fallbacks.push(step.changes_index);
    StepWriter { tx, step: &step, missing, limit }.write_all().await
}

async fn send(tx: &mut Tx, plan: &BatchChanges, missing: &mut Vec<MissingRow>) -> Result<(), SinkError> {
    if plan.table_changes.is_empty() {
        return Ok(());
    }
    check_unaltered(tx, plan).await?;
    let limit = tx.variable_limit().await?;
    for mut step in plan.steps() {
        step.gather_groups(1);
        StepWriter { tx, step: &step, missing, limit }.write_all().await?;
    }
    Ok(())
}

/// Fails if a table was altered.
async fn check_unaltered(tx: &mut Tx, plan: &BatchChanges) -> Result<(), SinkError> {
    let mut compared = std::collections::HashSet::new();
    let tables = plan.table_changes.iter().map(|table_changes| &*table_changes.table);
    let tables =
        Vec::from_iter(tables.filter(|table| table.statement.is_none() && compared.insert(&table.name)));

    let are_altered = catalog::altered_tables(tx, &tables).await?;
    let Some(nth) = are_altered.iter().position(|is_altered| *is_altered) else { return Ok(()) };

    let name = tables[nth].display();
    let failure = Failure::new(Class::StaleCatalog, format!("table {name} was altered"));
    Err(failure.with_live_session().of_tables([name]).into())
}

struct StepWriter<'w> {
    tx: &'w mut Tx,
    step: &'w Step<'w, Table>,
    missing: &'w mut Vec<MissingRow>,
    /// The maximum number of parameters in one statement.
    limit: usize,
}

impl StepWriter<'_> {
    async fn write_all(&mut self) -> Result<(), SinkError> {
        let step = self.step;
        for run in step.runs(|column| step.table_changes.table.defaults.get(column) == Some(&None)) {
            self.write(&run).await?;
        }
        Ok(())
    }

    async fn trial(&mut self) -> Result<(), SinkError> {
        let Step { table_changes, rows, .. } = self.step;
        let columns = &rows[0].group.columns;
        self.execute(rows, columns, |_| Some(statement::trial(table_changes, columns))).await.map(drop)
    }

    async fn write(&mut self, run: &Run<'_, Table>) -> Result<(), SinkError> {
        let Step { operation, is_ordered, .. } = *self.step;
        // Only an INSERT writes its rows in the order in which they are listed.
        let is_row_by_row = operation == Operation::Custom || (is_ordered && operation != Operation::Insert);
        for rows in run.rows.chunks(if is_row_by_row { 1 } else { usize::MAX }) {
            self.write_together(rows, &run.columns).await?;
        }
        Ok(())
    }

    async fn write_together(&mut self, rows: &[StepRow<'_>], columns: &[usize]) -> Result<(), SinkError> {
        let TableChanges { table, mode, key, changes, .. } = self.step.table_changes;
        let merge = changes.merge();
        let update = |rows| statement::update(table, key, merge, columns, rows);

        match self.step.operation {
            // The transaction has locked the whole file.
            Operation::Lock => {}
            Operation::Truncate => {
                self.execute(rows, &[], |_| Some(format!("DELETE FROM {}", table.sql()))).await?;
            }
            Operation::Delete => {
                let spared = self.step.table_changes.spared_columns();
                let bound: Vec<usize> = key.iter().chain(spared).copied().chain(merge.version).collect();
                self.execute(rows, &bound, |rows| {
                    Some(statement::delete(table, key, spared, merge.version, rows))
                })
                .await?;
            }
            operation @ (Operation::Find | Operation::Update) => {
                let absent = self.absent(rows).await?;
                self.report_missing(&absent);
                if operation == Operation::Update {
                    self.execute(rows, columns, update).await?;
                }
            }
            Operation::UpdateOrInsert => {
                let absent = self.absent(rows).await?;
                if *mode == Mode::Upsert && absent.len() < rows.len() {
                    self.execute(rows, columns, update).await?;
                }
                self.insert(&absent, columns).await?;
            }
            Operation::Insert => self.insert(rows, columns).await?,
            Operation::Custom => {
                let matched =
                    self.execute(rows, columns, |_| table.statement.as_ref().map(custom_sql::text)).await?;
                if matched == 0 && table.statement.as_ref().is_some_and(|statement| statement.needs_row) {
                    self.report_missing(rows);
                }
            }
        }
        Ok(())
    }

    async fn insert(&mut self, rows: &[StepRow<'_>], columns: &[usize]) -> Result<(), SinkError> {
        let TableChanges { table, mode, key, changes, .. } = self.step.table_changes;
        let merge = changes.merge();
        let stored = merge.stored_columns(columns);
        let text = |rows| Some(statement::insert(table, *mode, key, merge, &stored, rows));
        self.execute(rows, &merge.bound_columns(&stored), text).await.map(drop)
    }

    fn report_missing(&mut self, rows: &[StepRow<'_>]) {
        let records = rows.iter().flat_map(|row| row.sources);
        self.missing.extend(records.map(|record| (self.step.changes_index, *record)));
    }

    /// Runs a statement over the rows in chunks, and binds these columns of each row. `text` returns the SQL
    /// for a number of rows, or `None` if there is nothing to do. Returns the number of changed rows.
    async fn execute(
        &mut self,
        mut rows: &[StepRow<'_>],
        columns: &[usize],
        text: impl Fn(usize) -> Option<String>,
    ) -> Result<u64, SinkError> {
        let mut changed = 0;
        while !rows.is_empty() {
            let size = self.rows_of_next(rows.len(), columns.len())?;
            let Some(sql) = text(size) else { break };
            while let Some(chunk) = rows.split_off(..size) {
                let done = sqlx::query_with(AssertSqlSafe(sql.as_str()), self.arguments(chunk, columns)?)
                    .execute(self.tx.sql())
                    .await;
                changed += done.map_err(|error| self.failed(error))?.rows_affected();
            }
        }
        Ok(changed)
    }

    /// Returns the rows whose keys are not in the table.
    async fn absent<'p>(&mut self, mut rows: &[StepRow<'p>]) -> Result<Vec<StepRow<'p>>, SinkError> {
        let TableChanges { table, key, .. } = self.step.table_changes;
        let spared = self.step.table_changes.spared_columns();
        let bound = [key, spared].concat();

        let mut absent = Vec::new();
        while !rows.is_empty() {
            let (chunk, rest) = rows.split_at(self.rows_of_next(rows.len(), bound.len())?);
            let sql = statement::missing(table, key, spared, chunk.len());
            let found = sqlx::query_with(AssertSqlSafe(sql), self.arguments(chunk, &bound)?)
                .fetch_all(self.tx.sql())
                .await;
            for position in found.map_err(|error| self.failed(error))? {
                absent.push(chunk[usize::from(position.try_get::<u16, _>(0)?)]);
            }
            rows = rest;
        }
        Ok(absent)
    }

    fn rows_of_next(&self, left: usize, variables: usize) -> Result<usize, SinkError> {
        match statement::rows_of_next(left, variables, self.limit) {
            0 => Err(Failure::fatal(format!(
                "table {}: a row binds {variables} variables, and this SQLite allows {} in a statement",
                self.step.table_changes.table.display(),
                self.limit
            ))
            .into()),
            rows => Ok(rows),
        }
    }

    fn arguments(&self, rows: &[StepRow<'_>], columns: &[usize]) -> Result<SqliteArguments, SinkError> {
        let mut arguments = SqliteArguments::default();
        arguments.reserve(rows.len() * columns.len(), 0);
        for row in rows {
            for cell in row.cells(columns) {
                arguments
                    .add(EncodedParameter(cell))
                    .map_err(|error| self.failed(sqlx::Error::Encode(error)))?;
            }
        }
        Ok(arguments)
    }

    /// Converts a database error, and adds the operation and the table.
    fn failed(&self, error: sqlx::Error) -> SinkError {
        let table = self.step.table_changes.table.display();
        match SinkError::from(error) {
            SinkError::Failed(mut failure) => {
                if let Some(data) = &mut failure.data
                    && self.step.operation != Operation::Custom
                {
                    data.table.get_or_insert_with(|| table.clone());
                }
                failure
                    .context(&format!("{} {table}", self.step.operation.keywords()))
                    .of_tables([table])
                    .into()
            }
            bad => bad,
        }
    }
}
