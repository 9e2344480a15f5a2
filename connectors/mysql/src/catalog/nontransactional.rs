//! Detects triggers and custom statements that write to non-transactional tables. A MyISAM, Aria or MEMORY
//! table keeps the writes of a rolled-back transaction, so a retry would duplicate them.
//!
//! Invariant: code is rejected only if its text names a written table whose engine has no transactions.
//! The store detects the remaining cases at the first rollback. These are writes in a function,
//! in a prepared statement, or in an object that our account cannot see.

use std::collections::HashSet;

use oncesink_engine::{Failure, SinkError};
use oncesink_sql::internal::dialect::{MYSQL, SqlToken, SqlTokenKind, WrittenTable};
use oncesink_sql::plan;
use sqlx::Row;

use super::stored_code::procedure;
use super::{CatalogTrigger, Table};
use crate::quote;
use crate::store::Tx;

const ENGINE: &str = "
    SELECT t.ENGINE
      FROM information_schema.TABLES AS t
      JOIN information_schema.ENGINES AS e ON e.ENGINE = t.ENGINE
     WHERE t.TABLE_SCHEMA = ? AND t.TABLE_NAME = ? AND t.TABLE_TYPE = 'BASE TABLE' AND e.TRANSACTIONS = 'NO'";

const HAS_COLUMN: &str =
    "SELECT 1 FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND COLUMN_NAME = ?";

/// The operation that a statement performs on a table or procedure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum SqlOperation {
    Insert,
    /// An INSERT in the body of a trigger or procedure, which may also update an existing row.
    Upsert,
    Replace,
    Update,
    Delete,
    Call,
}

impl SqlOperation {
    fn from_keyword(word: &str) -> Option<Self> {
        Some(match word.to_ascii_uppercase().as_str() {
            "INSERT" => Self::Upsert,
            "REPLACE" => Self::Replace,
            "UPDATE" => Self::Update,
            "DELETE" => Self::Delete,
            "CALL" => Self::Call,
            _ => return None,
        })
    }

    /// Returns whether this operation can fire a trigger.
    fn fires(self, trigger: &CatalogTrigger) -> bool {
        match self {
            Self::Insert => trigger.fires_on("INSERT"),
            Self::Upsert => trigger.fires_on("INSERT") || trigger.fires_on("UPDATE"),
            Self::Replace => true,
            Self::Update => trigger.fires_on("UPDATE"),
            Self::Delete => trigger.fires_on("DELETE"),
            Self::Call => false,
        }
    }
}

/// A statement in a trigger or procedure, reduced to its operation and its target.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct TriggerAction {
    pub(super) operation: SqlOperation,
    pub(super) schema: Option<String>,
    pub(super) name: String,
}

/// Follows the triggers that these operations fire from table to table, and fails if one writes to a
/// non-transactional table.
///
/// # Errors
/// Returns a `Fatal` failure that names the first trigger, the table that it reaches, and the fix.
pub(super) async fn refuse_nontransactional_writes(
    tx: &mut Tx,
    table: &Table,
    operations: &[SqlOperation],
) -> Result<(), SinkError> {
    let mut seen: HashSet<(SqlOperation, String, String)> = HashSet::new();
    // Each entry also has the trigger on the target table through which it was reached.
    let start = |operation: &SqlOperation| (*operation, table.schema.clone(), table.name.clone(), None);
    let mut next: Vec<(SqlOperation, String, String, Option<String>)> =
        operations.iter().map(start).collect();

    while let Some((operation, schema, name, by)) = next.pop() {
        if !seen.insert((operation, schema.clone(), name.clone())) {
            continue;
        }
        if let (Some(by), true) = (&by, operation != SqlOperation::Call)
            && let Some(engine) = nontransactional_engine(tx, &schema, &name).await?
        {
            return Err(refusal(table, by, &schema, &name, &engine));
        }

        for (trigger, body) in bodies(tx, table, operation, &schema, &name).await? {
            let by = by.clone().or(trigger);
            next.extend(actions(&body).into_iter().map(|action| {
                (action.operation, action.schema.unwrap_or_else(|| schema.clone()), action.name, by.clone())
            }));
        }
    }
    Ok(())
}

/// Checks a table that a custom statement may write. Returns the name that messages use for it, or `None` if
/// the statement only reads it.
///
/// # Errors
/// Returns a `Fatal` failure if the table has no transactions.
pub(crate) async fn check_written_table(
    tx: &mut Tx,
    table: &WrittenTable,
) -> Result<Option<String>, SinkError> {
    let name = &table.name;
    let schema = match &table.schema {
        Some(schema) => schema.clone(),
        None => current_database(tx).await?,
    };

    let mut is_written = table.deciding_columns.is_empty();
    for column in &table.deciding_columns {
        let query = sqlx::query(HAS_COLUMN).bind(&schema).bind(name).bind(column);
        is_written |= query.fetch_optional(tx.sql()).await?.is_some();
    }

    if is_written && let Some(engine) = nontransactional_engine(tx, &schema, name).await? {
        return Err(Failure::fatal(format!(
            "table {schema}.{name} uses {engine}, so the rows that sql writes to it are not committed and \
             rolled back together with the offsets. Run: ALTER TABLE {}.{} ENGINE = InnoDB",
            quote::identifier(&schema),
            quote::identifier(name),
        ))
        .into());
    }
    Ok(is_written.then(|| format!("{schema}.{name}")))
}

/// Returns the database in which unqualified names are looked up, or an empty string if there is none.
pub(super) async fn current_database(tx: &mut Tx) -> Result<String, sqlx::Error> {
    let query = sqlx::query_scalar("SELECT CONVERT(IFNULL(DATABASE(), '') USING utf8mb4)");
    query.persistent(false).fetch_one(tx.sql()).await
}

fn refusal(table: &Table, trigger: &str, schema: &str, name: &str, engine: &str) -> SinkError {
    Failure::fatal(format!(
        "table {} has a trigger, {trigger}, that writes to {schema}.{name}, which uses {engine}: those \
         writes are not rolled back with the transaction, and are repeated on the next attempt. Run: ALTER \
         TABLE {}.{} ENGINE = InnoDB",
        plan::Table::display(table),
        quote::identifier(schema),
        quote::identifier(name),
    ))
    .into()
}

/// Returns the engine of a table if that engine has no transactions.
async fn nontransactional_engine(
    tx: &mut Tx,
    schema: &str,
    name: &str,
) -> Result<Option<String>, sqlx::Error> {
    let row = sqlx::query(ENGINE).bind(schema).bind(name).fetch_optional(tx.sql()).await?;
    row.map(|row| row.try_get_unchecked(0)).transpose()
}

/// Returns the bodies of the triggers or the procedure that this operation runs, as far as our account can
/// see them. A trigger comes with its name.
async fn bodies(
    tx: &mut Tx,
    target: &Table,
    operation: SqlOperation,
    schema: &str,
    name: &str,
) -> Result<Vec<(Option<String>, String)>, sqlx::Error> {
    if operation == SqlOperation::Call {
        let statement = procedure(tx, schema, name).await?;
        return Ok(Vec::from_iter(statement.map(|statement| (None, statement))));
    }

    let triggers = if schema == target.schema && name == target.name {
        target.triggers.clone().unwrap_or_default()
    } else {
        CatalogTrigger::read_visible(tx, schema, name).await?
    };
    let fired = triggers.into_iter().filter(|trigger| operation.fires(trigger));
    Ok(fired.map(|trigger| (Some(trigger.name), trigger.body)).collect())
}

/// The keywords that can appear between a statement's first keyword and its table.
const BETWEEN: [&str; 7] = ["INTO", "FROM", "IGNORE", "LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "QUICK"];

/// Returns the writes and calls in a body. For a multi-table statement, only the first table counts.
pub(super) fn actions(body: &str) -> Vec<TriggerAction> {
    let tokens = tokens(body);
    let plain =
        |at: usize| tokens.get(at).filter(|token| token.kind == SqlTokenKind::Word).map(|token| token.text);
    let word = |at: usize| tokens.get(at).and_then(name_of);
    let found = (0..tokens.len()).filter_map(|at| {
        let operation = SqlOperation::from_keyword(plain(at)?)?;
        // ON DUPLICATE KEY UPDATE is followed by a column, not a table.
        if at > 0 && plain(at - 1).is_some_and(|before| before.eq_ignore_ascii_case("KEY")) {
            return None;
        }
        let between = |at: &usize| {
            plain(*at).is_some_and(|word| BETWEEN.iter().any(|other| word.eq_ignore_ascii_case(other)))
        };
        let at = (at + 1..).find(|at| !between(at))?;
        let first = word(at)?;
        let second = word(at + 2).filter(|_| tokens.get(at + 1).is_some_and(|token| token.text == "."));
        Some(match second {
            Some(name) => TriggerAction { operation, schema: Some(first), name },
            None => TriggerAction { operation, schema: None, name: first },
        })
    });
    found.collect()
}

/// Splits a body into tokens, and drops comments, whitespace and single-quoted strings.
pub(super) fn tokens(body: &str) -> Vec<SqlToken<'_>> {
    let (mut tokens, mut rest) = (Vec::new(), body);
    while let Some(token) = MYSQL.first_token(rest) {
        if !token.is_space_or_comment() && !token.text.starts_with('\'') {
            tokens.push(token);
        }
        rest = match token.kind {
            // The server executes a versioned comment, so continue with its content.
            SqlTokenKind::ExecutableComment => {
                rest["/*!".len()..].trim_start_matches(|c: char| c == 'M' || c.is_ascii_digit())
            }
            // A body has no parameters. This colon ends a label, and a keyword follows it.
            SqlTokenKind::Parameter => &rest[1..],
            _ => &rest[token.text.len()..],
        };
    }
    tokens
}

/// Returns the name that a quoted or unquoted word stands for. A doubled quote stands for one. A backslash
/// escapes the next character, except within backticks.
fn name_of(token: &SqlToken<'_>) -> Option<String> {
    if token.kind != SqlTokenKind::Quoted {
        return (token.kind == SqlTokenKind::Word).then(|| token.text.to_owned());
    }
    let (mut name, mut characters) = (String::new(), token.text.chars());
    let quote = characters.next()?;
    while let Some(next) = characters.next() {
        let is_escape = next == quote || (next == '\\' && quote != '`');
        name.extend(if is_escape { characters.next() } else { Some(next) });
    }
    Some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_trigger_writes_is_read_from_its_text() {
        for (body, expected) in [
            ("INSERT INTO log VALUES (NEW.id)", "Upsert log"),
            ("BEGIN insert ignore `my``log` SET n = 1; END", "Upsert my`log"),
            ("INSERT INTO a.log VALUES (1) ON DUPLICATE KEY UPDATE n = 2", "Upsert a.log"),
            ("REPLACE INTO `a`.`b c` VALUES (REPLACE('UPDATE x', 'a', 'b'))", "Replace a.b c"),
            ("UPDATE LOW_PRIORITY t JOIN u SET t.n = 1; DELETE FROM v", "Update t, Delete v"),
            ("-- DELETE FROM a\n/* UPDATE b */ # CALL c()\nCALL d.e(1)", "Call d.e"),
            ("/*!50003 DELETE FROM a */", "Delete a"),
            ("SET @x = 'it''s \\' INSERT INTO a', @y = (SELECT n FROM log FOR UPDATE)", ""),
            ("SET NEW.n = INSERT(NEW.s, 1, 2, 'x')", ""),
        ] {
            let describe = |action: &TriggerAction| {
                let schema = action.schema.as_ref().map(|schema| format!("{schema}.")).unwrap_or_default();
                format!("{:?} {schema}{}", action.operation, action.name)
            };
            let found: Vec<String> = actions(body).iter().map(describe).collect();
            assert_eq!(found.join(", "), expected, "{body}");
        }
    }
}
