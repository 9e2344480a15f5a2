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
        FoundTable { forbidden: internal.or(is_folded.then_some(FoundTable::FOLDED)), name, exists }
    });
    Ok(found.collect())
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
