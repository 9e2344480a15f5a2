//! Reads what a table can observe of the statements that write it.

use oncesink_sql::internal::dialect::SQLITE;
use oncesink_sql::internal::sink::{NewRowRules, TableBehaviour};

use super::{Table, triggers};
use crate::store::Tx;

/// Lists the definitions of a table's triggers and unique indexes, and the columns of its foreign keys to itself.
const OBJECTS: &str = "
    SELECT type, name, sql FROM main.sqlite_schema
     WHERE tbl_name = ?1 COLLATE NOCASE AND (type = 'trigger' OR sql LIKE 'CREATE UNIQUE%')
    UNION ALL
    SELECT 'reference', '', quote(\"from\") FROM pragma_foreign_key_list(?1, 'main') WHERE \"table\" = ?1 COLLATE NOCASE";

const PARENTS: &str = "SELECT DISTINCT \"table\" FROM pragma_foreign_key_list(?1, 'main')";

/// Lists the columns of the indexes that are neither unique nor partial. The name is empty for an expression.
const OTHER_INDEXES: &str = "
    SELECT l.seq, COALESCE(x.name, '') FROM pragma_index_list(?1, 'main') AS l JOIN pragma_index_info(l.name, 'main') AS x
     WHERE NOT l.\"unique\" AND NOT l.partial ORDER BY l.seq, x.seqno";

/// The table must already have its columns and its unique indexes.
pub(super) async fn read(
    tx: &mut Tx,
    table: &Table,
    definition: &str,
) -> Result<TableBehaviour, sqlx::Error> {
    let rules = new_row_rules(table, definition);
    let mut behaviour = TableBehaviour::default();
    behaviour.checked_columns = SQLITE.columns_named_in(&rules.checks.concat(), &table.columns);
    let is_unique = |column: &usize| {
        table.unique.iter().any(|index| index.columns.contains(&table.columns[*column].name))
    };
    behaviour.related_columns = (0..table.columns.len()).filter(is_unique).collect();

    let objects: Vec<(String, String, String)> =
        sqlx::query_as(OBJECTS).bind(&table.name).fetch_all(tx.sql()).await?;
    for (kind, name, sql) in objects {
        if kind != "trigger" {
            behaviour.related_columns.extend(SQLITE.columns_named_in(&sql, &table.columns));
        } else if !tx.is_replica() {
            behaviour.triggers.push(triggers::classify(table, name, &sql));
        }
    }
    behaviour.columns_with_default.clone_from(&rules.with_default);
    behaviour.insert_triggers = rules.insert_triggers(&SQLITE, &table.columns, &behaviour);

    let parts: Vec<(i64, String)> =
        sqlx::query_as(OTHER_INDEXES).bind(&table.name).fetch_all(tx.sql()).await?;
    for index in parts.chunk_by(|one, other| one.0 == other.0) {
        behaviour.other_indexes.push(index.iter().map(|(_, name)| name.clone()).collect());
    }

    if !tx.is_replica() {
        behaviour.parents = sqlx::query_scalar(PARENTS).bind(&table.name).fetch_all(tx.sql()).await?;
    }
    Ok(behaviour)
}

fn new_row_rules(table: &Table, definition: &str) -> NewRowRules {
    let columns = 0..table.columns.len();

    let mut rules = NewRowRules::default();
    rules.checks = SQLITE.row_expressions(definition);
    rules.not_null = columns.clone().filter(|column| table.columns[*column].required).collect();
    rules.with_default = columns.filter(|column| table.defaults[*column].is_some()).collect();
    rules
}
