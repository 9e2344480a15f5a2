//! Builds the statements that upsert, update and delete rows by key.
//!
//! Upserts use ON CONFLICT, which always probes the index. MERGE can choose another plan for a source without
//! statistics, and is not safe against concurrent inserts.

use oncesink_sql::plan::dialect::POSTGRES_TEXT_FUNCTIONS;
use oncesink_sql::plan::text_version;
use oncesink_sql::plan::{AcceptedValueKind, MergeRules, Mode, SelectedRows, WriteTarget};

use super::{WriteStatement, array, expression, single_row, stage};
use crate::catalog::Table;
use crate::quote;
use crate::statement::insert::into;

/// Above this many rows a staging table costs less than arrays.
const UNNEST_ROWS_MAX: usize = 1000;
/// The number of index searches that a [`key_filter`] may cost one statement.
const FILTER_STEPS_MAX: usize = 250_000;

/// Returns the statements that delete the rows with these keys. A key without a row is not an error.
pub(super) fn deletes(
    target: &WriteTarget<Table>,
    merge: &MergeRules,
    chosen: SelectedRows<'_>,
) -> Vec<WriteStatement> {
    let table = &*target.table;
    let columns = &chosen.group.columns;
    let delete = |source: array::RowSource| {
        let sql = match (columns.as_slice(), columns.first().and_then(|column| table.column_type(*column))) {
            ([column], Some(column_type)) if column_type.cast.is_none() => {
                let name = quote::list(table.names(&[*column]));
                format!("DELETE FROM {} WHERE {name} = ANY ($1::{}[])", table.sql(), column_type.sql)
            }
            _ => format!(
                "DELETE FROM {} AS t USING {} AS k ({}) WHERE {}{}{}",
                table.sql(),
                source.from,
                quote::list(table.names(columns)),
                same_key(table, &target.key, column_of(table, "k")),
                key_filter(target, columns, &source),
                unless_older(table, merge, columns, "AND", column_of(table, "k"))
            ),
        };
        source.statement(sql)
    };
    // Key columns are narrow, so one statement can hold any number of keys unless it needs a filter.
    let rows = if columns.len() == 1 { usize::MAX } else { joined_rows_max(target) };
    array::arrays(table, chosen, columns, rows).map(delete).collect()
}

/// Repeats the keys of a join as conditions on the table alone.
///
/// TimescaleDB uses only such conditions to choose the rows that an UPDATE or DELETE must decompress. For a
/// plain join it decompresses the whole table. The filter slows an index scan down, so other tables get it
/// only for a single row. That way a batch that is split far enough always has it.
fn key_filter(target: &WriteTarget<Table>, columns: &[usize], source: &array::RowSource) -> String {
    let table = &*target.table;
    if !table.has_children && source.rows.len() > 1 {
        return String::new();
    }
    let condition = |column: &usize| {
        let name = quote::identifier(&table.columns.get(*column)?.name);
        Some(format!(" AND t.{name} {}", source.values_of(table, columns, *column)?))
    };
    target.key.iter().filter_map(condition).collect()
}

/// Returns how many rows one statement may join with the table. With a [`key_filter`], an index scan may try
/// every combination of the listed values for each row.
fn joined_rows_max(target: &WriteTarget<Table>) -> usize {
    if !target.table.has_children {
        return usize::MAX;
    }
    let exponent = u32::try_from(target.key.len() + 1).unwrap_or(u32::MAX);
    let fits = |rows: &usize| rows.checked_pow(exponent).is_some_and(|steps| steps <= FILTER_STEPS_MAX);
    (1..=UNNEST_ROWS_MAX).take_while(fits).count()
}

/// Adds the statements that insert new rows and update the given columns of existing ones. For
/// `insert-ignore`, existing rows stay unchanged.
pub(super) fn upsert(
    target: &WriteTarget<Table>,
    merge: &MergeRules,
    chosen: SelectedRows<'_>,
    nth: usize,
    statements: &mut Vec<WriteStatement>,
) {
    let table = &*target.table;
    let columns = &chosen.group.columns;
    let stored = &*merge.stored_columns(columns);
    let conflict = on_conflict(target, merge, stored, &[]);
    if chosen.len() > UNNEST_ROWS_MAX && may_stage(table, merge) {
        let merge = |staged: &str| {
            let names = quote::list(table.names(columns));
            format!("INSERT INTO {} SELECT {names} FROM {staged} AS k{conflict}", into(table, columns))
        };
        statements.push(stage::statement(table, chosen, nth, merge));
        return;
    }
    let into = into(table, stored);
    statements.extend(array::default_chunks(table, chosen, columns).map(|source| {
        let select = expression::select(table, merge, columns, &source.from);
        source.statement(format!("INSERT INTO {into} {select}{conflict}"))
    }));
}

/// The parameters of expressions are never staged, so that no table holds their values.
fn may_stage(table: &Table, merge: &MergeRules) -> bool {
    table.may_stage && !merge.has_expressions()
}

/// Returns the ON CONFLICT clause. See [`assignments`] for `optional`.
pub(super) fn on_conflict(
    target: &WriteTarget<Table>,
    merge: &MergeRules,
    columns: &[usize],
    optional: &[usize],
) -> String {
    let table = &*target.table;
    let key = match target.key.as_slice() {
        [] => String::new(),
        key => format!(" ({})", quote::list(table.names(key))),
    };
    let set = match target.mode {
        Mode::InsertIgnore => Vec::new(),
        _ => assignments(table, &target.key, merge, columns, optional, column_of(table, "EXCLUDED")),
    };
    if set.is_empty() {
        return format!(" ON CONFLICT{key} DO NOTHING");
    }
    format!(
        " ON CONFLICT{key} DO UPDATE SET {}{}",
        set.join(", "),
        unless_older(table, merge, columns, "WHERE", column_of(table, "EXCLUDED"))
    )
}

/// Selects the positions of the keys that have a row in the table `t`. Returns `None` if there are no keys.
pub(super) fn probe(table: &Table, key: &[usize], chosen: SelectedRows<'_>) -> Option<WriteStatement> {
    let source = array::arrays(table, chosen, key, usize::MAX).next()?;
    let sql = format!(
        "SELECT k.\"oncesink place\" FROM {} AS k ({}, \"oncesink place\") JOIN {} AS t ON {} ORDER BY 1",
        source.numbered(table, key),
        quote::list(table.names(key)),
        table.sql(),
        same_key(table, key, column_of(table, "k"))
    );
    Some(WriteStatement::Probe { ask: source.bound(sql), sources: chosen.sources.to_vec() })
}

/// Adds the statements that update the given columns of existing rows.
pub(super) fn update(
    target: &WriteTarget<Table>,
    merge: &MergeRules,
    chosen: SelectedRows<'_>,
    nth: usize,
    statements: &mut Vec<WriteStatement>,
) {
    let columns = &chosen.group.columns;
    let (table, key) = (&*target.table, &target.key);
    let stored = merge.stored_columns(columns);
    let set = assignments(table, key, merge, &stored, &[], |column| expression::value(table, merge, column));
    if set.is_empty() {
        return;
    }
    let update = |from: &str, filter: &str| {
        format!(
            "UPDATE {} AS t SET {} FROM {from} WHERE {}{filter}{}",
            table.sql(),
            set.join(", "),
            same_key(table, key, column_of(table, "k")),
            unless_older(table, merge, columns, "AND", column_of(table, "k"))
        )
    };
    if chosen.len() > UNNEST_ROWS_MAX && may_stage(table, merge) && !table.has_children {
        statements.push(stage::statement(table, chosen, nth, |staged| update(&format!("{staged} AS k"), "")));
        return;
    }
    let names = expression::aliases(table, merge, columns);
    statements.extend(array::at_most(table, chosen, columns, joined_rows_max(target)).map(|source| {
        let sql = update(&format!("{} AS k ({names})", source.from), &key_filter(target, columns, &source));
        source.statement(sql)
    }));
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
fn column_of(table: &Table, from: &str) -> impl Fn(usize) -> String {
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
