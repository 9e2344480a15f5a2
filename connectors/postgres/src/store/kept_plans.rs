//! Makes a session plan its prepared statements anew when a table has grown.
//!
//! After five executions, the server keeps one plan for a statement. For a small table, that plan scans all
//! rows, and it stays in use until the table is analysed, however large the table becomes.

use std::collections::HashMap;

use sqlx::Executor;
use sqlx::postgres::types::Oid;

use super::Tx;

/// The number of prepared statements that a session keeps. It suffices for the upserts and deletes of more
/// than a hundred tables. A statement with 30 columns takes about 80 kB of the server's memory.
pub(crate) const KEPT_STATEMENTS_MAX: usize = 256;

/// A table may grow by this many bytes beyond twice its size, because scanning them takes almost no time.
const SLACK_BYTES: i64 = 32 * 1024;

/// The size in bytes that each table had when the statements of a session were planned.
#[derive(Default)]
pub(super) struct PlannedSizes(HashMap<Oid, i64>);

impl Tx {
    /// Takes the current sizes of the tables in which kept statements have looked rows up. Discards the plans
    /// of the session if one of these tables has doubled.
    pub(crate) async fn replan_for_growth(&mut self, sizes: &[(Oid, i64)]) -> Result<(), sqlx::Error> {
        let PlannedSizes(planned) = &mut self.session.planned_sizes;

        let mut has_doubled = false;
        for &(table, bytes) in sizes {
            let planned_bytes = planned.entry(table).or_insert(bytes);
            *planned_bytes = bytes.min(*planned_bytes);
            has_doubled |= bytes > 2 * *planned_bytes + SLACK_BYTES;
        }

        if has_doubled {
            planned.extend(sizes.iter().copied());
            self.sql().execute("DISCARD PLANS").await?;
        }
        Ok(())
    }
}
