//! Finds the bad records in a COPY that the server has rejected before. The search runs inside the
//! transaction and uses a savepoint.
//!
//! Invariant: a record is reported as bad only if the server rejects its row alone, after the good rows
//! before it were written. The line number in the server's error is only a hint. Without a usable hint the
//! original failure is returned, and the framework searches for the record.

use std::ops::Range;

use oncesink_engine::{Batch, Class, DataError, Failure, Record, SinkError};

use crate::catalog::Table;
use crate::statement::{COPY_HEADER, COPY_TRAILER};
use crate::store::Tx;
use crate::write::{CopyFailure, plain, send};

/// The minimum number of rows in the next COPY after a rejection. The number doubles after each success.
const WINDOW_ROWS_MIN: usize = 64;

/// Copies all rows, or returns the records whose rows the server rejects.
pub(crate) async fn copy(
    tx: &mut Tx,
    batch: &Batch,
    table: &Table,
    sql: &str,
    bytes: &[u8],
) -> Result<(), SinkError> {
    let rows = rows(bytes);
    let records: Vec<Record<'_>> = batch.records().filter(|record| record.value().is_some()).collect();
    if rows.len() != records.len() {
        // The batch has rows with different sets of columns, so these rows cannot be matched to their
        // records.
        return send(tx, table, sql, bytes).await.map_err(|refused| refused.error);
    }
    let mut copying = RefusedRowSearch { tx, table, sql, bytes, rows };
    plain(copying.tx, table, "SAVEPOINT oncesink_suspects").await?;
    let (mut from, mut window, mut bad) = (0, records.len(), Vec::new());
    while from < records.len() {
        let to = records.len().min(from.saturating_add(window));
        let Err(refused) = copying.attempt(from..to).await? else {
            (from, window) = (to, window.saturating_mul(2));
            continue;
        };
        let named = refused.line.and_then(|line| (from + line).checked_sub(1)).filter(|at| *at < to);
        let Some(at) = named else { return Err(refused.error) };
        if at > from {
            copying.attempt(from..at).await?.map_err(|refused| refused.error)?;
        }
        if let (Err(refused), Some(record)) = (copying.attempt(at..at + 1).await?, records.get(at)) {
            bad.push(to_bad_record(record, refused.error)?);
        }
        window = (2 * (at + 1 - from)).max(WINDOW_ROWS_MIN);
        from = at + 1;
    }
    if bad.is_empty() { Ok(()) } else { Err(SinkError::Bad(bad)) }
}

struct RefusedRowSearch<'c> {
    tx: &'c mut Tx,
    table: &'c Table,
    sql: &'c str,
    bytes: &'c [u8],
    rows: Vec<Range<usize>>,
}

impl RefusedRowSearch<'_> {
    /// Copies a range of rows. A data error is rolled back and returned as the inner result. Any other
    /// failure ends the search.
    async fn attempt(&mut self, rows: Range<usize>) -> Result<Result<(), CopyFailure>, SinkError> {
        let ends = self.rows.get(rows).and_then(|rows| Some(rows.first()?.start..rows.last()?.end));
        let tuples = ends.and_then(|ends| self.bytes.get(ends)).unwrap_or_default();
        let bytes = [COPY_HEADER, tuples, &COPY_TRAILER].concat();
        match send(self.tx, self.table, self.sql, &bytes).await {
            Ok(()) => {
                let next = "RELEASE SAVEPOINT oncesink_suspects; SAVEPOINT oncesink_suspects";
                plain(self.tx, self.table, next).await?;
                Ok(Ok(()))
            }
            Err(refused) if refused.is_data() => {
                plain(self.tx, self.table, "ROLLBACK TO SAVEPOINT oncesink_suspects").await?;
                Ok(Err(refused))
            }
            Err(refused) => Err(refused.error),
        }
    }
}

impl CopyFailure {
    fn is_data(&self) -> bool {
        let data = |failure: &Failure| failure.class == Class::BadRecord && failure.session_alive;
        matches!(&self.error, SinkError::Failed(failure) if data(failure))
    }
}

/// Converts the server's rejection of a row into a bad record.
fn to_bad_record(record: &Record<'_>, error: SinkError) -> Result<oncesink_engine::BadRecord, SinkError> {
    match error {
        SinkError::Failed(Failure { data: Some(data), message, sql_state, .. }) => {
            let DataError { reason, table, column } = *data;
            Ok(oncesink_engine::BadRecord { sql_state, table, column, ..record.bad_record(reason, message) })
        }
        other => Err(other),
    }
}

/// Returns the byte range of each row in a binary COPY stream.
fn rows(bytes: &[u8]) -> Vec<Range<usize>> {
    let mut rows = Vec::new();
    let mut at = COPY_HEADER.len();
    while let Some(end) = end_of_row(bytes, at) {
        rows.push(at..end);
        at = end;
    }
    rows
}

/// Returns the end of the row at `start`. A row is a 16-bit field count, followed by the fields, each with a
/// 32-bit length. A count of -1 ends the stream, and a length of -1 means NULL.
fn end_of_row(bytes: &[u8], start: usize) -> Option<usize> {
    let (cells, mut rest) = bytes.get(start..)?.split_first_chunk::<2>()?;
    for _ in 0..u16::try_from(i16::from_be_bytes(*cells)).ok()? {
        let (length, cell) = rest.split_first_chunk::<4>()?;
        rest = cell.get(usize::try_from(i32::from_be_bytes(*length)).unwrap_or(0)..)?;
    }
    Some(bytes.len() - rest.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rows_of_a_copy_are_found() {
        let one: &[u8] = &[0, 2, 0, 0, 0, 3, b'a', b'b', b'c', 255, 255, 255, 255];
        let other: &[u8] = &[0, 1, 0, 0, 0, 0];
        let bytes = [COPY_HEADER, one, other, &COPY_TRAILER].concat();
        let found: Vec<&[u8]> = rows(&bytes).into_iter().map(|row| &bytes[row]).collect();
        assert_eq!(found, [one, other]);
        assert!(rows(&[COPY_HEADER, &COPY_TRAILER].concat()).is_empty());
    }
}
