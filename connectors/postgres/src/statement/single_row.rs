//! Builds the PL/pgSQL statements that write one row, whose values are in variables.
//!
//! Invariant: rows with different columns share a statement only if it has the same effect for each of them
//! as a statement that names just its own columns.

use oncesink_sql::plan::{MergeRules, Mode, WriteTarget};

use super::{Action, by_key, insert};
use crate::catalog::Table;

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
    pub(crate) action: Action,
    version: Option<usize>,
    /// The columns of the row that cannot be optional.
    fixed: Vec<usize>,
    /// Whether an existing row is updated. A row that has only its key must not fire update triggers.
    pub(crate) updates: bool,
}

impl Shape {
    /// Returns the shape of a row that has these columns.
    pub(crate) fn new(
        target: &WriteTarget<Table>,
        merge: &MergeRules,
        action: Action,
        columns: &[usize],
    ) -> Self {
        let table = &*target.table;
        let inserts = action == Action::Insert;
        let updates = (action == Action::Update || (inserts && target.mode == Mode::Upsert))
            && merge
                .stored_columns(columns)
                .iter()
                .any(|column| by_key::is_assigned(table, &target.key, *column));
        let may_be_optional = |column: usize| {
            let omission = table.omissions.get(column).filter(|_| !merge.is_parameter(column));
            table.column_type(column).is_some()
                && omission.is_some_and(|omission| {
                    (!inserts || omission.default.is_some()) && (!updates || omission.may_reassign)
                })
        };
        let fixed = columns.iter().copied().filter(|column| !may_be_optional(*column)).collect();
        Self { action, version: merge.version_among(columns), fixed, updates }
    }
}

/// Returns the statement for rows that have these columns, of which each may omit the `optional` ones.
pub(crate) fn sql(
    target: &WriteTarget<Table>,
    merge: &MergeRules,
    action: Action,
    columns: &[usize],
    optional: &[usize],
) -> String {
    let (table, name) = (&*target.table, target.table.sql());
    let stored = merge.stored_columns(columns);
    let new = |column| merge.value_sql(column, |column| value(table, column));
    let same_key = by_key::same_key(table, &target.key, new);
    let unless_older = by_key::unless_older(table, merge, columns, "AND", new);
    match action {
        Action::Custom => table.statement.as_ref().map(|custom| custom.sql.clone()).unwrap_or_default(),
        // Use DELETE, because TRUNCATE would wait for all readers and hide the rows from older snapshots.
        Action::Truncate => format!("DELETE FROM {name}"),
        Action::Probe => format!("PERFORM 1 FROM {name} AS t WHERE {same_key}"),
        Action::Delete => format!("DELETE FROM {name} AS t WHERE {same_key}{unless_older}"),
        Action::Update => {
            let set = by_key::assignments(table, &target.key, merge, &stored, optional, new);
            format!("UPDATE {name} AS t SET {} WHERE {same_key}{unless_older}", set.join(", "))
        }
        Action::Insert => {
            let conflict = match target.mode {
                Mode::Insert => String::new(),
                _ => by_key::on_conflict(target, merge, &stored, optional),
            };
            if stored.is_empty() {
                return format!("INSERT INTO {name} DEFAULT VALUES{conflict}");
            }
            let inserted =
                |column: &usize| match default(table, *column).filter(|_| optional.contains(column)) {
                    Some(default) => {
                        format!("CASE WHEN {} THEN {} ELSE {default} END", is_present(*column), new(*column))
                    }
                    None => new(*column),
                };
            let values: Vec<String> = stored.iter().map(inserted).collect();
            format!("INSERT INTO {} VALUES ({}){conflict}", insert::into(table, &stored), values.join(", "))
        }
    }
}

/// Returns an upsert that updates the existing row if the new row lacks a value. `ON CONFLICT` alone fails
/// then, because the server checks the new row before it looks for a conflict.
pub(crate) fn upsert_or_update(
    target: &WriteTarget<Table>,
    merge: &MergeRules,
    shape: &Shape,
    columns: &[usize],
    optional: &[usize],
) -> String {
    let [upsert, probe, update] = [Action::Insert, Action::Probe, Action::Update]
        .map(|action| sql(target, merge, action, columns, optional));
    let update = if shape.updates { &update } else { "NULL" };
    format!(
        "BEGIN {upsert}; EXCEPTION WHEN not_null_violation THEN {probe}; IF NOT FOUND THEN RAISE; END IF; \
         {update}; END"
    )
}

/// Returns the default of a column, unless it is NULL like the variable of an omitted column. It is cast to
/// the type of the variable, because CASE could otherwise convert the variable to the type of the default.
fn default(table: &Table, column: usize) -> Option<String> {
    let default = table.omissions.get(column)?.default.as_ref().filter(|default| *default != "NULL")?;
    Some(format!("({default})::{}", table.column_type(column)?.stored_sql()))
}
