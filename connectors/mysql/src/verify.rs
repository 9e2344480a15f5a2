//! Creates the scratch tables of `oncesink verify` on MySQL and MariaDB, and writes the comparison's SQL.
//!
//! Invariant: a real table is read only by a plain SELECT. A statement that also writes, such as
//! `INSERT ... SELECT`, would lock its rows and would read past the snapshot.

use std::sync::Arc;

use async_trait::async_trait;
use futures_util::TryStreamExt;
use oncesink_engine::internal::FailureCause;
use oncesink_engine::{Batch, Class, Failure, SinkError};
use oncesink_sql::internal::definition;
use oncesink_sql::internal::dialect::MYSQL;
use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::internal::verify::{RowVisitor, TableRules, VerifiableDatabase};
use oncesink_sql::plan::{AcceptedValueKind, Changes};
use sqlx::mysql::MySqlRow;
use sqlx::{AssertSqlSafe, Executor, Row};

use crate::catalog::{self, Table};
use crate::changes::BatchChanges;
use crate::error_numbers::ER_DBACCESS_DENIED_ERROR;
use crate::sink::Mysql;
use crate::store::{self, Tx};
use crate::types::ColumnType;
use crate::{quote, write};

/// The length of the prefix by which a long text is indexed.
const PREFIX: u32 = 100;

const COLUMNS: &str = "
    SELECT COLUMN_NAME, COLUMN_TYPE, COLLATION_NAME FROM information_schema.COLUMNS
     WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?";

const TRIGGERS: &str = "
    SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ?";

/// A query for the triggers on the other tables of a database. MySQL lists their code without the escapes of
/// its strings. That does no harm here, because the search for a table ignores all quotes.
const OTHER_TRIGGERS: &str = "
    SELECT TRIGGER_NAME, COALESCE(ACTION_STATEMENT, '') FROM information_schema.TRIGGERS
     WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE <> ?";

/// The SQL modes of a script. They accept every value that a table can hold, such as a zero date.
const SCRIPT_MODE: &str = "STRICT_ALL_TABLES,ALLOW_INVALID_DATES,NO_AUTO_VALUE_ON_ZERO";

#[async_trait]
impl VerifiableDatabase for Mysql {
    type Store = store::Mysql;

    const ROW_ADDRESS: &'static [&'static str] = &[];

    async fn snapshot(store: &store::Mysql) -> Result<Tx, Failure> {
        store.begin_snapshot().await
    }

    async fn rules(tx: &mut Tx, table: &Table) -> Result<TableRules, Failure> {
        let columns = ask(tx, COLUMNS, table).await?;
        let real = definition::items(&table.definition, &MYSQL);

        let mut rules = TableRules::default();
        rules.checks = definition::checks(&real);
        rules.has_other_constraints = real.iter().any(|words| words.contains(&"FOREIGN"))
            || table.columns.iter().any(|column| column.takes == AcceptedValueKind::Generated)
            || table.definition.contains("PARTITION BY")
            || !ask(tx, TRIGGERS, table).await?.is_empty();
        for index in &table.unique {
            let parts = index.columns.iter().map(|name| name.as_ref().filter(|_| !index.has_prefix));
            rules.add_unique_index(&table.columns, parts);
        }

        for (index, column) in table.columns.iter().enumerate() {
            let name = quote::identifier(&column.name);
            let found = columns.iter().find(|found| found[0] == column.name);
            let words = real.iter().find(|words| words.first() == Some(&&*name));
            let Some(([_, declared, collation], words)) =
                found.and_then(|found| found.first_chunk()).zip(words)
            else {
                return Err(Failure::fatal("the table was altered; run the command again"));
            };

            let mut item = format!("{name} {declared}");
            if !collation.is_empty() {
                item = format!("{item} COLLATE {}", quote::identifier(collation));
            }

            let default = definition::word_after(words, "DEFAULT");
            // Our session cannot create a column whose default has a zero month or day.
            let has_zero_date = (declared.starts_with("date") || declared.starts_with("timestamp"))
                && default.is_some_and(|default| default.contains("-00"));
            let is_generated = has_zero_date
                || ["AUTO_INCREMENT", "UPDATE"].iter().any(|word| words.contains(word))
                || default.is_some_and(|default| !definition::is_constant(default, &MYSQL));
            rules.add_column(item + " NULL", default, is_generated);
            rules.set_on_update.extend(words.contains(&"UPDATE").then_some(index));
        }

        Ok(rules)
    }

    async fn objects(tx: &mut Tx, table: &Table) -> Result<Vec<TableObject>, Failure> {
        let mut objects = catalog::read_objects(tx, table).await?;
        objects.extend(catalog::hidden_triggers(tx, table).await?);
        for trigger in ask(tx, OTHER_TRIGGERS, table).await? {
            if definition::writes_table(&trigger[1], &table.name) {
                objects.push(TableObject::Trigger { name: trigger[0].clone(), fix: None });
            }
        }
        Ok(objects)
    }

    async fn script_start(tx: &mut Tx) -> Result<String, Failure> {
        let zone: Vec<u8> = tx.sql().fetch_one("SELECT @@session.time_zone").await?.try_get_unchecked(0)?;
        Ok(format!(
            "SET NAMES utf8mb4;\nSET sql_mode = '{SCRIPT_MODE}';\n\
             SET time_zone = _utf8mb4 {}, foreign_key_checks = {}, sql_safe_updates = 0, sql_auto_is_null = 0;\n\
             START TRANSACTION;\n",
            string(&zone),
            u8::from(!tx.is_replica())
        ))
    }

    async fn create(
        tx: &mut Tx,
        mut table: Table,
        name: &str,
        rules: &TableRules,
        indexed: &[usize],
    ) -> Result<Table, Failure> {
        let mut items = rules.definitions.clone();
        items.push(format!("{} text", quote::list(table.names(&[items.len()]))));
        // A server with sql_require_primary_key demands one of temporary tables too.
        items.push("`oncesink row` bigint NOT NULL AUTO_INCREMENT PRIMARY KEY".to_owned());
        items.extend((!indexed.is_empty()).then(|| index_on(&table, indexed)));

        (table.schema, table.name) = (tx.database().to_owned(), name.to_owned());
        // A comparison that has failed leaves its table behind.
        let create = format!(
            "DROP TEMPORARY TABLE IF EXISTS {0}; \
             CREATE TEMPORARY TABLE {0} ({1}) ENGINE = InnoDB ROW_FORMAT = DYNAMIC",
            table.sql(),
            items.join(", ")
        );
        tx.sql().execute(AssertSqlSafe(create)).await.map_err(|error| with_grant(error, &table.schema))?;

        (table.readable, table.auto_increment) = (true, None);
        table.unique.clear();
        table.triggers = None;
        table.definition = catalog::definition(tx, &table).await?;
        Ok(table)
    }

    async fn insert(tx: &mut Tx, table: &Arc<Table>, rows: Changes) -> Result<(), SinkError> {
        let (batch, plan) = (Batch::new(Vec::new()), BatchChanges::inserting(table, rows));
        write::write(tx, &batch, &Default::default(), &plan).await.map(drop)
    }

    fn drop_statement(table: &str) -> Option<String> {
        Some(format!("DROP TEMPORARY TABLE {table}"))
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
        let name = quote::list(table.names(&[column]));
        let value = match table.kind(column) {
            // A FLOAT is printed with only six digits, and a DOUBLE with as many as it needs.
            Some(ColumnType::Float { .. }) => format!("{name} + 0e0"),
            Some(ColumnType::Bits(_)) => format!("{name} + 0"),
            Some(
                ColumnType::Text(_)
                | ColumnType::Enum(_)
                | ColumnType::Set(_)
                | ColumnType::Uuid
                | ColumnType::Inet4
                | ColumnType::Inet6,
            ) => {
                format!("CONVERT({name} USING utf8mb4)")
            }
            _ => name,
        };
        format!("CAST({value} AS BINARY)")
    }

    fn text_literal(text: &[u8]) -> String {
        format!("_binary {}", string(text))
    }

    fn value_literal(table: &Table, column: usize, text: &[u8]) -> String {
        use ColumnType::{Binary, Bits, Boolean, Bytes, Decimal, Double, Float, Signed, Unsigned, Year};
        let is_number = !text.is_empty() && text.iter().all(|byte| b"0123456789.e+-".contains(byte));
        match table.kind(column) {
            // A string would be compared with a number in floating point.
            Some(
                Signed(_)
                | Unsigned(_)
                | Boolean { .. }
                | Bits(_)
                | Decimal { .. }
                | Float { .. }
                | Double { .. }
                | Year,
            ) if is_number => String::from_utf8_lossy(text).into_owned(),
            Some(Binary(_) | Bytes(_)) | None => Self::text_literal(text),
            Some(_) => format!("_utf8mb4 {}", string(text)),
        }
    }

    fn checksum(table: &Table, columns: &[usize], seed: i32) -> String {
        let texts: Vec<String> = columns.iter().map(|column| Self::text(table, *column)).collect();
        let hash = format!("CAST(CONV(LEFT({}, 16), 16, 10) AS UNSIGNED)", hash(&texts, seed));
        // A row that is longer than max_allowed_packet has no hash. It adds a random number instead, so
        // that the checksums differ and the rows are compared.
        format!(
            "SELECT COUNT(*), COALESCE(SUM(COALESCE({hash}, CAST(RAND() * 1e18 AS UNSIGNED))), 0) FROM {}",
            table.sql()
        )
    }

    fn order(columns: &[String]) -> String {
        // The server sorts by only the first max_sort_length bytes of a value.
        format!("UNHEX({})", hash(columns, 0))
    }
}

/// Returns a literal that has these bytes in every SQL mode. Ordinary text stays readable.
fn string(bytes: &[u8]) -> String {
    match std::str::from_utf8(bytes) {
        Ok(text) if !text.contains(|next: char| next == '\\' || next.is_control()) => {
            format!("'{}'", text.replace('\'', "''"))
        }
        _ => format!("X'{}'", hex::encode(bytes)),
    }
}

/// Returns an expression for the SHA-256 of some texts. QUOTE keeps NULL and the boundaries recognizable.
/// It needs a character set, and latin1 accepts every byte.
fn hash(texts: &[String], seed: i32) -> String {
    let quoted: String = texts.iter().map(|text| format!(", QUOTE(CONVERT({text} USING latin1))")).collect();
    format!("SHA2(CONCAT('{seed}'{quoted}), 256)")
}

/// Returns an index that finds rows by these columns, however long their values are.
fn index_on(table: &Table, columns: &[usize]) -> String {
    let part = |(column, name): (&usize, &str)| {
        let is_long = match table.kind(*column) {
            Some(ColumnType::Text(text)) => text.characters.is_none_or(|characters| characters > PREFIX),
            Some(ColumnType::Bytes(bytes)) => *bytes > PREFIX.into(),
            _ => false,
        };
        if is_long { format!("{}({PREFIX})", quote::identifier(name)) } else { quote::identifier(name) }
    };
    format!("KEY ({})", columns.iter().zip(table.names(columns)).map(part).collect::<Vec<_>>().join(", "))
}

/// Runs a catalog query about a table. NULL becomes an empty text.
async fn ask(tx: &mut Tx, query: &str, table: &Table) -> Result<Vec<Vec<String>>, sqlx::Error> {
    let rows =
        sqlx::query(AssertSqlSafe(query)).bind(&table.schema).bind(&table.name).fetch_all(tx.sql()).await?;
    let texts = |row: &MySqlRow| {
        (0..row.len())
            .map(|nth| Ok(row.try_get_unchecked::<Option<String>, _>(nth)?.unwrap_or_default()))
            .collect()
    };
    rows.iter().map(texts).collect()
}

fn with_grant(error: sqlx::Error, database: &str) -> Failure {
    let mut failure = Failure::from(error);
    if failure.has_cause(FailureCause::ErrorNumber(ER_DBACCESS_DENIED_ERROR)) {
        failure.class = Class::Fatal;
        let database = quote::identifier(database);
        failure.message =
            format!("{}. Run: GRANT CREATE TEMPORARY TABLES ON {database}.* TO ...", failure.message);
    }
    failure
}
