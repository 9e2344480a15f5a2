//! Builds the SQL of statements for a given number of rows and set of columns.
//!
//! Invariant: SQL text contains only quoted catalog names, parameter placeholders and the expressions from
//! the configuration. Existing rows are updated in place. REPLACE is not used because it deletes and inserts,
//! and INSERT IGNORE is not used because it silently truncates values. The syntax must work on both MySQL 8
//! and MariaDB, so it uses `VALUES(column)` and neither row aliases nor RETURNING.

use std::fmt::Write;

use oncesink_sql::plan::dialect::MYSQL_TEXT_FUNCTIONS;
use oncesink_sql::plan::text_version;
use oncesink_sql::plan::{AcceptedValueKind, MergeRules, Mode};
use sqlx::mysql::MySqlRow;
use sqlx::{Column as _, Row};

use crate::catalog::{ColumnType, Table};
use crate::quote;

/// The allowed row counts of a statement, largest first. There are only a few, so that prepared statements
/// can be reused.
pub(crate) const ROWS: [usize; 4] = [500, 100, 10, 1];
/// The maximum number of parameters in one statement. The protocol counts them in 16 bits.
pub(crate) const PARAMETERS_MAX: usize = 65_535;

/// Returns an INSERT for `rows` rows. The mode decides what happens if a key already exists.
pub(crate) fn insert(
    table: &Table,
    mode: Mode,
    key: &[usize],
    merge: &MergeRules,
    columns: &[usize],
    rows: usize,
) -> String {
    insert_values(table, mode, key, merge, columns, |sql| values(rows, columns.len(), sql))
}

/// Like [`insert`], but `append_values` writes the list of rows.
pub(crate) fn insert_values(
    table: &Table,
    mode: Mode,
    key: &[usize],
    merge: &MergeRules,
    columns: &[usize],
    append_values: impl FnOnce(&mut String),
) -> String {
    let mut sql = format!("INSERT INTO {} ({}) VALUES ", table.sql(), quote::list(table.names(columns)));
    append_values(&mut sql);
    if mode == Mode::Insert {
        return sql;
    }
    let mut changed: Vec<usize> = match mode {
        Mode::InsertIgnore => Vec::new(),
        _ => columns.iter().copied().filter(|column| !key.contains(column)).collect(),
    };
    sql.push_str(" ON DUPLICATE KEY UPDATE ");
    if changed.is_empty() {
        // Setting a column to its own value leaves the row unchanged. Unlike IGNORE, it hides no errors in
        // the new row.
        let any = key
            .first()
            .copied()
            .or_else(|| table.columns.iter().position(|column| column.takes != AcceptedValueKind::Generated));
        let name = any.and_then(|any| table.columns.get(any)).map(|column| quote::identifier(&column.name));
        let name = name.unwrap_or_default();
        let _ = write!(sql, "{name} = {}.{name}", table.sql());
        return sql;
    }
    // Columns are assigned in order. Once the version has been assigned it equals the new one, so the
    // condition gives the same result for the later columns.
    let version = merge.version_among(columns);
    let condition = |column: usize| {
        let version = version?;
        let stored = name(table, version);
        let new = format!("VALUES({stored})");
        // Texts are expensive to compare. The other columns only check whether the version has been set.
        Some(if column != version && is_text(table, version) {
            format!("CAST({stored} AS BINARY) = CAST({new} AS BINARY)")
        } else {
            not_older(table, version, &new)
        })
    };
    changed.sort_by_key(|column| Some(*column) != version.filter(|version| is_text(table, *version)));
    let set = changed.iter().map(|column| {
        let name = name(table, *column);
        match condition(*column) {
            _ if merge.sums.contains(column) => format!("{name} = COALESCE({name}, 0) + VALUES({name})"),
            // Inside IF, a bit field would be converted to the text of its number.
            Some(condition) if matches!(table.kind(*column), Some(ColumnType::Bits(_))) => {
                format!("{name} = IF({condition}, VALUES({name}) + 0, {name} + 0)")
            }
            Some(condition) => format!("{name} = IF({condition}, VALUES({name}), {name})"),
            None => format!("{name} = VALUES({name})"),
        }
    });
    sql.push_str(&set.collect::<Vec<_>>().join(", "));
    sql
}

/// Returns a DELETE for `rows` keys. A key without a row is not an error. Each key's parameters are followed
/// by that of its version, if there is one.
pub(crate) fn delete(table: &Table, key: &[usize], version: Option<usize>, rows: usize) -> String {
    let mut sql = format!("DELETE FROM {} WHERE ", table.sql());
    if let ([column], None) = (key, version) {
        let name = table.names(&[*column]).next().map(quote::identifier).unwrap_or_default();
        let place = placeholder(table, *column);
        let _ = write!(sql, "{name} IN ({})", vec![place; rows].join(", "));
    } else {
        let one = format!("({})", key_and_version(table, key, version));
        sql.push_str(&vec![one; rows].join(" OR "));
    }
    sql
}

/// Returns an UPDATE of one row by key, or `None` if no column changes. Its parameters are the new values,
/// then the key, and then the version.
pub(crate) fn update(table: &Table, key: &[usize], merge: &MergeRules, changed: &[usize]) -> Option<String> {
    update_values(table, key, merge, changed, |_| "?".to_owned())
}

/// Like [`update`], but `value` returns the SQL for each column that is not a sum.
pub(crate) fn update_values(
    table: &Table,
    key: &[usize],
    merge: &MergeRules,
    changed: &[usize],
    value: impl Fn(usize) -> String,
) -> Option<String> {
    if changed.is_empty() {
        return None;
    }
    let set = |column: &usize| match name(table, *column) {
        name if merge.sums.contains(column) => {
            format!("{name} = COALESCE({name}, 0) + {}", placeholder(table, *column))
        }
        name => format!("{name} = {}", value(*column)),
    };
    let set: Vec<String> = changed.iter().map(set).collect();
    Some(format!(
        "UPDATE {} SET {} WHERE {}",
        table.sql(),
        set.join(", "),
        key_and_version(table, key, merge.version_among(changed))
    ))
}

/// Returns a query that finds and locks the row with a key.
pub(crate) fn find_and_lock(table: &Table, key: &[usize]) -> String {
    format!("SELECT 1 FROM {} WHERE {} FOR UPDATE", table.sql(), same_key(table, key))
}

/// Returns an EXPLAIN of a statement. It names the format, because the session or server may have another
/// default.
pub(crate) fn explain(statement: &str) -> String {
    format!("EXPLAIN FORMAT=TRADITIONAL {statement}")
}

/// Returns the access type from a row of EXPLAIN. The column is looked up by name in the row, because its
/// position differs between servers and MySQL does not name it when the statement is prepared.
pub(crate) fn access(step: &MySqlRow) -> Result<Option<String>, sqlx::Error> {
    let place = step.columns().iter().position(|column| column.name() == "type");
    step.try_get_unchecked(place.ok_or_else(|| sqlx::Error::ColumnNotFound("type".into()))?)
}

/// Appends placeholders in the form `(?,?),(?,?)`.
fn values(rows: usize, parameters: usize, sql: &mut String) {
    let row = format!("({})", vec!["?"; parameters].join(","));
    sql.reserve(rows * (row.len() + 1));
    for nth in 0..rows {
        if nth > 0 {
            sql.push(',');
        }
        sql.push_str(&row);
    }
}

fn name(table: &Table, column: usize) -> String {
    quote::identifier(&table.columns[column].name)
}

/// Returns the condition that selects the row with a key, unless it has a newer version.
fn key_and_version(table: &Table, key: &[usize], version: Option<usize>) -> String {
    let condition = version.map(|version| {
        if is_text(table, version) {
            // The comparison needs the parameter more than once.
            format!(
                " AND (SELECT {} FROM (SELECT ? AS v) AS oncesink_new)",
                not_older(table, version, "oncesink_new.v")
            )
        } else {
            format!(" AND {}", not_older(table, version, &placeholder(table, version)))
        }
    });
    same_key(table, key) + &condition.unwrap_or_default()
}

/// Returns the condition that the version `new` is not older than the stored one.
fn not_older(table: &Table, column: usize, new: &str) -> String {
    let stored = name(table, column);
    let is_older = if is_text(table, column) {
        text_version::greater_in_sql(MYSQL_TEXT_FUNCTIONS, &format!("{}.{stored}", table.sql()), new)
    } else {
        format!("{stored} > {new}")
    };
    format!("({is_older}) IS NOT TRUE")
}

pub(crate) fn is_text(table: &Table, column: usize) -> bool {
    matches!(table.kind(column), Some(ColumnType::Text(_)))
}

fn same_key(table: &Table, key: &[usize]) -> String {
    let same = key
        .iter()
        .zip(table.names(key))
        .map(|(column, name)| format!("{} = {}", quote::identifier(name), placeholder(table, *column)));
    same.collect::<Vec<_>>().join(" AND ")
}

/// Returns the placeholder for comparing a parameter with a column. Decimals are sent as text and must be
/// cast. The server would otherwise compare them as doubles, and could find different numbers equal.
fn placeholder(table: &Table, column: usize) -> String {
    match table.kind(column) {
        Some(ColumnType::Decimal { bounds, .. }) => {
            format!("CAST(? AS DECIMAL({},{}))", bounds.precision, bounds.scale)
        }
        _ => "?".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use oncesink_sql::plan::Column;
    use oncesink_test_support::Servers;

    use super::*;
    use crate::catalog::UniqueIndex;
    use crate::value::WireType;

    /// Builds a table with these columns. Only their names and types matter here.
    fn table(schema: &str, columns: &[(&str, ColumnType)]) -> Table {
        let column = |(name, kind): &(&str, ColumnType)| Column {
            name: (*name).to_owned(),
            type_name: String::new(),
            takes: kind.takes(),
            not_null: false,
            required: false,
            insert_only: false,
            insertable: true,
            updatable: true,
        };
        Table {
            schema: schema.to_owned(),
            name: "t".to_owned(),
            columns: columns.iter().map(column).collect(),
            wires: columns.iter().map(|(_, kind)| WireType::for_column(kind)).collect(),
            kinds: columns.iter().map(|(_, kind)| Some(kind.clone())).collect(),
            auto_increment: None,
            server_zone: None,
            definition: String::new(),
            readable: true,
            unique: Vec::<UniqueIndex>::new(),
            ..Table::default()
        }
    }

    #[test]
    fn statements_have_the_shapes_that_both_servers_take() {
        let table = table("s", &[("a`", ColumnType::Signed(32)), ("b", ColumnType::Year)]);
        assert_eq!(
            insert(&table, Mode::Upsert, &[0], &MergeRules::default(), &[0, 1], 2),
            "INSERT INTO `s`.`t` (`a```, `b`) VALUES (?,?),(?,?) ON DUPLICATE KEY UPDATE `b` = VALUES(`b`)"
        );
        let ignored = "ON DUPLICATE KEY UPDATE `a``` = `s`.`t`.`a```";
        for (mode, key, columns) in [
            (Mode::Upsert, &[0][..], &[0][..]),
            (Mode::InsertIgnore, &[0], &[0, 1]),
            (Mode::InsertIgnore, &[], &[]),
        ] {
            let sql = insert(&table, mode, key, &MergeRules::default(), columns, 1);
            assert!(sql.ends_with(ignored), "{sql}");
        }
        assert_eq!(update(&table, &[0], &MergeRules::default(), &[]), None);
    }

    #[tokio::test]
    async fn rows_are_found_by_their_index_whatever_the_statement_on_mysql() {
        let database = Servers::shared().await.mysql().await.database("plans").await;
        let bounds = crate::catalog::DecimalBounds { precision: 20, scale: 2 };
        let decimal = ColumnType::Decimal { bounds, unsigned: false };
        let table = table(
            database.name(),
            &[
                ("a", ColumnType::Signed(64)),
                ("b", ColumnType::Uuid),
                ("d", decimal),
                ("n", ColumnType::Year),
            ],
        );
        database
            .execute(
                "CREATE TABLE t (a bigint, b varchar(20), d decimal(20,2), n int, UNIQUE KEY (a), UNIQUE KEY (b), UNIQUE KEY (d), UNIQUE KEY (b, a));
                 INSERT INTO t SELECT n, concat('b', n), n + 0.5, n FROM JSON_TABLE(concat('[0', repeat(',0', 2999), ']'), '$[*]' COLUMNS (n FOR ORDINALITY)) AS n;
                 ANALYZE TABLE t",
            )
            .await;
        let mut connection = database.connection().await;
        for key in [&[0][..], &[1], &[2], &[1, 0]] {
            for sql in [
                delete(&table, key, None, 1),
                delete(&table, key, None, 10),
                delete(&table, key, None, 100),
                find_and_lock(&table, key),
                update(&table, key, &MergeRules::default(), &[3]).unwrap(),
            ] {
                let explain = explain(&sql);
                let mut query = sqlx::query(&explain);
                for nth in 0..sql.matches('?').count() {
                    query = query.bind(nth.to_string());
                }
                let plan = query.fetch_all(&mut connection).await.unwrap();
                for step in plan {
                    let how = access(&step).unwrap();
                    assert!(
                        matches!(how.as_deref(), None | Some("const" | "range" | "eq_ref" | "system")),
                        "{how:?} of {sql}"
                    );
                }
            }
        }
    }
}
