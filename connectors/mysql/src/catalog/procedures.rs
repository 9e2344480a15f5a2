//! Finds the statements that end a transaction in the procedures that a custom statement calls.
//!
//! The result is only a warning, because such a statement may never run. The store's guard detects those that
//! do, including the ones in procedures whose code our account cannot see.

use std::collections::HashSet;

use oncesink_sql::internal::replica::TableObject;

use super::nontransactional::{SqlOperation, actions, tokens};
use super::stored_code::procedure;
use crate::store::Tx;

/// The tokens after which a statement can begin. `COMMIT` is not reserved, so it can also name a column.
const BEFORE_STATEMENT: [&str; 11] =
    [";", ")", "BEGIN", "THEN", "ELSE", "DO", "LOOP", "REPEAT", "SQLEXCEPTION", "SQLWARNING", "FOUND"];

/// Follows the calls in a statement from procedure to procedure.
pub(crate) async fn committing_procedures(tx: &mut Tx, sql: &str) -> Result<Vec<TableObject>, sqlx::Error> {
    let mut found = Vec::new();
    let mut seen = HashSet::new();
    let mut next = calls(sql, None);

    while let Some((schema, name)) = next.pop() {
        let schema = match schema {
            Some(schema) => schema,
            None => super::nontransactional::current_database(tx).await?,
        };
        let qualified = format!("{schema}.{name}");
        if !seen.insert(qualified.clone()) {
            continue;
        }

        let Some(code) = procedure(tx, &schema, &name).await? else { continue };
        if let Some(statement) = first_ending(&code) {
            found.push(TableObject::CommittingProcedure { name: qualified, statement });
        }
        next.extend(calls(&code, Some(schema)));
    }
    Ok(found)
}

/// Returns the schema and the name of each procedure that some code in this schema calls.
fn calls(code: &str, schema: Option<String>) -> Vec<(Option<String>, String)> {
    let calls = actions(code).into_iter().filter(|action| action.operation == SqlOperation::Call);
    calls.map(|call| (call.schema.or_else(|| schema.clone()), call.name)).collect()
}

/// Returns the keywords of the first statement that ends a transaction, explicitly or as a side effect.
fn first_ending(code: &str) -> Option<&'static str> {
    let words: Vec<String> = tokens(code).iter().map(|token| token.text.to_ascii_uppercase()).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();

    let mut starts = (1..words.len()).filter(|at| BEFORE_STATEMENT.contains(&words[at - 1]));
    starts.find_map(|at| match words[at..] {
        ["ROLLBACK", "TO", ..] | ["ROLLBACK", "WORK", "TO", ..] | ["TRUNCATE", "(", ..] => None,
        ["COMMIT", ..] => Some("COMMIT"),
        ["ROLLBACK", ..] => Some("ROLLBACK"),
        ["START", "TRANSACTION", ..] => Some("START TRANSACTION"),
        ["TRUNCATE", ..] => Some("TRUNCATE"),
        ["CREATE", "TABLE", ..] => Some("CREATE TABLE"),
        ["ALTER", "TABLE", ..] => Some("ALTER TABLE"),
        ["DROP", "TABLE", ..] => Some("DROP TABLE"),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_statements_that_end_the_transaction_are_found() {
        for (body, expected) in [
            ("BEGIN START TRANSACTION; INSERT INTO t VALUES (1); COMMIT; END", Some("START TRANSACTION")),
            ("commit", Some("COMMIT")),
            ("BEGIN IF n > 0 THEN /* now */ COMMIT WORK; END IF; END", Some("COMMIT")),
            ("BEGIN DECLARE EXIT HANDLER FOR SQLEXCEPTION ROLLBACK; END", Some("ROLLBACK")),
            ("BEGIN TRUNCATE staging; END", Some("TRUNCATE")),
            ("BEGIN SAVEPOINT a; ROLLBACK TO a; ROLLBACK WORK TO SAVEPOINT a; END", None),
            ("BEGIN CREATE TEMPORARY TABLE w (n int); DROP TEMPORARY TABLE w; END", None),
            ("INSERT INTO t (commit, `rollback`) VALUES ('; COMMIT', 1) -- ; COMMIT", None),
            ("SELECT CASE WHEN n THEN TRUNCATE(n, 2) END INTO @n", None),
        ] {
            assert_eq!(first_ending(&format!("CREATE PROCEDURE p(n int) {body}")), expected, "{body}");
        }
    }
}
