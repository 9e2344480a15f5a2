//! Checks that the tables have not been altered, and then writes a batch with a small set of prepared
//! statements.
//!
//! Invariants: no statement exceeds the server's packet size, and all statements belong to one transaction.
//! Rows are written in key order, so that transactions with the same keys wait for each other instead of
//! deadlocking. This module keeps no state between batches.

mod expression;

use std::sync::Arc;

use oncesink_engine::{Batch, Class, DataError, Failure, Reason, SinkError, Written};
use oncesink_sql::plan::{self, Changes, Mode, RecordPosition, RowGroup, SelectedRows, Table as _};
use oncesink_sql::statement::Statement;
use sqlx::Arguments;
use sqlx::mysql::MySqlArguments;

use crate::catalog::{self, Table};
use crate::custom_sql;
use crate::sink::{BatchChanges, TableChanges};
use crate::statement::{self, PARAMETERS_MAX, ROWS};
use crate::store::Tx;
use crate::value::{EncodedParameter, PARAMETER_BYTES, WireType};

/// The bytes of a packet that are reserved for everything other than parameters.
const PACKET_BYTES: usize = 1024;

/// Writes a batch.
///
/// # Errors
/// Returns the classified database error, or `StaleCatalog` if a table was altered after the batch was
/// encoded.
pub(crate) async fn write(tx: &mut Tx, batch: &Batch, plan: &BatchChanges) -> Result<Written, SinkError> {
    let limit = tx.server().max_allowed_packet;
    let mut compared: Vec<&Arc<Table>> = Vec::new();
    for TableChanges { table, .. } in &plan.work {
        if table.statement.is_none() && !compared.iter().any(|known| Arc::ptr_eq(known, table)) {
            check_unaltered(tx, table).await?;
            compared.push(table);
        }
    }
    for work in &plan.work {
        TableWriter { tx, work, limit }.write_all(batch).await?;
    }
    Ok(plan.written.clone())
}

/// Fails if a table was altered. This runs before any row is sent, because a non-transactional engine would
/// keep the row. The metadata lock that it takes blocks ALTER, so the server reads our values by this
/// definition.
async fn check_unaltered(tx: &mut Tx, table: &Table) -> Result<(), SinkError> {
    if catalog::locked_definition(tx, table).await? == table.definition {
        return Ok(());
    }
    let mut failure = Failure::new(Class::StaleCatalog, format!("table {} was altered", table.display()));
    failure.session_alive = true;
    Err(failure.into())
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
    /// The server's maximum packet size in bytes.
    limit: usize,
}

impl TableWriter<'_> {
    async fn write_all(&mut self, batch: &Batch) -> Result<(), SinkError> {
        let work = self.work;
        let TableChanges { table, mode, key, changes, .. } = work;
        if let Some(statement) = &table.statement {
            return self.run(batch, statement).await;
        }
        if changes.truncate().is_some() {
            // Use DELETE, because TRUNCATE commits implicitly.
            let done = sqlx::query(&format!("DELETE FROM {}", table.sql())).execute(self.tx.sql()).await;
            done.map_err(|error| self.failed("DELETE FROM", error))?;
        }
        let mut missing = self.find_missing(changes.changed_before_deletes()).await?;
        self.delete(changes.deletes()).await?;
        if *mode == Mode::Update {
            for chosen in changes.groups() {
                missing.extend(self.update(chosen).await?);
            }
            return self.reject_missing(batch, &missing);
        }
        for chosen in changes.updates() {
            missing.extend(self.update(chosen).await?);
        }
        self.reject_missing(batch, &missing)?;
        // Rows from different groups can conflict. The first must win, so keep the order of the records.
        let runs = if changes.groups().nth(1).is_some() { runs(changes) } else { Vec::new() };
        let in_order = runs.iter().map(|(group, rows)| SelectedRows { group, rows, sources: &[] });
        let chosen: Vec<SelectedRows<'_>> =
            if runs.is_empty() { changes.groups().collect() } else { in_order.collect() };
        for chosen in chosen {
            if changes.merge().has_expressions() {
                self.insert_with_expressions(chosen).await?;
                continue;
            }
            let columns = &chosen.group.columns;
            let text = |rows| statement::insert(table, *mode, key, changes.merge(), columns, rows);
            self.execute_in_chunks(chosen, columns, ROWS[0], "INSERT INTO", text).await?;
        }
        Ok(())
    }

    /// Runs the custom statement for each row.
    async fn run(&mut self, batch: &Batch, statement: &Statement) -> Result<(), SinkError> {
        for chosen in self.work.changes.groups() {
            let mut first = 0;
            while first < chosen.len() {
                let rows = first
                    ..first
                        + self.rows_of_next(
                            chosen,
                            first,
                            &chosen.group.columns,
                            custom_sql::rows_max(statement),
                        )?;
                first = rows.end;
                let some = SelectedRows {
                    rows: &chosen.rows[rows.clone()],
                    sources: &chosen.sources[rows],
                    ..chosen
                };
                custom_sql::run(self.tx, batch, &self.work.table, statement, some).await?;
            }
        }
        Ok(())
    }

    /// Reports the records whose key has no row as bad.
    fn reject_missing(&self, batch: &Batch, missing: &[&RecordPosition]) -> Result<(), SinkError> {
        match plan::missing_rows(batch, &self.work.table.display(), missing.iter().copied()) {
            bad if bad.is_empty() => Ok(()),
            bad => Err(SinkError::Bad(bad)),
        }
    }

    /// Deletes rows by key. For many keys in a small table, the server prefers a table scan, which waits for
    /// every row that another transaction has locked. In that case each key gets its own statement, which
    /// locks only its row.
    async fn delete(&mut self, chosen: SelectedRows<'_>) -> Result<(), SinkError> {
        const OPERATION: &str = "DELETE FROM";
        const BY_KEY: [&str; 5] = ["range", "const", "eq_ref", "ref", "system"];
        let TableChanges { table, key, .. } = self.work;
        let version = self.work.changes.merge().version;
        let text = |rows| statement::delete(table, key, version, rows);
        let key: &[usize] = &key.iter().copied().chain(version).collect::<Vec<_>>();
        // The condition on a text version is too long to repeat for hundreds of rows.
        let mut most =
            if version.is_some_and(|version| statement::is_text(table, version)) { 1 } else { ROWS[0] };
        if most > 1 && chosen.len() > 1 {
            let rows = self.rows_of_next(chosen, 0, key, most)?;
            let explain = statement::explain(&text(rows));
            let arguments = self.arguments(chosen, key, 0..rows, OPERATION)?;
            let plan = sqlx::query_with(&explain, arguments).fetch_optional(self.tx.sql()).await;
            let step = plan.map_err(|error| self.failed(OPERATION, error))?;
            let how = step.as_ref().map(statement::access).transpose()?.flatten();
            // No access type means that no row matches, so none would be locked.
            if how.is_some_and(|how| !BY_KEY.contains(&how.as_str())) {
                most = 1;
            }
        }
        self.execute_in_chunks(chosen, key, most, OPERATION, text).await
    }

    /// Runs a statement over the chosen rows in chunks, and binds these columns of each row. `text` returns
    /// the SQL for a number of rows.
    async fn execute_in_chunks(
        &mut self,
        chosen: SelectedRows<'_>,
        columns: &[usize],
        most: usize,
        operation: &str,
        text: impl Fn(usize) -> String,
    ) -> Result<(), SinkError> {
        let mut prepared: Option<(usize, String)> = None;
        let mut first = 0;
        while first < chosen.len() {
            let rows = self.rows_of_next(chosen, first, columns, most)?;
            let sql = match prepared.take().filter(|(of, _)| *of == rows) {
                Some((_, sql)) => sql,
                None => text(rows),
            };
            let arguments = self.arguments(chosen, columns, first..first + rows, operation)?;
            let done = sqlx::query_with(&sql, arguments).execute(self.tx.sql()).await;
            done.map_err(|error| self.failed(operation, error))?;
            first += rows;
            prepared = Some((rows, sql));
        }
        Ok(())
    }

    /// Updates rows one at a time, and returns the records whose key has no row. This way the server reports
    /// each match, and need not infer a common type for many values.
    async fn update<'c>(&mut self, chosen: SelectedRows<'c>) -> Result<Vec<&'c RecordPosition>, SinkError> {
        const OPERATION: &str = "UPDATE";
        let TableChanges { table, key, .. } = self.work;
        let merge = self.work.changes.merge();
        let stored = merge.stored_columns(&chosen.group.columns);
        let changed: Vec<usize> = stored.iter().copied().filter(|column| !key.contains(column)).collect();
        let version = merge.version_among(&changed);
        let Some(mut sql) = statement::update(table, key, merge, &changed) else {
            return self.find_missing(chosen).await;
        };
        let columns: Vec<usize> =
            merge.bound_columns(&changed).iter().chain(key).copied().chain(version).collect();
        let mut missing = Vec::new();
        for row in 0..chosen.len() {
            self.rows_of_next(chosen, row, &columns, 1)?;
            if merge.has_expressions() {
                let value = |column| expression::value(self.work, chosen, row, column);
                sql = statement::update_values(table, key, merge, &changed, value).unwrap_or(sql);
            }
            let arguments = self.arguments(chosen, &columns, row..row + 1, OPERATION)?;
            let done = sqlx::query_with(&sql, arguments).execute(self.tx.sql()).await;
            if done.map_err(|error| self.failed(OPERATION, error))?.rows_affected() == 0 {
                let one = SelectedRows {
                    rows: &chosen.rows[row..=row],
                    sources: &chosen.sources[row..=row],
                    ..chosen
                };
                // With a version condition, the row may exist and be newer.
                missing.extend(if version.is_some() {
                    self.find_missing(one).await?
                } else {
                    one.sources.iter().flatten().collect()
                });
            }
        }
        Ok(missing)
    }

    /// Returns the records whose keys have no row.
    async fn find_missing<'c>(
        &mut self,
        chosen: SelectedRows<'c>,
    ) -> Result<Vec<&'c RecordPosition>, SinkError> {
        const OPERATION: &str = "SELECT FROM";
        let TableChanges { table, key, .. } = self.work;
        let sql = statement::find_and_lock(table, key);
        let mut missing = Vec::new();
        for row in 0..chosen.len() {
            let arguments = self.arguments(chosen, key, row..row + 1, OPERATION)?;
            let found = sqlx::query_with(&sql, arguments).fetch_optional(self.tx.sql()).await;
            if found.map_err(|error| self.failed(OPERATION, error))?.is_none() {
                missing.extend(chosen.sources.get(row).into_iter().flatten());
            }
        }
        Ok(missing)
    }

    /// Returns the number of rows for the next statement. It is the largest allowed count up to `most` that
    /// fits the limits on parameters and bytes.
    fn rows_of_next(
        &self,
        chosen: SelectedRows<'_>,
        first: usize,
        columns: &[usize],
        most: usize,
    ) -> Result<usize, SinkError> {
        let places = PARAMETERS_MAX.checked_div(columns.len()).unwrap_or(usize::MAX);
        let most = most.min(places).min(chosen.len() - first);
        let whole = columns == chosen.group.columns;
        let (mut bytes, mut fit) = (PACKET_BYTES, 0);
        while fit < most {
            bytes += columns.len() * PARAMETER_BYTES;
            bytes += if whole {
                chosen.cells(first + fit).flatten().map(<[u8]>::len).sum::<usize>()
            } else {
                columns.iter().map(|column| cell(chosen, first + fit, *column).map_or(0, <[u8]>::len)).sum()
            };
            if bytes > self.limit {
                break;
            }
            fit += 1;
        }
        match ROWS.into_iter().find(|rows| *rows <= fit) {
            Some(rows) => Ok(rows),
            None if places == 0 => Err(Failure::fatal(format!(
                "table {}: a row has {} values, but a statement allows at most {PARAMETERS_MAX}",
                self.work.table.display(),
                columns.len()
            ))
            .into()),
            None => Err(self.too_large().into()),
        }
    }

    /// Returns the failure for a row that does not fit into any packet. It is a bad record, and not a lost
    /// connection that would be retried forever. The session is discarded, because a new one may have a
    /// higher limit.
    fn too_large(&self) -> Failure {
        let table = self.work.table.display();
        let message = format!(
            "a row for table {table} is larger than the server's max_allowed_packet of {} bytes",
            self.limit
        );
        let mut failure = Failure::new(Class::BadRecord, message);
        failure.data =
            Some(Box::new(DataError { reason: Reason::TooLong, table: Some(table), column: None }));
        failure
    }

    fn arguments(
        &self,
        chosen: SelectedRows<'_>,
        columns: &[usize],
        rows: std::ops::Range<usize>,
        operation: &str,
    ) -> Result<MySqlArguments, SinkError> {
        let mut arguments = MySqlArguments::default();
        let bytes = chosen.group.bytes().len() / chosen.group.len().max(1) * rows.len();
        arguments.reserve(rows.len() * columns.len(), bytes);
        let wires: Vec<WireType> = columns
            .iter()
            .map(|column| self.work.table.wires.get(*column).copied().unwrap_or(WireType::Text))
            .collect();
        let merge = self.work.changes.merge();
        let whole = columns == chosen.group.columns && !merge.has_expressions();
        for row in rows {
            let mut add = |(wire, cell)| arguments.add(EncodedParameter { wire, cell });
            let added = if whole {
                wires.iter().copied().zip(chosen.cells(row)).try_for_each(&mut add)
            } else {
                let cells = columns.iter().map(|column| match cell(chosen, row, *column) {
                    cell @ Some(_) if merge.is_parameter(*column) => {
                        Some(custom_sql::typed(&self.work.table, *column, cell).1)
                    }
                    cell => cell,
                });
                wires.iter().copied().zip(cells).try_for_each(&mut add)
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

/// Returns the value of a column in a row.
fn cell<'c>(chosen: SelectedRows<'c>, row: usize, column: usize) -> Option<&'c [u8]> {
    let nth = chosen.group.columns.binary_search(&column).ok()?;
    chosen.cells(row).nth(nth).flatten()
}
