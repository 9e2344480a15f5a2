//! Reads the objects of a table that can make it a wrong copy of its source, and the missing privileges.

use oncesink_sql::internal::replica::TableObject;
use sqlx::{Executor, Row};

use super::Table;
use super::read::grantee;
use super::unique::UniqueIndex;
use crate::quote;
use crate::store::Tx;

const FOREIGN_KEYS: &str = "
    SELECT CONSTRAINT_NAME, CONCAT(UNIQUE_CONSTRAINT_SCHEMA, '.', REFERENCED_TABLE_NAME), DELETE_RULE, UPDATE_RULE
      FROM information_schema.REFERENTIAL_CONSTRAINTS
     WHERE CONSTRAINT_SCHEMA = ? AND TABLE_NAME = ?
     ORDER BY 1";

const TRIGGERS: &str = "
    SELECT TRIGGER_NAME
      FROM information_schema.TRIGGERS
     WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ?
     ORDER BY 1";

pub(crate) async fn read_objects(tx: &mut Tx, table: &Table) -> Result<Vec<TableObject>, sqlx::Error> {
    let mut objects = Vec::new();
    for row in sqlx::query(FOREIGN_KEYS).bind(&table.schema).bind(&table.name).fetch_all(tx.sql()).await? {
        let name = row.try_get_unchecked(0)?;
        let rules: [&str; 2] = [row.try_get_unchecked(2)?, row.try_get_unchecked(3)?];
        if !tx.is_replica() {
            objects.push(TableObject::ForeignKey { name, parent: row.try_get_unchecked(1)? });
        } else if rules.iter().any(|rule| !["RESTRICT", "NO ACTION"].contains(rule)) {
            objects.push(TableObject::DisabledAction { name });
        }
    }
    let triggers = sqlx::query(TRIGGERS).bind(&table.schema).bind(&table.name).fetch_all(tx.sql()).await?;
    for row in &triggers {
        let name: String = row.try_get_unchecked(0)?;
        let fix = format!("DROP TRIGGER {}.{};", quote::identifier(&table.schema), quote::identifier(&name));
        objects.push(TableObject::PersistentTrigger { name, fix });
    }
    if tx.is_replica() && triggers.is_empty() {
        objects.extend(hidden_triggers(tx, table).await?);
    }
    let secondary = table.unique.iter().filter(|index| index.name != "PRIMARY");
    objects.extend(secondary.map(|index| unique_index(table, index)));
    Ok(objects)
}

fn unique_index(table: &Table, index: &UniqueIndex) -> TableObject {
    let name = quote::identifier(&index.name);
    let start = format!("  UNIQUE KEY {name} ");
    let fix = table.definition.lines().find_map(|line| line.strip_prefix(&start)).map(|parts| {
        format!(
            "ALTER TABLE {} DROP INDEX {name}, ADD INDEX {name} {};",
            table.sql(),
            parts.trim_end_matches(',')
        )
    });
    let columns = index.columns.iter().flatten().filter(|_| !index.has_prefix).cloned().collect();
    TableObject::UniqueIndex { name: index.name.clone(), columns, fix }
}

/// Returns an object if our account cannot spare the numbers of an AUTO_INCREMENT column that can run out.
pub(crate) fn wasted_ids(tx: &Tx, table: &Table) -> Option<TableObject> {
    let column = &table.columns[table.auto_increment?];
    if table.copyable_id.is_some() || !table.ids_can_run_out() {
        return None;
    }

    let fix =
        format!("GRANT SELECT, INSERT, UPDATE ON {} TO {};", table.sql(), grantee(&tx.server().account));
    Some(TableObject::WastedSequence { column: column.name.clone(), fix })
}

/// Returns the object that stands for the table's triggers if our account cannot list them.
pub(crate) async fn hidden_triggers(tx: &mut Tx, table: &Table) -> Result<Option<TableObject>, sqlx::Error> {
    if sees_triggers(tx, table).await? {
        return Ok(None);
    }
    let fix = format!("GRANT TRIGGER ON {} TO {};", table.sql(), grantee(&tx.server().account));
    Ok(Some(TableObject::HiddenTriggers { fix }))
}

/// Returns whether our account has the TRIGGER privilege, without which the server lists no triggers. Unlike
/// `information_schema`, SHOW GRANTS includes the privileges of active roles.
pub(super) async fn sees_triggers(tx: &mut Tx, table: &Table) -> Result<bool, sqlx::Error> {
    let rows = tx.sql().fetch_all("SHOW GRANTS").await?;
    let lines = rows.iter().map(|row| row.try_get_unchecked(0)).collect::<Result<Vec<&str>, _>>()?;
    let has_line = |keyword: &str, scope: &str| lines.iter().any(|line| names_trigger(line, keyword, scope));

    // A partial revoke exempts one database from a global privilege, and affects no other grant.
    let database = format!("{}.*", quote::identifier(&table.schema));
    let is_global = has_line("GRANT", "*.*") && !has_line("REVOKE", &database);

    Ok(is_global || has_line("GRANT", &database) || has_line("GRANT", &table.sql()))
}

/// Returns whether a line of SHOW GRANTS begins with this keyword, and covers the TRIGGER privilege on a scope.
fn names_trigger(line: &str, keyword: &str, scope: &str) -> bool {
    let Some((privileges, rest)) = line.strip_prefix(keyword).and_then(|rest| rest.split_once(" ON ")) else {
        return false;
    };

    privileges.trim_start().split(", ").any(|privilege| matches!(privilege, "TRIGGER" | "ALL PRIVILEGES"))
        && rest.replace("\\_", "_").starts_with(&format!("{scope} "))
}
