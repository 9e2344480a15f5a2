//! Reads the objects of a table that can make it a wrong copy of its source.

use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::plan::quote;

use super::Table;
use crate::store::Tx;

/// The catalog has no names for foreign keys, so they are named by their columns.
const FOREIGN_KEYS: &str = "
    SELECT 'on (' || group_concat(\"from\", ', ') || ')', \"table\",
           on_delete NOT IN ('RESTRICT', 'NO ACTION')
      FROM pragma_foreign_key_list(?1, 'main')
     GROUP BY id";

/// Lists the foreign keys with an action that refer to a table. The search in the definitions spares most
/// tables the pragma. It ignores quotes, which a definition doubles.
const REFERRING_ACTIONS: &str = "
    SELECT 'on (' || group_concat(k.\"from\", ', ') || ')', s.name, k.on_delete NOT IN ('RESTRICT', 'NO ACTION')
      FROM main.sqlite_schema AS s CROSS JOIN pragma_foreign_key_list(s.name, 'main') AS k
     WHERE s.type = 'table' AND s.sql LIKE '%REFERENCES%' || replace(replace(replace(?1, '\"', '%'), '`', '%'), char(39), '%') || '%'
       AND k.\"table\" = ?1 COLLATE NOCASE
       AND (k.on_delete NOT IN ('RESTRICT', 'NO ACTION') OR k.on_update NOT IN ('RESTRICT', 'NO ACTION'))
     GROUP BY s.name, k.id";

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
    let query = if tx.is_replica() { REFERRING_ACTIONS } else { FOREIGN_KEYS };
    let keys: Vec<(String, String, bool)> =
        sqlx::query_as(query).bind(&table.name).fetch_all(tx.sql()).await?;
    let triggers: Vec<String> = sqlx::query_scalar(TRIGGERS).bind(&table.name).fetch_all(tx.sql()).await?;

    let mut objects = Vec::new();
    if tx.is_replica() {
        objects.extend(triggers.into_iter().map(|name| TableObject::DisabledTrigger { name, fix: None }));
        for (name, child, is_on_delete) in keys {
            objects.push(TableObject::DisabledAction { name, child, is_on_delete });
        }
    } else {
        for (name, parent, has_delete_action) in keys {
            if has_delete_action {
                let (name, parents) = (name.clone(), vec![parent.clone()]);
                objects.push(TableObject::DeleteAction { name, parents, fix: None });
            }
            objects.push(TableObject::ForeignKey { name, parent });
        }

        for name in triggers {
            let fix = Some(format!("DROP TRIGGER {};", quote::identifier(&name)));
            objects.push(TableObject::Trigger { name, fix });
        }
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
