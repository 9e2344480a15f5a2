//! Creates the scratch tables of `oncesink verify` on SQLite, and writes the SQL of the comparison.
//!
//! Scratch tables live in the connection's temporary database, so the write lock of the file is never taken.

use std::sync::Arc;

use async_trait::async_trait;
use futures_util::TryStreamExt;
use oncesink_engine::{Batch, Failure, SinkError};
use oncesink_sql::internal::definition;
use oncesink_sql::internal::dialect::SQLITE;
use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::internal::verify::{RowVisitor, TableRules, VerifiableDatabase};
use oncesink_sql::plan::{AcceptedValueKind, Changes, quote};
use sqlx::{AssertSqlSafe, Executor, Row};

use crate::catalog::{Table, read_objects};
use crate::changes::BatchChanges;
use crate::sink::Sqlite;
use crate::store::{self, HASH_FUNCTION, Tx};
use crate::types::ColumnType;
use crate::write;

/// The number of arguments for one call of a function, which SQLite limits.
const ARGUMENTS_MAX: usize = 100;

/// A query for the definition of a table, its number of partial unique indexes, and whether it has triggers
/// or foreign keys.
const RULES: &str = "
    SELECT s.sql,
           (SELECT count(*) FROM pragma_index_list(?1, 'main') WHERE \"unique\" AND partial),
           EXISTS (SELECT 1 FROM main.sqlite_schema WHERE type = 'trigger' AND tbl_name = ?1 COLLATE NOCASE)
               OR EXISTS (SELECT 1 FROM pragma_foreign_key_list(?1, 'main'))
      FROM main.sqlite_schema AS s WHERE s.type = 'table' AND s.name = ?1";

const TYPES: &str = "SELECT name, type FROM pragma_table_xinfo(?1, 'main')";

const TRIGGERS: &str = "SELECT name, sql FROM main.sqlite_schema WHERE type = 'trigger'";

#[async_trait]
impl VerifiableDatabase for Sqlite {
    type Store = store::Sqlite;

    const ROW_ADDRESS: &'static [&'static str] = &["_rowid_"];

    async fn snapshot(store: &store::Sqlite) -> Result<Tx, Failure> {
        store.begin_snapshot().await
    }

    async fn rules(tx: &mut Tx, table: &Table) -> Result<TableRules, Failure> {
        let (statement, partial_indexes, has_others): (String, i64, bool) =
            sqlx::query_as(RULES).bind(&table.name).fetch_one(tx.sql()).await?;
        let types: Vec<(String, String)> =
            sqlx::query_as(TYPES).bind(&table.name).fetch_all(tx.sql()).await?;

        let mut rules = TableRules::default();
        rules.checks = definition::checks(&definition::items(&statement, &SQLITE));
        // A check that names its table cannot be evaluated on another one.
        let has_qualified_name =
            |check: &String| check.split('.').skip(1).any(|rest| !rest.starts_with(char::is_numeric));
        rules.has_other_constraints = has_others
            || rules.checks.iter().any(has_qualified_name)
            || table.columns.iter().any(|column| column.takes == AcceptedValueKind::Generated);
        rules.has_other_unique_indexes = partial_indexes > 0;
        table
            .unique
            .iter()
            .for_each(|index| rules.add_unique_index(&table.columns, index.columns.iter().map(Some)));

        for (index, column) in table.columns.iter().enumerate() {
            // The declared type decides the affinity. ANY has none only in a STRICT table.
            let declared = types.iter().find(|(name, _)| *name == column.name).map_or("", |(_, of)| of);
            let mut item = quote::identifier(&column.name);
            if !declared.is_empty() && table.kind(index) != Some(ColumnType::Any) {
                item = format!("{item} {}", quote::identifier(declared));
            }
            let default = table.defaults.get(index).and_then(Option::as_deref).map(|default| {
                if definition::is_literal(default, &SQLITE) {
                    default.to_owned()
                } else {
                    format!("({default})")
                }
            });
            let is_generated = match &default {
                Some(default) => !definition::is_constant(default, &SQLITE),
                // A column that is NOT NULL but optional, without a default, is the rowid.
                None => column.not_null && !column.required,
            };
            rules.add_column(item, default.as_deref(), is_generated);
        }
        Ok(rules)
    }

    async fn objects(tx: &mut Tx, table: &Table) -> Result<Vec<TableObject>, Failure> {
        let mut objects = read_objects(tx, table).await?;
        if !tx.is_replica() {
            let triggers: Vec<(String, String)> = sqlx::query_as(TRIGGERS).fetch_all(tx.sql()).await?;
            let writers = triggers.into_iter().filter(|(_, sql)| definition::writes_table(sql, &table.name));
            objects.extend(writers.map(|(name, _)| TableObject::Trigger { name, fix: None }));
        }
        Ok(objects)
    }

    async fn script_start(tx: &mut Tx) -> Result<String, Failure> {
        let mut start = format!("PRAGMA foreign_keys = {};\n", u8::from(!tx.is_replica()));
        // SQL cannot turn triggers off, so such a script needs the sqlite3 shell.
        if tx.is_replica() && !tx.sql().fetch_all(TRIGGERS).await?.is_empty() {
            start += ".dbconfig enable_trigger off\n";
        }
        Ok(start + "PRAGMA busy_timeout = 60000;\nBEGIN IMMEDIATE;\n")
    }

    async fn create(
        tx: &mut Tx,
        mut table: Table,
        name: &str,
        rules: &TableRules,
        indexed: &[usize],
    ) -> Result<Table, Failure> {
        let notes = quote::list(table.names(&[rules.definitions.len()]));
        let mut statements =
            format!("CREATE TEMPORARY TABLE {name} ({}, {notes} TEXT)", rules.definitions.join(", "));
        if !indexed.is_empty() {
            statements +=
                &format!("; CREATE INDEX temp.{name}_key ON {name} ({})", quote::list(table.names(indexed)));
        }
        tx.sql().execute(AssertSqlSafe(statements)).await?;
        (table.name, table.is_temporary) = (name.to_owned(), true);
        table.schema_version = crate::catalog::schema_version(tx).await?;
        Ok(table)
    }

    async fn insert(tx: &mut Tx, table: &Arc<Table>, rows: Changes) -> Result<(), SinkError> {
        write::write(tx, &Batch::new(Vec::new()), &Default::default(), &BatchChanges::inserting(table, rows))
            .await
            .map(drop)
    }

    fn drop_statement(table: &str) -> Option<String> {
        Some(format!("DROP TABLE {table}"))
    }

    async fn execute(tx: &mut Tx, sql: &str) -> Result<u64, Failure> {
        Ok(tx.sql().execute(AssertSqlSafe(sql)).await?.rows_affected())
    }

    async fn scan(tx: &mut Tx, sql: &str, visit: &mut RowVisitor<'_>) -> Result<(), Failure> {
        let mut rows = tx.sql().fetch(AssertSqlSafe(sql));
        while let Some(row) = rows.try_next().await? {
            let cells = (0..row.len()).map(|nth| row.try_get_unchecked::<Option<&[u8]>, _>(nth));
            visit(&cells.collect::<Result<Vec<_>, _>>()?);
        }
        Ok(())
    }

    fn text(table: &Table, column: usize) -> String {
        let name = format!("{}.{}", table.sql(), quote::list(table.names(&[column])));
        // Text is put in quotes wherever it could be taken for a number or a blob.
        let quoted = format!("'''' || {name} || ''''");
        let text = match lacks_affinity(table, column) {
            true => quoted,
            false => format!("CASE WHEN ltrim({name}, '''') GLOB 'X''*' THEN {quoted} ELSE {name} END"),
        };
        format!("CASE typeof({name}) WHEN 'null' THEN NULL WHEN 'text' THEN {text} ELSE quote({name}) END")
    }

    fn text_literal(text: &[u8]) -> String {
        match std::str::from_utf8(text) {
            Ok(text) => Vec::from_iter(text.split('\0').map(string)).join(" || char(0) || "),
            Err(_) => format!("CAST(X'{}' AS text)", hex::encode(text)),
        }
    }

    fn value_literal(table: &Table, column: usize, text: &[u8]) -> String {
        let is_number = !text.is_empty() && text.iter().all(|byte| b"0123456789.e+-".contains(byte));
        let is_untyped = lacks_affinity(table, column);
        let resembles_blob = text.iter().skip_while(|byte| **byte == b'\'').take(2).eq(b"X'");
        match text {
            [b'X', b'\'', digits @ .., b'\''] if digits.iter().all(u8::is_ascii_hexdigit) => {
                String::from_utf8_lossy(text).into_owned()
            }
            [b'\'', text @ .., b'\''] if is_untyped || resembles_blob => Self::text_literal(text),
            _ if is_untyped && is_number => String::from_utf8_lossy(text).into_owned(),
            // The affinity of the column turns the text of a number into that number.
            _ => Self::text_literal(text),
        }
    }

    fn has_value(table: &Table, column: usize, text: &[u8]) -> String {
        // Versions of SQLite print floating-point numbers differently, so the values are compared.
        let name = quote::list(table.names(&[column]));
        format!("{name} COLLATE BINARY = {}", Self::value_literal(table, column, text))
    }

    fn checksum(table: &Table, columns: &[usize], seed: i32) -> String {
        let names: Vec<String> =
            table.names(columns).map(|name| format!("t.{}", quote::identifier(name))).collect();
        let hash = names.chunks(ARGUMENTS_MAX).fold(seed.to_string(), |previous, names| {
            format!("{HASH_FUNCTION}({previous}, {})", names.join(", "))
        });
        // The halves are added separately because sum() fails on overflow. OFFSET keeps the subquery from
        // being flattened, which would compute each hash twice.
        format!(
            "SELECT count(*), COALESCE(sum(h >> 32), 0), COALESCE(sum(h & 0xffffffff), 0)
               FROM (SELECT {hash} AS h FROM {} AS t LIMIT -1 OFFSET 0)",
            table.sql()
        )
    }

    fn order(columns: &[String]) -> String {
        columns.iter().map(|column| format!("{column} COLLATE BINARY")).collect::<Vec<_>>().join(", ")
    }
}

/// Returns whether a column can hold both the text '1' and the number 1.
fn lacks_affinity(table: &Table, column: usize) -> bool {
    matches!(table.kind(column), Some(ColumnType::Any | ColumnType::Blob(_)) | None)
}

/// Returns an expression for a text. Control characters are escaped, because the shell changes line breaks.
fn string(text: &str) -> String {
    let literal = |text: &str| format!("'{}'", text.replace('\'', "''"));
    match text.contains(char::is_control) {
        true => format!("json_extract({}, '$')", literal(&serde_json::Value::from(text).to_string())),
        false => literal(text),
    }
}
