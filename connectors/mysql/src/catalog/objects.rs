//! Reads the objects of a table that can make it a wrong copy of its source, and the missing privileges.

use oncesink_sql::internal::replica::TableObject;
use sqlx::{Executor, Row};

use super::Table;
use super::read::grantee;
use super::unique::UniqueIndex;
use crate::quote;
use crate::store::Tx;

const FOREIGN_KEYS: &str = "
    SELECT CONSTRAINT_NAME, CONCAT(UNIQUE_CONSTRAINT_SCHEMA, '.', REFERENCED_TABLE_NAME), DELETE_RULE
      FROM information_schema.REFERENTIAL_CONSTRAINTS
     WHERE CONSTRAINT_SCHEMA = ? AND TABLE_NAME = ?
     ORDER BY 1";

/// Lists the foreign keys with an action in all databases, each with the table that it refers to.
const ACTIONS: &str = "
    SELECT CONCAT(UNIQUE_CONSTRAINT_SCHEMA, '.', REFERENCED_TABLE_NAME), CONSTRAINT_NAME,
           CONCAT(CONSTRAINT_SCHEMA, '.', TABLE_NAME), DELETE_RULE
      FROM information_schema.REFERENTIAL_CONSTRAINTS
     WHERE DELETE_RULE NOT IN ('RESTRICT', 'NO ACTION') OR UPDATE_RULE NOT IN ('RESTRICT', 'NO ACTION')
     ORDER BY 3, 2";

const TRIGGERS: &str = "
    SELECT TRIGGER_NAME
      FROM information_schema.TRIGGERS
     WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ?
     ORDER BY 1";

pub(crate) async fn read_objects(tx: &mut Tx, table: &Table) -> Result<Vec<TableObject>, sqlx::Error> {
    let mut objects = if tx.is_replica() { Vec::new() } else { foreign_keys(tx, table).await? };
    let triggers = sqlx::query(TRIGGERS).bind(&table.schema).bind(&table.name).fetch_all(tx.sql()).await?;
    for row in &triggers {
        let name: String = row.try_get_unchecked(0)?;
        let fix = format!(
            "DROP TRIGGER IF EXISTS {}.{};",
            quote::identifier(&table.schema),
            quote::identifier(&name)
        );
        objects.push(TableObject::PersistentTrigger { name, fix, is_deliberate: false });
    }
    if tx.is_replica() && triggers.is_empty() {
        objects.extend(hidden_triggers(tx, table).await?);
    }
    let secondary = table.unique.iter().filter(|index| index.name != "PRIMARY");
    objects.extend(secondary.map(|index| unique_index(table, index)));
    Ok(objects)
}

async fn foreign_keys(tx: &mut Tx, table: &Table) -> Result<Vec<TableObject>, sqlx::Error> {
    let mut objects = Vec::new();
    for row in sqlx::query(FOREIGN_KEYS).bind(&table.schema).bind(&table.name).fetch_all(tx.sql()).await? {
        let (name, parent): (String, String) = (row.try_get_unchecked(0)?, row.try_get_unchecked(1)?);
        if is_action(row.try_get_unchecked(2)?) {
            let fix =
                Some(format!("ALTER TABLE {} DROP FOREIGN KEY {};", table.sql(), quote::identifier(&name)));
            objects.push(TableObject::DeleteAction {
                name: name.clone(),
                parents: vec![parent.clone()],
                fix,
            });
        }
        objects.push(TableObject::ForeignKey { name, parent });
    }
    Ok(objects)
}

/// Returns the foreign keys with an action that refer to a table. MariaDB opens every table to find them, so
/// they are read only once in a transaction.
pub(crate) async fn disabled_actions(tx: &mut Tx, table: &Table) -> Result<Vec<TableObject>, sqlx::Error> {
    if tx.foreign_key_actions.is_none() {
        let mut actions = Vec::new();
        for row in tx.sql().fetch_all(ACTIONS).await? {
            let (name, child) = (row.try_get_unchecked(1)?, row.try_get_unchecked(2)?);
            let is_on_delete = is_action(row.try_get_unchecked(3)?);
            actions
                .push((row.try_get_unchecked(0)?, TableObject::DisabledAction { name, child, is_on_delete }));
        }
        tx.foreign_key_actions = Some(actions);
    }

    let name = format!("{}.{}", table.schema, table.name);
    let referring = tx.foreign_key_actions.iter().flatten().filter(|(parent, _)| *parent == name);
    Ok(referring.map(|(_, action)| action.clone()).collect())
}

fn is_action(rule: &str) -> bool {
    !["RESTRICT", "NO ACTION"].contains(&rule)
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

/// Returns whether our account has the TRIGGER privilege, without which the server lists no triggers.
pub(super) async fn sees_triggers(tx: &mut Tx, table: &Table) -> Result<bool, sqlx::Error> {
    let grants = Grants::read(tx).await?;
    Ok(grants.cover_database("TRIGGER", table) || grants.has_line("GRANT", "TRIGGER", &table.sql()))
}

/// The lines of SHOW GRANTS. Unlike `information_schema`, they include the privileges of active roles.
pub(super) struct Grants(Vec<String>);

impl Grants {
    pub(super) async fn read(tx: &mut Tx) -> Result<Self, sqlx::Error> {
        let rows = tx.sql().fetch_all("SHOW GRANTS").await?;
        rows.iter().map(|row| row.try_get_unchecked(0)).collect::<Result<_, _>>().map(Self)
    }

    /// Returns whether our account has a privilege on the whole database of a table.
    pub(super) fn cover_database(&self, privilege: &str, table: &Table) -> bool {
        // A partial revoke exempts one database from a global privilege, and affects no other grant.
        let database = format!("{}.*", quote::identifier(&table.schema));
        let is_global =
            self.has_line("GRANT", privilege, "*.*") && !self.has_line("REVOKE", privilege, &database);

        is_global
            || self.has_line("GRANT", privilege, &database)
            || self.covers_by_wildcard(privilege, &table.schema)
    }

    /// Of the grants that match a database, the server uses only the most specific one. It does not say which
    /// that is, so each must have the privilege.
    fn covers_by_wildcard(&self, privilege: &str, database: &str) -> bool {
        let matches = |(_, scope): &(&str, &str)| {
            let pattern = scope.strip_prefix('`').and_then(|rest| rest.split_once("`.* TO "));
            pattern.is_some_and(|(pattern, _)| is_like(database, &pattern.replace("``", "`")))
        };

        let mut matching = self.lines("GRANT").filter(matches).peekable();
        matching.peek().is_some() && matching.all(|(privileges, _)| lists(privileges, privilege))
    }

    /// Returns whether a line begins with this keyword, and covers a privilege on a scope.
    fn has_line(&self, keyword: &str, privilege: &str, scope: &str) -> bool {
        self.lines(keyword).any(|(privileges, rest)| {
            lists(privileges, privilege) && rest.replace("\\_", "_").starts_with(&format!("{scope} "))
        })
    }

    /// Returns the privileges of each line that begins with a keyword, and the rest from its scope on.
    fn lines(&self, keyword: &str) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().filter_map(move |line| line.strip_prefix(keyword)?.split_once(" ON "))
    }
}

fn lists(privileges: &str, privilege: &str) -> bool {
    privileges.trim_start().split(", ").any(|listed| listed == privilege || listed == "ALL PRIVILEGES")
}

/// Returns whether a name matches a pattern with the wildcards of LIKE.
fn is_like(name: &str, pattern: &str) -> bool {
    let (mut name_rest, mut pattern_rest) = (name.chars(), pattern.chars());
    let matches_first = match pattern_rest.next() {
        None => return name.is_empty(),
        Some('%') => {
            let mut starts = name.char_indices().map(|(at, _)| at).chain([name.len()]);
            return starts.any(|at| is_like(&name[at..], pattern_rest.as_str()));
        }
        Some('_') => name_rest.next().is_some(),
        Some('\\') => name_rest.next() == pattern_rest.next(),
        literal => name_rest.next() == literal,
    };
    matches_first && is_like(name_rest.as_str(), pattern_rest.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_counts_unless_another_matching_grant_lacks_the_privilege() {
        for (scopes, expected) in [
            (vec![r"ALL PRIVILEGES ON `shop\_%`"], true),
            (vec!["SELECT, INSERT ON `sho__7`", "SELECT ON `other%`"], true),
            (vec![r"ALL PRIVILEGES ON `shop\%`"], false),
            (vec!["ALL PRIVILEGES ON `shop_`"], false),
            (vec!["SELECT ON `shop%`"], false),
            (vec!["ALL PRIVILEGES ON `%`", r"SELECT ON `shop\_7`"], false),
        ] {
            let grants = Grants(scopes.iter().map(|scope| format!("GRANT {scope}.* TO `app`@`%`")).collect());
            assert_eq!(grants.covers_by_wildcard("INSERT", "shop_7"), expected, "{scopes:?}");
        }
    }
}
