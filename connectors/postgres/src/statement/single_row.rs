//! Builds the PL/pgSQL statements that write one row, whose values are in variables.
//!
//! Invariant: rows with different columns share a statement only if it has the same effect for each of them
//! as a statement that names just its own columns.

use oncesink_sql::internal::sink::Operation;
use oncesink_sql::plan::Mode;

use super::{by_key, insert};
use crate::catalog::Table;
use crate::sink::{Step, TableChanges};

/// Returns the variable that holds the value of a column. A value of an unsupported type can only be NULL.
pub(crate) fn value(table: &Table, column: usize) -> String {
    match table.column_type(column) {
        Some(_) => format!("\"oncesink value {column}\""),
        None => "NULL".to_owned(),
    }
}

/// Returns the variable that says whether the row has an optional column.
pub(crate) fn is_present(column: usize) -> String {
    format!("\"oncesink has {column}\"")
}

/// What the rows of a target must have in common to share a statement.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Shape {
    operation: Operation,
    version: Option<usize>,
    /// The columns of the row that cannot be optional.
    fixed: Vec<usize>,
    /// Whether an existing row is updated. A row that has only its key must not fire update triggers.
    updates: bool,
}

impl Shape {
    /// Returns the shape of a row that has these columns.
    pub(crate) fn new(step: &Step<'_>, columns: &[usize]) -> Self {
        let Step { work, operation, .. } = *step;
        let table = &*work.table;
        let merge = work.changes.merge();
        let inserts = matches!(operation, Operation::Insert | Operation::UpdateOrInsert);
        let updates = (operation == Operation::Update || (inserts && work.mode == Mode::Upsert))
            && merge
                .stored_columns(columns)
                .iter()
                .any(|column| by_key::is_assigned(table, &work.key, *column));
        let may_be_optional = |column: usize| {
            let omission = table.omissions.get(column).filter(|_| !merge.is_parameter(column));
            table.column_type(column).is_some()
                && omission.is_some_and(|omission| {
                    (!inserts || omission.default.is_some()) && (!updates || omission.may_reassign)
                })
        };
        let fixed = columns.iter().copied().filter(|column| !may_be_optional(*column)).collect();
        Self { operation, version: merge.version_among(columns), fixed, updates }
    }
}

/// The commands that write one row.
#[derive(Debug)]
pub(crate) struct RowCommands {
    pub(crate) first: String,
    /// The command that follows if the first one has found a row.
    pub(crate) if_found: Option<String>,
    /// The command that follows if it has not.
    pub(crate) if_missing: Option<String>,
}

/// The command with which a block reports that the row of its current step is missing.
const REPORT_MISSING: &str = "oncesink_missing := array_append(oncesink_missing, oncesink_at)";

/// Returns the commands for rows that have these columns, of which each may omit the `optional` ones.
///
/// A row is looked up before it is updated. An UPDATE alone would not find it if its version is newer, or if a
/// trigger suppresses the change.
pub(crate) fn commands(
    work: &TableChanges,
    shape: &Shape,
    columns: &[usize],
    optional: &[usize],
) -> RowCommands {
    let table = &*work.table;
    let merge = work.changes.merge();
    let name = table.sql();
    let stored = merge.stored_columns(columns);
    let new = |column| merge.value_sql(column, |column| value(table, column));
    let same_key = by_key::same_key(table, &work.key, new);
    let unless_older = by_key::unless_older(table, merge, columns, "AND", new);
    let lookup = format!("PERFORM 1 FROM {name} AS t WHERE {same_key}");
    let update = (shape.updates && shape.operation != Operation::Insert).then(|| {
        let set = by_key::assignments(table, &work.key, merge, &stored, optional, new);
        format!("UPDATE {name} AS t SET {} WHERE {same_key}{unless_older}", set.join(", "))
    });
    let report = Some(REPORT_MISSING.to_owned());
    let (first, if_missing) = match (shape.operation, &table.statement) {
        (_, Some(custom)) => (custom.sql.clone(), report.filter(|_| custom.needs_row)),
        // Use DELETE, because TRUNCATE would wait for all readers and hide the rows from older snapshots.
        (Operation::Truncate, _) => (format!("DELETE FROM {name}"), None),
        (Operation::Delete, _) => (format!("DELETE FROM {name} AS t WHERE {same_key}{unless_older}"), None),
        (Operation::Lock, _) => (lookup, None),
        (Operation::Find | Operation::Update, _) => (lookup, report),
        (Operation::UpdateOrInsert, _) => (lookup, Some(insert_row(work, &stored, optional))),
        (Operation::Insert | Operation::Custom, _) => (insert_row(work, &stored, optional), None),
    };
    RowCommands { first, if_found: update, if_missing }
}

fn insert_row(work: &TableChanges, stored: &[usize], optional: &[usize]) -> String {
    let table = &*work.table;
    let conflict = by_key::on_conflict(work, stored, optional);
    if stored.is_empty() {
        return format!("INSERT INTO {} DEFAULT VALUES{conflict}", table.sql());
    }
    let inserted = |column: &usize| {
        let new = work.changes.merge().value_sql(*column, |column| value(table, column));
        match default(table, *column).filter(|_| optional.contains(column)) {
            Some(default) => format!("CASE WHEN {} THEN {new} ELSE {default} END", is_present(*column)),
            None => new,
        }
    };
    let values: Vec<String> = stored.iter().map(inserted).collect();
    format!("INSERT INTO {} VALUES ({}){conflict}", insert::into(table, stored), values.join(", "))
}

/// Returns the default of a column, unless it is NULL like the variable of an omitted column. It is cast to
/// the type of the variable, because CASE could otherwise convert the variable to the type of the default.
fn default(table: &Table, column: usize) -> Option<String> {
    let default = table.omissions.get(column)?.default.as_ref().filter(|default| *default != "NULL")?;
    Some(format!("({default})::{}", table.column_type(column)?.stored_sql()))
}
