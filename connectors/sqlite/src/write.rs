//! Checks that the tables have not been altered, and then writes a batch with a small set of prepared
//! statements.
//!
//! Invariant: the write lock is held from BEGIN, so the catalog cannot change between the check and the
//! writes. This module keeps no state between batches.

use oncesink_engine::{Batch, Class, Failure, SinkError, Written};
use oncesink_sql::plan::{self, Changes, Mode, RecordPosition, RowGroup, SelectedRows, Table as _};
use sqlx::sqlite::SqliteArguments;
use sqlx::{Arguments, Row};

use crate::catalog;
use crate::custom_sql;
use crate::sink::{BatchChanges, TableChanges};
use crate::statement;
use crate::store::Tx;
use crate::value::EncodedParameter;

/// Writes a batch.
///
/// # Errors
/// Returns the classified database error, or `StaleCatalog` if a table was altered after the batch was
/// encoded.
pub(crate) async fn write(tx: &mut Tx, batch: &Batch, plan: &BatchChanges) -> Result<Written, SinkError> {
    if !plan.work.is_empty() {
        check_unaltered(tx, plan).await?;
        let limit = tx.variable_limit().await?;
        let mut may_have_removed_rows = false;
        for work in &plan.work {
            let TableChanges { table, changes, .. } = work;
            may_have_removed_rows |=
                table.statement.is_some() || changes.truncate().is_some() || !changes.deletes().is_empty();
            // A row may be missing only because of a record that another of its steps makes bad.
            let is_uncertain = may_have_removed_rows && changes.has_multi_step_record() && batch.len() > 1;
            match (TableWriter { tx, work, limit }).write_all(batch).await {
                Err(SinkError::Bad(_)) if is_uncertain => return Err(some_row_is_missing()),
                result => result?,
            }
        }
    }
    Ok(plan.written.clone())
}

/// Returns a failure that makes the framework search for the bad record.
fn some_row_is_missing() -> SinkError {
    let mut failure = Failure::new(Class::BadRecord, "a record updates a row that does not exist");
    failure.session_alive = true;
    failure.into()
}

/// Fails if a table was altered. Definitions are compared only if the file's schema version has changed.
async fn check_unaltered(tx: &mut Tx, plan: &BatchChanges) -> Result<(), SinkError> {
    let version = catalog::schema_version(tx).await?;
    let mut compared = std::collections::HashSet::new();
    for TableChanges { table, .. } in &plan.work {
        if version != table.schema_version
            && table.statement.is_none()
            && compared.insert(&table.name)
            && catalog::fingerprint(tx, &table.name).await? != table.fingerprint
        {
            let mut failure =
                Failure::new(Class::StaleCatalog, format!("table {} was altered", table.display()));
            failure.session_alive = true;
            return Err(failure.into());
        }
    }
    Ok(())
}

/// Splits the rows, in record order, into consecutive runs that have the same columns. The result is empty if
/// the order does not matter.
fn runs(changes: &Changes) -> Vec<(&RowGroup, Vec<usize>)> {
    let mut runs: Vec<(&RowGroup, Vec<usize>)> = Vec::new();
    for (group, row) in changes.in_order() {
        match runs.last_mut() {
            Some((last, rows)) if std::ptr::eq(*last, group) => rows.push(row),
            _ => runs.push((group, vec![row])),
        }
    }
    runs
}

struct TableWriter<'w> {
    tx: &'w mut Tx,
    work: &'w TableChanges,
    /// The maximum number of parameters in one statement.
    limit: usize,
}

impl TableWriter<'_> {
    async fn write_all(&mut self, batch: &Batch) -> Result<(), SinkError> {
        let work = self.work;
        let TableChanges { table, mode, key, changes, .. } = work;
        if let Some(statement) = &table.statement {
            return custom_sql::run(self.tx, batch, statement, changes).await;
        }
        if changes.truncate().is_some() {
            let done = sqlx::query(&format!("DELETE FROM {}", table.sql())).execute(self.tx.sql()).await;
            done.map_err(|error| self.failed("DELETE FROM", error))?;
        }
        let merge = changes.merge();
        let meant: Vec<usize> = key.iter().copied().chain(merge.version).collect();
        self.require_rows(batch, [changes.changed_before_deletes()]).await?;
        self.execute_in_chunks(changes.deletes(), &meant, "DELETE FROM", |rows| {
            Some(statement::delete(table, key, merge.version, rows))
        })
        .await?;
        let updates: Vec<SelectedRows<'_>> =
            changes.groups().filter(|_| *mode == Mode::Update).chain(changes.updates()).collect();
        // Check that all keys exist before updating any row.
        self.require_rows(batch, updates.clone()).await?;
        for chosen in updates {
            let columns = &chosen.group.columns;
            self.execute_in_chunks(chosen, columns, "UPDATE", |rows| {
                statement::update(table, key, merge, columns, rows)
            })
            .await?;
        }
        if *mode == Mode::Update {
            return Ok(());
        }
        // Rows from different groups can conflict. The first must win, so keep the order of the records.
        let runs = if changes.groups().nth(1).is_some() { runs(changes) } else { Vec::new() };
        let in_order = runs.iter().map(|(group, rows)| SelectedRows { group, rows, sources: &[] });
        let chosen: Vec<SelectedRows<'_>> =
            if runs.is_empty() { changes.groups().collect() } else { in_order.collect() };
        for chosen in chosen {
            let columns = &merge.stored_columns(&chosen.group.columns);
            let text = |rows| Some(statement::insert(table, *mode, key, merge, columns, rows));
            self.execute_in_chunks(chosen, &merge.bound_columns(columns), "INSERT INTO", text).await?;
        }
        Ok(())
    }

    /// Reports the records whose key has no row as bad.
    async fn require_rows<'c>(
        &mut self,
        batch: &Batch,
        chosen: impl IntoIterator<Item = SelectedRows<'c>>,
    ) -> Result<(), SinkError> {
        let mut bad = Vec::new();
        for chosen in chosen {
            let missing = self.missing(chosen).await?;
            bad.extend(plan::missing_rows(batch, &self.work.table.display(), missing.into_iter()));
        }
        if bad.is_empty() { Ok(()) } else { Err(SinkError::Bad(bad)) }
    }

    /// Runs a statement over the chosen rows in chunks, and binds these columns of each row. `text` returns
    /// the SQL for a number of rows.
    async fn execute_in_chunks(
        &mut self,
        chosen: SelectedRows<'_>,
        columns: &[usize],
        operation: &str,
        text: impl Fn(usize) -> Option<String>,
    ) -> Result<(), SinkError> {
        let mut prepared: Option<(usize, String)> = None;
        let mut first = 0;
        while first < chosen.len() {
            let rows = self.rows_of_next(chosen.len() - first, columns.len())?;
            let sql = match prepared.take().filter(|(of, _)| *of == rows) {
                Some((_, sql)) => sql,
                None => match text(rows) {
                    Some(sql) => sql,
                    None => return Ok(()),
                },
            };
            let arguments = self.arguments(chosen, columns, first..first + rows, operation)?;
            let done = sqlx::query_with(&sql, arguments).execute(self.tx.sql()).await;
            done.map_err(|error| self.failed(operation, error))?;
            first += rows;
            prepared = Some((rows, sql));
        }
        Ok(())
    }

    /// Returns the records whose keys have no row.
    async fn missing<'c>(&mut self, chosen: SelectedRows<'c>) -> Result<Vec<&'c RecordPosition>, SinkError> {
        const OPERATION: &str = "SELECT FROM";
        let TableChanges { table, key, .. } = self.work;
        let mut missing = Vec::new();
        let mut first = 0;
        while first < chosen.len() {
            let rows = self.rows_of_next(chosen.len() - first, key.len())?;
            let sql = statement::missing(table, key, rows);
            let arguments = self.arguments(chosen, key, first..first + rows, OPERATION)?;
            let found = sqlx::query_with(&sql, arguments).fetch_all(self.tx.sql()).await;
            for row in found.map_err(|error| self.failed(OPERATION, error))? {
                let place: i64 = row.try_get(0)?;
                let place = usize::try_from(place).ok().and_then(|place| chosen.sources.get(first + place));
                missing.extend(place.into_iter().flatten());
            }
            first += rows;
        }
        Ok(missing)
    }

    fn rows_of_next(&self, left: usize, variables: usize) -> Result<usize, SinkError> {
        match statement::rows_of_next(left, variables, self.limit) {
            0 => Err(Failure::fatal(format!(
                "table {}: a row binds {variables} variables, and this SQLite allows {} in a statement",
                self.work.table.display(),
                self.limit
            ))
            .into()),
            rows => Ok(rows),
        }
    }

    fn arguments<'c>(
        &self,
        chosen: SelectedRows<'c>,
        columns: &[usize],
        rows: std::ops::Range<usize>,
        operation: &str,
    ) -> Result<SqliteArguments<'c>, SinkError> {
        let mut arguments = SqliteArguments::default();
        arguments.reserve(rows.len() * columns.len(), 0);
        let mut add = |cell| arguments.add(EncodedParameter(cell));
        let whole = columns == chosen.group.columns;
        for row in rows {
            let added = if whole {
                chosen.cells(row).try_for_each(&mut add)
            } else {
                columns.iter().try_for_each(|column| {
                    let nth = chosen.group.columns.binary_search(column).unwrap_or(usize::MAX);
                    add(chosen.cells(row).nth(nth).flatten())
                })
            };
            added.map_err(|error| self.failed(operation, sqlx::Error::Encode(error)))?;
        }
        Ok(arguments)
    }

    /// Converts a database error, and adds the operation and the table.
    fn failed(&self, operation: &str, error: sqlx::Error) -> SinkError {
        let table = self.work.table.display();
        match SinkError::from(error) {
            SinkError::Failed(mut failure) => {
                if let Some(data) = &mut failure.data {
                    data.table.get_or_insert_with(|| table.clone());
                }
                SinkError::Failed(failure.context(&format!("{operation} {table}")))
            }
            bad => bad,
        }
    }
}
