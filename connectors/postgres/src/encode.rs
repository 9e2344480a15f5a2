//! A batch into statements, before its transaction begins and without the database.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink_engine::{Batch, SinkError, Written};
use oncesink_sql::plan::{Mappings, RecordAt};

use crate::catalog::Table;
use crate::statement::{self, Statement};

/// What `write` does for a batch.
#[derive(Debug)]
pub struct Plan {
    pub(crate) tables: Vec<(Arc<Table>, Vec<Statement>)>,
    /// Those of them that are in the catalog, each once.
    pub(crate) distinct: Vec<Arc<Table>>,
    pub(crate) truncates: Vec<(Arc<Table>, RecordAt)>,
    /// A COPY with as many rows as the batch has records has them in their order.
    pub(crate) is_one_each: bool,
    /// The server parses some of the values.
    pub(crate) has_parsed: bool,
    pub(crate) written: Written,
}

/// Encodes a batch.
///
/// # Errors
/// All bad records of the batch; `StaleCatalog` for a topic that was not there when the sink was opened.
pub(crate) fn encode(batch: &Batch, mappings: &Mappings<Table>) -> Result<Plan, SinkError> {
    let planned = mappings.encode(batch)?;
    let is_one_each = planned.targets.iter().all(|(_, changes)| changes.is_one_each());
    let mut plan = Plan {
        tables: Vec::new(),
        distinct: Vec::new(),
        truncates: Vec::new(),
        is_one_each,
        has_parsed: false,
        written: planned.written,
    };
    // By table: its turns so far that staged rows.
    let mut turns: HashMap<u32, usize> = HashMap::new();
    for (index, changes) in &planned.targets {
        let target = &mappings.targets()[*index];
        let table = || Arc::clone(&target.table);
        let nth = turns.entry(target.table.oid.0).or_insert_with(|| {
            plan.distinct.extend(target.table.statement.is_none().then(table));
            0
        });
        let statements = statement::plan(target, changes, *nth);
        *nth += usize::from(statements.iter().any(|statement| matches!(statement, Statement::Staged { .. })));
        plan.has_parsed |= statement::parsed_columns(&target.table, changes).next().is_some();
        plan.truncates.extend(changes.truncate().map(|from| (table(), from)));
        plan.tables.push((table(), statements));
    }
    Ok(plan)
}
