//! Reads what a table can observe of the statements that write it.
//!
//! The server lists triggers only for an account with the TRIGGER privilege. For any other account, every
//! table is written in the order that a trigger would need.

use oncesink_sql::internal::bookkeeping::DEAD_LETTERS;
use oncesink_sql::internal::definition;
use oncesink_sql::internal::dialect::MYSQL;
use oncesink_sql::internal::sink::{BeforeTrigger, NewRowRules, TableBehaviour};
use sqlx::mysql::MySqlRow;
use sqlx::{Executor, Row};

use super::Table;
use super::objects::sees_triggers;
use crate::store::Tx;

/// The kinds of triggers that a table has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TriggerKinds {
    any: bool,
    update: bool,
    pub(super) before: bool,
    pub(super) before_insert: bool,
}

impl TriggerKinds {
    /// Returns `None` if our account cannot see the table's triggers.
    pub(super) async fn read(tx: &mut Tx, table: &Table) -> Result<Option<Self>, sqlx::Error> {
        let kinds = Self::from_rows(&tx.sql().fetch_all(&*Self::query(table)).await?)?;
        Ok((kinds.any || sees_triggers(tx, table).await?).then_some(kinds))
    }

    pub(crate) fn query(table: &Table) -> String {
        format!(
            "SELECT ACTION_TIMING, EVENT_MANIPULATION FROM information_schema.TRIGGERS \
             WHERE EVENT_OBJECT_SCHEMA = _utf8mb4 X'{}' AND EVENT_OBJECT_TABLE = _utf8mb4 X'{}'",
            hex::encode(&table.schema),
            hex::encode(&table.name)
        )
    }

    /// Reads the result of [`Self::query`].
    pub(crate) fn from_rows(rows: &[MySqlRow]) -> Result<Self, sqlx::Error> {
        let mut kinds = Self { any: !rows.is_empty(), ..Self::default() };
        for row in rows {
            let event: &str = row.try_get_unchecked(1)?;
            kinds.update |= event.contains("UPDATE");
            if row.try_get_unchecked::<&str, _>(0)? == "BEFORE" {
                kinds.before = true;
                kinds.before_insert |= event.contains("INSERT");
            }
        }
        Ok(kinds)
    }
}

/// Returns whether a trigger may run when a record is written to this table or to the dead letters.
pub(crate) async fn runs_user_code(tx: &mut Tx, table: &Table) -> Result<bool, sqlx::Error> {
    if table.behaviour.has_triggers {
        return Ok(true);
    }

    let dead_letters =
        Table { schema: tx.names.schema.clone(), name: DEAD_LETTERS.to_owned(), ..Table::default() };
    Ok(!tx.sql().fetch_all(&*TriggerKinds::query(&dead_letters)).await?.is_empty())
}

/// The table must already have its definition, its columns and its triggers. `rules` describes the columns.
pub(super) async fn read(
    tx: &mut Tx,
    table: &Table,
    mut rules: NewRowRules,
) -> Result<TableBehaviour, sqlx::Error> {
    let is_replica = tx.is_replica();
    let mut behaviour = TableBehaviour::default();
    behaviour.has_triggers = table.triggers.is_none_or(|triggers| triggers.any);
    behaviour.conflicts_fire_triggers = table.triggers.is_some_and(|triggers| triggers.update);

    for words in definition::items(&table.definition, &MYSQL) {
        let text = words.join(" ");
        let parent = referenced_table(&text).filter(|_| !is_replica);
        let refers_to_itself = parent.as_ref() == Some(&table.name);
        behaviour.parents.extend(parent);
        let is_related = |word: &&str| ["PRIMARY", "UNIQUE", "AUTO_INCREMENT", "nextval"].contains(word);
        if refers_to_itself || words.iter().any(is_related) {
            behaviour.related_columns.extend(MYSQL.columns_named_in(&text, &table.columns));
        }
        // MariaDB marks a JSON column with a check, which its default always passes.
        let expressions = MYSQL.row_expressions(&text).concat();
        if words.first().is_some_and(|name| expressions != format!("json_valid {name} ")) {
            behaviour.checked_columns.extend(MYSQL.columns_named_in(&expressions, &table.columns));
            rules.checks.push(expressions);
        }
    }

    rules.has_hidden_triggers = table.triggers.is_none();
    if table.triggers.is_some_and(|triggers| triggers.before_insert) {
        rules.triggers = before_triggers(tx, table).await?;
    }
    behaviour.insert_triggers = rules.insert_triggers(&MYSQL, &table.columns);
    Ok(behaviour)
}

async fn before_triggers(tx: &mut Tx, table: &Table) -> Result<Vec<BeforeTrigger>, sqlx::Error> {
    const QUERY: &str = "
        SELECT TRIGGER_NAME, ACTION_STATEMENT, EVENT_MANIPULATION
          FROM information_schema.TRIGGERS
         WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ? AND ACTION_TIMING = 'BEFORE'
         ORDER BY 1";

    let mut triggers = Vec::new();
    for row in sqlx::query(QUERY).bind(&table.schema).bind(&table.name).fetch_all(tx.sql()).await? {
        let mut trigger = BeforeTrigger::default();
        trigger.name = row.try_get_unchecked(0)?;
        // MariaDB may list a trigger without its code, and one trigger can have several events.
        trigger.body = row.try_get_unchecked::<Option<String>, _>(1)?.unwrap_or_default();
        let events: &str = row.try_get_unchecked(2)?;
        trigger.on_insert = events.contains("INSERT");
        trigger.on_update = events.contains("UPDATE") && !trigger.body.is_empty();
        triggers.push(trigger);
    }
    Ok(triggers)
}

/// Returns the name of the table that the definition of a foreign key refers to, without its database.
fn referenced_table(item: &str) -> Option<String> {
    let tokens = MYSQL.tokens(item).filter(|token| !token.is_space_or_comment()).map(|token| token.text);
    let name = tokens.skip_while(|text| *text != "REFERENCES").take_while(|text| *text != "(").last()?;
    Some(name.trim_matches('`').replace("``", "`"))
}
