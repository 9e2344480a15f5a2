//! Looks up the tables that records name.

use std::collections::{HashMap, HashSet};

use oncesink_sql::internal::sink::FoundTable;
use oncesink_sql::plan::TableName;
use sqlx::{AssertSqlSafe, Executor, Row};

use crate::error_numbers::{
    ER_BAD_DB_ERROR, ER_DBACCESS_DENIED_ERROR, ER_NO_SUCH_TABLE, ER_TABLEACCESS_DENIED_ERROR,
};
use crate::quote;
use crate::store::{Tx, classify};

/// The number of names in one query.
const NAMES_MAX: usize = 1000;

/// See [`oncesink_sql::Database::find_tables`].
pub(crate) async fn find_tables(tx: &mut Tx, names: &[TableName]) -> Result<Vec<FoundTable>, sqlx::Error> {
    const SESSION: &str = "SELECT DATABASE(), CAST(@@lower_case_table_names AS SIGNED)";
    let session = sqlx::query(SESSION).fetch_one(tx.sql()).await?;
    let (database, folding): (Option<String>, i64) = (session.try_get_unchecked(0)?, session.try_get(1)?);

    let qualified =
        |name: &TableName| TableName { schema: name.schema.clone().or(database.clone()), ..name.clone() };
    let names = Vec::from_iter(names.iter().map(qualified));

    let mut existing = HashSet::new();
    for names in names.chunks(NAMES_MAX) {
        existing.extend(similar_tables(tx, names).await?);
    }
    let folded = HashSet::<String>::from_iter(existing.iter().map(|name| name.display().to_lowercase()));

    let found = names.into_iter().map(|name| {
        let (exists, lower) = (existing.contains(&name), name.display().to_lowercase());
        // With 1, the server stores a name in lower case. With 2, it only compares names like that.
        let is_folded = !exists
            && ((folding == 1 && lower != name.display()) || (folding != 0 && folded.contains(&lower)));

        let internal = tx.names.has(&name.table).then_some(FoundTable::INTERNAL);
        let too_long = (!exists && file_name_length(&name.table) > FILE_NAME_MAX)
            .then_some("is too long for the name of its file");
        let forbidden = internal.or(is_folded.then_some(FoundTable::FOLDED)).or(too_long);
        FoundTable { forbidden, name, exists }
    });
    Ok(found.collect())
}

/// Returns those of the missing tables that may exist. `information_schema` lists only the tables on which
/// the account has a privilege.
pub(crate) async fn hidden_tables(
    tx: &mut Tx,
    missing: &[TableName],
) -> Result<HashSet<TableName>, sqlx::Error> {
    let (mut hidden, mut hides_tables) = (HashSet::new(), HashMap::new());
    for name in missing {
        let Some(schema) = &name.schema else { continue };

        // No grant names this table, so one answer shows a privilege on the whole database.
        if !hides_tables.contains_key(schema) {
            hides_tables.insert(schema, may_exist(tx, schema, "oncesink: no such table").await?);
        }
        if hides_tables[schema] && may_exist(tx, schema, &name.table).await? {
            hidden.insert(name.clone());
        }
    }
    Ok(hidden)
}

/// The server checks the privilege first, so it says that a table is missing only to those who may read it.
async fn may_exist(tx: &mut Tx, schema: &str, table: &str) -> Result<bool, sqlx::Error> {
    let sql = format!("SELECT 1 FROM {}.{} LIMIT 0", quote::identifier(schema), quote::identifier(table));
    let Err(error) = tx.sql().execute(AssertSqlSafe(sql)).await else { return Ok(true) };

    match classify::number(&error) {
        Some(ER_TABLEACCESS_DENIED_ERROR | ER_DBACCESS_DENIED_ERROR) => Ok(true),
        Some(ER_NO_SUCH_TABLE | ER_BAD_DB_ERROR) => Ok(false),
        _ => Err(error),
    }
}

/// The bytes that a file system allows in a name, without the extension `.ibd`.
const FILE_NAME_MAX: usize = 251;

/// Estimates the length of a table's name in the server's encoding for files.
fn file_name_length(table: &str) -> usize {
    let length = |next: char| match next {
        'a'..='z' | 'A'..='Z' | '0'..='9' | '_' => 1,
        '\u{c0}'..='\u{58f}' | '\u{1e00}'..='\u{1fff}' => 3,
        _ => 5,
    };
    table.chars().map(length).sum()
}

/// Returns at least the tables with these names. The server may ignore case here.
async fn similar_tables(tx: &mut Tx, names: &[TableName]) -> Result<Vec<TableName>, sqlx::Error> {
    let schemas = HashSet::<&Option<String>>::from_iter(names.iter().map(|name| &name.schema));
    let list = |length: usize| vec!["?"; length].join(", ");
    let sql = format!(
        "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES
          WHERE TABLE_SCHEMA IN ({}) AND TABLE_NAME IN ({})",
        list(schemas.len()),
        list(names.len())
    );

    let query = schemas.into_iter().fold(sqlx::query(AssertSqlSafe(sql)), |query, schema| query.bind(schema));
    let query = names.iter().fold(query, |query, name| query.bind(&name.table));
    let rows = query.persistent(false).fetch_all(tx.sql()).await?;

    // MySQL 8 reports these columns as binary.
    let name = |row: &sqlx::mysql::MySqlRow| {
        Ok(TableName { schema: row.try_get_unchecked(0)?, table: row.try_get_unchecked(1)? })
    };
    rows.iter().map(name).collect()
}
