//! Reads what a table can observe of the statements that write it.

use oncesink_sql::internal::dialect::SQLITE;
use oncesink_sql::internal::sink::TableBehaviour;

use super::Table;
use crate::store::Tx;

/// Lists the definitions of a table's triggers and unique indexes, and the columns of its foreign keys to itself.
const OBJECTS: &str = "
    SELECT type, sql FROM main.sqlite_schema
     WHERE tbl_name = ?1 COLLATE NOCASE AND (type = 'trigger' OR sql LIKE 'CREATE UNIQUE%')
    UNION ALL
    SELECT 'reference', quote(\"from\") FROM pragma_foreign_key_list(?1, 'main') WHERE \"table\" = ?1 COLLATE NOCASE";

const PARENTS: &str = "SELECT DISTINCT \"table\" FROM pragma_foreign_key_list(?1, 'main')";

/// The table must already have its columns and its unique indexes.
pub(super) async fn read(
    tx: &mut Tx,
    table: &Table,
    definition: &str,
) -> Result<TableBehaviour, sqlx::Error> {
    let mut behaviour = TableBehaviour::default();
    behaviour.checked_columns = SQLITE.columns_named_in(&SQLITE.row_expressions(definition), &table.columns);
    let is_unique = |column: &usize| {
        table.unique.iter().any(|index| index.columns.contains(&table.columns[*column].name))
    };
    behaviour.related_columns = (0..table.columns.len()).filter(is_unique).collect();
    let objects: Vec<(String, String)> =
        sqlx::query_as(OBJECTS).bind(&table.name).fetch_all(tx.sql()).await?;
    for (kind, sql) in objects {
        if kind == "trigger" {
            behaviour.has_triggers = true;
            behaviour.judges_every_insert |= runs_before_insert(&sql);
        } else {
            behaviour.related_columns.extend(SQLITE.columns_named_in(&sql, &table.columns));
        }
    }
    if !tx.is_replica() {
        behaviour.parents = sqlx::query_scalar(PARENTS).bind(&table.name).fetch_all(tx.sql()).await?;
    }
    Ok(behaviour)
}

/// A trigger runs before its event unless it says otherwise.
fn runs_before_insert(trigger: &str) -> bool {
    let tokens = SQLITE.tokens(trigger).filter(|token| !token.is_space_or_comment());
    // The stored text begins with CREATE TRIGGER and the name.
    let mut words =
        tokens.skip(3).map(|token| token.text).filter(|word| !word.eq_ignore_ascii_case("BEFORE"));
    words.next().is_some_and(|word| word.eq_ignore_ascii_case("INSERT"))
}
