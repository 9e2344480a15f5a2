//! Recognizes the statements that obviously end a transaction, so that they are never sent.
//!
//! It must not refuse a harmless statement. It may miss a harmful one, which the guard then detects.

use oncesink_sql::internal::dialect::{MYSQL, SqlTokenKind};

/// Runs in place of a refused text. It raises the error with which a server refuses the same statements in
/// an XA transaction.
pub(super) const REFUSAL: &str =
    "SIGNAL SQLSTATE 'XAE07' SET MYSQL_ERRNO = 1399, MESSAGE_TEXT = 'oncesink did not send the statement'";

/// The number of tokens that decide about a statement.
const TOKENS: usize = 4;

/// Returns whether one of the statements in a text commits or rolls back.
pub(super) fn ends_transaction(sql: &str) -> bool {
    let tokens = MYSQL.tokens(sql).filter(|token| token.kind != SqlTokenKind::Blank).map(|token| token.text);
    let mut tokens = tokens.take(if sql.contains(';') { usize::MAX } else { TOKENS }).peekable();

    while tokens.peek().is_some() {
        let statement = tokens.by_ref().take_while(|token| *token != ";").enumerate();
        let first =
            statement.filter(|(index, _)| *index < TOKENS).map(|(_, token)| token.to_ascii_uppercase());
        let first = Vec::from_iter(first);

        match Vec::from_iter(first.iter().map(String::as_str))[..] {
            ["ROLLBACK", "TO", ..]
            | ["ROLLBACK", "WORK", "TO", ..]
            | ["CREATE" | "DROP", "TEMPORARY" | "PREPARE", ..]
            | ["CREATE", "OR", "REPLACE", "TEMPORARY"] => {}
            [_, second, ..] if second.starts_with("/*") => {}

            ["COMMIT" | "ROLLBACK" | "CREATE" | "DROP" | "ALTER" | "RENAME" | "TRUNCATE", ..]
            | ["GRANT" | "REVOKE" | "OPTIMIZE", ..]
            | ["BEGIN"]
            | ["BEGIN", "WORK"]
            | ["START", "TRANSACTION", ..]
            | ["LOCK" | "ANALYZE", "TABLE" | "TABLES", ..]
            | ["SET", "AUTOCOMMIT", "=", "1" | "ON"] => return true,

            // The statements of a compound statement may never run.
            ["BEGIN" | "IF" | "CASE" | "LOOP" | "WHILE" | "REPEAT" | "FOR" | "DECLARE", ..] => return false,
            _ => {}
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_statements_that_certainly_end_the_transaction_are_refused() {
        for sql in [
            "commit",
            "/* done */ ROLLBACK WORK;",
            "BEGIN; INSERT INTO t VALUES (1)",
            "INSERT INTO t VALUES (';', 1, 2); -- now\n COMMIT",
            "CREATE TABLE IF NOT EXISTS t (n int)",
            "SET autocommit=1",
        ] {
            assert!(ends_transaction(sql), "{sql}");
        }

        for sql in [
            "",
            "INSERT INTO t VALUES ('a; COMMIT') -- ; COMMIT",
            "SAVEPOINT a; ROLLBACK TO a; ROLLBACK WORK TO SAVEPOINT a;",
            "CREATE TEMPORARY TABLE t (n int); DROP /*!40005 TEMPORARY */ TABLE t; DROP PREPARE s",
            "CREATE OR REPLACE TEMPORARY TABLE t (n int)",
            "BEGIN NOT ATOMIC IF false THEN DO 1; ROLLBACK; END IF; END",
            "SET autocommit = 0; ANALYZE SELECT 1",
        ] {
            assert!(!ends_transaction(sql), "{sql}");
        }
    }
}
