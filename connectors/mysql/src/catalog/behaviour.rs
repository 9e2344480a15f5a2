//! Reads what a table can observe of the statements that write it.
//!
//! The server lists triggers only for an account with the TRIGGER privilege. For any other account, every
//! table is written in the order that a trigger would need.

use oncesink_sql::internal::bookkeeping::DEAD_LETTERS;
use oncesink_sql::internal::definition;
use oncesink_sql::internal::dialect::MYSQL;
use oncesink_sql::internal::sink::TableBehaviour;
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

/// The table must already have its definition, its columns and its triggers.
pub(super) fn of(table: &Table, is_replica: bool) -> TableBehaviour {
    let mut behaviour = TableBehaviour::default();
    behaviour.has_triggers = table.triggers.is_none_or(|triggers| triggers.any);
    behaviour.judges_every_insert = table.triggers.is_some_and(|triggers| triggers.before_insert);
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
        let expressions = MYSQL.row_expressions(&text);
        if words.first().is_some_and(|name| expressions != format!("json_valid {name} ")) {
            behaviour.checked_columns.extend(MYSQL.columns_named_in(&expressions, &table.columns));
        }
    }
    behaviour
}

/// Returns the name of the table that the definition of a foreign key refers to, without its database.
fn referenced_table(item: &str) -> Option<String> {
    let tokens = MYSQL.tokens(item).filter(|token| !token.is_space_or_comment()).map(|token| token.text);
    let name = tokens.skip_while(|text| *text != "REFERENCES").take_while(|text| *text != "(").last()?;
    Some(name.trim_matches('`').replace("``", "`"))
}
