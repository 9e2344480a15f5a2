//! Encodes a batch as statements. This needs no connection, and happens before the transaction begins.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::{Batch, SinkError, Written};
use oncesink_sql::plan::{RecordPosition, TopicMappings};

use crate::catalog::Table;
use crate::statement::{self, WriteStatement};

/// A batch that is encoded as Postgres statements, grouped by table.
#[derive(Debug)]
pub struct EncodedBatch {
    pub(crate) tables: Vec<(Arc<Table>, Vec<WriteStatement>)>,
    /// The distinct tables that are written, not counting custom statements.
    pub(crate) distinct: Vec<Arc<Table>>,
    pub(crate) truncates: Vec<(Arc<Table>, RecordPosition)>,
    /// Whether each record gives one row. A COPY with as many rows as the batch has records then has them in
    /// the order of the records.
    pub(crate) is_one_each: bool,
    /// Whether the server parses some of the values from text.
    pub(crate) has_parsed: bool,
    pub(crate) written: Written,
}

/// Encodes a batch.
///
/// # Errors
/// Returns all bad records of the batch, or `StaleCatalog` for a topic that the sink was not opened for.
pub(crate) fn encode(batch: &Batch, mappings: &TopicMappings<Table>) -> Result<EncodedBatch, SinkError> {
    let planned = mappings.encode(batch)?;
    let is_one_each = planned.targets.iter().all(|(_, changes)| changes.is_one_each());
    let mut plan = EncodedBatch {
        tables: Vec::new(),
        distinct: Vec::new(),
        truncates: Vec::new(),
        is_one_each,
        has_parsed: false,
        written: planned.written,
    };
    // Count for each table how many of its targets have used a staging table so far.
    let mut turns: HashMap<u32, usize> = HashMap::new();
    for (index, changes) in &planned.targets {
        let target = &mappings.targets()[*index];
        let table = || Arc::clone(&target.table);
        let nth = turns.entry(target.table.oid.0).or_insert_with(|| {
            plan.distinct.extend(target.table.statement.is_none().then(table));
            0
        });
        let statements = statement::plan(target, changes, *nth);
        *nth += usize::from(
            statements.iter().any(|statement| matches!(statement, WriteStatement::Staged { .. })),
        );
        plan.has_parsed |= statement::parsed_columns(&target.table, changes).next().is_some();
        plan.truncates.extend(changes.truncate().map(|from| (table(), from)));
        plan.tables.push((table(), statements));
    }
    Ok(plan)
}
