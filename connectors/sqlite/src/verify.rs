//! Creates the scratch tables of `oncesink verify` on SQLite, and writes the SQL of the comparison.
//!
//! Scratch tables live in the connection's temporary database, so the write lock of the file is never taken.

use async_trait::async_trait;
use futures_util::TryStreamExt;
use oncesink_engine::Failure;
use oncesink_sql::plan::dialect::SQLITE;
use oncesink_sql::plan::{AcceptedValueKind, quote};
use oncesink_sql::verify::{RealTableBehaviour, RowVisitor, ScratchOptions, VerifiableDatabase, definition};
use sqlx::{Executor, Row};

use crate::catalog::{ColumnType, Table, UniqueIndex};
use crate::sink::Sqlite;
use crate::store::{self, HASH_FUNCTION, Tx};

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

const PARENTS: &str = "
    SELECT DISTINCT s.name FROM pragma_foreign_key_list(?1, 'main') AS f
      JOIN main.sqlite_schema AS s ON s.type = 'table' AND s.name = f.\"table\" COLLATE NOCASE
     WHERE f.on_delete IN ('CASCADE', 'SET NULL', 'SET DEFAULT')";

#[async_trait]
impl VerifiableDatabase for Sqlite {
    type Store = store::Sqlite;

    async fn snapshot(store: &store::Sqlite) -> Result<Tx, Failure> {
        store.begin_snapshot().await
    }

    async fn create(
        tx: &mut Tx,
        mut table: Table,
        options: &ScratchOptions,
    ) -> Result<(Table, RealTableBehaviour), Failure> {
        let (statement, partial_indexes, has_others): (String, i64, bool) =
            sqlx::query_as(RULES).bind(&table.name).fetch_one(tx.sql()).await?;
        let types: Vec<(String, String)> =
            sqlx::query_as(TYPES).bind(&table.name).fetch_all(tx.sql()).await?;
        let checks = definition::checks(&definition::items(&statement, &SQLITE));
        let mut facts = RealTableBehaviour::default();
        facts.cascades_from = sqlx::query_scalar(PARENTS).bind(&table.name).fetch_all(tx.sql()).await?;
        facts.has_other_constraints = has_others
            || (!options.copies_checks && !checks.is_empty())
            || table.columns.iter().any(|column| column.takes == AcceptedValueKind::Generated);

        let mut items = Vec::new();
        for (index, column) in table.columns.iter().enumerate() {
            // The declared type decides the affinity. ANY has none only in a STRICT table.
            let declared =
                types.iter().find(|(name, _)| *name == column.name).map_or("INTEGER", |(_, of)| of);
            let mut item = quote::identifier(&column.name);
            if !declared.is_empty() && table.kind(index) != Some(ColumnType::Any) {
                item = format!("{item} {}", quote::identifier(declared));
            }
            match table.defaults.get(index).and_then(Option::as_deref) {
                Some(default) if !definition::is_literal(default, &SQLITE) => {
                    facts.generated_defaults.push(index)
                }
                Some(default) if !options.is_partial => item = format!("{item} DEFAULT {default}"),
                // A column that is NOT NULL but optional, without a default, is the rowid.
                None if column.not_null && !column.required => facts.generated_defaults.push(index),
                _ => {}
            }
            items.push(item);
        }
        items.extend(checks.into_iter().filter(|_| options.copies_checks));

        let list = |columns: &Vec<usize>| quote::list(table.names(columns));
        let copies: Vec<Option<String>> =
            table.unique.iter().map(|index| columns_of(&table, index)).collect();
        let unique: Vec<String> = match options.copies_unique_indexes {
            true => copies.iter().flatten().cloned().collect(),
            false => options.keys.iter().map(list).collect(),
        };
        facts.has_other_unique_indexes = partial_indexes > 0 || unique.len() < copies.len();
        items.extend(unique.iter().map(|columns| format!("UNIQUE ({columns})")));
        let name = &options.name;
        let mut statements = vec![format!("CREATE TEMPORARY TABLE {name} ({})", items.join(", "))];
        for (nth, columns) in options.indexes.iter().enumerate() {
            statements.push(format!("CREATE INDEX temp.{name}_{nth} ON {name} ({})", list(columns)));
        }
        tx.sql().execute(&*statements.join("; ")).await?;

        (table.name, table.is_temporary) = (name.clone(), true);
        options.adapt(&mut table.columns);
        Ok((table, facts))
    }

    fn temporary(_: &Tx, name: &str) -> String {
        format!("temp.{name}")
    }

    fn drop_statement(table: &str) -> Option<String> {
        Some(format!("DROP TABLE {table}"))
    }

    async fn execute(tx: &mut Tx, sql: &str) -> Result<(), Failure> {
        tx.sql().execute(sql).await?;
        Ok(())
    }

    async fn scan(tx: &mut Tx, sql: &str, visit: &mut RowVisitor<'_>) -> Result<(), Failure> {
        let mut rows = tx.sql().fetch(sql);
        while let Some(row) = rows.try_next().await? {
            let cells = (0..row.len()).map(|nth| row.try_get_unchecked::<Option<&[u8]>, _>(nth));
            visit(&cells.collect::<Result<Vec<_>, _>>()?);
        }
        Ok(())
    }

    fn text(table: &Table, column: usize) -> String {
        let name = format!("{}.{}", table.sql(), quote::list(table.names(&[column])));
        // Without an affinity, a column can hold both the text '1' and the number 1.
        let text = match table.kind(column) {
            Some(ColumnType::Any) | None => format!("'''' || {name} || ''''"),
            Some(_) => name.clone(),
        };
        format!("CASE typeof({name}) WHEN 'null' THEN NULL WHEN 'text' THEN {text} ELSE quote({name}) END")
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

/// Returns the column list of a unique index, unless it has an expression or an unknown mix of collations.
fn columns_of(table: &Table, index: &UniqueIndex) -> Option<String> {
    let is_column = |name: &String| table.columns.iter().any(|column| column.name == *name);
    let list = quote::list(index.columns.iter().map(String::as_str));
    match &index.inexact_collation {
        _ if !index.columns.iter().all(is_column) => None,
        None => Some(list),
        Some(collation) => {
            (index.columns.len() == 1).then(|| format!("{list} COLLATE {}", quote::identifier(collation)))
        }
    }
}
