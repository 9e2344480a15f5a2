//! Lets a connector recover from an error by rolling back to a savepoint.
//!
//! Invariant: an error is forgiven only by a rollback to a savepoint that was set before it. This holds for
//! the errors that the executor has recorded, and for those that only the server has counted.

use std::collections::HashMap;

use oncesink_engine::internal::FailureCause;
use oncesink_engine::{Class, Failure};
use sqlx::{AssertSqlSafe, Executor};

use super::SqlExecutor;
use super::counters::{ROLLBACK_COUNT, rollback_count};
use crate::error_numbers::ER_LOCK_WAIT_TIMEOUT;

/// A statement that sets the savepoint with this name, or rolls back to it.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum SavepointStatement {
    Set(String),
    RollBack(String),
}

impl SavepointStatement {
    /// Recognizes a single statement without comments. Any other text runs unchanged and forgives nothing.
    pub(super) fn parse(sql: &str) -> Option<Self> {
        let mut words = sql.trim_end().trim_end_matches(';').split_whitespace().peekable();
        let mut keyword = |keyword: &str| words.next_if(|word| word.eq_ignore_ascii_case(keyword)).is_some();
        let statement = if keyword("SAVEPOINT") {
            Self::Set
        } else if keyword("ROLLBACK") {
            keyword("WORK");
            if !keyword("TO") {
                return None;
            }
            keyword("SAVEPOINT");
            Self::RollBack
        } else {
            return None;
        };
        let name = words.next()?.trim_matches('`');
        let is_plain = name.chars().all(|letter| letter.is_alphanumeric() || matches!(letter, '_' | '$'));
        (is_plain && words.next().is_none()).then(|| statement(name.to_lowercase()))
    }
}

#[derive(Default)]
pub(super) struct Savepoints {
    /// The savepoints that were set before any error. Each has the server's count of rolled-back statements
    /// at that time, without the forgiven ones.
    counts: HashMap<String, u64>,
    forgiven_rollbacks: u64,
}

impl Savepoints {
    /// Forgets all savepoints if a text that was not recognized may set one of them again.
    pub(super) fn note_other_statement(&mut self, sql: &str) {
        if !self.counts.is_empty() {
            let sql = sql.to_ascii_lowercase();
            if sql.matches("savepoint ").count() > sql.matches("release savepoint ").count() {
                self.counts.clear();
            }
        }
    }
}

/// Returns whether a failure says nothing about the record, so that no decision may be based on it. Even a
/// savepoint does not recover from such a failure.
pub(in crate::store) fn is_conflict_or_outage(failure: &Failure) -> bool {
    matches!(failure.class, Class::Transient | Class::Timeout | Class::WrongServer)
        || failure.has_cause(FailureCause::ErrorNumber(ER_LOCK_WAIT_TIMEOUT))
}

impl SqlExecutor {
    pub(super) async fn run_savepoint(&mut self, statement: SavepointStatement) -> Result<(), sqlx::Error> {
        let text = match &statement {
            SavepointStatement::Set(name) => format!("SAVEPOINT `{name}`; {ROLLBACK_COUNT}"),
            SavepointStatement::RollBack(name) => format!("ROLLBACK TO SAVEPOINT `{name}`; {ROLLBACK_COUNT}"),
        };

        self.tracker.open = true;
        let count = self.connection().fetch_all(AssertSqlSafe(text)).await.and_then(rollback_count);
        self.tracker.open = false;
        let count = count.inspect_err(|error| self.tracker.note(error))?;

        let Savepoints { counts, forgiven_rollbacks } = &mut self.savepoints;
        match statement {
            SavepointStatement::Set(name) if self.tracker.failed.is_some() => {
                counts.remove(&name);
            }
            SavepointStatement::Set(name) => {
                counts.insert(name, count.saturating_sub(*forgiven_rollbacks));
            }
            SavepointStatement::RollBack(name) => {
                if let Some(at_savepoint) = counts.get(&name) {
                    *forgiven_rollbacks = count.saturating_sub(*at_savepoint);
                    self.tracker.failed.take_if(|failure| !is_conflict_or_outage(failure));
                }
            }
        }
        Ok(())
    }

    /// Rolls back a nested transaction that was dropped. This must precede every later statement.
    pub(in crate::store) async fn finish_pending_rollback(&mut self) -> Result<(), sqlx::Error> {
        if let Some(name) = self.pending_rollback.clone() {
            self.run_savepoint(SavepointStatement::RollBack(name)).await?;
            self.pending_rollback = None;
        }
        Ok(())
    }

    /// Returns how many of the statements that the server has rolled back were undone by a savepoint.
    pub(super) fn forgiven_rollbacks(&self) -> u64 {
        self.savepoints.forgiven_rollbacks
    }
}

#[cfg(test)]
mod tests {
    use super::SavepointStatement;

    #[test]
    fn only_single_savepoint_statements_are_recognized() {
        assert_eq!(
            SavepointStatement::parse(" savepoint `A1`; "),
            Some(SavepointStatement::Set("a1".into()))
        );
        for sql in ["ROLLBACK TO a", "rollback work to\nsavepoint A;"] {
            assert_eq!(SavepointStatement::parse(sql), Some(SavepointStatement::RollBack("a".into())));
        }
        for sql in ["ROLLBACK", "ROLLBACK TO a; COMMIT", "SAVEPOINT a;COMMIT", "RELEASE SAVEPOINT a", ""] {
            assert_eq!(SavepointStatement::parse(sql), None, "{sql}");
        }
    }
}
