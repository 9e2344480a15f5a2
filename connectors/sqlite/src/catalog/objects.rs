//! Reads the objects of a table that can make it a wrong copy of its source.

use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::plan::quote;

use super::Table;
use crate::store::Tx;

/// The catalog has no names for foreign keys, so they are named by their columns.
const FOREIGN_KEYS: &str = "
    SELECT 'on (' || group_concat(\"from\", ', ') || ')', \"table\",
           on_delete NOT IN ('RESTRICT', 'NO ACTION') OR on_update NOT IN ('RESTRICT', 'NO ACTION')
      FROM pragma_foreign_key_list(?1, 'main')
     GROUP BY id";

const TRIGGERS: &str = "
    SELECT name FROM main.sqlite_schema WHERE type = 'trigger' AND tbl_name = ?1 COLLATE NOCASE ORDER BY name";

/// The index of a UNIQUE constraint has no statement, and cannot be dropped.
const UNIQUE: &str = "
    SELECT l.name, s.sql
      FROM pragma_index_list(?1, 'main') AS l JOIN main.sqlite_schema AS s ON s.type = 'index' AND s.name = l.name
     WHERE l.\"unique\" AND l.origin <> 'pk'
     ORDER BY l.name";

const INDEX_COLUMNS: &str = "SELECT name FROM pragma_index_info(?1, 'main') WHERE name IS NOT NULL";

pub(crate) async fn read_objects(tx: &mut Tx, table: &Table) -> Result<Vec<TableObject>, sqlx::Error> {
    let keys: Vec<(String, String, bool)> =
        sqlx::query_as(FOREIGN_KEYS).bind(&table.name).fetch_all(tx.sql()).await?;
    let mut objects = Vec::new();
    if tx.is_replica() {
        let with_action = keys.into_iter().filter(|(.., has_action)| *has_action);
        objects.extend(with_action.map(|(name, ..)| TableObject::DisabledAction { name }));
    } else {
        objects.extend(keys.into_iter().map(|(name, parent, _)| TableObject::ForeignKey { name, parent }));
        let triggers: Vec<String> =
            sqlx::query_scalar(TRIGGERS).bind(&table.name).fetch_all(tx.sql()).await?;
        objects.extend(triggers.into_iter().map(|name| TableObject::Trigger { name }));
    }

    let indexes: Vec<(String, Option<String>)> =
        sqlx::query_as(UNIQUE).bind(&table.name).fetch_all(tx.sql()).await?;
    for (name, sql) in indexes {
        let columns = sqlx::query_scalar(INDEX_COLUMNS).bind(&name).fetch_all(tx.sql()).await?;
        // SQLite stores the first keywords of the statement in upper case.
        let fix = sql.map(|sql| {
            format!("DROP INDEX {}; {};", quote::identifier(&name), sql.replacen("UNIQUE ", "", 1))
        });
        objects.push(TableObject::UniqueIndex { name, columns, fix });
    }
    Ok(objects)
}
