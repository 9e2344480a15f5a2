//! Looks up the tables that records name.

use std::collections::HashSet;

use oncesink_sql::internal::sink::FoundTable;
use oncesink_sql::plan::TableName;
use sqlx::{AssertSqlSafe, Row};

use crate::store::Tx;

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
