//! Detects triggers that write to non-transactional tables. A MyISAM, Aria or MEMORY table keeps the writes
//! of a rolled-back transaction, so a retry would duplicate them.
//!
//! Invariant: a table is rejected only if the text of a trigger names a written table whose engine has no
//! transactions. The store detects the remaining cases at the first rollback. These are writes in a function,
//! in a prepared statement, or in an object that our account cannot see.

use std::collections::HashSet;

use oncesink_engine::{Failure, SinkError};
use oncesink_sql::plan;
use sqlx::Row;

use super::Table;
use crate::quote;
use crate::store::Tx;

const TRIGGERS: &str = "
    SELECT TRIGGER_NAME, ACTION_STATEMENT, EVENT_MANIPULATION
      FROM information_schema.TRIGGERS
     WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ?";

const PROCEDURE: &str = "
    SELECT ROUTINE_DEFINITION
      FROM information_schema.ROUTINES
     WHERE ROUTINE_SCHEMA = ? AND ROUTINE_NAME = ? AND ROUTINE_TYPE = 'PROCEDURE'";

const ENGINE: &str = "
    SELECT t.ENGINE
      FROM information_schema.TABLES AS t
      JOIN information_schema.ENGINES AS e ON e.ENGINE = t.ENGINE
     WHERE t.TABLE_SCHEMA = ? AND t.TABLE_NAME = ? AND t.TABLE_TYPE = 'BASE TABLE' AND e.TRANSACTIONS = 'NO'";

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

    /// Returns whether this operation can fire a trigger for the given event.
    fn fires(self, event: &str) -> bool {
        match self {
            Self::Insert => event == "INSERT",
            Self::Upsert => event != "DELETE",
            Self::Replace => true,
            Self::Update => event == "UPDATE",
            Self::Delete => event == "DELETE",
            Self::Call => false,
        }
    }
}

/// A statement in a trigger or procedure, reduced to its operation and its target.
#[derive(Debug, PartialEq, Eq, Hash)]
struct TriggerAction {
    operation: SqlOperation,
    schema: Option<String>,
    name: String,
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
        for (trigger, body) in bodies(tx, operation, &schema, &name).await? {
            let by = by.clone().or(trigger);
            next.extend(actions(&body).into_iter().map(|action| {
                (action.operation, action.schema.unwrap_or_else(|| schema.clone()), action.name, by.clone())
            }));
        }
    }
    Ok(())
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
    operation: SqlOperation,
    schema: &str,
    name: &str,
) -> Result<Vec<(Option<String>, String)>, sqlx::Error> {
    let mut bodies = Vec::new();
    if operation == SqlOperation::Call {
        for row in sqlx::query(PROCEDURE).bind(schema).bind(name).fetch_all(tx.sql()).await? {
            bodies.push((None, row.try_get_unchecked::<Option<String>, _>(0)?.unwrap_or_default()));
        }
        return Ok(bodies);
    }
    for row in sqlx::query(TRIGGERS).bind(schema).bind(name).fetch_all(tx.sql()).await? {
        if operation.fires(&row.try_get_unchecked::<String, _>(2)?) {
            bodies.push((Some(row.try_get_unchecked(0)?), row.try_get_unchecked(1)?));
        }
    }
    Ok(bodies)
}

/// A token of a trigger or procedure body: a quoted or unquoted word, or a punctuation character.
#[derive(Debug, PartialEq, Eq)]
enum SqlToken {
    Word { text: String, plain: bool },
    Mark(char),
}

/// The keywords that can appear between a statement's first keyword and its table.
const BETWEEN: [&str; 7] = ["INTO", "FROM", "IGNORE", "LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "QUICK"];

/// Returns the writes and calls in a body. For a multi-table statement, only the first table counts.
fn actions(body: &str) -> Vec<TriggerAction> {
    let tokens = tokens(body);
    let plain = |at: usize| match tokens.get(at) {
        Some(SqlToken::Word { text, plain: true }) => Some(text.as_str()),
        _ => None,
    };
    let word = |at: usize| match tokens.get(at) {
        Some(SqlToken::Word { text, .. }) => Some(text.clone()),
        _ => None,
    };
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
        let second = word(at + 2).filter(|_| tokens.get(at + 1) == Some(&SqlToken::Mark('.')));
        Some(match second {
            Some(name) => TriggerAction { operation, schema: Some(first), name },
            None => TriggerAction { operation, schema: None, name: first },
        })
    });
    found.collect()
}

/// Splits a body into tokens, and drops comments, whitespace and single-quoted strings.
fn tokens(body: &str) -> Vec<SqlToken> {
    let mut tokens = Vec::new();
    let mut rest = body;
    while let Some(first) = rest.chars().next() {
        let line = first == '#' || rest.starts_with("-- ") || rest.starts_with("--\n");
        rest = if first.is_whitespace() {
            rest.trim_start()
        } else if line {
            rest.split_once('\n').map_or("", |(_, rest)| rest)
        } else if let Some(run) = rest.strip_prefix("/*!") {
            // The server executes a versioned comment, so keep its content.
            run.trim_start_matches(|c: char| c == 'M' || c.is_ascii_digit())
        } else if rest.starts_with("/*") {
            rest.split_once("*/").map_or("", |(_, rest)| rest)
        } else if matches!(first, '\'' | '"' | '`') {
            let (text, after) = quoted(rest, first);
            if first != '\'' {
                tokens.push(SqlToken::Word { text, plain: false });
            }
            after
        } else if is_of_a_word(first) {
            let end = rest.find(|c| !is_of_a_word(c)).unwrap_or(rest.len());
            let (text, after) = rest.split_at(end);
            tokens.push(SqlToken::Word { text: text.to_owned(), plain: true });
            after
        } else {
            tokens.push(SqlToken::Mark(first));
            rest.strip_prefix(first).unwrap_or_default()
        };
    }
    tokens
}

fn is_of_a_word(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '$')
}

/// Returns the content of the quoted text at the start, and the rest of the input. A doubled quote stands for
/// one. A backslash escapes the next character, except within backticks.
fn quoted(text: &str, quote: char) -> (String, &str) {
    let mut inside = String::new();
    let mut chars = text.char_indices().skip(1).peekable();
    while let Some((_, c)) = chars.next() {
        if c == '\\' && quote != '`' {
            inside.extend(chars.next().map(|(_, c)| c));
        } else if c != quote {
            inside.push(c);
        } else if chars.next_if(|(_, next)| *next == quote).is_some() {
            inside.push(quote);
        } else {
            let end = chars.peek().map_or(text.len(), |(at, _)| *at);
            return (inside, text.get(end..).unwrap_or_default());
        }
    }
    (inside, "")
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
            let told = |action: &TriggerAction| {
                let schema = action.schema.as_ref().map(|schema| format!("{schema}.")).unwrap_or_default();
                format!("{:?} {schema}{}", action.operation, action.name)
            };
            let found: Vec<String> = actions(body).iter().map(told).collect();
            assert_eq!(found.join(", "), expected, "{body}");
        }
    }
}
