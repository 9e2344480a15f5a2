//! Builds the statements that find, update and delete rows by key, and the clauses that they share.
//!
//! Upserts use ON CONFLICT, which always probes the index. MERGE can choose another plan for a source without
//! statistics, and is not safe against concurrent inserts.

use oncesink_sql::internal::collected::merge_in_postgres;
use oncesink_sql::internal::dialect::POSTGRES_TEXT_FUNCTIONS;
use oncesink_sql::internal::sink::{MissingRow, StepRow};
use oncesink_sql::internal::text_version;
use oncesink_sql::plan::{AcceptedValueKind, MergeRules, Mode};

use super::partitioned::{LookupForm, as_single_row};
use super::taken_ids::IgnoredConflicts;
use super::{BoundStatement, RowSource, StatementReuse, WriteStatement, expression, single_row};
use crate::catalog::Table;
use crate::changes::{Run, TableChanges};
use crate::quote;

/// The number of index searches that a [`key_filter`] may cost one statement.
const FILTER_STEPS_MAX: usize = 250_000;

/// Returns the statements that delete the rows with these keys. A key without a row is not an error.
pub(super) fn deletes(run: &Run<'_>) -> Vec<WriteStatement> {
    let table = &*run.step.table_changes.table;
    if let [column] = run.columns[..]
        && !table.finds_partition_of(&run.step.table_changes.key)
        && let Some(is_listed) = is_listed(run, column)
    {
        let sql = format!("DELETE FROM {} AS t WHERE {is_listed}", table.stored_rows());
        return vec![WriteStatement::Bound(RowSource::of_keys(table, run.rows, &run.columns).bound(sql))];
    }
    joined(run, &format!("DELETE FROM {} AS t USING", table.stored_rows()))
}

/// Returns the statements that update the given columns of existing rows.
pub(super) fn updates(run: &Run<'_>) -> Vec<WriteStatement> {
    let TableChanges { table, key, changes, .. } = run.step.table_changes;
    let merge = changes.merge();
    let stored = merge.stored_columns(&run.columns);
    let set = assignments(table, key, merge, &stored, &[], |column| expression::value(table, merge, column));
    if set.is_empty() {
        return Vec::new();
    }
    joined(run, &format!("UPDATE {} AS t SET {} FROM", table.stored_rows(), set.join(", ")))
}

/// Completes a statement that joins the table `t` with the rows `k` of a run.
fn joined(run: &Run<'_>, beginning: &str) -> Vec<WriteStatement> {
    let TableChanges { table, changes, .. } = run.step.table_changes;
    let statement = |rows| {
        let source = RowSource::for_lookup(run.step.table_changes, rows, &run.columns, LookupForm::Join);
        let sql = format!(
            "{beginning} {} AS k ({}) WHERE {}{}{}{}",
            source.from(),
            expression::aliases(table, changes.merge(), &run.columns),
            source.same_key(run.step.table_changes),
            key_filter(run),
            unless_own_row(run.step.table_changes, column_of(table, "k")),
            unless_older(table, changes.merge(), &run.columns, "AND", column_of(table, "k"))
        );
        WriteStatement::Bound(source.bound(sql))
    };
    run.rows.chunks(joined_rows_max(run)).map(statement).collect()
}

/// Returns the condition that a column of `t` has one of the values in its array, unless the server parses them.
fn is_listed(run: &Run<'_>, column: usize) -> Option<String> {
    let table = &*run.step.table_changes.table;
    if !RowSource::uses_arrays(table, &run.columns) {
        return None;
    }

    let column_type = table.column_type(column).filter(|column_type| column_type.cast.is_none())?;
    let parameter = run.columns.iter().position(|other| *other == column)? + 1;
    Some(format!("{} = ANY (${parameter}::{}[])", column_of(table, "t")(column), column_type.sql))
}

/// Repeats the keys of a join as conditions on the table alone.
///
/// TimescaleDB uses only such conditions to choose the rows that an UPDATE or DELETE must decompress. For a
/// plain join it decompresses the whole table. The filter slows an index scan down, so other tables get it
/// only for a single row. That way a batch that is split far enough always has it.
fn key_filter(run: &Run<'_>) -> String {
    let table_changes = run.step.table_changes;
    if !table_changes.table.has_children && run.rows.len() > 1 {
        return String::new();
    }
    table_changes.key.iter().filter_map(|column| Some(format!(" AND {}", is_listed(run, *column)?))).collect()
}

/// Returns how many rows one statement may join with the table. With a [`key_filter`], an index scan may try
/// every combination of the listed values for each row.
fn joined_rows_max(run: &Run<'_>) -> usize {
    let table_changes = run.step.table_changes;
    let rows_max = RowSource::rows_max(&table_changes.table, &run.columns);
    if !table_changes.table.has_children {
        return rows_max;
    }
    let exponent = u32::try_from(table_changes.key.len() + 1).unwrap_or(u32::MAX);
    let fits = |rows: &usize| rows.checked_pow(exponent).is_some_and(|steps| steps <= FILTER_STEPS_MAX);
    (1..=rows_max).take_while(fits).count()
}

/// Returns the ON CONFLICT clause, if the mode has one. See [`assignments`] for `optional`, and [`or_stored`]
/// for `kept`.
pub(super) fn on_conflict(
    table_changes: &TableChanges,
    columns: &[usize],
    optional: &[usize],
    kept: &[usize],
) -> String {
    let merge = table_changes.changes.merge();
    let table = &*table_changes.table;
    let key = match table_changes.key.as_slice() {
        [] => String::new(),
        key => format!(" ({})", quote::list(table.names(key))),
    };
    let proposed = column_of(table, "EXCLUDED");
    let new = |column| or_stored(table, kept, column, proposed(column));
    let set = match table_changes.mode {
        Mode::Insert => return String::new(),
        Mode::InsertIgnore if key.is_empty() => {
            return IgnoredConflicts::new(table_changes, columns).clause();
        }
        Mode::InsertIgnore => Vec::new(),
        _ => assignments(table, &table_changes.key, merge, columns, optional, new),
    };
    if set.is_empty() {
        return format!(" ON CONFLICT{key} DO NOTHING");
    }
    format!(
        " ON CONFLICT{key} DO UPDATE SET {}{}{}",
        set.join(", "),
        unless_older(table, merge, columns, "WHERE", &proposed),
        unless_only_key(table_changes, columns, kept, "WHERE", &proposed)
    )
}

/// Returns the `new` value of a column. If that is NULL, a `kept` column gets its stored value instead.
pub(super) fn or_stored(table: &Table, kept: &[usize], column: usize, new: String) -> String {
    if kept.contains(&column) { format!("COALESCE({new}, {})", column_of(table, "t")(column)) } else { new }
}

/// Returns the condition that skips a row with nothing but its key, which must not fire update triggers. It
/// starts with `word`, and is empty if all rows assign some column, such as a version.
pub(super) fn unless_only_key(
    table_changes: &TableChanges,
    columns: &[usize],
    kept: &[usize],
    word: &str,
    new: impl Fn(usize) -> String,
) -> String {
    let TableChanges { table, key, .. } = table_changes;
    if columns.iter().any(|column| is_assigned(table, key, *column) && !kept.contains(column)) {
        return String::new();
    }

    let has_value = Vec::from_iter(kept.iter().map(|column| format!("{} IS NOT NULL", new(*column))));
    format!(" {word} ({})", has_value.join(" OR "))
}

/// Selects the positions of the keys that have a row in the table `t`.
pub(super) fn probes(run: &Run<'_>) -> Vec<WriteStatement> {
    let TableChanges { table, key, .. } = run.step.table_changes;
    if !run.step.table_changes.spared_columns().is_empty() {
        let chunks = run.rows.chunks(RowSource::rows_max(table, &run.columns));
        return chunks.map(|rows| probe_for_other_rows(run, rows)).collect();
    }
    run.rows.chunks(RowSource::rows_max(table, key)).map(|rows| probe(run, rows)).collect()
}

/// Selects the positions of the changes that meet [`has_only_other_rows`].
fn probe_for_other_rows(run: &Run<'_>, rows: &[StepRow<'_>]) -> WriteStatement {
    let table = &*run.step.table_changes.table;
    let source = RowSource::new(table, rows, &run.columns);

    // The planner charges each row for both searches, and would then read the whole table or compile the
    // statement. A plan that is reused may date from an empty table.
    let sql = format!(
        "SELECT k.\"oncesink place\" FROM {} AS k ({}, \"oncesink place\") WHERE {} ORDER BY 1",
        as_single_row(&source.numbered()),
        quote::list(table.names(&run.columns)),
        has_only_other_rows(run.step.table_changes, column_of(table, "k"))
    );
    let query = BoundStatement { prepared: StatementReuse::Once, ..source.bound(sql) };
    WriteStatement::Probe { query, sources: sources_of(run, rows), locks_rows: false }
}

/// Returns the condition that a change has rows, but not its own. The search for the others may lack an index,
/// so it runs only if the own row is missing.
pub(super) fn has_only_other_rows(table_changes: &TableChanges, new: impl Fn(usize) -> String) -> String {
    let TableChanges { table, key, .. } = table_changes;
    let rows = format!("SELECT FROM {} AS t WHERE {}", table.stored_rows(), same_key(table, key, &new));
    let is_own = same_key(table, table_changes.spared_columns(), &new);
    format!("(CASE WHEN EXISTS ({rows} AND {is_own}) THEN false ELSE EXISTS ({rows}) END)")
}

/// Returns the condition that spares the own row of a change. It starts with AND, unless it is empty.
pub(super) fn unless_own_row(table_changes: &TableChanges, new: impl Fn(usize) -> String) -> String {
    match table_changes.spared_columns() {
        [] => String::new(),
        spared => format!(" AND ({}) IS NOT TRUE", same_key(&table_changes.table, spared, new)),
    }
}

fn probe(run: &Run<'_>, rows: &[StepRow<'_>]) -> WriteStatement {
    let TableChanges { table, key, .. } = run.step.table_changes;
    let source = RowSource::for_lookup(run.step.table_changes, rows, key, LookupForm::Join);
    let sql = format!(
        "SELECT k.\"oncesink place\" FROM {} AS k ({}, \"oncesink place\") JOIN {} AS t ON {} ORDER BY 1",
        source.numbered(),
        quote::list(table.names(key)),
        table.stored_rows(),
        source.same_key(run.step.table_changes)
    );
    WriteStatement::Probe { query: source.bound(sql), sources: sources_of(run, rows), locks_rows: true }
}

/// Pairs the position of each row with its records.
fn sources_of(run: &Run<'_>, rows: &[StepRow<'_>]) -> Vec<(i32, MissingRow)> {
    let mut sources = Vec::new();
    for (row, position) in rows.iter().zip(1..) {
        sources.extend(row.sources.iter().map(|record| (position, (run.step.changes_index, *record))));
    }
    sources
}

/// Returns the SET assignments for the given columns, except for key and identity columns. An `optional`
/// column keeps its value if the row omits it.
pub(super) fn assignments(
    table: &Table,
    key: &[usize],
    merge: &MergeRules,
    columns: &[usize],
    optional: &[usize],
    new: impl Fn(usize) -> String,
) -> Vec<String> {
    let set = |index: &usize| {
        let name = quote::identifier(&table.columns[*index].name);
        let mut value = new(*index);
        if merge.sums.contains(index) {
            value = format!("COALESCE(t.{name}, 0) + {value}");
        }
        if let Some(of) = table.column_type(*index).filter(|_| merge.fields == Some(*index)) {
            value = format!("({})::{}", merge_in_postgres(&format!("t.{name}"), &value), of.stored_sql());
        }
        if optional.contains(index) {
            value = format!("CASE WHEN {} THEN {value} ELSE t.{name} END", single_row::is_present(*index));
        }
        format!("{name} = {value}")
    };
    columns.iter().filter(|index| is_assigned(table, key, **index)).map(set).collect()
}

/// Returns whether an update sets this column if the row has it.
pub(super) fn is_assigned(table: &Table, key: &[usize], column: usize) -> bool {
    !key.contains(&column) && !table.columns[column].insert_only
}

/// Returns a function that qualifies the names of columns with `from`.
pub(super) fn column_of(table: &Table, from: &str) -> impl Fn(usize) -> String {
    move |column| format!("{from}.{}", quote::identifier(&table.columns[column].name))
}

/// Returns the condition that skips a change whose version is older than the stored one. It starts with
/// `word`, and is empty if the rows have no version.
pub(super) fn unless_older(
    table: &Table,
    merge: &MergeRules,
    columns: &[usize],
    word: &str,
    new: impl Fn(usize) -> String,
) -> String {
    let Some(version) = merge.version_among(columns) else { return String::new() };
    let (stored, new) = (column_of(table, "t")(version), new(version));
    let is_older = match table.columns[version].takes {
        AcceptedValueKind::Text => text_version::greater_in_sql(POSTGRES_TEXT_FUNCTIONS, &stored, &new),
        _ => format!("{stored} > {new}"),
    };
    format!(" {word} ({is_older}) IS NOT TRUE")
}

pub(super) fn same_key(table: &Table, key: &[usize], other: impl Fn(usize) -> String) -> String {
    let same = |(name, column): (&str, &usize)| {
        let (name, equals) = (quote::identifier(name), table.cast(*column).map_or("=", |cast| &cast.equals));
        format!("t.{name} {equals} {}", other(*column))
    };
    table.names(key).zip(key).map(same).collect::<Vec<_>>().join(" AND ")
}
