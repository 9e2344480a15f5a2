//! Builds the SQL of statements for a given number of rows and set of columns.
//!
//! Invariant: SQL text contains only quoted catalog names, defaults from the catalog, parameter placeholders
//! and the expressions from the configuration. Existing rows are updated in place. REPLACE is not used
//! because it deletes and inserts, and OR IGNORE is not used because it hides more than duplicate keys.
//! Column names in expressions are qualified, because SQLite reads an unknown name in double quotes as a
//! string.

use std::fmt::Write;

use oncesink_sql::plan::{MergeRules, Mode, quote};

use crate::catalog::Table;
use crate::changes::TableChanges;
use crate::store::{MERGE_FUNCTION, VERSION_COLLATION};
use crate::types::{ColumnType, DecimalBounds};

/// The maximum number of rows in one statement. Larger statements were measured to be slower.
const ROWS_MAX: usize = 100;
/// The row counts of the statements for the remaining rows.
const ROWS_LEFT: [usize; 2] = [10, 1];

/// Returns the number of rows for the next statement, given `left` remaining rows with `variables` parameters
/// each. It uses only a few different counts, so that prepared statements can be reused.
pub(crate) fn rows_of_next(left: usize, variables: usize, limit: usize) -> usize {
    let most = limit.checked_div(variables).unwrap_or(1).min(ROWS_MAX);
    [most].into_iter().chain(ROWS_LEFT).find(|rows| *rows <= left && *rows <= most).unwrap_or(0)
}

/// Returns an INSERT for `rows` rows. The mode decides what happens if a key already exists.
pub(crate) fn insert(
    table: &Table,
    mode: Mode,
    key: &[usize],
    merge: &MergeRules,
    columns: &[usize],
    rows: usize,
) -> String {
    let mut sql = format!("INSERT INTO {}", table.sql());
    match (columns, mode) {
        ([], Mode::Insert) => sql.push_str(" DEFAULT VALUES"),
        ([], _) => default_row(table, &mut sql),
        (columns, _) => {
            let _ = write!(sql, " ({}) VALUES ", quote::list(table.names(columns)));
            if merge.has_expressions() {
                let row = columns.iter().map(|column| merge.value_sql(*column, |_| "?".to_owned()));
                let row = format!("({})", row.collect::<Vec<_>>().join(", "));
                sql.push_str(&vec![row; rows].join(", "));
            } else {
                values(rows, columns.len(), None, &mut sql);
            }
        }
    }

    if mode != Mode::Insert {
        on_conflict(table, mode, key, merge, columns, &mut sql);
    }
    sql
}

/// Appends a row that consists only of defaults. DEFAULT VALUES does not allow ON CONFLICT, so this names the
/// first writable column and repeats its default.
fn default_row(table: &Table, sql: &mut String) {
    let first = table
        .columns
        .iter()
        .position(|column| column.takes != oncesink_sql::plan::AcceptedValueKind::Generated);
    let named: Vec<usize> = first.into_iter().collect();
    let default = first.and_then(|first| table.defaults.get(first)?.as_deref()).unwrap_or("NULL");
    let _ = write!(sql, " ({}) VALUES (({default}))", quote::list(table.names(&named)));
}

fn on_conflict(
    table: &Table,
    mode: Mode,
    key: &[usize],
    merge: &MergeRules,
    columns: &[usize],
    sql: &mut String,
) {
    sql.push_str(" ON CONFLICT");
    if !key.is_empty() {
        let _ = write!(sql, " ({})", quote::list(table.names(key)));
    }

    let changed: Vec<usize> = match mode {
        Mode::InsertIgnore => Vec::new(),
        _ => columns.iter().copied().filter(|column| !key.contains(column)).collect(),
    };
    if changed.is_empty() {
        sql.push_str(" DO NOTHING");
        return;
    }

    let (row, new) = (quote::identifier(&table.name), |column| format!("excluded.{}", name(table, column)));
    let set = changed.iter().map(|column| assignment(table, merge, *column, &row, &new(*column)));
    let _ = write!(sql, " DO UPDATE SET {}", set.collect::<Vec<_>>().join(", "));
    sql.extend(
        merge
            .version_among(columns)
            .map(|version| format!(" WHERE {}", not_older(table, version, &row, &new(version)))),
    );
}

fn name(table: &Table, column: usize) -> String {
    quote::identifier(&table.columns[column].name)
}

/// Returns the assignment that sets a column to a new value, or adds to it. A sum that outgrows its column
/// raises an error, because SQLite would otherwise switch to floats.
fn assignment(table: &Table, merge: &MergeRules, column: usize, row: &str, new: &str) -> String {
    /// The number of significant decimal digits that a 64-bit float always preserves.
    const EXACT: u32 = 15;
    let name = name(table, column);
    if merge.fields == Some(column) {
        return format!("{name} = {MERGE_FUNCTION}({row}.{name}, {new})");
    }
    if !merge.sums.contains(&column) {
        return format!("{name} = {new}");
    }

    let sum = format!("COALESCE({row}.{name}, 0) + {new}");
    let whole =
        |most: i64, least: i64| format!("typeof({sum}) = 'integer' AND {sum} BETWEEN {least} AND {most}");
    let (fits, exact) = match table.kind(column) {
        Some(ColumnType::Integer(bits)) => (whole(i64::MAX >> (64 - bits), i64::MIN >> (64 - bits)), sum),
        Some(ColumnType::Numeric(Some(DecimalBounds { precision, scale: 0 }))) => {
            let most = 10_i64.saturating_pow(precision) - 1;
            (whole(most, -most), sum)
        }
        Some(ColumnType::Numeric(Some(DecimalBounds { precision, scale }))) => {
            let rounded = format!("round({sum}, {scale})");
            (format!("abs({rounded}) < 1e{}", i64::from(precision.min(EXACT)) - i64::from(scale)), rounded)
        }
        _ => (format!("abs({sum}) < 9e999"), sum),
    };

    // An integer overflow in `abs` is the only way to make an expression fail.
    format!("{name} = CASE WHEN {fits} THEN {exact} ELSE abs({}) END", i64::MIN)
}

/// Returns the condition that the version `new` is not older than the stored one.
fn not_older(table: &Table, column: usize, row: &str, new: &str) -> String {
    let compared = |value: &str| match table.kind(column) {
        // A row from another program may have a space before the hour, as SQLite's own functions write it.
        Some(ColumnType::Timestamp(_) | ColumnType::TimestampTz(_)) => {
            format!("rtrim(replace({value}, ' ', 'T'), 'Z')")
        }
        _ => value.to_owned(),
    };
    let collation =
        if matches!(table.kind(column), Some(ColumnType::Text(_))) { VERSION_COLLATION } else { "BINARY" };
    format!(
        "({} COLLATE {collation} > {}) IS NOT 1",
        compared(&format!("{row}.{}", name(table, column))),
        compared(new)
    )
}

/// Returns a DELETE for `rows` keys. A key without a row is not an error. Composite keys are joined with OR,
/// because a row value with `IN (VALUES ..)` would scan the whole table.
pub(crate) fn delete(
    table: &Table,
    key: &[usize],
    spared: &[usize],
    version: Option<usize>,
    rows: usize,
) -> String {
    let mut sql = format!("DELETE FROM {} AS t WHERE ", table.sql());
    if let ([column], [], None) = (key, spared, version) {
        let _ = write!(sql, "{} IN ", compared(table, *column));
        values(1, rows, None, &mut sql);
    } else {
        let condition = version.map(|version| format!(" AND {}", not_older(table, version, "t", "?")));
        let same = |columns| same_key(table, columns, |_| "?".to_owned());
        let is_other =
            if spared.is_empty() { String::new() } else { format!(" AND ({}) IS NOT TRUE", same(spared)) };
        let one = format!("({}{is_other}{})", same(key), condition.unwrap_or_default());
        let _ = write!(sql, "{}", vec![one; rows].join(" OR "));
    }
    sql
}

/// Returns a query for the zero-based positions of the keys that have no row, or that have one which also
/// agrees in the `spared` columns.
pub(crate) fn missing(table: &Table, key: &[usize], spared: &[usize], rows: usize) -> String {
    let mut sql = "WITH k AS (VALUES ".to_owned();
    values(rows, key.len() + spared.len(), Some(0), &mut sql);
    sql += ") SELECT k.column1 FROM k WHERE ";

    let exists = |columns: &[usize]| {
        let same = same_key(table, columns, |nth| format!("k.column{}", nth + 2));
        format!("EXISTS (SELECT 1 FROM {} AS t WHERE {same})", table.sql())
    };
    if !spared.is_empty() {
        let _ = write!(sql, "{} OR ", exists(&[key, spared].concat()));
    }
    let _ = write!(sql, "NOT {}", exists(key));
    sql
}

/// Returns an UPDATE of the given columns of existing rows, or `None` if the rows have only key columns.
pub(crate) fn update(
    table: &Table,
    key: &[usize],
    merge: &MergeRules,
    columns: &[usize],
    rows: usize,
) -> Option<String> {
    let place = |column: usize| {
        let nth = columns.binary_search(&column).unwrap_or(usize::MAX - 1);
        format!("k.column{}", nth + 1)
    };
    let set: Vec<String> = merge
        .stored_columns(columns)
        .iter()
        .filter(|column| !key.contains(column))
        .map(|column| assignment(table, merge, *column, "t", &merge.value_sql(*column, place)))
        .collect();
    if set.is_empty() {
        return None;
    }

    let mut sql = format!("UPDATE {} AS t SET {} FROM (VALUES ", table.sql(), set.join(", "));
    values(rows, columns.len(), None, &mut sql);
    let same = same_key(table, key, |nth| key.get(nth).map_or_else(String::new, |column| place(*column)));
    let _ = write!(sql, ") AS k WHERE {same}");
    sql.extend(
        merge
            .version_among(columns)
            .map(|version| format!(" AND {}", not_older(table, version, "t", &place(version)))),
    );
    Some(sql)
}

/// Proposes one row with the stored values of the columns that it omits, if it would change an existing row.
pub(crate) fn trial(table_changes: &TableChanges, columns: &[usize]) -> String {
    let TableChanges { table, key, changes, .. } = table_changes;
    let merge = changes.merge();
    let stored = merge.stored_columns(columns);
    let copied = table_changes.omitted_columns(&stored);
    let parameter = |column: usize| format!("?{}", columns.partition_point(|other| *other < column) + 1);

    let mut selected = Vec::from_iter(stored.iter().map(|column| merge.value_sql(*column, parameter)));
    selected.extend(copied.iter().map(|column| format!("t.{}", name(table, *column))));
    let mut condition = same_key(table, key, |nth| parameter(key[nth]));
    if let Some(version) = merge.version_among(columns) {
        condition += &format!(" AND {}", not_older(table, version, "t", &parameter(version)));
    }

    format!(
        "INSERT INTO {0} ({1}) SELECT {2} FROM {0} AS t WHERE {condition} ON CONFLICT DO NOTHING",
        table.sql(),
        quote::list(table.names(&stored).chain(table.names(&copied))),
        selected.join(", ")
    )
}

/// Appends placeholders in the form `(?, ?), (?, ?)`. If `first` is given, each row starts with its number,
/// counted from `first`.
fn values(rows: usize, variables: usize, first: Option<usize>, sql: &mut String) {
    sql.reserve(rows * (3 * variables + 8));
    for row in 0..rows {
        sql.push_str(if row == 0 { "(" } else { ", (" });
        if let Some(first) = first {
            let _ = write!(sql, "{}, ", first + row);
        }
        for variable in 0..variables {
            sql.push_str(if variable == 0 { "?" } else { ", ?" });
        }
        sql.push(')');
    }
}

fn same_key(table: &Table, key: &[usize], other: impl Fn(usize) -> String) -> String {
    let same =
        key.iter().enumerate().map(|(nth, column)| format!("{} = {}", compared(table, *column), other(nth)));
    same.collect::<Vec<_>>().join(" AND ")
}

/// Returns a key column for a comparison. It uses the collation of the unique index, whatever the column's
/// own collation is.
fn compared(table: &Table, column: usize) -> String {
    let name = table.names(&[column]).next().map(quote::identifier).unwrap_or_default();
    match table.kind(column) {
        Some(ColumnType::Text(_) | ColumnType::Any) => format!("t.{name} COLLATE BINARY"),
        _ => format!("t.{name}"),
    }
}

#[cfg(test)]
mod tests {
    use oncesink_sql::plan::{AcceptedValueKind, Column};
    use oncesink_test_support::sqlite::File;

    use super::*;

    /// Builds a table of text columns, of which the first two form a key.
    fn table(names: &[&str]) -> Table {
        let column = |name: &&str| Column {
            name: (*name).to_owned(),
            type_name: "TEXT".to_owned(),
            takes: AcceptedValueKind::Text,
            not_null: false,
            required: false,
            insert_only: false,
            insertable: true,
            updatable: true,
        };
        Table {
            name: "t".to_owned(),
            columns: names.iter().map(column).collect(),
            kinds: vec![Some(ColumnType::Text(None)); names.len()],
            defaults: vec![None; names.len()],
            fingerprint: String::new(),
            schema_version: 0,
            ..Table::default()
        }
    }

    #[tokio::test]
    async fn rows_are_found_by_their_index_whatever_the_statement_on_sqlite() {
        let file = File::new("plans");
        file.execute(
            "CREATE TABLE t (a TEXT COLLATE NOCASE, b TEXT, c TEXT);
             CREATE UNIQUE INDEX one ON t (a COLLATE BINARY);
             CREATE UNIQUE INDEX two ON t (b, a COLLATE BINARY);
             WITH RECURSIVE n (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM n WHERE n < 5000) INSERT INTO t SELECT 'a' || n, 'b' || n, 'c' FROM n;
             ANALYZE",
        )
        .await;
        let table = table(&["a", "b", "c"]);
        for key in [&[0][..], &[0, 1], &[1, 0]] {
            for rows in [1, 10, 100] {
                for sql in [
                    delete(&table, key, &[], None, rows),
                    missing(&table, key, &[], rows),
                    update(&table, key, &MergeRules::default(), &[0, 1, 2], rows).unwrap(),
                ] {
                    let plan = file.rows(&format!("EXPLAIN QUERY PLAN {sql}")).await;
                    let steps: Vec<String> = plan.iter().map(|row| sqlx::Row::get(row, "detail")).collect();
                    assert!(steps.iter().any(|step| step.starts_with("SEARCH t ")), "{steps:?} of {sql}");
                    assert!(!steps.iter().any(|step| step.starts_with("SCAN t")), "{steps:?} of {sql}");
                }
            }
        }
    }

    #[test]
    fn statements_have_few_shapes_within_the_limit() {
        let shapes = |rows: usize, variables: usize, limit: usize| {
            let (mut left, mut shapes) = (rows, Vec::new());
            while left > 0 {
                let next = rows_of_next(left, variables, limit);
                assert!(next > 0 && next * variables <= limit);
                shapes.push(next);
                left -= next;
            }
            shapes
        };
        assert_eq!(shapes(112, 6, 32_766), [100, 10, 1, 1]);
        assert_eq!(shapes(50, 40, 999), [24, 24, 1, 1]);
        assert_eq!(shapes(12, 500, 999), [1; 12]);
        assert_eq!(shapes(3, 0, 999), [1, 1, 1]);
        assert_eq!(rows_of_next(5, 1_000, 999), 0);
    }
}
